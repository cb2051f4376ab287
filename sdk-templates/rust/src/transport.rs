use std::io;

use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, BufReader, ReadHalf, WriteHalf};
use tokio::net::TcpStream;

use crate::address::Address;
use crate::error::{Error, failure, invalid, violation};
use crate::generated::errors::Code;
use crate::options::ConnectOptions;

/// A stream of bytes in both directions.
pub(crate) trait Io: AsyncRead + AsyncWrite + Send + Sync + Unpin {}
impl<T: AsyncRead + AsyncWrite + Send + Sync + Unpin> Io for T {}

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

/// Opens a connection.
pub(crate) async fn dial(address: &Address, options: &ConnectOptions) -> Result<(Incoming, Outgoing), Error> {
    #[cfg(feature = "test-util")]
    if let Some((broker, direct)) = &options.broker {
        let stream = broker.open(*direct).await.ok_or_else(|| refused("the connection was refused"))?;
        return Ok(framed(Box::new(stream), options));
    }
    #[cfg(not(feature = "ws"))]
    if address.websocket {
        return Err(invalid("address: a WebSocket needs the feature ws of this crate"));
    }
    let secured = secured(address, options)?;
    let tcp = TcpStream::connect((address.host.as_str(), address.port)).await.map_err(refused)?;
    tcp.set_nodelay(true).map_err(refused)?;
    let io: Box<dyn Io> = match secured {
        None => Box::new(tcp),
        #[cfg(feature = "rustls")]
        Some((connector, name)) => Box::new(connector.connect(name, tcp).await.map_err(refused)?),
    };
    #[cfg(feature = "ws")]
    if address.websocket {
        return open_websocket(address, options, io).await;
    }
    Ok(framed(io, options))
}

/// Carries each message behind its length.
fn framed(io: Box<dyn Io>, options: &ConnectOptions) -> (Incoming, Outgoing) {
    let (reader, writer) = tokio::io::split(io);
    (Incoming::Tcp(BufReader::new(reader), options.max_frame), Outgoing::Tcp(writer))
}

fn refused(error: impl std::fmt::Display) -> Error {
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
async fn open_websocket(
    address: &Address,
    options: &ConnectOptions,
    io: Box<dyn Io>,
) -> Result<(Incoming, Outgoing), Error> {
    use futures_util::StreamExt;
    let config = tokio_tungstenite::tungstenite::protocol::WebSocketConfig::default()
        .max_message_size(Some(options.max_frame))
        .max_frame_size(Some(options.max_frame));
    let url = format!("ws://{}{}", address.server(), address.path);
    let (socket, _) = tokio_tungstenite::client_async_with_config(url, io, Some(config)).await.map_err(refused)?;
    let (sink, stream) = socket.split();
    Ok((Incoming::WebSocket(stream), Outgoing::WebSocket(sink)))
}

#[cfg(feature = "rustls")]
type Secured = Option<(tokio_rustls::TlsConnector, tokio_rustls::rustls::pki_types::ServerName<'static>)>;
#[cfg(not(feature = "rustls"))]
type Secured = Option<std::convert::Infallible>;

/// Reads what is needed for TLS, when the address wants it. Files are read anew for every connection.
fn secured(address: &Address, options: &ConnectOptions) -> Result<Secured, Error> {
    if address.tls {
        return connector(address, options).map(Some);
    }
    if options.ca_file.is_some() || options.server_name.is_some() || options.client_certificate.is_some() {
        return Err(invalid("address: TLS options were given for an address without TLS"));
    }
    Ok(None)
}

#[cfg(not(feature = "rustls"))]
fn connector(_: &Address, _: &ConnectOptions) -> Result<std::convert::Infallible, Error> {
    Err(invalid("address: TLS needs the feature rustls of this crate"))
}

#[cfg(feature = "rustls")]
fn connector(
    address: &Address,
    options: &ConnectOptions,
) -> Result<(tokio_rustls::TlsConnector, tokio_rustls::rustls::pki_types::ServerName<'static>), Error> {
    use std::sync::Arc;
    use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, pem::PemObject};
    use tokio_rustls::rustls::{ClientConfig, RootCertStore, crypto::ring};

    let read = |name: &std::path::Path| crate::file::read_text_file(name).map_err(invalid);
    let certificates = |name: &std::path::Path| -> Result<Vec<CertificateDer<'static>>, Error> {
        let found = CertificateDer::pem_slice_iter(read(name)?.as_bytes()).collect::<Result<Vec<_>, _>>();
        match found {
            Ok(found) if !found.is_empty() => Ok(found),
            Ok(_) => Err(invalid(format!("{}: no PEM certificate", name.display()))),
            Err(error) => Err(invalid(format!("{}: {error}", name.display()))),
        }
    };
    let mut roots = RootCertStore::empty();
    match &options.ca_file {
        Some(name) => {
            for certificate in certificates(name)? {
                roots.add(certificate).map_err(invalid)?;
            }
        }
        None => {
            roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
        }
    }
    #[allow(deprecated, reason = "it is small and needs no other compiler; post-quantum algorithms can wait")]
    let builder = ClientConfig::builder_with_provider(Arc::new(ring::default_provider()))
        .with_safe_default_protocol_versions()
        .map_err(invalid)?
        .with_root_certificates(roots);
    let config = match &options.client_certificate {
        None => builder.with_no_client_auth(),
        Some((certificate, key)) => {
            let secret = PrivateKeyDer::from_pem_slice(read(key)?.as_bytes())
                .map_err(|error| invalid(format!("{}: {error}", key.display())))?;
            builder.with_client_auth_cert(certificates(certificate)?, secret).map_err(invalid)?
        }
    };
    let name = options.server_name.as_deref().unwrap_or(&address.host);
    Ok((Arc::new(config).into(), ServerName::try_from(name.to_owned()).map_err(invalid)?))
}
