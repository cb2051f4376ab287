//! Keeps a client connected, and carries out its requests in whichever session it has.

use std::future::Future;
use std::sync::atomic::AtomicU64;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use tokio::runtime::Handle;
use tokio::sync::{oneshot, watch};
use tracing::Instrument;

use super::backpressure::overloaded;
use super::dial::{Credential, Failures, Targets};
use super::options::{ConnectOptions, Token};
use super::outage::Outage;
use super::service::{Service, Services};
use super::session::{Purpose, Session};
use super::session_requests::Follow;
use super::short_address::clean;
use super::spans::inherit_background;
use super::status::ConnStatus;
use super::window::Barrier;
use crate::base::channel::{Readers, Updates};
use crate::base::clock::{Clock, Finally, Once, random};
use crate::base::error::{Error, closed, failure, hide, invalid, with_causes};
use crate::base::mutex::lock;
use crate::base::operation::{Backoff, Operation};
use crate::base::telemetry::event;
use crate::generated::bounds::RECORD_VALUE_MAX;
use crate::generated::defaults::{
    DEFAULT_URL, GAP_BACKOFF, RECONNECT_BACKOFF, RECONNECT_BACKOFF_RESET, REDIAL_FRACTION, REDIAL_MIN, RETRY_ATTEMPTS,
    RETRY_BACKOFF, TLS_ENVS, TOKEN_BACKOFF, URL_ENV,
};
use crate::generated::errors::{Code, Outcome, Retry};
use crate::generated::names::{ConnState, event as name, operation};
use crate::generated::session::Goaway;

/// How long a session with a new broker lifetime must last to reset the reconnect backoff. A broker that crashes sooner
/// is dialled with growing delays.
const STABLE_SESSION: Duration = Duration::from_secs(1);

/// The tokens of the sessions.
#[derive(Default)]
struct Tokens {
    last: String,
    again: bool,  // it is sent once more
    refused: u32, // in a row
}

/// What all parts of a client share.
pub(crate) struct Engine {
    pub options: ConnectOptions,
    pub(super) targets: Targets,
    pub owner: String,
    /// Tells the broker which sessions are this client's (N-18).
    pub key: u64,
    pub runtime: Handle,
    pub(super) services: Services,
    pub(super) barrier: Barrier,
    /// The task of every subscription of notices, call, worker and consumer has a receiver, for which close waits.
    pub tasks: watch::Sender<()>,
    pub unknown_records: AtomicU64,
    pub late_replies: AtomicU64,
    /// Happens when everything ends that still waits, with the reason.
    pub ended: Once<Error>,
    /// Happens when nothing new begins any more.
    pub closed: Once<Error>,
    /// Happens when the client is to be closed.
    pub closing: Once<()>,
    /// Happens when nothing of the client is left.
    pub gone: Once<()>,
    current: watch::Sender<Option<Arc<Session>>>, // for new calls
    latest: Mutex<Option<Arc<Session>>>,          // also while it takes no new calls
    status: Mutex<(ConnStatus, Readers<ConnStatus>)>,
    queued: Mutex<(usize, usize)>, // requests that wait to be sent, and their bytes
    tokens: Mutex<Tokens>,
    /// Is locked while the token source is asked.
    asking: tokio::sync::Mutex<()>,
}

/// A place among the requests that wait to be sent.
pub(crate) struct Place {
    engine: Arc<Engine>,
    bytes: usize,
}

impl Drop for Place {
    fn drop(&mut self) {
        let mut queued = lock(&self.engine.queued);
        queued.0 -= 1;
        queued.1 -= self.bytes;
    }
}

impl Engine {
    /// Makes an engine that has no session yet.
    pub fn new(
        address: &str,
        options: ConnectOptions,
        services: Vec<Box<dyn Service>>,
        barrier: Barrier,
    ) -> Result<Arc<Self>, Error> {
        options.check()?;
        let from_environment = std::env::var(URL_ENV).unwrap_or_default();
        let address = [address, &from_environment].into_iter().find(|text| !clean(text).is_empty());
        // As in the CLI, so that the same environment never sends a token in clear text.
        let is_set = |name| std::env::var_os(name).is_some_and(|value| !value.is_empty());
        let tls = options.has_tls() || TLS_ENVS.split(' ').any(is_set);
        let status = ConnStatus {
            state: ConnState::Connecting,
            reason: None,
            sessions: 0,
            broker_lifetime: String::new(),
            missed: 0,
        };
        Ok(Arc::new(Self {
            targets: Targets::parse(address.unwrap_or(DEFAULT_URL), tls)?,
            owner: options.owner_id.clone().unwrap_or_else(default_owner),
            key: random(),
            runtime: Handle::current(),
            services: Services::new(services),
            barrier,
            tasks: watch::Sender::new(()),
            unknown_records: AtomicU64::new(0),
            late_replies: AtomicU64::new(0),
            ended: Once::new(),
            closed: Once::new(),
            closing: Once::new(),
            gone: Once::new(),
            current: watch::Sender::new(None),
            latest: Mutex::default(),
            status: Mutex::new((status, Readers::default())),
            queued: Mutex::default(),
            tokens: Mutex::default(),
            asking: tokio::sync::Mutex::default(),
            options,
        }))
    }

    /// Returns a domain's state.
    pub fn state<T: Service>(&self) -> &T {
        self.services.get()
    }

    /// Returns the names of all brokers, separated by commas.
    pub fn servers(&self) -> String {
        self.targets.servers()
    }

    pub fn clock(&self) -> &Clock {
        &self.options.clock
    }

    /// Starts a task. `finally` is called however it ends: by itself, by a panic, or with its runtime.
    pub fn spawn(&self, task: impl Future<Output = ()> + Send + 'static, finally: impl FnMut() + Send + 'static) {
        let (task, finally) = (Box::pin(task), Finally(finally)); // the block below would hold the task twice
        self.runtime.spawn(async move {
            let _finally = finally;
            task.await;
        });
    }

    /// Runs a future in a task, so that it goes on while its caller is not polled. It is dropped with the caller.
    /// None: the runtime has shut down.
    pub fn apart<T: Send + 'static, F: Future<Output = T> + Send + 'static>(
        &self,
        future: F,
    ) -> impl Future<Output = Option<T>> + use<T, F> {
        let (running, (mut end, ended)) = (self.tasks.subscribe(), oneshot::channel());
        let task = async move {
            let _running = running;
            tokio::select! {
                biased;
                () = end.closed() => {}
                result = future => drop(end.send(result)),
            }
        };
        self.runtime.spawn(inherit_background(task).in_current_span());
        async { ended.await.ok() }
    }

    // Sessions.

    /// Opens the first session.
    pub async fn connect(self: &Arc<Self>) -> Result<Arc<Session>, Error> {
        let first = async {
            let mut outage = Outage::begin(self.clock(), &self.owner);
            match self.dial().await {
                Err(error) if self.options.wait_for_broker && error.code() != Code::ConfigInvalid => {
                    self.note_failure(&mut outage, &error)?;
                    self.redial(outage, error, 0).await
                }
                result => result,
            }
        };
        let session = self.operation(operation::CONNECT, &self.servers(), first).await?;
        self.use_session(&session);
        Ok(session)
    }

    /// Replaces each session that ends. It returns only with the rejection of a fixed JWT that has expired.
    /// After a GOAWAY, `leave` gets the session, the reason and the grace period (W-67).
    pub async fn keep<F: Future<Output = ()>>(
        self: &Arc<Self>,
        mut session: Arc<Session>,
        leave: fn(Arc<Session>, Error, Duration) -> F,
    ) -> Error {
        let mut failures = 0;
        let mut previous_lifetime = String::new();
        loop {
            let opened = self.clock().now();
            let reason = self.stay(&session, leave).await;
            let outage = Outage::begin(self.clock(), &self.owner);
            self.retire_session();
            self.set_status(ConnState::Reconnecting, Some(reason.clone()));
            session.leave(&reason).await;
            event(name::CONNECTION_LOST, "", 0, Some(&reason));
            let enough = if session.lifetime == previous_lifetime { RECONNECT_BACKOFF_RESET } else { STABLE_SESSION };
            if self.clock().now().saturating_sub(opened) >= enough {
                failures = 0;
            }
            previous_lifetime.clone_from(&session.lifetime);
            session = match self.redial(outage, reason, failures).await {
                Ok(session) => session,
                Err(rejection) => return rejection,
            };
            self.use_session(&session);
            failures += 1;
        }
    }

    /// Waits until a session has ended or was left, and returns why.
    async fn stay<F: Future<Output = ()>>(
        &self,
        session: &Arc<Session>,
        leave: fn(Arc<Session>, Error, Duration) -> F,
    ) -> Error {
        let Goaway { grace_ms, reason, .. } = tokio::select! {
            biased;
            reason = session.ended.wait() => return reason,
            announced = session.leaving.wait() => announced,
        };
        let text = format!("the broker is shutting down: {}", hide(reason, &lock(&self.tokens).last));
        let reason = failure(Code::ConnGoaway, text);
        self.set_status(ConnState::Draining, Some(reason.clone()));
        leave(Arc::clone(session), reason.clone(), Duration::from_millis(grace_ms.into())).await;
        self.retire_session();
        if session.is_over() { session.ended.wait().await } else { reason }
    }

    /// Makes new calls wait for the next session.
    pub fn retire_session(&self) {
        self.current.send_replace(None);
    }

    /// Makes a session the current one.
    fn use_session(&self, session: &Arc<Session>) {
        let previous = lock(&self.latest).replace(Arc::clone(session));
        let restarted = previous.is_some_and(|previous| previous.lifetime != session.lifetime);
        for service in self.services.iter() {
            service.opened(session, restarted);
        }
        let sessions = {
            let status = &mut lock(&self.status).0;
            status.sessions += 1;
            session.lifetime.clone_into(&mut status.broker_lifetime);
            status.sessions
        };
        self.set_status(ConnState::Ready, None);
        self.current.send_replace(Some(Arc::clone(session)));
        event(name::CONNECTED, "", sessions, None);
        self.event_counter().add(name::CONNECTED, sessions);
    }

    /// Opens a session after a failure, however many attempts it takes, unless a fixed JWT has expired.
    async fn redial(
        self: &Arc<Self>,
        mut outage: Outage,
        mut reason: Error,
        mut failures: u32,
    ) -> Result<Arc<Session>, Error> {
        loop {
            // After a refused token the delay is longer: keys rotate, clocks heal and permissions are granted, but not
            // at once.
            let delay = if reason.code() == Code::AuthRejected {
                let refused = lock(&self.tokens).refused;
                self.delay(TOKEN_BACKOFF, refused.saturating_sub(1))
            } else {
                self.delay(RECONNECT_BACKOFF, failures)
            };
            let left = self.services.iter().map(Service::time_left).min().unwrap_or(Duration::MAX);
            self.clock().sleep(delay.min((left / REDIAL_FRACTION).max(REDIAL_MIN))).await;
            match self.dial().await {
                Ok(session) => {
                    outage.restored();
                    return Ok(session);
                }
                Err(error) => reason = error,
            }
            failures += 1;
            event(name::CONNECT_FAILED, "", failures.into(), Some(&reason));
            self.note_failure(&mut outage, &reason)?;
            let state = lock(&self.status).0.state;
            self.set_status(state, Some(reason.clone()));
        }
    }

    /// Reports a failed attempt to connect, and returns its error if no later attempt can succeed.
    fn note_failure(&self, outage: &mut Outage, error: &Error) -> Result<(), Error> {
        if matches!(self.options.token, Token::Text(_)) && error.is_expired_token() {
            outage.expired(error);
            return Err(error.clone());
        }
        outage.failed(error);
        Ok(())
    }

    /// Opens a session, within the connect timeout.
    pub(crate) async fn open_session(
        self: &Arc<Self>,
        purpose: Purpose,
        credential: Credential,
        token: impl Future<Output = Result<String, Error>>,
    ) -> Result<Arc<Session>, Error> {
        let mut problem = match credential {
            Credential::Token => "token source: no token within the connect timeout",
            Credential::Ticket => "no ticket within the connect timeout",
        };
        let failures = Failures::default();
        let attempt = async {
            let token = token.await?;
            problem = "no session within the connect timeout: is this the port of a broker for this scheme?";
            self.targets.open(self, purpose, credential, &token, &failures).await
        };
        let attempt = self.clock().at_most(self.options.connect_timeout, attempt).await;
        let late = || {
            let causes: Vec<_> = std::iter::once(problem.to_owned()).chain(failures.causes()).collect();
            Err(failure(Code::ConnRefused, causes.join("; ")))
        };
        attempt.unwrap_or_else(late).map_err(|error| match error.code() {
            Code::ConfigInvalid | Code::AuthRejected | Code::ConnUnsupported | Code::ConnRefused => error,
            _ => failure(Code::ConnRefused, &error).because(error),
        })
    }

    /// Opens a session for requests.
    async fn dial(self: &Arc<Self>) -> Result<Arc<Session>, Error> {
        let result = Box::pin(self.open_session(Purpose::Requests, Credential::Token, self.token())).await;
        // Counts refusals of tokens. One that the broker may accept later is sent once more.
        let mut tokens = lock(&self.tokens);
        let refused = result.as_ref().err().filter(|error| error.code() == Code::AuthRejected);
        tokens.again = refused.is_some_and(|error| !tokens.again && error.retry() == Retry::Backoff);
        tokens.refused = if refused.is_some() { tokens.refused + 1 } else { 0 };
        drop(tokens);
        result
    }

    /// Returns the token of the next attempt.
    async fn token(&self) -> Result<String, Error> {
        let again = { Some(lock(&self.tokens)).filter(|tokens| tokens.again).map(|tokens| tokens.last.clone()) };
        let token = match again {
            Some(token) => token,
            None => self.ask_token().await?,
        };
        token.clone_into(&mut lock(&self.tokens).last);
        Ok(token)
    }

    pub(crate) async fn ask_token(&self) -> Result<String, Error> {
        let _turn = self.asking.lock().await;
        self.options.token.ask().await.map_err(|error| {
            let text = hide(with_causes(&*error), &lock(&self.tokens).last); // the error may show the token
            failure(Code::ConnRefused, format!("token source: {text}"))
        })
    }

    /// Asks the source for a token for the open session.
    pub(super) async fn new_token(&self) -> Result<String, Error> {
        let token = self.ask_token().await?;
        token.clone_into(&mut lock(&self.tokens).last);
        Ok(token)
    }

    /// Returns the error for a new token that the broker has rejected.
    pub(super) fn token_rejected(&self, reason: &str) -> Error {
        failure(Code::AuthRejected, hide(reason, &lock(&self.tokens).last))
    }

    /// The session for new calls.
    pub fn session(&self) -> Option<Arc<Session>> {
        self.current.borrow().clone().filter(|session| !session.is_over())
    }

    /// The latest session, also while it takes no new calls or has ended.
    pub fn latest(&self) -> Option<Arc<Session>> {
        lock(&self.latest).clone()
    }

    /// Whether the latest session takes a request of a size that needs some capabilities.
    pub fn can_send(&self, size: usize, needs: u64) -> bool {
        lock(&self.latest).as_ref().is_some_and(|session| size <= session.value_max() && session.require(needs).is_ok())
    }

    /// Ends a session that has been silent for too long, although no timer has fired yet (L-104).
    pub fn look(&self) {
        if let Some(session) = self.latest() {
            session.look();
        }
    }

    /// Waits for a session for new calls.
    pub async fn next_session(&self) -> Arc<Session> {
        self.next_session_where(|_| true).await
    }

    async fn next_session_where(&self, fits: fn(&Session) -> bool) -> Arc<Session> {
        let mut changes = self.current.subscribe();
        loop {
            if let Some(session) = self.session().filter(|session| fits(session)) {
                return session;
            }
            let _ = changes.changed().await; // the sender is here
        }
    }

    /// Fails when the client is closed.
    pub fn refused(&self) -> Result<(), Error> {
        self.closed.get().map_or(Ok(()), Err)
    }

    /// Returns `conn.closed`, with the cause of the close if it has one.
    pub fn close_reason(&self) -> Error {
        self.closed.get().unwrap_or_else(closed)
    }

    /// Returns the session for new calls, or waits for one, at most for the request timeout behind that wait.
    pub async fn ready(self: &Arc<Self>, bytes: usize, wait: Duration) -> Result<Arc<Session>, Error> {
        self.ready_where(bytes, wait, |_| true).await
    }

    /// As [`ready`](Self::ready), for a call that cannot use every session. It waits for the successor of an unfit one.
    pub async fn ready_where(
        self: &Arc<Self>,
        bytes: usize,
        wait: Duration,
        fits: fn(&Session) -> bool,
    ) -> Result<Arc<Session>, Error> {
        self.refused()?;
        if let Some(session) = self.session().filter(|session| fits(session)) {
            return Ok(session);
        }
        let _place = self.enqueue(bytes)?;
        let next = async {
            tokio::select! {
                biased;
                reason = self.closed.wait() => Err(reason),
                session = self.next_session_where(fits) => Ok(session),
            }
        };
        let late = || Err(failure(Code::RequestTimeout, "no session").but(Outcome::Rejected));
        self.clock().at_most(wait.saturating_add(self.options.request_timeout), next).await.unwrap_or_else(late)
    }

    /// Waits until something without a label is sent: at most for the request timeout, and while the client is open.
    pub async fn in_time<T>(&self, sent: impl Future<Output = Result<T, Error>>) -> Result<T, Error> {
        let late = || failure(Code::RequestTimeout, "no session, or earlier messages are not confirmed");
        tokio::select! {
            biased;
            sent = sent => sent,
            () = self.clock().sleep(self.options.request_timeout) => Err(late().but(Outcome::Rejected)),
            reason = self.closed.wait() => Err(reason),
        }
    }

    /// Takes a place among the requests that wait to be sent.
    pub fn enqueue(self: &Arc<Self>, bytes: usize) -> Result<Place, Error> {
        self.refused()?;
        self.free_place(bytes).ok_or_else(overloaded)
    }

    /// As [`enqueue`](Self::enqueue), for a client that has a session. None: the queue is full, and the call may wait
    /// without a place.
    pub fn enqueue_connected(self: &Arc<Self>, bytes: usize) -> Result<Option<Place>, Error> {
        if self.options.backpressure { Ok(self.free_place(bytes)) } else { self.enqueue(bytes).map(Some) }
    }

    fn free_place(self: &Arc<Self>, bytes: usize) -> Option<Place> {
        let mut queued = lock(&self.queued);
        if queued.0 >= self.options.queue || queued.1 + bytes > self.options.queue_bytes {
            return None;
        }
        queued.0 += 1;
        queued.1 += bytes;
        Some(Place { engine: Arc::clone(self), bytes })
    }

    /// How many requests wait to be sent.
    pub fn queued(&self) -> usize {
        lock(&self.queued).0
    }

    /// Whether a request of any size would get a place.
    pub(super) fn queue_has_room(&self) -> bool {
        let (count, bytes) = *lock(&self.queued);
        count < self.options.queue && bytes as u64 + RECORD_VALUE_MAX <= self.options.queue_bytes as u64
    }

    // Calls.

    /// Carries out an operation in whatever session there is. One that changes nothing is tried again when it fails for
    /// a reason that passes (errors.md section 2).
    pub async fn exchange<R: Operation>(self: &Arc<Self>, request: &R) -> Result<R::Reply, Error> {
        self.exchange_as(R::NAME, request, Duration::ZERO, 0).await
    }

    /// As exchange, with the operation that errors name. With a wait the request is a long poll, and a retry asks only
    /// for the rest of that time. The broker must have the capabilities `needs` besides those of the request.
    pub async fn exchange_as<R: Operation>(
        self: &Arc<Self>,
        name: &'static str,
        request: &R,
        wait: Duration,
        needs: u64,
    ) -> Result<R::Reply, Error> {
        let (mut attempt, mut first_sent) = (1, None);
        loop {
            let bytes = request.encode().map_err(invalid)?.len();
            let result = match self.ready(bytes, Duration::ZERO).await {
                Ok(session) => {
                    session.require(request.needs() | needs)?;
                    let mut shortened = None;
                    if !wait.is_zero() {
                        let now = self.clock().now();
                        let waited = now.saturating_sub(*first_sent.get_or_insert(now));
                        shortened = request.with_wait(wait.saturating_sub(waited)).filter(|_| !waited.is_zero());
                    }
                    let (request, wait) = shortened.as_deref().map_or((request, wait), |rest| (rest, rest.wait()));
                    let follow = if wait.is_zero() { Follow::Plain } else { Follow::LongPoll };
                    let reply = async { session.submit(request, follow).await?.reply::<R>(wait).await };
                    reply.await.map_err(|error| error.named(name, request.subject()))
                }
                Err(error) => Err(error),
            };
            let again = |error: &Error| matches!(error.retry(), Retry::Backoff | Retry::Reconnect);
            match result {
                Err(error) if error.is_unsent() => continue,
                Err(error) if again(&error) && R::READ_ONLY && attempt < RETRY_ATTEMPTS => {}
                result => return result,
            }
            self.pause(self.delay(RETRY_BACKOFF, attempt - 1)).await?;
            attempt += 1;
        }
    }

    /// Carries out an operation of one request, whose route is checked before there is a session.
    pub async fn ask<R: Operation>(self: &Arc<Self>, request: &R) -> Result<R::Reply, Error> {
        self.ask_as(R::NAME, request, Duration::ZERO, 0).await
    }

    /// As ask, with the name of the span, and with the wait and needs of [`exchange_as`](Self::exchange_as).
    pub async fn ask_as<R: Operation>(
        self: &Arc<Self>,
        name: &'static str,
        request: &R,
        wait: Duration,
        needs: u64,
    ) -> Result<R::Reply, Error> {
        self.operation(name, request.subject(), async {
            R::check(request.subject()).map_err(invalid)?;
            self.exchange_as(name, request, wait, needs).await
        })
        .await
    }

    /// Repeats a read for as long as it fails for a reason that passes (K-34, S-62). A mistake of the broker does not.
    pub async fn persist<T, F: Future<Output = Result<T, Error>>>(&self, read: impl Fn() -> F) -> Result<T, Error> {
        let mut attempt = 0_u32;
        loop {
            match read().await {
                Err(error) if error.passes() && error.code() != Code::ProtocolViolation => {}
                result => return result,
            }
            self.pause(self.delay(GAP_BACKOFF, attempt)).await?;
            attempt = attempt.saturating_add(1);
        }
    }

    /// Waits for a time, unless the client is closed before.
    pub async fn pause(&self, time: Duration) -> Result<(), Error> {
        self.clock().at_most(time, self.closed.wait()).await.map_or(Ok(()), Err)
    }

    /// Waits for a result, unless the client is closed first. A client that drains lets it finish.
    pub async fn while_open<T>(&self, run: impl Future<Output = Result<T, Error>>) -> Result<T, Error> {
        tokio::select! {
            biased;
            reason = self.ended.wait() => Err(reason),
            result = run => result,
        }
    }

    /// Makes an operation a span, and names it in its error.
    pub async fn operation<T>(
        &self,
        name: &'static str,
        route: &str,
        run: impl Future<Output = Result<T, Error>>,
    ) -> Result<T, Error> {
        let traced = self.begin_operation(name, route);
        let result = run.instrument(traced.span.clone()).await.map_err(|error| error.named(name, route));
        self.end_span(&traced, result.as_ref().err().map(|error| error.code().as_str()));
        result
    }

    /// Returns the delay before an attempt, counted from 0. Half of it is random.
    pub fn delay(&self, Backoff { first, cap, factor }: Backoff, attempt: u32) -> Duration {
        let delay = first.saturating_mul(factor.saturating_pow(attempt)).min(cap);
        delay / 2 + (delay / 2).mul_f64((self.options.random)())
    }

    /// Returns a time with a relative spread.
    pub fn spread(&self, time: Duration, jitter: f64) -> Duration {
        time.mul_f64(1.0 + jitter * (2.0 * (self.options.random)() - 1.0))
    }

    // State and end.

    pub fn status(&self) -> ConnStatus {
        lock(&self.status).0.clone()
    }

    pub fn status_changes(&self) -> Updates<ConnStatus> {
        let (now, readers) = &mut *lock(&self.status);
        readers.follow(self.options.status_events, now.clone(), now.state == ConnState::Closed)
    }

    /// Ends everything at once, and reports the client as closed.
    pub fn finish(&self, closed: Error) {
        self.ended.set(closed.clone());
        let latest = lock(&self.latest).take();
        if let Some(session) = latest {
            session.end(&closed);
        }
        self.retire_session();
        self.set_status(ConnState::Closed, Some(closed.lockout().unwrap_or(closed)));
        self.gone.set(());
    }

    pub fn set_status(&self, state: ConnState, reason: Option<Error>) {
        let (now, readers) = &mut *lock(&self.status);
        if now.state == ConnState::Closed {
            return;
        }
        now.state = state;
        now.reason = reason;
        if state != ConnState::Ready {
            now.broker_lifetime.clear();
        }
        readers.put(now, state == ConnState::Closed);
    }
}

/// Closes the client when the last one who needs it is gone.
pub(crate) struct Open(pub Arc<Engine>);

impl Open {
    pub fn engine(&self) -> &Arc<Engine> {
        &self.0
    }
}

impl Drop for Open {
    fn drop(&mut self) {
        self.0.closing.set(());
    }
}

/// Returns host, process and a random part (L-10).
fn default_owner() -> String {
    let host = std::fs::read_to_string("/proc/sys/kernel/hostname").ok().or_else(|| std::env::var("HOSTNAME").ok());
    let host = host.or_else(|| std::env::var("COMPUTERNAME").ok()).unwrap_or_else(|| "rust".to_owned());
    format!("{}-{}-{:016x}", host.trim(), std::process::id(), random())
}
