//! Payloads that exceed one record, and the second session in which they travel.

pub(crate) mod attachment;
pub(crate) mod bodies;
mod content;
pub(crate) mod download;
mod flow;
pub(crate) mod link;
pub(crate) mod packing;
pub(crate) mod slots;
mod ticket;
pub(crate) mod upload;
pub(crate) mod values;
