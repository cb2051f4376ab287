//! What the consumers and subscriptions of queues share in a client.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, Weak};

use tokio::sync::watch;

use super::consumer::{Consumer, Event};
use crate::base::clock::Once;
use crate::base::error::Error;
use crate::base::mutex::lock;
use crate::base::operation::{Message, Request};
use crate::core::service::{Service, Then};
use crate::core::session::{Session, State, Work};
use crate::core::session_io::decode;
use crate::core::subscription::{Notice, QueueBacklog, SubscriptionEvent};
use crate::generated::queue::{QueueNotify, QueueRecall, QueueSettleRequest, QueueTakeRequest};
use crate::generated::registry::domain;
use crate::generated::routes;

/// The consumers of a client.
pub(crate) struct Consumers {
    /// Every consumer has a receiver, for which drain and close wait.
    pub running: watch::Sender<()>,
    /// Happens when the first consumer stops with an error.
    pub failed: Once<Error>,
    /// Happens when the client begins to drain, so that its consumers stop.
    pub draining: Once<()>,
    /// The process has got a signal to stop, so flows are handed over between their steps.
    stopping: AtomicBool,
    started: Mutex<Vec<Weak<Consumer>>>,
}

impl Consumers {
    pub fn new() -> Self {
        Self {
            running: watch::Sender::new(()),
            failed: Once::new(),
            draining: Once::new(),
            stopping: AtomicBool::new(false),
            started: Mutex::default(),
        }
    }

    pub fn note_signal(&self) {
        self.stopping.store(true, Ordering::Relaxed);
    }

    #[cfg(feature = "typed")]
    pub fn is_stopping(&self) -> bool {
        self.stopping.load(Ordering::Relaxed)
    }

    pub(super) fn add(&self, consumer: &Arc<Consumer>) {
        let mut started = lock(&self.started);
        started.retain(|one| one.strong_count() > 0);
        started.push(Arc::downgrade(consumer));
    }

    /// Whether a consumer takes messages. One whose handle was dropped does not, although its task may still run.
    pub fn is_serving(&self) -> bool {
        lock(&self.started).iter().filter_map(Weak::upgrade).any(|one| !one.stopped.happened())
    }
}

impl Service for Consumers {
    fn pushes(&self) -> &'static [u16] {
        &[QueueRecall::TYPE]
    }

    /// Tells every consumer which jobs were cancelled or paused.
    fn received(&self, _: &Arc<Session>, _: &mut State, _: u16, value: &[u8]) -> Result<Then, Error> {
        let recall = decode::<QueueRecall>(value)?;
        let event = match (recall.paused, recall.graceful) {
            (Some(true), _) => Event::Paused,
            (_, Some(true)) => Event::CancelDue,
            _ => Event::Recalled,
        };
        let ids: Arc<[u64]> = recall.message_ids.into();
        let consumers: Vec<_> = lock(&self.started).iter().filter_map(Weak::upgrade).collect();
        Ok(vec![Box::new(move || {
            for consumer in consumers {
                let _ = consumer.events.send(event(Arc::clone(&ids))); // its task may have ended
            }
        })])
    }
}

/// Returns when the consumers are ready to leave the session, and every cancelled TAKE and SETTLE is answered.
pub(crate) async fn settled(session: &Session) {
    let waits = |(kind, cancelled): (u16, bool)| match kind {
        QueueTakeRequest::TYPE => cancelled,
        QueueSettleRequest::TYPE => !cancelled,
        _ => false,
    };
    session.until(|state| !state.has(Work::Handover) && !state.requests().any(waits)).await;
}

/// Hands the hints of queues to their subscriptions.
pub(crate) struct QueueHints;

impl Service for QueueHints {
    fn pushes(&self) -> &'static [u16] {
        &[QueueNotify::TYPE]
    }

    fn received(&self, session: &Arc<Session>, state: &mut State, _: u16, value: &[u8]) -> Result<Then, Error> {
        Ok(session.pushed(state, domain::QUEUE, value, |push: QueueNotify| {
            let backlog = Some(QueueBacklog { ready: push.ready, delayed: push.delayed, reserved: push.inflight });
            let hint = Notice::routed(&routes::QUEUE, push.concrete_route, Vec::new())?;
            Ok(SubscriptionEvent::Item(Notice { backlog, ..hint }))
        }))
    }
}
