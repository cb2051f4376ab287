//! What the SDK costs, beside the least that any program needs for the same:
//! `cargo bench --manifest-path driver/Cargo.toml --bench sdk`

#![allow(clippy::cast_possible_truncation, reason = "small numbers")]

#[path = "../../tests/sdk/support/fitzd.rs"]
mod fitzd;

use std::fmt::Write;
use std::hint::black_box;
use std::time::{Duration, Instant};

use fitzwire::testing::{ManualClock, RECORDS, push_record};
use fitzwire::{AcquireOptions, Client, ConnectOptions, ObserveOptions};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc;

const ROUNDS: usize = 9;
const ITEMS: u64 = 100_000;
const SELECTOR: &str = "lease://a/b/*";

/// Prints how much longer something takes than a floor. Both run in turn, and the best round of each counts, so that the
/// ratio says something on a machine that has other work too.
async fn compare(what: &str, times: u32, work: impl AsyncFn(), floor_is: &str, floor: impl AsyncFn()) {
    let (mut best, mut least) = (Duration::MAX, Duration::MAX);
    for _ in 0..ROUNDS {
        let began = Instant::now();
        floor().await;
        let between = Instant::now();
        work().await;
        least = least.min(between - began);
        best = best.min(between.elapsed());
    }
    let (ratio, each) = (best.as_secs_f64() / least.as_secs_f64(), best / times);
    println!("{ratio:8.1} × {floor_is}: {what} ({each:?}, {:.0} per second)", 1.0 / each.as_secs_f64());
}

/// A change of a lease, with what somebody would write for this one message, without any check.
struct Change<'a> {
    subscription: u64,
    revision: u64,
    route: &'a str,
    owner: &'a str,
    incarnation: u64,
    acquired_at: &'a str,
    expires_in: u64,
    renewals: u32,
}

impl<'a> Change<'a> {
    fn write(&self) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(128);
        bytes.extend(self.subscription.to_be_bytes());
        bytes.extend(self.revision.to_be_bytes());
        bytes.push(1);
        for text in [self.route, self.owner] {
            bytes.extend((text.len() as u32).to_be_bytes());
            bytes.extend(text.as_bytes());
        }
        bytes.extend(self.incarnation.to_be_bytes());
        bytes.extend((self.acquired_at.len() as u32).to_be_bytes());
        bytes.extend(self.acquired_at.as_bytes());
        bytes.extend(self.expires_in.to_be_bytes());
        bytes.extend(self.renewals.to_be_bytes());
        bytes
    }

    fn read(mut bytes: &'a [u8]) -> Option<Self> {
        fn cut<'a, const N: usize>(bytes: &mut &'a [u8]) -> Option<&'a [u8; N]> {
            let (first, rest) = bytes.split_first_chunk()?;
            *bytes = rest;
            Some(first)
        }
        fn text<'a>(bytes: &mut &'a [u8]) -> Option<&'a str> {
            let length = u32::from_be_bytes(*cut(bytes)?) as usize;
            let (text, rest) = bytes.split_at_checked(length)?;
            *bytes = rest;
            std::str::from_utf8(text).ok()
        }
        let bytes = &mut bytes;
        let subscription = u64::from_be_bytes(*cut(bytes)?);
        let revision = u64::from_be_bytes(*cut(bytes)?);
        cut::<1>(bytes)?;
        Some(Self {
            subscription,
            revision,
            route: text(bytes)?,
            owner: text(bytes)?,
            incarnation: u64::from_be_bytes(*cut(bytes)?),
            acquired_at: text(bytes)?,
            expires_in: u64::from_be_bytes(*cut(bytes)?),
            renewals: u32::from_be_bytes(*cut(bytes)?),
        })
    }
}

/// Makes the change that gives a route to another holder.
fn change(revision: u64, subscription: u64) -> Vec<u8> {
    let mut route = String::from("lease://a/b/");
    let _ = write!(route, "{:06}", revision % ITEMS);
    let (acquired_at, owner) = ("2030-01-02T03:04:05.678Z", "worker-7");
    Change {
        subscription,
        revision,
        route: &route,
        owner,
        incarnation: revision,
        acquired_at,
        expires_in: 30,
        renewals: 0,
    }
    .write()
}

async fn codec() {
    let changed = RECORDS.iter().find(|record| record.name == "lease.changed").expect("it is in the specification");
    let value = change(7, 5);
    assert_eq!((changed.copy)(&value).as_ref(), Ok(&value));
    let copy = async || (0..10_000).for_each(|_| drop(black_box((changed.copy)(black_box(&value)))));
    let by_hand =
        async || (0..10_000).for_each(|_| drop(black_box(Change::read(black_box(&value)).map(|one| one.write()))));
    compare("read and write a change", 10_000, copy, "codec by hand", by_hand).await;
}

/// A relay between a broker and one client, which adds changes of the client's first registration.
struct Feed {
    _broker: fitzd::Fitzd,
    messages: mpsc::UnboundedSender<Vec<u8>>,
}

impl Feed {
    async fn start() -> (Self, Client) {
        let broker = fitzd::Fitzd::start(&["--limit=heartbeat_ms=0"]);
        let upstream = TcpStream::connect(broker.url.trim_start_matches("fitz://")).await.expect("there is a broker");
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("there is a port");
        let url = format!("fitz://{}", listener.local_addr().expect("it has one"));
        let (messages, added) = mpsc::unbounded_channel();
        tokio::spawn(relay(listener, upstream, added));
        let options = ConnectOptions::new().clock(&ManualClock::default()); // nothing is due meanwhile
        (Self { _broker: broker, messages }, options.connect(url).await.expect("it is there"))
    }

    /// Sends a message for each of some revisions.
    fn send(&self, revisions: std::ops::Range<u64>) {
        let changed = RECORDS.iter().find(|record| record.name == "lease.changed").expect("it is in the specification");
        let mut bytes = Vec::new();
        for revision in revisions {
            let mut message = Vec::new();
            push_record(&mut message, changed.kind, &change(revision, 1));
            bytes.extend((message.len() as u32).to_be_bytes());
            bytes.extend(message);
        }
        self.messages.send(bytes).expect("the relay runs");
    }
}

/// Forwards one connection. The broker has nothing to say while messages are added, so none splits one of its own.
async fn relay(
    listener: TcpListener,
    mut broker: TcpStream,
    mut added: mpsc::UnboundedReceiver<Vec<u8>>,
) -> std::io::Result<()> {
    let (mut client, _) = listener.accept().await?;
    client.set_nodelay(true)?;
    loop {
        tokio::select! {
            ended = tokio::io::copy_bidirectional(&mut client, &mut broker) => return ended.map(drop),
            Some(bytes) = added.recv() => client.write_all(&bytes).await?,
        }
    }
}

fn read_by_hand(count: u64) {
    (0..count).for_each(|i| drop(black_box(Change::read(&change(i, 1)).map(|one| one.route.to_owned()))));
}

async fn changes() {
    let (feed, client) = Feed::start().await;
    let changes = client
        .lease()
        .subscribe(SELECTOR, fitzwire::SubscribeOptions::default().buffer(1000))
        .await
        .expect("it is a selector");
    let changes = tokio::sync::Mutex::new(changes);
    let receive = async || {
        feed.send(0..1000);
        let mut changes = changes.lock().await;
        for _ in 0..1000 {
            changes.next().await.expect("it goes on").expect("there is room");
        }
    };
    compare("send and receive a change", 1000, receive, "codec by hand", async || read_by_hand(1000)).await;
    client.close().await.expect("it has no outbox");
}

async fn view() {
    let (feed, client) = Feed::start().await;
    let observer = client.lease().observe(SELECTOR, ObserveOptions::default()).expect("it is a selector");
    observer.ready().await.expect("it can be listed");
    let revision = std::cell::Cell::new(ITEMS);
    let apply = async |count: u64| {
        let end = revision.get() + count;
        feed.send(revision.replace(end)..end);
        while observer.status().notifications < end - ITEMS {
            tokio::task::yield_now().await;
        }
    };
    apply(ITEMS).await;
    assert_eq!(observer.snapshot().map(|view| view.len() as u64), Some(ITEMS));
    compare(
        "change a view of 100,000 leases",
        1000,
        async || apply(1000).await,
        "codec by hand",
        async || {
            read_by_hand(1000);
        },
    )
    .await;
    let copied: Vec<_> = (0..ITEMS).map(std::sync::Arc::new).collect();
    let snapshots = async || {
        for _ in 0..10 {
            let view = observer.snapshot();
            apply(1).await;
            drop(view);
        }
    };
    compare("snapshot of 100,000 leases, then a change", 10, snapshots, "copy of an array", async || {
        (0..10).for_each(|_| drop(black_box(copied.clone())));
    })
    .await;
    client.close().await.expect("it has no outbox");
}

/// Sends back whatever it gets.
async fn echo() -> TcpStream {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").expect("there is a port");
    let address = listener.local_addr().expect("it has one");
    std::thread::spawn(move || {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_io().build().expect("it needs nothing");
        runtime.block_on(async {
            let (stream, _) = listener.accept().expect("somebody connects");
            stream.set_nonblocking(true).and_then(|()| stream.set_nodelay(true)).expect("it is open");
            let mut stream = TcpStream::from_std(stream).expect("it is open");
            let (mut reader, mut writer) = stream.split();
            tokio::io::copy(&mut reader, &mut writer).await
        })
    });
    let stream = TcpStream::connect(address).await.expect("it listens");
    stream.set_nodelay(true).expect("it is open");
    stream
}

async fn loopback() {
    let broker = fitzd::Fitzd::start(&[]);
    let client = fitzwire::connect(&broker.url).await.expect("there is a broker");
    let stream = tokio::sync::Mutex::new(echo().await);
    let lease = async || {
        for _ in 0..500 {
            let terms = AcquireOptions::ttl(Duration::from_secs(60));
            let lease = client.lease().acquire("lease://a/b/c", terms).await.expect("it is free");
            lease.release().await.expect("it is held");
        }
    };
    let echoes = async || {
        let (mut stream, mut message) = (stream.lock().await, [0; 80]); // about what an ACQUIRE takes
        for _ in 0..1000 {
            stream.write_all(&message).await.expect("it is there");
            stream.read_exact(&mut message).await.expect("it answers");
        }
    };
    compare("acquire and release", 500, lease, "two echoes over TCP", echoes).await;
    client.close().await.expect("it has no outbox");
}

#[tokio::main(flavor = "current_thread")]
async fn main() {
    codec().await;
    changes().await;
    view().await;
    loopback().await;
}
