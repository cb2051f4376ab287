//! Opens a scope, runs its code, and ends it.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::fmt::Display;
use std::future::pending;
use std::mem::take;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use tokio::sync::Notify;

use super::cancel::FlowCancelled;
use super::failure::StepFailed;
use super::held::Held;
use super::journal::Journal;
use super::names::Names;
use super::order::{Activity, Order};
use super::patches::{Patch, results_without_entries};
use super::read::Listing;
use super::running::Running;
use super::traffic::Traffic;
use crate::base::clock::Once;
use crate::base::error::{Error, failure, invalid};
use crate::base::mutex::lock;
use crate::core::engine::Engine;
use crate::core::options::Failure;
use crate::generated::defaults::{
    FLOW_OPENED_TWICE_MESSAGE, FLOW_UNFINISHED_WAIT_MESSAGE, QUEUE_FAILURE_JOIN_MAX, QUEUE_WAIT_JOIN_MAX,
};
use crate::generated::errors::Code;
use crate::generated::methods::QueueStepJob;
use crate::generated::queue::{QueueStep, QueueStepCall};
use crate::queue::client::QueueClient;
use crate::queue::escapes::Escape;
use crate::queue::interruptions::Trigger;
use crate::queue::job::Job;
use crate::queue::message::{Holder, QueueMessage};
use crate::queue::traces::Traces;
use crate::transfer::attachment::Attachment;
use crate::transfer::values::fetch_value;

/// Shows that the scope has ended. The scope holds the cause.
pub(crate) struct Ended(());

impl Ended {
    /// Returns a call's result. After the scope's end it never returns, and is dropped with the scope's code.
    pub async fn or_pending<T>(call: impl Future<Output = Result<T, Self>>) -> T {
        if let Ok(result) = call.await {
            return result;
        }
        pending().await
    }
}

pub(crate) struct Scope {
    pub(super) holder: Holder,
    pub(super) job: Arc<Job>,
    pub(super) client: QueueClient,
    /// The steps that the job had when the scope was opened, each with its position in the listing.
    pub(super) listed: HashMap<String, (usize, QueueStep)>,
    /// One more than the number of the flow's restarts, if the broker counts them.
    pub(super) generation: Option<u64>,
    pub(super) ended: Once<Error>,
    pub(super) traffic: Traffic,
    /// Asks the calls that are being polled to answer in [`State::running`].
    pub(super) roll_call: Notify,
    /// Is notified when a failure is added to [`State::held`].
    pub(super) failure_held: Notify,
    /// The delivery shares it, to ask whether the run lags behind its journal.
    pub(super) state: Arc<Mutex<State>>,
    pub(super) changed: Notify,
}

#[derive(Default)]
pub(super) struct State {
    pub names: Names,
    pub order: Order,
    pub journal: Journal,
    /// The patches that the run has asked for, by their steps.
    pub patches: HashMap<String, Arc<Patch>>,
    /// The listed steps that have a result but no entry, as those of 0.5.0 do. A patch removes those that are taken.
    pub unjournaled: Vec<String>,
    /// The jobs of closed steps, for the calls of `results` that have yet to come.
    pub read_ahead: HashMap<String, Vec<QueueStepJob>>,
    /// The steps of the waits that have not returned, even if they were dropped, by the numbers of their calls.
    pub waits: BTreeMap<usize, String>,
    /// How many calls have begun, which is the next one's number.
    pub begun: usize,
    /// How many of them had begun when the last failure was returned, whether new or replayed.
    pub begun_before_failure: usize,
    /// How many had begun when the scope's code last dropped a step or send.
    pub begun_before_cancellation: usize,
    /// The steps of the calls that it has dropped.
    pub cancelled: HashSet<String>,
    /// Those of them that had a result and have not lost a race. The code must not act on their cancellation.
    pub unseen: Vec<String>,
    pub has_panicked_in_function: bool,
    pub running: Running,
    pub held: Held,
    /// The number of the last roll call.
    pub roll_calls: u64,
    /// The earliest time for another roll call.
    pub next_roll_call: Duration,
    /// The scope's code no longer polls the running calls, so they cannot finish.
    pub stalled: bool,
    /// The number of results that calls have returned.
    pub returned: usize,
    /// The step whose result was returned last.
    pub last_step: Option<String>,
    /// This run's failures in their order. The first `stored` of them are stored.
    pub failures: Vec<NewFailure>,
    pub stored: usize,
    /// The failures of earlier runs that this run has returned.
    pub replayed: Vec<StepFailed>,
    /// What the scope's code has got of a graceful cancel.
    pub cancellations: Vec<FlowCancelled>,
    /// How many calls had begun when it got the first of them.
    pub begun_before_clean_up: usize,
    /// A `cancellable` is dropping its code.
    pub is_unwinding: bool,
}

pub(super) struct NewFailure {
    /// The number of the call that has failed.
    pub call: usize,
    pub error: StepFailed,
    pub follows: Option<String>,
    pub entry: Option<QueueStepCall>,
    pub source: Option<Failure>,
    pub traces: Traces,
    /// The error was final, or the step has used its own attempts.
    pub is_permanent: bool,
    /// A graceful cancel has ended the call.
    pub is_cancellation: bool,
}

impl Scope {
    /// Opens the scope of a delivery, and lists the job's steps.
    pub async fn open(message: &QueueMessage) -> Result<Self, Error> {
        let Holder::Consumer(job) = &message.holder else {
            return Err(invalid("flow: it needs a handler of consume, and this message is from receive"));
        };
        if !job.interruptions.open_scope() {
            job.interruptions.reject(invalid(format_args!("flow: {FLOW_OPENED_TWICE_MESSAGE}")));
        }
        job.interruptions.check_unfixed()?;
        let mut scope = Self {
            holder: message.holder.clone(),
            job: Arc::clone(job),
            client: message.client.clone(),
            listed: HashMap::new(),
            generation: None,
            ended: Once::new(),
            traffic: Traffic::default(),
            roll_call: Notify::new(),
            failure_held: Notify::new(),
            state: Arc::default(),
            changed: Notify::new(),
        };
        match scope.list().await {
            Ok(Listing { steps, extra_patience, generation }) => {
                let journal = Journal::new(&steps, extra_patience, scope.engine().clock().now());
                if !journal.is_complete() {
                    let state = Arc::clone(&scope.state);
                    job.interruptions.follow_journal(move || lock(&state).lag());
                }
                scope.update(|state| {
                    state.journal = journal;
                    state.unjournaled = results_without_entries(&steps);
                });
                scope.generation = generation;
                scope.listed = steps.into_iter().enumerate().map(|step| (step.1.name.clone(), step)).collect();
                Ok(scope)
            }
            Err(Ended(())) => Err(scope.ended.wait().await),
        }
    }

    /// Returns a step's large value. A failure ends the scope, and the scope's end cancels the fetch.
    pub(super) async fn fetch(&self, step: &str, file: Attachment) -> Result<Vec<u8>, Ended> {
        self.check()?;
        let _traffic = self.traffic.begin();
        let fetched = tokio::select! {
            biased;
            _ = self.ended.wait() => return Err(Ended(())),
            fetched = fetch_value(self.engine(), self.route(), file) => fetched,
        };
        fetched.map_err(|error| {
            self.job.interruptions.note_failed_fetch(step, &error);
            self.end(error)
        })
    }

    /// Runs the scope's code, and returns its result or the first cause that has ended the scope.
    pub async fn run<T, E: From<Error>>(&self, code: impl Future<Output = Result<T, E>>) -> Result<T, E> {
        let activity = Arc::new(Activity::default());
        let code = async {
            let result = self.cancellable(code).await;
            self.store_unseen().await;
            result
        };
        let result = tokio::select! {
            biased;
            () = Box::pin(self.finish_after_end()) => None,
            result = activity.watch(self.warn_of_dropped_branches(code)) => Some(result),
            () = Box::pin(self.serve(&activity)) => None,
            () = Box::pin(self.watch_held_failures()) => None,
            () = Box::pin(self.watch_patience()) => None,
            () = Box::pin(self.resend_entries()) => None,
        };
        let closed = Box::pin(self.close(matches!(result, Some(Ok(Ok(_)) | Err(_))))).await;
        self.note_escapes();
        if let (Some(result), Ok(())) = (result, closed) {
            return result.unwrap_or_else(|cancelled| Err(Error::from(cancelled).into()));
        }
        tokio::task::yield_now().await; // a cancelled handler is dropped here, so it cannot continue
        Err(self.ended.wait().await.into())
    }

    /// Returns once the scope has ended, and its running functions have stored their values or had their time.
    async fn finish_after_end(&self) {
        tokio::select! {
            _ = self.ended.wait() => {}
            // The scope runs in a task that has outlived its handler.
            () = self.job.returned() => {
                self.end(handler_cancelled());
            }
        }
        let finished = self.until(|state| !state.running.any_active() || state.stalled);
        let (limit, name) = if self.job.interruptions.is_handed_over() {
            (QUEUE_WAIT_JOIN_MAX, "queue_wait_join_max")
        } else {
            (QUEUE_FAILURE_JOIN_MAX, "queue_failure_join_max")
        };
        if self.engine().clock().at_most(limit, finished).await.is_none() {
            self.warn_of_overdue_step(name);
        }
    }

    /// Fails if the scope has ended, and stores the failures of code that has succeeded or was cancelled. That code may
    /// have given the delivery its outcome, as with a commit. If failed code diverges, its own error still leaves the
    /// scope: only the handler's error can be described, and it becomes the reason of the divergence.
    async fn close(&self, succeeded: bool) -> Result<(), Ended> {
        self.check_not_ended()?;
        if !self.job.is_open() {
            return Ok(());
        }
        if !succeeded {
            self.job.interruptions.check_journal(Trigger::Failure);
            // The code's error has any type, and may be a cancellation. The job ends as cancelled once that is stored.
            let cancelled = self.view(|state| state.failures.iter().rposition(|failure| failure.is_cancellation));
            return match cancelled {
                Some(last) if self.job.interruptions.diverged().is_none() => self.store_failures(last + 1).await,
                _ => Ok(()),
            };
        }
        self.job.interruptions.check_journal(Trigger::End);
        self.check_not_ended()?;
        self.check_no_unseen()?;
        if let Some(wait) = self.view(|state| state.waits.values().next().cloned()) {
            return Err(self.reject(Some(&wait), FLOW_UNFINISHED_WAIT_MESSAGE));
        }
        self.store_failures(self.view(|state| state.failures.len())).await
    }

    /// Tells the delivery what becomes of the job if the handler fails with one of the scope's failures.
    fn note_escapes(&self) {
        let (failures, stored, replayed) =
            self.update(|state| (take(&mut state.failures), state.stored, take(&mut state.replayed)));
        if !failures[stored..].iter().any(|failure| failure.is_cancellation) {
            for cancelled in self.view(|state| state.cancellations.clone()) {
                self.job.escapes.add(cancelled.to_string(), Escape::Cancelled, None);
            }
        }
        for error in replayed {
            self.job.escapes.add(error.to_string(), Escape::Stored, None);
        }
        for (index, NewFailure { error, source, is_permanent, .. }) in failures.into_iter().enumerate() {
            let source = source.map(Arc::from);
            if index < stored {
                self.job.escapes.add(error.to_string(), Escape::Stored, source);
                continue;
            }
            let escape = if is_permanent { Escape::Permanent } else { Escape::Transient };
            self.job.escapes.add(error.to_string(), escape, source.clone());
            if let Some(source) = source {
                error.attach(source);
            }
        }
    }

    /// Fails if the scope has ended. An outcome of the delivery or a cancelled handler ends it here.
    pub(super) fn check(&self) -> Result<(), Ended> {
        self.check_not_ended()?;
        self.job.check_open().map_err(|cause| self.end(cause))?;
        if !self.job.is_cancelled() {
            return Ok(());
        }
        self.job.diverge_if_timed_out();
        Err(self.end(handler_cancelled()))
    }

    fn check_not_ended(&self) -> Result<(), Ended> {
        // A divergence, a second scope or a failed fetch of the message's `results` fixes the outcome through the
        // delivery.
        self.job.interruptions.check_unfixed().map_err(|cause| self.end(cause))?;
        if self.ended.happened() { Err(Ended(())) } else { Ok(()) }
    }

    /// Ends the scope, unless it has ended.
    pub fn end(&self, cause: Error) -> Ended {
        self.ended.set(cause);
        Ended(())
    }

    /// Ends the scope and makes the job a dead letter, unless the scope has ended.
    pub fn reject(&self, step: Option<&str>, sentence: impl Display) -> Ended {
        let cause = match step {
            Some(step) => invalid(format_args!("step {step:?} {sentence}")),
            None => invalid(format_args!("flow: {sentence}")),
        };
        self.warn_if_too_late(&cause);
        if self.check_not_ended().is_ok() && self.ended.set(cause.clone()) {
            self.job.interruptions.reject(cause);
        }
        Ended(())
    }

    /// Ends the scope and makes the job run again without using an attempt, unless the scope has ended.
    pub(super) fn interrupt(&self, step: Option<&str>, cause: Error) -> Ended {
        if self.check_not_ended().is_ok() && self.ended.set(cause.clone()) {
            self.job.interruptions.fix(step.unwrap_or("flow"), cause);
        }
        Ended(())
    }

    /// Ends the scope and has the job released for another worker, unless the scope has ended.
    pub(super) fn hand_over(&self, cause: Error) -> Ended {
        if self.check_not_ended().is_ok() && self.ended.set(cause.clone()) {
            self.job.interruptions.hand_over(cause);
        }
        Ended(())
    }

    /// Ends the scope with the error of a request, or of a send's function.
    pub(super) fn fail(&self, step: Option<&str>, error: Error) -> Ended {
        match error.code() {
            Code::ConfigInvalid if error.operation().is_empty() => {
                self.reject(step, format_args!("is invalid: {}", error.text()))
            }
            Code::ConfigInvalid | Code::QueueBadRequest => self.reject(step, format_args!("is invalid: {error}")),
            code if error.is_transient() || code == Code::ConnClosed => self.interrupt(step, error),
            _ => self.end(error),
        }
    }

    pub fn route(&self) -> &str {
        &self.job.reservation.route
    }

    pub(super) fn engine(&self) -> &Arc<Engine> {
        self.job.engine()
    }

    pub(super) fn view<T>(&self, view: impl FnOnce(&State) -> T) -> T {
        view(&lock(&self.state))
    }

    pub(super) fn update<T>(&self, change: impl FnOnce(&mut State) -> T) -> T {
        let result = change(&mut lock(&self.state));
        self.changed.notify_waiters();
        result
    }

    pub(super) async fn until(&self, reached: impl Fn(&State) -> bool + Copy) {
        loop {
            let changed = self.changed.notified();
            if self.view(reached) {
                return;
            }
            changed.await;
        }
    }
}

impl Drop for Scope {
    fn drop(&mut self) {
        // The delivery may hold the state, and the error of a function may hold the delivery.
        drop(self.update(|state| take(&mut state.failures)));
    }
}

fn handler_cancelled() -> Error {
    failure(Code::RequestCancelled, "the handler was cancelled")
}
