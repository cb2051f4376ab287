use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::mpsc;

use super::client::QueueClient;
use super::delivery::take;
use super::message::QueueMessage;
use super::outcomes::Outcome;
use super::panics::record_locations;
use super::receive::Receive;
use super::service::Consumers;
use super::watchdog::Watchdog;
use crate::base::clock::Once;
use crate::base::error::{Error, closed, invalid};
use crate::base::logging::Log;
use crate::base::operation::Request;
use crate::core::options::Failure;
use crate::core::session::Work;
use crate::core::spans::background;
use crate::generated::bounds::QUEUE_BATCH_MAX;
use crate::generated::names::operation;
use crate::generated::options::ConsumeOptions;
use crate::generated::queue::QueueTakeRequest;

/// Handles one message, in a task of its own: any function like `|message| async move { Ok(()) }`. Wrap it in
/// [`handler`](crate::handler) if it captures state, or returns another error type such as `anyhow::Error`.
///
/// Success completes the message. An error or a panic is logged and uses an attempt: the broker redelivers the message
/// after a backoff, with the error's message and its causes as its `last_error`. To choose another outcome, call
/// [`retry`](QueueMessage::retry), [`reject`](QueueMessage::reject) or [`snooze`](QueueMessage::snooze).
///
/// A job with a unique key sends its successor in the [commit](QueueMessage::commit) that completes it. Any other send
/// of the handler with that queue and key fails with `job.own_key`, unless it has `replace`. The client cannot detect
/// this in a task that the handler has spawned, where such a send is a duplicate.
///
/// A handler that has run for a second survives lost connections and broker restarts. Its future is dropped when its
/// reservation may end, when the connection is lost earlier than that, at the consumer's timeout, when the consumer is
/// closed, and when its job is cancelled or purged. That is logged, and never completes the message.
///
/// It is also dropped, without a log line, when a flow's wait suspends its job or the flow restarts.
///
/// A handler cannot be dropped while it blocks its thread. If it blocks the whole runtime for so long that reservations
/// are lost, the handlers that do not complete use an attempt, and the consumer raises its reservation to twice that
/// time, up to an hour.
pub trait QueueHandler<F>: Fn(QueueMessage) -> F + Send + Sync + 'static {}

impl<F, H: Fn(QueueMessage) -> F + Send + Sync + 'static> QueueHandler<F> for H {}

/// Hands the messages of a selector to a handler, in every session of its client, until it is drained or closed.
/// Dropping it closes it.
#[must_use = "a consumer is closed when it is dropped"]
pub struct QueueConsumer(Arc<Consumer>);

impl QueueConsumer {
    /// Returns when the consumer and its handlers have ended.
    ///
    /// # Errors
    ///
    /// None after a drain or a close. Else `conn.closed` when the client was closed, or the broker's error that has
    /// ended it. `auth.rejected` when the client's [fixed JWT](crate::ConnectOptions::token) has expired.
    /// `consumer.stuck` with [`stop_when_stuck`](ConsumeOptions::stop_when_stuck), while the handlers still block.
    pub async fn wait(&self) -> Result<(), Error> {
        let result = self.0.done.wait().await.and(self.0.stopped.wait().await);
        result.map_err(|error| error.lockout().unwrap_or(error).named(operation::QUEUE_RECEIVE, &self.0.selector))
    }

    /// Stops taking messages, releases prefetched ones, and returns when the handlers have returned and the broker has
    /// their outcomes. If this call is dropped, the handlers continue until the consumer is closed.
    ///
    /// # Errors
    ///
    /// As [`wait`](Self::wait).
    pub async fn drain(&self) -> Result<(), Error> {
        self.0.stopped.set(Ok(()));
        self.wait().await
    }

    /// Ends the consumer at once: its handlers are dropped, and their messages are released without using an
    /// attempt. It can be called again, and does not wait for the handlers.
    pub fn close(&self) {
        self.0.stopped.set(Ok(()));
        self.0.closed.set(());
    }
}

impl Drop for QueueConsumer {
    fn drop(&mut self) {
        self.close();
    }
}

impl QueueClient {
    /// Starts a consumer of the queues that match a selector such as `queue://acme/jobs/*`, and returns when the broker
    /// has answered its first request. A message can be delivered more than once, with the same id.
    ///
    /// # Errors
    ///
    /// As [`receive`](Self::receive).
    pub async fn consume<F>(
        &self,
        selector: impl AsRef<str>,
        handler: impl QueueHandler<F>,
        options: ConsumeOptions,
    ) -> Result<QueueConsumer, Error>
    where
        F: Future<Output = Result<(), Box<dyn std::error::Error + Send + Sync>>> + Send + 'static,
    {
        start_consumer(self, selector.as_ref(), erased(handler), options, None).await
    }
}

/// As [`QueueClient::consume`], with a watch over the source of the queue's jobs.
pub(crate) async fn start_consumer(
    client: &QueueClient,
    selector: &str,
    handler: Arc<Handler>,
    options: ConsumeOptions,
    watch: Option<SourceWatch>,
) -> Result<QueueConsumer, Error> {
    if options.traces {
        record_locations();
    }
    let (engine, (sender, events)) = (client.0.engine(), mpsc::unbounded_channel());
    let consumer = Arc::new(Consumer {
        selector: selector.to_owned(),
        options,
        events: sender,
        log: Log::new(engine.clock(), &engine.owner),
        watchdog: Watchdog::default(),
        stopped: Once::new(),
        closed: Once::new(),
        done: Once::new(),
    });
    engine.state::<Consumers>().add(&consumer); // already, because a recall can overtake the first reply
    let first = async {
        QueueTakeRequest::check(&consumer.selector).map_err(invalid)?;
        consumer.options.check()?;
        let request = consumer.request(consumer.slots() + consumer.options.prefetch as usize, 0);
        loop {
            let session = engine.ready(0, Duration::ZERO).await?;
            let busy = session.busy(Work::Handover);
            match background(take(&session, &request)).await {
                Err(error) if error.is_unsent() => {}
                taken => return Ok::<_, Error>((busy, taken?)),
            }
        }
    };
    let (busy, first) = first.await.map_err(|error| error.named(operation::QUEUE_RECEIVE, &consumer.selector))?;
    let receive = Receive::new((Arc::clone(&consumer), events), client, handler, busy, first, watch);
    let ending = Arc::clone(&consumer);
    engine.spawn(background(receive.run()), move || {
        ending.stopped.set(Err(closed()));
        ending.done.set(Ok(()));
    });
    Ok(QueueConsumer(consumer))
}

pub(crate) type Handler =
    dyn Fn(QueueMessage) -> Pin<Box<dyn Future<Output = Result<(), Failure>> + Send>> + Send + Sync;

/// Hides the types of a handler and of its future.
pub(crate) fn erased<F>(handler: impl QueueHandler<F>) -> Arc<Handler>
where
    F: Future<Output = Result<(), Failure>> + Send + 'static,
{
    Arc::new(move |message| Box::pin(handler(message)))
}

/// Runs for as long as a consumer takes messages. If it returns, the consumer stops with that error.
pub(crate) type SourceWatch = Pin<Box<dyn Future<Output = Error> + Send>>;

/// What the task of a consumer is told. A job sends at most four, and the task never waits for the program before it
/// reads a recall, so the channel needs no limit.
#[allow(clippy::large_enum_variant, reason = "a box would cost every job an allocation")]
pub(super) enum Event {
    Outcome(Outcome),
    /// The handler of the job with this number has returned, so its slot is free.
    Returned(u64),
    /// The handler of the job with this number still runs after its timeout and the grace period.
    Overdue(u64),
    /// The jobs with these message IDs were cancelled. They may belong to another consumer.
    Recalled(Arc<[u64]>),
    /// The jobs with these message IDs have a graceful cancel that is due. They may belong to another consumer.
    CancelDue(Arc<[u64]>),
    /// The queue or group of the jobs with these message IDs was paused. They may belong to another consumer.
    Paused(Arc<[u64]>),
}

/// What the handle, the task and the jobs of a consumer share.
pub(super) struct Consumer {
    pub(super) selector: String,
    pub(super) options: ConsumeOptions,
    pub(super) events: mpsc::UnboundedSender<Event>,
    pub(super) log: Log,
    pub(super) watchdog: Watchdog,
    /// Happens when it takes nothing more, with the reason.
    pub(super) stopped: Once<Result<(), Error>>,
    /// Happens when its handlers are cancelled.
    pub(super) closed: Once<()>,
    /// Happens when it has stopped, its last handler has ended, and no outcome is unanswered. It is an error if
    /// the handlers are stuck instead.
    pub(super) done: Once<Result<(), Error>>,
}

impl Consumer {
    /// Returns how many handlers may run at a time.
    pub(super) fn slots(&self) -> usize {
        self.options.concurrency as usize
    }

    /// Returns when a handler that starts at an instant times out.
    pub(super) fn times_out(&self, start: Duration) -> Duration {
        if self.options.timeout.is_zero() { Duration::MAX } else { start.saturating_add(self.options.timeout) }
    }

    /// Returns a TAKE for as many of the wanted messages as one can ask for.
    pub(super) fn request(&self, wanted: usize, wait: u64) -> QueueTakeRequest {
        QueueTakeRequest {
            selector: self.selector.clone(),
            reservation: self.reservation().as_secs(),
            batch: u32::try_from(QUEUE_BATCH_MAX.min(wanted as u64)).unwrap_or(u32::MAX),
            wait,
            settles: true,
            attachments: self.options.attachments.then_some(true),
            ..Default::default()
        }
    }
}
