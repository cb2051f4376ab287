//! Decides what becomes of a job whose handler fails with the failure of a flow's step.

use std::error::Error;
use std::sync::{Arc, Mutex};

use crate::base::codec::cut_text;
use crate::base::mutex::lock;
use crate::generated::bounds::QUEUE_REASON_BYTES_MAX;
use crate::generated::defaults::FLOW_STORED_FAILURE_MESSAGE;

#[derive(Clone, Copy)]
#[cfg_attr(not(feature = "typed"), allow(dead_code, reason = "only a flow has failures"))]
pub(super) enum Escape {
    /// The job has failed an attempt.
    Transient,
    /// The error was final, or the step has used its own attempts.
    Permanent,
    /// Every later run would meet the failure again.
    Stored,
    /// It is a graceful cancel, which the job's completion finishes.
    Cancelled,
}

/// The error of a step's function.
pub(super) type Original = Arc<dyn Error + Send + Sync>;

/// The failures that a delivery's flow has returned, by their messages. A handler's reason has the messages of all its
/// causes, so this also finds a failure whose type a wrapper hides.
#[derive(Default)]
pub(super) struct Escapes(Mutex<Vec<(String, Escape, Option<Original>)>>);

impl Escapes {
    #[cfg(feature = "typed")]
    pub fn add(&self, message: String, escape: Escape, original: Option<Original>) {
        lock(&self.0).push((message, escape, original));
    }

    /// Returns the function's error behind the outermost failure in a handler's reason, if it has run in this delivery.
    pub fn original(&self, reason: &str) -> Option<Original> {
        self.outermost(reason)?.1
    }

    /// Returns the dead letter's reason, if the outermost failure in a handler's reason calls for one.
    pub fn dead_letter(&self, reason: &str) -> Option<String> {
        match self.outermost(reason)?.0 {
            Escape::Transient | Escape::Cancelled => None,
            Escape::Permanent => Some(reason.to_owned()),
            Escape::Stored => {
                let advice = format!(". {FLOW_STORED_FAILURE_MESSAGE}");
                Some(format!("{}{advice}", cut_text(reason, QUEUE_REASON_BYTES_MAX - advice.len() as u64)))
            }
        }
    }

    /// Whether the outermost failure in a handler's reason is a graceful cancel. It asks for the reason only after one.
    pub fn is_cancellation(&self, reason: impl FnOnce() -> String) -> bool {
        let was_cancelled = lock(&self.0).iter().any(|(_, escape, _)| matches!(escape, Escape::Cancelled));
        was_cancelled && matches!(self.outermost(&reason()), Some((Escape::Cancelled, _)))
    }

    fn outermost(&self, reason: &str) -> Option<(Escape, Option<Original>)> {
        let failures = lock(&self.0);
        let found = failures.iter().filter_map(|failure| Some((reason.find(&failure.0)?, failure)));
        found.min_by_key(|(at, _)| *at).map(|(_, (_, escape, original))| (*escape, original.clone()))
    }
}
