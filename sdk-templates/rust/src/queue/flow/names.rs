//! Gives each call the name of its step. An error is the sentence with which the call is rejected.

use std::collections::{HashMap, HashSet};

use crate::base::error::{Error, invalid};
use crate::generated::bounds::QUEUE_STEP_NAME_BYTES_MAX;
use crate::generated::defaults::{
    FLOW_NAME_TAKEN_MESSAGE, FLOW_OTHER_KIND_MESSAGE, FLOW_RESULTS_TOO_EARLY_MESSAGE, FLOW_RUNNING_TWICE_MESSAGE,
    FLOW_SENT_TWICE_MESSAGE, FLOW_WAIT_AFTER_REMOVED_MESSAGE, FLOW_WAITED_TWICE_MESSAGE,
};

type Named = Result<String, &'static str>;

/// The names that one run has used.
#[derive(Default)]
pub(super) struct Names {
    uses: HashMap<String, u32>,
    steps: HashSet<String>,
    /// The names of the steps and sends that have not returned.
    running: HashSet<String>,
    /// The latest send of each name.
    sent: HashMap<String, Sent>,
    kinds: HashMap<String, Kind>,
    /// The names for which `removed` has counted a step that would still take a signal.
    removed_open: HashSet<String>,
}

#[derive(Clone, Copy, PartialEq)]
enum Kind {
    Step,
    Wait,
}

struct Sent {
    step: String,
    awaited: bool,
}

impl Names {
    /// Counts a use of a name, and returns its step.
    pub fn count(&mut self, name: &str) -> Named {
        let step = self.next(name);
        *self.uses.entry(name.to_owned()).or_default() += 1;
        if self.steps.insert(step.clone()) { Ok(step) } else { Err(FLOW_NAME_TAKEN_MESSAGE) }
    }

    pub fn is_taken(&self, step: &str) -> bool {
        self.steps.contains(step)
    }

    /// Returns the step of the next use of a name.
    pub fn next(&self, name: &str) -> String {
        self.uses.get(name).map_or_else(|| name.to_owned(), |uses| format!("{name}#{}", uses + 1))
    }

    /// Keeps steps and waits from sharing a name, because an early signal would become the step's value.
    fn claim(&mut self, name: &str, kind: Kind) -> Result<(), &'static str> {
        let first = *self.kinds.entry(name.to_owned()).or_insert(kind);
        if first == kind { Ok(()) } else { Err(FLOW_OTHER_KIND_MESSAGE) }
    }

    pub fn begin_step(&mut self, name: &str) -> Named {
        self.claim(name, Kind::Step)?;
        self.begin(name)
    }

    fn begin(&mut self, name: &str) -> Named {
        if self.running.insert(name.to_owned()) { self.count(name) } else { Err(FLOW_RUNNING_TWICE_MESSAGE) }
    }

    pub fn begin_send(&mut self, name: &str) -> Named {
        let step = self.begin(name)?;
        match self.sent.insert(name.to_owned(), Sent { step: step.clone(), awaited: false }) {
            Some(Sent { awaited: false, .. }) => Err(FLOW_SENT_TWICE_MESSAGE),
            _ => Ok(step),
        }
    }

    /// Notes that a step or send has returned or was dropped.
    pub fn end(&mut self, name: &str) {
        self.running.remove(name);
    }

    /// Returns the step that a wait would take, without taking it.
    pub fn peek_wait(&mut self, name: &str) -> Named {
        self.claim(name, Kind::Wait)?;
        match self.sent.get(name) {
            Some(Sent { awaited: true, .. }) => Err(FLOW_WAITED_TWICE_MESSAGE),
            Some(sent) => Ok(sent.step.clone()),
            None if self.removed_open.contains(name) => Err(FLOW_WAIT_AFTER_REMOVED_MESSAGE),
            None => Ok(self.next(name)),
        }
    }

    /// Returns the step of the next wait for a name, whether or not that wait is valid.
    pub fn next_awaited(&self, name: &str) -> String {
        self.sent.get(name).map_or_else(|| self.next(name), |sent| sent.step.clone())
    }

    /// Takes the step of a patch, which has no further uses.
    pub fn take_patch(&mut self, name: &str) -> Named {
        self.claim(name, Kind::Step)?;
        if self.is_taken(name) { Err(FLOW_NAME_TAKEN_MESSAGE) } else { self.count(name) }
    }

    /// Takes the step of a removed call: that of a send which lacks its wait, or else the name's next use.
    pub fn remove(&mut self, name: &str, is_closed: impl FnOnce(&str) -> bool) -> Named {
        if let Some(sent) = self.sent.get_mut(name).filter(|sent| !sent.awaited) {
            sent.awaited = true;
            return Ok(sent.step.clone());
        }
        let step = self.count(name)?;
        if !is_closed(&step) {
            self.removed_open.insert(name.to_owned());
        }
        Ok(step)
    }

    pub fn begin_wait(&mut self, name: &str) -> Named {
        let step = self.peek_wait(name)?;
        let Some(sent) = self.sent.get_mut(name) else { return self.count(name) };
        sent.awaited = true;
        Ok(step)
    }

    pub fn results(&self, name: &str) -> Named {
        let awaited = self.sent.get(name).filter(|sent| sent.awaited);
        awaited.map(|sent| sent.step.clone()).ok_or(FLOW_RESULTS_TOO_EARLY_MESSAGE)
    }
}

pub(super) fn check_name(name: &str) -> Result<(), Error> {
    if (1..=QUEUE_STEP_NAME_BYTES_MAX).contains(&(name.len() as u64)) {
        return Ok(());
    }
    let limit = format!("1 to {QUEUE_STEP_NAME_BYTES_MAX} bytes (queue_step_name_bytes_max)");
    Err(invalid(format!("the name of a step must have {limit}, not {}", name.len())))
}
