//! Fixes the outcome of a delivery whose flow cannot continue, whatever its handler returns.
//!
//! After an interrupted step the job runs again without using an attempt. After a call that the flow rejects it
//! becomes a dead letter.

use std::sync::Mutex;

use crate::base::error::{Error, failure};
use crate::base::mutex::lock;
use crate::generated::errors::Code;
use crate::generated::names::operation::ATTACHMENT_DOWNLOAD;

/// What has cut the steps and waits of one delivery short.
#[derive(Default)]
pub(super) struct Interruptions(Mutex<State>);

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
}

impl State {
    fn is_fixed(&self) -> bool {
        self.fixed_by.is_some() || self.rejected_call.is_some()
    }
}

fn rejection(step: &str, cause: &Error) -> Error {
    failure(Code::HandleStale, format!("step {step:?} was interrupted, so the job will run again"))
        .because(cause.clone())
}

impl Interruptions {
    /// Fails if the outcome is fixed.
    pub fn check_unfixed(&self) -> Result<(), Error> {
        let state = lock(&self.0);
        state.rejected_call.clone().map_or(Ok(()), Err)?;
        state.fixed_by.as_ref().map_or(Ok(()), |(step, cause)| Err(rejection(step, cause)))
    }

    /// Notes that the handler opens a flow. False: it has opened one before.
    #[cfg(feature = "typed")]
    pub fn open_scope(&self) -> bool {
        !std::mem::replace(&mut lock(&self.0).has_scope, true)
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
        let mut state = lock(&self.0);
        if !state.is_fixed() {
            state.fixed_by = Some((step.to_owned(), cause));
        }
    }

    /// Fixes the outcome as a dead letter, unless it is fixed.
    pub fn reject(&self, error: Error) {
        let mut state = lock(&self.0);
        if !state.is_fixed() {
            state.rejected_call = Some(error);
        }
    }

    pub fn rejected_call(&self) -> Option<Error> {
        lock(&self.0).rejected_call.clone()
    }

    /// Returns the error of the interruption that has fixed the outcome.
    pub fn fixed_by(&self) -> Option<Error> {
        lock(&self.0).fixed_by.as_ref().map(|(_, cause)| cause.clone())
    }

    #[cfg(feature = "typed")]
    pub fn drop_wait(&self, step: &str) {
        lock(&self.0).dropped_wait = Some(step.to_owned());
    }

    pub fn dropped_wait(&self) -> Option<String> {
        lock(&self.0).dropped_wait.clone()
    }
}
