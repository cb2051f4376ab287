//! Releases messages whose session may have ended. The broker still holds those with a group, a unique key or a
//! concurrency limit, so the next session releases them.

use std::sync::Mutex;

use crate::base::mutex::lock;
use crate::core::service::Service;
use crate::core::session::Session;
use crate::generated::queue::QueueSettleRequest;

/// The releases that wait for a session, at most one for each delivery of earlier sessions.
#[derive(Default)]
pub(crate) struct StaleMessages(Mutex<Vec<QueueSettleRequest>>);

impl StaleMessages {
    /// Sends a release once, without waiting: in the messages' session, or in a later one if that has ended.
    pub(super) fn release(session: &Session, request: QueueSettleRequest) {
        if !session.is_over() {
            session.insist(&request);
            return;
        }
        let stale = session.engine.state::<Self>();
        lock(&stale.0).push(request);
        if let Some(latest) = session.engine.latest().filter(|latest| !latest.is_over()) {
            stale.send(&latest);
        }
    }

    fn send(&self, session: &Session) {
        let waiting = std::mem::take(&mut *lock(&self.0));
        for request in waiting {
            session.insist(&request);
        }
    }
}

impl Service for StaleMessages {
    fn opened(&self, session: &Session, _restarted: bool) {
        self.send(session);
    }
}
