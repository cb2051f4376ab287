//! What the scenarios cannot show of calls: bounds, turns of tasks, and futures that are dropped.

use std::future::pending;
use std::sync::{Arc, Barrier};
use std::time::Duration;

use fitzwire::testing::{BrokerProcess, ManualClock};
use fitzwire::{
    CallOptions, Client, Code, ConnectOptions, Error, Outcome, RpcRequest, RpcWorker, ServeOptions, Updates,
};
use futures_util::FutureExt;
use futures_util::future::try_join_all;

use crate::support::jobs::broker;
use crate::support::network::simulate;

const ROUTE: &str = "rpc://a/b";
/// With `sdk_frame_overhead`, so many frames of this size are exactly `sdk_answer_bytes_max`.
const FRAMES: usize = 512;
const SIZE: usize = 32 * 1024 - 64;
/// Lets the broker hold all answers of a test, so that it fails no call if the worker outruns the caller's socket.
const ROOM_FOR_ANSWERS: &str = "--limit=session_rpc_bytes_max=67108864";

type Handled = Result<Vec<u8>, Box<dyn std::error::Error + Send + Sync>>;

struct World {
    /// None on a simulated network.
    _broker: Option<BrokerProcess>,
    caller: Client,
    server: Client,
    worker: RpcWorker,
}

impl World {
    /// Starts a broker and a worker. No time passes for the clients.
    async fn new<F: Future<Output = Handled> + Send + 'static>(handler: impl fitzwire::RpcHandler<F>) -> Self {
        let (broker, options) = (broker(&[ROOM_FOR_ANSWERS]), ConnectOptions::new().clock(&ManualClock::default()));
        let connect = async || options.clone().connect(broker.url()).await.unwrap();
        let world = Self::of(connect().await, connect().await, handler).await;
        Self { _broker: Some(broker), ..world }
    }

    /// Starts a worker that runs one handler at a time.
    async fn of<F>(caller: Client, server: Client, handler: impl fitzwire::RpcHandler<F>) -> Self
    where
        F: Future<Output = Handled> + Send + 'static,
    {
        let worker = server.rpc().serve(ROUTE, handler, ServeOptions::default().concurrency(1)).await.unwrap();
        Self { _broker: None, caller, server, worker }
    }

    async fn call(&self, body: &str) -> Result<Vec<u8>, Error> {
        self.caller.rpc().call(ROUTE, body, CallOptions::default()).await
    }

    fn stream(&self, body: &str) -> Updates<Result<Vec<u8>, Error>> {
        self.caller.rpc().stream(ROUTE, body, CallOptions::default())
    }
}

/// Returns when the broker has all that a client has sent, and the client all that the broker has.
async fn round_trip(client: &Client) {
    let answer = client.rpc().call("rpc://a/nobody", "", CallOptions::default()).await;
    assert_eq!(answer.unwrap_err().code(), Code::RpcRouteNotRegistered);
}

/// Answers with the bound of P-42, and as many bytes more as the request has.
async fn large(request: RpcRequest) -> Handled {
    for _ in 1..FRAMES {
        request.send(vec![0; SIZE]).await?;
    }
    Ok(vec![0; SIZE + request.body.len()])
}

async fn endless(request: RpcRequest) -> Handled {
    request.send("begun").await?;
    pending().await
}

#[tokio::test]
async fn a_call_takes_an_answer_up_to_the_bound() {
    let world = World::new(large).await;
    assert_eq!(world.call("").await.unwrap().len(), FRAMES * SIZE);
    let error = world.call("1").await.unwrap_err();
    assert_eq!((error.code(), error.outcome()), (Code::RequestOverload, Some(Outcome::Unknown)));
}

#[tokio::test]
async fn a_stream_overflows_only_when_it_is_not_read_and_fails_behind_its_frames() {
    let world = World::new(large).await;
    let (unread, read) = (world.stream("1"), world.stream("1"));
    for (mut stream, last) in [(read, None), (unread, Some(Code::RequestOverload))] {
        for _ in 1..FRAMES {
            stream.next().await.unwrap().unwrap();
        }
        assert_eq!(stream.next().await.unwrap().err().map(|error| error.code()), last);
        assert!(stream.next().await.is_none());
    }
}

#[tokio::test]
async fn a_tight_loop_of_sends_shares_the_window_and_can_be_cancelled() {
    // The last size makes every send fail at once.
    for size in [0, SIZE, 3 * SIZE] {
        let world = World::new(move |request| async move {
            request.send("begun").await?;
            while request.body.is_empty() {
                let _ = request.send(vec![0; size]).await;
            }
            Ok(Vec::new())
        })
        .await;
        let mut stream = world.stream("");
        stream.next().await.unwrap().unwrap();
        round_trip(&world.server).await;
        assert_eq!(world.caller.stats().pending, 1, "the loop still runs");
        drop(stream);
        assert_eq!(world.call("next").await.unwrap(), b"begun");
    }
}

#[tokio::test]
async fn sends_that_are_concurrent_or_given_up_keep_the_sequence() {
    let world = World::new(|request| async move {
        let mut sends: Vec<_> = (0..40).map(|i| Box::pin(request.send(vec![i; SIZE]))).collect();
        sends.retain_mut(|send| send.now_or_never().is_none());
        drop(sends.remove(0)); // the first one that waits for the window
        try_join_all(sends).await?;
        Ok(Vec::new())
    })
    .await;
    let frames: std::collections::BTreeSet<u8> = world.call("").await.unwrap().into_iter().step_by(SIZE).collect();
    assert_eq!(frames.len(), 39);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_cancellation_is_acknowledged_only_when_the_handler_has_ended() {
    let gate = Arc::new(Barrier::new(2));
    let inside = Arc::clone(&gate);
    let world = World::new(move |request| {
        if request.body.is_empty() {
            tokio::task::block_in_place(|| [inside.wait(), inside.wait()]);
        }
        async move { Ok(request.body) }
    })
    .await;
    let mut first = Box::pin(world.call(""));
    assert!(first.as_mut().now_or_never().is_none());
    gate.wait();
    drop(first);
    // With its credit back too early, the broker would pass this call on, and the worker would refuse it.
    let (next, ()) = tokio::join!(world.call("next"), async {
        for client in [&world.caller, &world.server, &world.server] {
            round_trip(client).await;
        }
        gate.wait();
    });
    assert_eq!(next.unwrap(), b"next");
}

#[test]
fn a_call_that_is_given_up_while_it_waits_for_the_window_is_never_sent() {
    simulate(async |network| {
        let world = World::of(network.reliable_client().await, network.client().await, endless).await;
        let (client, options) = (&world.server, CallOptions::default());
        network.black_hole(true);
        while client.notice().publish("notice://a/b", vec![0; SIZE]).now_or_never().is_some() {}
        let pending = client.stats().pending;
        let stream = client.rpc().stream(ROUTE, "", options.clone());
        let late = client.rpc().call(ROUTE, "", options.timeout(Duration::from_secs(1))).await;
        assert_eq!(late.unwrap_err().outcome(), Some(Outcome::Rejected));
        assert_eq!((client.stats().pending, client.stats().queued), (pending, 1));
        drop(stream);
        network.garble(Some(Box::new(|message| assert!(!String::from_utf8_lossy(message).contains(ROUTE)))));
        network.black_hole(false);
        round_trip(client).await;
    });
}

#[test]
fn a_call_fails_when_its_worker_is_cut_off_or_closed() {
    simulate(async |network| {
        for how in ["cut", "worker", "client"] {
            let world = World::of(network.reliable_client().await, network.client().await, endless).await;
            let mut stream = world.stream("");
            stream.next().await.unwrap().unwrap();
            match how {
                "cut" => network.cut(),
                "worker" => world.worker.close(),
                _ => world.server.close().await.unwrap(),
            }
            assert_eq!(stream.next().await.unwrap().unwrap_err().code(), Code::RpcWorkerNotFound);
            tokio::try_join!(world.server.close(), world.caller.close()).unwrap();
            assert!(world.worker.drain().now_or_never().is_some());
            assert_eq!(network.clock.pending(), 0);
        }
    });
}

#[tokio::test]
async fn calls_that_are_not_polled_hold_up_no_other() {
    let world = World::new(|_| async { Ok(Vec::new()) }).await;
    let body = "x".repeat(SIZE);
    let mut calls: Vec<_> = (0..40).map(|_| Box::pin(world.call(&body))).collect();
    assert!(calls.iter_mut().all(|call| call.now_or_never().is_none()));
    round_trip(&world.caller).await;
}
