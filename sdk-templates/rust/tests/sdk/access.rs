//! What a client that is locked out reports, and that one with renewed JWTs reports nothing (A-05, A-08, A-63, N-19).
//! A test of the default log runs in a child process, and its parent reads the standard error.

use std::convert::Infallible;
use std::error::Error as _;
use std::io::Write;
use std::pin::pin;
use std::sync::{Arc, Mutex};
use std::time::{Duration, SystemTime};

use fitzwire::testing::ManualClock;
use fitzwire::{
    AcquireOptions, Client, Code, ConnState, ConnectOptions, ConsumeOptions, Error, HoldOptions, LeaseState, Level,
    ObserveOptions, OutboxOptions, ServeOptions, SubscribeOptions,
};
use futures_util::FutureExt;
use tokio::sync::watch;
use tracing_subscriber::layer::{Context, Layer, SubscriberExt};

use crate::generated::bounds::SDK_REFUSALS_MAX;
use crate::support::child;
use crate::support::jobs::{BROKER_URL, HOUR, JOBS, broker, eventually, pass_in_child};
use crate::support::jwt::{mint, own_file, secured_broker};
use crate::support::network::simulate;

const SECOND: Duration = Duration::from_secs(1);
const LEASE: &str = "lease://a/b/c";
const OPEN: &str = "notice://a/open";
const DENIED: &str = "notice://a/denied";

const REJECTED: &str = r#"fitz.auth.rejected "the broker rejected the JWT; retrying""#;
const EXPIRED: &str = r#"fitz.auth.rejected "the JWT has expired and cannot be renewed; the client is closed""#;
const OUTAGE: &str = r#"fitz.connection_outage "no connection to the broker; retrying""#;
const RESTORED: &str = r#"fitz.connection_restored "connected to the broker again""#;

fn valid(permission: &str) -> String {
    mint(permission, SystemTime::now() + HOUR)
}

fn expired() -> String {
    mint("lease://**", SystemTime::now() - HOUR)
}

/// Returns the lines of a log without their details.
fn records(log: &str) -> Vec<&str> {
    log.lines().map(|line| line.find("\" ").map_or(line, |end| &line[..=end])).collect()
}

/// Waits for a result, and meanwhile passes every timer that is due within a time. Timeouts are longer than that.
async fn past_backoffs<T>(clock: &ManualClock, longest: Duration, result: impl Future<Output = T>) -> T {
    let advance = eventually(async || {
        clock.advance(clock.next().filter(|&time| time <= longest).unwrap_or_default());
        None
    });
    tokio::select! {
        biased;
        result = result => result,
        never = advance => never,
    }
}

/// Checks that an error leads to the broker's rejection of an expired JWT.
#[track_caller]
fn assert_expiry(error: &Error, codes: &[Code]) {
    let chain = std::iter::successors(Some(error), |&error| error.source()?.downcast_ref());
    let expected = [codes, &[Code::AuthRejected, Code::TokenExpired]].concat();
    assert_eq!(chain.map(Error::code).collect::<Vec<_>>(), expected, "{error}");
}

/// The JWT needs no real time to expire: the first broker is anonymous, and the client moves to the second.
#[tokio::test]
async fn an_expired_fixed_jwt_closes_the_client_and_fails_all_that_waits() {
    let Ok(secured) = std::env::var(BROKER_URL) else {
        let log = pass_in_child(&secured_broker());
        let of_auth: Vec<_> = records(&log).into_iter().filter(|line| line.starts_with("fitz.auth")).collect();
        assert_eq!(of_auth, [EXPIRED], "{log}");
        assert!(!log.contains("eyJ"), "{log}");
        return;
    };
    let (anonymous, clock) = (broker(&["--limit=heartbeat_ms=0"]), ManualClock::default());
    let options = ConnectOptions::new().clock(&clock).token(expired());
    let client = options.connect(format!("{},{secured}", anonymous.url())).await.unwrap();
    let consumer = client.queue().consume(JOBS, async |_| Ok(()), ConsumeOptions::default()).await.unwrap();
    let worker = client.rpc().serve("rpc://a/b/c", async |_| Ok(""), ServeOptions::default()).await.unwrap();
    let mut notices = client.notice().subscribe(OPEN, SubscribeOptions::default()).await.unwrap();
    let held = client.kv().hold("kv://a/b/c", "key", "", 30 * SECOND, HoldOptions::default()).await.unwrap();
    let observer = client.lease().observe("lease://**", ObserveOptions::default()).unwrap();
    observer.ready().await.unwrap();
    let mut changes = observer.changes();

    drop(anonymous);
    eventually(async || (client.status().state == ConnState::Reconnecting).then_some(())).await;
    let outbox = client.queue().outbox(JOBS, OutboxOptions::default()).unwrap();
    let number = outbox.put("unsent").await.unwrap();
    let mut pending = pin!(client.lease().query(LEASE));
    assert!(pending.as_mut().now_or_never().is_none());

    assert_expiry(&past_backoffs(&clock, SECOND / 4, client.run_until_signal()).await.unwrap_err(), &[]);
    assert_eq!(client.status().state, ConnState::Closed);
    assert_expiry(&client.status().reason.unwrap(), &[]);
    assert_expiry(&consumer.wait().await.unwrap_err(), &[]);
    assert_expiry(&client.run_until_signal().await.unwrap_err(), &[]);
    assert_expiry(&pending.await.unwrap_err(), &[Code::ConnClosed]);
    assert_expiry(&client.lease().query(LEASE).await.unwrap_err(), &[Code::ConnClosed]);
    assert_expiry(&outbox.wait(number, Level::Accepted).await.unwrap_err(), &[Code::ConnClosed]);
    assert_expiry(&notices.next().await.unwrap().unwrap_err(), &[Code::SubLost, Code::ConnClosed]);
    assert_expiry(&held.ended().await.unwrap(), &[Code::KvHoldLost]);
    let end = loop {
        if let Err(error) = changes.next().await.expect("the changes end with an error") {
            break error;
        }
    };
    assert_expiry(&end, &[Code::ConnClosed]);
    worker.drain().await;
}

/// Notes the level of every event.
struct Levels(Arc<Mutex<Vec<tracing::Level>>>);

impl<S: tracing::Subscriber> Layer<S> for Levels {
    fn on_event(&self, event: &tracing::Event<'_>, _: Context<'_, S>) {
        self.0.lock().unwrap().push(*event.metadata().level());
    }
}

#[tokio::test]
async fn an_expired_fixed_jwt_ends_the_wait_for_a_broker_with_an_error_record() {
    if child::passed_alone() {
        return;
    }
    let (broker, levels) = (secured_broker(), Arc::default());
    let _guard = tracing::subscriber::set_default(tracing_subscriber::registry().with(Levels(Arc::clone(&levels))));
    let connect = ConnectOptions::new().wait_for_broker(true).token(expired()).connect(broker.url());
    assert_expiry(&tokio::time::timeout(HOUR / 60, connect).await.expect("it retries").unwrap_err(), &[]);
    assert_eq!(*levels.lock().unwrap(), [tracing::Level::ERROR]);
}

#[tokio::test]
async fn the_jwts_of_a_source_are_retried_and_each_new_rejection_is_logged() {
    let Ok(url) = std::env::var(BROKER_URL) else {
        let log = pass_in_child(&secured_broker());
        assert_eq!(records(&log), [REJECTED, REJECTED, RESTORED], "{log}");
        assert!(log.contains("not accepted") && log.contains("expired") && !log.contains("eyJ"), "{log}");
        return;
    };
    let forged = valid("lease://**") + "AAAA";
    let tokens = Mutex::new([forged.clone(), forged, expired(), expired(), valid("lease://**")].into_iter());
    let source = move || std::future::ready(tokens.lock().unwrap().next().ok_or("asked too often"));
    let clock = ManualClock::default();
    let options = ConnectOptions::new().clock(&clock).random(|| 0.0).connect_timeout(HOUR).token_source(source);
    let client = past_backoffs(&clock, 4 * SECOND, options.wait_for_broker(true).connect(url)).await.unwrap();
    client.close().await.unwrap();
}

#[test]
fn a_long_outage_is_logged_once_a_minute_and_a_short_one_never() {
    if std::env::var_os(BROKER_URL).is_none() {
        let log = child::pass(child::command().env(BROKER_URL, "simulated"));
        assert_eq!(records(&log), ["short", OUTAGE, "first minute", OUTAGE, "second minute", RESTORED], "{log}");
        assert_eq!(log.matches("token source: the issuer is down").count(), 2, "{log}");
        return;
    }
    let mark = |text| writeln!(std::io::stderr(), "{text}").unwrap();
    simulate(async |network| {
        let (clock, (issuer, is_up)) = (&network.clock, watch::channel(true));
        let source = move || std::future::ready(is_up.borrow().then(String::new).ok_or("the issuer is down"));
        let client = network.options().token_source(source).connect(&network.url).await.unwrap();
        for outage in [&[(9, "short")][..], &[(69, "first minute"), (50, "second minute")]] {
            issuer.send_replace(false);
            network.cut();
            for &(seconds, text) in outage {
                clock.sleep(seconds * SECOND).await;
                mark(text);
            }
            issuer.send_replace(true);
            clock.sleep(60 * SECOND).await;
            assert_eq!(client.status().state, ConnState::Ready);
        }
    });
}

/// The broker's clock is real, so this takes as long as three of the JWTs last.
#[tokio::test]
async fn a_source_and_a_file_keep_their_sessions_and_leases_across_expiries() {
    const LIFE: Duration = Duration::from_secs(6);
    let Ok(url) = std::env::var(BROKER_URL) else {
        assert_eq!(pass_in_child(&secured_broker()), "");
        return;
    };
    let short = || mint("lease://**", SystemTime::now() + LIFE);
    let (file, next) = (own_file("jwt"), own_file("next"));
    let rotate = || std::fs::write(&next, short()).and_then(|()| std::fs::rename(&next, &file)).unwrap();
    rotate();
    let source = ConnectOptions::new().token_source(move || async move { Ok::<_, Infallible>(short()) });
    let mut holders = Vec::new();
    for (options, route) in [(ConnectOptions::new().token_file(&file), LEASE), (source, "lease://a/b/d")] {
        let client = options.connect(&url).await.unwrap();
        let lease = client.lease().acquire(route, AcquireOptions::ttl(HOUR)).await.unwrap();
        holders.push((client, lease));
    }
    let mut rotations = tokio::time::interval(LIFE / 12);
    for _ in 0..3 * 12 {
        rotations.tick().await;
        rotate();
    }
    for (client, lease) in holders {
        assert!(client.lease().query(lease.route()).await.unwrap().held);
        assert_eq!((client.status().sessions, lease.state()), (1, LeaseState::Held));
    }
}

async fn publisher(url: &str) -> Client {
    ConnectOptions::new().token(valid(OPEN)).connect(url).await.unwrap()
}

/// Waits, without a flush, until the rejections of earlier publishes have arrived.
async fn await_rejections(client: &Client) {
    let mut own = client.notice().subscribe(OPEN, SubscribeOptions::default()).await.unwrap();
    client.notice().publish(OPEN, "").await.unwrap();
    own.next().await.unwrap().unwrap();
}

#[tokio::test]
async fn rejected_notices_are_logged_once_before_a_close_returns() {
    let Ok(url) = std::env::var(BROKER_URL) else {
        let log = pass_in_child(&secured_broker());
        assert_eq!(records(&log), [r#"fitz.notice.rejected "the broker rejected a notice""#, "closed"], "{log}");
        assert!(log.contains(r#"route="notice://a/0" error=notice.unauthorized"#), "{log}");
        return;
    };
    let client = publisher(&url).await;
    for number in 0..50 {
        client.notice().publish(format!("notice://a/{number}"), "").await.unwrap();
    }
    client.close().await.unwrap();
    writeln!(std::io::stderr(), "closed").unwrap();
}

#[tokio::test]
async fn a_denied_route_fails_the_next_publish_unless_a_flush_has_reported_it() {
    let broker = secured_broker();
    let client = publisher(broker.url()).await;
    let publish = async || client.notice().publish(DENIED, "").await;
    publish().await.unwrap();
    await_rejections(&client).await;
    let error = publish().await.unwrap_err();
    assert_eq!((error.code(), error.route()), (Code::NoticeUnauthorized, DENIED));
    publish().await.unwrap();
    let refusals = client.notice().flush().await.unwrap();
    assert_eq!(refusals.iter().map(|one| one.count).collect::<Vec<_>>(), [2], "the failed publish was sent");
    publish().await.unwrap();
}

#[tokio::test]
async fn only_so_many_denied_routes_are_remembered() {
    let broker = secured_broker();
    let client = publisher(broker.url()).await;
    let publish = async |number| client.notice().publish(format!("{DENIED}/{number}"), "").await;
    for number in 0..=SDK_REFUSALS_MAX {
        publish(number).await.unwrap();
    }
    await_rejections(&client).await;
    publish(SDK_REFUSALS_MAX).await.unwrap();
    assert_eq!(publish(SDK_REFUSALS_MAX - 1).await.unwrap_err().code(), Code::NoticeUnauthorized);
}
