//! A saga, a loop, a wait for one of two signals and a changed handler, each with a test that takes a moment.

use std::future::{Ready, ready};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use fitzwire::testing::{RunFlowOptions, run_flow};
use fitzwire::{Client, ConsumeOptions, FinalError, QueueMessage, SendOptions, StepOptions, typed};
use serde::{Deserialize, Serialize};

type Result<T = ()> = std::result::Result<T, Box<dyn std::error::Error + Send + Sync>>;

const DAY: Duration = Duration::from_hours(24);

#[derive(Serialize, Deserialize)]
struct Order {
    number: String,
}

async fn saga(job: &QueueMessage, shop: &Shop, order: &Order) -> Result<String> {
    let key = |effect| format!("{}/{effect}", order.number); // an idempotency key
    let (charge, shipment, refund) = (key("charge"), key("ship"), key("refund"));
    job.flow(async |flow| {
        flow.step("charge", || shop.charge(&charge)).await?;
        let options = StepOptions::default().timeout(Duration::from_secs(30));
        if flow.step_with("ship", || shop.ship(&shipment), options).await.is_ok() {
            return Ok("shipped".to_owned());
        }
        flow.step("cancel-shipment", || shop.cancel_shipment(&shipment)).await?;
        flow.step("refund", || shop.refund(&refund)).await?;
        Ok("refunded".to_owned())
    })
    .await
}

async fn mail_each(job: &QueueMessage, shop: &Shop, people: &[String]) -> Result {
    job.flow(async |flow| {
        for person in people {
            flow.step("mail", || shop.mail(person)).await?; // mail, mail#2, mail#3
            flow.sleep("pause", DAY).await;
        }
        Ok(())
    })
    .await
}

async fn review(job: &QueueMessage) -> Result<String> {
    job.flow(async |flow| match flow.first::<String>(&["approved", "rejected"], Some(7 * DAY)).await {
        Some(answer) => Ok(format!("{} by {}", answer.name, answer.value)),
        None => Ok("no answer".to_owned()),
    })
    .await
}

async fn old_order(job: &QueueMessage, shop: &Shop) -> Result {
    job.flow(async |flow| {
        flow.step("charge", || shop.charge("charge")).await?;
        flow.wait::<()>("packed", None).await;
        Ok(flow.step("ship", || shop.ship("ship")).await?)
    })
    .await
}

async fn new_order(job: &QueueMessage, shop: &Shop) -> Result {
    job.flow(async |flow| {
        if flow.patched("confirm").await {
            flow.step("confirm", || shop.mail("ada")).await?;
        }
        flow.step("charge", || shop.charge("charge")).await?;
        flow.wait::<()>("packed", None).await;
        Ok(flow.step("ship", || shop.ship("ship")).await?)
    })
    .await
}

/// Runs the tests.
pub async fn run(client: &Client) -> Result {
    a_failed_shipment_is_cancelled_and_refunded(client).await?;
    a_shipped_order_is_not_refunded(client).await?;
    a_loop_mails_everyone(client).await?;
    a_review_takes_an_answer_or_times_out(client).await?;
    a_new_handler_continues_an_old_job(client).await
}

async fn a_failed_shipment_is_cancelled_and_refunded(client: &Client) -> Result {
    let shop = Shop { ship_error: Some("no answer"), ..Shop::default() };
    let shared = shop.clone();
    let orders = typed::Queue::<Order, String>::new(client, "queue://acme/shop/sagas");
    let handler = typed::handler(async move |order, job| saga(&job, &shared, &order).await);
    let _worker = orders.consume(handler, ConsumeOptions::default()).await?;

    let id = orders.send(&Order { number: "17".into() }, SendOptions::default()).await?;
    let job = run_flow(client, orders.route(), id, RunFlowOptions::default()).await?;
    assert_eq!(job.result, br#""refunded""#);
    assert_eq!(shop.take_calls(), ["17/charge", "17/ship", "cancel 17/ship", "17/refund"]);
    Ok(())
}

async fn a_shipped_order_is_not_refunded(client: &Client) -> Result {
    let (orders, shop) = (typed::Queue::<Order, String>::new(client, "queue://acme/shop/shipments"), Shop::default());
    let shared = shop.clone();
    let handler = typed::handler(async move |order, job| saga(&job, &shared, &order).await);
    let _worker = orders.consume(handler, ConsumeOptions::default()).await?;

    let id = orders.send(&Order { number: "17".into() }, SendOptions::default()).await?;
    let job = run_flow(client, orders.route(), id, RunFlowOptions::default()).await?;
    assert_eq!(job.result, br#""shipped""#);
    assert_eq!(shop.take_calls(), ["17/charge", "17/ship"]);
    Ok(())
}

async fn a_loop_mails_everyone(client: &Client) -> Result {
    let (campaigns, shop) = (typed::Queue::<Vec<String>>::new(client, "queue://acme/shop/campaigns"), Shop::default());
    let shared = shop.clone();
    let handler = typed::handler(async move |people: Vec<String>, job| mail_each(&job, &shared, &people).await);
    let _worker = campaigns.consume(handler, ConsumeOptions::default()).await?;

    let id = campaigns.send(&vec!["ada".into(), "bob".into(), "cy".into()], SendOptions::default()).await?;
    run_flow(client, campaigns.route(), id, RunFlowOptions::default()).await?;
    assert_eq!(shop.take_calls(), ["mail ada", "mail bob", "mail cy"]);
    Ok(())
}

async fn a_review_takes_an_answer_or_times_out(client: &Client) -> Result {
    let reviews = typed::Queue::<u32, String>::new(client, "queue://acme/shop/reviews");
    let handler = async |_, job| review(&job).await;
    let _worker = reviews.consume(handler, ConsumeOptions::default()).await?;

    let id = reviews.send(&17, SendOptions::default()).await?;
    let options = RunFlowOptions::default().signals("rejected", ["ada"]);
    let job = run_flow(client, reviews.route(), id, options).await?;
    assert_eq!(job.result, br#""rejected by ada""#);

    let id = reviews.send(&18, SendOptions::default()).await?;
    let job = run_flow(client, reviews.route(), id, RunFlowOptions::default()).await?;
    assert_eq!(job.result, br#""no answer""#); // the week was skipped
    Ok(())
}

async fn a_new_handler_continues_an_old_job(client: &Client) -> Result {
    let (orders, shop) = (typed::Queue::<u32>::new(client, "queue://acme/shop/deploys"), Shop::default());
    let (old_shop, new_shop) = (shop.clone(), shop.clone());
    let old = typed::handler(async move |_, job| old_order(&job, &old_shop).await);
    let new = typed::handler(async move |_, job| new_order(&job, &new_shop).await);

    let worker = orders.consume(old, ConsumeOptions::default()).await?;
    let id = orders.send(&17, SendOptions::default()).await?;
    run_flow(client, orders.route(), id, RunFlowOptions::default().until("packed")).await?;
    worker.drain().await?;

    let _worker = orders.consume(new, ConsumeOptions::default()).await?;
    run_flow(client, orders.route(), id, RunFlowOptions::default().signals("packed", [()])).await?;
    assert_eq!(shop.take_calls(), ["charge", "ship"]); // the job had passed the new step
    Ok(())
}

/// Stands for the services that the steps call, and records the calls. At a real payment provider or carrier, a call
/// that is repeated with its key has no second effect.
#[derive(Clone, Default)]
struct Shop {
    calls: Arc<Mutex<Vec<String>>>,
    /// The final error with which the carrier answers.
    ship_error: Option<&'static str>,
}

impl Shop {
    fn charge(&self, key: &str) -> Ready<Result> {
        self.record(key.to_owned(), None)
    }

    fn ship(&self, key: &str) -> Ready<Result> {
        self.record(key.to_owned(), self.ship_error)
    }

    /// Succeeds if nothing was shipped, and the carrier then rejects a late request with this key.
    fn cancel_shipment(&self, key: &str) -> Ready<Result> {
        self.record(format!("cancel {key}"), None)
    }

    fn refund(&self, key: &str) -> Ready<Result> {
        self.record(key.to_owned(), None)
    }

    fn mail(&self, person: &str) -> Ready<Result> {
        self.record(format!("mail {person}"), None)
    }

    fn record(&self, call: String, error: Option<&'static str>) -> Ready<Result> {
        self.calls.lock().unwrap().push(call);
        ready(error.map_or(Ok(()), |error| Err(FinalError::new(error).into())))
    }

    fn take_calls(&self) -> Vec<String> {
        std::mem::take(&mut self.calls.lock().unwrap())
    }
}
