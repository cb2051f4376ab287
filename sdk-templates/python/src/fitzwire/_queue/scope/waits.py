"""The calls of a flow that can suspend its job: `wait`, `sleep` and `first` (Q-170, Q-174, Q-231)."""

from __future__ import annotations

import asyncio
from functools import partial
from typing import TYPE_CHECKING, NamedTuple

from ..._base.clock import Bell, first
from ..._gen.defaults import (
    FLOW_BACKGROUND_WAIT_MESSAGE,
    FLOW_OTHER_KIND_MESSAGE,
    FLOW_TIMER_BESIDE_WAIT_MESSAGE,
    FLOW_UNFINISHED_WAIT_MESSAGE,
    FLOW_WAIT_IN_THREAD_MESSAGE,
    QUEUE_WAIT_JOIN_MAX,
)
from ..._gen.queue import QueueAwaitState, QueueStepState
from .awaits import Pause, anyio_deadline
from .errors import Rejected, Stopped
from .journal import Call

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
        self._call = Call(step, True)
        self._entry = run.journal.enter(self._call, not ordered)
        self._caller = asyncio.current_task()
        self._deadline = anyio_deadline()
        self._result: asyncio.Future[Received] = asyncio.get_running_loop().create_future()

    async def one(self, name: str) -> Received:
        async def work() -> None:
            await self._hold_back()
            self._return(Received(name, self._step, await self._value(self._step, self._timeout)))

        self._run.life.spawn(self._step, work, is_wait=True)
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

        self._run.life.spawn(self._step, work, is_wait=True)
        return await self._receive()

    async def _receive(self) -> Received:
        run = self._run
        run.waits[self._step] = None  # stays if the wait is cancelled
        received = await run.life.receive(self._result)
        del run.waits[self._step]
        run.order.note_returned(received.step, self._call)
        return received

    def _return(self, received: Received) -> None:
        if not self._result.done():
            self._result.set_result(received)

    def _is_done(self, step: str) -> bool:
        return (listed := self._run.listed.get(step)) is not None and listed.state is QueueStepState.DONE

    async def _hold_back(self) -> None:
        """Waits for the calls of earlier runs that must precede this wait's request or result, and for running ones."""
        life, journal = self._run.life, self._run.journal
        listed = self._run.listed.get(self._step)
        is_replayed = journal.lists(self._call) and self._is_done(self._step)
        if not (is_replayed or (listed is not None and listed.closed)) and journal.holds_call(not self._ordered):
            await journal.admit(self._step, not self._ordered, self._result)
        while True:
            await self._join_calls()
            if life.winding_down.done() or self._result.done():
                return
            if is_replayed and journal.holds_results:
                journal.hold_result((freed := Bell()).ring)
                await first(life.clock, None, freed.next, self._result, life.winding_down)
            elif not life.has_punctual_work:  # a call that the journal has held may have resumed
                return

    async def _join_calls(self) -> None:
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
        with run.journal.progress:
            if (listed := run.listed.get(step)) is None or not listed.closed:
                return await self._request(step, timeout, any_of)
            if listed.failure is not None:
                raise Rejected(step, FLOW_OTHER_KIND_MESSAGE)
            return None if listed.timed_out else await run.requests.value_of(listed)

    async def _request(self, step: str, timeout: int | None, any_of: tuple[str, ...] | None) -> bytes | None:
        run, is_own = self._run, step == self._step  # otherwise it is the winner of a `first`, which is done
        await run.failures.store(run.failures.count)
        self._check_wanted()
        if run.life.is_detached(self._caller):  # a suspension would silently cancel the code that runs meanwhile
            raise Rejected(self._step, FLOW_UNFINISHED_WAIT_MESSAGE)
        pauses = run.life.pauses_beside(self._caller)
        may_suspend = is_own and timeout != 0 and not any(map(self._is_done, (step, *(any_of or ()))))
        if may_suspend and (Pause.SLEEP in pauses or run.life.is_under_timer(self._caller, self._deadline)):
            raise Rejected(self._step, FLOW_TIMER_BESIDE_WAIT_MESSAGE)
        reply = await run.requests.await_step(step, timeout, any_of, self._entry if is_own else None)
        # Valid code looks the same if it joins the wait later or through an event, so this is only reported.
        if reply.state is QueueAwaitState.SUSPENDED and pauses:
            run.warnings.suspended_in_background(self._step, FLOW_BACKGROUND_WAIT_MESSAGE)
        elif reply.state is QueueAwaitState.SUSPENDED and not self._ordered:
            run.warnings.suspended_in_background(self._step, FLOW_WAIT_IN_THREAD_MESSAGE)
        run.life.check_live()
        return None if reply.state is QueueAwaitState.TIMED_OUT else await run.requests.value_of(reply)
