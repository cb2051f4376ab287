//! The errors of a step's function, and what a flow sees of them.

use std::any::{TypeId, type_name};
use std::error::Error as StdError;
use std::fmt::{self, Display, Formatter};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use crate::base::codec::cut_text;
use crate::base::error::{Error, chain, with_causes};
use crate::base::handler::boxed;
use crate::core::options::Failure;
use crate::generated::bounds::{QUEUE_ERROR_TYPE_BYTES_MAX, QUEUE_REASON_BYTES_MAX};
use crate::generated::defaults::FLOW_STILL_RUNNING_MESSAGE;
use crate::generated::queue::QueueStepFailure;
use crate::queue::escapes::Original;

/// The error of a [step](crate::Flow::step) whose last try has failed. It holds only what the broker stores, so that
/// every run of the flow sees the same. The function's own error becomes its source once it has left the scope, unless
/// the flow has acted on the failure.
#[derive(Clone)]
pub struct StepFailed(Arc<Details>);

struct Details {
    step: String,
    failure: QueueStepFailure,
    source: OnceLock<Original>,
}

impl StepFailed {
    pub(super) fn new(step: &str, failure: QueueStepFailure) -> Self {
        Self(Arc::new(Details { step: step.to_owned(), failure, source: OnceLock::new() }))
    }

    /// The name of the step, such as `mail#2` for the second use of `mail`.
    #[must_use]
    pub fn step(&self) -> &str {
        &self.0.step
    }

    /// The code of the function's error if that is an [`Error`], and otherwise the name of its Rust type. It is empty
    /// after a timeout, and for a string or an error whose type is erased, such as a box or `anyhow::Error`.
    #[must_use]
    pub fn error_type(&self) -> &str {
        &self.0.failure.error_type
    }

    /// The error's message followed by those of its sources, cut to 1,024 bytes (`queue_reason_bytes_max`).
    #[must_use]
    pub fn reason(&self) -> &str {
        &self.0.failure.reason
    }

    /// Whether the last try exceeded the step's timeout.
    #[must_use]
    pub fn timed_out(&self) -> bool {
        self.0.failure.timed_out
    }

    /// Whether the function did not return when it was cancelled, so that its effect may yet happen. Rust drops the
    /// function's future, so only a failure that another SDK has stored can have this.
    #[must_use]
    pub fn still_running(&self) -> bool {
        self.0.failure.still_running
    }

    pub(super) fn failure(&self) -> &QueueStepFailure {
        &self.0.failure
    }

    pub(super) fn attach(&self, source: Original) {
        self.0.source.get_or_init(|| source);
    }
}

impl Display for StepFailed {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "step {:?} failed: ", self.step())?;
        if !self.error_type().is_empty() {
            write!(f, "{}: ", self.error_type())?;
        }
        f.write_str(self.reason())?;
        if self.still_running() { write!(f, ". {FLOW_STILL_RUNNING_MESSAGE}") } else { Ok(()) }
    }
}

impl fmt::Debug for StepFailed {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "StepFailed({self})")
    }
}

impl StdError for StepFailed {
    fn source(&self) -> Option<&(dyn StdError + 'static)> {
        self.0.source.get().map(|source| &**source as _)
    }
}

/// Marks the error of a [step's](crate::Flow::step) function as final, so that no further try follows. It also counts
/// as the source of another error. Its message is that of the error inside it.
#[derive(Debug)]
pub struct FinalError(Mark);

/// The source of a [`FinalError`]. A wrapper such as `anyhow::Error` hides the type of an error, but not of its source.
#[derive(Debug)]
struct Mark {
    error: Failure,
    error_type: &'static str,
}

impl FinalError {
    /// Wraps an error or a message.
    pub fn new<E: Into<Box<dyn StdError + Send + Sync>> + 'static>(error: E) -> Self {
        let (error, error_type) = with_type(error);
        Self(Mark { error, error_type })
    }
}

impl Display for FinalError {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl StdError for FinalError {
    fn source(&self) -> Option<&(dyn StdError + 'static)> {
        Some(&self.0)
    }
}

impl Display for Mark {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        self.error.fmt(f)
    }
}

impl StdError for Mark {
    fn source(&self) -> Option<&(dyn StdError + 'static)> {
        Some(&*self.error)
    }
}

/// Boxes an error, and returns it with what [`StepFailed::error_type`] says of it.
fn with_type<E: Into<Failure> + 'static>(error: E) -> (Failure, &'static str) {
    let erased = [TypeId::of::<Failure>(), TypeId::of::<String>(), TypeId::of::<&str>(), TypeId::of::<FinalError>()];
    let is_erased = erased.contains(&TypeId::of::<E>()) || type_name::<E>() == "anyhow::Error";
    let error = boxed(error);
    let error_type = match chain(&*error).next().and_then(|outer| outer.downcast_ref::<Error>()) {
        Some(own) => own.code().as_str(),
        None if is_erased => "",
        None => type_name::<E>(),
    };
    (error, error_type)
}

/// A try that has failed.
pub(super) struct FailedTry {
    pub failure: QueueStepFailure,
    pub source: Option<Failure>,
    pub is_final: bool,
}

impl FailedTry {
    pub fn new<E: Into<Failure> + 'static>(error: E) -> Self {
        let (error, error_type) = with_type(error);
        let marked_type = chain(&*error).find_map(|one| one.downcast_ref::<Mark>()).map(|mark| mark.error_type);
        let error_type = if error_type.is_empty() { marked_type.unwrap_or_default() } else { error_type };
        let failure = QueueStepFailure {
            error_type: cut_text(error_type, QUEUE_ERROR_TYPE_BYTES_MAX).to_owned(),
            reason: cut_text(&with_causes(&*error), QUEUE_REASON_BYTES_MAX).to_owned(),
            ..Default::default()
        };
        Self { failure, source: Some(error), is_final: marked_type.is_some() }
    }

    pub fn timed_out(timeout: Duration) -> Self {
        let reason = format!("timed out after {timeout:?}");
        let failure = QueueStepFailure { reason, timed_out: true, ..Default::default() };
        Self { failure, source: None, is_final: false }
    }
}
