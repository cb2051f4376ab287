//! The conformance driver of the Rust SDK (docs/conformance/driver-protocol.md). It is built on the public SDK and the
//! public test kit only, acts and reports, and decides nothing.

mod attachments;
mod call;
mod commands;
mod commits;
mod driver;
mod failure;
mod flow_worker;
mod flows;
mod kv;
mod logs;
mod named;
#[allow(clippy::pedantic, reason = "the specification decides what is in it")]
#[path = "../../src/generated/driver.rs"]
#[rustfmt::skip]
mod options;
mod outboxes;
mod queues;
mod recorder;
mod schedules;
mod streams;
mod telemetry;
mod time;
mod values;
mod workers;

use std::io::BufRead;
use std::process::ExitCode;

use serde_json::json;
use tokio::sync::mpsc;

use crate::driver::Driver;

fn main() -> Result<ExitCode, flow_worker::Failure> {
    match &std::env::args().skip(1).collect::<Vec<_>>()[..] {
        [mode, url, world] if mode == "flows" => flow_worker::run(url, world).map(|()| ExitCode::SUCCESS),
        _ => Ok(obey_commands()),
    }
}

/// One thread runs everything, so that it is known when nothing can run any more.
#[tokio::main(flavor = "current_thread")]
async fn obey_commands() -> ExitCode {
    let driver = Driver::new();
    let (send, mut lines) = mpsc::unbounded_channel();
    std::thread::spawn(move || {
        std::io::stdin().lock().lines().map_while(Result::ok).try_for_each(|line| send.send(line))
    });
    let mut good = true;
    while let (true, Some(line)) = (good, lines.recv().await) {
        good = driver.command(&line);
    }
    driver.end().await;
    if good {
        Driver::write(&json!({ "ev": "bye" }));
    }
    std::process::exit(i32::from(!good))
}
