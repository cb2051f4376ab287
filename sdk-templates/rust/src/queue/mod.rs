//! Queues, their consumers and outboxes.

pub(crate) mod client;
pub(crate) mod consumer;
pub(crate) mod delivery;
pub(crate) mod job;
pub(crate) mod message;
pub(crate) mod outbox;
pub(crate) mod outbox_batches;
pub(crate) mod outbox_sender;
pub(crate) mod outcomes;
pub(crate) mod receive;
pub(crate) mod renewal;
pub(crate) mod reporter;
pub(crate) mod send;
pub(crate) mod service;
pub(crate) mod watchdog;
