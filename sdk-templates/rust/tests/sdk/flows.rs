//! What the scenarios cannot show of flows: dropped futures, concurrent waits, large batches and typed values.

use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use fitzwire::{
    Client, Code, Commit, CommitSendOptions, ConnectOptions, ConsumeOptions, Error, QueueEntry, QueueJobState,
    QueueMessage, QueueSetStepOptions, ReceiveOptions, SendManyOptions, SendOptions, handler, typed,
};
use futures_util::{FutureExt, TryStreamExt};

use crate::support::jobs::{BROKER_URL, HOUR, JOBS, broker, finished, pass_in_child, suspended_at, with_client};

const CHILDREN: &str = "queue://a/b/children";

async fn send(client: &Client, body: &str) -> u64 {
    client.queue().send(JOBS, body, SendOptions::default().keep_finished(HOUR)).await.unwrap()
}

async fn receive_new(client: &Client) -> QueueMessage {
    send(client, "").await;
    client.queue().receive(JOBS, ReceiveOptions::default().reservation(HOUR)).await.unwrap().remove(0)
}

/// Q-151. The consumer has one slot.
#[tokio::test]
async fn a_handler_that_ignores_errors_is_still_suspended_and_nothing_is_logged() {
    static PASSED: AtomicU32 = AtomicU32::new(0);
    let Ok(url) = std::env::var(BROKER_URL) else {
        assert_eq!(pass_in_child(&broker(&[])), "");
        return;
    };
    let client = fitzwire::connect(url).await.unwrap();
    let naive = |message: QueueMessage| async move {
        let _ = tokio::join!(message.wait("a", None), message.sleep("b", HOUR));
        for nap in 0..10 {
            let _ = message.sleep(format!("nap {nap}"), Duration::from_nanos(1)).await;
        }
        PASSED.fetch_add(message.attempt, Ordering::Relaxed);
        Ok(())
    };
    let consumer = client.queue().consume(JOBS, naive, ConsumeOptions::default().concurrency(1)).await.unwrap();
    let ids = [send(&client, "").await, send(&client, "").await];
    for id in ids.into_iter().rev() {
        for step in ["a", "b"] {
            suspended_at(&client, id, step).await;
            client.queue().set_step(JOBS, id, step, "", QueueSetStepOptions::default()).await.unwrap();
        }
        assert_eq!(finished(&client, id).await.state, QueueJobState::Completed);
    }
    consumer.drain().await.unwrap();
    assert_eq!(PASSED.load(Ordering::Relaxed), 2);
}

/// Q-151, Q-152.
#[tokio::test]
async fn a_handler_that_drops_or_detaches_a_wait_does_not_complete_its_job() {
    with_client(ConnectOptions::new(), &[], async |client| {
        let hasty = |message: QueueMessage| async move {
            let detaches = message.body == b"detach";
            let mut wait = Box::pin(async move { message.wait("a", None).await });
            assert!(wait.as_mut().now_or_never().is_none()); // it lets concurrent steps begin
            assert!(wait.as_mut().now_or_never().is_none());
            if detaches {
                tokio::spawn(wait);
            }
            Ok(())
        };
        for how in ["drop", "detach"] {
            let consumer = client.queue().consume(JOBS, hasty, ConsumeOptions::default()).await.unwrap();
            let id = send(client, how).await;
            suspended_at(client, id, "a").await;
            consumer.drain().await.unwrap();
            assert!(
                !client
                    .queue()
                    .set_step(JOBS, id, "other", "", QueueSetStepOptions::default())
                    .await
                    .expect("the job exists")
                    .duplicate
            );
        }
    })
    .await;
}

/// Q-150, Q-151.
#[tokio::test]
async fn a_received_job_has_steps_and_no_outcome_after_its_suspension() {
    with_client(ConnectOptions::new(), &[], async |client| {
        let message = receive_new(client).await;
        let failed = message.step("a", async || Err::<(), _>(anyhow::anyhow!("declined"))).await;
        assert_eq!(failed.unwrap_err().to_string(), "declined");
        assert_eq!(message.step("a", async || anyhow::Ok(())).await.unwrap(), b"");
        assert_eq!(message.step("a", async || Err::<(), _>(anyhow::anyhow!("ran again"))).await.unwrap(), b"");
        assert_eq!(message.wait("now", Some(Duration::ZERO)).await.unwrap(), None);
        assert_eq!(message.sleep("long", Duration::MAX).await.unwrap_err().code(), Code::ConfigInvalid);

        let (first, second) = tokio::join!(message.wait("b", None), message.wait("c", None));
        assert_eq!([first, second].map(|wait| wait.unwrap_err().code()), [Code::JobSuspended; 2]);
        let late = [message.complete().await, message.reject("").await, message.commit(&Commit::new()).await.map(drop)];
        assert_eq!(late.map(|outcome| outcome.unwrap_err().code()), [Code::HandleStale; 3]);
    })
    .await;
}

/// Q-135, T-44.
#[tokio::test]
async fn a_batch_of_any_size_is_one_step_and_is_stored_once() {
    with_client(ConnectOptions::new(), &[], async |client| {
        let message = receive_new(client).await;
        for (step, count, size) in [("empty", 0, 0), ("uploaded", 300, 1000), ("large", 2, 200_000)] {
            let entries = vec![QueueEntry::new(vec![0; size]); count];
            for rerun in [false, true] {
                let options = SendManyOptions::default().parent(message.as_parent(step));
                assert_eq!(
                    client.queue().send_many(CHILDREN, entries.clone(), options).await.unwrap().duplicate,
                    rerun
                );
            }
            assert_eq!(message.results(step).try_collect::<Vec<_>>().await.unwrap().len(), count);
            let as_value = message.step(step, async || Ok::<_, Error>(())).await;
            assert_eq!(as_value.unwrap_err().code(), Code::ConfigInvalid);
        }
        assert_eq!(message.wait("empty", None).await.unwrap(), Some(Vec::new()));

        let entry = || QueueEntry::new(vec![0; 30_000]);
        let last = CommitSendOptions::default().after([0, 1]);
        let commit = Commit::new().send(JOBS, entry()).send(JOBS, entry()).send_with(JOBS, entry(), last);
        suspended_at(client, client.commit(&commit).await.unwrap()[2], "after").await;
    })
    .await;
}

/// Q-150, Q-154.
#[tokio::test]
async fn a_value_that_cannot_be_stored_makes_a_dead_letter() {
    with_client(ConnectOptions::new(), &["--limit=queue_steps_max=1"], async |client| {
        let store = handler(async |message: QueueMessage| {
            match message.body.as_slice() {
                b"queue_value_bytes_max" => _ = message.step("a", async || anyhow::Ok(vec![0; (16 << 20) + 1])).await?,
                b"payload.invalid" => _ = typed::step(&message, "a", async || anyhow::Ok(f64::NAN)).await?,
                _ => _ = message.step("a", || message.step("b", async || anyhow::Ok(()))).await?,
            }
            anyhow::Ok(())
        });
        let _consumer = client.queue().consume(JOBS, store, ConsumeOptions::default()).await.unwrap();
        for cause in ["queue_value_bytes_max", "payload.invalid", "queue_steps_max"] {
            let job = finished(client, send(client, cause).await).await;
            assert!(job.state == QueueJobState::Dead && job.attempts == 1 && job.last_error.contains(cause), "{job:?}");
        }
    })
    .await;
}

/// Q-154.
#[tokio::test]
async fn typed_handles_run_a_flow() {
    with_client(ConnectOptions::new(), &[], async |client| {
        let orders = typed::Queue::<u32, String>::new(client, JOBS);
        let packing = typed::Queue::<u32, u32>::new(client, CHILDREN);
        let double = |size, message: QueueMessage| async move {
            if size == 0 {
                message.reject("empty").await?;
            }
            Ok(2 * size)
        };
        let _packers = packing.consume(double, ConsumeOptions::default()).await.unwrap();
        let order = typed::handler(async move |size, message: QueueMessage| {
            let sizes = typed::step(&message, "plan", async || anyhow::Ok(vec![size, 0])).await?;
            let options = SendManyOptions::default().parent(message.as_parent("pack")).allow_failure(true);
            packing.send_many(&sizes, options).await?;
            message.wait("pack", None).await?;
            let labels: Vec<_> = packing.results(&message, "pack").map_ok(|job| job.result).try_collect().await?;
            let approval = typed::wait::<String>(&message, "approval", None).await?;
            let late = typed::wait::<Option<u32>>(&message, "late", Some(Duration::ZERO)).await?;
            let error = typed::wait::<u32>(&message, "approval", None).await.unwrap_err();
            anyhow::Ok(format!("{labels:?} {approval:?} {late:?} {} {:.15}", error.code(), error.text()))
        });
        let _workers = orders.consume(order, ConsumeOptions::default()).await.unwrap();
        let id = orders.send(&3, SendOptions::default()).await.unwrap();
        suspended_at(client, id, "approval").await;
        orders.set_step(id, "approval", "yes", QueueSetStepOptions::default()).await.unwrap();
        let result: String = serde_json::from_slice(&finished(client, id).await.result).unwrap();
        assert_eq!(result, r#"[Some(6), None] Some("yes") None payload.invalid step "approval""#);
    })
    .await;
}

/// Q-151. The signal may depend on the step, so the job would otherwise wait forever.
#[tokio::test]
async fn a_wait_lets_a_concurrent_step_finish() {
    with_client(ConnectOptions::new(), &[], async |client| {
        let message = receive_new(client).await;
        let ask = message.step("ask", || message.sleep("nested", Duration::ZERO));
        let (waited, asked) = tokio::join!(message.wait("approval", None), ask);
        assert_eq!(asked.unwrap(), b"");
        assert_eq!(waited.unwrap_err().code(), Code::JobSuspended);
    })
    .await;
}
