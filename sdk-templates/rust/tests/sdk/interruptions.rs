//! Steps whose requests fail, waits that a handler drops, and the warnings about steps (Q-152, Q-155, Q-178).

use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use fitzwire::testing::ManualClock;
use fitzwire::{
    Client, Code, Commit, ConnectOptions, ConsumeOptions, Error, QueueCancelOptions, QueueGetOptions, QueueJobRecord,
    QueueJobState, QueueMessage, QueueSetStepOptions, RetryOptions, SendOptions, handler,
};
use tokio::sync::Notify;

use crate::support::flows::value;
use crate::support::jobs::{BROKER_URL, HOUR, JOBS, broker, eventually, finished, pass_in_child, peek, suspended_at};
use crate::support::proxy::{AWAIT_STEP, Fault, Proxy, SET_STEP, STEPS};

const CHILDREN: &str = "queue://a/b/children";
const TIMEOUT: Duration = Duration::from_secs(2);

/// A worker behind a proxy, and a client that watches its jobs.
struct World {
    proxy: Proxy,
    worker: Client,
    watcher: Client,
}

impl World {
    /// Runs a test in a child process. In the parent it returns the lines that were logged.
    async fn logged(test: impl AsyncFnOnce(&Self)) -> Option<Vec<String>> {
        Self::logged_with(ConnectOptions::new().request_timeout(HOUR), test).await
    }

    async fn logged_with(options: ConnectOptions, test: impl AsyncFnOnce(&Self)) -> Option<Vec<String>> {
        let Ok(url) = std::env::var(BROKER_URL) else {
            return Some(pass_in_child(&broker(&[])).lines().map(str::to_owned).collect());
        };
        let proxy = Proxy::start(&url).await;
        let worker = options.connect(&proxy.url).await.unwrap();
        let watcher = ConnectOptions::new().request_timeout(HOUR).connect(&url).await.unwrap();
        let world = Self { proxy, worker, watcher };
        tokio::time::timeout(HOUR / 20, Box::pin(test(&world))).await.expect("the test hangs");
        world.worker.close().await.unwrap();
        None
    }

    /// Sends a job that has one attempt.
    async fn send(&self, body: &str) -> u64 {
        let options = SendOptions::default().keep_finished(HOUR).max_attempts(1);
        self.watcher.queue().send(JOBS, body, options).await.unwrap()
    }

    async fn get(&self, id: u64) -> QueueJobRecord {
        self.watcher.queue().get(JOBS, id, QueueGetOptions::default()).await.unwrap()
    }

    /// Waits until a job is snoozed without having used its attempt, and cancels it.
    async fn snoozed(&self, id: u64) {
        let is_settled = |job: &QueueJobRecord| !matches!(job.state, QueueJobState::Ready | QueueJobState::Running);
        let job = eventually(async || Some(self.get(id).await).filter(is_settled)).await;
        assert_eq!((job.state, job.attempts), (QueueJobState::Delayed, 0), "{job:?}");
        self.watcher.queue().cancel(JOBS, id, QueueCancelOptions::default()).await.unwrap();
    }
}

/// Runs a flow of one step.
async fn step(message: &QueueMessage, name: &str) -> Result<(), Error> {
    let code = message.flow(async |flow| {
        flow.step(name, || value(())).await.expect("only its function can fail a step");
        Ok(())
    });
    code.await
}

/// Runs a flow of one sleep.
async fn sleep(message: &QueueMessage, name: &str, time: Duration) -> Result<(), Error> {
    let code = message.flow(async |flow| {
        flow.sleep(name, time).await;
        Ok(())
    });
    code.await
}

#[tokio::test]
async fn a_value_is_resent_beyond_the_request_timeout() {
    let clock = ManualClock::default();
    let logged = World::logged_with(ConnectOptions::new().clock(&clock).request_timeout(TIMEOUT), async |world| {
        let ship = handler(async |message: QueueMessage| step(&message, "ship").await);
        let _consumer = world.worker.queue().consume(JOBS, ship, ConsumeOptions::default()).await.unwrap();
        world.proxy.fail(SET_STEP, Fault::Lose);
        let id = world.send("").await;
        world.proxy.await_seen(SET_STEP, 1).await;
        clock.advance(TIMEOUT);
        while world.proxy.seen(SET_STEP) < 2 && world.get(id).await.state == QueueJobState::Running {
            peek(&world.worker, JOBS).await;
            clock.advance(Duration::from_millis(10));
        }
        assert_eq!(finished(&world.watcher, id).await.state, QueueJobState::Completed);
    });
    assert_eq!(logged.await.unwrap_or_default(), [""; 0]);
}

#[tokio::test]
async fn after_an_interruption_every_outcome_is_rejected_and_the_job_is_snoozed() {
    static CHECKED: AtomicU32 = AtomicU32::new(0);
    let logged = World::logged(async |world| {
        let saga = handler(async |message: QueueMessage| {
            let first = if message.body == b"wait" {
                sleep(&message, "ship", Duration::ZERO).await
            } else {
                step(&message, "ship").await
            };
            assert_eq!(first.unwrap_err().code(), Code::QueueFull);
            let late = message.complete().await.unwrap_err();
            let cause = std::error::Error::source(&late).and_then(|cause| cause.downcast_ref::<Error>());
            assert!(late.text().contains("was interrupted") && cause.unwrap().code() == Code::QueueFull, "{late}");
            let later = [
                Err(late),
                step(&message, "refund").await,
                message.commit(&Commit::new()).await.map(drop),
                message.retry("", RetryOptions::default()).await,
                message.reject("").await,
                message.snooze(HOUR).await,
            ];
            assert_eq!(later.map(|call| call.unwrap_err().code()), [Code::HandleStale; 6]);
            CHECKED.fetch_add(1, Ordering::Relaxed);
            if message.body == b"fail" { Err("refunded") } else { Ok(()) }
        });
        let _consumer = world.worker.queue().consume(JOBS, saga, ConsumeOptions::default()).await.unwrap();
        for (kind, tries, body) in [(SET_STEP, 1, "return"), (STEPS, 3, "fail"), (AWAIT_STEP, 1, "wait")] {
            (0..tries).for_each(|_| world.proxy.fail(kind, Fault::Full));
            world.snoozed(world.send(body).await).await;
        }
        assert_eq!(
            (CHECKED.load(Ordering::Relaxed), world.proxy.seen(SET_STEP), world.proxy.seen(AWAIT_STEP)),
            (3, 1, 1)
        );
    });
    if let Some(lines) = logged.await {
        let is_report = |line: &String| line.starts_with("fitz.queue.request_failed") && line.contains("(4005)");
        assert!(!lines.is_empty() && lines.iter().all(is_report), "{lines:?}");
    }
}

#[tokio::test]
async fn a_handler_that_times_out_after_an_interruption_uses_its_attempt() {
    for returns in [false, true] {
        let clock = ManualClock::default();
        let logged = World::logged_with(ConnectOptions::new().clock(&clock).request_timeout(HOUR), async |world| {
            let clock = clock.clone();
            let slow = handler(async move |message: QueueMessage| {
                assert_eq!(step(&message, "ship").await.unwrap_err().code(), Code::QueueFull);
                clock.advance(TIMEOUT);
                if !returns {
                    std::future::pending::<()>().await;
                }
                Ok::<_, Error>(())
            });
            let options = ConsumeOptions::default().timeout(TIMEOUT);
            let _consumer = world.worker.queue().consume(JOBS, slow, options).await.unwrap();
            world.proxy.fail(SET_STEP, Fault::Full);
            let id = world.send("").await;
            let is_settled = |job: &QueueJobRecord| !matches!(job.state, QueueJobState::Ready | QueueJobState::Running);
            let job = eventually(async || Some(world.get(id).await).filter(is_settled)).await;
            assert_eq!((job.state, job.last_error.as_str()), (QueueJobState::Dead, "handler timed out after 2s"));
        });
        if let Some(lines) = logged.await {
            let is_report = |line: &String| line.starts_with("fitz.queue.handler_failed") && line.contains("timed out");
            assert!(lines.len() == 2 && lines.iter().all(is_report), "{lines:?}");
            return; // the child has run both cases
        }
    }
}

#[tokio::test]
async fn after_an_interruption_no_child_is_sent_and_a_running_step_is_stored() {
    World::logged(async |world| {
        let (client, proxy) = (world.worker.clone(), world.proxy.clone());
        let saga = handler(async move |message: QueueMessage| {
            let runs = Notify::new();
            let code = message.flow(async |flow| {
                let slow = flow.step("slow", || async {
                    runs.notify_one();
                    proxy.await_seen(SET_STEP, 1).await;
                    value("kept".to_owned()).await
                });
                let refund = async {
                    runs.notified().await;
                    proxy.fail(SET_STEP, Fault::Full);
                    let _ = flow.step("ship", || value(())).await;
                    let send = |parent| client.queue().send(CHILDREN, "", SendOptions::default().parent(parent));
                    flow.send("refund", send).await;
                };
                anyhow::Ok(tokio::join!(slow, refund).0?)
            });
            code.await.map(drop)
        });
        let _consumer = world.worker.queue().consume(JOBS, saga, ConsumeOptions::default()).await.unwrap();
        let id = world.send("").await;
        eventually(async || (world.get(id).await.state == QueueJobState::Delayed).then_some(())).await;
        let slow = world.watcher.queue().set_step(JOBS, id, "slow", "", QueueSetStepOptions::default()).await.unwrap();
        assert!(slow.duplicate && peek(&world.watcher, CHILDREN).await.is_empty());
        world.snoozed(id).await;
    })
    .await;
}

#[tokio::test]
async fn a_dropped_wait_fails_the_attempt_unless_it_has_suspended_the_job() {
    const REASON: &str = r#"the handler cancelled its wait for step "approved"; use the wait's timeout instead"#;
    let logged = World::logged(async |world| {
        let proxy = world.proxy.clone();
        let hasty = handler(async move |message: QueueMessage| {
            let timeout = if message.body == b"answered" { Duration::ZERO } else { HOUR };
            let sent = proxy.seen(AWAIT_STEP);
            proxy.hold(Some(AWAIT_STEP));
            tokio::select! {
                _ = sleep(&message, "approved", timeout) => unreachable!("its request is held"),
                () = proxy.await_seen(AWAIT_STEP, sent + 1) => proxy.hold(None),
            }
            Ok::<_, Error>(())
        });
        let consumer = world.worker.queue().consume(JOBS, hasty, ConsumeOptions::default()).await.unwrap();
        let job = finished(&world.watcher, world.send("answered").await).await;
        assert_eq!((job.state, job.last_error.as_str()), (QueueJobState::Dead, REASON));
        let id = world.send("suspended").await;
        suspended_at(&world.watcher, id, "approved").await;
        consumer.drain().await.unwrap();
        assert_eq!(world.get(id).await.attempts, 0);
    });
    if let Some(lines) = logged.await {
        let [line] = &lines[..] else { panic!("{lines:?}") };
        assert!(line.starts_with("fitz.queue.handler_failed") && line.ends_with(REASON), "{line}");
    }
}

#[tokio::test]
async fn a_wait_that_is_dropped_with_its_cancelled_handler_uses_no_attempt() {
    World::logged(async |world| {
        let patient = handler(async |message: QueueMessage| sleep(&message, "nap", HOUR).await);
        let consumer = world.worker.queue().consume(JOBS, patient, ConsumeOptions::default()).await.unwrap();
        world.proxy.fail(AWAIT_STEP, Fault::Lose);
        let id = world.send("").await;
        world.proxy.await_seen(AWAIT_STEP, 1).await;
        consumer.close();
        consumer.wait().await.unwrap();
        let job = world.get(id).await;
        assert_eq!((job.state, job.attempts), (QueueJobState::Ready, 0));
    })
    .await;
}

/// Q-178: the first job is correct, and the others have a timer around their sleep.
#[tokio::test]
async fn a_consumer_warns_once_of_a_timer_that_a_suspension_drops() {
    let logged = World::logged(async |world| {
        let flow = handler(async |message: QueueMessage| {
            let code = message.flow(async |flow| {
                if message.body.is_empty() {
                    let mail = flow.step("mail", || async { Ok::<_, Error>(()) });
                    tokio::join!(tokio::time::timeout(HOUR, mail), flow.sleep("correct", HOUR)).0.unwrap().unwrap();
                } else {
                    tokio::time::timeout(HOUR, flow.sleep("timed", HOUR)).await.unwrap();
                }
                Ok::<_, Error>(())
            });
            code.await
        });
        let _consumer = world.worker.queue().consume(JOBS, flow, ConsumeOptions::default()).await.unwrap();
        for body in ["", "timer", "timer"] {
            let (id, options) = (world.send(body).await, crate::support::flows::patient());
            let job = fitzwire::testing::run_flow(&world.watcher, JOBS, id, options).await.unwrap();
            assert_eq!(job.state, QueueJobState::Completed);
        }
    });
    if let Some(lines) = logged.await {
        let [line] = &lines[..] else { panic!("{lines:?}") };
        assert!(line.contains(r#"step "timed" has suspended the job while the flow's code waited"#), "{line}");
    }
}
