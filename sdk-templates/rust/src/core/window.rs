//! Limits the bytes that can be ahead of a renewal or a heartbeat on a slow link (N-12).

use std::collections::BTreeSet;

use super::engine::Place;
use super::session::{Session, State, stale};
use super::session_requests::{Follow, Kind};
use crate::base::error::{Error, invalid};
use crate::base::operation::Request;
use crate::generated::bounds::{SDK_PUBLISH_OVERHEAD, SDK_PUBLISH_WINDOW_BYTES};

/// Positions in the bytes of publishes, calls, answers and large requests that a session has sent.
#[derive(Clone, Copy, Default)]
pub(crate) struct Window {
    pub sent: u64,
    /// The broker has received this much, as the reply to a later request shows.
    received: u64,
    /// The broker has executed this much, as the reply to a barrier shows.
    confirmed: u64,
    /// The end of the last message that has no reply of its own.
    uncorrelated: u64,
    /// A barrier is in flight.
    asking: bool,
    /// Requests have taken the room that a publish, call or answer was waiting for, so that one goes next regardless.
    owed: bool,
    /// The session is being left, so that no barrier would follow another message.
    shut: bool,
}

impl Window {
    /// The bytes that may still be on their way to the broker.
    pub(super) fn outstanding(self) -> u64 {
        self.sent - self.received
    }

    /// Whether the broker has executed everything up to a position.
    pub fn is_confirmed(self, position: u64) -> bool {
        self.confirmed >= position
    }

    fn is_full(self) -> bool {
        self.outstanding() >= SDK_PUBLISH_WINDOW_BYTES
    }
}

/// A request without any effect, whose reply confirms what was sent before it (N-10).
pub(crate) struct Barrier {
    kind: Kind,
    value: Vec<u8>,
}

impl Barrier {
    pub fn new<R: Request>(request: &R) -> Result<Self, Error> {
        Ok(Self { kind: Kind::of::<R>(), value: request.encode().map_err(invalid)? })
    }
}

/// The labels of the requests that wait for the window. Each has a slot in flight, which limits their number.
pub(super) type Deferred = BTreeSet<u64>;

impl Session {
    /// Sends a request, or defers it if it needs room in the window. A small request waits only behind requests for
    /// its own route, so that they keep their order.
    pub(super) fn send_in_window(&self, state: &mut State, label: u64) {
        let call = &state.calls[&label];
        if call.large || state.deferred.iter().any(|earlier| state.calls[earlier].subject == call.subject) {
            state.deferred.insert(label);
            self.send_deferred(state);
        } else {
            self.send(state, label);
        }
    }

    /// Sends deferred requests in order, while the window has room.
    pub(super) fn send_deferred(&self, state: &mut State) {
        while let Some(&label) = state.deferred.first() {
            if state.calls[&label].large && state.window.is_full() {
                self.barrier(state);
                return;
            }
            state.deferred.pop_first();
            state.window.owed |= self.window_line.available_permits() == 0;
            self.send(state, label);
            self.fewer.notify_waiters();
        }
    }

    /// Frees the window up to a position that the broker has received.
    pub(super) fn received(&self, state: &mut State, position: u64) {
        if position > state.window.received {
            state.window.received = position;
            self.send_deferred(state);
            self.fewer.notify_waiters();
        }
    }

    /// Acts on the reply to the barrier that was sent at a position.
    pub(super) fn barrier_answered(&self, state: &mut State, position: u64) {
        state.window.confirmed = position;
        state.window.asking = false;
        self.send_deferred(state);
        self.fewer.notify_waiters();
    }

    /// Calls `send` when the window has room, behind those that wait. Waiting takes a place in the queue.
    pub(crate) async fn with_room<T>(
        &self,
        bytes: usize,
        place: &mut Option<Place>,
        send: impl FnOnce(&mut State) -> Result<T, Error>,
    ) -> Result<T, Error> {
        let (mut turn, mut since) = (None, None);
        loop {
            self.look();
            self.engine.refused()?;
            let fewer = self.fewer.notified();
            {
                let state = &mut *self.lock();
                if state.over.is_some() || state.window.shut {
                    return Err(stale());
                }
                if state.window.is_full() && !(state.window.owed && turn.is_some()) {
                    self.barrier(state);
                } else if turn.is_some() || self.window_line.available_permits() > 0 {
                    state.window.owed = false;
                    return send(state);
                }
            }
            if place.is_none() {
                *place = self.engine.enqueue_connected(bytes)?;
            }
            let since = *since.get_or_insert_with(|| self.engine.clock().now());
            match turn {
                None => {
                    turn = Some(self.engine.wait_for_turn(place.as_ref(), since, self.window_line.acquire()).await?);
                }
                Some(_) => self.engine.wait_for_turn(place.as_ref(), since, fewer).await?,
            }
        }
    }

    /// Sends a message that has no reply, and counts it.
    pub(crate) fn charge(&self, state: &mut State, message: Vec<u8>) {
        self.write_counted(state, message);
        state.window.uncorrelated = state.window.sent;
    }

    pub(super) fn write_counted(&self, state: &mut State, message: Vec<u8>) {
        state.window.sent += message.len() as u64 + SDK_PUBLISH_OVERHEAD;
        self.write_message(state, message);
        if state.window.outstanding() >= SDK_PUBLISH_WINDOW_BYTES / 2 {
            self.barrier(state);
        }
    }

    /// Sends a barrier, unless one is under way.
    fn barrier(&self, state: &mut State) {
        if !state.window.asking {
            let Barrier { kind, value } = &self.engine.barrier;
            state.window.asking = self.begin(state, *kind, value, Follow::Barrier).is_ok();
        }
    }

    /// Waits until everything up to a position is confirmed. False: the session has ended before.
    pub async fn confirm_up_to(&self, sent: u64) -> bool {
        loop {
            let fewer = self.fewer.notified();
            {
                let state = &mut *self.lock();
                if state.window.is_confirmed(sent) || state.over.is_some() {
                    return state.window.is_confirmed(sent);
                }
                self.barrier(state);
            }
            fewer.await;
        }
    }

    /// Lets nothing more into the window, and waits until it is confirmed. A failure is left to the next flush.
    pub async fn shut_window(&self) {
        self.lock().window.shut = true;
        self.confirm_all().await;
    }

    /// Waits until all publishes, calls and answers so far are confirmed, or the session has ended.
    pub async fn confirm_all(&self) {
        let sent = self.lock().window.uncorrelated;
        self.confirm_up_to(sent).await;
    }
}
