//! Long polls that change nothing, which last until their deadline through any outage.

use std::sync::Arc;
use std::time::Duration;

use super::engine::Engine;
use super::session::Session;
use super::session_requests::Follow;
use crate::base::error::{Error, invalid};
use crate::base::operation::Operation;
use crate::generated::defaults::{RETRY_ATTEMPTS, RETRY_BACKOFF};
use crate::generated::errors::{Code, Retry};

/// Carries out a long poll through any number of lost sessions until its wait is over. Other transient errors are
/// retried as for any read. The broker must have the capabilities `needs` besides those of the request.
pub(super) async fn outlast<R: Operation>(engine: &Arc<Engine>, request: &R, needs: u64) -> Result<R::Reply, Error> {
    R::check(request.subject()).map_err(invalid)?;
    let bytes = request.encode().map_err(invalid)?.len();
    let began = engine.clock().now();
    let waited = || engine.clock().now().saturating_sub(began);
    let left = || request.wait().saturating_sub(waited());
    let (mut failures, mut delayed) = (0, engine.session().is_none());
    loop {
        let result = match engine.ready(bytes, left()).await {
            Ok(session) => {
                session.require(request.needs() | needs)?;
                let rest = if delayed { rest_of(request, waited()) } else { None };
                poll(&session, rest.as_deref().unwrap_or(request)).await
            }
            Err(error) => Err(error),
        };
        delayed = true;
        let Err(error) = result else { return result };
        if error.is_unsent() {
            continue;
        }
        if matches!(error.code(), Code::ConnLost | Code::ConnGoaway) && !left().is_zero() {
            failures = 0;
            continue; // the next session follows the backoff of reconnecting
        }
        failures += 1;
        if !matches!(error.retry(), Retry::Backoff | Retry::Reconnect) || failures >= RETRY_ATTEMPTS {
            return Err(error);
        }
        engine.pause(engine.delay(RETRY_BACKOFF, failures - 1)).await?;
    }
}

/// Returns the request for the rest of the wait. It includes the time already waited if it has a field for that.
fn rest_of<R: Operation>(request: &R, waited: Duration) -> Option<Box<R>> {
    let rest = request.with_wait(request.wait().saturating_sub(waited))?;
    Some(rest.known_longer(waited).unwrap_or(rest))
}

async fn poll<R: Operation>(session: &Arc<Session>, request: &R) -> Result<R::Reply, Error> {
    let follow = if request.wait().is_zero() { Follow::Plain } else { Follow::LongPoll };
    session.submit(request, follow).await?.reply::<R>(request.wait()).await
}
