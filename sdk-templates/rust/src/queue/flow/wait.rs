//! Waits for one step, or for the first of several.

use std::time::Duration;

use super::names::Names;
use super::scope::{Ended, Scope};
use super::step::Stored;
use super::suspension::suspended_at;
use crate::generated::defaults::FLOW_OTHER_KIND_MESSAGE;
use crate::generated::names::operation::QUEUE_AWAIT_STEP;
use crate::generated::queue::{QueueAwaitState, QueueAwaitStepRequest, QueueStepState};
use crate::transfer::values::LargeValue;

/// The position and the number of a wait, which follows every result and every call.
const LAST: usize = usize::MAX;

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

    async fn await_step(
        &self,
        step: String,
        timeout: Option<Duration>,
        any: Option<Vec<String>>,
    ) -> Result<Option<Stored>, Ended> {
        let request = self.await_request(&step, timeout).map_err(|error| self.fail(Some(&step), error))?;
        self.hold_back(&step, LAST).await?;
        self.turn(LAST).await;
        let value = match self.listed.get(&step).map(|(_, listed)| listed) {
            Some(listed) if listed.failure.is_some() => return Err(self.reject(Some(&step), FLOW_OTHER_KIND_MESSAGE)),
            Some(listed) if listed.closed == Some(true) => match listed.file() {
                Some(file) => Some(self.fetch(&step, file).await?),
                None => (!listed.timed_out).then(|| listed.value.clone().unwrap_or_default()),
            },
            listed => {
                if listed.is_none_or(|listed| listed.state != QueueStepState::Done) {
                    self.warn_of_unreached_step();
                }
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
        let run = Box::pin(self.send_await(step, request));
        let reply = self.engine().operation(QUEUE_AWAIT_STEP, self.route(), run).await;
        let reply = reply.map_err(|error| self.fail(Some(step), error))?;
        let reply = reply.ok_or_else(|| self.end(suspended_at(self.route(), step)))?;
        self.check()?;
        Ok((reply.state == QueueAwaitState::Done).then_some(reply.value))
    }
}
