"""Tracks the running steps and sends, for the failures and the undos that wait for them (Q-172)."""

from __future__ import annotations

import asyncio
from collections import OrderedDict, deque
from itertools import takewhile
from typing import NamedTuple

from ..._base.clock import Bell, Seconds
from .lifetime import Lifetime
from .step_warnings import StepWarnings


class Barrier(NamedTuple):
    """Stands for the calls that were running when a failure was returned."""

    below: int
    """Those calls have lower numbers, and all later calls have this one or a higher one."""
    cleared: asyncio.Future[None]
    """Done when none of them runs."""
    waiting: list[int]
    """The calls whose functions wait for that."""


class Running:
    """The steps and sends whose results the handler has not got, numbered in the order of their calls.

    Such a call is busy unless it waits for other calls, because its failure is held, it is behind a barrier, or the
    journal holds it. A cancelled call is not busy either, but barriers wait for it until its function has ended.
    """

    def __init__(self, life: Lifetime, warnings: StepWarnings) -> None:
        self.became_idle: Bell = Bell()
        """Rings when the last busy call stops being busy."""
        self.idle_since: Seconds = life.clock.now()
        """When that last happened."""
        self.has_failed: bool = False
        """Whether the handler has got a failure or cancelled a step."""
        self._life = life
        self._warnings = warnings
        self._next = 0
        self._last_concurrent = -1  # the latest call that began while another was running
        self._steps = OrderedDict[int, str]()
        self._busy = OrderedDict[int, str]()
        self._barriers = deque[Barrier]()  # not yet cleared, oldest first

    @property
    def busy_step(self) -> str | None:
        """The step that has been busy for the longest time."""
        return next(iter(self._busy.values()), None)

    def has_run_alone(self, number: int) -> bool:
        """Whether no other call has run at the same time as this one, which still runs."""
        return number > self._last_concurrent

    def begin(self, step: str) -> tuple[int, Barrier | None]:
        """Returns a new call's number, and the barrier that its function must wait for."""
        number = self._next
        self._next += 1
        if self._steps:
            self._last_concurrent = number
        self._steps[number] = self._busy[number] = step
        return number, self._barriers[-1] if self._barriers else None

    def note_waiting(self, number: int) -> None:
        """Notes that a call is no longer busy, although barriers still wait for it."""
        if self._busy.pop(number, None) is not None and not self._busy:
            self.idle_since = self._life.clock.now()
            self.became_idle.ring()

    def note_resumed(self, number: int) -> None:
        """Notes that a call is busy again."""
        if number in self._steps:
            self._busy[number] = self._steps[number]

    def note_behind(self, number: int, barrier: Barrier) -> None:
        """Notes that a call is not busy until its barrier is cleared."""
        if not barrier.cleared.done():
            barrier.waiting.append(number)
            self.note_waiting(number)

    def end(self, number: int) -> None:
        """Notes that nothing needs to wait for this call. It may be called repeatedly."""
        self._steps.pop(number, None)
        oldest = next(iter(self._steps), self._next)
        while self._barriers and self._barriers[0].below <= oldest:
            barrier = self._barriers.popleft()
            self._busy.update((one, self._steps[one]) for one in barrier.waiting if one in self._steps)
            barrier.cleared.set_result(None)
        self.note_waiting(number)

    def note_failure(self) -> None:
        """Makes later calls wait for those that are running."""
        self.has_failed = True
        if self._steps:
            self._barriers.append(Barrier(self._next, asyncio.get_running_loop().create_future(), []))

    def skip(self, barrier: Barrier) -> None:
        """Clears a barrier whose calls are overdue."""
        self._skip(list(takewhile(lambda number: number < barrier.below, self._steps)))

    def skip_busy(self) -> None:
        """Ends the busy calls, which are overdue."""
        self._skip(list(self._busy))

    def _skip(self, numbers: list[int]) -> None:
        """Warns of calls that have outlasted queue_wait_join_max. No failure, function or wait waits for them again."""
        self._warnings.outlasted("queue_wait_join_max")
        self._life.note_overdue({self._steps[number] for number in numbers})
        for number in numbers:
            self.end(number)
