//! A bounded buffer in front of a queue.

use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, SystemTime};

use tokio::sync::Notify;
use tokio::task::coop::consume_budget;

use super::client::QueueClient;
use super::outbox_batches;
use super::outbox_batches::{Message, OutboxBatches};
use super::send::Enqueue;
use crate::base::codec::Record;
use crate::base::error::{Error, failure, invalid};
use crate::base::logging::{ABANDONED, Log};
use crate::base::mutex::lock;
use crate::base::operation::{Request, words};
use crate::core::engine::{Engine, Open};
use crate::core::method::{checked, whole_millis};
use crate::core::service::Service;
use crate::durable::levels::Level;
use crate::durable::propagation::inject;
use crate::generated::bounds::QUEUE_DELAY_SECS_MAX;
use crate::generated::errors::{Code, Outcome};
use crate::generated::methods::{QueueEntry, encode_queue_entry};
use crate::generated::names::operation;
use crate::generated::options::OutboxOptions;
use crate::generated::queue::QueueEnqueueBatchRequest;
use crate::transfer::bodies::move_out;

words! {
    /// What [`Outbox::put`] does when the outbox is full. `Block` waits for room, `Fail` returns `request.overload`,
    /// and `Drop` discards the new message.
    OutboxFull {
        Block = "block",
        Fail = "fail",
        Drop = "drop",
    }
}

words! {
    /// What an [`Outbox`] does with messages that the broker may have stored, once the broker cannot recognize their
    /// duplicates any more. `Resend` risks duplicates, which have new ids. `Drop` risks losing them.
    OutboxInDoubt {
        Resend = "resend",
        Drop = "drop",
    }
}

/// What became of the messages that were put into an outbox.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct OutboxCounts {
    /// Messages that are stored or replicated.
    pub stored: u64,
    /// Messages that the broker has accepted, if that is the outbox's level.
    pub accepted: u64,
    /// Messages that may be in the queue or not.
    pub unknown: u64,
    /// Messages that are not in the queue, because the outbox ended first.
    pub unsent: u64,
    /// Messages that were discarded because the outbox was full.
    pub dropped: u64,
    /// Messages that were resent although the broker may have stored them, so that they may be in the queue twice.
    pub resent: u64,
}

/// What the outboxes of a client have in common.
#[derive(Default)]
pub(crate) struct Outboxes {
    pub unknown: AtomicU64,
    pub unsent: AtomicU64,
    pub dropped: AtomicU64,
    /// How many of them hold messages.
    pub sending: AtomicUsize,
    pub(super) emptied: Notify,
    /// The messages that they hold, and those that they have abandoned and no drain has counted.
    at_risk: Arc<AtomicU64>,
    /// A close has had its result.
    reported: AtomicBool,
}

impl Service for Outboxes {}

impl Outboxes {
    /// Returns the result of a close that has ended. Only the first one fails.
    pub fn close_result(&self) -> Result<(), Error> {
        let count = self.at_risk.load(Ordering::Relaxed);
        if self.reported.swap(true, Ordering::Relaxed) || count == 0 {
            return Ok(());
        }
        let messages = if count == 1 { "message" } else { "messages" };
        Err(failure(
            Code::OutboxAbandoned,
            format!("the client has closed with {count} outbox {messages} that may not be stored"),
        ))
    }

    /// Waits until no outbox holds a message.
    pub async fn empty(&self) {
        loop {
            let emptied = self.emptied.notified();
            if self.sending.load(Ordering::Acquire) == 0 {
                return;
            }
            emptied.await;
        }
    }
}

/// Sends messages to one queue in the background and in order, also across lost connections and broker restarts.
/// Only a long outage can cause duplicates ([`OutboxOptions::in_doubt`]). It holds the messages in memory until they
/// have reached its level, so drain or close the client before the process exits. That fails with `outbox.abandoned`
/// if messages remain.
///
/// A clone is the same outbox. If all are dropped, its messages are still sent while the client is open.
#[derive(Clone)]
pub struct Outbox {
    shared: Arc<Shared>,
    _client: Arc<Open>,
}

/// What the handles and the task of an outbox share.
pub(super) struct Shared {
    pub(super) engine: Arc<Engine>,
    pub(super) route: String,
    pub(super) options: OutboxOptions,
    /// The encoded size of a batch without its entries.
    pub(super) overhead: usize,
    pub(super) ledger: Mutex<OutboxBatches>,
    pub(super) log: Log,
    /// A message has reached a level, or the outbox drains or has ended.
    pub(super) changed: Notify,
}

impl QueueClient {
    /// Returns an outbox for a queue. Nothing is sent before the first put.
    ///
    /// # Errors
    ///
    /// `config.invalid` for a bad route or option.
    pub fn outbox(&self, route: impl AsRef<str>, options: OutboxOptions) -> Result<Outbox, Error> {
        let route = route.as_ref();
        checked(operation::QUEUE_OUTBOX, route, || {
            QueueEnqueueBatchRequest::check(route).map_err(invalid)?;
            options.check()?;
            let ledger = OutboxBatches::new(Arc::clone(&self.0.engine().state::<Outboxes>().at_risk));
            let shared = Shared {
                engine: Arc::clone(self.0.engine()),
                route: route.to_owned(),
                options,
                overhead: outbox_batches::request(route, 0, 0, Vec::new()).encode().map_err(invalid)?.len(),
                ledger: Mutex::new(ledger),
                log: Log::new(self.0.engine().clock(), &self.0.engine().owner),
                changed: Notify::new(),
            };
            Ok(Outbox { shared: Arc::new(shared), _client: Arc::clone(&self.0) })
        })
    }
}

impl Outbox {
    /// Adds a copy of a message, and returns its number, counted from 1, without waiting for the broker. It returns 0
    /// for a message that a full outbox has dropped. A put that fails or is cancelled has added nothing.
    ///
    /// # Errors
    ///
    /// `request.overload` if the outbox is full and set to fail, `config.invalid` for an invalid message,
    /// `handle.stale` after a drain, or the error that has ended the outbox.
    pub async fn put(&self, body: impl AsRef<[u8]>) -> Result<u64, Error> {
        self.put_entry(QueueEntry::new(body.as_ref())).await
    }

    /// As [`put`](Self::put), with the options of a message.
    ///
    /// # Errors
    ///
    /// As [`put`](Self::put), or `job.own_key` if a handler puts a job with the queue and unique key of its own.
    pub async fn put_entry(&self, entry: QueueEntry) -> Result<u64, Error> {
        let shared = &self.shared;
        let run = async {
            consume_budget().await; // a loop that never has to wait would keep the outbox's task from running
            let mut message = Some(shared.message(entry)?);
            shared.until(|ledger| shared.add(ledger, &mut message)).await
        };
        shared.engine.moving(operation::QUEUE_OUTBOX, &shared.route, |_, _| 1, run).await
    }

    /// Returns when the message with a number has reached a level.
    ///
    /// # Errors
    ///
    /// `conn.lost` if the message was counted as unknown, `request.overload` for the number 0 of a dropped message,
    /// `config.invalid` for a level above the outbox's or a number not given yet, or the error that has ended the
    /// outbox.
    pub async fn wait(&self, number: u64, level: Level) -> Result<(), Error> {
        let shared = &self.shared;
        let run = async {
            if level.is_above(shared.options.level) {
                return Err(invalid(format!("the level {level} is above the outbox's, {}", shared.options.level)));
            }
            shared.until(|ledger| ledger.reached(number, level)).await
        };
        shared.engine.operation(operation::QUEUE_OUTBOX, &shared.route, run).await
    }

    /// Rejects further puts, waits until every message has reached the outbox's level, and returns the counts since
    /// the outbox was made. At the timeout, if there is one, it counts the remaining messages as unknown or unsent.
    /// A close of the client does not fail for the messages that this has counted.
    pub async fn drain(&self, timeout: impl Into<Option<Duration>>) -> OutboxCounts {
        let (shared, timeout) = (&self.shared, timeout.into());
        lock(&shared.ledger).draining = true;
        shared.changed.notify_waiters();
        let emptied = shared.until(|ledger| ledger.is_empty().then_some(()));
        match timeout {
            Some(timeout) => _ = shared.engine.clock().at_most(timeout, emptied).await,
            None => emptied.await,
        }
        shared.end(drained());
        lock(&shared.ledger).report()
    }
}

impl Shared {
    /// Checks an entry as the broker would, whose rejection would end the outbox.
    fn message(&self, entry: QueueEntry) -> Result<Message, Error> {
        self.engine.refused()?;
        check_times(&entry, self.engine.clock().wall())?;
        if entry.replace && entry.unique.is_empty() {
            return Err(invalid("replace needs a unique key"));
        }
        if entry.headers.contains_key("") {
            return Err(invalid("the name of a header must not be empty"));
        }
        let body = entry.body.len();
        let mut alone = outbox_batches::request(&self.route, 0, 0, vec![encode_queue_entry(entry)?]);
        alone.check_own_key(&self.engine)?;
        let large = move_out(&self.engine, &mut alone)?;
        if let Some(traced) = inject(&self.engine, &alone)
            && traced.encode().is_ok_and(|value| self.engine.can_send(value.len(), traced.needs()))
        {
            alone = traced;
        }
        let headers = alone.entries[0].headers.iter().flatten();
        let headers: usize = headers.map(|header| header.key.len() + header.value.len()).sum();
        let bytes = body + headers + alone.entries[0].later_size();
        let size = alone.encode().map_err(invalid)?.len();
        if let Some(session) = self.engine.latest() {
            session.require(alone.needs())?;
            if size > session.value_max() {
                return Err(invalid(format!("a message of {size} bytes does not fit the broker's frame_recv_max")));
            }
        }
        let large = (!large.is_empty()).then(|| (Arc::from(large), alone.files));
        Ok(Message { entry: alone.entries.remove(0), large, bytes, encoded: size - self.overhead })
    }

    /// Adds a message and returns its number, or returns None if it has to wait for room.
    fn add(self: &Arc<Self>, ledger: &mut OutboxBatches, message: &mut Option<Message>) -> Option<Result<u64, Error>> {
        if let Some(error) =
            ledger.ended.clone().or_else(|| ledger.draining.then(drained)).or_else(|| self.engine.closed.get())
        {
            return Some(Err(error.but(Outcome::Rejected)));
        }
        if let Some(message) = message.take_if(|message| ledger.has_room(message, &self.options)) {
            return Some(Ok(ledger.add(message)));
        }
        match self.options.full {
            OutboxFull::Block => None,
            OutboxFull::Fail => Some(Err(failure(Code::RequestOverload, "the outbox is full"))),
            OutboxFull::Drop => {
                ledger.counts.dropped += 1;
                self.engine.state::<Outboxes>().dropped.fetch_add(1, Ordering::Relaxed);
                Some(Ok(0))
            }
        }
    }

    /// Waits until a look at the ledger has a result, and starts the task if that leaves messages without one.
    pub(super) async fn until<T>(self: &Arc<Self>, mut look: impl FnMut(&mut OutboxBatches) -> Option<T>) -> T {
        loop {
            let changed = self.changed.notified();
            let (result, starts) = {
                let ledger = &mut *lock(&self.ledger);
                let result = look(ledger);
                (result, !ledger.is_empty() && !std::mem::replace(&mut ledger.sending, true))
            };
            if starts {
                self.start();
            }
            if let Some(result) = result {
                return result;
            }
            changed.await;
        }
    }

    /// Abandons the messages that are held, and returns how many they were.
    pub(super) fn end(&self, error: Error) -> u64 {
        let (unknown, unsent) = lock(&self.ledger).end(error.clone());
        self.abandoned(unknown, unsent, &error);
        unknown + unsent
    }

    /// Reports messages that the ledger has abandoned.
    pub(super) fn abandoned(&self, unknown: u64, unsent: u64, cause: &Error) {
        self.engine.state::<Outboxes>().unknown.fetch_add(unknown, Ordering::Relaxed);
        self.engine.state::<Outboxes>().unsent.fetch_add(unsent, Ordering::Relaxed);
        if unknown + unsent > 0 {
            self.log.always(ABANDONED.of(&self.route).count(unknown + unsent).error(cause));
        }
        self.changed.notify_waiters();
    }
}

/// Checks that the times of an entry agree with each other, as they will be rounded.
fn check_times(entry: &QueueEntry, now: SystemTime) -> Result<(), Error> {
    let expires_by = |time| !entry.expires_after.is_zero() && whole_millis(entry.expires_after) <= whole_millis(time);
    if expires_by(entry.delay) {
        return Err(invalid("expires_after must be longer than delay"));
    }
    let Some(run_at) = entry.run_at else { return Ok(()) };
    if !entry.delay.is_zero() {
        return Err(invalid("run_at cannot be combined with a delay"));
    }
    let ahead = run_at.duration_since(now).unwrap_or_default();
    if ahead > Duration::from_secs(QUEUE_DELAY_SECS_MAX) {
        return Err(invalid(format!("run_at must be at most {QUEUE_DELAY_SECS_MAX} s ahead (queue_delay_secs_max)")));
    }
    if expires_by(ahead) {
        return Err(invalid("expires_after counts from sending, and must end after run_at"));
    }
    Ok(())
}

fn drained() -> Error {
    failure(Code::HandleStale, "the outbox was drained")
}
