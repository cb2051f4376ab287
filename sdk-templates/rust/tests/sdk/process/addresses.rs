//! Lists of addresses, and failover between them.

use std::time::Duration;

use fitzwire::testing::{BrokerProcess, ManualClock};
use fitzwire::{Client, Code, ConnState, ConnectOptions, Error};
use tokio::io::AsyncReadExt;
use tokio::net::{TcpListener, TcpStream};

use crate::support::child;
use crate::support::fitzd::BINARY;
use crate::support::jobs::{BROKER_URL, broker};
use crate::support::network::{Network, simulate};

/// The longest delay before the first attempt to reconnect.
const FIRST_BACKOFF: Duration = Duration::from_millis(250);

async fn listen() -> (TcpListener, String) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("fitz://{}", listener.local_addr().unwrap());
    (listener, url)
}

pub async fn failure(url: &str) -> Error {
    fitzwire::connect(url).await.unwrap_err()
}

#[tokio::test]
async fn a_bad_address_is_rejected_before_connecting() {
    let pin = format!("sha256:{}@", "a".repeat(64));
    for (url, expected) in [
        ("fitz://127.0.0.1:1,fitzs://127.0.0.1:1".to_owned(), "must not mix"),
        ("quic://127.0.0.1:1,fitz://127.0.0.1:1".to_owned(), "must not mix"),
        ("quic://127.0.0.1:1/path".to_owned(), "only scheme, host, port"),
        ("fitz://127.0.0.1:1, fitz://127.0.0.1:0".to_owned(), "the port must be"),
        ("fitz://127.0.0.1:1,127.0.0.1:2".to_owned(), "needs its scheme"),
        ("ws://127.0.0.1:1/?via=a,ws://127.0.0.1:1".to_owned(), "only scheme, host, port"),
        ("unix://relative/path".to_owned(), "unix:///absolute/path"),
        ("unix:///a?b".to_owned(), "unix:///absolute/path"),
        ("unix:///a%00".to_owned(), "unix:///absolute/path"),
        ("unix:///a%2".to_owned(), "unix:///absolute/path"),
        (format!("unix:///{}", "é".repeat(54)), "the socket path has 109 bytes, and the limit is 10"),
        (format!("unix://{pin}/a"), "a pinned key needs TLS"),
        (format!("fitz://{pin}127.0.0.1:1"), "a pinned key needs TLS"),
        (format!("ws://{pin}127.0.0.1:1"), "a pinned key needs TLS"),
        ("fitzs://sha256:abc@127.0.0.1:1".to_owned(), "64 hex digits"),
        ("fitzs://user:secret@127.0.0.1:1".to_owned(), "only scheme, host, port"),
    ] {
        let error = failure(&url).await;
        assert!(error.code() == Code::ConfigInvalid && error.text().contains(expected), "{url}: {error}");
    }
}

#[tokio::test]
async fn a_comma_in_a_path_does_not_make_a_list() {
    let (listener, url) = listen().await;
    tokio::spawn(fitzwire::connect(format!("{}/a,b", url.replace("fitz:", "ws:"))));
    let mut request = [0; 9];
    listener.accept().await.unwrap().0.read_exact(&mut request).await.unwrap();
    assert_eq!(&request, b"GET /a,b ");
}

#[tokio::test]
async fn a_frozen_node_is_passed_over_and_its_connection_closed() {
    let broker = BrokerProcess::start_binary(&*BINARY, &[]).unwrap();
    let (frozen, url) = listen().await;
    let by_name = broker.url().replace("127.0.0.1", "localhost");
    let client = fitzwire::connect(format!("{url},{by_name}")).await.unwrap();
    assert!(!client.lease().query("lease://a/b/c").await.unwrap().held);
    frozen.accept().await.unwrap().0.read_to_end(&mut Vec::new()).await.unwrap();
}

/// Waits for a session and returns its broker lifetime. The clock passes only the backoff, so a slow target is never
/// overtaken by the next one.
async fn session(client: &Client, clock: &ManualClock, number: u64) -> String {
    while client.status().sessions < number {
        clock.advance(clock.next().filter(|&time| time <= FIRST_BACKOFF).unwrap_or_default());
        tokio::task::yield_now().await;
    }
    client.status().broker_lifetime
}

#[tokio::test]
async fn after_a_lost_connection_the_next_address_comes_first() {
    let [first, second] = [(); 2].map(|()| BrokerProcess::start_binary(&*BINARY, &[]).unwrap());
    let (relay, url) = listen().await;
    let (cut, mut cuts) = tokio::sync::mpsc::unbounded_channel();
    let upstream = first.url().replace("fitz://", "");
    tokio::spawn(async move {
        while let Ok((mut down, _)) = relay.accept().await {
            let mut up = TcpStream::connect(&upstream).await.unwrap();
            tokio::select! {
                _ = tokio::io::copy_bidirectional(&mut down, &mut up) => {}
                _ = cuts.recv() => {}
            }
        }
    });
    let clock = ManualClock::default();
    let options = ConnectOptions::new().clock(&clock).random(|| 0.0);
    let client = options.connect(format!("{url}, {}", second.url())).await.unwrap();
    let at_first = session(&client, &clock, 1).await;
    cut.send(()).unwrap();
    assert_ne!(session(&client, &clock, 2).await, at_first);
    drop(second);
    assert_eq!(session(&client, &clock, 3).await, at_first);
}

/// Ends eight sessions that each last for a time, and returns how long the last reconnect took.
async fn last_outage(network: &Network, lasting: Duration, end: fn(&Network)) -> Duration {
    let (clock, client) = (&network.clock, network.client().await);
    let mut changes = client.status_changes();
    let mut outage = Duration::ZERO;
    for ended in 1..=8 {
        clock.sleep(lasting).await;
        let began = clock.now();
        end(network);
        while changes.next().await.is_some_and(|now| now.state != ConnState::Ready || now.sessions <= ended) {}
        outage = clock.now().saturating_sub(began);
    }
    client.close().await.unwrap();
    outage
}

#[test]
fn the_backoff_starts_over_after_a_failover_but_not_in_a_crash_loop() {
    simulate(async |network| {
        let (stable, short) = (Duration::from_secs(1), Duration::from_millis(900));
        assert!(last_outage(network, stable, Network::restart).await <= FIRST_BACKOFF);
        assert!(last_outage(network, short, Network::restart).await >= 10 * FIRST_BACKOFF);
        assert!(last_outage(network, stable, Network::cut).await >= 10 * FIRST_BACKOFF);
    });
}

/// W-25.
#[tokio::test]
async fn a_short_address_in_the_environment_connects_and_follows_the_tls_variables() {
    if std::env::var_os(BROKER_URL).is_none() {
        let broker = broker(&[]);
        let short = broker.url().trim_start_matches("fitz://");
        for server_name in ["", "broker"] {
            let variables = [(BROKER_URL, short), ("FITZ_URL", short), ("FITZ_SERVER_NAME", server_name)];
            child::pass(child::command().envs(variables));
        }
        return;
    }
    let connected = fitzwire::connect(" ").await.map(drop).map_err(|error| error.code());
    let plain = std::env::var("FITZ_SERVER_NAME").unwrap().is_empty();
    assert_eq!(connected, if plain { Ok(()) } else { Err(Code::ConnRefused) }); // the broker has no TLS
}
