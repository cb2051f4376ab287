//! QUIC to a broker. Each session is one stream, with the framing of TCP.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::pin::Pin;
use std::sync::{Arc, Weak};
use std::task::{Context, Poll};
use std::time::Duration;

use quinn::crypto::rustls::QuicClientConfig;
use quinn::rustls::{AlertDescription, client::Resumption};
use quinn::{ClientConfig, ConnectionError, Endpoint, RecvStream, SendStream, TransportConfig, VarInt};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::timeout;

use super::address::Address;
use super::engine::Engine;
use super::tls::Tls;
use super::transport::{Io, OpenStream, refused, unanswered};
use crate::base::error::{Error, invalid};
use crate::generated::bounds::{
    QUIC_IDLE_MS, QUIC_KEEP_ALIVE_MS, QUIC_STREAMS_MAX, SDK_QUIC_HANDSHAKE_MS, SDK_QUIC_WINDOW_BYTES,
};

const ALPN: &[u8] = b"fitz";
/// The application error code of every reset and close.
const NO_ERROR: VarInt = VarInt::from_u32(0);
/// The longest that a closing client waits for a closed connection, which repeats its close if that was lost.
const LINGER: Duration = Duration::from_secs(1);
/// The main session's packets are sent before those of transfers, which have priority 0.
const MAIN_PRIORITY: i32 = 1;

/// Connects, and returns the stream of the first session and a way to open further ones. QUIC's own timers run on real
/// time, whatever the client's clock.
pub(super) async fn connect(
    engine: &Engine,
    address: &Address,
    tls: &Tls,
    ip: SocketAddr,
) -> Result<(Box<dyn Io>, OpenStream), Error> {
    let (config, name) = (config(tls)?, tls.name.to_str().into_owned());
    // In a task, because quinn's own tasks would keep the caller's span open for as long as the connection.
    let start = engine.runtime.spawn(async move {
        // The socket is bound to no IP address, so the connection survives when the machine gets another.
        let any: IpAddr = if ip.is_ipv4() { Ipv4Addr::UNSPECIFIED.into() } else { Ipv6Addr::UNSPECIFIED.into() };
        let endpoint = Endpoint::client((any, 0).into()).map_err(refused)?;
        let handshake = endpoint.connect_with(config, ip, &name).map_err(refused)?;
        Ok::<_, Error>((endpoint, handshake))
    });
    let (endpoint, handshake) = start.await.map_err(refused)??;
    let connection = match timeout(Duration::from_millis(SDK_QUIC_HANDSHAKE_MS), handshake).await {
        Ok(Ok(connection)) => connection,
        Ok(Err(error)) => return Err(refused(describe(&error))),
        Err(_) => return Err(unanswered(address)),
    };
    linger(engine, endpoint, connection.clone());
    let connection = Arc::new(Connection(connection));
    let first = open(Arc::downgrade(&connection), MAIN_PRIORITY).await?;
    let connection = Arc::downgrade(&connection);
    Ok((first, Box::new(move || Box::pin(open(connection.clone(), 0)))))
}

fn config(tls: &Tls) -> Result<ClientConfig, Error> {
    let mut crypto = (*tls.config).clone();
    crypto.alpn_protocols = vec![ALPN.to_vec()];
    crypto.resumption = Resumption::disabled(); // so there is no 0-RTT data, which could be replayed
    // All streams together cannot fill the connection's window, so a stalled one blocks no other.
    let connection_window = 2 * QUIC_STREAMS_MAX * SDK_QUIC_WINDOW_BYTES;
    let mut transport = TransportConfig::default();
    transport
        .max_concurrent_bidi_streams(0_u8.into())
        .max_concurrent_uni_streams(0_u8.into())
        .datagram_receive_buffer_size(None)
        .max_idle_timeout(Some(Duration::from_millis(QUIC_IDLE_MS).try_into().map_err(invalid)?))
        .keep_alive_interval(Some(Duration::from_millis(QUIC_KEEP_ALIVE_MS)))
        .stream_receive_window(SDK_QUIC_WINDOW_BYTES.try_into().map_err(invalid)?)
        .receive_window(connection_window.try_into().map_err(invalid)?)
        .send_window(connection_window);
    let mut config = ClientConfig::new(Arc::new(QuicClientConfig::try_from(crypto).map_err(invalid)?));
    config.transport_config(Arc::new(transport));
    Ok(config)
}

/// Makes a closing client wait until the connection's close is sent. Unlike with TCP, the kernel does not send it for a
/// process that has exited.
fn linger(engine: &Engine, endpoint: Endpoint, connection: quinn::Connection) {
    let running = engine.tasks.subscribe();
    engine.runtime.spawn(async move {
        let _running = running;
        connection.closed().await;
        let _ = timeout(LINGER, endpoint.wait_idle()).await;
    });
}

/// A connection, which its streams own. It closes with the last of them.
struct Connection(quinn::Connection);

impl Connection {
    /// Replaces quinn's "connection lost" with the reason.
    fn explain(&self, error: io::Error) -> io::Error {
        self.0.close_reason().map_or(error, |reason| io::Error::other(describe(&reason)))
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        self.0.close(NO_ERROR, b"");
    }
}

async fn open(connection: Weak<Connection>, priority: i32) -> Result<Box<dyn Io>, Error> {
    let connection = connection.upgrade().ok_or_else(|| refused("the QUIC connection has ended"))?;
    let (send, receive) = connection.0.open_bi().await.map_err(|error| refused(describe(&error)))?;
    send.set_priority(priority).map_err(refused)?;
    Ok(Box::new(Stream { send, receive, connection }))
}

/// Says why a connection has ended, without the peer's own words.
fn describe(error: &ConnectionError) -> String {
    match error {
        ConnectionError::TransportError(own) if !own.reason.is_empty() => {
            own.reason.trim_start_matches("unexpected error: ").to_owned() // rustls puts that before a wrong pin
        }
        // The codes from 0x100 to 0x1ff are TLS alerts.
        ConnectionError::ConnectionClosed(close) => match u64::from(close.error_code).to_be_bytes() {
            [0, 0, 0, 0, 0, 0, 1, alert] => format!("received fatal alert: {:?}", AlertDescription::from(alert)),
            _ => format!("the broker has closed the QUIC connection: {}", close.error_code),
        },
        ConnectionError::ApplicationClosed(_) => "the broker has closed the QUIC connection".to_owned(),
        _ => format!("QUIC connection: {error}"),
    }
}

/// The stream of one session. Dropping it resets both directions.
struct Stream {
    send: SendStream,
    receive: RecvStream,
    connection: Arc<Connection>,
}

impl Drop for Stream {
    fn drop(&mut self) {
        let _ = self.send.reset(NO_ERROR); // it may have ended in order
    }
}

impl AsyncRead for Stream {
    fn poll_read(mut self: Pin<&mut Self>, context: &mut Context<'_>, into: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        AsyncRead::poll_read(Pin::new(&mut self.receive), context, into).map_err(|error| self.connection.explain(error))
    }
}

impl AsyncWrite for Stream {
    fn poll_write(mut self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        AsyncWrite::poll_write(Pin::new(&mut self.send), context, bytes).map_err(|error| self.connection.explain(error))
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.send).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.send).poll_shutdown(context)
    }
}
