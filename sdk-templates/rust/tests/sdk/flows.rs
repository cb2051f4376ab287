//! What the scenarios cannot show of flows: suspensions, received jobs, large batches and typed handles.

use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use fitzwire::{
    Client, Code, Commit, CommitSendOptions, ConnectOptions, ConsumeOptions, Error, QueueAwaitState,
    QueueAwaitStepOptions, QueueEntry, QueueJobState, QueueMessage, QueueParent, QueueSetStepOptions, ReceiveOptions,
    SendManyOptions, SendOptions, handler, typed,
};
use futures_util::TryStreamExt;

use crate::support::flows::value;
use crate::support::jobs::{BROKER_URL, HOUR, JOBS, broker, finished, pass_in_child, suspended_at, with_client};

const CHILDREN: &str = "queue://a/b/children";

async fn send(client: &Client, body: &str) -> u64 {
    client.queue().send(JOBS, body, SendOptions::default().keep_finished(HOUR)).await.unwrap()
}

async fn receive_new(client: &Client) -> QueueMessage {
    send(client, "").await;
    client.queue().receive(JOBS, ReceiveOptions::default().reservation(HOUR)).await.unwrap().remove(0)
}

/// The consumer has one slot.
#[tokio::test]
async fn a_handler_that_ignores_errors_is_still_suspended_and_nothing_is_logged() {
    static PASSED: AtomicU32 = AtomicU32::new(0);
    let Ok(url) = std::env::var(BROKER_URL) else {
        assert_eq!(pass_in_child(&broker(&[])), "");
        return;
    };
    let client = fitzwire::connect(url).await.unwrap();
    let naive = |message: QueueMessage| async move {
        let code = message.flow(async |flow| {
            flow.wait::<()>("a", None).await;
            flow.sleep("b", HOUR).await;
            for _ in 0..10 {
                flow.sleep("nap", Duration::from_nanos(1)).await;
            }
            Ok::<_, Error>(())
        });
        let _ = code.await;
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

#[tokio::test]
async fn a_received_job_waits_with_its_reservation_token() {
    with_client(ConnectOptions::new(), &[], async |client| {
        let (queue, message) = (client.queue(), receive_new(client).await);
        let await_step = async |message: &QueueMessage, name, timeout: Option<Duration>| {
            let options = timeout.into_iter().fold(QueueAwaitStepOptions::default(), QueueAwaitStepOptions::timeout);
            let awaited = queue.await_step(JOBS, message.id, message.reservation_token(), name, options).await;
            awaited.map(|awaited| (awaited.state, awaited.value)).map_err(|error| error.code())
        };
        assert_eq!(format!("{message:#?}"), format!("QueueMessage({JOBS} {})", message.id));
        assert_eq!(await_step(&message, "now", Some(Duration::ZERO)).await, Ok((QueueAwaitState::TimedOut, vec![])));
        assert_eq!(await_step(&message, "long", Some(Duration::MAX)).await, Err(Code::ConfigInvalid));
        assert_eq!(await_step(&message, "go", None).await, Err(Code::JobSuspended));

        queue.set_step(JOBS, message.id, "go", "yes", QueueSetStepOptions::default()).await.unwrap();
        let again = queue.receive(JOBS, ReceiveOptions::default().wait(HOUR / 60)).await.unwrap().remove(0);
        assert_eq!(await_step(&again, "go", None).await, Ok((QueueAwaitState::Done, b"yes".to_vec())));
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
                let options = SendManyOptions::default().parent(QueueParent::new(JOBS, message.id, step));
                assert_eq!(
                    client.queue().send_many(CHILDREN, entries.clone(), options).await.unwrap().duplicate,
                    rerun
                );
            }
            assert_eq!(message.results(step).try_collect::<Vec<_>>().await.unwrap().len(), count);
        }

        let entry = || QueueEntry::new(vec![0; 30_000]);
        let last = CommitSendOptions::default().after([0, 1]);
        let commit = Commit::new().send(JOBS, entry()).send(JOBS, entry()).send_with(JOBS, entry(), last);
        suspended_at(client, client.commit(&commit).await.unwrap()[2], "after").await;
    })
    .await;
}

///
#[tokio::test]
async fn too_many_steps_make_a_dead_letter() {
    with_client(ConnectOptions::new(), &["--limit=queue_steps_max=1"], async |client| {
        let store = handler(async |message: QueueMessage| {
            let code = message.flow(async |flow| {
                flow.step("a", || value(())).await?;
                anyhow::Ok(flow.step("b", || value(())).await?)
            });
            code.await
        });
        let _consumer = client.queue().consume(JOBS, store, ConsumeOptions::default()).await.unwrap();
        let job = finished(client, send(client, "").await).await;
        assert_eq!((job.state, job.attempts), (QueueJobState::Dead, 1));
        assert!(job.last_error.contains("queue_steps_max"), "{job:?}");
    })
    .await;
}

///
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
            let packing = &packing;
            let code = message.flow(async |flow| {
                let sizes = &flow.step("plan", || value(vec![size, 0])).await?;
                let options = SendManyOptions::default().allow_failure(true);
                flow.send("pack", |parent| packing.send_many(sizes, options.parent(parent))).await;
                flow.wait::<()>("pack", None).await;
                anyhow::Ok(flow.wait::<String>("approval", None).await.unwrap().value)
            });
            let approval = code.await?;
            let labels: Vec<_> = packing.results(&message, "pack").map_ok(|job| job.result).try_collect().await?;
            anyhow::Ok(format!("{labels:?} {approval}"))
        });
        let _workers = orders.consume(order, ConsumeOptions::default()).await.unwrap();
        let id = orders.send(&3, SendOptions::default()).await.unwrap();
        suspended_at(client, id, "approval").await;
        orders.set_step(id, "approval", "yes", QueueSetStepOptions::default()).await.unwrap();
        let result: String = serde_json::from_slice(&finished(client, id).await.result).unwrap();
        assert_eq!(result, "[Some(6), None] yes");
    })
    .await;
}
