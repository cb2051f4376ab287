//! Queues, their consumers and outboxes.

mod children;
pub(crate) mod client;
pub(crate) mod closing;
pub(crate) mod consumer;
mod delivery;
mod escapes;
#[cfg(feature = "typed")]
pub(crate) mod flow;
mod interruptions;
mod job;
pub(crate) mod message;
pub(crate) mod outbox;
mod outbox_batches;
mod outbox_sender;
mod outcomes;
pub(crate) mod own_key;
mod panics;
mod receive;
mod renewal;
mod reporter;
mod result;
pub(crate) mod send;
pub(crate) mod service;
pub(crate) mod stale;
mod traces;
mod uploads;
mod watchdog;
