//! What the calls of a scope share: how they begin, and what it means to drop one.

use std::cell::Cell;
use std::future::poll_fn;
use std::pin::pin;
use std::task::Poll;
use std::time::Duration;

use super::failure::StepFailed;
use super::names::{Names, check_name};
use super::order::Write;
use super::running::Progress;
use super::scope::{Ended, NewFailure, Scope};
use crate::core::method::whole_millis;
use crate::generated::bounds::QUEUE_RETRY_DELAY_MS_MAX;
use crate::generated::defaults::{
    FLOW_ABANDONED_GRACE, FLOW_DURING_WAIT_MESSAGE, FLOW_INSIDE_STEP_MESSAGE, FLOW_NOT_ABANDONED_MESSAGE,
    FLOW_RACE_TIME, QUEUE_WAIT_JOIN_MAX,
};
use crate::generated::queue::QueueStepFailure;
use crate::queue::traces::Traces;
use crate::transfer::attachment::Attachment;

/// How often a call that holds back asks whether the running calls are still polled.
pub(super) const ROLL_CALL_INTERVAL: Duration = Duration::from_secs(1);

/// How many roll calls in a row they may miss. One can pass while the task is blocked.
pub(super) const MISSED_ROLL_CALLS_MAX: u32 = 3;

const STALLED: &str = "waits for a step that the code no longer polls, such as the loser of a race or the rest of a \
    stream. Drop that future or await it first, or race with select!";

tokio::task_local! {
    /// Is set while the function of a step or send is polled, and becomes true if that makes a call.
    static MADE_CALL: Cell<bool>;
}

/// Holds back waits, failures, functions that follow a failure and the scope's end until it is dropped.
pub(super) struct Working<'a> {
    scope: &'a Scope,
    number: usize,
}

impl Drop for Working<'_> {
    fn drop(&mut self) {
        self.scope.update(|state| state.running.end(self.number));
    }
}

impl Scope {
    /// Fails if no call may begin.
    pub(super) fn admit(&self, name: &str) -> Result<(), Ended> {
        if MADE_CALL.try_with(|made| made.set(true)).is_ok() {
            return Err(self.reject(Some(name), FLOW_INSIDE_STEP_MESSAGE));
        }
        // Before the check, because dropping a wait that is in flight cancels the handler.
        if self.view(|state| state.wait.is_some()) {
            return Err(self.reject(Some(name), FLOW_DURING_WAIT_MESSAGE));
        }
        self.check()
    }

    /// Returns the step that a name has by one of the rules of [`Names`].
    pub(super) fn step_of(
        &self,
        name: &str,
        rule: impl FnOnce(&mut Names, &str) -> Result<String, &'static str>,
    ) -> Result<String, Ended> {
        let step = self.update(|state| rule(&mut state.names, name));
        let step = step.map_err(|sentence| self.reject(Some(name), sentence))?;
        check_name(name).and_then(|()| check_name(&step)).map_err(|error| self.fail(Some(name), error))?;
        Ok(step)
    }

    pub(super) fn work(&self, number: usize, step: &str) -> Working<'_> {
        self.update(|state| state.running.begin(number, step, state.roll_calls));
        Working { scope: self, number }
    }

    /// Numbers and runs a call for which others hold back, and answers roll calls as long as it is polled.
    pub async fn attend<F: Future>(&self, call: impl FnOnce(usize) -> F) -> F::Output {
        let number = self.update(|state| {
            state.begun += 1;
            state.begun - 1
        });
        let mut call = pin!(call(number));
        loop {
            tokio::select! {
                biased;
                result = &mut call => return result,
                () = self.roll_call.notified() => self.update(|state| state.running.answer(number, state.roll_calls)),
            }
        }
    }

    /// Asks which calls are being polled, and returns the roll call's number. All that ask within one interval share a
    /// roll call, because each one wakes every call.
    pub(super) fn call_roll(&self) -> u64 {
        let now = self.engine().clock().now();
        let (number, is_new) = self.update(|state| {
            let is_new = now >= state.next_roll_call;
            if is_new {
                state.roll_calls += 1;
                state.next_roll_call = now + ROLL_CALL_INTERVAL;
            }
            (state.roll_calls, is_new)
        });
        if is_new {
            self.roll_call.notify_waiters();
        }
        number
    }

    /// Returns once the calls with a number below `before` have finished or are overdue.
    pub(super) async fn hold_back(&self, step: &str, before: usize) -> Result<(), Ended> {
        let joined = self.engine().clock().at_most(QUEUE_WAIT_JOIN_MAX, self.join(step, before));
        if joined.await.transpose()?.is_none() {
            self.warn_of_overdue_step("queue_wait_join_max");
        }
        Ok(())
    }

    /// Returns once the calls with a number below `before` have finished. It rejects the step if they never will,
    /// because the scope's code keeps their futures without polling them.
    async fn join(&self, step: &str, before: usize) -> Result<(), Ended> {
        let Some(mut joined) = self.update(|state| state.running.join(before)) else { return Ok(()) };
        let mut missed = 0;
        while missed < MISSED_ROLL_CALLS_MAX {
            let asked = self.call_roll();
            if self.engine().clock().at_most(ROLL_CALL_INTERVAL, &mut joined).await.is_some() {
                return Ok(());
            }
            missed = if self.view(|state| state.running.any_awaited_answered(before, asked)) { 0 } else { missed + 1 };
        }
        self.update(|state| state.stalled = true);
        Err(self.reject(Some(step), STALLED))
    }

    /// Stores the failures that the scope's code had seen when a call began, before that call has an effect.
    pub(super) async fn act_on(&self, failures: usize) -> Result<(), Ended> {
        if self.view(|state| state.stored) < failures {
            self.write(Write::Failures(failures)).await?;
        }
        self.check()
    }

    /// Runs the function of a step or send. It fails if the function makes a call, which would never return, or gives
    /// the delivery an outcome.
    pub(super) async fn function<F: Future>(&self, function: F) -> Result<F::Output, Ended> {
        let (mut function, mut settled) = (pin!(function), false);
        let result = poll_fn(|context| {
            let was_open = self.job.is_open();
            let poll = || (function.as_mut().poll(context), MADE_CALL.with(Cell::get));
            let (polled, made_call) = MADE_CALL.sync_scope(Cell::new(false), poll);
            settled |= was_open && !self.job.is_open();
            if made_call { Poll::Ready(None) } else { polled.map(Some) }
        })
        .await;
        if settled {
            self.check()?;
        }
        result.ok_or_else(|| self.reject(None, FLOW_INSIDE_STEP_MESSAGE))
    }
}

/// What dropping a call means.
enum Dropped {
    Abandons,
    /// Its result is listed, so it may have lost a race.
    MayAbandon,
    Nothing,
}

/// A step or send that has not returned.
pub(super) struct Call<'a> {
    scope: &'a Scope,
    name: &'a str,
    pub number: usize,
    pub step: String,
    began: Duration,
    /// Its function waits for the calls with a lower number than this.
    begun_before_failure: usize,
    failures_before: usize,
    returned_before: usize,
    working: Option<Working<'a>>,
    dropped: Dropped,
}

impl<'a> Call<'a> {
    pub fn begin(
        scope: &'a Scope,
        number: usize,
        name: &'a str,
        rule: fn(&mut Names, &str) -> Result<String, &'static str>,
    ) -> Result<Self, Ended> {
        scope.admit(name)?;
        let step = scope.step_of(name, rule)?;
        let (failures_before, returned_before) = scope.view(|state| (state.failures.len(), state.returned));
        Ok(Self {
            scope,
            name,
            number,
            working: Some(scope.work(number, &step)),
            step,
            began: scope.engine().clock().now(),
            begun_before_failure: scope.view(|state| state.begun_before_failure).min(number),
            failures_before,
            returned_before,
            dropped: Dropped::Abandons,
        })
    }

    /// Prepares for the call's function. After a failure that function may be an undo, so the calls that were running
    /// at the failure return first, and their failures are stored too.
    pub async fn act(&self) -> Result<(), Ended> {
        let before = self.begun_before_failure;
        if before > 0 {
            self.set_progress(Progress::HoldsBack); // it may wait for a held failure, which must not wait for it
            self.scope.hold_back(&self.step, before).await?;
            self.set_progress(Progress::Busy);
            self.scope.write(Write::Nothing).await?; // a write follows every result that is ready
        }
        let last = self.scope.view(|state| state.failures.iter().rposition(|failure| failure.call < before));
        self.scope.act_on(last.map_or(0, |index| index + 1).max(self.failures_before)).await
    }

    fn set_progress(&self, progress: Progress) {
        self.scope.update(|state| state.running.set_progress(self.number, progress));
    }

    /// Waits for the turn of a new failure. Until then, waits and undos hold back for this call.
    pub async fn hold_failure(&mut self) -> Result<(), Ended> {
        self.set_progress(Progress::HoldsBack);
        self.scope.hold_failure().await?;
        self.working = None;
        self.dropped = Dropped::Nothing;
        Ok(())
    }

    /// Waits for the turn of a result, which has a position in the listing or takes the next one.
    pub async fn take_turn(&mut self, listed_at: Option<usize>) -> Result<(), Ended> {
        if let Some(position) = listed_at {
            self.dropped = Dropped::MayAbandon;
            self.return_at(position).await;
            return Ok(());
        }
        self.store(Write::Nothing).await.map(drop)
    }

    /// As [`take_turn`](Self::take_turn) for a large value, which it returns. Later results wait for the fetch.
    pub async fn fetch_in_turn(&mut self, listed_at: Option<usize>, file: Attachment) -> Result<Vec<u8>, Ended> {
        let step = self.step.clone();
        let Some(position) = listed_at else { return self.store(Write::Fetch { step, file }).await };
        let fetched = self.scope.fetch_before_turn(position, step, file);
        self.take_turn(listed_at).await?;
        fetched.await
    }

    /// Performs a write and waits for its turn. It returns the stored value.
    pub async fn store(&mut self, write: Write) -> Result<Vec<u8>, Ended> {
        let written = self.scope.write(write).await?;
        self.return_at(written.position).await;
        Ok(written.value)
    }

    async fn return_at(&mut self, position: usize) {
        self.working = None;
        self.scope.turn(position).await;
        self.dropped = Dropped::Nothing;
    }

    /// Waits to be dropped, as the call was in an earlier run, and rejects it if that does not happen in time. A fetch
    /// may delay the winner of its race, so the time starts again if one has run during it.
    pub async fn replay_abandoned(&mut self, failure: &QueueStepFailure) -> Ended {
        self.working = None;
        self.dropped = Dropped::Nothing;
        let limit = Duration::from_millis(failure.ran_for) + FLOW_ABANDONED_GRACE;
        while self.scope.fetches.ran_during(self.scope.engine().clock().sleep(limit)).await {}
        self.scope.reject(Some(&self.step), FLOW_NOT_ABANDONED_MESSAGE)
    }

    /// Whether the call is dropped for another's result, and not by a timer that a slow replay has outlasted. That timer
    /// did not fire in the run that stored the result, so the code must not act on it.
    fn has_lost_race(&self) -> bool {
        let (returned, fetched_at) = self.scope.view(|state| (state.returned, state.fetched_at));
        let is_in_time = self.scope.engine().clock().now() < self.began.max(fetched_at) + FLOW_RACE_TIME;
        returned > self.returned_before && is_in_time
    }

    /// Returns how long the call has run, as a failure stores it.
    pub fn ran_for(&self) -> u64 {
        whole_millis(self.scope.engine().clock().now().saturating_sub(self.began)).min(QUEUE_RETRY_DELAY_MS_MAX)
    }
}

impl Drop for Call<'_> {
    fn drop(&mut self) {
        let abandons = match self.dropped {
            Dropped::Abandons => true,
            Dropped::MayAbandon => !self.has_lost_race(),
            Dropped::Nothing => false,
        };
        self.scope.update(|state| state.names.end(self.name));
        if abandons {
            let (reason, ran_for) = ("the handler cancelled it".to_owned(), self.ran_for());
            let failure = QueueStepFailure { reason, abandoned: true, ran_for, ..Default::default() };
            let error = StepFailed::new(&self.step, failure);
            self.scope.update(|state| {
                let follows = state.last_step.clone();
                state.failures.push(NewFailure {
                    call: self.number,
                    error,
                    follows,
                    source: None,
                    traces: Traces::NONE,
                    is_permanent: false,
                });
            });
        }
    }
}
