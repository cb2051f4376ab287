//! Applies a handler's rules for steps to one call of `step`, `wait` or `sleep`. For a message of
//! `receive` it does nothing.

use super::job::Job;
use super::message::{Holder, QueueMessage, Reservation, already_settled};
use super::send::resending;
use super::uploads::WhenFull;
use crate::base::error::{Error, failure};
use crate::base::logging::{Kind, STEP_AFTER_FAILURE, STEP_OVERDUE, STEP_REPEATED};
use crate::base::operation::Operation;
use crate::generated::defaults::RETRY_BACKOFF;
use crate::generated::errors::{Code, Outcome};
use crate::generated::names::operation::ATTACHMENT_DOWNLOAD;
use crate::generated::queue::{QueueSetStepReply, QueueSetStepRequest};
use crate::transfer::values::{LargeValue, Offer, fetch_into, is_large, needs_new_upload};

pub(super) struct StepCall<'a> {
    pub name: &'a str,
    holder: &'a Holder,
}

/// Notes an interruption if a request is dropped with its cancelled handler.
struct Unanswered<'a>(Option<(&'a Job, &'a str)>);

impl Drop for Unanswered<'_> {
    fn drop(&mut self) {
        if let Some((job, step)) = self.0.filter(|(job, _)| job.is_cancelled()) {
            job.interruptions.add(step, &failure(Code::RequestCancelled, "the handler was cancelled"));
        }
    }
}

impl<'a> StepCall<'a> {
    pub fn new(message: &'a QueueMessage, name: &'a str) -> Self {
        Self::of(&message.holder, name)
    }

    pub fn of(holder: &'a Holder, name: &'a str) -> Self {
        Self { name, holder }
    }

    /// Fails if another step was interrupted, or the handler has failed.
    pub fn admit(&self) -> Result<(), Error> {
        let Some(job) = self.holder.job() else { return Ok(()) };
        job.interruptions.admit(self.name)?;
        if job.reservation.waits.steps.is_closed() { Err(already_settled()) } else { Ok(()) }
    }

    /// Fails if a flow was opened, another step was interrupted or the delivery has an outcome. It warns of a name that
    /// was used before.
    pub fn begin(&self) -> Result<(), Error> {
        self.holder.job().map_or(Ok(()), |job| job.interruptions.check_no_scope())?;
        self.admit()?;
        self.holder.check_open()?;
        if let Some(job) = self.holder.job().filter(|job| job.history.has_returned(self.name)) {
            warn(job, STEP_REPEATED, &format!("step {:?} has already returned a result", self.name));
        }
        Ok(())
    }

    /// Runs a request of the call. A transient error interrupts the step.
    pub async fn request<T>(&self, request: impl Future<Output = Result<T, Error>>) -> Result<T, Error> {
        let mut unanswered = Unanswered(self.holder.job().map(|job| (job, self.name)));
        let result = request.await;
        if let (Some((job, _)), Err(error)) = (unanswered.0.take(), &result)
            && (error.is_transient() || error.code() == Code::ConnClosed)
        {
            job.interruptions.add(self.name, error);
        }
        result
    }

    /// Sends `SET_STEP` or `FAIL_STEP`. A handler resends it until the broker answers or the delivery ends, because the
    /// step's work is done. An error response is never resent, so a full quota cannot stall the handler. The broker
    /// must have the capabilities `needs` besides those of the request.
    pub async fn store<R: Operation + Clone>(&self, request: R, needs: u64) -> Result<R::Reply, Error> {
        let engine = &self.holder.reservation().session.engine;
        let Some(job) = self.holder.job() else { return resending(engine, request, needs).await };
        let is_unanswered = |error: &Error| error.is_transient() && !error.from_broker();
        let mut result = resending(engine, request.clone(), needs).await;
        let mut failures = 0_u32;
        while result.as_ref().is_err_and(is_unanswered) {
            let resend = async {
                engine.pause(engine.delay(RETRY_BACKOFF, failures)).await?;
                resending(engine, request.clone(), needs).await
            };
            tokio::select! {
                biased;
                () = job.concluded() => break,
                resent = Box::pin(resend) => result = resent.map_err(|error| error.but(Outcome::Unknown)),
            }
            failures = failures.saturating_add(1);
        }
        result
    }

    /// Makes a value ready to be stored, by uploading a large one.
    pub async fn offer(&self, bytes: Vec<u8>) -> Result<Offer, Error> {
        let file = if is_large(&bytes) { Some(self.holder.upload(&bytes, WhenFull::Repeat).await?) } else { None };
        Ok(Offer { bytes, file })
    }

    /// Sends `SET_STEP`, and returns its reply with the stored value inline.
    pub async fn store_value(&self, mut offer: Offer) -> Result<QueueSetStepReply, Error> {
        let Reservation { route, id, .. } = self.holder.reservation();
        let (route, name) = (route.clone(), self.name.to_owned());
        let request = QueueSetStepRequest { route, message_id: *id, name, ..Default::default() };
        let mut failures = 0_u32;
        let mut reply = loop {
            match self.store(offer.within(&request), 0).await {
                Err(error) if offer.file.is_some() && needs_new_upload(&error) => {
                    self.holder.pause_before_upload(error, failures).await?;
                }
                result => break result?,
            }
            offer = self.offer(offer.bytes).await?;
            failures = failures.saturating_add(1);
        };
        offer.restore(&mut reply);
        self.fetch_into(&mut reply).await.map(|()| reply)
    }

    /// Replaces the file that a reply names for the step with its bytes.
    pub async fn fetch_into(&self, record: &mut impl LargeValue) -> Result<(), Error> {
        let Reservation { session, route, .. } = self.holder.reservation();
        if record.file().is_none() {
            return Ok(());
        }
        let fetch = Box::pin(fetch_into(&session.engine, route, record));
        let fetched = match self.holder.job() {
            Some(job) => job.fetches.count(fetch).await,
            None => fetch.await,
        };
        fetched.inspect_err(|error| self.note_failed_fetch(error))
    }

    /// Fixes the delivery's outcome if an error is that of a fetch: the job runs again without using an attempt, or
    /// becomes a dead letter if the value is corrupt.
    pub fn note_failed_fetch(&self, error: &Error) {
        let Some(job) = self.holder.job().filter(|_| error.operation() == ATTACHMENT_DOWNLOAD) else { return };
        if error.code() == Code::AttachmentCorrupt {
            let text = format!("step {:?} has a value that cannot be read: {error}", self.name);
            job.interruptions.reject(failure(Code::AttachmentCorrupt, text).because(error.clone()));
        } else {
            job.interruptions.fix(self.name, error.clone());
        }
    }

    /// Runs the step's function. It warns if that of another step has failed.
    pub async fn function<T, E>(&self, run: impl Future<Output = Result<T, E>>) -> Result<T, E> {
        let Some(job) = self.holder.job() else { return run.await };
        if let Some(failed) = job.history.other_failure(self.name) {
            warn(job, STEP_AFTER_FAILURE, &format!("step {:?} begins after step {failed:?} has failed", self.name));
        }
        let result = run.await;
        if result.is_ok() {
            job.history.function_succeeded(self.name);
        } else if !job.is_cancelled() {
            job.history.function_failed(self.name);
        }
        result
    }

    /// Notes that the call returns a result.
    pub fn succeeded(&self) {
        if let Some(job) = self.holder.job() {
            job.interruptions.succeeded(self.name);
            job.history.returned(self.name);
        }
    }
}

/// Warns that a step has outlasted the limit of this name.
pub(super) fn warn_of_overdue_step(job: &Job, limit: &str) {
    warn(job, STEP_OVERDUE, &format!("a step has outlasted {limit}"));
}

/// Logs the first problem of its kind that a consumer meets.
pub(super) fn warn(job: &Job, kind: Kind, problem: &str) {
    let Reservation { route, id, attempt, .. } = &*job.reservation;
    job.consumer.log.once(kind.of(route).job(*id, *attempt).error(format_args!("job {id}: {problem}")));
}
