from __future__ import annotations

import asyncio
import time
from collections.abc import Awaitable, Callable
from datetime import UTC, datetime
from math import inf
from typing import Any, Final, TypeAlias, TypeVar

T = TypeVar("T")

Seconds: TypeAlias = float

AWAKE: Final = 5.0
"""How long a timer of the event loop is relied on, in seconds: it may stand still while the machine sleeps (L-104)."""

# Linux has a clock of its own that runs on while the machine sleeps, elsewhere the monotonic one is such a clock
# (L-103).
SLEEPLESS: Final[int | None] = getattr(time, "CLOCK_BOOTTIME", getattr(time, "CLOCK_MONOTONIC", None))


TICK: Final = 1e-6
"""Instants that are closer together are the same, because sums of fractions are not exact."""


class Clock:
    """The source of every time that a client measures. Tests replace it."""

    def now(self) -> Seconds:
        """Returns the time since some fixed instant. It never goes back, whatever happens to the time of day."""
        return time.monotonic() if SLEEPLESS is None else time.clock_gettime(SLEEPLESS)

    def reached(self, instant: Seconds) -> bool:
        """Whether an instant has come."""
        return self.now() > instant - TICK

    def call_later(self, delay: Seconds, callback: Callable[[], object]) -> Callable[[], None]:
        """Calls back once, when the delay has passed: maybe late, never early. Returns what prevents the call."""
        loop = asyncio.get_running_loop()
        due = self.now() + delay

        def look() -> None:
            nonlocal timer
            left = due - self.now()
            if left <= 0:
                callback()
            else:
                timer = loop.call_later(min(left, AWAKE), look)

        timer = loop.call_later(min(delay, AWAKE), look)
        return lambda: timer.cancel()

    def wall(self) -> datetime:
        """Returns the time of day, on which no deadline depends."""
        return datetime.now(UTC)


async def first(clock: Clock, timeout: Seconds | None, *events: asyncio.Future[Any]) -> None:
    """Waits until one of the futures is done, at most for so long. They stay as they are."""
    arrived: asyncio.Future[None] = asyncio.get_running_loop().create_future()

    def arrive(_: object = None) -> None:
        if not arrived.done():
            arrived.set_result(None)

    stop = clock.call_later(timeout, arrive) if timeout is not None else None
    for event in events:
        event.add_done_callback(arrive)
    try:
        await arrived
    finally:
        if stop is not None:
            stop()
        for event in events:
            event.remove_done_callback(arrive)


async def sleep(clock: Clock, delay: Seconds) -> None:
    await first(clock, delay)


async def foreign(work: Awaitable[T]) -> T:
    """Awaits work of the program, which may be cancelled although nobody cancels this task: that is a failure of it."""
    task = asyncio.current_task()
    try:
        return await work
    except asyncio.CancelledError as error:
        if task is None or task.cancelling() > 0:
            raise
        raise RuntimeError("it was cancelled") from error


class Bell:
    """Something that happens again and again."""

    __slots__ = ("_next",)

    def __init__(self) -> None:
        self._next: asyncio.Future[None] | None = None  # made on demand, so that ringing for nobody is free

    @property
    def next(self) -> asyncio.Future[None]:
        if self._next is None:
            self._next = asyncio.get_running_loop().create_future()
        return self._next

    async def wait(self) -> None:
        await asyncio.shield(self.next)

    def ring(self) -> None:
        if self._next is not None:
            self._next.set_result(None)
            self._next = None


class Alarm:
    """One timer for many deadlines. It calls back at the earliest one, and the callback sets those that remain."""

    __slots__ = ("_at", "_callback", "_clock", "_stop")

    def __init__(self, clock: Clock, callback: Callable[[], None]) -> None:
        self._clock = clock
        self._callback = callback
        self._at: Seconds = inf
        self._stop: Callable[[], None] | None = None

    def set(self, instant: Seconds) -> None:
        """Makes the alarm go off no later than an instant."""
        if instant >= self._at:
            return
        self.clear()
        self._at = instant
        if self._clock.reached(instant):
            self._stop = asyncio.get_running_loop().call_soon(self._ring).cancel
        else:
            self._stop = self._clock.call_later(instant - self._clock.now(), self._ring)

    def clear(self) -> None:
        if self._stop is not None:
            self._stop()
        self._at, self._stop = inf, None

    def _ring(self) -> None:
        self._at, self._stop = inf, None
        self._callback()


class Scope:
    """Runs a block that can be ended from outside.

    As `asyncio.timeout` does, it cancels the task of the block, and raises an error of its own in place of the
    CancelledError. Any other error of the block wins.
    """

    __slots__ = ("_before", "_cancelled", "_task", "reason")

    def __init__(self) -> None:
        self.reason: Exception | None = None
        self._task: asyncio.Task[Any] | None = None
        self._before = 0
        self._cancelled = False

    def end(self, reason: Exception) -> None:
        """Ends the block with an error. Only the first one counts."""
        if self.reason is None:
            self.reason = reason
            # A task that cancelled itself could leave the block before the cancellation arrives.
            asyncio.get_running_loop().call_soon(self._cancel)

    def end_now(self, reason: Exception) -> None:
        """Is `end` without the delay, for another task. The block sees all cancellations of one turn as one."""
        if self.reason is None:
            self.reason = reason
            self._cancel()

    def _cancel(self) -> None:
        if self._task is not None:
            self._cancelled = self._task.cancel()

    async def __aenter__(self) -> Scope:
        if self.reason is not None:
            raise self.reason
        task = asyncio.current_task()
        assert task is not None
        self._before = task.cancelling()
        self._task = task
        return self

    async def __aexit__(self, kind: type[BaseException] | None, error: BaseException | None, trace: object) -> None:
        task, self._task = self._task, None
        if not self._cancelled or task is None or self.reason is None:
            return
        others = task.uncancel() > self._before  # somebody else has cancelled the task too
        if isinstance(error, asyncio.CancelledError) and not others:
            raise self.reason from None
