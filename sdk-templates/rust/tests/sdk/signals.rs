//! `run_until_signal`, in child processes that get real signals.

use std::io::Write;
use std::path::Path;
use std::pin::pin;
use std::process::{Command, Stdio};
use std::time::Duration;

use fitzwire::testing::ManualClock;
use fitzwire::{
    Code, ConnState, ConnectOptions, ConsumeOptions, Level, OutboxOptions, QueueMessageState, SendOptions, ServeOptions,
};
use futures_util::FutureExt;
use tokio::sync::{mpsc, oneshot};

use crate::support::cargo::cargo;
use crate::support::fitzd::run;
use crate::support::jobs::{BROKER_URL, JOBS, broker, eventually, pass_in_child, peek};

fn kill(signal: &str, process: u32) {
    run(Command::new("sh").args(["-c", &format!("kill -{signal} {process}")]));
}

#[tokio::test]
async fn the_first_signal_drains_and_the_second_closes() {
    let Ok(url) = std::env::var(BROKER_URL) else {
        let stderr = pass_in_child(&broker(&[]));
        assert_eq!(stderr.matches("still draining (busy consumers: 1,").count(), 1, "{stderr}");
        return;
    };
    let watcher = fitzwire::connect(&url).await.unwrap();
    for (twice, left) in [(false, vec![]), (true, vec![QueueMessageState::Ready])] {
        let clock = ManualClock::default();
        let client = ConnectOptions::new().clock(&clock).connect(&url).await.unwrap();
        let (report, mut began) = mpsc::unbounded_channel();
        let handler = move |_| {
            let (finish, finished) = oneshot::channel();
            report.send(finish).unwrap();
            async { Ok(finished.await?) }
        };
        let idle =
            client.queue().consume("queue://a/b/idle", handler.clone(), ConsumeOptions::default()).await.unwrap();
        let _busy = client.queue().consume(JOBS, handler, ConsumeOptions::default()).await.unwrap();
        client.queue().send(JOBS, "", SendOptions::default()).await.unwrap();
        let mut finish = began.recv().await.unwrap();
        let mut running = pin!(client.run_until_signal());
        assert!(running.as_mut().now_or_never().is_none()); // it catches the signals from here on
        kill("TERM", std::process::id());
        let end = async {
            let _ = idle.wait().await; // the drain has begun
            if twice {
                clock.advance(Duration::from_secs(5));
                kill("INT", std::process::id());
                finish.closed().await;
            } else {
                finish.send(()).unwrap();
            }
        };
        tokio::join!(running, end).0.unwrap();
        assert_eq!(client.status().state, ConnState::Closed);
        assert_eq!(peek(&watcher, JOBS).await.iter().map(|one| one.state).collect::<Vec<_>>(), left);
    }
    let (closed, ()) = tokio::join!(watcher.run_until_signal(), async { watcher.close().await.unwrap() });
    assert_eq!(closed.unwrap_err().code(), Code::ConnClosed);
}

/// A single broker cannot reach the outbox's level.
#[tokio::test]
async fn a_signal_that_abandons_messages_is_an_error() {
    let Ok(url) = std::env::var(BROKER_URL) else {
        pass_in_child(&broker(&[]));
        return;
    };
    let client = fitzwire::connect(&url).await.unwrap();
    let outbox = client.queue().outbox(JOBS, OutboxOptions::default().level(Level::Replicated)).unwrap();
    outbox.put("").await.unwrap();
    let mut running = pin!(client.run_until_signal());
    assert!(running.as_mut().now_or_never().is_none()); // it catches the signals from here on
    kill("TERM", std::process::id());
    assert_eq!(running.await.unwrap_err().code(), Code::OutboxAbandoned);
}

#[tokio::test]
async fn waiting_with_nothing_to_run_is_logged() {
    const IDLE: &str = "waiting for a signal, but no consumer or RPC worker is running";
    let Ok(url) = std::env::var(BROKER_URL) else {
        assert_eq!(pass_in_child(&broker(&[])), format!("{IDLE}\nconsumer\n{IDLE}\nworker\n{IDLE}\nclosed\n"));
        return;
    };
    let client = fitzwire::connect(&url).await.unwrap();
    let begin = || client.run_until_signal().now_or_never();
    let mark = |text| writeln!(std::io::stderr(), "{text}").unwrap();
    begin();

    let consumer = client.queue().consume(JOBS, async |_| Ok(()), ConsumeOptions::default()).await.unwrap();
    begin();
    mark("consumer");
    drop(consumer);
    begin();

    let worker = client.rpc().serve("rpc://a/b/c", async |_| Ok(""), ServeOptions::default()).await.unwrap();
    begin();
    mark("worker");
    drop(worker);
    begin();

    client.close().await.unwrap();
    mark("closed");
    begin();
}

/// Whether a process catches SIGINT, which `run_until_signal` does after SIGTERM.
fn catches_signals(process: u32) -> bool {
    let status = std::fs::read_to_string(format!("/proc/{process}/status")).unwrap();
    let mask = status.lines().find_map(|line| line.strip_prefix("SigCgt:")).unwrap();
    u64::from_str_radix(mask.trim(), 16).unwrap() & 0b10 != 0
}

#[tokio::test]
async fn the_worker_example_handles_a_job_and_exits_at_sigterm() {
    const WELCOME: &str = "queue://shop/mail/welcome";
    run(&mut cargo(Path::new("."), "build --quiet --locked --all-features --example worker"));
    let broker = broker(&[]);
    let client = fitzwire::connect(broker.url()).await.unwrap();
    client.queue().send(WELCOME, "Ada", SendOptions::default()).await.unwrap();
    let program = Path::new(env!("CARGO_TARGET_TMPDIR")).join("../debug/examples/worker");
    let worker = Command::new(program).env("FITZ_URL", broker.url()).stdout(Stdio::piped()).spawn().unwrap();
    eventually(async || (peek(&client, WELCOME).await.is_empty() && catches_signals(worker.id())).then_some(())).await;
    kill("TERM", worker.id());
    let output = worker.wait_with_output().unwrap();
    assert_eq!((output.status.code(), &output.stdout[..]), (Some(0), &b"welcome, Ada\n"[..]));
}
