//! What the calls of a scope share: how they begin, and what it means to drop one.

use std::cell::Cell;
use std::future::poll_fn;
use std::pin::pin;
use std::task::Poll;
use std::time::Duration;

use super::journal::{Begun, Side};
use super::names::{Names, check_name};
use super::order::{Place, Write};
use super::running::Progress;
use super::scope::{Ended, Scope};
use crate::base::clock::Finally;
use crate::base::error::failure;
use crate::core::method::whole_millis;
use crate::generated::bounds::QUEUE_RETRY_DELAY_MS_MAX;
use crate::generated::defaults::{FLOW_DURING_WAIT_MESSAGE, FLOW_INSIDE_STEP_MESSAGE, QUEUE_WAIT_JOIN_MAX};
use crate::generated::errors::Code;
use crate::generated::queue::{QueueStep, QueueStepCall, QueueStepFailure};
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
    /// Fails if no call may begin. During a wait only a call with an entry may, because a replay has other timing.
    pub(super) fn admit(&self, name: &str, has_entry: impl FnOnce(&Names) -> bool) -> Result<(), Ended> {
        self.check_outside_function(name)?;
        // Before the check, because dropping a wait that is in flight cancels the handler.
        if self.view(|state| !state.waits.is_empty() && !has_entry(&state.names)) {
            return Err(self.reject(Some(name), FLOW_DURING_WAIT_MESSAGE));
        }
        self.check()
    }

    /// As [`admit`](Self::admit) for a call that begins nothing new, which a wait does not exclude.
    pub(super) fn admit_anytime(&self, name: &str) -> Result<(), Ended> {
        self.check_outside_function(name).and_then(|()| self.check())
    }

    fn check_outside_function(&self, name: &str) -> Result<(), Ended> {
        let is_inside = MADE_CALL.try_with(|made| made.set(true)).is_ok();
        if is_inside { Err(self.reject(Some(name), FLOW_INSIDE_STEP_MESSAGE)) } else { Ok(()) }
    }

    /// Returns the number of a call that begins.
    pub(super) fn number_call(&self) -> usize {
        self.update(|state| {
            state.begun += 1;
            state.begun - 1
        })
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
        let number = self.number_call();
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

    /// Returns once the calls with a number below `before` have finished or are overdue. It rejects the step if
    /// they never will, because the scope's code keeps their futures without polling them.
    pub(super) async fn hold_back(&self, step: &str, before: usize) -> Result<(), Ended> {
        if self.hold_back_while_polled(before).await {
            return Ok(());
        }
        self.update(|state| state.stalled = true);
        Err(self.reject(Some(step), STALLED))
    }

    /// As [`hold_back`](Self::hold_back). False: the calls are not polled.
    async fn hold_back_while_polled(&self, before: usize) -> bool {
        let joined = self.engine().clock().at_most(QUEUE_WAIT_JOIN_MAX, self.join(before)).await;
        if joined.is_none() {
            self.warn_of_overdue_step("queue_wait_join_max");
        }
        joined.unwrap_or(true)
    }

    /// Returns once the calls with a number below `before` have finished. False: they are not polled.
    async fn join(&self, before: usize) -> bool {
        let Some(mut joined) = self.update(|state| state.running.join(before)) else { return true };
        let mut missed = 0;
        while missed < MISSED_ROLL_CALLS_MAX {
            let asked = self.call_roll();
            if self.engine().clock().at_most(ROLL_CALL_INTERVAL, &mut joined).await.is_some() {
                return true;
            }
            missed = if self.view(|state| state.running.any_awaited_answered(before, asked)) { 0 } else { missed + 1 };
        }
        false
    }

    /// Stores the failures that the scope's code had seen when a call began, before that call has an effect.
    pub(super) async fn act_on(&self, failures: usize) -> Result<(), Ended> {
        self.store_unseen().await;
        self.check_no_unseen()?;
        if self.view(|state| state.stored) < failures {
            self.write(Write::Failures(failures)).await?;
        }
        self.check()
    }

    /// Returns once the values in [`State::unseen`](super::scope::State::unseen) are stored.
    pub(super) async fn store_unseen(&self) {
        if self.view(|state| !state.unseen.is_empty()) {
            let _ = self.write(Write::Nothing).await; // it follows their writes, and fails only if the scope has ended
        }
    }

    /// Interrupts the scope if its code has taken a step for cancelled that has a result. The next run returns that
    /// result.
    pub(super) fn check_no_unseen(&self) -> Result<(), Ended> {
        let Some(step) = self.view(|state| state.unseen.first().cloned()) else { return Ok(()) };
        let cause = failure(Code::HandleStale, format!("step {step:?} has a result, so its cancellation is void"));
        Err(self.interrupt(Some(&step), cause))
    }

    /// Runs the function of a step or send. It fails if the function makes a call, which would never return, or gives
    /// the delivery an outcome.
    pub(super) async fn function<F: Future>(&self, function: F) -> Result<F::Output, Ended> {
        let (mut function, mut settled) = (pin!(function), false);
        let result = poll_fn(|context| {
            let _unwinding = Finally(|| {
                if std::thread::panicking() {
                    self.update(|state| state.has_panicked_in_function = true);
                }
            });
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

#[derive(Clone, Copy)]
pub(super) enum Kind {
    /// A step or send.
    Plain,
    /// A step with the option `added`, which has no entry and does not wait for the journal.
    Added,
    /// One of the calls that share the step of a patch. Dropping it cancels nothing.
    Patch { is_added: bool },
}

/// How far a call has come, which decides what dropping it means.
#[derive(Clone, Copy, PartialEq)]
enum Stage {
    Begun,
    /// It waits for the turn of a result of an earlier run.
    Listed,
    /// Its function has succeeded, or its step has got a result since the listing.
    Finished,
    Returned,
}

/// A step or send that has not returned.
pub(super) struct Call<'a> {
    pub scope: &'a Scope,
    name: &'a str,
    pub kind: Kind,
    pub number: usize,
    pub step: String,
    /// None: the step is added.
    pub entry: Option<QueueStepCall>,
    /// A graceful cancel does not end it.
    pub shield: bool,
    /// The time on the job's clock at the read before its function.
    pub clock: Option<u64>,
    began: Duration,
    /// Its function waits for the calls with a lower number than these.
    begun_before_failure: usize,
    begun_before_cancellation: usize,
    failures_before: usize,
    returned_before: usize,
    working: Option<Working<'a>>,
    stage: Stage,
}

impl<'a> Call<'a> {
    /// Admits a call, and names its step by a rule.
    pub fn begin(
        scope: &'a Scope,
        number: usize,
        name: &'a str,
        rule: fn(&mut Names, &str) -> Result<String, &'static str>,
        kind: Kind,
    ) -> Result<Self, Ended> {
        scope.admit(name, |names| scope.has_entry(&names.next(name), Side::Call))?;
        Ok(Self::new(scope, number, name, scope.step_of(name, rule)?, kind))
    }

    pub fn new(scope: &'a Scope, number: usize, name: &'a str, step: String, kind: Kind) -> Self {
        // A step that was deployed without `added` at first has an entry, which it still reaches.
        let entry = scope.enter(&step, Side::Call);
        let is_added = matches!(kind, Kind::Added | Kind::Patch { is_added: true });
        let (working, began) = (scope.work(number, &step), scope.engine().clock().now());
        scope.view(|state| Self {
            scope,
            name,
            kind,
            number,
            step,
            entry: (!is_added).then_some(entry),
            // A cancel in the middle of a replay would start a clean-up that waits for the journal for ever.
            shield: is_added && !state.journal.is_complete(),
            clock: None,
            began,
            begun_before_failure: state.begun_before_failure.min(number),
            begun_before_cancellation: state.begun_before_cancellation.min(number),
            failures_before: state.failures.len(),
            returned_before: state.returned,
            working: Some(working),
            stage: Stage::Begun,
        })
    }

    /// Prepares for the call's function, records its entry, and returns its step as it is now.
    pub async fn prepare(&mut self) -> Result<Option<QueueStep>, Ended> {
        if self.entry.is_some() {
            self.scope.await_journal(self.number, &self.step).await;
        }
        self.act().await?;
        if let Some(entry) = &self.entry {
            let begun = Begun { step: self.step.clone(), entry: entry.clone(), shield: self.shield };
            self.scope.update(|state| state.journal.begun.insert(self.number, begun));
        }
        self.read_before_function().await
    }

    /// Reads the call's step after its function, and sends its entry.
    pub async fn read(&self) -> Result<Option<QueueStep>, Ended> {
        self.scope.read(&self.step, self.entry.as_ref(), self.shield).await
    }

    /// After a failure or a cancellation the call's function may be an undo, so the calls that were running then return
    /// first, and their failures are stored too.
    async fn act(&self) -> Result<(), Ended> {
        let before = self.begun_before_failure.max(self.begun_before_cancellation);
        if before > 0 {
            self.set_progress(Progress::HoldsBack); // it may wait for a held failure, which must not wait for it
            self.scope.hold_back(&self.step, self.begun_before_failure).await?;
            // The loop over a buffered stream may make a call after an item has timed out. That is no mistake.
            self.scope.hold_back_while_polled(before).await;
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
        self.note_return();
        Ok(())
    }

    /// Waits for the turn of a result, which has a position in the listing or takes the next one.
    pub async fn take_turn(&mut self, listed_at: Option<usize>) -> Result<(), Ended> {
        if let Some(position) = listed_at {
            self.stage = Stage::Listed;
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
        self.stage = Stage::Finished;
        let written = self.scope.write(write).await?;
        self.return_at(written.position).await;
        Ok(written.value)
    }

    async fn return_at(&mut self, position: usize) {
        self.working = None;
        let follows_journal =
            self.stage == Stage::Listed && self.entry.is_some() && self.scope.has_entry(&self.step, Side::Call);
        self.scope.turn(Place { position, call: self.number }, follows_journal.then_some(&self.step)).await;
        self.note_return();
    }

    fn note_return(&mut self) {
        self.stage = Stage::Returned;
        self.scope.note_result(&self.step, Side::Call);
    }

    /// Waits to be dropped, as the call was in an earlier run. Nothing holds back for it.
    pub async fn replay_abandoned(&mut self, failure: &QueueStepFailure) -> Ended {
        self.working = None;
        self.scope.await_abandonment(&self.step, Duration::from_millis(failure.ran_for)).await
    }

    /// Returns how long the call has run, as a failure stores it.
    pub fn ran_for(&self) -> u64 {
        whole_millis(self.scope.engine().clock().now().saturating_sub(self.began)).min(QUEUE_RETRY_DELAY_MS_MAX)
    }
}

impl Drop for Call<'_> {
    fn drop(&mut self) {
        self.scope.update(|state| {
            state.names.end(self.name);
            state.journal.begun.remove(&self.number);
            if self.stage == Stage::Returned || matches!(self.kind, Kind::Patch { .. }) {
                return;
            }
            state.journal.note_cancellation();
            state.begun_before_cancellation = state.begun;
            state.cancelled.insert(self.step.clone());
            // While an entry is unreached, the journal shows whether an earlier run has dropped this result too.
            let has_result =
                self.stage == Stage::Finished || self.stage == Stage::Listed && state.journal.is_complete();
            let has_lost_race = state.returned > self.returned_before;
            if has_result && !has_lost_race {
                state.unseen.push(self.step.clone());
            }
        });
    }
}
