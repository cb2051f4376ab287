//! Streams and their readers.

pub(crate) mod client;
pub(crate) mod reader;
mod reading;
mod removals;
