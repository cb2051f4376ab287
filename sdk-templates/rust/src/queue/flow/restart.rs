//! Lets a flow begin again with a new body.

use super::order::Place;
use super::scope::{Ended, Scope};
use super::suspension::suspended_at;
use super::wait::LAST;
use crate::base::operation::Request;
use crate::generated::queue::QueueRestartRequest;
use crate::queue::interruptions::Trigger;
use crate::queue::send::resending;

/// Stands for a step's name in errors.
pub(crate) const RESTART: &str = "restart";

impl Scope {
    /// Restarts the flow once its running calls have finished. It only ever returns the scope's end.
    pub async fn restart(&self, body: Vec<u8>) -> Result<Ended, Ended> {
        self.admit(RESTART, |_| false)?;
        let waiting = self.begin_waiting(RESTART);
        self.hold_back(RESTART, LAST).await?;
        self.turn(Place { position: LAST, call: waiting.number }, None).await;
        self.job.interruptions.check_journal(Trigger::End);
        self.act_on(self.view(|state| state.failures.len())).await?;
        let held = &self.job.reservation;
        let request = QueueRestartRequest {
            route: held.route.clone(),
            message_id: held.id,
            token: held.token,
            body,
            generation: self.generation,
            ..Default::default()
        };
        let _traffic = self.traffic.begin();
        let send = async { resending(self.engine(), request, 0).await.map(|_| None::<()>) };
        let run = Box::pin(self.ask_to_suspend(RESTART, send));
        let restarted = self.engine().operation(QueueRestartRequest::NAME, self.route(), run).await;
        restarted.map_err(|error| self.fail(Some(RESTART), error))?;
        Ok(self.end(suspended_at(self.route(), RESTART)))
    }
}
