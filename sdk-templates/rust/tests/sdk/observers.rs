//! Observers under random schedules of faults, in virtual time.
#![allow(clippy::cast_possible_truncation, reason = "small numbers")]

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::time::Duration;

use fitzwire::testing::ManualClock;
use fitzwire::{
    AcquireOptions, Client, Inventory, InventoryChange, LeaseEntry, ListOptions, ObserveOptions, ObserverState, Updates,
};

use crate::support::chance::Chance;
use crate::support::network::{Network, simulate_schedules};

const SELECTOR: &str = "lease://a/b/*";

/// Who holds what: one text for each acquisition, by route.
type Holders = BTreeMap<String, String>;

fn acquisition(entry: &LeaseEntry) -> String {
    format!("{} {} {:?}", entry.holder_incarnation, entry.owner_id, entry.acquired_at)
}

fn holders(entries: impl Iterator<Item = LeaseEntry>) -> Holders {
    entries.map(|entry| (entry.route.clone(), acquisition(&entry))).collect()
}

/// What was held after each change, seen by clients that no fault reaches, for each lifetime of the broker. The broker is
/// restarted only together with its history.
#[derive(Default)]
struct History(RefCell<BTreeMap<String, Vec<Holders>>>);

impl History {
    /// Follows the broker until it is restarted.
    async fn watch(&self, client: &Client) {
        let lifetime = client.status().broker_lifetime;
        let mut changes = client
            .lease()
            .subscribe(SELECTOR, fitzwire::SubscribeOptions::default().buffer(1 << 16))
            .await
            .expect("no fault reaches it");
        self.0.borrow_mut().insert(lifetime.clone(), vec![Holders::new()]);
        while let Some(Ok(change)) = changes.next().await {
            let mut all = self.0.borrow_mut();
            let revisions = all.get_mut(&lifetime).expect("it was inserted");
            let mut next = revisions.last().expect("it has the first one").clone();
            match &change.held {
                Some(entry) => drop(next.insert(change.route, acquisition(entry))),
                None => assert!(next.remove(&change.route).is_some(), "a route was released that nobody held"),
            }
            assert_eq!(change.revision, revisions.len() as u64);
            revisions.push(next);
        }
    }

    /// Returns the first revision from one on at which the inventory was that.
    fn find(&self, lifetime: &str, from: usize, view: &Holders) -> Option<usize> {
        let all = self.0.borrow();
        let revisions = all.get(lifetime)?;
        (from..revisions.len()).find(|&revision| revisions[revision] == *view)
    }
}

/// Applies the changes of an observer, some of them late.
async fn fold(
    mut changes: Updates<Result<InventoryChange, fitzwire::Error>>,
    view: &RefCell<Holders>,
    slow: impl AsyncFn(),
) {
    let mut stale = false;
    while let Some(change) = changes.next().await {
        apply(change.expect("the observer lives"), &mut view.borrow_mut(), &mut stale);
        slow().await;
    }
}

fn apply(change: InventoryChange, view: &mut Holders, stale: &mut bool) {
    match change {
        InventoryChange::Reset(inventory) => {
            *view = holders(inventory.iter());
            *stale = inventory.is_stale();
        }
        InventoryChange::Added(after) => {
            assert!(view.insert(after.route.clone(), acquisition(&after)).is_none(), "added, and it was there");
        }
        InventoryChange::Changed { before, after } => {
            let replaced = view.insert(after.route.clone(), acquisition(&after));
            assert_eq!(replaced, Some(acquisition(&before)), "changed, and it was another one");
        }
        InventoryChange::Removed(before) => {
            assert_eq!(view.remove(&before.route), Some(acquisition(&before)), "removed, and it was another one");
        }
        InventoryChange::Stale(_) => assert!(!std::mem::replace(stale, true), "stale comes twice"),
        InventoryChange::Fresh => assert!(std::mem::replace(stale, false), "fresh comes twice"),
        other => panic!("{other:?}"),
    }
}

/// Takes and frees leases, some of which expire.
async fn change(client: &Client, clock: &ManualClock, chance: &Chance, over: &Cell<bool>) {
    while !over.get() {
        let terms = AcquireOptions::ttl(chance.seconds(10)).auto_renew(!chance.one(4));
        let lease = client.lease().try_acquire(format!("lease://a/b/{}", chance.below(8)), terms).await;
        let (timer, held) = (clock.clone(), chance.ms(10_000));
        tokio::spawn(async move {
            timer.sleep(held).await;
            drop(lease);
        });
        clock.sleep(chance.ms(if chance.one(2) { 20 } else { 2000 })).await;
    }
}

/// OB-71 to OB-74, LI-08.
#[test]
fn after_any_faults_an_inventory_equals_a_listing_and_so_do_its_changes() {
    let compared = Cell::new(0);
    simulate_schedules(2, async |network| {
        let Network { clock, chance, .. } = network;
        network.delay(|chance| chance.ms(if chance.one(20) { 3000 } else { 50 }));
        let writer = network.reliable_client().await;
        let client = network.client().await;
        // The second form lists so rarely that no listing would hide a loss.
        let day = Duration::from_hours(24);
        let interval = if chance.one(2) { Duration::from_secs(5) } else { day };
        let rare =
            ObserveOptions::default().reconcile_max(interval).page_size(1 + chance.below(4) as u32).change_buffer(4);
        let observer = client.lease().observe(SELECTOR, rare).expect("it is a selector");
        let (over, folded, history) = (Cell::new(false), RefCell::default(), History::default());
        let slow = async || {
            if !over.get() {
                clock.sleep(chance.ms(300)).await;
            }
        };
        let (mut revision, mut lifetime, mut last) = (0, String::new(), Holders::new());
        // A current view is the inventory at one revision, which never goes back; a stale one does not move.
        let mut look = |inventory: Inventory| {
            let view = holders(inventory.iter());
            if lifetime != inventory.broker_lifetime() {
                (revision, lifetime) = (0, inventory.broker_lifetime().to_owned());
            }
            let found = history.find(&lifetime, revision, &view);
            assert!(found.is_some() || (inventory.is_stale() && view == last), "no revision has the view {view:?}");
            (revision, last) = (found.unwrap_or(revision), view);
            compared.set(compared.get() + 1);
        };
        let faults = async {
            for _ in 0..300 {
                clock.sleep(chance.ms(500)).await;
                observer.snapshot().into_iter().for_each(&mut look);
                match chance.below(90) {
                    0..3 => network.cut(),
                    3 => network.black_hole(true),
                    4..10 => network.black_hole(false),
                    // It shares the registration.
                    10..13 => drop(client.lease().observe(SELECTOR, ObserveOptions::default())),
                    _ => {}
                }
            }
            over.set(true);
            // The other leases end, and two empty inventories would be equal whatever was missed.
            let _kept =
                writer.lease().acquire("lease://a/b/kept", AcquireOptions::ttl(day / 24)).await.expect("it is free");
            network.black_hole(false);
            clock.sleep(Duration::from_secs(60)).await;
            let inventory = observer.snapshot().expect("there is one");
            let mut listing = writer.lease().list(SELECTOR, ListOptions::default());
            let mut listed = Vec::new();
            while let Some(entry) = listing.next().await.expect("no fault reaches it") {
                listed.push(entry);
            }
            assert_eq!(observer.status().state, ObserverState::Ready);
            assert_eq!(holders(inventory.iter()), holders(listed.into_iter()));
            assert_eq!(*folded.borrow(), holders(inventory.iter()), "the changes lead elsewhere");
            observer.close();
            client.close().await.unwrap();
            writer.close().await.unwrap();
        };
        let changes = observer.changes();
        tokio::join!(
            history.watch(&writer),
            change(&writer, clock, chance, &over),
            fold(changes, &folded, slow),
            faults
        );
    });
    assert!(compared.get() > 0);
}
