//! What conformance/flows cannot show of the scope: typed values, dropped code, Rust's combinators and the test kit.

use std::future::{pending, ready};
use std::sync::atomic::{AtomicU32, Ordering::Relaxed};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use anyhow::Context;
use fitzwire::testing::{ManualClock, RunFlowOptions, run_flow};
use fitzwire::typed::{self, Codec};
use fitzwire::{
    Code, Commit, ConnectOptions, ConsumeOptions, Error, FinalError, PauseOptions, QueueGetOptions, QueueJobState,
    QueueMessage, QueueSignalOptions, ReceiveOptions, SendManyOptions, SendOptions, StepFailed, StepOptions, handler,
};
use futures_util::future::{select, try_join};
use futures_util::{FutureExt, StreamExt, TryStreamExt, stream};
use tokio::sync::{Notify, mpsc};

use crate::support::flows::{Failure, consume, declined, patient, run, send, steps, ticking, value};
use crate::support::jobs::{HOUR, JOBS, broker, eventually, with_client};
use crate::support::proxy::{AWAIT_STEP, Fault, Proxy, SET_STEP};

#[path = "../../examples/guides/flow_patterns.rs"]
mod patterns;

const CHILDREN: &str = "queue://a/b/children";

/// Q-179.
#[tokio::test]
async fn the_examples_pass_their_tests() {
    with_client(ConnectOptions::new(), &[], async |client| patterns::run(client).await.unwrap()).await;
}

struct Hex;

impl Codec<u32> for Hex {
    fn encode(&self, value: &u32) -> Result<Vec<u8>, Failure> {
        Ok(format!("{value:x}").into())
    }

    fn decode(&self, body: &[u8]) -> Result<u32, Failure> {
        Ok(u32::from_str_radix(std::str::from_utf8(body)?, 16)?)
    }
}

/// Q-177, Q-179.
#[tokio::test]
async fn values_have_their_types_and_codecs() {
    with_client(ConnectOptions::new(), &[], async |client| {
        let children = typed::Queue::with_codecs(client, CHILDREN, Hex, Hex);
        let double = async |number: u32, job: QueueMessage| {
            job.flow(async |flow| Ok(number * flow.wait::<u32>("factor", Some(HOUR)).await.unwrap().value)).await
        };
        let _children = children.consume(double, ConsumeOptions::default()).await.unwrap();
        let parent = handler(async move |job: QueueMessage| {
            let seen = job.flow(async |flow| {
                let pair = flow.step("pair", || value((1, typed::Bytes(vec![255])))).await?;
                let raw = flow.step("raw", || value(b"as it is".to_vec())).await?;
                let hex = flow.step_with_codec("hex", Hex, || value(255), StepOptions::default()).await?;
                let numbers = [hex];
                flow.send("child", |parent| children.send_many(&numbers, SendManyOptions::default().parent(parent)))
                    .await;
                let child = flow.wait::<Option<u32>>("child", None).await.unwrap().value;
                let result = flow.results_with_codec("child", Hex).await[0].result;
                let typed = flow.wait::<Vec<u32>>("in", None).await.unwrap().value;
                let text = flow.wait::<serde_json::Value>("in", None).await.unwrap().value;
                let coded = flow.wait_with_codec("in", Hex, None).await.unwrap().value;
                let first = flow.first_with_codec(&["in", "out"], Hex, None).await.unwrap().value;
                anyhow::Ok(format!("{pair:?} {} {child:?} {result:?} {typed:?} {text} {coded} {first}", raw.len()))
            });
            anyhow::Ok(job.set_result(seen.await?)?)
        });
        let _parents = consume(client, parent).await;
        let id = send(client, "").await;
        run_flow(client, JOBS, id, patient().signals("factor", [2]).until("in")).await.unwrap();
        assert_eq!(steps(client, id).await, [r#"pair=[1,"/w=="]"#, "raw=as it is", "hex=ff", "child=", "in="]);

        let orders = typed::Queue::<()>::new(client, JOBS);
        orders.signal(id, "in", &[1, 2], QueueSignalOptions::default()).await.unwrap();
        client.queue().signal(JOBS, id, "in", "no JSON", QueueSignalOptions::default()).await.unwrap();
        let job = run_flow(client, JOBS, id, patient().signals("in", [10, 11])).await.unwrap();
        assert_eq!(
            String::from_utf8(job.result).unwrap(),
            r#"(1, Bytes([255])) 8 None Some(510) [1, 2] "no JSON" 16 17"#
        );
    })
    .await;
}

/// Q-176, Q-177.
#[tokio::test]
async fn an_invalid_call_makes_a_dead_letter_whatever_the_handler_does() {
    with_client(ConnectOptions::new(), &[], async |client| {
        let careless = async |job: QueueMessage| {
            let ended = job.flow(async |flow| {
                match job.body.as_slice() {
                    b"queue_value_bytes_max" => _ = flow.step("a", || value(vec![0_u8; (16 << 20) + 1])).await,
                    b"cannot be stored" => _ = flow.step("a", || value(f64::NAN)).await,
                    b"the time to wait" => flow.sleep("a", Duration::MAX).await,
                    _ => _ = flow.first::<()>(&[""; 0], None).await,
                }
                Ok::<_, Error>(())
            });
            assert_eq!(ended.await.unwrap_err().code(), Code::ConfigInvalid);
            assert!(job.complete().await.is_err());
            Ok(())
        };
        let _worker = consume(client, careless).await;
        for cause in ["queue_value_bytes_max", "cannot be stored", "the time to wait", "at least one name"] {
            let job = run(client, cause).await;
            assert!(job.state == QueueJobState::Dead && job.attempts == 1 && job.last_error.contains(cause), "{job:?}");
        }
    })
    .await;
}

/// Q-175, Q-177.
#[tokio::test]
async fn a_value_that_does_not_decode_ends_the_scope_after_running_steps_have_stored_theirs() {
    static DECODED: Notify = Notify::const_new();
    struct Never;
    impl Codec<()> for Never {
        fn encode(&self, (): &()) -> Result<Vec<u8>, Failure> {
            Ok(Vec::new())
        }

        fn decode(&self, _: &[u8]) -> Result<(), Failure> {
            DECODED.notify_one();
            Err("unreadable".into())
        }
    }
    with_client(ConnectOptions::new(), &[], async |client| {
        let both = async |job: QueueMessage| {
            job.flow(async |flow| {
                let slow = async || {
                    DECODED.notified().await;
                    value(7).await
                };
                let bad = flow.step_with_codec("bad", Never, || value(()), StepOptions::default());
                tokio::try_join!(bad, flow.step("slow", slow))?;
                Ok(())
            })
            .await
        };
        let _worker = consume(client, both).await;
        let job = run(client, "").await;
        assert!(job.attempts == 2 && job.last_error.ends_with(r#"payload.invalid: step "bad": unreadable"#), "{job:?}");
        assert_eq!(steps(client, job.id).await, ["bad=", "slow=7"]);
    })
    .await;
}

/// Q-171, Q-172.
#[tokio::test]
async fn a_wrapped_final_error_is_tried_once_and_is_a_source_only_outside_the_scope() {
    static TRIES: AtomicU32 = AtomicU32::new(0);
    with_client(ConnectOptions::new(), &[], async |client| {
        let parse = handler(async |job: QueueMessage| {
            let failed = job.flow(async |flow| {
                let parse = || {
                    TRIES.fetch_add(1, Relaxed);
                    ready("x".parse::<u32>().map_err(FinalError::new).context("the size"))
                };
                let failed = flow.step("parse", parse).await.unwrap_err();
                assert!(std::error::Error::source(&failed).is_none());
                assert!(failed.error_type().ends_with("ParseIntError"));
                assert_eq!(failed.reason(), "the size: invalid digit found in string");
                Err::<(), _>(anyhow::Error::from(failed))
            });
            let error = failed.await.unwrap_err();
            assert!(error.is::<StepFailed>() && error.root_cause().is::<std::num::ParseIntError>());
            Err(error.context("the order"))
        });
        let _worker = consume(client, parse).await;
        let job = run(client, "").await;
        assert!(job.last_error.starts_with(r#"the order: step "parse" failed: "#), "{job:?}");
        assert_eq!((job.state, job.attempts, TRIES.load(Relaxed)), (QueueJobState::Dead, 1, 1));
    })
    .await;
}

/// Q-172. Both the step's reason and the dead letter's are cut.
#[tokio::test]
async fn a_long_stored_failure_keeps_its_advice() {
    with_client(ConnectOptions::new(), &[], async |client| {
        let verbose = async |job: QueueMessage| {
            job.flow(async |flow| {
                let failed = flow.step("a", || ready(Err::<(), _>(FinalError::new("€".repeat(1000))))).await;
                flow.sleep("nap", HOUR).await;
                Ok(failed?)
            })
            .await
        };
        let _worker = consume(client, verbose).await;
        let job = run(client, "").await;
        assert!(job.attempts == 1 && job.last_error.ends_with("signal --replace"), "{job:?}");
    })
    .await;
}

/// Q-175.
#[tokio::test]
async fn a_function_that_pauses_its_job_stores_nothing_and_is_not_tried_again() {
    with_client(ConnectOptions::new(), &[], async |client| {
        let (report, mut reports) = mpsc::unbounded_channel();
        let limited = handler(async move |job: QueueMessage| {
            let tries = AtomicU32::new(0);
            let call = async || {
                tries.fetch_add(1, Relaxed);
                job.pause(HOUR, PauseOptions::default()).await?;
                if job.body == b"fails" { Err(anyhow::anyhow!("429")) } else { Ok(()) }
            };
            let ended = job.flow(async |flow| Ok::<_, Error>(flow.step("call", call).await.is_ok())).await;
            report.send((ended.map_err(|error| error.code()), tries.into_inner()))
        });
        let _worker = consume(client, limited).await;
        for body in ["fails", "succeeds"] {
            let id = client.queue().send(JOBS, body, SendOptions::default().group(body)).await.unwrap();
            assert_eq!(reports.recv().await, Some((Err(Code::HandleStale), 1)));
            assert_eq!(steps(client, id).await, [""; 0]);
        }
    })
    .await;
}

/// Q-175. The code has no further call, so nothing is left to stop.
#[tokio::test]
async fn code_that_commits_its_job_returns_its_result() {
    with_client(ConnectOptions::new(), &[], async |client| {
        let (report, mut reports) = mpsc::unbounded_channel();
        let commit = handler(async move |job: QueueMessage| {
            let parts = job.flow(async |flow| {
                flow.step("a", || ready(Err::<(), _>(FinalError::new("no")))).await.unwrap_err();
                job.commit(&Commit::new()).await
            });
            report.send(parts.await.is_ok())
        });
        let _worker = consume(client, commit).await;
        assert_eq!((run(client, "").await.state, reports.recv().await), (QueueJobState::Completed, Some(true)));
    })
    .await;
}

/// Q-155, Q-175.
#[tokio::test]
async fn an_outage_starts_no_compensation_and_uses_no_attempt() {
    static EFFECTS: Mutex<Vec<&str>> = Mutex::new(Vec::new());
    let broker = broker(&[]);
    let proxy = Proxy::start(broker.url()).await;
    let worker = ConnectOptions::new().request_timeout(HOUR).connect(&proxy.url).await.unwrap();
    let client = ConnectOptions::new().request_timeout(HOUR).connect(broker.url()).await.unwrap();
    let saga = async |job: QueueMessage| {
        let effect = |name| {
            EFFECTS.lock().unwrap().push(name);
            value(())
        };
        let ended = job.flow(async |flow| {
            if flow.step("ship", || effect("ship")).await.is_err() {
                flow.step("refund", || effect("refund")).await?;
            }
            anyhow::Ok(())
        });
        let _ = effect(if ended.await.is_ok() { "done" } else { "ended" }).await;
        Ok(())
    };
    let _worker = consume(&worker, saga).await;
    proxy.fail(SET_STEP, Fault::Full); // the broker has stored the value
    let id = client.queue().send(JOBS, "", SendOptions::default().max_attempts(1).keep_finished(HOUR)).await.unwrap();
    let job = run_flow(&client, JOBS, id, patient()).await.unwrap();
    assert_eq!((job.state, job.attempts), (QueueJobState::Completed, 0));
    assert_eq!(*EFFECTS.lock().unwrap(), ["ship", "ended", "done"]);
}

/// Q-176.
#[tokio::test]
async fn a_call_after_a_wait_that_was_dropped_in_flight_is_rejected() {
    static IN_FLIGHT: Notify = Notify::const_new();
    let broker = broker(&[]);
    let proxy = Proxy::start(broker.url()).await;
    let worker = ConnectOptions::new().request_timeout(HOUR).connect(&proxy.url).await.unwrap();
    let client = ConnectOptions::new().request_timeout(HOUR).connect(broker.url()).await.unwrap();
    let hasty = async |job: QueueMessage| {
        job.flow(async |flow| {
            tokio::select! {
                _ = flow.wait::<()>("go", Some(HOUR)) => {}
                () = IN_FLIGHT.notified() => {}
            }
            Ok(flow.step("late", || value(())).await?)
        })
        .await
    };
    let _worker = consume(&worker, hasty).await;
    proxy.fail(AWAIT_STEP, Fault::Lose);
    let id = send(&client, "").await;
    eventually(async || (proxy.seen(AWAIT_STEP) > 0).then_some(())).await;
    IN_FLIGHT.notify_one();
    let job = run_flow(&client, JOBS, id, patient()).await.unwrap();
    assert!(job.attempts == 1 && job.last_error.starts_with(r#"step "late" begins during a wait"#), "{job:?}");
}

/// Q-176.
#[tokio::test]
async fn a_wait_beside_a_step_that_is_no_longer_polled_is_rejected() {
    with_client(ConnectOptions::new(), &[], async |client| {
        let racing = async |job: QueueMessage| {
            job.flow(async |flow| {
                let loser = Box::pin(flow.step("loser", pending::<Result<(), Failure>>));
                let _kept = select(loser, Box::pin(flow.step("winner", || value(())))).await;
                flow.sleep("nap", HOUR).await;
                Ok(())
            })
            .await
        };
        let _worker = consume(client, racing).await;
        let job = run(client, "").await;
        assert_eq!((job.state, job.attempts), (QueueJobState::Dead, 1));
        assert!(job.last_error.starts_with(r#"step "nap" waits for a step that the code no longer polls"#), "{job:?}");
    })
    .await;
}

/// Q-172. The charge's second try fails too, and the refund sees that failure stored.
#[tokio::test]
async fn an_undo_waits_for_the_tries_of_a_running_step_and_stores_its_failure() {
    with_client(ConnectOptions::new(), &[], async |client| {
        let reader = client.clone();
        let saga = handler(async move |job: QueueMessage| {
            let (failed, returned) = (Notify::new(), AtomicU32::new(0));
            let seen = job.flow(async |flow| {
                let slow = async || {
                    failed.notified().await;
                    failed.notify_one();
                    Err::<(), _>("503")
                };
                let charge = async {
                    flow.step_with("charge", slow, StepOptions::default().attempts(2)).await.unwrap_err();
                    returned.fetch_add(1, Relaxed);
                };
                let look = async || anyhow::Ok((returned.load(Relaxed), steps(&reader, job.id).await));
                let reserve = async {
                    flow.step("reserve", || declined().inspect(|_| failed.notify_one())).await.unwrap_err();
                    flow.step("refund", look).await
                };
                anyhow::Ok(tokio::join!(charge, reserve).1?)
            });
            anyhow::Ok(job.set_result(format!("{:?}", seen.await?))?)
        });
        let _worker = consume(client, saga).await;
        assert_eq!(String::from_utf8(run(client, "").await.result).unwrap(), r#"(1, ["reserve=", "charge="])"#);
    })
    .await;
}

/// Q-172. The first run stores the failure, and only the second has the charge.
#[tokio::test]
async fn an_undo_after_a_stored_failure_waits_for_a_running_step() {
    static RUNS: AtomicU32 = AtomicU32::new(0);
    static CAUGHT: Notify = Notify::const_new();
    with_client(ConnectOptions::new(), &[], async |client| {
        let saga = async |job: QueueMessage| {
            job.flow(async |flow| {
                if RUNS.fetch_add(1, Relaxed) == 0 {
                    flow.step("reserve", declined).await.unwrap_err();
                    flow.step("log", || value(())).await?;
                    return Err("crashed".into());
                }
                flow.removed("log");
                let tries = AtomicU32::new(0);
                let slow = async || {
                    if tries.fetch_add(1, Relaxed) > 0 {
                        return Ok(());
                    }
                    CAUGHT.notified().await;
                    Err("503")
                };
                let reserve = async {
                    flow.step("reserve", declined).await.unwrap_err();
                    CAUGHT.notify_one();
                    flow.step("refund", || value(tries.load(Relaxed))).await
                };
                let ((), tries_before_refund) = tokio::try_join!(flow.step("charge", slow), reserve)?;
                Ok(job.set_result(tries_before_refund.to_string())?)
            })
            .await
        };
        let _worker = consume(client, saga).await;
        assert_eq!(run(client, "").await.result, b"2");
    })
    .await;
}

/// Q-172, Q-173, Q-176.
#[tokio::test]
async fn an_undo_runs_after_a_dropped_step_and_is_rejected_beside_one_that_is_no_longer_polled() {
    with_client(ConnectOptions::new(), &[], async |client| {
        let saga = async |job: QueueMessage| {
            job.flow(async |flow| {
                let mut charge = Box::pin(flow.step("charge", pending::<Result<(), Failure>>));
                assert!(charge.as_mut().now_or_never().is_none());
                flow.step("reserve", declined).await.unwrap_err();
                if job.body == b"dropped" {
                    drop(charge);
                }
                let (refund, mail) = (flow.step("refund", || value(())), flow.step("mail", || value(())));
                tokio::try_join!(refund, mail)?;
                flow.sleep("nap", HOUR).await;
                Ok(())
            })
            .await
        };
        let _worker = consume(client, saga).await;
        assert_eq!(run(client, "dropped").await.state, QueueJobState::Completed);
        let job = run(client, "kept").await;
        assert_eq!((job.state, job.attempts), (QueueJobState::Dead, 1));
        assert!(job.last_error.contains("waits for a step that the code no longer polls"), "{job:?}");
        assert_eq!(steps(client, job.id).await, [""; 0]);
    })
    .await;
}

/// Q-177.
#[tokio::test]
async fn a_value_that_is_not_utf8_ends_the_scope() {
    with_client(ConnectOptions::new(), &[], async |client| {
        let reading = async |job: QueueMessage| {
            job.flow(async |flow| {
                match job.body.as_slice() {
                    b"skipped" => _ = flow.wait::<serde::de::IgnoredAny>("in", None).await,
                    _ => _ = flow.wait::<String>("in", None).await,
                }
                Ok(())
            })
            .await
        };
        let _worker = consume(client, reading).await;
        for (body, signal) in [("text", &b"\xff"[..]), ("string", b"\"\xff\""), ("skipped", b"\"\xff\"")] {
            let id = send(client, body).await;
            client.queue().signal(JOBS, id, "in", signal, QueueSignalOptions::default()).await.unwrap();
            let job = run_flow(client, JOBS, id, patient()).await.unwrap();
            assert!(job.last_error.contains(r#"payload.invalid: step "in""#), "{job:?}");
        }
    })
    .await;
}

/// Q-178.
#[tokio::test]
async fn a_suspension_drops_the_code_also_in_another_task() {
    with_client(ConnectOptions::new(), &[], async |client| {
        let (report, mut reports) = mpsc::unbounded_channel();
        let held = Arc::new(());
        let watched = Arc::downgrade(&held);
        let detached = handler(async move |job: QueueMessage| {
            let (report, held) = (report.clone(), Arc::clone(&held));
            let task = tokio::spawn(async move {
                let ended = job.flow(async move |flow| Ok::<_, Error>((flow.wait::<()>("go", None).await, held))).await;
                report.send(ended.err().map(|error| error.code())).unwrap();
            });
            task.await
        });
        let _worker = consume(client, detached).await;
        send(client, "").await;
        assert_eq!(reports.recv().await, Some(Some(Code::JobSuspended)));
        assert_eq!(watched.strong_count(), 1);
    })
    .await;
}

/// Q-173, Q-174. `select!` polls in a random order, and a buffered stream's steps are not polled while its loop's body
/// runs.
#[tokio::test]
async fn combinators_see_the_same_order_in_every_run() {
    static RUNS: Mutex<Vec<Vec<u32>>> = Mutex::new(Vec::new());
    with_client(ConnectOptions::new(), &["--limit=queue_stay_steps_min=100000"], async |client| {
        let racing = async |job: QueueMessage| {
            job.flow(async |flow| {
                let mut seen = Vec::new();
                for _ in 0..10 {
                    seen.push(tokio::select! {
                        a = flow.step("a", || value(1)) => a?,
                        b = flow.step("b", || value(2)) => b?,
                        never = flow.step("never", pending::<Result<u32, Failure>>) => never?,
                    });
                }
                let items = stream::iter(0..10).map(|item| flow.step(format!("item {item}"), move || value(item)));
                let mut items = items.buffer_unordered(4);
                while let Some(item) = items.try_next().await? {
                    seen.push(flow.step("record", || value(item)).await?);
                }
                RUNS.lock().unwrap().push(seen);
                for _ in 0..3 {
                    flow.sleep("nap", HOUR).await;
                }
                Ok(())
            })
            .await
        };
        let _worker = consume(client, racing).await;
        assert_eq!(run(client, "").await.state, QueueJobState::Completed);
        let runs = RUNS.lock().unwrap();
        assert_eq!(*runs, [(); 4].map(|()| runs[0].clone()));
    })
    .await;
}

/// Q-231.
#[tokio::test]
async fn a_timer_that_fires_in_a_slow_replay_does_not_change_the_branch() {
    static RUNS: AtomicU32 = AtomicU32::new(0);
    static EFFECTS: Mutex<Vec<&str>> = Mutex::new(Vec::new());
    let clock = ManualClock::default();
    with_client(ConnectOptions::new().clock(&clock), &[], async |client| {
        let order = handler(async move |job: QueueMessage| {
            let is_slow = RUNS.fetch_add(1, Relaxed) == 1;
            job.flow(async |flow| {
                let timer = Notify::new();
                let step = async |name| {
                    flow.step(name, || value(())).await?;
                    if is_slow {
                        timer.notify_one();
                    }
                    Ok::<_, StepFailed>(())
                };
                let branch = tokio::select! {
                    biased;
                    () = timer.notified() => "refund",
                    result = try_join(step("charge"), step("reserve")) => result.map(|_| "ship")?,
                };
                flow.step(branch, || value(()).inspect(|_| EFFECTS.lock().unwrap().push(branch))).await?;
                flow.sleep("nap", HOUR).await;
                Ok::<_, Failure>(())
            })
            .await
        });
        let _worker = client.queue().consume(JOBS, order, ConsumeOptions::default()).await.unwrap();
        let id = send(client, "").await;
        let diverged = ticking(client, &clock, run_flow(client, JOBS, id, patient())).await.unwrap_err();
        assert!(diverged.text().contains(r#""refund""#), "{diverged}");
        assert_eq!(run_flow(client, JOBS, id, patient()).await.unwrap().state, QueueJobState::Completed);
        assert_eq!((EFFECTS.lock().unwrap().clone(), RUNS.load(Relaxed)), (vec!["ship"], 3));
    })
    .await;
}

/// Q-173.
#[tokio::test]
async fn a_dropped_send_is_dropped_in_every_run() {
    static SENDS: AtomicU32 = AtomicU32::new(0);
    static BEGUN: Notify = Notify::const_new();
    with_client(ConnectOptions::new(), &[], async |client| {
        let racing = async |job: QueueMessage| {
            job.flow(async |flow| {
                let hang = |_| {
                    SENDS.fetch_add(1, Relaxed);
                    BEGUN.notify_one();
                    pending::<Result<(), Error>>()
                };
                let quick = async || {
                    BEGUN.notified().await;
                    value(()).await
                };
                tokio::select! {
                    () = flow.send("slow", hang) => unreachable!(),
                    result = flow.step("quick", quick) => result?,
                }
                flow.sleep("nap", HOUR).await;
                flow.wait::<()>("slow", None).await;
                Ok(())
            })
            .await
        };
        let _worker = consume(client, racing).await;
        let job = run(client, "").await;
        assert!(job.last_error.starts_with(r#"step "slow" has the name of another kind"#), "{job:?}");
        assert_eq!(SENDS.load(Relaxed), 1);
    })
    .await;
}

#[tokio::test]
async fn a_received_message_has_no_flow() {
    with_client(ConnectOptions::new(), &[], async |client| {
        send(client, "").await;
        let job = client.queue().receive(JOBS, ReceiveOptions::default()).await.unwrap().remove(0);
        assert_eq!(job.flow(async |_| Ok::<_, Error>(())).await.unwrap_err().code(), Code::ConfigInvalid);
    })
    .await;
}

/// Q-179.
#[tokio::test]
async fn the_kit_says_what_a_stuck_flow_waits_for() {
    with_client(ConnectOptions::new(), &[], async |client| {
        let stuck = async |job: QueueMessage| job.flow(async |flow| Ok(_ = flow.wait::<()>("go", None).await)).await;
        let _worker = consume(client, stuck).await;
        let id = send(client, "").await;
        run_flow(client, JOBS, id, patient().until("go")).await.unwrap();
        let options = RunFlowOptions::default().signals("other", [1]).timeout(Duration::from_millis(50));
        let error = run_flow(client, JOBS, id, options).await.unwrap_err();
        assert_eq!(error.code(), Code::RequestTimeout);
        assert!(error.text().contains(r#"is blocked, with the awaited step "go""#), "{error}");
        assert_eq!(client.queue().get(JOBS, id, QueueGetOptions::default()).await.unwrap().awaited_step, "go");
        assert_eq!(steps(client, id).await, ["go="]);
    })
    .await;
}

/// Q-179.
#[tokio::test]
async fn the_kit_reports_a_misspelled_signal() {
    with_client(ConnectOptions::new(), &[], async |client| {
        let review = async |job: QueueMessage| {
            let timeout = (!job.body.is_empty()).then_some(HOUR);
            job.flow(async |flow| Ok(_ = flow.first::<u32>(&["approved", "rejected"], timeout).await)).await
        };
        let _worker = consume(client, review).await;
        let report = r#"the signals ["aproved"] were not used: the flow waited for ["approved", "rejected"]"#;
        let misspelled = patient().signals("aproved", [1]);
        let error = run_flow(client, JOBS, send(client, "times out").await, misspelled.clone()).await.unwrap_err();
        assert!(error.code() == Code::ConfigInvalid && error.text().contains(report), "{error}");

        let id = send(client, "").await;
        run_flow(client, JOBS, id, misspelled.clone().until("first:approved")).await.unwrap();
        let error = run_flow(client, JOBS, id, misspelled.timeout(Duration::from_millis(500))).await.unwrap_err();
        assert!(error.code() == Code::RequestTimeout && error.text().contains(report), "{error}");

        let other_branch = patient().signals("rejected", [1]).signals("address", [1]);
        assert_eq!(run_flow(client, JOBS, id, other_branch).await.unwrap().state, QueueJobState::Completed);
    })
    .await;
}
