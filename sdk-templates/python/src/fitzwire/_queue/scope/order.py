"""Returns results one at a time, so that a race of steps has the same winner in every run (Q-174, Q-232)."""

from __future__ import annotations

import asyncio
from heapq import heappop, heappush
from itertools import count
from math import inf
from typing import Any, TypeAlias

from ..._base.clock import Bell
from ..._gen.defaults import FLOW_RESULT_GAP
from .journal import Call, Journal
from .turns import REACTION_TURNS, Turns

Ready: TypeAlias = list[tuple[float, int, asyncio.Future[Any], object]]
"""A heap of results with their calls' futures, by position in the listing and then by arrival."""


class Arrival(asyncio.Future[bytes]):
    """Takes the place of a large value in the queue."""


class Order:
    """The queue of results that are ready."""

    def __init__(self, turns: Turns, journal: Journal, blocking: bool) -> None:
        self.returned: int = 0
        """How many results the handler has got."""
        self.last: str | None = None
        """The step of the latest one."""
        self._turns = turns
        self._journal = journal
        self._blocking = blocking
        self._reaction_turns = 0 if blocking else REACTION_TURNS  # threads do not react in turns
        self._next_turn = 0  # no result is returned before it
        self._gap_until = 0.0  # nor before this time of the event loop, unless a call comes
        self._gap_timer: asyncio.TimerHandle | None = None
        self._in_line: Ready = []  # the journal can hold these results
        self._exempt: Ready = []
        self._arrivals = count()
        self._busy = False
        self._became_idle = Bell()

    def offer(
        self, future: asyncio.Future[Any], result: object, position: int | None = None, exempt: bool = False
    ) -> None:
        """Queues a result. One with a position in the listing precedes new ones.

        An exempt result overtakes those that the journal holds, because the missing call may come after it.
        """
        ready = self._exempt if exempt else self._in_line
        heappush(ready, (inf if position is None else position, next(self._arrivals), future, result))
        if position is not None:  # the call for an earlier position may be about to begin
            self._postpone()
        self._start()

    def reserve(self, future: asyncio.Future[Any], position: int | None, exempt: bool) -> Arrival:
        """Queues a value that is being fetched. Later results wait for it, unless its call is cancelled (Q-219)."""
        arrival = Arrival()
        future.add_done_callback(lambda _: arrival.cancel())
        self.offer(future, arrival, position, exempt)
        return arrival

    def note_returned(self, step: str, call: Call) -> None:
        """Notes the step whose result a call has returned. They differ for the winner of a `first`."""
        self.returned += 1
        self.last = step
        self._journal.note_returned(call)

    def note_call(self) -> None:
        """Takes a thread's call for its reaction to the last result."""
        self._gap_until = 0.0
        if self._gap_timer is not None:
            self._gap_timer.cancel()
            asyncio.get_running_loop().call_soon(self._return_next)
            self._gap_timer = None

    async def idle(self) -> None:
        """Returns when the handler has got all results that are ready and not held, and has reacted to them."""
        while self._busy:
            await self._became_idle.wait()

    async def let_handler_run(self) -> None:
        """Is `idle`, but gives the handler its turns even if no result is ready."""
        self._resume()
        await self.idle()

    def _resume(self) -> None:
        self._postpone()
        self._start()

    def _start(self) -> None:
        if not self._busy:
            self._busy = True
            asyncio.get_running_loop().call_soon(self._return_next)

    def _postpone(self) -> None:
        self._next_turn = self._turns.now + self._reaction_turns

    def _next_heap(self) -> Ready:
        """Returns the heap whose first result is next, which is empty if there is none."""
        in_line, exempt = self._in_line, self._exempt
        while in_line and in_line[0][2].done():  # its call is cancelled
            heappop(in_line)
        if in_line and in_line[0][0] != inf and self._journal.holds_results:
            self._journal.hold_result(self._resume)
            return exempt
        return exempt if not in_line or (exempt and exempt[0] < in_line[0]) else in_line

    def _end_gap(self) -> None:
        self._gap_until, self._gap_timer = 0.0, None
        self._return_next()

    def _return_next(self) -> None:
        if self._turns.now < self._next_turn:
            return self._turns.call_at(self._next_turn, self._return_next)
        if not (ready := self._next_heap()):
            self._busy = False
            return self._became_idle.ring()
        loop = asyncio.get_running_loop()
        if self._gap_until > loop.time():  # threads are scheduled in real time, whatever the client's clock says
            self._gap_timer = loop.call_at(self._gap_until, self._end_gap)
            return None
        _, _, future, result = ready[0]
        if isinstance(result, Arrival) and not result.done():
            return result.add_done_callback(lambda _: self._return_next())
        heappop(ready)
        if not future.done():
            future.set_result(result.result() if isinstance(result, Arrival) else result)
            self._postpone()
            if self._blocking:
                self._gap_until = loop.time() + FLOW_RESULT_GAP
        loop.call_soon(self._return_next)
