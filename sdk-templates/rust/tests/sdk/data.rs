//! What the scenarios cannot show of single writes, appends, readers and commits: limits, warnings and dropped futures.

use std::pin::pin;
use std::time::Duration;

use fitzwire::testing::ManualClock;
use fitzwire::{
    CallOptions, Code, Commit, CommitPutOptions, ConnectOptions, ConsumeOptions, Error, PeekOptions, QueueEntry,
    QueueMessage, ReadOptions, ReceiveOptions, RpcRequest, SendOptions, ServeOptions, SetOptions, StreamDeleteOptions,
    StreamEntry, WriteOptions,
};
use futures_util::future::try_join_all;
use futures_util::{FutureExt, StreamExt};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::sync::mpsc;

use crate::support::child;
use crate::support::jobs::{JOBS, broker, with_client};
use crate::support::proxy::{COMMIT, Proxy};

const KEYS: &str = "kv://a/b/c";
const LOG: &str = "stream://a/b/c";

fn entry(size: usize) -> StreamEntry {
    StreamEntry { body: vec![7; size], ..StreamEntry::default() }
}

/// W-57.
#[tokio::test]
async fn parked_writers_do_not_block_the_transaction_that_they_wait_for() {
    with_client(ConnectOptions::new().in_flight(2), &[], async |client| {
        let kv = client.kv();
        let mut writers = pin!(try_join_all((0..8).map(|i| kv.set(KEYS, "key", [i], SetOptions::default()))));
        let update = kv.update(KEYS, WriteOptions::default(), async |tx| {
            assert!(writers.as_mut().now_or_never().is_none());
            tx.get("key").await
        });
        assert_eq!(update.await.unwrap(), None);
        let versions = writers.await.unwrap();
        assert!(versions.is_sorted(), "{versions:?}");
        let last = kv.get_entry(KEYS, "key").await.unwrap().unwrap();
        assert_eq!((last.value, last.version, last.expires_at), (vec![7], versions[7], None));
    })
    .await;
}

#[tokio::test]
async fn a_parked_write_that_is_dropped_is_cancelled() {
    with_client(ConnectOptions::new(), &[], async |client| {
        let (kv, options) = (client.kv(), WriteOptions::default());
        let update = kv.update(KEYS, options, async |tx| {
            assert!(kv.put(KEYS, "dropped", "", options).now_or_never().is_none());
            while client.stats().given_up > 0 {
                tx.get("other").await?;
            }
            Ok::<_, Error>(())
        });
        update.await.unwrap();
        kv.put(KEYS, "next", "", options).await.unwrap();
        assert_eq!(kv.get(KEYS, "dropped").await.unwrap(), None);
    })
    .await;
}

#[tokio::test]
async fn the_largest_value_of_a_transaction_fits_a_put() {
    with_client(ConnectOptions::new().body_max(1), &[], async |client| {
        let (kv, options) = (client.kv(), WriteOptions::default());
        let mut value = vec![7; 65_515 - KEYS.len() - 1]; // kv_value_bytes_max
        kv.put(KEYS, "k", &value, options).await.unwrap();
        assert_eq!(kv.get(KEYS, "k").await.unwrap().as_ref(), Some(&value));
        value.push(7);
        let error = kv.put(KEYS, "k", &value, options).await.unwrap_err();
        assert!(error.code() == Code::ConfigInvalid && error.text().contains("body_max"), "{error}");
    })
    .await;
}

/// The transfers run in tasks, which shows that their futures are `Send`.
#[tokio::test]
async fn a_dropped_or_failed_transfer_frees_its_slot() {
    with_client(ConnectOptions::new().transfers(1), &[], async |client| {
        let payload: Vec<u8> = (0..=250).cycle().take(200_000).collect();
        let (mut writer, source) = tokio::io::duplex(1);
        let uploader = client.clone();
        let stalled = tokio::spawn(async move { uploader.upload(JOBS, source).await });
        writer.write_all(&payload[..62_000]).await.unwrap(); // more than a block, so the upload has its slot
        stalled.abort();
        let attachment = client.upload(JOBS, payload.as_slice()).await.unwrap();

        let (downloader, full) = (client.clone(), std::io::Cursor::new(Box::<[u8]>::from([0; 10])));
        let error =
            tokio::spawn(async move { downloader.download(attachment, full).await }).await.unwrap().unwrap_err();
        let cause = std::error::Error::source(&error).and_then(|cause| cause.downcast_ref::<std::io::Error>());
        assert_eq!(error.code(), Code::AttachmentAborted);
        assert_eq!(cause.map(std::io::Error::kind), Some(std::io::ErrorKind::WriteZero));
        let mut copy = Vec::new();
        client.download(attachment, &mut copy).await.unwrap();
        assert!(copy == payload);
    })
    .await;
}

#[tokio::test]
async fn the_streams_of_call_options_serve_one_call() {
    with_client(ConnectOptions::new(), &[], async |client| {
        let answer = |request: RpcRequest| async move {
            request.upload(&b"film"[..]).await?;
            Ok("done")
        };
        let _worker = client.rpc().serve("rpc://a/b", answer, ServeOptions::default()).await.unwrap();
        let (sink, mut reader) = tokio::io::duplex(64);
        let options = CallOptions::default().download(sink);
        assert_eq!(client.rpc().call("rpc://a/b", "", options.clone()).await.unwrap(), b"done");
        let mut film = String::new();
        reader.read_to_string(&mut film).await.unwrap(); // it ends, because the call has dropped the sink
        assert_eq!(film, "film");
        assert_eq!(client.rpc().call("rpc://a/b", "", options).await.unwrap_err().code(), Code::ConfigInvalid);
    })
    .await;
}

/// S-60.
#[tokio::test]
async fn appends_succeed_on_both_sides_of_the_limits_of_one_request() {
    let events = "--limit=stream_batch_events_max=1025";
    for (args, limit) in [(&[events][..], 65_535), (&[events, "--limit=frame_recv_max=5000"], 5000)] {
        with_client(ConnectOptions::new(), args, async |client| {
            let mut writer = client.stream().writer(LOG, 0, WriteOptions::default());
            let sizes = (limit / 2 - 90..limit / 2).map(|size| vec![entry(limit / 2), entry(size)]);
            for entries in sizes.chain([1024, 1025].map(|count| vec![entry(0); count])) {
                let expected = writer.offset();
                assert_eq!(writer.append(&entries).await.unwrap(), expected);
            }
            assert_eq!(client.stream().info(LOG).await.unwrap().next, 2 * 90 + 1024 + 1025);
        })
        .await;
    }
}

/// N-12.
#[tokio::test]
async fn large_requests_wait_for_the_window_in_order_and_without_overload() {
    with_client(ConnectOptions::new().queue_bytes(1 << 16), &[], async |client| {
        let body = |i| vec![7; if i % 4 == 3 { 1 } else { 60_000 }];
        let send = |i| client.queue().send(JOBS, body(i), SendOptions::default()).boxed_local();
        let mut sends: Vec<_> = (0..256).map(send).collect();
        for send in &mut sends {
            assert!(tokio::task::unconstrained(send).now_or_never().is_none());
        }
        sends.truncate(200); // these were never sent
        assert_eq!(client.stats().given_up, 0);
        let ids = try_join_all(sends).await.unwrap();
        assert!(ids.is_sorted(), "{ids:?}");
        assert_eq!(client.queue().peek(JOBS, PeekOptions::default()).count().await, 200);
    })
    .await;
}

/// The test runs itself as a child process, to read its standard error.
#[tokio::test]
async fn removed_records_are_reported_at_most_once_a_second_and_all_are_counted() {
    let Ok(url) = std::env::var("DATA_TEST_BROKER") else {
        let broker = broker(&[]);
        let stderr = child::pass(child::command().env("DATA_TEST_BROKER", broker.url()));
        let lines = [1, 2 + 3].map(|count| format!("fitz.stream.records_removed route={LOG:?} count={count}\n"));
        assert_eq!(stderr, lines.concat());
        return;
    };
    let client = ConnectOptions::new().clock(&ManualClock::default()).connect(url).await.unwrap();
    let (streams, options) = (client.stream(), WriteOptions::default());
    let mut follower = streams.follow(LOG, ReadOptions::default().skip_removed(true));
    for removed in 1..=3 {
        streams.append(LOG, options, &vec![entry(0); removed]).await.unwrap();
        streams.delete(LOG, StreamDeleteOptions::default()).await.unwrap();
        let offset = streams.append(LOG, options, &[entry(0)]).await.unwrap();
        assert_eq!(follower.next().await.unwrap().unwrap().offset, offset);
    }
}

#[tokio::test]
async fn an_invalid_commit_names_its_mistake_and_sends_nothing() {
    let broker = broker(&[]);
    let proxy = Proxy::start(broker.url()).await;
    let client = ConnectOptions::new().body_max(1).connect(&proxy.url).await.unwrap();
    let (one, options) = (Commit::new().check(KEYS, "a", 0), CommitPutOptions::default());
    let large = QueueEntry::new(vec![7; 40_000]);
    for (commit, part, text) in [
        (Commit::new(), None, "1 to 256 parts"),
        ((0..257_u32).fold(Commit::new(), |commit, key| commit.check(KEYS, key.to_be_bytes(), 0)), None, "not 257"),
        (Commit::new().send(JOBS, large.clone()).send(JOBS, large), Some(0), "body_max"),
        (one.clone().put(JOBS, "b", "", options), Some(1), JOBS),
        (one.clone().put(KEYS, "b", "", options.ttl(Duration::MAX)), Some(1), "ttl"),
        (one.clone().send(JOBS, QueueEntry::new("").delay(Duration::MAX)), Some(1), "delay"),
        (one.clone().fence_token("lease://a/b/c", 1, format!("+{}", "0".repeat(31))), None, "broker_lifetime"),
    ] {
        let error = client.commit(&commit).await.unwrap_err();
        assert_eq!((error.code(), error.part()), (Code::ConfigInvalid, part), "{error}");
        assert!(error.text().contains(text), "{error}");
    }
    client.commit(&one).await.unwrap();
    assert_eq!(proxy.seen(COMMIT), 1);
}

#[tokio::test]
async fn a_handler_commits_again_after_a_rejected_or_dropped_commit_but_not_after_a_success() {
    with_client(ConnectOptions::new(), &[], async |client| {
        client.queue().send(JOBS, "", SendOptions::default()).await.unwrap();
        let (report, mut reports) = mpsc::unbounded_channel();
        let handler = move |message: QueueMessage| {
            let report = report.clone();
            async move {
                let commit = Commit::new().put(KEYS, "done", "", CommitPutOptions::default());
                let rejected = commit.clone().check(KEYS, "absent", 1);
                assert!(message.commit(&rejected).now_or_never().is_none());
                for commit in [&rejected, &commit, &commit] {
                    let result = message.commit(commit).await;
                    report.send(result.map(|results| results.len()).map_err(|error| (error.code(), error.part())))?;
                }
                Ok(())
            }
        };
        let consumer = client.queue().consume(JOBS, handler, ConsumeOptions::default()).await.unwrap();
        for expected in [Err((Code::KvVersionConflict, Some(1))), Ok(1), Err((Code::HandleStale, None))] {
            assert_eq!(reports.recv().await, Some(expected));
        }
        consumer.drain().await.unwrap();
        assert_eq!(client.queue().peek(JOBS, PeekOptions::default()).count().await, 0);
    })
    .await;
}

///
#[tokio::test]
async fn the_messages_of_a_commit_carry_injected_headers() {
    let hook = || ["own", "added"].map(|name| (name.to_owned(), "hook".to_owned()));
    with_client(ConnectOptions::new().inject(hook), &[], async |client| {
        client.commit(&Commit::new().send(JOBS, QueueEntry::new("").headers([("own", "caller")]))).await.unwrap();
        let message = client.queue().receive(JOBS, ReceiveOptions::default()).await.unwrap().remove(0);
        assert_eq!([&message.headers["own"], &message.headers["added"]], ["caller", "hook"]);
    })
    .await;
}
