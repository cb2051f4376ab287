//! What the scenarios cannot show of job control: times below a millisecond, many results, and dropped handlers.

use std::sync::Arc;
use std::time::{Duration, SystemTime};

use fitzwire::testing::ManualClock;
use fitzwire::{
    Client, Code, Commit, ConnectOptions, ConsumeOptions, Level, OutboxFull, OutboxOptions, QueueCancelOptions,
    QueueEntry, QueueGetOptions, QueueJobRecord, QueueJobState, QueueMessage, QueueSubmitManyOptions,
    QueueSubmitOptions, QueueWaitOptions, ReceiveOptions, SendManyOptions, SendOptions,
};
use futures_util::FutureExt;
use tokio::sync::{Barrier, mpsc};

use crate::support::jobs::{HOUR, JOBS, broker};
use crate::support::network::simulate;

async fn record(client: &Client, id: u64) -> QueueJobRecord {
    client.queue().get(JOBS, id, QueueGetOptions::default()).await.unwrap()
}

async fn receive(client: &Client) -> QueueMessage {
    client.queue().receive(JOBS, ReceiveOptions::default().reservation(HOUR)).await.unwrap().remove(0)
}

/// The broker rejects an expiry that is not longer than the delay, which shows how both were rounded.
#[tokio::test]
async fn times_are_rounded_up_to_milliseconds_on_every_path() {
    let broker = broker(&[]);
    let client = fitzwire::connect(broker.url()).await.unwrap();
    let (queue, micros) = (client.queue(), Duration::from_micros);
    let outbox = queue.outbox(JOBS, OutboxOptions::default().level(Level::Accepted)).unwrap();
    for (delay, expiry, valid) in [
        (Duration::from_secs(30).mul_f64(1.07), micros(32_101_000), true),
        (micros(32_100_001), micros(32_101_000), false),
        (micros(32_100_000), micros(32_100_001), true),
        (micros(999_001), micros(1_000_000), false),
        (Duration::from_nanos(1), micros(2), false),
    ] {
        let entry = || QueueEntry::new("").delay(delay).expires_after(expiry);
        let accepted = [
            queue.send(JOBS, "", SendOptions::default().delay(delay).expires_after(expiry)).await.is_ok(),
            queue.submit(JOBS, "", QueueSubmitOptions::default().delay(delay).expires_after(expiry)).await.is_ok(),
            queue.submit_many(JOBS, [entry()], QueueSubmitManyOptions::default()).await.is_ok(),
            client.commit(&Commit::new().send(JOBS, entry())).await.is_ok(),
            outbox.put_entry(entry()).await.is_ok(),
        ];
        assert_eq!(accepted, [valid; 5], "{delay:?} and {expiry:?}");
    }
    assert_eq!(outbox.drain(None).await.accepted, 2);
    let too_long = SendOptions::default().delay(365 * 24 * HOUR + Duration::from_nanos(1));
    assert_eq!(queue.send(JOBS, "", too_long).await.unwrap_err().code(), Code::ConfigInvalid);
}

///
#[tokio::test]
async fn an_outbox_checks_and_counts_the_options_of_a_job() {
    let broker = broker(&[]);
    let client = fitzwire::connect(broker.url()).await.unwrap();
    let outbox = client
        .queue()
        .outbox(JOBS, OutboxOptions::default().level(Level::Accepted).max_bytes(1000).full(OutboxFull::Fail))
        .unwrap();
    let (entry, later) = (|| QueueEntry::new(""), SystemTime::now() + 2 * HOUR);
    for (invalid, option) in [
        (entry().replace(true), "replace"),
        (entry().run_at(later).delay(Duration::from_nanos(1)), "run_at"),
        (entry().run_at(later).expires_after(HOUR), "expires_after"),
        (entry().run_at(later + 365 * 24 * HOUR), "run_at"),
        (entry().priority(101), "priority"),
        (entry().unique("k".repeat(129)), "unique"),
    ] {
        let error = outbox.put_entry(invalid).await.unwrap_err();
        assert!(error.code() == Code::ConfigInvalid && error.text().starts_with(option), "{error}");
    }
    // Neither put lets the outbox's task run.
    let large = || entry().group("g".repeat(600)).run_at(later).expires_after(3 * HOUR);
    let put = || tokio::task::coop::unconstrained(outbox.put_entry(large())).now_or_never().unwrap();
    assert_eq!([put(), put()].map(|put| put.map_err(|error| error.code())), [Ok(1), Err(Code::RequestOverload)]);
    assert_eq!(outbox.drain(None).await.accepted, 1);
}

///
#[tokio::test]
async fn the_largest_results_of_handlers_that_end_together_are_all_stored() {
    const COUNT: u8 = 12;
    for (limits, size, excess, limit) in [
        (&[][..], 16 << 10, (16 << 20) + 1, "queue_value_bytes_max"),
        (&["--limit=frame_recv_max=5000"], 2440, 7320, "frame_recv_max"),
    ] {
        let broker = broker(limits);
        let client = fitzwire::connect(broker.url()).await.unwrap();
        let entries = (0..COUNT).map(|byte| QueueEntry::new([byte]).keep_finished(HOUR));
        let first = client.queue().send_many(JOBS, entries, SendManyOptions::default()).await.unwrap().first_id;
        let (together, (report, mut errors)) = (Arc::new(Barrier::new(COUNT.into())), mpsc::unbounded_channel());
        let handler = move |message: QueueMessage| {
            let (together, report) = (Arc::clone(&together), report.clone());
            async move {
                message.set_result("replaced")?;
                message.set_result(message.body.repeat(size))?;
                let error = message.set_result(vec![0; excess]).err();
                together.wait().await;
                Ok(report.send(error)?)
            }
        };
        let options = ConsumeOptions::default().concurrency(COUNT.into());
        let consumer = client.queue().consume(JOBS, handler, options).await.unwrap();
        for _ in 0..COUNT {
            let error = errors.recv().await.unwrap().unwrap();
            assert!(error.code() == Code::ConfigInvalid && error.text().contains(limit), "{error}");
        }
        consumer.drain().await.unwrap();
        for (id, byte) in (first..).zip(0..COUNT) {
            let job = record(&client, id).await;
            assert!(job.state == QueueJobState::Completed && job.result == vec![byte; size], "{:?}", job.state);
        }
    }
}

///
#[tokio::test]
async fn a_result_travels_with_a_completion_or_commit_and_no_other_outcome() {
    let broker = broker(&[]);
    let client = fitzwire::connect(broker.url()).await.unwrap();
    for (outcome, state, result) in [
        ("complete", QueueJobState::Completed, "done"),
        ("commit", QueueJobState::Completed, "done"),
        ("reject", QueueJobState::Dead, ""),
    ] {
        let id =
            client.queue().send(JOBS, "", SendOptions::default().max_attempts(3).keep_finished(HOUR)).await.unwrap();
        let message = receive(&client).await;
        assert_eq!(message.max_attempts, Some(3));
        message.progress("€".repeat(96)).await.unwrap();
        assert_eq!(record(&client, id).await.progress, "€".repeat(85));
        message.set_result("done").unwrap();
        match outcome {
            "complete" => message.complete().await.unwrap(),
            "commit" => _ = message.commit(&Commit::new()).await.unwrap(),
            _ => message.reject("no").await.unwrap(),
        }
        let job = client.queue().wait(JOBS, id, HOUR, QueueWaitOptions::default()).await.unwrap();
        assert_eq!((job.state, &job.result[..]), (state, result.as_bytes()));
        assert_eq!(message.set_result("late").unwrap_err().code(), Code::HandleStale);
        assert_eq!(message.progress("late").await.unwrap_err().code(), Code::HandleStale);
    }
}

/// No time passes, so only the recall can drop the handler, and only its outcome can unblock the group.
#[tokio::test]
async fn the_handler_of_a_cancelled_job_is_dropped_and_its_group_continues() {
    let (broker, clock) = (broker(&["--limit=heartbeat_ms=0"]), ManualClock::default());
    let client = ConnectOptions::new().clock(&clock).request_timeout(HOUR).connect(broker.url()).await.unwrap();
    let entries = ["a", "b"].map(|body| QueueEntry::new(body).group("g").keep_finished(HOUR));
    client.queue().send_many(JOBS, entries, SendManyOptions::default()).await.unwrap();
    let (report, mut began) = mpsc::unbounded_channel();
    let handler = move |message| {
        report.send(message).unwrap();
        std::future::pending()
    };
    let options = ConsumeOptions::default().concurrency(2).reservation(HOUR);
    let consumer = client.queue().consume(JOBS, handler, options).await.unwrap();
    let mut next = async || tokio::time::timeout(HOUR / 60, began.recv()).await.unwrap().unwrap();
    let first: QueueMessage = next().await;
    client.queue().cancel(JOBS, first.id, QueueCancelOptions::default().force(true)).await.unwrap();
    let second = next().await;
    assert_eq!(first.progress("").await.unwrap_err().code(), Code::HandleStale);
    assert_eq!((&second.body[..], second.max_attempts), (&b"b"[..], None));

    // A task that outlives its handler can still complete the job with a result.
    consumer.close();
    consumer.wait().await.unwrap();
    assert_eq!(second.progress("").await.unwrap_err().code(), Code::HandleStale);
    second.set_result("late").unwrap();
    second.complete().await.unwrap();
    assert_eq!(record(&client, second.id).await.result, b"late");
}

///
#[tokio::test]
async fn a_wait_outlasts_the_request_timeout_and_delays_no_drain() {
    let (broker, clock) = (broker(&["--limit=heartbeat_ms=0"]), ManualClock::default());
    let client = ConnectOptions::new().clock(&clock).connect(broker.url()).await.unwrap();
    let send = async || client.queue().send(JOBS, "", SendOptions::default()).await.unwrap();
    let (finishes, stays) = (send().await, send().await);
    let mut waits =
        [finishes, stays].map(|id| Box::pin(client.queue().wait(JOBS, id, HOUR, QueueWaitOptions::default())));
    assert!(waits.iter_mut().all(|wait| wait.now_or_never().is_none()));
    clock.advance(HOUR / 2);
    assert!(waits.iter_mut().all(|wait| wait.now_or_never().is_none()));
    receive(&client).await.complete().await.unwrap();
    let [finished, abandoned] = waits;
    assert_eq!(finished.await.unwrap().state, QueueJobState::Completed); // without a record, so it was not resent
    tokio::time::timeout(HOUR / 60, client.drain()).await.unwrap().unwrap();
    assert_eq!(abandoned.await.unwrap_err().code(), Code::ConnClosed);
}

///
#[test]
fn a_wait_is_resent_for_the_rest_of_its_time_after_a_lost_session() {
    const MINUTE: Duration = Duration::from_secs(60);
    simulate(async |network| {
        let (clock, client) = (&network.clock, network.client().await);
        let id = client.queue().send(JOBS, "", SendOptions::default()).await.unwrap();
        clock.sleep(MINUTE).await;
        let cut = async {
            clock.sleep(MINUTE).await;
            network.cut();
        };
        let (job, ()) = tokio::join!(client.queue().wait(JOBS, id, 2 * MINUTE, QueueWaitOptions::default()), cut);
        assert_eq!((job.unwrap().state, client.status().sessions), (QueueJobState::Ready, 2));
        assert!((3 * MINUTE..3 * MINUTE + Duration::from_secs(2)).contains(&clock.now()), "{:?}", clock.now());
    });
}
