//! Fixes the outcome of a delivery whose flow cannot continue, whatever its handler returns.
//!
//! After an interrupted step the job runs again without using an attempt. After a call that the flow rejects it
//! becomes a dead letter. After a divergence from its journal the broker delays it. A job that a
//! stopping worker hands over is released.

use std::sync::{Mutex, OnceLock};

use crate::base::error::{Error, failure, invalid};
use crate::base::mutex::lock;
use crate::generated::defaults::FLOW_DIVERGED_MESSAGE;
use crate::generated::errors::Code;
use crate::generated::names::operation::ATTACHMENT_DOWNLOAD;
use crate::generated::queue::QueueDivergence;

/// What has cut the steps and waits of one delivery short.
#[derive(Default)]
pub(super) struct Interruptions {
    state: Mutex<State>,
    /// Asks the flow, if its job has a journal.
    lag: OnceLock<Box<dyn Fn() -> Option<Lag> + Send + Sync>>,
}

/// How a run lags behind the calls of the earlier runs.
#[cfg_attr(not(feature = "typed"), allow(dead_code, reason = "only a flow has a journal"))]
pub(super) struct Lag {
    pub divergence: QueueDivergence,
    /// A failure of the run is an ordinary one, and no divergence.
    pub may_fail: bool,
}

/// Why a run is compared with its journal.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Trigger {
    /// It returns, completes its job or is out of patience.
    End,
    Failure,
    Timeout,
}

#[derive(Clone)]
pub(super) struct Diverged {
    pub divergence: QueueDivergence,
    pub error: Error,
    /// The flow's code has failed, so the handler's error is the reason.
    pub has_failed: bool,
}

#[derive(Default)]
struct State {
    /// The step that was interrupted first, with its error. That has fixed the delivery's outcome.
    fixed_by: Option<(String, Error)>,
    /// The step whose wait the handler has dropped in flight.
    dropped_wait: Option<String>,
    /// The handler has opened a flow.
    #[cfg(feature = "typed")]
    has_scope: bool,
    /// The error of a call that the flow has rejected. That has fixed the delivery's outcome.
    rejected_call: Option<Error>,
    /// How the run differs from its journal. That has fixed the delivery's outcome.
    diverged: Option<Diverged>,
    /// The error with which a hand-over has ended the flow. That has fixed the delivery's outcome.
    handed_over: Option<Error>,
}

impl State {
    fn is_fixed(&self) -> bool {
        self.fixed_by.is_some() || self.rejected_call.is_some() || self.diverged.is_some() || self.handed_over.is_some()
    }
}

fn rejection(step: &str, cause: &Error) -> Error {
    failure(Code::HandleStale, format!("step {step:?} was interrupted, so the job will run again"))
        .because(cause.clone())
}

impl Interruptions {
    /// Fails if the outcome is fixed.
    pub fn check_unfixed(&self) -> Result<(), Error> {
        let state = lock(&self.state);
        state.rejected_call.clone().map_or(Ok(()), Err)?;
        state.handed_over.clone().map_or(Ok(()), Err)?;
        state.diverged.as_ref().map_or(Ok(()), |diverged| Err(diverged.error.clone()))?;
        state.fixed_by.as_ref().map_or(Ok(()), |(step, cause)| Err(rejection(step, cause)))
    }

    /// Notes that the handler opens a flow. False: it has opened one before.
    #[cfg(feature = "typed")]
    pub fn open_scope(&self) -> bool {
        !std::mem::replace(&mut lock(&self.state).has_scope, true)
    }

    /// Fixes the outcome if an error is that of a fetch: the job runs again without using an attempt, or becomes a dead
    /// letter if the value is corrupt.
    pub fn note_failed_fetch(&self, step: &str, error: &Error) {
        if error.operation() != ATTACHMENT_DOWNLOAD {
            return;
        }
        if error.code() == Code::AttachmentCorrupt {
            let text = format!("step {step:?} has a value that cannot be read: {error}");
            self.reject(failure(Code::AttachmentCorrupt, text).because(error.clone()));
        } else {
            self.fix(step, error.clone());
        }
    }

    /// Fixes the outcome as that of an interrupted step, unless it is fixed.
    pub fn fix(&self, step: &str, cause: Error) {
        let mut state = lock(&self.state);
        if !state.is_fixed() {
            state.fixed_by = Some((step.to_owned(), cause));
        }
    }

    /// Fixes the outcome as a dead letter, unless it is fixed.
    pub fn reject(&self, error: Error) {
        let mut state = lock(&self.state);
        if !state.is_fixed() {
            state.rejected_call = Some(error);
        }
    }

    /// Fixes the outcome as a release, unless it is fixed.
    #[cfg(feature = "typed")]
    pub fn hand_over(&self, cause: Error) {
        let mut state = lock(&self.state);
        if !state.is_fixed() {
            state.handed_over = Some(cause);
        }
    }

    pub fn is_handed_over(&self) -> bool {
        lock(&self.state).handed_over.is_some()
    }

    /// Sets the function that says how the run lags behind its journal.
    #[cfg(feature = "typed")]
    pub fn follow_journal(&self, lag: impl Fn() -> Option<Lag> + Send + Sync + 'static) {
        let _ = self.lag.set(Box::new(lag)); // a delivery has one scope
    }

    /// Fixes the outcome as a divergence if the run has not repeated the calls of the earlier runs.
    pub fn check_journal(&self, trigger: Trigger) {
        let Some(Lag { divergence, may_fail }) = self.lag.get().and_then(|lag| lag()) else { return };
        let diverges = match trigger {
            Trigger::End => true,
            Trigger::Failure => !may_fail,
            Trigger::Timeout => !divergence.called.is_empty(),
        };
        if diverges {
            self.diverge(divergence, trigger == Trigger::Failure);
        }
    }

    /// Fixes the outcome as a divergence, unless it is fixed, and returns the error that describes it.
    pub fn diverge(&self, divergence: QueueDivergence, has_failed: bool) -> Error {
        let error = invalid(format_args!("step {:?} {FLOW_DIVERGED_MESSAGE}", divergence.missing));
        let mut state = lock(&self.state);
        if !state.is_fixed() {
            state.diverged = Some(Diverged { divergence, error: error.clone(), has_failed });
        }
        error
    }

    pub fn diverged(&self) -> Option<Diverged> {
        lock(&self.state).diverged.clone()
    }

    pub fn rejected_call(&self) -> Option<Error> {
        lock(&self.state).rejected_call.clone()
    }

    /// Returns the error of the interruption that has fixed the outcome.
    pub fn fixed_by(&self) -> Option<Error> {
        lock(&self.state).fixed_by.as_ref().map(|(_, cause)| cause.clone())
    }

    #[cfg(feature = "typed")]
    pub fn drop_wait(&self, step: &str) {
        lock(&self.state).dropped_wait = Some(step.to_owned());
    }

    pub fn dropped_wait(&self) -> Option<String> {
        lock(&self.state).dropped_wait.clone()
    }
}
