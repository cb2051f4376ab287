//! Waits for one step, or for the first of several.

use std::time::Duration;

use super::names::Names;
use super::scope::{Ended, Scope};
use super::step::Stored;
use crate::generated::defaults::{FLOW_OTHER_KIND_MESSAGE, QUEUE_WAIT_JOIN_MAX};
use crate::generated::names::operation::QUEUE_AWAIT_STEP;
use crate::generated::queue::{QueueAwaitState, QueueAwaitStepRequest};
use crate::queue::step_call::{StepCall, warn_of_overdue_step};
use crate::queue::suspension::suspended_at;
use crate::transfer::values::LargeValue;

/// The position of a wait, which follows every result.
const LAST: usize = usize::MAX;

/// How often a wait that holds back asks whether the running calls are still polled.
const ROLL_CALL_INTERVAL: Duration = Duration::from_secs(1);

/// How many roll calls in a row they may miss. One can pass while the task is blocked.
const MISSED_ROLL_CALLS_MAX: u32 = 3;

const STALLED: &str = "waits for a step that the code no longer polls, such as the loser of a race or the rest of a \
    stream. Drop that future or await it first, or race with select!";

impl Scope {
    /// Returns a step's value, or None after its timeout.
    pub async fn wait(&self, name: &str, timeout: Option<Duration>) -> Result<Option<Stored>, Ended> {
        self.admit(name)?;
        let step = self.step_of(name, Names::begin_wait)?;
        self.update(|state| state.wait = Some(step.clone()));
        let stored = self.await_step(step, timeout, None).await?;
        self.update(|state| state.wait = None);
        Ok(stored)
    }

    /// Returns the index of the name whose step is done first with that step's value, or None after the timeout.
    pub async fn first(&self, names: &[String], timeout: Option<Duration>) -> Result<Option<(usize, Stored)>, Ended> {
        let own = format!("first:{}", names.iter().min().map_or("", String::as_str));
        self.admit(&own)?;
        if names.is_empty() {
            return Err(self.reject(None, "first needs at least one name"));
        }
        let step = self.step_of(&own, Names::count)?;
        let mut any = Vec::with_capacity(names.len());
        for name in names {
            any.push(self.step_of(name, Names::peek_wait)?);
        }
        self.update(|state| state.wait = Some(step.clone()));
        let mut signal = None;
        if let Some(winner) = self.await_step(step, timeout, Some(any.clone())).await? {
            let index = any.iter().position(|step| step.as_bytes() == winner.value);
            let index = index.ok_or_else(|| self.reject(Some(&winner.step), FLOW_OTHER_KIND_MESSAGE))?;
            let step = self.step_of(&names[index], Names::begin_wait)?;
            signal = self.await_step(step, None, None).await?.map(|stored| (index, stored));
        }
        self.update(|state| state.wait = None);
        Ok(signal)
    }

    /// Returns once the running calls have finished. It rejects the wait if they never will, because the scope's code
    /// keeps their futures without polling them.
    async fn hold_back(&self, step: &str) -> Result<(), Ended> {
        let mut missed = 0;
        while self.view(|state| state.working > 0) {
            if missed == MISSED_ROLL_CALLS_MAX {
                self.update(|state| state.stalled = true);
                return Err(self.reject(Some(step), STALLED));
            }
            self.update(|state| state.polled = false);
            self.roll_call.notify_waiters();
            self.engine().clock().at_most(ROLL_CALL_INTERVAL, self.until(|state| state.working == 0)).await;
            missed = if self.view(|state| state.polled) { 0 } else { missed + 1 };
        }
        Ok(())
    }

    async fn await_step(
        &self,
        step: String,
        timeout: Option<Duration>,
        any: Option<Vec<String>>,
    ) -> Result<Option<Stored>, Ended> {
        let request = self.holder.await_request(&step, timeout).map_err(|error| self.fail(Some(&step), error))?;
        let joined = self.engine().clock().at_most(QUEUE_WAIT_JOIN_MAX, self.hold_back(&step));
        if joined.await.transpose()?.is_none() {
            warn_of_overdue_step(&self.job, "queue_wait_join_max");
        }
        self.turn(LAST).await;
        let value = match self.listed.get(&step).map(|(_, listed)| listed) {
            Some(listed) if listed.failure.is_some() => return Err(self.reject(Some(&step), FLOW_OTHER_KIND_MESSAGE)),
            Some(listed) if listed.closed == Some(true) => match listed.file() {
                Some(file) => Some(self.fetch(&step, file).await?),
                None => (!listed.timed_out).then(|| listed.value.clone().unwrap_or_default()),
            },
            _ => {
                self.act_on(self.view(|state| state.failures.len())).await?;
                self.send_wait(&step, QueueAwaitStepRequest { any, reset_attempts: Some(true), ..request }).await?
            }
        };
        Ok(value.map(|value| Stored { step, value }))
    }

    async fn send_wait(&self, step: &str, request: QueueAwaitStepRequest) -> Result<Option<Vec<u8>>, Ended> {
        // The broker would report this run's failure as a timeout. The step is that of a dropped send.
        if self.view(|state| state.failures.iter().any(|failure| failure.error.step() == step)) {
            return Err(self.reject(Some(step), FLOW_OTHER_KIND_MESSAGE));
        }
        let call = StepCall::of(&self.holder, step);
        let run = Box::pin(self.holder.await_step(&call, request));
        let reply = self.engine().operation(QUEUE_AWAIT_STEP, self.route(), run).await;
        let reply = reply.map_err(|error| self.fail(Some(step), error))?;
        let reply = reply.ok_or_else(|| self.end(suspended_at(self.route(), step)))?;
        self.check()?;
        Ok((reply.state == QueueAwaitState::Done).then_some(reply.value))
    }
}
