//! Warns of records that were removed before a reader reached them.

use std::io::Write;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use tokio::task::AbortHandle;
use tracing::subscriber::NoSubscriber;

use crate::base::mutex::lock;
use crate::base::telemetry::TARGET;
use crate::core::engine::Engine;
use crate::generated::names::event as name;

/// The least time between two warnings of a reader.
const INTERVAL: Duration = Duration::from_secs(1);

/// Sums what is removed within the interval after a warning. Dropping it reports the rest at once.
pub(super) struct Removals {
    tally: Arc<Tally>,
    timer: Option<AbortHandle>,
}

struct Tally {
    engine: Arc<Engine>,
    selector: String,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// A timer is running whenever this is above 0.
    unreported: u64,
    quiet_until: Duration,
}

impl Removals {
    pub fn new(engine: &Arc<Engine>, selector: &str) -> Self {
        let tally = Tally { engine: Arc::clone(engine), selector: selector.to_owned(), state: Mutex::default() };
        Self { tally: Arc::new(tally), timer: None }
    }

    pub fn add(&mut self, count: u64) {
        if count == 0 {
            return;
        }
        let mut state = lock(&self.tally.state);
        let (timed, due) = (state.unreported > 0, state.quiet_until);
        state.unreported = state.unreported.saturating_add(count);
        drop(state);
        if timed {
            return;
        }
        let engine = &self.tally.engine;
        if engine.clock().now() >= due {
            self.tally.report();
            return;
        }
        let tally = Arc::clone(&self.tally);
        let timer = engine.runtime.spawn(async move {
            // A closed client is due too.
            let _ = tally.engine.pause(due.saturating_sub(tally.engine.clock().now())).await;
            tally.report();
        });
        self.timer = Some(timer.abort_handle());
    }
}

impl Drop for Removals {
    fn drop(&mut self) {
        if let Some(timer) = &self.timer {
            timer.abort();
        }
        self.tally.report();
    }
}

impl Tally {
    /// Logs the unreported count: to the `tracing` subscriber, or to standard error if there is none.
    fn report(&self) {
        let count = {
            let mut state = lock(&self.state);
            state.quiet_until = self.engine.clock().now() + INTERVAL;
            std::mem::take(&mut state.unreported)
        };
        if count == 0 {
            return;
        }
        let (event, route) = (name::STREAM_RECORDS_REMOVED, self.selector.as_str());
        if tracing::dispatcher::get_default(tracing::Dispatch::is::<NoSubscriber>) {
            let line = format!("{event} route={route:?} count={count}\n");
            let _ = std::io::stderr().write_all(line.as_bytes()); // a closed standard error must not fail the reader
            return;
        }
        // A subscriber that panics must not end the reader.
        let _ = catch_unwind(AssertUnwindSafe(|| tracing::warn!(target: TARGET, event, route, count)));
    }
}
