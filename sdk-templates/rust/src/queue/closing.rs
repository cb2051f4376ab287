//! Tells the broker that a client closes in good order, so that it frees the jobs that `receive` has taken.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use crate::core::service::Service;
use crate::core::session::Session;
use crate::core::session_requests::Follow;
use crate::generated::queue::QueueClosingRequest;

/// Whether the client has called `receive`.
#[derive(Default)]
pub(crate) struct Receives(AtomicBool);

impl Service for Receives {}

impl Receives {
    pub(super) fn note(&self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

/// Sends CLOSING if the session may hold received jobs, and waits for the reply. After a failure, the jobs are freed as
/// those of a lost connection are.
pub(crate) async fn announce_close(session: &Arc<Session>) {
    let has_received = session.engine.state::<Receives>().0.load(Ordering::Relaxed);
    if has_received
        && !session.leaving.happened()
        && let Ok(pending) = session.start(&QueueClosingRequest::default(), Follow::Urgent)
    {
        let _ = pending.reply_without_timeout::<QueueClosingRequest>().await;
    }
}
