//! What the tests of a flow's scope share.

use std::future::ready;
use std::time::Duration;

use fitzwire::testing::{ManualClock, RunFlowOptions, run_flow};
use fitzwire::{
    Client, ConsumeOptions, FinalError, QueueConsumer, QueueJobRecord, QueueMessage, QueueStepsOptions, SendOptions,
};
use futures_util::TryStreamExt;

use super::jobs::{HOUR, JOBS, peek};

pub type Failure = Box<dyn std::error::Error + Send + Sync>;

pub async fn consume<F>(client: &Client, handle: impl Fn(QueueMessage) -> F + Send + Sync + 'static) -> QueueConsumer
where
    F: Future<Output = Result<(), Failure>> + Send + 'static,
{
    client.queue().consume(JOBS, handle, ConsumeOptions::default()).await.unwrap()
}

pub async fn send(client: &Client, body: &str) -> u64 {
    client.queue().send(JOBS, body, SendOptions::default().max_attempts(2)).await.unwrap()
}

pub fn patient() -> RunFlowOptions {
    RunFlowOptions::default().timeout(HOUR / 60)
}

pub async fn run(client: &Client, body: &str) -> QueueJobRecord {
    run_flow(client, JOBS, send(client, body).await, patient()).await.unwrap()
}

/// Runs a future while a client's clock moves. The round trip after each move lets its timers run and keeps its
/// session.
pub async fn ticking<T>(client: &Client, clock: &ManualClock, future: impl Future<Output = T>) -> T {
    let tick = async {
        loop {
            clock.advance(Duration::from_millis(50));
            peek(client, JOBS).await;
        }
    };
    tokio::select! {
        biased;
        result = Box::pin(future) => result,
        never = Box::pin(tick) => never,
    }
}

/// Returns the names of a job's steps, each with its value.
pub async fn steps(client: &Client, id: u64) -> Vec<String> {
    let steps = client.queue().steps(JOBS, id, QueueStepsOptions::default());
    steps.map_ok(|step| format!("{}={}", step.name, String::from_utf8_lossy(&step.value))).try_collect().await.unwrap()
}

pub fn value<T>(value: T) -> impl Future<Output = Result<T, Failure>> {
    ready(Ok(value))
}

pub fn declined() -> impl Future<Output = Result<(), FinalError>> {
    ready(Err(FinalError::new("declined")))
}
