//! Sends a handle's default for keeping records, also to a broker that knows no such default (PL-06).

use std::time::Duration;

use crate::base::error::Error;
use crate::core::method::unless_zero;
use crate::core::session::Session;
use crate::generated::defaults::RESULT_KEEP;
use crate::generated::errors::{Code, Outcome};
use crate::generated::session::capability;

/// How a job gets the time for which its record is kept.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Keep {
    /// The handle has no results, so it adds nothing.
    Nothing,
    /// As a default, which the queue's policy overrides.
    Default,
    /// As the job's own time, so that a broker without the capability `job_endings` keeps the result at all.
    Own,
}

impl Keep {
    /// Returns the form for a handle with results. Without a session it assumes that the broker knows defaults.
    pub fn for_results(session: Option<&Session>) -> Self {
        if session.is_none_or(|session| session.can(capability::JOB_ENDINGS)) { Self::Default } else { Self::Own }
    }

    /// Completes a job's options `keep_finished` and `default_keep_finished`.
    pub fn apply(self, own: &mut Option<Duration>, default: &mut Duration) {
        let time = unless_zero(*default).unwrap_or(RESULT_KEEP);
        match self {
            Self::Default if own.is_none() => *default = time,
            Self::Own => (*own, *default) = (own.or(Some(time)), Duration::ZERO),
            Self::Default | Self::Nothing => {}
        }
    }

    /// Sends in this form, and again in the older one if the request has met a broker that knows no default.
    pub async fn send<T, F: Future<Output = Result<T, Error>>>(self, send: impl Fn(Self) -> F) -> Result<T, Error> {
        let is_unsupported =
            |error: &Error| error.code() == Code::ConnUnsupported && error.outcome() == Some(Outcome::Rejected);
        match send(self).await {
            Err(error) if self == Self::Default && is_unsupported(&error) => {}
            result => return result,
        }
        send(Self::Own).await
    }
}
