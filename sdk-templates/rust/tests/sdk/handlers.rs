//! The forms of handlers that programs write: other error types, captured state, and closures without annotations.

use std::sync::Mutex;

use anyhow::Context;
use fitzwire::typed::{self, Codec};
use fitzwire::{
    AcquireOptions, CallOptions, Client, Code, ConnectOptions, ConsumeOptions, QueueJobState, QueueMessage,
    QueueMessageState, QueueWaitOptions, RpcRequest, SendOptions, ServeOptions, StreamConsumeOptions,
    StreamConsumerOrder, StreamEntry, WriteOptions, handler,
};
use tokio::sync::mpsc;

use crate::support::jobs::{HOUR, JOBS, broker, with_client};

type Failure = Box<dyn std::error::Error + Send + Sync>;

const CALLS: &str = "rpc://a/b/c";
const RECORDS: &str = "stream://a/b/c";
const CAUSES: &str = "cannot bill: bad quantity: invalid digit found in string";

fn parse(text: &str) -> anyhow::Result<u32> {
    text.parse().context("bad quantity").context("cannot bill")
}

async fn bill(message: QueueMessage) -> anyhow::Result<()> {
    message.progress("billing").await?;
    parse(str::from_utf8(&message.body)?).map(drop)
}

/// Sends a job that has one attempt, and returns the reason of its dead letter.
async fn dead_letter(client: &Client, route: &str, body: &str) -> String {
    let id = client.queue().send(route, body, SendOptions::default().max_attempts(1)).await.unwrap();
    let job = client.queue().wait(route, id, HOUR, QueueWaitOptions::default()).await.unwrap();
    assert_eq!(job.state, QueueJobState::Dead);
    job.last_error
}

struct Digits;

impl Codec<u32> for Digits {
    fn encode(&self, value: &u32) -> Result<Vec<u8>, Failure> {
        Ok(value.to_string().into())
    }

    fn decode(&self, body: &[u8]) -> Result<u32, Failure> {
        Ok(parse(str::from_utf8(body)?)?)
    }
}

#[tokio::test]
async fn a_dead_letter_keeps_the_causes_of_an_error() {
    with_client(ConnectOptions::new(), &[], async |client| {
        let _plain = client.queue().consume(JOBS, handler(bill), ConsumeOptions::default()).await.unwrap();
        assert_eq!(dead_letter(client, JOBS, "two").await, CAUSES);

        let orders = typed::Queue::<String, u32>::new(client, "queue://a/b/typed");
        let count = typed::handler(async |order: String, _| parse(&order));
        let _typed = orders.consume(count, ConsumeOptions::default()).await.unwrap();
        assert_eq!(dead_letter(client, orders.route(), "\"two\"").await, CAUSES);

        let numbers = typed::Queue::with_codec(client, "queue://a/b/codec", Digits);
        let _codec = numbers.consume(async |_, _| Ok(()), ConsumeOptions::default()).await.unwrap();
        assert_eq!(dead_letter(client, numbers.route(), "two").await, format!("payload.invalid: the job: {CAUSES}"));
    })
    .await;
}

#[tokio::test]
async fn a_cause_is_left_out_only_if_the_message_repeats_it() {
    with_client(ConnectOptions::new(), &[], async |client| {
        let fail = handler(async |message: QueueMessage| {
            Err::<(), _>(anyhow::anyhow!("404").context(String::from_utf8(message.body)?))
        });
        let _consumer = client.queue().consume(JOBS, fail, ConsumeOptions::default()).await.unwrap();
        assert_eq!(dead_letter(client, JOBS, "order 14041").await, "order 14041: 404");
        assert_eq!(dead_letter(client, JOBS, "failed (404)").await, "failed (404)");
    })
    .await;
}

#[tokio::test]
async fn a_caller_gets_the_causes_of_an_error() {
    with_client(ConnectOptions::new(), &[], async |client| {
        let unit = String::from("cups");
        let count = handler(async move |request: RpcRequest| {
            anyhow::Ok(format!("{} {unit}", parse(str::from_utf8(&request.body)?)?))
        });
        let _plain = client.rpc().serve(CALLS, count, ServeOptions::default()).await.unwrap();
        assert_eq!(client.rpc().call(CALLS, "2", CallOptions::default()).await.unwrap(), b"2 cups");
        let error = client.rpc().call(CALLS, "two", CallOptions::default()).await.unwrap_err();
        assert_eq!((error.code(), error.text()), (Code::RpcBackendError, CAUSES));

        let (calls, total) = (typed::Call::<String, u32>::new(client, "rpc://a/b/typed"), Mutex::new(40));
        let add = typed::handler(async move |text: String, _| anyhow::Ok(*total.lock().unwrap() + parse(&text)?));
        let _typed = calls.serve(add, ServeOptions::default()).await.unwrap();
        assert_eq!(calls.call(&"2".into(), CallOptions::default()).await.unwrap(), 42);
        assert_eq!(calls.call(&"two".into(), CallOptions::default()).await.unwrap_err().text(), CAUSES);
    })
    .await;
}

#[tokio::test]
async fn the_error_of_a_token_source_keeps_its_causes() {
    let options = ConnectOptions::new().token_source(async || parse("two").map(|number| number.to_string()));
    let error = options.connect(broker(&[]).url()).await.unwrap_err();
    assert_eq!(error.text(), format!("token source: {CAUSES}"));
}

#[tokio::test]
async fn the_runs_of_a_handler_share_its_state() {
    with_client(ConnectOptions::new(), &[], async |client| {
        for body in ["1", "2"] {
            let entry = StreamEntry { body: body.into(), ..StreamEntry::default() };
            client.stream().append(RECORDS, WriteOptions::default(), &[entry]).await.unwrap();
        }
        // A mutex cannot be cloned, and is borrowed across an await.
        let (sum, (report, mut sums)) = (tokio::sync::Mutex::new(0), mpsc::channel(1));
        let add = typed::handler(async move |number: u32, _| {
            let mut sum = sum.lock().await;
            *sum += number;
            report.send(*sum).await
        });
        let numbers = typed::Stream::<u32>::new(client, RECORDS);
        let _typed = numbers.consume(JOBS, add, StreamConsumeOptions::default()).await.unwrap();
        assert_eq!((sums.recv().await, sums.recv().await), (Some(1), Some(3)));

        let (report, mut bodies) = mpsc::channel(1);
        let pass = handler(async move |message: QueueMessage| anyhow::Ok(report.send(message.body).await?));
        let options = StreamConsumeOptions::default();
        let _plain = client.stream().consume(RECORDS, "queue://a/b/plain", pass, options).await.unwrap();
        assert_eq!(bodies.recv().await.unwrap(), b"1");
    })
    .await;
}

#[tokio::test]
async fn the_work_of_a_lease_or_a_transaction_returns_its_own_error() {
    with_client(ConnectOptions::new(), &[], async |client| {
        let led = client.lease().run("lease://a/b/c", AcquireOptions::ttl(HOUR), async |_| parse("two")).await;
        let updated = client.kv().update("kv://a/b/c", WriteOptions::default(), async |_| parse("two")).await;
        assert_eq!([led, updated].map(|result| format!("{:#}", result.unwrap_err())), [CAUSES; 2]);
    })
    .await;
}

/// These closures compile only while the signatures fix the error's type.
#[tokio::test]
async fn a_closure_needs_no_annotation_of_its_error() {
    with_client(ConnectOptions::new(), &[], async |client| {
        let check = |message: QueueMessage| async move {
            if String::from_utf8(message.body)? == "gravel" {
                return Err("not on the menu".into());
            }
            Ok(())
        };
        let _plain = client.queue().consume(JOBS, check, ConsumeOptions::default()).await.unwrap();
        assert_eq!(dead_letter(client, JOBS, "gravel").await, "not on the menu");

        let calls = typed::Call::<String, u32>::new(client, CALLS);
        let _typed = calls.serve(async |text, _| Ok(text.parse()?), ServeOptions::default()).await.unwrap();
        assert_eq!(calls.call(&"2".into(), CallOptions::default()).await.unwrap(), 2);
    })
    .await;
}

#[test]
fn a_state_is_displayed_as_in_the_other_sdks() {
    let (job, message, order) = (QueueJobState::Completed, QueueMessageState::Dead, StreamConsumerOrder::None);
    assert_eq!(format!("{job} {message:<5}|{order}"), "completed dead |none");
}
