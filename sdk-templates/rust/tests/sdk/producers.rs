//! What the scenarios cannot show of producers: bursts, the largest batches, and a program that exits early.

use std::time::Duration;

use fitzwire::{
    Client, Code, Commit, ConnectOptions, Level, OutboxOptions, QueueEntry, ReceiveOptions, SendManyOptions,
    SendOptions,
};
use futures_util::FutureExt;
use futures_util::future::join_all;
use tokio::task::coop::unconstrained;

use crate::support::jobs::{BROKER_URL, HOUR, JOBS, broker, pass_in_child, peek};

async fn connect(url: &str, options: ConnectOptions) -> Client {
    options.request_timeout(HOUR).connect(url).await.unwrap()
}

/// W-57.
#[tokio::test]
async fn a_burst_waits_in_order_unless_the_program_has_set_a_limit() {
    let broker = broker(&[]);
    let burst = async |client: &Client| {
        let mut sends: Vec<_> =
            (0..2000).map(|_| Box::pin(client.queue().send(JOBS, "", SendOptions::default()))).collect();
        for send in &mut sends {
            // All begin before the connection's task can run.
            if let Some(result) = unconstrained(send).now_or_never() {
                return Err(result.unwrap_err().code());
            }
        }
        assert_eq!(client.stats().queued, 1024);
        Ok(join_all(sends).await.into_iter().map(Result::unwrap).is_sorted())
    };
    let client = connect(broker.url(), ConnectOptions::new()).await;
    assert_eq!(burst(&client).await, Ok(true));
    let limited = connect(broker.url(), ConnectOptions::new().queue(1024)).await;
    assert_eq!(burst(&limited).await, Err(Code::RequestOverload));

    let body = vec![0; 2000];
    let published = join_all((0..3000).map(|_| client.notice().publish("notice://a/b/c", &body))).await;
    assert!(published.iter().all(Result::is_ok));
}

/// T-44, Q-39.
#[tokio::test]
async fn batches_and_commits_of_4_mib_arrive_with_injected_headers() {
    let broker = broker(&[]);
    let client = connect(broker.url(), ConnectOptions::new().inject(|| [("trace".to_owned(), "7".to_owned())])).await;
    let queue = client.queue();
    for sizes in [vec![16 << 10; 256], vec![30_000, 100_000, 30_000, 30_000], vec![245; 256]] {
        let bodies: Vec<_> = (0..=u8::MAX).zip(sizes).map(|(byte, size)| vec![byte; size]).collect();
        let entries = || bodies.iter().map(|body| QueueEntry::new(body.as_slice()));
        queue.send_many(JOBS, entries(), SendManyOptions::default()).await.unwrap();
        client.commit(&entries().fold(Commit::new(), |commit, entry| commit.send(JOBS, entry))).await.unwrap();
        for body in bodies.iter().chain(&bodies) {
            let message = queue.receive(JOBS, ReceiveOptions::default().reservation(HOUR)).await.unwrap().remove(0);
            assert!(message.body == *body && message.headers["trace"] == "7");
            message.complete().await.unwrap();
        }
    }
    for (count, size, limit) in [(1025, 100, "queue_batch_max"), (200, 30_000, "batch_upload_bytes_max")] {
        let entries = (0..count).map(|_| QueueEntry::new(vec![0; size]));
        let error = queue.send_many(JOBS, entries, SendManyOptions::default()).await.unwrap_err();
        assert!(error.code() == Code::ConfigInvalid && error.text().contains(limit), "{error}");
    }
    assert_eq!(peek(&client, JOBS).await, []);
}

/// X-29.
#[tokio::test]
async fn an_outbox_logs_the_messages_that_end_with_its_runtime() {
    let Ok(url) = std::env::var(BROKER_URL) else {
        let stderr = pass_in_child(&broker(&[]));
        assert!(stderr.contains(&format!("\"outbox abandoned messages\" route={JOBS:?} count=2 ")), "{stderr}");
        return;
    };
    let outbox = fitzwire::connect(url).await.unwrap().queue().outbox(JOBS, OutboxOptions::default()).unwrap();
    outbox.put("a").await.unwrap();
    outbox.put("b").await.unwrap();
}

/// X-29.
#[tokio::test]
async fn the_first_close_fails_with_the_messages_that_no_drain_has_counted() {
    let broker = broker(&[]);
    let (client, idle) =
        (connect(broker.url(), ConnectOptions::new()).await, connect(broker.url(), ConnectOptions::new()).await);
    let outbox =
        |client: &Client| client.queue().outbox(JOBS, OutboxOptions::default().level(Level::Accepted)).unwrap();
    let (held, drained) = (outbox(&client), outbox(&client));
    held.wait(held.put("sent").await.unwrap(), Level::Accepted).await.unwrap();
    drop(broker);
    for one in [&held, &held, &drained, &outbox(&idle)] {
        one.put("lost").await.unwrap();
    }
    let counts = drained.drain(Duration::ZERO).await;
    assert_eq!(counts.unknown + counts.unsent, 1);
    let error = client.close().await.unwrap_err();
    assert!(error.code() == Code::OutboxAbandoned && error.text().contains(" 2 outbox messages"), "{error}");
    client.close().await.unwrap();
    assert_eq!(idle.close().await.unwrap_err().code(), Code::OutboxAbandoned);
}

/// X-28, X-29. A single broker cannot reach the outbox's level.
#[tokio::test]
async fn a_drain_of_the_client_fails_with_the_messages_of_an_outbox_that_an_error_has_ended() {
    let broker = broker(&[]);
    let client = connect(broker.url(), ConnectOptions::new()).await;
    let outbox = client.queue().outbox(JOBS, OutboxOptions::default().level(Level::Replicated)).unwrap();
    outbox.put("").await.unwrap();
    assert_eq!(client.drain().await.unwrap_err().code(), Code::OutboxAbandoned);
}

#[tokio::test]
async fn a_bad_route_or_name_is_explained() {
    let broker = broker(&[]);
    let client = connect(broker.url(), ConnectOptions::new().service_name("mailer")).await;
    for route in ["queue://emails", "emails", "queue://"] {
        let error = client.queue().send(route, "", SendOptions::default()).await.unwrap_err();
        let advice = r#"a queue route has 3 parts after "queue://", for example "queue://shop/jobs/emails""#;
        assert!(error.text().ends_with(advice), "{error}");
    }
    for name in [" ", "a\nb", &"x".repeat(129)] {
        let error = ConnectOptions::new().service_name(name).connect(broker.url()).await.unwrap_err();
        assert!(error.code() == Code::ConfigInvalid && error.text().starts_with("service_name"), "{error}");
    }
}
