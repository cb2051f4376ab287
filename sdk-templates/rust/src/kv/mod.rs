//! Keys and values.

pub(crate) mod client;
pub(crate) mod entry;
