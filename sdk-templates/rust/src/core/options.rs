use std::collections::BTreeMap;
use std::future::Future;
use std::path::{Path, PathBuf};
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use tracing::Span;

use super::spans::Instrumentation;
use crate::base::clock::{Clock, caught};
use crate::base::error::{Error, invalid};
use crate::base::file::read_text_file;
use crate::generated::{bounds, defaults};

/// Adds methods that set an option.
macro_rules! options {
    ($type:ident { $($(#[$doc:meta])* $name:ident: $value:ty,)* }) => {
        impl $type {
            $($(#[$doc])*
            #[must_use]
            pub fn $name(mut self, $name: $value) -> Self {
                self.$name = $name.into();
                self
            })*
        }
    };
}
pub(crate) use options;

pub(crate) type Failure = Box<dyn std::error::Error + Send + Sync>;
type Asked = Pin<Box<dyn Future<Output = Result<String, Failure>> + Send>>;
pub(crate) type Headers = BTreeMap<String, String>;
pub(crate) type Inject = Arc<dyn Fn() -> Headers + Send + Sync>;
pub(crate) type Extract = Arc<dyn Fn(&Headers) -> Span + Send + Sync>;

/// Where the token of a session comes from.
#[derive(Clone)]
pub(crate) enum Token {
    /// No option has set one.
    Environment,
    Text(String),
    File(PathBuf),
    Source(Arc<dyn Fn() -> Asked + Send + Sync>),
}

fn read_token(name: &Path) -> Result<String, Failure> {
    let text = read_text_file(name)?;
    match text.trim() {
        token if !token.is_empty() && token.len() as u64 <= bounds::TOKEN_BYTES_MAX => Ok(token.to_owned()),
        _ => Err(format!("{}: not a token", name.display()).into()),
    }
}

impl Token {
    /// Returns the token of the next session.
    pub async fn ask(&self) -> Result<String, Failure> {
        match self {
            Self::Text(token) => Ok(token.clone()),
            Self::File(name) => read_token(name),
            Self::Environment => match std::env::var_os(defaults::TOKEN_FILE_ENV) {
                Some(name) if !name.is_empty() => read_token(name.as_ref()),
                _ => Ok(String::new()),
            },
            Self::Source(ask) => {
                let token = caught(async { ask().await }).await.ok_or("it panicked")??;
                if token.len() as u64 <= bounds::TOKEN_BYTES_MAX { Ok(token) } else { Err("not a token".into()) }
            }
        }
    }
}

/// How a client is made. Every option has a default.
#[derive(Clone)]
pub struct ConnectOptions {
    pub(crate) owner_id: Option<String>,
    pub(crate) service_name: Option<String>,
    pub(crate) token: Token,
    pub(crate) wait_for_broker: bool,
    pub(crate) connect_timeout: Duration,
    pub(crate) request_timeout: Duration,
    pub(crate) close_timeout: Duration,
    pub(crate) in_flight: usize,
    pub(crate) queue: usize,
    pub(crate) queue_bytes: usize,
    /// The program has set neither queue limit, so that calls beyond them wait while the client is connected.
    pub(crate) backpressure: bool,
    pub(crate) max_frame: usize,
    pub(crate) status_events: usize,
    pub(crate) body_max: usize,
    pub(crate) transfers: usize,
    pub(crate) ca_file: Option<PathBuf>,
    pub(crate) server_name: Option<String>,
    pub(crate) client_certificate: Option<(PathBuf, PathBuf)>,
    pub(crate) inject: Vec<Inject>,
    pub(crate) extract: Vec<Extract>,
    pub(crate) omit_route_in_span_names: bool,
    pub(crate) instrumentation: Option<Arc<dyn Instrumentation>>,
    pub(crate) clock: Clock,
    pub(crate) random: Arc<dyn Fn() -> f64 + Send + Sync>,
}

fn size(bound: u64) -> usize {
    usize::try_from(bound).unwrap_or(usize::MAX)
}

/// Returns a number that is uniform from 0 to 1, without 1.
#[allow(clippy::cast_precision_loss, reason = "53 bits are exact")]
fn uniform() -> f64 {
    (crate::base::clock::random() >> 11) as f64 / (1u64 << 53) as f64
}

impl Default for ConnectOptions {
    fn default() -> Self {
        Self {
            owner_id: None,
            service_name: None,
            token: Token::Environment,
            wait_for_broker: false,
            connect_timeout: defaults::CONNECT_TIMEOUT,
            request_timeout: defaults::REQUEST_TIMEOUT,
            close_timeout: Duration::from_millis(bounds::SDK_CLOSE_TIMEOUT_MS),
            in_flight: defaults::IN_FLIGHT as usize,
            queue: defaults::QUEUE as usize,
            queue_bytes: size(bounds::SDK_QUEUE_BYTES_MAX),
            backpressure: true,
            max_frame: defaults::MAX_FRAME as usize,
            status_events: size(bounds::SDK_STATUS_EVENTS),
            body_max: defaults::BODY_MAX as usize,
            transfers: defaults::TRANSFERS as usize,
            ca_file: None,
            server_name: None,
            client_certificate: None,
            inject: Vec::new(),
            extract: Vec::new(),
            omit_route_in_span_names: false,
            instrumentation: None,
            clock: Clock::default(),
            random: Arc::new(uniform),
        }
    }
}

options!(ConnectOptions {
    /// Keeps trying to connect, for programs that may start before their broker.
    wait_for_broker: bool,
    /// For one attempt to connect.
    connect_timeout: Duration,
    /// The time limit of one request. The time that an acquire waits for a lease does not count.
    request_timeout: Duration,
    /// For closing the client, the release of its leases included.
    close_timeout: Duration,
    /// Requests that are sent and not answered.
    in_flight: usize,
    /// Bytes of a transport message that is received.
    max_frame: usize,
    /// Changes of a status that are kept for each reader.
    status_events: usize,
    /// The largest body or value, in bytes, that the client sends or receives. Anything larger is an
    /// [`Attachment`](crate::Attachment). The default is 16 MiB.
    body_max: usize,
    /// How many uploads run at a time, and as many downloads and calls with a pipe. Large bodies and attachments count
    /// separately. Others wait, and fail with `request.overload` if no running one has moved for the request timeout.
    /// The default is 16.
    transfers: usize,
    /// Leaves the route out of every span's name, which is then `fitz.queue.send` for any queue. The route stays an
    /// attribute of the span, but is left out of metrics too. The default is false.
    omit_route_in_span_names: bool,
});

impl ConnectOptions {
    /// Returns the defaults.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// How long a close waits for cancelled handlers and the work of leases. Their releases must still reach the broker
    /// within the first half of the close timeout.
    pub(crate) fn handler_grace(&self) -> Duration {
        self.close_timeout / 4
    }

    /// Logical owner of the leases, which everybody with read access can see. The default names host and process.
    #[must_use]
    pub fn owner_id(mut self, id: impl Into<String>) -> Self {
        self.owner_id = Some(id.into());
        self
    }

    /// The client's name in the broker's console and admin API: 1 to 128 bytes (`service_name_max`) without control
    /// characters. By default it has none.
    #[must_use]
    pub fn service_name(mut self, name: impl Into<String>) -> Self {
        self.service_name = Some(name.into().trim().to_owned());
        self
    }

    /// How many requests may wait to be sent, and how many calls for one lease. The default is 1,024.
    ///
    /// If this or [`queue_bytes`](Self::queue_bytes) is set, further calls fail at once with `request.overload`.
    /// Otherwise a connected client lets them wait in order, up to the request timeout.
    #[must_use]
    pub fn queue(self, queue: usize) -> Self {
        Self { queue, backpressure: false, ..self }
    }

    /// As [`queue`](Self::queue), in bytes. The default is 8 MiB.
    #[must_use]
    pub fn queue_bytes(self, queue_bytes: usize) -> Self {
        Self { queue_bytes, backpressure: false, ..self }
    }

    /// Name that the certificate of the broker must have, instead of the host of the address.
    #[must_use]
    pub fn server_name(mut self, name: impl Into<String>) -> Self {
        self.server_name = Some(name.into());
        self
    }

    /// Token of every session. Tokens are in no error, event or status. Send them over TLS only, unless broker and
    /// client are on one machine.
    ///
    /// Such a fixed JWT cannot be renewed. Once the broker rejects it as expired, the client closes, and its calls fail
    /// with `conn.closed`, whose source is the `auth.rejected`. A program that outlives its JWT needs
    /// [`token_file`](Self::token_file) or [`token_source`](Self::token_source).
    #[must_use]
    pub fn token(mut self, token: impl Into<String>) -> Self {
        self.token = Token::Text(token.into());
        self
    }

    /// File that holds the token of each session. White space around the token does not count. A client without a
    /// token option uses the file that the environment variable `FITZ_TOKEN_FILE` names, if that is set.
    #[must_use]
    pub fn token_file(mut self, name: impl AsRef<Path>) -> Self {
        self.token = Token::File(name.as_ref().to_owned());
        self
    }

    /// Function that returns the token of the next session. It is asked before each attempt to connect and before the
    /// session's JWT expires, never twice at a time, and dropped after the connect timeout. An error or a panic is a
    /// failed attempt.
    #[must_use]
    pub fn token_source<F, E>(mut self, source: impl Fn() -> F + Send + Sync + 'static) -> Self
    where
        F: Future<Output = Result<String, E>> + Send + 'static,
        E: Into<Failure>,
    {
        self.token = Token::Source(Arc::new(move || {
            let asked = source();
            Box::pin(async move { asked.await.map_err(Into::into) })
        }));
        self
    }

    /// File with certificates in PEM that are trusted instead of those of the machine. It is read for every connection.
    #[must_use]
    pub fn ca_file(mut self, name: impl AsRef<Path>) -> Self {
        self.ca_file = Some(name.as_ref().to_owned());
        self
    }

    /// Files in PEM with a certificate that is shown to a broker which asks for one, and with its key.
    #[must_use]
    pub fn client_certificate(mut self, certificate: impl AsRef<Path>, key: impl AsRef<Path>) -> Self {
        self.client_certificate = Some((certificate.as_ref().to_owned(), key.as_ref().to_owned()));
        self
    }

    /// Adds a function that returns headers to add to queue messages, stream records and calls, such as the W3C
    /// `traceparent`. It is called inside the span of a send, append, call or commit, and of an outbox's `put`. The
    /// caller's own headers win. If the added headers would exceed a limit, the broker does not support them, or the
    /// function panics, the request is sent without them.
    ///
    /// Several functions are called in the order in which they were added, and a later one's headers win.
    #[must_use]
    pub fn inject<H>(mut self, hook: impl Fn() -> H + Send + Sync + 'static) -> Self
    where
        H: IntoIterator<Item = (String, String)>,
    {
        self.inject.push(Arc::new(move || hook().into_iter().collect()));
        self
    }

    /// Adds a function that turns the headers of a queue message or call into the span in which its handler runs. It is
    /// called before each handler. If it panics, the handler runs without that span.
    ///
    /// Several functions are called in the order in which they were added, each inside the span of the one before it.
    /// With the option `opentelemetry`, the first is called inside `fitz.queue.process` or `fitz.rpc.process`.
    /// Otherwise the functions replace that span.
    #[must_use]
    pub fn extract(
        mut self,
        hook: impl Fn(&BTreeMap<String, String>) -> tracing::Span + Send + Sync + 'static,
    ) -> Self {
        self.extract.push(Arc::new(hook));
        self
    }

    /// Clock of everything that the client measures.
    #[cfg(feature = "test-util")]
    #[must_use]
    pub fn clock(mut self, clock: &crate::base::manual_clock::ManualClock) -> Self {
        self.clock = Clock::Manual(clock.clone());
        self
    }

    /// Source of jitter: numbers that are uniform from 0 to 1, without 1.
    #[cfg(feature = "test-util")]
    #[must_use]
    pub fn random(mut self, random: impl Fn() -> f64 + Send + Sync + 'static) -> Self {
        self.random = Arc::new(random);
        self
    }

    /// Whether the program has set an option of TLS.
    pub(crate) fn has_tls(&self) -> bool {
        self.ca_file.is_some() || self.server_name.is_some() || self.client_certificate.is_some()
    }

    pub(crate) fn check(&self) -> Result<(), Error> {
        let numbers = [
            self.in_flight,
            self.queue,
            self.queue_bytes,
            self.max_frame,
            self.status_events,
            self.body_max,
            self.transfers,
        ];
        let times = [self.connect_timeout, self.request_timeout, self.close_timeout];
        if numbers.contains(&0) || times.contains(&Duration::ZERO) {
            return Err(invalid("a limit or timeout must not be 0"));
        }
        let max = bounds::SERVICE_NAME_MAX;
        if let Some(name) = &self.service_name
            && (!(1..=max).contains(&(name.len() as u64)) || name.contains(char::is_control))
        {
            return Err(invalid(format!("service_name must have 1 to {max} bytes and no control characters")));
        }
        self.owner_id.as_deref().map_or(Ok(()), check_owner)
    }
}

/// What some clients show before an owner id, without its first parts (C-40).
const SESSION_PREFIX: &str = "session:";

/// Checks a text that is to be an owner id (L-10, C-40).
pub(crate) fn check_owner(id: &str) -> Result<(), Error> {
    let max = bounds::LEASE_OWNER_BYTES_MAX;
    if (1..=max).contains(&(id.len() as u64)) && !id.starts_with(SESSION_PREFIX) {
        return Ok(());
    }
    Err(invalid(format!("an owner id must have 1 to {max} bytes and not begin with {SESSION_PREFIX:?}")))
}

/// Checks the ttl of a lease.
pub(crate) fn check_ttl(ttl: Duration) -> Result<(), Error> {
    check_seconds("ttl", ttl, 1, bounds::LEASE_TTL_SECS_MAX)
}

/// Checks a time in whole seconds, which is never rounded (L-102).
pub(crate) fn check_seconds(name: &str, time: Duration, min: u64, max: u64) -> Result<(), Error> {
    if time.subsec_nanos() == 0 && (min..=max).contains(&time.as_secs()) {
        return Ok(());
    }
    Err(invalid(format!("{name} must be whole seconds from {min} s to {max} s, not {time:?}")))
}

/// Returns a time of a generated method in the unit of its field. It is never rounded (L-102).
pub(crate) fn units<T: TryFrom<u128>>(name: &str, time: Duration, unit_ms: u64) -> Result<T, Error> {
    let (nanos, unit) = (time.as_nanos(), Duration::from_millis(unit_ms).as_nanos());
    let units = T::try_from(nanos / unit).ok().filter(|_| nanos.is_multiple_of(unit));
    units.ok_or_else(|| invalid(format!("{name} must be a multiple of {unit_ms} ms that fits its field, not {time:?}")))
}

/// Returns the time of a field, or the longest that there is in milliseconds.
pub(crate) fn time(units: impl Into<u64>, unit_ms: u64) -> Duration {
    Duration::from_millis(units.into().saturating_mul(unit_ms))
}

/// Checks an option that has a minimum and no maximum.
pub(crate) fn check_minimum<T: PartialOrd + std::fmt::Debug>(name: &str, value: T, min: T) -> Result<(), Error> {
    if value >= min { Ok(()) } else { Err(invalid(format!("{name} must be at least {min:?}, not {value:?}"))) }
}

/// Checks that an option is in its range.
pub(crate) fn check_range<T: PartialOrd + std::fmt::Debug>(name: &str, value: T, min: T, max: T) -> Result<T, Error> {
    if value >= min && value <= max {
        return Ok(value);
    }
    Err(invalid(format!("{name} must be {min:?} to {max:?}, not {value:?}")))
}
