//! What the scenarios cannot show of held keys, watches and reads of several keys: dropped handles, drains and limits.

use std::time::Duration;

use fitzwire::testing::ManualClock;
use fitzwire::{
    Client, Code, ConnectOptions, Error, HeldKey, HoldOptions, KvIncrementOptions, LeaseState, WriteOptions,
};
use futures_util::FutureExt;

use crate::support::jobs::{BROKER_URL, HOUR, broker, pass_in_child, with_client};
use crate::support::network::simulate;

const KEYS: &str = "kv://a/b/c";

async fn hold(client: &Client) -> Result<HeldKey, Error> {
    client.kv().hold(KEYS, "leader", "me", HOUR, HoldOptions::default()).await
}

/// K-39.
#[tokio::test]
async fn dropping_the_last_clone_releases_a_held_key() {
    with_client(ConnectOptions::new(), &[], async |client| {
        let first = hold(client).await.unwrap();
        let (clone, ended, version) = (first.clone(), first.ended(), first.version());
        drop(first);
        assert_eq!((clone.state(), clone.route(), clone.key()), (LeaseState::Held, KEYS, &b"leader"[..]));
        drop(clone);
        assert!(ended.await.is_none());
        assert!(hold(client).await.unwrap().version() > version);
    })
    .await;
}

/// K-39.
#[tokio::test]
async fn a_release_reports_a_loss_that_no_extension_has_noticed() {
    with_client(ConnectOptions::new(), &[], async |client| {
        let held = hold(client).await.unwrap();
        client.kv().put(KEYS, "leader", "other", WriteOptions::default()).await.unwrap();
        for _ in 0..2 {
            assert_eq!(held.release().await.unwrap_err().code(), Code::KvHoldLost);
        }
        assert_eq!(client.kv().get(KEYS, "leader").await.unwrap().unwrap(), b"other");
    })
    .await;
}

/// K-37, K-39.
#[tokio::test]
async fn a_drain_waits_for_no_hold_or_watch_and_releases_the_keys() {
    let broker = broker(&[]);
    let client = ConnectOptions::new().request_timeout(HOUR).connect(broker.url()).await.unwrap();
    let held = hold(&client).await.unwrap();
    let mut watch = client.kv().watch_prefix(KEYS, "other");
    assert_eq!(watch.next().await.unwrap().unwrap(), []);
    assert!(watch.next().now_or_never().is_none());
    let drain = async {
        while client.stats().pending < 2 {
            tokio::task::yield_now().await;
        }
        client.drain().await.unwrap();
    };
    let (waiting, ()) = tokio::join!(hold(&client), drain);
    assert_eq!(waiting.unwrap_err().code(), Code::ConnClosed);
    assert_eq!(watch.next().await.unwrap().unwrap_err().code(), Code::SubLost);
    let lost = held.ended().await.unwrap();
    assert_eq!((lost.code(), lost.route()), (Code::KvHoldLost, KEYS));
    assert_eq!(lost.text(), r#"held key "leader": the client was closed"#);
    let other = fitzwire::connect(broker.url()).await.unwrap();
    assert_eq!(other.kv().get(KEYS, "leader").await.unwrap(), None);
}

/// K-39.
#[test]
fn a_hold_ends_with_its_wait_while_the_broker_is_down() {
    simulate(async |network| {
        let (clock, client, wait) = (&network.clock, network.client().await, Duration::from_secs(2));
        network.refuse(true);
        network.cut();
        clock.sleep(wait).await;
        let began = clock.now();
        let error = client.kv().hold(KEYS, "leader", "me", HOUR, HoldOptions::default().wait(wait)).await.unwrap_err();
        assert_eq!((error.code(), clock.now()), (Code::RequestTimeout, began + wait), "{error}");
    });
}

/// W-67.
#[tokio::test]
async fn a_drain_waits_for_an_increment() {
    with_client(ConnectOptions::new(), &[], async |client| {
        let (sum, drained) =
            tokio::join!(client.kv().increment(KEYS, "n", -2, KvIncrementOptions::default()), client.drain());
        drained.unwrap();
        assert_eq!(sum.unwrap(), -2);
    })
    .await;
}

/// K-39.
#[tokio::test]
async fn a_held_value_must_fit_one_record() {
    with_client(ConnectOptions::new(), &[], async |client| {
        let error = client.kv().hold(KEYS, "k", vec![7; 65_500], HOUR, HoldOptions::default()).await.unwrap_err();
        assert_eq!(error.code(), Code::ConfigInvalid, "{error}");
    })
    .await;
}

/// K-37, K-38, K-54.
#[tokio::test]
async fn values_around_the_size_of_a_record_keep_their_ttl_and_are_read_and_watched() {
    with_client(ConnectOptions::new(), &[], async |client| {
        let (kv, largest) = (client.kv(), 65_515 - KEYS.len() - 1); // kv_value_bytes_max
        let mut watch = kv.watch_prefix(KEYS, "");
        watch.next().await.unwrap().unwrap();
        for size in [largest - 10, largest - 9, largest, 200_000] {
            let value = vec![7; size];
            let put = kv.update(KEYS, WriteOptions::default(), async |tx| tx.put_with_ttl("k", &value, HOUR).await);
            put.await.unwrap();
            let changes = watch.next().await.unwrap().unwrap();
            assert!(changes.len() == 1 && changes[0].value.as_ref() == Some(&value), "{size}");
            let [None, Some(entry)] = &kv.get_many(KEYS, ["absent", "k"]).await.unwrap()[..] else { panic!("{size}") };
            assert!(entry.value == value && entry.expires_at.is_some(), "{size}");
        }
    })
    .await;
}

/// K-32.
#[tokio::test]
async fn an_invalid_ttl_fails_its_transaction() {
    with_client(ConnectOptions::new(), &[], async |client| {
        let update = client.kv().update(KEYS, WriteOptions::default(), async |tx| {
            tx.put("a", "").await?;
            assert!(tx.insert_with_ttl("b", "", Duration::MAX).await.is_err());
            Ok::<_, Error>(())
        });
        let error = update.await.unwrap_err();
        assert!(error.code() == Code::ConfigInvalid && error.text().contains("ttl"), "{error}");
        assert_eq!(client.kv().get(KEYS, "a").await.unwrap(), None);
    })
    .await;
}

/// K-39.
#[tokio::test]
async fn a_lost_key_is_logged_without_a_subscriber_unless_its_client_closes() {
    let Ok(url) = std::env::var(BROKER_URL) else {
        let stderr = pass_in_child(&broker(&["--limit=heartbeat_ms=0"]));
        let start = format!("fitz.lease.lost \"held key was lost\" route={KEYS:?} error=");
        assert!(stderr.lines().count() == 1 && stderr.starts_with(&start) && stderr.contains("leader"), "{stderr}");
        return;
    };
    let closing = fitzwire::connect(&url).await.unwrap();
    let _held = closing.kv().hold(KEYS, "other", "me", HOUR, HoldOptions::default()).await.unwrap();
    closing.close().await.unwrap();

    let clock = ManualClock::default();
    let client = ConnectOptions::new().clock(&clock).connect(&url).await.unwrap();
    let held = hold(&client).await.unwrap();
    clock.advance(HOUR);
    assert_eq!(held.state(), LeaseState::Lost); // and the program ends before any task has run
}
