//! Counts a scope's writes, waits and fetches in flight. While there is one, a replay is not out of patience.

use std::sync::atomic::{AtomicUsize, Ordering::SeqCst};

use crate::base::clock::Finally;

#[derive(Default)]
pub(super) struct Traffic {
    begun: AtomicUsize,
    ended: AtomicUsize,
}

impl Traffic {
    /// Counts a request as in flight until the result is dropped.
    pub fn begin(&self) -> impl Drop + Send {
        self.begun.fetch_add(1, SeqCst);
        Finally(|| {
            self.ended.fetch_add(1, SeqCst);
        })
    }

    /// Waits for a period to pass, and returns whether a request was in flight at any time during it.
    pub async fn ran_during(&self, period: impl Future<Output = ()>) -> bool {
        let ended_before = self.ended.load(SeqCst);
        period.await;
        self.begun.load(SeqCst) > ended_before
    }
}
