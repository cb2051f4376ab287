use std::future::pending;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use tokio::sync::{mpsc, oneshot};

use super::acquire::{Key, Terms, Turn, lost_by, release, renew};
use super::service::{drop_lease, hold};
use crate::base::error::{Error, failure, lease_lost};
use crate::base::telemetry::event;
use crate::core::engine::Open;
use crate::core::options::check_ttl;
use crate::core::scopes::Scopes;
use crate::core::session::Session;
use crate::core::tenure::{Loss, Tenure};
use crate::generated::errors::Code;
use crate::generated::names::{LeaseLostReason, LeaseState, event as name, operation};

/// A lease without its handle. A task keeps it, so that nothing of it waits for the program.
pub(crate) struct Held {
    session: Arc<Session>,
    key: Key,
    auto_renew: bool,
    token: AtomicU64,
    pub(super) tenure: Arc<Tenure>,
}

/// A RENEW that the program asks for.
struct Extension {
    ttl: Duration,
    done: oneshot::Sender<Result<(), Error>>,
}

impl Held {
    /// Begins to keep a lease that a request of that instant was granted. The turn ends behind it.
    pub fn keep(session: &Arc<Session>, terms: &Terms, turn: Turn, token: u64, sent: Duration) -> (Arc<Self>, Extend) {
        let route = terms.key.route.clone();
        let describe = move |loss| match loss {
            Loss::Expired => lease_lost(&route, LeaseLostReason::Expired, None),
            Loss::Closed(closed) => lease_lost(&route, LeaseLostReason::ClientClosed, Some(closed)),
        };
        let tenure =
            Tenure::new(&session.engine, Some(Arc::clone(session)), &terms.key.route, sent, terms.ttl, describe);
        let held = Arc::new(Self {
            session: Arc::clone(session),
            key: terms.key.clone(),
            auto_renew: terms.auto_renew,
            token: token.into(),
            tenure: Arc::new(tenure),
        });
        if !hold(session, &held) {
            let reason = session.ended.get();
            held.lose(LeaseLostReason::Disconnected, reason);
        }
        let (extend, extensions) = mpsc::channel(1);
        let ending = Arc::clone(&held); // without a runtime there is no session, and nothing to free
        session.engine.spawn(Arc::clone(&held).run(extensions, turn), move || _ = ending.tenure.freed.set(Ok(())));
        (held, Extend(extend))
    }

    fn token(&self) -> u64 {
        self.token.load(Ordering::Relaxed)
    }

    /// Renews the lease until it ends, and then gives it back.
    async fn run(self: Arc<Self>, mut extensions: mpsc::Receiver<Extension>, turn: Turn) {
        let end = tokio::select! {
            biased;
            end = self.tenure.ended() => end,
            () = self.renew_on(&mut extensions) => self.tenure.end.wait().await,
        };
        drop(extensions); // who waits for one sees that the lease has ended
        self.session.engine.state::<Scopes>().tenure_ended(&self.tenure);
        if end.lost.is_some() {
            // Here it delays no other loss (L-96).
            event(name::LEASE_LOST, &self.key.route, 0, end.lost.as_ref().map(|lost| lost as _));
            self.session.engine.event_counter().add(name::LEASE_LOST, 0);
        }
        let engine = &self.session.engine;
        let result = match end.release {
            None => Ok(()),
            Some(delay) => {
                tokio::select! {
                    () = engine.clock().sleep(delay) => {}
                    _ = engine.ended.wait() => {}
                }
                let token = self.token();
                release(&self.session, &self.key, token).await
            }
        };
        drop_lease(&self.session, &self);
        drop(turn); // behind the release, so that the broker hears of both in that order
        self.tenure.freed.set(result);
    }

    /// Sends one RENEW after the other until the lease has ended: the deadline of the broker is that of the last one.
    async fn renew_on(&self, extensions: &mut mpsc::Receiver<Extension>) {
        while !self.tenure.end.happened() {
            let renewal = self.tenure.times().renewal;
            let due = async {
                if self.auto_renew { self.session.engine.clock().sleep_until(renewal).await } else { pending().await }
            };
            tokio::select! {
                Some(Extension { ttl, done }) = extensions.recv() => {
                    if !done.is_closed() {
                        let _ = done.send(self.renew(ttl).await);
                    }
                }
                () = due => {
                    let ttl = self.tenure.times().ttl;
                    let _ = self.renew(ttl).await; // it is tried again
                }
            }
        }
    }

    /// Sends RENEW and acts on its result (L-97).
    async fn renew(&self, ttl: Duration) -> Result<(), Error> {
        let route = &self.key.route;
        let lost = |error: &Error| lost_by(error).map(|reason| lease_lost(route, reason, Some(error.clone())));
        let result = self.tenure.renew(ttl, renew(&self.session, &self.key, self.token(), ttl), lost).await;
        match &result {
            _ if self.is_over() => {}
            Ok(token) => {
                self.token.store(*token, Ordering::Relaxed);
                event(name::LEASE_RENEWED, route, 0, None);
                self.session.engine.event_counter().add(name::LEASE_RENEWED, 0);
            }
            Err(error) => event(name::LEASE_RENEW_FAILED, route, 0, Some(error)),
        }
        result.map(drop)
    }

    /// Ends a lease that has ended with its session.
    pub fn lose(&self, reason: LeaseLostReason, cause: Option<Error>) {
        self.tenure.lose(lease_lost(&self.key.route, reason, cause));
    }

    /// Waits until the broker has answered the release, or will not.
    pub(super) fn freed(&self) -> impl Future<Output = Result<(), Error>> + use<> {
        self.tenure.freed.wait()
    }

    pub fn is_over(&self) -> bool {
        self.tenure.end.happened()
    }

    pub fn deadline(&self) -> Duration {
        self.tenure.times().deadline
    }
}

/// What a handle asks the task of its lease with.
pub(crate) struct Extend(mpsc::Sender<Extension>);

/// A lease that is held. Only an acquire returns one, and it renews itself until it is released or lost. Its methods
/// read the clock, so they report an expiry even after the process has stalled. A clone is the same lease; dropping the
/// last one releases it.
#[derive(Clone)]
pub struct Lease(Arc<Owner>);

/// What all clones of a lease share.
struct Owner {
    held: Arc<Held>,
    extend: Extend,
    _client: Arc<Open>, // it lives as long as its leases
}

impl Drop for Owner {
    fn drop(&mut self) {
        self.held.tenure.release();
    }
}

impl Lease {
    pub(crate) fn new((held, extend): (Arc<Held>, Extend), client: Arc<Open>) -> Self {
        Self(Arc::new(Owner { held, extend, _client: client }))
    }

    pub(super) fn tenure(&self) -> &Arc<Tenure> {
        &self.0.held.tenure
    }

    /// What is held.
    #[must_use]
    pub fn route(&self) -> &str {
        &self.0.held.key.route
    }

    /// The logical owner.
    #[must_use]
    pub fn owner_id(&self) -> &str {
        &self.0.held.key.owner
    }

    /// A number that grows each time the route's lease is acquired, also across broker restarts. A resource that
    /// rejects smaller ones than it has seen is safe from holders that do not know yet that they lost the lease.
    #[must_use]
    pub fn fencing_token(&self) -> u64 {
        self.0.held.token()
    }

    /// Identity of the broker process that granted the lease.
    #[must_use]
    pub fn broker_lifetime(&self) -> &str {
        &self.0.held.session.lifetime
    }

    /// Whether the lease is held, was released or is lost.
    #[must_use]
    pub fn state(&self) -> LeaseState {
        self.0.held.tenure.state()
    }

    /// Time until the lease is lost unless it is renewed.
    #[must_use]
    pub fn remaining(&self) -> Duration {
        self.0.held.tenure.remaining()
    }

    /// How the lease was lost, None when it was not.
    #[must_use]
    pub fn lost(&self) -> Option<Error> {
        self.0.held.tenure.lost()
    }

    /// Waits until the lease has ended, and returns how it was lost, None when it was released. A loss comes before the
    /// broker can give the lease to somebody else because the ttl is over or because it has heard nothing of the
    /// session for too long, and never waits for the network. Any number can wait, also in tasks that do not have the
    /// handle.
    ///
    /// Once this future has been polled, a shutdown reports the loss but keeps renewing until the handle is released or
    /// dropped. So the next holder cannot start during the last writes. A drain waits for that for the close timeout,
    /// and a close for a quarter of it; then a warning is logged. So release the handle before you close the client
    /// from its own work. Any other handle is released without waiting.
    ///
    /// When the broker shuts down gracefully, the client reports the loss too, and keeps its session until the handle
    /// is released or dropped, at most for the close timeout. So release or drop the handle after any loss, and before
    /// you acquire again: that acquire waits for the next session.
    pub fn ended(&self) -> impl Future<Output = Option<Error>> + Send + use<> {
        Arc::clone(&self.0.held.tenure).watch()
    }

    /// Replaces the ttl, from now on and for the renewals that follow. It may shorten the lease. A failure does not end
    /// the lease unless the broker answers that it is gone. Cancelling the call does not cancel a request that was
    /// already sent.
    ///
    /// # Errors
    ///
    /// `lease.lost` when the lease has ended, or the error of the request.
    pub async fn extend(&self, ttl: Duration) -> Result<(), Error> {
        self.0
            .held
            .session
            .engine
            .operation(operation::LEASE_EXTEND, self.route(), async {
                check_ttl(ttl)?;
                let (done, result) = oneshot::channel();
                self.lost().map_or(Ok(()), Err)?;
                let asked = self.0.extend.0.send(Extension { ttl, done }).await.is_ok();
                let result = if asked { result.await.ok() } else { None };
                match (self.lost(), result) {
                    (Some(lost), _) => Err(lost),
                    (None, Some(result)) => result,
                    (None, None) => Err(failure(Code::HandleStale, "the lease was released")),
                }
            })
            .await
    }

    /// Releases the lease. It ends at once for this client, and the call waits for the broker's answer. If the call is
    /// cancelled, the release continues. A lease that is already released or lost needs no release, unless a shutdown
    /// of the client or the broker [waits for its release](Self::ended).
    ///
    /// # Errors
    ///
    /// The error of the request. The broker frees the lease at the latest when its ttl is over.
    pub async fn release(&self) -> Result<(), Error> {
        if self.state() != LeaseState::Held {
            self.tenure().engine.state::<Scopes>().release_cancelled(self.tenure()).await;
            return Ok(());
        }
        self.0.held.tenure.release();
        self.0.held.session.engine.operation(operation::LEASE_RELEASE, self.route(), self.0.held.freed()).await
    }
}

impl std::fmt::Debug for Lease {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Lease")
            .field("route", &self.route())
            .field("owner_id", &self.owner_id())
            .finish_non_exhaustive()
    }
}
