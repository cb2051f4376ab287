"""Keeps an undo from overtaking the work that it undoes (Q-172)."""

from __future__ import annotations

import asyncio
from collections import OrderedDict, deque
from typing import NamedTuple


class Barrier(NamedTuple):
    """Stands for the calls that were running when a failure was returned."""

    below: int
    """Those calls have lower numbers, and all later calls have this one or a higher one."""
    cleared: asyncio.Future[None]
    """Done when none of them runs."""


class Running:
    """The steps and sends whose results the handler has not got, numbered in the order of their calls."""

    def __init__(self) -> None:
        self._next = 0
        self._numbers = OrderedDict[int, None]()
        self._barriers = deque[Barrier]()  # not yet cleared, oldest first

    def begin(self) -> tuple[int, Barrier | None]:
        """Returns a new call's number, and the barrier that its function must wait for."""
        number = self._next
        self._next += 1
        self._numbers[number] = None
        return number, self._barriers[-1] if self._barriers else None

    def end(self, number: int) -> None:
        """Notes that no call needs to wait for this one. It may be called repeatedly."""
        self._numbers.pop(number, None)
        oldest = next(iter(self._numbers), self._next)
        while self._barriers and self._barriers[0].below <= oldest:
            self._barriers.popleft().cleared.set_result(None)

    def note_failure(self) -> None:
        """Makes later calls wait for those that are running."""
        if self._numbers:
            self._barriers.append(Barrier(self._next, asyncio.get_running_loop().create_future()))

    def skip(self, barrier: Barrier) -> None:
        """Clears a barrier whose calls are overdue, so that each later call does not wait for them again."""
        while not barrier.cleared.done():
            self.end(next(iter(self._numbers)))
