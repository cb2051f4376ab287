//! Streams and their readers.

pub(crate) mod client;
pub(crate) mod reader;
pub(crate) mod reading;
pub(crate) mod removals;
