//! Logs why a client has no session.

use std::time::Duration;

use crate::base::clock::Clock;
use crate::base::error::Error;
use crate::base::logging::{AUTH_EXPIRED, AUTH_REJECTED, Log, OUTAGE, RESTORED};
use crate::generated::defaults::{OUTAGE_LOG_AFTER, OUTAGE_LOG_INTERVAL};
use crate::generated::errors::Code;

/// One period without a session.
pub(super) struct Outage {
    clock: Clock,
    log: Log,
    began: Duration,
    /// How many attempts to connect have failed.
    attempts: u64,
    /// When the latest record was written.
    reported: Option<Duration>,
    /// The text of the latest rejection.
    rejection: Option<String>,
}

impl Outage {
    pub fn begin(clock: &Clock, owner: &str) -> Self {
        let log = Log::new(clock, owner);
        Self { clock: clock.clone(), log, began: clock.now(), attempts: 0, reported: None, rejection: None }
    }

    /// Notes a failed attempt that will be retried, and logs it if it is a new rejection or a warning is due.
    pub fn failed(&mut self, error: &Error) {
        self.attempts += 1;
        let now = self.clock.now();
        let is_long = now.saturating_sub(self.began) >= OUTAGE_LOG_AFTER;
        if error.code() == Code::AuthRejected && self.rejection.as_deref() != Some(error.text()) {
            self.rejection = Some(error.text().to_owned());
            self.log.error(AUTH_REJECTED.of("").error(error));
        } else if is_long && self.reported.is_none_or(|at| now.saturating_sub(at) >= OUTAGE_LOG_INTERVAL) {
            self.log.always(OUTAGE.of("").count(self.attempts).error(error));
        } else {
            return;
        }
        self.reported = Some(now);
    }

    /// Logs the new session, if the outage was logged.
    pub fn restored(self) {
        if self.reported.is_some() {
            self.log.always(RESTORED.of(""));
        }
    }

    /// Logs the rejection that closes the client.
    pub fn expired(&self, error: &Error) {
        self.log.error(AUTH_EXPIRED.of("").error(error));
    }
}
