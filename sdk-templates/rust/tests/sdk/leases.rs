//! Leases under random schedules of faults, in virtual time.

use std::cell::{Cell, RefCell};
use std::collections::HashSet;
use std::time::Duration;

use fitzwire::testing::ManualClock;
use fitzwire::{AcquireOptions, Client, Lease, LeaseState};

use crate::support::chance::Chance;
use crate::support::network::{Network, simulate_schedules};

const ROUTE: &str = "lease://a/b/c";

/// Two users of one client that want one route, a rival that wants it too and that no fault reaches, and random faults.
struct World {
    clock: ManualClock,
    chance: Chance,
    handles: RefCell<Vec<Lease>>, // of the client, until it has seen their end
    tokens: RefCell<HashSet<(String, u64)>>,
    over: Cell<bool>,
    grants: Cell<u64>,
}

impl World {
    /// Notes a new handle. No other one may have its token.
    fn granted(&self, lease: &Lease) {
        let token = (lease.broker_lifetime().to_owned(), lease.fencing_token());
        assert!(self.tokens.borrow_mut().insert(token), "two handles with one fencing token");
    }

    fn looks_held(&self) -> bool {
        self.handles.borrow().iter().any(|lease| lease.state() == LeaseState::Held)
    }

    /// Acquires, holds for a while, extends and releases, again and again, and gives up at random moments.
    async fn use_route(&self, client: Client) {
        let Self { clock, chance, .. } = self;
        while !self.over.get() {
            let long = chance.one(3); // the end of the session comes first
            let ttl = if long { Duration::from_secs(3600) } else { chance.seconds(20) };
            let terms =
                AcquireOptions::ttl(ttl).wait(Duration::from_secs(1 + chance.below(3) * 20)).auto_renew(!chance.one(4));
            let patience = chance.ms(if chance.one(3) { 100 } else { 60_000 });
            let lease = tokio::select! {
                lease = client.lease().acquire(ROUTE, terms) => lease.ok(),
                () = clock.sleep(patience) => None,
            };
            let Some(lease) = lease else {
                clock.sleep(chance.ms(5000)).await;
                continue;
            };
            assert!(!self.looks_held(), "two live handles of one client");
            self.granted(&lease);
            self.handles.borrow_mut().push(lease.clone());
            let until = clock.now() + chance.ms(60_000);
            while lease.state() == LeaseState::Held && clock.now() < until {
                clock.sleep(chance.ms(20_000)).await;
                if !long {
                    let extended = lease.extend(chance.seconds(20));
                    if chance.one(5) {
                        tokio::select! { _ = extended => {}, () = clock.sleep(chance.ms(100)) => {} }
                    } else {
                        let _ = extended.await;
                    }
                }
            }
            self.handles.borrow_mut().clear();
            if chance.one(2) {
                let _ = lease.release().await;
            }
        }
    }

    /// Acquires whenever the broker allows it. That is the moment at which the client must know.
    async fn compete(&self, rival: Client) {
        let Self { clock, chance, .. } = self;
        while !self.over.get() {
            let Ok(lease) = rival.lease().acquire(ROUTE, AcquireOptions::ttl(Duration::from_secs(30))).await else {
                clock.sleep(Duration::from_millis(100)).await;
                continue;
            };
            self.granted(&lease);
            self.grants.set(self.grants.get() + 1);
            assert!(!self.looks_held(), "another client was granted the route while a handle looks held");
            clock.sleep(chance.ms(3000)).await;
            let _ = lease.release().await;
            clock.sleep(chance.ms(10_000)).await;
        }
    }

    /// Does one random thing to the network of the client.
    async fn fault(&self, network: &Network) {
        let Self { clock, chance, .. } = self;
        let long = chance.ms(100_000); // the broker keeps the leases of a silent client for 30 s
        match chance.below(6) {
            0 => network.cut(),
            1 => {
                network.black_hole(true);
                clock.sleep(long).await;
                if chance.one(2) {
                    network.cut();
                }
                network.black_hole(false);
            }
            2 => {
                network.refuse(true);
                network.cut();
                clock.sleep(long).await;
                network.refuse(false);
            }
            3 => network.restart(),
            4 => clock.set_wall(std::time::UNIX_EPOCH + long * 10_000),
            _ => clock.sleep(long).await,
        }
        clock.sleep(chance.ms(5000)).await;
    }
}

/// L-73, L-95 to L-100, L-104.
#[test]
fn a_lease_is_lost_before_the_broker_gives_it_to_somebody_else() {
    let grants = Cell::new(0);
    simulate_schedules(2, async |network| {
        let Network { clock, chance, .. } = network;
        network.delay(|chance| chance.ms(if chance.one(50) { 20_000 } else { 50 }));
        let client = network.client().await;
        let rival = network.reliable_client().await;
        let world = World {
            clock: clock.clone(),
            chance: chance.clone(),
            handles: RefCell::default(),
            tokens: RefCell::default(),
            over: Cell::new(false),
            grants: Cell::new(0),
        };
        let faults = async {
            for _ in 0..20 {
                world.fault(network).await;
            }
            world.over.set(true);
        };
        tokio::join!(
            world.use_route(client.clone()),
            world.use_route(client.clone()),
            world.compete(rival.clone()),
            faults
        );
        clock.sleep(Duration::from_secs(120)).await; // whatever is on its way arrives
        let info = rival.lease().query(ROUTE).await.expect("no fault reaches it");
        assert!(!info.held && info.pending_waiters == 0, "left in the broker: {info:?}");
        let stats = client.stats();
        let left = (stats.leases, stats.acquiring, stats.pending, stats.given_up, stats.queued);
        assert_eq!(left, (0, 0, 0, 0, 0), "left in the client");
        client.close().await.unwrap();
        rival.close().await.unwrap();
        clock.sleep(Duration::from_secs(60)).await; // the broker hears of it
        assert_eq!(tokio::runtime::Handle::current().metrics().num_alive_tasks(), 0, "tasks are left");
        grants.set(grants.get() + world.grants.get());
    });
    assert!(grants.get() > 0, "the schedules show nothing: nobody else was ever granted the route");
}
