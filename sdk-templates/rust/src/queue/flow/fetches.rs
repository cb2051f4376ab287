//! Counts a scope's fetches of large step values, which delay the winner of a race in a replay.

use std::sync::atomic::{AtomicUsize, Ordering::SeqCst};

use crate::base::clock::Finally;

#[derive(Default)]
pub(super) struct Fetches {
    begun: AtomicUsize,
    ended: AtomicUsize,
}

impl Fetches {
    /// Runs a fetch, which counts as running until it returns or is dropped.
    pub async fn count<T>(&self, fetch: impl Future<Output = T>) -> T {
        self.begun.fetch_add(1, SeqCst);
        let _end = Finally(|| {
            self.ended.fetch_add(1, SeqCst);
        });
        fetch.await
    }

    /// Waits for a period to pass, and returns whether a fetch has run at any time during it.
    pub async fn ran_during(&self, period: impl Future<Output = ()>) -> bool {
        let ended_before = self.ended.load(SeqCst);
        period.await;
        self.begun.load(SeqCst) > ended_before
    }
}
