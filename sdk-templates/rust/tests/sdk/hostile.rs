//! A client and a broker that sends what it should not.
#![allow(clippy::cast_possible_truncation, reason = "small numbers")]

use std::cell::Cell;
use std::time::Duration;

use fitzwire::testing::ManualClock;
use fitzwire::{AcquireOptions, Client, Error, ListOptions, ObserveOptions};

use crate::support::chance::Chance;
use crate::support::network::{Network, simulate, simulate_schedules};

/// Changes some messages.
fn garble(message: &mut Vec<u8>, chance: &Chance) {
    if !chance.one(5) {
        return;
    }
    if chance.one(3) {
        message.truncate(1 + chance.below(message.len() as u64) as usize);
    }
    for _ in 0..=chance.below(4) {
        let at = chance.below(message.len() as u64) as usize;
        message[at] = if chance.one(2) { 0xff } else { chance.below(256) as u8 };
    }
}

/// Does everything that a client can do. What fails is an error of the SDK, or this does not compile.
async fn act(client: &Client, clock: &ManualClock, chance: &Chance) -> Result<(), Error> {
    let leases = client.lease();
    match chance.below(4) {
        0 => drop(leases.query("lease://a/b/1").await?),
        1 => {
            let held = chance.ms(9000);
            let work = async |_| -> Result<(), Error> {
                clock.sleep(held).await;
                Ok(())
            };
            leases.run("lease://a/b/1", AcquireOptions::ttl(Duration::from_secs(5)), work).await?;
        }
        2 => {
            let mut listing = leases.list("lease://a/**", ListOptions::default().page_size(1));
            while listing.next().await?.is_some() && !chance.one(9) {}
        }
        _ => {
            let mut changes = leases.subscribe("lease://a/b/*", fitzwire::SubscribeOptions::default()).await?;
            let end = clock.sleep(chance.ms(5000));
            tokio::select! {
                () = end => {}
                () = async { while let Some(Ok(_)) = changes.next().await {} } => {}
            }
        }
    }
    Ok(())
}

#[test]
fn whatever_a_broker_sends_a_client_recovers() {
    let failed = Cell::new(0);
    simulate_schedules(2, async |network| {
        let Network { clock, chance, .. } = network;
        let client = network.client().await;
        let other = network.reliable_client().await;
        let observer = client.lease().observe("lease://a/**", ObserveOptions::default()).expect("it is a selector");
        let mut held = Vec::new();
        for i in 0..5 {
            let terms = AcquireOptions::ttl(Duration::from_secs(3600));
            held.push(other.lease().acquire(format!("lease://a/c/{i}"), terms).await.expect("it is free"));
        }
        let random = chance.clone();
        network.garble(Some(Box::new(move |message| garble(message, &random))));
        let over = Cell::new(false);
        let user = async |client: &Client| {
            while !over.get() {
                failed.set(failed.get() + u32::from(act(client, clock, chance).await.is_err()));
                clock.sleep(chance.ms(500)).await;
            }
        };
        let end = async {
            clock.sleep(Duration::from_secs(60)).await;
            over.set(true);
            network.garble(None);
            network.cut(); // what the client believes of its session may be wrong for as long as it lives
            clock.sleep(Duration::from_secs(60)).await;
        };
        tokio::join!(user(&client), user(&client), user(&client), user(&other), end);
        let view: Vec<_> = observer.snapshot().expect("it has listed").iter().map(|held| held.route).collect();
        assert_eq!(view, [0, 1, 2, 3, 4].map(|i| format!("lease://a/c/{i}")));
        client.close().await.unwrap();
        other.close().await.unwrap();
    });
    assert!(failed.get() > 0, "nothing was garbled");
}

#[test]
fn a_renewal_whose_reply_ends_the_session_is_the_last() {
    let (done, result) = std::sync::mpsc::channel();
    // In a thread, because a task that never yields would also stop the timers of its runtime.
    std::thread::spawn(move || {
        simulate(async |network| {
            let client = network.client().await;
            let terms = AcquireOptions::ttl(Duration::from_secs(5));
            let lease = client.lease().acquire("lease://a/b/c", terms).await.expect("it is free");
            // The reply ends with its status and the token.
            network.garble(Some(Box::new(|message| message.iter_mut().rev().take(9).for_each(|byte| *byte = 7))));
            done.send(lease.ended().await.and_then(|lost| lost.lease_lost())).expect("the test waits");
        });
    });
    assert_eq!(result.recv_timeout(Duration::from_secs(600)), Ok(Some(fitzwire::LeaseLostReason::Disconnected)));
}
