//! Keeps a handler from acting on a step that was interrupted, but has not failed.
//!
//! A handler cannot tell the error of a request from that of a step's function, and may undo work that has succeeded.
//! So no other step begins until the interrupted one has succeeded, and a handler that tries one runs again later.
//! A call that a flow rejects fixes the outcome in the same way, as a dead letter.

use std::collections::BTreeMap;
use std::sync::Mutex;

use crate::base::error::{Error, failure, invalid};
use crate::base::mutex::lock;
use crate::durable::rejected_parent::RejectedParent;
use crate::generated::defaults::FLOW_OPENED_TWICE_MESSAGE;
use crate::generated::errors::Code;

/// What has cut the steps and waits of one delivery short.
#[derive(Default)]
pub(super) struct Interruptions(Mutex<State>);

#[derive(Default)]
struct State {
    /// The steps that have not succeeded since their interruption, with its error.
    steps: BTreeMap<String, Error>,
    /// The interruption for which a call was first rejected. That has fixed the delivery's outcome.
    fixed_by: Option<(String, Error)>,
    /// The result of a rejected `as_parent`, which had no way to fail, and so cancels the handler.
    rejected_parent: Option<RejectedParent>,
    /// The step whose wait the handler has dropped in flight.
    dropped_wait: Option<String>,
    /// The handler has opened a flow.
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
    pub fn add(&self, step: &str, cause: &Error) {
        lock(&self.0).steps.insert(step.to_owned(), cause.clone());
    }

    pub fn succeeded(&self, step: &str) {
        lock(&self.0).steps.remove(step);
    }

    /// Fails, and thereby fixes the outcome, if only other steps than this one were interrupted.
    pub fn admit(&self, step: &str) -> Result<(), Error> {
        {
            let mut state = lock(&self.0);
            if !state.is_fixed() && !state.steps.contains_key(step) {
                state.fixed_by = state.steps.pop_first();
            }
        }
        self.check_unfixed()
    }

    /// Fails if a rejected call has fixed the outcome.
    pub fn check_unfixed(&self) -> Result<(), Error> {
        let state = lock(&self.0);
        state.rejected_call.clone().map_or(Ok(()), Err)?;
        state.fixed_by.as_ref().map_or(Ok(()), |(step, cause)| Err(rejection(step, cause)))
    }

    /// Fails, and thereby fixes the outcome, if the handler has opened a flow.
    pub fn check_no_scope(&self) -> Result<(), Error> {
        if !lock(&self.0).has_scope {
            return Ok(());
        }
        self.reject(invalid(format_args!("flow: {FLOW_OPENED_TWICE_MESSAGE}")));
        self.check_unfixed()
    }

    /// Notes that the handler opens a flow. It fails for a second one, and after an interrupted step.
    #[cfg(feature = "typed")]
    pub fn open_scope(&self) -> Result<(), Error> {
        if std::mem::replace(&mut lock(&self.0).has_scope, true) {
            return self.check_no_scope();
        }
        self.admit("") // no step has this name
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

    /// Cancels the handler, and returns a step name with which a send fails with the rejection.
    pub fn reject_parent(&self, rejection: Error) -> String {
        lock(&self.0).rejected_parent.get_or_insert_with(|| RejectedParent::new(rejection)).step().to_owned()
    }

    pub fn cancels_handler(&self) -> bool {
        lock(&self.0).rejected_parent.is_some()
    }

    pub fn drop_wait(&self, step: &str) {
        lock(&self.0).dropped_wait = Some(step.to_owned());
    }

    pub fn dropped_wait(&self) -> Option<String> {
        lock(&self.0).dropped_wait.clone()
    }
}
