//! Sends the requests that wait in the broker for a keyspace or a stream (K-31).

use std::sync::Arc;
use std::time::Duration;

use crate::base::error::Error;
use crate::base::operation::Operation;
use crate::client::Core;
use crate::core::method::whole_millis;
use crate::core::session::{Follow, Session};
use crate::generated::bounds::WRITER_WAIT_MS_MAX;
use crate::generated::defaults::CONTENTION_BACKOFF;
use crate::generated::errors::{Code, Outcome};

/// Whether a request is sent again after an error that proves that it had no effect.
fn is_resent(error: &Error) -> bool {
    let busy = matches!(error.code(), Code::KvBusy | Code::StreamBusy | Code::CommitBusy);
    let lost = matches!(error.code(), Code::ConnLost | Code::ConnGoaway);
    (busy || lost) && error.outcome() == Some(Outcome::Rejected)
}

impl Core {
    /// How long a request waits for another writer, in milliseconds.
    pub fn writer_wait(&self) -> u32 {
        u32::try_from(whole_millis(self.options.request_timeout).min(WRITER_WAIT_MS_MAX)).unwrap_or(u32::MAX)
    }

    /// Makes an attempt in the current session. It is repeated with a backoff until the request timeout while the
    /// broker is busy, or the session ends with the outcome `rejected`.
    pub async fn until_accepted<T, F: Future<Output = Result<T, Error>>>(
        self: &Arc<Self>,
        route: &str,
        attempt: impl Fn(Arc<Session>) -> F,
    ) -> Result<T, Error> {
        let until = self.clock().now().saturating_add(self.options.request_timeout);
        let mut failures = 0_u32;
        loop {
            let session = self.ready(route.len(), Duration::ZERO).await?;
            match attempt(session).await {
                Err(error) if error.is_unsent() => continue,
                Err(error) if is_resent(&error) && self.clock().now() < until => {}
                result => return result,
            }
            self.pause(self.delay(CONTENTION_BACKOFF, failures)).await?;
            failures = failures.saturating_add(1);
        }
    }
}

impl Session {
    /// Sends a write once, and leaves it to the caller to name the operation in an error.
    pub async fn write_once<R: Operation>(self: &Arc<Self>, request: &R) -> Result<R::Reply, Error> {
        self.require(request.needs())?;
        self.submit(request, Follow::Plain).await?.reply::<R>(Duration::ZERO).await
    }
}
