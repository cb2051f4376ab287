"""Returns results one at a time, so that a race of steps has the same winner in every run (Q-174)."""

from __future__ import annotations

import asyncio
from heapq import heappop, heappush
from itertools import count
from math import inf
from typing import Any, Final

from ..._base.clock import Bell
from .turns import Turns

REACTION_TURNS: Final = 16
"""The turns of the event loop in which a handler reacts to a result. asyncio cannot tell when some tasks are idle.
A result takes two turns to pass each nested `gather`, `wait`, `wait_for` or `TaskGroup`, and a new task takes one.
"""


class Arrival(asyncio.Future[bytes]):
    """Takes the place of a large value in the queue."""


class Order:
    """The queue of results that are ready."""

    def __init__(self, turns: Turns, reaction_turns: int) -> None:
        self.returned: int = 0
        """How many results the handler has got."""
        self.last: str | None = None
        """The step of the latest one."""
        self._turns = turns
        self._reaction_turns = reaction_turns
        self._next_turn = 0  # no result is returned before it
        self._ready: list[tuple[float, int, asyncio.Future[Any], object]] = []
        self._arrivals = count()
        self._busy = False
        self._became_idle = Bell()

    def offer(self, future: asyncio.Future[Any], result: object, position: int | None = None) -> None:
        """Queues a result. One with a position in the listing precedes new ones."""
        heappush(self._ready, (inf if position is None else position, next(self._arrivals), future, result))
        if position is not None:  # the call for an earlier position may be about to begin
            self._postpone()
        self._start()

    def reserve(self, future: asyncio.Future[Any], position: int | None) -> Arrival:
        """Queues a value that is being fetched. Later results wait for it, unless its call is cancelled (Q-219)."""
        arrival = Arrival()
        future.add_done_callback(lambda _: arrival.cancel())
        self.offer(future, arrival, position)
        return arrival

    def note_returned(self, step: str) -> None:
        self.returned += 1
        self.last = step

    async def idle(self) -> None:
        """Returns when the handler has got all results that are ready, and has reacted to them."""
        while self._busy:
            await self._became_idle.wait()

    async def let_handler_run(self) -> None:
        """Is `idle`, but gives the handler its turns even if no result is ready."""
        self._postpone()
        self._start()
        await self.idle()

    def _start(self) -> None:
        if not self._busy:
            self._busy = True
            asyncio.get_running_loop().call_soon(self._return_next)

    def _postpone(self) -> None:
        self._next_turn = self._turns.now + self._reaction_turns

    def _return_next(self) -> None:
        if self._turns.now < self._next_turn:
            return self._turns.call_at(self._next_turn, self._return_next)
        if not self._ready:
            self._busy = False
            return self._became_idle.ring()
        _, _, future, result = self._ready[0]
        if isinstance(result, Arrival) and not result.done():
            return result.add_done_callback(lambda _: self._return_next())
        heappop(self._ready)
        if not future.done():
            future.set_result(result.result() if isinstance(result, Arrival) else result)
            self._postpone()
        asyncio.get_running_loop().call_soon(self._return_next)
