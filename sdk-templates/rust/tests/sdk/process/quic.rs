//! QUIC, against a real broker.

mod streams;

use std::net::SocketAddr;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use fitzwire::{AcquireOptions, Client, Code, ConnectOptions, WriteOptions};
use futures_util::future::join_all;
use tokio::net::UdpSocket;
use tokio::sync::{mpsc, oneshot};

use super::addresses::failure;
use super::pins::Identity;
use crate::support::fitzd::BINARY;
use crate::support::jobs::{HOUR, eventually};

const LEASE: &str = "lease://a/b/c";
const KEYS: &str = "kv://a/b/c";
const BLOCKED: &str = "UDP may be blocked, or no broker listens there with --quic";

/// A broker with a QUIC listener, whose address `BrokerProcess` does not tell.
struct Broker {
    process: Child,
    identity: Identity,
    quic: SocketAddr,
    tcp: SocketAddr,
}

impl Broker {
    async fn start(name: &str, flags: &[&str]) -> Self {
        let identity = Identity::new(name);
        let file = identity.key.with_file_name("addresses.json");
        let _ = std::fs::remove_file(&file);
        let mut command = Command::new(&*BINARY);
        command.args("--quic=127.0.0.1:0 --tcp=127.0.0.1:0 --http=off --admin=off --storage=memory".split(' '));
        command.arg("--tls-cert").arg(&identity.certificate).arg("--tls-key").arg(&identity.key);
        command.arg("--addresses-file").arg(&file).arg("--exit-with-stdin").args(flags);
        let process = command.stdin(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap();
        let addresses = eventually(async || {
            tokio::time::sleep(Duration::from_millis(10)).await;
            std::fs::read(&file).ok()
        });
        let addresses: serde_json::Value = serde_json::from_slice(&addresses.await).unwrap();
        let [quic, tcp] = ["quic", "tcp"].map(|listener| addresses[listener].as_str().unwrap().parse().unwrap());
        Self { process, identity, quic, tcp }
    }

    fn url(&self, address: SocketAddr) -> String {
        format!("quic://{}@{address}", self.identity.pin)
    }
}

impl Drop for Broker {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

async fn socket() -> UdpSocket {
    UdpSocket::bind("127.0.0.1:0").await.unwrap()
}

async fn is_held(client: &Client) -> bool {
    client.lease().query(LEASE).await.unwrap().held
}

/// Forwards the datagrams of one client. On request it changes its source port, as a NAT does.
async fn relay(near: UdpSocket, broker: SocketAddr, mut changes: mpsc::Receiver<oneshot::Sender<()>>) {
    let (mut far, mut client) = (socket().await, None);
    let (mut up, mut down) = (vec![0; 65536], vec![0; 65536]);
    loop {
        tokio::select! {
            Ok((size, from)) = near.recv_from(&mut up) => {
                client = Some(from);
                far.send_to(&up[..size], broker).await.unwrap();
            }
            Ok((size, from)) = far.recv_from(&mut down) => if from == broker {
                near.send_to(&down[..size], client.unwrap()).await.unwrap();
            },
            Some(changed) = changes.recv() => {
                far = socket().await;
                changed.send(()).unwrap();
            }
        }
    }
}

#[tokio::test]
async fn a_lease_survives_changes_of_the_clients_address() {
    let (broker, near) = (Broker::start("quic-moving", &[]).await, socket().await);
    let (url, (change, changes)) = (broker.url(near.local_addr().unwrap()), mpsc::channel(1));
    tokio::spawn(relay(near, broker.quic, changes));
    let client = fitzwire::connect(url).await.unwrap();
    let _lease = client.lease().acquire(LEASE, AcquireOptions::ttl(HOUR)).await.unwrap();
    for _ in 0..3 {
        let (changed, done) = oneshot::channel();
        change.send(changed).await.unwrap();
        done.await.unwrap();
        assert!(is_held(&client).await);
    }
    assert_eq!(client.status().sessions, 1);
    client.close().await.unwrap();
    assert!(!is_held(&fitzwire::connect(broker.url(broker.quic)).await.unwrap()).await);
}

#[tokio::test]
async fn large_bodies_travel_side_by_side_with_and_without_tickets() {
    let broker = Broker::start("quic-bodies", &[]).await;
    for token in ["", "any"] {
        let client = ConnectOptions::new().token(token).connect(broker.url(broker.quic)).await.unwrap();
        let round_trip = async |number: u8| {
            let body = vec![number; if number == 0 { 2 << 20 } else { 100_000 }];
            client.kv().put(KEYS, [number], body.clone(), WriteOptions::default()).await.unwrap();
            assert!(client.kv().get(KEYS, [number]).await.unwrap() == Some(body), "body {number} differs");
        };
        join_all((0..20).map(round_trip)).await;
        client.close().await.unwrap();
    }
}

#[tokio::test]
async fn the_broker_is_verified_by_a_ca_or_a_pin() {
    let (broker, other) = (Broker::start("quic-verified", &[]).await, Identity::new("quic-other"));
    let url = format!("quic://{}", broker.quic);
    let trusting = || ConnectOptions::new().ca_file(&broker.identity.certificate);
    assert!(!is_held(&trusting().server_name("other").connect(&url).await.unwrap()).await);

    let wrong_pin = format!("the broker's key is {}, but the address pins {}", broker.identity.pin, other.pin);
    for (error, expected) in [
        (trusting().connect(&url).await.unwrap_err(), "not valid for name"),
        (failure(&url).await, "UnknownIssuer"),
        (failure(&format!("quic://{}@{}", other.pin, broker.quic)).await, &wrong_pin),
    ] {
        assert!(error.code() == Code::ConnRefused && error.text().contains(expected), "{error}");
    }
}

#[tokio::test]
async fn a_client_certificate_is_shown_to_a_broker_that_asks() {
    let identity = Identity::new("quic-client");
    let trusted = format!("--tls-client-ca={}", identity.certificate.display());
    let broker = Broker::start("quic-asking", &[&trusted, "--tls-client-auth=required"]).await;
    let error = failure(&broker.url(broker.quic)).await;
    assert!(error.code() == Code::ConnRefused && error.text().contains("CertificateRequired"), "{error}");
    let options = ConnectOptions::new().client_certificate(&identity.certificate, &identity.key);
    assert!(!is_held(&options.connect(broker.url(broker.quic)).await.unwrap()).await);
}

#[tokio::test]
async fn blocked_udp_is_one_error_and_the_next_address_is_tried() {
    let (broker, silent) = (Broker::start("quic-blocked", &[]).await, socket().await);
    let address = silent.local_addr().unwrap();
    let (url, expected) = (broker.url(address), format!("no answer over QUIC from {address}: {BLOCKED}"));
    let (patient, hasty, listed) = tokio::join!(
        ConnectOptions::new().connect_timeout(HOUR).connect(&url),
        ConnectOptions::new().connect_timeout(Duration::from_secs(2)).connect(&url),
        fitzwire::connect(format!("{url},fitzs://{}@{}", broker.identity.pin, broker.tcp)),
    );
    let (patient, hasty) = (patient.unwrap_err(), hasty.unwrap_err());
    assert_eq!((patient.code(), patient.text()), (Code::ConnRefused, expected.as_str()));
    assert!(hasty.code() == Code::ConnRefused && hasty.text().ends_with(&expected), "{hasty}");
    assert!(!is_held(&listed.unwrap()).await);
}
