//! The consumer of docs/guides/queues.md.

use std::sync::Arc;

use fitzwire::{Client, Code, ConsumeOptions, KvClient, QueueMessage, SendOptions, WriteOptions};
use tokio::sync::Notify;

use crate::{Result, text};

const ORDERS: &str = "queue://acme/shop/orders";

pub async fn run(client: &Client) -> Result {
    for order in ["tea", "milk"] {
        client.queue().send(ORDERS, order, SendOptions::default()).await?;
    }
    let again = Arc::new(Notify::new());
    let (kv, seen) = (client.kv().clone(), Arc::clone(&again));
    let handler = move |message| handle(kv.clone(), Arc::clone(&seen), message);
    let consumer = client.queue().consume(ORDERS, handler, ConsumeOptions::default()).await?;
    again.notified().await; // a service would wait for its signal to stop
    Ok(consumer.drain().await?)
}

async fn handle(kv: KvClient, again: Arc<Notify>, message: QueueMessage) -> Result {
    let order = text(&message.body);
    if !book(&kv, &message).await? {
        println!("{order} was booked before");
        again.notify_one();
        return Ok(());
    }
    println!("booked {order}");
    if order == "milk" {
        return Err("a failure behind the work, so that the message comes again".into());
    }
    Ok(())
}

/// Stores an order under the id of its message, and reports whether that is new.
async fn book(kv: &KvClient, message: &QueueMessage) -> Result<bool> {
    match kv.insert("kv://acme/shop/orders", message.id.to_string(), &message.body, WriteOptions::default()).await {
        Ok(()) => Ok(true),
        Err(error) if error.code() == Code::KvKeyExists => Ok(false),
        Err(error) => Err(error.into()),
    }
}
