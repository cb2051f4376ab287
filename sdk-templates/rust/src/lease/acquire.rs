use std::sync::Arc;
use std::time::Duration;

use tokio::sync::OwnedMutexGuard;

use super::handle::{Extend, Held};
use super::service::Leases;
use crate::base::clock::Once;
use crate::base::codec::Record;
use crate::base::error::{Error, failure, lease_lost};
use crate::base::expiry::expiry;
use crate::base::telemetry::event;
use crate::core::engine::Engine;
use crate::core::scopes::Scopes;
use crate::core::service::Then;
use crate::core::session::{Session, State};
use crate::core::session_requests::{Follow, Stages};
use crate::generated::bounds::LEASE_WAIT_SECS_MAX;
use crate::generated::defaults::{RELEASE_TIMEOUT, RETRY_BACKOFF};
use crate::generated::errors::{Code, Retry};
use crate::generated::lease::{
    LeaseAcquireReply, LeaseAcquireRequest, LeaseGrantKind, LeaseReleaseRequest, LeaseRenewRequest,
};
use crate::generated::names::{LeaseLostReason, event as name, operation};

/// A route and the owner that holds it, which it does once in a client (L-99).
#[derive(Clone, PartialEq, Eq, Hash)]
pub(crate) struct Key {
    pub route: String,
    pub owner: String,
}

impl Key {
    pub fn release(&self, fencing_token: u64) -> LeaseReleaseRequest {
        LeaseReleaseRequest {
            route: self.route.clone(),
            owner_id: self.owner.clone(),
            fencing_token,
            ..Default::default()
        }
    }
}

/// What is asked for.
pub(crate) struct Terms {
    pub key: Key,
    pub ttl: Duration,
    pub wait: Duration,
    /// When the wait began.
    pub began: Duration,
    pub(super) auto_renew: bool,
}

/// The right to hold a key or to ask for it, which one has in a client.
pub(crate) struct Turn {
    engine: Arc<Engine>,
    key: Key,
    guard: Option<OwnedMutexGuard<()>>,
}

impl Turn {
    /// Takes a key, or waits until it is free in this client, first in first out.
    pub async fn take(engine: &Arc<Engine>, terms: &Terms) -> Result<Self, Error> {
        let Terms { key, wait, began, .. } = terms;
        let line = {
            let mut lines = engine.state::<Leases>().lines.lock().expect("nobody panics with the lock");
            let line = Arc::clone(lines.entry(key.clone()).or_default());
            // Beside this one the table has one, and who holds the key.
            if Arc::strong_count(&line) >= engine.options.queue.saturating_add(3) {
                return Err(failure(Code::RequestOverload, "too many waiters for this lease"));
            }
            line
        };
        let mut turn = Self { engine: Arc::clone(engine), key: key.clone(), guard: None };
        turn.guard = Some(if wait.is_zero() {
            let held = |_| failure(Code::LeaseHeld, "this client holds the lease or waits for it");
            line.try_lock_owned().map_err(held)?
        } else {
            let ends = began.saturating_add(*wait);
            tokio::select! {
                biased;
                guard = line.lock_owned() => guard,
                reason = engine.ended.wait() => return Err(reason),
                goaway = engine.state::<Scopes>().goaway_awaiting_caller() => return Err(goaway),
                () = engine.clock().sleep_until(ends) => return Err(failure(Code::LeaseTimeout, "the wait timed out")),
            }
        });
        Ok(turn)
    }
}

impl Drop for Turn {
    fn drop(&mut self) {
        let mut lines = self.engine.state::<Leases>().lines.lock().expect("nobody panics with the lock");
        self.guard = None;
        if lines.get(&self.key).is_some_and(|line| Arc::strong_count(line) == 1) {
            lines.remove(&self.key);
        }
    }
}

/// One ACQUIRE, whose first reply may say that it waits in line.
struct Acquire {
    key: Key,
    in_line: Once<()>,
}

impl Acquire {
    /// Returns the `conn.goaway` error once the request is queued and a GOAWAY waits for its caller. From then on, only
    /// the next session could give it a lease (L-109).
    async fn goaway_while_queued(&self, engine: &Engine) -> Error {
        self.in_line.wait().await;
        engine.state::<Scopes>().goaway_awaiting_caller().await
    }
}

impl Stages for Acquire {
    fn announces(&self, value: &[u8]) -> bool {
        let queued = LeaseAcquireReply::decode(value)
            .is_ok_and(|reply| matches!(reply.kind, LeaseGrantKind::Queued | LeaseGrantKind::AlreadyQueued));
        if queued {
            self.in_line.set(());
        }
        queued
    }

    /// Releases what was granted to a caller that has given up (L-73).
    fn unwanted(&self, session: &Session, state: &mut State, value: &[u8]) -> Then {
        let Ok(LeaseAcquireReply { fencing_token, .. }) = Record::decode(value) else { return Vec::new() };
        // Without a session there is no lease either.
        session.post_locked(state, &self.key.release(fencing_token), Follow::Plain);
        let route = self.key.route.clone();
        vec![Box::new(move || event(name::LEASE_LATE_GRANT, &route, 0, None))]
    }
}

/// A grant that nobody holds yet. Dropping it releases it.
struct Granted<'a> {
    session: &'a Arc<Session>,
    key: &'a Key,
    token: Option<u64>,
}

impl Drop for Granted<'_> {
    fn drop(&mut self) {
        if let Some(token) = self.token {
            let _ = self.session.post(&self.key.release(token)); // it ends with the session too
        }
    }
}

/// Asks until there is a lease or a refusal. A wait that is longer than one request may ask for is served by asking
/// again, which keeps the place in the wait queue (L-101).
pub(crate) async fn grant(engine: &Arc<Engine>, terms: Terms, turn: Turn) -> Result<(Arc<Held>, Extend), Error> {
    let Terms { key, ttl, wait, began, .. } = &terms;
    let clock = engine.clock();
    let mut left = *wait; // in whole seconds
    let mut useless = 0;
    loop {
        let rest = wait.saturating_sub(clock.now().saturating_sub(*began)); // however long the broker is away (L-101)
        let session = tokio::select! {
            biased;
            session = engine.ready_where(0, rest, admits_work) => session?,
            goaway = engine.state::<Scopes>().goaway_awaiting_caller() => return Err(goaway),
        };
        left = left.min(wait.saturating_sub(Duration::from_secs(clock.now().saturating_sub(*began).as_secs())));
        let step = left.min(Duration::from_secs(LEASE_WAIT_SECS_MAX));
        let mut sent = clock.now();
        let acquire = Arc::new(Acquire { key: key.clone(), in_line: Once::new() });
        let request = LeaseAcquireRequest {
            route: key.route.clone(),
            owner_id: key.owner.clone(),
            ttl: ttl.as_secs(),
            wait: Some(u32::try_from(step.as_secs()).unwrap_or(u32::MAX)),
            ..Default::default()
        };
        let follow = Follow::Staged(acquire.clone());
        let reply = tokio::select! {
            biased;
            reply = session.exchange_with(&request, follow, step) => reply,
            goaway = acquire.goaway_while_queued(engine) => return Err(goaway),
        };
        let queued = acquire.in_line.happened();
        let reply = match reply {
            Ok(reply) => reply,
            Err(error) if error.is_unsent() => continue, // another session can have it
            // A grant has ended with the session (L-101).
            Err(error) if queued && is_lost(&error) => continue,
            Err(error) if error.code() == Code::LeaseTimeout && left > step => {
                left -= step;
                continue;
            }
            // The wait was used up before this request.
            Err(error) if !wait.is_zero() && needs_wait(&error, step) => {
                return Err(failure(Code::LeaseTimeout, "the wait timed out"));
            }
            Err(error) => return Err(error),
        };
        let mut granted = Granted { session: &session, key, token: Some(reply.fencing_token) };
        let mut problem = None;
        if queued && admits_work(&session) {
            // The moment of the grant is not known, so that it is confirmed before it is relied on (L-95).
            sent = clock.now();
            match renew(&session, key, reply.fencing_token, *ttl).await {
                Ok(token) => granted.token = Some(token),
                Err(error) => problem = Some(error),
            }
        }
        if queued && !admits_work(&session) {
            if let Some(token) = granted.token.take() {
                let _ = release(&session, key, token).await;
            }
            continue;
        }
        // "Already held" means that the broker does not know yet that a lease has ended or that an acquire was given
        // up. That makes no handle, so that no two of them have one fencing token (L-100).
        let good = reply.kind == LeaseGrantKind::Acquired && clock.now() < expiry(sent, *ttl);
        if let (None, true, Some(token)) = (&problem, good, granted.token) {
            granted.token = None;
            if let Some(reason) = session.ended.get() {
                return Err(reason);
            }
            return Ok(Held::keep(&session, &terms, turn, token, sent));
        }
        if let Some(token) = granted.token.take() {
            let _ = release(&session, key, token).await;
        }
        let passes = |error: &Error| lost_by(error).is_some() || error.is_unsent() || error.retry() == Retry::Reconnect;
        if let Some(error) = problem.take_if(|error| !passes(error)) {
            return Err(error);
        }
        if useless > 0 {
            if left.is_zero() {
                return Err(lease_lost(&key.route, LeaseLostReason::Expired, problem));
            }
            clock.sleep(engine.delay(RETRY_BACKOFF, useless - 1)).await;
        }
        useless += 1;
    }
}

/// Whether work can still begin under a new lease of a session (L-109).
fn admits_work(session: &Session) -> bool {
    !session.work_cancelled.happened()
}

/// Whether a request was rejected only because it could not wait: the lease is held, or a new leader grants none yet.
fn needs_wait(error: &Error, asked: Duration) -> bool {
    error.code() == Code::LeaseHeld || (error.code() == Code::LeaseQueueFull && asked.is_zero())
}

fn is_lost(error: &Error) -> bool {
    error.retry() == Retry::Reconnect && error.code() != Code::ProtocolViolation
}

/// Sends RENEW, and returns the fencing token to use from then on (L-46).
pub(crate) async fn renew(session: &Arc<Session>, key: &Key, fencing_token: u64, ttl: Duration) -> Result<u64, Error> {
    let (route, owner_id) = (key.route.clone(), key.owner.clone());
    let request = LeaseRenewRequest { route, owner_id, fencing_token, ttl: ttl.as_secs(), ..Default::default() };
    Ok(session.exchange(&request).await?.fencing_token)
}

/// Sends RELEASE. What it does not free ends with the ttl or the session; without a session there is nothing to free.
pub(crate) async fn release(session: &Arc<Session>, key: &Key, token: u64) -> Result<(), Error> {
    let Ok(reply) = session.post(&key.release(token)) else { return Ok(()) };
    let late = || Err(failure(Code::RequestTimeout, "the release was not confirmed in time"));
    let result = session.engine.clock().at_most(RELEASE_TIMEOUT, reply).await.unwrap_or_else(late);
    let error = match result {
        Err(error) if !error.is_unsent() => error.named(operation::LEASE_RELEASE, &key.route),
        _ => return Ok(()),
    };
    if lost_by(&error).is_none() {
        event(name::LEASE_RELEASE_FAILED, &key.route, 0, Some(&error));
    }
    Err(error)
}

/// Returns how a lease was lost when the broker has refused with an error, None when it was not (L-98).
pub(super) fn lost_by(error: &Error) -> Option<LeaseLostReason> {
    match error.code() {
        Code::LeaseInvalidFence | Code::LeaseInvalidToken => Some(LeaseLostReason::Fenced),
        Code::LeaseExpired | Code::LeaseNotFound => Some(LeaseLostReason::Expired),
        _ => None,
    }
}
