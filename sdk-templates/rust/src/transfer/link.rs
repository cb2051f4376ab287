//! The second session of a client, in which blocks travel so that no renewal waits behind them.
//!
//! It is opened by the first transfer that needs it, and closed when it has been idle for a while.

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
use crate::generated::bounds::{ATTACHMENT_BLOCK_BYTES, SDK_TRANSFER_IDLE_MS};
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
    /// The last running transfer has ended.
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
    session: Option<Arc<Session>>,
    running: usize,
    idle_since: Duration,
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

    fn session(&self) -> Option<Arc<Session>> {
        let session = lock(&self.state).session.clone();
        session.filter(|session| !session.is_over())
    }

    /// Waits until no transfer runs.
    pub async fn finished(&self) {
        loop {
            let idle = self.idle.notified();
            if lock(&self.state).running == 0 {
                return;
            }
            idle.await;
        }
    }

    /// Lets no further transfer use a session.
    fn forget(&self, session: &Arc<Session>) {
        lock(&self.state).session.take_if(|current| Arc::ptr_eq(current, session));
    }
}

/// Whether a session is a main one that issues tickets.
#[derive(Default)]
struct IssuesTickets(bool);

impl Service for Transfers {
    fn opened(&self, session: &Session, _: bool) {
        session.lock().locals.get::<IssuesTickets>().0 = session.issues_tickets;
    }

    /// Ends the second session after the loss of the main one. The broker may notice that loss much later, and would
    /// then abort the pipes of the next main session (T-52).
    fn ended(&self, main: &Session, state: &mut session::State, _: &Error) -> Then {
        if !state.locals.get::<IssuesTickets>().0 || main.leaving.happened() || main.engine.closing.happened() {
            return Vec::new();
        }
        let engine = Arc::clone(&main.engine);
        vec![Box::new(move || {
            if let Some(session) = engine.state::<Self>().session() {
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
}

impl Transfer {
    pub(super) fn begin(engine: &Arc<Engine>) -> Self {
        lock(&engine.state::<Transfers>().state).running += 1;
        Self { engine: Arc::clone(engine), unfinished: None, slot: None }
    }

    /// Returns the instant at which something that begins now has timed out.
    pub(super) fn deadline(&self) -> Duration {
        self.engine.clock().now().saturating_add(self.engine.options.request_timeout)
    }

    /// Returns the session for blocks, and dials until an instant if there is none.
    pub(super) async fn session(&self, until: Duration) -> Result<Arc<Session>, Error> {
        let engine = &self.engine;
        if let Some(session) = engine.state::<Transfers>().session() {
            return Ok(session);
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
        let session = engine.clock().at_most(until.saturating_sub(engine.clock().now()), dial).await;
        session.unwrap_or_else(|| Err(late("no session for transfers", cause)))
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
            && let Some(session) = transfers.session()
        {
            session.insist(&AttachmentDropRequest { id, ..Default::default() });
        }
        let mut state = lock(&transfers.state);
        state.running -= 1;
        if state.running == 0 {
            state.idle_since = self.engine.clock().now();
            transfers.idle.notify_waiters();
        }
    }
}

/// Makes one attempt to open the session, unless another transfer has opened it meanwhile.
async fn connect(engine: Arc<Engine>) -> Result<Arc<Session>, Error> {
    let _turn = engine.state::<Transfers>().dialling.lock().await;
    if let Some(session) = engine.state::<Transfers>().session() {
        return Ok(session);
    }
    let session = dial_for_transfers(&engine).await?;
    lock(&engine.state::<Transfers>().state).session = Some(Arc::clone(&session));
    let (kept, ending, running) = (Arc::clone(&session), Arc::clone(&session), engine.tasks.subscribe());
    let task = async move {
        let _running = running;
        keep(&kept).await;
        kept.leave(&closed()).await;
    };
    engine.spawn(task, move || ending.engine.state::<Transfers>().forget(&ending));
    Ok(session)
}

/// Returns when the session or the client has ended, or no transfer needs the session any more.
async fn keep(session: &Arc<Session>) {
    let (engine, transfers) = (&session.engine, session.engine.state::<Transfers>());
    loop {
        let (idle, leaving) = (transfers.idle.notified(), session.leaving.happened());
        let expires = {
            let mut state = lock(&transfers.state);
            let expires = state.idle_since.saturating_add(Duration::from_millis(SDK_TRANSFER_IDLE_MS));
            if state.running == 0 && (leaving || engine.clock().now() >= expires) {
                state.session.take_if(|current| Arc::ptr_eq(current, session));
                return;
            }
            (state.running == 0).then_some(expires)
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
