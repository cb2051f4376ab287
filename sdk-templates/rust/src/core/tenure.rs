//! The deadline, the renewals and the end of something that a client holds for a time: a lease or a held key.

use std::future::poll_fn;
use std::pin::pin;
use std::sync::{Arc, Mutex};
use std::task::Poll;
use std::time::Duration;

use tokio::sync::Notify;

use super::engine::Engine;
use super::scopes::Scopes;
use super::session::Session;
use crate::base::clock::Once;
use crate::base::error::{Error, lease_lost};
use crate::base::expiry::{expiry, margin};
use crate::base::mutex::lock;
use crate::generated::defaults::{RENEW_FRACTION, RENEW_JITTER, RETRY_BACKOFF};
use crate::generated::errors::Outcome;
use crate::generated::names::LeaseState;

#[derive(Clone, Copy)]
pub(crate) struct Times {
    pub ttl: Duration,
    pub deadline: Duration,
    /// When the next renewal is due.
    pub renewal: Duration,
    failures: u32, // of renewals in a row
}

impl Times {
    /// Returns the times after a request that was sent at that instant has succeeded (L-95, L-96).
    fn after(engine: &Engine, sent: Duration, ttl: Duration) -> Self {
        let renewal = sent + engine.spread(ttl / RENEW_FRACTION, RENEW_JITTER);
        Self { ttl, deadline: expiry(sent, ttl), renewal, failures: 0 }
    }
}

/// How a tenure has ended.
#[derive(Clone)]
pub(crate) struct End {
    pub lost: Option<Error>, // None: it was released
    /// After how long RELEASE is sent, if it is.
    pub release: Option<Duration>,
}

/// A loss that the client decides, and not the broker.
pub(crate) enum Loss {
    /// The deadline has passed.
    Expired,
    /// The client shuts down, with this error.
    Closed(Error),
}

pub(crate) struct Tenure {
    pub engine: Arc<Engine>,
    pub route: String,
    /// The session that it ends with, unless it outlasts sessions.
    session: Option<Arc<Session>>,
    /// Makes the error of a loss.
    describe: Box<dyn Fn(Loss) -> Error + Send + Sync>,
    times: Mutex<Times>,
    /// The times have changed.
    moved: Notify,
    /// Happens when a shutdown or a GOAWAY signals this loss to the program. The tenure continues until it is released.
    cancelled: Once<Error>,
    pub end: Once<End>,
    /// Happens when the broker has answered the release, or will not.
    pub freed: Once<Result<(), Error>>,
}

impl Tenure {
    /// Begins with a request that was sent at that instant and has succeeded.
    pub fn new(
        engine: &Arc<Engine>,
        session: Option<Arc<Session>>,
        route: &str,
        sent: Duration,
        ttl: Duration,
        describe: impl Fn(Loss) -> Error + Send + Sync + 'static,
    ) -> Self {
        Self {
            engine: Arc::clone(engine),
            session,
            route: route.to_owned(),
            describe: Box::new(describe),
            times: Mutex::new(Times::after(engine, sent, ttl)),
            moved: Notify::new(),
            cancelled: Once::new(),
            end: Once::new(),
            freed: Once::new(),
        }
    }

    pub fn times(&self) -> Times {
        *lock(&self.times)
    }

    fn change_times(&self, change: impl FnOnce(&mut Times)) {
        change(&mut lock(&self.times));
        self.moved.notify_waiters();
    }

    fn now(&self) -> Duration {
        self.engine.clock().now()
    }

    /// Waits until it has ended. Each waiter has its own timer and reads the clock whenever it is polled, so that it
    /// depends on no other task (L-96, L-104).
    pub async fn ended(&self) -> End {
        let mut timed = pin!(async {
            loop {
                let moved = self.moved.notified();
                let silence = self.session.as_ref().map_or(Duration::MAX, |session| session.deadline());
                let deadline = self.times().deadline.min(silence);
                let has_timers = tokio::runtime::Handle::try_current().is_ok();
                tokio::select! {
                    biased;
                    end = self.end.wait() => return end,
                    () = self.engine.clock().sleep_until(deadline), if has_timers => self.look(),
                    () = moved => {}
                }
            }
        });
        poll_fn(|context| {
            self.look();
            self.end.get().map_or_else(|| timed.as_mut().poll(context), Poll::Ready)
        })
        .await
    }

    /// Waits for the program until the tenure has ended or is cancelled, and returns how it was lost. A later
    /// shutdown or GOAWAY waits for the program's release (L-108, L-109).
    pub async fn watch(self: Arc<Self>) -> Option<Error> {
        self.engine.state::<Scopes>().watch(&self);
        tokio::select! {
            biased;
            end = self.ended() => end.lost,
            _ = self.cancelled.wait() => self.lost(),
        }
    }

    /// Runs a renewal, and moves the times by its result. A failure does not end the tenure, the deadline does, unless
    /// `lost_by` returns a loss for it (L-97).
    pub async fn renew<T>(
        &self,
        ttl: Duration,
        request: impl Future<Output = Result<T, Error>>,
        lost_by: impl FnOnce(&Error) -> Option<Error>,
    ) -> Result<T, Error> {
        let (sent, before) = (self.now(), self.times().deadline);
        self.change_times(|times| times.deadline = before.min(expiry(sent, ttl))); // a shorter ttl counts at once
        let result = request.await;
        self.look();
        if self.end.happened() {
            return result; // a late answer changes nothing
        }
        let Err(error) = &result else {
            self.change_times(|times| *times = Times::after(&self.engine, sent, ttl));
            return result;
        };
        if let Some(lost) = lost_by(error) {
            self.lose(lost);
            return result;
        }
        self.change_times(|times| {
            if error.outcome() == Some(Outcome::Rejected) {
                times.deadline = before; // the broker has not changed it
            }
            times.renewal = self.now() + self.engine.delay(RETRY_BACKOFF, times.failures);
            times.failures += 1;
        });
        result
    }

    /// Ends a tenure that is over although no timer has fired yet (L-104): its deadline has passed, or the broker may
    /// have ended its session.
    pub fn look(&self) {
        if self.end.happened() {
            return;
        }
        if let Some(session) = &self.session {
            session.look();
        }
        let Times { deadline, ttl, .. } = self.times();
        if self.now() >= deadline {
            // The broker may count it as held for long: a renewal whose answer did not come has moved its deadline.
            // The margin is the program's, to end its work before others begin.
            self.end.set(End { lost: Some((self.describe)(Loss::Expired)), release: Some(margin(ttl)) });
        }
    }

    /// Ends a tenure that the broker has ended already.
    pub fn lose(&self, lost: Error) {
        self.end.set(End { lost: Some(lost), release: None });
    }

    /// Tells the program that the tenure is lost because the client shuts down. It is still renewed.
    pub fn cancel(&self, closed: Error) {
        self.cancelled.set((self.describe)(Loss::Closed(closed)));
    }

    /// Whether it is a lease of that session. A held key outlasts every session.
    pub fn ends_with(&self, session: &Session) -> bool {
        self.session.as_deref().is_some_and(|own| std::ptr::eq(own, session))
    }

    /// Returns the `conn.goaway` error if a GOAWAY has cancelled the work in its session, until that session ends.
    pub fn goaway(&self) -> Option<Error> {
        let session = self.session.as_ref().filter(|session| !session.ended.happened())?;
        session.work_cancelled.get().map(|(_, goaway)| goaway)
    }

    /// Returns the loss to signal if a GOAWAY has cancelled the work in its session (L-109).
    pub fn goaway_loss(&self) -> Option<Error> {
        let (reason, cause) = self.session.as_ref()?.work_cancelled.get()?;
        Some(lease_lost(&self.route, reason, Some(cause)))
    }

    /// Signals that loss to the program, if there is one. The tenure is still renewed.
    pub fn cancel_for_goaway(&self) {
        if let Some(lost) = self.goaway_loss() {
            self.cancelled.set(lost);
        }
    }

    pub fn is_cancelled(&self) -> bool {
        self.cancelled.happened()
    }

    /// Ends the tenure with a release. One that was cancelled stays lost.
    pub fn release(&self) {
        self.end.set(End { lost: self.cancelled.get(), release: Some(Duration::ZERO) });
        self.engine.state::<Scopes>().tenure_ended(self);
    }

    pub fn state(&self) -> LeaseState {
        self.look();
        match self.end.get() {
            None if self.is_cancelled() => LeaseState::Lost,
            None => LeaseState::Held,
            Some(End { lost: None, .. }) => LeaseState::Released,
            Some(_) => LeaseState::Lost,
        }
    }

    /// The time until the deadline, which is zero after the end.
    pub fn time_left(&self) -> Duration {
        self.look();
        if self.end.happened() { Duration::ZERO } else { self.times().deadline.saturating_sub(self.now()) }
    }

    /// The time that the program can rely on, which is also zero after a cancellation.
    pub fn remaining(&self) -> Duration {
        if self.is_cancelled() { Duration::ZERO } else { self.time_left() }
    }

    /// Returns how the tenure was lost or cancelled.
    pub fn lost(&self) -> Option<Error> {
        self.look();
        self.end.get().map_or_else(|| self.cancelled.get(), |end| end.lost)
    }
}
