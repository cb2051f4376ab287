//! The programs of the guides: `cargo run --all-features --example guides kv`, or the name of another module.

mod attachment;
mod client;
mod commit;
mod errors;
#[cfg(feature = "typed")]
mod flow;
#[cfg(all(feature = "typed", feature = "test-util"))]
mod flow_lives;
#[cfg(all(feature = "typed", feature = "test-util"))]
mod flow_patterns;
mod job;
mod kv;
mod lease;
mod message;
mod notice;
mod outbox;
mod queue;
mod rpc;
mod schedule;
mod stream;
#[cfg(feature = "opentelemetry")]
#[path = "../telemetry.rs"]
mod telemetry;
#[cfg(feature = "typed")]
mod typed;

type Result<T = ()> = std::result::Result<T, Box<dyn std::error::Error + Send + Sync>>;

fn main() -> Result {
    match std::env::args().nth(1).as_deref() {
        #[cfg(feature = "opentelemetry")]
        Some("telemetry") => Ok(telemetry::main()?),
        #[cfg(feature = "typed")]
        Some("typed") => Ok(typed::main()?),
        name => with_client(name),
    }
}

/// Runs an example that is not a whole program.
#[tokio::main]
async fn with_client(name: Option<&str>) -> Result {
    let client = fitzwire::connect("").await?;
    match name {
        Some("kv") => kv::run(&client).await?,
        Some("queue") => queue::run(&client).await?,
        #[cfg(feature = "typed")]
        Some("flow") => flow::run(&client).await?,
        #[cfg(all(feature = "typed", feature = "test-util"))]
        Some("flow_lives") => flow_lives::run(&client).await?,
        #[cfg(all(feature = "typed", feature = "test-util"))]
        Some("flow_patterns") => flow_patterns::run(&client).await?,
        Some("job") => job::run(&client).await?,
        Some("message") => message::run(&client).await?,
        Some("stream") => stream::run(&client).await?,
        Some("schedule") => schedule::run(&client).await?,
        Some("lease") => lease::run(&client).await?,
        Some("notice") => notice::run(&client).await?,
        Some("rpc") => rpc::run(&client).await?,
        Some("commit") => commit::run(&client).await?,
        Some("attachment") => attachment::run(&client).await?,
        Some("outbox") => outbox::run(&client).await?,
        Some("errors") => errors::run(&client).await?,
        Some("client") => client::run().await?,
        _ => return Err("want the name of a module, such as kv or queue".into()),
    }
    client.close().await?;
    Ok(())
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

/// Reads a decimal value. An absent one is 0.
fn number(value: Option<Vec<u8>>) -> Result<u64> {
    Ok(value.map_or(Ok(0), |value| text(&value).parse())?)
}
