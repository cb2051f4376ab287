//! Reports the failures of a consumer.

use std::any::Any;
use std::io::Write;
use std::panic::{AssertUnwindSafe, catch_unwind};

use tracing::subscriber::NoSubscriber;

use crate::client::event;
use crate::error::Error;
use crate::generated::names::event as name;
use crate::queue::Reservation;

/// How many sources of an error are logged. A chain can be a cycle.
const SOURCES_MAX: usize = 16;

/// Why a handler has failed.
pub(super) struct Failed {
    /// What the broker stores.
    pub reason: String,
    /// The error's sources, which are only logged.
    sources: Vec<String>,
}

impl Failed {
    pub fn new(reason: String) -> Self {
        Self { reason, sources: Vec::new() }
    }

    pub fn error(error: &dyn std::error::Error) -> Self {
        let describe = || {
            let sources = std::iter::successors(error.source(), |source| source.source()).take(SOURCES_MAX);
            Self { reason: error.to_string(), sources: sources.map(ToString::to_string).collect() }
        };
        catch_unwind(AssertUnwindSafe(describe)).unwrap_or_else(|panic| Self::panic(&*panic))
    }

    pub fn panic(payload: &(dyn Any + Send)) -> Self {
        let text = payload.downcast_ref::<String>().map(String::as_str).or_else(|| payload.downcast_ref().copied());
        Self::new(text.map_or_else(|| "handler panicked".to_owned(), |text| format!("handler panicked: {text}")))
    }

    /// Returns the reason and its sources, with escapes for everything that could start another log line.
    fn line(&self) -> String {
        let mut text = self.reason.clone();
        for source in &self.sources {
            if !text.contains(source.as_str()) {
                text = format!("{text}: {source}");
            }
        }
        let mut line = String::new();
        for c in text.chars() {
            if c.is_control() || matches!(c, '\u{2028}' | '\u{2029}') {
                line.extend(c.escape_default());
            } else {
                line.push(c);
            }
        }
        line
    }
}

/// Logs a handler's failure: to the `tracing` subscriber, or to standard error if there is none.
pub(super) fn handler_failed(reservation: &Reservation, attempt: u32, failed: &Failed) {
    let (event, route, id, error) =
        (name::QUEUE_HANDLER_FAILED, reservation.route.as_str(), reservation.id, failed.line());
    if tracing::dispatcher::get_default(tracing::Dispatch::is::<NoSubscriber>) {
        let line = format!("{event} route={route:?} id={id} attempt={attempt} error={error}\n");
        let _ = std::io::stderr().write_all(line.as_bytes()); // a closed standard error must not fail the job
        return;
    }
    // The target is that of the client's other events. A subscriber that panics must not end a task of the client.
    let _ = catch_unwind(AssertUnwindSafe(|| {
        tracing::warn!(target: "fitzwire::client", event, route, count = 0_u64, id, attempt, error = %error);
    }));
}

pub(super) fn request_failed(route: &str, error: &Error) {
    event(name::QUEUE_REQUEST_FAILED, route, 0, Some(error));
}
