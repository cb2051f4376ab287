"""Holds new failures until no other call is busy, so that an `except` block knows all that it must undo (Q-172)."""

from __future__ import annotations

import asyncio
from collections import deque
from typing import Any, NamedTuple

from ..._base.clock import Seconds, first
from ..._gen.defaults import QUEUE_FAILURE_JOIN_MAX, QUEUE_WAIT_JOIN_MAX
from .failures import Failure
from .lifetime import Lifetime
from .order import Order
from .running import Running
from .step_warnings import StepWarnings


class Held(NamedTuple):
    result: asyncio.Future[Any]
    failure: Failure
    since: Seconds
    pause: Seconds
    """For how long no call must have been busy."""
    exempt: bool
    """Whether it overtakes the results that the journal holds."""


class HeldFailures:
    """The failures that the handler has not got, in the order of failing.

    One worker returns them all, so a wait holds back for them, and a cancelled call leaves no work behind.
    """

    def __init__(self, life: Lifetime, running: Running, order: Order, warnings: StepWarnings, pause: Seconds) -> None:
        self._life = life
        self._running = running
        self._order = order
        self._warnings = warnings
        self._pause = pause
        self._held = deque[Held]()

    def add(self, call: int, result: asyncio.Future[Any], failure: Failure, exempt: bool) -> None:
        """Holds the failure of the call with a number."""
        self._running.note_waiting(call)
        pause = 0 if self._running.has_run_alone(call) else self._pause  # another thread may be between two steps
        if not self._held:
            self._life.spawn(None, self._return_all)
        self._held.append(Held(result, failure, self._life.clock.now(), pause, exempt))

    async def _return_all(self) -> None:
        while self._held:
            in_time = await self._hold(self._held[0])
            for _ in range(1 if in_time else len(self._held)):  # the others have waited for the same overdue calls
                one = self._held.popleft()
                self._order.offer(one.result, one.failure, exempt=one.exempt)

    async def _hold(self, one: Held) -> bool:
        """Waits until a failure is due, or is no longer wanted. Returns false if the limit comes first."""
        clock, running, winding_down = self._life.clock, self._running, self._life.winding_down
        warn_at, limit = one.since + QUEUE_FAILURE_JOIN_MAX, one.since + QUEUE_WAIT_JOIN_MAX
        await self._order.idle()
        while not (one.result.done() or winding_down.done()):
            if (busy := running.busy_step) is None:
                until = running.idle_since + one.pause
                if clock.reached(until):
                    break
            elif clock.reached(limit):
                running.skip_busy()
                return False
            elif clock.reached(warn_at):
                self._warnings.delays_failure(busy)
                until = limit
            else:
                until = min(warn_at, limit)
            await first(clock, until - clock.now(), running.became_idle.next, one.result, winding_down)
            await self._order.let_handler_run()  # it also reacts to a cancellation, which is not a queued result
        return True
