//! The second session of a client, in which blocks travel so that no renewal waits behind them.
//!
//! It is opened by the first transfer that needs it, and closed when it has been idle for a while. Over QUIC
//! each running transfer has one of its own, so that a stalled transfer holds up no other (T-55).

use std::sync::atomic::AtomicUsize;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use tokio::sync::Notify;

use super::attachment::Attachment;
use super::slots::{Slot, Slots};
use super::ticket::dial_for_transfers;
use crate::base::error::{Error, closed, failure};
use crate::base::mutex::lock;
use crate::core::engine::Engine;
use crate::core::service::{Service, Then};
use crate::core::session::{self, Session};
use crate::generated::attachment::AttachmentDropRequest;
use crate::generated::bounds::{ATTACHMENT_BLOCK_BYTES, SDK_QUIC_TRANSFER_STREAMS_MAX, SDK_TRANSFER_IDLE_MS};
use crate::generated::defaults::RETRY_BACKOFF;
use crate::generated::errors::{Code, Outcome};

/// The length of every block but the last.
#[allow(clippy::cast_possible_truncation, reason = "a block fits one record")]
pub(super) const BLOCK: usize = ATTACHMENT_BLOCK_BYTES as usize;

/// Where the broker keeps the blocks of a payload.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Medium {
    /// Each block has a timeout, and is sent again after a lost session.
    File,
    /// A block waits for the other end, and a lost session ends the transfer.
    Pipe,
}

impl Medium {
    /// An empty file cannot be told from a pipe, and can be read as one.
    pub fn of(attachment: Attachment) -> Self {
        if attachment.size == 0 { Self::Pipe } else { Self::File }
    }
}

/// What the transfers of a client share.
pub(crate) struct Transfers {
    state: Mutex<State>,
    /// The last running transfer has ended, or the last one of a session.
    idle: Notify,
    dialling: tokio::sync::Mutex<()>,
    /// How many transfers are moving blocks.
    pub(super) windows: AtomicUsize,
    // The slots are counted separately, so that no transfer waits for its own other end.
    pub(super) uploads: Slots,
    pub(super) downloads: Slots,
    pub calls: Slots,
}

#[derive(Default)]
struct State {
    links: Vec<Link>,
    running: Usage,
}

/// How many transfers there are, and since when there has been none.
#[derive(Clone, Copy, Default)]
struct Usage {
    transfers: usize,
    idle_since: Duration,
}

impl Usage {
    /// Counts one transfer less, and returns whether it was the last.
    fn release(&mut self, now: Duration) -> bool {
        self.transfers -= 1;
        self.idle_since = now;
        self.transfers == 0
    }
}

/// A second session, with the transfers that have claimed it.
struct Link {
    session: Arc<Session>,
    claims: Usage,
}

impl State {
    fn link(&mut self, session: &Arc<Session>) -> Option<&mut Link> {
        self.links.iter_mut().find(|link| Arc::ptr_eq(&link.session, session))
    }

    /// Lets no further transfer use a session.
    fn forget(&mut self, session: &Arc<Session>) {
        self.links.retain(|link| !Arc::ptr_eq(&link.session, session));
    }
}

/// One transfer's use of a session, until it is dropped.
struct Claim(Arc<Session>);

impl Drop for Claim {
    fn drop(&mut self) {
        let (transfers, now) = (self.0.engine.state::<Transfers>(), self.0.engine.clock().now());
        if lock(&transfers.state).link(&self.0).is_some_and(|link| link.claims.release(now)) {
            transfers.idle.notify_waiters();
        }
    }
}

impl Transfers {
    pub fn new(slots: usize) -> Self {
        Self {
            state: Mutex::default(),
            idle: Notify::new(),
            dialling: tokio::sync::Mutex::default(),
            windows: AtomicUsize::new(0),
            uploads: Slots::new(slots),
            downloads: Slots::new(slots),
            calls: Slots::new(slots),
        }
    }

    fn sessions(&self) -> Vec<Arc<Session>> {
        lock(&self.state).links.iter().map(|link| Arc::clone(&link.session)).collect()
    }

    /// Claims the first idle session. If `most` are open and all are busy, it shares the one with the fewest transfers.
    fn claim(&self, most: u64) -> Option<Claim> {
        for over in self.sessions().iter().filter(|session| session.is_over()) {
            lock(&self.state).forget(over);
        }
        let links = &mut lock(&self.state).links;
        let full = links.len() as u64 >= most;
        let least = links.iter_mut().min_by_key(|link| link.claims.transfers);
        let link = least.filter(|link| full || link.claims.transfers == 0)?;
        link.claims.transfers += 1;
        Some(Claim(Arc::clone(&link.session)))
    }

    /// Waits until no transfer runs.
    pub async fn finished(&self) {
        loop {
            let idle = self.idle.notified();
            if lock(&self.state).running.transfers == 0 {
                return;
            }
            idle.await;
        }
    }
}

/// Returns how many second sessions a client may have at present.
fn sessions_max(engine: &Engine) -> u64 {
    if engine.latest().is_some_and(|main| main.has_streams()) { SDK_QUIC_TRANSFER_STREAMS_MAX } else { 1 }
}

/// Whether a session is a main one that issues tickets.
#[derive(Default)]
struct IssuesTickets(bool);

impl Service for Transfers {
    fn opened(&self, session: &Session, _: bool) {
        session.lock().locals.get::<IssuesTickets>().0 = session.issues_tickets;
    }

    /// Ends the second sessions after the loss of the main one. The broker may notice that loss much later, and would
    /// then abort the pipes of the next main session (T-52).
    fn ended(&self, main: &Session, state: &mut session::State, _: &Error) -> Then {
        if !state.locals.get::<IssuesTickets>().0 || main.leaving.happened() || main.engine.closing.happened() {
            return Vec::new();
        }
        let engine = Arc::clone(&main.engine);
        vec![Box::new(move || {
            for session in engine.state::<Self>().sessions() {
                session.end(&failure(Code::ConnLost, "the main session was lost"));
            }
        })]
    }
}

/// A running transfer, which keeps the session open. Dropping it cancels its payload unless that is finished.
pub(super) struct Transfer {
    pub(super) engine: Arc<Engine>,
    pub(super) unfinished: Option<[u8; 16]>,
    /// The pipes of a call share one. Other pipes need none.
    pub(super) slot: Option<Arc<Slot>>,
    claim: Mutex<Option<Claim>>,
}

impl Transfer {
    pub(super) fn begin(engine: &Arc<Engine>) -> Self {
        lock(&engine.state::<Transfers>().state).running.transfers += 1;
        Self { engine: Arc::clone(engine), unfinished: None, slot: None, claim: Mutex::default() }
    }

    /// Returns the instant at which something that begins now has timed out.
    pub(super) fn deadline(&self) -> Duration {
        self.engine.clock().now().saturating_add(self.engine.options.request_timeout)
    }

    /// Returns the session for blocks, and dials until an instant if there is none.
    pub(super) async fn session(&self, until: Duration) -> Result<Arc<Session>, Error> {
        if let Some(session) = self.claimed().filter(|session| !session.is_over()) {
            return Ok(session);
        }
        let claim = self.next_claim(until).await?;
        let session = Arc::clone(&claim.0);
        *lock(&self.claim) = Some(claim);
        Ok(session)
    }

    fn claimed(&self) -> Option<Arc<Session>> {
        lock(&self.claim).as_ref().map(|claim| Arc::clone(&claim.0))
    }

    async fn next_claim(&self, until: Duration) -> Result<Claim, Error> {
        let engine = &self.engine;
        if let Some(claim) = engine.state::<Transfers>().claim(sessions_max(engine)) {
            return Ok(claim);
        }
        let mut cause = None;
        let dial = async {
            for failures in 0.. {
                // In a task, because a future that is not polled would keep all other transfers from dialling.
                match engine.apart(Box::pin(connect(Arc::clone(engine)))).await.ok_or_else(closed)? {
                    Err(error) if error.code() == Code::ConnRefused => cause = Some(error),
                    result => return result,
                }
                self.back_off(failures).await;
            }
            Err(closed())
        };
        let claim = engine.clock().at_most(until.saturating_sub(engine.clock().now()), dial).await;
        claim.unwrap_or_else(|| Err(late("no session for transfers", cause)))
    }

    /// Waits before a retry, counted from 0. The first is made at once.
    pub(super) async fn back_off(&self, retry: u32) {
        if let Some(attempt) = retry.checked_sub(1) {
            self.engine.clock().sleep(self.engine.delay(RETRY_BACKOFF, attempt)).await;
        }
    }
}

impl Drop for Transfer {
    fn drop(&mut self) {
        let transfers = self.engine.state::<Transfers>();
        if let Some(id) = self.unfinished
            && let Some(session) = self.claimed().into_iter().chain(transfers.sessions()).find(|one| !one.is_over())
        {
            session.insist(&AttachmentDropRequest { id, ..Default::default() });
        }
        if lock(&transfers.state).running.release(self.engine.clock().now()) {
            transfers.idle.notify_waiters();
        }
    }
}

/// Makes one attempt to open a session, unless one has become available meanwhile.
async fn connect(engine: Arc<Engine>) -> Result<Claim, Error> {
    let transfers = engine.state::<Transfers>();
    let _turn = transfers.dialling.lock().await;
    if let Some(claim) = transfers.claim(sessions_max(&engine)) {
        return Ok(claim);
    }
    let session = match dial_for_transfers(&engine).await {
        Ok(session) => session,
        // A broker that takes no further stream is treated like the client's own limit: the transfer shares a session.
        Err(error) => return transfers.claim(1).ok_or(error),
    };
    let link = Link { session: Arc::clone(&session), claims: Usage { transfers: 1, ..Usage::default() } };
    lock(&transfers.state).links.push(link);
    let (kept, ending, running) = (Arc::clone(&session), Arc::clone(&session), engine.tasks.subscribe());
    let task = async move {
        let _running = running;
        keep(&kept).await;
        kept.leave(&closed()).await;
    };
    engine.spawn(task, move || lock(&ending.engine.state::<Transfers>().state).forget(&ending));
    Ok(Claim(session))
}

/// Returns when the session or the client has ended, or no transfer needs the session any more.
async fn keep(session: &Arc<Session>) {
    let (engine, transfers) = (&session.engine, session.engine.state::<Transfers>());
    let only_one = sessions_max(engine) == 1;
    loop {
        let (idle, leaving) = (transfers.idle.notified(), session.leaving.happened());
        let expires = {
            let mut state = lock(&transfers.state);
            // The only session also stays for transfers that have not claimed it yet, as while they wait for a slot.
            let usage = if only_one { Some(state.running) } else { state.link(session).map(|link| link.claims) };
            let Some(Usage { transfers, idle_since }) = usage else { return };
            let expires = idle_since.saturating_add(Duration::from_millis(SDK_TRANSFER_IDLE_MS));
            if transfers == 0 && (leaving || engine.clock().now() >= expires) {
                state.forget(session);
                return;
            }
            (transfers == 0).then_some(expires)
        };
        tokio::select! {
            biased;
            _ = session.ended.wait() => return,
            _ = engine.ended.wait() => return,
            _ = session.leaving.wait(), if !leaving => {}
            () = idle => {}
            () = engine.clock().sleep_until(expires.unwrap_or_default()), if expires.is_some() => {}
        }
    }
}

/// Makes a transfer an operation, which fails when the client is closed.
pub(super) async fn run_transfer<T>(
    engine: &Engine,
    name: &'static str,
    route: &str,
    run: impl Future<Output = Result<T, Error>>,
) -> Result<T, Error> {
    engine.operation(name, route, engine.while_open(run)).await
}

/// Cancels a pipe that will not be read, so that its writer need not wait for the idle limit.
pub(crate) fn discard(engine: &Arc<Engine>, pipe: Attachment) {
    let mut transfer = Transfer::begin(engine);
    transfer.unfinished = Some(pipe.id);
    let task = async move {
        let _ = transfer.engine.while_open(transfer.session(transfer.deadline())).await;
        drop(transfer);
    };
    engine.spawn(task, || {});
}

/// Whether a request can be repeated in the next session, or after a delay.
pub(super) fn is_resent(session: &Session, error: &Error) -> bool {
    let lost = session.is_over() && !error.from_broker() && error.code() != Code::ProtocolViolation;
    lost || error.code() == Code::AttachmentBusy
}

/// The error of a transfer that has made no progress for the request timeout.
pub(super) fn late(text: &str, cause: Option<Error>) -> Error {
    let error = match cause {
        Some(cause) => failure(Code::RequestTimeout, format!("{text}: {cause}")).because(cause),
        None => failure(Code::RequestTimeout, text),
    };
    error.but(Outcome::Rejected)
}

/// The error of a source or sink of the program.
pub(super) fn aborted(what: &str, cause: std::io::Error) -> Error {
    failure(Code::AttachmentAborted, format!("the {what} failed: {cause}")).because_io(cause)
}

/// Returns the CRC-32 of a block, started from its number so that a misplaced block does not match.
pub(super) fn checksum(block: u32, data: &[u8]) -> u32 {
    let mut hasher = crc32fast::Hasher::new_with_initial(block);
    hasher.update(data);
    hasher.finalize()
}
