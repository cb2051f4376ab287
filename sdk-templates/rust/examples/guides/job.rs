//! The patterns of docs/guides/job-order.md and the other guides on jobs.

use std::time::Duration;

use fitzwire::{
    Client, ConsumeOptions, PauseOptions, QueueCancelUniqueOptions, QueueConfigureOptions, QueueDeadLetterOptions,
    QueueGetUniqueOptions, QueueInfoOptions, QueueMessage, QueueSubmitOptions, QueueWaitOptions, SendOptions,
    StreamConsumeOptions, StreamConsumerOrder,
};
use tokio::sync::Notify;

use crate::{Result, text};

pub async fn run(client: &Client) -> Result {
    send_in_order(client).await?;
    send_once(client).await?;
    limit(client).await?;
    follow(client).await?;
    cancel_by_key(client).await?;
    limit_each_customer(client).await?;
    alert_on_death(client).await
}

async fn send_in_order(client: &Client) -> Result {
    let steps = "queue://acme/shop/steps";
    for step in ["create", "pay", "ship"] {
        client.queue().send(steps, step, SendOptions::default().group("customer-7")).await?;
    }
    let info = client.queue().info(steps, QueueInfoOptions::default()).await?;
    println!("{} ready, {} blocked", info.ready, info.blocked);
    Ok(())
}

async fn send_once(client: &Client) -> Result {
    for _ in 0..2 {
        let options = QueueSubmitOptions::default().unique("report-march");
        let sent = client.queue().submit("queue://acme/ops/reports", "march", options).await?;
        println!("duplicate: {}", sent.duplicate);
    }
    Ok(())
}

async fn limit(client: &Client) -> Result {
    let hour = Duration::from_secs(3600);
    let limits = QueueConfigureOptions::default().concurrency(20).rate(50).max_attempts(10);
    client.queue().configure("queue://acme/jobs/mail", limits.keep_finished(hour).keep_dead(7 * 24 * hour)).await?;
    Ok(())
}

async fn follow(client: &Client) -> Result {
    let exports = "queue://acme/jobs/exports";
    let export = |message: QueueMessage| async move {
        message.progress("50%").await?;
        Ok(message.set_result("exports/42.csv")?)
    };
    let _consumer = client.queue().consume(exports, export, ConsumeOptions::default()).await?;

    let options = SendOptions::default().keep_finished(Duration::from_secs(3600));
    let id = client.queue().send(exports, "42", options).await?;
    let job = client.queue().wait(exports, id, Duration::from_secs(60), QueueWaitOptions::default()).await?;
    println!("{} {}", job.state, text(&job.result));
    Ok(())
}

async fn cancel_by_key(client: &Client) -> Result {
    let reminders = "queue://acme/shop/reminders";
    let options = SendOptions::default().unique("cart-17").delay(Duration::from_secs(3600));
    client.queue().send(reminders, "17", options).await?;
    let reminder = client.queue().get_unique(reminders, "cart-17", QueueGetUniqueOptions::default()).await?;
    let count = client.queue().cancel_unique(reminders, "cart-17", QueueCancelUniqueOptions::default()).await?;
    println!("cancelled {count} {}", reminder.state);
    Ok(())
}

fn call_api(customer: &str) -> u16 {
    if customer == "customer-7" { 429 } else { 200 }
}

async fn limit_each_customer(client: &Client) -> Result {
    let syncs = "queue://acme/crm/syncs";
    client.queue().configure(syncs, QueueConfigureOptions::default().group_rate(2)).await?;
    let handler = |message: QueueMessage| async move {
        if call_api(&message.group) == 429 {
            message.pause(Duration::from_secs(10), PauseOptions::default()).await?;
        }
        Ok(())
    };
    let consumer = client.queue().consume(syncs, handler, ConsumeOptions::default().concurrency(50)).await?;
    client.queue().send(syncs, "contacts", SendOptions::default().group("customer-7")).await?;
    let other = client.queue().send(syncs, "contacts", SendOptions::default().group("customer-8")).await?;
    let job = client.queue().wait(syncs, other, Duration::from_secs(60), QueueWaitOptions::default()).await?;
    println!("the other customer: {}", job.state);
    Ok(consumer.drain().await?)
}

async fn alert_on_death(client: &Client) -> Result {
    static REPORTED: Notify = Notify::const_new();
    let alert = |message: QueueMessage| async move {
        println!("a payment is {}", message.headers["fitz-type"]);
        REPORTED.notify_one();
        Ok(())
    };
    let (payments, endings) = ("queue://acme/shop/payments", "stream://acme/endings/payments");
    client.queue().configure(payments, QueueConfigureOptions::default().endings(endings)).await?;
    let options = StreamConsumeOptions::default().types(["dead"]).order(StreamConsumerOrder::None);
    let consumer = client.stream().consume(endings, "queue://acme/ops/alerts", alert, options).await?;
    let id = client.queue().send(payments, "17", SendOptions::default()).await?;
    client.queue().dead_letter(payments, id, QueueDeadLetterOptions::default()).await?;
    REPORTED.notified().await;
    Ok(consumer.drain().await?)
}
