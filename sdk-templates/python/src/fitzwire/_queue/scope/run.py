"""One run of a scope, from its listing to its end. The async and the blocking `Flow` share it."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncGenerator, Callable, Iterable
from contextlib import asynccontextmanager
from datetime import timedelta
from functools import partial
from typing import TYPE_CHECKING, Any

from ..._base.clock import Seconds
from ..._base.error import FitzError
from ..._base.failures import invalid, naming
from ..._core.engine import Engine
from ..._core.method import encode_items
from ..._core.options import check_type
from ..._gen import defaults
from ..._gen.queue import QUEUE_STEPS, QueueStep
from ..._gen.queue_methods import QueueMethods, QueueParent
from ..._gen.step_options import CheckedStepOptions, StepOptions
from .closures import Closure, Closures
from .errors import Rejected, Stopped
from .failures import Failures
from .held import HeldFailures
from .journal import Call, Journal
from .lifetime import Lifetime
from .names import Names
from .order import Order
from .patches import Patches
from .requests import StepRequests, check_function, timeout_ms
from .running import Running
from .step_warnings import StepWarnings
from .steps import Admission, StepCall, send
from .tries import Limits
from .turns import turns_of
from .values import FlowSignal, StepJob, Values
from .waits import Received, WaitCall

if TYPE_CHECKING:
    from ..job import Job
    from ..message import Reserved


async def open_run(message: Reserved, job: Job | None, blocking: bool) -> Run:
    """Opens a delivery's scope, and lists its steps."""
    with naming(QUEUE_STEPS, message.route):
        message.session.engine.check_process()
        if job is None:
            raise invalid("a flow runs in a handler: use consume instead of receive")
        if (earlier := message.scope) is not None:
            error = earlier.life.reject(Rejected(None, defaults.FLOW_OPENED_TWICE_MESSAGE))
            if not earlier.life.closed:
                await earlier.life.unwind(ordered=True)
            raise error
        message.check_open()
    run = message.scope = Run(message, job, blocking)
    try:
        run.life.check_live()
        run.load(*await run.requests.list_steps())
        run.life.check_live()
    except BaseException as error:
        if isinstance(error, Exception):
            run.life.end_for(error, None)
        await run.close(error)
        raise
    return run


def check_name(name: str) -> None:
    check_type("a step's name", name, str)
    if not name:
        raise invalid("a step's name must not be empty")


class Run:
    """The state of a scope. A call's `ordered` is false outside the thread that has opened a blocking flow."""

    def __init__(self, message: Reserved, job: Job, blocking: bool) -> None:
        self.engine: Engine = message.session.engine
        self.requests: StepRequests = StepRequests(message, job)
        self.warnings: StepWarnings = StepWarnings(job, message.delivery.message_id)
        self.life: Lifetime = Lifetime(message, job, None if blocking else asyncio.current_task())
        self.names: Names = Names()
        turns = turns_of(self.engine)
        self.journal: Journal = Journal(self.life, turns, job.start)
        self.order: Order = Order(turns, self.journal, blocking)
        self.failures: Failures = Failures(self.life, self.requests)
        self.running: Running = Running(self.life, self.warnings)
        pause = defaults.FLOW_REACTION_PAUSE if blocking else 0
        self.held: HeldFailures = HeldFailures(self.life, self.running, self.order, self.warnings, pause)
        self.storing: asyncio.Lock = asyncio.Lock()
        """Makes the broker list new values in the order in which the handler gets them."""
        self.listed: dict[str, QueueStep] = {}
        self.positions: dict[str, int] = {}
        self.waits: dict[str, None] = {}
        """The steps of the waits that have not returned. Only a replay can have more than one."""
        self.unbegun: list[str] = []
        """The calls whose functions could not begin, because the code had returned."""
        self._succeeded = False  # the scope has been left without an error
        self._message = message
        self._job = job
        self._blocking = blocking
        self._closures = Closures(blocking)
        self._patches = Patches(self.journal, self.names)

    def load(self, steps: list[QueueStep], extra_patience: Seconds) -> None:
        self.listed = {step.name: step for step in steps}
        self.positions = {name: position for position, name in enumerate(self.listed)}
        self.journal.load(steps, extra_patience)
        self._patches.load(steps)

    def _report_unbegun(self, name: str) -> None:
        text = f'step "{name}" has not run, because the flow\'s code returned without awaiting it'
        self._job.report_error(RuntimeError(text))

    def report_stray_step(self, step: str) -> None:
        """Reports a step of a branch that its `gather` no longer awaits, because its job may need a repair."""
        self._job.report_error(RuntimeError(f'step "{step}" {defaults.FLOW_STRAY_BRANCH_MESSAGE}'))

    @asynccontextmanager
    async def _calling(self, name: object, ordered: bool) -> AsyncGenerator[None]:
        """Admits a call. Apart from StepFailed, its errors end the scope, and its caller sees only a cancellation."""
        life = self.life
        self.order.note_call()
        if self.waits and life.is_left_behind(ordered):  # without a wait, the reservation was lost
            self.warnings.suspended_in_background(str(name), defaults.FLOW_AFTER_SUSPENSION_MESSAGE)
        if self._succeeded and life.current_step() is None and str(name) not in self.unbegun:
            self.unbegun.append(str(name))
            self._report_unbegun(str(name))
        try:
            life.check_live()
            if life.current_step() is not None:
                raise Rejected(name, defaults.FLOW_INSIDE_STEP_MESSAGE)
            if life.returned:
                self.unbegun.append(str(name))
                raise Stopped
            yield
            return
        except (FitzError, Rejected, Stopped) as error:
            life.end_for(error, name)
        await life.unwind(ordered)

    def _check_call(self, name: str, is_wait: bool) -> None:
        """Checks a call's name, and rejects it during a wait, unless an earlier run has made it."""
        check_name(name)
        if self.waits and not self.journal.lists(Call(self.names.upcoming(name, is_wait), is_wait)):
            raise Rejected(name, defaults.FLOW_DURING_WAIT_MESSAGE)

    async def step(
        self,
        name: str,
        fn: Callable[[], Any],
        closure: Closure,
        kind: object,
        options: StepOptions,
        ordered: bool = True,
    ) -> Any:
        async with self._calling(name, ordered):
            self._check_call(name, False)
            check_function(fn)
            checked = CheckedStepOptions(options)
            usual = min(defaults.FLOW_STEP_ATTEMPTS, self._message.delivery.max_attempts or defaults.FLOW_STEP_ATTEMPTS)
            limits = Limits(checked.attempts or usual, checked.attempts is not None, checked.timeout or None)
            values = Values(kind, self._message.route)
            with self._closures.using(closure):
                admission = Admission(self, self.names.begin_step(name, ordered), ordered, checked.added)
                return await StepCall(self, name, admission, fn, values, limits).result()

    async def patched(self, name: str, ordered: bool = True) -> bool:
        async with self._calling(name, ordered):
            check_name(name)
            if not self._patches.is_asked(step := f"patch:{name}"):
                self._check_call(step, False)
            patch = self._patches.ask(step)
            async with patch.storing:
                self.life.check_live()
                if patch.answer is None:
                    admission = Admission(self, step, ordered, added=not patch.proposal)
                    values, limits = Values(bool, self._message.route), Limits(1, False, None)
                    stored = await StepCall(self, step, admission, lambda: patch.proposal, values, limits).result()
                    patch.answer = bool(stored)
                return patch.answer

    def removed(self, name: str, ordered: bool = True) -> None:
        """An error ends the scope, which the handler sees at its next call or at the end of its block."""
        self.order.note_call()
        try:
            self.life.check_live()
            if self.life.current_step() is not None:
                raise Rejected(name, defaults.FLOW_INSIDE_STEP_MESSAGE)
            check_name(name)
            self.journal.note_removed(self.names.remove(name, ordered, self._is_closed))
        except (FitzError, Rejected, Stopped) as error:
            self.life.end_for(error, name)

    def _is_closed(self, step: str) -> bool:
        return step in self.listed and bool(self.listed[step].closed)

    async def send(self, name: str, fn: Callable[[QueueParent], Any], closure: Closure, ordered: bool = True) -> None:
        async with self._calling(name, ordered):
            self._check_call(name, False)
            if not callable(fn):
                raise invalid(f"send takes a function that takes the parent, not {type(fn).__name__}")
            step = self.names.begin_send(name, ordered)
            try:
                with self._closures.using(closure):
                    await send(self, step, fn, ordered)
            finally:
                self.names.end(name)

    async def wait(
        self, name: str, timeout: Seconds | timedelta | None, kind: object, ordered: bool = True
    ) -> FlowSignal[Any] | None:
        async with self._calling(name, ordered):
            self._check_call(name, True)
            self.names.check_signal(name)
            values, ms = Values(kind, self._message.route), None if timeout is None else timeout_ms("timeout", timeout)
            return signal_of(await WaitCall(self, self.names.take(name, ordered), ms, ordered).one(name), values)

    async def sleep(self, name: str, duration: Seconds | timedelta, ordered: bool = True) -> None:
        async with self._calling(name, ordered):
            self._check_call(name, True)
            ms = timeout_ms("duration", duration)
            await WaitCall(self, self.names.take(name, ordered), ms, ordered).one(name)

    async def first(
        self, names: Iterable[str], timeout: Seconds | timedelta | None, kind: object, ordered: bool = True
    ) -> FlowSignal[Any] | None:
        try:
            names = check_names(names)
        except FitzError:
            async with self._calling(None, ordered):
                raise
        own = f"first:{min(names)}"
        async with self._calling(own, ordered):
            self._check_call(own, True)
            for name in names:
                self.names.check_signal(name)
            values, ms = Values(kind, self._message.route), None if timeout is None else timeout_ms("timeout", timeout)
            steps = {self.names.awaitable(name): name for name in names}
            return signal_of(await WaitCall(self, self.names.use(own, ordered), ms, ordered).first(steps), values)

    async def results(self, name: str, kind: object, ordered: bool = True) -> list[StepJob[Any]]:
        async with self._calling(name, ordered):
            check_name(name)
            if self.waits:
                raise Rejected(name, defaults.FLOW_DURING_WAIT_MESSAGE)
            message, values, step = self._message, Values(kind, self._message.route), self.names.finished(name)
            result: asyncio.Future[list[StepJob[Any]]] = asyncio.get_running_loop().create_future()

            async def work() -> None:
                jobs = QueueMethods(self.engine).step_jobs(message.route, message.delivery.message_id, step)
                with self.requests.fetching(), self.journal.progress:
                    self.order.offer(result, [values.child(job) async for job in jobs], exempt=True)

            self.life.spawn(step, work)
            return await self.life.receive(result)

    async def close(self, error: BaseException | None) -> None:
        """Ends the scope after its code has returned or failed. Raises the cause of the end, if there is one."""
        life = self.life
        life.leave_block()
        try:
            if error is None:
                await self._finish_code()
            else:
                if not isinstance(error, SystemExit | KeyboardInterrupt | GeneratorExit):
                    self.journal.check_failure(error)
                life.stop()
            if not await life.join(defaults.QUEUE_FAILURE_JOIN_MAX, lambda: life.handler_cancelled):
                self.warnings.outlasted("queue_failure_join_max")
            if error is None:
                await self.order.idle()
        finally:
            life.stop()
            life.cancel_functions()
            self.journal.close()
            try:
                await life.join(defaults.QUEUE_TIMEOUT_GRACE, lambda: False)
            finally:
                life.closed = True
        if life.cause is None:
            if error is not None:
                return self.failures.attach_originals(error)
            for unseen in self.failures.unseen_errors():
                self._job.report_error(unseen)
            for name in self.unbegun:
                self._report_unbegun(name)
            self._succeeded = True
            return None
        if self._job.suspended and self._message.rejected:  # a wait in flight has overtaken it, so it is no dead letter
            self._job.report_error(life.cause)
        if self._blocking or not life.handler_cancelled:
            raise life.cause from life.cause.__cause__
        if not isinstance(error, asyncio.CancelledError):
            raise asyncio.CancelledError

    async def _finish_code(self) -> None:
        """Checks and stores what the scope's code leaves behind when it returns."""
        if not self.waits:
            await asyncio.sleep(0)  # tasks that the code has only just created make their calls
        self.journal.check_end()
        self.life.note_return()
        if (step := next(iter(self.waits), None)) is not None:
            self.life.end_for(Rejected(step, defaults.FLOW_UNFINISHED_WAIT_MESSAGE), step)
        elif self._message.outcome is None and not self.failures.all_stored:
            await asyncio.wait([self.life.spawn(None, partial(self.failures.store, self.failures.count))])


def check_names(names: Iterable[str]) -> list[str]:
    check_type("the names of first", names, Iterable)
    names = list(encode_items("the names of first", names))
    if not names:
        raise invalid("first needs at least one name")
    for name in names:
        check_name(name)
    return names


def signal_of(received: Received, values: Values) -> FlowSignal[Any] | None:
    if received.value is None:
        return None
    return FlowSignal(received.name, values.decode(received.step, received.value, "queue.await_step"))
