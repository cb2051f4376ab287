"""Reports the records that were removed before a reader got to them."""

from __future__ import annotations

from math import inf
from typing import Final

from .._base.clock import Seconds, sleep
from .._base.telemetry import FitzEvent
from .._core.engine import Engine

PAUSE: Final = 1.0
"""The least time between two reports of one reader, in seconds."""


class Removals:
    """Adds up what one reader has skipped, so that a reader that trails retention does not flood the log."""

    def __init__(self) -> None:
        self._unreported = 0
        self._next: Seconds = -inf

    def add(self, engine: Engine, selector: str, count: int) -> None:
        scheduled = self._unreported > 0
        self._unreported += count
        if count == 0 or scheduled:
            return
        if engine.clock.reached(self._next):
            return self._report(engine, selector)
        # Closing the client cancels the pause, so that the count is not lost.
        pause = engine.spawn(sleep(engine.clock, self._next - engine.clock.now()))
        pause.add_done_callback(lambda _: self._report(engine, selector))

    def _report(self, engine: Engine, selector: str) -> None:
        count, self._unreported = self._unreported, 0
        self._next = engine.clock.now() + PAUSE
        engine.event(FitzEvent(name="fitz.stream.records_removed", route=selector, count=count), turns=0)
