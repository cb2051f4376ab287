use std::any::Any;
use std::collections::{HashMap, HashSet};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::{Duration, SystemTime};

use tokio::sync::watch;

use super::inventory::{Inventory, Item, Items, differences, find, sort};
use super::list::{LeaseChange, LeaseEntry, Listing};
use super::selector::Selector;
use super::service::add_observer;
use crate::base::channel::{Missable, Queue, Readers, Updates};
use crate::base::clock::Once;
use crate::base::error::{Error, failure, invalid};
use crate::base::operation::Request;
use crate::base::telemetry::event;
use crate::core::engine::{Engine, Open};
use crate::core::registration::Watcher;
use crate::core::session::Session;
use crate::core::spans::background;
use crate::generated::defaults::{GAP_BACKOFF, GAP_BACKOFF_RESET};
use crate::generated::errors::{Class, Code};
use crate::generated::lease::{LeaseListRequest, LeaseSubscribeRequest};
use crate::generated::names::{ObserverState, StaleReason, SubscriptionLostReason, event as name, operation};
use crate::generated::options::{ListOptions, ObserveOptions};

/// Checks each option's range, and the rules that a range cannot express.
fn check_options(options: &ObserveOptions) -> Result<(), Error> {
    let ObserveOptions { reconcile_min: min, reconcile_max: max, reconcile_jitter: jitter, .. } = *options;
    if jitter <= 0.0 {
        return Err(invalid(format!("reconcile_jitter must be above 0, not {jitter}")));
    }
    options.check()?;
    if max < min {
        return Err(invalid(format!("reconcile_max must be at least reconcile_min ({min:?}), not {max:?}")));
    }
    Ok(())
}

/// Returns the time between two listings without its jitter (OB-40).
fn listing_interval(options: &ObserveOptions) -> Duration {
    let ObserveOptions { expected_ttl, reconcile_min: min, reconcile_max: max, .. } = *options;
    expected_ttl.map_or(max, |ttl| (ttl / 2).clamp(min, max))
}

/// The state of an observer at one moment.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ObserverStatus {
    /// What the observer does.
    pub state: ObserverState,
    /// Why the inventory is not current.
    pub reason: Option<StaleReason>,
    /// There is an inventory.
    pub synced: bool,
    /// Whether a listing is running, or is being retried after a failure.
    pub refreshing: bool,
    /// Grows with every gap.
    pub generation: u64,
    /// Identity of the broker process that was listed, else empty.
    pub broker_lifetime: Arc<str>,
    /// Time of the last complete listing, wall clock.
    pub last_sync_at: Option<SystemTime>,
    /// The latest error. It stays.
    pub last_error: Option<Error>,
    /// Complete listings.
    pub passes: u64,
    /// Differences that a listing found and no change explained.
    pub drift_found: u64,
    /// Changes that were received.
    pub notifications: u64,
    /// Changes that slow readers lost, and that the broker dropped.
    pub dropped: u64,
    /// The number of changes that the reader has missed before this one, because it was too slow.
    pub missed: u64,
}

impl Missable for ObserverStatus {
    fn missed(&mut self) -> &mut u64 {
        &mut self.missed
    }
}

/// One step of an inventory. Applying all changes since a reset to its inventory gives the current one, apart from
/// renewals.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum InventoryChange {
    /// This inventory replaces all earlier changes.
    Reset(Inventory),
    /// A lease was granted.
    Added(LeaseEntry),
    /// A route has another holder, or another acquisition of the same.
    Changed {
        /// The lease that has ended.
        before: LeaseEntry,
        /// The lease now.
        after: LeaseEntry,
    },
    /// A lease has ended.
    Removed(LeaseEntry),
    /// The inventory is not current any more, and does not move.
    Stale(StaleReason),
    /// The inventory is current again.
    Fresh,
}

/// A change of a route; without an item it is free.
struct Pushed {
    revision: u64,
    item: Option<Arc<Item>>,
}

struct View {
    now: ObserverStatus,
    readers: Readers<ObserverStatus>,
    loops: Vec<Queue<Result<InventoryChange, Error>>>,
    items: Arc<Items>,
    version: u64,        // of the view; 0: there is none
    revision: u64,       // of the family at the view
    source: Option<u64>, // whose changes count; None: behind a gap
    live: bool,          // the view follows the changes of the source
    /// Newest change of each route while a listing runs or is tried again; None: none does, or it is in vain.
    changed: Option<HashMap<String, Pushed>>,
    drift: HashSet<String>, // routes that the last listing found different, until a change explains them
    begun: u64,             // listings
    synced_at: Duration,
}

impl View {
    /// Lets no change and no running listing count any more.
    fn freeze(&mut self) {
        self.source = None;
        self.live = false;
        self.changed = None;
    }
}

/// What an observer knows, and what it is told.
pub(super) struct Observed {
    engine: Arc<Engine>,
    selector: Selector,
    options: ObserveOptions,
    view: Mutex<View>,
    /// Number of the listing that a program asks for.
    wanted: watch::Sender<u64>,
    /// Number of the listing that made the view.
    listed: watch::Sender<u64>,
    /// Why the observer has ended.
    over: Once<Error>,
}

/// Keeps an inventory of the leases that match a selector: it subscribes, lists once, and applies every change from
/// then on. After every gap (a lost connection, a restart of the broker, a registration that the broker has ended) the
/// inventory is stale until a new listing is complete; nothing is replayed.
pub struct InventoryObserver {
    observed: Arc<Observed>,
    _client: Arc<Open>,
}

impl InventoryObserver {
    pub(crate) fn start(client: &Arc<Open>, selector: &str, options: ObserveOptions) -> Result<Self, Error> {
        let engine = client.engine();
        let check = || {
            check_options(&options)?;
            LeaseListRequest::check(selector).map_err(invalid)?; // of leases, and of no other domain
            selector.parse()
        };
        let named = |error: Error| error.named(operation::LEASE_OBSERVE, selector);
        let selector = check().map_err(named)?;
        let now = ObserverStatus {
            state: ObserverState::Starting,
            reason: None,
            synced: false,
            refreshing: false,
            generation: 1,
            broker_lifetime: "".into(),
            last_sync_at: None,
            last_error: None,
            passes: 0,
            drift_found: 0,
            notifications: 0,
            dropped: 0,
            missed: 0,
        };
        let view = View {
            now,
            readers: Readers::default(),
            loops: Vec::new(),
            items: Arc::default(),
            version: 0,
            revision: 0,
            source: None,
            live: false,
            changed: None,
            drift: HashSet::new(),
            begun: 0,
            synced_at: Duration::ZERO,
        };
        let observed = Arc::new(Observed {
            engine: Arc::clone(engine),
            selector,
            options,
            view: Mutex::new(view),
            wanted: watch::Sender::new(0),
            listed: watch::Sender::new(0),
            over: Once::new(),
        });
        add_observer(engine, &observed).map_err(named)?;
        let ending = Arc::clone(&observed);
        let finally = move || ending.end(failure(Code::ConnLost, "the task of the observer has ended"));
        engine.spawn(background(Arc::clone(&observed).run()), finally);
        Ok(Self { observed, _client: Arc::clone(client) })
    }

    /// What is observed.
    #[must_use]
    pub fn selector(&self) -> &Selector {
        &self.observed.selector
    }

    /// The current inventory, None when there is none yet.
    #[must_use]
    pub fn snapshot(&self) -> Option<Inventory> {
        self.observed.engine.look();
        let view = self.observed.lock();
        (view.version > 0).then(|| self.observed.inventory(&view))
    }

    /// The current status.
    #[must_use]
    pub fn status(&self) -> ObserverStatus {
        self.observed.engine.look();
        self.observed.lock().now.clone()
    }

    /// Returns the current status and then every change of state and reason, until the observer has ended.
    #[must_use]
    pub fn status_changes(&self) -> Updates<ObserverStatus> {
        let View { readers, now, .. } = &mut *self.observed.lock();
        readers.follow(self.observed.engine.options.status_events, now.clone(), self.observed.over.happened())
    }

    /// Returns what changes, beginning with a reset to the current inventory as soon as there is one. Every reader gets
    /// every change; one that falls behind loses what it has not read and gets a reset instead. The changes end when
    /// the observer is closed, and with an error when it has failed.
    #[must_use]
    pub fn changes(&self) -> Updates<Result<InventoryChange, Error>> {
        let mut view = self.observed.lock();
        view.loops.retain(|queue| !queue.ended());
        let queue = Queue::new(self.observed.options.change_buffer);
        if view.version > 0 {
            queue.put(vec![Ok(InventoryChange::Reset(self.observed.inventory(&view)))], |_, _| {});
        }
        match self.observed.over.get() {
            Some(reason) => queue.end(ending(&reason).map(Err)),
            None => view.loops.push(queue.clone()),
        }
        Updates::new(&queue, None)
    }

    /// Waits for the first complete inventory.
    ///
    /// # Errors
    ///
    /// The reason for which the observer has ended.
    pub async fn ready(&self) -> Result<(), Error> {
        self.observed.listed(1).await
    }

    /// Asks for a complete listing, and waits until it has become the inventory.
    ///
    /// # Errors
    ///
    /// The reason for which the observer has ended.
    pub async fn refresh(&self) -> Result<(), Error> {
        let next = self.observed.lock().begun + 1;
        self.observed.wanted.send_replace(next);
        self.observed.listed(next).await
    }

    /// Ends the observer at once. The last inventory can still be read.
    pub fn close(&self) {
        self.observed.end(failure(Code::ConnClosed, "the observer was closed"));
    }
}

impl Drop for InventoryObserver {
    fn drop(&mut self) {
        self.close();
    }
}

/// Returns with what the changes end: nothing when the program has closed the observer or its client.
fn ending(reason: &Error) -> Option<Error> {
    Some(reason.clone()).filter(|reason| reason.code() != Code::ConnClosed || reason.lockout().is_some())
}

fn too_large() -> Error {
    failure(Code::ObsViewTooLarge, "more leases match than max_items")
}

impl Observed {
    fn lock(&self) -> MutexGuard<'_, View> {
        self.view.lock().expect("nobody panics with the lock")
    }

    /// Changes the view, and reports another state or reason without the lock: whoever takes the event may look at the
    /// observer.
    fn change_view<T>(&self, change: impl FnOnce(&mut View) -> T) -> T {
        let mut view = self.lock();
        let before = (view.now.state, view.now.reason);
        let result = change(&mut view);
        let error = (before != (view.now.state, view.now.reason)).then(|| view.now.last_error.clone());
        drop(view);
        if let Some(error) = error {
            event(name::OBSERVER_STATE, self.selector.as_str(), 0, error.as_ref().map(|error| error as _));
        }
        result
    }

    /// Waits until a listing of that number or a later one is the view.
    async fn listed(&self, number: u64) -> Result<(), Error> {
        let mut listed = self.listed.subscribe();
        let reason = tokio::select! {
            biased;
            reason = self.over.wait() => reason,
            _ = listed.wait_for(|&listed| listed >= number) => return Ok(()),
        };
        Err(reason.named(operation::LEASE_OBSERVE, self.selector.as_str()))
    }

    /// Follows one session after the other. The first recovery from a gap begins at once, the next ones after a growing
    /// delay, until a minute has passed without a gap (OB-43).
    async fn run(self: Arc<Self>) {
        let clock = self.engine.clock();
        let follow = async {
            let mut attempt = 0;
            while !self.over.happened() {
                let session = self.engine.next_session().await;
                let began = clock.now();
                self.follow(&session).await;
                if clock.now().saturating_sub(began) >= GAP_BACKOFF_RESET {
                    attempt = 0;
                }
                if attempt > 0 {
                    clock.sleep(self.engine.delay(GAP_BACKOFF, attempt - 1)).await;
                }
                attempt += 1;
            }
        };
        tokio::select! {
            biased;
            _ = self.over.wait() => {}
            () = follow => {}
        }
    }

    /// Keeps the view in one session until the next gap.
    async fn follow(self: &Arc<Self>, session: &Arc<Session>) {
        let number = self.begin(&session.lifetime);
        let gap = Arc::new(Once::new());
        let source: Arc<dyn Watcher> = Arc::new(Source { observed: Arc::clone(self), number, gap: Arc::clone(&gap) });
        let keep = async {
            let request = LeaseSubscribeRequest { selector: self.selector.as_str().to_owned(), ..Default::default() };
            let _watching = session.watch(&request, source).await?;
            let mut failures = 0;
            loop {
                let wait = match self.list(session).await {
                    Ok(()) => {
                        failures = 0;
                        self.engine.spread(listing_interval(&self.options), self.options.reconcile_jitter) // OB-41
                    }
                    Err(error) => {
                        if !gap.happened() {
                            self.fail(&error);
                        }
                        failures += 1;
                        self.engine.delay(GAP_BACKOFF, failures - 1)
                    }
                };
                let begun = self.lock().begun;
                self.engine.clock().at_most(wait, self.wanted.subscribe().wait_for(|&wanted| wanted > begun)).await;
            }
        };
        tokio::select! {
            biased;
            () = gap.wait() => {}
            result = keep => if let Err::<std::convert::Infallible, Error>(error) = result && !gap.happened() {
                self.fail(&error);
            },
        }
    }

    /// Lets the changes of a registration count that is about to be made.
    fn begin(&self, lifetime: &str) -> u64 {
        self.change_view(|view| {
            let number = view.now.generation;
            view.source = Some(number);
            let restarted = &*view.now.broker_lifetime != lifetime;
            if view.now.reason == Some(StaleReason::Disconnected) && restarted {
                self.shift(view, Some(StaleReason::BrokerRestarted)); // the same gap (OB-30)
            }
            number
        })
    }

    /// Notes why a registration or a listing has failed. Some errors end the observer, but none of a selector that was
    /// accepted once (OB-37).
    fn fail(&self, error: &Error) {
        let unseen = self.change_view(|view| {
            if self.over.happened() {
                return false;
            }
            view.now.last_error = Some(error.clone());
            let since = self.engine.clock().now().saturating_sub(view.synced_at);
            let overdue = view.live && since >= 3 * listing_interval(&self.options); // OB-36
            let reason = if overdue { Some(StaleReason::NoRecentPass) } else { view.now.reason };
            self.shift(view, reason);
            view.version == 0
        });
        let refused = error.from_broker() && !error.passes();
        if (refused && unseen) || error.code() == Code::ObsViewTooLarge || error.is(Class::SubscriptionLimit) {
            self.end(error.clone());
        }
    }

    /// Makes the view anew out of a complete listing and of the changes that come meanwhile.
    async fn list(&self, session: &Arc<Session>) -> Result<(), Error> {
        let number = self.change_view(|view| {
            view.begun += 1;
            view.changed = Some(HashMap::new()); // from now on changes are kept for it
            let reason = view.now.reason;
            self.shift(view, reason);
            view.begun
        });
        let options = ListOptions::default().page_size(self.options.page_size);
        let mut pages = Listing::new(&self.engine, Some(Arc::clone(session)), self.selector.as_str(), options);
        let mut found = Items::new();
        let mut revision = 0;
        while let Some((page, at)) = pages.next().await? {
            let seen = self.engine.clock().now();
            found.extend(page.items.into_iter().map(|entry| Arc::new(Item { entry, seen })));
            if found.len() > self.options.max_items {
                return Err(too_large());
            }
            revision = at;
        }
        sort(&mut found)?;
        self.change_view(|view| self.install(view, found, revision, &session.lifetime))?;
        self.listed.send_replace(number);
        Ok(())
    }

    /// Makes a listing the view, together with the changes that are newer.
    fn install(&self, view: &mut View, mut next: Items, revision: u64, lifetime: &str) -> Result<(), Error> {
        let ObserveOptions { change_buffer, include_renewals, max_items, .. } = self.options;
        let Some(changed) = &view.changed else {
            return Err(failure(Code::RequestOverload, "the listing has missed changes"));
        };
        let mut newest = revision; // assigned and not compared with the old one: it starts again at 0 with the broker
        if changed.values().any(|change| change.revision > revision) {
            next.retain(|item| changed.get(&item.entry.route).is_none_or(|change| change.revision <= revision));
            for change in changed.values().filter(|change| change.revision > revision) {
                newest = newest.max(change.revision);
                next.extend(change.item.clone());
            }
            sort(&mut next)?;
        }
        if next.len() > max_items {
            return Err(too_large());
        }
        let is_first = view.version == 0;
        let stale = view.now.reason.is_some();
        let mut changes = Vec::new();
        let mut drift = HashSet::new();
        let mut moved = is_first;
        for (before, after) in differences(&view.items, &next) {
            let renewal = before.zip(after).filter(|(before, after)| before.same_holding(after));
            if renewal.is_some_and(|(before, after)| before.entry.renewals == after.entry.renewals) {
                continue;
            }
            moved = true;
            if view.live && renewal.is_none() {
                drift.extend(before.or(after).map(|item| item.entry.route.clone()));
            }
            if changes.len() <= change_buffer && (renewal.is_none() || include_renewals) {
                changes.extend(self.change(before, after));
            }
        }
        view.now.drift_found += view.drift.len() as u64;
        view.drift = drift;
        view.version += u64::from(moved);
        view.items = Arc::new(next);
        view.revision = newest;
        view.changed = None;
        view.live = true;
        view.synced_at = self.engine.clock().now();
        view.now.synced = true;
        view.now.broker_lifetime = lifetime.into();
        view.now.last_sync_at = Some(self.engine.clock().wall());
        view.now.passes += 1;
        self.shift(view, None);
        if is_first || changes.len() > change_buffer {
            changes = vec![InventoryChange::Reset(self.inventory(view))];
        } else if stale {
            changes.push(InventoryChange::Fresh);
        }
        self.put(view, changes);
        Ok(())
    }

    /// Applies a change when it is read.
    fn push(&self, source: u64, change: &LeaseChange) {
        let mut view = self.lock();
        if view.source != Some(source) {
            return;
        }
        let LeaseChange { route, revision, held } = change;
        let seen = self.engine.clock().now();
        let item = held.clone().map(|entry| Arc::new(Item { entry, seen }));
        view.now.notifications += 1;
        view.drift.remove(route);
        if let Some(changed) = &mut view.changed {
            changed.insert(route.clone(), Pushed { revision: *revision, item: item.clone() });
            if changed.len() > self.options.max_items {
                view.changed = None; // the listing is made again
            }
        }
        if !view.live || *revision <= view.revision {
            return;
        }
        let place = find(&view.items, route);
        if place.is_err() && item.is_some() && view.items.len() == self.options.max_items {
            drop(view);
            return self.end(too_large());
        }
        view.revision = *revision;
        let before = place.ok().map(|at| Arc::clone(&view.items[at]));
        if before.is_none() && item.is_none() {
            return; // LI-04
        }
        let items = Arc::make_mut(&mut view.items);
        match (place, item.clone()) {
            (Ok(at), Some(item)) => items[at] = item,
            (Ok(at), None) => drop(items.remove(at)),
            (Err(at), item) => items.splice(at..at, item).for_each(drop),
        }
        view.version += 1;
        let changes = self.change(before.as_ref(), item.as_ref()).into_iter().collect();
        self.put(&mut view, changes);
    }

    /// Freezes the view: changes may have been missed (OB-30).
    fn gap(&self, source: u64, lost: &Error) {
        let reason = match lost.subscription_lost() {
            Some(SubscriptionLostReason::SubscriptionEnded) => StaleReason::SubscriptionEnded,
            Some(SubscriptionLostReason::DecodeError) => StaleReason::DecodeError,
            _ => StaleReason::Disconnected,
        };
        self.change_view(|view| {
            if view.source != Some(source) {
                return;
            }
            view.freeze();
            view.now.last_error = Some(lost.clone());
            view.now.dropped += lost.dropped();
            view.now.generation += 1;
            self.shift(view, Some(reason));
        });
    }

    /// Notes why the view is not current, and derives the state from that and everything else.
    fn shift(&self, view: &mut View, cause: Option<StaleReason>) {
        let listing = view.changed.is_some();
        let over = self.over.get();
        let state = match (&over, view.live, cause) {
            (Some(_), _, Some(StaleReason::Closed)) => ObserverState::Closed,
            (Some(_), ..) => ObserverState::Failed,
            (_, true, None) => ObserverState::Ready,
            (_, false, _) if listing => ObserverState::Syncing,
            _ if view.version > 0 => ObserverState::Stale,
            _ => ObserverState::Starting,
        };
        let reason = cause.filter(|_| view.version > 0 || over.is_some()); // there is nothing that could be stale
        let before = (view.now.state, view.now.reason);
        view.now.state = state;
        view.now.reason = reason;
        view.now.refreshing = listing;
        if before == (state, reason) {
            return;
        }
        if let (None, Some(reason), None) = (before.1, reason, &over) {
            self.put(view, vec![InventoryChange::Stale(reason)]);
        }
        view.readers.put(&view.now, over.is_some());
    }

    /// Ends the observer.
    pub fn end(&self, reason: Error) {
        self.change_view(|view| {
            if !self.over.set(reason.clone()) {
                return;
            }
            view.freeze();
            let last = ending(&reason);
            if last.is_some() {
                view.now.last_error = Some(reason);
            }
            self.shift(view, Some(if last.is_some() { StaleReason::Failed } else { StaleReason::Closed }));
            for queue in view.loops.drain(..) {
                queue.end(last.clone().map(Err));
            }
        });
    }

    /// Makes the difference of one route.
    fn change(&self, before: Option<&Arc<Item>>, after: Option<&Arc<Item>>) -> Option<InventoryChange> {
        let before = before.map(|item| item.aged(self.engine.clock().now()));
        Some(match (before, after.map(|item| item.entry.clone())) {
            (Some(before), Some(after)) => InventoryChange::Changed { before, after },
            (Some(before), None) => InventoryChange::Removed(before),
            (None, after) => InventoryChange::Added(after?),
        })
    }

    /// Hands changes that were made together to every reader.
    fn put(&self, view: &mut View, changes: Vec<InventoryChange>) {
        view.loops.retain(|queue| !queue.ended());
        let mut dropped = 0;
        for queue in &view.loops {
            queue.put(changes.iter().cloned().map(Ok).collect(), |unread, items| {
                dropped += (unread.len() + items.len()) as u64;
                unread.clear();
                unread.push_back(Ok(InventoryChange::Reset(self.inventory(view))));
            });
        }
        view.now.dropped += dropped;
    }

    fn inventory(&self, view: &View) -> Inventory {
        Inventory {
            items: Arc::clone(&view.items),
            now: self.engine.clock().now(),
            version: view.version,
            broker_lifetime: Arc::clone(&view.now.broker_lifetime),
            taken_at: self.engine.clock().wall(),
            stale: view.now.reason.is_some(),
        }
    }
}

/// What an observer watches in one session.
struct Source {
    observed: Arc<Observed>,
    number: u64,
    gap: Arc<Once<()>>,
}

impl Watcher for Source {
    fn pushed(&self, item: &dyn Any) -> bool {
        let change: &LeaseChange = item.downcast_ref().expect("the domain decides the type");
        self.observed.push(self.number, change);
        true
    }

    fn ended(&self, lost: Error) {
        self.observed.gap(self.number, &lost);
        self.gap.set(());
    }
}
