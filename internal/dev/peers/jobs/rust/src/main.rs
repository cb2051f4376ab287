//! The Rust client of the jobs-rs rows: `fitz-jobs fitz|nats HOST:PORT QUEUE`
//!
//! It prints its versions, and then answers each task on its standard input with the number of jobs that it has sent
//! or consumed. Both are lines of JSON.

use std::hash::{BuildHasher, RandomState};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use async_nats::jetstream::{self, consumer::PullConsumer};
use fitzwire::{Client, ConsumeOptions, QueueEntry, SendManyOptions};
use futures_util::{StreamExt, TryStreamExt, stream};
use serde::Deserialize;
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::sync::Notify;

type Result<T = ()> = std::result::Result<T, Box<dyn std::error::Error + Send + Sync>>;

/// The version that Cargo.toml pins.
const ASYNC_NATS: &str = "0.53.0";
const BODY_BYTES: usize = 256;

/// A `task` of `rows_jobs.go`.
#[derive(Deserialize)]
struct Task {
    r#do: Action,
    jobs: usize,
    batch: usize,
    concurrency: usize,
}

#[derive(Deserialize)]
#[serde(rename_all = "lowercase")]
enum Action {
    Send,
    Consume,
}

trait Side {
    /// Stores jobs, and returns once all are acknowledged.
    async fn send(&self, bodies: &'static [Vec<u8>]) -> Result;
    /// Returns how many jobs were handled, once they are all completed.
    async fn consume(&self, task: &Task) -> Result<usize>;
}

struct Fitz {
    client: Client,
    route: String,
}

impl Side for Fitz {
    async fn send(&self, bodies: &'static [Vec<u8>]) -> Result {
        let entries = bodies.iter().cloned().map(QueueEntry::new);
        self.client.queue().send_many(&self.route, entries, SendManyOptions::default()).await?;
        Ok(())
    }

    async fn consume(&self, task: &Task) -> Result<usize> {
        let (handled, done) = (Arc::new(AtomicUsize::new(0)), Arc::new(Notify::new()));
        let (count, finish, wanted) = (Arc::clone(&handled), Arc::clone(&done), task.jobs);
        let on_job = move |_| {
            if count.fetch_add(1, Ordering::Relaxed) + 1 == wanted {
                finish.notify_one();
            }
            async { Ok(()) }
        };
        let options = ConsumeOptions::default().concurrency(task.concurrency.try_into()?);
        let consumer = self.client.queue().consume(&self.route, on_job, options).await?;
        done.notified().await;
        consumer.drain().await?;
        Ok(handled.load(Ordering::Relaxed))
    }
}

struct Nats {
    client: async_nats::Client,
    context: jetstream::Context,
    consumer: PullConsumer,
    subject: async_nats::Subject,
}

impl Side for Nats {
    async fn send(&self, bodies: &'static [Vec<u8>]) -> Result {
        let mut acknowledgements = Vec::with_capacity(bodies.len());
        for body in bodies {
            acknowledgements.push(self.context.publish(self.subject.clone(), body.as_slice().into()).await?);
        }
        for acknowledgement in acknowledgements {
            acknowledgement.await?;
        }
        Ok(())
    }

    async fn consume(&self, task: &Task) -> Result<usize> {
        let messages = self.consumer.messages().await?.take(task.jobs);
        let handled = messages.map(async |message| message?.ack().await).buffer_unordered(task.concurrency);
        let count = handled.try_fold(0, async |count, ()| Ok(count + 1)).await?;
        self.client.flush().await?;
        Ok(count)
    }
}

/// Returns incompressible bodies, which live as long as the process so that no side must copy them.
fn random_bodies(count: usize) -> &'static [Vec<u8>] {
    let noise = RandomState::new();
    let body = |number| (0..BODY_BYTES / 8).flat_map(|word| noise.hash_one((number, word)).to_le_bytes()).collect();
    (0..count).map(body).collect::<Vec<_>>().leak()
}

async fn send_all(side: &impl Side, task: &Task, bodies: &'static [Vec<u8>]) -> Result<usize> {
    let batches = (0..task.jobs).step_by(task.batch).map(|sent| Ok(&bodies[..task.batch.min(task.jobs - sent)]));
    stream::iter(batches).try_for_each_concurrent(task.concurrency, |batch| side.send(batch)).await?;
    Ok(task.jobs)
}

async fn serve(side: impl Side) -> Result {
    println!("{}", serde_json::json!({ "async-nats": ASYNC_NATS }));
    let mut bodies = None;
    let mut lines = BufReader::new(tokio::io::stdin()).lines();
    while let Some(line) = lines.next_line().await? {
        let task: Task = serde_json::from_str(&line)?;
        let jobs = match task.r#do {
            Action::Send => send_all(&side, &task, bodies.get_or_insert_with(|| random_bodies(task.batch))).await?,
            Action::Consume => side.consume(&task).await?,
        };
        println!("{jobs}");
    }
    Ok(())
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [library, address, queue] = arguments.as_slice() else {
        return Err("usage: fitz-jobs fitz|nats HOST:PORT QUEUE".into());
    };
    if library == "fitz" {
        let client = fitzwire::connect(&format!("fitz://{address}")).await?;
        return serve(Fitz { client, route: queue.clone() }).await;
    }
    let client = async_nats::connect(format!("nats://{address}")).await?;
    let context = jetstream::new(client.clone());
    let consumer = context.get_consumer_from_stream("workers", queue).await?;
    serve(Nats { client, context, consumer, subject: queue.as_str().into() }).await
}
