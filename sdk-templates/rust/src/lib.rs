#![cfg_attr(any(doc, doctest), doc = include_str!("../README.md"))]
#![cfg_attr(not(any(doc, doctest)), doc = "Client of the Fitz broker.")]

mod base;
mod client;
mod commit;
mod consume;
mod core;
mod durable;
#[allow(clippy::pedantic, dead_code, reason = "the specification decides what is in it")]
#[rustfmt::skip]
mod generated;
mod kv;
mod lease;
mod notice;
#[cfg(feature = "opentelemetry")]
mod otel;
mod queue;
mod rpc;
mod schedule;
mod shutdown;
mod signals;
mod stream;
#[cfg(feature = "test-util")]
pub mod testing;
mod transfer;
#[cfg(feature = "typed")]
pub mod typed;

pub use crate::base::channel::Updates;
pub use crate::base::error::Error;
pub use crate::base::handler::handler;
pub use crate::client::{Client, ClientStats};
pub use crate::commit::client::{Commit, CommitSendOptions};
pub use crate::core::options::ConnectOptions;
pub use crate::core::status::ConnStatus;
pub use crate::core::subscription::{Notice, NoticeEvent, NoticeGap, NoticeSubscription, QueueBacklog};
pub use crate::durable::levels::Level;
pub use crate::generated::errors::{Class, Code, Outcome, Retry};
pub use crate::generated::methods::*;
pub use crate::generated::names::{
    ConnState, LeaseLostReason, LeaseState, ObserverState, StaleReason, SubscriptionLostReason,
};
pub use crate::generated::options::*;
pub use crate::kv::client::{KvChange, KvClient, KvPair, KvTransaction};
pub use crate::kv::entry::KvEntry;
pub use crate::kv::held::HeldKey;
pub use crate::lease::client::{AcquireOptions, LeaseClient};
pub use crate::lease::handle::Lease;
pub use crate::lease::inventory::Inventory;
pub use crate::lease::list::{Cursor, HolderIncarnation, LeaseChange, LeaseEntry, Page, Pager};
pub use crate::lease::observer::{InventoryChange, InventoryObserver, ObserverStatus};
pub use crate::lease::selector::Selector;
pub use crate::notice::client::NoticeClient;
pub use crate::notice::publisher::NoticeRefusal;
pub use crate::queue::client::QueueClient;
pub use crate::queue::consumer::{QueueConsumer, QueueHandler};
#[cfg(feature = "typed")]
pub use crate::queue::flow::cancel::FlowCancelled;
#[cfg(feature = "typed")]
pub use crate::queue::flow::failure::{FinalError, StepFailed};
pub use crate::queue::message::QueueMessage;
pub use crate::queue::outbox::{Outbox, OutboxCounts, OutboxFull, OutboxInDoubt};
pub use crate::rpc::client::{CallOptions, RpcClient};
pub use crate::rpc::worker::{RpcHandler, RpcRequest, RpcWorker};
pub use crate::schedule::client::ScheduleClient;
pub use crate::stream::client::{StreamClient, StreamInfo, StreamWriter};
pub use crate::stream::entry::{StreamEntry, StreamEntryWithHeaders};
pub use crate::stream::reader::{StreamReader, StreamRecord};
pub use crate::transfer::attachment::Attachment;
#[cfg(feature = "typed")]
pub use crate::typed::flow::{Flow, FlowSignal};

/// Opens a client with the default options: [`ConnectOptions::connect`].
///
/// # Errors
///
/// As [`ConnectOptions::connect`].
pub async fn connect(address: impl AsRef<str>) -> Result<Client, Error> {
    ConnectOptions::new().connect(address).await
}
