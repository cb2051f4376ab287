//! The causes and the trace of a job's failure (Q-203).

use std::error::Error;
use std::fmt;
use std::future::ready;
use std::sync::Arc;

use anyhow::Context;
use fitzwire::{
    Client, ConnectOptions, ConsumeOptions, FinalError, QueueFailuresOptions, QueueJobFailure, QueueJobState,
    QueueMessage, SendOptions, StepOptions, StreamConsumeOptions, WriteOptions, handler, typed,
};
use tokio::sync::Barrier;

use crate::support::child;
use crate::support::jobs::{JOBS, broker, eventually, finished, with_client};

type Failure = Box<dyn Error + Send + Sync>;

#[derive(Debug, thiserror::Error)]
#[error("{message}")]
struct Fault {
    message: String,
    source: Option<Box<Fault>>,
}

/// Returns a chain of errors, the outermost first.
fn fault(messages: &[&str]) -> Fault {
    let source = (messages.len() > 1).then(|| Box::new(fault(&messages[1..])));
    Fault { message: messages[0].to_owned(), source }
}

async fn send(client: &Client, body: &str) -> u64 {
    client.queue().send(JOBS, body, SendOptions::default().max_attempts(1)).await.unwrap()
}

async fn first_failure(client: &Client, id: u64) -> QueueJobFailure {
    let failures = || client.queue().failures(JOBS, id, QueueFailuresOptions::default());
    eventually(async || failures().await.unwrap().into_iter().next()).await
}

async fn failure_of(client: &Client, body: &str) -> QueueJobFailure {
    first_failure(client, send(client, body).await).await
}

/// Returns what a broker stores when a handler fails with an error.
async fn stored(error: fn() -> Failure, options: ConsumeOptions, args: &[&str]) -> QueueJobFailure {
    let broker = broker(args);
    let client = fitzwire::connect(broker.url()).await.unwrap();
    let worker = fitzwire::connect(broker.url()).await.unwrap();
    let _consumer = worker.queue().consume(JOBS, move |_| ready(Err(error())), options).await.unwrap();
    failure_of(&client, "").await
}

#[tokio::test]
async fn an_error_has_its_sources_and_its_debug_text() {
    let error = || fault(&["export", "no\r\nroute\nto host", "refused"]).into();
    let failure = stored(error, ConsumeOptions::default(), &[]).await;
    assert_eq!(failure.reason, "export: no\r\nroute\nto host: refused");
    assert_eq!(failure.causes, "no route to host\nrefused");
    assert_eq!(failure.trace, format!("{:?}", error()));
}

#[tokio::test]
async fn long_texts_are_cut_between_characters() {
    let error = || fault(&["export", &"€".repeat(5000), "last"]).into();
    let QueueJobFailure { causes, trace, .. } = stored(error, ConsumeOptions::default(), &[]).await;
    assert_eq!(causes, "€".repeat(85) + "\nlast");
    let ((head, tail), whole) = (trace.split_once("\n...\n").unwrap(), format!("{:?}", error()));
    assert!(whole.starts_with(head) && whole.ends_with(tail) && (8180..=8192).contains(&trace.len()), "{trace}");
}

#[tokio::test]
async fn too_many_causes_leave_the_first_ones_and_the_root_cause() {
    let error = || {
        let long = ["a", "b", "c", "d", "e", "f"].map(|letter| letter.repeat(300));
        fault(&[&["export"], &long.each_ref().map(String::as_str)[..]].concat()).into()
    };
    let failure = stored(error, ConsumeOptions::default(), &[]).await;
    assert_eq!(failure.causes, ["a", "b", "c", "f"].map(|letter| letter.repeat(255)).join("\n"));
}

/// Q-204.
#[tokio::test]
async fn a_caught_step_failure_has_its_causes_where_a_settlement_would() {
    let error = || fault(&["export", "refused", &"x".repeat(9000)]);
    let small_frames = &["--limit=frame_recv_max=5000"][..];
    for (traces, args) in [(true, &[][..]), (false, &[]), (true, small_frames)] {
        let broker = broker(args);
        let client = fitzwire::connect(broker.url()).await.unwrap();
        let worker = fitzwire::connect(broker.url()).await.unwrap();
        let catches = move |job: QueueMessage| async move {
            let flow = job.flow(async |flow| {
                let once = StepOptions::default().attempts(1);
                flow.step_with("a", || ready(Err::<(), _>(error())), once).await.unwrap_err();
                flow.wait::<()>("never", None).await;
                Ok(())
            });
            flow.await
        };
        let _consumer = worker.queue().consume(JOBS, catches, ConsumeOptions::default().traces(traces)).await.unwrap();
        let QueueJobFailure { reason, causes, trace, .. } = failure_of(&client, "").await;
        assert!(reason.starts_with(r#"step "a" failed"#), "{reason}");
        if traces && args.is_empty() {
            assert_eq!(causes, format!("refused\n{}", "x".repeat(255)));
            assert!(trace.starts_with(r#"Fault { message: "export""#), "{trace}");
        } else {
            assert_eq!([causes, trace], ["", ""]);
        }
    }
}

#[tokio::test]
async fn a_cycle_and_a_panic_in_debug_still_settle() {
    struct Cycle;
    impl fmt::Debug for Cycle {
        fn fmt(&self, _: &mut fmt::Formatter<'_>) -> fmt::Result {
            panic!("no text")
        }
    }
    impl fmt::Display for Cycle {
        fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            f.write_str("again")
        }
    }
    impl Error for Cycle {
        fn source(&self) -> Option<&(dyn Error + 'static)> {
            Some(&Cycle)
        }
    }
    let failure = stored(|| Cycle.into(), ConsumeOptions::default(), &[]).await;
    assert_eq!([failure.reason, failure.causes, failure.trace], ["again", "", ""]);
}

#[tokio::test]
async fn the_option_and_small_frames_leave_only_the_reason() {
    let error = || fault(&["export", &"x".repeat(9000)]).into();
    for (traces, args) in [(false, &[][..]), (true, &["--limit=frame_recv_max=5000"])] {
        let failure = stored(error, ConsumeOptions::default().traces(traces), args).await;
        assert!(failure.reason.starts_with("export: xxx"));
        assert_eq!([failure.causes, failure.trace], ["", ""]);
    }
}

#[tokio::test]
async fn a_panic_has_its_message_and_location() {
    with_client(ConnectOptions::new(), &[], async |client| {
        let line = line!() + 2;
        let panics = async |job: QueueMessage| match &job.body[..] {
            b"direct" => panic!("out of stock"),
            _ => std::panic::resume_unwind(Box::new("resumed")),
        };
        let _consumer = client.queue().consume(JOBS, panics, ConsumeOptions::default()).await.unwrap();
        let QueueJobFailure { reason, trace, .. } = failure_of(client, "direct").await;
        assert_eq!(reason, "handler panicked: out of stock");
        assert_eq!(trace, format!("panicked at {}:{line}:26:\nout of stock", file!()));

        std::panic::catch_unwind(|| panic!("unrelated")).unwrap_err();
        assert_eq!(failure_of(client, "").await.trace, "panicked:\nresumed");
    })
    .await;
}

#[tokio::test]
async fn anyhow_keeps_its_backtrace_and_the_code_of_a_steps_error() {
    if std::env::var_os("RUST_LIB_BACKTRACE").is_none_or(|value| value != "1") {
        child::pass(child::command().env("RUST_LIB_BACKTRACE", "1"));
        return;
    }
    with_client(ConnectOptions::new(), &[], async |client| {
        let invalid = client.queue().send("", "", SendOptions::default()).await.unwrap_err();
        let expected = format!("step \"pay\" failed: {}: ", invalid.code());
        let export = handler(async move |job: QueueMessage| {
            if job.body.is_empty() {
                return Err(fault(&["refused"])).context("export");
            }
            let pay = || ready(Err::<(), _>(anyhow::Error::from(invalid.clone())));
            job.flow(async |flow| Ok(flow.step("pay", pay).await?)).await
        });
        let _consumer = client.queue().consume(JOBS, export, ConsumeOptions::default()).await.unwrap();
        let QueueJobFailure { reason, causes, trace, .. } = failure_of(client, "").await;
        assert_eq!([reason, causes], ["export: refused", "refused"]);
        assert!(trace.starts_with("export\n\nCaused by:") && trace.contains("Stack backtrace:"), "{trace}");
        assert!(failure_of(client, "flow").await.reason.starts_with(&expected));
    })
    .await;
}

#[tokio::test]
async fn a_failed_step_shows_the_error_of_its_function() {
    with_client(ConnectOptions::new(), &[], async |client| {
        let order = async |job: QueueMessage| {
            job.flow(async |flow| {
                let pay = || ready(Err::<(), _>(FinalError::new(fault(&["declined", "expired"]))));
                let paid = flow.step("pay", pay).await;
                if job.body == b"compensate" {
                    flow.step("undo", || ready(Ok::<_, Failure>(()))).await?;
                }
                Ok(paid?)
            })
            .await
        };
        let _consumer = client.queue().consume(JOBS, order, ConsumeOptions::default()).await.unwrap();
        // A step's failure that the flow has acted on is stored before that of the attempt (Q-204).
        for (body, expected) in [("", &["declined\nexpired"][..]), ("compensate", &["expired", ""])] {
            let id = finished(client, send(client, body).await).await.id;
            let failures = client.queue().failures(JOBS, id, QueueFailuresOptions::default()).await.unwrap();
            assert_eq!(failures.iter().map(|failure| &failure.causes).collect::<Vec<_>>(), expected);
            for QueueJobFailure { trace, .. } in failures {
                assert!(trace.contains(&format!("{:?}", fault(&["declined", "expired"]))), "{trace}");
            }
        }
    })
    .await;
}

#[tokio::test]
async fn an_undecodable_body_shows_the_error_of_its_codec() {
    struct Broken;
    impl typed::Codec<u32> for Broken {
        fn encode(&self, _: &u32) -> Result<Vec<u8>, Failure> {
            Ok(Vec::new())
        }
        fn decode(&self, _: &[u8]) -> Result<u32, Failure> {
            Err(fault(&["header", "too short"]).into())
        }
    }
    with_client(ConnectOptions::new(), &[], async |client| {
        for (reject, traces) in [(false, true), (true, true), (true, false)] {
            let numbers = typed::Queue::with_codec(client, JOBS, Broken).reject_undecodable(reject);
            let consumer =
                numbers.consume(async |_, _| Ok(()), ConsumeOptions::default().traces(traces)).await.unwrap();
            let QueueJobFailure { reason, causes, trace, .. } = failure_of(client, "").await;
            assert_eq!(reason, "payload.invalid: the job: header: too short");
            assert_eq!(causes, if traces { "header\ntoo short" } else { "" });
            assert_eq!(trace.starts_with("Fault {"), traces, "{trace}");
            consumer.drain().await.unwrap();
        }
    })
    .await;
}

#[tokio::test]
async fn a_stream_consumer_has_the_option() {
    const LOG: &str = "stream://a/b/c";
    with_client(ConnectOptions::new(), &[], async |client| {
        let (report, mut handled) = tokio::sync::mpsc::unbounded_channel();
        let fail = move |job: QueueMessage| ready(report.send(job.id).map_err(Into::into).and(Err("export".into())));
        let options = StreamConsumeOptions::default().traces(false);
        let _consumer = client.stream().consume(LOG, JOBS, fail, options).await.unwrap();
        typed::Stream::<u32>::new(client, LOG).append(WriteOptions::default(), &[1]).await.unwrap();
        let failure = first_failure(client, handled.recv().await.unwrap()).await;
        assert_eq!([failure.reason, failure.trace], ["export", ""]);
    })
    .await;
}

#[tokio::test]
async fn many_jobs_that_fail_at_once_are_all_settled_with_their_traces() {
    const COUNT: u32 = 500;
    if child::passed_alone() {
        return; // which keeps its log out of the output
    }
    with_client(ConnectOptions::new(), &[], async |client| {
        let together = Arc::new(Barrier::new(COUNT as usize));
        let fail = handler(async move |_| {
            together.wait().await;
            Err::<(), _>(fault(&["export", &"x".repeat(9000)]))
        });
        let ids = futures_util::future::join_all((0..COUNT).map(|_| send(client, ""))).await;
        let _consumer = client.queue().consume(JOBS, fail, ConsumeOptions::default().concurrency(COUNT)).await.unwrap();
        for id in ids {
            assert_eq!(finished(client, id).await.state, QueueJobState::Dead);
            assert!(first_failure(client, id).await.trace.len() > 8000);
        }
    })
    .await;
}
