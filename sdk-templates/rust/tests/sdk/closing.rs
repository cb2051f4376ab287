//! A client that closes in good order frees the jobs that it has received.

use std::time::Duration;

use fitzwire::testing::ManualClock;
use fitzwire::{
    Client, ConnectOptions, ConsumeOptions, QueueMessageState, QueueStepsOptions, ReceiveOptions, SendOptions,
};

use crate::support::jobs::{HOUR, JOBS, broker, eventually, peek};
use crate::support::proxy::{CLOSING, Fault, Proxy, STEPS};

async fn connect(url: &str) -> Client {
    ConnectOptions::new().request_timeout(HOUR).close_timeout(HOUR).connect(url).await.unwrap()
}

/// Receives a job with a group, which would outlast a lost session.
async fn receive_grouped(client: &Client) -> u64 {
    let id = client.queue().send(JOBS, "", SendOptions::default().group("a")).await.unwrap();
    assert_eq!(client.queue().receive(JOBS, ReceiveOptions::default().reservation(HOUR)).await.unwrap().len(), 1);
    id
}

#[tokio::test]
async fn a_close_a_drain_and_a_drop_free_a_received_job() {
    for how in ["close", "drain", "drop"] {
        let broker = broker(&[]);
        let (client, next) = (connect(broker.url()).await, connect(broker.url()).await);
        let id = receive_grouped(&client).await;
        match how {
            "close" => client.close().await.unwrap(),
            "drain" => client.drain().await.unwrap(),
            _ => drop(client),
        }
        let again = next.queue().receive(JOBS, ReceiveOptions::default().wait(HOUR / 120)).await.unwrap();
        assert_eq!(again.iter().map(|message| message.id).collect::<Vec<_>>(), [id], "{how}");
    }
}

#[tokio::test]
async fn a_reconnect_keeps_a_received_job() {
    let broker = broker(&[]);
    let proxy = Proxy::start(broker.url()).await;
    let client = connect(&proxy.url).await;
    let id = receive_grouped(&client).await;
    proxy.fail(STEPS, Fault::Cut);
    assert!(client.queue().steps(JOBS, id, QueueStepsOptions::default()).next().await.is_none());
    assert_eq!((client.status().sessions, proxy.seen(CLOSING)), (2, 0));
    assert_ne!(peek(&client, JOBS).await[0].state, QueueMessageState::Ready);
}

#[tokio::test]
async fn nothing_is_sent_without_a_receive() {
    let broker = broker(&[]);
    let proxy = Proxy::start(broker.url()).await;
    let worker = connect(&proxy.url).await;
    let _consumer = worker.queue().consume(JOBS, async |_| Ok(()), ConsumeOptions::default()).await.unwrap();
    worker.close().await.unwrap();
    assert_eq!(proxy.seen(CLOSING), 0);
}

#[tokio::test]
async fn a_close_ends_although_its_announcement_fails() {
    let broker = broker(&[]);
    for fault in [Fault::Full, Fault::Cut, Fault::Lose] {
        let (proxy, clock) = (Proxy::start(broker.url()).await, ManualClock::default());
        let options = ConnectOptions::new().clock(&clock).close_timeout(Duration::from_secs(4));
        let client = options.connect(&proxy.url).await.unwrap();
        client.queue().receive(JOBS, ReceiveOptions::default()).await.unwrap();
        proxy.fail(CLOSING, fault);
        let time_passes = async {
            eventually(async || (proxy.seen(CLOSING) == 1).then_some(())).await;
            if fault == Fault::Lose {
                clock.advance(Duration::from_secs(1));
            }
        };
        let closed = async { tokio::join!(client.close(), time_passes) };
        tokio::time::timeout(HOUR / 60, closed).await.expect("the close hangs").0.unwrap();
    }
}
