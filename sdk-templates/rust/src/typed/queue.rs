use std::any::TypeId;
use std::ops::Deref;
use std::sync::Arc;
use std::time::Duration;

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::codec::{Codec, Payload, invalid_payload, step_subject};
use super::consumer_check::report_while_missing;
use super::handler::decoding;
use super::items::Items;
use super::json::{Json, to_json};
use crate::base::channel::Updates;
use crate::base::error::Error;
use crate::client::Client;
use crate::generated::defaults::RESULT_KEEP;
use crate::generated::methods::{
    QueueCancelOptions, QueueDropDeadOptions, QueueEntry, QueueGetOptions, QueueGetUniqueOptions, QueueJobRecord,
    QueueJobState, QueueReceipt, QueueRetryDeadOptions, QueueSetStepOptions, QueueSignalOptions, QueueSignalReceipt,
    QueueStepJob, QueueStepValue, QueueSubmission, QueueSubmitOptions, QueueWaitOptions, SendManyOptions, SendOptions,
};
use crate::generated::names::operation;
use crate::generated::options::ConsumeOptions;
use crate::queue::client::QueueClient;
use crate::queue::consumer::{QueueConsumer, SourceWatch, erased, start_consumer};
use crate::queue::message::QueueMessage;
use crate::stream::client::StreamClient;

/// A queue whose jobs have the type `T`, and their results the type `R`. With the default, `()`, they have no result.
///
/// With a result type, a job is kept for a day (`result_keep`) after it finishes, unless the job or the queue's policy
/// has `keep_finished`.
pub struct Queue<T, R = ()> {
    client: QueueClient,
    payload: Payload<T>,
    results: Option<Payload<R>>,
    reject_undecodable: bool,
    expects_consumer: bool,
}

handle!(Queue<T, R> { client, results, reject_undecodable, expects_consumer });

/// A job's record with its decoded result. It dereferences to the record, for fields such as `state` and `progress`.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Job<R> {
    /// None unless the job has completed with a result. A result that encodes to no bytes counts as none.
    pub result: Option<R>,
    /// What [`QueueClient::get`] returns.
    pub raw: QueueJobRecord,
}

impl<R> Deref for Job<R> {
    type Target = QueueJobRecord;

    fn deref(&self) -> &QueueJobRecord {
        &self.raw
    }
}

/// A job of a step with its decoded result. It dereferences to the job, for fields such as `state` and `last_error`.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct StepJob<R> {
    /// None unless the job has completed with a result.
    pub result: Option<R>,
    /// What [`QueueMessage::results`] returns.
    pub raw: QueueStepJob,
}

impl<R> Deref for StepJob<R> {
    type Target = QueueStepJob;

    fn deref(&self) -> &QueueStepJob {
        &self.raw
    }
}

impl<T: Send + 'static> Queue<T> {
    /// Returns a handle without results whose jobs have another codec than JSON.
    pub fn with_codec(client: &Client, route: impl AsRef<str>, codec: impl Codec<T>) -> Self {
        Self::with_codecs(client, route, codec, Json)
    }
}

impl<T: Send + 'static, R: Send + 'static> Queue<T, R> {
    /// Returns a handle whose jobs and results are JSON.
    pub fn new(client: &Client, route: impl AsRef<str>) -> Self
    where
        T: Serialize + DeserializeOwned,
        R: Serialize + DeserializeOwned,
    {
        Self::with_codecs(client, route, Json, Json)
    }

    /// Returns a handle with a codec for jobs and one for results.
    pub fn with_codecs(client: &Client, route: impl AsRef<str>, jobs: impl Codec<T>, results: impl Codec<R>) -> Self {
        let results = (TypeId::of::<R>() != TypeId::of::<()>()).then(|| Payload::new(route.as_ref(), results));
        Self {
            client: client.queue().clone(),
            payload: Payload::new(route.as_ref(), jobs),
            results,
            reject_undecodable: false,
            expects_consumer: false,
        }
    }

    /// Makes the handle's consumers turn a job that does not decode into a dead letter at once, instead of leaving it
    /// to a newer worker. The default is false.
    #[must_use]
    pub fn reject_undecodable(self, reject_undecodable: bool) -> Self {
        Self { reject_undecodable, ..self }
    }

    /// Declares that a contract's stream consumer feeds the queue, as a generated handle does. While that consumer does
    /// not exist, [`consume`](Self::consume) logs a warning every 30 seconds (`stream_consumer_check_interval`).
    #[must_use]
    pub fn with_consumer_check(self) -> Self {
        Self { expects_consumer: true, ..self }
    }

    /// Returns a job's body.
    ///
    /// # Errors
    ///
    /// `payload.invalid`.
    pub fn encode(&self, job: &T) -> Result<Vec<u8>, Error> {
        self.payload.encode(operation::QUEUE_SEND, "the job", job)
    }

    /// Returns a job as an entry, which can take options of its own, for a commit, an outbox or
    /// [`QueueClient::send_many`]. With a result type it has a day as its `default_keep_finished`.
    ///
    /// # Errors
    ///
    /// `payload.invalid`.
    pub fn entry(&self, job: &T) -> Result<QueueEntry, Error> {
        self.encode(job).map(|body| self.entry_of(body))
    }

    fn entry_of(&self, body: Vec<u8>) -> QueueEntry {
        let mut entry = QueueEntry::new(body);
        self.keep_results(entry.keep_finished, &mut entry.default_keep_finished);
        entry
    }

    /// Gives a job with a result type a default time to be kept, unless it has either time (PL-06).
    fn keep_results(&self, keep_finished: Option<Duration>, default_keep_finished: &mut Duration) {
        if self.results.is_some() && keep_finished.is_none() && default_keep_finished.is_zero() {
            *default_keep_finished = RESULT_KEEP;
        }
    }

    /// Sends a job and returns its ID.
    ///
    /// # Errors
    ///
    /// `payload.invalid`, in which case nothing is sent, or as [`QueueClient::send`].
    pub async fn send(&self, job: &T, mut options: SendOptions) -> Result<u64, Error> {
        let body = self.encode(job)?;
        self.keep_results(options.keep_finished, &mut options.default_keep_finished);
        self.client.send(self.route(), body, options).await
    }

    /// As [`send`](Self::send), and also reports whether the job is a duplicate.
    ///
    /// # Errors
    ///
    /// `payload.invalid`, in which case nothing is sent, or as [`QueueClient::submit`].
    pub async fn submit(&self, job: &T, mut options: QueueSubmitOptions) -> Result<QueueSubmission, Error> {
        let body = self.payload.encode(operation::QUEUE_SUBMIT, "the job", job)?;
        self.keep_results(options.keep_finished, &mut options.default_keep_finished);
        self.client.submit(self.route(), body, options).await
    }

    /// Sends jobs, all or none. To give each its own options, see [`entry`](Self::entry).
    ///
    /// # Errors
    ///
    /// `payload.invalid` with the job's index, in which case nothing is sent, or as [`QueueClient::send_many`].
    pub async fn send_many(&self, jobs: &[T], options: SendManyOptions) -> Result<QueueReceipt, Error> {
        let mut entries = Vec::with_capacity(jobs.len());
        for (index, job) in jobs.iter().enumerate() {
            let body = self.payload.encode(operation::QUEUE_SEND_MANY, format_args!("job {index}"), job)?;
            entries.push(self.entry_of(body));
        }
        self.client.send_many(self.route(), entries, options).await
    }

    /// Starts a consumer whose handler gets each job with its message, and returns the job's result. Otherwise it is a
    /// [`QueueHandler`](crate::QueueHandler). For captured state or another error type, see
    /// [`handler`](super::handler()).
    ///
    /// A job that does not decode never reaches the handler. It is logged and retried with a reason that names the
    /// field, so that a newer worker can take it. Without a limit of attempts it becomes a dead letter after an hour of
    /// that (`queue_undecodable_ms`). A job whose result does not encode or is too large becomes a dead letter at once,
    /// because a retry would repeat its effects.
    ///
    /// If the handler settles the message itself, its return value is not stored. To store a result with a
    /// [`commit`](QueueMessage::commit), first encode it and call [`set_result`](QueueMessage::set_result).
    ///
    /// # Errors
    ///
    /// As [`QueueClient::consume`].
    pub async fn consume<F>(
        &self,
        handler: impl Fn(T, QueueMessage) -> F + Send + Sync + 'static,
        options: ConsumeOptions,
    ) -> Result<QueueConsumer, Error>
    where
        F: Future<Output = Result<R, Box<dyn std::error::Error + Send + Sync>>> + Send + 'static,
    {
        let handler = decoding(self.payload.clone(), self.results.clone(), self.reject_undecodable, handler);
        let check = self.expects_consumer.then(|| -> SourceWatch {
            Box::pin(report_while_missing(StreamClient(Arc::clone(&self.client.0)), self.route().to_owned()))
        });
        start_consumer(&self.client, self.route(), erased(handler), options, check).await
    }

    /// Returns the state, progress and result of a job, and why it waits.
    ///
    /// # Errors
    ///
    /// `payload.invalid` if the result does not decode, `queue.result_dropped` if the broker has not kept it, or as
    /// [`QueueClient::get`].
    pub async fn get(&self, id: u64, options: QueueGetOptions) -> Result<Job<R>, Error> {
        let record = self.client.get(self.route(), id, options).await?;
        self.job(operation::QUEUE_GET, record)
    }

    /// As [`get`](Self::get), for the job that [`QueueClient::get_unique`] finds by its unique key.
    ///
    /// # Errors
    ///
    /// As [`QueueClient::get_unique`].
    pub async fn get_unique(&self, unique: impl AsRef<str>, options: QueueGetUniqueOptions) -> Result<Job<R>, Error> {
        let record = self.client.get_unique(self.route(), unique.as_ref(), options).await?;
        self.job(operation::QUEUE_GET_UNIQUE, record)
    }

    /// Waits until a job has finished or the time is over, and returns it in the state that it then has.
    ///
    /// # Errors
    ///
    /// `payload.invalid` if the result does not decode, `queue.result_dropped` if the broker has not kept it, or as
    /// [`QueueClient::wait`].
    pub async fn wait(&self, id: u64, wait: Duration, options: QueueWaitOptions) -> Result<Job<R>, Error> {
        let record = self.client.wait(self.route(), id, wait, options).await?;
        self.job(operation::QUEUE_WAIT, record)
    }

    /// Cancels a job, and returns once that is durable. With the option `graceful`, its flow
    /// [cleans up](crate::Flow::cancellable) first.
    ///
    /// # Errors
    ///
    /// As [`QueueClient::cancel`].
    pub async fn cancel(&self, id: u64, options: QueueCancelOptions) -> Result<(), Error> {
        self.client.cancel(self.route(), id, options).await
    }

    /// Requeues a dead letter, and returns once that is durable.
    ///
    /// # Errors
    ///
    /// As [`QueueClient::retry_dead`].
    pub async fn retry_dead(&self, id: u64, options: QueueRetryDeadOptions) -> Result<(), Error> {
        self.client.retry_dead(self.route(), id, options).await
    }

    /// Removes a dead letter, and returns once that is durable.
    ///
    /// # Errors
    ///
    /// As [`QueueClient::drop_dead`].
    pub async fn drop_dead(&self, id: u64, options: QueueDropDeadOptions) -> Result<(), Error> {
        self.client.drop_dead(self.route(), id, options).await
    }

    /// Gives a value to a job's next [`wait`](crate::Flow::wait) with a name. The value is JSON, whatever the handle's
    /// codec is.
    ///
    /// # Errors
    ///
    /// `payload.invalid`, in which case nothing is sent, or as [`QueueClient::signal`].
    pub async fn signal<V: Serialize + ?Sized>(
        &self,
        id: u64,
        name: impl AsRef<str>,
        value: &V,
        options: QueueSignalOptions,
    ) -> Result<QueueSignalReceipt, Error> {
        let name = name.as_ref();
        let invalid =
            |problem| invalid_payload(step_subject(name), problem).named(operation::QUEUE_SIGNAL, self.route());
        let value = to_json(value).map_err(invalid)?;
        self.client.signal(self.route(), id, name, value, options).await
    }

    /// Gives one step of a job its value, unless it has one. The value is JSON, whatever the handle's codec is. To
    /// reach repeated waits, use [`signal`](Self::signal).
    ///
    /// # Errors
    ///
    /// `payload.invalid`, in which case nothing is sent, or as [`QueueClient::set_step`].
    pub async fn set_step<V: Serialize + ?Sized>(
        &self,
        id: u64,
        name: impl AsRef<str>,
        value: &V,
        options: QueueSetStepOptions,
    ) -> Result<QueueStepValue, Error> {
        let name = name.as_ref();
        let invalid =
            |problem| invalid_payload(step_subject(name), problem).named(operation::QUEUE_SET_STEP, self.route());
        let value = to_json(value).map_err(invalid)?;
        self.client.set_step(self.route(), id, name, value, options).await
    }

    /// Is [`QueueMessage::results`] for a step whose jobs were sent to this queue, and decodes their results.
    #[must_use]
    pub fn results(
        &self,
        parent: &QueueMessage,
        name: impl AsRef<str>,
    ) -> Items<StepJob<R>, Updates<Result<QueueStepJob, Error>>> {
        let handle = self.clone();
        Items::new(parent.results(name), move |job| job.and_then(|job| handle.step_job(job)))
    }

    fn step_job(&self, raw: QueueStepJob) -> Result<StepJob<R>, Error> {
        let result = self.result(operation::QUEUE_STEP_JOBS, &raw.route, raw.id, raw.state, &raw.result)?;
        Ok(StepJob { result, raw })
    }

    fn job(&self, operation: &'static str, raw: QueueJobRecord) -> Result<Job<R>, Error> {
        Ok(Job { result: self.result(operation, self.route(), raw.id, raw.state, &raw.result)?, raw })
    }

    /// Decodes the result of a job, if it has completed with one.
    fn result(
        &self,
        operation: &'static str,
        route: &str,
        id: u64,
        state: QueueJobState,
        bytes: &[u8],
    ) -> Result<Option<R>, Error> {
        let results = self.results.as_ref().filter(|_| state == QueueJobState::Completed && !bytes.is_empty());
        let decode =
            |results: &Payload<R>| results.decode(operation, route, format_args!("the result of job {id}"), bytes);
        results.map(decode).transpose()
    }
}
