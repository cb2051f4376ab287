"""When a client takes a lease or a reservation for expired."""

from __future__ import annotations

from .._gen.defaults import (
    LOST_MARGIN_FRACTION,
    LOST_MARGIN_MAX,
    LOST_MARGIN_MIN,
)
from .clock import Seconds


def margin(ttl: Seconds) -> Seconds:
    """Returns how much earlier than the broker a client takes a lease for expired (L-95)."""
    return min(max(ttl / LOST_MARGIN_FRACTION, LOST_MARGIN_MIN), LOST_MARGIN_MAX)


def expiry(sent: Seconds, ttl: Seconds) -> Seconds:
    """Returns when a lease counts as expired that was granted or renewed by a request of that instant."""
    return sent + ttl - margin(ttl)
