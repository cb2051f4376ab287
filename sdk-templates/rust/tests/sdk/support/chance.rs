//! Random schedules that can be repeated.
#![allow(
    clippy::cast_possible_truncation,
    clippy::cast_precision_loss,
    clippy::cast_sign_loss,
    reason = "small numbers"
)]

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

/// Numbers that are drawn from a seed. A clone goes on with them.
#[derive(Clone)]
pub struct Chance(Arc<AtomicU64>);

impl Chance {
    /// Returns a number from 0 to 1, without 1.
    pub fn next(&self) -> f64 {
        // splitmix64
        let state = self.0.fetch_add(0x9e37_79b9_7f4a_7c15, Ordering::Relaxed);
        let mixed = (state ^ (state >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        ((mixed ^ (mixed >> 31)) >> 11) as f64 / (1u64 << 53) as f64
    }

    /// Returns a whole number from 0 to n, without n.
    pub fn below(&self, n: u64) -> u64 {
        (self.next() * n as f64) as u64
    }

    /// Returns true in one of n cases.
    pub fn one(&self, n: u64) -> bool {
        self.below(n) == 0
    }

    /// Returns a time of up to so many milliseconds.
    pub fn ms(&self, n: u64) -> Duration {
        Duration::from_millis(self.below(n))
    }

    /// Returns a time of 1 to n whole seconds.
    pub fn seconds(&self, n: u64) -> Duration {
        Duration::from_secs(1 + self.below(n))
    }
}

/// Returns the number in `FITZ_SCHEDULES`, or else the normal one.
pub fn schedule_count(normal: u64) -> u64 {
    number("FITZ_SCHEDULES").unwrap_or(normal)
}

fn number(name: &str) -> Option<u64> {
    std::env::var(name).ok().map(|text| text.parse().expect("it is a number"))
}

/// Runs a function with each of a number of seeds, or only with `FITZ_SEED`.
pub fn for_each_seed(count: u64, run: impl Fn(Chance)) {
    for seed in number("FITZ_SEED").map_or(0..count, |seed| seed..seed + 1) {
        let failed = Failed(seed);
        run(Chance(Arc::new(AtomicU64::new(seed))));
        std::mem::forget(failed);
    }
}

/// Names the seed of a schedule that has failed.
struct Failed(u64);

impl Drop for Failed {
    fn drop(&mut self) {
        eprintln!("FITZ_SEED={} repeats it", self.0);
    }
}
