//! Finds two mistakes in a handler's use of steps, of which its consumer warns.

use std::collections::BTreeSet;
use std::sync::Mutex;

use crate::base::mutex::lock;

/// How the steps of one delivery have ended.
#[derive(Default)]
pub(super) struct StepHistory(Mutex<Names>);

#[derive(Default)]
struct Names {
    /// The steps that have returned a result. The broker stores each, so `queue_steps_max` limits them.
    returned: BTreeSet<String>,
    /// The steps whose function has failed, and has not succeeded since.
    failed: BTreeSet<String>,
}

impl StepHistory {
    pub fn returned(&self, step: &str) {
        let mut names = lock(&self.0);
        names.returned.insert(step.to_owned());
        names.failed.remove(step);
    }

    pub fn has_returned(&self, step: &str) -> bool {
        lock(&self.0).returned.contains(step)
    }

    pub fn function_failed(&self, step: &str) {
        lock(&self.0).failed.insert(step.to_owned());
    }

    pub fn function_succeeded(&self, step: &str) {
        lock(&self.0).failed.remove(step);
    }

    /// Returns a failed step other than this one.
    pub fn other_failure(&self, step: &str) -> Option<String> {
        lock(&self.0).failed.iter().find(|failed| *failed != step).cloned()
    }
}
