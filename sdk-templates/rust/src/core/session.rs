use std::any::Any;
use std::collections::{BTreeSet, HashMap};
use std::future::pending;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::sync::{Notify, Semaphore, oneshot};

use super::registration::{Registrations, Then, Unused, Watcher};
use super::subscription::NoticeEvent;
use super::transport::{Incoming, Outgoing};
use super::window::{Deferred, Window};
use crate::base::clock::Once;
use crate::base::codec::{CodecError, Record, Refusal, push_record, split_records};
use crate::base::error::{Error, failure, hide, invalid, refused, rejected, violation};
use crate::base::operation::{Feed, Form, Message, Operation, Request, Subscribe};
use crate::client::{Core, Place, lock};
use crate::durable::levels::is_durable_write;
use crate::generated::bounds::{
    HEARTBEAT_MS, RECORD_VALUE_MAX, RECORDS_PER_FRAME_MAX, SDK_CANCELLED_MAX, SDK_PEER_TIMEOUT_MS,
    SDK_SMALL_REQUEST_BYTES,
};
use crate::generated::commit::CommitApplyRequest;
use crate::generated::defaults::{RETRY_BACKOFF, SCHEME, SPEC_FINGERPRINT, SPEC_VERSION};
use crate::generated::errors::{Code, MEANINGS, Outcome};
use crate::generated::kv::{KvBeginWaitRequest, KvNotify, KvWriteRequest};
use crate::generated::lease::{
    LeaseAcquireReply, LeaseChanged, LeaseGrantKind, LeaseReleaseRequest, LeaseRenewRequest,
};
use crate::generated::names::{LeaseLostReason, SubscriptionLostReason, event};
use crate::generated::notice::{NoticeLost, NoticeNotify, NoticePublishRequest};
use crate::generated::queue::{
    QueueCompleteRequest, QueueExtendRequest, QueueKeepRequest, QueueNotify, QueueSettleRequest, QueueTakeRequest,
};
use crate::generated::registry::{RECORDS, domain};
use crate::generated::rpc::{RpcInvoke, RpcLifecycle, RpcResponse};
use crate::generated::schedule::{ScheduleDue, ScheduleNotify};
use crate::generated::session::{
    Cancel, Cancelled, ClientHello, Connect, Correlate, Correlated, Goaway, LifecycleHello, Parked, Ping, Pong,
    ServerHello, SessionMetadata, SubEnded, capability, decode_refusal,
};
use crate::generated::stream::{StreamAppendBatchRequest, StreamBeginWaitRequest, StreamNotify};
use crate::lease::acquire::Key;
use crate::lease::handle::Held;
use crate::lease::list::LeaseChange;
use crate::rpc::calls::Rpc;

/// The capabilities that the SDK needs.
const WANTED: u32 = capability::CORRELATION | capability::LIFECYCLE | capability::LIVE_INVENTORY;

/// The capabilities that the SDK asks for, and that only some calls need.
const OPTIONAL: u32 = capability::SCHEDULE_JOBS
    | capability::SLOW_HANDLERS
    | capability::ONE_REQUEST
    | capability::COMMITS
    | capability::TRANSFER
    | capability::LEVELS
    | capability::WORKERS
    | capability::TICKETS;

/// The most that a request adds to its value: a correlation ID, and the type and length of two records.
const REQUEST_OVERHEAD: usize = size_of::<u64>() + 2 * 5;

/// What a session is for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose {
    Requests,
    /// Only blocks travel in it. The transfers limit them, so nothing is held back, and the stats count nothing of it.
    Transfers,
}

/// What happens with the replies of a request, besides their way to the caller.
pub(crate) enum Follow {
    Plain,
    /// An outbox knows the level of its own messages, so the client's sync does not count them. It has one request at a
    /// time, which needs no place in the queue.
    Outbox,
    /// The first reply may announce another one, which is noted. A grant that nobody waits for is released.
    Acquire(Key, Arc<AtomicBool>),
    Watch(&'static Feed, String, u64),
    /// Nobody waits for the reply, and nothing holds the request back. It counts attempts.
    Unwatch(Unused, u32),
    /// Any reply confirms what was sent before it (N-10). Nothing holds the request back.
    Barrier,
    /// The broker holds the reply back until there is something to read, so the request is not in flight (W-57).
    LongPoll,
    /// Nothing holds the 300 of a worker back, so that its 301 cannot overtake it.
    Enlist,
    /// Nothing holds the SETTLE of a consumer back, so that its next TAKE cannot overtake it. The consumer limits them.
    Settle,
    /// Nothing holds a TICKET back, because the requests in flight may wait for a transfer. There is one at a time.
    Ticket,
    /// Any reply ends the registration of a worker with this label. Nothing holds the request back.
    Withdraw(u64),
    /// A reply that nobody reads is undone. A request that the broker may park is not in flight (W-57).
    Undo {
        undo: Undo,
        parks: bool,
    },
    /// Nobody waits for the reply, and nothing holds the request back. It has its domain and value, and counts attempts.
    Insist(&'static str, Vec<u8>, u32),
}

impl Follow {
    /// Whether nothing holds the request back.
    pub(super) fn is_urgent(&self) -> bool {
        matches!(
            self,
            Self::Unwatch(..)
                | Self::Barrier
                | Self::Enlist
                | Self::Settle
                | Self::Ticket
                | Self::Withdraw(_)
                | Self::Insist(..)
        )
    }
}

/// Frees what a reply has given. It is called without the lock of the session.
type Undo = Arc<dyn Fn(&Session, &[u8]) + Send + Sync>;

/// What a session that is being left waits for, besides requests and calls.
#[derive(Clone, Copy)]
pub(crate) enum Work {
    Transaction,
    /// A consumer or one of its jobs that is not ready to leave the session.
    Delivery,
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

type Answer = Result<Vec<u8>, Error>;

/// A request on its way.
#[allow(clippy::struct_excessive_bools, reason = "they are independent")]
pub(super) struct Call {
    kind: u16,
    pub(super) subject: String,
    /// It counts for the byte window.
    pub(super) large: bool,
    /// The position in the byte window after it, once it is sent.
    position: u64,
    message: Vec<u8>, // until it is sent
    follow: Follow,
    reply: Option<oneshot::Sender<Answer>>, // None: the request was given up
    sent: Option<Duration>,
    in_flight: bool,
    /// A first reply has announced another one.
    waiting: bool,
    /// The broker has announced that it waits for another writer.
    parked: bool,
    place: Option<Place>, // among those that wait to be sent
}

/// Requests that are sent and not answered, and the labels of those that wait for that.
#[derive(Default)]
pub(super) struct Lane {
    pub(super) in_flight: usize,
    line: BTreeSet<u64>,
}

/// Returns the lane of a request. What keeps and frees leases and reservations waits for no other request (W-57).
pub(super) fn lane(kind: u16) -> usize {
    let leases = [LeaseRenewRequest::TYPE, LeaseReleaseRequest::TYPE];
    let reservations =
        [QueueExtendRequest::TYPE, QueueCompleteRequest::TYPE, QueueKeepRequest::TYPE, QueueSettleRequest::TYPE];
    usize::from(leases.contains(&kind) || reservations.contains(&kind))
}

/// Whether a request can wait in the broker for another writer of its route.
fn is_writer(kind: u16) -> bool {
    let kv = [KvWriteRequest::TYPE, KvBeginWaitRequest::TYPE];
    let stream = [StreamAppendBatchRequest::TYPE, StreamBeginWaitRequest::TYPE];
    kv.contains(&kind) || stream.contains(&kind) || kind == CommitApplyRequest::TYPE
}

/// Whether the broker may answer a request before it has received earlier ones (W-85).
fn overtakes(kind: u16) -> bool {
    [LeaseRenewRequest::TYPE, QueueExtendRequest::TYPE, QueueKeepRequest::TYPE].contains(&kind)
}

#[derive(Default)]
pub(crate) struct State {
    pub(super) over: Option<Error>,
    pub(crate) out: Vec<Vec<u8>>,
    unsent: usize, // bytes that the network has not taken
    labels: u64,
    pub(super) calls: HashMap<u64, Call>, // by label, until the last reply
    pub(super) lanes: [Lane; 2],
    given_up: u64,
    answered: Duration, // when the latest message was sent that the broker has surely received
    pinged: Duration,
    nonce: u64,
    goaway: u32, // the code of it
    registrations: Registrations,
    pub(super) window: Window,
    pub(super) deferred: Deferred,
    pub(crate) rpc: Rpc,
    busy: [usize; 2],                  // by the kind of work
    leases: HashMap<usize, Arc<Held>>, // by their place in memory
}

/// One negotiated session with a broker. Its requests, registrations and leases end with it (W-35). It ends once and is
/// never opened again.
pub(crate) struct Session {
    pub core: Arc<Core>,
    purpose: Purpose,
    /// A second session gets its authority from this one, by a ticket (T-53).
    pub issues_tickets: bool,
    /// Identity of the broker process.
    pub lifetime: String,
    capabilities: u32,
    pub(crate) incarnation: u64,
    /// Counts calls, for their ids.
    pub(crate) called: AtomicU64,
    /// Those that wait for the window take turns, so that a loop of sends cannot keep it for itself.
    pub(super) window_line: Semaphore,
    /// Orders the calls that wait for room in the queue.
    pub(super) queue_line: Semaphore,
    pub(crate) max_frame: usize,
    heartbeat: Duration, // 0: no silence ends the session
    state: Mutex<State>,
    /// There is something to write, or nothing follows any more.
    written: Notify,
    /// Fewer requests, calls or handlers are under way, less is unconfirmed, or the session has ended.
    pub fewer: Notify,
    /// The reader of a subscription should run before the next record is read.
    pub turn_needed: AtomicBool,
    /// Happens when the session has ended, with the reason.
    pub ended: Once<Error>,
    /// Happens when the broker has announced the end of the session.
    pub leaving: Once<Goaway>,
    cut: Once<()>,
    disconnected: Once<()>,
}

impl Session {
    /// Greets a broker. The first message holds CONNECT and then `CLIENT_HELLO`, and its answer decides (W-31).
    pub async fn open(
        core: &Arc<Core>,
        purpose: Purpose,
        connection: (Incoming, Outgoing),
        token: &str,
    ) -> Result<Arc<Self>, Error> {
        let (mut incoming, mut outgoing) = connection;
        let mut first = Vec::new();
        push(&mut first, &Connect { token: token.to_owned() })?;
        let hello = ClientHello {
            capabilities: WANTED | OPTIONAL,
            sdk_name: format!("{SCHEME}/rust"),
            sdk_version: SPEC_VERSION.to_owned(),
            spec_fingerprint: SPEC_FINGERPRINT,
        };
        push(&mut first, &hello)?;
        let answered = core.clock().now();
        outgoing.send(vec![first]).await?;
        let message = incoming.next().await?.ok_or_else(|| failure(Code::ConnLost, "the connection has ended"))?;
        let records = split(&message)?;
        let (capabilities, lifecycle) = greeted(records[0], token)?;
        let session = Arc::new(Self {
            core: Arc::clone(core),
            purpose,
            issues_tickets: !token.is_empty() && capabilities & capability::TICKETS != 0,
            lifetime: lifecycle.broker_lifetime_id.iter().map(|byte| format!("{byte:02x}")).collect(),
            capabilities,
            incarnation: lifecycle.session_incarnation,
            called: AtomicU64::new(0),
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
            cut: Once::new(),
            disconnected: Once::new(),
        });
        if let Some(name) = core.options.service_name.as_ref().filter(|_| session.can(capability::SESSION_METADATA)) {
            let mut message = Vec::new();
            push(&mut message, &SessionMetadata { service_name: name.clone() })?;
            session.write_message(&mut session.lock(), message);
        }
        session.take(&records[1..]).await?;
        core.runtime.spawn(Connection { session: Arc::clone(&session), incoming, outgoing }.serve());
        Ok(session)
    }

    pub(crate) fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner) // a task that panics still ends the session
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
    pub fn require(&self, capabilities: u32) -> Result<(), Error> {
        if self.core.options.is_in_memory() {
            return Ok(()); // the in-memory broker rejects what it lacks, with an error that names the alternative
        }
        match capability::NAMES.iter().find(|(_, bit)| capabilities & !self.capabilities & bit != 0) {
            Some((name, _)) => Err(failure(Code::ConnUnsupported, format!("the broker lacks the capability {name}"))),
            None => Ok(()),
        }
    }

    /// Whether the broker has announced a capability.
    pub fn can(&self, capability: u32) -> bool {
        self.capabilities & capability != 0
    }

    /// Adds one to a stat of the client.
    fn count(&self, stat: &AtomicU64) {
        stat.fetch_add((self.purpose == Purpose::Requests).into(), Ordering::Relaxed);
    }

    pub fn busy(self: &Arc<Self>, work: Work) -> Busy {
        self.lock().busy[work as usize] += 1;
        Busy(Arc::clone(self), work)
    }

    // Requests.

    /// Sends a request, or puts it in line.
    pub fn start<R: Request>(self: &Arc<Self>, request: &R, follow: Follow) -> Result<Pending, Error> {
        R::check(request.subject()).map_err(invalid)?;
        let value = request.encode().map_err(invalid)?;
        let key = if let Follow::Acquire(key, _) = &follow { Some(key.clone()) } else { None };
        let undo = if let Follow::Undo { undo, .. } = &follow { Some(Arc::clone(undo)) } else { None };
        self.look(); // after a pause of the process, the request would be lost with an unknown outcome
        let (label, answer) = self.begin_for(&mut self.lock(), R::TYPE, request.subject(), &value, follow)?;
        Ok(Pending { session: Arc::clone(self), label, answer, key, undo, waited: Duration::ZERO })
    }

    /// Begins a request whose route does not matter for the order of sending.
    pub(crate) fn begin(
        &self,
        state: &mut State,
        kind: u16,
        value: &[u8],
        follow: Follow,
    ) -> Result<(u64, oneshot::Receiver<Answer>), Error> {
        self.begin_for(state, kind, "", value, follow)
    }

    fn begin_for(
        &self,
        state: &mut State,
        kind: u16,
        subject: &str,
        value: &[u8],
        follow: Follow,
    ) -> Result<(u64, oneshot::Receiver<Answer>), Error> {
        if state.over.is_some() {
            return Err(stale());
        }
        state.labels += 1;
        let label = state.labels;
        let mut message = Vec::new();
        push(&mut message, &Correlate { id: label })?;
        push_record(&mut message, kind, value);
        self.check_length(&message)?;
        let at_once = self.purpose == Purpose::Transfers || follow.is_urgent();
        let lane = lane(kind);
        let waits = !at_once && state.lanes[lane].in_flight >= self.core.options.in_flight;
        // The queue is bounded but for the requests that keep and free something: they are no more than what is held.
        let queued = waits && lane == 0 && !matches!(follow, Follow::Outbox);
        let place = if queued { self.core.enqueue_connected(value.len())? } else { None };
        let (reply, answer) = oneshot::channel();
        let call = Call {
            kind,
            subject: subject.to_owned(),
            large: !at_once && lane == 0 && value.len() as u64 > SDK_SMALL_REQUEST_BYTES,
            position: 0,
            message,
            in_flight: !at_once && !matches!(follow, Follow::Undo { parks: true, .. } | Follow::LongPoll),
            follow,
            reply: Some(reply),
            sent: None,
            waiting: false,
            parked: false,
            place,
        };
        state.calls.insert(label, call);
        if waits {
            state.lanes[lane].line.insert(label);
        } else if at_once {
            self.send(state, label);
        } else {
            self.admit(state, label);
        }
        Ok((label, answer))
    }

    /// The largest value of a request that the broker accepts.
    pub fn value_max(&self) -> usize {
        let most = usize::try_from(RECORD_VALUE_MAX).unwrap_or(usize::MAX);
        if self.max_frame == 0 { most } else { most.min(self.max_frame.saturating_sub(REQUEST_OVERHEAD)) }
    }

    pub(crate) fn check_length(&self, message: &[u8]) -> Result<(), Error> {
        if self.max_frame > 0 && message.len() > self.max_frame {
            let fit = format!("at most {} bytes fit (the broker's frame_recv_max)", self.max_frame);
            return Err(invalid(format!("request: {} bytes, but {fit}", message.len())));
        }
        Ok(())
    }

    /// Gives a request its slot in flight, and sends it unless it has to wait for the byte window.
    fn admit(&self, state: &mut State, label: u64) {
        let call = state.calls.get_mut(&label).expect("who waits has a call");
        let lane = lane(call.kind);
        call.place = None;
        state.lanes[lane].in_flight += usize::from(call.in_flight);
        if lane == 0 {
            self.send_in_window(state, label);
        } else {
            self.send(state, label);
        }
    }

    pub(super) fn send(&self, state: &mut State, label: u64) {
        let call = state.calls.get_mut(&label).expect("who waits has a call");
        call.sent = Some(self.core.clock().now());
        let message = std::mem::take(&mut call.message);
        if call.large {
            self.write_counted(state, message);
        } else {
            self.write_message(state, message);
        }
        state.calls.entry(label).and_modify(|call| call.position = state.window.sent);
    }

    pub(crate) fn write_message(&self, state: &mut State, message: Vec<u8>) {
        state.unsent += message.len();
        state.out.push(message);
        self.written.notify_one();
    }

    /// Leaves a request to its last reply, if it was sent, which is reported.
    fn give_up(&self, label: u64) -> bool {
        let mut state = self.lock();
        let Some(call) = state.calls.get_mut(&label) else { return true };
        if call.reply.take().is_none() {
            return true;
        }
        if call.sent.is_none() {
            let lane = lane(call.kind);
            if state.deferred.remove(&label) {
                self.send_deferred(&mut state);
                self.vacate(&mut state, label);
            }
            state.calls.remove(&label);
            state.lanes[lane].line.remove(&label);
            self.fewer.notify_waiters();
            return false;
        }
        let cancellable = matches!(call.follow, Follow::Acquire(..) | Follow::LongPoll)
            || call.kind == QueueTakeRequest::TYPE
            || is_writer(call.kind);
        let keeps = lane(call.kind) != 0;
        state.given_up += 1;
        // Beyond one window of abandoned requests the slot stays taken, or their replies could pile up without limit.
        if keeps || state.given_up <= self.core.options.in_flight as u64 {
            self.vacate(&mut state, label);
        }
        self.fewer.notify_waiters();
        if cancellable {
            let mut message = Vec::new();
            let _ = push(&mut message, &Cancel { correlation_id: label });
            self.write_message(&mut state, message);
        }
        let too_many = state.given_up > SDK_CANCELLED_MAX;
        drop(state);
        if too_many {
            self.end(&failure(Code::ConnLost, "too many cancelled requests await a reply"));
        }
        true
    }

    /// Lets another request in flight.
    fn vacate(&self, state: &mut State, label: u64) {
        let Some(call) = state.calls.get_mut(&label) else { return };
        if !std::mem::take(&mut call.in_flight) {
            return;
        }
        let lane = lane(call.kind);
        state.lanes[lane].in_flight -= 1;
        while state.lanes[lane].in_flight < self.core.options.in_flight
            && let Some(next) = state.lanes[lane].line.pop_first()
        {
            self.admit(state, next);
        }
        self.fewer.notify_waiters();
    }

    /// Frees the slot of a request that waits for another writer, whose own requests may need it (W-57).
    fn parked(&self, state: &mut State, label: u64) {
        let Some(call) = state.calls.get_mut(&label).filter(|call| call.sent.is_some() && is_writer(call.kind)) else {
            return;
        };
        call.parked = true;
        let position = call.position;
        self.received(state, position);
        self.vacate(state, label);
    }

    fn replied(self: &Arc<Self>, state: &mut State, label: u64, kind: u16, value: &[u8]) -> Result<Then, Error> {
        let Some(call) = state.calls.get_mut(&label).filter(|call| call.sent.is_some()) else {
            self.count(&self.core.late_replies); // W-58
            return Ok(Vec::new());
        };
        if call.kind != kind {
            return Err(violation("a reply to another request"));
        }
        state.answered = state.answered.max(call.sent.unwrap_or_default());
        if let Follow::Acquire(_, in_line) = &call.follow
            && let Ok(reply) = LeaseAcquireReply::decode(value)
            && matches!(reply.kind, LeaseGrantKind::Queued | LeaseGrantKind::AlreadyQueued)
        {
            if std::mem::replace(&mut call.waiting, true) {
                return Err(violation("a third reply"));
            }
            in_line.store(true, Ordering::Relaxed);
            self.vacate(state, label);
            return Ok(Vec::new());
        }
        self.vacate(state, label);
        let Some(call) = state.calls.remove(&label) else { return Ok(Vec::new()) };
        if call.reply.is_none() {
            state.given_up -= 1;
            self.count(&self.core.late_replies);
        }
        if !overtakes(kind) {
            self.received(state, call.position);
        }
        if kind == QueueSettleRequest::TYPE || call.parked {
            self.fewer.notify_waiters();
        }
        if is_durable_write(kind) && !matches!(call.follow, Follow::Outbox) && decode_refusal(value).is_none() {
            self.core.coverage.count_write();
        }
        let mut then = None;
        match call.follow {
            Follow::Watch(feed, selector, number) => {
                if let Ok(id) = (feed.id)(value) {
                    if !state.registrations.identify(&selector, id) && feed.by_id {
                        // It could not be ended before.
                        self.unsubscribe(state, Unused { feed, selector, id: Some(id) }, 0);
                    } else if call.reply.is_some() {
                        then = state.registrations.activate(&selector, number);
                    }
                }
            }
            Follow::Unwatch(unused, attempt) => {
                self.again_later(kind, unused.feed.name, value, attempt, move |session, state| {
                    if !state.registrations.adopt(&unused) {
                        session.unsubscribe(state, unused, attempt + 1);
                    }
                });
            }
            Follow::Insist(domain, request, attempt) => {
                self.again_later(kind, domain, value, attempt, move |session, state| {
                    let _ = session.begin(state, kind, &request, Follow::Insist(domain, request.clone(), attempt + 1));
                });
            }
            Follow::Undo { undo, .. } => {
                if call.reply.is_some_and(|reply| reply.send(Ok(value.to_vec())).is_ok()) {
                    return Ok(Vec::new());
                }
                // The session is not left between this reply and the request that undoes it.
                state.busy[Work::Delivery as usize] += 1;
                let (busy, value) = (Busy(Arc::clone(self), Work::Delivery), value.to_vec());
                return Ok(vec![Box::new(move || undo(busy.session(), &value))]);
            }
            Follow::Barrier => self.barrier_answered(state, call.position),
            Follow::Acquire(key, _) => {
                let unread = call.reply.is_none_or(|reply| reply.send(Ok(value.to_vec())).is_err());
                return Ok(if unread { self.unwanted(state, &key, value) } else { Vec::new() });
            }
            Follow::Withdraw(label) => {
                let worker = state.rpc.workers.remove(&label);
                self.fewer.notify_waiters();
                return Ok(vec![Box::new(move || drop(worker))]); // what its handler owns may need the lock
            }
            Follow::Plain | Follow::Outbox | Follow::LongPoll | Follow::Enlist | Follow::Settle | Follow::Ticket => {}
        }
        if let Some(reply) = call.reply {
            let _ = reply.send(Ok(value.to_vec()));
        }
        Ok(then.unwrap_or_default())
    }

    /// Releases what was granted to a caller that has given up (L-73).
    fn unwanted(&self, state: &mut State, key: &Key, value: &[u8]) -> Then {
        let Ok(LeaseAcquireReply { fencing_token, .. }) = Record::decode(value) else { return Vec::new() };
        if let Ok(request) = key.release(fencing_token).encode() {
            // Without a session there is no lease either.
            let _ = self.begin(state, LeaseReleaseRequest::TYPE, &request, Follow::Plain);
        }
        let route = key.route.clone();
        vec![Box::new(move || crate::client::event(event::LEASE_LATE_GRANT, &route, 0, None))]
    }

    /// Sends a request that nobody gives up, and returns what waits for its reply.
    pub fn post<R: Operation>(
        self: &Arc<Self>,
        request: &R,
    ) -> Result<impl Future<Output = Result<R::Reply, Error>> + use<R>, Error> {
        let value = request.encode().map_err(invalid)?;
        let (_, answer) = self.begin(&mut self.lock(), R::TYPE, &value, Follow::Plain)?;
        let session = Arc::clone(self);
        Ok(async move { session.read_reply::<R>(answer.await.unwrap_or_else(|_| Err(stale()))) })
    }

    /// Sends a request that frees something and that nobody waits for, again while its refusal passes. The end of the
    /// session frees it too.
    pub fn insist<R: Request>(&self, request: &R) {
        if let Ok(value) = request.encode() {
            let _ = self.begin(&mut self.lock(), R::TYPE, &value, Follow::Insist(R::DOMAIN, value.clone(), 0));
        }
    }

    /// Calls `again` after a delay when the reply says that the broker could not execute a request.
    fn again_later(
        self: &Arc<Self>,
        kind: u16,
        domain: &str,
        reply: &[u8],
        attempt: u32,
        again: impl FnOnce(&Self, &mut State) + Send + 'static,
    ) {
        if decode_refusal(reply).is_none_or(|refusal| !refused(kind, domain, refusal).passes()) {
            return;
        }
        let session = Arc::clone(self);
        self.core.runtime.spawn(async move {
            let delay = session.core.delay(RETRY_BACKOFF, attempt);
            if session.core.clock().at_most(delay, session.ended.wait()).await.is_none() {
                again(&session, &mut session.lock());
            }
        });
    }

    /// Carries out a request that takes something, which `undo` frees when the caller has given up. The broker may park
    /// it for the wait.
    pub async fn obtain<R: Operation>(
        self: &Arc<Self>,
        request: &R,
        wait: Duration,
        undo: impl Fn(&Self, R::Reply) + Send + Sync + 'static,
    ) -> Result<R::Reply, Error> {
        let undo: Undo = Arc::new(move |session, value| {
            if let Ok(reply) = R::Reply::decode(value) {
                undo(session, reply);
            }
        });
        self.submit(request, Follow::Undo { undo, parks: !wait.is_zero() }).await?.reply::<R>(wait).await
    }

    /// Carries out an operation in this session and no other. A reply that is neither a success nor a refusal ends the
    /// session.
    pub async fn exchange<R: Operation>(self: &Arc<Self>, request: &R) -> Result<R::Reply, Error> {
        self.exchange_with(request, Follow::Plain, Duration::ZERO).await
    }

    /// As exchange, with what follows a reply, and with the time for which the broker may hold the last one back.
    pub async fn exchange_with<R: Operation>(
        self: &Arc<Self>,
        request: &R,
        follow: Follow,
        wait: Duration,
    ) -> Result<R::Reply, Error> {
        let run = async { self.submit(request, follow).await?.reply::<R>(wait).await };
        run.await.map_err(|error| error.named(R::NAME, request.subject()))
    }

    fn read_reply<R: Operation>(&self, answer: Answer) -> Result<R::Reply, Error> {
        let value = answer?;
        if let Some(refusal) = decode_refusal(&value) {
            return Err(refused(R::TYPE, R::DOMAIN, refusal));
        }
        R::Reply::decode(&value).map_err(|error| {
            let mistake = violation(format!("a reply: {error}"));
            self.end(&mistake);
            mistake
        })
    }

    /// Returns as soon as no transaction is open and no call waits for an answer, renewals, queued acquires and
    /// long polls left out.
    pub async fn quiet(&self) {
        let waits = |call: &Call| {
            call.reply.is_some() && (call.parked || call.in_flight && call.kind != LeaseRenewRequest::TYPE)
        };
        let idle = |state: &State| state.busy[Work::Transaction as usize] == 0 && state.rpc.calls.is_empty();
        self.until(|state| idle(state) && !state.calls.values().any(waits)).await;
    }

    /// Returns when the consumers are ready to leave the session, and every cancelled TAKE and SETTLE is answered.
    pub async fn settled(&self) {
        let waits = |call: &Call| match call.kind {
            QueueTakeRequest::TYPE => call.reply.is_none(),
            QueueSettleRequest::TYPE => call.reply.is_some(),
            _ => false,
        };
        self.until(|state| state.busy[Work::Delivery as usize] == 0 && !state.calls.values().any(waits)).await;
    }

    /// Waits for something that `fewer` announces, or for the end of the session.
    pub(crate) async fn until(&self, reached: impl Fn(&State) -> bool) {
        loop {
            let fewer = self.fewer.notified();
            if self.is_over() || reached(&self.lock()) {
                return;
            }
            fewer.await;
        }
    }

    // Registrations.

    /// Sends SUBSCRIBE, and returns when it has succeeded: from then on every change reaches the watcher, or the
    /// registration ends (LI-07). Requests are executed in the order in which they are sent, so that what the broker
    /// has in the end is decided by the last SUBSCRIBE or UNSUBSCRIBE of a selector.
    pub async fn watch<R: Subscribe>(
        self: &Arc<Self>,
        request: &R,
        watcher: Arc<dyn Watcher>,
    ) -> Result<Watching, Error> {
        let selector = request.subject();
        let number = {
            let mut state = self.lock();
            if state.over.is_some() {
                return Err(stale());
            }
            state.labels += 1;
            let number = state.labels;
            state.registrations.add(R::FEED, selector, number, watcher);
            number
        };
        let watching = Watching { session: Arc::clone(self), selector: selector.to_owned(), number };
        let follow = Follow::Watch(R::FEED, selector.to_owned(), number);
        self.exchange_with(request, follow, Duration::ZERO).await?;
        Ok(watching)
    }

    /// Takes a watcher out of its registration, which ends with the last one.
    pub fn unwatch(&self, selector: &str, number: u64) {
        let mut state = self.lock();
        if let Some(unused) = state.registrations.remove(selector, number) {
            self.unsubscribe(&mut state, unused, 0);
        }
    }

    fn unsubscribe(&self, state: &mut State, unused: Unused, attempt: u32) {
        if let Ok(value) = (unused.feed.end)(&unused.selector, unused.id.unwrap_or_default()) {
            // It ends with the session too.
            let _ = self.begin(state, unused.feed.unsubscribe, &value, Follow::Unwatch(unused, attempt));
        }
    }

    // Reading and writing.

    async fn read(self: &Arc<Self>, incoming: &mut Incoming) -> Error {
        loop {
            let message = match incoming.next().await {
                Ok(Some(message)) => message,
                Ok(None) => return failure(Code::ConnLost, "the connection has ended"),
                Err(error) => return error,
            };
            let taken = async { self.take(&split(&message)?).await };
            if let Err(error) = taken.await {
                return error;
            }
            // Buffered messages never make the task wait, and a burst would overflow readers that had no turn.
            tokio::task::coop::consume_budget().await;
        }
    }

    async fn write(&self, outgoing: &mut Outgoing) -> Error {
        loop {
            let (messages, over) = {
                let mut state = self.lock();
                (std::mem::take(&mut state.out), state.over.is_some())
            };
            if !messages.is_empty() {
                let size: usize = messages.iter().map(Vec::len).sum();
                if let Err(error) = outgoing.send(messages).await {
                    return error;
                }
                self.lock().unsent -= size;
            } else if over {
                let _ = outgoing.finish().await;
                return pending().await; // until the broker has ended the connection too
            } else {
                self.written.notified().await;
            }
        }
    }

    /// Acts on the records of a message one after the other.
    async fn take(self: &Arc<Self>, records: &[(u16, &[u8])]) -> Result<(), Error> {
        let mut label = 0;
        for &(kind, value) in records {
            if label == 0 && kind == Correlated::TYPE {
                label = decode::<Correlated>(value)?.id;
                continue;
            }
            let then = {
                let mut state = self.lock();
                if state.over.is_some() {
                    return Ok(());
                }
                self.handle(&mut state, std::mem::take(&mut label), kind, value)?
            };
            for act in then {
                act();
            }
            if self.turn_needed.swap(false, Ordering::Relaxed) {
                tokio::task::yield_now().await;
            }
        }
        if label == 0 { Ok(()) } else { Err(violation("a correlation ID without a record")) }
    }

    fn handle(self: &Arc<Self>, state: &mut State, label: u64, kind: u16, value: &[u8]) -> Result<Then, Error> {
        let mut known = RECORDS.iter().filter(|record| record.kind == kind).peekable();
        if known.peek().is_none() {
            self.count(&self.core.unknown_records); // W-05
            return Ok(Vec::new());
        }
        if label != 0 {
            return self.replied(state, label, kind, value);
        }
        match kind {
            Ping::TYPE => {
                // A peer that asks and never reads is left. The window and the transfers have limits of their own.
                let limited = match self.purpose {
                    Purpose::Requests => state.window.outstanding(),
                    Purpose::Transfers => state.calls.len() as u64 * RECORD_VALUE_MAX,
                };
                if (state.unsent as u64).saturating_sub(limited) > self.core.options.queue_bytes as u64 {
                    return Err(violation("pings whose answers are not read"));
                }
                let mut message = Vec::new();
                push(&mut message, &Pong { nonce: decode::<Ping>(value)?.nonce })?;
                self.write_message(state, message);
            }
            Pong::TYPE if decode::<Pong>(value)?.nonce == state.nonce => {
                state.answered = state.answered.max(state.pinged);
            }
            Pong::TYPE | Cancelled::TYPE => {} // others are ignored (W-65); what became of a request is in its reply
            Parked::TYPE => self.parked(state, decode::<Parked>(value)?.correlation_id),
            Goaway::TYPE => {
                let announced: Goaway = decode(value)?;
                state.goaway = announced.code;
                self.leaving.set(announced);
            }
            SubEnded::TYPE => return Ok(state.registrations.ended(decode(value)?)),
            LeaseChanged::TYPE => return Ok(self.pushed(state, domain::LEASE, value, LeaseChange::read)),
            KvNotify::TYPE => return Ok(self.pushed(state, domain::KV, value, NoticeEvent::kv_hint)),
            QueueNotify::TYPE => return Ok(self.pushed(state, domain::QUEUE, value, NoticeEvent::queue_hint)),
            StreamNotify::TYPE => return Ok(self.pushed(state, domain::STREAM, value, NoticeEvent::stream_hint)),
            ScheduleNotify::TYPE => return Ok(self.pushed(state, domain::SCHEDULE, value, NoticeEvent::occurrence)),
            ScheduleDue::TYPE => return Ok(self.pushed(state, domain::SCHEDULE, value, NoticeEvent::due)),
            NoticeNotify::TYPE => return Ok(self.pushed(state, domain::NOTICE, value, NoticeEvent::read)),
            NoticeLost::TYPE => return Ok(self.pushed(state, domain::NOTICE, value, |m| Ok(NoticeEvent::lost(&m)))),
            NoticePublishRequest::TYPE => lock(&self.core.report).refused(value)?,
            RpcInvoke::TYPE => return self.invoked(state, value),
            RpcResponse::TYPE => self.responded(state, value)?,
            RpcLifecycle::TYPE => Self::signalled(state, value)?,
            _ if known.any(|record| record.form == Form::Push) => {
                self.count(&self.core.unknown_records);
            }
            _ => return Err(violation("a record that only a client may send, or an uncorrelated reply")),
        }
        Ok(Vec::new())
    }

    /// Acts on a push of any domain. Each begins with the id of its registration.
    fn pushed<M: Message, T: Any + Send>(
        self: &Arc<Self>,
        state: &mut State,
        domain: u8,
        value: &[u8],
        read: fn(M) -> Result<T, Error>,
    ) -> Then {
        let id = value.first_chunk().map(|bytes| u64::from_be_bytes(*bytes));
        match decode(value).and_then(read) {
            Ok(item) => state.registrations.pushed(domain, id.unwrap_or_default(), item, self),
            Err(problem) => {
                let (then, unused) = state.registrations.missed(domain, id, problem.text());
                for one in unused {
                    self.unsubscribe(state, one, 0);
                }
                then
            }
        }
    }

    // The end.

    /// When the broker may have ended a session in which nothing was answered for so long (W-66).
    fn silent_at(&self, state: &State) -> Duration {
        state.answered + self.heartbeat * u32::try_from(SDK_PEER_TIMEOUT_MS).unwrap_or(u32::MAX) / heartbeat_default()
    }

    /// When the session ends unless something is answered.
    pub fn deadline(&self) -> Duration {
        let state = self.lock();
        if self.heartbeat.is_zero() || state.over.is_some() { Duration::MAX } else { self.silent_at(&state) }
    }

    /// As [`deadline`](Self::deadline), also after the session has ended.
    pub fn times_out(&self) -> Duration {
        if self.heartbeat.is_zero() { Duration::MAX } else { self.silent_at(&self.lock()) }
    }

    /// Ends a session in which nothing was answered for too long.
    pub fn look(&self) {
        if self.core.clock().now() >= self.deadline() {
            self.end(&silent());
        }
    }

    /// Sends PING when nothing of the last heartbeat was answered, and returns when the broker is silent for too long.
    async fn keep(&self) -> Error {
        if self.heartbeat.is_zero() {
            return pending().await;
        }
        while !self.ended.happened() {
            let now = self.core.clock().now();
            let next = {
                let mut state = self.lock();
                let silent_at = self.silent_at(&state);
                if now >= silent_at {
                    return silent();
                }
                let mut due = state.answered.max(state.pinged) + self.heartbeat;
                if now >= due {
                    state.pinged = now;
                    state.nonce += 1;
                    due = now + self.heartbeat;
                    let mut message = Vec::new();
                    let _ = push(&mut message, &Ping { nonce: state.nonce });
                    self.write_message(&mut state, message);
                }
                due.min(silent_at)
            };
            self.core.clock().sleep_until(next).await;
        }
        pending().await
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
        let patience = self.core.options.close_timeout / 4;
        if self.core.clock().at_most(patience, self.disconnected.wait()).await.is_none() {
            self.cut.set(());
            self.disconnected.wait().await;
        }
    }

    fn finish(&self, reason: &Error) -> bool {
        let state = {
            let mut state = self.lock();
            if state.over.is_some() {
                return false;
            }
            let out = std::mem::take(&mut state.out);
            let State { unsent, answered, window, busy, .. } = *state;
            lock(&self.core.report).unsure |= window.has_unconfirmed_publishes(); // before a flush can see the end
            std::mem::replace(
                &mut *state,
                State { over: Some(reason.clone()), out, unsent, answered, window, busy, ..State::default() },
            )
        };
        let closed = reason.code() == Code::ConnClosed;
        let shutdown = MEANINGS.iter().any(|one| one.number == state.goaway && one.code == Code::GoawayShutdown);
        let why = match (closed, shutdown) {
            (true, _) => LeaseLostReason::ClientClosed,
            (_, true) => LeaseLostReason::BrokerRestarted,
            _ => LeaseLostReason::Disconnected,
        };
        for lease in state.leases.into_values() {
            lease.lose(why, Some(reason.clone()));
        }
        let why = if closed { SubscriptionLostReason::ClientClosed } else { SubscriptionLostReason::Disconnected };
        state.registrations.end_all(why, reason);
        state.rpc.end(reason);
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

    // Leases.

    /// Adds a lease. False: the session has ended.
    pub fn hold(&self, lease: &Arc<Held>) -> bool {
        let mut state = self.lock();
        if state.over.is_none() {
            state.leases.insert(Arc::as_ptr(lease).addr(), Arc::clone(lease));
        }
        state.over.is_none()
    }

    pub fn drop_lease(&self, lease: &Arc<Held>) {
        self.lock().leases.remove(&Arc::as_ptr(lease).addr());
    }

    pub fn leases(&self) -> Vec<Arc<Held>> {
        self.lock().leases.values().cloned().collect()
    }

    /// Requests without their last reply, those of them that were given up, registrations, and unread changes.
    pub fn work(&self) -> (usize, usize, usize, usize) {
        let state = self.lock();
        let (registrations, unread) = state.registrations.counts();
        let (pending, registrations) =
            (state.calls.len() + state.rpc.calls.len(), registrations + state.rpc.workers.len());
        (pending, usize::try_from(state.given_up).unwrap_or(usize::MAX), registrations, unread)
    }
}

fn heartbeat_default() -> u32 {
    u32::try_from(HEARTBEAT_MS).unwrap_or(u32::MAX)
}

pub(super) fn stale() -> Error {
    failure(Code::HandleStale, "the session has ended")
}

fn silent() -> Error {
    failure(Code::ConnLost, "the broker does not answer")
}

pub(crate) fn push<M: Message>(message: &mut Vec<u8>, value: &M) -> Result<(), Error> {
    push_record(message, M::TYPE, &value.encode().map_err(invalid)?);
    Ok(())
}

pub(crate) fn decode<M: Message>(value: &[u8]) -> Result<M, Error> {
    M::decode(value).map_err(|error| violation(format!("a record of type {}: {error}", M::TYPE)))
}

fn split(message: &[u8]) -> Result<Vec<(u16, &[u8])>, Error> {
    split_records(message, RECORDS_PER_FRAME_MAX)
        .map_err(|error: CodecError| violation(format!("a transport message: {error}")))
}

/// Reads the first record of the broker: a hello, or the reason why there is none (W-34).
fn greeted((kind, value): (u16, &[u8]), token: &str) -> Result<(u32, LifecycleHello), Error> {
    if kind == Goaway::TYPE {
        let Goaway { code, reason, .. } = decode(value)?;
        let refusal = Refusal { code: Some(code), message: hide(reason, token) };
        return Err(rejected(refused(kind, "", refusal)));
    }
    if kind != ServerHello::TYPE {
        return Err(violation("the first record is neither a hello nor a rejection"));
    }
    let ServerHello { capabilities, lifecycle, .. } = decode(value)?;
    match lifecycle {
        Some(lifecycle) if capabilities & WANTED == WANTED => Ok((capabilities, lifecycle)),
        _ => {
            let missing = capability::NAMES.iter().filter(|(_, bit)| WANTED & !capabilities & bit != 0);
            let names: Vec<&str> = missing.map(|&(name, _)| name).collect();
            Err(failure(Code::ConnUnsupported, format!("the broker lacks {}, which this SDK needs", names.join(", "))))
        }
    }
}

/// The connection of a session. Dropping it ends the session before the broker can see the close and free its leases.
struct Connection {
    session: Arc<Session>,
    incoming: Incoming,
    outgoing: Outgoing,
}

impl Connection {
    /// Reads and writes until the connection has ended.
    async fn serve(mut self) {
        let session = Arc::clone(&self.session);
        tokio::select! {
            reason = session.read(&mut self.incoming) => session.end(&reason),
            reason = session.write(&mut self.outgoing) => session.end(&reason),
            reason = session.keep() => session.end(&reason),
            () = session.cut.wait() => {}
        }
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        self.session.end(&failure(Code::ConnLost, "the task of the connection has ended"));
        self.session.disconnected.set(());
    }
}

/// A request that a caller waits for. Dropping it gives the request up.
pub(crate) struct Pending {
    pub(crate) session: Arc<Session>,
    pub label: u64,
    pub(crate) answer: oneshot::Receiver<Answer>,
    pub(crate) key: Option<Key>, // of an acquire
    pub(crate) undo: Option<Undo>,
    /// The part of the request timeout that was spent waiting for room in the queue.
    pub(crate) waited: Duration,
}

impl Pending {
    /// Waits until the request has left its line, at most for the request timeout.
    pub async fn sent(&self) -> Result<(), Error> {
        let core = &self.session.core;
        let sent = self.session.until(|state| state.calls.get(&self.label).is_none_or(|call| call.sent.is_some()));
        let sent = core.clock().at_most(core.options.request_timeout, sent).await;
        sent.ok_or_else(|| failure(Code::RequestTimeout, "earlier requests are awaiting a reply"))
    }

    /// Waits for the last reply for as long as the session lasts.
    pub async fn reply_without_timeout<R: Operation>(mut self) -> Result<R::Reply, Error> {
        let answer = (&mut self.answer).await;
        self.session.read_reply::<R>(answer.unwrap_or_else(|_| Err(stale())))
    }

    /// Waits for the last reply, which the broker may hold back for so long.
    pub async fn reply<R: Operation>(mut self, wait: Duration) -> Result<R::Reply, Error> {
        let session = &self.session;
        let (clock, timeout) = (session.core.clock(), session.core.options.request_timeout);
        let left = wait.saturating_add(timeout).saturating_sub(self.waited);
        let due = clock.now().saturating_add(wait).saturating_add(timeout);
        let mut answer = clock.at_most(left, &mut self.answer).await;
        if answer.is_none() && session.lock().calls.get(&self.label).is_some_and(|call| call.parked) {
            // The broker parks a writer for at most the request timeout.
            answer = clock.at_most(due.saturating_add(timeout).saturating_sub(clock.now()), &mut self.answer).await;
        }
        let Some(answer) = answer else {
            let late = failure(Code::RequestTimeout, "no reply in time");
            return Err(if session.give_up(self.label) { late } else { late.but(Outcome::Rejected) });
        };
        session.read_reply::<R>(answer.unwrap_or_else(|_| Err(stale())))
    }
}

impl Drop for Pending {
    fn drop(&mut self) {
        self.answer.close();
        self.session.give_up(self.label);
        let Ok(Ok(value)) = self.answer.try_recv() else { return };
        if let Some(undo) = &self.undo {
            undo(&self.session, &value);
        }
        if let Some(key) = &self.key {
            let then = self.session.unwanted(&mut self.session.lock(), key, &value);
            for act in then {
                act();
            }
        }
    }
}

/// A watcher in a registration. Dropping it takes the watcher out.
pub(crate) struct Watching {
    session: Arc<Session>,
    selector: String,
    number: u64,
}

impl Drop for Watching {
    fn drop(&mut self) {
        self.session.unwatch(&self.selector, self.number);
    }
}
