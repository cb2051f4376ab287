//! One delivery in the hands of a handler: when the handler is cancelled, and which outcome the message gets.

use std::future::poll_fn;
use std::sync::{Arc, Mutex};
use std::task::{Poll, Waker};
use std::time::Duration;

use tokio::sync::{Notify, oneshot};
use tracing::Instrument;

use super::report::{Failed, handler_failed};
use super::settle::{Answer, Outcome};
use super::{Consumer, Event, Handler};
use crate::attachment::Attachment;
use crate::client::{Core, closed, lock};
use crate::clock::caught_panic;
use crate::error::Error;
use crate::generated::defaults::{QUEUE_KEEP_AFTER, RENEW_FRACTION};
use crate::handle::expiry;
use crate::queue::{Delivery, QueueMessage, Reservation, Verdict, already_settled};
use crate::transfer::Medium;

/// How far a job is with its outcome.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Stage {
    Open,
    /// The message was retried or released because the handler blocks. A later success still completes it.
    Abandoned,
    Settled,
}

/// Why a handler is cancelled.
enum Cancellation {
    TimedOut,
    /// The consumer or client has closed, or the reservation may have ended.
    Interrupted,
}

struct State {
    stage: Stage,
    /// When the reservation counts as expired.
    deadline: Duration,
    /// A KEEP has succeeded, so the reservation outlasts its session.
    kept: bool,
    /// A commit that completes the message is in flight.
    committing: bool,
    returned: bool,
    handler: Option<Waker>,
}

/// A running handler. It has no timer: whoever sees a cause to cancel it calls [`wake`](Self::wake).
pub(crate) struct Job {
    pub(super) consumer: Arc<Consumer>,
    pub reservation: Arc<Reservation>,
    /// Counts the jobs of the consumer in the order of their start.
    pub(super) number: u64,
    pub(super) started: Duration,
    pub(super) first_keep: Duration,
    pub(super) times_out: Duration,
    attempt: u32,
    large_body: Option<Attachment>,
    state: Mutex<State>,
    changed: Notify,
}

impl Job {
    pub(super) fn new(consumer: &Arc<Consumer>, delivery: &Delivery, number: u64, now: Duration) -> Self {
        let options = &consumer.options;
        let deadline = expiry(delivery.reserved_at, options.reservation);
        Self {
            consumer: Arc::clone(consumer),
            reservation: Arc::clone(&delivery.reservation),
            number,
            started: now,
            first_keep: (now + QUEUE_KEEP_AFTER).min(delivery.reserved_at + options.reservation / RENEW_FRACTION),
            times_out: if options.timeout.is_zero() { Duration::MAX } else { now.saturating_add(options.timeout) },
            attempt: delivery.attempt(),
            large_body: delivery.large_body(),
            state: Mutex::new(State {
                stage: Stage::Open,
                deadline,
                kept: false,
                committing: false,
                returned: false,
                handler: None,
            }),
            changed: Notify::new(),
        }
    }

    pub(super) fn core(&self) -> &Arc<Core> {
        &self.reservation.session.core
    }

    /// Runs the handler until it returns or is cancelled, and hands the outcome to the consumer.
    pub(super) async fn run(&self, handler: &Handler, mut message: QueueMessage) {
        let span = self.core().extract(&message.headers);
        // Fetching a large body is the first part of the handler, so renewals, timeout and retries apply to it.
        let handle = async {
            if let Some(body) = self.large_body {
                message.body = Box::pin(self.core().fetch(&message.route, body, Medium::File)).await?;
            }
            handler(message).await
        };
        let handled = tokio::select! {
            biased;
            () = self.cancelled() => None, // first, so that the handler never resumes without its reservation
            handled = caught_panic(handle).instrument(span.clone()) => Some(handled),
        };
        let failed = match handled {
            Some(Ok(Ok(()))) => {
                self.conclude(Verdict::COMPLETE, &[Stage::Open, Stage::Abandoned], Stage::Settled, None);
                return;
            }
            Some(Ok(Err(error))) => Some(Failed::error(&*error)),
            Some(Err(panic)) => Some(Failed::panic(&*panic)),
            None => None,
        };
        let failed = match self.cancellation() {
            None => failed,
            Some(Cancellation::TimedOut) => Some(self.timed_out()),
            Some(Cancellation::Interrupted) => None,
        };
        if let Some(failed) = failed.filter(|_| self.stage() != Stage::Abandoned) {
            self.conclude(Verdict::retry(&failed.reason), &[Stage::Open], Stage::Settled, None);
            let _entered = span.enter();
            handler_failed(&self.reservation, self.attempt, &failed);
        }
    }

    /// Frees the slot, however the handler's task has ended. A message that has no outcome yet is released.
    pub(super) fn finish(&self) {
        self.conclude(Verdict::RELEASE, &[Stage::Open], Stage::Settled, None);
        lock(&self.state).returned = true;
        self.changed.notify_waiters();
        let _ = self.consumer.events.send(Event::Returned(self.number));
    }

    /// Sends an outcome that the handler has chosen, and returns when it is durable.
    pub async fn settle(&self, verdict: Verdict) -> Result<(), Error> {
        let (answer, answered) = oneshot::channel();
        let committing = lock(&self.state).committing;
        if committing || !self.conclude(verdict, &[Stage::Open], Stage::Settled, Some(answer)) {
            return Err(already_settled());
        }
        answered.await.unwrap_or_else(|_| Err(closed()))
    }

    /// Notes that a commit is in flight. False: the message has an outcome, or another commit is in flight.
    pub fn begin_commit(&self) -> bool {
        let mut state = lock(&self.state);
        state.stage != Stage::Settled && !std::mem::replace(&mut state.committing, true)
    }

    /// Notes the end of a commit. One that has settled the message leaves nothing for the consumer to send.
    pub fn end_commit(&self, settled: bool) {
        {
            let mut state = lock(&self.state);
            state.committing = false;
            if settled {
                state.stage = Stage::Settled;
            }
        }
        self.changed.notify_waiters();
        self.wake(); // the reservation may have ended meanwhile
    }

    /// Releases the message of a handler that blocks while its client closes.
    pub(super) fn abandon(&self) {
        self.conclude(Verdict::RELEASE, &[Stage::Open], Stage::Abandoned, None);
    }

    /// Retries the message of a handler that blocks beyond its timeout.
    pub(super) fn abandon_timed_out(&self) {
        let failed = self.timed_out();
        if self.conclude(Verdict::retry(&failed.reason), &[Stage::Open], Stage::Abandoned, None) {
            handler_failed(&self.reservation, self.attempt, &failed);
        }
    }

    fn timed_out(&self) -> Failed {
        Failed::new(format!("handler timed out after {:?}", self.consumer.options.timeout))
    }

    /// Hands an outcome to the consumer if the job is at one of some stages, and reports whether it was.
    fn conclude(&self, verdict: Verdict, from: &[Stage], to: Stage, answer: Option<Answer>) -> bool {
        let mut state = lock(&self.state);
        if !from.contains(&state.stage) {
            return false;
        }
        state.stage = to;
        // With the lock, so that the consumer finds the outcome of every job that it sees is not open.
        let _ = self.consumer.events.send(Event::Outcome(Outcome::new(&self.reservation, verdict, answer)));
        drop(state);
        self.changed.notify_waiters();
        true
    }

    fn stage(&self) -> Stage {
        lock(&self.state).stage
    }

    /// Returns the cause to cancel the handler, if there is one. It needs no reservation once it has chosen an outcome,
    /// or while it commits.
    fn cancellation(&self) -> Option<Cancellation> {
        let now = self.core().clock().now();
        if now >= self.times_out {
            return Some(Cancellation::TimedOut);
        }
        let State { stage, deadline, kept, committing, .. } = *lock(&self.state);
        let lost =
            stage == Stage::Open && !committing && (now >= deadline || !kept && self.reservation.session.is_over());
        (lost || self.consumer.closed.happened() || self.core().closed.happened()).then_some(Cancellation::Interrupted)
    }

    async fn cancelled(&self) {
        poll_fn(|context| {
            lock(&self.state).handler = Some(context.waker().clone());
            if self.cancellation().is_some() { Poll::Ready(()) } else { Poll::Pending }
        })
        .await;
    }

    /// Makes the handler's task check whether it is cancelled.
    pub(super) fn wake(&self) {
        let waker = lock(&self.state).handler.take();
        if let Some(waker) = waker {
            waker.wake();
        }
    }

    pub(super) fn deadline(&self) -> Duration {
        lock(&self.state).deadline
    }

    pub(super) fn is_kept(&self) -> bool {
        lock(&self.state).kept
    }

    /// Records a successful KEEP.
    pub(super) fn kept_until(&self, deadline: Duration) {
        let mut state = lock(&self.state);
        state.kept = true;
        state.deadline = deadline;
    }

    /// Cancels the handler, because its reservation may have ended.
    pub(super) fn lose(&self) {
        lock(&self.state).deadline = Duration::ZERO;
        self.wake();
    }

    /// Waits until the message has an outcome.
    pub(super) async fn concluded(&self) {
        self.until(|state| state.stage != Stage::Open).await;
    }

    /// Waits until the message has no outcome and no commit in flight. After an outcome it never returns.
    pub(super) async fn undecided(&self) {
        self.until(|state| state.stage == Stage::Open && !state.committing).await;
    }

    /// Waits until the handler's task has ended.
    pub(super) async fn returned(&self) {
        self.until(|state| state.returned).await;
    }

    async fn until(&self, reached: impl Fn(&State) -> bool) {
        loop {
            let changed = self.changed.notified();
            if reached(&lock(&self.state)) {
                return;
            }
            changed.await;
        }
    }
}
