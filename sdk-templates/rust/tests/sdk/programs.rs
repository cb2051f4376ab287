//! What a program can do to its client: drop calls, pass huge values, panic, block or shut down the runtime.

use std::cell::Cell;
use std::future::pending;
use std::pin::pin;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use fitzwire::testing::{BrokerProcess, ManualClock, RECORDS, push_record};
use fitzwire::{
    AcquireOptions, Client, Code, ConnState, ConnectOptions, Error, InventoryObserver, Lease, LeaseState, ListOptions,
    ObserveOptions, ObserverState,
};
use futures_util::FutureExt;
use futures_util::future::join_all;
use tokio::runtime::{Builder, Runtime};

use crate::support::jobs::broker;
use crate::support::network::simulate;

const ROUTE: &str = "lease://a/b/c";
const SECOND: Duration = Duration::from_secs(1);
const MINUTE: Duration = Duration::from_secs(60);
const HOUR: Duration = Duration::from_secs(3600);

async fn hold(client: &Client, count: usize) -> Vec<Lease> {
    let take = async |i| client.lease().acquire(format!("lease://a/b/{i}"), AcquireOptions::ttl(HOUR)).await.unwrap();
    join_all((0..count).map(take)).await
}

fn runtime() -> Runtime {
    Builder::new_current_thread().enable_io().build().unwrap()
}

/// Returns a lease and an observer whose runtime does not run any more.
fn stalled(broker: &BrokerProcess, clock: &ManualClock, ttl: Duration) -> (Runtime, Client, Lease, InventoryObserver) {
    let runtime = runtime();
    let client = runtime.block_on(ConnectOptions::new().clock(clock).connect(broker.url())).unwrap();
    let observer = client.lease().observe("lease://**", ObserveOptions::default()).unwrap();
    runtime.block_on(observer.ready()).unwrap();
    let lease = runtime.block_on(client.lease().acquire(ROUTE, AcquireOptions::ttl(ttl))).unwrap();
    (runtime, client, lease, observer)
}

/// The connection ends with the runtime, and the broker frees its leases at once (L-80).
#[test]
fn everything_ends_with_the_runtime() {
    let broker = broker(&[]);
    let (runtime, client, lease, observer) = stalled(&broker, &ManualClock::default(), HOUR);
    let other = runtime.block_on(hold(&client, 1));
    let mut release = pin!(other[0].release());
    assert!(release.as_mut().now_or_never().is_none());
    drop(runtime);
    assert_eq!(lease.state(), LeaseState::Lost);
    assert!(lease.ended().now_or_never().is_some());
    assert!(release.now_or_never().is_some());
    assert!(observer.snapshot().unwrap().is_stale());
    assert_eq!(client.status().state, ConnState::Closed);
    assert_eq!(client.lease().query(ROUTE).now_or_never().unwrap().unwrap_err().code(), Code::ConnClosed);
    assert!(client.close().now_or_never().is_some());
}

/// L-96, W-66.
#[test]
fn a_loss_is_signalled_in_time_while_the_runtime_of_the_client_is_blocked() {
    for (ttl, lost_at) in [(10 * SECOND, 9 * SECOND), (HOUR, 25 * SECOND)] {
        let (broker, clock) = (broker(&[]), ManualClock::default());
        let (_blocked, _client, lease, _observer) = stalled(&broker, &clock, ttl);
        let other = runtime();
        assert!(other.block_on(clock.run(other.spawn(lease.ended()))).unwrap().is_some());
        assert_eq!(clock.now(), lost_at);
    }
}

/// L-104.
#[test]
fn an_observer_is_stale_although_no_timer_has_fired() {
    let checks: [fn(&InventoryObserver) -> bool; 2] =
        [|one| one.snapshot().unwrap().is_stale(), |one| one.status().state == ObserverState::Stale];
    for is_stale in checks {
        let (broker, clock) = (broker(&[]), ManualClock::default());
        let (_blocked, _client, _lease, observer) = stalled(&broker, &clock, HOUR);
        clock.advance(MINUTE);
        assert!(is_stale(&observer));
    }
}

/// L-104.
#[test]
fn work_does_not_resume_after_a_pause_that_outlasts_its_lease() {
    simulate(async |network| {
        let clock = &network.clock;
        let client = network.client().await;
        let resumed = Cell::new(false);
        let work = async |_| {
            clock.advance(20 * SECOND);
            tokio::task::yield_now().await;
            resumed.set(true);
            Ok::<(), Error>(())
        };
        let result = client.lease().run(ROUTE, AcquireOptions::ttl(10 * SECOND), work).await;
        assert_eq!(result.unwrap_err().code(), Code::LeaseLost);
        assert!(!resumed.get());
    });
}

#[test]
fn a_listing_is_complete_although_reads_are_dropped() {
    simulate(async |network| {
        let client = network.client().await;
        let _held = hold(&client, 3).await;
        let mut listing = client.lease().list("lease://**", ListOptions::default().page_size(1));
        for i in 0..3 {
            assert!(listing.next().now_or_never().is_none());
            assert_eq!(listing.next().await.unwrap().unwrap().route, format!("lease://a/b/{i}"));
        }
        assert_eq!(listing.next().await.unwrap(), None);
    });
}

#[test]
fn a_listing_can_be_read_by_items_and_pages_in_turn() {
    simulate(async |network| {
        let client = network.client().await;
        let _held = hold(&client, 5).await;
        let mut listing = client.lease().list("lease://**", ListOptions::default().page_size(2));
        listing.next().await.unwrap();
        assert_eq!(listing.next_page().await.unwrap().unwrap().items[0].route, "lease://a/b/1");
        assert_eq!(futures_util::StreamExt::count(listing).await, 3);
    });
}

#[test]
fn a_drain_that_is_dropped_closes_the_client() {
    simulate(async |network| {
        let clock = &network.clock;
        let client = network.client().await;
        let held = hold(&client, 1).await;
        let mut query = pin!(client.lease().query(ROUTE));
        assert!(query.as_mut().now_or_never().is_none());
        assert!(client.drain().now_or_never().is_none());
        clock.sleep(MINUTE).await;
        assert_eq!((client.status().state, held[0].state()), (ConnState::Closed, LeaseState::Lost));
    });
}

#[test]
fn the_largest_values_mean_no_limit() {
    simulate(async |network| {
        let clock = &network.clock;
        clock.sleep(SECOND).await;
        let times = network
            .options()
            .connect_timeout(Duration::MAX)
            .request_timeout(Duration::MAX)
            .close_timeout(Duration::MAX);
        let client = times.queue(usize::MAX).status_events(usize::MAX).connect(&network.url).await.unwrap();
        let mut states = client.status_changes();
        let terms = || AcquireOptions::ttl(HOUR).wait(Duration::from_secs(u64::MAX));
        let _first = client.lease().acquire(ROUTE, terms()).await.unwrap();
        let close = async {
            network.cut();
            client.lease().acquire(ROUTE, terms()).await.unwrap();
            client.close().await.unwrap();
        };
        tokio::join!(close, async { while states.next().await.is_some() {} });
    });
}

#[test]
fn a_token_source_that_panics_is_a_failed_attempt() {
    simulate(async |network| {
        let clock = &network.clock;
        let calls = AtomicU32::new(0);
        let source = move || {
            let call = calls.fetch_add(1, Ordering::Relaxed);
            assert_ne!(call, 1, "the function panics");
            async move {
                assert_ne!(call, 2, "the future panics");
                Ok::<_, Error>(String::new())
            }
        };
        let client = network.options().token_source(source).connect(&network.url).await.unwrap();
        network.cut();
        clock.sleep(MINUTE).await;
        assert_eq!((client.status().state, client.status().sessions), (ConnState::Ready, 2));
    });
}

#[test]
fn a_token_source_that_returns_no_token_is_named_in_the_error() {
    simulate(async |network| {
        let long = network.options().token_source(async || Ok::<_, Error>("x".repeat(1 << 20)));
        for options in [long, network.options().token_source(pending::<Result<String, Error>>)] {
            let error = options.connect(&network.url).await.unwrap_err();
            assert!(error.code() == Code::ConnRefused && error.text().starts_with("token source: "), "{error}");
        }
    });
}

/// W-58.
#[test]
fn a_reply_to_a_request_that_was_not_sent_is_dropped() {
    simulate(async |network| {
        let client = network.options().in_flight(1).connect(&network.url).await.unwrap();
        let kind = |name| RECORDS.iter().find(|record| record.name.ends_with(name)).unwrap().kind;
        let mut message = Vec::new();
        push_record(&mut message, kind("correlated"), &3u64.to_be_bytes());
        push_record(&mut message, kind("lease.query"), &[0; 6]);
        network.inject(&message);
        for result in join_all([ROUTE; 3].map(|route| client.lease().query(route))).await {
            result.unwrap();
        }
        assert_eq!(client.stats().late_replies, 1);
    });
}

#[test]
fn an_observer_that_starts_while_another_thread_closes_the_client_ends() {
    let (broker, options) = (broker(&[]), ConnectOptions::new().clock(&ManualClock::default()));
    runtime().block_on(async {
        for _ in 0..20 {
            let client = options.clone().connect(broker.url()).await.unwrap();
            let (leases, (started, observers)) = (client.lease().clone(), std::sync::mpsc::channel());
            std::thread::spawn(move || {
                let start = || leases.observe("lease://**", ObserveOptions::default()).ok();
                std::iter::from_fn(start).take(200).try_for_each(|observer| started.send(observer))
            });
            observers.recv().unwrap();
            client.close().now_or_never();
            assert!(observers.iter().all(|observer| observer.status().state == ObserverState::Closed));
        }
    });
}
