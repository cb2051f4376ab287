//! Lengthens the reservations of a consumer whose handlers block the runtime.

use std::fmt;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use super::consumer::Consumer;
use crate::base::logging::STALLED;
use crate::base::mutex::lock;
use crate::generated::bounds::QUEUE_RESUME_MS;
use crate::generated::defaults::{QUEUE_RAISED_RESERVATION_MAX, QUEUE_STALL_FACTOR};

/// A time in which a job's timers did not run, and which has cost it its reservation.
#[derive(Clone, Copy)]
pub(super) struct Stall {
    pub from: Duration,
    pub to: Duration,
}

impl Stall {
    /// Its length in whole seconds, rounded and at least one.
    fn seconds(self) -> u64 {
        (self.to.saturating_sub(self.from) + Duration::from_millis(500)).as_secs().max(1)
    }
}

impl fmt::Display for Stall {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "event loop blocked for {}s", self.seconds())
    }
}

/// What a consumer remembers of its stalls.
#[derive(Default)]
pub(super) struct Watchdog {
    /// The reservation that the longest one calls for, in seconds. It is 0 before the first.
    needed: AtomicU64,
    /// The end of the latest one. Every running job notices the same stall, which is logged once.
    ended: Mutex<Duration>,
}

impl Consumer {
    /// The reservation time to ask for.
    pub(super) fn reservation(&self) -> Duration {
        self.options.reservation.max(Duration::from_secs(self.watchdog.needed.load(Ordering::Relaxed)))
    }

    /// Whether handlers wait for their first KEEP, because they may block at once and for longer than a session lasts.
    pub(super) fn keeps_first(&self) -> bool {
        self.options.reservation > Duration::from_millis(QUEUE_RESUME_MS)
            || self.watchdog.needed.load(Ordering::Relaxed) > 0
    }

    /// Raises the reservation so that it outlasts a stall, and logs the stall.
    pub(super) fn accommodate(&self, stall: Stall) {
        let needed = stall.seconds().saturating_mul(QUEUE_STALL_FACTOR.into());
        self.watchdog.needed.fetch_max(needed.min(QUEUE_RAISED_RESERVATION_MAX.as_secs()), Ordering::Relaxed);
        let previous = std::mem::replace(&mut *lock(&self.watchdog.ended), stall.to);
        if previous <= stall.from {
            self.log.limited(STALLED.of(&self.selector).error(stall));
        }
    }
}
