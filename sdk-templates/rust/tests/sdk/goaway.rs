//! After a GOAWAY, a client keeps its session until the work under its leases is gone (L-109).

use std::future::pending;
use std::time::Duration;

use fitzwire::testing::{ManualClock, push_record};
use fitzwire::{
    AcquireOptions, Client, Code, ConnState, ConnectOptions, Error, HoldOptions, Lease, LeaseLostReason, LeaseState,
    OutboxOptions,
};
use futures_util::FutureExt;

use crate::support::jobs::{BROKER_URL, HOUR, JOBS, broker, eventually, pass_in_child};
use crate::support::network::{Network, simulate};
use crate::support::proxy::{ENQUEUE_BATCH, Proxy};

const LEADER: &str = "lease://a/b/leader";
const OTHER: &str = "lease://a/b/other";
const SECOND: Duration = Duration::from_secs(1);
const CLOSE_TIMEOUT: Duration = Duration::from_secs(40);
const RESTARTED: Option<LeaseLostReason> = Some(LeaseLostReason::BrokerRestarted);

/// Returns the record with which a broker announces its shutdown.
fn goaway(grace: Duration) -> Vec<u8> {
    const GOAWAY: u16 = 243;
    const SHUTDOWN: u32 = 9201;
    let (grace_ms, reason_length) = (u32::try_from(grace.as_millis()).unwrap(), 0);
    let mut record = Vec::new();
    push_record(&mut record, GOAWAY, &[grace_ms, SHUTDOWN, reason_length].map(u32::to_be_bytes).concat());
    record
}

fn finishing(ttl: Duration) -> AcquireOptions {
    AcquireOptions::ttl(ttl).finish_work(true)
}

/// A client and its rival in virtual time.
struct World<'a> {
    clock: &'a ManualClock,
    network: &'a Network,
    client: Client,
    rival: Client,
}

impl World<'_> {
    fn run(test: impl AsyncFn(&World<'_>)) {
        simulate(async |network| {
            let client = network.options().close_timeout(CLOSE_TIMEOUT).connect(&network.url).await.unwrap();
            let rival = network.reliable_client().await;
            test(&World { clock: &network.clock, network, client, rival }).await;
        });
    }

    /// Sends GOAWAY once the test's work has begun.
    async fn announce(&self, grace: Duration) {
        self.clock.sleep(SECOND).await;
        self.network.inject(&goaway(grace));
    }

    /// Sends GOAWAY, and returns for how many whole seconds the client stays in its session.
    async fn stay(&self, grace: Duration) -> u64 {
        self.announce(grace).await;
        let began = self.clock.now();
        while self.client.status().sessions == 1 {
            self.clock.sleep(SECOND / 10).await;
        }
        self.clock.now().saturating_sub(began).as_secs()
    }

    async fn is_held(&self, route: &str) -> bool {
        self.rival.lease().query(route).await.unwrap().held
    }
}

#[test]
fn a_watched_lease_is_renewed_until_it_is_released_or_dropped() {
    for releases in [true, false] {
        World::run(async |world| {
            let lease = world.client.lease().acquire(LEADER, AcquireOptions::ttl(5 * SECOND)).await.unwrap();
            let lead = async {
                assert_eq!(lease.ended().await.unwrap().lease_lost(), RESTARTED);
                assert_eq!((lease.state(), lease.remaining()), (LeaseState::Lost, Duration::ZERO));
                world.clock.sleep(20 * SECOND).await;
                assert!(world.is_held(LEADER).await);
                if releases {
                    lease.release().await.unwrap();
                    assert!(!world.is_held(LEADER).await);
                }
                drop(lease);
            };
            assert_eq!(tokio::join!(lead, world.stay(HOUR)).1, 20);
        });
    }
}

#[test]
fn a_lease_that_was_never_watched_ends_with_the_session_at_once() {
    World::run(async |world| {
        let lease = world.client.lease().acquire(LEADER, AcquireOptions::ttl(HOUR)).await.unwrap();
        assert_eq!(world.stay(HOUR).await, 0);
        assert_eq!(lease.lost().unwrap().lease_lost(), RESTARTED);
    });
}

#[test]
fn a_lease_that_is_first_watched_after_the_cancellation_is_lost_at_once() {
    World::run(async |world| {
        let bare = world.client.lease().acquire(OTHER, AcquireOptions::ttl(HOUR)).await.unwrap();
        let work = async |lease: Lease| {
            lease.ended().await;
            assert_eq!(bare.state(), LeaseState::Held);
            assert_eq!(bare.ended().now_or_never().flatten().unwrap().lease_lost(), RESTARTED);
            bare.release().await.unwrap();
            assert!(!world.is_held(OTHER).await && world.is_held(LEADER).await);
            Ok::<_, Error>(())
        };
        tokio::join!(world.client.lease().run(LEADER, finishing(HOUR), work), world.announce(HOUR)).0.unwrap_err();
    });
}

#[test]
fn work_that_ignores_its_cancellation_is_waited_for_within_the_limits_and_logged() {
    if std::env::var(BROKER_URL).is_err() {
        let warning =
            format!("lease is released although its work still runs: the shutdown's time is up route={LEADER:?}");
        let stderr = pass_in_child(&broker(&[]));
        assert_eq!(stderr.matches(&warning).count(), 4, "{stderr}");
        return;
    }
    for grace in [10 * CLOSE_TIMEOUT, 7 * SECOND] {
        World::run(async |world| {
            let lease = world.client.lease().acquire(LEADER, AcquireOptions::ttl(HOUR)).await.unwrap();
            assert_eq!(tokio::join!(lease.ended(), world.stay(grace)).1, CLOSE_TIMEOUT.as_secs());
        });
        World::run(async |world| {
            tokio::select! {
                _ = world.client.lease().run(LEADER, finishing(HOUR), |_| pending::<Result<(), Error>>()) => {
                    unreachable!("the work never ends")
                }
                stayed = world.stay(grace) => assert_eq!(stayed, (grace + CLOSE_TIMEOUT).as_secs()),
            }
        });
    }
}

#[test]
fn an_acquire_or_run_inside_cancelled_work_fails_at_once() {
    World::run(async |world| {
        let leases = world.client.lease();
        let work = async |lease: Lease| {
            lease.ended().await;
            for route in [OTHER, LEADER] {
                let acquired = leases.acquire(route, finishing(HOUR).wait(HOUR)).await;
                assert_eq!(acquired.unwrap_err().code(), Code::ConnGoaway);
            }
            assert_eq!(leases.try_acquire(OTHER, finishing(HOUR)).await.unwrap_err().code(), Code::ConnGoaway);
            leases.run(OTHER, finishing(HOUR), async |_| Ok::<_, Error>(())).await
        };
        let (led, stayed) = tokio::join!(leases.run(LEADER, finishing(HOUR), work), world.stay(HOUR));
        assert_eq!((led.unwrap_err().code(), stayed), (Code::ConnGoaway, 0));
    });
}

#[test]
fn a_queued_acquire_fails_when_its_work_is_cancelled() {
    for holds_itself in [true, false] {
        World::run(async |world| {
            let holder = if holds_itself { &world.client } else { &world.rival };
            let _held = holder.lease().acquire(OTHER, AcquireOptions::ttl(HOUR)).await.unwrap();
            let leases = world.client.lease();
            let work = async |_| leases.acquire(OTHER, AcquireOptions::ttl(HOUR).wait(HOUR)).await;
            let (led, stayed) = tokio::join!(leases.run(LEADER, finishing(HOUR), work), world.stay(HOUR));
            assert_eq!((led.unwrap_err().code(), stayed), (Code::ConnGoaway, 0));
        });
    }
}

#[test]
fn work_that_has_outlasted_its_session_acquires_in_the_next_one() {
    World::run(async |world| {
        let leases = world.client.lease();
        let work = async |lease: Lease| {
            lease.ended().await;
            world.network.cut();
            while world.client.status().state == ConnState::Draining {
                world.clock.sleep(SECOND / 1000).await;
            }
            leases.acquire(OTHER, AcquireOptions::ttl(HOUR)).await?;
            assert_eq!(world.client.status().sessions, 2);
            Ok::<_, Error>(())
        };
        let (led, ()) = tokio::join!(leases.run(LEADER, finishing(HOUR), work), world.announce(HOUR));
        assert_eq!(led.unwrap_err().lease_lost(), RESTARTED);
    });
}

#[test]
fn a_run_after_cancelled_work_has_returned_waits_for_the_next_session() {
    World::run(async |world| {
        let leases = world.client.lease();
        let lead = async {
            let work = async |lease: Lease| Err::<(), _>(lease.ended().await.unwrap());
            assert_eq!(leases.run(LEADER, finishing(HOUR), work).await.unwrap_err().lease_lost(), RESTARTED);
            assert_eq!(world.client.status().sessions, 1);
            leases.run(LEADER, finishing(HOUR), async |_| Ok::<_, Error>(world.client.status().sessions)).await
        };
        // Other work in the same task keeps the client in its session meanwhile.
        let slow = leases.run(OTHER, finishing(HOUR), async |lease: Lease| {
            lease.ended().await;
            world.clock.sleep(5 * SECOND).await;
            Ok::<_, Error>(())
        });
        let (sessions, _, stayed) = tokio::join!(lead, slow, world.stay(HOUR));
        assert_eq!((sessions.unwrap(), stayed), (2, 5));
    });
}

#[test]
fn a_close_or_drain_during_the_wait_still_waits_for_the_work() {
    for drains in [true, false] {
        World::run(async |world| {
            let work = async |lease: Lease| {
                lease.ended().await;
                world.clock.sleep(5 * SECOND).await;
                assert!(world.is_held(LEADER).await);
                let queried = world.client.lease().query(OTHER).await;
                assert_eq!(queried.err().map(|error| error.code()), (!drains).then_some(Code::ConnClosed));
                Ok::<_, Error>(())
            };
            let stop = async {
                world.announce(HOUR).await;
                world.clock.sleep(SECOND).await;
                if drains {
                    world.client.drain().await.unwrap();
                } else {
                    world.client.close().await.unwrap();
                }
                assert_eq!((world.clock.now().as_secs(), world.is_held(LEADER).await), (6, false));
            };
            let (led, ()) = tokio::join!(world.client.lease().run(LEADER, finishing(HOUR), work), stop);
            assert_eq!(led.unwrap_err().lease_lost(), RESTARTED);
            assert_eq!(world.client.status().state, ConnState::Closed);
        });
    }
}

#[test]
fn a_close_during_the_wait_keeps_its_own_time_limit() {
    World::run(async |world| {
        let lease = world.client.lease().acquire(LEADER, AcquireOptions::ttl(HOUR)).await.unwrap();
        tokio::join!(lease.ended(), world.announce(HOUR));
        let began = world.clock.now();
        world.client.close().await.unwrap();
        assert_eq!(world.clock.now().saturating_sub(began).as_secs(), CLOSE_TIMEOUT.as_secs() / 4);
        assert!(!world.is_held(LEADER).await);
    });
}

/// Only a drain makes `run` wait for the outboxes, which may stay full while the broker is away.
#[tokio::test]
async fn cancelled_work_returns_although_an_outbox_is_not_empty() {
    let broker = broker(&[]);
    let proxy = Proxy::start(broker.url()).await;
    let client = ConnectOptions::new().request_timeout(HOUR).close_timeout(HOUR).connect(&proxy.url).await.unwrap();
    let outbox = client.queue().outbox(JOBS, OutboxOptions::default()).unwrap();
    let work = async |lease: Lease| {
        proxy.append(&goaway(HOUR));
        client.lease().query(OTHER).await?;
        lease.ended().await;
        Ok::<_, Error>(())
    };
    proxy.hold(Some(ENQUEUE_BATCH));
    outbox.put("").await.unwrap();
    eventually(async || (proxy.seen(ENQUEUE_BATCH) > 0).then_some(())).await;
    let led = tokio::time::timeout(HOUR / 60, client.lease().run(LEADER, finishing(HOUR), work)).await;
    assert_eq!(led.expect("the test hangs").unwrap_err().lease_lost(), RESTARTED);
}

#[tokio::test]
async fn a_held_key_is_neither_cancelled_nor_waited_for() {
    let broker = broker(&[]);
    let proxy = Proxy::start(broker.url()).await;
    let test = async {
        let client = ConnectOptions::new().request_timeout(HOUR).close_timeout(HOUR).connect(&proxy.url).await.unwrap();
        let key = client.kv().hold("kv://a/b/c", "leader", "", HOUR, HoldOptions::default()).await.unwrap();
        assert!(key.ended().now_or_never().is_none());
        let work = async |lease: Lease| {
            proxy.append(&goaway(HOUR));
            client.lease().query(OTHER).await?;
            lease.ended().await;
            assert!(key.ended().now_or_never().is_none());
            Ok::<_, Error>(())
        };
        assert_eq!(client.lease().run(LEADER, finishing(HOUR), work).await.unwrap_err().lease_lost(), RESTARTED);
        eventually(async || (client.status().sessions == 2).then_some(())).await;
        assert_eq!(key.state(), LeaseState::Held);
        key.release().await.unwrap();
    };
    tokio::time::timeout(HOUR / 60, Box::pin(test)).await.expect("the test hangs");
}
