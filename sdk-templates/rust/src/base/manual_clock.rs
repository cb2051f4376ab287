//! The clock of tests.

use std::collections::BTreeMap;
use std::future::{Future, poll_fn};
use std::sync::{Arc, Mutex, MutexGuard};
use std::task::{Poll, Waker};
use std::time::{Duration, SystemTime};

/// A clock that moves only when a test moves it. Everything that a client measures follows it. A clone is the same
/// clock.
#[derive(Clone)]
pub struct ManualClock(Arc<Mutex<Time>>);

struct Time {
    now: Duration,
    wall: SystemTime,                         // when the clock was at 0
    timers: BTreeMap<(Duration, u64), Waker>, // by the instant at which they are due, and their number
    numbers: u64,
}

impl Default for ManualClock {
    fn default() -> Self {
        let time = Time { now: Duration::ZERO, wall: SystemTime::now(), timers: BTreeMap::new(), numbers: 0 };
        Self(Arc::new(Mutex::new(time)))
    }
}

impl ManualClock {
    fn lock(&self) -> MutexGuard<'_, Time> {
        self.0.lock().expect("nobody panics with the lock")
    }

    /// Time since the clock was made.
    #[must_use]
    pub fn now(&self) -> Duration {
        self.lock().now
    }

    /// The time of day, which moves with the clock.
    #[must_use]
    pub fn wall(&self) -> SystemTime {
        let time = self.lock();
        time.wall + time.now
    }

    /// Moves the time of day, as when the clock of a machine is corrected. No deadline notices.
    pub fn set_wall(&self, wall: SystemTime) {
        let mut time = self.lock();
        time.wall = wall - time.now;
    }

    /// How many timers are pending.
    #[must_use]
    pub fn pending(&self) -> usize {
        self.lock().timers.len()
    }

    /// Time until the earliest timer is due, None when none is pending.
    #[must_use]
    pub fn next(&self) -> Option<Duration> {
        let time = self.lock();
        time.timers.first_key_value().map(|((due, _), _)| due.saturating_sub(time.now))
    }

    /// Waits until so much time has passed.
    pub async fn sleep(&self, time: Duration) {
        let end = self.now() + time;
        self.sleep_until(end).await;
    }

    /// Moves the clock forward and wakes what waits for an instant until then. Call it with [`next`](Self::next) again
    /// and again to let everything happen at its own instant.
    pub fn advance(&self, time: Duration) {
        let due = {
            let mut state = self.lock();
            state.now += time;
            let now = state.now;
            let later = state.timers.split_off(&(now, u64::MAX));
            std::mem::replace(&mut state.timers, later)
        };
        due.into_values().for_each(Waker::wake);
    }

    /// Lets time pass until there is a result, from timer to timer: what one causes has happened before the next one is
    /// due. It needs a runtime of one thread, where it is known when nothing can run any more.
    ///
    /// # Panics
    ///
    /// When there is no result, and no timer is pending that could bring it.
    pub async fn run<T>(&self, result: impl Future<Output = T>) -> T {
        const TURNS: usize = 16; // of the scheduler, until everything has run that waits for no timer
        let mut result = std::pin::pin!(result);
        loop {
            let turns = async {
                for _ in 0..TURNS {
                    tokio::task::yield_now().await;
                }
            };
            tokio::select! {
                biased;
                result = &mut result => return result,
                () = turns => self.advance(self.next().expect("a timer is pending")),
            }
        }
    }

    pub(crate) fn sleep_until(&self, instant: Duration) -> impl Future<Output = ()> + Send + use<> {
        let number = {
            let mut time = self.lock();
            time.numbers += 1;
            time.numbers
        };
        let timer = Timer { clock: self.clone(), key: (instant, number) };
        poll_fn(move |context| {
            let mut time = timer.clock.lock();
            if time.now >= instant {
                return Poll::Ready(());
            }
            time.timers.insert(timer.key, context.waker().clone());
            Poll::Pending
        })
    }
}

/// A timer that ends with who waits for it.
struct Timer {
    clock: ManualClock,
    key: (Duration, u64),
}

impl Drop for Timer {
    fn drop(&mut self) {
        self.clock.lock().timers.remove(&self.key);
    }
}
