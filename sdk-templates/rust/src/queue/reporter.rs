//! Describes the failure of a handler.

use std::any::Any;
use std::panic::{AssertUnwindSafe, catch_unwind};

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

    /// Returns the reason and its sources.
    pub fn chain(&self) -> String {
        let mut text = self.reason.clone();
        for source in &self.sources {
            if !text.contains(source.as_str()) {
                text = format!("{text}: {source}");
            }
        }
        text
    }
}
