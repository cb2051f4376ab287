//! Offers the broker to keep a run in its worker through a short wait.

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use super::scope::Scope;
use crate::base::error::Error;
use crate::core::method::whole_millis;
use crate::core::session::Session;
use crate::core::session_requests::Follow;
use crate::generated::bounds::QUEUE_FLOW_WAIT_MS_MAX;
use crate::generated::errors::Outcome;
use crate::generated::queue::{QueueAwaitState, QueueAwaitStepReply, QueueAwaitStepRequest};
use crate::generated::session::capability::FLOW_JOURNAL;
use crate::queue::send::{is_lost, resending};
use crate::queue::service::Consumers;

impl Scope {
    /// Sends `AWAIT_STEP`, with a stay if the worker can offer one. A resend has none.
    pub(super) async fn await_or_stay(&self, request: QueueAwaitStepRequest) -> Result<QueueAwaitStepReply, Error> {
        let engine = self.engine();
        let is_draining = self.job.consumer.stopped.happened() || engine.state::<Consumers>().draining.happened();
        let session = engine.session().filter(|session| session.can(FLOW_JOURNAL) && !session.leaving.happened());
        let Some(session) = session.filter(|_| !is_draining) else {
            return Box::pin(resending(engine, request, 0)).await;
        };
        match self.stay(&session, &request).await {
            Err(error) if error.is_unsent() => Box::pin(resending(engine, request, 0)).await,
            Err(error) if is_lost(&error) => {
                Box::pin(resending(engine, request, 0)).await.map_err(|error| error.but(Outcome::Unknown))
            }
            result => result,
        }
    }

    async fn stay(&self, session: &Arc<Session>, plain: &QueueAwaitStepRequest) -> Result<QueueAwaitStepReply, Error> {
        let engine = self.engine();
        let time_left = self.job.times_out().saturating_sub(engine.clock().now());
        let stay = whole_millis(engine.options.request_timeout.min(time_left) / 2).min(QUEUE_FLOW_WAIT_MS_MAX);
        // The broker may delay its reply, so the request must not take a slot that renewals need.
        let pending = session.start(&QueueAwaitStepRequest { stay: Some(stay), ..plain.clone() }, Follow::Urgent)?;
        let mut reply = pin!(pending.reply::<QueueAwaitStepRequest>(Duration::ZERO));
        tokio::select! {
            biased;
            reply = &mut reply => return reply.inspect(|reply| {
                if reply.stayed == Some(true) {
                    self.job.note_stay();
                }
            }),
            _ = self.job.consumer.stopped.wait() => {}
            () = engine.state::<Consumers>().draining.wait() => {}
            _ = session.leaving.wait() => {}
        }
        drop(session.post(plain)); // it ends the stay, and only the first reply counts
        let reply = reply.await?;
        if reply.stayed != Some(true) {
            return Ok(reply);
        }
        // The second request has come after the stay, and has released the job.
        Ok(QueueAwaitStepReply { state: QueueAwaitState::Suspended, ..Default::default() })
    }
}
