//! The work of a client's holders, which a shutdown cancels before it releases their leases and held keys (L-108).
//! A GOAWAY does the same to the work under the leases of its session (L-109).
//!
//! Such work is a scoped form, or the program's own once it has waited for a handle's loss. A cancelled tenure looks
//! lost to its work, but is renewed until that work is gone. Otherwise the next holder would start while this one
//! still writes.

use std::collections::BTreeMap;
use std::pin::Pin;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use tokio::sync::Notify;

use super::engine::Engine;
use super::service::Service;
use super::session::Session;
use super::tenure::Tenure;
use crate::base::clock::{Finally, Once};
use crate::base::error::Error;
use crate::base::logging::lease_released_early;
use crate::base::mutex::lock;
use crate::generated::defaults::DRAIN_HOLDER_FACTOR;

tokio::task_local! {
    /// The leases whose work is being polled, outermost first.
    static INSIDE: Vec<Arc<Tenure>>;
}

fn enclosing() -> Vec<Arc<Tenure>> {
    INSIDE.try_with(Vec::clone).unwrap_or_default()
}

fn address(tenure: &Tenure) -> usize {
    std::ptr::from_ref(tenure).addr()
}

/// Waits until the client has sent the messages that it holds in memory.
pub(crate) type Flush = fn(&Engine) -> Pin<Box<dyn Future<Output = ()> + Send + '_>>;

/// Which step of a shutdown cancels the work. A GOAWAY cancels and awaits the same work as a drain.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Shutdown {
    Drain,
    Close,
}

/// How cancelled work ends.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Ending {
    /// Its scoped form drops it.
    Dropped,
    /// It returns to its scoped form.
    Returns,
    /// The program releases or drops the handle whose loss it has waited for.
    Releases,
}

/// Work that has not ended.
struct Work {
    tenure: Arc<Tenure>,
    ending: Ending,
    /// How many calls of drain or close it is awaiting.
    shutdowns: usize,
    /// A shutdown or a GOAWAY has waited for it in vain.
    overdue: bool,
}

impl Work {
    fn new(tenure: &Arc<Tenure>, ending: Ending) -> Self {
        Self { tenure: Arc::clone(tenure), ending, shutdowns: 0, overdue: false }
    }

    /// Whether a shutdown cancels it and waits for it. Work that awaits a shutdown cannot return before that has ended.
    /// A close can still drop it, but a drain would thereby drop itself.
    fn is_awaited(&self, by: Shutdown) -> bool {
        let can_end = self.shutdowns == 0 || by == Shutdown::Close && self.ending == Ending::Dropped;
        can_end && !self.overdue && !self.tenure.end.happened()
    }
}

/// The running work of a client's holders.
pub(crate) struct Scopes {
    /// By the address of their tenure. A handle is added when a shutdown or a GOAWAY cancels it.
    running: Mutex<BTreeMap<usize, Work>>,
    /// The tenures whose loss the program has waited for, until they end. A loop around `select!` drops its wait for
    /// each write, so a pending wait is not required.
    watched: Mutex<BTreeMap<usize, Arc<Tenure>>>,
    /// Happens when a shutdown cancels the work. No further work starts.
    pub cancelled: Once<()>,
    /// Happens when a close has cancelled the work.
    closing: Once<()>,
    /// Happens when a close has stopped waiting for the work.
    waited: Once<()>,
    /// A shutdown may have less to wait for.
    fewer: Notify,
    /// A GOAWAY has cancelled the work in its session.
    session_cancelled: Notify,
    flush: Flush,
}

impl Service for Scopes {}

impl Scopes {
    pub fn new(flush: Flush) -> Self {
        Self {
            running: Mutex::default(),
            watched: Mutex::default(),
            cancelled: Once::new(),
            closing: Once::new(),
            waited: Once::new(),
            fewer: Notify::new(),
            session_cancelled: Notify::new(),
            flush,
        }
    }

    /// Begins the scope of a lease, unless a shutdown has cancelled the others. With `finishes` its work returns after
    /// a cancellation, instead of being dropped. None: a GOAWAY has cancelled the work in the lease's session.
    pub fn enter(&self, lease: &Arc<Tenure>, finishes: bool) -> Result<Option<Scope<'_>>, Error> {
        let mut running = lock(&self.running);
        if self.cancelled.happened() {
            // With the lock, or a shutdown in another thread could miss the work.
            return Err(lease.engine.close_reason());
        }
        if lease.goaway_loss().is_some() {
            return Ok(None);
        }
        running.insert(address(lease), Work::new(lease, if finishes { Ending::Returns } else { Ending::Dropped }));
        Ok(Some(Scope { scopes: self, lease: Arc::clone(lease) }))
    }

    /// Notes that the program waits for the loss of a tenure. If a GOAWAY has cancelled the work in its session, the
    /// loss is signalled at once, so that no work begins under it.
    pub fn watch(&self, tenure: &Arc<Tenure>) {
        // With both locks, or a GOAWAY or the tenure's end in another thread could miss the entry.
        let mut running = lock(&self.running);
        let mut watched = lock(&self.watched);
        if tenure.end.happened() {
            return;
        }
        watched.insert(address(tenure), Arc::clone(tenure));
        if tenure.goaway_loss().is_some() {
            let work = running.entry(address(tenure)).or_insert_with(|| Work::new(tenure, Ending::Releases));
            if work.is_awaited(Shutdown::Drain) {
                tenure.cancel_for_goaway();
            }
        }
    }

    /// Notes that the calling work, and any that encloses it, awaits a shutdown until the result is dropped.
    pub fn await_shutdown(&self) -> impl Drop + use<'_> {
        let callers = enclosing();
        self.change(&callers, |work| work.shutdowns += 1);
        Finally(move || self.change(&callers, |work| work.shutdowns -= 1))
    }

    fn change(&self, leases: &[Arc<Tenure>], change: impl Fn(&mut Work)) {
        let mut running = lock(&self.running);
        for lease in leases {
            running.entry(address(lease)).and_modify(&change);
        }
        drop(running);
        self.fewer.notify_waiters();
    }

    /// Gives the work its lost signal. The tenures are still renewed.
    pub fn cancel(&self, by: Shutdown, closed: &Error) {
        let mut running = lock(&self.running);
        self.cancelled.set(());
        self.add_watched(&mut running, |_| true);
        for work in running.values().filter(|work| by == Shutdown::Close || work.is_awaited(by)) {
            work.tenure.cancel(closed.clone());
        }
        if by == Shutdown::Close {
            self.closing.set(());
        }
    }

    /// Gives the work under a session's leases its lost signal after a GOAWAY, and lets no more begin in that session.
    /// The leases are still renewed.
    pub fn cancel_session(&self, session: &Session, goaway: Error) {
        let reason = session.lock().loss_reason(&goaway);
        let mut running = lock(&self.running);
        session.work_cancelled.set((reason, goaway)); // with the lock, so that a scope is either cancelled or rejected
        self.add_watched(&mut running, |tenure| tenure.ends_with(session));
        for work in running.values().filter(|work| work.is_awaited(Shutdown::Drain)) {
            work.tenure.cancel_for_goaway();
        }
        drop(running);
        self.session_cancelled.notify_waiters();
    }

    /// Returns the `conn.goaway` error once a GOAWAY waits for the calling work, or for any that encloses it. Such work
    /// must not wait for the next session, which begins only after it has returned (L-109).
    pub async fn goaway_awaiting_caller(&self) -> Error {
        let goaway_awaiting = |lease: &Arc<Tenure>| {
            let is_awaited = lock(&self.running).get(&address(lease))?.is_awaited(Shutdown::Drain);
            lease.goaway().filter(|_| is_awaited)
        };
        loop {
            let cancelled = self.session_cancelled.notified();
            if let Some(goaway) = enclosing().iter().find_map(goaway_awaiting) {
                return goaway;
            }
            cancelled.await;
        }
    }

    /// Counts the chosen watched handles as running work.
    fn add_watched(&self, running: &mut BTreeMap<usize, Work>, includes: impl Fn(&Tenure) -> bool) {
        for tenure in lock(&self.watched).values().filter(|tenure| includes(tenure) && !tenure.end.happened()) {
            running.entry(address(tenure)).or_insert_with(|| Work::new(tenure, Ending::Releases));
        }
    }

    /// Logs each lease that is about to end with its session although its work still runs.
    pub fn log_unfinished(&self, session: &Session) {
        self.log_late(&session.engine, |work| work.tenure.ends_with(session) && work.shutdowns == 0);
    }

    fn log_late(&self, engine: &Engine, includes: impl Fn(&Work) -> bool) {
        let is_late = |work: &&Work| includes(work) && !work.tenure.end.happened();
        let late: Vec<_> = lock(&self.running).values().filter(is_late).map(|work| Arc::clone(&work.tenure)).collect();
        for tenure in late {
            lease_released_early(&engine.owner, &tenure.route);
        }
    }

    /// Waits for the work that a drain has cancelled.
    pub async fn wait_in_drain(&self, engine: &Engine) {
        let limit = engine.options.close_timeout.saturating_mul(DRAIN_HOLDER_FACTOR);
        self.wait_for_holders(engine, limit, |_| true).await;
    }

    /// Waits for the work that a GOAWAY has cancelled. A scoped form is awaited beyond the grace period, because a
    /// broker that has to close the session makes its successor wait for the holder.
    pub async fn wait_after_goaway(&self, session: &Session, grace_left: Duration) {
        let limit = grace_left.saturating_add(session.engine.options.close_timeout);
        self.wait_for_holders(&session.engine, limit, |tenure| tenure.ends_with(session)).await;
    }

    /// Waits for the cancelled work of the chosen tenures. A scoped form gets `limit`. A handle gets only the close
    /// timeout, because a program may never release one that it believes lost.
    async fn wait_for_holders(&self, engine: &Engine, limit: Duration, includes: impl Fn(&Tenure) -> bool) {
        let is_handle = |work: &Work| includes(&work.tenure) && work.ending == Ending::Releases;
        let is_scoped = |work: &Work| includes(&work.tenure) && work.ending != Ending::Releases;
        tokio::join!(
            self.wait(engine, Shutdown::Drain, engine.options.close_timeout, is_handle),
            self.wait(engine, Shutdown::Drain, limit, is_scoped),
        );
    }

    /// Waits for the cancelled work for as long as a close waits for handlers, and logs each tenure that is about to be
    /// released although its work still runs.
    pub async fn wait_in_close(&self, engine: &Engine) {
        self.wait(engine, Shutdown::Close, engine.options.handler_grace(), |_| true).await;
        self.log_late(engine, |work| work.overdue);
        self.waited.set(());
    }

    /// Waits until some of the cancelled work is gone or has lost its tenure. Work that outlasts the time is not waited
    /// for again.
    async fn wait(&self, engine: &Engine, by: Shutdown, time: Duration, includes: impl Fn(&Work) -> bool) {
        let is_awaited = |work: &Work| includes(work) && work.is_awaited(by);
        let gone = async {
            loop {
                let fewer = self.fewer.notified();
                if !lock(&self.running).values().any(is_awaited) {
                    return;
                }
                fewer.await;
            }
        };
        if engine.clock().at_most(time, gone).await.is_none() {
            for work in lock(&self.running).values_mut() {
                work.overdue |= is_awaited(work);
            }
        }
    }

    /// Waits until a close must release a tenure: at once if it has no work, else when the time for that is up.
    pub async fn release_due(&self, tenure: &Tenure) {
        self.closing.wait().await;
        if self.has(tenure) {
            self.waited.wait().await;
        }
    }

    /// Tells a waiting shutdown that a tenure has ended, which it then need not protect.
    pub fn tenure_ended(&self, tenure: &Tenure) {
        lock(&self.watched).remove(&address(tenure));
        let mut running = lock(&self.running);
        if running.get(&address(tenure)).is_some_and(|work| work.ending == Ending::Releases) {
            running.remove(&address(tenure));
        }
        drop(running);
        self.fewer.notify_waiters();
    }

    /// Whether the work of a tenure is still running.
    pub fn has(&self, tenure: &Tenure) -> bool {
        lock(&self.running).contains_key(&address(tenure))
    }

    /// Releases a handle that a shutdown or a GOAWAY has cancelled, and waits as a scoped form does. It does nothing
    /// for any other tenure: that of a scoped form is released when its work is gone.
    pub async fn release_cancelled(&self, tenure: &Tenure) {
        if lock(&self.running).get(&address(tenure)).is_some_and(|work| work.ending == Ending::Releases) {
            tenure.release();
            let _ = tenure.freed.wait().await; // a failure is an event
            self.flushed(&tenure.engine).await;
        }
    }

    /// Delays a holder that a drain has cancelled until the outboxes are empty. A program that selects between the
    /// two exits when either returns, and would lose those messages.
    pub async fn flushed(&self, engine: &Engine) {
        if !self.cancelled.happened() {
            return; // a GOAWAY has cancelled the holder, and the outboxes continue in the next session
        }
        tokio::select! {
            biased;
            () = engine.closing.wait() => {}
            () = (self.flush)(engine) => {}
        }
    }
}

/// Releases a lease when it is dropped, also if the program has kept a clone.
pub(crate) struct Scope<'a> {
    scopes: &'a Scopes,
    lease: Arc<Tenure>,
}

impl Scope<'_> {
    /// Runs the work so that a drain, close or acquire in it knows its caller.
    pub fn run<F: Future>(&self, work: F) -> impl Future<Output = F::Output> + use<F> {
        let mut leases = enclosing();
        leases.push(Arc::clone(&self.lease));
        INSIDE.scope(leases, work)
    }
}

impl Drop for Scope<'_> {
    fn drop(&mut self) {
        self.lease.release();
        lock(&self.scopes.running).remove(&address(&self.lease));
        self.scopes.fewer.notify_waiters();
    }
}
