//! Adapts handlers of values, and turns them into handlers of messages for queues and stream consumers.

use std::pin::Pin;
use std::sync::Arc;

use super::codec::Payload;
use crate::base::error::{Error, failure};
use crate::base::handler::boxed;
use crate::core::options::Failure;
use crate::generated::errors::Code;
use crate::generated::names::operation::QUEUE_PROCESS;
use crate::queue::message::QueueMessage;

type Handling = Pin<Box<dyn Future<Output = Result<(), Failure>> + Send>>;

/// A function of two arguments. Unlike `Fn`, it lets a signature return a closure with an opaque future.
pub trait Handler<T, M>: Fn(T, M) -> <Self as Handler<T, M>>::Future {
    /// What the function returns.
    type Future;
}

impl<T, M, F, H: Fn(T, M) -> F> Handler<T, M> for H {
    type Future = F;
}

/// Is [`handler`](crate::handler) for a typed handle, whose handler gets a value with its message or request.
///
/// Use it for an async closure that captures state, or for an error type such as `anyhow::Error`.
pub fn handler<T, M, R, E: Into<Box<dyn std::error::Error + Send + Sync>> + 'static>(
    handle: impl AsyncFn(T, M) -> Result<R, E>,
) -> impl Handler<T, M, Future = impl Future<Output = Result<R, Box<dyn std::error::Error + Send + Sync>>>> {
    let handle = Arc::new(handle);
    move |value, message| {
        let handle = Arc::clone(&handle);
        async move { handle(value, message).await.map_err(boxed) }
    }
}

/// Returns a handler that decodes each job, and with a codec for results sets what `handler` returns as its result.
pub(super) fn decoding<T: Send + 'static, R: Send + 'static, F>(
    jobs: Payload<T>,
    results: Option<Payload<R>>,
    reject_undecodable: bool,
    handler: impl Fn(T, QueueMessage) -> F + Send + Sync + 'static,
) -> impl Fn(QueueMessage) -> Handling + Send + Sync + 'static
where
    F: Future<Output = Result<R, Failure>> + Send + 'static,
{
    let shared = Arc::new((jobs.body_encoder(), jobs, results, handler));
    move |mut message| {
        let shared = Arc::clone(&shared);
        Box::pin(async move {
            let (encode_body, jobs, results, handler) = &*shared;
            let job = match jobs.decode(QUEUE_PROCESS, &message.route, "the job", &message.body) {
                Ok(job) => job,
                Err(error) => return fail(&message, error, reject_undecodable).await,
            };
            let body = std::mem::take(&mut message.body); // so that it is not copied
            let mut given = message.clone();
            given.body = body;
            given.encode_body = Some(Arc::clone(encode_body));
            let result = handler(job, given).await?;
            let stored = results.as_ref().map_or(Ok(()), |results| set_result(&message, results, &result));
            match stored {
                Ok(()) => Ok(()),
                Err(error) => fail(&message, error, true).await,
            }
        })
    }
}

fn set_result<R: 'static>(message: &QueueMessage, results: &Payload<R>, result: &R) -> Result<(), Error> {
    match message.set_result(results.encode(QUEUE_PROCESS, "the result", result)?) {
        Err(error) if error.code() == Code::HandleStale => Ok(()), // the handler has settled the message
        Err(error) if error.code() == Code::ConfigInvalid => {
            Err(failure(Code::PayloadInvalid, error.text()).named(QUEUE_PROCESS, &message.route))
        }
        outcome => outcome,
    }
}

/// Makes a job a dead letter, since a retry would fail in the same way, or else leaves it to a newer worker. It returns
/// the error for the consumer to log.
async fn fail(message: &QueueMessage, error: Error, reject: bool) -> Result<(), Failure> {
    // If this fails, the message already has an outcome or is redelivered.
    let _ = message.fail_payload(&error, reject).await;
    Err(error.into())
}
