//! Boxes an `anyhow::Error` so that it keeps its backtrace, and the SDK still sees the type of the error inside it.

use std::backtrace::BacktraceStatus;
use std::error::Error;
use std::fmt::{self, Debug, Display, Formatter};

/// An error that has a backtrace. Each conversion of `anyhow` loses either that or the type.
pub(super) struct Backtraced(anyhow::Error);

impl Backtraced {
    pub fn boxed(error: anyhow::Error) -> Box<dyn Error + Send + Sync> {
        if error.backtrace().status() == BacktraceStatus::Captured {
            Box::new(Self(error))
        } else {
            error.reallocate_into_boxed_dyn_error_without_backtrace()
        }
    }

    /// Returns the error inside this wrapper, and any other error as it is.
    pub fn unwrapped<'a>(error: &'a (dyn Error + 'static)) -> &'a (dyn Error + 'static) {
        error.downcast_ref::<Self>().map_or(error, |wrapper| &*wrapper.0)
    }
}

impl Display for Backtraced {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        Display::fmt(&self.0, f)
    }
}

impl Debug for Backtraced {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        Debug::fmt(&self.0, f)
    }
}

impl Error for Backtraced {
    fn source(&self) -> Option<&(dyn Error + 'static)> {
        self.0.source()
    }
}
