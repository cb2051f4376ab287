"""The calls of a flow that can suspend its job: `wait`, `sleep` and `first` (Q-170, Q-174)."""

from __future__ import annotations

import asyncio
from functools import partial
from typing import TYPE_CHECKING, NamedTuple

from ..._gen.defaults import (
    FLOW_BACKGROUND_WAIT_MESSAGE,
    FLOW_OTHER_KIND_MESSAGE,
    FLOW_TIMER_AROUND_WAIT_MESSAGE,
    FLOW_UNFINISHED_WAIT_MESSAGE,
    FLOW_WAIT_IN_THREAD_MESSAGE,
    QUEUE_WAIT_JOIN_MAX,
)
from ..._gen.queue import QueueAwaitState, QueueStepState
from .awaits import anyio_deadline
from .errors import Rejected, Stopped

if TYPE_CHECKING:
    from .run import Run


class Received(NamedTuple):
    name: str
    step: str
    value: bytes | None
    """None after the timeout."""


class WaitCall:
    """One wait. It is the same whether its step is listed or not, apart from the request."""

    def __init__(self, run: Run, step: str, timeout: int | None, ordered: bool) -> None:
        self._run = run
        self._ordered = ordered
        self._step = step
        self._timeout = timeout
        self._caller = asyncio.current_task()
        self._deadline = anyio_deadline()
        self._result: asyncio.Future[Received] = asyncio.get_running_loop().create_future()

    async def one(self, name: str) -> Received:
        async def work() -> None:
            await self._hold_back()
            self._return(Received(name, self._step, await self._value(self._step, self._timeout)))

        self._run.life.spawn(self._step, work)
        return await self._receive()

    async def first(self, names: dict[str, str]) -> Received:
        """names has the name of each step that can win."""

        async def work() -> None:
            await self._hold_back()
            if (winner := await self._value(self._step, self._timeout, tuple(names))) is None:
                return self._return(Received("", self._step, None))
            if (name := names.get(winner.decode(errors="replace"))) is None:
                raise Rejected(self._step, FLOW_OTHER_KIND_MESSAGE)
            step = self._run.names.take(name, self._ordered)
            self._return(Received(name, step, await self._value(step, None)))

        self._run.life.spawn(self._step, work)
        return await self._receive()

    async def _receive(self) -> Received:
        run = self._run
        run.waiting = self._step  # stays if the wait is cancelled
        received = await run.life.receive(self._result)
        run.waiting = None
        run.order.note_returned(received.step)
        return received

    def _return(self, received: Received) -> None:
        if not self._result.done():
            self._result.set_result(received)

    async def _hold_back(self) -> None:
        """Lets running calls finish, and the handler react to them. A suspension would hide its next call or error."""
        life = self._run.life
        join = partial(life.join, QUEUE_WAIT_JOIN_MAX, life.winding_down.done, overdue_too=False)
        if not await join():
            self._run.running.skip_busy()
            await join()  # the handler gets the failures that were held for those calls
        await self._run.order.let_handler_run()

    def _check_wanted(self) -> None:
        self._run.life.check_live()
        if self._result.cancelled():
            raise Stopped

    async def _value(self, step: str, timeout: int | None, any_of: tuple[str, ...] | None = None) -> bytes | None:
        run = self._run
        self._check_wanted()
        if (listed := run.listed.get(step)) is not None and listed.closed:
            if listed.failure is not None:
                raise Rejected(step, FLOW_OTHER_KIND_MESSAGE)
            return None if listed.timed_out else await run.requests.value_of(listed)
        if listed is None or listed.state is not QueueStepState.DONE:
            run.warn_of_unreached_step()
        await run.failures.store(run.failures.count)
        self._check_wanted()
        if run.life.is_detached(self._caller):  # a suspension would silently cancel the code that runs meanwhile
            raise Rejected(self._step, FLOW_UNFINISHED_WAIT_MESSAGE)
        under_timer = run.life.is_under_timer(self._caller, self._deadline)
        if under_timer and self._timeout is None:
            raise Rejected(self._step, FLOW_TIMER_AROUND_WAIT_MESSAGE)
        # Valid code looks the same if it joins the wait later or through an event, so this is only reported.
        in_background = under_timer or run.life.has_code_beside(self._caller)
        reply = await run.requests.await_step(step, timeout, any_of)
        if reply.state is QueueAwaitState.SUSPENDED and in_background:
            run.warnings.suspended_in_background(self._step, FLOW_BACKGROUND_WAIT_MESSAGE)
        elif reply.state is QueueAwaitState.SUSPENDED and not self._ordered:
            run.warnings.suspended_in_background(self._step, FLOW_WAIT_IN_THREAD_MESSAGE)
        run.life.check_live()
        return None if reply.state is QueueAwaitState.TIMED_OUT else await run.requests.value_of(reply)
