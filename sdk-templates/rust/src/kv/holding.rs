//! The task that takes a key, keeps it alive and releases it (K-39). None of that waits for the program.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use tokio::sync::watch;

use crate::base::clock::{Finally, random};
use crate::base::error::{Error, failure};
use crate::base::expiry::expiry;
use crate::base::logging::{held_key_lost, key_permanent};
use crate::base::mutex::lock;
use crate::base::operation::{Message, Request};
use crate::base::telemetry::key_event;
use crate::core::engine::Engine;
use crate::core::method::whole_millis;
use crate::core::scopes::Scopes;
use crate::core::service::{Service, Then};
use crate::core::session::{Session, State};
use crate::core::session_io::decode;
use crate::core::session_requests::Follow;
use crate::core::tenure::{End, Loss, Tenure};
use crate::durable::writing::writer_wait;
use crate::generated::bounds::KV_WAIT_MS_MAX;
use crate::generated::defaults::{LOST_MARGIN_MIN, RETRY_BACKOFF};
use crate::generated::errors::{Code, Outcome};
use crate::generated::kv::{KvExtendRequest, KvHoldRequest, KvPermanent, KvReleaseRequest};
use crate::generated::names::event as name;

/// The holds of a client.
pub(crate) struct Holds {
    /// The task of each has a receiver until its key is released, for which a close waits.
    pub running: watch::Sender<()>,
    /// The keys that are being extended, by their holder IDs.
    held: Mutex<BTreeMap<[u8; 16], Arc<Tenure>>>,
}

impl Holds {
    pub fn new() -> Self {
        Self { running: watch::Sender::new(()), held: Mutex::default() }
    }
}

impl Service for Holds {
    fn pushes(&self) -> &'static [u16] {
        &[KvPermanent::TYPE]
    }

    /// Logs that a key which this client held or waits for has no holder and no time to live (K-65).
    fn received(&self, session: &Arc<Session>, _: &mut State, _: u16, value: &[u8]) -> Result<Then, Error> {
        let (push, owner) = (decode::<KvPermanent>(value)?, session.engine.owner.clone());
        Ok(vec![Box::new(move || key_permanent(&owner, &push.concrete_route, &push.key))])
    }

    fn time_left(&self) -> Duration {
        let held: Vec<_> = lock(&self.held).values().cloned().collect(); // a tenure may end when it is asked
        held.iter().map(|tenure| tenure.time_left()).min().unwrap_or(Duration::MAX)
    }
}

/// One call of `hold`, from its first request to its release.
pub(super) struct Holding {
    engine: Arc<Engine>,
    request: KvHoldRequest,
    /// The broker may have granted the key to the request's holder.
    may_hold: bool,
    /// The error of the latest extension, if it has failed.
    failed: Arc<Mutex<Option<Error>>>,
}

fn new_holder() -> [u8; 16] {
    (u128::from(random()) << u64::BITS | u128::from(random())).to_be_bytes()
}

fn lost(route: &str, key: &[u8], why: &str, cause: Option<Error>) -> Error {
    let error = match cause {
        Some(cause) => failure(Code::KvHoldLost, format!("{why}: {cause}")).because(cause),
        None => failure(Code::KvHoldLost, why),
    };
    error.of_held_key(key).named(KvHoldRequest::NAME, route)
}

/// Returns the latest session, also one that drains, or waits for the next one.
async fn live_session(engine: &Engine) -> Arc<Session> {
    match engine.latest().filter(|session| !session.is_over()) {
        Some(session) => session,
        None => engine.next_session().await,
    }
}

impl Holding {
    pub fn new(engine: &Arc<Engine>, request: KvHoldRequest) -> Self {
        let request = KvHoldRequest { holder: new_holder(), ..request };
        Self { engine: Arc::clone(engine), request, may_hold: false, failed: Arc::default() }
    }

    pub fn holder(&self) -> [u8; 16] {
        self.request.holder
    }

    fn ttl(&self) -> Duration {
        Duration::from_millis(self.request.ttl)
    }

    fn extension(&self) -> KvExtendRequest {
        let KvHoldRequest { route, key, holder, .. } = &self.request;
        KvExtendRequest { route: route.clone(), key: key.clone(), holder: *holder, ..Default::default() }
    }

    /// Asks for the key until it is granted or the wait is over, and returns its version.
    pub async fn take(&mut self, wait: Duration) -> Result<(u64, Tenure), Error> {
        let engine = Arc::clone(&self.engine);
        let began = engine.clock().now();
        let rest = || wait.saturating_sub(engine.clock().now().saturating_sub(began));
        let (mut left, mut failures) = (wait, 0_u32);
        let mut busy = None; // the session whose latest answer was kv.busy, and when it began to answer so
        loop {
            // The only attempt of a call that does not wait is like any request, which waits for a reconnect.
            let patience = if wait.is_zero() { Duration::MAX } else { rest() };
            let session = engine.clock().at_most(patience, engine.ready(0, rest())).await;
            let session = session.ok_or_else(|| self.unreachable())??;
            left = left.min(rest());
            let step = left.min(Duration::from_millis(KV_WAIT_MS_MAX));
            let error = match self.ask(&session, step).await {
                Ok(granted) => return Ok(granted),
                Err(error) => error,
            };
            busy = busy.filter(|(busy_in, _)| error.code() == Code::KvBusy && Arc::ptr_eq(busy_in, &session));
            match error.code() {
                _ if error.is_unsent() => continue,
                Code::KvBusy => {
                    let now = engine.clock().now();
                    let (_, since) = busy.get_or_insert((session, now));
                    if now.saturating_sub(*since) >= engine.options.request_timeout {
                        return Err(error);
                    }
                }
                Code::KvKeyExists if left > step => {
                    left -= step;
                    failures = 0;
                    continue;
                }
                Code::KvHoldLost => {
                    self.request.holder = new_holder();
                    self.may_hold = false;
                }
                _ if error.is_transient() => {}
                _ => return Err(error),
            }
            if rest().is_zero() {
                return Err(error);
            }
            engine.pause(engine.delay(RETRY_BACKOFF, failures).min(rest())).await?;
            failures = failures.saturating_add(1);
        }
    }

    /// Returns the error of a wait that ends while the client has no session.
    fn unreachable(&self) -> Error {
        let error = failure(Code::RequestTimeout, "no session before the wait was over").of_held_key(&self.request.key);
        error.but(if self.may_hold { Outcome::Unknown } else { Outcome::Rejected })
    }

    /// Logs an event of the key.
    fn report(&self, name: &'static str, message: &str, error: Option<&Error>) {
        key_event(
            name,
            message,
            &self.request.route,
            &self.request.key,
            error.map(|error| error as _),
            error.is_some(),
        );
    }

    /// Sends one HOLD, and confirms a grant whose time is not known (L-95).
    async fn ask(&mut self, session: &Arc<Session>, wait: Duration) -> Result<(u64, Tenure), Error> {
        session.require(self.request.needs())?;
        self.request.wait = u32::try_from(whole_millis(wait)).unwrap_or(u32::MAX);
        let resent = std::mem::replace(&mut self.may_hold, true);
        let (clock, ttl) = (self.engine.clock(), self.ttl());
        let mut sent = clock.now();
        let follow = if wait.is_zero() { Follow::Plain } else { Follow::LongPoll };
        let reply = async { session.submit(&self.request, follow).await?.reply::<KvHoldRequest>(wait).await }.await;
        if reply.as_ref().is_err_and(|error| error.is_unsent() || error.outcome() == Some(Outcome::Rejected)) {
            self.may_hold = resent;
        }
        let version = reply?.version;
        // The broker does not announce that it parks a HOLD. Counting from the send is safe either way, and after a
        // prompt reply it costs the holder next to nothing.
        if resent || clock.now().saturating_sub(sent) >= LOST_MARGIN_MIN {
            sent = clock.now();
            session.exchange(&self.extension()).await?;
        }
        if clock.now() >= expiry(sent, ttl) {
            return Err(failure(Code::RequestTimeout, "the key was granted, but the reply took longer than its ttl"));
        }
        let (route, key, failed) = (self.request.route.clone(), self.request.key.clone(), Arc::clone(&self.failed));
        let describe = move |loss| match loss {
            Loss::Expired => {
                lost(&route, &key, "no extension was confirmed before the deadline", lock(&failed).clone())
            }
            Loss::Closed(closed) => lost(&route, &key, "the client was closed", closed.lockout()),
        };
        Ok((version, Tenure::new(&self.engine, None, &self.request.route, sent, ttl, describe)))
    }

    /// Extends the key until its tenure ends, and then releases it. It reports the events of a lease.
    pub async fn keep(&self, tenure: &Arc<Tenure>) -> Result<(), Error> {
        let (engine, KvHoldRequest { route, key, .. }) = (&self.engine, &self.request);
        let held = &engine.state::<Holds>().held;
        lock(held).insert(self.request.holder, Arc::clone(tenure));
        let listed = Finally(|| drop(lock(held).remove(&self.request.holder)));
        let scopes = engine.state::<Scopes>();
        // A guard, because a program that returns from `main` at the loss drops this task before it runs again.
        let logged = Finally(|| {
            if let Some(End { lost: Some(lost), release }) = tenure.end.get() {
                let closed = release == Some(Duration::ZERO); // only a shutdown releases a lost key at once
                held_key_lost(route, key, &lost, closed);
            }
        });
        let close = async {
            tokio::select! {
                biased;
                () = scopes.release_due(tenure) => {}
                _ = engine.ended.wait() => {}
            }
        };
        tokio::select! {
            biased;
            _ = tenure.ended() => {}
            () = close => {
                tenure.cancel(engine.close_reason());
                tenure.release();
            }
            () = self.extend_on(tenure) => {}
        }
        drop(listed);
        let end = tenure.ended().await;
        scopes.tenure_ended(tenure);
        drop(logged);
        if end.lost.is_some() {
            engine.event_counter().add(name::LEASE_LOST, 0);
        }
        let Some(delay) = end.release else { return Ok(()) };
        engine.clock().at_most(delay, engine.closing.wait()).await;
        self.release().await
    }

    /// Sends EXTEND whenever it is due, and at once in a new session.
    async fn extend_on(&self, tenure: &Tenure) {
        let (extension, KvHoldRequest { route, key, .. }) = (self.extension(), &self.request);
        let lost_by = |error: &Error| match error.code() {
            Code::KvHoldLost => Some(error.clone().of_held_key(key).named(KvHoldRequest::NAME, route)),
            Code::KvUnauthorized => Some(lost(route, key, "the client may not extend the key", Some(error.clone()))),
            _ => None,
        };
        let mut session = live_session(&self.engine).await;
        while !tenure.end.happened() {
            tokio::select! {
                biased;
                _ = session.ended.wait() => session = self.engine.next_session().await,
                () = self.engine.clock().sleep_until(tenure.times().renewal) => {}
            }
            let extend = async {
                session.require(extension.needs())?;
                session.exchange(&extension).await
            };
            let result = tenure.renew(self.ttl(), extend, lost_by).await;
            match &result {
                _ if tenure.end.happened() => {}
                Ok(_) => {
                    self.report(name::LEASE_RENEWED, "held key was renewed", None);
                    tenure.engine.event_counter().add(name::LEASE_RENEWED, 0);
                }
                Err(error) => self.report(name::LEASE_RENEW_FAILED, "held key was not renewed", Some(error)),
            }
            *lock(&self.failed) = result.err();
        }
    }

    /// Releases a key that may have been granted to a call that has failed or was cancelled. If that fails too, the
    /// broker removes the key after its ttl.
    pub async fn abandon(&self) {
        if self.may_hold {
            let _ = self.release().await;
        }
    }

    /// Sends RELEASE, and resends it after transient errors until the request timeout.
    async fn release(&self) -> Result<(), Error> {
        let (engine, KvExtendRequest { route, key, holder, .. }) = (&self.engine, self.extension());
        let request = KvReleaseRequest { route, key, holder, wait: writer_wait(engine), ..Default::default() };
        let release = async {
            let (mut failures, mut may_be_released) = (0_u32, false);
            loop {
                let session = live_session(engine).await;
                session.require(request.needs())?;
                let reply = async {
                    session.start(&request, Follow::Background)?.reply_without_timeout::<KvReleaseRequest>().await
                };
                match reply.await {
                    Ok(reply) if reply.released || may_be_released => return Ok(()),
                    Ok(_) => {
                        return Err(lost(
                            &request.route,
                            &request.key,
                            "the key had expired, or another client had written it",
                            None,
                        ));
                    }
                    Err(error) if error.is_unsent() => continue,
                    Err(error) if error.is_transient() => may_be_released |= error.outcome() != Some(Outcome::Rejected),
                    Err(error) => return Err(error),
                }
                engine.clock().at_most(engine.delay(RETRY_BACKOFF, failures), session.ended.wait()).await;
                failures = failures.saturating_add(1);
            }
        };
        let late = || Err(failure(Code::RequestTimeout, "the release was not confirmed in time"));
        let result = engine.clock().at_most(engine.options.request_timeout, engine.while_open(release)).await;
        result.unwrap_or_else(late).inspect_err(|error| {
            if error.code() != Code::KvHoldLost {
                self.report(name::LEASE_RELEASE_FAILED, "held key was not released", Some(error));
            }
        })
    }
}
