//! The patterns of docs/guides/streams.md.

use fitzwire::{
    Client, Commit, CommitAppendOptions, CommitPutOptions, ReadOptions, ReceiveOptions, SendOptions, StreamEntry,
};

use crate::{Result, number, text};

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
    replay(client).await?;
    for message in client.queue().receive(INVOICES, ReceiveOptions::default().count(10)).await? {
        println!("invoice for {}", text(&message.body));
        message.complete().await?;
    }
    Ok(())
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
    let from = number(client.kv().get(VIEW, "position").await?)?;
    let mut records = client.stream().follow("stream://acme/shop/*", ReadOptions::default().from(from));
    if let Some(record) = records.next().await.transpose()? {
        let commit = Commit::new().put(VIEW, "latest", &record.body, CommitPutOptions::default()).put(
            VIEW,
            "position",
            record.position.to_string(),
            CommitPutOptions::default(),
        );
        client.commit(&commit).await?;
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
