//! What a client does with the streams of its connection (T-55), seen by a QUIC server in front of a broker.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use fitzwire::testing::{BrokerProcess, ManualClock};
use fitzwire::{Attachment, Client, ConnectOptions};
use quinn::crypto::rustls::QuicServerConfig;
use quinn::rustls::pki_types::{CertificateDer, PrivateKeyDer, pem::PemObject};
use quinn::{Connection, ConnectionError, Endpoint, ServerConfig, rustls};
use tokio::io::{AsyncReadExt, DuplexStream, copy_bidirectional, duplex, join, sink};
use tokio::net::TcpStream;
use tokio::task::{JoinHandle, spawn_blocking};

use super::{Identity, is_held};
use crate::support::jobs::{HOUR, JOBS, broker, eventually};

/// `sdk_quic_transfer_streams_max`.
const TRANSFER_STREAMS: usize = 16;
/// `sdk_transfer_idle_ms`.
const IDLE: Duration = Duration::from_secs(30);

/// Accepts one QUIC connection, and joins each of its streams to a TCP connection of a broker.
struct Bridge {
    url: String,
    /// Whether each stream has ended in order, once it has ended.
    streams: Arc<Mutex<Vec<Option<bool>>>>,
    closed: JoinHandle<ConnectionError>,
    _broker: BrokerProcess,
}

impl Bridge {
    fn start(name: &str) -> Self {
        let (identity, broker) = (Identity::new(name), broker(&["--limit=heartbeat_ms=0"]));
        let chain = vec![CertificateDer::from_pem_file(&identity.certificate).unwrap()];
        let key = PrivateKeyDer::from_pem_file(&identity.key).unwrap();
        #[allow(deprecated, reason = "the SDK uses this provider")]
        let builder = rustls::ServerConfig::builder_with_provider(Arc::new(rustls::crypto::ring::default_provider()));
        let mut tls = builder
            .with_safe_default_protocol_versions()
            .unwrap()
            .with_no_client_auth()
            .with_single_cert(chain, key)
            .unwrap();
        tls.alpn_protocols = vec![b"fitz".to_vec()];
        let config = ServerConfig::with_crypto(Arc::new(QuicServerConfig::try_from(tls).unwrap()));
        let endpoint = Endpoint::server(config, ([127, 0, 0, 1], 0).into()).unwrap();
        let url = format!("quic://{}@{}", identity.pin, endpoint.local_addr().unwrap());
        let (streams, upstream) = (Arc::default(), broker.url().replace("fitz://", ""));
        let seen = Arc::clone(&streams);
        let serve = async move { Self::serve(endpoint.accept().await.unwrap().await.unwrap(), upstream, seen).await };
        Self { url, streams, closed: tokio::spawn(serve), _broker: broker }
    }

    async fn serve(connection: Connection, upstream: String, seen: Arc<Mutex<Vec<Option<bool>>>>) -> ConnectionError {
        while let Ok((send, receive)) = connection.accept_bi().await {
            let (mut far, seen) = (TcpStream::connect(&upstream).await.unwrap(), Arc::clone(&seen));
            let number = seen.lock().unwrap().len();
            seen.lock().unwrap().push(None);
            tokio::spawn(async move {
                let ended = copy_bidirectional(&mut join(receive, send), &mut far).await;
                seen.lock().unwrap()[number] = Some(ended.is_ok());
            });
        }
        connection.closed().await
    }

    fn streams(&self) -> Vec<Option<bool>> {
        self.streams.lock().unwrap().clone()
    }
}

/// Starts a download that stands still after its first byte.
async fn stalled_download(client: &Client, film: Attachment) -> DuplexStream {
    let (client, (sink, mut output)) = (client.clone(), duplex(1));
    tokio::spawn(async move { client.download(film, sink).await });
    output.read_u8().await.unwrap();
    output
}

#[tokio::test]
async fn each_running_transfer_has_a_stream_until_the_limit() {
    let bridge = Bridge::start("quic-limit");
    let client = ConnectOptions::new().transfers(2 * TRANSFER_STREAMS).connect(&bridge.url).await.unwrap();
    let film = client.upload(JOBS, [0; 100].as_slice()).await.unwrap();
    let mut outputs = Vec::new();
    for running in 1..=TRANSFER_STREAMS + 1 {
        outputs.push(stalled_download(&client, film).await); // the first takes the stream of the upload
        assert_eq!(bridge.streams().len(), 1 + running.min(TRANSFER_STREAMS));
    }
    client.download(film, sink()).await.unwrap();
    assert!(!is_held(&client).await);
}

#[tokio::test]
async fn an_idle_stream_ends_in_order_while_another_is_busy() {
    let (bridge, clock) = (Bridge::start("quic-idle"), ManualClock::default());
    let client = ConnectOptions::new().clock(&clock).connect(&bridge.url).await.unwrap();
    let film = client.upload(JOBS, [0; 100].as_slice()).await.unwrap();
    let _output = stalled_download(&client, film).await;
    client.download(film, sink()).await.unwrap();
    clock.advance(IDLE);
    eventually(async || bridge.streams()[2]).await;
    assert!(!is_held(&client).await);
    assert_eq!(bridge.streams(), [None, None, Some(true)]);
}

#[tokio::test]
async fn a_program_that_exits_right_after_close_has_closed_its_connection() {
    let bridge = Bridge::start("quic-exit");
    let url = bridge.url.clone();
    let program = async move {
        let client = fitzwire::connect(url).await.unwrap();
        client.upload(JOBS, [0; 100].as_slice()).await.unwrap();
        client.close().await.unwrap();
    };
    let runtime = || tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    spawn_blocking(move || runtime().block_on(program)).await.unwrap();
    let closed = tokio::time::timeout(HOUR / 60, bridge.closed).await.unwrap().unwrap();
    assert!(matches!(closed, ConnectionError::ApplicationClosed(_)), "{closed}");
    assert_eq!(*bridge.streams.lock().unwrap(), [Some(true); 2]);
}
