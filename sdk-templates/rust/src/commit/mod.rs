//! Commits across domains.

mod apply;
pub(crate) mod client;
