//! Tracks the calls that have no result yet, for the waits, undos and failures that hold back for them.
//!
//! A change costs logarithmic time, and wakes only the calls that it lets continue.

use std::collections::{BTreeMap, BTreeSet};

use tokio::sync::oneshot;

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Progress {
    /// It reads its step, tries its function or stores its value.
    Busy,
    /// It would be busy, but the scope's code has stopped polling it.
    Unpolled,
    /// It waits for other calls: its function follows a failure, or its own failure is held.
    HoldsBack,
    /// It waits until the run has reached every entry of the journal, which may need a wait or failure to return.
    AwaitsJournal,
}

struct Entry {
    step: String,
    progress: Progress,
    /// A failure has waited `queue_wait_join_max` for it.
    is_overdue: bool,
    /// The last roll call that it has answered.
    answered: u64,
}

/// The calls by their numbers.
#[derive(Default)]
pub(super) struct Running {
    calls: BTreeMap<usize, Entry>,
    /// The calls for which waits and undos hold back: all that are not overdue and do not wait for the journal.
    awaited: BTreeSet<usize>,
    /// The calls for which failures are held: the awaited ones that are busy.
    busy: BTreeSet<usize>,
    /// The calls for which the scope's end waits: all that do not wait themselves.
    active: BTreeSet<usize>,
    /// Each is told once no call with a number below its key is awaited.
    joins: BTreeMap<usize, Vec<oneshot::Sender<()>>>,
}

impl Running {
    pub fn begin(&mut self, number: usize, step: &str, roll_call: u64) {
        let entry = Entry { step: step.to_owned(), progress: Progress::Busy, is_overdue: false, answered: roll_call };
        self.calls.insert(number, entry);
        self.index(number);
    }

    pub fn end(&mut self, number: usize) {
        self.calls.remove(&number);
        self.index(number);
    }

    pub fn set_progress(&mut self, number: usize, progress: Progress) {
        self.change(number, |call| call.progress = progress);
    }

    /// Notes that a call is being polled.
    pub fn answer(&mut self, number: usize, roll_call: u64) {
        self.change(number, |call| {
            call.answered = roll_call;
            if call.progress == Progress::Unpolled {
                call.progress = Progress::Busy;
            }
        });
    }

    /// Makes the busy calls delay no failure until they answer a roll call.
    pub fn mark_busy_unpolled(&mut self) {
        for number in std::mem::take(&mut self.busy) {
            self.set_progress(number, Progress::Unpolled);
        }
    }

    /// Makes the busy calls delay no failure, undo or wait any more.
    pub fn mark_busy_overdue(&mut self) {
        for number in std::mem::take(&mut self.busy) {
            self.change(number, |call| call.is_overdue = true);
        }
    }

    /// Returns the step of the oldest busy call.
    pub fn busy_step(&self) -> Option<&str> {
        self.busy.first().map(|number| self.calls[number].step.as_str())
    }

    /// Whether a call may still run a function or store a value, even if the scope has ended.
    pub fn any_active(&self) -> bool {
        !self.active.is_empty()
    }

    pub fn any_busy_answered(&self, roll_call: u64) -> bool {
        self.busy.iter().any(|number| self.calls[number].answered >= roll_call)
    }

    pub fn any_awaited_answered(&self, before: usize, roll_call: u64) -> bool {
        self.awaited.range(..before).any(|number| self.calls[number].answered >= roll_call)
    }

    /// Returns a receiver that is told once no call with a number below `before` is awaited, or None if none is.
    pub fn join(&mut self, before: usize) -> Option<oneshot::Receiver<()>> {
        self.awaited.range(..before).next()?;
        let (tell, told) = oneshot::channel();
        self.joins.entry(before).or_default().push(tell);
        Some(told)
    }

    fn change(&mut self, number: usize, change: impl FnOnce(&mut Entry)) {
        if let Some(call) = self.calls.get_mut(&number) {
            change(call);
            self.index(number);
        }
    }

    /// Puts a call into the sets to which it belongs, and completes the joins that no longer wait for it.
    fn index(&mut self, number: usize) {
        let call = self.calls.get(&number);
        let awaited = call.filter(|call| !call.is_overdue && call.progress != Progress::AwaitsJournal);
        for (set, belongs) in [
            (&mut self.awaited, awaited.is_some()),
            (&mut self.busy, awaited.is_some_and(|call| call.progress == Progress::Busy)),
            (&mut self.active, call.is_some_and(|call| matches!(call.progress, Progress::Busy | Progress::Unpolled))),
        ] {
            if belongs {
                set.insert(number);
            } else {
                set.remove(&number);
            }
        }
        let oldest = self.awaited.first().copied().unwrap_or(usize::MAX);
        while let Some(joins) = self.joins.first_entry().filter(|joins| *joins.key() <= oldest) {
            for tell in joins.remove() {
                let _ = tell.send(()); // its call may have been dropped
            }
        }
    }
}
