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
use crate::core::registration::Then;
use crate::core::session::{Follow, Pending, Session, State, decode, push};
use crate::generated::bounds::{RPC_RESPONSE_BODY_MAX, RPC_RUNNING_MAX, SDK_ANSWER_BYTES_MAX, SDK_FRAME_OVERHEAD};
use crate::generated::errors::{Code, Outcome};
use crate::generated::rpc::{
    RpcCallRequest, RpcCallerReason, RpcCancel, RpcInvoke, RpcLifecycle, RpcNote, RpcNoteDone, RpcNoteGiveUp,
    RpcResponse, RpcSignal, RpcSubscribeWorkerRequest, RpcUnsubscribeWorkerRequest,
};
use crate::generated::session::capability;
use crate::transfer::bodies::Files;

type Id = [u8; 16];

pub(crate) type Frames = Queue<Result<Frame, Error>>;

#[derive(Default)]
pub(crate) struct Rpc {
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

/// How a call has ended in its session.
pub(crate) enum End {
    Over(Result<(), Error>),
    /// The broker has rejected it after GOAWAY, so it may be resent (P-43).
    TurnedAway(Error),
}

/// What has arrived for a call of this client.
pub(crate) struct Answer {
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
        if state.rpc.calls.remove(&self.id).is_some() {
            self.session.note(state, RpcNote::GiveUp(RpcNoteGiveUp { call_id: self.id, reason: self.reason }));
            self.session.fewer.notify_waiters();
        }
    }
}

/// The registration of a worker.
pub(crate) struct Enlistment {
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
        let mut frame = RpcResponse { call_id: self.id, sequence: 0, last: false, body, files: files.list() };
        let mut message = Vec::new();
        push(&mut message, &frame)?;
        self.session.check_length(&message)?;
        let ended = || failure(Code::HandleStale, "the call has ended");
        let mut place = None;
        let sent = self.session.with_room(message.len(), &mut place, |state| {
            let (_, next) = state.rpc.handlers.get_mut(&self.id).filter(|_| !self.over.happened()).ok_or_else(ended)?;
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
            sent = self.session.core.in_time(sent) => sent,
        }
    }

    /// The largest body of a frame that the broker accepts.
    pub fn body_max(&self) -> u64 {
        let mut empty = Vec::new();
        let _ =
            push(&mut empty, &RpcResponse { call_id: self.id, sequence: 0, last: true, body: Vec::new(), files: None });
        let room = self.session.max_frame.checked_sub(empty.len()); // none: the broker names no bound
        room.map_or(RPC_RESPONSE_BODY_MAX, |room| RPC_RESPONSE_BODY_MAX.min(room as u64))
    }

    /// Frees the place of a handler that has ended, and ends its call (P-45).
    pub fn finish(&self, place: Option<OwnedSemaphorePermit>, frames: Vec<Vec<u8>>) {
        self.over.set(());
        let state = &mut *self.session.lock();
        drop(place); // with the lock, or who drains could close the session ahead of the frames
        if let Some((_, sequence)) = state.rpc.handlers.remove(&self.id) {
            self.session.conclude(state, self.id, sequence, frames);
            self.session.fewer.notify_waiters();
        }
    }
}

impl Session {
    fn check_rpc(&self) -> Result<(), Error> {
        if !self.can(capability::RPC_CANCELLATION) {
            return Err(failure(Code::ConnUnsupported, "the broker does not support RPC cancellation"));
        }
        Ok(())
    }

    fn note(&self, state: &mut State, note: RpcNote) {
        let mut message = Vec::new();
        let _ = push(&mut message, &RpcCancel { note }); // it has no bound
        self.write_message(state, message);
    }

    // Calls.

    /// Gives a call its id, and sends it as soon as the window has room (P-40).
    pub async fn call(
        self: &Arc<Self>,
        request: &mut RpcCallRequest,
        due: Option<Duration>,
        frames: &Frames,
        joined: bool,
    ) -> Result<Calling, Error> {
        self.check_rpc()?;
        let number = self.called.fetch_add(1, Ordering::Relaxed) + 1;
        let id = (u128::from(self.incarnation) << u64::BITS | u128::from(number)).to_be_bytes();
        request.call_id = id;
        let mut message = Vec::new();
        push_record(&mut message, RpcCallRequest::TYPE, &request.encode().map_err(invalid)?);
        self.check_length(&message)?;
        self.with_room(message.len(), &mut None, |state| {
            // Room may come at the same moment as the deadline, or as the stream is dropped.
            if frames.ended() || due.is_some_and(|due| self.core.clock().now() >= due) {
                return Err(late().but(Outcome::Rejected));
            }
            let (end, ended) = oneshot::channel();
            let answer = Answer { frames: frames.clone(), joined, sequence: 0, sizes: VecDeque::new(), unread: 0, end };
            state.rpc.calls.insert(id, answer);
            self.charge(state, message);
            Ok(Calling { session: Arc::clone(self), id, reason: RpcCallerReason::Requested, end: ended })
        })
        .await
    }

    /// Hands a 303 to its call.
    pub(crate) fn responded(&self, state: &mut State, value: &[u8]) -> Result<(), Error> {
        let RpcResponse { call_id, sequence, last, body, files } = decode(value)?;
        let pipes =
            files.map(|files| Box::new(Pipes { core: Arc::clone(&self.core), files: Files::of(Some(&files), 0) }));
        let Some(answer) = state.rpc.calls.get_mut(&call_id) else { return Ok(()) }; // it was cancelled
        let end = if last && let Some(error) = read_failure(&body) {
            Err(error)
        } else if sequence != answer.sequence {
            return Err(violation("a response frame is out of sequence"));
        } else if last && body.is_empty() && pipes.is_none() {
            Ok(())
        } else if !answer.add(Frame { body, pipes }) {
            self.note(state, RpcNote::GiveUp(RpcNoteGiveUp { call_id, reason: RpcCallerReason::Requested }));
            Err(failure(Code::RequestOverload, "too much of the response is unread").but(Outcome::Unknown))
        } else if last {
            Ok(())
        } else {
            self.turn_needed.fetch_or(answer.unread > SDK_ANSWER_BYTES_MAX / 2, Ordering::Relaxed);
            return Ok(());
        };
        if let Some(answer) = state.rpc.calls.remove(&call_id) {
            let resendable = answer.sequence == 0 && self.leaving.happened();
            let _ = answer.end.send(match end {
                Err(error) if resendable && error.code() == Code::RpcBackpressure => End::TurnedAway(error),
                end => End::Over(end),
            });
        }
        self.fewer.notify_waiters();
        Ok(())
    }

    // Workers.

    /// Sends the 300 of a worker.
    pub fn enlist(self: &Arc<Self>, worker: &Arc<Worker>) -> Result<Pending, Error> {
        self.check_rpc()?;
        if worker.request.attachments.is_some() {
            self.require_transfer()?;
        }
        let value = worker.request.encode().map_err(invalid)?;
        let state = &mut *self.lock();
        let (label, answer) = self.begin(state, RpcSubscribeWorkerRequest::TYPE, &value, Follow::Enlist)?;
        state.rpc.workers.insert(label, Enlistment { worker: Arc::clone(worker), withdrawn: false });
        Ok(Pending { session: Arc::clone(self), label, answer, key: None, undo: None, waited: Duration::ZERO })
    }

    /// Sends the 301 of a registration, once. Calls may come until its reply.
    pub fn withdraw(&self, label: u64) {
        let state = &mut *self.lock();
        if let Some(one) = state.rpc.workers.get_mut(&label)
            && !std::mem::replace(&mut one.withdrawn, true)
            && let Ok(value) = (RpcUnsubscribeWorkerRequest { pattern: one.worker.request.pattern.clone() }).encode()
        {
            // It is shorter than the 300, and a session that has workers has not ended.
            let _ = self.begin(state, RpcUnsubscribeWorkerRequest::TYPE, &value, Follow::Withdraw(label));
        }
    }

    /// Lets a session that is being left get no more calls, and waits for its RPC handlers.
    pub async fn finish_serving(&self) {
        let labels: Vec<u64> = self.lock().rpc.workers.keys().copied().collect();
        for label in labels {
            self.withdraw(label);
        }
        self.until(|state| !state.rpc.is_serving()).await;
    }

    /// Waits until no call can come for a registration.
    pub async fn withdrawn(&self, label: u64) {
        self.until(|state| !state.rpc.workers.contains_key(&label)).await;
    }

    /// Starts the handler for a 302, or refuses the call (P-44).
    pub(crate) fn invoked(self: &Arc<Self>, state: &mut State, value: &[u8]) -> Result<Then, Error> {
        let call: RpcInvoke = decode(value)?;
        let id = call.call_id;
        if state.rpc.handlers.contains_key(&id) {
            return Err(violation("a duplicate id of a running call"));
        }
        if let Some(one) = id.first_chunk().and_then(|label| state.rpc.workers.get(&u64::from_be_bytes(*label)))
            && let Some(place) = one.worker.take_place()
        {
            let worker = Arc::clone(&one.worker);
            let invocation = Arc::new(Invocation { session: Arc::clone(self), id, over: Once::new() });
            state.rpc.handlers.insert(id, (Arc::clone(&invocation), 0));
            return Ok(vec![Box::new(move || worker.handle(call, invocation, place))]);
        }
        if state.out.len() as u64 > RPC_RUNNING_MAX {
            return Err(violation("calls whose refusals are not read"));
        }
        self.conclude(state, id, 0, vec![coded(Code::RpcBackpressure, "the worker is not accepting calls")]);
        Ok(Vec::new())
    }

    /// Acts on a 305. What became of a cancellation is of no interest (P-41).
    pub(crate) fn signalled(state: &State, value: &[u8]) -> Result<(), Error> {
        if let RpcSignal::Stop(stop) = decode::<RpcLifecycle>(value)?.signal
            && let Some((invocation, _)) = state.rpc.handlers.get(&stop.call_id)
        {
            invocation.over.set(());
        }
        Ok(())
    }

    /// Sends the last frames and 304 (P-38), without waiting for the window.
    fn conclude(&self, state: &mut State, call_id: Id, first: u64, frames: Vec<Vec<u8>>) {
        let end = first + frames.len() as u64;
        for (sequence, body) in (first..).zip(frames) {
            let mut message = Vec::new();
            let frame = RpcResponse { call_id, sequence, last: sequence + 1 == end, body, files: None };
            let _ = push(&mut message, &frame); // it fits
            self.charge(state, message);
        }
        self.note(state, RpcNote::Done(RpcNoteDone { call_id }));
    }
}
