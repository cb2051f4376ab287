//! The send options and the manual receiving of docs/guides/queues.md.

use std::time::Duration;

use fitzwire::{Client, PeekOptions, QueueCancelOptions, ReceiveOptions, RetryOptions, SendOptions};

use crate::{Result, text};

pub async fn run(client: &Client) -> Result {
    remind(client).await?;
    for order in ["tea", "gravel"] {
        client.queue().send("queue://acme/jobs/orders", order, SendOptions::default()).await?;
    }
    receive(client).await
}

async fn remind(client: &Client) -> Result {
    let (reminders, minute) = ("queue://acme/jobs/reminders", Duration::from_secs(60));
    let options = SendOptions::default().delay(minute).expires_after(60 * minute).max_attempts(5);
    let id = client.queue().send(reminders, "order 42", options.headers([("locale", "de")])).await?;
    let mut messages = client.queue().peek(reminders, PeekOptions::default());
    while let Some(message) = messages.next().await.transpose()? {
        println!("{}", message.state);
    }
    client.queue().cancel(reminders, id, QueueCancelOptions::default()).await?;
    Ok(())
}

async fn receive(client: &Client) -> Result {
    let options = ReceiveOptions::default().count(10).reservation(Duration::from_secs(60));
    for message in client.queue().receive("queue://acme/jobs/*", options).await? {
        if work(&message.body) {
            message.complete().await?;
        } else {
            message.retry("it failed", RetryOptions::default().delay(Duration::from_secs(5))).await?;
        }
    }
    Ok(())
}

fn work(body: &[u8]) -> bool {
    println!("working on {}", text(body));
    body == b"tea"
}
