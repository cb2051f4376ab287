//! The log records of connections, notices, consumers, outboxes, leases and held keys. They go to the `tracing`
//! subscriber, or to standard error if there is none.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::io::Write;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Mutex;
use std::time::Duration;

use tracing::Level;
use tracing::subscriber::NoSubscriber;

use super::clock::Clock;
use super::mutex::lock;
use super::telemetry::{TARGET, key_event};
use crate::generated::defaults::QUEUE_LOG_INTERVAL;
use crate::generated::names::event as name;

fn has_no_subscriber() -> bool {
    tracing::dispatcher::get_default(tracing::Dispatch::is::<NoSubscriber>)
}

/// Logs a warning that is no telemetry event.
pub(crate) fn warn(message: &str) {
    if has_no_subscriber() {
        let _ = writeln!(std::io::stderr(), "{message}");
    } else {
        let _ = catch_unwind(|| tracing::warn!(target: TARGET, "{message}"));
    }
}

/// Logs the loss of a held key, whose error names the key. A loss that the program has caused by closing its client is
/// only a debug event.
pub(crate) fn held_key_lost(route: &str, key: &[u8], error: &dyn Display, closed: bool) {
    const MESSAGE: &str = "held key was lost";
    key_event(name::LEASE_LOST, MESSAGE, route, key, Some(error), !closed);
    if !closed && has_no_subscriber() {
        let line = Kind(name::LEASE_LOST, Some(MESSAGE)).of(route).error(error).line(0);
        let _ = std::io::stderr().write_all(line.as_bytes());
    }
}

/// Warns of a key that blocks every holder. The owner id tells the clients of a process apart.
pub(crate) fn key_permanent(owner: &str, route: &str, key: &[u8]) {
    const MESSAGE: &str = "key is permanent: nobody can hold it until it is deleted";
    let (event, key) = (name::KV_KEY_PERMANENT, String::from_utf8_lossy(key));
    if has_no_subscriber() {
        warn(&format!("{event} {MESSAGE:?} route={route:?} key={key:?}"));
    } else {
        let _ = catch_unwind(|| tracing::warn!(target: TARGET, event, owner, route, ?key, count = 0_u64, "{MESSAGE}"));
    }
}

/// Warns that a shutdown no longer waits for the work of a lease, so that the next holder may run alongside it.
pub(crate) fn lease_released_early(owner: &str, route: &str) {
    const MESSAGE: &str = "lease is released although its work still runs: the shutdown's time is up";
    if has_no_subscriber() {
        warn(&format!("{MESSAGE} route={route:?}"));
    } else {
        let _ = catch_unwind(|| tracing::warn!(target: TARGET, owner, route, "{MESSAGE}"));
    }
}

/// An event's name and its log message.
#[derive(Clone, Copy)]
pub(crate) struct Kind(&'static str, Option<&'static str>);

pub(crate) const HANDLER_FAILED: Kind = Kind(name::QUEUE_HANDLER_FAILED, None);
pub(crate) const INTERRUPTED: Kind =
    Kind(name::QUEUE_HANDLER_INTERRUPTED, Some("queue handler was interrupted; its job is not completed"));
pub(crate) const STALLED: Kind = Kind(name::QUEUE_STALLED, Some("queue consumer stalled; raising its reservation"));
pub(crate) const STUCK: Kind = Kind(name::QUEUE_STUCK, Some("queue consumer is stuck: every handler is overdue"));
pub(crate) const CONSUMER_FAILED: Kind = Kind(name::QUEUE_CONSUMER_FAILED, Some("queue consumer stopped"));
pub(crate) const REQUEST_FAILED: Kind = Kind(name::QUEUE_REQUEST_FAILED, Some("queue request failed"));
#[cfg(feature = "typed")]
pub(crate) const STEP_OVERDUE: Kind =
    Kind(name::QUEUE_STEP_OVERDUE, Some("step still runs, but its job no longer waits for it; it may run again"));
#[cfg(feature = "typed")]
pub(crate) const FAILURE_HELD: Kind = Kind(name::QUEUE_STEP_OVERDUE, Some("step delays the failure of another"));
#[cfg(feature = "typed")]
pub(crate) const CONSUMER_MISSING: Kind = Kind(
    name::STREAM_CONSUMER_MISSING,
    Some("the stream consumer does not exist, so its queue gets no jobs; run `fitz contract apply`"),
);
pub(crate) const REFRESH_FAILED: Kind =
    Kind(name::TOKEN_REFRESH_FAILED, Some("the token was not refreshed, so the broker will end the session"));
pub(crate) const AUTH_REJECTED: Kind = Kind(name::AUTH_REJECTED, Some("the broker rejected the JWT; retrying"));
pub(crate) const AUTH_EXPIRED: Kind =
    Kind(name::AUTH_REJECTED, Some("the JWT has expired and cannot be renewed; the client is closed"));
pub(crate) const OUTAGE: Kind = Kind(name::CONNECTION_OUTAGE, Some("no connection to the broker; retrying"));
pub(crate) const RESTORED: Kind = Kind(name::CONNECTION_RESTORED, Some("connected to the broker again"));
pub(crate) const NOTICE_REJECTED: Kind = Kind(name::NOTICE_REJECTED, Some("the broker rejected a notice"));
pub(crate) const RESENT: Kind = Kind(name::OUTBOX_RESENT, Some("outbox resends messages that may already be stored"));
pub(crate) const ABANDONED: Kind = Kind(name::OUTBOX_ABANDONED, Some("outbox abandoned messages"));

/// One log record.
#[must_use]
pub(crate) struct Warning<'a> {
    kind: Kind,
    route: &'a str,
    count: u64,
    /// The message's id and attempt.
    job: Option<(u64, u32)>,
    error: Option<String>,
}

impl Kind {
    pub fn of(self, route: &str) -> Warning<'_> {
        Warning { kind: self, route, count: 0, job: None, error: None }
    }
}

impl Warning<'_> {
    pub fn count(self, count: u64) -> Self {
        Self { count, ..self }
    }

    pub fn job(self, id: u64, attempt: u32) -> Self {
        Self { job: Some((id, attempt)), ..self }
    }

    /// Adds an error, with escapes for everything that could start another log line.
    pub fn error(self, error: impl Display) -> Self {
        let mut line = String::new();
        for c in error.to_string().chars() {
            if c.is_control() || matches!(c, '\u{2028}' | '\u{2029}') {
                line.extend(c.escape_default());
            } else {
                line.push(c);
            }
        }
        Self { error: Some(line), ..self }
    }

    fn line(&self, suppressed: u64) -> String {
        let Kind(event, message) = self.kind;
        let fields = [
            Some(event.to_owned()),
            message.map(|message| format!("{message:?}")),
            (!self.route.is_empty()).then(|| format!("route={:?}", self.route)),
            self.job.map(|(id, attempt)| format!("id={id} attempt={attempt}")),
            (self.count > 0).then(|| format!("count={}", self.count)),
            (suppressed > 0).then(|| format!("suppressed={suppressed}")),
            self.error.as_ref().map(|error| format!("error={error}")),
        ];
        fields.into_iter().flatten().collect::<Vec<_>>().join(" ") + "\n"
    }
}

/// The log of one part of a client, such as a consumer or an outbox.
pub(crate) struct Log {
    clock: Clock,
    /// The owner id, which tells the clients of a process apart.
    owner: String,
    /// For each event: when it may be a warning again, and how often it was suppressed since the last one.
    recent: Mutex<BTreeMap<&'static str, (Duration, u64)>>,
    /// The events that are logged only once, and have been.
    logged: Mutex<BTreeSet<&'static str>>,
}

impl Log {
    pub fn new(clock: &Clock, owner: &str) -> Self {
        Self { clock: clock.clone(), owner: owner.to_owned(), recent: Mutex::default(), logged: Mutex::default() }
    }

    /// Logs a warning without a rate limit.
    pub fn always(&self, warning: Warning<'_>) {
        self.write(&warning, Level::WARN, 0);
    }

    /// Logs a record at the error level, without a rate limit.
    pub fn error(&self, warning: Warning<'_>) {
        self.write(&warning, Level::ERROR, 0);
    }

    /// Logs only the first warning of a kind.
    #[cfg_attr(not(feature = "typed"), allow(dead_code, reason = "only a flow has such warnings"))]
    pub fn once(&self, warning: Warning<'_>) {
        let is_first = lock(&self.logged).insert(warning.kind.0);
        if is_first {
            self.always(warning);
        }
    }

    /// Logs at most one warning of a kind per `queue_log_interval`. The others are debug events, and the next warning
    /// has their number.
    pub fn limited(&self, warning: Warning<'_>) {
        let now = self.clock.now();
        let mut recent = lock(&self.recent);
        let (next, suppressed) = recent.entry(warning.kind.0).or_default();
        let (level, suppressed) = if now < *next {
            *suppressed += 1;
            (Level::DEBUG, 0)
        } else {
            *next = now + QUEUE_LOG_INTERVAL;
            (Level::WARN, std::mem::take(suppressed))
        };
        drop(recent);
        self.write(&warning, level, suppressed);
    }

    /// Writes a record that follows so many suppressed ones. Only a subscriber gets debug events.
    fn write(&self, warning: &Warning<'_>, level: Level, suppressed: u64) {
        if has_no_subscriber() {
            if level != Level::DEBUG {
                // A closed standard error must not fail a job.
                let _ = std::io::stderr().write_all(warning.line(suppressed).as_bytes());
            }
            return;
        }
        let Warning { kind: Kind(event, message), route, count, job, ref error } = *warning;
        let (message, error) = (message.map(tracing::field::display), error.as_ref().map(tracing::field::display));
        let ((id, attempt), owner) = (job.unzip(), self.owner.as_str());
        let suppressed = (suppressed > 0).then_some(suppressed);
        // A subscriber that panics must not end a task of the client.
        let _ = catch_unwind(AssertUnwindSafe(|| {
            if level == Level::ERROR {
                tracing::error!(target: TARGET, message, event, owner, route, count, id, attempt, suppressed, error);
            } else if level == Level::WARN {
                tracing::warn!(target: TARGET, message, event, owner, route, count, id, attempt, suppressed, error);
            } else {
                tracing::debug!(target: TARGET, message, event, owner, route, count, id, attempt, error);
            }
        }));
    }
}
