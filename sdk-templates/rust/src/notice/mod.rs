//! Notices.

pub(crate) mod client;
pub(crate) mod publisher;
