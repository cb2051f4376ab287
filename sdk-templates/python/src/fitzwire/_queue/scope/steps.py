"""The calls of a flow that have a function: `step` and `send` (Q-171 to Q-174)."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING, Any, Final

from ..._base.clock import Seconds
from ..._base.error import FitzError
from ..._core.method import SECOND_MS
from ..._gen.defaults import (
    FLOW_ABANDONED_GRACE,
    FLOW_NOT_ABANDONED_MESSAGE,
    FLOW_OTHER_KIND_MESSAGE,
    FLOW_RACE_TIME,
    FLOW_SENT_IN_PART_MESSAGE,
    FLOW_SENT_NOTHING_MESSAGE,
    QUEUE_WAIT_JOIN_MAX,
)
from ..._gen.queue import QueueStep, QueueStepState
from ..._gen.queue_methods import QueueParent
from .awaits import is_stray
from .errors import Rejected, Stopped, wrapped
from .failures import Failure, abandoned, details
from .order import Arrival
from .requests import has_value
from .tries import Function, Limits
from .values import Values

if TYPE_CHECKING:
    from .run import Run


class Result(asyncio.Future[bytes | Failure]):
    """Reports its cancellation at once, because the handler's next call can begin in the same turn."""

    on_cancel: Callable[[], None] | None = None

    def cancel(self, msg: Any | None = None) -> bool:
        cancelled = super().cancel(msg)
        if self.on_cancel is not None:
            self.on_cancel()
        return cancelled


def stored_result(step: QueueStep) -> bytes | Failure | None:
    """Returns a checkpoint's result, or None if its function is to run."""
    if step.failure is not None:
        return Failure(step.name, step.failure, stored=True)
    if step.value is None and (step.jobs or step.state is not QueueStepState.OPEN):
        raise Rejected(step.name, FLOW_OTHER_KIND_MESSAGE)
    return step.value


class Admission:
    """Decides when the function of a step or send may begin, from the failures that precede its call (Q-172)."""

    def __init__(self, run: Run, step: str) -> None:
        self._run = run
        self._step = step
        self._failures_before = run.failures.count
        self.number, self._barrier = run.running.begin(step)

    async def wait(self, function: Function) -> None:
        """Waits for the calls that were running at those failures, and stores the failures of both."""
        run, count = self._run, self._failures_before
        if (barrier := self._barrier) is not None:
            run.running.note_behind(self.number, barrier)
            await function.hold_back(QUEUE_WAIT_JOIN_MAX, barrier.cleared)
            if not barrier.cleared.done():
                if run.life.returned:
                    run.unbegun.append(self._step)
                    raise Stopped
                run.running.skip(barrier)
            await run.order.idle()  # the handler may react to their results by failing, or by cancelling this call
            function.check_wanted()
            count = run.failures.count_through(barrier.below, count)
        await run.failures.store(count)

    def end(self) -> None:
        """Lets the calls proceed that wait for this one."""
        self._run.running.end(self.number)


class StepCall:
    """One call of `step`."""

    def __init__(
        self, run: Run, name: str, step: str, fn: Callable[[], Any], values: Values, limits: Limits, ordered: bool
    ) -> None:
        self._run = run
        self._ordered = ordered
        self._name = name
        self._step = step
        self._function = Function(run.life, run.warnings, step, fn)
        self._values = values
        self._limits = limits
        self._began = run.life.clock.now()
        self._admission = Admission(run, step)
        self._results_before = run.order.returned
        self._result = Result()
        self._caller = asyncio.current_task()
        self._was_stray = False  # when the scope's end cancelled the caller
        self._worker: asyncio.Task[None] | None = None  # a step that is answered from the listing has none
        self._stop_timer: Callable[[], None] | None = None  # for a step that an earlier run has abandoned

    async def result(self) -> Any:
        run, step = self._run, self._step
        if (listed := run.listed.get(step)) is not None and listed.closed:
            self._answer(listed, run.positions[step])
        else:
            self._worker = run.life.spawn(step, self._work)
        self._result.on_cancel = self._cancel
        try:
            result = await run.life.receive(self._result)
        except asyncio.CancelledError:
            self._cancel()  # the result was ready, but the cancellation has overtaken it
            raise
        finally:
            self._finish()
        if isinstance(result, bytes):
            run.order.note_returned(step)
            return self._values.decode(step, result, "queue.steps")
        if run.life.returned:  # the failure could no longer be stored
            raise Stopped
        run.running.note_failure()
        run.failures.add(result, self._admission.number, run.order.last)
        run.order.note_returned(step)
        raise run.failures.error_of(result)

    def _finish(self) -> None:
        self._admission.end()
        if self._result.on_cancel is not None:
            self._result.on_cancel = None
            self._run.names.end(self._name)
        if self._stop_timer is not None:
            self._stop_timer()

    def _cancel(self) -> None:
        """Abandons the step if the handler itself has cancelled it (Q-173)."""
        run = self._run
        if self._result.on_cancel is None:
            return
        self._finish()
        if not run.life.is_live():
            self._was_stray = is_stray(self._caller)
            return
        if self._stop_timer is not None:  # an earlier run has stored this failure
            return run.running.note_failure()
        if self._has_lost_race():
            return
        self._function.abandon()
        cancelled = abandoned(run.life.clock.now() - self._began)
        run.running.note_failure()
        run.failures.add(Failure(self._step, cancelled, unwinding=self._worker), self._admission.number, run.order.last)

    def _has_lost_race(self) -> bool:
        """Whether a listed step is cancelled for another's result, and not by a timer that a slow replay has outlasted.

        That timer did not fire in the run that stored the result, so the handler must not act on it.
        """
        run = self._run
        in_time = not run.life.clock.reached(max(self._began, run.requests.fetched_at) + FLOW_RACE_TIME)
        return self._worker is None and run.order.returned > self._results_before and in_time

    def _answer(self, stored: QueueStep, position: int | None) -> bool:
        """Offers a step's stored result. Returns false if it has none."""
        if stored.value_file is not None:
            arrival = self._run.order.reserve(self._result, position)
            self._run.life.spawn(self._step, partial(self._fetch, stored, arrival))
            return True
        result = stored_result(stored)
        if isinstance(result, Failure) and result.details.abandoned:
            self._admission.end()
            self._expect_cancellation(result.details.ran_for / SECOND_MS + FLOW_ABANDONED_GRACE)
        elif isinstance(result, Failure) and not self._ordered:  # a pool would skip the items that it ran last time
            self._run.held.add(self._admission.number, self._result, result)
        elif result is not None:
            self._run.order.offer(self._result, result, position)
        return result is not None

    def _expect_cancellation(self, limit: Seconds) -> None:
        """Rejects an abandoned step unless it is cancelled in time. A fetch may delay the winner, and restarts that."""
        life, began = self._run.life, self._run.life.clock.now()

        def expire() -> None:
            if self._run.requests.has_fetched_after(began):
                return self._expect_cancellation(limit)
            life.end_for(Rejected(self._step, FLOW_NOT_ABANDONED_MESSAGE), self._step)

        self._stop_timer = life.clock.call_later(limit, expire)

    async def _fetch(self, stored: QueueStep, arrival: Arrival) -> None:
        """Fetches a large value. A failure ends the scope, which cancels the call and so the arrival."""
        value = await self._run.requests.value_of(stored)
        if not arrival.done():
            arrival.set_result(value)

    async def _work(self) -> None:
        run, step, function = self._run, self._step, self._function
        function.check_wanted()
        stored = await run.requests.read_step(step)
        function.check_wanted()
        if stored is not None and self._answer(stored, None):
            return
        await self._admission.wait(function)
        last = await function.try_until_done(run.engine, self._limits, run.failures.unseen)
        if isinstance(last, Failure):
            return run.held.add(self._admission.number, self._result, last)
        if self._was_stray or is_stray(self._caller):
            run.report_stray_step(step)
        if run.life.may_have_settled(step):
            return run.life.check_live()
        body, results_before = self._values.encode(step, last.value), run.order.returned
        async with run.storing:
            await run.order.idle()
            if function.abandoned and run.order.returned > results_before:  # it has lost a tie
                return
            run.order.offer(self._result, await run.requests.set_step(step, body))


def has_children(step: QueueStep | None) -> bool:
    """Whether a send has made a step. An empty batch makes one that is done, and has nothing else."""
    if step is None or (not step.jobs and step.state is QueueStepState.OPEN):
        return False
    if not step.jobs and (has_value(step) or step.timed_out):
        raise Rejected(step.name, FLOW_OTHER_KIND_MESSAGE)
    return True


def is_bad_request(error: BaseException | None) -> bool:
    return error is not None and any(one.code == "queue.bad_request" for one in wrapped(error, FitzError))


SENT: Final = b""


async def send(run: Run, step: str, fn: Callable[[QueueParent], Any]) -> None:
    """Sends children unless the step has them. A cancelled send continues, because its name counts as sent."""
    result, admission = Result(), Admission(run, step)
    mark = f"incomplete:{step}"  # its failure records that the send lacks some of its children
    if mark in run.listed and run.listed[mark].failure is not None:
        raise Rejected(step, FLOW_SENT_IN_PART_MESSAGE)

    async def work() -> None:
        run.life.check_live()
        if not has_children(await run.requests.read_step(step)):
            function = Function(run.life, run.warnings, step, partial(fn, run.requests.parent(step)))
            await admission.wait(function)
            sent = await function.try_once(None)
            if is_bad_request(sent.error) and has_children(await run.requests.read_step(step)):
                await run.requests.fail_step(mark, details("", FLOW_SENT_IN_PART_MESSAGE, 0), None, sent.error)
            if isinstance(sent.error, Exception):
                raise sent.error
            run.life.check_live()
            if sent.error is not None:
                raise RuntimeError(f'the function of step "{step}" raised {sent.error!r}') from sent.error
            if not has_children(await run.requests.read_step(step)):
                raise Rejected(step, FLOW_SENT_NOTHING_MESSAGE)
        run.order.offer(result, SENT)

    worker: asyncio.Task[None] | None = None
    if has_children(run.listed.get(step)):
        run.order.offer(result, SENT, run.positions[step])
    else:
        worker = run.life.spawn(step, work)
    try:
        await run.life.receive(result)
    finally:
        if worker is None or worker.done():
            admission.end()
        else:
            worker.add_done_callback(lambda _: admission.end())
    run.order.note_returned(step)
