//! A delivered message, and the ways to end its reservation.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, SystemTime};

use super::client::{QueueClient, check_reservation};
use super::job::Job;
use crate::base::clock::Finally;
use crate::base::codec::cut_text;
use crate::base::error::{Error, failure, invalid};
use crate::commit::client::Commit;
use crate::core::method::{checked, unless_zero, whole_millis};
use crate::core::options::{check_range, options};
use crate::core::session::Session;
use crate::generated::bounds::{QUEUE_REASON_BYTES_MAX, QUEUE_RETRY_DELAY_MS_MAX};
use crate::generated::commit::CommitPartComplete;
use crate::generated::defaults::QUEUE_FETCH_PAUSE;
use crate::generated::errors::Code;
use crate::generated::names::operation;
use crate::generated::queue::{
    QueueCompleteRequest, QueueDelivery, QueueExtendRequest, QueueOutcome, QueueSettleRequest, QueueSettlement,
};
use crate::transfer::attachment::Attachment;

/// A message that this client has reserved. Unless it gets an outcome, it is redelivered when its reservation ends.
/// Dropping it does nothing.
#[derive(Clone)]
pub struct QueueMessage {
    /// The same in every delivery, and never that of another message.
    pub id: u64,
    /// Of its queue.
    pub route: String,
    /// What was sent, unchanged.
    pub body: Vec<u8>,
    /// The number of this attempt, starting at 1. A snooze or an orderly shutdown does not increase it.
    pub attempt: u32,
    /// When the broker accepted the message, truncated to milliseconds.
    pub sent_at: SystemTime,
    /// The headers that it was sent with.
    pub headers: BTreeMap<String, String>,
    /// Why the previous attempt failed. It is empty if none has failed.
    pub last_error: String,
    /// The attachment that it was sent with. [`Client::download`](crate::Client::download) reads it.
    pub attachment: Option<Attachment>,
    pub(super) holder: Holder,
    pub(super) _client: QueueClient,
}

/// Who renews a message's reservation and sends its outcome.
#[derive(Clone)]
pub(super) enum Holder {
    Caller(Arc<Reservation>),
    Consumer(Arc<Job>),
}

impl Holder {
    fn reservation(&self) -> &Reservation {
        match self {
            Self::Caller(reservation) => reservation,
            Self::Consumer(job) => &job.reservation,
        }
    }

    /// Keeps other outcomes out while a commit is in flight. False: the delivery already has one.
    fn begin_commit(&self) -> bool {
        match self {
            Self::Caller(reservation) => !reservation.settled.swap(true, Ordering::Relaxed),
            Self::Consumer(job) => job.begin_commit(),
        }
    }

    fn end_commit(&self, settled: bool) {
        match self {
            Self::Caller(reservation) => reservation.settled.store(settled, Ordering::Relaxed),
            Self::Consumer(job) => job.end_commit(settled),
        }
    }
}

impl fmt::Debug for QueueMessage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "QueueMessage({} {})", self.route, self.id)
    }
}

/// The options of [`QueueMessage::retry`].
#[derive(Clone, Debug, Default)]
pub struct RetryOptions {
    delay: Duration,
}

options!(RetryOptions {
    /// How long the broker holds the message back, rounded up to milliseconds and at most a year. The default, zero,
    /// selects the broker's backoff, which grows with the message's attempts.
    delay: Duration,
});

impl QueueMessage {
    /// Lets the reservation expire after a time from now on, which may be shorter than before: a message that is
    /// extended and dropped is delivered again after that time.
    ///
    /// # Errors
    ///
    /// `handle.stale` in a later session, `config.invalid` in the handler of a consumer, or what the request has failed
    /// with.
    pub async fn extend(&self, reservation: Duration) -> Result<(), Error> {
        match &self.holder {
            Holder::Caller(held) => held.extend(reservation).await,
            Holder::Consumer(_) => {
                Err(invalid("the consumer extends the reservation").named(operation::QUEUE_EXTEND, &self.route))
            }
        }
    }

    /// Removes the message for good, and returns once that is durable.
    ///
    /// In a handler, this call decides the outcome, whatever the handler returns. It also works after the handler was
    /// cancelled, for example from a task that has outlived it.
    ///
    /// # Errors
    ///
    /// `handle.stale` if this delivery already has an outcome, or for a message of `receive` in a later session; or the
    /// error of the request.
    pub async fn complete(&self) -> Result<(), Error> {
        match &self.holder {
            Holder::Caller(reservation) => reservation.complete().await,
            Holder::Consumer(job) => {
                job.complete().await.map_err(|error| error.named(operation::QUEUE_COMPLETE, &self.route))
            }
        }
    }

    /// Applies a commit and completes the message, all or nothing, so that the job takes effect once however often it
    /// is delivered. It returns the results of the commit's parts, of which there may be none. The completion counts as
    /// a further, last part.
    ///
    /// After a success or `queue.message_not_found`, the delivery has its outcome, whatever a handler returns. After
    /// any other error it has none, and this can be called again, also in a later session.
    ///
    /// # Errors
    ///
    /// `queue.message_not_found` if the message is gone, for example because another delivery has committed;
    /// `handle.stale` if this delivery already has an outcome; or as [`Client::commit`](crate::Client::commit).
    pub async fn commit(&self, commit: &Commit) -> Result<Vec<u64>, Error> {
        let reservation = self.holder.reservation();
        let engine = &reservation.session.engine;
        let run = async {
            if !self.holder.begin_commit() {
                return Err(already_settled());
            }
            let settled = AtomicBool::new(false);
            let _end = Finally(|| self.holder.end_commit(settled.load(Ordering::Relaxed))); // also if this is dropped
            let result = commit.apply(engine, Some(reservation.completion())).await;
            let is_gone = |error: &Error| error.code() == Code::QueueMessageNotFound && commit.is_completion(error);
            settled.store(result.as_ref().err().is_none_or(is_gone), Ordering::Relaxed);
            result
        };
        engine.operation(operation::COMMIT, &self.route, Box::pin(run)).await
    }

    /// Fails this attempt, and returns once that is durable. The broker redelivers the message after a delay, with the
    /// reason as its [`last_error`](Self::last_error), or makes it a dead letter if this was its last attempt. The
    /// reason is cut to 1,024 bytes (`queue_reason_bytes_max`).
    ///
    /// In a handler, this call decides the outcome, whatever the handler returns.
    ///
    /// # Errors
    ///
    /// `handle.stale` if the reservation has ended or this delivery already has an outcome, `config.invalid` for a
    /// delay above a year, or the error of the request.
    pub async fn retry(&self, reason: impl AsRef<str>, options: RetryOptions) -> Result<(), Error> {
        let delay = unless_zero(self.milliseconds(options.delay)?);
        self.settle(Verdict { delay, ..Verdict::retry(reason.as_ref()) }).await
    }

    /// Makes the message a dead letter with a reason, and returns once that is durable.
    ///
    /// # Errors
    ///
    /// As [`retry`](Self::retry).
    pub async fn reject(&self, reason: impl AsRef<str>) -> Result<(), Error> {
        self.settle(Verdict { outcome: QueueOutcome::Reject, ..Verdict::retry(reason.as_ref()) }).await
    }

    /// Postpones the message without using an attempt, and returns once that is durable. The delay is rounded up to
    /// milliseconds.
    ///
    /// # Errors
    ///
    /// As [`retry`](Self::retry).
    pub async fn snooze(&self, delay: Duration) -> Result<(), Error> {
        let delay = Some(self.milliseconds(delay)?);
        self.settle(Verdict { outcome: QueueOutcome::Snooze, delay, reason: None }).await
    }

    fn milliseconds(&self, delay: Duration) -> Result<u64, Error> {
        checked(operation::QUEUE_SETTLE, &self.route, || {
            check_range("delay", delay, Duration::ZERO, Duration::from_millis(QUEUE_RETRY_DELAY_MS_MAX))?;
            Ok(whole_millis(delay))
        })
    }

    async fn settle(&self, verdict: Verdict) -> Result<(), Error> {
        let result = match &self.holder {
            Holder::Caller(reservation) => reservation.settle(verdict).await,
            Holder::Consumer(job) => job.settle(verdict).await,
        };
        result.map_err(|error| error.named(operation::QUEUE_SETTLE, &self.route))
    }
}

/// The encoded size of a SETTLE without its route and settlements: two lengths.
pub(super) const SETTLE_BYTES: usize = 2 * size_of::<u32>();
/// The largest encoded size of a settlement without the text of its reason.
pub(super) const SETTLEMENT_BYTES: usize = 4 * size_of::<u64>() + 3 * size_of::<u8>() + size_of::<u32>();

/// An outcome with its delay and reason.
pub(crate) struct Verdict {
    outcome: QueueOutcome,
    delay: Option<u64>,
    reason: Option<String>,
}

impl Verdict {
    pub(super) const COMPLETE: Self = Self { outcome: QueueOutcome::Complete, delay: None, reason: None };
    pub(super) const RELEASE: Self = Self { outcome: QueueOutcome::Release, delay: None, reason: None };

    pub fn retry(reason: &str) -> Self {
        let reason = unless_zero(cut_text(reason, QUEUE_REASON_BYTES_MAX).to_owned());
        Self { outcome: QueueOutcome::Retry, delay: None, reason }
    }

    /// Delays a job whose body could not be fetched, without using an attempt, so that other jobs pass it (T-46).
    pub(super) fn postpone() -> Self {
        Self { outcome: QueueOutcome::Snooze, delay: Some(whole_millis(QUEUE_FETCH_PAUSE)), reason: None }
    }

    /// Returns the outcome after a failed fetch. No later fetch can repair a corrupt body, so that is a dead letter.
    pub(super) fn unfetched(error: &Error) -> Self {
        if error.code() != Code::AttachmentCorrupt {
            return Self::postpone();
        }
        Self { outcome: QueueOutcome::Reject, delay: None, reason: Some(error.code().as_str().to_owned()) }
    }

    pub(super) fn of(self, message_id: u64, token: u64, sent_at: u64) -> QueueSettlement {
        QueueSettlement {
            message_id,
            token,
            sent_at,
            outcome: self.outcome,
            delay: self.delay,
            reason: self.reason,
            ..Default::default()
        }
    }
}

/// The error of an outcome that the broker has not applied.
pub(super) fn reservation_ended() -> Error {
    failure(Code::HandleStale, "the reservation has ended")
}

/// The error of a second outcome.
pub(super) fn already_settled() -> Error {
    failure(Code::HandleStale, "this delivery already has an outcome")
}

/// The hold of this client on a message.
pub(crate) struct Reservation {
    /// The session that took the message.
    pub session: Arc<Session>,
    pub route: String,
    pub id: u64,
    pub token: u64,
    sent_at: u64,
    /// The caller of `receive` has sent an outcome, and it has not failed.
    settled: AtomicBool,
}

impl Reservation {
    pub fn new(session: &Arc<Session>, route: &str, delivery: &QueueDelivery) -> Self {
        Self {
            session: Arc::clone(session),
            route: route.to_owned(),
            id: delivery.message_id,
            token: delivery.token,
            sent_at: delivery.sent_at,
            settled: AtomicBool::new(false),
        }
    }

    pub(super) fn settlement(&self, verdict: Verdict) -> QueueSettlement {
        verdict.of(self.id, self.token, self.sent_at)
    }

    /// Returns a SETTLE for this message alone.
    pub fn request(&self, verdict: Verdict) -> QueueSettleRequest {
        QueueSettleRequest {
            route: self.route.clone(),
            settlements: vec![self.settlement(verdict)],
            ..Default::default()
        }
    }

    fn completion(&self) -> CommitPartComplete {
        CommitPartComplete {
            route: self.route.clone(),
            message_id: self.id,
            sent_at: self.sent_at,
            ..Default::default()
        }
    }

    async fn extend(&self, time: Duration) -> Result<(), Error> {
        let (route, message_id, token) = (self.route.clone(), self.id, self.token);
        let run = async {
            check_reservation(time)?;
            self.session
                .exchange(&QueueExtendRequest {
                    route,
                    message_id,
                    token,
                    reservation: time.as_secs(),
                    ..Default::default()
                })
                .await
        };
        self.session.engine.operation(operation::QUEUE_EXTEND, &self.route, run).await.map(drop)
    }

    async fn complete(&self) -> Result<(), Error> {
        let request = QueueCompleteRequest {
            route: self.route.clone(),
            message_id: self.id,
            token: self.token,
            ..Default::default()
        };
        self.session.engine.operation(operation::QUEUE_COMPLETE, &self.route, self.session.exchange(&request)).await?;
        self.settled.store(true, Ordering::Relaxed);
        Ok(())
    }

    /// Sends the caller's outcome in the reservation's session. If the request fails, the caller may send another.
    async fn settle(&self, verdict: Verdict) -> Result<(), Error> {
        let run = async {
            if self.settled.swap(true, Ordering::Relaxed) {
                return Err(already_settled());
            }
            let reply = self.session.exchange(&self.request(verdict)).await;
            let reply = reply.inspect_err(|_| self.settled.store(false, Ordering::Relaxed))?;
            if reply.stale.contains(&self.id) { Err(reservation_ended()) } else { Ok(()) }
        };
        self.session.engine.operation(operation::QUEUE_SETTLE, &self.route, run).await
    }
}
