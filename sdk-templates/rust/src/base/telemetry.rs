//! Events for the `tracing` subscriber.

use std::fmt;
use std::panic::{AssertUnwindSafe, catch_unwind};

/// The target of every event and span, by which programs filter them.
pub(crate) const TARGET: &str = "fitzwire::client";

/// Reports something that has happened without being the result of a call.
pub(crate) fn event(name: &'static str, route: &str, count: u64, error: Option<&dyn fmt::Display>) {
    let error = error.map(tracing::field::display);
    // A subscriber that panics must not end a task of the client. The panic hook has reported it.
    let _ = catch_unwind(AssertUnwindSafe(|| {
        if error.is_some() {
            tracing::warn!(target: TARGET, event = name, route, count, error);
        } else {
            tracing::debug!(target: TARGET, event = name, route, count);
        }
    }));
}

/// As [`event`], for a held key. Its events have the names of a lease's, so the message tells them apart.
pub(crate) fn key_event(
    name: &'static str,
    message: &str,
    route: &str,
    key: &[u8],
    error: Option<&dyn fmt::Display>,
    warns: bool,
) {
    let (key, error) = (tracing::field::debug(String::from_utf8_lossy(key)), error.map(tracing::field::display));
    let _ = catch_unwind(AssertUnwindSafe(|| {
        if warns {
            tracing::warn!(target: TARGET, event = name, route, key, count = 0_u64, error, "{message}");
        } else {
            tracing::debug!(target: TARGET, event = name, route, key, count = 0_u64, error, "{message}");
        }
    }));
}
