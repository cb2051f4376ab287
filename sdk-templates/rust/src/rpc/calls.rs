//! The calls, workers and handlers of one session.

use std::collections::{HashMap, VecDeque};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::sync::{OwnedSemaphorePermit, oneshot};

use super::answer::{Frame, Pipes};
use super::client::{late, read_failure};
use super::worker::Worker;
use crate::base::channel::Queue;
use crate::base::clock::Once;
use crate::base::codec::{Record, push_record};
use crate::base::error::{Error, coded, failure, invalid, violation};
use crate::base::operation::Request;
use crate::core::service::Then;
use crate::core::session::{Session, State};
use crate::core::session_io::{decode, push};
use crate::core::session_requests::{Follow, Pending};
use crate::generated::bounds::{RPC_RESPONSE_BODY_MAX, RPC_RUNNING_MAX, SDK_ANSWER_BYTES_MAX, SDK_FRAME_OVERHEAD};
use crate::generated::errors::{Code, Outcome};
use crate::generated::rpc::{
    RpcCallRequest, RpcCallerReason, RpcCancel, RpcInvoke, RpcLifecycle, RpcNote, RpcNoteDone, RpcNoteGiveUp,
    RpcResponse, RpcSignal, RpcUnsubscribeWorkerRequest,
};
use crate::generated::session::capability;
use crate::transfer::bodies::Files;

type Id = [u8; 16];

pub(crate) type Frames = Queue<Result<Frame, Error>>;

#[derive(Default)]
pub(super) struct Rpc {
    pub calls: HashMap<Id, Answer>,
    /// By the label of their 300, with which the ids of their calls begin (P-10), until the reply of their 301.
    pub workers: HashMap<u64, Enlistment>,
    /// With the sequence of their next frame.
    handlers: HashMap<Id, (Arc<Invocation>, u64)>,
}

impl Rpc {
    /// Whether a handler or a 301 is under way.
    fn is_serving(&self) -> bool {
        !self.handlers.is_empty() || self.workers.values().any(|one| one.withdrawn)
    }

    /// Ends the calls and handlers of a session that has ended (P-43).
    pub fn end(self, reason: &Error) {
        for answer in self.calls.into_values() {
            let _ = answer.end.send(End::Over(Err(reason.clone().but(Outcome::Unknown))));
        }
        for (invocation, _) in self.handlers.into_values() {
            invocation.over.set(());
        }
    }
}

fn rpc(state: &mut State) -> &mut Rpc {
    state.locals.get()
}

/// Returns how many calls of a session are unanswered, and how many workers it has.
pub(crate) fn counts(session: &Session) -> (usize, usize) {
    let mut state = session.lock();
    let Rpc { calls, workers, .. } = rpc(&mut state);
    (calls.len(), workers.len())
}

/// How a call has ended in its session.
pub(crate) enum End {
    Over(Result<(), Error>),
    /// The broker has rejected it after GOAWAY, so it may be resent (P-43).
    TurnedAway(Error),
}

/// What has arrived for a call of this client.
pub(super) struct Answer {
    frames: Frames,
    /// The caller keeps all frames, so none counts as read.
    joined: bool,
    sequence: u64,
    sizes: VecDeque<u64>, // of the frames that were unread when the latest one came
    unread: u64,          // their sum
    end: oneshot::Sender<End>,
}

impl Answer {
    /// Keeps a frame for the reader. False: too much is unread (P-42).
    fn add(&mut self, frame: Frame) -> bool {
        let read = if self.joined { 0 } else { self.sizes.len() - self.frames.unread() };
        let size = frame.body.len() as u64 + SDK_FRAME_OVERHEAD;
        self.unread -= self.sizes.drain(..read).sum::<u64>();
        if self.unread + size > SDK_ANSWER_BYTES_MAX {
            return false;
        }
        self.sequence += 1;
        self.unread += size;
        self.sizes.push_back(size);
        self.frames.put(vec![Ok(frame)], |_, _| {});
        true
    }
}

/// A call that was sent. Dropping it cancels the call, unless that is over.
pub(crate) struct Calling {
    pub session: Arc<Session>,
    id: Id,
    pub reason: RpcCallerReason,
    pub end: oneshot::Receiver<End>,
}

impl Drop for Calling {
    fn drop(&mut self) {
        let state = &mut *self.session.lock();
        if rpc(state).calls.remove(&self.id).is_some() {
            note(
                &self.session,
                state,
                RpcNote::GiveUp(RpcNoteGiveUp { call_id: self.id, reason: self.reason, ..Default::default() }),
            );
            self.session.fewer.notify_waiters();
        }
    }
}

/// The registration of a worker.
pub(super) struct Enlistment {
    worker: Arc<Worker>,
    withdrawn: bool,
}

/// A call that a handler of this client serves.
pub(crate) struct Invocation {
    pub session: Arc<Session>,
    id: Id,
    /// Happens when the handler is cancelled or has ended.
    pub over: Once<()>,
}

impl Invocation {
    /// Sends a frame. It gets its number only when it is written, so that one that is given up leaves no gap.
    pub async fn send(&self, body: Vec<u8>, files: Files) -> Result<(), Error> {
        let mut frame =
            RpcResponse { call_id: self.id, sequence: 0, last: false, body, files: files.list(), ..Default::default() };
        let mut message = Vec::new();
        push(&mut message, &frame)?;
        self.session.check_length(&message)?;
        let ended = || failure(Code::HandleStale, "the call has ended");
        let mut place = None;
        let sent = self.session.with_room(message.len(), &mut place, |state| {
            let (_, next) =
                rpc(state).handlers.get_mut(&self.id).filter(|_| !self.over.happened()).ok_or_else(ended)?;
            frame.sequence = *next;
            *next += 1;
            message.clear();
            push(&mut message, &frame)?;
            self.session.charge(state, message);
            Ok(())
        });
        tokio::select! {
            biased;
            () = self.over.wait() => Err(ended()),
            sent = self.session.engine.in_time(sent) => sent,
        }
    }

    /// The largest body of a frame that the broker accepts.
    pub fn body_max(&self) -> u64 {
        let mut empty = Vec::new();
        let _ = push(
            &mut empty,
            &RpcResponse { call_id: self.id, sequence: 0, last: true, body: Vec::new(), ..Default::default() },
        );
        let room = self.session.max_frame.checked_sub(empty.len()); // none: the broker names no bound
        room.map_or(RPC_RESPONSE_BODY_MAX, |room| RPC_RESPONSE_BODY_MAX.min(room as u64))
    }

    /// Frees the place of a handler that has ended, and ends its call (P-45).
    pub fn finish(&self, place: Option<OwnedSemaphorePermit>, frames: Vec<Vec<u8>>) {
        self.over.set(());
        let state = &mut *self.session.lock();
        drop(place); // with the lock, or who drains could close the session ahead of the frames
        if let Some((_, sequence)) = rpc(state).handlers.remove(&self.id) {
            conclude(&self.session, state, self.id, sequence, frames);
            self.session.fewer.notify_waiters();
        }
    }
}

fn check_rpc(session: &Session) -> Result<(), Error> {
    if !session.can(capability::RPC_CANCELLATION) {
        return Err(failure(Code::ConnUnsupported, "the broker does not support RPC cancellation"));
    }
    Ok(())
}

fn note(session: &Session, state: &mut State, note: RpcNote) {
    let mut message = Vec::new();
    let _ = push(&mut message, &RpcCancel { note, ..Default::default() }); // it has no bound
    session.write_message(state, message);
}

// Calls.

/// Gives a call its id, and sends it as soon as the window has room (P-40).
pub(crate) async fn call(
    session: &Arc<Session>,
    request: &mut RpcCallRequest,
    due: Option<Duration>,
    frames: &Frames,
    joined: bool,
) -> Result<Calling, Error> {
    check_rpc(session)?;
    let id = session.next_id();
    request.call_id = id;
    let mut message = Vec::new();
    push_record(&mut message, RpcCallRequest::TYPE, &request.encode().map_err(invalid)?);
    session.check_length(&message)?;
    session
        .with_room(message.len(), &mut None, |state| {
            // Room may come at the same moment as the deadline, or as the stream is dropped.
            if frames.ended() || due.is_some_and(|due| session.engine.clock().now() >= due) {
                return Err(late().but(Outcome::Rejected));
            }
            let (end, ended) = oneshot::channel();
            let answer = Answer { frames: frames.clone(), joined, sequence: 0, sizes: VecDeque::new(), unread: 0, end };
            rpc(state).calls.insert(id, answer);
            session.charge(state, message);
            Ok(Calling { session: Arc::clone(session), id, reason: RpcCallerReason::Requested, end: ended })
        })
        .await
}

/// Hands a 303 to its call.
pub(super) fn responded(session: &Session, state: &mut State, value: &[u8]) -> Result<(), Error> {
    let RpcResponse { call_id, sequence, last, body, files, .. } = decode(value)?;
    let pipes =
        files.map(|files| Box::new(Pipes { engine: Arc::clone(&session.engine), files: Files::of(Some(&files), 0) }));
    let Some(answer) = rpc(state).calls.get_mut(&call_id) else { return Ok(()) }; // it was cancelled
    let end = if last && let Some(error) = read_failure(&body) {
        Err(error)
    } else if sequence != answer.sequence {
        return Err(violation("a response frame is out of sequence"));
    } else if last && body.is_empty() && pipes.is_none() {
        Ok(())
    } else if !answer.add(Frame { body, pipes }) {
        note(
            session,
            state,
            RpcNote::GiveUp(RpcNoteGiveUp { call_id, reason: RpcCallerReason::Requested, ..Default::default() }),
        );
        Err(failure(Code::RequestOverload, "too much of the response is unread").but(Outcome::Unknown))
    } else if last {
        Ok(())
    } else {
        session.turn_needed.fetch_or(answer.unread > SDK_ANSWER_BYTES_MAX / 2, Ordering::Relaxed);
        return Ok(());
    };
    if let Some(answer) = rpc(state).calls.remove(&call_id) {
        let resendable = answer.sequence == 0 && session.leaving.happened();
        let _ = answer.end.send(match end {
            Err(error) if resendable && error.code() == Code::RpcBackpressure => End::TurnedAway(error),
            end => End::Over(end),
        });
    }
    session.fewer.notify_waiters();
    Ok(())
}

// Workers.

/// Sends the 300 of a worker.
pub(super) fn enlist(session: &Arc<Session>, worker: &Arc<Worker>) -> Result<Pending, Error> {
    check_rpc(session)?;
    let state = &mut *session.lock();
    let pending = session.start_locked(state, &worker.request)?; // urgent, so that its 301 cannot overtake it
    rpc(state).workers.insert(pending.label, Enlistment { worker: Arc::clone(worker), withdrawn: false });
    Ok(pending)
}

/// Sends the 301 of a registration, once. Calls may come until its reply.
pub(super) fn withdraw(session: &Session, label: u64) {
    let state = &mut *session.lock();
    if let Some(one) = rpc(state).workers.get_mut(&label)
        && !std::mem::replace(&mut one.withdrawn, true)
    {
        let request = RpcUnsubscribeWorkerRequest { pattern: one.worker.request.pattern.clone(), ..Default::default() };
        let unlist = move |state: &mut State| -> Then {
            let worker = rpc(state).workers.remove(&label);
            vec![Box::new(move || drop(worker))] // what its handler owns may need the lock
        };
        // It is shorter than the 300, and a session that has workers has not ended.
        session.post_locked(state, &request, Follow::Cleanup(Box::new(unlist)));
    }
}

/// Lets a session that is being left get no more calls, and waits for its RPC handlers.
pub(crate) async fn finish_serving(session: &Session) {
    let labels: Vec<u64> = rpc(&mut session.lock()).workers.keys().copied().collect();
    for label in labels {
        withdraw(session, label);
    }
    session.until(|state| !rpc(state).is_serving()).await;
}

/// Waits until no call can come for a registration.
pub(super) async fn withdrawn(session: &Session, label: u64) {
    session.until(|state| !rpc(state).workers.contains_key(&label)).await;
}

/// Starts the handler for a 302, or refuses the call (P-44).
pub(super) fn invoked(session: &Arc<Session>, state: &mut State, value: &[u8]) -> Result<Then, Error> {
    let call: RpcInvoke = decode(value)?;
    let id = call.call_id;
    if rpc(state).handlers.contains_key(&id) {
        return Err(violation("a duplicate id of a running call"));
    }
    if let Some(one) = id.first_chunk().and_then(|label| rpc(state).workers.get(&u64::from_be_bytes(*label)))
        && let Some(place) = one.worker.take_place()
    {
        let worker = Arc::clone(&one.worker);
        let invocation = Arc::new(Invocation { session: Arc::clone(session), id, over: Once::new() });
        rpc(state).handlers.insert(id, (Arc::clone(&invocation), 0));
        return Ok(vec![Box::new(move || worker.handle(call, invocation, place))]);
    }
    if state.unwritten() as u64 > RPC_RUNNING_MAX {
        return Err(violation("calls whose refusals are not read"));
    }
    conclude(session, state, id, 0, vec![coded(Code::RpcBackpressure, "the worker is not accepting calls")]);
    Ok(Vec::new())
}

/// Acts on a 305. What became of a cancellation is of no interest (P-41).
pub(super) fn signalled(state: &mut State, value: &[u8]) -> Result<(), Error> {
    if let RpcSignal::Stop(stop) = decode::<RpcLifecycle>(value)?.signal
        && let Some((invocation, _)) = rpc(state).handlers.get(&stop.call_id)
    {
        invocation.over.set(());
    }
    Ok(())
}

/// Sends the last frames and 304 (P-38), without waiting for the window.
fn conclude(session: &Session, state: &mut State, call_id: Id, first: u64, frames: Vec<Vec<u8>>) {
    let end = first + frames.len() as u64;
    for (sequence, body) in (first..).zip(frames) {
        let mut message = Vec::new();
        let frame = RpcResponse { call_id, sequence, last: sequence + 1 == end, body, ..Default::default() };
        let _ = push(&mut message, &frame); // it fits
        session.charge(state, message);
    }
    note(session, state, RpcNote::Done(RpcNoteDone { call_id, ..Default::default() }));
}
