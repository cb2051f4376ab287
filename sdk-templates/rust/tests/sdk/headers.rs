//! What the scenarios cannot show of the headers of records and calls: their limits, and the telemetry hooks.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use fitzwire::{
    CallOptions, Code, Commit, CommitAppendOptions, ConnectOptions, QueueEntry, ReadOptions, ReceiveOptions,
    RpcRequest, ServeOptions, StreamConsumeOptions, StreamConsumerInfoOptions, StreamEntry, WriteOptions,
};
use futures_util::TryStreamExt;

use crate::support::jobs::{JOBS, with_client};

const LOG: &str = "stream://a/b/c";
const CALLS: &str = "rpc://a/b";

fn traced() -> ConnectOptions {
    ConnectOptions::new().inject(|| [("trace".to_owned(), "hook".to_owned())])
}

fn numbered(count: usize) -> BTreeMap<String, String> {
    (0..count).map(|number| (number.to_string(), String::new())).collect()
}

fn entry(size: usize) -> StreamEntry {
    StreamEntry { body: vec![7; size], ..StreamEntry::default() }
}

async fn count_headers(request: RpcRequest) -> Result<String, Box<dyn std::error::Error + Send + Sync>> {
    Ok(request.headers.len().to_string())
}

/// S-60, S-66.
#[tokio::test]
async fn records_keep_their_headers_on_both_sides_of_the_limits_of_one_request() {
    with_client(ConnectOptions::new(), &[], async |client| {
        let (streams, headers) = (client.stream(), numbered(2));
        let mut writer = streams.writer(LOG, 0, WriteOptions::default().buffered(true));
        let pairs = (32_640..32_680).map(|size| vec![32_760, size]);
        let mut sizes = Vec::new();
        for batch in pairs.chain((65_360..65_372).map(|size| vec![size])) {
            let entries: Vec<_> = batch.iter().map(|&size| entry(size).headers(&headers)).collect();
            writer.append_with_headers(&entries).await.unwrap();
            sizes.extend(batch);
        }
        let records: Vec<_> = streams.read(LOG, ReadOptions::default()).try_collect().await.unwrap();
        assert_eq!(records.iter().map(|record| record.body.len()).collect::<Vec<_>>(), sizes);
        assert!(records.iter().all(|record| record.headers == headers));
    })
    .await;
}

/// S-66.
#[tokio::test]
async fn the_fullest_append_goes_without_the_headers_of_the_hook() {
    with_client(traced(), &[], async |client| {
        let entries = vec![entry(32_768); 128]; // stream_batch_bytes_max
        assert_eq!(client.stream().append(LOG, WriteOptions::default(), &entries).await.unwrap(), 0);
    })
    .await;
}

/// S-66.
#[tokio::test]
async fn a_record_at_a_limit_goes_without_the_headers_of_the_hook_and_its_neighbours_keep_them() {
    with_client(traced(), &[], async |client| {
        let largest = 65_403 - LOG.len(); // stream_record_bytes_max
        let entries = [entry(0).headers(numbered(24)), entry(largest).into(), entry(0).into()];
        client.stream().append_with_headers(LOG, WriteOptions::default(), &entries).await.unwrap();
        let commit = Commit::new().append_with_headers(LOG, entries[0].clone(), CommitAppendOptions::default());
        client.commit(&commit.send(JOBS, QueueEntry::new(""))).await.unwrap();
        let counts = client.stream().read(LOG, ReadOptions::default()).map_ok(|record| record.headers.len());
        assert_eq!(counts.try_collect::<Vec<_>>().await.unwrap(), [24, 0, 1, 24]);
        let message = client.queue().receive(JOBS, ReceiveOptions::default()).await.unwrap().remove(0);
        assert_eq!(message.headers["trace"], "hook");
    })
    .await;
}

/// P-47.
#[tokio::test]
async fn the_hooks_trace_a_call_unless_it_is_at_a_limit() {
    let extracted = Arc::new(Mutex::new(Vec::new()));
    let seen = Arc::clone(&extracted);
    let options = traced().extract(move |headers| {
        seen.lock().unwrap().push(headers.contains_key("trace"));
        tracing::Span::none()
    });
    with_client(options, &[], async |client| {
        let _worker = client.rpc().serve(CALLS, count_headers, ServeOptions::default()).await.unwrap();
        for (size, own, expected) in [(0, 31, "32"), (0, 32, "32"), (65_505 - CALLS.len(), 0, "0")] {
            let answer = client.rpc().call(CALLS, vec![7; size], CallOptions::default().headers(numbered(own))).await;
            assert_eq!(answer.unwrap(), expected.as_bytes());
        }
    })
    .await;
    assert_eq!(*extracted.lock().unwrap(), [true, false, false]);
}

/// P-28.
#[tokio::test]
async fn headers_give_no_budget_to_a_call_without_a_timeout() {
    with_client(traced(), &[], async |client| {
        let answer = |request: RpcRequest| async move { Ok(format!("{:?} {}", request.budget, request.headers.len())) };
        let _worker = client.rpc().serve(CALLS, answer, ServeOptions::default()).await.unwrap();
        let mut frames = client.rpc().stream(CALLS, "", CallOptions::default());
        assert_eq!(frames.next().await.unwrap().unwrap(), b"None 1");
    })
    .await;
}

/// S-95.
#[tokio::test]
async fn an_invalid_option_of_the_handlers_creates_no_consumer() {
    with_client(ConnectOptions::new(), &[], async |client| {
        let (streams, options) = (client.stream(), StreamConsumeOptions::default());
        for options in [options.clone().concurrency(0), options.prefetch(u32::MAX)] {
            let error = streams.consume(LOG, JOBS, |_| async { Ok(()) }, options).await.err().unwrap();
            assert_eq!(error.code(), Code::ConfigInvalid);
        }
        let error = streams.consumer_info(JOBS, StreamConsumerInfoOptions::default()).await.unwrap_err();
        assert_eq!(error.code(), Code::StreamConsumerNotFound);
    })
    .await;
}
