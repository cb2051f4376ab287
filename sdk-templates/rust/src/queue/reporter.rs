//! Describes the failure of a handler.

use std::error::Error;
use std::panic::{AssertUnwindSafe, catch_unwind};

use super::escapes::Escapes;
use super::panics::Panic;
use super::traces::Traces;
use crate::base::error::with_causes;

/// Why a handler has failed.
pub(super) struct Failed {
    /// What is logged, and becomes the job's last error.
    pub reason: String,
    pub traces: Traces,
}

impl Failed {
    pub fn new(reason: String) -> Self {
        Self { reason, traces: Traces::default() }
    }

    /// Describes a handler's error, with its traces if the consumer sends them.
    pub fn error(error: &(dyn Error + 'static), escapes: &Escapes, traces: bool) -> Self {
        match catch_unwind(AssertUnwindSafe(|| with_causes(error))) {
            Ok(reason) if traces => {
                let original = escapes.original(&reason);
                Self { reason, traces: Traces::of_error(error, original.as_deref().map(|original| original as _)) }
            }
            Ok(reason) => Self::new(reason),
            Err(payload) => Self::panic(&Panic::caught(payload), traces),
        }
    }

    pub fn panic(Panic { message, location }: &Panic, traces: bool) -> Self {
        let reason =
            message.as_ref().map_or_else(|| "handler panicked".to_owned(), |text| format!("handler panicked: {text}"));
        let traces = if traces { Traces::of_panic(message.as_deref(), location.as_deref()) } else { Traces::default() };
        Self { reason, traces }
    }
}
