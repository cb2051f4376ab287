//! What a client asks of the memory. The tests are one, because others at the same time would count.
#![cfg(target_os = "linux")]

use std::time::Duration;

use fitzwire::{AcquireOptions, ConnectOptions, ObserveOptions};
use futures_util::future::join_all;
use tokio::io::AsyncWriteExt;
use tokio::net::TcpListener;

use crate::support::child;
use crate::support::jobs::broker;

const MAX_FRAME: usize = 1 << 20;
const SECOND: Duration = Duration::from_secs(1);

/// Connects to a server that sends the same bytes to everybody and nothing else, and returns what the clients say.
/// The server has no thread, whose memory would count.
async fn receive(bytes: &[u8], clients: usize, timeout: Duration) -> Vec<String> {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("there is a port");
    let url = format!("fitz://{}", listener.local_addr().expect("it has one"));
    let serve = async {
        let mut open = Vec::new();
        while let Ok((mut stream, _)) = listener.accept().await {
            let _ = stream.write_all(bytes).await;
            open.push(stream);
        }
    };
    let patience = ConnectOptions::new().connect_timeout(timeout).max_frame(MAX_FRAME);
    let connect = async |_| patience.clone().connect(&url).await.expect_err("it is no broker").to_string();
    tokio::select! {
        problems = join_all((0..clients).map(connect)) => problems,
        () = serve => panic!("the server has ended"),
    }
}

/// Returns a number of bytes that Linux knows of the process.
fn memory(name: &str) -> usize {
    let status = std::fs::read_to_string("/proc/self/status").expect("this is Linux");
    let line = status.lines().find_map(|line| line.strip_prefix(name)).expect("it has the line");
    line.trim_matches(|c: char| !c.is_ascii_digit()).parse::<usize>().expect("it is a number") * 1024
}

/// D-1.
async fn a_length_alone_allocates_nothing() {
    receive(b"\0\x10\0\0\x02", 1, SECOND).await; // the first time takes memory that stays
    let before = memory("VmPeak:");
    let problems = receive(b"\0\x10\0\0\x02", 100, SECOND).await;
    let grown = memory("VmPeak:") - before;
    assert!(problems.iter().all(|text| text.contains("within the connect timeout")), "{problems:?}");
    assert!(grown < 10 * MAX_FRAME, "{grown} bytes");
}

async fn a_length_that_is_too_large_ends_the_connection() {
    for length in [b"\0\x10\0\x01", b"\xff\xff\xff\xff", b"\0\0\0\0"] {
        let problems = receive(length, 1, 60 * SECOND).await;
        assert!(problems[0].contains("too large"), "{problems:?}");
    }
}

async fn leases_and_streams_that_are_over_leave_nothing() {
    let broker = broker(&[]);
    let client = fitzwire::connect(broker.url()).await.expect("it is there");
    let mut before = 0;
    for round in 0..200 {
        if round == 20 {
            before = memory("VmRSS:");
        }
        let cycle = async |i| {
            let terms = AcquireOptions::ttl(Duration::from_secs(30));
            let lease = client.lease().acquire(format!("lease://a/{round}/{i}"), terms).await.expect("it is free");
            lease.release().await.expect("it is held");
        };
        join_all((0..100).map(cycle)).await;
    }
    let grown = memory("VmRSS:").saturating_sub(before);
    assert!(grown < 1 << 20, "{grown} bytes for 18,000 leases");
    let observer = client.lease().observe("lease://**", ObserveOptions::default()).expect("it is a selector");
    let before = memory("VmRSS:");
    for _ in 0..50_000 {
        drop((client.status_changes(), observer.status_changes(), observer.changes()));
    }
    let grown = memory("VmRSS:").saturating_sub(before);
    assert!(grown < 1 << 20, "{grown} bytes for streams that were dropped");
    client.close().await.unwrap();
}

#[tokio::test]
async fn memory_has_bounds() {
    if child::passed_alone() {
        return;
    }
    a_length_alone_allocates_nothing().await;
    a_length_that_is_too_large_ends_the_connection().await;
    Box::pin(leases_and_streams_that_are_over_leave_nothing()).await;
}
