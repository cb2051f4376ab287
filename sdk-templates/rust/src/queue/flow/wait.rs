//! Waits for one step, or for the first of several.

use std::time::{Duration, SystemTime};

use super::cancel::{FlowCancelled, is_cancelled};
use super::journal::Side;
use super::names::Names;
use super::order::Place;
use super::scope::{Ended, Scope, State};
use super::send::has_children;
use super::step::Stored;
use super::suspension::suspended_at;
use crate::core::method::unless_zero;
use crate::generated::defaults::FLOW_OTHER_KIND_MESSAGE;
use crate::generated::errors::Code;
use crate::generated::names::operation::QUEUE_AWAIT_STEP;
use crate::generated::queue::{QueueAwaitState, QueueAwaitStepRequest, QueueStepCall, QueueStepState};
use crate::transfer::values::LargeValue;

/// The position and the number of a wait, which follows every result and every call.
pub(super) const LAST: usize = usize::MAX;

/// When a wait times out.
#[derive(Clone, Copy)]
pub(crate) enum Limit {
    /// After this time, or never.
    Timeout(Option<Duration>),
    /// At this time on the job's clock.
    Until(SystemTime),
}

/// How a wait has ended: with a value, with None after its timeout, or by a graceful cancel.
type Waited<T> = Result<Option<T>, FlowCancelled>;

/// A wait or restart that has begun. It lasts even if the code drops it, unless a graceful cancel drops that code.
pub(super) struct Waiting<'a> {
    scope: &'a Scope,
    pub number: usize,
}

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        if self.scope.view(|state| state.is_unwinding) {
            self.scope.update(|state| state.waits.remove(&self.number));
        }
    }
}

impl Scope {
    /// Returns a step's value, or None after its timeout.
    pub async fn wait(&self, name: &str, limit: Limit, shield: bool) -> Result<Option<Stored>, Ended> {
        self.admit(name, |names| self.has_entry(&names.next_awaited(name), Side::Wait))?;
        let step = self.step_of(name, Names::begin_wait)?;
        let (waiting, entry) = (self.begin_waiting(&step), self.enter(&step, Side::Wait));
        let waited = self.await_step(waiting.number, step.clone(), limit, shield, None, Some(&entry)).await?;
        self.end_wait(waiting.number, &step, waited).await
    }

    /// Returns the index of the name whose step is done first with that step's value, or None after the timeout.
    pub async fn first(&self, names: &[String], limit: Limit, shield: bool) -> Result<Option<(usize, Stored)>, Ended> {
        let own = format!("first:{}", names.iter().min().map_or("", String::as_str));
        self.admit(&own, |names| self.has_entry(&names.next(&own), Side::Wait))?;
        if names.is_empty() {
            return Err(self.reject(None, "first needs at least one name"));
        }
        let step = self.step_of(&own, Names::count)?;
        let mut any = Vec::with_capacity(names.len());
        for name in names {
            any.push(self.step_of(name, Names::peek_wait)?);
        }
        let (waiting, entry) = (self.begin_waiting(&step), self.enter(&step, Side::Wait));
        let decided = self.await_step(waiting.number, step.clone(), limit, shield, Some(any.clone()), Some(&entry));
        let waited = match decided.await? {
            Ok(Some(winner)) => {
                let index = any.iter().position(|step| step.as_bytes() == winner.value);
                let index = index.ok_or_else(|| self.reject(Some(&winner.step), FLOW_OTHER_KIND_MESSAGE))?;
                let step = self.step_of(&names[index], Names::begin_wait)?;
                let waited = self.await_step(waiting.number, step, Limit::Timeout(None), shield, None, None).await?;
                waited.map(|stored| stored.map(|stored| (index, stored)))
            }
            other => other.map(|_| None),
        };
        self.end_wait(waiting.number, &step, waited).await
    }

    pub(super) fn begin_waiting(&self, step: &str) -> Waiting<'_> {
        let number = self.number_call();
        self.update(|state| state.waits.insert(number, step.to_owned()));
        Waiting { scope: self, number }
    }

    /// Gives the scope's code the result of a wait.
    async fn end_wait<T>(&self, number: usize, step: &str, waited: Waited<T>) -> Result<Option<T>, Ended> {
        self.update(|state| state.waits.remove(&number));
        self.note_result(step, Side::Wait);
        match waited {
            Ok(result) => Ok(result),
            Err(cancelled) => Err(self.raise(cancelled).await),
        }
    }

    /// Waits for a step. Only the wait for the winner of a `first` has no entry.
    async fn await_step(
        &self,
        number: usize,
        step: String,
        limit: Limit,
        shield: bool,
        any: Option<Vec<String>>,
        entry: Option<&QueueStepCall>,
    ) -> Result<Waited<Stored>, Ended> {
        let request = self.await_request(&step, limit).map_err(|error| self.fail(Some(&step), error))?;
        let listed = self.listed.get(&step).map(|(_, listed)| listed);
        let is_replayed = listed.is_some_and(|listed| {
            listed.closed == Some(true) || listed.state == QueueStepState::Done && listed.wait_call.is_some()
        });
        // The broker does not cancel a shielded wait, so one that is older than the clean-up ends here. It stores no
        // entry, and therefore ends here in later runs too, whatever its step has got since.
        let may_yield = shield && entry.is_some() && !self.has_entry(&step, Side::Wait);
        let yields = |state: &State| may_yield && number < state.begun_before_clean_up;
        if entry.is_some() && !is_replayed {
            tokio::select! {
                biased;
                () = self.await_journal(number, &step) => {}
                () = self.until(yields), if may_yield => {}
            }
        }
        self.hold_back(&step, LAST).await?;
        self.turn(Place { position: LAST, call: number }, Some(&step)).await;
        let value = match listed {
            _ if self.view(yields) => Err(FlowCancelled::new(&step)),
            Some(listed) if is_cancelled(listed) => Err(FlowCancelled::new(&step)),
            Some(listed) if listed.failure.is_some() => return Err(self.meet_other_kind(&step)),
            Some(listed) if listed.closed == Some(true) => match listed.file() {
                Some(file) => Ok(Some(self.fetch(&step, file).await?)),
                None => Ok((!listed.timed_out).then(|| listed.value.clone().unwrap_or_default())),
            },
            _ => {
                self.act_on(self.view(|state| state.failures_before_wait(number))).await?;
                let shield = unless_zero(shield);
                let request = QueueAwaitStepRequest { any, shield, reset_attempts: Some(true), ..request };
                self.send_wait(&step, request, entry).await?
            }
        };
        Ok(value.map(|value| value.map(|value| Stored { step, value })))
    }

    async fn send_wait(
        &self,
        step: &str,
        request: QueueAwaitStepRequest,
        entry: Option<&QueueStepCall>,
    ) -> Result<Waited<Vec<u8>>, Ended> {
        let _traffic = self.traffic.begin();
        // Nothing would end a wait for a send that was dropped before it had sent its children.
        let was_dropped = self.view(|state| state.cancelled.contains(step));
        if was_dropped && !self.read(step, None, request.shield.is_some()).await?.as_ref().is_some_and(has_children) {
            return Err(self.reject(Some(step), FLOW_OTHER_KIND_MESSAGE));
        }
        let run = Box::pin(self.send_await(step, request, entry));
        let reply = self.engine().operation(QUEUE_AWAIT_STEP, self.route(), run).await;
        if reply.as_ref().is_err_and(|error| error.code() == Code::QueueJobCancelled) {
            return self.check().map(|()| Err(FlowCancelled::new(step)));
        }
        let reply = reply.map_err(|error| self.fail(Some(step), error))?;
        let reply = reply.ok_or_else(|| self.end(suspended_at(self.route(), step)))?;
        self.check()?;
        Ok(Ok((reply.state == QueueAwaitState::Done).then_some(reply.value)))
    }
}
