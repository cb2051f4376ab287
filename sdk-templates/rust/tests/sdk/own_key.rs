//! A handler that sends a job with the unique key of its own.

use fitzwire::{
    Code, Commit, ConnectOptions, ConsumeOptions, Error, OutboxOptions, QueueEntry, QueueMessage,
    QueueSubmitManyOptions, QueueSubmitOptions, SendManyOptions, SendOptions, handler,
};
use tokio::sync::mpsc;

use crate::support::jobs::{JOBS, peek, with_client};

fn successor() -> QueueEntry {
    QueueEntry::new("next").unique("series")
}

#[tokio::test]
async fn only_the_commit_that_completes_a_job_sends_its_successor() {
    with_client(ConnectOptions::new(), &[], async |client| {
        let (shared, (report, mut reports)) = (client.clone(), mpsc::unbounded_channel());
        let handle = handler(async move |job: QueueMessage| {
            if job.body == b"next" {
                return anyhow::Ok(());
            }
            let (queue, own) = (shared.queue(), || SendOptions::default().unique("series"));
            let (batch, commit) = ([QueueEntry::new("other"), successor()], Commit::new().send(JOBS, successor()));
            let in_step = async || Ok::<_, Error>(queue.send(JOBS, "", own()).await.map_err(|error| error.to_string()));
            let stepped = job.flow(async |flow| anyhow::Ok(flow.step("send", in_step).await?)).await?;
            let rejected = [
                queue.send(JOBS, "", own()).await.map(drop),
                queue.submit(JOBS, "", QueueSubmitOptions::default().unique("series")).await.map(drop),
                queue.send_many(JOBS, batch.clone(), SendManyOptions::default()).await.map(drop),
                queue.submit_many(JOBS, batch, QueueSubmitManyOptions::default()).await.map(drop),
                queue.outbox(JOBS, OutboxOptions::default())?.put_entry(successor()).await.map(drop),
                shared.commit(&commit).await.map(drop),
            ];
            queue.send("queue://a/b/other", "", own()).await?;
            let outsider = queue.clone();
            let duplicate = tokio::spawn(async move { outsider.send(JOBS, "", own()).await }).await??;
            let stored = peek(&shared, JOBS).await.len();
            let next = job.commit(&commit).await?[0];
            queue.send(JOBS, "next", own()).await?; // the job is settled
            Ok(report.send((stepped, rejected, duplicate, stored, next))?)
        });
        let id = client.queue().send(JOBS, "first", SendOptions::default().unique("series")).await.unwrap();
        let _consumer = client.queue().consume(JOBS, handle, ConsumeOptions::default()).await.unwrap();
        let (stepped, rejected, duplicate, stored, next) = reports.recv().await.unwrap();
        assert!(stepped.unwrap_err().ends_with("send the successor in the commit that completes the job"));
        assert_eq!(rejected.map(|result| result.map_err(|error| error.code())), [Err(Code::JobOwnKey); 6]);
        assert_eq!((duplicate, stored), (id, 1), "the rejected batches have stored nothing");
        assert!(next > id, "the successor is a new job");
    })
    .await;
}

#[tokio::test]
async fn a_handler_may_replace_its_own_key() {
    with_client(ConnectOptions::new(), &[], async |client| {
        let (queue, (report, mut reports)) = (client.queue().clone(), mpsc::unbounded_channel());
        let handle = handler(async move |job: QueueMessage| {
            if job.body == b"first" {
                report.send(queue.send(JOBS, "next", SendOptions::default().unique("series").replace(true)).await)?;
            }
            anyhow::Ok(())
        });
        let id = client.queue().send(JOBS, "first", SendOptions::default().unique("series")).await.unwrap();
        let _consumer = client.queue().consume(JOBS, handle, ConsumeOptions::default()).await.unwrap();
        assert_eq!(reports.recv().await.unwrap().unwrap(), id + 1);
    })
    .await;
}
