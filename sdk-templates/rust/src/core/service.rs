//! How the connection reports to the domains, which it does not know.
//!
//! A service is a domain's state for one client, which `Engine::state` finds by its type.
//! State that ends with a session is kept in that session's [`Locals`], under its lock. So a domain can send a record
//! and note it in one critical section.

use std::any::Any;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use super::session::{Session, State};
use crate::base::error::Error;

/// Something to do without the lock of the session, because it calls what others have written.
pub(crate) type Then = Vec<Box<dyn FnOnce() + Send>>;

/// One domain's part of a client. A method that gets a [`State`] runs under the session's lock: it must not lock the
/// session again or call the program, and returns such work as [`Then`].
pub(crate) trait Service: Any + Send + Sync {
    /// The types of the uncorrelated records that [`received`](Self::received) gets.
    fn pushes(&self) -> &'static [u16] {
        &[]
    }

    /// The types of the requests whose successes [`succeeded`](Self::succeeded) gets.
    fn requests(&self) -> &'static [u16] {
        &[]
    }

    /// Notes that a session is about to take the client's calls. `restarted`: the previous session belonged to another
    /// broker lifetime.
    fn opened(&self, _session: &Session, _restarted: bool) {}

    /// Acts on a push. An error ends the session.
    fn received(&self, _session: &Arc<Session>, _state: &mut State, _kind: u16, _value: &[u8]) -> Result<Then, Error> {
        Ok(Vec::new())
    }

    /// Notes the success of a request, even of a cancelled one, before its caller can see it. It runs under the
    /// session's lock.
    fn succeeded(&self) {}

    /// Whether a drain must wait for work of this domain in a session.
    fn busy(&self, _state: &mut State) -> bool {
        false
    }

    /// How long the domain can be without a session before it loses something.
    fn time_left(&self) -> Duration {
        Duration::MAX
    }

    /// Ends what belonged to a session, before any other task can see that the session is over.
    fn ended(&self, _session: &Session, _state: &mut State, _reason: &Error) -> Then {
        Vec::new()
    }
}

/// The services of a client, in the order in which they are told of a session's beginning and end.
pub(super) struct Services {
    all: Vec<Box<dyn Service>>,
    /// The index of the service for each record type.
    by_push: BTreeMap<u16, usize>,
    by_request: BTreeMap<u16, usize>,
}

impl Services {
    pub fn new(all: Vec<Box<dyn Service>>) -> Self {
        let table = |types: fn(&dyn Service) -> &'static [u16]| {
            let mut table = BTreeMap::new();
            for (index, service) in all.iter().enumerate() {
                for &kind in types(&**service) {
                    let earlier = table.insert(kind, index);
                    assert!(earlier.is_none(), "two services want the records of type {kind}");
                }
            }
            table
        };
        Self { by_push: table(Service::pushes), by_request: table(Service::requests), all }
    }

    pub fn iter(&self) -> impl Iterator<Item = &dyn Service> {
        self.all.iter().map(|service| &**service)
    }

    pub fn get<T: Service>(&self) -> &T {
        self.iter().find_map(|service| (service as &dyn Any).downcast_ref()).expect("the client lists every service")
    }

    pub fn for_push(&self, kind: u16) -> Option<&dyn Service> {
        self.by_push.get(&kind).map(|&index| &*self.all[index])
    }

    pub fn for_request(&self, kind: u16) -> Option<&dyn Service> {
        self.by_request.get(&kind).map(|&index| &*self.all[index])
    }
}

/// The domains' state in one session: at most one value of each type.
#[derive(Default)]
pub(crate) struct Locals(Vec<Box<dyn Any + Send>>);

impl Locals {
    /// Returns the value of a type, which begins as the default.
    pub fn get<T: Any + Send + Default>(&mut self) -> &mut T {
        let index = self.0.iter().position(|local| local.is::<T>()).unwrap_or_else(|| {
            self.0.push(Box::new(T::default()));
            self.0.len() - 1
        });
        self.0[index].downcast_mut().expect("it was found by its type")
    }

    /// Returns the value of a type, and leaves the default.
    pub fn take<T: Any + Send + Default>(&mut self) -> T {
        std::mem::take(self.get())
    }
}
