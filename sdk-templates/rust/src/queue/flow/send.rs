//! Sends the children of a step once.

use super::call::{Call, Kind};
use super::cancel::is_cancelled;
use super::failure::StepFailed;
use super::names::Names;
use super::scope::{Ended, NewFailure, Scope};
use super::step::has_value;
use crate::base::error::Error;
use crate::generated::defaults::{FLOW_SENT_IN_PART_MESSAGE, FLOW_SENT_NOTHING_MESSAGE};
use crate::generated::errors::Code;
use crate::generated::methods::QueueParent;
use crate::generated::queue::{QueueStep, QueueStepFailure, QueueStepState};
use crate::queue::traces::Traces;

impl Scope {
    pub async fn send<R, F: Future<Output = Result<R, Error>>>(
        &self,
        number: usize,
        name: &str,
        run: impl FnOnce(QueueParent) -> F,
        shield: bool,
    ) -> Result<(), Ended> {
        let mut call = Call::begin(self, number, name, Names::begin_send, Kind::Plain)?;
        call.shield = shield;
        if self.listed.get(&incomplete_mark(&call.step)).is_some_and(|(_, mark)| mark.failure.is_some()) {
            return Err(self.reject(Some(&call.step), FLOW_SENT_IN_PART_MESSAGE));
        }
        if self.replay_send(&mut call).await? {
            return Ok(());
        }
        if !shield && self.is_cancelling() {
            return Err(call.cancel().await);
        }
        let parent = QueueParent::new(self.route(), self.job.reservation.id, &call.step);
        let sent = self.function(Box::pin(async { run(parent).await.map(drop) })).await?;
        if sent.as_ref().is_err_and(|error| error.code() == Code::QueueBadRequest) {
            self.mark_if_sent_in_part(&call).await?;
        }
        sent.map_err(|error| self.fail(Some(&call.step), error))?;
        if !call.read().await?.as_ref().is_some_and(has_children) {
            return Err(self.reject(Some(&call.step), FLOW_SENT_NOTHING_MESSAGE));
        }
        call.take_turn(None).await
    }

    /// Follows a rejected request of a send's function. Later runs would skip a function that has sent children before
    /// that, and lose the others.
    async fn mark_if_sent_in_part(&self, call: &Call<'_>) -> Result<(), Ended> {
        if !call.read().await?.as_ref().is_some_and(has_children) {
            return Ok(());
        }
        let failure = QueueStepFailure { reason: FLOW_SENT_IN_PART_MESSAGE.to_owned(), ..Default::default() };
        let error = StepFailed::new(&incomplete_mark(&call.step), failure);
        let mark = NewFailure {
            call: call.number,
            error,
            follows: None,
            entry: None,
            source: None,
            traces: Traces::NONE,
            is_permanent: false,
            is_cancellation: false,
        };
        self.update(|state| state.failures.push(mark));
        self.act_on(self.view(|state| state.failures.len())).await
    }

    /// Returns in its turn if the step has its children. False: the function has to run.
    async fn replay_send(&self, call: &mut Call<'_>) -> Result<bool, Ended> {
        let listed = self.listed.get(&call.step).filter(|(_, step)| step.jobs > 0 || step.closed == Some(true));
        let (position, step) = match listed {
            Some((position, step)) => (Some(*position), Some(step.clone())),
            None => (None, call.prepare().await?),
        };
        match step {
            Some(step) if has_children(&step) => call.take_turn(position).await.map(|()| true),
            Some(step) if is_cancelled(&step) => Err(call.replay_cancellation(position, step.failure).await),
            Some(QueueStep { failure: Some(failure), .. }) if failure.abandoned => {
                Err(call.replay_abandoned(&failure).await)
            }
            Some(step) if step.state != QueueStepState::Open => Err(self.meet_other_kind(&call.step)),
            _ => Ok(false),
        }
    }
}

/// Returns the step whose failure records that a send lacks some of its children.
fn incomplete_mark(step: &str) -> String {
    format!("incomplete:{step}")
}

/// Whether a send has made this step. Without a value or a timeout, only an empty batch makes a step done.
pub(super) fn has_children(step: &QueueStep) -> bool {
    step.jobs > 0 || step.state == QueueStepState::Done && !has_value(step) && !step.timed_out
}
