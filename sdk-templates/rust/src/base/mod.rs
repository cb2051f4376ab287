//! Time, bytes, errors and telemetry. Nothing here knows a connection or a domain.

#[cfg(feature = "opentelemetry")]
mod backtraced;
pub(crate) mod channel;
pub(crate) mod clock;
pub(crate) mod codec;
pub(crate) mod error;
pub(crate) mod expiry;
pub(crate) mod file;
pub(crate) mod handler;
pub(crate) mod logging;
#[cfg(feature = "test-util")]
pub(crate) mod manual_clock;
pub(crate) mod mutex;
pub(crate) mod operation;
pub(crate) mod pattern;
pub(crate) mod telemetry;
