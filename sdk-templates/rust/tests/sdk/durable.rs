//! What the scenarios cannot show of KV and queues: bounds, and futures that are dropped or not polled.

use std::future::{pending, poll_fn};
use std::pin::pin;
use std::task::Poll;
use std::time::Duration;

use fitzwire::{
    Client, Code, ConnectOptions, ConsumeOptions, Error, KvTransaction, QueueMessage, ReceiveOptions, ScanOptions,
    SendOptions, WriteOptions,
};
use futures_util::future::try_join_all;
use futures_util::{FutureExt, StreamExt};
use tokio::runtime::{Builder, Handle};
use tokio::sync::mpsc;

use crate::support::fitzd::Fitzd;

const KEYS: &str = "kv://a/b/c";
const JOBS: &str = "queue://a/b/c";
const HOUR: Duration = Duration::from_secs(3600);

/// Runs a test with a client of a new broker. Nothing may be left when that is closed.
fn with_client(options: ConnectOptions, test: impl AsyncFnOnce(&Client, &str)) {
    let broker = Fitzd::start(&[]);
    let run = async {
        let client = options.connect(&broker.url).await.unwrap();
        test(&client, &broker.url).await;
        client.close().await.unwrap();
        while Handle::current().metrics().num_alive_tasks() > 0 {
            tokio::task::yield_now().await;
        }
    };
    let runtime = Builder::new_current_thread().enable_all().build().unwrap();
    runtime.block_on(async { tokio::time::timeout(HOUR / 20, run).await }).expect("the test hangs");
}

/// Polls a future so many times, and drops it when it is woken after that, with what it has waited for unread.
async fn polled<T>(mut times: usize, future: impl Future<Output = T>) -> Option<T> {
    let mut future = pin!(future);
    poll_fn(|context| {
        let Some(left) = times.checked_sub(1) else { return Poll::Ready(None) };
        times = left;
        future.as_mut().poll(context).map(Some)
    })
    .await
}

async fn fill(tx: KvTransaction, keys: u32) -> Result<(), Error> {
    for key in 0..keys {
        tx.put(key.to_be_bytes(), "").await?;
    }
    Ok(())
}

/// K-30.
#[test]
fn an_update_that_is_dropped_at_any_await_applies_all_or_nothing_and_frees_its_route() {
    with_client(ConnectOptions::new().in_flight(2), async |client, _| {
        let (kv, options) = (client.kv(), WriteOptions::default());
        for times in 0.. {
            let route = format!("kv://a/b/{times}");
            let result = polled(times, kv.update(&route, options, |tx| fill(tx, 3))).await;
            kv.put(&route, "next", "", options).await.unwrap();
            let keys = kv.scan(&route, ScanOptions::default().end("next")).count().await;
            if let Some(result) = result {
                assert!(result.is_ok() && keys == 3 && times > 5, "{result:?}, {keys} keys, {times} polls");
                break;
            }
            assert!(keys == 0 || keys == 3, "{keys} keys after {times} polls");
        }
        client.drain().await.unwrap();
    });
}

/// K-32.
#[test]
fn a_write_that_is_dropped_while_it_waits_for_its_turn_fails_the_transaction() {
    with_client(ConnectOptions::new(), async |client, _| {
        let written = client.kv().update(KEYS, WriteOptions::default(), async |tx| {
            let mut read = pin!(tx.get("a"));
            assert!(read.as_mut().now_or_never().is_none());
            assert!(tx.put("a", "").now_or_never().is_none());
            read.await
        });
        assert_eq!(written.await.unwrap_err().code(), Code::HandleStale);
    });
}

/// K-32, W-57.
#[test]
fn each_transaction_has_at_most_one_write_that_waits_to_be_sent() {
    with_client(ConnectOptions::new().in_flight(8).queue(16), async |client, _| {
        let update = |i| client.kv().update(format!("kv://a/b/{i}"), WriteOptions::default(), |tx| fill(tx, 20));
        try_join_all((0..16).map(update)).await.unwrap();
    });
}

#[test]
fn a_read_of_a_scan_that_is_dropped_takes_nothing_and_holds_nothing_back() {
    with_client(ConnectOptions::new(), async |client, _| {
        let scanned = client.kv().update(KEYS, WriteOptions::default(), async |tx| {
            fill(tx.clone(), 3).await?;
            let mut pairs = tx.scan(ScanOptions::default().page_size(1));
            for key in 0..3_u32 {
                assert!(pairs.next().now_or_never().is_none());
                tx.get("other").await?;
                assert_eq!(pairs.next().await.unwrap()?.key, key.to_be_bytes());
            }
            pairs.next().await.transpose()
        });
        assert_eq!(scanned.await.unwrap(), None);
    });
}

#[test]
fn a_client_drains_although_a_read_of_its_watched_prefix_was_dropped() {
    with_client(ConnectOptions::new(), async |_, url| {
        for times in 0.. {
            let client = fitzwire::connect(url).await.unwrap();
            let mut watch = client.kv().watch_prefix(KEYS, "");
            let first = polled(times, watch.next()).await;
            client.drain().await.unwrap();
            if let Some(first) = first {
                assert_eq!(first.unwrap().unwrap(), []);
                break;
            }
        }
    });
}

/// K-34.
#[test]
fn a_watched_prefix_is_bounded() {
    const MOST: u32 = 100_000; // obs_view_items_max
    with_client(ConnectOptions::new(), async |client, _| {
        let (kv, options) = (client.kv(), WriteOptions::default());
        for half in [0..MOST / 2, MOST / 2..MOST] {
            let written = kv.update(KEYS, options, async |tx| {
                for key in half {
                    tx.put(key.to_be_bytes(), "").await?;
                }
                Ok::<_, Error>(())
            });
            written.await.unwrap();
        }
        let mut watch = kv.watch_prefix(KEYS, "");
        assert_eq!(watch.next().await.unwrap().unwrap().len(), MOST as usize);
        kv.put(KEYS, "more", "", options).await.unwrap();
        assert_eq!(watch.next().await.unwrap().unwrap_err().code(), Code::ObsViewTooLarge);
        assert!(watch.next().await.is_none());
    });
}

///
#[test]
fn a_receive_and_a_consumer_that_are_dropped_give_their_message_back() {
    with_client(ConnectOptions::new(), async |client, _| {
        let (queue, terms) = (client.queue(), ReceiveOptions::default().reservation(HOUR).wait(HOUR));
        let id = queue.send(JOBS, "", SendOptions::default()).await.unwrap();
        assert!(polled(1, queue.receive(JOBS, terms.clone())).await.is_none());
        let (began, mut handled) = mpsc::unbounded_channel();
        let handler = move |message: QueueMessage| {
            let began = began.clone();
            async move {
                began.send(message.id)?;
                pending().await
            }
        };
        let consumer = queue.consume(JOBS, handler, ConsumeOptions::default().reservation(HOUR)).await.unwrap();
        assert_eq!(handled.recv().await, Some(id));
        drop(consumer);
        assert_eq!(handled.recv().await, None); // the handler and its future are gone
        assert_eq!(queue.receive(JOBS, terms).await.unwrap()[0].id, id);
    });
}
