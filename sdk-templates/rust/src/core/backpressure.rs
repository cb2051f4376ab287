//! Makes calls wait while the queue of unsent requests is full (W-57).

use std::sync::Arc;
use std::time::Duration;

use tokio::task::coop::unconstrained;

use super::engine::{Engine, Place};
use super::session::{Session, State};
use super::session_requests::{Follow, Pending};
use crate::base::error::{Error, failure};
use crate::base::operation::Request;
use crate::generated::errors::Code;

pub(super) fn overloaded() -> Error {
    failure(Code::RequestOverload, "too many requests are queued to be sent")
}

impl Session {
    /// As [`start`](Self::start), after waiting for room in the queue, behind earlier calls. The request is encoded
    /// only then, and the wait is a part of its request timeout.
    pub async fn submit<R: Request>(self: &Arc<Self>, request: &R, follow: Follow) -> Result<Pending, Error> {
        let engine = &self.engine;
        let exempt = !engine.options.backpressure || R::TRAITS.priority || follow.is_urgent();
        if exempt || self.queue_line.available_permits() > 0 && engine.queue_has_room() {
            return self.start(request, follow);
        }
        let has_room =
            |state: &mut State| state.lanes[0].in_flight < engine.options.in_flight || engine.queue_has_room();
        let room = async {
            let turn = self.queue_line.acquire().await;
            self.until(has_room).await;
            turn
        };
        let since = engine.clock().now();
        let _turn = Box::pin(engine.wait_for_turn(None, since, room)).await?;
        let waited = engine.clock().now().saturating_sub(since);
        if waited >= engine.options.request_timeout {
            return Err(overloaded()); // the room came from earlier requests that timed out at the same moment
        }
        let mut pending = self.start(request, follow)?;
        pending.waited = waited;
        Ok(pending)
    }
}

impl Engine {
    /// Waits for a call's turn. One without a place in the queue fails with `request.overload` at its request timeout.
    pub async fn wait_for_turn<T>(
        &self,
        place: Option<&Place>,
        since: Duration,
        turn: impl Future<Output = T>,
    ) -> Result<T, Error> {
        // Unconstrained, or a task that has used up its budget would join the wait queue after later calls.
        if place.is_some() {
            return Ok(unconstrained(turn).await);
        }
        let left = since.saturating_add(self.options.request_timeout).saturating_sub(self.clock().now());
        Box::pin(unconstrained(self.clock().at_most(left, turn))).await.ok_or_else(overloaded)
    }
}
