//! When a lease or a reservation counts as expired.

use std::time::Duration;

use crate::generated::defaults::{LOST_MARGIN_FRACTION, LOST_MARGIN_MAX, LOST_MARGIN_MIN};

/// When a lease counts as expired that was granted or renewed by a request of that instant: earlier than the broker
/// does (L-95).
pub(crate) fn expiry(sent: Duration, ttl: Duration) -> Duration {
    sent + ttl.saturating_sub(margin(ttl))
}

/// How much earlier that is.
pub(crate) fn margin(ttl: Duration) -> Duration {
    (ttl / LOST_MARGIN_FRACTION).clamp(LOST_MARGIN_MIN, LOST_MARGIN_MAX)
}
