//! Releases the leases of a client that closes or leaves its session.

use std::time::Duration;

use super::service::held;
use crate::base::error::Error;
use crate::core::scopes::Scopes;
use crate::core::session::Session;

/// Waits until the broker has answered the release of each lease whose cancelled work has ended (L-109).
pub(crate) async fn await_releases(session: &Session) {
    for lease in held(session) {
        let is_released = lease.tenure.end.get().is_some_and(|end| end.release == Some(Duration::ZERO));
        if is_released && lease.tenure.is_cancelled() {
            let _ = lease.freed().await; // a failure is an event
        }
    }
}

/// Releases what a session holds: a lease without work at once, and any other when its cancelled work is gone or
/// overdue (L-108). It takes at most half of the close timeout, and no longer than the leases would last.
pub(crate) async fn release_all(session: &Session, closed: &Error) {
    let (engine, scopes) = (&session.engine, session.engine.state::<Scopes>());
    let began = engine.clock().now();
    for lease in held(session).iter().filter(|lease| !scopes.has(&lease.tenure)) {
        lease.tenure.cancel(closed.clone());
        lease.tenure.release();
    }
    scopes.wait_in_close(engine).await;
    let leases = held(session);
    for lease in &leases {
        lease.tenure.cancel(closed.clone());
        lease.tenure.release();
    }
    let freed = async {
        for lease in &leases {
            let _ = lease.freed().await; // failures are events
        }
    };
    let last = leases.iter().map(|lease| lease.deadline()).max().unwrap_or_default();
    // After a late timer, the releases still get their share of the time.
    let now = engine.clock().now();
    let waited = now.saturating_sub(began).min(engine.options.handler_grace());
    let ends = now.saturating_add((engine.options.close_timeout / 2).saturating_sub(waited));
    tokio::select! {
        biased;
        () = freed => {}
        _ = session.ended.wait() => {}
        () = engine.clock().sleep_until(last.min(ends)) => {}
    }
}
