//! Ends a run that does not repeat the calls of the earlier runs.

use std::future::pending;
use std::time::Duration;

use super::journal::Side;
use super::scope::{Ended, Scope, State};
use crate::generated::defaults::FLOW_OTHER_KIND_MESSAGE;
use crate::generated::queue::QueueDivergence;
use crate::queue::interruptions::{Lag, Trigger};

/// Patience is used up in ticks, so a blocked runtime or a paused process costs only one.
const TICK: Duration = Duration::from_millis(250);

impl State {
    /// Returns the step of the first call that waits for the journal, or else of the first such result.
    fn awaits_journal(&self) -> Option<&str> {
        self.journal.first_held().or_else(|| self.held_result())
    }

    /// Returns how the run lags behind the journal, if it does.
    pub(super) fn lag(&self) -> Option<Lag> {
        let missing = self.journal.missing()?.to_owned();
        let called = self.awaits_journal().unwrap_or_default().to_owned();
        Some(Lag {
            divergence: QueueDivergence { missing, called, ..Default::default() },
            may_fail: self.has_panicked_in_function || self.journal.misses_only_threaded(),
        })
    }
}

impl Scope {
    /// Limits how long calls and results wait for the journal. It never returns.
    pub(super) async fn watch_patience(&self) {
        while self.view(|state| !state.journal.is_complete()) {
            self.until(|state| state.awaits_journal().is_some() || state.journal.is_complete()).await;
            if self.use_patience().await.is_err() {
                break;
            }
        }
        pending::<()>().await;
    }

    /// Returns once nothing waits for the journal, or fails because the run has diverged.
    async fn use_patience(&self) -> Result<(), Ended> {
        let mut quiet = Duration::ZERO;
        while self.view(|state| state.awaits_journal().is_some()) {
            let (progress, asked) = (self.view(|state| state.journal.progress), self.call_roll());
            let had_traffic = self.traffic.ran_during(self.engine().clock().sleep(TICK)).await;
            // A function that the code no longer polls makes no progress.
            let works = |state: &State| state.journal.progress > progress || state.running.any_busy_answered(asked);
            if had_traffic || self.view(works) {
                quiet = Duration::ZERO;
                continue;
            }
            quiet += TICK;
            let (patience, late) = self.view(|state| (state.journal.patience, state.journal.lateness()));
            if self.view(|state| state.held_result().is_some()) {
                if quiet >= patience / 2 + late {
                    self.update(|state| state.journal.excuse_due());
                }
            } else if quiet >= patience + late && self.view(|state| state.journal.first_held().is_some()) {
                self.check()?;
                self.job.interruptions.check_journal(Trigger::End);
                return self.check();
            }
        }
        Ok(())
    }

    /// Waits for the scope's code to drop a step that an SDK of 0.5.0 has stored as abandoned, and diverges if it does
    /// not. A fetch may delay the winner of the step's race, so the time starts again after any traffic.
    pub(super) async fn await_abandonment(&self, step: &str, ran_for: Duration) -> Ended {
        let limit = ran_for.saturating_add(self.view(|state| state.journal.patience));
        while self.traffic.ran_during(self.engine().clock().sleep(limit)).await {}
        self.diverge_at(step)
    }

    /// Ends the scope because a call cannot take the result that another kind of call has stored. If an earlier run has
    /// made that call, the run diverges, so that a rollback can continue the job.
    pub(super) fn meet_other_kind(&self, step: &str) -> Ended {
        if self.has_entry(step, Side::Call) || self.has_entry(step, Side::Wait) {
            return self.diverge_at(step);
        }
        self.reject(Some(step), FLOW_OTHER_KIND_MESSAGE)
    }

    /// Ends the scope with a divergence in which a step is both missing and called, unless the scope has ended.
    fn diverge_at(&self, step: &str) -> Ended {
        if let Err(ended) = self.check() {
            return ended;
        }
        let divergence = QueueDivergence { missing: step.to_owned(), called: step.to_owned(), ..Default::default() };
        self.end(self.job.interruptions.diverge(divergence, false))
    }
}
