use std::collections::HashMap;
use std::fmt;
use std::future::Future;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, Weak};
use std::time::Duration;

use tokio::runtime::Handle;
use tokio::sync::{Semaphore, oneshot, watch};
use tracing::{Instrument, Span};

use crate::base::channel::{Missable, Readers, Updates};
use crate::base::clock::{Clock, Finally, Once, random};
use crate::base::error::{Error, failure, hide, invalid};
use crate::base::operation::{Backoff, Operation};
use crate::core::backpressure::overloaded;
use crate::core::dial::{Credential, Failures, Targets};
use crate::core::options::ConnectOptions;
use crate::core::session::{Follow, Purpose, Session};
use crate::durable::levels::Coverage;
use crate::generated::attachment::AttachmentTicketRequest;
use crate::generated::bounds::{RECORD_VALUE_MAX, SDK_LIST_PARALLEL_MAX};
use crate::generated::defaults::{
    DEFAULT_URL, GAP_BACKOFF, RECONNECT_BACKOFF, RECONNECT_BACKOFF_RESET, RETRY_ATTEMPTS, RETRY_BACKOFF, TOKEN_BACKOFF,
    URL_ENV,
};
use crate::generated::errors::{Code, Outcome, Retry};
use crate::generated::names::{ConnState, TELEMETRY_SYSTEM, attribute, event as name, operation};
use crate::generated::session::Goaway;
use crate::kv::client::KvClient;
use crate::lease::acquire::Key;
use crate::lease::client::LeaseClient;
use crate::lease::observer::Observed;
use crate::notice::publisher::{NoticeClient, Report};
use crate::queue::client::QueueClient;
use crate::queue::outbox::Outboxes;
use crate::rpc::client::RpcClient;
use crate::rpc::worker::Worker;
use crate::schedule::client::ScheduleClient;
use crate::stream::client::StreamClient;
use crate::transfer::link::Transfers;

/// How long a session with a new broker lifetime must last to reset the reconnect backoff. A broker that crashes sooner
/// is dialled with growing delays.
const STABLE_SESSION: Duration = Duration::from_secs(1);

/// The state of a client at one moment.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ConnStatus {
    /// What the client does.
    pub state: ConnState,
    /// Why there is no session, or why the last attempt to connect has failed.
    pub reason: Option<Error>,
    /// Sessions that were opened so far.
    pub sessions: u64,
    /// Identity of the broker process that the session belongs to, else empty.
    pub broker_lifetime: String,
    /// Changes that the reader of the status has missed before this one, because it was behind.
    pub missed: u64,
}

impl Missable for ConnStatus {
    fn missed(&mut self) -> &mut u64 {
        &mut self.missed
    }
}

/// What a client is at work on at one moment. The fields from `sessions` on count since it was made.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ClientStats {
    /// Requests whose last reply has not arrived, those that were given up included.
    pub pending: usize,
    /// Requests that were given up and are not answered.
    pub given_up: usize,
    /// Requests that wait to be sent.
    pub queued: usize,
    /// Leases that are held.
    pub leases: usize,
    /// Acquires that are under way or wait in a line.
    pub acquiring: usize,
    /// As the broker knows them: subscriptions and observers of one selector share one.
    pub registrations: usize,
    /// Changes that open subscriptions have and their readers have not.
    pub buffered: usize,
    /// Sessions that were opened.
    pub sessions: u64,
    /// Records that the client does not know and has ignored (W-05).
    pub unknown_records: u64,
    /// Replies of requests that were given up (W-58).
    pub late_replies: u64,
    /// Messages of outboxes that may be in their queue or not.
    pub outbox_unknown: u64,
    /// Messages that were not sent, because their outbox ended first.
    pub outbox_unsent: u64,
    /// Messages that a full outbox has discarded.
    pub outbox_dropped: u64,
}

/// The tokens of the sessions.
#[derive(Default)]
struct Tokens {
    last: String,
    again: bool,  // it is sent once more
    refused: u32, // in a row
}

/// What all parts of a client share.
pub(crate) struct Core {
    pub options: ConnectOptions,
    targets: Targets,
    pub owner: String,
    pub runtime: Handle,
    /// Who holds a key or asks for it, and who waits for that.
    pub lines: Mutex<HashMap<Key, Arc<tokio::sync::Mutex<()>>>>,
    /// Every acquire that is under way has one more reference.
    pub acquiring: Arc<()>,
    /// Places of the listings of observers (OB-29).
    pub listings: Arc<Semaphore>,
    /// The line of publishes, which is served in order.
    pub publishing: tokio::sync::Mutex<()>,
    pub report: Mutex<Report>,
    /// The task of every subscription of notices, call, worker and consumer has a receiver, for which close waits.
    pub tasks: watch::Sender<()>,
    /// Every consumer has a receiver, for which drain and close wait.
    pub consumers: watch::Sender<()>,
    /// Happens when the first consumer stops with an error.
    pub consumer_failed: Once<Error>,
    /// Happens when the client begins to drain, so that its consumers stop.
    pub draining: Once<()>,
    /// Each until its last handler has ended.
    pub workers: Mutex<Vec<Arc<Worker>>>,
    pub unknown_records: AtomicU64,
    pub late_replies: AtomicU64,
    pub transfers: Transfers,
    pub outboxes: Outboxes,
    pub coverage: Coverage,
    /// Happens when everything ends that still waits, with the reason.
    pub ended: Once<Error>,
    /// Happens when nothing new begins any more.
    pub closed: Once<Error>,
    closing: Once<()>,
    gone: Once<()>,
    current: watch::Sender<Option<Arc<Session>>>, // for new calls
    pub latest: Mutex<Option<Arc<Session>>>,      // also while it takes no new calls
    status: Mutex<(ConnStatus, Readers<ConnStatus>)>,
    queued: Mutex<(usize, usize)>, // requests that wait to be sent, and their bytes
    tokens: Mutex<Tokens>,
    /// Is locked while the token source is asked.
    asking: tokio::sync::Mutex<()>,
    observers: Mutex<Vec<Weak<Observed>>>,
}

/// A place among the requests that wait to be sent.
pub(crate) struct Place {
    core: Arc<Core>,
    bytes: usize,
}

impl Drop for Place {
    fn drop(&mut self) {
        let mut queued = lock(&self.core.queued);
        queued.0 -= 1;
        queued.1 -= self.bytes;
    }
}

pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().expect("nobody panics with the lock")
}

impl Core {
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
        self.runtime.spawn(task.in_current_span());
        async { ended.await.ok() }
    }

    // Sessions.

    /// Keeps a session until the client is closed.
    async fn run(self: Arc<Self>, session: Arc<Session>) {
        tokio::select! {
            biased;
            () = self.closing.wait() => {}
            () = self.keep(session) => {}
        }
        let closed = self.refuse();
        let latest = lock(&self.latest).clone();
        if let Some(session) = &latest {
            let confirmed = self.clock().at_most(self.options.close_timeout / 2, session.shut_window());
            let settled = self.clock().at_most(self.options.close_timeout / 2, self.settled(session));
            let flushed = self.clock().at_most(self.options.close_timeout / 2, self.flushed());
            tokio::join!(self.release(session, &closed), confirmed, settled, flushed);
        }
        self.ended.set(closed.clone());
        if let Some(session) = &latest {
            session.leave(&closed).await;
        }
        self.clock().at_most(self.options.close_timeout / 4, self.tasks.closed()).await; // a handler may block
    }

    /// Waits until the consumers of a closing client have released their messages, or the session has ended.
    async fn settled(&self, session: &Session) {
        tokio::select! {
            () = self.consumers.closed() => session.settled().await,
            _ = session.ended.wait() => {}
        }
    }

    /// Waits until the outboxes of a closing client are empty, or it has no session.
    async fn flushed(&self) {
        let Some(session) = self.session() else { return };
        tokio::select! {
            () = self.outboxes.empty() => {}
            _ = session.ended.wait() => {}
        }
    }

    /// Ends what is left when the task of the client has ended, in order or with its runtime.
    fn finish(&self) {
        let closed = self.refuse();
        self.ended.set(closed.clone());
        let latest = lock(&self.latest).take();
        if let Some(session) = latest {
            session.end(&closed);
        }
        self.current.send_replace(None);
        self.set_status(ConnState::Closed, Some(closed));
        self.gone.set(());
    }

    async fn keep(self: &Arc<Self>, mut session: Arc<Session>) {
        let mut failures = 0;
        let mut previous_lifetime = String::new();
        loop {
            let opened = self.clock().now();
            let reason = self.stay(&session).await;
            self.current.send_replace(None);
            self.set_status(ConnState::Reconnecting, Some(reason.clone()));
            if session.issues_tickets && !session.leaving.happened() {
                self.transfers.ticket_ended();
            }
            session.leave(&reason).await;
            event(name::CONNECTION_LOST, "", 0, Some(&reason));
            let enough = if session.lifetime == previous_lifetime { RECONNECT_BACKOFF_RESET } else { STABLE_SESSION };
            if self.clock().now().saturating_sub(opened) >= enough {
                failures = 0;
            }
            previous_lifetime.clone_from(&session.lifetime);
            session = self.redial(reason, failures).await;
            self.use_session(&session);
            failures += 1;
        }
    }

    /// Waits until a session has ended or is to be left, and returns why.
    async fn stay(&self, session: &Arc<Session>) -> Error {
        tokio::select! {
            biased;
            reason = session.ended.wait() => reason,
            announced = session.leaving.wait() => self.depart(session, announced).await,
        }
    }

    /// Finishes what is running in a session that the broker will close, within its grace period (W-67). Queue handlers
    /// are not waited for: their reservations are stored, and resume in the next session.
    async fn depart(&self, session: &Arc<Session>, Goaway { grace_ms, reason, .. }: Goaway) -> Error {
        let text = format!("the broker is shutting down: {}", hide(reason, &lock(&self.tokens).last));
        let reason = failure(Code::ConnGoaway, text);
        self.set_status(ConnState::Draining, Some(reason.clone()));
        let finished = async {
            session.finish_serving().await; // first, because handlers may need the session
            self.current.send_replace(None);
            session.quiet().await;
            session.settled().await;
            session.shut_window().await;
        };
        self.clock().at_most(Duration::from_millis(grace_ms.into()), finished).await;
        self.current.send_replace(None);
        if session.is_over() { session.ended.wait().await } else { reason }
    }

    /// Makes a session the current one.
    fn use_session(&self, session: &Arc<Session>) {
        let previous = lock(&self.latest).replace(Arc::clone(session));
        if previous.is_some_and(|previous| previous.lifetime != session.lifetime) {
            self.coverage.lifetime_ended();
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
    }

    /// Opens a session after a failure, however many attempts it takes.
    async fn redial(self: &Arc<Self>, mut reason: Error, mut failures: u32) -> Arc<Session> {
        loop {
            // After a refused token the delay is longer: keys rotate, clocks heal and permissions are granted, but not
            // at once.
            let delay = if reason.code() == Code::AuthRejected {
                let refused = lock(&self.tokens).refused;
                self.delay(TOKEN_BACKOFF, refused.saturating_sub(1))
            } else {
                self.delay(RECONNECT_BACKOFF, failures)
            };
            self.clock().sleep(delay).await;
            match self.dial().await {
                Ok(session) => return session,
                Err(error) => reason = error,
            }
            failures += 1;
            event(name::CONNECT_FAILED, "", failures.into(), Some(&reason));
            let state = lock(&self.status).0.state;
            self.set_status(state, Some(reason.clone()));
        }
    }

    /// Opens a session, within the connect timeout.
    async fn open_session(
        self: &Arc<Self>,
        purpose: Purpose,
        credential: Credential,
        token: impl Future<Output = Result<String, Error>>,
    ) -> Result<Arc<Session>, Error> {
        let mut problem = match credential {
            Credential::Token => "token source: no token within the connect timeout",
            Credential::Ticket => "no ticket within the connect timeout",
        };
        let mut failures = Failures::default();
        let attempt = async {
            let token = token.await?;
            problem = "no session within the connect timeout: is this the port of a broker for this scheme?";
            self.targets.open(self, purpose, credential, &token, &mut failures).await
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

    /// Opens the second session, which has no effect on the client's status.
    pub async fn dial_for_transfers(self: &Arc<Self>) -> Result<Arc<Session>, Error> {
        let main = lock(&self.latest).clone().filter(|main| main.issues_tickets);
        let session = match main {
            None => self.open_session(Purpose::Transfers, Credential::Token, self.ask_token()).await?,
            Some(main) => self.dial_with_ticket(&main).await?,
        };
        session.require_transfer().inspect_err(|error| session.end(error))?;
        Ok(session)
    }

    /// Opens the second session with the authority of the main one, which may have outlived its JWT (T-53).
    async fn dial_with_ticket(self: &Arc<Self>, main: &Arc<Session>) -> Result<Arc<Session>, Error> {
        let ticket = async {
            let reply = async {
                let pending = main.start(&AttachmentTicketRequest {}, Follow::Ticket)?;
                pending.reply::<AttachmentTicketRequest>(Duration::ZERO).await
            };
            reply.await.map(|reply| reply.ticket).map_err(|error| {
                failure(Code::ConnRefused, format!("no ticket from the main session: {}", error.text()))
            })
        };
        self.open_session(Purpose::Transfers, Credential::Ticket, ticket).await.map_err(|error| match error.code() {
            // Its session has ended, and the next one will have another.
            Code::AuthRejected => failure(Code::ConnRefused, format!("the ticket was rejected: {}", error.text())),
            _ => error,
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

    async fn ask_token(&self) -> Result<String, Error> {
        let _turn = self.asking.lock().await;
        self.options.token.ask().await.map_err(|error| {
            let text = hide(error, &lock(&self.tokens).last); // an error of the source may show the token
            failure(Code::ConnRefused, format!("token source: {text}"))
        })
    }

    /// The session for new calls.
    pub fn session(&self) -> Option<Arc<Session>> {
        self.current.borrow().clone().filter(|session| !session.is_over())
    }

    /// Ends a session that has been silent for too long, although no timer has fired yet (L-104).
    pub fn look(&self) {
        let latest = lock(&self.latest).clone();
        if let Some(session) = latest {
            session.look();
        }
    }

    /// Waits for a session for new calls.
    pub async fn next_session(&self) -> Arc<Session> {
        let mut changes = self.current.subscribe();
        loop {
            if let Some(session) = self.session() {
                return session;
            }
            let _ = changes.changed().await; // the sender is here
        }
    }

    /// Fails when the client is closed.
    pub fn refused(&self) -> Result<(), Error> {
        self.closed.get().map_or(Ok(()), Err)
    }

    /// Returns the session for new calls, or waits for one, at most for the request timeout behind that wait.
    pub async fn ready(self: &Arc<Self>, bytes: usize, wait: Duration) -> Result<Arc<Session>, Error> {
        self.refused()?;
        if let Some(session) = self.session() {
            return Ok(session);
        }
        let _place = self.enqueue(bytes)?;
        let next = async {
            tokio::select! {
                biased;
                reason = self.closed.wait() => Err(reason),
                session = self.next_session() => Ok(session),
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
        Some(Place { core: Arc::clone(self), bytes })
    }

    /// Whether a request of any size would get a place.
    pub fn queue_has_room(&self) -> bool {
        let (count, bytes) = *lock(&self.queued);
        count < self.options.queue && bytes as u64 + RECORD_VALUE_MAX <= self.options.queue_bytes as u64
    }

    // Calls.

    /// Carries out an operation in whatever session there is. One that changes nothing is tried again when it fails for
    /// a reason that passes (errors.md section 2).
    pub async fn exchange<R: Operation>(self: &Arc<Self>, request: &R) -> Result<R::Reply, Error> {
        self.exchange_as(R::NAME, request, Duration::ZERO).await
    }

    /// As exchange, with the operation that errors name. With a wait the request is a long poll.
    pub async fn exchange_as<R: Operation>(
        self: &Arc<Self>,
        name: &'static str,
        request: &R,
        wait: Duration,
    ) -> Result<R::Reply, Error> {
        let mut attempt = 1;
        loop {
            let bytes = request.encode().map_err(invalid)?.len();
            let result = match self.ready(bytes, Duration::ZERO).await {
                Ok(session) => {
                    session.require(request.needs())?;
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
            self.clock().sleep(self.delay(RETRY_BACKOFF, attempt - 1)).await;
            attempt += 1;
        }
    }

    /// Carries out an operation of one request, whose route is checked before there is a session.
    pub async fn ask<R: Operation>(self: &Arc<Self>, request: &R) -> Result<R::Reply, Error> {
        self.ask_as(R::NAME, request, Duration::ZERO).await
    }

    /// As ask, with the name of the span. With a wait the request is a long poll.
    pub async fn ask_as<R: Operation>(
        self: &Arc<Self>,
        name: &'static str,
        request: &R,
        wait: Duration,
    ) -> Result<R::Reply, Error> {
        self.operation(name, request.subject(), async {
            R::check(request.subject()).map_err(invalid)?;
            self.exchange_as(name, request, wait).await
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

    /// Makes an operation a span, and names it in its error.
    pub async fn operation<T>(
        &self,
        name: &'static str,
        route: &str,
        run: impl Future<Output = Result<T, Error>>,
    ) -> Result<T, Error> {
        let span = self.span(name, route);
        let result = run.instrument(span.clone()).await.map_err(|error| error.named(name, route));
        result.inspect_err(|error| mark_failed(&span, Some(error)))
    }

    pub fn span(&self, name: &'static str, route: &str) -> Span {
        tracing::debug_span!(
            "fitz",
            otel.name = format_args!("{TELEMETRY_SYSTEM}.{name}"),
            otel.kind = "client",
            { attribute::SYSTEM } = TELEMETRY_SYSTEM,
            { attribute::OPERATION } = name,
            { attribute::SERVER_ADDRESS } = self.targets.current().host,
            { attribute::SERVER_PORT } = Some(i64::from(self.targets.current().port)).filter(|&port| port != 0),
            { attribute::ERROR_TYPE } = tracing::field::Empty,
            otel.status_code = tracing::field::Empty,
            fitz.route = route,
        )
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

    fn set_status(&self, state: ConnState, reason: Option<Error>) {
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

    /// Adds an observer that ends with the client, unless that is closed.
    pub fn add_observer(&self, observer: &Arc<Observed>) -> Result<(), Error> {
        let mut observers = lock(&self.observers);
        self.refused()?; // with the lock, or a close in another thread could miss the observer
        observers.retain(|one| one.strong_count() > 0);
        observers.push(Arc::downgrade(observer));
        Ok(())
    }

    /// Lets nothing new begin, and returns the reason.
    fn refuse(&self) -> Error {
        self.closed.set(closed());
        let closed = self.closed.get().expect("it has happened");
        let observers = std::mem::take(&mut *lock(&self.observers));
        for observer in observers.iter().filter_map(Weak::upgrade) {
            observer.end(closed.clone());
        }
        let workers = lock(&self.workers).clone();
        for worker in workers {
            worker.close();
        }
        closed
    }

    /// Releases what a session holds. It waits at most for half of the close timeout, and no longer than the leases
    /// would last.
    async fn release(&self, session: &Arc<Session>, closed: &Error) {
        let leases = session.leases();
        let now = self.clock().now();
        let left = leases.iter().map(|lease| lease.deadline().saturating_sub(now)).max().unwrap_or_default();
        for lease in &leases {
            lease.release(Some(closed.clone()));
        }
        let freed = async {
            for lease in &leases {
                let _ = lease.freed().await; // failures are events
            }
        };
        let patience = left.min(self.options.close_timeout / 2);
        self.clock()
            .at_most(patience, async {
                tokio::select! {
                    () = freed => {}
                    _ = session.ended.wait() => {}
                }
            })
            .await;
    }
}

pub(crate) fn closed() -> Error {
    failure(Code::ConnClosed, "the client was closed")
}

/// Marks the span of an operation that has failed. None: with an error of the program.
pub(crate) fn mark_failed(span: &Span, error: Option<&Error>) {
    span.record(attribute::ERROR_TYPE, error.map(|error| error.code().as_str()));
    span.record("otel.status_code", "ERROR");
}

/// Reports something that has happened without being the result of a call.
pub(crate) fn event(name: &'static str, route: &str, count: u64, error: Option<&dyn fmt::Display>) {
    let error = error.map(tracing::field::display);
    // A subscriber that panics must not end a task of the client. The panic hook has reported it.
    let _ = catch_unwind(AssertUnwindSafe(|| {
        if error.is_some() {
            tracing::warn!(event = name, route, count, error);
        } else {
            tracing::debug!(event = name, route, count);
        }
    }));
}

/// A connection to a broker that is opened again whenever it is lost, until the client is closed. A clone is the same
/// client. It is closed in the background when no clone of it is left, and no handle such as a lease or a stream.
///
/// Calls that are made while there is no session wait for the next one, at most for the request timeout. What belongs
/// to a session ends with it: leases are lost, subscriptions of leases end.
#[derive(Clone)]
pub struct Client {
    open: Arc<Open>,
    lease: LeaseClient,
    notice: NoticeClient,
    rpc: RpcClient,
    kv: KvClient,
    queue: QueueClient,
    stream: StreamClient,
    schedule: ScheduleClient,
}

/// Closes the client when the last one who needs it is gone.
pub(crate) struct Open(Arc<Core>);

impl Open {
    pub fn core(&self) -> &Arc<Core> {
        &self.0
    }
}

impl Drop for Open {
    fn drop(&mut self) {
        self.0.closing.set(());
    }
}

impl fmt::Debug for Client {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Client({})", self.core().targets.servers())
    }
}

impl Client {
    pub(crate) fn core(&self) -> &Arc<Core> {
        self.open.core()
    }

    /// Opens the first session.
    pub(crate) async fn open(address: &str, options: ConnectOptions) -> Result<Self, Error> {
        let named = |error: Error| error.named(operation::CONNECT, "");
        options.check().map_err(named)?;
        let from_environment = std::env::var(URL_ENV).ok().filter(|url| !url.is_empty());
        let address = match address {
            "" => from_environment.as_deref().unwrap_or(DEFAULT_URL),
            given => given,
        };
        let owner = options.owner_id.clone().unwrap_or_else(default_owner);
        let status = ConnStatus {
            state: ConnState::Connecting,
            reason: None,
            sessions: 0,
            broker_lifetime: String::new(),
            missed: 0,
        };
        let core = Arc::new(Core {
            targets: Targets::parse(address).map_err(named)?,
            owner,
            runtime: Handle::current(),
            lines: Mutex::default(),
            acquiring: Arc::default(),
            listings: Arc::new(Semaphore::new(usize::try_from(SDK_LIST_PARALLEL_MAX).unwrap_or(usize::MAX))),
            publishing: tokio::sync::Mutex::default(),
            report: Mutex::default(),
            tasks: watch::Sender::new(()),
            consumers: watch::Sender::new(()),
            consumer_failed: Once::new(),
            draining: Once::new(),
            workers: Mutex::default(),
            unknown_records: AtomicU64::new(0),
            late_replies: AtomicU64::new(0),
            transfers: Transfers::new(options.transfers),
            outboxes: Outboxes::default(),
            coverage: Coverage::default(),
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
            observers: Mutex::default(),
            options,
        });
        let server = core.targets.servers();
        let first = core.operation(operation::CONNECT, &server, async {
            match core.dial().await {
                Err(error) if core.options.wait_for_broker && error.code() != Code::ConfigInvalid => {
                    Ok(core.redial(error, 0).await)
                }
                result => result,
            }
        });
        let session = first.await?;
        core.use_session(&session);
        let ending = Arc::clone(&core);
        core.spawn(Arc::clone(&core).run(session), move || ending.finish());
        let open = Arc::new(Open(core));
        Ok(Self {
            lease: LeaseClient(Arc::clone(&open)),
            notice: NoticeClient(Arc::clone(&open)),
            rpc: RpcClient(Arc::clone(&open)),
            kv: KvClient(Arc::clone(&open)),
            queue: QueueClient(Arc::clone(&open)),
            stream: StreamClient(Arc::clone(&open)),
            schedule: ScheduleClient(Arc::clone(&open)),
            open,
        })
    }

    /// The operations on leases.
    #[must_use]
    pub fn lease(&self) -> &LeaseClient {
        &self.lease
    }

    /// The operations on notices.
    #[must_use]
    pub fn notice(&self) -> &NoticeClient {
        &self.notice
    }

    /// The operations on calls.
    #[must_use]
    pub fn rpc(&self) -> &RpcClient {
        &self.rpc
    }

    /// The operations on keys and values.
    #[must_use]
    pub fn kv(&self) -> &KvClient {
        &self.kv
    }

    /// The operations on queues.
    #[must_use]
    pub fn queue(&self) -> &QueueClient {
        &self.queue
    }

    /// The operations on streams.
    #[must_use]
    pub fn stream(&self) -> &StreamClient {
        &self.stream
    }

    /// The operations on schedules.
    #[must_use]
    pub fn schedule(&self) -> &ScheduleClient {
        &self.schedule
    }

    /// The current state.
    #[must_use]
    pub fn status(&self) -> ConnStatus {
        lock(&self.core().status).0.clone()
    }

    /// Returns the current state and then every change, until the client is closed. A reader that falls behind misses
    /// the oldest changes and sees how many.
    #[must_use]
    pub fn status_changes(&self) -> Updates<ConnStatus> {
        let (now, readers) = &mut *lock(&self.core().status);
        readers.follow(self.core().options.status_events, now.clone(), now.state == ConnState::Closed)
    }

    /// What the client is at work on.
    #[must_use]
    pub fn stats(&self) -> ClientStats {
        let core = self.core();
        let session = lock(&core.latest).clone();
        let (pending, given_up, registrations, buffered) = session.as_ref().map_or((0, 0, 0, 0), |one| one.work());
        let leases = session.map_or(0, |session| session.leases().iter().filter(|lease| !lease.is_over()).count());
        let sessions = self.status().sessions;
        ClientStats {
            pending,
            given_up,
            queued: lock(&core.queued).0,
            leases,
            acquiring: Arc::strong_count(&core.acquiring) - 1,
            registrations,
            buffered,
            sessions,
            unknown_records: core.unknown_records.load(Ordering::Relaxed),
            late_replies: core.late_replies.load(Ordering::Relaxed),
            outbox_unknown: core.outboxes.unknown.load(Ordering::Relaxed),
            outbox_unsent: core.outboxes.unsent.load(Ordering::Relaxed),
            outbox_dropped: core.outboxes.dropped.load(Ordering::Relaxed),
        }
    }

    /// Closes the client in order: its workers and consumers are drained, and its outboxes emptied; then nothing new
    /// begins, which fails with `conn.closed`; what is running is waited for, transactions and transfers too, but no
    /// acquire in line and no receive that waits. When the call is given up, the client closes without waiting any
    /// longer.
    pub async fn drain(&self) {
        let core = self.core();
        let _close = Finally(|| _ = core.closing.set(()));
        core.draining.set(()); // consumers and workers first, because handlers may need the client
        let workers = lock(&core.workers).clone();
        for worker in &workers {
            worker.stop();
        }
        let session = lock(&core.latest).clone();
        if let Some(session) = session {
            session.finish_serving().await;
        }
        for worker in workers {
            worker.done.wait().await;
        }
        core.consumers.closed().await;
        core.outboxes.empty().await;
        core.refuse();
        core.set_status(ConnState::Draining, None);
        let session = lock(&core.latest).clone();
        if let Some(session) = session {
            tokio::select! {
                () = session.quiet() => {}
                _ = session.ended.wait() => {}
            }
        }
        core.transfers.finished().await;
        self.close().await;
    }

    /// Releases every lease of the client, ends its subscriptions, its workers, its consumers and its session, and
    /// waits for that, all within the close timeout. A connected client also flushes its outboxes; messages that remain
    /// are logged. It can be called again, and continues when the call is dropped; calls that are running fail with
    /// `conn.closed`.
    pub async fn close(&self) {
        self.core().refuse();
        self.core().closing.set(());
        self.core().gone.wait().await;
    }
}

/// Returns host, process and a random part (L-10).
fn default_owner() -> String {
    let host = std::fs::read_to_string("/proc/sys/kernel/hostname").ok().or_else(|| std::env::var("HOSTNAME").ok());
    let host = host.or_else(|| std::env::var("COMPUTERNAME").ok()).unwrap_or_else(|| "rust".to_owned());
    format!("{}-{}-{:016x}", host.trim(), std::process::id(), random())
}
