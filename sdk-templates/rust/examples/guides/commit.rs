//! The patterns of docs/guides/commits.md.

use std::time::Duration;

use fitzwire::{
    AcquireOptions, Client, Code, Commit, CommitAppendOptions, CommitInsertOptions, CommitPutOptions, ConsumeOptions,
    QueueEntry, QueueMessage, ReadOptions, ReceiveOptions, SendOptions, StreamEntry,
};

use crate::{Result, number, text};

pub async fn run(client: &Client) -> Result {
    for _ in 0..2 {
        place(client).await?; // the second run adds nothing
        invoice(client).await?;
    }
    for message in client.queue().receive("queue://acme/shop/invoices", ReceiveOptions::default().count(10)).await? {
        println!("invoice for {}", text(&message.body));
    }
    restock_twice(client).await?;
    report(client).await?;
    println!("the total is {}", number(client.kv().get("kv://acme/reports/daily", "total").await?)?);
    Ok(())
}

async fn place(client: &Client) -> Result {
    let event = StreamEntry { body: "17".into(), r#type: "ordered".into(), ..StreamEntry::default() };
    let commit = Commit::new()
        .insert("kv://acme/shop/orders", "17", "open", CommitInsertOptions::default())
        .append("stream://acme/shop/events", event, CommitAppendOptions::default())
        .send("queue://acme/shop/packing", QueueEntry::new("17"));
    match client.commit(&commit).await {
        Err(error) if error.code() == Code::KvKeyExists => println!("placed before, so no event and no job were added"),
        results => println!("the job is message {}", results?[2]),
    }
    Ok(())
}

async fn restock(client: Client, message: QueueMessage) -> Result {
    let stock = "kv://acme/shop/stock";
    loop {
        let (count, version): (u64, u64) = match client.kv().get_entry(stock, &message.body).await? {
            Some(entry) => (text(&entry.value).parse()?, entry.version),
            None => (0, 0),
        };
        let unchanged = CommitPutOptions::default().if_version(version);
        match message.commit(&Commit::new().put(stock, &message.body, (count + 1).to_string(), unchanged)).await {
            Err(error) if error.code() == Code::KvVersionConflict => {}
            Err(error) if error.code() != Code::QueueMessageNotFound => return Err(error.into()),
            _ => return Ok(()), // this delivery or another has committed
        }
    }
}

async fn restock_twice(client: &Client) -> Result {
    let shared = client.clone();
    let handler = move |message: QueueMessage| restock(shared.clone(), message);
    let consumer = client.queue().consume("queue://acme/shop/restock", handler, ConsumeOptions::default()).await?;
    for _ in 0..2 {
        client.queue().send("queue://acme/shop/restock", "tea", SendOptions::default()).await?;
    }
    let mut watch = client.kv().watch_prefix("kv://acme/shop/stock", "tea");
    while let Some(changes) = watch.next().await {
        if changes?.iter().any(|change| change.value.as_deref() == Some(b"2")) {
            println!("2 in stock");
            break;
        }
    }
    Ok(consumer.drain().await?)
}

async fn invoice(client: &Client) -> Result {
    let state = "kv://acme/shop/invoicing";
    let (mut options, mut version) = (ReadOptions::default(), 0);
    if let Some(stored) = client.kv().get_entry(state, "position").await? {
        options = options.cursor(text(&stored.value));
        version = stored.version;
    }
    let mut reader = client.stream().read("stream://acme/shop/*", options); // a service would follow
    while let Some(record) = reader.next().await.transpose()? {
        let commit = Commit::new()
            .put(state, "position", record.cursor(), CommitPutOptions::default().if_version(version))
            .send("queue://acme/shop/invoices", QueueEntry::new(record.body));
        version = client.commit(&commit).await?[0]; // after an error, start again from the stored position
    }
    Ok(())
}

async fn report(client: &Client) -> Result {
    let options = AcquireOptions::ttl(Duration::from_secs(30));
    let total = Commit::new().put("kv://acme/reports/daily", "total", "42", CommitPutOptions::default());
    let write = async |lease| client.commit(&total.fence(&lease)).await;
    client.lease().run("lease://acme/reports/daily", options, write).await?;
    Ok(())
}
