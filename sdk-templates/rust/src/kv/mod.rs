//! Keys and values.

pub(crate) mod client;
pub(crate) mod entry;
pub(crate) mod held;
pub(crate) mod holding;
mod many;
mod watch;
