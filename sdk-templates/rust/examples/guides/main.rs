//! The programs of the guides: `cargo run --example guides kv`, or `queue`, `stream` or `schedule`.

mod kv;
mod queue;
mod schedule;
mod stream;

type Result<T = ()> = std::result::Result<T, Box<dyn std::error::Error + Send + Sync>>;

#[tokio::main]
async fn main() -> Result {
    let client = fitzwire::connect("").await?;
    match std::env::args().nth(1).as_deref() {
        Some("kv") => kv::run(client.kv()).await?,
        Some("queue") => queue::run(&client).await?,
        Some("stream") => stream::run(&client).await?,
        Some("schedule") => schedule::run(&client).await?,
        _ => return Err("want kv, queue, stream or schedule".into()),
    }
    client.close().await;
    Ok(())
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

/// Reads a decimal value. An absent one is 0.
fn number(value: Option<Vec<u8>>) -> Result<u64> {
    Ok(value.map_or(Ok(0), |value| text(&value).parse())?)
}
