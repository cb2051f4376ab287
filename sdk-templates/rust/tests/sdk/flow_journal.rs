//! The journal with Rust's futures, which can be dropped or left unpolled (Q-173, Q-230 to Q-235).

use std::future::pending;
use std::sync::atomic::{AtomicU32, Ordering::Relaxed};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use fitzwire::testing::{ManualClock, run_flow};
use fitzwire::{
    Client, Code, Commit, ConnectOptions, ConsumeOptions, Flow, QueueConsumer, QueueJobRecord, QueueJobState,
    QueueMessage, SendOptions, StepFailed, StepOptions, handler,
};
use futures_util::future::BoxFuture;
use futures_util::{FutureExt, StreamExt, TryStreamExt, stream};
use tokio::sync::Notify;

use crate::support::flows::{Failure, patient, run, send, steps, ticking, value};
use crate::support::jobs::{HOUR, JOBS, broker, eventually, peek, with_client};
use crate::support::proxy::{Fault, Proxy, SET_STEP, STEPS};

/// The effects of a test's steps, in their order.
#[derive(Default)]
struct World(Mutex<Vec<String>>);

impl World {
    async fn step(&self, flow: &Flow, name: impl AsRef<str>) -> Result<(), StepFailed> {
        let name = name.as_ref();
        flow.step(name, || value(()).inspect(|_| self.0.lock().unwrap().push(name.to_owned()))).await
    }

    fn effects(&self) -> String {
        self.0.lock().unwrap().join(" ")
    }
}

/// The code of a flow.
type Script = for<'a> fn(&'a Flow, &'a World, &'a QueueMessage) -> BoxFuture<'a, Result<(), Failure>>;

async fn deploy(client: &Client, world: &Arc<World>, options: ConsumeOptions, code: Script) -> QueueConsumer {
    let world = Arc::clone(world);
    let handle = handler(async move |job: QueueMessage| job.flow(async |flow| code(flow, &world, &job).await).await);
    client.queue().consume(JOBS, handle, options.reservation(HOUR)).await.unwrap()
}

fn order<'a>(flow: &'a Flow, world: &'a World, _: &'a QueueMessage) -> BoxFuture<'a, Result<(), Failure>> {
    Box::pin(async move {
        world.step(flow, "charge").await?;
        flow.sleep("nap", HOUR).await;
        Ok(world.step(flow, "ship").await?)
    })
}

/// Begins a job with [`order`], and continues it with other code. If that diverges, [`order`] finishes the job. It
/// returns the divergence, if there was one, and the effects.
async fn change(options: ConsumeOptions, code: Script) -> (Option<String>, String) {
    let (clock, world, mut divergence) = (ManualClock::default(), Arc::new(World::default()), None);
    with_client(ConnectOptions::new().clock(&clock), &[], async |client| {
        let old = deploy(client, &world, ConsumeOptions::default(), order).await;
        let id = send(client, "").await;
        run_flow(client, JOBS, id, patient().until("nap")).await.unwrap();
        old.drain().await.unwrap();
        let new = deploy(client, &world, options, code).await;
        let QueueJobRecord { state, attempts, .. } =
            match ticking(client, &clock, run_flow(client, JOBS, id, patient())).await {
                Ok(job) => job,
                Err(error) => {
                    assert_eq!(error.code(), Code::ConfigInvalid, "{error}");
                    divergence = Some(error.text().to_owned());
                    new.drain().await.unwrap();
                    let _old = deploy(client, &world, ConsumeOptions::default(), order).await;
                    run_flow(client, JOBS, id, patient()).await.unwrap()
                }
            };
        assert_eq!((state, attempts), (QueueJobState::Completed, 0));
    })
    .await;
    (divergence, world.effects())
}

/// Checks that changed code diverges without an effect, and that its error has some words.
async fn assert_diverges(options: ConsumeOptions, words: &[&str], code: Script) {
    let (divergence, effects) = change(options, code).await;
    let divergence = divergence.expect("the job diverges");
    assert!(words.iter().all(|word| divergence.contains(word)), "{divergence}");
    assert_eq!(effects, "charge ship");
}

/// Q-179, Q-231.
#[tokio::test]
async fn a_renamed_step_fails_the_kit_and_a_rollback_continues_its_job() {
    assert_diverges(ConsumeOptions::default(), &[r#""charge""#, r#""pay""#], |flow, world, _| {
        Box::pin(async move { Ok(world.step(flow, "pay").await?) })
    })
    .await;
}

#[tokio::test]
async fn a_future_that_is_not_polled_has_not_made_its_call() {
    assert_diverges(ConsumeOptions::default(), &[r#""charge""#], |flow, world, _| {
        Box::pin(async move {
            let _charge = world.step(flow, "charge");
            flow.removed("nap");
            Ok(world.step(flow, "ship").await?)
        })
    })
    .await;
}

/// Neither call makes the wait a dead letter, and the function that is not polled is no progress.
#[tokio::test]
async fn calls_that_are_no_longer_polled_do_not_change_a_divergence() {
    assert_diverges(ConsumeOptions::default(), &[r#""charge""#, r#""pay""#], |flow, world, _| {
        Box::pin(async move {
            let mut held = Box::pin(world.step(flow, "pay"));
            let hang = pending::<Result<(), Failure>>;
            let mut added = Box::pin(flow.step_with("log", hang, StepOptions::default().added(true)));
            assert!(held.as_mut().now_or_never().is_none() && added.as_mut().now_or_never().is_none());
            flow.sleep("pause", HOUR).await;
            Ok(())
        })
    })
    .await;
}

/// Q-233.
#[tokio::test]
async fn a_run_that_ends_before_an_entry_diverges() {
    let plain = ConsumeOptions::default;
    tokio::join!(
        assert_diverges(plain(), &[r#""charge""#], |_, _, _| Box::pin(async { Ok(()) })),
        assert_diverges(plain(), &[r#""charge""#, "no stock"], |_, _, _| Box::pin(async { Err("no stock".into()) })),
        assert_diverges(plain(), &[r#""charge""#, "no price"], |_, _, _| Box::pin(async { panic!("no price") })),
        assert_diverges(plain(), &[r#""charge""#], |_, _, job| Box::pin(async { Ok(job.complete().await?) })),
        assert_diverges(plain(), &[r#""charge""#], |_, _, job| {
            Box::pin(async { Ok(job.commit(&Commit::new()).await.map(drop)?) })
        }),
        assert_diverges(plain().timeout(Duration::from_secs(3)), &[r#""pay""#], |flow, world, _| {
            Box::pin(async move { Ok(world.step(flow, "pay").await?) })
        }),
    );
}

/// Q-234. The first call of the patch is never polled again.
#[tokio::test]
async fn a_handler_that_says_what_it_means_continues_an_old_job() {
    let changed = change(ConsumeOptions::default(), |flow, world, _| {
        Box::pin(async move {
            let mut first = Box::pin(flow.patched("early"));
            assert!(first.as_mut().now_or_never().is_none());
            assert!(!flow.patched("early").await && !first.await);
            let log = || value(()).inspect(|_| world.0.lock().unwrap().push("log".into()));
            flow.step_with("log", log, StepOptions::default().added(true)).await?;
            flow.removed("charge");
            flow.sleep("nap", HOUR).await;
            assert_eq!(tokio::join!(flow.patched("late"), flow.patched("late")), (true, true));
            world.step(flow, "mail").await?;
            flow.sleep("nap", HOUR).await;
            assert!(!flow.patched("early").await);
            Ok(())
        })
    });
    assert_eq!(changed.await, (None, "charge log mail".to_owned()));
}

/// Q-176.
#[tokio::test]
async fn a_wait_for_the_name_of_a_removed_call_is_rejected() {
    with_client(ConnectOptions::new(), &[], async |client| {
        let _worker = deploy(client, &Arc::default(), ConsumeOptions::default(), |flow, _, _| {
            Box::pin(async move {
                flow.removed("go");
                flow.wait::<()>("go", None).await;
                Ok(())
            })
        })
        .await;
        let job = run(client, "").await;
        assert!(job.state == QueueJobState::Dead && job.last_error.contains("name of a removed call"), "{job:?}");
    })
    .await;
}

/// Q-235.
#[tokio::test]
async fn a_panic_in_a_step_fails_the_attempt_without_another_try_or_an_undo() {
    with_client(ConnectOptions::new(), &[], async |client| {
        let world = Arc::new(World::default());
        let _worker = deploy(client, &world, ConsumeOptions::default(), |flow, world, _| {
            Box::pin(async move {
                let charge = || -> std::future::Ready<Result<(), Failure>> {
                    world.0.lock().unwrap().push("try".into());
                    panic!("no card");
                };
                if flow.step("charge", charge).await.is_err() {
                    world.step(flow, "refund").await?;
                }
                Ok(())
            })
        })
        .await;
        let job = run(client, "").await;
        assert_eq!((job.state, job.attempts, &*job.last_error), (QueueJobState::Dead, 2, "handler panicked: no card"));
        assert_eq!(world.effects(), "try try");
    })
    .await;
}

/// Q-172, Q-173. The body of the loop does not poll the item that still runs.
#[tokio::test]
async fn a_loop_over_a_buffered_stream_continues_after_an_item_is_dropped() {
    let clock = ManualClock::default();
    with_client(ConnectOptions::new().clock(&clock), &[], async |client| {
        let world = Arc::new(World::default());
        let _worker = deploy(client, &world, ConsumeOptions::default(), |flow, world, _| {
            Box::pin(async move {
                let dropped = async { world.step(flow, "dropped").now_or_never().unwrap_or(Ok(())) };
                let mut items = stream::iter([world.step(flow, "slow").boxed(), dropped.boxed()]).buffer_unordered(2);
                while items.try_next().await?.is_some() {
                    world.step(flow, "record").await?;
                }
                flow.sleep("nap", HOUR).await;
                Ok(())
            })
        })
        .await;
        assert_eq!(ticking(client, &clock, run(client, "")).await.state, QueueJobState::Completed);
        assert_eq!(world.effects(), "record slow record");
    })
    .await;
}

/// Q-173. The timer fires while the step's value is on its way to the broker.
#[tokio::test]
async fn a_step_that_is_dropped_with_its_value_is_not_undone() {
    static TIMER: Notify = Notify::const_new();
    let broker = broker(&[]);
    let proxy = Proxy::start(broker.url()).await;
    let client = ConnectOptions::new().request_timeout(HOUR).connect(&proxy.url).await.unwrap();
    let world = Arc::new(World::default());
    let _worker = deploy(&client, &world, ConsumeOptions::default(), |flow, world, _| {
        Box::pin(async move {
            let next = tokio::select! {
                biased;
                () = TIMER.notified() => "refund",
                charged = world.step(flow, "charge") => charged.map(|()| "ship")?,
            };
            Ok(world.step(flow, next).await?)
        })
    })
    .await;
    proxy.hold(Some(SET_STEP));
    let id = send(&client, "").await;
    proxy.await_seen(SET_STEP, 1).await;
    TIMER.notify_one();
    peek(&client, JOBS).await;
    proxy.hold(None);
    assert_eq!(run_flow(&client, JOBS, id, patient()).await.unwrap().state, QueueJobState::Completed);
    assert_eq!(world.effects(), "charge ship");
}

/// Q-230.
#[tokio::test]
async fn a_new_session_resends_the_entry_of_a_running_function() {
    static TRIES: AtomicU32 = AtomicU32::new(0);
    let broker = broker(&[]);
    let proxy = Proxy::start(broker.url()).await;
    let client = ConnectOptions::new().request_timeout(HOUR).connect(&proxy.url).await.unwrap();
    let _worker = deploy(&client, &Arc::default(), ConsumeOptions::default(), |flow, _, _| {
        let hang = || {
            TRIES.fetch_add(1, Relaxed);
            pending::<Result<(), Failure>>()
        };
        Box::pin(async move { Ok(flow.step("charge", hang).await?) })
    })
    .await;
    // The last attempt is kept before its handler starts, so it outlasts the session.
    let id = client.queue().send(JOBS, "", SendOptions::default().max_attempts(1)).await.unwrap();
    eventually(async || (TRIES.load(Relaxed) == 1).then_some(())).await;
    proxy.fail(STEPS, Fault::Cut);
    assert_eq!(steps(&client, id).await, [""; 0]);
    // The listing, the entry, the test's listing twice, and the entry again.
    tokio::time::timeout(HOUR / 60, proxy.await_seen(STEPS, 5)).await.expect("the entry is resent");
    assert_eq!(TRIES.load(Relaxed), 1);
}
