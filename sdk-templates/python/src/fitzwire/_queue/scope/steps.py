"""The calls of a flow that have a function: `step` and `send` (Q-171 to Q-174, Q-230)."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING, Any, Final

from ..._base.error import FitzError
from ..._base.failures import failure
from ..._core.method import SECOND_MS
from ..._gen.defaults import (
    FLOW_FAILED_GATHER_MESSAGE,
    FLOW_SENT_IN_PART_MESSAGE,
    FLOW_SENT_NOTHING_MESSAGE,
    QUEUE_WAIT_JOIN_MAX,
)
from ..._gen.queue import QueueStep, QueueStepState
from ..._gen.queue_methods import QueueParent
from .errors import CancelDue, OtherKind, Rejected, Stopped, wrapped
from .failures import Failure, cancellation_of, details
from .journal import Call
from .order import Arrival
from .requests import has_value
from .result import Result
from .running import Barrier
from .tries import Function, Limits, Try
from .values import Values

if TYPE_CHECKING:
    from .run import Run


def stored_failure(step: QueueStep) -> Failure | None:
    if step.failure is None:
        return None
    return Failure(step.name, step.failure, stored=True, cancelled=bool(step.cancelled))


def stored_result(step: QueueStep) -> bytes | Failure | None:
    """Returns a checkpoint's result, or None if its function is to run."""
    if step.failure is not None:
        return stored_failure(step)
    if step.value is None and (step.jobs or step.state is not QueueStepState.OPEN):
        raise OtherKind(step.name)
    return step.value


class Admission:
    """Decides when the function of a step or send may begin, from the journal and the failures that precede its call.

    An added step has no entry, and the journal holds neither its function nor its result.
    """

    def __init__(self, run: Run, step: str, ordered: bool, added: bool = False, shield: bool = False) -> None:
        self.call: Call = Call(step, False)
        self.added: bool = added
        self.clock: int | None = None
        """The time on the job's clock at the latest read, in Unix milliseconds."""
        self.caller: asyncio.Task[Any] | None = asyncio.current_task()
        self._run = run
        self._threaded = not ordered
        self._entry = run.journal.enter(self.call, self._threaded)  # an added step also reaches an earlier run's entry
        self.shield: bool = shield or (added and run.journal.is_replaying)  # no clean-up could finish during a replay
        self._failures_before = run.failures.count
        self._had_failed = run.running.has_failed
        self.number, self._barrier = run.running.begin(step)

    def is_exempt(self, position: int | None) -> bool:
        """Whether its result, with this position in the listing, overtakes those that the journal holds."""
        return self.added or (position is not None and not self._run.journal.lists(self.call))

    async def wait(self, function: Function) -> QueueStep | None:
        """Waits until the function may begin, stores the call's entry, and returns what the step has by then.

        It raises CancelDue if a graceful cancel keeps the function from beginning.
        """
        run = self._run
        function.check_wanted()
        self._check_branch()  # a turn after the call, because a failing branch frees its semaphore before it ends
        if not self.added and run.journal.holds_call(self._threaded):
            run.running.note_waiting(self.number)
            with run.life.standing_aside():
                await run.journal.admit(self.call.step, self._threaded, function.abandonment)
            function.check_wanted()
            run.running.note_resumed(self.number)
        count = self._failures_before if self._barrier is None else await self._pass(self._barrier, function)
        with run.journal.progress:
            await run.failures.store(count)
            function.check_wanted()
            if self._had_failed:  # the failure may have had to pass several gathers
                self._check_branch()
            stored = await self._read()
        function.check_wanted()
        return stored

    async def _read(self) -> QueueStep | None:
        run, entry = self._run, None if self.added else self._entry
        try:
            reply = await run.requests.begin_step(self.call.step, entry, self.shield, run.is_stopping)
        except CancelDue:
            run.cancellation.request()
            raise
        if reply.hand_over:
            run.life.hand_over()
            raise Stopped
        self.clock = reply.clock
        return next(iter(reply.steps), None)

    async def before_retry(self) -> None:
        """Lets a stopping worker hand the job over instead of trying the function again (Q-257)."""
        if self._run.is_stopping:
            with suppress(CancelDue):  # the read has recalled the function
                await self._read()

    async def _pass(self, barrier: Barrier, function: Function) -> int:
        """Waits for the calls that were running at the last failure. Returns how many failures to store (Q-172)."""
        run = self._run
        run.running.note_behind(self.number, barrier)
        await function.hold_back(QUEUE_WAIT_JOIN_MAX, barrier.cleared)
        if not barrier.cleared.done():
            if run.life.returned:
                run.note_unbegun(self.call.step, self.shield)
                raise Stopped
            run.running.skip(barrier)
        await run.order.idle()  # the handler may react to their results by failing, or by cancelling this call
        function.check_wanted()
        return run.failures.count_through(barrier.below, self._failures_before)

    def _check_branch(self) -> None:
        """Rejects a call in a branch of a `gather` that has failed, unless an earlier run has begun it.

        A graceful cancel is no error of the code. It cancels such a branch, and lets that branch's clean-up run.
        """
        run = self._run
        if run.journal.lists(self.call) or self.is_clean_up or not run.life.is_in_failed_gather(self.caller):
            return
        if not run.cancellation.delivered or self.caller is None:
            raise Rejected(self.call.step, FLOW_FAILED_GATHER_MESSAGE)
        self.caller.cancel()
        raise Stopped

    @property
    def is_clean_up(self) -> bool:
        return self.shield and self._run.cancellation.delivered

    def error_of(self, result: Failure) -> BaseException:
        """Notes that the handler gets the call's failure, and returns the error to raise."""
        run = self._run
        if run.life.returned:  # the failure could no longer be stored
            return Stopped()
        run.running.note_failure()
        run.failures.add(result, self.number, run.order.last)
        run.order.note_returned(self.call.step, self.call)
        if not result.cancelled:
            return run.failures.error_of(result)
        if not run.cancellation.delivered:  # later waits belong to the clean-up
            for wait in list(run.waits.values()):
                wait.cancel_beside(self.number)
        return run.cancellation.deliver(self.call.step, result.details.still_running)

    def end(self, worker: asyncio.Task[None] | None = None) -> None:
        """Lets the calls proceed that wait for this one, once its worker has ended."""
        if worker is None or worker.done():
            self._run.running.end(self.number)
        else:
            worker.add_done_callback(lambda _: self.end())


class StepCall:
    """One call of `step`."""

    def __init__(
        self, run: Run, name: str, admission: Admission, fn: Callable[[], Any], values: Values, limits: Limits
    ) -> None:
        self._run = run
        self._name = name
        self._step = admission.call.step
        self._function = Function(run.life, run.warnings, self._step, fn, run.begin_try)
        self._values = values
        self._limits = limits
        self._admission = admission
        self._results_before = run.order.returned
        self._result = Result[bytes | Failure]()
        self._was_stray = False  # when the scope's end cancelled the caller
        self._worker: asyncio.Task[None] | None = None  # a step that is answered from the listing has none
        self._stop_timer: Callable[[], None] | None = None  # for a step that SDK 0.5.0 has abandoned

    async def result(self) -> Any:
        run, step = self._run, self._step
        if (listed := run.listed.get(step)) is not None and listed.closed:
            self._answer(listed, run.positions[step])
        else:
            self._worker = run.life.spawn(step, self._work)
        self._result.on_cancel = self._cancel
        if self._admission.shield:
            run.protect_clean_up(self._result)
        try:
            result = await run.life.receive(self._result)
        except asyncio.CancelledError:
            self._cancel()  # the result was ready, but the cancellation has overtaken it
            raise
        finally:
            self._finish(None)
        if isinstance(result, bytes):
            run.order.note_returned(step, self._admission.call)
            return self._values.decode(step, result, "queue.steps")
        raise self._admission.error_of(result)

    def _finish(self, worker: asyncio.Task[None] | None) -> None:
        """Ends the call, only once. Later functions still wait for the worker, if one is given."""
        if self._result.on_cancel is None:
            return
        self._result.on_cancel = None
        self._admission.end(worker)
        self._run.names.end(self._name)
        if self._stop_timer is not None:
            self._stop_timer()

    def _cancel(self) -> None:
        """Abandons the step if the handler itself has cancelled it. Nothing is stored for that (Q-173)."""
        run = self._run
        if self._result.on_cancel is None:
            return
        self._finish(self._worker)
        if not run.life.is_live():
            self._was_stray = run.life.is_in_failed_gather(self._admission.caller)
            return
        self._function.abandon()
        run.failures.unseen.pop(self._step, None)
        run.journal.note_cancelled()
        run.running.note_waiting(self._admission.number)
        run.running.note_failure()

    def _answer(self, stored: QueueStep, position: int | None) -> bool:
        """Offers a step's stored result. Returns false if it has none."""
        run, exempt = self._run, self._admission.is_exempt(position)
        if stored.value_file is not None:
            run.life.spawn(self._step, partial(self._fetch, stored, run.order.reserve(self._result, position, exempt)))
            return True
        result = stored_result(stored)
        if isinstance(result, Failure) and result.details.abandoned:
            self._admission.end()
            self._stop_timer = run.journal.limit_abandoned(self._step, result.details.ran_for / SECOND_MS)
        elif result is not None:
            run.order.offer(self._result, result, position, exempt)
        return result is not None

    async def _fetch(self, stored: QueueStep, arrival: Arrival) -> None:
        """Fetches a large value. A failure ends the scope, which cancels the call and so the arrival."""
        with self._run.journal.progress:
            value = await self._run.requests.value_of(stored)
        if not arrival.done():
            arrival.set_result(value)

    async def _work(self) -> None:
        run, admission = self._run, self._admission
        try:
            stored = await admission.wait(self._function)
        except CancelDue:
            return run.held.add(admission.number, self._result, cancellation_of(self._step), admission.added)
        if stored is None or not self._answer(stored, None):
            with run.journal.progress:
                await self._run_function()

    async def _try(self) -> Try | Failure:
        run, function = self._run, self._function
        if not self._admission.shield:
            run.cancellation.watch(function)
        try:
            last = await function.try_until_done(
                run.engine, self._limits, run.failures.unseen, self._admission.before_retry
            )
        finally:
            run.cancellation.forget(function)
        is_stray = self._was_stray or run.life.is_in_failed_gather(self._admission.caller)
        if is_stray and isinstance(last, Try) and not self._admission.is_clean_up:
            run.report_stray_step(self._step)
        return last

    async def _run_function(self) -> None:
        run, step, function, admission = self._run, self._step, self._function, self._admission
        last = await self._try()
        if isinstance(last, Failure):
            return run.held.add(admission.number, self._result, last, admission.added)
        if run.life.may_have_settled(step):
            return run.life.check_live()
        body = self._values.encode(step, last.value)
        await run.order.idle()
        run.order.offer(self._result, await run.requests.set_step(step, body), exempt=admission.added)
        if function.abandoned and run.order.returned == self._results_before and not run.life.winding_down.done():
            # No other result has beaten it, so the handler would act as if a step that has succeeded had timed out.
            run.life.interrupt(failure("handle.stale", f'step "{step}" has a result, which the next run gets'))


class OwnStepCall(StepCall):
    """A step whose value the scope itself provides, as for `now` and `patched`. No hook sees it."""

    def __init__(self, run: Run, name: str, admission: Admission, value: Callable[[], object], values: Values) -> None:
        super().__init__(run, name, admission, value, values, Limits(1, False, None))
        self._value = value

    async def _try(self) -> Try:
        return Try(self._value())


def cancelled_send(step: QueueStep | None) -> Failure | None:
    """Returns the stored cancellation of a send. That of a step with jobs belongs to its wait."""
    return stored_failure(step) if step is not None and step.cancelled and not step.jobs else None


def has_children(step: QueueStep | None) -> bool:
    """Whether a send has made a step. An empty batch makes one that is done, and has nothing else."""
    if step is None or (not step.jobs and step.state is QueueStepState.OPEN):
        return False
    if not step.jobs and (has_value(step) or step.timed_out):
        raise OtherKind(step.name)
    return True


def is_bad_request(error: BaseException | None) -> bool:
    return error is not None and any(one.code == "queue.bad_request" for one in wrapped(error, FitzError))


SENT: Final = b""


async def send(run: Run, step: str, fn: Callable[[QueueParent], Any], ordered: bool, shield: bool) -> None:
    """Sends children unless the step has them. A cancelled send continues, because its name counts as sent."""
    result, admission = Result[bytes | Failure](), Admission(run, step, ordered, shield=shield)
    mark = f"incomplete:{step}"  # its failure records that the send lacks some of its children
    if mark in run.listed and run.listed[mark].failure is not None:
        raise Rejected(step, FLOW_SENT_IN_PART_MESSAGE)

    async def run_function(function: Function) -> None:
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

    async def work() -> None:
        function = Function(run.life, run.warnings, step, partial(fn, run.requests.parent(step)))
        try:
            stored = await admission.wait(function)
        except CancelDue:
            return run.held.add(admission.number, result, cancellation_of(step), False)
        if (cancelled := cancelled_send(stored)) is None and not has_children(stored):
            with run.journal.progress:
                await run_function(function)
        run.requests.note_stored(step)
        run.order.offer(result, cancelled or SENT)

    worker: asyncio.Task[None] | None = None
    if (mark_of_cancel := cancelled_send(run.listed.get(step))) is not None or has_children(run.listed.get(step)):
        run.order.offer(result, mark_of_cancel or SENT, run.positions[step], admission.is_exempt(run.positions[step]))
    else:
        worker = run.life.spawn(step, work)
    if shield:
        run.protect_clean_up(result)
    try:
        outcome = await run.life.receive(result)
    except asyncio.CancelledError:
        run.journal.note_cancelled()
        raise
    finally:
        admission.end(worker)
    if isinstance(outcome, Failure):
        raise admission.error_of(outcome)
    run.order.note_returned(step, admission.call)
