//! Lets a delivery's steps finish before a concurrent wait suspends it, which would drop them halfway.

use std::sync::OnceLock;

use tokio::sync::{Mutex, watch};

tokio::task_local! {
    /// Is set while a step is polled.
    static INSIDE_STEP: ();
}

/// Counts the steps of one delivery that are in flight.
#[derive(Default)]
pub(super) struct RunningSteps {
    count: OnceLock<watch::Sender<usize>>,
    /// Keeps concurrent waits in their order while they yield.
    joining: Mutex<()>,
}

/// Ends a step, also if its future is dropped.
struct Running<'a>(&'a watch::Sender<usize>);

impl Drop for Running<'_> {
    fn drop(&mut self) {
        self.0.send_modify(|count| *count -= 1);
    }
}

impl RunningSteps {
    /// Counts a step while it runs.
    pub async fn run<F: Future>(&self, step: F) -> F::Output {
        let running = Running(self.count.get_or_init(|| watch::Sender::new(0)));
        running.0.send_modify(|count| *count += 1);
        INSIDE_STEP.scope((), step).await
    }

    pub fn is_empty(&self) -> bool {
        self.count.get().is_none_or(|count| *count.borrow() == 0)
    }

    /// Returns when no step is in flight. Inside a step it returns at once, or that would wait for itself.
    pub async fn join(&self) {
        if INSIDE_STEP.try_with(|()| ()).is_ok() {
            return;
        }
        let _in_order = self.joining.lock().await;
        tokio::task::yield_now().await; // the later arguments of a `join!` begin
        if let Some(count) = self.count.get() {
            let _ = count.subscribe().wait_for(|count| *count == 0).await;
        }
    }
}
