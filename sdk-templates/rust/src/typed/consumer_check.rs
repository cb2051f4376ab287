//! Reports a stream consumer that a worker waits for and that does not exist (PL-09).

use crate::base::error::Error;
use crate::base::logging::{CONSUMER_MISSING, Log};
use crate::generated::defaults::STREAM_CONSUMER_CHECK_INTERVAL;
use crate::generated::errors::Code;
use crate::generated::methods::StreamConsumerInfoOptions;
use crate::stream::client::StreamClient;

/// Asks for a queue's consumer until it exists or the error is permanent. It never returns, so the worker continues.
pub(super) async fn report_while_missing(streams: StreamClient, queue: String) -> Error {
    let engine = streams.0.engine();
    let log = Log::new(engine.clock(), &engine.owner);
    loop {
        match streams.consumer_info(&queue, StreamConsumerInfoOptions::default()).await {
            Err(error) if error.code() == Code::StreamConsumerNotFound => log.limited(CONSUMER_MISSING.of(&queue)),
            Err(error) if error.is_transient() => {}
            _ => return std::future::pending().await,
        }
        engine.clock().sleep(STREAM_CONSUMER_CHECK_INTERVAL).await;
    }
}
