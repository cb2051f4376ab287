//! Sends the requests that wait in the broker for a keyspace or a stream (K-31).

use std::sync::Arc;
use std::time::Duration;

use crate::base::error::{Error, invalid};
use crate::base::operation::Operation;
use crate::core::engine::{Engine, Open};
use crate::core::method::whole_millis;
use crate::core::session::Session;
use crate::core::session_requests::Follow;
use crate::generated::bounds::WRITER_WAIT_MS_MAX;
use crate::generated::defaults::CONTENTION_BACKOFF;
use crate::generated::errors::{Code, Outcome};

/// Whether a request is sent again after an error that proves that it had no effect.
fn is_resent(error: &Error) -> bool {
    let busy = matches!(error.code(), Code::KvBusy | Code::StreamBusy | Code::CommitBusy);
    let lost = matches!(error.code(), Code::ConnLost | Code::ConnGoaway);
    (busy || lost) && error.outcome() == Some(Outcome::Rejected)
}

/// How long a request waits for another writer, in milliseconds.
pub(crate) fn writer_wait(engine: &Engine) -> u32 {
    u32::try_from(whole_millis(engine.options.request_timeout).min(WRITER_WAIT_MS_MAX)).unwrap_or(u32::MAX)
}

/// Makes an attempt in the current session. It is repeated with a backoff until the request timeout while the
/// broker is busy, or the session ends with the outcome `rejected`.
pub(crate) async fn until_accepted<T, F: Future<Output = Result<T, Error>>>(
    engine: &Arc<Engine>,
    route: &str,
    attempt: impl Fn(Arc<Session>) -> F,
) -> Result<T, Error> {
    let until = engine.clock().now().saturating_add(engine.options.request_timeout);
    let mut failures = 0_u32;
    loop {
        let session = engine.ready(route.len(), Duration::ZERO).await?;
        match attempt(session).await {
            Err(error) if error.is_unsent() => continue,
            Err(error) if is_resent(&error) && engine.clock().now() < until => {}
            result => return result,
        }
        engine.pause(engine.delay(CONTENTION_BACKOFF, failures)).await?;
        failures = failures.saturating_add(1);
    }
}

/// Sends a write once, and leaves it to the caller to name the operation in an error.
pub(crate) async fn write_once<R: Operation>(session: &Arc<Session>, request: &R) -> Result<R::Reply, Error> {
    session.require(request.needs())?;
    session.submit(request, Follow::Plain).await?.reply::<R>(Duration::ZERO).await
}

/// Sends the request of a generated method that writes a key. It is resent only if it has had no effect.
pub(crate) async fn ask_to_write<R: Operation>(
    client: &Open,
    name: &'static str,
    request: &R,
    needs: u64,
) -> Result<R::Reply, Error> {
    let (engine, route) = (client.engine(), request.subject());
    let attempt = |session: Arc<Session>| async move {
        session.require(request.needs() | needs)?;
        let follow = if request.wait().is_zero() { Follow::Plain } else { Follow::LongPoll };
        session.submit(request, follow).await?.reply::<R>(request.wait()).await
    };
    let run = async {
        R::check(route).map_err(invalid)?;
        request.encode().map_err(invalid)?;
        until_accepted(engine, route, attempt).await
    };
    engine.operation(name, route, Box::pin(run)).await // keeps futures of callers small
}
