//! Waits for one step, or for the first of several.

use std::time::Duration;

use super::journal::Side;
use super::names::Names;
use super::order::Place;
use super::scope::{Ended, Scope};
use super::send::has_children;
use super::step::Stored;
use super::suspension::suspended_at;
use crate::generated::defaults::FLOW_OTHER_KIND_MESSAGE;
use crate::generated::names::operation::QUEUE_AWAIT_STEP;
use crate::generated::queue::{QueueAwaitState, QueueAwaitStepRequest, QueueStepCall, QueueStepState};
use crate::transfer::values::LargeValue;

/// The position and the number of a wait, which follows every result and every call.
const LAST: usize = usize::MAX;

impl Scope {
    /// Returns a step's value, or None after its timeout.
    pub async fn wait(&self, name: &str, timeout: Option<Duration>) -> Result<Option<Stored>, Ended> {
        self.admit(name, |names| self.has_entry(&names.next_awaited(name), Side::Wait))?;
        let step = self.step_of(name, Names::begin_wait)?;
        let (number, entry) = self.begin_wait(&step);
        let stored = self.await_step(number, step.clone(), timeout, None, Some(&entry)).await?;
        self.end_wait(number, &step);
        Ok(stored)
    }

    /// Returns the index of the name whose step is done first with that step's value, or None after the timeout.
    pub async fn first(&self, names: &[String], timeout: Option<Duration>) -> Result<Option<(usize, Stored)>, Ended> {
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
        let (number, entry) = self.begin_wait(&step);
        let mut signal = None;
        if let Some(winner) = self.await_step(number, step.clone(), timeout, Some(any.clone()), Some(&entry)).await? {
            let index = any.iter().position(|step| step.as_bytes() == winner.value);
            let index = index.ok_or_else(|| self.reject(Some(&winner.step), FLOW_OTHER_KIND_MESSAGE))?;
            let step = self.step_of(&names[index], Names::begin_wait)?;
            signal = self.await_step(number, step, None, None, None).await?.map(|stored| (index, stored));
        }
        self.end_wait(number, &step);
        Ok(signal)
    }

    /// Returns the number and the entry of a wait that begins.
    fn begin_wait(&self, step: &str) -> (usize, QueueStepCall) {
        let number = self.number_call();
        self.update(|state| state.waits.insert(number, step.to_owned()));
        (number, self.enter(step, Side::Wait))
    }

    fn end_wait(&self, number: usize, step: &str) {
        self.update(|state| state.waits.remove(&number));
        self.note_result(step, Side::Wait);
    }

    /// Waits for a step. Only the wait for the winner of a `first` has no entry.
    async fn await_step(
        &self,
        number: usize,
        step: String,
        timeout: Option<Duration>,
        any: Option<Vec<String>>,
        entry: Option<&QueueStepCall>,
    ) -> Result<Option<Stored>, Ended> {
        let request = self.await_request(&step, timeout).map_err(|error| self.fail(Some(&step), error))?;
        let listed = self.listed.get(&step).map(|(_, listed)| listed);
        let is_replayed = listed.is_some_and(|listed| {
            listed.closed == Some(true) || listed.state == QueueStepState::Done && listed.wait_call.is_some()
        });
        if entry.is_some() && !is_replayed {
            self.await_journal(number, &step).await;
        }
        self.hold_back(&step, LAST).await?;
        self.turn(Place { position: LAST, call: number }, Some(&step)).await;
        let value = match listed {
            Some(listed) if listed.failure.is_some() => return Err(self.reject(Some(&step), FLOW_OTHER_KIND_MESSAGE)),
            Some(listed) if listed.closed == Some(true) => match listed.file() {
                Some(file) => Some(self.fetch(&step, file).await?),
                None => (!listed.timed_out).then(|| listed.value.clone().unwrap_or_default()),
            },
            _ => {
                self.act_on(self.view(|state| state.failures.len())).await?;
                let request = QueueAwaitStepRequest { any, reset_attempts: Some(true), ..request };
                self.send_wait(&step, request, entry).await?
            }
        };
        Ok(value.map(|value| Stored { step, value }))
    }

    async fn send_wait(
        &self,
        step: &str,
        request: QueueAwaitStepRequest,
        entry: Option<&QueueStepCall>,
    ) -> Result<Option<Vec<u8>>, Ended> {
        let _traffic = self.traffic.begin();
        // Nothing would end a wait for a send that was dropped before it had sent its children.
        let is_cancelled = self.view(|state| state.cancelled.contains(step));
        if is_cancelled && !self.read(step, None).await?.as_ref().is_some_and(has_children) {
            return Err(self.reject(Some(step), FLOW_OTHER_KIND_MESSAGE));
        }
        let run = Box::pin(self.send_await(step, request, entry));
        let reply = self.engine().operation(QUEUE_AWAIT_STEP, self.route(), run).await;
        let reply = reply.map_err(|error| self.fail(Some(step), error))?;
        let reply = reply.ok_or_else(|| self.end(suspended_at(self.route(), step)))?;
        self.check()?;
        Ok((reply.state == QueueAwaitState::Done).then_some(reply.value))
    }
}
