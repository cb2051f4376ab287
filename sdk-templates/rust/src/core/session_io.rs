//! Reads and writes the records of a session, and hands each to whoever it is for.

use std::future::pending;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use super::service::Then;
use super::session::{Purpose, Session, State};
use super::transport::{Incoming, Outgoing};
use crate::base::codec::{CodecError, push_record, split_records};
use crate::base::error::{Error, failure, invalid, violation};
use crate::base::operation::{Form, Message};
use crate::generated::bounds::{RECORD_VALUE_MAX, RECORDS_PER_FRAME_MAX};
use crate::generated::errors::Code;
use crate::generated::registry::RECORDS;
use crate::generated::session::{Cancelled, Correlated, Goaway, Parked, Ping, Pong, SubEnded, TokenNeeded};

/// The connection of a session. Dropping it ends the session before the broker can see the close and free its leases.
pub(super) struct Connection {
    pub(super) session: Arc<Session>,
    pub(super) incoming: Incoming,
    pub(super) outgoing: Outgoing,
}

impl Connection {
    /// Reads and writes until the connection has ended.
    pub(super) async fn serve(mut self) {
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

impl Session {
    pub(crate) fn write_message(&self, state: &mut State, message: Vec<u8>) {
        state.unsent += message.len();
        state.out.push(message);
        self.written.notify_one();
    }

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
    pub(super) async fn take(self: &Arc<Self>, records: &[(u16, &[u8])]) -> Result<(), Error> {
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
            self.count(&self.engine.unknown_records); // W-05
            return Ok(Vec::new());
        }
        if label != 0 {
            return self.replied(state, label, kind, value);
        }
        if let Some(service) = self.engine.services.for_push(kind) {
            return service.received(self, state, kind, value);
        }
        match kind {
            Ping::TYPE => {
                // A peer that asks and never reads is left. The window and the transfers have limits of their own.
                let limited = match self.purpose {
                    Purpose::Requests => state.window.outstanding(),
                    Purpose::Transfers => state.calls.len() as u64 * RECORD_VALUE_MAX,
                };
                if (state.unsent as u64).saturating_sub(limited) > self.engine.options.queue_bytes as u64 {
                    return Err(violation("pings whose answers are not read"));
                }
                let mut message = Vec::new();
                push(&mut message, &Pong { nonce: decode::<Ping>(value)?.nonce, ..Default::default() })?;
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
            TokenNeeded::TYPE => self.token_needed(state, decode::<TokenNeeded>(value)?.reason),
            SubEnded::TYPE => return Ok(state.registrations.ended(decode(value)?)),
            _ if known.any(|record| record.form == Form::Push) => {
                self.count(&self.engine.unknown_records);
            }
            _ => return Err(violation("a record that only a client may send, or an uncorrelated reply")),
        }
        Ok(Vec::new())
    }
}

pub(crate) fn push<M: Message>(message: &mut Vec<u8>, value: &M) -> Result<(), Error> {
    push_record(message, M::TYPE, &value.encode().map_err(invalid)?);
    Ok(())
}

pub(crate) fn decode<M: Message>(value: &[u8]) -> Result<M, Error> {
    M::decode(value).map_err(|error| violation(format!("a record of type {}: {error}", M::TYPE)))
}

pub(super) fn split(message: &[u8]) -> Result<Vec<(u16, &[u8])>, Error> {
    split_records(message, RECORDS_PER_FRAME_MAX)
        .map_err(|error: CodecError| violation(format!("a transport message: {error}")))
}
