//! A worker that handles jobs until SIGTERM or Ctrl-C, and then finishes those that are running.

use fitzwire::{ConsumeOptions, Error, QueueMessage};

#[tokio::main]
async fn main() -> Result<(), Error> {
    let client = fitzwire::connect("").await?;
    let greeting = String::from("welcome");
    let welcome = fitzwire::handler(async move |message: QueueMessage| {
        println!("{greeting}, {}", String::from_utf8(message.body)?);
        anyhow::Ok(()) // completes the job; an error retries it
    });
    let options = ConsumeOptions::default().concurrency(8);
    let _consumer = client.queue().consume("queue://shop/mail/welcome", welcome, options).await?;
    client.run_until_signal().await
}
