//! Calls and workers.

pub(crate) mod answer;
pub(crate) mod calls;
pub(crate) mod client;
pub(crate) mod service;
pub(crate) mod worker;
