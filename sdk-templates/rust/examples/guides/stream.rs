//! The patterns of docs/guides/streams.md.

use fitzwire::{Client, KvClient, ReadOptions, ReceiveOptions, ScanOptions, SendOptions, StreamEntry, WriteOptions};

use crate::{Result, number, text};

const STATE: &str = "kv://acme/shop/state";
const VIEW: &str = "kv://acme/shop/view";
const EVENTS: &str = "stream://acme/shop/events";
const INVOICES: &str = "queue://acme/shop/invoices";

pub async fn run(client: &Client) -> Result {
    for item in ["tea", "milk"] {
        order(client.kv(), item).await?;
    }
    for _ in 0..2 {
        relay(client).await?; // the second time finds nothing to do
    }
    for _ in 0..2 {
        project(client).await?; // the second time goes on where the first has ended
    }
    replay(client).await?;
    for message in client.queue().receive(INVOICES, ReceiveOptions::default().count(10)).await? {
        println!("invoice for {}", text(&message.body));
        message.complete().await?;
    }
    Ok(())
}

/// Returns the key of an event. Events are numbered like the offsets of their log.
fn outbox(event: u64) -> String {
    format!("outbox/{event:020}")
}

/// Changes the state and notes the event in one transaction.
async fn order(kv: &KvClient, item: &str) -> Result {
    kv.update(STATE, WriteOptions::default(), async |tx| {
        let event = number(tx.get("events").await?)?;
        tx.put(format!("order/{item}"), "open").await?;
        tx.put(outbox(event), item).await?;
        Ok(tx.put("events", (event + 1).to_string()).await?)
    })
    .await
}

/// Moves the outbox into the log. After a crash at any place it runs again, and no event is there twice.
async fn relay(client: &Client) -> Result {
    let next = client.stream().info(EVENTS).await?.next;
    let mut writer = client.stream().writer(EVENTS, next, WriteOptions::default());
    let mut unsent = client.kv().scan(STATE, ScanOptions::default().prefix("outbox/").start(outbox(next)));
    while let Some(pair) = unsent.next().await.transpose()? {
        let entry = StreamEntry { body: pair.value.clone(), r#type: "ordered".into(), ..StreamEntry::default() };
        let offset = writer.append(&[entry]).await?;
        println!("relayed {} to offset {offset}", text(&pair.value));
    }
    let sent = outbox(writer.offset());
    Ok(client.kv().update(STATE, WriteOptions::default(), async |tx| tx.delete_range("outbox/", sent).await).await?)
}

/// Applies the next record to a view. A service would do that in a loop, for ever.
async fn project(client: &Client) -> Result {
    let from = number(client.kv().get(VIEW, "position").await?)?;
    let mut records = client.stream().follow("stream://acme/shop/*", ReadOptions::default().from(from));
    if let Some(record) = records.next().await.transpose()? {
        let applied = client.kv().update(VIEW, WriteOptions::default().buffered(true), async |tx| {
            tx.put("latest", &record.body).await?;
            tx.put("position", record.position.to_string()).await
        });
        applied.await?;
        println!("projected {}, position {}", text(&record.body), record.position);
    }
    Ok(())
}

/// Makes a message of every record of one type.
async fn replay(client: &Client) -> Result {
    let mut records = client.stream().read("stream://acme/shop/*", ReadOptions::default().types(["ordered"]));
    while let Some(record) = records.next().await {
        client.queue().send(INVOICES, record?.body, SendOptions::default()).await?;
    }
    println!("replayed up to position {}", records.position());
    Ok(())
}
