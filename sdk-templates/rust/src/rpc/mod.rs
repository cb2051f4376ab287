//! Calls and workers.

mod answer;
pub(crate) mod calls;
pub(crate) mod client;
pub(crate) mod service;
pub(crate) mod worker;
