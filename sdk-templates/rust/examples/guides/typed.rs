//! A whole program that sends a typed job, handles it and reads its result.

use std::collections::HashMap;
use std::time::Duration;

use anyhow::Context;
use fitzwire::{ConsumeOptions, QueueWaitOptions, SendOptions, typed};
use serde::{Deserialize, Serialize};

#[derive(Serialize, Deserialize)]
struct Order {
    customer: String,
    item: String,
    quantity: u32,
}

#[derive(Serialize, Deserialize)]
struct Receipt {
    total: u32,
}

#[tokio::main]
pub async fn main() -> anyhow::Result<()> {
    let client = fitzwire::connect("").await?;
    let orders = typed::Queue::<Order, Receipt>::new(&client, "queue://acme/shop/orders");

    let prices = HashMap::from([("tea", 3), ("milk", 2)]);
    let bill = typed::handler(async move |order: Order, _| {
        let price = prices.get(order.item.as_str()).context("not on the menu")?;
        anyhow::Ok(Receipt { total: order.quantity * price })
    });
    let _consumer = orders.consume(bill, ConsumeOptions::default()).await?;

    let order = Order { customer: "ada".into(), item: "tea".into(), quantity: 2 };
    let id = orders.send(&order, SendOptions::default().group("ada")).await?;
    let job = orders.wait(id, Duration::from_secs(30), QueueWaitOptions::default()).await?;
    match job.result {
        Some(receipt) => println!("completed, total {}", receipt.total),
        None => println!("{}: {}", job.state, job.last_error),
    }
    client.close().await?;
    Ok(())
}
