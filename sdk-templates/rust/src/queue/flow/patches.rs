//! The calls with which a changed handler says what it means.

use std::future::ready;
use std::sync::Arc;

use super::call::{Call, Kind};
use super::journal::Side;
use super::names::Names;
use super::scope::{Ended, Scope, State};
use super::step::Stored;
use crate::base::clock::Once;
use crate::core::options::Failure;
use crate::generated::defaults::FLOW_OTHER_KIND_MESSAGE;
use crate::generated::options::StepOptions;
use crate::generated::queue::QueueStep;

/// The step of the jobs that a commit's `after` names. It is done before the first run.
const AFTER: &str = "after";

/// What the calls of `patched` with one name share.
pub(super) struct Patch {
    /// The answer that is stored unless the step has one.
    proposal: bool,
    stored: Once<Vec<u8>>,
}

/// Returns the steps that have a result but no entry, as those that 0.5.0 has stored do, the latest first.
pub(super) fn results_without_entries(listing: &[QueueStep]) -> Vec<String> {
    let lacks_entry = |step: &&QueueStep| {
        let has_result = step.closed == Some(true) || step.timed_out || step.jobs > 0;
        has_result && step.call.is_none() && step.wait_call.is_none() && step.name != AFTER
    };
    listing.iter().rev().filter(lacks_entry).map(|step| step.name.clone()).collect()
}

impl State {
    /// Whether no earlier run has come further than this one.
    fn is_at_front(&mut self) -> bool {
        while self.unjournaled.pop_if(|step| self.names.is_taken(step)).is_some() {}
        self.journal.is_complete() && self.unjournaled.is_empty()
    }
}

impl Scope {
    /// Returns the stored answer for a patch. Every call tries to get it until one has, because the code may drop the
    /// first call or stop polling it.
    pub async fn patched(&self, number: usize, name: &str) -> Result<Stored, Ended> {
        let step = format!("patch:{name}");
        if name.is_empty() {
            return Err(self.reject(None, "patched needs a name"));
        }
        let patch = if let Some(patch) = self.view(|state| state.patches.get(&step).cloned()) {
            self.admit_anytime(&step)?;
            patch
        } else {
            self.admit(&step, |_| self.has_entry(&step, Side::Call))?;
            self.step_of(&step, Names::take_patch)?;
            let proposal = self.has_entry(&step, Side::Call) || self.update(State::is_at_front);
            let patch = Arc::new(Patch { proposal, stored: Once::new() });
            self.update(|state| state.patches.insert(step.clone(), Arc::clone(&patch)));
            patch
        };
        let own = async {
            let call = Call::new(self, number, &step, step.clone(), Kind::Patch { is_added: !patch.proposal });
            let answer = || ready(Ok::<_, Failure>(patch.proposal));
            let encode = |answer: &bool| Ok(answer.to_string().into_bytes());
            // A cancelled patch would have no answer for the clean-up.
            let stored = self.run_step(call, answer, &encode, StepOptions::default().shield(true)).await?;
            stored.map(|stored| stored.value).map_err(|_| self.reject(Some(&step), FLOW_OTHER_KIND_MESSAGE))
        };
        let value = tokio::select! {
            biased;
            value = patch.stored.wait() => value,
            value = own => value?,
        };
        patch.stored.set(value.clone());
        Ok(Stored { step, value })
    }

    /// Takes the step of a call that the code no longer makes.
    pub fn removed(&self, name: &str) -> Result<(), Ended> {
        self.admit_anytime(name)?;
        let is_closed = |step: &str| self.listed.get(step).is_some_and(|(_, listed)| listed.closed == Some(true));
        let step = self.step_of(name, |names, name| names.remove(name, is_closed))?;
        self.pass_over(&step);
        Ok(())
    }
}
