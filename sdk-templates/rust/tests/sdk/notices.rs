//! What the scenarios cannot show of notices: order, turns of tasks, and calls that are dropped.

use fitzwire::{Client, Code, ConnState, NoticeEvent, NoticeSubscription, SubscribeOptions, SubscriptionLostReason};
use futures_util::FutureExt;
use futures_util::future::join_all;

use crate::support::network::{Network, simulate};

const ROUTE: &str = "notice://a/b";

/// Returns a client, and the subscription of another client that no fault reaches.
async fn publisher_and_reader(network: &Network, buffer: usize) -> (Client, NoticeSubscription) {
    let (client, other) = (network.client().await, network.reliable_client().await);
    (client, other.notice().subscribe(ROUTE, SubscribeOptions::default().buffer(buffer)).await.unwrap())
}

async fn body(notices: &mut NoticeSubscription) -> Vec<u8> {
    match notices.next().await {
        Some(Ok(NoticeEvent::Notice(notice))) => notice.body,
        other => panic!("no notice: {other:?}"),
    }
}

async fn disconnect(network: &Network, client: &Client) {
    let mut changes = client.status_changes();
    network.cut();
    while changes.next().await.unwrap().state != ConnState::Reconnecting {}
}

#[test]
fn publishes_that_wait_for_the_window_or_a_session_keep_their_order() {
    simulate(async |network| {
        for connected in [true, false] {
            let (client, mut notices) = publisher_and_reader(network, 1000).await;
            if !connected {
                disconnect(network, &client).await;
            }
            let text = |i: usize| format!("{i:2000}");
            // More than the window, and more than a task does in one turn.
            let mut calls: Vec<_> = (0..400).map(|i| Box::pin(client.notice().publish(ROUTE, text(i)))).collect();
            calls.retain_mut(|call| call.now_or_never().map(Result::unwrap).is_none());
            assert!(client.stats().queued > 0);
            assert!(join_all(calls.into_iter().rev()).await.iter().all(Result::is_ok));
            for i in 0..400 {
                assert_eq!(body(&mut notices).await, text(i).as_bytes());
            }
        }
    });
}

#[test]
fn a_burst_in_one_message_does_not_overflow_a_reader_that_keeps_up() {
    simulate(async |network| {
        let client = network.client().await;
        let mut notices = client.notice().subscribe(ROUTE, SubscribeOptions::default().buffer(4)).await.unwrap();
        // The broker's message ends with the notice's body.
        network.garble(Some(Box::new(|message| {
            message.pop();
            *message = (0..60).flat_map(|i| [&message[..], &[i]].concat()).collect();
        })));
        network.reliable_client().await.notice().publish(ROUTE, [0]).await.unwrap();
        for i in 0..60 {
            assert_eq!(body(&mut notices).await, [i]);
        }
    });
}

#[test]
fn a_loop_that_reuses_its_buffer_publishes_copies_and_lets_other_tasks_run() {
    simulate(async |network| {
        let (client, mut notices) = publisher_and_reader(network, 8).await;
        let other = tokio::spawn(async {});
        let reader = tokio::spawn(async move {
            for i in 0..5000_u16 {
                assert_eq!(body(&mut notices).await, i.to_be_bytes());
            }
        });
        let mut buffer = [0; 2];
        for i in 0..5000_u16 {
            buffer.copy_from_slice(&i.to_be_bytes());
            client.notice().publish(ROUTE, &buffer[..]).await.unwrap();
            assert!(i < 300 || other.is_finished()); // long before the window is full
        }
        reader.await.unwrap();
    });
}

#[test]
fn calls_that_are_given_up_send_nothing_and_take_nothing() {
    simulate(async |network| {
        let (client, mut notices) = publisher_and_reader(network, 8).await;
        network.black_hole(true);
        client.notice().publish(ROUTE, "unconfirmed").await.unwrap();
        let mut flush = Box::pin(client.notice().flush());
        assert!((&mut flush).now_or_never().is_none());
        disconnect(network, &client).await;
        drop(flush);
        network.black_hole(false);

        let mut calls = ["first", "second", "third"].map(|text| Box::pin(client.notice().publish(ROUTE, text)));
        assert!(calls.iter_mut().all(|call| call.now_or_never().is_none()));
        let [first, second, third] = calls;
        drop((second, first));
        assert_eq!(client.stats().queued, 1);
        assert!(notices.next().now_or_never().is_none());
        third.await.unwrap();
        assert_eq!(body(&mut notices).await, b"third");
        assert_eq!(client.notice().flush().await.unwrap_err().code(), Code::ConnLost);
        assert_eq!(client.notice().flush().await.unwrap(), []);
    });
}

#[test]
fn a_subscription_comes_back_and_leaves_no_timer_behind() {
    simulate(async |network| {
        let client = network.client().await;
        let mut notices = client.notice().subscribe(ROUTE, SubscribeOptions::default()).await.unwrap();
        assert_eq!(notices.pattern(), ROUTE);
        network.cut();
        let Some(Ok(NoticeEvent::Gap(gap))) = notices.next().await else { panic!("no gap") };
        assert_eq!(gap.reason, SubscriptionLostReason::Disconnected);

        disconnect(network, &client).await;
        let (waiting, closed) = tokio::join!(client.notice().publish(ROUTE, ""), client.close());
        closed.unwrap();
        assert_eq!(waiting.unwrap_err().code(), Code::ConnClosed);
        assert_eq!(network.clock.pending(), 0);
        let end = notices.next().now_or_never().flatten().unwrap().unwrap_err();
        assert_eq!(end.subscription_lost(), Some(SubscriptionLostReason::ClientClosed));
        assert!(notices.next().await.is_none());
    });
}
