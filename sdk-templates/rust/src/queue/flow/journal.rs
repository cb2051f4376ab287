//! Compares a run with the calls of the earlier runs, and makes the entries of its new calls.
//!
//! A listed entry is *unreached* until the run makes its call, and *due* once the run has got the result that it
//! follows.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::time::Duration;

use tokio::sync::oneshot;

use super::running::Progress;
use super::scope::{Scope, State};
use crate::base::clock::Finally;
use crate::core::method::whole_millis;
use crate::generated::bounds::QUEUE_RETRY_DELAY_MS_MAX;
use crate::generated::defaults::{FLOW_PATIENCE, FLOW_PROMPT_TIME};
use crate::generated::queue::{QueueStep, QueueStepCall};

/// Which of a step's two entries a call has.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum Side {
    /// A step or send.
    #[default]
    Call,
    /// A wait, sleep or first.
    Wait,
}

impl Side {
    fn of(self, step: &QueueStep) -> Option<&QueueStepCall> {
        match self {
            Self::Call => step.call.as_ref(),
            Self::Wait => step.wait_call.as_ref(),
        }
    }
}

/// Identifies a listed entry by the position of its step.
type Key = (usize, Side);

struct Unreached {
    step: String,
    threaded: bool,
    late: Duration,
}

/// What a new session must send again for a call whose function has begun.
#[derive(Clone)]
pub(super) struct Begun {
    pub step: String,
    pub entry: QueueStepCall,
    pub shield: bool,
}

#[derive(Default)]
pub(super) struct Journal {
    unreached: BTreeMap<Key, Unreached>,
    /// The unreached entries that are due, and for which results wait.
    due: BTreeSet<Key>,
    /// The due entries for which results no longer wait.
    excused: BTreeSet<Key>,
    /// The entries that are not due yet, by the result that they follow.
    followers: HashMap<(String, Side), Vec<Key>>,
    /// The calls that wait until every entry is reached, by their numbers.
    held: BTreeMap<usize, (String, oneshot::Sender<()>)>,
    /// The result that the scope's code got last.
    last: (String, Side),
    /// Until this instant a call counts as a reaction to that result, and not to a timer.
    prompt_until: Duration,
    pub patience: Duration,
    /// Counts the entries that were reached and the results that were returned.
    pub progress: u64,
    /// The calls whose functions have begun, by their numbers.
    pub begun: BTreeMap<usize, Begun>,
}

impl Journal {
    pub fn new(listing: &[QueueStep], extra_patience: Duration, now: Duration) -> Self {
        let patience = FLOW_PATIENCE.saturating_add(extra_patience);
        let mut journal = Self { patience, prompt_until: now + FLOW_PROMPT_TIME, ..Self::default() };
        for (position, step) in listing.iter().enumerate() {
            for side in [Side::Call, Side::Wait] {
                let Some(entry) = side.of(step) else { continue };
                let (key, late) = ((position, side), Duration::from_millis(entry.late));
                journal.unreached.insert(key, Unreached { step: step.name.clone(), threaded: entry.threaded, late });
                if entry.follows.is_empty() {
                    journal.due.insert(key);
                } else {
                    let followed = if entry.follows_wait { Side::Wait } else { Side::Call };
                    journal.followers.entry((entry.follows.clone(), followed)).or_default().push(key);
                }
            }
        }
        journal
    }

    /// Whether the run has repeated every call of the earlier runs.
    pub fn is_complete(&self) -> bool {
        self.unreached.is_empty()
    }

    /// Returns the step of the first unreached entry.
    pub fn missing(&self) -> Option<&str> {
        self.unreached.values().next().map(|entry| entry.step.as_str())
    }

    /// Whether only a pool of threads, in a worker of another language, has made the calls that are missing.
    pub fn misses_only_threaded(&self) -> bool {
        self.unreached.values().all(|entry| entry.threaded)
    }

    /// Returns the step of the first call that waits until every entry is reached.
    pub fn first_held(&self) -> Option<&str> {
        self.held.values().next().map(|(step, _)| step.as_str())
    }

    /// Whether the listed results of calls with an entry have to wait.
    pub fn holds_results(&self) -> bool {
        !self.due.is_empty()
    }

    /// Lets results pass the entries that are due now, because the code may have reordered its steps.
    pub fn excuse_due(&mut self) {
        self.excused.extend(std::mem::take(&mut self.due));
    }

    /// Returns how long a timer may take to cause the calls that are due.
    pub fn lateness(&self) -> Duration {
        self.due.iter().chain(&self.excused).map(|key| self.unreached[key].late).max().unwrap_or_default()
    }

    /// Makes the entries that follow a result due.
    fn make_due(&mut self, result: &(String, Side)) {
        let followers = self.followers.remove(result).unwrap_or_default();
        self.due.extend(followers.into_iter().filter(|key| self.unreached.contains_key(key)));
    }

    /// Notes that the scope's code has dropped a call, as a timer does.
    pub fn note_cancellation(&mut self) {
        self.prompt_until = Duration::ZERO;
    }
}

impl State {
    /// Reaches an entry. The last one makes all held calls busy at once, so that no undo or wait can overtake them.
    fn reach(&mut self, key: Key) {
        if self.journal.unreached.remove(&key).is_none() {
            return;
        }
        self.journal.due.remove(&key);
        self.journal.excused.remove(&key);
        self.journal.progress += 1;
        if self.journal.is_complete() {
            for (number, (_, release)) in std::mem::take(&mut self.journal.held) {
                self.running.set_progress(number, Progress::Busy);
                let _ = release.send(());
            }
        }
    }
}

impl Scope {
    pub(super) fn has_entry(&self, step: &str, side: Side) -> bool {
        self.listed.get(step).is_some_and(|(_, listed)| side.of(listed).is_some())
    }

    /// Reaches and returns the listed entry of a call that is being made, or returns a new one.
    pub(super) fn enter(&self, step: &str, side: Side) -> QueueStepCall {
        if let Some((position, listed)) = self.listed.get(step)
            && let Some(entry) = side.of(listed)
        {
            self.update(|state| state.reach((*position, side)));
            return entry.clone();
        }
        let now = self.engine().clock().now();
        let age = whole_millis(now.saturating_sub(self.job.delivered())).clamp(1, QUEUE_RETRY_DELAY_MS_MAX);
        self.view(|State { journal, .. }| QueueStepCall {
            follows: journal.last.0.clone(),
            follows_wait: journal.last.1 == Side::Wait,
            late: if now < journal.prompt_until { 0 } else { age },
            ..Default::default()
        })
    }

    /// Notes that the scope's code gets the result of a call.
    pub(super) fn note_result(&self, step: &str, side: Side) {
        let (result, now) = ((step.to_owned(), side), self.engine().clock().now());
        self.update(|State { journal, .. }| {
            journal.make_due(&result);
            journal.last = result;
            journal.prompt_until = now + FLOW_PROMPT_TIME;
            journal.progress += 1;
        });
    }

    /// Counts both entries of a step as reached, and its results as returned.
    pub(super) fn pass_over(&self, step: &str) {
        self.update(|state| {
            for side in [Side::Call, Side::Wait] {
                if let Some((position, _)) = self.listed.get(step) {
                    state.reach((*position, side));
                }
                state.journal.make_due(&(step.to_owned(), side));
            }
        });
    }

    /// Returns once every entry is reached. Until then nothing holds back for this call, whether it is polled or not.
    pub(super) async fn await_journal(&self, number: usize, step: &str) {
        if self.view(|state| state.journal.is_complete()) {
            return;
        }
        let (release, released) = oneshot::channel();
        self.update(|state| {
            state.running.set_progress(number, Progress::AwaitsJournal);
            state.journal.held.insert(number, (step.to_owned(), release));
        });
        let _leave = Finally(|| drop(self.update(|state| state.journal.held.remove(&number))));
        let _ = released.await; // the sender stays until it has sent
    }
}
