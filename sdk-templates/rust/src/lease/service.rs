//! The state of leases in a client, and in each of its sessions.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, Weak};

use tokio::sync::Semaphore;

use super::acquire::Key;
use super::handle::Held;
use super::list::LeaseChange;
use super::observer::Observed;
use crate::base::error::Error;
use crate::base::mutex::lock;
use crate::base::operation::Message;
use crate::core::engine::Engine;
use crate::core::service::{Service, Then};
use crate::core::session::{Session, State};
use crate::generated::bounds::SDK_LIST_PARALLEL_MAX;
use crate::generated::lease::LeaseChanged;
use crate::generated::registry::domain;

/// What the leases, listings and observers of a client share.
pub(crate) struct Leases {
    /// Who holds a key or asks for it, and who waits for that.
    pub(super) lines: Mutex<HashMap<Key, Arc<tokio::sync::Mutex<()>>>>,
    /// Every acquire that is under way has one more reference.
    pub acquiring: Arc<()>,
    /// Places of the listings of observers (OB-29).
    pub(super) listings: Arc<Semaphore>,
    observers: Mutex<Vec<Weak<Observed>>>,
}

/// The leases of one session, by their place in memory.
#[derive(Default)]
struct Holdings(HashMap<usize, Arc<Held>>);

impl Leases {
    pub fn new() -> Self {
        let listings = Arc::new(Semaphore::new(usize::try_from(SDK_LIST_PARALLEL_MAX).unwrap_or(usize::MAX)));
        Self { lines: Mutex::default(), acquiring: Arc::default(), listings, observers: Mutex::default() }
    }

    /// Ends the observers of a client that is closed.
    pub fn end_observers(&self, closed: &Error) {
        let observers = std::mem::take(&mut *lock(&self.observers));
        for observer in observers.iter().filter_map(Weak::upgrade) {
            observer.end(closed.clone());
        }
    }
}

impl Service for Leases {
    fn pushes(&self) -> &'static [u16] {
        &[LeaseChanged::TYPE]
    }

    fn received(&self, session: &Arc<Session>, state: &mut State, _: u16, value: &[u8]) -> Result<Then, Error> {
        Ok(session.pushed(state, domain::LEASE, value, LeaseChange::read))
    }

    fn ended(&self, _: &Session, state: &mut State, reason: &Error) -> Then {
        let why = state.loss_reason(reason);
        let (Holdings(leases), reason) = (state.locals.take(), reason.clone());
        vec![Box::new(move || {
            for lease in leases.into_values() {
                lease.lose(why, Some(reason.clone()));
            }
        })]
    }
}

/// Adds an observer that ends with the client, unless that is closed.
pub(super) fn add_observer(engine: &Engine, observer: &Arc<Observed>) -> Result<(), Error> {
    let mut observers = lock(&engine.state::<Leases>().observers);
    engine.refused()?; // with the lock, or a close in another thread could miss the observer
    observers.retain(|one| one.strong_count() > 0);
    observers.push(Arc::downgrade(observer));
    Ok(())
}

/// Adds a lease to its session. False: the session has ended.
pub(super) fn hold(session: &Session, lease: &Arc<Held>) -> bool {
    let mut state = session.lock();
    if state.over.is_none() {
        state.locals.get::<Holdings>().0.insert(Arc::as_ptr(lease).addr(), Arc::clone(lease));
    }
    state.over.is_none()
}

pub(super) fn drop_lease(session: &Session, lease: &Arc<Held>) {
    session.lock().locals.get::<Holdings>().0.remove(&Arc::as_ptr(lease).addr());
}

/// Returns the leases of a session, including those whose release is not answered yet.
pub(crate) fn held(session: &Session) -> Vec<Arc<Held>> {
    session.lock().locals.get::<Holdings>().0.values().cloned().collect()
}
