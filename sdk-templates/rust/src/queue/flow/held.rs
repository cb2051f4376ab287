//! Holds a new failure until no other call is busy, so that the code which handles it knows all that it must undo
//!

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::sync::oneshot;

use super::call::{MISSED_ROLL_CALLS_MAX, ROLL_CALL_INTERVAL};
use super::order::Turn;
use super::scope::{Ended, Scope, State};
use crate::base::logging::FAILURE_HELD;
use crate::generated::defaults::{FLOW_FAILURE_HELD_MESSAGE, QUEUE_FAILURE_JOIN_MAX, QUEUE_WAIT_JOIN_MAX};

#[derive(Default)]
pub(super) struct Held {
    /// The failures that wait for their turn, by their numbers, which follow the order of failing.
    waiting: BTreeMap<usize, Waiting>,
    /// The next failure's number.
    count: usize,
    /// The failures with a lower number have been held for `queue_wait_join_max`, and wait for no call any more.
    expired: usize,
}

struct Waiting {
    since: Duration,
    offer: oneshot::Sender<()>,
}

impl State {
    /// Whether the first held failure may have its turn.
    pub(super) fn can_release_failure(&self) -> bool {
        !self.held.waiting.is_empty() && self.delayed_failure().is_none()
    }

    /// Returns the number of the first held failure, when it failed, and a busy step for which it waits.
    fn delayed_failure(&self) -> Option<(usize, Duration, &str)> {
        let (number, failure) = self.held.waiting.first_key_value()?;
        let step = self.running.busy_step().filter(|_| *number >= self.held.expired)?;
        Some((*number, failure.since, step))
    }
}

impl Scope {
    /// Returns when a call may return its new failure. One that misses its turn, because it is not being polled, is
    /// held again: other calls may be busy by then.
    pub(super) async fn hold_failure(&self) -> Result<(), Ended> {
        let since = self.engine().clock().now();
        let number = self.update(|state| {
            state.held.count += 1;
            state.held.count - 1
        });
        loop {
            let (offer, offered) = oneshot::channel();
            self.update(|state| state.held.waiting.insert(number, Waiting { since, offer }));
            self.failure_held.notify_one();
            self.answer(offered).await?;
            if self.update(|state| state.accept(Turn::Failure(number))) {
                return Ok(());
            }
        }
    }

    /// Lets the first held failure return, unless it has to wait or the scope has ended.
    pub(super) fn offer_failure(&self) {
        let next = self.update(|state| if state.can_release_failure() { state.held.waiting.pop_first() } else { None });
        let Some((number, Waiting { offer, .. })) = next.filter(|_| self.check().is_ok()) else { return };
        self.update(|state| state.order.offered = Some(Turn::Failure(number)));
        let _ = offer.send(()); // its call may have been dropped
    }

    /// Releases held failures from calls that are no longer polled or take too long, until it is dropped.
    pub(super) async fn watch_held_failures(&self) {
        loop {
            self.failure_held.notified().await;
            while self.view(|state| !state.held.waiting.is_empty()) {
                self.watch_delay().await;
            }
        }
    }

    /// Checks the busy calls after each roll call, and returns once they delay no failure.
    async fn watch_delay(&self) {
        let clock = self.engine().clock();
        let (mut missed, mut warned) = (0, false);
        loop {
            let asked = self.call_roll();
            clock.sleep(ROLL_CALL_INTERVAL).await;
            let has_ended = self.ended.happened();
            let delayed = self.update(|state| {
                state.held.waiting.retain(|_, failure| !has_ended && !failure.offer.is_closed());
                state.delayed_failure().map(|(number, since, step)| (number, since, step.to_owned()))
            });
            let Some((number, since, step)) = delayed else { return };
            let held_for = clock.now().saturating_sub(since);
            if held_for >= QUEUE_FAILURE_JOIN_MAX && !warned {
                warned = true;
                self.warn_of_delay(&step);
            }
            if held_for >= QUEUE_WAIT_JOIN_MAX {
                self.warn_of_overdue_step("queue_wait_join_max");
                self.update(|state| {
                    state.held.expired = number + 1;
                    state.running.mark_busy_overdue();
                });
                return;
            }
            missed = if self.view(|state| state.running.any_busy_answered(asked)) { 0 } else { missed + 1 };
            if missed == MISSED_ROLL_CALLS_MAX {
                self.update(|state| state.running.mark_busy_unpolled());
                return;
            }
        }
    }

    /// Logs that a step delays a failure. The warning is rate-limited, so it does not use up the single one that a
    /// consumer logs for [`warn_of_overdue_step`](Self::warn_of_overdue_step).
    fn warn_of_delay(&self, step: &str) {
        let (id, attempt) = (self.job.reservation.id, self.job.reservation.attempt);
        let problem = format!("job {id}: step {step:?} {FLOW_FAILURE_HELD_MESSAGE}");
        self.job.consumer.log.limited(FAILURE_HELD.of(self.route()).job(id, attempt).error(problem));
    }
}
