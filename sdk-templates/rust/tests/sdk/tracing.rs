//! What subscribers see, and subscribers that panic or block. Each test has a process of its own, because `tracing`
//! caches for the whole process which events are wanted.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use fitzwire::{AcquireOptions, ConnState, LeaseState, ObserveOptions, ObserverState};
use tracing::Metadata;
use tracing::span::{Attributes, Id};
use tracing_subscriber::layer::{Context, Layer, SubscriberExt};

use crate::support::child;
use crate::support::network::simulate;

const MINUTE: Duration = Duration::from_secs(60);

/// Calls a function for every event and span.
struct Hook<F>(F);

impl<S: tracing::Subscriber, F: Fn(&Metadata<'static>) + 'static> Layer<S> for Hook<F> {
    fn on_event(&self, event: &tracing::Event<'_>, _: Context<'_, S>) {
        self.0(event.metadata());
    }

    fn on_new_span(&self, span: &Attributes<'_>, _: &Id, _: Context<'_, S>) {
        self.0(span.metadata());
    }
}

fn subscribe(hook: impl Fn(&Metadata<'static>) + Send + Sync + 'static) -> tracing::subscriber::DefaultGuard {
    tracing::subscriber::set_default(tracing_subscriber::registry().with(Hook(hook)))
}

/// L-96.
#[test]
fn no_subscriber_stops_a_client_or_hides_a_loss() {
    if child::passed_alone() {
        return;
    }
    simulate(async |network| {
        let clock = &network.clock;
        let client = network.client().await;
        let take = async |route| client.lease().acquire(route, AcquireOptions::ttl(MINUTE)).await.unwrap();

        // A subscriber may block, so all leases of a session are lost before it is called.
        let leases = [take("lease://a/b/1").await, take("lease://a/b/2").await];
        let early = Arc::new(AtomicBool::new(false));
        let seen = Arc::clone(&early);
        let guard = subscribe(move |_| {
            seen.fetch_or(leases.iter().any(|lease| lease.state() == LeaseState::Held), Ordering::Relaxed);
        });
        network.cut();
        clock.sleep(MINUTE).await;
        drop(guard);
        let held_while_logging = early.load(Ordering::Relaxed);

        let lease = take("lease://a/b/3").await;
        let observer = client.lease().observe("lease://**", ObserveOptions::default()).unwrap();
        observer.ready().await.unwrap();
        let _guard = subscribe(|_| panic!("the subscriber panics"));
        clock.sleep(3 * MINUTE).await;
        assert_eq!((held_while_logging, observer.status().state), (false, ObserverState::Ready));
        assert_eq!(lease.state(), LeaseState::Held);
        network.cut();
        clock.sleep(MINUTE).await;
        assert_eq!((client.status().state, client.status().sessions), (ConnState::Ready, 3));
    });
}

/// Programs filter by the target, so it must not follow the module that emits an event.
#[test]
fn spans_and_events_have_one_target() {
    if child::passed_alone() {
        return;
    }
    let seen = Arc::new(Mutex::new(BTreeSet::new()));
    let noted = Arc::clone(&seen);
    let _guard = subscribe(move |one| {
        noted.lock().unwrap().insert((one.is_span(), one.level().as_str(), one.target()));
    });
    simulate(async |network| {
        let clock = &network.clock;
        let _client = network.client().await;
        network.cut();
        clock.sleep(MINUTE).await;
    });
    let target = "fitzwire::client";
    let expected = [(false, "DEBUG", target), (false, "WARN", target), (true, "DEBUG", target)];
    assert_eq!(*seen.lock().unwrap(), expected.into());
}
