//! The patterns of docs/guides/leases.md and lease-observers.md.

use std::collections::HashMap;
use std::time::Duration;

use fitzwire::{
    AcquireOptions, Client, Code, Error, InventoryChange, Lease, ListOptions, ObserveOptions, SubscribeOptions,
};

use crate::Result;

pub async fn run(client: &Client) -> Result {
    hold(client).await?;
    try_hold(client).await?;
    take_any(client).await?;
    fence();
    list(client).await?;
    subscribe(client).await?;
    observe(client).await?;
    let last = client.lease().acquire("lease://acme/renderers/1", AcquireOptions::ttl(Duration::from_secs(30))).await?;
    let lead = async {
        await_loss(&last).await;
        last.release().await // the close waits for this
    };
    let (released, closed) = tokio::join!(lead, client.close());
    released?;
    Ok(closed?)
}

async fn work(token: u64) {
    tokio::task::yield_now().await; // stands for real I/O
    println!("writing with token {token}");
}

async fn hold(client: &Client) -> Result {
    let write = async |lease: Lease| {
        println!("writing with token {}", lease.fencing_token()); // the future is dropped when the lease is lost
        Ok::<(), Error>(())
    };
    match client.lease().run("lease://acme/renderers/1", AcquireOptions::ttl(Duration::from_secs(30)), write).await {
        Err(error) if error.lease_lost().is_some() => println!("someone else may hold it now: {error}"),
        result => result?,
    }
    Ok(())
}

async fn try_hold(client: &Client) -> Result {
    let options = AcquireOptions::ttl(Duration::from_secs(30));
    let Some(lease) = client.lease().try_acquire("lease://acme/renderers/2", options).await? else {
        return Ok(()); // another owner holds it, or this client does
    };
    tokio::select! {
        () = work(lease.fencing_token()) => lease.release().await?,
        Some(lost) = lease.ended() => return Err(lost.into()), // the work is dropped
    }
    Ok(())
}

async fn take_any(client: &Client) -> Result {
    let routes = ["lease://acme/shards/1", "lease://acme/shards/2", "lease://acme/shards/3"];
    loop {
        for route in routes {
            let lease = match client.lease().try_acquire(route, AcquireOptions::ttl(Duration::from_secs(30))).await {
                Ok(Some(lease)) => lease,
                Ok(None) => continue, // already held: try the next one
                Err(error) if matches!(error.code(), Code::ConfigInvalid | Code::LeaseUnauthorized) => {
                    return Err(error.into()); // retrying will not help
                }
                Err(_) => break, // the broker is unreachable: retry later
            };
            tokio::select! {
                () = work(lease.fencing_token()) => return Ok(lease.release().await?),
                _ = lease.ended() => {}
            }
        }
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
}

async fn await_loss(lease: &Lease) {
    if let Some(reason) = lease.ended().await.and_then(|lost| lost.lease_lost()) {
        println!("stop working: {reason}"); // expired, fenced, disconnected, ...
    }
}

/// Remembers the highest token for each route and rejects lower ones.
#[derive(Default)]
struct Store {
    tokens: HashMap<String, u64>, // highest token by route
}

impl Store {
    /// Calls `apply` unless the writer is outdated.
    fn write(&mut self, route: &str, token: u64, apply: impl FnOnce()) -> bool {
        if self.tokens.get(route).is_some_and(|highest| token < *highest) {
            return false;
        }
        self.tokens.insert(route.into(), token);
        apply(); // under &mut self, so check and write are atomic
        true
    }
}

fn fence() {
    let mut store = Store::default();
    for token in [9, 7, 10] {
        if !store.write("lease://acme/renderers/1", token, || println!("stored {token}")) {
            println!("fenced");
        }
    }
}

async fn list(client: &Client) -> Result {
    let options = AcquireOptions::ttl(Duration::from_secs(30)).owner_id("ada");
    let lease = client.lease().acquire("lease://acme/renderers/1", options).await?;
    let mut entries = client.lease().list("lease://acme/renderers/*", ListOptions::default().page_size(100));
    while let Some(entry) = entries.next().await? {
        println!("{} {}", entry.route, entry.owner_id);
    }
    let info = client.lease().query("lease://acme/renderers/1").await?;
    if let Some(owner) = info.owner_id {
        println!("{owner} holds it, with {} waiting", info.pending_waiters);
    }
    Ok(lease.release().await?)
}

async fn subscribe(client: &Client) -> Result {
    let mut changes = client.lease().subscribe("lease://acme/renderers/*", SubscribeOptions::default()).await?;
    let options = AcquireOptions::ttl(Duration::from_secs(30)).owner_id("ada");
    let lease = client.lease().acquire("lease://acme/renderers/3", options).await?;
    // After an error with subscription_lost(), subscribe again and list again.
    if let Some(change) = changes.next().await.transpose()? {
        match change.held {
            Some(held) => println!("{} is held by {}", change.route, held.owner_id),
            None => println!("{} is free", change.route),
        }
    }
    lease.release().await?;
    Ok(())
}

async fn observe(client: &Client) -> Result {
    let ttl = Duration::from_secs(30);
    let observer = client.lease().observe("lease://acme/renderers/*", ObserveOptions::default().expected_ttl(ttl))?;
    observer.ready().await?;
    let mut changes = observer.changes();
    if let Some(InventoryChange::Reset(inventory)) = changes.next().await.transpose()? {
        println!("starting over with {}", inventory.len()); // always first; the same view as observer.snapshot()
    }
    // This could be any other program.
    let _lease = client.lease().acquire("lease://acme/renderers/2", AcquireOptions::ttl(ttl)).await?;
    if let Some(InventoryChange::Added(held)) = changes.next().await.transpose()? {
        println!("{} is held", held.route); // a service would keep reading
    }
    Ok(())
}
