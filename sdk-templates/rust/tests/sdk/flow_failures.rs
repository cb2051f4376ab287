//! A step's failure is held until no other step runs (Q-172).

use std::future::{pending, poll_fn};
use std::pin::pin;
use std::sync::atomic::{AtomicU32, Ordering::Relaxed};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use fitzwire::testing::ManualClock;
use fitzwire::{
    Client, ConnectOptions, ConsumeOptions, FinalError, Flow, QueueConsumer, QueueJobState, QueueMessage, SendOptions,
    StepFailed, StepOptions, handler,
};
use futures_util::future::{BoxFuture, join_all, try_join_all};
use futures_util::stream::FuturesUnordered;
use futures_util::{FutureExt, StreamExt, TryStreamExt, stream};
use tokio::sync::{Semaphore, watch};

use crate::support::flows::{Failure, declined, run, steps, value};
use crate::support::jobs::{BROKER_URL, HOUR, JOBS, broker, eventually, finished, pass_in_child, peek, with_client};
use crate::support::proxy::{Proxy, SET_STEP};

/// The effects of a test's steps, in their order.
#[derive(Default)]
struct World {
    effects: watch::Sender<Vec<String>>,
}

impl World {
    fn note(&self, effect: &str) {
        self.effects.send_modify(|effects| effects.push(effect.to_owned()));
    }

    async fn seen(&self, effect: &str) {
        self.effects.subscribe().wait_for(|effects| effects.iter().any(|seen| seen == effect)).await.unwrap();
    }

    /// Returns so long after an effect that the scope would have returned a failure which it does not hold.
    async fn well_after(&self, effect: &str) {
        self.seen(effect).await;
        tokio::spawn(linger()).await.unwrap();
    }

    fn effects(&self) -> String {
        self.effects.borrow().join(" ")
    }

    async fn succeed(&self, flow: &Flow, name: &str) -> Result<(), StepFailed> {
        flow.step(name, || value(()).inspect(|_| self.note(name))).await
    }

    /// Is a step that succeeds once another effect has happened.
    async fn succeed_after(&self, flow: &Flow, name: &str, other: &str) -> Result<(), StepFailed> {
        flow.step(name, || self.well_after(other).then(|()| value(())).inspect(|_| self.note(name))).await
    }

    async fn fail(&self, flow: &Flow, name: &str) -> Result<(), StepFailed> {
        flow.step(name, || declined().inspect(|_| self.note(name))).await
    }

    async fn fail_after(&self, flow: &Flow, name: &str, other: &str) -> Result<(), StepFailed> {
        flow.step(name, || self.well_after(other).then(|()| declined()).inspect(|_| self.note(name))).await
    }
}

/// Lets the other tasks run until they have nothing left to do without the broker.
async fn linger() {
    for _ in 0..200 {
        tokio::task::yield_now().await;
    }
}

async fn hang(flow: &Flow, name: &str) -> Result<(), StepFailed> {
    flow.step(name, pending::<Result<(), FinalError>>).await
}

/// Runs a future, and counts how often it is polled.
async fn counting<F: Future>(polls: &AtomicU32, future: F) -> F::Output {
    let mut future = pin!(future);
    poll_fn(|context| {
        polls.fetch_add(1, Relaxed);
        future.as_mut().poll(context)
    })
    .await
}

/// The code of a flow.
type Code = for<'a> fn(&'a Flow, &'a World, &'a QueueMessage) -> BoxFuture<'a, Result<(), Failure>>;

/// Starts a worker whose reservation outlasts every move of a test's clock.
async fn work(client: &Client, code: Code) -> (QueueConsumer, Arc<World>) {
    let world = Arc::new(World::default());
    let shared = Arc::clone(&world);
    let handle = handler(async move |job: QueueMessage| job.flow(async |flow| code(flow, &shared, &job).await).await);
    let options = ConsumeOptions::default().reservation(8 * HOUR);
    (client.queue().consume(JOBS, handle, options).await.unwrap(), world)
}

/// Sends a job that has one attempt.
async fn send(client: &Client, body: &str) -> u64 {
    client.queue().send(JOBS, body, SendOptions::default().max_attempts(1).keep_finished(HOUR)).await.unwrap()
}

/// Runs a flow that must complete, and returns its effects. The clock stands still, so no time limit can help it.
async fn effects_of(code: Code) -> String {
    let mut effects = String::new();
    with_client(ConnectOptions::new().clock(&ManualClock::default()), &[], async |client| {
        let (_worker, world) = work(client, code).await;
        let job = run(client, "").await;
        assert_eq!(job.state, QueueJobState::Completed, "{job:?}");
        effects = world.effects();
    })
    .await;
    effects
}

/// Moves the clock in parts, each with a request, so that the session stays alive.
async fn advance(client: &Client, clock: &ManualClock, time: Duration) {
    const PART: Duration = Duration::from_secs(5);
    let end = clock.now() + time;
    while clock.now() < end {
        clock.advance(PART);
        peek(client, JOBS).await;
    }
}

#[tokio::test]
async fn try_join_fails_with_a_complete_list_of_undos() {
    let effects = effects_of(|flow, world, _| {
        Box::pin(async move {
            let undos = Mutex::new(Vec::new());
            let hotel =
                world.succeed_after(flow, "hotel", "flight").inspect(|_| undos.lock().unwrap().push("cancel-hotel"));
            tokio::try_join!(hotel, world.fail(flow, "flight")).unwrap_err();
            for undo in undos.into_inner().unwrap() {
                world.succeed(flow, undo).await?;
            }
            Ok(())
        })
    });
    assert_eq!(effects.await, "flight hotel cancel-hotel");
}

#[tokio::test]
async fn try_join_all_fails_after_the_last_step_of_a_branch() {
    let effects = effects_of(|flow, world, _| {
        Box::pin(async move {
            let pay = async {
                world.succeed_after(flow, "reserve", "ship").await?;
                world.succeed(flow, "charge").await
            };
            try_join_all([pay.boxed(), world.fail(flow, "ship").boxed()]).await.unwrap_err();
            Ok(world.succeed(flow, "refund").await?)
        })
    });
    assert_eq!(effects.await, "ship reserve charge refund");
}

#[tokio::test]
async fn a_failure_waits_for_the_steps_behind_a_semaphore() {
    let effects = effects_of(|flow, world, _| {
        Box::pin(async move {
            let slots = Semaphore::new(2);
            let book = async |name| {
                let _slot = slots.acquire().await;
                if name == "a" { world.fail(flow, name).await } else { world.succeed_after(flow, name, "a").await }
            };
            try_join_all(["a", "b", "c", "d"].map(book)).await.unwrap_err();
            Ok(world.succeed(flow, "undo").await?)
        })
    });
    assert_eq!(effects.await, "a b c d undo");
}

#[tokio::test]
async fn failures_are_returned_in_their_order_and_before_their_fallbacks() {
    let effects = effects_of(|flow, world, _| {
        Box::pin(async move {
            let branch = async |step: BoxFuture<'_, Result<(), StepFailed>>| {
                let failed = step.await.unwrap_err();
                world.note(&format!("caught-{}", failed.step()));
                world.succeed(flow, &format!("{}2", failed.step())).await
            };
            let (a, b) = (world.fail(flow, "a").boxed(), world.fail_after(flow, "b", "a").boxed());
            tokio::try_join!(branch(b), branch(a), world.succeed_after(flow, "c", "b"))?;
            Ok(())
        })
    });
    assert_eq!(effects.await, "a b c caught-a caught-b a2 b2");
}

/// The first run stores a failure. In the second, the undo waits for a step whose failure is new.
#[tokio::test]
async fn a_failure_does_not_wait_for_an_undo() {
    let effects = effects_of(|flow, world, _| {
        Box::pin(async move {
            if world.effects().is_empty() {
                world.fail(flow, "reserve").await.unwrap_err();
                flow.sleep("nap", HOUR).await;
            }
            flow.removed("nap");
            let reserve = async {
                world.fail(flow, "reserve").await.unwrap_err();
                world.note("caught");
                world.succeed(flow, "refund").await
            };
            let charge = world.fail_after(flow, "charge", "caught");
            Ok(tokio::join!(charge, reserve).1?)
        })
    });
    assert_eq!(effects.await, "reserve caught charge refund");
}

#[tokio::test]
async fn a_wait_holds_back_for_a_held_failure() {
    let effects = effects_of(|flow, world, _| {
        Box::pin(async move {
            let ship = world.fail(flow, "ship").inspect(|_| world.note("caught"));
            let (shipped, charged, ()) =
                tokio::join!(ship, world.succeed_after(flow, "charge", "ship"), flow.sleep("nap", HOUR));
            assert!(shipped.is_err());
            Ok(charged?)
        })
    });
    assert_eq!(effects.await, "ship charge caught caught");
}

#[tokio::test]
async fn a_failing_step_loses_a_select_in_every_run() {
    let effects = effects_of(|flow, world, _| {
        Box::pin(async move {
            tokio::select! {
                _ = world.fail(flow, "a") => world.note("a-won"),
                _ = world.succeed_after(flow, "b", "a") => world.note("b-won"),
                _ = hang(flow, "c") => unreachable!(),
            }
            flow.sleep("nap", HOUR).await;
            Ok(())
        })
    });
    assert_eq!(effects.await, "a b b-won b-won");
}

#[tokio::test]
async fn the_first_failure_wins_a_select_of_failing_steps_in_every_run() {
    let effects = effects_of(|flow, world, _| {
        Box::pin(async move {
            tokio::select! {
                _ = world.fail_after(flow, "b", "a") => world.note("b-won"),
                _ = world.fail(flow, "a") => world.note("a-won"),
            }
            flow.sleep("nap", HOUR).await;
            Ok(())
        })
    });
    assert_eq!(effects.await, "a b a-won a-won");
}

#[tokio::test]
async fn futures_unordered_yields_a_failure_last_in_every_run() {
    let effects = effects_of(|flow, world, _| {
        Box::pin(async move {
            let pay = async {
                world.succeed_after(flow, "reserve", "ship").await?;
                world.succeed(flow, "charge").await
            };
            let mut branches = FuturesUnordered::from_iter([world.fail(flow, "ship").boxed(), pay.boxed()]);
            while let Some(result) = branches.next().await {
                world.note(if result.is_ok() { "paid" } else { "caught" });
            }
            world.succeed(flow, "refund").await?;
            flow.sleep("nap", HOUR).await;
            Ok(())
        })
    });
    assert_eq!(effects.await, "ship reserve charge paid caught refund paid caught");
}

/// A task cannot borrow the flow, so it is spawned inside a step's function.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_failure_waits_for_a_step_that_awaits_a_spawned_task() {
    let effects = effects_of(|flow, world, _| {
        Box::pin(async move {
            let charge = || {
                let mut effects = world.effects.subscribe();
                tokio::spawn(async move {
                    effects.wait_for(|effects| !effects.is_empty()).await.unwrap();
                    linger().await;
                })
            };
            let pay = async {
                flow.step("charge", charge).await?;
                world.succeed(flow, "receipt").await
            };
            tokio::try_join!(pay, world.fail(flow, "ship")).unwrap_err();
            Ok(world.succeed(flow, "refund").await?)
        })
    });
    assert_eq!(effects.await, "ship receipt refund");
}

#[tokio::test]
async fn a_failure_does_not_wait_for_a_branch_that_pauses_outside_a_step() {
    let effects = effects_of(|flow, world, _| {
        Box::pin(async move {
            let late = async {
                world.seen("caught").await;
                world.succeed(flow, "late").await
            };
            Ok(tokio::join!(late, world.fail(flow, "ship").inspect(|_| world.note("caught"))).0?)
        })
    });
    assert_eq!(effects.await, "ship caught late");
}

#[tokio::test]
async fn a_buffered_stream_fails_after_its_other_items() {
    let effects = effects_of(|flow, world, _| {
        Box::pin(async move {
            let item = async |name: String| {
                if name == "a" { world.fail(flow, &name).await } else { world.succeed_after(flow, &name, "a").await }
            };
            let all = async {
                let mut items = stream::iter(["a", "b", "c"].map(String::from).map(item)).buffer_unordered(2);
                while items.try_next().await?.is_some() {
                    world.succeed(flow, "record").await?;
                }
                Ok::<_, StepFailed>(())
            };
            assert_eq!(all.await.unwrap_err().step(), "a");
            Ok(world.succeed(flow, "undo").await?)
        })
    });
    assert_eq!(effects.await, "a b record c record undo");
}

/// The stream's other step is not polled while the loop's body runs.
#[tokio::test]
async fn a_failure_in_the_body_of_a_loop_over_a_buffered_stream_is_returned() {
    let clock = ManualClock::default();
    with_client(ConnectOptions::new().clock(&clock), &[], async |client| {
        let (_worker, world) = work(client, |flow, world, _| {
            Box::pin(async move {
                let items = [hang(flow, "a").boxed(), world.succeed(flow, "b").boxed()];
                let mut items = stream::iter(items).buffer_unordered(2);
                while items.try_next().await?.is_some() {
                    world.fail(flow, "record").await?;
                }
                Ok(())
            })
        })
        .await;
        let id = send(client, "").await;
        world.seen("record").await;
        advance(client, &clock, Duration::from_secs(15)).await;
        let job = finished(client, id).await;
        assert!(job.last_error.starts_with(r#"step "record" failed: declined"#), "{job:?}");
    })
    .await;
}

/// Q-173.
#[tokio::test]
async fn code_that_returns_stores_nothing_for_the_steps_that_it_drops() {
    with_client(ConnectOptions::new().clock(&ManualClock::default()), &[], async |client| {
        let world = Arc::new(World::default());
        let (shared, reader) = (Arc::clone(&world), client.clone());
        let hasty = handler(async move |job: QueueMessage| {
            job.flow(async |flow| {
                tokio::select! {
                    _ = shared.fail(flow, "a") => unreachable!(),
                    _ = hang(flow, "b") => unreachable!(),
                    () = shared.seen("leave") => Ok::<_, Failure>(()),
                }
            })
            .await?;
            shared.note(&format!("stored-{}", steps(&reader, job.id).await.len()));
            Ok::<_, Failure>(())
        });
        let _worker = client.queue().consume(JOBS, hasty, ConsumeOptions::default()).await.unwrap();
        let id = send(client, "").await;
        world.seen("a").await;
        peek(client, JOBS).await;
        world.note("leave");
        assert_eq!(finished(client, id).await.state, QueueJobState::Completed);
        assert_eq!(world.effects(), "a leave stored-0");
    })
    .await;
}

/// Q-175. The clock stands still, so the scope cannot have waited `queue_failure_join_max`.
#[tokio::test]
async fn a_scope_that_ends_neither_returns_a_held_failure_nor_waits_for_it() {
    with_client(ConnectOptions::new().clock(&ManualClock::default()), &[], async |client| {
        let (_worker, world) = work(client, |flow, world, _| {
            Box::pin(async move {
                let invalid = async {
                    world.succeed_after(flow, "b", "a").await.unwrap();
                    flow.first::<()>(&[] as &[String], None).await
                };
                let _ = tokio::join!(world.fail(flow, "a").inspect(|_| world.note("caught")), invalid);
                Ok(())
            })
        })
        .await;
        let job = run(client, "").await;
        assert!(job.last_error.contains("at least one name"), "{job:?}");
        assert_eq!(world.effects(), "a b");
    })
    .await;
}

#[tokio::test]
async fn a_slow_step_is_logged_after_30_seconds_and_no_longer_awaited_after_an_hour() {
    let Ok(url) = std::env::var(BROKER_URL) else {
        let logged = pass_in_child(&broker(&[]));
        let ends = [
            r#"step "slow" still runs, and the failure of another step waits for it. Give it a timeout"#,
            r#"step "stuck" still runs, and the failure of another step waits for it. Give it a timeout"#,
            "a step has outlasted queue_wait_join_max",
        ];
        let is_expected = |(line, end): (&str, _)| line.starts_with("fitz.queue.step_overdue") && line.ends_with(end);
        assert!(logged.lines().count() == ends.len() && logged.lines().zip(ends).all(is_expected), "{logged}");
        return;
    };
    let clock = ManualClock::default();
    let client = ConnectOptions::new().clock(&clock).request_timeout(HOUR).connect(url).await.unwrap();
    let (_worker, world) = work(&client, |flow, world, job| {
        Box::pin(async move {
            let name = std::str::from_utf8(&job.body)?;
            let [first, second, open] = ["first", "second", "open"].map(|effect| format!("{effect}-{name}"));
            let undo = async {
                let _ = tokio::join!(world.fail(flow, &first), world.fail_after(flow, &second, &first));
                world.note(&format!("caught-{name}"));
                world.fail(flow, "undo").await.unwrap_err();
            };
            tokio::select! {
                () = world.succeed_after(flow, name, &open).then(|_| pending::<()>()) => unreachable!(),
                () = undo => Ok(()),
            }
        })
    })
    .await;
    let test = async {
        for (name, seconds) in [("quick", 25), ("slow", 30), ("stuck", 3595)] {
            let id = send(&client, name).await;
            world.seen(&format!("second-{name}")).await;
            advance(&client, &clock, Duration::from_secs(seconds)).await;
            assert!(!world.effects().contains(&format!("caught-{name}")));
            if name == "stuck" {
                advance(&client, &clock, Duration::from_secs(5)).await;
            } else {
                world.note(&format!("open-{name}"));
            }
            assert_eq!(finished(&client, id).await.state, QueueJobState::Completed);
        }
    };
    tokio::time::timeout(HOUR / 20, test).await.expect("the test hangs");
}

/// `join_all` polls a branch only when it was woken.
#[tokio::test]
async fn many_failures_with_fallbacks_wake_each_branch_a_few_times() {
    const BRANCHES: u32 = 500;
    static POLLS: AtomicU32 = AtomicU32::new(0);
    effects_of(|flow, _, _| {
        Box::pin(async move {
            let branch = async |index| {
                flow.step(format!("try {index}"), declined).await.unwrap_err();
                flow.step(format!("fallback {index}"), || value(())).await.unwrap();
            };
            join_all((0..BRANCHES).map(|index| counting(&POLLS, branch(index)))).await;
            Ok(())
        })
    })
    .await;
    assert!(POLLS.load(Relaxed) < 50 * BRANCHES, "{POLLS:?}");
}

/// In the second run, a stored result cannot have its turn while the scope stores a value.
#[tokio::test]
async fn a_result_that_waits_for_its_turn_does_not_spin() {
    static POLLS: AtomicU32 = AtomicU32::new(0);
    let broker = broker(&[]);
    let proxy = Proxy::start(broker.url()).await;
    let options = ConnectOptions::new().clock(&ManualClock::default()).request_timeout(HOUR);
    let client = options.connect(&proxy.url).await.unwrap();
    let (_worker, world) = work(&client, |flow, world, _| {
        Box::pin(async move {
            if world.effects().is_empty() {
                world.succeed(flow, "stored").await?;
                flow.sleep("nap", Duration::from_millis(1)).await;
            }
            flow.removed("nap");
            let new = || world.well_after("held").then(|()| value(()));
            let stored = async {
                world.seen("storing").await;
                counting(&POLLS, world.succeed(flow, "stored")).await
            };
            tokio::try_join!(stored, flow.step_with("new", new, StepOptions::default().added(true)))?;
            Ok(())
        })
    })
    .await;
    let id = send(&client, "").await;
    eventually(async || (steps(&client, id).await.len() == 2).then_some(())).await;
    proxy.hold(Some(SET_STEP));
    world.note("held");
    eventually(async || (proxy.seen(SET_STEP) == 2).then_some(())).await;
    world.note("storing");
    for _ in 0..3 {
        peek(&client, JOBS).await;
    }
    assert!((1..10).contains(&POLLS.load(Relaxed)), "{POLLS:?}");
    proxy.hold(None);
    assert_eq!(finished(&client, id).await.state, QueueJobState::Completed);
}
