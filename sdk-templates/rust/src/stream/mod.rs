//! Streams and their readers.

pub(crate) mod client;
mod cursor;
pub(crate) mod entry;
pub(crate) mod reader;
mod reading;
mod removals;
