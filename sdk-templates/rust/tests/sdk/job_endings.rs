//! Jobs that do not decode, results that do not fit, and a typed queue's default for keeping records.

use std::time::Duration;

use fitzwire::{
    Client, Commit, ConnectOptions, ConsumeOptions, QueueConfigureOptions, QueueDeadLetterOptions,
    QueueDropDeadOptions, QueueGetOptions, QueueJobRecord, QueueJobState, QueueJobWait, QueueMessage,
    QueueRetryDeadOptions, QueueSubmitOptions, QueueWaitOptions, SendManyOptions, SendOptions, StreamConsumeOptions,
    WriteOptions, typed,
};
use tokio::sync::mpsc;

use crate::support::jobs::{HOUR, JOBS, broker, eventually, peek, with_client};

const INSTANT: Duration = Duration::from_millis(1);

async fn configure(client: &Client, policy: QueueConfigureOptions) {
    client.queue().configure(JOBS, policy.first_backoff(INSTANT).longest_backoff(INSTANT)).await.unwrap();
}

async fn finished(client: &Client, id: u64) -> QueueJobRecord {
    client.queue().wait(JOBS, id, HOUR / 60, QueueWaitOptions::default()).await.unwrap()
}

/// PL-05.
#[tokio::test]
async fn a_record_that_does_not_decode_goes_to_a_newer_worker() {
    const LOG: &str = "stream://a/b/c";
    with_client(ConnectOptions::new(), &[], async |client| {
        configure(client, QueueConfigureOptions::default()).await;
        let (old, new) = (typed::Stream::<u32>::new(client, LOG), typed::Stream::<String>::new(client, LOG));
        new.append(WriteOptions::default(), &["two".to_owned()]).await.unwrap();
        let consumer = old.consume(JOBS, async |_, _| Ok(()), StreamConsumeOptions::default()).await.unwrap();
        eventually(async || peek(client, JOBS).await.into_iter().find(|job| !job.last_error.is_empty())).await;
        consumer.drain().await.unwrap();

        let (report, mut handled) = mpsc::unbounded_channel();
        let handler =
            move |text, job: QueueMessage| std::future::ready(report.send((text, job.last_error)).map_err(Into::into));
        let _consumer = new.consume(JOBS, handler, StreamConsumeOptions::default()).await.unwrap();
        let (text, error) = handled.recv().await.unwrap();
        assert!(text == "two" && error.starts_with("payload.invalid: the job: invalid type"), "{error}");
    })
    .await;
}

/// Only the mark ends a job that has no limit of attempts.
#[tokio::test]
async fn a_job_that_no_worker_decodes_becomes_a_dead_letter() {
    let broker = broker(&["--limit=queue_undecodable_ms=50"]);
    let client = fitzwire::connect(broker.url()).await.unwrap();
    configure(&client, QueueConfigureOptions::default()).await;
    let numbers = typed::Queue::<u32>::new(&client, JOBS);
    let consumer = numbers.consume(async |_, _| Ok(()), ConsumeOptions::default()).await.unwrap();
    let id = client.queue().send(JOBS, "[]", SendOptions::default()).await.unwrap();
    let job = finished(&client, id).await;
    assert!(job.state == QueueJobState::Dead && job.attempts >= 2, "{job:?}");
    consumer.drain().await.unwrap();
}

/// Completes the jobs, and returns whether each still has a record when a later job that follows the policy has none.
async fn outlast_the_policy(client: &Client, ids: &[u64]) -> Vec<bool> {
    let state = async |id| client.queue().get(JOBS, id, QueueGetOptions::default()).await.unwrap().state;
    let last = client.queue().send(JOBS, "", SendOptions::default()).await.unwrap();
    let consumer =
        client.queue().consume(JOBS, async |_| Ok(()), ConsumeOptions::default().concurrency(1)).await.unwrap();
    eventually(async || (state(last).await == QueueJobState::Unknown).then_some(())).await;
    consumer.drain().await.unwrap();
    let mut kept = Vec::new();
    for &id in ids {
        kept.push(state(id).await == QueueJobState::Completed);
    }
    kept
}

/// PL-06.
#[tokio::test]
async fn the_typed_keep_yields_to_a_policy() {
    let broker = broker(&[]);
    let client = fitzwire::connect(broker.url()).await.unwrap();
    configure(&client, QueueConfigureOptions::default().keep_finished(INSTANT)).await;
    let numbers = typed::Queue::<u32, u32>::new(&client, JOBS);
    let ids = [
        numbers.send(&1, SendOptions::default()).await.unwrap(),
        numbers.send(&2, SendOptions::default().default_keep_finished(HOUR)).await.unwrap(),
        numbers.submit(&3, QueueSubmitOptions::default()).await.unwrap().message_id,
        numbers.send_many(&[4], SendManyOptions::default()).await.unwrap().first_id,
        client.commit(&Commit::new().send(JOBS, numbers.entry(&5).unwrap())).await.unwrap()[0],
        numbers.send(&6, SendOptions::default().keep_finished(HOUR)).await.unwrap(),
    ];
    assert_eq!(outlast_the_policy(&client, &ids).await, [false, false, false, false, false, true]);
}

///
#[tokio::test]
async fn only_an_escaped_error_of_set_result_makes_a_dead_letter_at_once() {
    let broker = broker(&[]);
    let client = fitzwire::connect(broker.url()).await.unwrap();
    configure(&client, QueueConfigureOptions::default()).await;
    let export = fitzwire::handler(async move |message: QueueMessage| {
        message.progress("é".repeat(200)).await.map_err(|_| anyhow::anyhow!("the report has failed"))?;
        let stored = message.set_result(vec![0; (16 << 20) + 1]);
        match &message.body[..] {
            b"direct" => Ok(stored?),
            b"cause" => anyhow::Context::context(stored, "export"),
            _ => anyhow::bail!("the upload has failed"),
        }
    });
    let consumer = client.queue().consume(JOBS, export, ConsumeOptions::default()).await.unwrap();
    let cause = "queue_value_bytes_max";
    for (body, attempts, error) in [("direct", 1, cause), ("cause", 1, cause), ("handled", 2, "upload")] {
        let id = client.queue().send(JOBS, body, SendOptions::default().max_attempts(2)).await.unwrap();
        let job = finished(&client, id).await;
        assert_eq!((job.state, job.attempts), (QueueJobState::Dead, attempts), "{body}");
        assert!(job.last_error.contains(error), "{job:?}");
    }
    consumer.drain().await.unwrap();
}

///
#[tokio::test]
async fn a_typed_queue_retries_and_drops_the_dead_letter_that_holds_a_group() {
    with_client(ConnectOptions::new(), &[], async |client| {
        configure(client, QueueConfigureOptions::default().hold_on_dead(true)).await;
        let numbers = typed::Queue::<u32>::new(client, JOBS);
        let first = numbers.send(&1, SendOptions::default().group("acme")).await.unwrap();
        let second = numbers.send(&2, SendOptions::default().group("acme")).await.unwrap();
        client.queue().dead_letter(JOBS, first, QueueDeadLetterOptions::default()).await.unwrap();
        let held = numbers.get(second, QueueGetOptions::default()).await.unwrap();
        assert_eq!(held.waits, [QueueJobWait::new("dead_letter").held_by(first)]);

        numbers.retry_dead(first, QueueRetryDeadOptions::default()).await.unwrap();
        let error = numbers.drop_dead(first, QueueDropDeadOptions::default()).await.unwrap_err();
        assert_eq!(error.code().as_str(), "queue.message_not_dead");
        client.queue().dead_letter(JOBS, first, QueueDeadLetterOptions::default()).await.unwrap();
        numbers.drop_dead(first, QueueDropDeadOptions::default()).await.unwrap();
        assert_eq!(numbers.get(first, QueueGetOptions::default()).await.unwrap().state, QueueJobState::Unknown);
    })
    .await;
}
