//! One session: its handshake, its state and its end. Its other parts are in the `session_*` files.

use std::collections::HashMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::sync::{Notify, Semaphore};

use super::engine::Engine;
use super::registration::Registrations;
use super::service::Locals;
use super::session_io::{Connection, decode, push, split};
use super::session_refresh::Refresh;
use super::session_requests::{Call, Lane};
use super::transport::{OpenStream, Transport};
use super::window::{Deferred, Window};
use crate::base::clock::Once;
use crate::base::codec::Refusal;
use crate::base::error::{Error, failure, hide, refused, rejected, violation};
use crate::base::operation::Message;
use crate::generated::defaults::{SCHEME, SPEC_FINGERPRINT, SPEC_VERSION};
use crate::generated::errors::{Code, MEANINGS, Outcome};
use crate::generated::names::LeaseLostReason;
use crate::generated::names::SubscriptionLostReason;
use crate::generated::session::{
    ClientHello, Connect, Goaway, LifecycleHello, REQUIRED_CAPABILITIES, ServerHello, SessionMetadata, capability,
};

/// The capabilities that the SDK uses without asking for them. It asks for all others of the specification.
const UNASKED: u64 =
    capability::SESSION_METADATA | capability::KV_SCAN_EXCLUSIVE | capability::RPC_CANCELLATION | capability::JOBS;

/// What a session is for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose {
    Requests,
    /// Only blocks travel in it. The transfers limit them, so nothing is held back, and the stats count nothing of it.
    Transfers,
}

/// What a session that is being left waits for, besides requests and busy services.
#[derive(Clone, Copy)]
pub(crate) enum Work {
    /// An exchange of several requests, such as a transaction, which a drain lets finish.
    Running,
    /// Something that must be released or handed to the next session first. A close waits for it too.
    Handover,
}

/// Counts as work of a session until it is dropped.
pub(crate) struct Busy(Arc<Session>, Work);

impl Busy {
    pub fn session(&self) -> &Arc<Session> {
        &self.0
    }
}

impl Drop for Busy {
    fn drop(&mut self) {
        self.0.lock().busy[self.1 as usize] -= 1;
        self.0.fewer.notify_waiters();
    }
}

#[derive(Default)]
pub(crate) struct State {
    pub(crate) over: Option<Error>,
    pub(super) out: Vec<Vec<u8>>,
    pub(super) unsent: usize, // bytes that the network has not taken
    pub(super) labels: u64,
    pub(super) calls: HashMap<u64, Call>, // by label, until the last reply
    pub(super) lanes: [Lane; 2],
    pub(super) given_up: u64,
    pub(super) answered: Duration, // when the latest message was sent that the broker has surely received
    pub(super) pinged: Duration,
    pub(super) nonce: u64,
    pub(super) goaway: u32, // the code of it
    pub(super) refresh: Refresh,
    pub(super) registrations: Registrations,
    pub(crate) window: Window,
    pub(super) deferred: Deferred,
    busy: [usize; 2], // by the kind of work
    pub locals: Locals,
}

impl State {
    /// Whether any work of a kind is in flight.
    pub fn has(&self, work: Work) -> bool {
        self.busy[work as usize] > 0
    }

    /// How many messages wait for the writing task.
    pub fn unwritten(&self) -> usize {
        self.out.len()
    }

    /// Whether the broker has announced that it shuts down.
    fn broker_shuts_down(&self) -> bool {
        MEANINGS.iter().any(|one| one.number == self.goaway && one.code == Code::GoawayShutdown)
    }

    /// Returns why the leases are lost when the session ends with an error.
    pub fn loss_reason(&self, error: &Error) -> LeaseLostReason {
        match (error.code() == Code::ConnClosed, self.broker_shuts_down()) {
            (true, _) => LeaseLostReason::ClientClosed,
            (_, true) => LeaseLostReason::BrokerRestarted,
            _ => LeaseLostReason::Disconnected,
        }
    }
}

/// One negotiated session with a broker. Its requests, registrations and leases end with it (W-35). It ends once and is
/// never opened again.
pub(crate) struct Session {
    pub engine: Arc<Engine>,
    pub(super) purpose: Purpose,
    /// A second session gets its authority from this one, by a ticket (T-53).
    pub issues_tickets: bool,
    /// Over QUIC, second sessions are further streams of this one's connection (T-55).
    pub(super) open_stream: Option<OpenStream>,
    /// Identity of the broker process.
    pub lifetime: String,
    capabilities: u64,
    incarnation: u64,
    /// How many IDs were handed out.
    ids: AtomicU64,
    /// Those that wait for the window take turns, so that a loop of sends cannot keep it for itself.
    pub(super) window_line: Semaphore,
    /// Orders the calls that wait for room in the queue.
    pub(super) queue_line: Semaphore,
    pub(crate) max_frame: usize,
    pub(super) heartbeat: Duration, // 0: no silence ends the session
    state: Mutex<State>,
    /// There is something to write, or nothing follows any more.
    pub(super) written: Notify,
    /// Fewer requests, calls or handlers are under way, less is unconfirmed, or the session has ended.
    pub fewer: Notify,
    /// The reader of a subscription should run before the next record is read.
    pub turn_needed: AtomicBool,
    /// Happens when the session has ended, with the reason.
    pub ended: Once<Error>,
    /// Happens when the broker has announced the end of the session.
    pub leaving: Once<Goaway>,
    /// Happens when a GOAWAY cancels the work under its leases, with the reason and cause of their loss (L-109).
    pub work_cancelled: Once<(LeaseLostReason, Error)>,
    pub(super) cut: Once<()>,
    pub(super) disconnected: Once<()>,
}

impl Session {
    /// Greets a broker. The first message holds CONNECT and then `CLIENT_HELLO`, and its answer decides (W-31).
    pub async fn open(
        engine: &Arc<Engine>,
        purpose: Purpose,
        transport: Transport,
        token: &str,
    ) -> Result<Arc<Self>, Error> {
        let Transport { mut incoming, mut outgoing, open_stream } = transport;
        let mut first = Vec::new();
        push(&mut first, &Connect { token: token.to_owned(), ..Default::default() })?;
        let asked = capability::NAMES.iter().fold(0, |all, (_, bit)| all | bit) & !UNASKED;
        let (capabilities, more_capabilities) = split_capabilities(asked);
        let hello = ClientHello {
            capabilities,
            more_capabilities,
            client_key: Some(engine.key),
            sdk_name: format!("{SCHEME}/rust"),
            sdk_version: SPEC_VERSION.to_owned(),
            spec_fingerprint: SPEC_FINGERPRINT,
            ..Default::default()
        };
        push(&mut first, &hello)?;
        let answered = engine.clock().now();
        outgoing.send(vec![first]).await?;
        let message = incoming.next().await?.ok_or_else(|| failure(Code::ConnLost, "the connection has ended"))?;
        let records = split(&message)?;
        let (capabilities, lifecycle) = greeted(records[0], token)?;
        let session = Arc::new(Self {
            engine: Arc::clone(engine),
            purpose,
            issues_tickets: !token.is_empty(),
            open_stream,
            lifetime: lifecycle.broker_lifetime_id.iter().map(|byte| format!("{byte:02x}")).collect(),
            capabilities,
            incarnation: lifecycle.session_incarnation,
            ids: AtomicU64::new(0),
            window_line: Semaphore::new(1),
            queue_line: Semaphore::new(1),
            max_frame: lifecycle.max_frame_bytes as usize,
            heartbeat: Duration::from_millis(lifecycle.heartbeat_ms.into()),
            state: Mutex::new(State { answered, ..State::default() }),
            written: Notify::new(),
            fewer: Notify::new(),
            turn_needed: AtomicBool::new(false),
            ended: Once::new(),
            leaving: Once::new(),
            work_cancelled: Once::new(),
            cut: Once::new(),
            disconnected: Once::new(),
        });
        if let Some(name) = engine.options.service_name.as_ref().filter(|_| session.can(capability::SESSION_METADATA)) {
            let mut message = Vec::new();
            push(&mut message, &SessionMetadata { service_name: name.clone(), ..Default::default() })?;
            session.write_message(&mut session.lock(), message);
        }
        session.take(&records[1..]).await?;
        engine.runtime.spawn(Connection { session: Arc::clone(&session), incoming, outgoing }.serve());
        Ok(session)
    }

    pub(crate) fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner) // a task that panics still ends the session
    }

    /// Whether its connection can carry further sessions.
    pub fn has_streams(&self) -> bool {
        self.open_stream.is_some()
    }

    /// Whether the session has ended.
    pub fn is_over(&self) -> bool {
        self.lock().over.is_some()
    }

    /// Why the session has ended, if it has.
    pub fn reason(&self) -> Option<Error> {
        self.lock().over.clone()
    }

    /// Fails with `conn.unsupported` unless the broker has all the capabilities.
    pub fn require(&self, capabilities: u64) -> Result<(), Error> {
        match capability::NAMES.iter().find(|(_, bit)| capabilities & !self.capabilities & bit != 0) {
            Some((name, _)) => Err(failure(Code::ConnUnsupported, format!("the broker lacks the capability {name}"))),
            None => Ok(()),
        }
    }

    /// Whether the broker has announced a capability.
    pub fn can(&self, capability: u64) -> bool {
        self.capabilities & capability != 0
    }

    /// Adds one to a stat of the client.
    pub(super) fn count(&self, stat: &AtomicU64) {
        stat.fetch_add((self.purpose == Purpose::Requests).into(), Ordering::Relaxed);
    }

    pub fn busy(self: &Arc<Self>, work: Work) -> Busy {
        self.busy_locked(&mut self.lock(), work)
    }

    /// As [`busy`](Self::busy), under the lock. The result must not be dropped before the lock is.
    pub(super) fn busy_locked(self: &Arc<Self>, state: &mut State, work: Work) -> Busy {
        state.busy[work as usize] += 1;
        Busy(Arc::clone(self), work)
    }

    /// Returns an ID that is unique within the broker's lifetime.
    pub fn next_id(&self) -> [u8; 16] {
        let number = self.ids.fetch_add(1, Ordering::Relaxed) + 1;
        (u128::from(self.incarnation) << u64::BITS | u128::from(number)).to_be_bytes()
    }

    /// Requests without their last reply, those of them that were given up, registrations, and unread changes.
    pub fn work(&self) -> (usize, usize, usize, usize) {
        let state = self.lock();
        let (registrations, unread) = state.registrations.counts();
        (state.calls.len(), usize::try_from(state.given_up).unwrap_or(usize::MAX), registrations, unread)
    }

    /// Waits for something that `fewer` announces, or for the end of the session.
    pub(crate) async fn until(&self, reached: impl Fn(&mut State) -> bool) {
        loop {
            let fewer = self.fewer.notified();
            if self.is_over() || reached(&mut self.lock()) {
                return;
            }
            fewer.await;
        }
    }

    /// Ends the session and everything that belongs to it at once.
    pub fn end(&self, reason: &Error) {
        if self.finish(reason) {
            self.cut.set(());
        }
    }

    /// Ends the session in order, so that the broker knows at once, and returns when the connection has ended.
    pub async fn leave(&self, reason: &Error) {
        self.finish(reason);
        let patience = self.engine.options.close_timeout / 4;
        if self.engine.clock().at_most(patience, self.disconnected.wait()).await.is_none() {
            self.cut.set(());
            self.disconnected.wait().await;
        }
    }

    fn finish(&self, reason: &Error) -> bool {
        let (state, then) = {
            let state = &mut *self.lock();
            if state.over.is_some() {
                return false;
            }
            let then: Vec<_> = self.engine.services.iter().flat_map(|one| one.ended(self, state, reason)).collect();
            let out = std::mem::take(&mut state.out);
            let State { unsent, answered, window, busy, .. } = *state;
            let over = State { over: Some(reason.clone()), out, unsent, answered, window, busy, ..State::default() };
            (std::mem::replace(state, over), then)
        };
        for act in then {
            act();
        }
        let closed = reason.code() == Code::ConnClosed;
        let why = if closed { SubscriptionLostReason::ClientClosed } else { SubscriptionLostReason::Disconnected };
        state.registrations.end_all(why, reason);
        for call in state.calls.into_values() {
            if let Some(reply) = call.reply {
                let _ =
                    reply.send(Err(if call.sent.is_some() { reason.clone().but(Outcome::Unknown) } else { stale() }));
            }
        }
        self.ended.set(reason.clone());
        self.written.notify_one();
        self.fewer.notify_waiters();
        true
    }
}

pub(super) fn stale() -> Error {
    failure(Code::HandleStale, "the session has ended")
}

/// Returns capabilities as a hello carries them: bits 0 to 31, and the higher ones if any is set.
fn split_capabilities(all: u64) -> (u32, Option<u32>) {
    #[allow(clippy::cast_possible_truncation, reason = "the rest is in the other half")]
    let (low, high) = (all as u32, (all >> u32::BITS) as u32);
    (low, (high != 0).then_some(high))
}

/// Reads the first record of the broker: a hello, or the reason why there is none (W-34).
fn greeted((kind, value): (u16, &[u8]), token: &str) -> Result<(u64, LifecycleHello), Error> {
    if kind == Goaway::TYPE {
        let Goaway { code, reason, .. } = decode(value)?;
        let refusal = Refusal { code: Some(code), message: hide(reason, token) };
        return Err(rejected(refused(kind, "", refusal)));
    }
    if kind != ServerHello::TYPE {
        return Err(violation("the first record is neither a hello nor a rejection"));
    }
    let ServerHello { capabilities, lifecycle, .. } = decode(value)?;
    let more = lifecycle.as_ref().and_then(|lifecycle| lifecycle.more_capabilities).unwrap_or_default();
    let capabilities = u64::from(more) << u32::BITS | u64::from(capabilities);
    let missing = capability::NAMES.iter().filter(|(_, bit)| REQUIRED_CAPABILITIES & !capabilities & bit != 0);
    if let Some((name, _)) = missing.min_by_key(|(_, bit)| bit) {
        let text = format!("the broker lacks the capability {name}, which this SDK needs: upgrade the broker");
        return Err(failure(Code::ConnUnsupported, text));
    }
    Ok((capabilities, lifecycle.ok_or_else(|| violation("a hello without the fields of the capability lifecycle"))?))
}
