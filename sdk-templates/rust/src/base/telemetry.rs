//! Events and spans for the `tracing` subscriber.

use std::fmt;
use std::panic::{AssertUnwindSafe, catch_unwind};

use tracing::Span;

use super::error::Error;
use crate::generated::names::attribute;

/// The target of every event and span, by which programs filter them.
pub(crate) const TARGET: &str = "fitzwire::client";

/// Marks the span of an operation that has failed. None: with an error of the program.
pub(crate) fn mark_failed(span: &Span, error: Option<&Error>) {
    span.record(attribute::ERROR_TYPE, error.map(|error| error.code().as_str()));
    span.record("otel.status_code", "ERROR");
}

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
