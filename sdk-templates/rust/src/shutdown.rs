//! The ways in which a client leaves a session or ends. The order of the steps in each function is the contract.

use std::sync::Arc;
use std::time::Duration;

use crate::base::clock::Finally;
use crate::base::error::{Error, closed, locked_out};
use crate::core::engine::Engine;
use crate::core::scopes::{Scopes, Shutdown};
use crate::core::session::Session;
use crate::generated::names::ConnState;
use crate::kv::holding::Holds;
use crate::lease::release::{await_releases, release_all};
use crate::lease::service::Leases;
use crate::queue::closing::announce_close;
use crate::queue::outbox::Outboxes;
use crate::queue::service::{Consumers, settled};
use crate::rpc::calls::finish_serving;
use crate::rpc::service::Workers;
use crate::transfer::link::Transfers;

/// Starts the task that keeps a client connected, and then closes it.
pub(crate) fn supervise(engine: &Arc<Engine>, first: Arc<Session>) {
    let (running, ending) = (Arc::clone(engine), Arc::clone(engine));
    let task = async move {
        tokio::select! {
            biased;
            () = running.closing.wait() => {}
            rejection = running.keep(first, leave) => {
                running.closed.set(locked_out(rejection));
                running.closing.set(());
            }
        }
        close(&running).await;
    };
    engine.spawn(task, move || ending.finish(refuse(&ending))); // also when the task ends with its runtime
}

/// Finishes what is running in a session that the broker will close after the grace period (W-67, L-109). Queue
/// handlers are not waited for: their reservations are stored, and resume in the next session.
async fn leave(session: Arc<Session>, reason: Error, grace: Duration) {
    let (engine, scopes) = (&session.engine, session.engine.state::<Scopes>());
    let end = engine.clock().now().saturating_add(grace);
    let grace_left = || end.saturating_sub(engine.clock().now());
    engine.clock().at_most(grace, finish_serving(&session)).await; // first: handlers may hold leases
    scopes.cancel_session(&session, reason);
    scopes.wait_after_goaway(&session, grace_left()).await; // the work's last writes need the session
    engine.retire_session();
    let finish = async {
        await_releases(&session).await;
        session.quiet().await;
        settled(&session).await;
        session.shut_window().await;
    };
    engine.clock().at_most(grace_left(), finish).await;
    scopes.log_unfinished(&session);
}

/// Finishes what is running in a client, and closes it. If this is dropped, the client closes at once.
pub(crate) async fn drain(engine: &Engine) {
    let _close = Finally(|| _ = engine.closing.set(()));
    let (consumers, scopes) = (engine.state::<Consumers>(), engine.state::<Scopes>());
    let _caller = scopes.await_shutdown();
    consumers.draining.set(()); // consumers and workers first, because handlers may need the client
    let workers = engine.state::<Workers>().running();
    for worker in &workers {
        worker.stop();
    }
    if let Some(session) = engine.latest() {
        finish_serving(&session).await;
    }
    for worker in workers {
        worker.done.wait().await;
    }
    consumers.running.closed().await;
    // After the handlers, which may hold leases; before the outboxes that the work may fill.
    scopes.cancel(Shutdown::Drain, &engine.close_reason());
    scopes.wait_in_drain(engine).await;
    engine.state::<Outboxes>().empty().await;
    refuse(engine);
    engine.set_status(ConnState::Draining, None);
    if let Some(session) = engine.latest() {
        tokio::select! {
            () = session.quiet() => {}
            _ = session.ended.wait() => {}
        }
    }
    engine.state::<Transfers>().finished().await;
    request_close(engine).await;
}

/// Has the client's task close the client, and waits for that.
pub(crate) async fn request_close(engine: &Engine) {
    let _caller = engine.state::<Scopes>().await_shutdown();
    refuse(engine);
    engine.closing.set(());
    engine.gone.wait().await;
}

/// Releases what a client holds and ends its session, within the close timeout.
async fn close(engine: &Engine) {
    let (clock, timeout) = (engine.clock(), engine.options.close_timeout);
    let ends = clock.now().saturating_add(timeout);
    let closed = refuse(engine);
    engine.state::<Scopes>().cancel(Shutdown::Close, &closed);
    let latest = engine.latest();
    if let Some(session) = &latest {
        let confirmed = clock.at_most(timeout / 2, session.shut_window());
        let settled = clock.at_most(timeout / 2, consumers_settled(session));
        let flushed = clock.at_most(timeout / 2, outboxes_flushed(engine));
        let released = clock.at_most(timeout / 2, keys_released(session));
        tokio::join!(release_all(session, &closed), released, confirmed, settled, flushed);
        clock.at_most(timeout / 4, announce_close(session)).await;
    }
    engine.ended.set(closed.clone());
    if let Some(session) = &latest {
        session.leave(&closed).await;
    }
    let left = ends.saturating_sub(clock.now());
    clock.at_most(left.min(timeout / 4), engine.tasks.closed()).await; // a handler may block
}

/// Lets nothing new begin, and returns the reason.
fn refuse(engine: &Engine) -> Error {
    engine.closed.set(closed());
    let closed = engine.closed.get().expect("it has happened");
    engine.state::<Leases>().end_observers(&closed);
    for worker in engine.state::<Workers>().running() {
        worker.close();
    }
    closed
}

/// Waits until a closing client has released its held keys, or the session has ended.
async fn keys_released(session: &Session) {
    tokio::select! {
        () = session.engine.state::<Holds>().running.closed() => {}
        _ = session.ended.wait() => {}
    }
}

/// Waits until the consumers of a closing client have released their messages, or the session has ended.
async fn consumers_settled(session: &Session) {
    tokio::select! {
        () = session.engine.state::<Consumers>().running.closed() => settled(session).await,
        _ = session.ended.wait() => {}
    }
}

/// Waits until the outboxes of a closing client are empty, or it has no session.
async fn outboxes_flushed(engine: &Engine) {
    let Some(session) = engine.session() else { return };
    tokio::select! {
        () = engine.state::<Outboxes>().empty() => {}
        _ = session.ended.wait() => {}
    }
}
