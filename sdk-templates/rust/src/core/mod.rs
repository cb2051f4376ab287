//! The connection: sessions, requests and subscriptions. Nothing here knows a domain.

mod address;
mod backpressure;
pub(crate) mod dial;
pub(crate) mod engine;
mod long_poll;
pub(crate) mod method;
pub(crate) mod options;
mod outage;
#[cfg(windows)]
mod pipe;
#[cfg(feature = "quic")]
mod quic;
pub(crate) mod registration;
pub(crate) mod scopes;
pub(crate) mod service;
pub(crate) mod session;
mod session_heartbeat;
pub(crate) mod session_io;
mod session_refresh;
pub(crate) mod session_requests;
mod short_address;
pub(crate) mod spans;
pub(crate) mod status;
pub(crate) mod subscription;
pub(crate) mod tenure;
#[cfg(feature = "rustls")]
mod tls;
mod transport;
pub(crate) mod window;
