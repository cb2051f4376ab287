//! Releases the leases of a client that closes.

use super::service::held;
use crate::base::error::Error;
use crate::core::session::Session;

/// Releases what a session holds. It waits at most for half of the close timeout, and no longer than the leases
/// would last.
pub(crate) async fn release_all(session: &Session, closed: &Error) {
    let (engine, leases) = (&session.engine, held(session));
    let now = engine.clock().now();
    let left = leases.iter().map(|lease| lease.deadline().saturating_sub(now)).max().unwrap_or_default();
    for lease in &leases {
        lease.release(Some(closed.clone()));
    }
    let freed = async {
        for lease in &leases {
            let _ = lease.freed().await; // failures are events
        }
    };
    let patience = left.min(engine.options.close_timeout / 2);
    engine
        .clock()
        .at_most(patience, async {
            tokio::select! {
                () = freed => {}
                _ = session.ended.wait() => {}
            }
        })
        .await;
}
