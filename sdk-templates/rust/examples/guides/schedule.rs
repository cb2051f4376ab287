//! The schedule of docs/guides/schedules.md. It runs until the next minute begins.

use fitzwire::{Client, NoticeEvent, ReceiveOptions, ScheduleEntry, SendOptions, SubscribeOptions};

use crate::{Result, text};

const REPORT: &str = "schedule://acme/ops/report/run";
const REPORTS: &str = "queue://acme/ops/reports";

pub async fn run(client: &Client) -> Result {
    feed(client).await?;
    for message in client.queue().receive(REPORTS, ReceiveOptions::default()).await? {
        println!("making the report on {}", text(&message.body));
        message.complete().await?;
    }
    Ok(client.schedule().cancel(REPORT).await?)
}

async fn feed(client: &Client) -> Result {
    let mut occurrences = client.schedule().subscribe(REPORT, SubscribeOptions::default()).await?;
    let entry = ScheduleEntry { route: REPORT.into(), cron: "* * * * *".into(), payload: "sales".into(), single: true };
    client.schedule().create(entry).await?;
    while let Some(event) = occurrences.next().await {
        let NoticeEvent::Notice(occurrence) = event? else { continue }; // in a gap one may have been missed
        println!("{} is due", occurrence.route);
        client.queue().send(REPORTS, occurrence.body, SendOptions::default()).await?;
        break; // a service would go on
    }
    Ok(())
}
