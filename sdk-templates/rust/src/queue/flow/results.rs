//! Lists the children of a send. A replay reads those of many steps with one request.

use super::scope::{Ended, Scope};
use crate::base::error::Error;
use crate::generated::methods::{QueueStepJob, QueueStepJobsOptions, decode_queue_step_job};
use crate::generated::queue::{QueueStepResultsReply, QueueStepResultsRequest};

impl Scope {
    pub async fn results(&self, number: usize, name: &str) -> Result<Vec<QueueStepJob>, Ended> {
        self.admit(name, |_| false)?;
        let step = self.step_of(name, |names, name| names.results(name))?;
        let _working = self.work(number, &step);
        let jobs = match self.read_ahead(&step).await.map_err(|error| self.fail(Some(&step), error))? {
            Some(jobs) => jobs,
            None => self.list_jobs(&step).await?,
        };
        self.check().map(|()| jobs)
    }

    /// Returns the jobs of a step that was listed as closed, and keeps those of the steps after it for their calls.
    async fn read_ahead(&self, step: &str) -> Result<Option<Vec<QueueStepJob>>, Error> {
        if self.listed.get(step).is_none_or(|(_, listed)| listed.closed != Some(true)) {
            return Ok(None);
        }
        if let Some(jobs) = self.update(|state| state.read_ahead.remove(step)) {
            return Ok(Some(jobs));
        }
        let (route, message_id) = (self.route().to_owned(), self.job.reservation.id);
        let request = &QueueStepResultsRequest { route, message_id, name: step.to_owned(), ..Default::default() };
        let ask = |has_journal| async move {
            if has_journal { Box::pin(self.engine().ask(request)).await } else { Ok(QueueStepResultsReply::default()) }
        };
        let reply = self.with_journal(ask).await?;
        let mut jobs = reply.jobs.into_iter().map(decode_queue_step_job);
        Ok(self.update(|state| {
            for size in reply.steps {
                state.read_ahead.insert(size.name, jobs.by_ref().take(size.jobs as usize).collect());
            }
            state.read_ahead.remove(step)
        }))
    }

    async fn list_jobs(&self, step: &str) -> Result<Vec<QueueStepJob>, Ended> {
        let options = QueueStepJobsOptions::default();
        let mut pages = self.client.step_jobs(self.route(), self.job.reservation.id, step, options);
        let mut jobs = Vec::new();
        while let Some(job) = pages.next().await {
            let job = job.inspect_err(|error| self.job.interruptions.note_failed_fetch(step, error));
            jobs.push(job.map_err(|error| self.fail(Some(step), error))?);
        }
        Ok(jobs)
    }
}
