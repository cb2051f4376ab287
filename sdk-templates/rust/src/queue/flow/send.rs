//! Sends the children of a step once, and lists their results.

use super::call::Call;
use super::names::Names;
use super::scope::{Ended, Scope};
use super::step::has_value;
use crate::base::error::Error;
use crate::generated::defaults::{FLOW_OTHER_KIND_MESSAGE, FLOW_SENT_NOTHING_MESSAGE};
use crate::generated::methods::{QueueParent, QueueStepJob, QueueStepJobsOptions};
use crate::generated::queue::{QueueStep, QueueStepState};
use crate::queue::step_call::StepCall;

impl Scope {
    pub async fn send<R, F: Future<Output = Result<R, Error>>>(
        &self,
        name: &str,
        run: impl FnOnce(QueueParent) -> F,
    ) -> Result<(), Ended> {
        let mut call = Call::begin(self, name, Names::begin_send)?;
        if self.replay_send(&mut call).await? {
            return Ok(());
        }
        call.act().await?;
        let parent = QueueParent::new(self.route(), self.job.reservation.id, &call.step);
        let sent = self.function(Box::pin(async { run(parent).await.map(drop) })).await?;
        sent.map_err(|error| self.fail(Some(&call.step), error))?;
        if !self.read(&call.step).await?.as_ref().is_some_and(has_children) {
            return Err(self.reject(Some(&call.step), FLOW_SENT_NOTHING_MESSAGE));
        }
        call.take_turn(None).await
    }

    /// Returns in its turn if the step has its children. False: the function has to run.
    async fn replay_send(&self, call: &mut Call<'_>) -> Result<bool, Ended> {
        let listed = self.listed.get(&call.step).filter(|(_, step)| step.jobs > 0 || step.closed == Some(true));
        let (position, step) = match listed {
            Some((position, step)) => (Some(*position), Some(step.clone())),
            None => (None, self.read(&call.step).await?),
        };
        match step {
            Some(step) if has_children(&step) => call.take_turn(position).await.map(|()| true),
            Some(QueueStep { failure: Some(failure), .. }) if failure.abandoned => {
                Err(call.replay_abandoned(&failure).await)
            }
            Some(step) if step.state != QueueStepState::Open => {
                Err(self.reject(Some(&call.step), FLOW_OTHER_KIND_MESSAGE))
            }
            _ => Ok(false),
        }
    }

    pub async fn results(&self, name: &str) -> Result<Vec<QueueStepJob>, Ended> {
        self.admit(name)?;
        let step = self.step_of(name, |names, name| names.results(name))?;
        let _working = self.work();
        let options = QueueStepJobsOptions::default();
        let mut pages = self.client.step_jobs(self.route(), self.job.reservation.id, &step, options);
        let mut jobs = Vec::new();
        while let Some(job) = pages.next().await {
            let job = job.inspect_err(|error| StepCall::of(&self.holder, &step).note_failed_fetch(error));
            jobs.push(job.map_err(|error| self.fail(Some(&step), error))?);
        }
        self.check().map(|()| jobs)
    }
}

/// Whether a send has made this step. Without a value or a timeout, only an empty batch makes a step done.
fn has_children(step: &QueueStep) -> bool {
    step.jobs > 0 || step.state == QueueStepState::Done && !has_value(step) && !step.timed_out
}
