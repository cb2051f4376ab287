//! Gives an open session a new token when the broker asks for one.

use std::sync::Arc;

use super::session::{Session, State};
use super::session_io::push;
use crate::base::error::{Error, failure};
use crate::base::logging::{Log, REFRESH_FAILED};
use crate::generated::errors::Code;
use crate::generated::session::NewToken;

/// A session's state in answering `TOKEN_NEEDED`.
#[derive(Default)]
pub(super) struct Refresh {
    running: bool,
    /// The text of the last failure.
    reported: String,
}

impl Session {
    /// Asks the token source, unless it is being asked. The broker repeats its request, so a failure needs no retry.
    pub(super) fn token_needed(self: &Arc<Self>, state: &mut State, reason: String) {
        let asks = !std::mem::replace(&mut state.refresh.running, true);
        let session = Arc::clone(self);
        let task = async move {
            if !reason.is_empty() {
                session.refresh_failed(&session.engine.token_rejected(&reason));
            }
            if asks {
                tokio::select! {
                    result = session.refresh() => result.unwrap_or_else(|error| session.refresh_failed(&error)),
                    _ = session.ended.wait() => {}
                }
            }
        };
        self.engine.spawn(task, || {});
    }

    async fn refresh(&self) -> Result<(), Error> {
        let engine = &self.engine;
        let token = engine.clock().at_most(engine.options.connect_timeout, engine.new_token()).await;
        let mut state = self.lock();
        state.refresh.running = false;
        let token = token.ok_or_else(|| failure(Code::ConnRefused, "token source: it timed out"))??;
        let mut message = Vec::new();
        push(&mut message, &NewToken { token, ..Default::default() })?;
        self.write_message(&mut state, message);
        drop(state);
        Ok(())
    }

    /// Warns of a failure, unless it is the same as the one before.
    fn refresh_failed(&self, error: &Error) {
        let text = error.to_string();
        let before = std::mem::replace(&mut self.lock().refresh.reported, text.clone());
        if before != text {
            Log::new(self.engine.clock(), &self.engine.owner).always(REFRESH_FAILED.of("").error(text));
        }
    }
}
