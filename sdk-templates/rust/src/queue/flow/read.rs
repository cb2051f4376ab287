//! Reads a job's steps. The read before a function also asks whether that may begin.

use std::time::Duration;

use super::call::Call;
use super::scope::{Ended, Scope};
use super::suspension::suspended_at;
use crate::base::error::Error;
use crate::core::method::unless_zero;
use crate::generated::errors::Code;
use crate::generated::queue::{QueueStep, QueueStepCall, QueueStepsReply, QueueStepsRequest};
use crate::queue::service::Consumers;

/// What a job has when its scope is opened.
#[derive(Default)]
pub(super) struct Listing {
    pub steps: Vec<QueueStep>,
    /// How much longer than usual this run waits for the calls in the journal.
    pub extra_patience: Duration,
    pub generation: Option<u64>,
}

impl Scope {
    pub(super) async fn list(&self) -> Result<Listing, Ended> {
        self.check()?;
        let (mut listing, mut after) = (Listing::default(), None);
        loop {
            let request = QueueStepsRequest { after, ..self.steps_request() };
            let page = Box::pin(self.engine().ask(&request)).await.map_err(|error| self.fail_read(None, error))?;
            listing.steps.extend(page.steps);
            let extra_patience = Duration::from_millis(page.extra_patience.unwrap_or_default());
            listing.extra_patience = listing.extra_patience.max(extra_patience);
            listing.generation = listing.generation.or(page.generation);
            after = page.next;
            if after.is_none() {
                return Ok(listing);
            }
        }
    }

    /// Reads a step to learn whether a send has given it children. The broker stores `shield` for them.
    pub(super) async fn read(
        &self,
        step: &str,
        entry: Option<&QueueStepCall>,
        shield: bool,
    ) -> Result<Option<QueueStep>, Ended> {
        match self.ask_step(step, entry, shield, false).await {
            Ok(mut reply) => Ok(reply.steps.pop()),
            // A graceful cancel rejects only the read of a step that has neither jobs nor a result.
            Err(error) if error.code() == Code::QueueJobCancelled => Ok(None),
            Err(error) => Err(self.fail_read(Some(step), error)),
        }
    }

    /// Reads one step, which also checks that there is room for it and records an entry.
    pub(super) async fn ask_step(
        &self,
        step: &str,
        entry: Option<&QueueStepCall>,
        shield: bool,
        stopping: bool,
    ) -> Result<QueueStepsReply, Error> {
        self.with_journal(|has_journal| async move {
            let request = QueueStepsRequest {
                name: Some(step.to_owned()),
                call: entry.filter(|_| has_journal).cloned(),
                shield: unless_zero(shield && has_journal),
                stopping: unless_zero(stopping && has_journal),
                ..self.steps_request()
            };
            Box::pin(self.engine().ask(&request)).await
        })
        .await
    }

    fn steps_request(&self) -> QueueStepsRequest {
        let (route, held) = (self.route().to_owned(), &self.job.reservation);
        QueueStepsRequest { route, message_id: held.id, scope_token: Some(held.token), ..Default::default() }
    }

    fn fail_read(&self, step: Option<&str>, error: Error) -> Ended {
        if error.code() == Code::QueueInflightExpired {
            return self.end_as_lost(step.unwrap_or("flow"), error);
        }
        self.fail(step, error)
    }

    /// Whether the process was asked to stop, so that another worker should continue the flow.
    pub(super) fn is_stopping(&self) -> bool {
        self.engine().state::<Consumers>().is_stopping()
    }
}

impl Call<'_> {
    /// Returns the call's step as it is now, unless the job is cancelled or handed over to another worker.
    pub async fn read_before_function(&mut self) -> Result<Option<QueueStep>, Ended> {
        let scope = self.scope;
        match scope.ask_step(&self.step, self.entry.as_ref(), self.shield, scope.is_stopping()).await {
            Ok(reply) if reply.hand_over == Some(true) => Err(scope.hand_over(suspended_at(scope.route(), &self.step))),
            Ok(mut reply) => {
                self.clock = reply.clock;
                scope.check().map(|()| reply.steps.pop())
            }
            Err(error) if error.code() == Code::QueueJobCancelled => Err(self.cancel().await),
            Err(error) => Err(scope.fail_read(Some(&self.step), error)),
        }
    }
}
