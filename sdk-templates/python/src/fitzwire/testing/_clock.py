from __future__ import annotations

import asyncio
from bisect import bisect_left, insort
from collections.abc import Awaitable, Callable
from datetime import datetime, timedelta
from operator import attrgetter
from typing import Final, NamedTuple, TypeVar

from .._base.clock import TICK, Clock, Seconds, sleep

T = TypeVar("T")

TURNS: Final = 50
"""Turns of an event loop that does not show what it has to do, after which it has done it."""


async def settle() -> None:
    """Waits until everything has happened that waits for no timer and no network."""
    ready = getattr(asyncio.get_running_loop(), "_ready", None)  # what asyncio's own loops have to do
    for _ in range(TURNS) if ready is None else iter(lambda: bool(ready), False):
        await asyncio.sleep(0)


class Timer(NamedTuple):
    due: Seconds
    callback: Callable[[], object]


DUE: Final = attrgetter("due")


class ManualClock(Clock):
    """A clock that moves only when a test moves it. Everything that a client measures follows it."""

    def __init__(self) -> None:
        self._now = 0.0
        self._wall = super().wall()
        self._timers: list[Timer] = []  # in the order in which they are due

    def now(self) -> Seconds:
        return self._now

    def wall(self) -> datetime:
        """Returns the time of day, which moves with `advance`."""
        return self._wall + timedelta(seconds=self._now)

    def shift_wall(self, by: Seconds) -> None:
        """Moves the time of day, as when the clock of a machine is corrected. No deadline notices."""
        self._wall += timedelta(seconds=by)

    def call_later(self, delay: Seconds, callback: Callable[[], object]) -> Callable[[], None]:
        timer = Timer(self._now + max(delay, 0), callback)
        insort(self._timers, timer, key=DUE)

        def stop() -> None:
            for place in range(bisect_left(self._timers, timer.due, key=DUE), len(self._timers)):
                if self._timers[place] is timer:
                    del self._timers[place]
                    return
                if self._timers[place].due > timer.due:
                    return

        return stop

    @property
    def pending(self) -> int:
        """How many timers are pending."""
        return len(self._timers)

    @property
    def next(self) -> Seconds | None:
        """Time until the earliest timer is due, None when none is pending."""
        return self._timers[0].due - self._now if self._timers else None

    def advance(self, by: Seconds) -> None:
        """Moves the clock forward.

        Timers that become due are called before it returns, in the order of their instants, each while the clock is at
        its instant. Tasks that they wake continue after it has returned.
        """
        end = self._now + by
        while self._timers and self._timers[0].due <= end + TICK:
            timer = self._timers.pop(0)
            self._now = max(self._now, timer.due)
            timer.callback()
        self._now = max(self._now, end)

    async def pass_time(self, by: Seconds) -> None:
        """Lets time pass, from timer to timer: what one causes has happened before the next one is due."""
        await self.until(sleep(self, by))

    async def until(self, event: Awaitable[T]) -> T:
        """Lets time pass until something has happened, and returns its result."""
        happening = asyncio.ensure_future(event)
        try:
            while True:
                await settle()
                if happening.done():
                    return happening.result()
                if self.next is None:
                    raise RuntimeError("no timer is pending, and nothing has happened")
                self.advance(self.next)
        finally:
            happening.cancel()
