use std::any::TypeId;
use std::ops::Deref;
use std::time::Duration;

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::codec::{Codec, Payload};
use super::handler::decoding;
use super::json::Json;
use crate::base::error::Error;
use crate::client::Client;
use crate::generated::defaults::RESULT_KEEP;
use crate::generated::methods::{
    QueueEntry, QueueGetOptions, QueueJobRecord, QueueJobState, QueueReceipt, QueueSubmission, QueueSubmitOptions,
    QueueWaitOptions, SendManyOptions, SendOptions,
};
use crate::generated::names::operation;
use crate::queue::client::QueueClient;
use crate::queue::consumer::{ConsumeOptions, QueueConsumer};
use crate::queue::message::QueueMessage;

/// A queue whose jobs have the type `T`, and their results the type `R`. With the default, `()`, they have no result.
///
/// With a result type, a job that is sent without `keep_finished` is kept for a day (`result_keep`) after it finishes.
pub struct Queue<T, R = ()> {
    client: QueueClient,
    payload: Payload<T>,
    results: Option<Payload<R>>,
}

handle!(Queue<T, R> { client, results });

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
        Self { client: client.queue().clone(), payload: Payload::new(route.as_ref(), jobs), results }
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
    /// [`QueueClient::send_many`]. With a result type it has the default `keep_finished`.
    ///
    /// # Errors
    ///
    /// `payload.invalid`.
    pub fn entry(&self, job: &T) -> Result<QueueEntry, Error> {
        self.encode(job).map(|body| self.entry_of(body))
    }

    fn entry_of(&self, body: Vec<u8>) -> QueueEntry {
        QueueEntry { keep_finished: self.keep(), ..QueueEntry::new(body) }
    }

    fn keep(&self) -> Option<Duration> {
        self.results.as_ref().map(|_| RESULT_KEEP)
    }

    /// Sends a job and returns its ID.
    ///
    /// # Errors
    ///
    /// `payload.invalid`, in which case nothing is sent, or as [`QueueClient::send`].
    pub async fn send(&self, job: &T, mut options: SendOptions) -> Result<u64, Error> {
        options.keep_finished = options.keep_finished.or(self.keep());
        self.client.send(self.route(), self.encode(job)?, options).await
    }

    /// As [`send`](Self::send), and also reports whether the job is a duplicate.
    ///
    /// # Errors
    ///
    /// `payload.invalid`, in which case nothing is sent, or as [`QueueClient::submit`].
    pub async fn submit(&self, job: &T, mut options: QueueSubmitOptions) -> Result<QueueSubmission, Error> {
        options.keep_finished = options.keep_finished.or(self.keep());
        let body = self.payload.encode(operation::QUEUE_SUBMIT, "the job", job)?;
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
    /// A job that does not decode becomes a dead letter without reaching the handler, and is logged. So does one whose
    /// result does not encode or is too large, because a retry would repeat its effects.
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
        self.client.consume(self.route(), decoding(self.payload.clone(), self.results.clone(), handler), options).await
    }

    /// Returns the state, progress and result of a job.
    ///
    /// # Errors
    ///
    /// `payload.invalid` if the result does not decode, or as [`QueueClient::get`].
    pub async fn get(&self, id: u64, options: QueueGetOptions) -> Result<Job<R>, Error> {
        let record = self.client.get(self.route(), id, options).await?;
        self.job(operation::QUEUE_GET, record)
    }

    /// Waits until a job has finished or the time is over, and returns it in the state that it then has.
    ///
    /// # Errors
    ///
    /// `payload.invalid` if the result does not decode, or as [`QueueClient::wait`].
    pub async fn wait(&self, id: u64, wait: Duration, options: QueueWaitOptions) -> Result<Job<R>, Error> {
        let record = self.client.wait(self.route(), id, wait, options).await?;
        self.job(operation::QUEUE_WAIT, record)
    }

    fn job(&self, operation: &'static str, raw: QueueJobRecord) -> Result<Job<R>, Error> {
        let results = self.results.as_ref().filter(|_| raw.state == QueueJobState::Completed && !raw.result.is_empty());
        let decode = |results: &Payload<R>| {
            results.decode(operation, self.route(), format_args!("the result of job {}", raw.id), &raw.result)
        };
        Ok(Job { result: results.map(decode).transpose()?, raw })
    }
}
