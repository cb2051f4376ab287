//! Reports overdue steps and code that a suspension cuts off.

use std::future::poll_fn;
use std::pin::pin;
use std::sync::Arc;
use std::task::{Context, Wake, Waker};

use super::scope::Scope;
use crate::base::error::Error;
use crate::base::logging::{HANDLER_FAILED, Kind, STEP_OVERDUE};
use crate::generated::defaults::FLOW_BACKGROUND_WAIT_MESSAGE;
use crate::queue::job::WaitState;
use crate::queue::message::Reservation;

/// The waker of one poll. Each future that this poll leaves pending keeps a clone.
struct CountedWaker(Waker);

impl Wake for CountedWaker {
    fn wake(self: Arc<Self>) {
        self.0.wake_by_ref();
    }
}

impl Scope {
    /// Warns that a step has outlasted the limit of this name.
    pub(super) fn warn_of_overdue_step(&self, limit: &str) {
        self.warn_once(STEP_OVERDUE, &format!("a step has outlasted {limit}"));
    }

    /// Logs the first problem of its kind that a consumer meets.
    fn warn_once(&self, kind: Kind, problem: &str) {
        let Reservation { route, id, attempt, .. } = &*self.job.reservation;
        self.job.consumer.log.once(kind.of(route).job(*id, *attempt).error(format_args!("job {id}: {problem}")));
    }

    /// Runs the scope's code, and warns if a timer or another branch is pending when a wait suspends the job. That wait
    /// keeps no waker. A branch may be harmless, such as one for a shutdown, so a worker warns once.
    pub(super) async fn warn_of_dropped_branches<F: Future>(&self, code: F) -> F::Output {
        let mut code = pin!(code);
        poll_fn(|context| {
            let Some(wait) = self.view(|state| state.waits.values().next_back().cloned()) else {
                return code.as_mut().poll(context);
            };
            let counted = Arc::new(CountedWaker(context.waker().clone()));
            let polled = code.as_mut().poll(&mut Context::from_waker(&Waker::from(Arc::clone(&counted))));
            if self.job.wait_state() == WaitState::Suspended && Arc::strong_count(&counted) > 1 {
                self.warn_once(HANDLER_FAILED, &format!("step {wait:?} {FLOW_BACKGROUND_WAIT_MESSAGE}"));
            }
            polled
        })
        .await
    }

    /// Reports a rejection after a wait's request was sent, because the job may then be suspended instead.
    pub(super) fn warn_if_too_late(&self, rejection: &Error) {
        if self.job.wait_state() != WaitState::Idle {
            self.warn_once(HANDLER_FAILED, &rejection.to_string());
        }
    }
}
