//! The slots of transfers (T-54), with sinks and sources that stand still, and the end of their session.

use std::pin::pin;
use std::time::Duration;

use fitzwire::testing::ManualClock;
use fitzwire::{
    Attachment, CallOptions, Client, Code, ConnectOptions, Outcome, QueueEntry, RpcRequest, SendManyOptions,
    ServeOptions, WriteOptions,
};
use futures_util::FutureExt;
use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream, copy_bidirectional, duplex, sink};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::oneshot;

use crate::support::jobs::{HOUR, JOBS, broker};

const KEYS: &str = "kv://a/b/c";
const TIMEOUT: Duration = Duration::from_secs(3);
/// `attachment_block_bytes`.
const BLOCK: usize = 61_440;
/// The capacity of a stream between a test and a transfer.
const BUFFER: usize = 1024;

/// Runs a test with a client that has one slot of each kind, and with an attachment of four blocks.
async fn with_one_slot(test: impl AsyncFnOnce(&Client, &ManualClock, Attachment)) {
    let (broker, clock) = (broker(&["--limit=heartbeat_ms=0"]), ManualClock::default());
    let options = ConnectOptions::new().clock(&clock).request_timeout(TIMEOUT).transfers(1);
    let client = options.connect(broker.url()).await.unwrap();
    let film = client.upload(JOBS, vec![0; 4 * BLOCK].as_slice()).await.unwrap();
    tokio::time::timeout(HOUR / 60, test(&client, &clock, film)).await.expect("the test hangs");
}

/// Starts a download, and returns its output once it holds its slot.
async fn slow_download(client: &Client, film: Attachment) -> DuplexStream {
    let (client, (sink, mut output)) = (client.clone(), duplex(BUFFER));
    tokio::spawn(async move { client.download(film, sink).await });
    output.read_u8().await.unwrap();
    output
}

#[tokio::test]
async fn bodies_do_not_wait_behind_attachments() {
    with_one_slot(async |client, _, film| {
        let _output = slow_download(client, film).await;
        let (uploader, (source, mut input)) = (client.clone(), duplex(BUFFER));
        tokio::spawn(async move { uploader.upload(JOBS, source).await });
        input.write_all(&vec![0; BLOCK + 2 * BUFFER]).await.unwrap(); // its second block is read with the slot

        let measure = async |request: RpcRequest| {
            if request.attachment.is_some() {
                std::future::pending::<()>().await;
            }
            Ok(request.body.len().to_string())
        };
        let serving = ServeOptions::default().attachments(true).concurrency(2);
        let _worker = client.rpc().serve("rpc://a/b/c", measure, serving).await.unwrap();
        let (caller, (source, mut input)) = (client.clone(), duplex(BUFFER));
        tokio::spawn(async move { caller.rpc().call("rpc://a/b/c", "", CallOptions::default().upload(source)).await });
        input.write_all(&[0; 2 * BUFFER]).await.unwrap();

        let body = vec![7; 100_000];
        client.kv().put(KEYS, "key", body.clone(), WriteOptions::default()).await.unwrap();
        assert_eq!(client.kv().get(KEYS, "key").await.unwrap(), Some(body.clone()));
        let batch = (0..10).map(|_| QueueEntry::new(vec![7; 10_000]));
        client.queue().send_many(JOBS, batch, SendManyOptions::default()).await.unwrap();
        assert_eq!(client.rpc().call("rpc://a/b/c", body, CallOptions::default()).await.unwrap(), b"100000");
    })
    .await;
}

#[tokio::test]
async fn a_wait_for_a_slot_fails_only_when_nothing_has_moved_for_the_request_timeout() {
    with_one_slot(async |client, clock, film| {
        let mut output = slow_download(client, film).await;
        clock.advance(2 * TIMEOUT); // a wait counts from its own start
        let mut waiting = pin!(client.download(film, sink()));
        assert!(waiting.as_mut().now_or_never().is_none());
        for _ in 0..2 {
            clock.advance(TIMEOUT * 2 / 3);
            assert!(waiting.as_mut().now_or_never().is_none());
            output.read_exact(&mut vec![0; BLOCK]).await.unwrap();
        }
        clock.advance(TIMEOUT * 2 / 3);
        assert!(waiting.as_mut().now_or_never().is_none());
        clock.advance(TIMEOUT / 3);
        let error = waiting.await.unwrap_err();
        assert_eq!((error.code(), error.outcome()), (Code::RequestOverload, Some(Outcome::Rejected)));
        assert!(error.to_string().contains("sdk_attachments_max"), "{error}");
    })
    .await;
}

#[tokio::test]
async fn a_wait_for_a_slot_ends_with_its_caller_its_turn_or_the_client() {
    with_one_slot(async |client, _, film| {
        let output = slow_download(client, film).await;
        assert!(client.download(film, sink()).now_or_never().is_none());
        let mut next = pin!(client.download(film, sink()));
        assert!(next.as_mut().now_or_never().is_none());
        drop(output);
        next.await.unwrap();

        let _output = slow_download(client, film).await;
        let (last, closed) = tokio::join!(client.download(film, sink()), client.close());
        closed.unwrap();
        assert_eq!(last.unwrap_err().code(), Code::ConnClosed);
    })
    .await;
}

/// T-52. A proxy cuts the main connection on the client's side only, so the broker notices nothing.
#[tokio::test]
async fn the_second_session_ends_with_the_session_that_issued_its_ticket() {
    let (broker, clock) = (broker(&["--limit=heartbeat_ms=0"]), ManualClock::default());
    let proxy = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let accept = async || {
        let (client, _) = proxy.accept().await.unwrap();
        (client, TcpStream::connect(broker.url().split_once("://").unwrap().1).await.unwrap())
    };
    let (uploaded, cut) = oneshot::channel();
    let program = async {
        let options = ConnectOptions::new().clock(&clock).token("any");
        let client = options.connect(format!("fitz://{}", proxy.local_addr().unwrap())).await.unwrap();
        client.upload(JOBS, [0; BUFFER].as_slice()).await.unwrap();
        uploaded.send(()).unwrap();
        client
    };
    let relay = async {
        let (mut near, mut far) = accept().await;
        let main = async {
            tokio::select! {
                ended = copy_bidirectional(&mut near, &mut far) => panic!("the main connection has ended: {ended:?}"),
                _ = cut => near.shutdown().await.unwrap(),
            }
        };
        let second = async {
            let (mut near, mut far) = accept().await;
            let _ = copy_bidirectional(&mut near, &mut far).await; // a reset is an end too
        };
        tokio::join!(main, second);
    };
    let both = Box::pin(async { tokio::join!(program, relay) });
    tokio::time::timeout(HOUR / 60, both).await.expect("the second session stays open");
}
