//! The scoped forms of a client, whose work a shutdown cancels before it releases their leases (L-108).
//!
//! A cancelled lease looks lost to its work, but is renewed until that work is gone. Otherwise the next holder would
//! start while this one still writes.

use std::collections::BTreeMap;
use std::pin::Pin;
use std::sync::{Arc, Mutex};

use tokio::sync::Notify;

use super::handle::Held;
use crate::base::clock::{Finally, Once};
use crate::base::error::{Error, closed};
use crate::base::logging::lease_released_early;
use crate::base::mutex::lock;
use crate::core::engine::Engine;
use crate::core::service::Service;

tokio::task_local! {
    /// The leases whose work is being polled, outermost first.
    static INSIDE: Vec<Arc<Held>>;
}

fn enclosing() -> Vec<Arc<Held>> {
    INSIDE.try_with(Vec::clone).unwrap_or_default()
}

fn address(lease: &Arc<Held>) -> usize {
    Arc::as_ptr(lease).addr()
}

/// Waits until the client has sent the messages that it holds in memory.
pub(crate) type Flush = fn(&Engine) -> Pin<Box<dyn Future<Output = ()> + Send + '_>>;

/// Which step of a shutdown cancels the work.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Shutdown {
    Drain,
    Close,
}

/// Work that has not ended.
struct Work {
    lease: Arc<Held>,
    /// It ends by itself after its cancellation, instead of being dropped.
    finishes: bool,
    /// How many calls of drain or close it is awaiting.
    shutdowns: usize,
    /// A shutdown has waited for it in vain.
    overdue: bool,
}

impl Work {
    /// Whether a shutdown cancels it and waits for it. Work that awaits a shutdown cannot return before that has ended.
    /// A close can still drop it, but a drain would thereby drop itself.
    fn is_awaited(&self, by: Shutdown) -> bool {
        let can_end = self.shutdowns == 0 || by == Shutdown::Close && !self.finishes;
        can_end && !self.overdue && !self.lease.is_over()
    }
}

/// The running scoped forms of a client.
pub(crate) struct Scopes {
    /// By the address of their lease.
    running: Mutex<BTreeMap<usize, Work>>,
    /// Happens when a shutdown cancels the work. No further work starts.
    pub(super) cancelled: Once<()>,
    /// A shutdown may have less to wait for.
    fewer: Notify,
    flush: Flush,
}

impl Service for Scopes {}

impl Scopes {
    pub fn new(flush: Flush) -> Self {
        Self { running: Mutex::default(), cancelled: Once::new(), fewer: Notify::new(), flush }
    }

    /// Begins the scope of a lease, unless a shutdown has cancelled the others.
    pub(super) fn enter(&self, lease: &Arc<Held>, finishes: bool) -> Result<Scope<'_>, Error> {
        let mut running = lock(&self.running);
        if self.cancelled.happened() {
            return Err(closed()); // with the lock, or a shutdown in another thread could miss the work
        }
        running.insert(address(lease), Work { lease: Arc::clone(lease), finishes, shutdowns: 0, overdue: false });
        Ok(Scope { scopes: self, lease: Arc::clone(lease) })
    }

    /// Notes that the calling work, and any that encloses it, awaits a shutdown until the result is dropped.
    pub fn await_shutdown(&self) -> impl Drop + use<'_> {
        let callers = enclosing();
        self.change(&callers, |work| work.shutdowns += 1);
        Finally(move || self.change(&callers, |work| work.shutdowns -= 1))
    }

    fn change(&self, leases: &[Arc<Held>], change: impl Fn(&mut Work)) {
        let mut running = lock(&self.running);
        for lease in leases {
            running.entry(address(lease)).and_modify(&change);
        }
        drop(running);
        self.fewer.notify_waiters();
    }

    /// Gives the work its lost signal. The leases are still renewed.
    pub fn cancel(&self, by: Shutdown) {
        let running = lock(&self.running);
        self.cancelled.set(());
        for work in running.values().filter(|work| by == Shutdown::Close || work.is_awaited(by)) {
            work.lease.cancel(closed());
        }
    }

    /// Waits until the cancelled work is gone or has lost its lease, for as long as a close waits for handlers. Work
    /// that outlasts this is not waited for again.
    pub async fn wait(&self, engine: &Engine, by: Shutdown) {
        let gone = async {
            loop {
                let fewer = self.fewer.notified();
                if !lock(&self.running).values().any(|work| work.is_awaited(by)) {
                    return;
                }
                fewer.await;
            }
        };
        if engine.clock().at_most(engine.options.handler_grace(), gone).await.is_none() {
            for work in lock(&self.running).values_mut() {
                work.overdue |= work.is_awaited(by);
            }
        }
    }

    /// Tells a waiting shutdown that a lease has ended, which it then need not protect.
    pub(super) fn lease_ended(&self) {
        self.fewer.notify_waiters();
    }

    /// Whether the work of a lease is still running.
    pub(super) fn has(&self, lease: &Arc<Held>) -> bool {
        lock(&self.running).contains_key(&address(lease))
    }

    /// Logs each lease that is about to be released although its work has outlasted the wait.
    pub(super) fn report_overdue(&self, owner: &str) {
        let is_late = |work: &&Work| work.overdue && !work.lease.is_over();
        let late: Vec<_> = lock(&self.running).values().filter(is_late).map(|work| Arc::clone(&work.lease)).collect();
        for lease in late {
            lease_released_early(owner, lease.route());
        }
    }

    /// Delays a scoped form that a drain has cancelled until the outboxes are empty. A program that selects between the
    /// two exits when either returns, and would lose those messages.
    pub(super) async fn flushed(&self, engine: &Engine) {
        tokio::select! {
            biased;
            () = engine.closing.wait() => {}
            () = (self.flush)(engine) => {}
        }
    }
}

/// Releases a lease when it is dropped, also if the program has kept a clone.
pub(super) struct Scope<'a> {
    scopes: &'a Scopes,
    lease: Arc<Held>,
}

impl Scope<'_> {
    /// Runs the work so that a drain or close in it knows its caller.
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
