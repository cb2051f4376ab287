//! Sends the request of a wait, which can end the delivery.

use std::time::{Duration, UNIX_EPOCH};

use super::scope::{Ended, Scope};
use super::wait::Limit;
use crate::base::error::{Error, failure};
use crate::core::method::whole_millis;
use crate::core::options::check_range;
use crate::generated::bounds::QUEUE_FLOW_WAIT_MS_MAX;
use crate::generated::errors::{Code, Outcome};
use crate::generated::names::operation::QUEUE_AWAIT_STEP;
use crate::generated::queue::{QueueAwaitState, QueueAwaitStepReply, QueueAwaitStepRequest, QueueStepCall};
use crate::queue::job::{Job, WaitState};
use crate::queue::message::{Verdict, already_settled};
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
    pub(super) fn await_request(&self, step: &str, limit: Limit) -> Result<QueueAwaitStepRequest, Error> {
        let (timeout, until) = match limit {
            Limit::Timeout(timeout) => (timeout, None),
            Limit::Until(time) => (None, Some(time.duration_since(UNIX_EPOCH).unwrap_or_default())),
        };
        let (held, longest) = (&self.job.reservation, Duration::from_millis(QUEUE_FLOW_WAIT_MS_MAX));
        check_range("the time to wait", timeout.unwrap_or_default(), Duration::ZERO, longest)?;
        Ok(QueueAwaitStepRequest {
            route: held.route.clone(),
            message_id: held.id,
            token: held.token,
            name: step.to_owned(),
            timeout: timeout.map(whole_millis),
            until: until.map(whole_millis),
            ..Default::default()
        })
    }

    /// Releases a lost or cancelled job, which keeps its group and its slot until then.
    fn release_lost(&self) {
        let held = &self.job.reservation;
        StaleMessages::release(&held.session, held.request(Verdict::RELEASE));
    }

    /// Ends the delivery as a wait does, because the broker has answered that its reservation has ended.
    pub(super) fn end_as_lost(&self, step: &str, error: Error) -> Ended {
        if !self.job.begin_wait() {
            return self.end(error);
        }
        self.release_lost();
        self.job.end_wait(WaitState::Suspended);
        self.end(suspended_at(self.route(), step))
    }

    /// Sends AWAIT, applies its answer to the delivery, and fetches a large value. None: the reservation has ended.
    pub(super) async fn send_await(
        &self,
        step: &str,
        request: QueueAwaitStepRequest,
        entry: Option<&QueueStepCall>,
    ) -> Result<Option<QueueAwaitStepReply>, Error> {
        let send = async {
            let ask = |has_journal| {
                let (call, shield) = (entry.filter(|_| has_journal).cloned(), request.shield.filter(|_| has_journal));
                self.await_or_stay(QueueAwaitStepRequest { call, shield, ..request.clone() })
            };
            let reply = self.with_journal(ask).await?;
            Ok((reply.state != QueueAwaitState::Suspended).then_some(reply))
        };
        let Some(mut reply) = self.ask_to_suspend(step, send).await? else { return Ok(None) };
        self.fetch_into(step, &mut reply).await.map(|()| Some(reply))
    }

    /// Sends a request that can end the reservation, and applies its answer to the delivery. None: it has ended.
    pub(super) async fn ask_to_suspend<T>(
        &self,
        step: &str,
        send: impl Future<Output = Result<Option<T>, Error>>,
    ) -> Result<Option<T>, Error> {
        let job = &*self.job;
        if !job.begin_wait() {
            return Err(already_settled());
        }
        let in_flight = InFlight { job, step, ends_as: None };
        let (state, result) = match send.await {
            Ok(None) => (WaitState::Suspended, Ok(None)),
            Ok(reply) => (WaitState::Idle, Ok(reply)),
            Err(error) if matches!(error.code(), Code::QueueInflightExpired | Code::QueueMessageNotFound) => {
                self.release_lost();
                (WaitState::Suspended, Ok(None))
            }
            Err(error) if error.code() == Code::QueueJobCancelled || error.outcome() == Some(Outcome::Rejected) => {
                (WaitState::Idle, Err(error))
            }
            Err(error) => (WaitState::InDoubt, Err(error)),
        };
        in_flight.end(state);
        result
    }
}
