//! A fleet that balances itself: workers share routes evenly without a leader. Each watches who holds what, gives back
//! what it has too much of, and takes what is free and comes to it. Start several: `cargo run --example balance NAME`

mod share;

use std::collections::{BTreeSet, HashMap};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use fitzwire::{
    AcquireOptions, Client, ConnectOptions, Error, Inventory, InventoryObserver, Lease, LeaseState, ObserveOptions,
};
use tokio::signal::unix::{SignalKind, signal};
use tokio::time::{Instant, interval_at, timeout};

const TTL: Duration = Duration::from_secs(6);
const ROUND: Duration = Duration::from_secs(2);

struct Worker {
    name: String,
    client: Client,
    observer: InventoryObserver,
    presence: Option<(Lease, Instant)>,
    catalogue: Vec<String>,
    held: HashMap<String, (Lease, Instant)>,
}

impl Worker {
    async fn take(&self, route: &str) -> Result<Option<(Lease, Instant)>, Error> {
        let lease = self.client.lease().try_acquire(route, AcquireOptions::ttl(TTL)).await?;
        Ok(lease.map(|lease| (lease, Instant::now())))
    }

    /// Returns who is there and who holds what. Of its own leases a worker asks the handles, because the inventory is a
    /// moment behind.
    fn view(&self, inventory: &Inventory) -> (Vec<String>, HashMap<String, String>) {
        let mut workers = BTreeSet::from([self.name.clone()]);
        let mut holders = HashMap::new();
        for held in inventory.iter() {
            if held.route == format!("lease://demo/workers/{}", held.owner_id) {
                workers.insert(held.owner_id.clone());
            }
            if held.owner_id != self.name {
                holders.insert(held.route, held.owner_id);
            }
        }
        holders.extend(self.held.keys().map(|route| (route.clone(), self.name.clone())));
        (workers.into_iter().collect(), holders)
    }

    /// One look at the fleet, and what follows from it. Only the look of a round gives something back.
    async fn turn(&mut self, release: bool) -> Result<(), Error> {
        let holds = |(lease, _): &(Lease, Instant)| lease.state() == LeaseState::Held;
        self.held.retain(|_, held| holds(held));
        if !self.presence.as_ref().is_some_and(holds) {
            self.presence = self.take(&format!("lease://demo/workers/{}", self.name)).await?;
        }
        let inventory = self.observer.snapshot().filter(|inventory| !inventory.is_stale());
        let (Some((_, since)), Some(inventory)) = (&self.presence, inventory) else { return Ok(()) };
        let (workers, holders) = self.view(&inventory);
        let settled = |route: &str| self.held.get(route).is_none_or(|(_, since)| since.elapsed() >= ROUND);
        let plan = share::plan(&self.name, &workers, &self.catalogue, &holders, settled);
        // Whoever comes first after a restart of the broker would take everything: the others have a round to come
        // back.
        let alone = !self.catalogue.iter().any(|route| holders.contains_key(route)) && since.elapsed() < ROUND;
        for route in plan.release.iter().filter(|_| release) {
            if let Some((lease, _)) = self.held.remove(route) {
                lease.release().await?;
            }
        }
        for route in plan.acquire.into_iter().filter(|_| !alone) {
            if let Some(held) = self.take(&route).await? {
                self.held.insert(route, held);
            }
        }
        Ok(())
    }

    /// Takes a turn with every change and once in a round. What fails is planned again in the next one.
    async fn work(&mut self) -> Result<(), Error> {
        let nanos = SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |now| now.subsec_nanos());
        let mut rounds = interval_at(Instant::now() + ROUND.mul_f64(f64::from(nanos) / 1e9), ROUND);
        let mut changes = self.observer.changes();
        loop {
            let release = tokio::select! {
                change = changes.next() => match change {
                    Some(change) => change.map(|_| false)?,
                    None => return Ok(()),
                },
                _ = rounds.tick() => true,
            };
            // Those that have come meanwhile are seen in the same turn.
            while let Ok(Some(change)) = timeout(Duration::ZERO, changes.next()).await {
                change?;
            }
            let _ = timeout(ROUND, self.turn(release)).await;
        }
    }
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let name = std::env::args().nth(1).unwrap_or_else(|| format!("worker-{}", std::process::id()));
    let client = ConnectOptions::new().owner_id(name.clone()).connect("").await?;
    let observer = client.lease().observe("lease://demo/*/*", ObserveOptions::default().expected_ttl(TTL))?;
    let catalogue = (0..60).map(|i| format!("lease://demo/fleet/{i:02}")).collect();
    let mut worker = Worker { name, client, observer, presence: None, catalogue, held: HashMap::new() };
    worker.presence = worker.take(&format!("lease://demo/workers/{}", worker.name)).await?;
    if worker.presence.is_none() {
        return Err(format!("there is a worker {} already", worker.name).into());
    }
    println!("{} has joined", worker.name);
    let (mut interrupted, mut terminated) = (signal(SignalKind::interrupt())?, signal(SignalKind::terminate())?);
    tokio::select! {
        result = worker.work() => result?,
        _ = interrupted.recv() => {}
        _ = terminated.recv() => {}
    }
    if let Some((presence, _)) = &worker.presence {
        let _ = presence.release().await; // as long as it is there the others leave its share to this worker
    }
    worker.client.close().await?;
    Ok(())
}
