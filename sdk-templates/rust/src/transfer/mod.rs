//! Payloads that exceed one record, and the second session in which they travel.

pub(crate) mod attachment;
pub(crate) mod bodies;
pub(crate) mod content;
pub(crate) mod download;
pub(crate) mod flow;
pub(crate) mod link;
pub(crate) mod packing;
pub(crate) mod slots;
pub(crate) mod ticket;
pub(crate) mod upload;
