//! Commits across domains.

pub(crate) mod apply;
pub(crate) mod client;
