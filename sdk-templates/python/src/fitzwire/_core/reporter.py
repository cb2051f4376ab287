"""Reports the trouble of one consumer, outbox or publisher, without flooding the log (Q-39)."""

from __future__ import annotations

from collections import Counter
from math import inf

from .._base.clock import Seconds
from .._base.telemetry import FitzEvent
from .._gen.defaults import QUEUE_LOG_INTERVAL
from .._gen.names import EventName
from .engine import Engine


class Reporter:
    """Passes every event to the hook, and logs at most one of each name per interval."""

    def __init__(self, engine: Engine) -> None:
        self._engine = engine
        self._quiet_until: dict[EventName, Seconds] = {}
        self._omitted: Counter[EventName] = Counter()
        self._reported: set[tuple[EventName, str]] = set()

    def report_once(self, event: FitzEvent, kind: str = "") -> None:
        """Reports the first event of a name and kind, and no other."""
        if (event.name, kind) not in self._reported:
            self._reported.add((event.name, kind))
            self._engine.warn(event)

    def report(self, event: FitzEvent, detail: str = "") -> None:
        engine, name = self._engine, event.name
        if not engine.clock.reached(self._quiet_until.get(name, -inf)):
            self._omitted[name] += 1
            return engine.warn(event, None)
        self._quiet_until[name] = engine.clock.now() + QUEUE_LOG_INTERVAL
        omitted = self._omitted.pop(name, 0)
        engine.warn(event, f"{detail} ({omitted} more since the last record)" if omitted else detail)
