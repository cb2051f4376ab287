//! The task of an outbox, which runs only while messages are held. Each round sends them all in one session, and then
//! waits for their level.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use super::outbox::{OutboxInDoubt, Outboxes, Shared};
use super::outbox_batches::Large;
use crate::base::error::{Error, closed, failure};
use crate::base::logging::{REQUEST_FAILED, RESENT};
use crate::base::mutex::lock;
use crate::base::operation::{Operation, Request};
use crate::core::session::Session;
use crate::core::session_requests::Follow;
use crate::core::spans::background;
use crate::durable::levels::Level;
use crate::generated::bounds::QUEUE_KEY_MS;
use crate::generated::defaults::RETRY_BACKOFF;
use crate::generated::errors::{Code, Outcome};
use crate::generated::queue::QueueEnqueueBatchRequest;
use crate::transfer::bodies::store_bodies;

/// How long the broker surely remembers a key, allowing for the time that a request takes to reach it.
const KEY_TRUSTED: Duration = Duration::from_millis(QUEUE_KEY_MS - 10_000);

impl Shared {
    pub(super) fn start(self: &Arc<Self>) {
        self.engine.state::<Outboxes>().sending.fetch_add(1, Ordering::Relaxed);
        let (shared, ending, running) = (Arc::clone(self), Arc::clone(self), self.engine.tasks.subscribe());
        let emptied = Arc::new(AtomicBool::new(false));
        let was_emptied = Arc::clone(&emptied);
        let task = async move {
            tokio::select! {
                biased;
                _ = shared.engine.ended.wait() => {} // a closing client flushes until then
                () = shared.until(|ledger| ledger.ended.as_ref().map(drop)) => {}
                () = shared.send_all() => emptied.store(true, Ordering::Relaxed),
            }
        };
        self.engine.spawn(background(task), move || {
            let _ = &running; // a closing client waits for the counts
            if !was_emptied.load(Ordering::Relaxed) {
                ending.end(ending.engine.close_reason());
            }
            ending.engine.state::<Outboxes>().sending.fetch_sub(1, Ordering::Release);
            ending.engine.state::<Outboxes>().emptied.notify_waiters();
        });
    }

    /// Runs rounds until no message is held.
    async fn send_all(&self) {
        let (engine, mut failures) = (&self.engine, 0_u32);
        loop {
            let released = {
                let mut ledger = lock(&self.ledger);
                if ledger.is_empty() {
                    ledger.sending = false;
                    return;
                }
                ledger.released()
            };
            let session = engine.next_session().await;
            let Err(error) = self.round(&session).await else {
                failures = 0;
                continue;
            };
            if error.code() == Code::QueueFull && lock(&self.ledger).released() > released {
                failures = 0; // the queue is being consumed
            }
            let forgotten = error.code() == Code::QueueSequenceGap;
            if forgotten {
                self.start_over(&error);
            } else if !is_transient(&session, &error) {
                let count = self.end(error.clone());
                self.log.always(REQUEST_FAILED.of(&self.route).count(count).error(error));
                continue;
            } else if error.from_broker() {
                self.log.limited(REQUEST_FAILED.of(&self.route).error(error));
            }
            if !forgotten || failures > 0 {
                engine.clock().sleep(engine.delay(RETRY_BACKOFF, failures)).await;
            }
            failures = failures.saturating_add(1);
        }
    }

    /// Takes a new key, because the broker may have forgotten the old one and would not recognize a duplicate.
    fn start_over(&self, cause: &Error) {
        if self.options.in_doubt == OutboxInDoubt::Drop {
            let unknown = lock(&self.ledger).drop_doubtful();
            self.abandoned(unknown, 0, cause);
            return;
        }
        let count = lock(&self.ledger).resend_doubtful();
        if count > 0 {
            self.log.limited(RESENT.of(&self.route).count(count));
        }
    }

    /// Sends the messages that are held now, until the first error, and forgets those that then reach the level.
    async fn round(&self, session: &Arc<Session>) -> Result<(), Error> {
        let clock = self.engine.clock();
        lock(&self.ledger).renew_idle_key(clock.now());
        let (level, up_to) = (self.options.level, lock(&self.ledger).numbered);
        let room = session.value_max().saturating_sub(self.overhead);
        let mut accepted = 0;
        let result = loop {
            let batch = lock(&self.ledger).batch(&self.route, accepted, up_to, room);
            let Some((request, large)) = batch else { break Ok(()) };
            if let Err(error) = self.send(session, accepted, request, large).await {
                if error.code() == Code::QueueFull && lock(&self.ledger).halve(accepted, &error) {
                    continue;
                }
                break Err(error);
            }
            accepted += 1;
            let mut ledger = lock(&self.ledger);
            ledger.accept(accepted);
            if level == Level::Accepted {
                ledger.finish(std::mem::take(&mut accepted), level, clock.now());
            }
            self.changed.notify_waiters();
        };
        if accepted > 0 {
            exchange(session, &level.request()).await?;
            lock(&self.ledger).finish(accepted, level, clock.now());
            self.changed.notify_waiters();
        }
        result
    }

    /// Sends a batch once. A duplicate is a success.
    async fn send(
        &self,
        session: &Arc<Session>,
        index: usize,
        mut request: QueueEnqueueBatchRequest,
        large: Option<Large>,
    ) -> Result<(), Error> {
        session.require(request.needs())?;
        if let Some((bodies, files)) = large {
            request.files = files;
            store_bodies(&self.engine, &mut request, &bodies).await?;
        }
        let now = self.engine.clock().now();
        let before = {
            let mut ledger = lock(&self.ledger);
            let batch = ledger.batches.get_mut(index).ok_or_else(closed)?; // a drain has ended the outbox
            let before = batch.doubtful_since;
            if batch.sequence == 0 && before.is_some_and(|since| now.saturating_sub(since) > KEY_TRUSTED) {
                // A forgotten key takes sequence 0 again, so the broker would not report the gap.
                return Err(failure(Code::QueueSequenceGap, "the broker may have forgotten the key"));
            }
            batch.doubtful_since.get_or_insert(now);
            before
        };
        exchange(session, &request).await.map(drop).inspect_err(|error| {
            if let Some(batch) = lock(&self.ledger).batches.get_mut(index)
                && (error.is_unsent() || error.outcome() == Some(Outcome::Rejected))
            {
                batch.doubtful_since = before;
            }
        })
    }
}

async fn exchange<R: Operation>(session: &Arc<Session>, request: &R) -> Result<R::Reply, Error> {
    // An outbox knows the level of its own messages, so the client's sync does not count them.
    session.start(request, Follow::Background)?.reply::<R>(Duration::ZERO).await
}

fn is_transient(session: &Session, error: &Error) -> bool {
    let codes = [
        Code::QueueFull,
        Code::QueueBackendError,
        Code::CommitBackendError,
        Code::AttachmentBackendError,
        Code::AttachmentNotFound,
    ];
    error.passes() || codes.contains(&error.code()) || session.is_over() && !error.from_broker()
}
