//! A shutdown releases a lease or held key only after its work is gone (L-108).

use std::cell::Cell;
use std::future::pending;
use std::pin::pin;
use std::time::Duration;

use fitzwire::testing::ManualClock;
use fitzwire::{
    AcquireOptions, Client, Code, Commit, ConnectOptions, ConsumeOptions, Error, HoldOptions, Lease, LeaseLostReason,
    LeaseState, Level, OutboxOptions, QueueEntry, SendOptions, handler,
};
use futures_util::FutureExt;
use tokio::sync::{Notify, mpsc, oneshot};

use crate::support::jobs::{BROKER_URL, HOUR, JOBS, broker, eventually, pass_in_child, peek};
use crate::support::network::{Network, simulate};

const LEADER: &str = "lease://a/b/leader";
const OTHER: &str = "lease://a/b/other";
const KEYS: &str = "kv://a/b/c";
const SECOND: Duration = Duration::from_secs(1);
/// The close timeout of the clients in virtual time.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(400);
/// A quarter of it.
const GRACE: Duration = Duration::from_secs(100);

#[derive(Clone, Copy, Debug, PartialEq)]
enum Stop {
    Close,
    Drain,
}

impl Stop {
    const BOTH: [Self; 2] = [Self::Close, Self::Drain];

    async fn of(self, client: &Client) {
        match self {
            Self::Close => client.close().await.unwrap(),
            Self::Drain => client.drain().await.unwrap(),
        }
    }
}

fn finishing(ttl: Duration) -> AcquireOptions {
    AcquireOptions::ttl(ttl).finish_work(true)
}

async fn is_held(rival: &Client, route: &str) -> bool {
    rival.lease().query(route).await.unwrap().held
}

/// Runs a test with two clients of a real broker. No shutdown of the first one runs out of time.
async fn with_rival(test: impl AsyncFnOnce(&Client, &Client)) {
    let broker = broker(&[]);
    let client = ConnectOptions::new().request_timeout(HOUR).close_timeout(HOUR).connect(broker.url()).await.unwrap();
    let rival = ConnectOptions::new().request_timeout(HOUR).connect(broker.url()).await.unwrap();
    tokio::time::timeout(HOUR / 60, Box::pin(test(&client, &rival))).await.expect("the test hangs");
}

/// Runs a test in virtual time for a close and for a drain, with a client and its rival.
fn in_virtual_time(test: impl AsyncFn(Stop, &ManualClock, &Network, &Client, &Client)) {
    for stop in Stop::BOTH {
        simulate(async |network| {
            let client = network.options().close_timeout(CLOSE_TIMEOUT).connect(&network.url).await.unwrap();
            let rival = network.reliable_client().await;
            test(stop, &network.clock, network, &client, &rival).await;
        });
    }
}

#[tokio::test]
async fn cancelled_work_keeps_its_lease_and_can_write_during_a_drain() {
    for stop in Stop::BOTH {
        with_rival(async |client, rival| {
            let (leads, _bare) = (Notify::new(), client.lease().acquire(OTHER, finishing(HOUR)).await.unwrap());
            let work = async |lease: Lease| {
                leads.notify_one();
                assert_eq!(lease.ended().await.unwrap().lease_lost(), Some(LeaseLostReason::ClientClosed));
                assert_eq!((lease.state(), lease.remaining()), (LeaseState::Lost, Duration::ZERO));
                lease.release().await.unwrap(); // it does nothing on a lost handle
                let late = client.lease().run("lease://a/b/late", finishing(HOUR), async |_| Ok::<_, Error>(())).await;
                assert_eq!(late.unwrap_err().code(), Code::ConnClosed);
                let written = client.commit(&Commit::new().fence(&lease).send(JOBS, QueueEntry::new("last"))).await;
                if stop == Stop::Drain {
                    written.unwrap();
                } else {
                    assert_eq!(written.unwrap_err().code(), Code::ConnClosed);
                    eventually(async || (!is_held(rival, OTHER).await).then_some(())).await;
                }
                assert!(is_held(rival, LEADER).await, "{stop:?}");
                Ok::<_, Error>(())
            };
            let stopping = async {
                leads.notified().await;
                stop.of(client).await;
            };
            let (led, ()) = tokio::join!(client.lease().run(LEADER, finishing(HOUR), work), stopping);
            assert_eq!(led.unwrap_err().lease_lost(), Some(LeaseLostReason::ClientClosed));
            assert!(!is_held(rival, LEADER).await);
        })
        .await;
    }
}

#[tokio::test]
async fn a_drain_does_not_cancel_a_handler_that_holds_a_lease() {
    with_rival(async |client, rival| {
        let (own, (report, mut began)) = (client.clone(), mpsc::unbounded_channel());
        let locked = handler(async move |_| {
            let (finish, finished) = oneshot::channel();
            let work = async |_| {
                report.send(finish).unwrap();
                anyhow::Ok(finished.await?)
            };
            own.lease().run(LEADER, AcquireOptions::ttl(HOUR), work).await
        });
        let _busy = client.queue().consume(JOBS, locked, ConsumeOptions::default()).await.unwrap();
        let idle = client.queue().consume("queue://a/b/d", async |_| Ok(()), ConsumeOptions::default()).await.unwrap();
        client.queue().send(JOBS, "", SendOptions::default()).await.unwrap();
        let finish = began.recv().await.unwrap();
        let end = async {
            let _ = idle.wait().await; // the drain has begun
            assert!(is_held(client, LEADER).await);
            finish.send(()).expect("the work was not dropped");
        };
        tokio::join!(client.drain(), end).0.unwrap();
        assert!(peek(rival, JOBS).await.is_empty(), "the job was not completed");
    })
    .await;
}

/// A program may exit as soon as `run` returns.
#[tokio::test]
async fn a_leader_that_fills_an_outbox_is_drained_and_returns_once_that_is_empty() {
    with_rival(async |client, rival| {
        let (outbox, leads) =
            (client.queue().outbox(JOBS, OutboxOptions::default().level(Level::Accepted)).unwrap(), Notify::new());
        let (count, last) = (Cell::new(0), Cell::new(0));
        let work = async |lease: Lease| {
            leads.notify_one();
            while lease.state() == LeaseState::Held {
                last.set(outbox.put("").await?);
                count.set(count.get() + 1);
                tokio::task::yield_now().await;
            }
            Ok::<_, Error>(())
        };
        let lead = async {
            client.lease().run(LEADER, finishing(HOUR), work).await.unwrap_err();
            outbox.wait(last.get(), Level::Accepted).now_or_never().expect("the outbox is empty").unwrap();
        };
        tokio::join!(lead, async {
            leads.notified().await;
            client.drain().await.unwrap();
        });
        assert_eq!(peek(rival, JOBS).await.len(), count.get());
    })
    .await;
}

#[test]
fn a_lease_is_renewed_until_its_cancelled_work_has_returned() {
    in_virtual_time(async |stop, clock, _, client, rival| {
        let work = async |lease: Lease| {
            lease.ended().await;
            clock.sleep(GRACE / 2).await;
            assert!(is_held(rival, LEADER).await, "{stop:?}");
            Ok::<_, Error>(())
        };
        let stopping = async {
            clock.sleep(SECOND).await;
            stop.of(client).await;
            assert!(clock.now() < GRACE && !is_held(rival, LEADER).await, "{stop:?}");
        };
        tokio::join!(client.lease().run(LEADER, finishing(5 * SECOND), work), stopping).0.unwrap_err();
    });
}

#[test]
fn a_lease_is_held_until_its_work_was_dropped() {
    in_virtual_time(async |stop, clock, _, client, rival| {
        let mut run = pin!(client.lease().run(LEADER, AcquireOptions::ttl(HOUR), |_| pending::<Result<(), Error>>()));
        tokio::select! {
            _ = &mut run => unreachable!("the work never ends"),
            () = clock.sleep(SECOND) => {}
        }
        let resume = async {
            clock.sleep(SECOND).await;
            assert!(is_held(rival, LEADER).await, "{stop:?}");
            assert_eq!(run.await.unwrap_err().lease_lost(), Some(LeaseLostReason::ClientClosed));
        };
        tokio::join!(stop.of(client), resume);
        assert!(clock.now() < GRACE && !is_held(rival, LEADER).await, "{stop:?}");
    });
}

#[test]
fn a_real_loss_during_the_wait_is_reported_and_ends_it() {
    in_virtual_time(async |stop, clock, network, client, _| {
        let stopped = Notify::new();
        let work = async |lease: Lease| {
            lease.ended().await;
            network.cut();
            stopped.notified().await;
            Ok::<_, Error>(())
        };
        let stopping = async {
            clock.sleep(SECOND).await;
            stop.of(client).await;
            stopped.notify_one();
        };
        let (led, ()) = tokio::join!(client.lease().run(LEADER, finishing(HOUR), work), stopping);
        assert_eq!(led.unwrap_err().lease_lost(), Some(LeaseLostReason::Disconnected));
        assert!(clock.now() < GRACE, "{stop:?}");
    });
}

#[test]
fn work_that_ignores_its_cancellation_is_waited_for_once_and_logged() {
    if std::env::var(BROKER_URL).is_err() {
        let warning = "lease is released although its work still runs: the shutdown's time is up";
        assert_eq!(pass_in_child(&broker(&[])), format!("{warning} route={LEADER:?}\n").repeat(2));
        return;
    }
    in_virtual_time(async |stop, clock, _, client, rival| {
        let stopping = async {
            clock.sleep(SECOND).await;
            let began = clock.now();
            stop.of(client).await;
            let time = if stop == Stop::Drain { 4 * CLOSE_TIMEOUT } else { GRACE };
            assert_eq!(clock.now().saturating_sub(began).as_secs(), time.as_secs(), "{stop:?}");
            assert!(!is_held(rival, LEADER).await);
        };
        tokio::select! {
            _ = client.lease().run(LEADER, finishing(HOUR), |_| pending::<Result<(), Error>>()) => unreachable!(),
            () = stopping => {}
        }
    });
}

#[test]
fn a_shutdown_inside_nested_work_waits_only_for_the_other_holders() {
    for finishes in [true, false] {
        in_virtual_time(async |stop, clock, _, client, rival| {
            let (leases, terms) = (client.lease(), || AcquireOptions::ttl(HOUR).finish_work(finishes));
            let other = async |lease: Lease| {
                lease.ended().await;
                clock.sleep(GRACE / 2).await;
                assert!(is_held(rival, OTHER).await, "{stop:?}");
                assert_eq!(client.lease().query(OTHER).await.is_ok(), stop == Stop::Drain);
                Ok::<_, Error>(())
            };
            let inner = async |_| {
                clock.sleep(SECOND).await;
                stop.of(client).await;
                Ok::<_, Error>(())
            };
            let outer = leases.run(LEADER, terms(), |_| leases.run("lease://a/b/inner", terms(), inner));
            let (led, _) = tokio::join!(outer, leases.run(OTHER, finishing(HOUR), other));
            assert_eq!(led.unwrap_err().lease_lost(), Some(LeaseLostReason::ClientClosed));
            client.close().await.unwrap();
            assert!(clock.now() < GRACE && !is_held(rival, LEADER).await, "{stop:?}");
        });
    }
}

#[test]
fn a_watched_lease_is_renewed_until_it_is_released_or_dropped() {
    for releases in [true, false] {
        in_virtual_time(async |stop, clock, _, client, rival| {
            let lease = client.lease().acquire(LEADER, AcquireOptions::ttl(5 * SECOND)).await.unwrap();
            let lead = async {
                assert_eq!(lease.ended().await.unwrap().lease_lost(), Some(LeaseLostReason::ClientClosed));
                clock.sleep(GRACE / 2).await;
                assert!(is_held(rival, LEADER).await, "{stop:?}");
                if releases {
                    lease.release().await.unwrap();
                    assert!(!is_held(rival, LEADER).await, "{stop:?}");
                }
                drop(lease);
            };
            tokio::join!(lead, stop.of(client));
            assert!(clock.now() < GRACE && !is_held(rival, LEADER).await, "{stop:?}");
        });
    }
}

#[test]
fn a_lease_is_kept_during_a_write_between_two_waits_for_its_loss() {
    in_virtual_time(async |stop, clock, _, client, rival| {
        let lease = client.lease().acquire(LEADER, AcquireOptions::ttl(HOUR)).await.unwrap();
        assert!(lease.ended().now_or_never().is_none());
        let write = async {
            clock.sleep(GRACE / 2).await;
            assert!(is_held(rival, LEADER).await, "{stop:?}");
            assert_eq!(lease.ended().await.unwrap().lease_lost(), Some(LeaseLostReason::ClientClosed));
            drop(lease);
        };
        tokio::join!(write, stop.of(client));
        assert!(clock.now() < GRACE && !is_held(rival, LEADER).await, "{stop:?}");
    });
}

#[test]
fn a_lease_that_was_never_watched_delays_no_shutdown() {
    in_virtual_time(async |stop, clock, _, client, rival| {
        let lease = client.lease().acquire(LEADER, AcquireOptions::ttl(HOUR)).await.unwrap();
        let unpolled = lease.ended();
        stop.of(client).await;
        assert!(clock.now() < SECOND && !is_held(rival, LEADER).await, "{stop:?}");
        assert_eq!(unpolled.await.unwrap().lease_lost(), Some(LeaseLostReason::ClientClosed));
    });
}

#[test]
fn a_watched_lease_that_is_never_released_is_waited_for_once_and_logged() {
    if std::env::var(BROKER_URL).is_err() {
        let warning = "lease is released although its work still runs: the shutdown's time is up";
        assert_eq!(pass_in_child(&broker(&[])), format!("{warning} route={LEADER:?}\n").repeat(2));
        return;
    }
    in_virtual_time(async |stop, clock, _, client, rival| {
        let lease = client.lease().acquire(LEADER, AcquireOptions::ttl(HOUR)).await.unwrap();
        let began = clock.now();
        tokio::join!(lease.ended(), stop.of(client));
        let time = if stop == Stop::Drain { CLOSE_TIMEOUT } else { GRACE };
        assert_eq!(clock.now().saturating_sub(began).as_secs(), time.as_secs(), "{stop:?}");
        assert!(!is_held(rival, LEADER).await);
    });
}

#[tokio::test]
async fn a_watched_key_is_held_until_it_is_released() {
    for stop in Stop::BOTH {
        with_rival(async |client, rival| {
            let hold = async |key| client.kv().hold(KEYS, key, "", HOUR, HoldOptions::default()).await.unwrap();
            let exists = async |key| rival.kv().get(KEYS, key).await.unwrap().is_some();
            let (held, _bare) = (hold("leader").await, hold("bare").await);
            let lead = async {
                assert_eq!(held.ended().await.unwrap().code(), Code::KvHoldLost);
                assert_eq!((held.state(), held.remaining()), (LeaseState::Lost, Duration::ZERO));
                if stop == Stop::Drain {
                    let last = Commit::new().check(KEYS, "leader", held.version()).send(JOBS, QueueEntry::new("last"));
                    client.commit(&last).await.unwrap();
                } else {
                    eventually(async || (!exists("bare").await).then_some(())).await;
                }
                assert!(exists("leader").await, "{stop:?}");
                assert_eq!(held.release().await.unwrap_err().code(), Code::KvHoldLost);
                assert!(!exists("leader").await, "{stop:?}");
            };
            tokio::join!(lead, stop.of(client));
        })
        .await;
    }
}

#[tokio::test]
async fn a_watched_key_that_is_never_released_is_deleted_when_the_time_is_up() {
    let Ok(url) = std::env::var(BROKER_URL) else {
        let warning = "lease is released although its work still runs: the shutdown's time is up";
        assert_eq!(pass_in_child(&broker(&[])), format!("{warning} route={KEYS:?}\n"));
        return;
    };
    let clock = ManualClock::default();
    let client = ConnectOptions::new().clock(&clock).close_timeout(4 * SECOND).connect(&url).await.unwrap();
    let held = client.kv().hold(KEYS, "leader", "", HOUR, HoldOptions::default()).await.unwrap();
    let ignore = async {
        held.ended().await;
        clock.advance(SECOND);
    };
    tokio::join!(ignore, client.close()).1.unwrap();
    assert_eq!(fitzwire::connect(&url).await.unwrap().kv().get(KEYS, "leader").await.unwrap(), None);
}
