//! A delivered message, and the ways to end its reservation.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, SystemTime};

use super::client::QueueClient;
use super::job::Job;
use super::own_key::check_commit;
use super::result::{JobResult, completion};
use super::stale::StaleMessages;
use super::traces::Traces;
use super::uploads::WhenFull;
use crate::base::clock::Finally;
use crate::base::codec::cut_text;
use crate::base::error::{Error, failure, invalid};
use crate::base::mutex::lock;
use crate::base::operation::Request;
use crate::commit::client::Commit;
use crate::core::method::{checked, unless_zero, whole_millis};
use crate::core::options::{check_range, check_seconds};
use crate::core::session::Session;
use crate::durable::writing::write_once;
use crate::generated::bounds::{
    QUEUE_PROGRESS_BYTES_MAX, QUEUE_REASON_BYTES_MAX, QUEUE_RESERVATION_SECS_MAX, QUEUE_RETRY_DELAY_MS_MAX,
    QUEUE_WORKER_PAUSE_MS_MAX,
};
use crate::generated::commit::CommitPartComplete;
use crate::generated::defaults::{QUEUE_FETCH_PAUSE, QUEUE_STEP_PAUSE};
use crate::generated::errors::Code;
use crate::generated::names::operation;
use crate::generated::options::{PauseOptions, RetryOptions};
use crate::generated::queue::{
    QueueCompleteRequest, QueueDelivery, QueueDivergence, QueueExtendRequest, QueueOutcome, QueueProgressRequest,
    QueueSettleRequest, QueueSettlement,
};
use crate::transfer::attachment::Attachment;
use crate::transfer::values::{LargeValue, check_value, is_large, needs_new_upload};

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
    /// The attempt whose failure makes the message a dead letter. It is None if there is no limit.
    pub max_attempts: Option<u32>,
    /// When the broker accepted the message, truncated to milliseconds.
    pub sent_at: SystemTime,
    /// The headers that it was sent with.
    pub headers: BTreeMap<String, String>,
    /// Why the previous attempt failed. It is empty if none has failed.
    pub last_error: String,
    /// The job's group. It is empty if the job has none.
    pub group: String,
    /// The job's unique key. It is empty if the job has none.
    pub unique: String,
    /// The job's priority, which is 0 by default.
    pub priority: i32,
    /// The attachment that it was sent with. [`Client::download`](crate::Client::download) reads it.
    pub attachment: Option<Attachment>,
    pub(super) holder: Holder,
    pub(super) client: QueueClient,
    /// The codec of the typed handle that consumes the job, with which a flow's restart encodes the next body.
    #[cfg(feature = "typed")]
    pub(crate) encode_body: Option<EncodeBody>,
}

/// Encodes a job, or fails if it has another type than its handle.
#[cfg(feature = "typed")]
pub(crate) type EncodeBody =
    Arc<dyn Fn(&dyn std::any::Any) -> Result<Vec<u8>, crate::core::options::Failure> + Send + Sync>;

/// Who renews a message's reservation and sends its outcome.
#[derive(Clone)]
pub(super) enum Holder {
    Caller(Arc<Reservation>),
    Consumer(Arc<Job>),
}

impl Holder {
    pub(super) fn reservation(&self) -> &Reservation {
        match self {
            Self::Caller(reservation) => reservation,
            Self::Consumer(job) => &job.reservation,
        }
    }

    /// Returns the running handler, unless the message came from `receive`.
    pub(super) fn job(&self) -> Option<&Job> {
        match self {
            Self::Caller(_) => None,
            Self::Consumer(job) => Some(job),
        }
    }

    /// Keeps other outcomes out while a commit is in flight. False: the delivery already has one.
    fn begin_commit(&self) -> bool {
        match self {
            Self::Caller(reservation) => reservation.begin_outcome(),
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

impl QueueMessage {
    /// Identifies this delivery's reservation for [`QueueClient::await_step`], which a program that uses
    /// [`receive`](QueueClient::receive) calls. A handler uses `flow` instead.
    #[must_use]
    pub fn reservation_token(&self) -> u64 {
        self.holder.reservation().token
    }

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

    /// Sets the job's result, which [`get`](QueueClient::get) and [`wait`](QueueClient::wait) return. It sends nothing:
    /// the last result travels with the message's completion or [`commit`](Self::commit), and with no other outcome.
    /// The broker keeps it for a day, unless the job or its queue has `keep_finished`. Reading a result that the broker
    /// has dropped at a limit fails with `queue.result_dropped`.
    ///
    /// A result above 16 KiB (`queue_result_bytes_max`) is uploaded before the completion. If storage has no room for
    /// it, a handler repeats the upload until it is cancelled. For a message of `receive`, the completion or commit
    /// fails with `attachment.busy`.
    ///
    /// # Errors
    ///
    /// `config.invalid` above 16 MiB (`queue_value_bytes_max`), or `handle.stale` if this delivery already has an
    /// outcome, or its completion or commit is in flight. If a handler fails with the former, its job becomes a dead
    /// letter, because a retry would repeat the work and fail again.
    pub fn set_result(&self, body: impl AsRef<[u8]>) -> Result<(), Error> {
        let (reservation, result) = (self.holder.reservation(), body.as_ref());
        checked(operation::QUEUE_COMPLETE, &self.route, || reservation.check_result(result))
            .inspect_err(|error| self.note_unstorable(error))?;
        checked(operation::QUEUE_COMPLETE, &self.route, || match &self.holder {
            Holder::Caller(reservation) => reservation.set_result(result),
            Holder::Consumer(job) => job.set_result(result),
        })
    }

    /// Reports how far the job has come, and returns when the broker has answered. [`get`](QueueClient::get) returns
    /// the last text until the reservation ends. It does not extend the reservation. The text is cut to 256 bytes
    /// (`queue_progress_bytes_max`) at a character boundary. In a handler, a lost connection or a transient error
    /// is only logged.
    ///
    /// # Errors
    ///
    /// `handle.stale` if this delivery already has an outcome or has ended with its session, or the error of the
    /// request, such as `queue.message_not_found` for a job that was cancelled.
    pub async fn progress(&self, text: impl AsRef<str>) -> Result<(), Error> {
        let reservation = self.holder.reservation();
        let request = QueueProgressRequest {
            route: reservation.route.clone(),
            message_id: reservation.id,
            token: reservation.token,
            progress: cut_text(text.as_ref(), QUEUE_PROGRESS_BYTES_MAX).to_owned(),
            ..Default::default()
        };
        let run = async {
            match &self.holder {
                Holder::Caller(reservation) => reservation.progress(&request).await,
                Holder::Consumer(job) => job.progress(&request).await,
            }
        };
        reservation.session.engine.operation(operation::QUEUE_PROGRESS, &self.route, Box::pin(run)).await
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
        let completing = self.holder.reservation().result.begin_completion();
        let verdict = match &completing.large {
            Some(result) => completion(self.upload_result(operation::QUEUE_COMPLETE, result, WhenFull::Fail).await),
            None => Ok(Verdict::COMPLETE),
        };
        match &self.holder {
            Holder::Caller(held) => {
                async { held.complete(verdict?).await }.await.inspect_err(|_| held.release_if_stale())
            }
            Holder::Consumer(job) => {
                job.complete(verdict?).await.map_err(|error| error.named(operation::QUEUE_COMPLETE, &self.route))
            }
        }
    }

    /// Uploads a large result for an operation, unless the delivery can no longer be completed.
    async fn upload_result(&self, name: &'static str, result: &[u8], when_full: WhenFull) -> Result<Attachment, Error> {
        checked(name, &self.route, || match &self.holder {
            Holder::Caller(held) => held.check_open(),
            Holder::Consumer(job) => job.check_unsettled(),
        })?;
        let uploaded = self.holder.upload(result, when_full).await;
        uploaded.map_err(|error| error.named(name, &self.route)).inspect_err(|error| {
            if error.code() == Code::ConfigInvalid {
                self.note_unstorable(error);
            }
        })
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
        let run = async {
            check_commit(&reservation.session.engine, commit, Some(reservation))?;
            let (completing, mut failures) = (reservation.result.begin_completion(), 0_u32);
            let Some(result) = &completing.large else { return self.commit_with(commit, None).await };
            loop {
                let file = self.upload_result(operation::COMMIT, result, WhenFull::Repeat).await?;
                match Box::pin(self.commit_with(commit, Some(file))).await {
                    Err(error) if needs_new_upload(&error) && commit.is_completion(&error) => {
                        self.holder.pause_before_upload(error, failures).await?;
                    }
                    result => return result,
                }
                failures = failures.saturating_add(1);
            }
        };
        reservation.session.engine.operation(operation::COMMIT, &self.route, Box::pin(run)).await
    }

    async fn commit_with(&self, commit: &Commit, result_file: Option<Attachment>) -> Result<Vec<u64>, Error> {
        self.holder.job().map_or(Ok(()), Job::check_completable)?;
        if !self.holder.begin_commit() {
            return Err(already_settled());
        }
        let settled = AtomicBool::new(false);
        let _end = Finally(|| self.holder.end_commit(settled.load(Ordering::Relaxed))); // also if this is dropped
        let result = self.holder.reservation().commit(commit, result_file).await;
        let is_gone = |error: &Error| error.code() == Code::QueueMessageNotFound && commit.is_completion(error);
        settled.store(result.as_ref().err().is_none_or(is_gone), Ordering::Relaxed);
        result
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
        self.settle(self.retry_verdict(reason.as_ref(), &options)?).await
    }

    fn retry_verdict(&self, reason: &str, options: &RetryOptions) -> Result<Verdict, Error> {
        let delay = unless_zero(self.milliseconds(options.delay)?);
        let mark = options.undecodable.then_some(Mark::Undecodable);
        Ok(Verdict { delay, mark, ..Verdict::retry(reason) })
    }

    /// Rejects a job whose body or result is invalid, or retries it as undecodable, with the traces of that error.
    #[cfg(feature = "typed")]
    pub(crate) async fn fail_payload(&self, error: &Error, reject: bool) -> Result<(), Error> {
        let reason = format!("{}: {}", error.code(), error.text());
        let verdict = if reject {
            Verdict::reject(&reason)
        } else {
            self.retry_verdict(&reason, &RetryOptions::default().undecodable(true))?
        };
        self.settle(verdict.with(self.holder.job().map_or_default(|job| job.traces(error)))).await
    }

    /// Makes the message a dead letter with a reason, and returns once that is durable.
    ///
    /// # Errors
    ///
    /// As [`retry`](Self::retry).
    pub async fn reject(&self, reason: impl AsRef<str>) -> Result<(), Error> {
        self.settle(Verdict::reject(reason.as_ref())).await
    }

    /// Postpones the message without using an attempt, and returns once that is durable. The delay is rounded up to
    /// milliseconds.
    ///
    /// # Errors
    ///
    /// As [`retry`](Self::retry).
    pub async fn snooze(&self, delay: Duration) -> Result<(), Error> {
        self.milliseconds(delay)?;
        self.settle(Verdict::snooze(delay)).await
    }

    /// Releases the job without using an attempt, and pauses its group for all workers, as after an HTTP 429. A job
    /// without a group pauses its queue. The job keeps its position, running handlers continue, and a longer pause is
    /// never shortened. The duration is rounded up to milliseconds.
    ///
    /// In a handler, this call decides the outcome, whatever the handler returns.
    ///
    /// # Errors
    ///
    /// `config.invalid` above a day (`queue_worker_pause_ms_max`), or as [`retry`](Self::retry).
    pub async fn pause(&self, duration: Duration, options: PauseOptions) -> Result<(), Error> {
        checked(operation::QUEUE_SETTLE, &self.route, || {
            check_range("duration", duration, Duration::ZERO, Duration::from_millis(QUEUE_WORKER_PAUSE_MS_MAX))
        })?;
        let pause = Some(whole_millis(duration).max(1));
        self.settle(Verdict { pause, pause_queue: options.whole_queue, ..Verdict::RELEASE }).await
    }

    /// Notes why a result can never be stored. A handler that fails with it makes a dead letter.
    fn note_unstorable(&self, error: &Error) {
        *lock(&self.holder.reservation().result_error) = Some(error.clone());
    }

    fn milliseconds(&self, delay: Duration) -> Result<u64, Error> {
        checked(operation::QUEUE_SETTLE, &self.route, || {
            check_range("delay", delay, Duration::ZERO, Duration::from_millis(QUEUE_RETRY_DELAY_MS_MAX))?;
            Ok(whole_millis(delay))
        })
    }

    async fn settle(&self, verdict: Verdict) -> Result<(), Error> {
        let result = match &self.holder {
            Holder::Caller(held) => {
                held.settle(operation::QUEUE_SETTLE, verdict).await.inspect_err(|_| held.release_if_stale())
            }
            Holder::Consumer(job) => job.settle(verdict).await,
        };
        result.map_err(|error| error.named(operation::QUEUE_SETTLE, &self.route))
    }
}

/// The encoded size of a SETTLE without its route and settlements: two lengths.
pub(super) const SETTLE_BYTES: usize = 2 * size_of::<u32>();
/// The largest encoded size of a settlement without the text of its reason.
pub(super) const SETTLEMENT_BYTES: usize = 4 * size_of::<u64>() + 3 * size_of::<u8>() + size_of::<u32>();
/// The most that a result adds to a SETTLE besides its bytes: its index, flag and length, and the flags and count that
/// precede the first one.
pub(super) const RESULT_BYTES: usize = 3 * size_of::<u32>() + 3 * size_of::<u8>();
/// The most that a [`Mark`] adds to a SETTLE: its index and flags, and the flags and count that precede the first one.
pub(super) const MARK_BYTES: usize = 2 * size_of::<u32>() + 11 * size_of::<u8>();
/// The most that a pause adds to a SETTLE: its index and fields, and the flags and count that precede the first one.
pub(super) const PAUSE_BYTES: usize = 2 * size_of::<u32>() + size_of::<u64>() + 7 * size_of::<u8>();
/// The most that causes and a trace add to a SETTLE besides their bytes: their index, flags and lengths, and the flags
/// and count that precede the first ones.
pub(super) const TRACES_BYTES: usize = 4 * size_of::<u32>() + 9 * size_of::<u8>();
/// The most that a large result adds to a SETTLE: its index, flags, ID and size, and the flags and count that precede
/// the first one.
pub(super) const LARGE_RESULT_BYTES: usize = 2 * size_of::<u32>() + 16 + size_of::<u64>() + 9 * size_of::<u8>();
/// The most that a divergence adds to a SETTLE besides its two names: its index, flag and lengths, and the flags and
/// count that precede the first one.
pub(super) const DIVERGENCE_BYTES: usize = 4 * size_of::<u32>() + 7 * size_of::<u8>();

/// What the broker is told besides the outcome.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Mark {
    Unstarted,
    Undecodable,
}

/// An outcome with its delay and reason.
#[derive(Clone)]
pub(crate) struct Verdict {
    outcome: QueueOutcome,
    delay: Option<u64>,
    reason: Option<String>,
    mark: Option<Mark>,
    pause: Option<u64>,
    pause_queue: bool,
    traces: Traces,
    result_file: Option<Attachment>,
    result_dropped: bool,
    divergence: Option<Box<QueueDivergence>>,
}

impl Verdict {
    pub(super) const COMPLETE: Self = Self::plain(QueueOutcome::Complete);
    pub(super) const RELEASE: Self = Self::plain(QueueOutcome::Release);
    /// Releases a message that the program has not seen, which returns its token to the queue's rate.
    pub(super) const UNSTARTED: Self = Self {
        outcome: QueueOutcome::Release,
        delay: None,
        reason: None,
        mark: Some(Mark::Unstarted),
        pause: None,
        pause_queue: false,
        traces: Traces::NONE,
        result_file: None,
        result_dropped: false,
        divergence: None,
    };

    const fn plain(outcome: QueueOutcome) -> Self {
        Self {
            outcome,
            delay: None,
            reason: None,
            mark: None,
            pause: None,
            pause_queue: false,
            traces: Traces::NONE,
            result_file: None,
            result_dropped: false,
            divergence: None,
        }
    }

    /// Completes a message with the file of its large result, or without one if that had no room.
    pub(super) fn complete_large(result_file: Option<Attachment>) -> Self {
        Self { result_file, result_dropped: result_file.is_none(), ..Self::COMPLETE }
    }

    pub(super) fn with(self, traces: Traces) -> Self {
        Self { traces, ..self }
    }

    pub fn retry(reason: &str) -> Self {
        let reason = unless_zero(cut_text(reason, QUEUE_REASON_BYTES_MAX).to_owned());
        Self { reason, ..Self::plain(QueueOutcome::Retry) }
    }

    pub(super) fn reject(reason: &str) -> Self {
        Self { outcome: QueueOutcome::Reject, ..Self::retry(reason) }
    }

    pub(super) fn snooze(delay: Duration) -> Self {
        Self { delay: Some(whole_millis(delay)), ..Self::plain(QueueOutcome::Snooze) }
    }

    /// Delays a flow that has diverged from its journal. Only a broker without journals uses the delay.
    pub(super) fn diverged(divergence: QueueDivergence, reason: &str) -> Self {
        let (outcome, delay) = (QueueOutcome::Snooze, Some(whole_millis(QUEUE_STEP_PAUSE)));
        Self { outcome, delay, divergence: Some(Box::new(divergence)), ..Self::retry(reason) }
    }

    /// Delays a job whose body could not be fetched, without using an attempt, so that other jobs pass it (T-46).
    pub(super) fn postpone() -> Self {
        Self::snooze(QUEUE_FETCH_PAUSE)
    }

    /// Returns the outcome after a failed fetch. No later fetch can repair a corrupt body, so that is a dead letter.
    pub(super) fn unfetched(error: &Error) -> Self {
        if error.code() != Code::AttachmentCorrupt {
            return Self::postpone();
        }
        Self::reject(error.code().as_str())
    }

    pub(super) fn of(self, message_id: u64, token: u64, sent_at: u64) -> QueueSettlement {
        let mut settlement = QueueSettlement {
            message_id,
            token,
            sent_at,
            outcome: self.outcome,
            delay: self.delay,
            reason: self.reason,
            unstarted: unless_zero(self.mark == Some(Mark::Unstarted)),
            undecodable: unless_zero(self.mark == Some(Mark::Undecodable)),
            pause: self.pause,
            pause_queue: unless_zero(self.pause_queue),
            causes: self.traces.causes,
            trace: self.traces.trace,
            result_dropped: unless_zero(self.result_dropped),
            divergence: self.divergence.map(|divergence| *divergence),
            ..Default::default()
        };
        settlement.set_file(self.result_file);
        settlement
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
    pub attempt: u32,
    pub(super) max_attempts: Option<u32>,
    pub(super) group: Option<String>,
    /// The caller of `receive` has sent an outcome, and it has not failed.
    settled: AtomicBool,
    /// An outcome has failed with its session, so a later session releases the message.
    released: AtomicBool,
    pub(super) result: JobResult,
    /// Why the last result that was rejected could not be stored.
    result_error: Mutex<Option<Error>>,
}

impl Reservation {
    pub fn new(session: &Arc<Session>, route: &str, delivery: &QueueDelivery) -> Self {
        Self {
            session: Arc::clone(session),
            route: route.to_owned(),
            id: delivery.message_id,
            token: delivery.token,
            sent_at: delivery.sent_at,
            attempt: delivery.attempt,
            max_attempts: delivery.max_attempts,
            group: delivery.group.clone(),
            settled: AtomicBool::new(false),
            released: AtomicBool::new(false),
            result: JobResult::default(),
            result_error: Mutex::default(),
        }
    }

    /// Whether a failure would make the message a dead letter.
    pub(super) fn is_last_attempt(&self) -> bool {
        self.max_attempts.is_some_and(|limit| self.attempt >= limit)
    }

    /// Whether a handler's failure comes from a result that cannot be stored. The reason has the messages of all its
    /// causes, so this also finds an error whose type a wrapper hides.
    pub(super) fn failed_of_result(&self, reason: &str) -> bool {
        lock(&self.result_error).as_ref().is_some_and(|error| reason.contains(&error.to_string()))
    }

    pub(super) fn settlement(&self, verdict: Verdict) -> QueueSettlement {
        let result = if verdict.outcome == QueueOutcome::Complete { self.result.inline() } else { None };
        QueueSettlement { result, ..verdict.of(self.id, self.token, self.sent_at) }
    }

    /// Returns a SETTLE for this message alone.
    pub fn request(&self, verdict: Verdict) -> QueueSettleRequest {
        QueueSettleRequest {
            route: self.route.clone(),
            settlements: vec![self.settlement(verdict)],
            ..Default::default()
        }
    }

    /// Returns the client's latest session, in which a commit or a consumer would complete the message.
    fn latest_session(&self) -> Arc<Session> {
        self.session.engine.latest().unwrap_or_else(|| Arc::clone(&self.session))
    }

    /// Checks that a completion can carry a result.
    fn check_result(&self, result: &[u8]) -> Result<(), Error> {
        check_value(result).map_err(|problem| invalid(format!("result: {problem}")))?;
        let size = result.len();
        let session = self.latest_session();
        let added = if is_large(result) { LARGE_RESULT_BYTES } else { RESULT_BYTES + size };
        if SETTLE_BYTES + self.route.len() + SETTLEMENT_BYTES + added > session.value_max() {
            return Err(invalid(format!("a result of {size} bytes does not fit the broker's frame_recv_max")));
        }
        Ok(())
    }

    pub(super) fn set_result(&self, result: &[u8]) -> Result<(), Error> {
        self.result.set(result, || self.check_open())
    }

    fn check_open(&self) -> Result<(), Error> {
        if self.settled.load(Ordering::Relaxed) { Err(already_settled()) } else { Ok(()) }
    }

    /// Notes that the caller sends an outcome. False: the delivery has one.
    fn begin_outcome(&self) -> bool {
        !self.settled.swap(true, Ordering::Relaxed)
    }

    /// Releases a received message of an ended session after a failed outcome, which shows that the program has
    /// finished with it.
    fn release_if_stale(&self) {
        if self.session.is_over() && self.check_open().is_ok() && !self.released.swap(true, Ordering::Relaxed) {
            StaleMessages::release(&self.session, self.request(Verdict::RELEASE));
        }
    }

    /// Sends PROGRESS in the reservation's session.
    async fn progress(&self, request: &QueueProgressRequest) -> Result<(), Error> {
        self.check_open()?;
        self.session.require(request.needs())?;
        self.session.exchange(request).await.map(drop)
    }

    /// Applies a commit with the completion as its last part.
    async fn commit(&self, commit: &Commit, result_file: Option<Attachment>) -> Result<Vec<u64>, Error> {
        let mut completion = CommitPartComplete {
            route: self.route.clone(),
            message_id: self.id,
            sent_at: self.sent_at,
            token: Some(self.token),
            result: self.result.inline(),
            ..Default::default()
        };
        completion.set_file(result_file);
        commit.apply(&self.session.engine, Some(completion)).await
    }

    async fn extend(&self, time: Duration) -> Result<(), Error> {
        let (route, message_id, token) = (self.route.clone(), self.id, self.token);
        let run = async {
            check_seconds("reservation", time, 1, QUEUE_RESERVATION_SECS_MAX)?;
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

    async fn complete(&self, verdict: Verdict) -> Result<(), Error> {
        if verdict.result_file.is_some() || verdict.result_dropped || self.result.inline().is_some() {
            return self.settle(operation::QUEUE_COMPLETE, verdict).await; // COMPLETE cannot carry it
        }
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
    async fn settle(&self, name: &'static str, verdict: Verdict) -> Result<(), Error> {
        let run = async {
            if !self.begin_outcome() {
                return Err(already_settled());
            }
            let reply = write_once(&self.session, &self.request(verdict)).await;
            let reply = reply.inspect_err(|_| self.settled.store(false, Ordering::Relaxed))?;
            if reply.stale.contains(&self.id) { Err(reservation_ended()) } else { Ok(()) }
        };
        self.session.engine.operation(name, &self.route, run).await
    }
}
