//! Values of steps, signals and results above 16 KiB (Q-218, Q-219).

use std::future::{pending, ready};
use std::sync::atomic::{AtomicU32, Ordering::Relaxed};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use fitzwire::testing::{BrokerProcess, ManualClock};
use fitzwire::{
    Client, Code, Commit, ConnectOptions, ConsumeOptions, Error, QueueAwaitState, QueueAwaitStepOptions, QueueConsumer,
    QueueGetOptions, QueueJobState, QueueMessage, QueueParent, QueueSetStepOptions, QueueSignalOptions,
    QueueStepsOptions, QueueWaitOptions, ReceiveOptions, SendOptions, handler, typed,
};
use futures_util::TryStreamExt;

use crate::support::flows::ticking;
use crate::support::jobs::{HOUR, JOBS, broker, eventually, finished, peek, suspended_at};
use crate::support::proxy::{CREATE, Fault, Proxy, READ, SET_STEP, SIGNAL};

type Failure = Box<dyn std::error::Error + Send + Sync>;

const CHILDREN: &str = "queue://a/b/children";
const LARGE: usize = 20_000;
const QUEUE_FETCH_PAUSE: Duration = Duration::from_secs(5);
const FLOW_PATIENCE: Duration = Duration::from_secs(4);

const NOT_FOUND: Fault = Fault::Error(10003);
const CORRUPT: Fault = Fault::Error(10004);
const FULL: Fault = Fault::Error(10006);
const BACKEND_ERROR: Fault = Fault::Error(10008);
const UNAUTHORIZED: Fault = Fault::Error(10009);

/// Returns a value whose blocks differ.
fn value(size: usize) -> Vec<u8> {
    (0..=250).cycle().take(size).collect()
}

fn step_value(size: usize) -> impl Future<Output = Result<Vec<u8>, Error>> {
    ready(Ok(value(size)))
}

/// A broker with a client, and a worker behind a proxy. The worker's `body_max` is below every large value.
struct Setup {
    _broker: BrokerProcess,
    client: Client,
    worker: Client,
    proxy: Proxy,
}

impl Setup {
    async fn new(args: &[&str]) -> Self {
        let broker = broker(args);
        let (proxy, options) = (Proxy::start(broker.url()).await, || ConnectOptions::new().request_timeout(HOUR / 60));
        let client = options().connect(broker.url()).await.unwrap();
        let worker = options().body_max(1000).connect(&proxy.url).await.unwrap();
        Self { _broker: broker, client, worker, proxy }
    }

    async fn consume<F>(&self, handle: impl Fn(QueueMessage) -> F + Send + Sync + 'static) -> QueueConsumer
    where
        F: Future<Output = Result<(), Failure>> + Send + 'static,
    {
        self.worker.queue().consume(JOBS, handle, ConsumeOptions::default()).await.unwrap()
    }

    /// Starts a worker on a manual clock. Its requests and reservations outlast the time that a test skips.
    async fn consume_on<F>(
        &mut self,
        clock: &ManualClock,
        handle: impl Fn(QueueMessage) -> F + Send + Sync + 'static,
    ) -> QueueConsumer
    where
        F: Future<Output = Result<(), Failure>> + Send + 'static,
    {
        let options = ConnectOptions::new().clock(clock).request_timeout(HOUR);
        self.worker = options.connect(&self.proxy.url).await.unwrap();
        self.worker.queue().consume(JOBS, handle, ConsumeOptions::default().reservation(HOUR)).await.unwrap()
    }

    /// Advances the worker's clock in increments. The round trip after each lets its timers run and keeps its session.
    async fn skip(&self, clock: &ManualClock, time: Duration) {
        for _ in 0..time.as_secs() {
            clock.advance(Duration::from_secs(1));
            peek(&self.worker, CHILDREN).await;
        }
    }

    /// Sends a job that has one attempt.
    async fn send(&self, body: &str) -> u64 {
        self.client.queue().send(JOBS, body, SendOptions::default().max_attempts(1).keep_finished(HOUR)).await.unwrap()
    }

    /// Signals the step `go` once the job waits for it.
    async fn resume(&self, id: u64, value: &[u8]) {
        suspended_at(&self.client, id, "go").await;
        self.client.queue().signal(JOBS, id, "go", value, QueueSignalOptions::default()).await.unwrap();
    }

    async fn result(&self, id: u64) -> Vec<u8> {
        let job = finished(&self.client, id).await;
        assert!(job.state == QueueJobState::Completed && !job.result_dropped, "{:?}: {}", job.state, job.last_error);
        job.result
    }
}

#[tokio::test]
async fn a_large_step_runs_once_and_is_fetched_only_in_a_replay() {
    for size in [LARGE, 3 << 20] {
        let (setup, runs) = (Setup::new(&[]).await, Arc::new(AtomicU32::new(0)));
        let counted = Arc::clone(&runs);
        let draft = handler(async move |job: QueueMessage| {
            let seen = job.flow(async |flow| {
                let run = || {
                    counted.fetch_add(1, Relaxed);
                    step_value(size)
                };
                let draft = flow.step("draft", run).await?;
                anyhow::ensure!(draft == value(size));
                Ok([draft, flow.wait::<Vec<u8>>("go", None).await.unwrap().value].concat())
            });
            anyhow::Ok(job.set_result(seen.await?)?)
        });
        let _consumer = setup.consume(draft).await;
        let id = setup.send("").await;
        suspended_at(&setup.client, id, "go").await;
        assert_eq!(setup.proxy.seen(READ), 0);
        setup.resume(id, &value(30_000)).await;
        assert!(setup.result(id).await == [value(size), value(30_000)].concat());
        assert_eq!(runs.load(Relaxed), 1);
    }
}

#[tokio::test]
async fn a_replay_returns_a_large_value_before_a_small_one_that_was_stored_later() {
    let (setup, winners) = (Setup::new(&[]).await, Arc::new(Mutex::new(Vec::new())));
    let seen = Arc::clone(&winners);
    let race = handler(async move |job: QueueMessage| {
        let won = tokio::sync::Notify::new();
        job.flow(async |flow| {
            let small = async {
                let slow = || async {
                    won.notified().await;
                    step_value(1).await
                };
                flow.step("small", slow).await.map(|_| seen.lock().unwrap().push("small"))
            };
            let large = async {
                flow.step("large", || step_value(1 << 20)).await?;
                seen.lock().unwrap().push("large");
                won.notify_one();
                Ok(())
            };
            tokio::try_join!(small, large)?;
            flow.wait::<()>("go", None).await;
            anyhow::Ok(())
        })
        .await
    });
    let _consumer = setup.consume(race).await;
    let id = setup.send("").await;
    setup.resume(id, b"").await;
    setup.result(id).await;
    assert_eq!(*winners.lock().unwrap(), ["large", "small", "large", "small"]);
}

#[tokio::test]
async fn a_slow_fetch_of_the_winner_does_not_use_up_the_patience_of_the_loser() {
    for cancels_again in [true, false] {
        let (mut setup, clock) = (Setup::new(&[]).await, ManualClock::default());
        let wins = Arc::new(AtomicU32::new(0));
        let counted = Arc::clone(&wins);
        let race = handler(async move |job: QueueMessage| {
            job.flow(async |flow| {
                let winner = async {
                    flow.step("winner", || step_value(LARGE)).await.unwrap();
                    if counted.fetch_add(1, Relaxed) > 0 && !cancels_again {
                        pending::<()>().await;
                    }
                };
                tokio::select! {
                    biased;
                    _ = flow.step("loser", pending::<Result<Vec<u8>, Error>>) => {}
                    () = winner => {}
                }
                flow.wait::<()>("go", None).await;
                anyhow::Ok(())
            })
            .await
        });
        let _consumer = setup.consume_on(&clock, race).await;
        let id = setup.send("").await;
        let get = async || setup.client.queue().get(JOBS, id, QueueGetOptions::default()).await.unwrap();
        setup.proxy.hold(Some(READ));
        setup.resume(id, b"").await;
        eventually(async || (setup.proxy.seen(READ) > 0).then_some(())).await;
        setup.skip(&clock, 8 * FLOW_PATIENCE).await;
        assert_eq!(get().await.state, QueueJobState::Running);
        setup.proxy.hold(None);
        if cancels_again {
            setup.result(id).await;
            continue;
        }
        eventually(async || (wins.load(Relaxed) == 2).then_some(())).await;
        let has_stopped = async || Some(get().await).filter(|job| job.state != QueueJobState::Running);
        let job = ticking(&setup.worker, &clock, eventually(has_stopped)).await;
        assert!(job.state == QueueJobState::Delayed && job.last_error.contains(r#""loser""#), "{job:?}");
    }
}

#[tokio::test]
async fn a_flow_and_its_message_read_large_signals_and_results() {
    let setup = Setup::new(&[]).await;
    let child = async |job: QueueMessage| Ok(job.set_result(value(LARGE))?);
    let _children = setup.client.queue().consume(CHILDREN, child, ConsumeOptions::default()).await.unwrap();
    let queue = setup.client.queue().clone();
    let parent = handler(async move |job: QueueMessage| {
        let send = |parent| queue.send(CHILDREN, "", SendOptions::default().parent(parent));
        let seen = job.flow(async |flow| {
            let own = flow.step("own", || step_value(LARGE)).await?;
            flow.send("child", send).await;
            flow.wait::<()>("child", None).await;
            let signal = flow.first::<Vec<u8>>(&["go", "stop"], None).await.unwrap().value;
            anyhow::Ok([own, signal, flow.results("child").await.remove(0).result.unwrap()].concat())
        });
        let seen = [seen.await?, job.results("child").next().await.unwrap()?.result];
        anyhow::Ok(job.set_result(seen.concat())?)
    });
    let _parents = setup.consume(parent).await;
    let id = setup.send("").await;
    suspended_at(&setup.client, id, "first:go").await;
    setup.client.queue().signal(JOBS, id, "go", value(LARGE), QueueSignalOptions::default()).await.unwrap();
    assert!(setup.result(id).await == value(LARGE).repeat(4));
}

#[tokio::test]
async fn await_step_returns_a_large_signal() {
    let setup = Setup::new(&[]).await;
    let (queue, id) = (setup.worker.queue(), setup.send("").await);
    queue.signal(JOBS, id, "go", value(LARGE), QueueSignalOptions::default()).await.unwrap();
    let token = queue.receive(JOBS, ReceiveOptions::default()).await.unwrap()[0].reservation_token();
    let awaited = queue.await_step(JOBS, id, token, "go", QueueAwaitStepOptions::default()).await.unwrap();
    assert!(awaited.state == QueueAwaitState::Done && awaited.value == value(LARGE), "{:?}", awaited.state);
}

#[tokio::test]
async fn every_completion_carries_a_large_result() {
    let setup = Setup::new(&[]).await;
    let complete = async |job: QueueMessage| {
        job.set_result(value(2 * LARGE))?;
        job.set_result(value(LARGE))?;
        match &job.body[..] {
            b"complete" => job.complete().await?,
            b"commit" => drop(job.commit(&Commit::new()).await?),
            _ => {}
        }
        Ok(())
    };
    for body in ["complete", "commit"] {
        let id = setup.send(body).await;
        complete(setup.worker.queue().receive(JOBS, ReceiveOptions::default()).await.unwrap().remove(0)).await.unwrap();
        assert!(setup.result(id).await == value(LARGE), "{body}");
    }
    let _consumer = setup.consume(complete).await;
    for body in ["complete", "commit", "return"] {
        let id = setup.send(body).await;
        assert!(setup.result(id).await == value(LARGE), "{body}");
        assert!(setup.worker.queue().get(JOBS, id, QueueGetOptions::default()).await.unwrap().result == value(LARGE));
    }
    assert_eq!(setup.proxy.seen(CREATE), 5);
}

#[tokio::test]
async fn a_typed_handle_stores_and_reads_a_large_result() {
    let setup = Setup::new(&[]).await;
    let texts = typed::Queue::<usize, String>::new(&setup.client, JOBS);
    let _consumer = texts.consume(async |size, _| Ok("x".repeat(size)), ConsumeOptions::default()).await.unwrap();
    let id = setup.send("20000").await;
    let job = texts.wait(id, HOUR / 60, QueueWaitOptions::default()).await.unwrap();
    assert!(job.result == Some("x".repeat(20_000)), "the result differs");
}

#[tokio::test]
async fn a_step_repeats_its_upload_without_running_again() {
    for (kind, fault) in [(CREATE, FULL), (SET_STEP, NOT_FOUND)] {
        let (setup, runs) = (Setup::new(&[]).await, Arc::new(AtomicU32::new(0)));
        let counted = Arc::clone(&runs);
        let draft = handler(async move |job: QueueMessage| {
            let run = || {
                counted.fetch_add(1, Relaxed);
                step_value(LARGE)
            };
            anyhow::ensure!(job.flow(async |flow| anyhow::Ok(flow.step("draft", run).await?)).await? == value(LARGE));
            Ok(())
        });
        let _consumer = setup.consume(draft).await;
        setup.proxy.fail(kind, fault);
        setup.result(setup.send("").await).await;
        assert_eq!((runs.load(Relaxed), setup.proxy.seen(CREATE)), (1, 2));
    }
}

#[tokio::test]
async fn an_upload_that_can_never_succeed_makes_a_dead_letter() {
    let setup = Setup::new(&[]).await;
    let store = handler(async |job: QueueMessage| {
        if job.body == b"step" {
            job.flow(async |flow| anyhow::Ok(flow.step("a", || step_value(LARGE)).await?)).await?;
        }
        anyhow::Ok(job.set_result(value(LARGE))?)
    });
    let _consumer = setup.consume(store).await;
    for body in ["step", "result"] {
        setup.proxy.fail(CREATE, UNAUTHORIZED);
        let id = setup.client.queue().send(JOBS, body, SendOptions::default().max_attempts(2)).await.unwrap();
        let job = finished(&setup.client, id).await;
        assert!(job.state == QueueJobState::Dead && job.attempts == 1 && job.last_error.contains("10009"), "{job:?}");
    }
}

#[tokio::test]
async fn a_result_is_dropped_if_its_upload_is_rejected_as_full() {
    let setup = Setup::new(&[]).await;
    setup.proxy.fail(CREATE, FULL);
    let _consumer = setup.consume(async |job: QueueMessage| Ok(job.set_result(value(1 << 20))?)).await;
    let id = setup.send("").await;
    let waited = setup.client.queue().wait(JOBS, id, HOUR / 60, QueueWaitOptions::default()).await;
    assert_eq!(waited.unwrap_err().code(), Code::QueueResultDropped);
    let typed = typed::Queue::<u32, u32>::new(&setup.client, JOBS).get(id, QueueGetOptions::default()).await;
    assert_eq!(typed.unwrap_err().code(), Code::QueueResultDropped);
}

#[tokio::test]
async fn a_commit_waits_for_room_for_its_result_only_in_a_handler() {
    let (mut setup, clock) = (Setup::new(&[]).await, ManualClock::default());
    let commit = async |job: QueueMessage| {
        job.set_result(value(LARGE))?;
        job.commit(&Commit::new()).await.map(drop)
    };
    setup.send("").await;
    setup.proxy.fail(CREATE, FULL);
    let received =
        setup.worker.queue().receive(JOBS, ReceiveOptions::default().reservation(HOUR)).await.unwrap().remove(0);
    assert_eq!((commit(received).await.unwrap_err().code(), setup.proxy.seen(CREATE)), (Code::AttachmentFull, 1));

    let _consumer = setup.consume_on(&clock, handler(commit)).await;
    setup.proxy.fail(CREATE, FULL);
    let id = setup.send("").await;
    eventually(async || (setup.proxy.seen(CREATE) > 1).then_some(())).await;
    eventually(async || {
        setup.skip(&clock, QUEUE_FETCH_PAUSE).await;
        let job = setup.client.queue().get(JOBS, id, QueueGetOptions::default()).await.unwrap();
        (setup.proxy.seen(CREATE) > 2 || job.state == QueueJobState::Dead).then_some(())
    })
    .await;
    assert!(setup.result(id).await == value(LARGE));
    assert_eq!(setup.proxy.seen(CREATE), 3);
}

#[tokio::test]
async fn a_cancelled_upload_of_a_result_is_a_retry_with_its_error() {
    let setup = Setup::new(&[]).await;
    let consumer = setup.consume(async |job: QueueMessage| Ok(job.set_result(value(LARGE))?)).await;
    setup.proxy.fail(CREATE, BACKEND_ERROR);
    let id = setup.send("").await;
    eventually(async || (setup.proxy.seen(CREATE) > 0).then_some(())).await;
    consumer.close();
    let job = finished(&setup.client, id).await;
    assert!(job.state == QueueJobState::Dead && job.last_error.contains("10008"), "{job:?}");
}

#[tokio::test]
async fn a_failed_fetch_uses_no_attempt_unless_the_value_is_corrupt() {
    let run = async |body: &str, fault| {
        let setup = Setup::new(&[]).await;
        let id = setup.send(body).await;
        let queue = setup.client.queue();
        queue.set_step(JOBS, id, "a", value(LARGE), QueueSetStepOptions::default()).await.unwrap();
        queue.send(CHILDREN, "", SendOptions::default().parent(QueueParent::new(JOBS, id, "child"))).await.unwrap();
        let child = queue.receive(CHILDREN, ReceiveOptions::default()).await.unwrap().remove(0);
        child.set_result(value(LARGE)).unwrap();
        child.complete().await.unwrap();
        setup.proxy.fail(READ, fault);
        let read = handler(async |job: QueueMessage| {
            let stored = if job.body == b"scope" {
                let step = async |flow: &fitzwire::Flow| flow.step("a", || step_value(1)).await;
                job.flow(async |flow| anyhow::Ok(step(flow).await.unwrap_or_else(|_| b"caught".into()))).await?
            } else {
                job.results("child").next().await.unwrap().map_or_else(|_| b"caught".into(), |child| child.result)
            };
            anyhow::Ok(job.set_result(stored)?)
        });
        let _consumer = setup.consume(read).await;
        let job = finished(&setup.client, id).await;
        if fault == CORRUPT {
            assert!(job.state == QueueJobState::Dead && job.last_error.contains("attachment.corrupt"), "{job:?}");
        } else {
            assert!(job.state == QueueJobState::Completed && job.result == value(LARGE), "{body}: {}", job.last_error);
        }
    };
    let cases = ["scope", "results"].into_iter().flat_map(|body| [run(body, BACKEND_ERROR), run(body, CORRUPT)]);
    futures_util::future::join_all(cases).await;
}

#[tokio::test]
async fn a_method_uploads_again_a_few_times_and_a_listing_fetches_lazily() {
    let setup = Setup::new(&[]).await;
    let (queue, id) = (setup.worker.queue(), setup.send("").await);
    let long_name = "b".repeat(9000);
    let set = |name, size| queue.set_step(JOBS, id, name, value(size), QueueSetStepOptions::default());
    assert!(set("a", LARGE).await.unwrap().value == value(LARGE) && setup.proxy.seen(READ) == 0);
    assert!(set("a", LARGE + 1).await.unwrap().value == value(LARGE));
    let error = set("b", (16 << 20) + 1).await.unwrap_err();
    assert!(error.code() == Code::ConfigInvalid && error.text().contains("queue_value_bytes_max"), "{error}");
    assert_eq!(set(&long_name, LARGE).await.unwrap_err().code(), Code::ConfigInvalid);
    assert_eq!(setup.proxy.seen(CREATE), 2);

    for fault in [NOT_FOUND, FULL, NOT_FOUND] {
        setup.proxy.fail(SIGNAL, fault);
    }
    let signal = queue.signal(JOBS, id, "c", value(LARGE), QueueSignalOptions::default().key("once"));
    assert_eq!((signal.await.unwrap_err().code(), setup.proxy.seen(CREATE)), (Code::AttachmentNotFound, 5));

    let (mut steps, reads) = (queue.steps(JOBS, id, QueueStepsOptions::default()), setup.proxy.seen(READ));
    assert!(steps.try_next().await.unwrap().unwrap().value == value(LARGE));
    assert_eq!(setup.proxy.seen(READ), reads + 1);
    setup.proxy.fail(READ, BACKEND_ERROR);
    assert_eq!(steps.try_next().await.unwrap_err().code(), Code::AttachmentBackendError);
}
