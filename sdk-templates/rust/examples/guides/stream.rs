//! The patterns of docs/guides/streams.md.

use std::time::Duration;

use fitzwire::{
    Client, Commit, CommitAppendOptions, CommitPutOptions, QueueConsumer, QueueMessage, ReadOptions,
    StreamConsumeOptions, StreamConsumerInfoOptions, StreamEntry,
};

use crate::{Result, text};

const STATE: &str = "kv://acme/shop/state";
const VIEW: &str = "kv://acme/shop/view";
const EVENTS: &str = "stream://acme/shop/events";
const INVOICES: &str = "queue://acme/shop/invoices";

pub async fn run(client: &Client) -> Result {
    for item in ["tea", "milk"] {
        order(client, item).await?;
    }
    for _ in 0..2 {
        project(client).await?; // the second time goes on where the first has ended
    }
    let consumer = start_invoicing(client).await?;
    // A service would call client.run_until_signal.
    while client.stream().consumer_info(INVOICES, StreamConsumerInfoOptions::default()).await?.lag > 0 {
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    Ok(consumer.drain().await?)
}

/// Changes the state and appends its event, both or neither.
async fn order(client: &Client, item: &str) -> Result {
    let event = StreamEntry { body: item.into(), r#type: "ordered".into(), ..StreamEntry::default() };
    let commit = Commit::new().put(STATE, format!("order/{item}"), "open", CommitPutOptions::default());
    let results = client.commit(&commit.append(EVENTS, event, CommitAppendOptions::default())).await?;
    println!("ordered {item} at offset {}", results[1]);
    Ok(())
}

/// Applies the next record to a view. A service would do that in a loop, for ever.
async fn project(client: &Client) -> Result {
    let cursor = text(&client.kv().get(VIEW, "position").await?.unwrap_or_default());
    let mut records = client.stream().follow("stream://acme/shop/*", ReadOptions::default().cursor(cursor));
    if let Some(record) = records.next().await.transpose()? {
        let commit = Commit::new().put(VIEW, "latest", &record.body, CommitPutOptions::default()).put(
            VIEW,
            "position",
            record.cursor(),
            CommitPutOptions::default(),
        );
        client.commit(&commit).await?;
        println!("projected {}, position {}", text(&record.body), record.position);
    }
    Ok(())
}

async fn start_invoicing(client: &Client) -> Result<QueueConsumer> {
    let invoice = |message: QueueMessage| async move {
        println!("invoice for {}, offset {}", text(&message.body), message.headers["fitz-offset"]);
        Ok(()) // an error retries the job, and its stream waits
    };
    let options = StreamConsumeOptions::default().types(["ordered"]).concurrency(8);
    Ok(client.stream().consume("stream://acme/shop/*", "queue://acme/shop/invoices", invoice, options).await?)
}
