//! Sends the request of a wait, which can end the delivery.

use std::time::Duration;

use super::scope::Scope;
use crate::base::error::{Error, failure};
use crate::core::method::whole_millis;
use crate::core::options::check_range;
use crate::generated::bounds::QUEUE_RETRY_DELAY_MS_MAX;
use crate::generated::errors::{Code, Outcome};
use crate::generated::names::operation::QUEUE_AWAIT_STEP;
use crate::generated::queue::{QueueAwaitState, QueueAwaitStepReply, QueueAwaitStepRequest};
use crate::queue::job::{Job, WaitState};
use crate::queue::message::{Verdict, already_settled};
use crate::queue::send::resending;
use crate::queue::stale::StaleMessages;

/// Ends a wait in flight, also if its future is dropped.
struct InFlight<'a> {
    job: &'a Job,
    step: &'a str,
    /// None: the wait was dropped.
    ends_as: Option<WaitState>,
}

impl InFlight<'_> {
    fn end(mut self, state: WaitState) {
        self.ends_as = Some(state);
    }
}

impl Drop for InFlight<'_> {
    fn drop(&mut self) {
        if self.ends_as.is_none() && !self.job.is_cancelled() {
            self.job.interruptions.drop_wait(self.step);
        }
        self.job.end_wait(self.ends_as.unwrap_or(WaitState::InDoubt));
    }
}

pub(super) fn suspended_at(route: &str, step: &str) -> Error {
    failure(Code::JobSuspended, format!("this delivery has ended at step {step:?}")).named(QUEUE_AWAIT_STEP, route)
}

impl Scope {
    /// Returns the AWAIT for a step. It fails if the timeout is too long.
    pub(super) fn await_request(&self, step: &str, timeout: Option<Duration>) -> Result<QueueAwaitStepRequest, Error> {
        let (held, longest) = (&self.job.reservation, Duration::from_millis(QUEUE_RETRY_DELAY_MS_MAX));
        check_range("the time to wait", timeout.unwrap_or_default(), Duration::ZERO, longest)?;
        Ok(QueueAwaitStepRequest {
            route: held.route.clone(),
            message_id: held.id,
            token: held.token,
            name: step.to_owned(),
            timeout: timeout.map(whole_millis),
            ..Default::default()
        })
    }

    /// Sends AWAIT, applies its answer to the delivery, and fetches a large value. None: the reservation has ended.
    pub(super) async fn send_await(
        &self,
        step: &str,
        request: QueueAwaitStepRequest,
    ) -> Result<Option<QueueAwaitStepReply>, Error> {
        let (job, held) = (&*self.job, &self.job.reservation);
        if !job.begin_wait() {
            return Err(already_settled());
        }
        let in_flight = InFlight { job, step, ends_as: None };
        let (state, result) = match resending(self.engine(), request, 0).await {
            Ok(reply) if reply.state == QueueAwaitState::Suspended => (WaitState::Suspended, Ok(None)),
            Ok(reply) => (WaitState::Idle, Ok(Some(reply))),
            Err(error) if matches!(error.code(), Code::QueueInflightExpired | Code::QueueMessageNotFound) => {
                // A lost or cancelled job keeps its group and its slot until its worker releases it.
                StaleMessages::release(&held.session, held.request(Verdict::RELEASE));
                (WaitState::Suspended, Ok(None))
            }
            Err(error) if error.outcome() == Some(Outcome::Rejected) => (WaitState::Idle, Err(error)),
            Err(error) => (WaitState::InDoubt, Err(error)),
        };
        in_flight.end(state);
        let Some(mut reply) = result? else { return Ok(None) };
        self.fetch_into(step, &mut reply).await.map(|()| Some(reply))
    }
}
