//! A worker of `./task fleet`: `go doc ./internal/dev/cmd/fleet` says what it does.

use std::io::{BufRead, Write};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use fitzwire::{
    AcquireOptions, Client, ConnState, ConnectOptions, InventoryObserver, Lease, LeaseState, ObserveOptions,
};
use serde_json::{Map, Value, json};
use tokio::sync::watch;

const TTL: Duration = Duration::from_secs(10);
const AGAIN: Duration = Duration::from_millis(250);
const LOOK: Duration = Duration::from_millis(100);

/// The clock that all processes of the machine share, in nanoseconds.
fn now() -> u64 {
    let now = rustix::time::clock_gettime(rustix::time::ClockId::Monotonic);
    Duration::try_from(now).map_or(0, |now| u64::try_from(now.as_nanos()).unwrap_or(u64::MAX))
}

fn write(event: &str, client: usize, name: &str, value: Value) {
    let mut line = json!({ "event": event, "client": client });
    line[name] = value;
    println!("{line}");
}

/// Reports a lease when it has ended, or when the worker does.
async fn watch_lease(client: usize, lease: &Lease, over: &mut watch::Receiver<bool>) {
    let from = now();
    let (mut at, mut until) = (from, 0);
    while lease.state() == LeaseState::Held {
        until = at;
        if *over.borrow() {
            break;
        }
        tokio::select! {
            _ = lease.ended() => {}
            _ = over.wait_for(|over| *over) => {}
            () = tokio::time::sleep(LOOK) => {}
        }
        at = now();
    }
    if until > 0 {
        let (route, lifetime, fence) = (lease.route(), lease.broker_lifetime(), lease.fencing_token());
        let held = json!({ "route": route, "lifetime": lifetime, "fence": fence, "from": from, "until": until });
        write("held", client, "lease", held);
    }
}

/// Tries at all times to hold the route of a client.
async fn compete(index: usize, client: &Client, pair: usize, mut over: watch::Receiver<bool>) {
    let route = format!("lease://fleet/{index}/{pair}");
    while !*over.borrow() {
        let leases = client.lease();
        let acquired = tokio::select! {
            acquired = leases.acquire(&route, AcquireOptions::ttl(TTL)) => acquired,
            _ = over.wait_for(|over| *over) => return,
        };
        if let Ok(lease) = acquired {
            watch_lease(index, &lease, &mut over).await;
        } else {
            tokio::time::sleep(AGAIN).await;
        }
    }
}

/// Reports every session and its end.
async fn report(index: usize, client: Client) {
    let mut changes = client.status_changes();
    drop(client);
    let mut ready = false;
    while let Some(status) = changes.next().await {
        let before = std::mem::replace(&mut ready, status.state == ConnState::Ready);
        if ready {
            println!("{}", json!({ "event": "ready", "client": index, "at": now() }));
        } else if before {
            let reason = status.reason.map_or_default(|reason| reason.to_string());
            let reason = format!("{}: {reason}", status.state);
            println!("{}", json!({ "event": "lost", "client": index, "at": now(), "reason": reason }));
        }
    }
}

type Observers = Arc<Mutex<Vec<Option<InventoryObserver>>>>;

/// Reports the view of every client.
fn views(observers: &Observers) {
    let observers = observers.lock().expect("nobody panics with the lock");
    for (index, observer) in observers.iter().enumerate() {
        let inventory =
            observer.as_ref().and_then(InventoryObserver::snapshot).filter(|inventory| !inventory.is_stale());
        let leases = inventory.iter().flat_map(fitzwire::Inventory::iter);
        let view: Map<String, Value> =
            leases.map(|held| (held.route, format!("{} {}", held.owner_id, held.holder_incarnation).into())).collect();
        write("view", index, "view", view.into());
    }
}

#[tokio::main(flavor = "current_thread")]
async fn main() {
    let args: Vec<String> = std::env::args().skip(1).collect();
    let [url, token_file, number, clients] = args.as_slice() else {
        eprintln!("arguments: URL TOKEN_FILE NUMBER CLIENTS");
        std::process::exit(2);
    };
    let (number, clients): (usize, usize) = (number.parse().unwrap_or_default(), clients.parse().unwrap_or_default());
    let (end, over) = watch::channel(false);
    let observers: Observers = Arc::new(Mutex::new((0..clients).map(|_| None).collect()));
    let seen = Arc::clone(&observers);
    std::thread::spawn(move || {
        std::io::stdin().lock().lines().map_while(Result::ok).for_each(|_| views(&seen));
        end.send_replace(true);
    });
    let run = |index: usize| {
        let options = ConnectOptions::new().token_file(token_file).owner_id(format!("{number}.{index}"));
        let (url, observers, mut over) = (url.clone(), Arc::clone(&observers), over.clone());
        tokio::spawn(async move {
            let connected = tokio::select! {
                connected = options.wait_for_broker(true).connect(url) => connected,
                _ = over.wait_for(|over| *over) => return,
            };
            let client = match connected {
                Ok(client) => client,
                Err(error) => {
                    let lost = json!({ "event": "lost", "client": index, "at": now(), "reason": error.to_string() });
                    return println!("{lost}");
                }
            };
            let observer = client.lease().observe(format!("lease://fleet/{index}/*"), ObserveOptions::default());
            observers.lock().expect("nobody panics with the lock")[index] = observer.ok();
            let reported = tokio::spawn(report(index, client.clone()));
            compete(index, &client, number / 2, over).await;
            client.close().await.expect("it has no outbox");
            let _ = reported.await;
        })
    };
    for worker in (0..clients).map(run).collect::<Vec<_>>() {
        let _ = worker.await;
    }
    std::io::stdout().flush().expect("somebody reads the events");
}
