//! The connection: sessions, requests and subscriptions. Nothing here knows a domain.

pub(crate) mod address;
pub(crate) mod backpressure;
pub(crate) mod dial;
#[allow(dead_code, reason = "the specification decides which conversions the generated methods need")]
pub(crate) mod method;
pub(crate) mod options;
pub(crate) mod registration;
pub(crate) mod session;
pub(crate) mod subscription;
#[cfg(feature = "rustls")]
pub(crate) mod tls;
pub(crate) mod transport;
pub(crate) mod window;
