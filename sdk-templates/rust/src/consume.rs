//! Consumes streams through a queue (S-95). It joins two domains, so it lies above both.

use std::sync::Arc;
use std::time::Duration;

use crate::base::error::{Error, failure};
use crate::base::logging::{Log, REQUEST_FAILED};
use crate::core::method::{checked, encode_route};
use crate::generated::bounds::STREAM_CONSUMER_WAIT_SECS_MAX;
use crate::generated::defaults::{GAP_BACKOFF, RETRY_BACKOFF};
use crate::generated::errors::Code;
use crate::generated::methods::{StreamCreateConsumerOptions, StreamWatchConsumerOptions};
use crate::generated::names::operation;
use crate::generated::options::{RetryOptions, StreamConsumeOptions};
use crate::generated::routes;
use crate::queue::client::QueueClient;
use crate::queue::consumer::{Handler, QueueConsumer, QueueHandler, erased, start_consumer};
use crate::queue::message::QueueMessage;
use crate::stream::client::StreamClient;

impl StreamClient {
    /// Hands the records of the streams that match a selector to a handler, as jobs of a queue. It creates the queue's
    /// consumer unless that exists, so replicas that make the same call share the records, and continue where they
    /// stopped. Closing the result leaves the consumer and its position in the broker.
    ///
    /// A job has its record's body, attachment and headers. The broker adds `fitz-stream` (the route), `fitz-offset`,
    /// `fitz-time` and, if the record has them, `fitz-type` and `fitz-metadata` (base64). Metadata above 2 KiB is
    /// replaced by `fitz-metadata-size`.
    ///
    /// If the broker's data is replaced, as by a restore, the consumer is created again. If it is deleted, the result
    /// stops with `stream.consumer_not_found`.
    ///
    /// In a rolling deploy, a replica may declare more types than the consumer has, which adds them. A job of a type
    /// that this replica does not declare never reaches its handler: it is retried, so that another can take it.
    ///
    /// For other options, call [`create_consumer`](Self::create_consumer) and [`QueueClient::consume`].
    ///
    /// # Errors
    ///
    /// `config.invalid` for a bad selector, queue or option, in which case nothing is created.
    /// `stream.consumer_conflict` if the consumer's selector, filter or order differs in any other way, or the error
    /// of a request.
    pub async fn consume<F>(
        &self,
        selector: impl AsRef<str>,
        queue: impl AsRef<str>,
        handler: impl QueueHandler<F>,
        options: StreamConsumeOptions,
    ) -> Result<QueueConsumer, Error>
    where
        F: Future<Output = Result<(), Box<dyn std::error::Error + Send + Sync>>> + Send + 'static,
    {
        let (selector, queue) = (selector.as_ref(), queue.as_ref());
        checked(operation::STREAM_CREATE_CONSUMER, selector, || {
            encode_route(&routes::QUEUE, queue.to_owned())?;
            options.check()
        })?;
        let declared = ensure_consumer(self, queue, selector, options.to_stream_create_consumer_options()).await?;
        let handler = only_declared(declared.types.clone(), erased(handler));
        let watch = Box::pin(watch(self.clone(), queue.to_owned(), selector.to_owned(), declared));
        let queues = QueueClient(Arc::clone(&self.0));
        start_consumer(&queues, queue, handler, options.to_consume_options().attachments(true), Some(watch)).await
    }
}

/// Returns a handler that leaves jobs of other types to a replica that declares them (S-101).
fn only_declared(types: Vec<String>, handler: Arc<Handler>) -> Arc<Handler> {
    if types.is_empty() {
        return handler;
    }
    Arc::new(move |message: QueueMessage| {
        let Some(kind) = message.headers.get("fitz-type").filter(|kind| !types.contains(kind)) else {
            return handler(message);
        };
        let reason = format!("this worker does not declare the type \"{kind}\"");
        Box::pin(async move {
            // If this fails, the job is redelivered anyway. The consumer logs the returned error.
            let _ = message.retry(&reason, RetryOptions::default().undecodable(true)).await;
            Err(failure(Code::PayloadInvalid, reason).named(operation::QUEUE_PROCESS, &message.route).into())
        })
    })
}

/// Creates the consumer, and returns the options of its watch, with the first receipt. It starts over after
/// transient errors, and if the consumer is gone between the two requests, until the request timeout.
async fn ensure_consumer(
    streams: &StreamClient,
    queue: &str,
    selector: &str,
    create: StreamCreateConsumerOptions,
) -> Result<StreamWatchConsumerOptions, Error> {
    let StreamCreateConsumerOptions { order, types, except_types, type_prefix, window, start, since } = create.clone();
    let receipt = Vec::new();
    let watch = StreamWatchConsumerOptions { order, types, except_types, type_prefix, window, start, since, receipt };
    let engine = streams.0.engine();
    let until = engine.clock().now().saturating_add(engine.options.request_timeout);
    let mut failures = 0_u32;
    loop {
        // Creating a consumer again changes nothing, so the request is resent whatever its outcome.
        let error = match streams.create_consumer(queue, selector, create.clone()).await {
            Ok(()) => match streams.watch_consumer(queue, selector, Duration::ZERO, watch.clone()).await {
                Ok(receipt) => return Ok(StreamWatchConsumerOptions { receipt, ..watch }),
                Err(error) => error,
            },
            Err(error) => error,
        };
        let again = error.is_transient() || error.code() == Code::StreamConsumerNotFound;
        if !again || engine.clock().now() >= until {
            return Err(error);
        }
        let paused = engine.pause(engine.delay(RETRY_BACKOFF, failures)).await;
        paused.map_err(|error| error.named(operation::STREAM_CREATE_CONSUMER, selector))?;
        failures = failures.saturating_add(1);
    }
}

/// Keeps one `watch_consumer` in flight, and returns the error once the consumer is gone for good (S-97).
async fn watch(
    streams: StreamClient,
    queue: String,
    selector: String,
    mut options: StreamWatchConsumerOptions,
) -> Error {
    let (engine, wait) = (streams.0.engine(), Duration::from_secs(STREAM_CONSUMER_WAIT_SECS_MAX));
    let log = Log::new(engine.clock(), &engine.owner);
    let mut failures = 0_u32;
    loop {
        let error = match streams.watch_consumer(&queue, &selector, wait, options.clone()).await {
            Ok(receipt) => {
                options.receipt = receipt;
                failures = 0;
                continue;
            }
            Err(error) => error,
        };
        match error.code() {
            Code::StreamConsumerNotFound | Code::StreamConsumerConflict | Code::StreamInvalidSetting => return error,
            _ if error.from_broker() => log.limited(REQUEST_FAILED.of(&queue).error(&error)),
            _ => {}
        }
        engine.clock().sleep(engine.delay(GAP_BACKOFF, failures)).await;
        failures = failures.saturating_add(1);
    }
}
