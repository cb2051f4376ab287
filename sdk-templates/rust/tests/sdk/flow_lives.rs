//! What conformance/flows cannot show of cancels, restarts and stays: Rust's dropped code, typed bodies and timeouts.

use std::future::pending;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU32, Ordering::Relaxed};
use std::time::Duration;

use anyhow::Context;
use fitzwire::testing::{ManualClock, run_flow};
use fitzwire::typed::{self, Codec};
use fitzwire::{
    Client, Code, ConnectOptions, ConsumeOptions, Error, QueueCancelOptions, QueueJobState, QueueMessage,
    QueueSignalOptions, SendOptions, handler,
};
use tokio::sync::{Notify, mpsc};

use crate::support::flows::{Failure, consume, patient, steps, value};
use crate::support::jobs::{BROKER_URL, HOUR, JOBS, broker, finished, pass_in_child, suspended_at, with_client};
use crate::support::proxy::{Fault, Proxy, SET_STEP, STEPS};

#[path = "../../examples/guides/flow_lives.rs"]
mod examples;

async fn send(client: &Client, body: &str) -> u64 {
    client.queue().send(JOBS, body, SendOptions::default().keep_finished(HOUR)).await.unwrap()
}

async fn cancel(client: &Client, id: u64) {
    client.queue().cancel(JOBS, id, QueueCancelOptions::default().graceful(true)).await.unwrap();
}

async fn hang(begun: &Notify) -> Result<(), Error> {
    begun.notify_one();
    pending().await
}

#[tokio::test]
async fn the_examples_pass_their_tests() {
    with_client(ConnectOptions::new(), &[], async |client| examples::run(client).await.unwrap()).await;
}

/// Q-253.
#[tokio::test]
async fn a_cancel_passes_a_fallback_and_reaches_only_the_nearest_cancellable() {
    static BEGUN: Notify = Notify::const_new();
    static SEEN: Mutex<Vec<String>> = Mutex::new(Vec::new());
    with_client(ConnectOptions::new(), &[], async |client| {
        let pay = handler(async |job: QueueMessage| {
            job.flow(async |flow| {
                let charge = async {
                    if flow.step("charge", || hang(&BEGUN)).await.is_err() {
                        SEEN.lock().unwrap().push("fallback".to_owned());
                    }
                };
                let inner = flow.cancellable(async { tokio::join!(charge, flow.wait::<()>("receipt", None)) });
                let cancelled = flow.cancellable(inner).await?.unwrap_err();
                flow.sleep("grace", Duration::from_millis(1)).await;
                SEEN.lock().unwrap().push(cancelled.to_string());
                Ok::<_, Error>(())
            })
            .await
        });
        let _consumer = consume(client, pay).await;
        let id = send(client, "").await;
        BEGUN.notified().await;
        cancel(client, id).await;
        assert_eq!(finished(client, id).await.state, QueueJobState::Cancelled);
        assert_eq!(*SEEN.lock().unwrap(), [r#"step "charge" was cancelled, because its job has a graceful cancel"#]);
    })
    .await;
}

/// Q-262. The sleep makes a second run replay all of it.
#[tokio::test]
async fn shielded_calls_outlast_a_cancel_inside_and_after_a_cancellable() {
    static BEGUN: Notify = Notify::const_new();
    static CANCELLED: Notify = Notify::const_new();
    with_client(ConnectOptions::new(), &[], async |client| {
        let agent = handler(async |job: QueueMessage| {
            job.flow(async |flow| {
                let safe = flow.shielded();
                let save = || async {
                    BEGUN.notify_one();
                    CANCELLED.notified().await;
                    value(1).await
                };
                let work = async {
                    safe.step("save", save).await?;
                    safe.shielded().sleep("settle", Duration::from_millis(20)).await;
                    safe.step("index", || value(2)).await?;
                    flow.step("think", || value(3)).await
                };
                let cancelled = safe.cancellable(work).await.unwrap_err();
                safe.step("close", || value(cancelled.step().to_owned())).await?;
                safe.wait::<()>("closed", None).await;
                anyhow::Ok(())
            })
            .await
        });
        let _consumer = consume(client, agent).await;
        let id = send(client, "").await;
        BEGUN.notified().await;
        cancel(client, id).await;
        CANCELLED.notify_one();
        suspended_at(client, id, "closed").await;
        let stored = ["save=1", "settle=", "index=2", "think=", r#"close="think""#, "closed="];
        assert_eq!(steps(client, id).await, stored);
        client.queue().signal(JOBS, id, "closed", "", QueueSignalOptions::default()).await.unwrap();
        assert_eq!(finished(client, id).await.state, QueueJobState::Cancelled);
    })
    .await;
}

/// Q-262. The cancel does not drop the wait, because that has a `cancellable` of its own. Later runs repeat its failure,
/// also once its signal has come.
#[tokio::test]
async fn a_shielded_wait_fails_when_a_concurrent_call_is_cancelled() {
    static BEGUN: Notify = Notify::const_new();
    static SEEN: Mutex<Vec<[Option<String>; 2]>> = Mutex::new(Vec::new());
    with_client(ConnectOptions::new(), &[], async |client| {
        let agent = handler(async |job: QueueMessage| {
            job.flow(async |flow| {
                let safe = flow.shielded();
                let think = flow.cancellable(flow.step("think", || hang(&BEGUN)));
                let (thought, approved) = tokio::join!(think, flow.cancellable(safe.wait::<()>("approval", None)));
                let cancelled = [thought.err(), approved.err()].map(|error| Some(error?.step().to_owned()));
                SEEN.lock().unwrap().push(cancelled);
                safe.wait::<()>("flushed", None).await;
                safe.wait::<()>("closed", None).await;
                anyhow::Ok(())
            })
            .await
        });
        let _consumer = consume(client, agent).await;
        let id = send(client, "").await;
        let signal = async |name| client.queue().signal(JOBS, id, name, "", QueueSignalOptions::default()).await;
        BEGUN.notified().await;
        cancel(client, id).await;
        suspended_at(client, id, "flushed").await;
        signal("flushed").await.unwrap();
        suspended_at(client, id, "closed").await;
        signal("approval").await.unwrap();
        signal("closed").await.unwrap();
        assert_eq!(finished(client, id).await.state, QueueJobState::Cancelled);
        assert_eq!(*SEEN.lock().unwrap(), vec![["think", "approval"].map(|step| Some(step.to_owned())); 3]);
    })
    .await;
}

/// Q-253.
#[tokio::test]
async fn a_wrapped_cancellation_ends_its_job_and_nothing_is_logged() {
    static BEGUN: Notify = Notify::const_new();
    let Ok(url) = std::env::var(BROKER_URL) else {
        assert_eq!(pass_in_child(&broker(&[])), "");
        return;
    };
    let client = &fitzwire::connect(url).await.unwrap();
    let think = handler(async |job: QueueMessage| {
        let code = job.flow(async |flow| {
            let step = flow.step("think", || hang(&BEGUN));
            let _ = if job.body.is_empty() { step.await } else { flow.cancellable(step).await? };
            Ok::<_, Error>(())
        });
        code.await.inspect_err(|error| assert_eq!(error.code(), Code::QueueJobCancelled)).context("the agent stopped")
    });
    let consumer = consume(client, think).await;
    for body in ["", "with cancellable"] {
        let id = send(client, body).await;
        BEGUN.notified().await;
        cancel(client, id).await;
        assert_eq!(finished(client, id).await.state, QueueJobState::Cancelled);
    }
    consumer.drain().await.unwrap();
}

struct Stars;

impl Codec<usize> for Stars {
    fn encode(&self, count: &usize) -> Result<Vec<u8>, Failure> {
        Ok(vec![b'*'; *count])
    }

    fn decode(&self, body: &[u8]) -> Result<usize, Failure> {
        Ok(body.len())
    }
}

/// Q-255.
#[tokio::test]
async fn a_restart_takes_the_codec_and_the_type_of_its_handle() {
    static BODIES: Mutex<Vec<String>> = Mutex::new(Vec::new());
    with_client(ConnectOptions::new(), &[], async |client| {
        let counters = typed::Queue::with_codec(client, JOBS, Stars);
        let count = typed::handler(async |count: usize, job: QueueMessage| {
            BODIES.lock().unwrap().push(String::from_utf8_lossy(&job.body).into_owned());
            job.flow::<(), Error>(async |flow| match count {
                1 => flow.restart(2_usize).await,
                2 => flow.restart_with_codec(Stars, 3).await,
                _ => flow.restart("four").await,
            })
            .await
        });
        let _consumer = counters.consume(count, ConsumeOptions::default()).await.unwrap();
        let job = finished(client, counters.send(&1, SendOptions::default()).await.unwrap()).await;
        assert_eq!(*BODIES.lock().unwrap(), ["*", "**", "***"]);
        assert_eq!(job.state, QueueJobState::Dead);
        assert!(job.last_error.ends_with("the queue's jobs have the type usize"), "{job:?}");
    })
    .await;
}

/// Q-258. Each round takes most of the worker's timeout.
#[tokio::test]
async fn a_stay_starts_the_timeout_of_the_worker_again() {
    static RUNS: AtomicU32 = AtomicU32::new(0);
    let clock = ManualClock::default();
    let limits = ["--limit=queue_stay_steps_min=1", "--limit=queue_stay_ms=60000"];
    with_client(ConnectOptions::new().clock(&clock), &limits, async |client| {
        let (shared, (reached, mut rounds)) = (clock.clone(), mpsc::unbounded_channel());
        let poll = handler(async move |job: QueueMessage| {
            RUNS.fetch_add(1, Relaxed);
            job.flow(async |flow| {
                flow.wait::<()>("start", None).await;
                for round in 0..3 {
                    shared.advance(Duration::from_secs(7));
                    reached.send(round)?;
                    flow.wait::<()>(format!("round-{round}"), None).await;
                }
                anyhow::Ok(())
            })
            .await
        });
        let options = ConsumeOptions::default().timeout(Duration::from_secs(20)).reservation(HOUR);
        let _consumer = client.queue().consume(JOBS, poll, options).await.unwrap();
        let id = send(client, "").await;
        let signal = async |name: &str| {
            suspended_at(client, id, name).await;
            client.queue().signal(JOBS, id, name, "", QueueSignalOptions::default()).await.unwrap();
        };
        signal("start").await;
        for round in 0..3 {
            assert_eq!(rounds.recv().await, Some(round));
            signal(&format!("round-{round}")).await;
        }
        assert_eq!((finished(client, id).await.state, RUNS.load(Relaxed)), (QueueJobState::Completed, 2));
    })
    .await;
}

/// Q-179.
#[tokio::test]
async fn the_kit_stops_at_its_limit_and_at_a_wait_that_it_cannot_end() {
    with_client(ConnectOptions::new(), &[], async |client| {
        let naps = handler(async |job: QueueMessage| {
            job.flow(async |flow| {
                let began = flow.now().await;
                for _ in 0..3 {
                    flow.sleep("nap", HOUR).await;
                }
                assert!(flow.now().await >= began + 3 * HOUR);
                flow.wait::<()>("go", None).await;
                Ok::<_, Error>(())
            })
            .await
        });
        let _consumer = consume(client, naps).await;
        let id = send(client, "").await;
        for (advance, step) in [(HOUR * 5 / 2, "nap#3"), (100 * HOUR, "go")] {
            assert_eq!(run_flow(client, JOBS, id, patient().advance(advance)).await.unwrap().awaited_step, step);
        }
    })
    .await;
}

/// Q-259.
#[tokio::test]
async fn values_are_sent_together_and_keep_their_order_in_a_new_session() {
    const NAMES: [&str; 4] = ["d", "a", "c", "b"];
    static RAN: Mutex<Vec<&str>> = Mutex::new(Vec::new());
    static RETURNED: Mutex<Vec<&str>> = Mutex::new(Vec::new());
    let broker = broker(&[]);
    let proxy = Proxy::start(broker.url()).await;
    let client = &ConnectOptions::new().request_timeout(HOUR).connect(&proxy.url).await.unwrap();
    let all = handler(async |job: QueueMessage| {
        job.flow(async |flow| {
            let branch = |name| async move {
                let run = || {
                    RAN.lock().unwrap().push(name);
                    value(1)
                };
                flow.step(name, run).await.map(|_| RETURNED.lock().unwrap().push(name))
            };
            futures_util::future::try_join_all(NAMES.map(branch)).await?;
            flow.wait::<()>("end", None).await;
            anyhow::Ok(())
        })
        .await
    });
    let _consumer = consume(client, all).await;
    proxy.hold(Some(SET_STEP));
    // The last attempt is kept before its handler starts, so it outlasts the session.
    let id = client.queue().send(JOBS, "", SendOptions::default().max_attempts(1)).await.unwrap();
    tokio::time::timeout(HOUR / 60, proxy.await_seen(SET_STEP, NAMES.len())).await.expect("no value waits for another");
    proxy.fail(STEPS, Fault::Cut);
    assert_eq!(steps(client, id).await, [""; 0]);
    proxy.hold(None);
    suspended_at(client, id, "end").await;
    let ran = RAN.lock().unwrap().clone();
    assert_eq!(*RETURNED.lock().unwrap(), ran);
    assert_eq!(steps(client, id).await[..NAMES.len()], Vec::from_iter(ran.iter().map(|name| format!("{name}=1"))));
}
