//! Waits for the steps of a job, which can end its delivery.

use std::sync::Mutex;
use std::time::Duration;

use super::message::{Holder, QueueMessage, Verdict};
use super::running_steps::RunningSteps;
use super::send::resending;
use super::stale::StaleMessages;
use super::step_call::{StepCall, warn_of_overdue_step};
use super::steps::check_name;
use crate::base::error::{Error, failure};
use crate::base::mutex::lock;
use crate::core::method::{checked, whole_millis};
use crate::core::options::check_range;
use crate::generated::bounds::QUEUE_RETRY_DELAY_MS_MAX;
use crate::generated::defaults::QUEUE_WAIT_JOIN_MAX;
use crate::generated::errors::{Code, Outcome};
use crate::generated::names::operation::QUEUE_AWAIT_STEP;
use crate::generated::queue::{QueueAwaitState, QueueAwaitStepReply, QueueAwaitStepRequest};

/// What a delivery's waits have done to it. Only an idle one may be completed, because the broker accepts a completion
/// with a stale token, which would skip the rest of the flow.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum WaitState {
    #[default]
    Idle,
    InFlight,
    Suspended,
    /// A wait has ended without an answer, so the job may be suspended.
    InDoubt,
}

/// The waits of one delivery.
#[derive(Default)]
pub(super) struct Waits {
    state: Mutex<WaitState>,
    /// Lets concurrent waits run one after the other, because a job waits for one step at a time.
    one_at_a_time: tokio::sync::Mutex<()>,
    pub steps: RunningSteps,
}

impl Waits {
    pub fn state(&self) -> WaitState {
        *lock(&self.state)
    }

    pub fn is_idle(&self) -> bool {
        self.state() == WaitState::Idle
    }

    /// Begins an outcome, unless the delivery is not idle. No wait begins meanwhile.
    pub fn if_idle(&self, begin: impl FnOnce() -> bool) -> bool {
        let state = lock(&self.state);
        *state == WaitState::Idle && begin()
    }

    pub fn have_ended_delivery(&self) -> bool {
        matches!(self.state(), WaitState::Suspended | WaitState::InDoubt)
    }

    /// Notes that a wait is in flight, if a check passes. An outcome that begins later sees the wait.
    pub fn begin(&self, is_open: impl FnOnce() -> bool) -> bool {
        let mut state = lock(&self.state);
        let begins = *state == WaitState::Idle && is_open();
        if begins {
            *state = WaitState::InFlight;
        }
        begins
    }

    pub fn end(&self, state: WaitState) {
        *lock(&self.state) = state;
    }
}

/// Ends a wait in flight, also if its future is dropped.
struct InFlight<'a> {
    holder: &'a Holder,
    step: &'a str,
    /// None: the wait was dropped.
    ends_as: Option<WaitState>,
}

impl InFlight<'_> {
    fn end(mut self, state: WaitState) {
        self.ends_as = Some(state);
    }
}

impl Drop for InFlight<'_> {
    fn drop(&mut self) {
        if let Some(job) = self.holder.job().filter(|job| self.ends_as.is_none() && !job.is_cancelled()) {
            job.interruptions.drop_wait(self.step);
        }
        self.holder.end_wait(self.ends_as.unwrap_or(WaitState::InDoubt));
    }
}

impl QueueMessage {
    /// Returns a step's value once the step is done: it was [signalled](crate::QueueClient::set_step), or its jobs have
    /// ended, which gives an empty value. It returns None after the timeout, which counts from the step's first wait,
    /// is rounded up to milliseconds and is at most a year.
    ///
    /// Until then the job is suspended, without using a slot or an attempt. The handler's future is dropped, and the
    /// handler later runs again from the top, so put its effects in [steps](Self::step). A job waits for one step at a
    /// time: concurrent waits run in order, and `select!` cannot wait for any of several. Concurrent steps finish
    /// first, for at most an hour (`queue_wait_join_max`). Use `try_join!`, because after `join!` the suspension hides
    /// their errors.
    ///
    /// # Errors
    ///
    /// `job.suspended` for a message of `receive`, or outside the handler's task. That is the delivery's outcome.
    ///
    /// `config.invalid` for a bad name or timeout, `handle.stale` if this delivery already has an outcome,
    /// `conn.unsupported` if the broker lacks the capability `flows`, or the error of the request. If that has an
    /// unknown outcome, or this call is dropped, the job may be suspended. It is then released, and its handler
    /// cancelled. A handler that drops this call while its request is in flight fails its attempt instead, so use the
    /// timeout. A transient error interrupts the step, as described for [`step`](Self::step).
    #[deprecated(since = "0.5.0", note = "use `Flow::wait` inside `QueueMessage::flow` (feature `typed`)")]
    pub async fn wait(&self, name: impl AsRef<str>, timeout: Option<Duration>) -> Result<Option<Vec<u8>>, Error> {
        let (name, held) = (name.as_ref(), self.holder.reservation());
        let call = StepCall::new(self, name);
        let request = checked(QUEUE_AWAIT_STEP, &self.route, || {
            check_name(name)?;
            let request = self.holder.await_request(name, timeout)?;
            call.begin().map(|()| request)
        })?;
        let run = Box::pin(self.holder.await_step(&call, request));
        if let Some(reply) = held.session.engine.operation(QUEUE_AWAIT_STEP, &self.route, run).await? {
            call.succeeded();
            return Ok((reply.state == QueueAwaitState::Done).then_some(reply.value));
        }
        tokio::task::yield_now().await; // a handler is dropped here, so it cannot ignore the error and continue
        Err(suspended_at(&self.route, name))
    }

    /// Suspends the job until a time has passed since it first reached this step, as [`wait`](Self::wait) does. A
    /// [signal](crate::QueueClient::set_step) for the step wakes it early.
    ///
    /// # Errors
    ///
    /// As [`wait`](Self::wait).
    #[deprecated(since = "0.5.0", note = "use `Flow::sleep` inside `QueueMessage::flow` (feature `typed`)")]
    #[allow(deprecated, reason = "it is a deprecated wait")]
    pub async fn sleep(&self, name: impl AsRef<str>, duration: Duration) -> Result<(), Error> {
        self.wait(name, Some(duration)).await.map(drop)
    }
}

pub(super) fn suspended_at(route: &str, step: &str) -> Error {
    failure(Code::JobSuspended, format!("this delivery has ended at step {step:?}")).named(QUEUE_AWAIT_STEP, route)
}

impl Holder {
    /// Returns the AWAIT for a step. It fails if the timeout is too long.
    pub(super) fn await_request(&self, step: &str, timeout: Option<Duration>) -> Result<QueueAwaitStepRequest, Error> {
        let (held, longest) = (self.reservation(), Duration::from_millis(QUEUE_RETRY_DELAY_MS_MAX));
        check_range("the time to wait", timeout.unwrap_or_default(), Duration::ZERO, longest)?;
        Ok(QueueAwaitStepRequest {
            route: held.route.clone(),
            message_id: held.id,
            token: held.token,
            name: step.to_owned(),
            timeout: timeout.map(whole_millis),
            ..Default::default()
        })
    }

    /// Sends AWAIT, applies its answer to the delivery, and fetches a large value. None: the reservation has ended.
    pub(super) async fn await_step(
        &self,
        call: &StepCall<'_>,
        request: QueueAwaitStepRequest,
    ) -> Result<Option<QueueAwaitStepReply>, Error> {
        let held = self.reservation();
        // A step that is no longer polled would hold the wait back forever.
        let joined = held.session.engine.clock().at_most(QUEUE_WAIT_JOIN_MAX, held.waits.steps.join()).await;
        if let (None, Some(job)) = (joined, self.job()) {
            warn_of_overdue_step(job, "queue_wait_join_max");
        }
        let _alone = held.waits.one_at_a_time.lock().await;
        if held.waits.state() == WaitState::Suspended {
            return Ok(None);
        }
        call.admit()?; // a concurrent step or an earlier wait may have been interrupted
        self.begin_wait()?;
        let in_flight = InFlight { holder: self, step: call.name, ends_as: None };
        let named = |error: Error| error.named(QUEUE_AWAIT_STEP, &held.route);
        let reply = async { resending(&held.session.engine, request, 0).await.map_err(named) };
        let (state, result) = match call.request(reply).await {
            Ok(reply) if reply.state == QueueAwaitState::Suspended => (WaitState::Suspended, Ok(None)),
            Ok(reply) => (WaitState::Idle, Ok(Some(reply))),
            Err(error) if matches!(error.code(), Code::QueueInflightExpired | Code::QueueMessageNotFound) => {
                // A lost or cancelled job keeps its group and its slot until its worker releases it.
                StaleMessages::release(&held.session, held.request(Verdict::RELEASE));
                (WaitState::Suspended, Ok(None))
            }
            Err(error) if error.outcome() == Some(Outcome::Rejected) => (WaitState::Idle, Err(error)),
            Err(error) => (WaitState::InDoubt, Err(error)),
        };
        in_flight.end(state);
        let Some(mut reply) = result? else { return Ok(None) };
        call.fetch_into(&mut reply).await.map(|()| Some(reply))
    }
}
