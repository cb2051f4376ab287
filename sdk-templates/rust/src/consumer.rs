use std::collections::BTreeMap;
use std::pin::Pin;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use tokio::sync::Semaphore;

use crate::client::{Core, closed, event, lock};
use crate::clock::{Once, caught};
use crate::error::Error;
use crate::generated::bounds::SDK_QUEUE_FAILURES_MAX;
use crate::generated::defaults::{
    GAP_BACKOFF, QUEUE_CONCURRENCY, QUEUE_RESERVATION, REDELIVERY_BACKOFF, RENEW_FRACTION, RETRY_BACKOFF,
};
use crate::generated::errors::Code;
use crate::generated::names::{event as name, operation};
use crate::handle::expiry;
use crate::options::{Failure, options};
use crate::queue::{LONGEST_WAIT, QueueClient, QueueMessage, ReceiveOptions, Reservation};
use crate::session::Work;

/// Handles one message, in a task of its own: any function like `|message| async move { Ok(()) }`.
///
/// When it succeeds the message is completed. After an error or a panic the message is delivered again, after a delay
/// that grows with its failures.
///
/// Its future is dropped when the session ends, when the consumer is closed, and before the reservation can have
/// expired. It must not block its thread: meanwhile it cannot be dropped, and its reservation is not extended.
pub trait QueueHandler<F>: Fn(QueueMessage) -> F + Send + Sync + 'static {}

impl<F, H: Fn(QueueMessage) -> F + Send + Sync + 'static> QueueHandler<F> for H {}

/// The options of a consumer.
#[derive(Clone, Debug)]
pub struct ConsumeOptions {
    concurrency: u32,
    reservation: Duration,
}

impl Default for ConsumeOptions {
    fn default() -> Self {
        Self { concurrency: QUEUE_CONCURRENCY, reservation: QUEUE_RESERVATION }
    }
}

options!(ConsumeOptions {
    /// Handlers that run at a time, up to `queue_batch_max`; further messages wait in the broker.
    concurrency: u32,
    /// Time for which a message is reserved, again and again while its handler runs.
    reservation: Duration,
});

/// Hands the messages of a selector to a handler, in every session of its client, until it is drained or closed.
/// Dropping it closes it.
#[must_use = "a consumer is closed when it is dropped"]
pub struct QueueConsumer(Arc<Consumer>);

impl QueueConsumer {
    /// Returns when the consumer and its handlers have ended.
    ///
    /// # Errors
    ///
    /// None after a drain or a close. Else `conn.closed` when the client was closed, or the refusal that has ended it.
    pub async fn wait(&self) -> Result<(), Error> {
        self.0.done.wait().await;
        self.0.stopped.wait().await.map_err(|error| error.named(operation::QUEUE_RECEIVE, &self.0.selector))
    }

    /// Ends the consumer in order: it reserves nothing more, and its handlers finish. When this is given up they
    /// go on until the consumer is closed.
    ///
    /// # Errors
    ///
    /// As [`wait`](Self::wait).
    pub async fn drain(&self) -> Result<(), Error> {
        self.0.stopped.set(Ok(()));
        self.wait().await
    }

    /// Ends the consumer at once: its handlers are dropped, and their messages are given back. It can be called again,
    /// and does not wait for the handlers.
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
    /// has answered its first request. A message can come more than once, with the same id.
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
        let (selector, core) = (selector.as_ref().to_owned(), self.0.core());
        let terms = ReceiveOptions::default().count(options.concurrency).reservation(options.reservation);
        let first = self.receive(&selector, terms).await?;
        let consumer = Arc::new(Consumer {
            queues: self.clone(),
            selector,
            handler: Box::new(move |message| Box::pin(handler(message))),
            places: Arc::new(Semaphore::new(options.concurrency as usize)),
            options,
            failures: Mutex::default(),
            stopped: Once::new(),
            closed: Once::new(),
            done: Once::new(),
        });
        consumer.start(first);
        let ending = Arc::clone(&consumer);
        core.spawn(Arc::clone(&consumer).run(), move || {
            ending.stopped.set(Err(closed()));
            ending.done.set(());
        });
        Ok(QueueConsumer(consumer))
    }
}

type Handling = Pin<Box<dyn Future<Output = Result<(), Failure>> + Send>>;

/// What the tasks of a consumer share.
struct Consumer {
    queues: QueueClient,
    selector: String,
    handler: Box<dyn Fn(QueueMessage) -> Handling + Send + Sync>,
    options: ConsumeOptions,
    /// A message has one until it is completed or given back.
    places: Arc<Semaphore>,
    failures: Mutex<Failures>,
    /// Happens when it reserves nothing more, with the reason.
    stopped: Once<Result<(), Error>>,
    /// Happens when its handlers are cancelled.
    closed: Once<()>,
    /// Happens when it has stopped and its last handler has ended.
    done: Once<()>,
}

impl Consumer {
    fn core(&self) -> &Core {
        self.queues.0.core()
    }

    /// Reserves until the consumer is stopped, and then waits for the handlers.
    async fn run(self: Arc<Self>) {
        let _running = self.core().tasks.subscribe();
        let reason = tokio::select! {
            biased;
            reason = self.stopped.wait() => reason,
            reason = self.core().closed.wait() => Err(reason),
            refusal = self.reserve() => Err(refusal),
        };
        self.stopped.set(reason);
        let _ = self.places.acquire_many(self.options.concurrency).await;
    }

    /// Asks for as many messages as there are free places, until that is refused for good.
    async fn reserve(self: &Arc<Self>) -> Error {
        let (core, mut failures) = (self.core(), 0_u32);
        loop {
            drop(self.places.acquire().await);
            let session = core.next_session().await;
            let free = u32::try_from(self.places.available_permits()).unwrap_or(u32::MAX);
            let terms = ReceiveOptions::default().count(free).wait(LONGEST_WAIT).reservation(self.options.reservation);
            let reserved = tokio::select! {
                biased;
                () = session.finishing.wait() => {
                    session.ended.wait().await;
                    continue;
                }
                reserved = self.queues.reserve(&session, &self.selector, &terms) => reserved,
            };
            match reserved {
                Ok(messages) => {
                    failures = 0;
                    self.start(messages);
                }
                Err(error) if error.is_unsent() => {}
                Err(error)
                    if error.passes() || matches!(error.code(), Code::QueueUnauthorized | Code::QueueBadRequest) =>
                {
                    report(&self.selector, &error);
                    core.clock().sleep(core.delay(GAP_BACKOFF, failures)).await;
                    failures = failures.saturating_add(1);
                }
                Err(refusal) => return refusal,
            }
        }
    }

    /// Hands each message to a task of its own.
    fn start(self: &Arc<Self>, messages: Vec<QueueMessage>) {
        for mut message in messages {
            message.consumed = true;
            let place = Arc::clone(&self.places).try_acquire_owned().expect("no more were asked for than are free");
            let (consumer, busy) = (Arc::clone(self), message.reservation.session.busy(Work::Delivery));
            self.core().runtime.spawn(async move {
                let _held = (place, busy);
                consumer.deliver(message).await;
            });
        }
    }

    /// Runs the handler, and then completes the message or lets it come again.
    async fn deliver(&self, message: QueueMessage) {
        let (core, held) = (self.core(), message.reservation.clone());
        let handled = tokio::select! {
            biased;
            () = self.closed.wait() => None,
            _ = core.closed.wait() => None,
            _ = held.session.ended.wait() => None,
            handled = self.handle(&held, message) => handled,
        };
        let Some(handled) = handled else { return held.give_back() };
        let failures = lock(&self.failures).count(held.id, handled.is_err());
        let answer = match handled {
            Ok(()) => held.complete().await,
            Err(error) => {
                event(name::QUEUE_HANDLER_FAILED, &held.route, 0, Some(&error));
                let delay = core.delay(REDELIVERY_BACKOFF, failures);
                held.extend(Duration::from_secs(delay.as_secs() + u64::from(delay.subsec_nanos() > 0))).await
            }
        };
        answer.unwrap_or_else(|error| report(&held.route, &error));
    }

    /// Runs the handler while the reservation is kept. None: it has not started, or was dropped.
    async fn handle(&self, held: &Reservation, message: QueueMessage) -> Option<Result<(), Failure>> {
        let wanted = || !self.stopped.happened() && !held.session.finishing.happened();
        let mut sent = held.sent;
        // The RESERVE may have waited, and when it was served is not known.
        if wanted() && self.core().clock().now() >= self.due(sent) {
            sent = self.renew(held).await.ok()?;
        }
        if !wanted() {
            return None;
        }
        tokio::select! {
            biased;
            () = self.keep(held, sent) => None, // first, so that the handler never resumes without the reservation
            handled = caught(async { (self.handler)(message).await }) => {
                Some(handled.unwrap_or_else(|| Err("the handler crashed".into())))
            }
        }
    }

    /// When a reservation is to be extended whose last request was sent at that instant.
    fn due(&self, sent: Duration) -> Duration {
        sent + self.options.reservation / RENEW_FRACTION
    }

    /// Extends a reservation once, and returns when that was sent.
    async fn renew(&self, held: &Reservation) -> Result<Duration, Error> {
        let sent = self.core().clock().now();
        held.extend(self.options.reservation).await.inspect_err(|error| report(&held.route, error))?;
        Ok(sent)
    }

    /// Extends a reservation again and again, and returns before it can have expired.
    async fn keep(&self, held: &Reservation, mut sent: Duration) {
        let core = self.core();
        loop {
            let renewal = async {
                core.clock().sleep_until(self.due(sent)).await;
                for failures in 0.. {
                    match self.renew(held).await {
                        Err(error) if error.passes() => core.clock().sleep(core.delay(RETRY_BACKOFF, failures)).await,
                        result => return result.ok(),
                    }
                }
                None
            };
            let renewed = tokio::select! {
                biased;
                () = core.clock().sleep_until(expiry(sent, self.options.reservation)) => None,
                renewed = renewal => renewed,
            };
            let Some(renewed) = renewed else { return };
            sent = renewed;
        }
    }
}

fn report(route: &str, error: &Error) {
    event(name::QUEUE_REQUEST_FAILED, route, 0, Some(error));
}

/// How often messages have failed, by their ids.
#[derive(Default)]
struct Failures(BTreeMap<u64, u32>);

impl Failures {
    /// Notes how a message was handled, and returns how often it has failed before.
    fn count(&mut self, id: u64, failed: bool) -> u32 {
        let before = self.0.remove(&id).unwrap_or_default();
        if failed {
            if self.0.len() as u64 == SDK_QUEUE_FAILURES_MAX {
                self.0.pop_first();
            }
            self.0.insert(id, before.saturating_add(1));
        }
        before
    }
}

#[cfg(test)]
mod tests {
    use super::{Failures, SDK_QUEUE_FAILURES_MAX as MAX};

    ///
    #[test]
    fn the_failures_of_a_bounded_number_of_messages_are_remembered_until_they_succeed() {
        let mut failures = Failures::default();
        for id in 0..=MAX {
            assert_eq!([failures.count(id, true), failures.count(id, true)], [0, 1]);
        }
        assert_eq!(failures.0.len() as u64, MAX);
        failures.count(MAX, false);
        assert_eq!(failures.count(MAX, true), 0);
    }
}
