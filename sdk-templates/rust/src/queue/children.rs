//! Lists the jobs of a message's step.

use super::message::QueueMessage;
use crate::base::channel::Updates;
use crate::base::error::Error;
use crate::generated::methods::{QueueStepJob, QueueStepJobsOptions};

impl QueueMessage {
    /// Lists the jobs of a step with their states and results, in the order of sending. It does not wait for them. A
    /// job that a commit has sent with the option `after` reads the step `after` with it. An unknown step is
    /// `queue.bad_request`. It needs await or consume access to their queues.
    #[must_use]
    pub fn results(&self, name: impl AsRef<str>) -> Updates<Result<QueueStepJob, Error>> {
        let (holder, name) = (self.holder.clone(), name.as_ref().to_owned());
        let mut jobs = self.client.step_jobs(&self.route, self.id, &name, QueueStepJobsOptions::default());
        Updates::lazy(|out| async move {
            while let Some(child) = jobs.next().await {
                if let (Err(error), Some(job)) = (&child, holder.job()) {
                    job.interruptions.note_failed_fetch(&name, error);
                }
                out.give(child?).await;
            }
            Ok(())
        })
    }
}
