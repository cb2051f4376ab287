use std::io;
use std::net::SocketAddr;
use std::pin::Pin;

use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, BufReader, ReadHalf, WriteHalf};
use tokio::net::{TcpStream, lookup_host};

use super::address::Address;
use super::engine::Engine;
use super::options::ConnectOptions;
use crate::base::error::{Error, failure, invalid, violation};
#[cfg(feature = "rustls")]
use crate::core::tls::Tls;
use crate::generated::errors::Code;

/// A stream of bytes in both directions.
pub(crate) trait Io: AsyncRead + AsyncWrite + Send + Sync + Unpin {}
impl<T: AsyncRead + AsyncWrite + Send + Sync + Unpin> Io for T {}

/// Opens a further stream on a QUIC connection. It does not keep the connection open.
pub(super) type OpenStream =
    Box<dyn Fn() -> Pin<Box<dyn Future<Output = Result<Box<dyn Io>, Error>> + Send>> + Send + Sync>;

/// What carries one session: a connection, or a stream of a QUIC connection.
pub(crate) struct Transport {
    pub(super) incoming: Incoming,
    pub(super) outgoing: Outgoing,
    /// Only the first stream of a QUIC connection has it.
    pub(super) open_stream: Option<OpenStream>,
}

#[cfg(feature = "ws")]
type WebSocket = tokio_tungstenite::WebSocketStream<Box<dyn Io>>;

/// Receives whole transport messages.
pub(crate) enum Incoming {
    Tcp(BufReader<ReadHalf<Box<dyn Io>>>, usize),
    #[cfg(feature = "ws")]
    WebSocket(futures_util::stream::SplitStream<WebSocket>),
}

/// Sends whole transport messages.
pub(crate) enum Outgoing {
    Tcp(WriteHalf<Box<dyn Io>>),
    #[cfg(feature = "ws")]
    WebSocket(futures_util::stream::SplitSink<WebSocket, tokio_tungstenite::tungstenite::Message>),
}

const TOO_LARGE: &str = "a transport message that is empty or too large";

/// Opens connections to one address, during one attempt to connect. TLS files are read when it is made.
pub(super) struct Dialer<'a> {
    address: &'a Address,
    options: &'a ConnectOptions,
    #[cfg(feature = "rustls")]
    tls: Option<Tls>,
}

impl<'a> Dialer<'a> {
    /// Fails with `config.invalid` if the address cannot work with these options, features or files.
    pub fn new(address: &'a Address, options: &'a ConnectOptions) -> Result<Self, Error> {
        check(address, options)?;
        Ok(Self {
            address,
            options,
            #[cfg(feature = "rustls")]
            tls: address.tls.then(|| Tls::new(address, options)).transpose()?,
        })
    }

    /// Whether the address must be resolved before it is dialled.
    pub(super) fn has_name(&self) -> bool {
        !self.address.unix && !self.address.pipe
    }

    /// Returns every IP address of the name, and at least one.
    pub(super) async fn resolve(&self) -> Result<Vec<SocketAddr>, Error> {
        let found = lookup_host((self.address.host.as_str(), self.address.port)).await.map_err(refused)?;
        let ips: Vec<_> = found.collect();
        if ips.is_empty() { Err(refused("the name has no IP address")) } else { Ok(ips) }
    }

    /// Returns the error for a dial that is abandoned, if it would tell more than a timeout does.
    pub(super) fn unanswered(&self) -> Option<Error> {
        self.address.quic.then(|| unanswered(self.address))
    }

    /// Lists the usual reasons why a connection ends before the broker's hello.
    pub(super) fn causes_of_loss(&self) -> &'static str {
        if self.address.quic {
            return "a rejected client certificate, a full broker, or a cluster without a leader that has QUIC";
        }
        "a listener with TLS, no broker behind a proxy, another service at this port, a frozen tenant, \
         or a broker older than this SDK"
    }

    /// Connects to one of the resolved IP addresses, or without one to the Unix socket or named pipe.
    #[cfg_attr(not(feature = "quic"), allow(unused_variables, reason = "only QUIC has tasks of its own"))]
    pub async fn dial(&self, engine: &Engine, ip: Option<SocketAddr>) -> Result<Transport, Error> {
        #[cfg(feature = "quic")]
        if let (true, Some(tls), Some(ip)) = (self.address.quic, &self.tls, ip) {
            let (first, open_stream) = Box::pin(super::quic::connect(engine, self.address, tls, ip)).await?;
            return Ok(Transport { open_stream: Some(open_stream), ..framed(first, self.options) });
        }
        let io = match ip {
            Some(ip) => self.open_tcp(ip).await?,
            #[cfg(windows)]
            None if self.address.pipe => super::pipe::open(&self.address.host).await?,
            #[cfg(unix)]
            None => open_unix(&self.address.host).await?,
            #[cfg(not(unix))]
            None => return Err(invalid("address: this platform has no Unix sockets")),
        };
        #[cfg(feature = "ws")]
        if self.address.websocket {
            return open_websocket(self.address, self.options, io).await;
        }
        Ok(framed(io, self.options))
    }

    async fn open_tcp(&self, ip: SocketAddr) -> Result<Box<dyn Io>, Error> {
        let tcp = TcpStream::connect(ip).await.map_err(refused)?;
        tcp.set_nodelay(true).map_err(refused)?;
        #[cfg(feature = "rustls")]
        if let Some(tls) = &self.tls {
            return Ok(Box::new(tls.secure(tcp).await?));
        }
        Ok(Box::new(tcp))
    }
}

/// Checks that the options and the features of the crate suit an address.
fn check(address: &Address, options: &ConnectOptions) -> Result<(), Error> {
    if address.pipe && !cfg!(windows) {
        return Err(invalid("address: named pipes exist only on Windows"));
    }
    if address.websocket && !cfg!(feature = "ws") {
        return Err(invalid("address: a WebSocket needs the feature ws of this crate"));
    }
    if address.quic && !cfg!(feature = "quic") {
        return Err(invalid("address: quic:// needs the feature \"quic\" of this crate"));
    }
    if address.tls && !cfg!(feature = "rustls") {
        return Err(invalid("address: TLS needs the feature rustls of this crate"));
    }
    if options.has_tls() && !address.tls {
        return Err(invalid("address: TLS options were given for an address without TLS"));
    }
    Ok(())
}

#[cfg(unix)]
async fn open_unix(path: &str) -> Result<Box<dyn Io>, Error> {
    let error = match tokio::net::UnixStream::connect(path).await {
        Ok(stream) => return Ok(Box::new(stream)),
        Err(error) => error,
    };
    let problem = match error.kind() {
        io::ErrorKind::NotFound => "no socket at",
        io::ErrorKind::PermissionDenied => "no permission to use the socket",
        io::ErrorKind::ConnectionRefused => "no broker listens on the socket",
        _ => return Err(refused(error)),
    };
    Err(refused(format!("{problem} {path}")).because(refused(error)))
}

/// Carries each message behind its length.
pub(super) fn framed(io: Box<dyn Io>, options: &ConnectOptions) -> Transport {
    let (reader, writer) = tokio::io::split(io);
    let incoming = Incoming::Tcp(BufReader::new(reader), options.max_frame);
    Transport { incoming, outgoing: Outgoing::Tcp(writer), open_stream: None }
}

/// The error for a QUIC handshake that gets no answer. UDP cannot tell a firewall from a closed port.
pub(super) fn unanswered(address: &Address) -> Error {
    let causes = "UDP may be blocked, or no broker listens there with --quic";
    refused(format!("no answer over QUIC from {}: {causes}", address.server()))
}

pub(super) fn refused(error: impl std::fmt::Display) -> Error {
    failure(Code::ConnRefused, error)
}

fn lost(error: impl std::fmt::Display) -> Error {
    failure(Code::ConnLost, error)
}

impl Incoming {
    /// Returns the next message, or None when the broker has ended the connection in order.
    pub async fn next(&mut self) -> Result<Option<Vec<u8>>, Error> {
        match self {
            Self::Tcp(reader, max) => read_message(reader, *max).await,
            #[cfg(feature = "ws")]
            Self::WebSocket(stream) => {
                use futures_util::StreamExt;
                use tokio_tungstenite::tungstenite::{Error as Problem, Message, error::ProtocolError};
                loop {
                    match stream.next().await {
                        None | Some(Ok(Message::Close(_)) | Err(Problem::ConnectionClosed)) => return Ok(None),
                        Some(Ok(Message::Binary(message))) => return Ok(Some(message.into())),
                        Some(Ok(Message::Text(_))) => return Err(violation("a text message")),
                        Some(Ok(_)) => {}
                        Some(Err(Problem::Capacity(_))) => return Err(violation(TOO_LARGE)),
                        Some(Err(Problem::Protocol(problem)))
                            if problem != ProtocolError::ResetWithoutClosingHandshake =>
                        {
                            return Err(violation(problem));
                        }
                        Some(Err(problem)) => return Err(lost(problem)),
                    }
                }
            }
        }
    }
}

/// Reads a message behind its length. It keeps what has arrived, whatever length was declared (D-1).
async fn read_message(reader: &mut BufReader<ReadHalf<Box<dyn Io>>>, max: usize) -> Result<Option<Vec<u8>>, Error> {
    let length = match reader.read_u32().await {
        Ok(length) => length as usize,
        Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => return Ok(None),
        Err(error) => return Err(lost(error)),
    };
    if length == 0 || length > max {
        return Err(violation(TOO_LARGE));
    }
    let mut message = Vec::new();
    reader.take(length as u64).read_to_end(&mut message).await.map_err(lost)?;
    Ok(Some(message).filter(|message| message.len() == length))
}

impl Outgoing {
    /// Sends messages in order, in one call where the transport allows it (W-11).
    pub async fn send(&mut self, messages: Vec<Vec<u8>>) -> Result<(), Error> {
        match self {
            Self::Tcp(writer) => {
                let mut bytes = Vec::with_capacity(messages.iter().map(|message| message.len() + 4).sum());
                for message in messages {
                    let length = u32::try_from(message.len()).expect("a message has at most two records");
                    bytes.extend(length.to_be_bytes());
                    bytes.extend(message);
                }
                writer.write_all(&bytes).await.map_err(lost)?;
                writer.flush().await.map_err(lost)
            }
            #[cfg(feature = "ws")]
            Self::WebSocket(sink) => {
                use futures_util::SinkExt;
                for message in messages {
                    sink.feed(tokio_tungstenite::tungstenite::Message::binary(message)).await.map_err(lost)?;
                }
                sink.flush().await.map_err(lost)
            }
        }
    }

    /// Ends the connection in order behind what was sent, so that the broker knows at once.
    pub async fn finish(&mut self) -> Result<(), Error> {
        match self {
            Self::Tcp(writer) => writer.shutdown().await.map_err(lost),
            #[cfg(feature = "ws")]
            Self::WebSocket(sink) => {
                use futures_util::SinkExt;
                use tokio_tungstenite::tungstenite::protocol::frame::{CloseFrame, coding::CloseCode};
                let frame = CloseFrame { code: CloseCode::Normal, reason: "".into() };
                sink.send(tokio_tungstenite::tungstenite::Message::Close(Some(frame))).await.map_err(lost)
            }
        }
    }
}

#[cfg(feature = "ws")]
async fn open_websocket(address: &Address, options: &ConnectOptions, io: Box<dyn Io>) -> Result<Transport, Error> {
    use futures_util::StreamExt;
    let config = tokio_tungstenite::tungstenite::protocol::WebSocketConfig::default()
        .max_message_size(Some(options.max_frame))
        .max_frame_size(Some(options.max_frame));
    let url = format!("ws://{}{}", address.server(), address.path);
    let (socket, _) = tokio_tungstenite::client_async_with_config(url, io, Some(config)).await.map_err(refused)?;
    let (sink, stream) = socket.split();
    Ok(Transport { incoming: Incoming::WebSocket(stream), outgoing: Outgoing::WebSocket(sink), open_stream: None })
}
