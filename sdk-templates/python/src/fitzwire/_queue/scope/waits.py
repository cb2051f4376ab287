"""The calls of a flow that can suspend its job: `wait`, `sleep` and `first` (Q-170, Q-174, Q-231)."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from dataclasses import replace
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
from .errors import CancelDue, OtherKind, Rejected, Stopped
from .failures import cancellation_of
from .journal import Call
from .requests import WaitLimit
from .result import Result

if TYPE_CHECKING:
    from .run import Run


class Received(NamedTuple):
    name: str
    step: str
    value: bytes | None
    """None after the timeout."""


class EndingCall:
    """A call that can end the delivery. It lets running calls finish first, and no other call may begin during it."""

    def __init__(self, run: Run, step: str) -> None:
        self._run = run
        self._step = step
        self._caller = asyncio.current_task()
        self._result = Result[Received | None]()
        """None stands for a graceful cancel."""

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
        if self._result.done():
            raise Stopped

    async def _prepare_request(self) -> None:
        run = self._run
        await run.failures.store(run.failures.count)
        self._check_wanted()
        if run.life.is_detached(self._caller):  # a suspension would silently cancel the code that runs meanwhile
            raise Rejected(self._step, FLOW_UNFINISHED_WAIT_MESSAGE)

    def cancel_beside(self, number: int) -> bool:
        """Fails the call because a graceful cancel has failed the step with this number, for which it held back.

        Otherwise the clean-up would begin during a wait, and be rejected. Returns false if the call had its result.
        """
        if self._result.done():
            return False
        del self._run.waits[self._step]
        self._result.set_result(None)
        return True


class WaitCall(EndingCall):
    """One wait. It is the same whether its step is listed or not, apart from the request."""

    def __init__(self, run: Run, step: str, limit: WaitLimit, ordered: bool, shield: bool) -> None:
        super().__init__(run, step)
        self._ordered = ordered
        self._shield = shield
        self._limit = limit
        self._call = Call(step, True)
        self._entry = run.journal.enter(self._call, not ordered)
        self._deadline = anyio_deadline()

    async def one(self, name: str) -> Received:
        async def outcome() -> Received:
            return Received(name, self._step, await self._value(self._step, self._limit))

        return await self._receive(outcome)

    async def first(self, names: dict[str, str]) -> Received:
        """names has the name of each step that can win."""

        async def outcome() -> Received:
            if (winner := await self._value(self._step, self._limit, tuple(names))) is None:
                return Received("", self._step, None)
            if (name := names.get(winner.decode(errors="replace"))) is None:
                raise Rejected(self._step, FLOW_OTHER_KIND_MESSAGE)
            step = self._run.names.take(name, self._ordered)
            return Received(name, step, await self._value(step, WaitLimit()))

        return await self._receive(outcome)

    async def _receive(self, outcome: Callable[[], Awaitable[Received]]) -> Received:
        run = self._run

        async def work() -> None:
            await self._hold_back()
            try:
                received = await outcome()
            except CancelDue:
                run.cancellation.request()
                received = None
            if not self._result.done():
                self._result.set_result(received)

        run.life.spawn(self._step, work, is_wait=True)
        run.waits[self._step] = self  # stays if the wait is cancelled
        if self._shield:
            run.protect_clean_up(self._result)
        received = await run.life.receive(self._result)
        if run.waits.pop(self._step, None) is not None:  # or `cancel_beside` has ended it, and no entry may follow it
            run.order.note_returned(self._step if received is None else received.step, self._call)
        if received is None:
            raise run.cancellation.deliver(self._step)
        return received

    def cancel_beside(self, number: int) -> bool:
        run = self._run
        if self._is_replayed or not super().cancel_beside(number):
            return False
        if not self._is_done(self._step):  # closes the step, so that a late signal does not seem to answer it
            run.failures.add(replace(cancellation_of(self._step), optional=True), number, run.order.last)
        return True

    def _is_done(self, step: str) -> bool:
        listed = self._run.listed.get(step)
        return listed is not None and (listed.state is QueueStepState.DONE or bool(listed.cancelled))

    @property
    def _is_replayed(self) -> bool:
        return self._run.journal.lists(self._call) and self._is_done(self._step)

    async def _hold_back(self) -> None:
        """Waits for the calls of earlier runs that must precede this wait's request or result, and for running ones."""
        life, journal = self._run.life, self._run.journal
        listed = self._run.listed.get(self._step)
        is_replayed = self._is_replayed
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

    async def _value(self, step: str, limit: WaitLimit, any_of: tuple[str, ...] | None = None) -> bytes | None:
        run = self._run
        self._check_wanted()
        with run.journal.progress:
            if (listed := run.listed.get(step)) is not None and listed.cancelled:
                raise CancelDue
            if listed is None or not listed.closed:
                return await self._request(step, limit, any_of)
            if listed.failure is not None:
                raise OtherKind(step)
            return None if listed.timed_out else await run.requests.value_of(listed)

    async def _request(self, step: str, limit: WaitLimit, any_of: tuple[str, ...] | None) -> bytes | None:
        run, is_own = self._run, step == self._step  # otherwise it is the winner of a `first`, which is done
        await self._prepare_request()
        pauses = run.life.pauses_beside(self._caller)
        may_suspend = is_own and limit.timeout != 0 and not any(map(self._is_done, (step, *(any_of or ()))))
        if may_suspend and (Pause.SLEEP in pauses or run.life.is_under_timer(self._caller, self._deadline)):
            raise Rejected(self._step, FLOW_TIMER_BESIDE_WAIT_MESSAGE)
        # A suspension would stop other branches and timers, so a stay would change what the code does.
        may_stay = may_suspend and self._ordered and not pauses and not run.life.has_outer_timer
        entry = self._entry if is_own else None
        reply = await run.requests.await_step(step, limit, any_of, entry, may_stay, self._shield)
        # Valid code looks the same if it joins the wait later or through an event, so this is only reported.
        if reply.state is QueueAwaitState.SUSPENDED and pauses:
            run.warnings.suspended_in_background(self._step, FLOW_BACKGROUND_WAIT_MESSAGE)
        elif reply.state is QueueAwaitState.SUSPENDED and not self._ordered:
            run.warnings.suspended_in_background(self._step, FLOW_WAIT_IN_THREAD_MESSAGE)
        run.life.check_live()
        if reply.stayed:
            run.journal.note_stayed()
        return None if reply.state is QueueAwaitState.TIMED_OUT else await run.requests.value_of(reply)
