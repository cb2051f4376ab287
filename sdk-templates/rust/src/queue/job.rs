//! One delivery in the hands of a handler: when the handler is cancelled, and which outcome the message gets.

use std::fmt::Display;
use std::future::poll_fn;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::task::{Poll, Waker};
use std::time::Duration;

use tokio::sync::{Notify, oneshot};
use tracing::Instrument;

use super::consumer::{Consumer, Event, Handler};
use super::delivery::Delivery;
use super::escapes::Escapes;
use super::interruptions::{Diverged, Interruptions, Trigger};
use super::message::{QueueMessage, Reservation, Verdict, already_settled, reservation_ended};
use super::outcomes::{Answer, Outcome};
use super::own_key;
use super::panics::Panic;
use super::reporter::Failed;
use super::result::completion;
use super::traces::Traces;
use super::uploads::WhenFull;
use super::watchdog::Stall;
use crate::base::clock::{Finally, caught_panic};
use crate::base::error::Error;
use crate::base::expiry::expiry;
use crate::base::logging::{HANDLER_FAILED, INTERRUPTED, REQUEST_FAILED};
use crate::base::mutex::lock;
use crate::base::operation::Request;
use crate::core::engine::Engine;
use crate::core::spans::{OTHER_ERROR, error_type};
use crate::generated::defaults::{QUEUE_KEEP_AFTER, QUEUE_STEP_PAUSE, RENEW_FRACTION};
use crate::generated::errors::Code;
use crate::generated::names::operation;
use crate::generated::queue::QueueProgressRequest;
use crate::transfer::attachment::Attachment;
use crate::transfer::download::fetch_body;
use crate::transfer::link::Medium;

/// How late a timer may be on a busy machine without counting as a stall.
const TIMER_SLACK: Duration = Duration::from_millis(500);

pub(super) const CLOSED: &str = "the consumer or its client was closed";
const LOST: &str = "the reservation may have ended";
const WAIT_ENDED: &str = "a wait may have suspended the job";
const RECALLED: &str = "the job was cancelled";

/// How far a job is with its outcome.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Stage {
    Open,
    /// The message was retried or released because the handler was cancelled. A later success still completes it.
    Abandoned,
    Settled,
}

/// What a flow's waits have done to a delivery. Only an idle one may be completed, because the broker accepts a
/// completion with a stale token, which would skip the rest of the flow.
#[derive(Clone, Copy, PartialEq, Eq)]
#[cfg_attr(not(feature = "typed"), allow(dead_code, reason = "only a flow waits"))]
pub(super) enum WaitState {
    Idle,
    InFlight,
    Suspended,
    /// A wait has ended without an answer, so the job may be suspended.
    InDoubt,
}

impl WaitState {
    fn has_ended_delivery(self) -> bool {
        matches!(self, Self::Suspended | Self::InDoubt)
    }
}

/// Why a handler is cancelled.
enum Cancellation {
    TimedOut,
    Stalled(Stall),
    /// The consumer or client has closed, the job was cancelled, or the reservation may have ended.
    Interrupted(&'static str),
}

#[allow(clippy::struct_excessive_bools, reason = "they are independent")]
struct State {
    stage: Stage,
    wait: WaitState,
    /// When the reservation counts as expired.
    deadline: Duration,
    /// When the handler times out. That is never, while it waits for the first KEEP.
    times_out: Duration,
    /// When the job's timers last ran, and when they must run again.
    pulse: (Duration, Duration),
    stall: Option<Stall>,
    /// A KEEP has succeeded, so the reservation outlasts its session.
    kept: bool,
    /// A commit that completes the message is in flight.
    committing: bool,
    /// The broker has announced that the job was cancelled.
    recalled: bool,
    /// The job has a graceful cancel, which its flow's running steps have to follow.
    #[cfg_attr(not(feature = "typed"), allow(dead_code, reason = "only a flow has steps"))]
    is_cancel_due: bool,
    /// When the handler started, or its flow last stayed through a wait, which counts as a new delivery.
    #[cfg(feature = "typed")]
    delivered: Duration,
    /// The large body that has yet to be fetched. Until then the job has not run.
    unfetched: Option<Attachment>,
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
    /// The handler starts only after the first KEEP has succeeded.
    keeps_first: bool,
    /// When the job needs a renewal task, for its first KEEP or its timeout.
    pub(super) renewal_due: Duration,
    attempt: u32,
    pub(super) interruptions: Interruptions,
    pub(super) escapes: Escapes,
    state: Mutex<State>,
    changed: Notify,
}

impl Job {
    pub(super) fn new(consumer: &Arc<Consumer>, delivery: &Delivery, number: u64, now: Duration) -> Self {
        let deadline = expiry(delivery.reserved_at, delivery.reserved_for);
        let keeps_first = delivery.keeps_first() || consumer.keeps_first();
        let renewal = (now + QUEUE_KEEP_AFTER).min(delivery.reserved_at + delivery.reserved_for / RENEW_FRACTION);
        let (first_keep, times_out) =
            if keeps_first { (now, Duration::MAX) } else { (renewal, consumer.times_out(now)) };
        Self {
            consumer: Arc::clone(consumer),
            reservation: Arc::clone(&delivery.reservation),
            number,
            started: now,
            first_keep,
            keeps_first,
            renewal_due: first_keep.min(times_out),
            attempt: delivery.reservation.attempt,
            interruptions: Interruptions::default(),
            escapes: Escapes::default(),
            state: Mutex::new(State {
                stage: Stage::Open,
                wait: WaitState::Idle,
                deadline,
                times_out,
                pulse: (now, first_keep.max(now)),
                stall: None,
                kept: false,
                committing: false,
                recalled: false,
                is_cancel_due: false,
                #[cfg(feature = "typed")]
                delivered: now,
                unfetched: delivery.large_body(),
                returned: false,
                handler: None,
            }),
            changed: Notify::new(),
        }
    }

    pub(super) fn engine(&self) -> &Arc<Engine> {
        &self.reservation.session.engine
    }

    /// Runs the handler until it returns or is cancelled, and hands the outcome to the consumer.
    pub(super) async fn run(&self, handler: &Handler, mut message: QueueMessage) {
        // Before any hook, which could end the process without using the attempt.
        if self.keeps_first && !Box::pin(self.await_first_keep()).await {
            self.detect_stall();
            self.conclude(Verdict::UNSTARTED, &[Stage::Open], Stage::Settled, None);
            return;
        }
        let job = Some((message.id, message.attempt));
        let traced = self.engine().begin_handler(operation::QUEUE_PROCESS, &message.route, &message.headers, job);
        let mut began = false;
        let handle = async {
            began = true;
            // A large body is fetched in the handler's slot, so renewals and the timeout apply to it.
            let unfetched = lock(&self.state).unfetched;
            if let Some(body) = unfetched {
                message.body = Box::pin(self.fetch(body)).await?;
            }
            let result = own_key::call(handler, message).await.or_else(|error| {
                let reason = || Failed::error(&*error, &self.escapes, false).reason;
                if self.escapes.is_cancellation(reason) { Ok(()) } else { Err(error) }
            });
            if self.wait_state() != WaitState::Idle {
                // A wait, perhaps in another task, decides the outcome. If it ends the delivery, this is cancelled.
                Box::pin(self.until(|state| state.wait == WaitState::Idle)).await;
            }
            result
        };
        let cancelled = async {
            self.cancelled().await;
            self.diverge_if_timed_out(); // before the handler is dropped, and its calls with it
        };
        let handled = tokio::select! {
            biased;
            () = cancelled => None, // first, so that the handler never resumes without its reservation
            handled = caught_panic(handle).instrument(traced.span.clone()) => Some(handled.map_err(Panic::caught)),
        };
        if self.wait_state() == WaitState::Suspended || self.release_if_handed_over() {
            self.engine().end_span(&traced, None);
            return;
        }
        self.detect_stall();
        match &handled {
            Some(Ok(Ok(()))) => self.interruptions.check_journal(Trigger::End),
            Some(Err(_)) => self.interruptions.check_journal(Trigger::Failure),
            _ => {}
        }
        let describe = || match &handled {
            Some(Ok(Err(error))) => Some(Failed::error(&**error, &self.escapes, false).reason),
            Some(Err(panic)) => Some(Failed::panic(panic, false).reason),
            _ => None,
        };
        if let Some(code) = traced.span.in_scope(|| self.conclude_interrupted(describe)) {
            self.engine().end_span(&traced, Some(code.as_str()));
            return;
        }
        let failure = match &handled {
            Some(Ok(result)) => result.as_ref().err().map(|error| error_type(error)),
            Some(Err(_)) => Some(OTHER_ERROR),
            None if matches!(self.cancellation(), Some(Cancellation::TimedOut)) => Some(Code::RequestTimeout.as_str()),
            None => Some(Code::RequestCancelled.as_str()),
        };
        self.engine().end_span(&traced, failure);
        let failed = match handled {
            Some(Ok(Ok(()))) => {
                let completing = self.reservation.result.begin_completion();
                match &completing.large {
                    Some(result) => Box::pin(self.complete_large(result)).instrument(traced.span.clone()).await,
                    None => self.succeed(Verdict::COMPLETE),
                }
                return;
            }
            Some(Ok(Err(error))) => Some(Failed::error(&*error, &self.escapes, self.consumer.options.traces)),
            Some(Err(panic)) => Some(Failed::panic(&panic, self.consumer.options.traces)),
            None => None,
        };
        if !began {
            self.conclude(Verdict::UNSTARTED, &[Stage::Open], Stage::Settled, None);
            return;
        }
        let _entered = traced.span.enter();
        match (self.cancellation(), failed) {
            (Some(Cancellation::TimedOut), _) => self.fail(&self.timed_out(), Verdict::retry, Stage::Abandoned),
            (Some(Cancellation::Stalled(stall)), _) => {
                self.fail(&Failed::new(stall.to_string()), Verdict::retry, Stage::Abandoned);
            }
            (Some(Cancellation::Interrupted(cause)), _) => self.interrupt(cause),
            // A retry would repeat the work, and its result would not fit either.
            (None, Some(failed)) if self.reservation.failed_of_result(&failed.reason) => {
                self.fail(&failed, Verdict::reject, Stage::Settled);
            }
            (None, Some(failed)) => match self.escapes.dead_letter(&failed.reason) {
                Some(reason) => self.fail(&Failed { reason, ..failed }, Verdict::reject, Stage::Settled),
                None => self.fail(&failed, Verdict::retry, Stage::Settled),
            },
            (None, None) => self.interrupt(LOST),
        }
    }

    /// Releases the job if its flow has handed it over, and returns whether it has.
    fn release_if_handed_over(&self) -> bool {
        let is_handed_over = self.interruptions.is_handed_over();
        if is_handed_over {
            self.conclude(Verdict::RELEASE, &[Stage::Open], Stage::Abandoned, None);
        }
        is_handed_over
    }

    fn succeed(&self, completion: Verdict) {
        self.conclude(completion, &[Stage::Open, Stage::Abandoned], Stage::Settled, None);
    }

    /// Uploads the result of a handler that has succeeded, and completes the message. The job keeps its slot and its
    /// renewals meanwhile.
    async fn complete_large(&self, result: &[u8]) {
        if self.stage() == Stage::Settled {
            return;
        }
        match completion(self.upload(result, WhenFull::Fail, self.cancelled()).await) {
            Ok(completion) => self.succeed(completion),
            Err(error) => {
                let failed =
                    Failed { reason: format!("the result was not stored: {error}"), traces: self.traces(&error) };
                let verdict = if error.code() == Code::ConfigInvalid { Verdict::reject } else { Verdict::retry };
                self.fail(&failed, verdict, Stage::Settled);
            }
        }
    }

    pub(super) fn report_failed_request(&self, error: impl Display) {
        let Reservation { route, id, .. } = &*self.reservation;
        self.consumer.log.limited(REQUEST_FAILED.of(route).job(*id, self.attempt).error(error));
    }

    /// Makes a flow diverge if its handler has timed out while it waits for the journal, so that a slow machine does
    /// not use up the job's attempts.
    pub(super) fn diverge_if_timed_out(&self) {
        if matches!(self.cancellation(), Some(Cancellation::TimedOut)) {
            self.interruptions.check_journal(Trigger::Timeout);
        }
    }

    /// Gives the message the outcome that a flow's divergence, a rejected call, an interrupted step or a dropped wait
    /// has fixed, whatever the handler has returned, and returns the code of that failure.
    /// `describe` returns the handler's error, if it has failed.
    fn conclude_interrupted(&self, describe: impl FnOnce() -> Option<String>) -> Option<Code> {
        if let Some(Diverged { divergence, error, has_failed }) =
            self.interruptions.diverged().filter(|_| !self.is_settled())
        {
            let reason = if has_failed { describe() } else { None };
            let verdict = Verdict::diverged(divergence, &reason.unwrap_or_default());
            if self.conclude(verdict, &[Stage::Open], Stage::Abandoned, None) {
                let Reservation { route, id, .. } = &*self.reservation;
                self.consumer.log.always(HANDLER_FAILED.of(route).job(*id, self.attempt).error(error.text()));
            }
            return Some(error.code());
        }
        if let Some(error) = self.interruptions.rejected_call() {
            let failed = Failed { reason: error.text().to_owned(), traces: self.traces(&error) };
            self.fail(&failed, Verdict::reject, Stage::Abandoned);
            return Some(error.code());
        }
        if let Some(cause) = self.interruptions.fixed_by().filter(|_| self.stage() != Stage::Settled) {
            let times_out = lock(&self.state).times_out;
            if self.engine().clock().now() >= times_out {
                // A snooze uses no attempt, so a job that always times out would run forever.
                self.fail(&self.timed_out(), Verdict::retry, Stage::Abandoned);
                return Some(Code::RequestTimeout);
            }
            if self.conclude(Verdict::snooze(QUEUE_STEP_PAUSE), &[Stage::Open], Stage::Abandoned, None) {
                self.report_failed_request(&cause);
            }
            return Some(cause.code());
        }
        let step = self.interruptions.dropped_wait()?;
        let reason = format!("the handler cancelled its wait for step {step:?}; use the wait's timeout instead");
        let (answer, answered) = oneshot::channel();
        if !self.conclude(Verdict::retry(&reason), &[Stage::Open], Stage::Abandoned, Some(answer)) {
            return None;
        }
        // Only the answer tells whether the wait has suspended the job, and the slot need not wait for that.
        let (consumer, held) = (Arc::clone(&self.consumer), Arc::clone(&self.reservation));
        let running = self.engine().tasks.subscribe();
        let report = async move {
            if !matches!(answered.await, Ok(Err(error)) if error.code() == Code::HandleStale) {
                consumer.log.always(HANDLER_FAILED.of(&held.route).job(held.id, held.attempt).error(reason));
            }
        };
        self.engine().spawn(report.in_current_span(), move || _ = &running);
        Some(Code::RequestCancelled)
    }

    /// Waits until the first KEEP has succeeded. False: the job is cancelled instead.
    async fn await_first_keep(&self) -> bool {
        tokio::select! {
            biased;
            () = self.cancelled() => false,
            _ = self.may_start() => true,
        }
    }

    /// Fetches the large body. A failure settles the message, unless the job is cancelled anyway.
    async fn fetch(&self, body: Attachment) -> Result<Vec<u8>, Error> {
        let fetched = fetch_body(self.engine(), &self.reservation.route, body, Medium::File).await;
        match &fetched {
            Ok(_) => lock(&self.state).unfetched = None,
            Err(error) if self.cancellation().is_none() => self.fail_fetch(Verdict::unfetched(error), error),
            Err(_) => {}
        }
        fetched
    }

    /// Settles a job that has not run for lack of its body and logs why, unless the message has an outcome (T-46).
    fn fail_fetch(&self, verdict: Verdict, error: impl Display) {
        if self.conclude(verdict, &[Stage::Open], Stage::Settled, None) {
            self.report_failed_request(format!("the body was not fetched: {error}"));
        }
    }

    /// Logs a failure, and gives the message a verdict unless the handler has chosen an outcome or has not started.
    fn fail(&self, failed: &Failed, verdict: fn(&str) -> Verdict, to: Stage) {
        if lock(&self.state).unfetched.is_some() {
            self.fail_fetch(Verdict::postpone(), &failed.reason);
            return;
        }
        let verdict = verdict(&failed.reason).with(failed.traces.clone());
        if self.conclude(verdict, &[Stage::Open], to, None) || self.stage() == Stage::Settled {
            let Reservation { route, id, .. } = &*self.reservation;
            self.consumer.log.always(HANDLER_FAILED.of(route).job(*id, self.attempt).error(&failed.reason));
        }
    }

    /// Describes an error of the SDK, if the consumer sends traces.
    pub(super) fn traces(&self, error: &Error) -> Traces {
        if !self.consumer.options.traces {
            return Traces::default();
        }
        Traces::of_error(error, std::error::Error::source(error))
    }

    /// Releases the message of a cancelled handler and logs that, unless the message has an outcome.
    pub(super) fn interrupt(&self, cause: &str) {
        let State { unfetched, kept, .. } = *lock(&self.state);
        let unstarted = unfetched.is_some() || self.keeps_first && !kept;
        let release = if unstarted { Verdict::UNSTARTED } else { Verdict::RELEASE };
        if self.conclude(release, &[Stage::Open], Stage::Abandoned, None) {
            let Reservation { route, id, .. } = &*self.reservation;
            self.consumer.log.limited(INTERRUPTED.of(route).job(*id, self.attempt).error(cause));
        }
    }

    /// Frees the slot, however the handler's task has ended. A message that has no outcome yet is released.
    pub(super) fn finish(&self) {
        self.interrupt("the handler's task has ended");
        lock(&self.state).returned = true;
        self.changed.notify_waiters();
        let _ = self.consumer.events.send(Event::Returned(self.number));
    }

    /// Sends an outcome that the handler has chosen, and returns when it is durable.
    pub async fn settle(&self, verdict: Verdict) -> Result<(), Error> {
        self.interruptions.check_unfixed()?;
        self.detect_stall();
        let (answer, answered) = oneshot::channel();
        let committing = lock(&self.state).committing;
        if committing || !self.conclude(verdict, &[Stage::Open], Stage::Settled, Some(answer)) {
            return Err(already_settled());
        }
        answered.await.unwrap_or_else(|_| Err(self.engine().close_reason()))
    }

    /// Completes the message, also after its handler was cancelled, and returns when that is durable.
    pub async fn complete(&self, completion: Verdict) -> Result<(), Error> {
        self.check_completable()?;
        match self.settle(completion.clone()).await {
            Err(_) if self.stage() == Stage::Abandoned && self.begin_commit() => {}
            result => return result,
        }
        // The consumer may have ended, so this goes directly to the client, like a commit.
        let settled = AtomicBool::new(false);
        let _end = Finally(|| self.end_commit(settled.load(Ordering::Relaxed)));
        let request = self.reservation.request(completion);
        let reply = Box::pin(self.engine().ask_as(operation::QUEUE_SETTLE, &request, Duration::ZERO, 0)).await?;
        settled.store(true, Ordering::Relaxed);
        if reply.stale.is_empty() { Ok(()) } else { Err(reservation_ended()) }
    }

    /// Fails if a flow has fixed the outcome, or diverges by completing its job now.
    pub(super) fn check_completable(&self) -> Result<(), Error> {
        self.interruptions.check_journal(Trigger::End);
        self.interruptions.check_unfixed()
    }

    /// Fails if the message can no longer be completed.
    pub(super) fn check_unsettled(&self) -> Result<(), Error> {
        self.check_completable()?;
        if self.stage() == Stage::Settled { Err(already_settled()) } else { Ok(()) }
    }

    /// Replaces the result, unless the message is or may be completed. That of a cancelled handler can still be.
    pub(super) fn set_result(&self, result: &[u8]) -> Result<(), Error> {
        let state = lock(&self.state); // so that no completion begins meanwhile
        if state.stage == Stage::Settled || state.committing || state.wait.has_ended_delivery() {
            return Err(already_settled());
        }
        self.reservation.set_result(result)
    }

    /// Sends PROGRESS. A kept reservation belongs to its token, so any session will do. A transient error is
    /// only logged, because it must not cost the job an attempt.
    pub(super) async fn progress(&self, request: &QueueProgressRequest) -> Result<(), Error> {
        if lock(&self.state).stage != Stage::Open {
            return Err(already_settled());
        }
        let session = self.engine().session().unwrap_or_else(|| Arc::clone(&self.reservation.session));
        let report = async {
            session.require(request.needs())?;
            session.exchange(request).await
        };
        match report.await {
            Err(error) if error.passes() || error.is_unsent() => {
                self.report_failed_request(error);
                Ok(())
            }
            reply => reply.map(drop),
        }
    }

    /// Notes that a commit is in flight. False: the message has an outcome, or another commit is in flight.
    pub(super) fn begin_commit(&self) -> bool {
        self.detect_stall();
        let mut state = lock(&self.state);
        let open = state.stage != Stage::Settled && state.wait == WaitState::Idle;
        open && !std::mem::replace(&mut state.committing, true)
    }

    /// Notes the end of a commit. One that has settled the message leaves nothing for the consumer to send.
    pub(super) fn end_commit(&self, settled: bool) {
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

    /// Notes that a wait is in flight. False: the message has an outcome, or a commit is in flight.
    #[cfg(feature = "typed")]
    pub(super) fn begin_wait(&self) -> bool {
        self.detect_stall();
        let mut state = lock(&self.state);
        let begins = state.wait == WaitState::Idle && state.stage == Stage::Open && !state.committing;
        if begins {
            state.wait = WaitState::InFlight;
        }
        begins
    }

    /// Notes the end of a wait. A suspension leaves nothing for the consumer to send, and cancels the handler.
    #[cfg(feature = "typed")]
    pub(super) fn end_wait(&self, ended: WaitState) {
        {
            let mut state = lock(&self.state);
            state.wait = ended;
            if ended == WaitState::Suspended {
                state.stage = Stage::Settled;
            }
        }
        self.changed.notify_waiters();
        self.wake();
    }

    pub(super) fn wait_state(&self) -> WaitState {
        lock(&self.state).wait
    }

    /// Fails if the delivery has an outcome, or a wait may have ended it.
    #[cfg(feature = "typed")]
    pub(super) fn check_open(&self) -> Result<(), Error> {
        let State { stage, wait, .. } = *lock(&self.state);
        if stage == Stage::Open && !wait.has_ended_delivery() { Ok(()) } else { Err(already_settled()) }
    }

    #[cfg(feature = "typed")]
    pub(super) fn is_open(&self) -> bool {
        self.stage() == Stage::Open
    }

    #[cfg(feature = "typed")]
    pub(super) fn is_cancelled(&self) -> bool {
        self.cancellation().is_some()
    }

    /// Retries the message of a handler that blocks beyond its timeout, and tells the consumer.
    pub(super) fn mark_overdue(&self) {
        self.diverge_if_timed_out();
        if self.stage() == Stage::Open && self.conclude_interrupted(|| None).is_none() {
            self.fail(&self.timed_out(), Verdict::retry, Stage::Abandoned);
        }
        let _ = self.consumer.events.send(Event::Overdue(self.number));
    }

    fn timed_out(&self) -> Failed {
        Failed::new(format!("handler timed out after {:?}", self.consumer.options.timeout))
    }

    /// Hands an outcome to the consumer if the job is at one of some stages, and reports whether it was. A job that
    /// may be suspended can only be abandoned.
    fn conclude(&self, verdict: Verdict, from: &[Stage], to: Stage, answer: Option<Answer>) -> bool {
        let mut state = lock(&self.state);
        if !from.contains(&state.stage) || to == Stage::Settled && state.wait != WaitState::Idle {
            return false;
        }
        state.stage = to;
        // With the lock, so that the consumer finds the outcome of every job that it sees is not open.
        let _ = self.consumer.events.send(Event::Outcome(Outcome::new(&self.reservation, verdict, answer)));
        drop(state);
        self.changed.notify_waiters();
        true
    }

    pub(super) fn is_settled(&self) -> bool {
        self.stage() == Stage::Settled
    }

    fn stage(&self) -> Stage {
        lock(&self.state).stage
    }

    /// Returns the cause to cancel the handler, if there is one. It needs no reservation once it has chosen an outcome,
    /// or while it commits.
    fn cancellation(&self) -> Option<Cancellation> {
        let now = self.engine().clock().now();
        let State { stage, wait, deadline, times_out, stall, kept, committing, recalled, .. } = *lock(&self.state);
        let reserved = stage == Stage::Open && !committing;
        if let Some(stall) = stall.filter(|_| reserved) {
            Some(Cancellation::Stalled(stall))
        } else if now >= times_out {
            Some(Cancellation::TimedOut)
        } else if self.consumer.closed.happened() || self.engine().closed.happened() {
            Some(Cancellation::Interrupted(CLOSED))
        } else if reserved && recalled {
            Some(Cancellation::Interrupted(RECALLED))
        } else {
            let lost = reserved && (now >= deadline || !kept && self.reservation.session.is_over());
            let ended = wait.has_ended_delivery().then_some(WAIT_ENDED);
            lost.then_some(LOST).or(ended).map(Cancellation::Interrupted)
        }
    }

    /// Checks whether the job's timers are so late that its reservation has ended meanwhile. During a broker outage
    /// they run on time, so that is no stall.
    fn detect_stall(&self) {
        let now = self.engine().clock().now();
        let State { stage, deadline, pulse: (from, due), kept, recalled, .. } = *lock(&self.state);
        if stage != Stage::Open || recalled || now < due.saturating_add(TIMER_SLACK) {
            return;
        }
        let ends = if kept { deadline } else { deadline.min(self.reservation.session.times_out()) };
        if due < ends && ends <= now {
            let stall = *lock(&self.state).stall.get_or_insert(Stall { from, to: now });
            self.consumer.accommodate(stall);
            self.wake();
        }
    }

    /// Notes that the job's timers run, and returns when they must run again.
    pub(super) fn pulse(&self, interval: Duration) -> Duration {
        self.detect_stall();
        let now = self.engine().clock().now();
        lock(&self.state).pulse = (now, now + interval);
        now + interval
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
        if self.keeps_first && !state.kept {
            state.times_out = self.consumer.times_out(self.engine().clock().now());
        }
        state.kept = true;
        state.deadline = deadline;
        drop(state);
        self.changed.notify_waiters();
    }

    /// Cancels the handler, because its reservation may have ended.
    pub(super) fn lose(&self) {
        self.detect_stall();
        lock(&self.state).deadline = Duration::ZERO;
        self.wake();
    }

    /// Cancels the handler and stops the renewals, because the job was cancelled.
    pub(super) fn recall(&self) {
        self.detect_stall();
        lock(&self.state).recalled = true;
        self.changed.notify_waiters();
        self.wake();
    }

    pub(super) fn note_cancel_due(&self) {
        let was_due = std::mem::replace(&mut lock(&self.state).is_cancel_due, true);
        if !was_due {
            self.changed.notify_waiters();
        }
    }

    #[cfg(feature = "typed")]
    pub(super) fn is_cancel_due(&self) -> bool {
        lock(&self.state).is_cancel_due
    }

    /// Waits until the job has a graceful cancel that is due.
    #[cfg(feature = "typed")]
    pub(super) async fn cancel_due(&self) {
        self.until(|state| state.is_cancel_due).await;
    }

    /// Starts the handler's timeout and the run's age again, because its flow has stayed through a wait.
    #[cfg(feature = "typed")]
    pub(super) fn note_stay(&self) {
        let now = self.engine().clock().now();
        let mut state = lock(&self.state);
        state.delivered = now;
        state.times_out = self.consumer.times_out(now);
    }

    #[cfg(feature = "typed")]
    pub(super) fn delivered(&self) -> Duration {
        lock(&self.state).delivered
    }

    pub(super) fn times_out(&self) -> Duration {
        lock(&self.state).times_out
    }

    /// Waits until the handler may start, and returns when it times out.
    pub(super) async fn may_start(&self) -> Duration {
        self.until(|state| state.kept || !self.keeps_first).await;
        lock(&self.state).times_out
    }

    /// Waits until the message needs no reservation: it has an outcome, or its job was cancelled.
    pub(super) async fn concluded(&self) {
        self.until(|state| state.stage != Stage::Open || state.recalled).await;
    }

    /// Waits until the message has no outcome and no commit or wait in flight. After an outcome it never returns.
    pub(super) async fn undecided(&self) {
        self.until(|state| state.stage == Stage::Open && !state.committing && state.wait == WaitState::Idle).await;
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
