//! Queues, their consumers and outboxes.

pub(crate) mod client;
pub(crate) mod closing;
pub(crate) mod consumer;
mod delivery;
mod escapes;
mod fetches;
#[cfg(feature = "typed")]
pub(crate) mod flow;
mod interruptions;
mod job;
pub(crate) mod message;
pub(crate) mod outbox;
mod outbox_batches;
mod outbox_sender;
mod outcomes;
mod panics;
mod receive;
mod renewal;
mod reporter;
mod result;
mod running_steps;
pub(crate) mod send;
pub(crate) mod service;
pub(crate) mod stale;
mod step_call;
mod step_history;
pub(crate) mod steps;
mod suspension;
mod traces;
mod uploads;
mod watchdog;
