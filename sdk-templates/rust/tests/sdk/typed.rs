//! The typed handles, against a real broker.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use fitzwire::testing::ManualClock;
use fitzwire::typed::{self, Codec, NoticeEvent};
use fitzwire::{
    CallOptions, Code, Commit, ConnectOptions, ConsumeOptions, Error, Outcome, QueueGetOptions, QueueJobState,
    QueueMessage, QueueMessageState, QueueSubmitOptions, QueueWaitOptions, ReadOptions, ScanOptions, SendManyOptions,
    SendOptions, ServeOptions, SetOptions, StreamConsumeOptions, StreamCreateConsumerOptions, StreamEntry,
    SubscribeOptions, WriteOptions,
};
use serde::{Deserialize, Serialize};

use crate::support::jobs::{BROKER_URL, HOUR, JOBS, broker, eventually, pass_in_child, peek, with_client};
use crate::support::proxy::{CONSUMER_INFO, Proxy};

type Failure = Box<dyn std::error::Error + Send + Sync>;

const BAD: &str = r#"{"quantity":"two"}"#;

#[derive(Debug, PartialEq, Serialize, Deserialize)]
struct Order {
    quantity: u32,
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
struct Receipt {
    total: f64,
    note: String,
}

fn order(quantity: u32) -> Order {
    Order { quantity }
}

fn receipt(total: f64) -> Receipt {
    Receipt { total, note: String::new() }
}

async fn finished<R: Send + 'static>(orders: &typed::Queue<Order, R>, id: u64) -> typed::Job<R> {
    orders.wait(id, HOUR, QueueWaitOptions::default()).await.unwrap()
}

#[track_caller]
fn assert_invalid(error: &Error, route: &str, start: &str) {
    assert!(
        error.code() == Code::PayloadInvalid && error.route() == route && error.text().starts_with(start),
        "{error}"
    );
}

/// PL-06.
#[tokio::test]
async fn every_way_to_send_keeps_the_result() {
    with_client(ConnectOptions::new(), &[], async |client| {
        let orders = typed::Queue::<Order, Receipt>::new(client, JOBS);
        let sent = orders.send(&order(1), SendOptions::default()).await.unwrap();
        let submitted = orders.submit(&order(2), QueueSubmitOptions::default()).await.unwrap().message_id;
        let first = orders.send_many(&[order(3), order(4)], SendManyOptions::default()).await.unwrap().first_id;
        let committed = client.commit(&Commit::new().send(JOBS, orders.entry(&order(5)).unwrap())).await.unwrap()[0];
        let forgotten = orders.send(&order(6), SendOptions::default().keep_finished(Duration::ZERO)).await.unwrap();
        let ready = orders.get(sent, QueueGetOptions::default()).await.unwrap();
        assert_eq!((ready.state, ready.result), (QueueJobState::Ready, None));

        let bill = async |order: Order, message: QueueMessage| {
            assert_eq!(message.body, format!(r#"{{"quantity":{}}}"#, order.quantity).as_bytes());
            Ok(receipt(order.quantity.into()))
        };
        let _consumer = orders.consume(bill, ConsumeOptions::default()).await.unwrap();
        finished(&orders, forgotten).await;
        for (id, total) in [sent, submitted, first, first + 1, committed].into_iter().zip(1..) {
            finished(&orders, id).await;
            assert_eq!(orders.get(id, QueueGetOptions::default()).await.unwrap().result, Some(receipt(total.into())));
        }
        assert_eq!(orders.get(forgotten, QueueGetOptions::default()).await.unwrap().state, QueueJobState::Unknown);
        let error = typed::Queue::<Order, Order>::new(client, JOBS).get(sent, QueueGetOptions::default()).await;
        assert_invalid(&error.unwrap_err(), JOBS, &format!("the result of job {sent}: missing field `quantity`"));
    })
    .await;
}

/// PL-05.
#[tokio::test]
async fn a_bad_job_or_result_is_a_dead_letter_and_is_logged() {
    let Ok(url) = std::env::var(BROKER_URL) else {
        let log = pass_in_child(&broker(&[]));
        assert_eq!(log.matches("fitz.queue.handler_failed").count(), 3, "{log}");
        assert!(log.contains("field quantity") && !log.contains("two"), "{log}");
        return;
    };
    let client = fitzwire::connect(url).await.unwrap();
    let (orders, calls) = (typed::Queue::<Order, Receipt>::new(&client, JOBS), Arc::new(AtomicU32::new(0)));
    let counted = Arc::clone(&calls);
    let bill = move |order: Order, message: QueueMessage| {
        counted.fetch_add(1, Ordering::Relaxed);
        async move {
            match order.quantity {
                0 => Ok(receipt(f64::NAN)),
                1 => Ok(Receipt { total: 1.0, note: "x".repeat(16 << 20) }),
                _ => Ok(message.reject("sold out").await.map(|()| receipt(0.0))?),
            }
        }
    };
    let consumer = orders.clone().reject_undecodable(true).consume(bill, ConsumeOptions::default()).await.unwrap();
    for (body, reason) in [
        (BAD, "payload.invalid: the job: field quantity: invalid type: string, expected u32"),
        (r#"{"quantity":0}"#, "payload.invalid: the result: field total: JSON has no NaN"),
        (r#"{"quantity":1}"#, "payload.invalid: result: 16777239 bytes"),
        (r#"{"quantity":2}"#, "sold out"),
    ] {
        let id = client.queue().send(JOBS, body, SendOptions::default()).await.unwrap();
        let job = orders.wait(id, HOUR / 120, QueueWaitOptions::default()).await.unwrap();
        assert!(job.state == QueueJobState::Dead && job.last_error.starts_with(reason), "{job:?}");
    }
    consumer.drain().await.unwrap();
    assert_eq!(calls.load(Ordering::Relaxed), 3);
}

/// PL-09.
#[tokio::test]
async fn a_worker_reports_its_stream_consumer_until_that_exists() {
    let Ok(url) = std::env::var(BROKER_URL) else {
        let log = pass_in_child(&broker(&[]));
        let reports: Vec<_> = log.lines().filter(|line| line.starts_with("fitz.stream.consumer_missing")).collect();
        assert!(reports.len() == 2 && reports[0].contains("fitz contract apply") && reports[0].contains(JOBS), "{log}");
        return;
    };
    let (proxy, clock) = (Proxy::start(&url).await, ManualClock::default());
    let client = ConnectOptions::new().clock(&clock).connect(&proxy.url).await.unwrap();
    let checks_after = async |seconds| {
        for _ in 0..seconds {
            clock.advance(Duration::from_secs(1));
            peek(&client, JOBS).await; // a silent session would time out
        }
        proxy.seen(CONSUMER_INFO)
    };
    let orders = typed::Queue::<Order>::new(&client, JOBS).with_consumer_check();
    let _consumer = orders.consume(async |_, _| Ok(()), ConsumeOptions::default()).await.unwrap();
    let id = orders.send(&order(1), SendOptions::default().keep_finished(HOUR)).await.unwrap();
    assert_eq!(finished(&orders, id).await.state, QueueJobState::Completed);
    assert_eq!(checks_after(45).await, 2);
    client.stream().create_consumer(JOBS, "stream://a/b/c", StreamCreateConsumerOptions::default()).await.unwrap();
    assert_eq!(checks_after(75).await, 3);
}

/// Writes an order as its quantity in one byte.
struct OneByte;

impl Codec<Order> for OneByte {
    fn encode(&self, order: &Order) -> Result<Vec<u8>, Failure> {
        Ok(vec![order.quantity.try_into()?])
    }

    fn decode(&self, body: &[u8]) -> Result<Order, Failure> {
        Ok(order(<[u8; 1]>::try_from(body)?[0].into()))
    }
}

/// PL-01, PL-04.
#[tokio::test]
async fn a_queue_without_results_takes_a_codec_and_keeps_nothing() {
    with_client(ConnectOptions::new(), &[], async |client| {
        let orders = typed::Queue::with_codec(client, JOBS, OneByte);
        let error = orders.send_many(&[order(1), order(256)], SendManyOptions::default()).await.unwrap_err();
        assert_invalid(&error, JOBS, "job 1: ");
        let id = orders.send(&order(7), SendOptions::default()).await.unwrap();
        assert_eq!(peek(client, JOBS).await.into_iter().map(|message| message.body).collect::<Vec<_>>(), [[7]]);
        let check = async |given: Order, _| if given == order(7) { Ok(()) } else { Err("another order".into()) };
        let _consumer = orders.consume(check, ConsumeOptions::default()).await.unwrap();
        finished(&orders, id).await;
        assert_eq!(orders.get(id, QueueGetOptions::default()).await.unwrap().state, QueueJobState::Unknown);
    })
    .await;
}

/// PL-05, PL-07.
#[tokio::test]
async fn readers_and_consumers_of_a_stream_pass_a_bad_record() {
    const LOG: &str = "stream://a/b/c";
    with_client(ConnectOptions::new(), &[], async |client| {
        let bad = StreamEntry { body: BAD.into(), ..StreamEntry::default() };
        client.stream().append(LOG, WriteOptions::default(), &[bad]).await.unwrap();
        assert_eq!(typed::Stream::new(client, LOG).append(WriteOptions::default(), &[order(2)]).await.unwrap(), 1);
        let all = typed::Stream::<Order>::new(client, "stream://a/b/*");
        for mut reader in [all.read(ReadOptions::default()), all.follow(ReadOptions::default())] {
            assert_invalid(&reader.next().await.unwrap().unwrap_err(), LOG, "offset 0: field quantity");
            let record = reader.next().await.unwrap().unwrap();
            assert_eq!((record.offset, record.value, reader.position()), (1, order(2), 2));
        }

        let (handled, mut orders) = tokio::sync::mpsc::unbounded_channel();
        let handler = move |order, _| std::future::ready(handled.send(order).map_err(Into::into));
        let all = all.reject_undecodable(true);
        let _consumer = all.consume(JOBS, handler, StreamConsumeOptions::default().prefetch(4)).await.unwrap();
        let dead =
            eventually(async || peek(client, JOBS).await.into_iter().find(|message| !message.last_error.is_empty()));
        let dead = dead.await;
        assert!(dead.state == QueueMessageState::Dead && dead.last_error.contains("field quantity"));
        // Another stream's records do not depend on the dead letter.
        typed::Stream::new(client, "stream://a/b/d").append(WriteOptions::default(), &[order(2)]).await.unwrap();
        assert_eq!(orders.recv().await, Some(order(2)));
    })
    .await;
}

/// PL-07.
#[tokio::test]
async fn a_bad_value_fails_alone_in_a_keyspace() {
    const KEYS: &str = "kv://a/b/c";
    with_client(ConnectOptions::new(), &[], async |client| {
        let orders = typed::Kv::<Order>::new(client, KEYS);
        client.kv().put(KEYS, "a", BAD, WriteOptions::default()).await.unwrap();
        let version = orders.set("b", &order(2), SetOptions::default()).await.unwrap();
        assert_invalid(&orders.get("a").await.unwrap_err(), KEYS, r#"key "a": field quantity"#);
        assert_eq!((orders.get("b").await.unwrap(), orders.get("c").await.unwrap()), (Some(order(2)), None));
        assert_eq!(orders.get_entry("b").await.unwrap().unwrap().version, version);

        let mut scan = orders.scan(ScanOptions::default());
        assert_invalid(&scan.next().await.unwrap().unwrap_err(), KEYS, r#"key "a": "#);
        assert_eq!(scan.next().await.unwrap().unwrap().value, order(2));
        assert!(scan.next().await.is_none());

        let mut watch = orders.watch_prefix("");
        let [Err(bad), Ok(good)] = &watch.next().await.unwrap().unwrap()[..] else { panic!("not two keys") };
        assert_invalid(bad, KEYS, r#"key "a": "#);
        assert_eq!(good.value, Some(order(2)));
        // A deleted key that gets its old value again is a change.
        for value in [None, Some(order(2))] {
            match &value {
                Some(value) => _ = orders.set("b", value, SetOptions::default()).await.unwrap(),
                None => orders.delete("b", WriteOptions::default()).await.unwrap(),
            }
            let changes = tokio::time::timeout(HOUR / 120, watch.next()).await.expect("no change is reported");
            let [Ok(change)] = &changes.unwrap().unwrap()[..] else { panic!("not one change") };
            assert_eq!((&change.key[..], &change.value), (&b"b"[..], &value));
        }
    })
    .await;
}

/// PL-07.
#[tokio::test]
async fn a_bad_notice_fails_alone() {
    const NOTICES: &str = "notice://a/b/c";
    with_client(ConnectOptions::new(), &[], async |client| {
        let all = typed::Notice::<Order>::new(client, "notice://a/**");
        let mut notices = all.subscribe(SubscribeOptions::default()).await.unwrap();
        client.notice().publish(NOTICES, BAD).await.unwrap();
        typed::Notice::new(client, NOTICES).publish(&order(2)).await.unwrap();
        assert_invalid(&notices.next().await.unwrap().unwrap_err(), NOTICES, "the notice: field quantity");
        let NoticeEvent::Notice(notice) = notices.next().await.unwrap().unwrap() else { panic!("a gap") };
        assert_eq!((notice.route.as_str(), &notice.value), (NOTICES, &order(2)));
    })
    .await;
}

/// PL-08.
#[tokio::test]
async fn a_caller_learns_which_field_is_bad() {
    const CALLS: &str = "rpc://a/b";
    with_client(ConnectOptions::new(), &[], async |client| {
        let bills = typed::Call::<Order, Receipt>::new(client, CALLS);
        let bill = async |order: Order, _| Ok(receipt(6.0 / f64::from(order.quantity)));
        let _worker = bills.serve(bill, ServeOptions::default()).await.unwrap();
        assert_eq!(bills.call(&order(2), CallOptions::default()).await.unwrap(), receipt(3.0));
        for (body, problem) in [(BAD, "request: field quantity"), (r#"{"quantity":0}"#, "response: field total")] {
            let error = client.rpc().call(CALLS, body, CallOptions::default()).await.unwrap_err();
            assert!(error.code() == Code::RpcBackendError && error.text().contains(problem), "{error}");
        }
        let mistyped = typed::Call::<Order, Order>::new(client, CALLS);
        let error = mistyped.call(&order(2), CallOptions::default()).await.unwrap_err();
        assert_invalid(&error, CALLS, "the response: missing field `quantity`");
        assert_eq!(error.outcome(), Some(Outcome::Unknown));
    })
    .await;
}
