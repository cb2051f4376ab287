//! The schedule of docs/guides/schedules.md. It runs until the next minute begins.

use std::time::Duration;

use fitzwire::{Client, DefineOptions, ReceiveOptions};

use crate::{Result, text};

const REPORT: &str = "schedule://acme/ops/report/run";
const REPORTS: &str = "queue://acme/ops/reports";

pub async fn run(client: &Client) -> Result {
    let options = DefineOptions::default().queue(REPORTS).time_zone("Europe/Berlin");
    client.schedule().define(REPORT, "* * * * *", "sales", options).await?;
    // A service would call consume.
    for job in client.queue().receive(REPORTS, ReceiveOptions::default().wait(Duration::from_secs(120))).await? {
        println!("{} is due", job.headers["fitz-schedule"]);
        println!("making the report on {}", text(&job.body));
        job.complete().await?;
    }
    Ok(client.schedule().cancel(REPORT).await?)
}
