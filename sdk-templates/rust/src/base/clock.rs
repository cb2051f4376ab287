use std::any::Any;
use std::future::{Future, pending, poll_fn};
use std::hash::{BuildHasher, RandomState};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::pin::{Pin, pin};
use std::task::Poll;
use std::time::{Duration, SystemTime};

use tokio::sync::watch;

#[cfg(feature = "test-util")]
use super::manual_clock::ManualClock;

/// The source of every time that a client measures. An instant is the time since some fixed one, which no step of the
/// time of day changes.
#[derive(Clone, Default)]
pub(crate) enum Clock {
    #[default]
    Platform,
    #[cfg(feature = "test-util")]
    Manual(ManualClock),
}

/// How long a timer of the platform is relied on: it may stand still while the machine sleeps (L-104).
const AWAKE: Duration = Duration::from_secs(5);

impl Clock {
    pub fn now(&self) -> Duration {
        match self {
            Self::Platform => platform_now(),
            #[cfg(feature = "test-util")]
            Self::Manual(clock) => clock.now(),
        }
    }

    /// The time of day, which is for people: nothing is decided by it.
    pub fn wall(&self) -> SystemTime {
        match self {
            Self::Platform => SystemTime::now(),
            #[cfg(feature = "test-util")]
            Self::Manual(clock) => clock.wall(),
        }
    }

    /// Waits until an instant: maybe longer, never shorter.
    pub async fn sleep_until(&self, instant: Duration) {
        match self {
            Self::Platform => {
                while let Some(left) = instant.checked_sub(self.now()).filter(|left| !left.is_zero()) {
                    tokio::time::sleep(left.min(AWAKE)).await;
                }
            }
            #[cfg(feature = "test-util")]
            Self::Manual(clock) => clock.sleep_until(instant).await,
        }
    }

    pub async fn sleep(&self, time: Duration) {
        self.sleep_until(self.now().saturating_add(time)).await;
    }

    /// Waits for a result, at most for so long.
    pub async fn at_most<T>(&self, time: Duration, result: impl Future<Output = T>) -> Option<T> {
        tokio::select! {
            biased;
            result = result => Some(result),
            () = self.sleep(time) => None,
        }
    }
}

/// Linux has a clock that runs on while the machine sleeps (L-103).
#[cfg(target_os = "linux")]
fn platform_now() -> Duration {
    let now = rustix::time::clock_gettime(rustix::time::ClockId::Boottime);
    Duration::try_from(now).unwrap_or_default()
}

#[cfg(not(target_os = "linux"))]
fn platform_now() -> Duration {
    static START: std::sync::LazyLock<std::time::Instant> = std::sync::LazyLock::new(std::time::Instant::now);
    START.elapsed()
}

/// Returns a random number. The standard library seeds its hashes by the operating system.
pub(crate) fn random() -> u64 {
    RandomState::new().hash_one(())
}

/// Runs a future of the program. None: it has panicked.
pub(crate) async fn caught<T>(future: impl Future<Output = T>) -> Option<T> {
    caught_panic(future).await.ok()
}

/// Runs a future of the program, and returns the payload if it panics.
pub(crate) async fn caught_panic<T>(future: impl Future<Output = T>) -> Result<T, Box<dyn Any + Send>> {
    let mut future = pin!(future);
    poll_fn(|context| match catch_unwind(AssertUnwindSafe(|| future.as_mut().poll(context))) {
        Ok(polled) => polled.map(Ok),
        Err(payload) => Poll::Ready(Err(payload)),
    })
    .await
}

/// One timer for many instants. It is only ever moved earlier, so it may ring when nothing is due any more.
pub(crate) struct Alarm {
    clock: Clock,
    at: Duration,
    timer: Pin<Box<dyn Future<Output = ()> + Send>>,
}

impl Alarm {
    pub fn new(clock: &Clock) -> Self {
        Self { clock: clock.clone(), at: Duration::MAX, timer: Box::pin(pending()) }
    }

    /// Makes it ring at an instant or earlier.
    pub fn ring_by(&mut self, instant: Option<Duration>) {
        if let Some(instant) = instant.filter(|&instant| instant < self.at) {
            let clock = self.clock.clone();
            self.at = instant;
            self.timer = Box::pin(async move { clock.sleep_until(instant).await });
        }
    }

    pub async fn rung(&mut self) {
        self.timer.as_mut().await;
        *self = Self::new(&self.clock);
    }
}

/// Calls a function when it is dropped. A task that owns one cleans up also when it panics or its runtime shuts down.
pub(crate) struct Finally<F: FnMut()>(pub F);

impl<F: FnMut()> Drop for Finally<F> {
    fn drop(&mut self) {
        self.0();
    }
}

/// Something that happens once, and that many can wait for.
pub(crate) struct Once<T>(watch::Sender<Option<T>>);

impl<T: Clone> Once<T> {
    pub fn new() -> Self {
        Self(watch::Sender::new(None))
    }

    /// Lets it happen. False: it had happened.
    pub fn set(&self, value: T) -> bool {
        self.0.send_if_modified(|now| {
            let first = now.is_none();
            if first {
                *now = Some(value);
            }
            first
        })
    }

    pub fn get(&self) -> Option<T> {
        self.0.borrow().clone()
    }

    pub fn happened(&self) -> bool {
        self.0.borrow().is_some()
    }

    /// Waits until it has happened.
    pub fn wait(&self) -> impl Future<Output = T> + use<T> {
        let mut changes = self.0.subscribe();
        async move {
            let value = changes.wait_for(Option::is_some).await.ok().and_then(|value| value.clone());
            match value {
                Some(value) => value,
                None => pending().await,
            }
        }
    }
}
