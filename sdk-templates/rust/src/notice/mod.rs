//! Notices.

pub(crate) mod publisher;
