//! Carries the error of a rejected `as_parent`, which cannot fail, to the send that uses its result.
//!
//! A `QueueParent` has only its fields of the wire, and any client or task may send it. So its step name becomes a key
//! to the error. The key is longer than a valid name, so that no request can encode it.

use std::collections::BTreeMap;
use std::sync::Mutex;

use crate::base::clock::random;
use crate::base::error::{Error, failure};
use crate::base::mutex::lock;
use crate::generated::bounds::QUEUE_STEP_NAME_BYTES_MAX;
use crate::generated::errors::Code;

const PREFIX: &str = "rejected because a step was interrupted: ";

/// The errors by their step names: at most one for each delivery that is in memory.
static ERRORS: Mutex<BTreeMap<String, Error>> = Mutex::new(BTreeMap::new());

/// A step name with which a send fails. Its error is kept until this is dropped.
pub(crate) struct RejectedParent(String);

impl RejectedParent {
    pub fn new(error: Error) -> Self {
        let mut step = format!("{PREFIX}{}", random());
        step.extend((0..QUEUE_STEP_NAME_BYTES_MAX).map(|_| ' '));
        lock(&ERRORS).insert(step.clone(), error);
        Self(step)
    }

    pub fn step(&self) -> &str {
        &self.0
    }
}

impl Drop for RejectedParent {
    fn drop(&mut self) {
        lock(&ERRORS).remove(&self.0);
    }
}

/// Fails if a parent's step name comes from a rejected `as_parent`.
pub(crate) fn check_parent(step: &str) -> Result<(), Error> {
    if step.len() as u64 <= QUEUE_STEP_NAME_BYTES_MAX || !step.starts_with(PREFIX) {
        return Ok(());
    }
    let ended = || failure(Code::HandleStale, "a step of the parent was interrupted, and its delivery has ended");
    Err(lock(&ERRORS).get(step).cloned().unwrap_or_else(ended))
}
