//! Pings a quiet broker, and ends a session in which it is silent for too long.

use std::future::pending;
use std::time::Duration;

use super::session::{Session, State};
use super::session_io::push;
use crate::base::error::{Error, failure};
use crate::generated::bounds::{HEARTBEAT_MS, SDK_PEER_TIMEOUT_MS};
use crate::generated::errors::Code;
use crate::generated::session::Ping;

impl Session {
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
        if self.engine.clock().now() >= self.deadline() {
            self.end(&silent());
        }
    }

    /// Sends PING when nothing of the last heartbeat was answered, and returns when the broker is silent for too long.
    pub(super) async fn keep(&self) -> Error {
        if self.heartbeat.is_zero() {
            return pending().await;
        }
        while !self.ended.happened() {
            let now = self.engine.clock().now();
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
                    let _ = push(&mut message, &Ping { nonce: state.nonce, ..Default::default() });
                    self.write_message(&mut state, message);
                }
                due.min(silent_at)
            };
            self.engine.clock().sleep_until(next).await;
        }
        pending().await
    }
}

fn heartbeat_default() -> u32 {
    u32::try_from(HEARTBEAT_MS).unwrap_or(u32::MAX)
}

fn silent() -> Error {
    failure(Code::ConnLost, "the broker does not answer")
}
