//! Schedules.

pub(crate) mod client;
