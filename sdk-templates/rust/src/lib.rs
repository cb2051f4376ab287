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
pub use crate::commit::client::{
    Commit, CommitAppendOptions, CommitDeleteOptions, CommitIncrementOptions, CommitInsertOptions, CommitPutOptions,
    CommitSendOptions,
};
pub use crate::consume::StreamConsumeOptions;
pub use crate::core::options::ConnectOptions;
pub use crate::core::status::ConnStatus;
pub use crate::core::subscription::{
    Notice, NoticeEvent, NoticeGap, NoticeSubscription, QueueBacklog, SubscribeOptions,
};
pub use crate::durable::levels::Level;
pub use crate::durable::transaction::WriteOptions;
pub use crate::generated::errors::{Class, Code, Outcome, Retry};
pub use crate::generated::methods::*;
pub use crate::generated::names::{
    ConnState, LeaseLostReason, LeaseState, ObserverState, StaleReason, SubscriptionLostReason,
};
pub use crate::kv::client::{KvChange, KvClient, KvPair, KvTransaction, ScanOptions};
pub use crate::kv::entry::{KvEntry, SetOptions};
pub use crate::kv::held::{HeldKey, HoldOptions};
pub use crate::lease::client::{AcquireOptions, LeaseClient};
pub use crate::lease::handle::Lease;
pub use crate::lease::inventory::Inventory;
pub use crate::lease::list::{Cursor, HolderIncarnation, LeaseChange, LeaseEntry, ListOptions, Page, Pager};
pub use crate::lease::observer::{InventoryChange, InventoryObserver, ObserveOptions, ObserverStatus};
pub use crate::lease::selector::Selector;
pub use crate::notice::client::NoticeClient;
pub use crate::notice::publisher::NoticeRefusal;
pub use crate::queue::client::{QueueClient, ReceiveOptions};
pub use crate::queue::consumer::{ConsumeOptions, QueueConsumer, QueueHandler};
#[cfg(feature = "typed")]
pub use crate::queue::flow::{failure::FinalError, failure::StepFailed, step::StepOptions};
pub use crate::queue::message::{PauseOptions, QueueMessage, RetryOptions};
pub use crate::queue::outbox::{Outbox, OutboxCounts, OutboxFull, OutboxInDoubt, OutboxOptions};
pub use crate::rpc::client::{CallOptions, RpcClient};
pub use crate::rpc::worker::{RpcHandler, RpcRequest, RpcWorker, ServeOptions};
pub use crate::schedule::client::ScheduleClient;
pub use crate::stream::client::{StreamClient, StreamInfo, StreamWriter};
pub use crate::stream::entry::{StreamEntry, StreamEntryWithHeaders};
pub use crate::stream::reader::{ReadOptions, StreamReader, StreamRecord};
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
