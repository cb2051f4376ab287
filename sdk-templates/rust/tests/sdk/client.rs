//! What a client does with many calls at once, and what it leaves behind.

use std::cell::Cell;
use std::time::Duration;

use fitzwire::{AcquireOptions, Client, Code, ConnState, Error, Lease, LeaseState, ListOptions, ObserveOptions, Retry};
use futures_util::future::{join_all, try_join_all};

use crate::support::chance::Chance;
use crate::support::network::{Network, simulate};

const HOUR: Duration = Duration::from_secs(3600);
const CALLERS: u64 = 1000;
/// So many routes that none gets more waiters than the broker allows.
const CONTESTED: u64 = 50;

fn owned(i: u64) -> String {
    format!("lease://a/owned/{i}")
}

/// Does one thing, and checks that the result is its own.
async fn call(client: &Client, chance: &Chance, free: String) -> Result<(), Error> {
    if !chance.one(4) {
        let asked = owned(chance.below(CALLERS));
        let info = client.lease().query(&asked).await?;
        assert_eq!(info.owner_id, Some(asked), "a query got the answer of another");
        return Ok(());
    }
    let terms = AcquireOptions::ttl(HOUR);
    let lease = if chance.one(2) {
        let contested = format!("lease://a/contested/{}", chance.below(CONTESTED));
        client.lease().acquire(contested, terms.owner_id(free).wait(HOUR)).await?
    } else {
        let lease = client.lease().try_acquire(free, terms).await?;
        let Some(lease) = lease else { return Ok(()) }; // the release that this caller has given up is under way
        lease
    };
    lease.release().await // the broker refuses the token of another
}

/// W-44, W-57, W-58, L-73. `FITZ_REQUESTS=100000` for more.
#[test]
fn no_caller_gets_the_answer_of_another_whoever_gives_up() {
    let requests = std::env::var("FITZ_REQUESTS").map_or(5000, |text| text.parse().expect("it is a number"));
    simulate(async |network| {
        let Network { clock, chance, .. } = network;
        network.delay(|chance| chance.ms(20));
        let owner = network.reliable_client().await;
        let take = |i| owner.lease().acquire(owned(i), AcquireOptions::ttl(HOUR).owner_id(owned(i)));
        let _held = try_join_all((0..CALLERS).map(take)).await.expect("they are free");
        let client = network.client().await;
        let (left, given_up) = (Cell::new(requests), Cell::new(0));
        let caller = async |i: u64| {
            while let Some(fewer) = u64::checked_sub(left.get(), 1) {
                left.set(fewer);
                let patience = if chance.one(10) { chance.ms(40) } else { HOUR };
                tokio::select! {
                    result = call(&client, chance, format!("lease://a/free/{i}")) => match result {
                        Err(error) if error.retry() != Retry::Reconnect => panic!("{error}"),
                        _ => {}
                    },
                    () = clock.sleep(patience) => given_up.set(given_up.get() + 1),
                }
                if chance.one(20_000) {
                    network.cut();
                }
            }
        };
        join_all((0..CALLERS).map(caller)).await;
        assert!(given_up.get() > requests / 100);
        clock.sleep(Duration::from_secs(60)).await;
        let stats = client.stats();
        assert_eq!((stats.pending, stats.given_up, stats.queued, stats.leases, stats.acquiring), (0, 0, 0, 0, 0));
        for selector in ["lease://a/free/*", "lease://a/contested/*"] {
            let left = owner.lease().list(selector, ListOptions::default()).next().await.expect("no fault reaches it");
            assert!(left.is_none(), "{left:?} is held, and nobody wants it");
        }
        client.close().await.unwrap();
        owner.close().await.unwrap();
    });
}

/// Begins everything that a program can wait for, closes the client after something has been done to its network, and expects
/// that nothing is left.
fn close_leaves_nothing(prepare: impl AsyncFn(&Network)) {
    simulate(async |network| {
        let clock = &network.clock;
        let rival = network.reliable_client().await;
        let client = network.client().await;
        let terms = || AcquireOptions::ttl(HOUR).wait(HOUR);
        let _rival = rival.lease().acquire("lease://a/b/rival", terms()).await.expect("it is free");
        let mine: Lease = client.lease().acquire("lease://a/b/mine", terms()).await.expect("it is free");
        let observer = client.lease().observe("lease://**", ObserveOptions::default()).expect("it is a selector");
        observer.ready().await.expect("it can be listed");
        let mut changes = client
            .lease()
            .subscribe("lease://a/b/*", fitzwire::SubscribeOptions::default())
            .await
            .expect("it is a selector");
        let mut states = client.status_changes();
        let leases = client.lease();
        let waiting = async {
            tokio::join!(
                leases.acquire("lease://a/b/rival", terms()), // in the line of the broker
                leases.acquire("lease://a/b/mine", terms()),  // in the line of the client
                leases.run("lease://a/b/run", terms(), |_| std::future::pending::<Result<(), Error>>()),
                changes.next(),
                observer.refresh(),
                async { while states.next().await.is_some() {} },
            )
        };
        let close = async {
            clock.sleep(Duration::from_secs(1)).await;
            prepare(network).await;
            let began = clock.now();
            client.close().await.unwrap();
            assert!(clock.now().saturating_sub(began) <= Duration::from_secs(5));
        };
        let ((queued, lined, ran, change, _, ()), ()) = tokio::join!(waiting, close);
        assert!(queued.is_err() && lined.is_err() && ran.is_err());
        assert!(matches!(change, Some(Ok(_) | Err(_))));
        assert_eq!(client.status().state, ConnState::Closed);
        assert_ne!(mine.state(), LeaseState::Held);
        let late = client.lease().query("lease://a/b/mine").await.expect_err("the client is closed");
        assert_eq!(late.code(), Code::ConnClosed);
        rival.close().await.unwrap();
        network.black_hole(false);
        clock.sleep(Duration::from_secs(60)).await;
        assert_eq!(clock.pending(), 0, "timers are left");
        assert_eq!(tokio::runtime::Handle::current().metrics().num_alive_tasks(), 0, "tasks are left");
    });
}

#[test]
fn close_leaves_nothing_while_all_is_well() {
    close_leaves_nothing(async |_| {});
}

#[test]
fn close_leaves_nothing_while_the_broker_does_not_answer() {
    close_leaves_nothing(async |network| network.black_hole(true));
}

#[test]
fn close_leaves_nothing_while_it_connects_again() {
    close_leaves_nothing(async |network| {
        network.refuse(true);
        network.cut();
        network.clock.sleep(Duration::from_secs(20)).await;
    });
}

#[test]
fn close_leaves_nothing_while_an_attempt_to_connect_hangs() {
    close_leaves_nothing(async |network| {
        network.cut();
        network.black_hole(true);
        network.clock.sleep(Duration::from_secs(1)).await;
    });
}

#[test]
fn a_client_closes_behind_its_last_handle() {
    simulate(async |network| {
        let clock = &network.clock;
        let client = network.client().await;
        let mut states = client.status_changes();
        let lease = client.lease().acquire("lease://a/b/c", AcquireOptions::ttl(HOUR)).await.expect("it is free");
        drop(client);
        clock.sleep(Duration::from_secs(60)).await;
        assert_eq!(lease.state(), LeaseState::Held);
        drop(lease);
        while states.next().await.is_some() {}
        clock.sleep(Duration::from_secs(1)).await;
        assert_eq!(tokio::runtime::Handle::current().metrics().num_alive_tasks(), 0, "tasks are left");
    });
}
