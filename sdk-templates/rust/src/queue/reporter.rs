//! Describes the failure of a handler.

use std::any::Any;
use std::panic::{AssertUnwindSafe, catch_unwind};

use crate::base::error::with_causes;

/// Why a handler has failed.
pub(super) struct Failed {
    /// What is logged, and what the broker stores.
    pub reason: String,
}

impl Failed {
    pub fn new(reason: String) -> Self {
        Self { reason }
    }

    pub fn error(error: &dyn std::error::Error) -> Self {
        catch_unwind(AssertUnwindSafe(|| with_causes(error))).map_or_else(|panic| Self::panic(&*panic), Self::new)
    }

    pub fn panic(payload: &(dyn Any + Send)) -> Self {
        let text = payload.downcast_ref::<String>().map(String::as_str).or_else(|| payload.downcast_ref().copied());
        Self::new(text.map_or_else(|| "handler panicked".to_owned(), |text| format!("handler panicked: {text}")))
    }
}
