//! The result that a delivery's completion carries.

use std::sync::{Arc, Mutex};

use super::message::{Verdict, already_settled};
use crate::base::error::Error;
use crate::base::mutex::lock;
use crate::generated::errors::Code;
use crate::transfer::attachment::Attachment;
use crate::transfer::values::is_large;

#[derive(Default)]
pub(super) struct JobResult(Mutex<State>);

#[derive(Default)]
struct State {
    /// An empty result is none.
    inline: Option<Vec<u8>>,
    /// A result that has to be uploaded, in place of `inline`.
    large: Option<Arc<[u8]>>,
    /// The number of completions that have begun and not ended.
    completions: usize,
}

/// Keeps the result unchanged until it is dropped, so that a completion names the file of the last one.
pub(super) struct Completing<'a> {
    result: &'a JobResult,
    pub large: Option<Arc<[u8]>>,
}

impl Drop for Completing<'_> {
    fn drop(&mut self) {
        lock(&self.result.0).completions -= 1;
    }
}

impl JobResult {
    /// Replaces the result, unless a completion has begun or a check fails.
    pub fn set(&self, result: &[u8], check_open: impl FnOnce() -> Result<(), Error>) -> Result<(), Error> {
        let mut state = lock(&self.0); // first, because an outcome is noted before it reads the result
        check_open()?;
        if state.completions > 0 {
            return Err(already_settled());
        }
        state.large = is_large(result).then(|| result.into());
        state.inline = (state.large.is_none() && !result.is_empty()).then(|| result.to_vec());
        Ok(())
    }

    pub fn begin_completion(&self) -> Completing<'_> {
        let mut state = lock(&self.0);
        state.completions += 1;
        Completing { result: self, large: state.large.clone() }
    }

    pub fn inline(&self) -> Option<Vec<u8>> {
        lock(&self.0).inline.clone()
    }
}

/// Returns the completion that follows the upload of a large result. One without room is dropped.
pub(super) fn completion(uploaded: Result<Attachment, Error>) -> Result<Verdict, Error> {
    match uploaded {
        Ok(file) => Ok(Verdict::complete_large(Some(file))),
        Err(error) if error.code() == Code::AttachmentFull => Ok(Verdict::complete_large(None)),
        Err(error) => Err(error),
    }
}
