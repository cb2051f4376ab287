//! Lets a graceful cancel reach the scope's code.
//!
//! A cancelled call does not return. It tells the nearest [`Scope::cancellable`] that is polling it, which drops it
//! together with the code around it.

use std::cell::Cell;
use std::fmt::{self, Display, Formatter};
use std::future::{pending, poll_fn};
use std::task::Poll;

use super::call::Call;
use super::failure::StepFailed;
use super::scope::{Ended, NewFailure, Scope, State};
use crate::base::error::{Error, failure};
use crate::generated::defaults::{FLOW_CANCELLED_MESSAGE, FLOW_STILL_RUNNING_MESSAGE};
use crate::generated::errors::Code;
use crate::generated::queue::{QueueStep, QueueStepFailure};
use crate::queue::traces::Traces;

tokio::task_local! {
    /// Is set while the code of a `cancellable` is polled, and gets the error of a call that is cancelled.
    static RAISED: Cell<Option<FlowCancelled>>;
}

/// Says that a graceful cancel of the job has ended a call of its flow. [`Flow::cancellable`](crate::Flow::cancellable)
/// returns it. If the handler fails with it, also as a source or as part of a message, the job ends as cancelled and
/// nothing is logged.
#[derive(Clone, Debug)]
pub struct FlowCancelled {
    step: String,
    still_running: bool,
}

impl FlowCancelled {
    pub(super) fn new(step: &str) -> Self {
        Self { step: step.to_owned(), still_running: false }
    }

    /// The step of the call that was cancelled, such as `think#2` for the second use of `think`.
    #[must_use]
    pub fn step(&self) -> &str {
        &self.step
    }

    /// Whether the step's function did not return when it was cancelled, so that its effect may yet happen. Rust drops
    /// the function's future, so only a cancellation that another SDK has stored can have this.
    #[must_use]
    pub fn still_running(&self) -> bool {
        self.still_running
    }
}

impl Display for FlowCancelled {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "step {:?} {FLOW_CANCELLED_MESSAGE}", self.step)?;
        if self.still_running { write!(f, ". {FLOW_STILL_RUNNING_MESSAGE}") } else { Ok(()) }
    }
}

impl std::error::Error for FlowCancelled {}

/// The result has the code `queue.job_cancelled`, and the [`FlowCancelled`] as its source.
impl From<FlowCancelled> for Error {
    fn from(cancelled: FlowCancelled) -> Self {
        failure(Code::QueueJobCancelled, &cancelled).because_of(Box::new(cancelled))
    }
}

pub(super) fn is_cancelled(step: &QueueStep) -> bool {
    step.cancelled == Some(true)
}

impl State {
    /// Returns how many failures are stored before a wait's request. For a wait that is older than the clean-up, those
    /// end before the cancellation. Otherwise the broker would take the wait for a part of the clean-up.
    pub(super) fn failures_before_wait(&self, number: usize) -> usize {
        let is_older = number < self.begun_before_clean_up;
        let unstored = self.failures[self.stored..].iter();
        self.stored + unstored.take_while(|failure| !(is_older && failure.is_cancellation)).count()
    }
}

impl Scope {
    /// Runs code, and drops it if one of its calls is cancelled.
    pub async fn cancellable<F: Future>(&self, code: F) -> Result<F::Output, FlowCancelled> {
        let mut code = Box::pin(code);
        let result = poll_fn(|context| {
            let poll = || (code.as_mut().poll(context), RAISED.with(Cell::take));
            match RAISED.sync_scope(Cell::new(None), poll) {
                (_, Some(cancelled)) => Poll::Ready(Err(cancelled)),
                (polled, None) => polled.map(Ok),
            }
        })
        .await;
        if result.is_err() {
            self.update(|state| state.is_unwinding = true);
            drop(code);
            self.update(|state| state.is_unwinding = false);
        }
        result
    }

    /// Gives the scope's code the cancellation of a call, and waits to be dropped.
    pub(super) async fn raise(&self, cancelled: FlowCancelled) -> Ended {
        self.update(|state| {
            state.begun_before_failure = state.begun;
            if state.cancellations.is_empty() {
                state.begun_before_clean_up = state.begun;
            }
            state.cancellations.push(cancelled.clone());
        });
        poll_fn(|_| match RAISED.try_with(|raised| raised.set(Some(cancelled.clone()))) {
            Ok(()) => Poll::Pending,
            Err(_) => Poll::Ready(self.reject(Some(cancelled.step()), "was cancelled outside the task of its flow")),
        })
        .await
    }

    /// Whether the functions of calls without a shield have to stop. That ends once the code has got a cancellation.
    pub(super) fn is_cancelling(&self) -> bool {
        self.job.is_cancel_due() && self.view(|state| state.cancellations.is_empty())
    }

    /// Runs work for a call. None: a graceful cancel has ended the work, or has kept it from beginning.
    pub(super) async fn unless_cancelled<F: Future>(&self, shield: bool, work: F) -> Option<F::Output> {
        if !shield && self.is_cancelling() {
            return None;
        }
        let cancelled = async {
            self.job.cancel_due().await;
            if !self.is_cancelling() {
                pending::<()>().await;
            }
        };
        tokio::select! {
            biased;
            result = work => Some(result),
            () = cancelled, if !shield => None,
        }
    }
}

impl Call<'_> {
    /// Cancels a step or send. That is held and stored like a new failure.
    pub async fn cancel(&mut self) -> Ended {
        let reason = FLOW_CANCELLED_MESSAGE.to_owned();
        let failure = QueueStepFailure { reason, ran_for: self.ran_for(), ..Default::default() };
        self.scope.job.note_cancel_due();
        if let Err(ended) = self.hold_failure().await {
            return ended;
        }
        self.scope.update(|state| {
            let follows = state.last_step.replace(self.step.clone());
            state.failures.push(NewFailure {
                call: self.number,
                error: StepFailed::new(&self.step, failure),
                follows,
                entry: self.entry.clone(),
                source: None,
                traces: Traces::NONE,
                is_permanent: false,
                is_cancellation: true,
            });
        });
        self.scope.raise(FlowCancelled::new(&self.step)).await
    }

    /// Repeats the cancellation that an earlier run has stored, in its turn.
    pub async fn replay_cancellation(&mut self, listed_at: Option<usize>, stored: Option<QueueStepFailure>) -> Ended {
        self.scope.job.note_cancel_due(); // the calls beside it must not begin their functions meanwhile
        if let Err(ended) = self.take_turn(listed_at).await {
            return ended;
        }
        self.scope.update(|state| state.last_step = Some(self.step.clone()));
        let still_running = stored.is_some_and(|failure| failure.still_running);
        self.scope.raise(FlowCancelled { step: self.step.clone(), still_running }).await
    }
}
