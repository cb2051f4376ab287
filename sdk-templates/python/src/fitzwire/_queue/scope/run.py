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
from ..._core.options import check_number, check_span, check_type
from ..._gen import defaults
from ..._gen.queue import QUEUE_STEPS, QueueStep
from ..._gen.queue_methods import QueueMethods, QueueParent
from .closures import Closure, Closures
from .errors import Rejected, Stopped
from .failures import Failures
from .held import HeldFailures
from .lifetime import Lifetime
from .names import Names
from .order import REACTION_TURNS, Order
from .requests import StepRequests, check_function, timeout_ms
from .running import Running
from .step_warnings import StepWarnings
from .steps import StepCall, send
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
        run.listed = {step.name: step for step in await run.requests.list_steps()}
        run.positions = {name: position for position, name in enumerate(run.listed)}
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
        reaction_turns = 0 if blocking else REACTION_TURNS  # threads do not react in turns
        self.order: Order = Order(turns_of(self.engine), reaction_turns)
        self.failures: Failures = Failures(self.life, self.requests)
        self.running: Running = Running(self.life, self.warnings)
        pause = defaults.FLOW_REACTION_PAUSE if blocking else 0
        self.held: HeldFailures = HeldFailures(self.life, self.running, self.order, self.warnings, pause)
        self.storing: asyncio.Lock = asyncio.Lock()
        """Makes the broker list new values in the order in which the handler gets them."""
        self.listed: dict[str, QueueStep] = {}
        self.positions: dict[str, int] = {}
        self.waiting: str | None = None
        """The step of the wait that has not returned."""
        self.unbegun: list[str] = []
        """The calls whose functions could not begin, because the code had returned."""
        self._succeeded = False  # the scope has been left without an error
        self._message = message
        self._job = job
        self._blocking = blocking
        self._closures = Closures(blocking)

    def _report_unbegun(self, name: str) -> None:
        text = f'step "{name}" has not run, because the flow\'s code returned without awaiting it'
        self._job.report_error(RuntimeError(text))

    def report_stray_step(self, step: str) -> None:
        """Reports a step of a branch that its `gather` no longer awaits, because its job may need a repair."""
        self._job.report_error(RuntimeError(f'step "{step}" {defaults.FLOW_STRAY_BRANCH_MESSAGE}'))

    def warn_of_unreached_step(self) -> None:
        """Names the first ended step that no call has taken, which shows that an earlier run took another path."""
        for name, step in self.listed.items():
            if (step.closed or step.timed_out) and not self.names.is_taken(name):
                error = invalid(f'step "{name}" {defaults.FLOW_NOT_REACHED_MESSAGE}')
                return self._job.warn("fitz.queue.step_unreached", error)
        return None

    @asynccontextmanager
    async def _calling(self, name: object, ordered: bool) -> AsyncGenerator[None]:
        """Admits a call. Apart from StepFailed, its errors end the scope, and its caller sees only a cancellation."""
        life = self.life
        if life.is_left_behind(ordered):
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
            if self.waiting is not None:
                raise Rejected(name, defaults.FLOW_DURING_WAIT_MESSAGE)
            yield
            return
        except (FitzError, Rejected, Stopped) as error:
            life.end_for(error, name)
        await life.unwind(ordered)

    async def step(
        self,
        name: str,
        fn: Callable[[], Any],
        closure: Closure,
        kind: object,
        attempts: int | None,
        timeout: Seconds | timedelta | None,
        ordered: bool = True,
    ) -> Any:
        async with self._calling(name, ordered):
            check_name(name)
            check_function(fn)
            usual = min(defaults.FLOW_STEP_ATTEMPTS, self._message.delivery.max_attempts or defaults.FLOW_STEP_ATTEMPTS)
            limits = Limits(
                attempts=usual if attempts is None else check_number("attempts", attempts, 1, None),
                own_attempts=attempts is not None,
                timeout=None if timeout is None else check_span("timeout", timeout) or None,
            )
            values = Values(kind, self._message.route)
            with self._closures.using(closure):
                step = self.names.begin_step(name, ordered)
                return await StepCall(self, name, step, fn, values, limits, ordered).result()

    async def send(self, name: str, fn: Callable[[QueueParent], Any], closure: Closure, ordered: bool = True) -> None:
        async with self._calling(name, ordered):
            check_name(name)
            if not callable(fn):
                raise invalid(f"send takes a function that takes the parent, not {type(fn).__name__}")
            step = self.names.begin_send(name, ordered)
            try:
                with self._closures.using(closure):
                    await send(self, step, fn)
            finally:
                self.names.end(name)

    async def wait(
        self, name: str, timeout: Seconds | timedelta | None, kind: object, ordered: bool = True
    ) -> FlowSignal[Any] | None:
        async with self._calling(name, ordered):
            check_name(name)
            values, ms = Values(kind, self._message.route), None if timeout is None else timeout_ms("timeout", timeout)
            return signal_of(await WaitCall(self, self.names.take(name, ordered), ms, ordered).one(name), values)

    async def sleep(self, name: str, duration: Seconds | timedelta, ordered: bool = True) -> None:
        async with self._calling(name, ordered):
            check_name(name)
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
            values, ms = Values(kind, self._message.route), None if timeout is None else timeout_ms("timeout", timeout)
            steps = {self.names.awaitable(name): name for name in names}
            return signal_of(await WaitCall(self, self.names.use(own, ordered), ms, ordered).first(steps), values)

    async def results(self, name: str, kind: object, ordered: bool = True) -> list[StepJob[Any]]:
        async with self._calling(name, ordered):
            check_name(name)
            message, values, step = self._message, Values(kind, self._message.route), self.names.finished(name)
            result: asyncio.Future[list[StepJob[Any]]] = asyncio.get_running_loop().create_future()

            async def work() -> None:
                jobs = QueueMethods(self.engine).step_jobs(message.route, message.delivery.message_id, step)
                with self.requests.fetching():
                    self.order.offer(result, [values.child(job) async for job in jobs])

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
                life.stop()
            if not await life.join(defaults.QUEUE_FAILURE_JOIN_MAX, lambda: life.handler_cancelled):
                self.warnings.outlasted("queue_failure_join_max")
            if error is None:
                await self.order.idle()
        finally:
            life.stop()
            life.cancel_functions()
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
            return self.warn_of_unreached_step()
        if self._job.suspended and self._message.rejected:  # a wait in flight has overtaken it, so it is no dead letter
            self._job.report_error(life.cause)
        if self._blocking or not life.handler_cancelled:
            raise life.cause from life.cause.__cause__
        if not isinstance(error, asyncio.CancelledError):
            raise asyncio.CancelledError

    async def _finish_code(self) -> None:
        """Checks and stores what the scope's code leaves behind when it returns."""
        if self.waiting is None:
            await asyncio.sleep(0)  # tasks that the code has only just created make their calls
        self.life.note_return()
        if self.waiting is not None:
            self.life.end_for(Rejected(self.waiting, defaults.FLOW_UNFINISHED_WAIT_MESSAGE), self.waiting)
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
