"""Says why a client has no session, without flooding the log (A-08)."""

from __future__ import annotations

from math import inf

from .._base.clock import Clock, Seconds
from .._base.error import FitzError
from .._base.telemetry import FitzEvent
from .._gen.defaults import OUTAGE_LOG_AFTER, OUTAGE_LOG_INTERVAL


class Outage:
    """Chooses the events of one period without a session, which begins when it is made."""

    def __init__(self, clock: Clock) -> None:
        self._clock = clock
        self._began = clock.now()
        self._reported_at: Seconds = -inf
        self._rejection: str | None = None  # the text of the latest one
        self._attempts = 0

    def failed(self, error: FitzError) -> FitzEvent | None:
        """Counts a failed attempt to connect, and returns its event if one is due."""
        self._attempts += 1
        if error.code == "auth.rejected" and error.text != self._rejection:
            self._rejection = error.text
            event = FitzEvent(name="fitz.auth.rejected", error=error)
        elif self._clock.reached(max(self._began + OUTAGE_LOG_AFTER, self._reported_at + OUTAGE_LOG_INTERVAL)):
            event = FitzEvent(name="fitz.connection_outage", error=error, count=self._attempts)
        else:
            return None
        self._reported_at = self._clock.now()
        return event

    def ended(self) -> FitzEvent | None:
        """Returns the event of the new session, if the outage was reported."""
        return None if self._reported_at == -inf else FitzEvent(name="fitz.connection_restored")
