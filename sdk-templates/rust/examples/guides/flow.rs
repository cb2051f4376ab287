//! The order of docs/guides/flows.md.

use std::future::ready;
use std::time::Duration;

use fitzwire::{
    Client, Commit, CommitSendOptions, ConsumeOptions, QueueEntry, QueueGetOptions, QueueMessage, QueueSignalOptions,
    QueueWaitOptions, SendManyOptions, SendOptions, typed,
};
use serde::{Deserialize, Serialize};

use crate::Result;

const MINUTE: Duration = Duration::from_secs(60);
const DAY: Duration = Duration::from_hours(24);

#[derive(Serialize, Deserialize)]
struct Order {
    items: Vec<String>,
}

/// A parcel's job is its item, and its result is a label.
type Packing = typed::Queue<String, String>;

pub async fn run(client: &Client) -> Result {
    let orders = typed::Queue::<Order>::new(client, "queue://acme/shop/orders");
    let packing = Packing::new(client, "queue://acme/shop/packing");
    let _packers = packing.consume(async |item, _| Ok(format!("label-{item}")), ConsumeOptions::default()).await?;
    let handler = typed::handler(async move |order, job| fulfil(&order, &job, &packing).await);
    let _workers = orders.consume(handler, ConsumeOptions::default()).await?;
    place_order(&orders).await?;
    send_graph(client).await
}

async fn fulfil(order: &Order, job: &QueueMessage, packing: &Packing) -> Result {
    job.flow(async |flow| {
        let charge = flow.step("charge", || pay(order)).await?;
        flow.send("pack", |parent| packing.send_many(&order.items, SendManyOptions::default().parent(parent))).await;
        flow.wait::<()>("pack", None).await;
        let labels: Vec<String> = flow.results("pack").await.into_iter().filter_map(|parcel| parcel.result).collect();
        flow.sleep("cool-off", DAY).await;
        if flow.wait::<bool>("approval", Some(7 * DAY)).await.is_some_and(|approval| approval.value) {
            flow.step("ship", || ship(&labels)).await?;
        } else {
            flow.step("refund", || refund(&charge)).await?;
        }
        Ok(())
    })
    .await
}

fn pay(order: &Order) -> impl Future<Output = Result<String>> {
    println!("charged for {}", order.items.join(","));
    ready(Ok("charge-1".to_owned()))
}

fn refund(charge: &str) -> impl Future<Output = Result> {
    println!("refunded {charge}");
    ready(Ok(()))
}

fn ship(labels: &[String]) -> impl Future<Output = Result> {
    println!("shipped {}", labels.join(", "));
    ready(Ok(()))
}

async fn place_order(orders: &typed::Queue<Order>) -> Result {
    let order = Order { items: vec!["tea".into(), "cups".into()] };
    let id = orders.send(&order, SendOptions::default().keep_finished(MINUTE)).await?;
    orders.signal(id, "cool-off", &(), QueueSignalOptions::default()).await?; // ends the sleep early
    orders.signal(id, "approval", &true, QueueSignalOptions::default()).await?;
    println!("the order is {}", orders.wait(id, MINUTE, QueueWaitOptions::default()).await?.state);
    Ok(())
}

async fn send_graph(client: &Client) -> Result {
    let last = CommitSendOptions::default().after([0, 1]);
    let commit = Commit::new()
        .send("queue://acme/media/audio", QueueEntry::new("42"))
        .send("queue://acme/media/video", QueueEntry::new("42"))
        .send_with("queue://acme/media/publish", QueueEntry::new("42"), last);
    let ids = client.commit(&commit).await?;
    let job = client.queue().get("queue://acme/media/publish", ids[2], QueueGetOptions::default()).await?;
    println!("the last job is {}", job.state);
    Ok(())
}
