//! Lets a delivery's steps finish before a wait or a failure ends it, after which they would run again.

use std::sync::OnceLock;

use tokio::sync::{Mutex, watch};

tokio::task_local! {
    /// Is set while a step is polled.
    static INSIDE_STEP: ();
}

/// Counts the steps of one delivery that are in flight.
#[derive(Default)]
pub(super) struct RunningSteps {
    state: OnceLock<watch::Sender<State>>,
    /// Keeps concurrent waits in their order while they yield.
    joining: Mutex<()>,
}

#[derive(Default)]
struct State {
    count: usize,
    /// The handler has failed, so no other step or wait begins.
    closed: bool,
}

/// Ends a step, also if its future is dropped.
struct Running<'a>(&'a watch::Sender<State>);

impl Drop for Running<'_> {
    fn drop(&mut self) {
        self.0.send_modify(|state| state.count -= 1);
    }
}

impl RunningSteps {
    /// Counts a step while it runs.
    pub async fn run<F: Future>(&self, step: F) -> F::Output {
        let running = Running(self.state.get_or_init(|| watch::Sender::new(State::default())));
        running.0.send_modify(|state| state.count += 1);
        INSIDE_STEP.scope((), step).await
    }

    pub fn is_empty(&self) -> bool {
        self.state.get().is_none_or(|state| state.borrow().count == 0)
    }

    pub fn is_closed(&self) -> bool {
        self.state.get().is_some_and(|state| state.borrow().closed)
    }

    /// Ends the waits that hold back, and returns when no step is in flight.
    pub async fn close(&self) {
        if let Some(state) = self.state.get() {
            state.send_modify(|state| state.closed = true);
            let _ = state.subscribe().wait_for(|state| state.count == 0).await;
        }
    }

    /// Returns when no step is in flight, or at a close. Inside a step it returns at once, or that would wait
    /// for itself.
    pub async fn join(&self) {
        if INSIDE_STEP.try_with(|()| ()).is_ok() {
            return;
        }
        let _in_order = self.joining.lock().await;
        tokio::task::yield_now().await; // the later arguments of a `join!` begin
        if let Some(state) = self.state.get() {
            let _ = state.subscribe().wait_for(|state| state.count == 0 || state.closed).await;
        }
    }
}
