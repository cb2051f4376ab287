//! A proxy that makes a broker look like one of an older release.

use std::io;
use std::sync::Arc;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Notify;

pub const JOB_CONTROL: u64 = 1 << 28;
pub const JOB_ENDINGS: u64 = 1 << 33;
pub const ORDERLY_CLOSE: u64 = 1 << 39;
pub const JOB_HISTORY: u64 = 1 << 42;

/// Returns the URL of a proxy that hides capabilities of a broker. It forwards one connection at a time.
pub async fn without(capabilities: u64, url: &str) -> String {
    cuttable(capabilities, url).await.0
}

/// As [`without`], and also returns a way to cut the connection.
pub async fn cuttable(hidden: u64, url: &str) -> (String, Arc<Notify>) {
    let (listener, cut) = (TcpListener::bind("127.0.0.1:0").await.unwrap(), Arc::new(Notify::new()));
    let (own, cutting) = (format!("fitz://{}", listener.local_addr().unwrap()), Arc::clone(&cut));
    let target = url.strip_prefix("fitz://").unwrap().to_owned();
    tokio::spawn(async move {
        loop {
            let (mut client, _) = listener.accept().await.unwrap();
            let mut broker = TcpStream::connect(&target).await.unwrap();
            client.set_nodelay(true).and(broker.set_nodelay(true)).unwrap();
            let ((mut from_client, mut to_client), (mut replies, mut requests)) = (client.split(), broker.split());
            let answer = async {
                let mut hello = vec![0; replies.read_u32().await? as usize];
                replies.read_exact(&mut hello).await?;
                hide(hidden, &mut hello);
                to_client.write_u32(hello.len().try_into().map_err(io::Error::other)?).await?;
                tokio::io::copy(&mut hello.as_slice().chain(replies), &mut to_client).await
            };
            tokio::select! {
                _ = tokio::io::copy(&mut from_client, &mut requests) => {}
                _ = answer => {}
                () = cutting.notified() => {}
            }
        }
    });
    (own, cut)
}

/// Clears capabilities in the broker's hello.
fn hide(capabilities: u64, hello: &mut [u8]) {
    const LOW: usize = 5; // after the record's type and length, and the version
    let high = hello.len() - 4; // its last field
    for (at, bits) in (high..).take(4).chain(LOW..).zip(capabilities.to_be_bytes()) {
        hello[at] &= !bits;
    }
}
