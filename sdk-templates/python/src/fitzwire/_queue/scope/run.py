"""One run of a scope, from its listing to its end. The async and the blocking `Flow` share it."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncGenerator, Callable, Iterable
from contextlib import asynccontextmanager
from datetime import datetime, timedelta
from functools import partial
from typing import TYPE_CHECKING, Any, Final, NoReturn

from ..._base.clock import Seconds
from ..._base.error import FitzError
from ..._base.failures import failure, invalid, naming
from ..._base.telemetry import StepInfo
from ..._core.engine import Engine
from ..._core.hooks import Ending
from ..._core.method import decode_instant, encode_items
from ..._core.options import check_type
from ..._gen import defaults
from ..._gen.queue import QUEUE_STEPS, QueueStep
from ..._gen.queue_methods import QueueParent
from ..._gen.session import Capability
from ..._gen.step_options import CheckedStepOptions, StepOptions
from .cancellation import Cancellation
from .children import Children
from .closures import Closure, Closures
from .errors import FlowCancelled, Rejected, Stopped
from .failures import Failures
from .held import HeldFailures
from .journal import Call, Journal
from .lifetime import Lifetime
from .names import Names
from .order import Order
from .patches import Patches
from .requests import StepRequests, WaitLimit, check_function, instant_ms, timeout_ms
from .restarts import RESTART, RestartCall
from .result import Result
from .running import Running
from .step_warnings import StepWarnings
from .steps import Admission, OwnStepCall, StepCall, send
from .tries import Limits
from .turns import turns_of
from .values import FlowSignal, StepJob, Values, encode_body
from .waits import EndingCall, Received, WaitCall

if TYPE_CHECKING:
    from ..job import Job
    from ..message import Reserved

NOW: Final = "clock:now"
"""The name of the steps that store the job's clock."""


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
        self.cancellation: Cancellation = Cancellation()
        self.begin_try: Callable[[str, int], Ending] | None = self._begin_try if self.engine.hooks.has_step else None
        """Calls the hooks before a try of a step's function, if there are any."""
        self.listed: dict[str, QueueStep] = {}
        self.positions: dict[str, int] = {}
        self.waits: dict[str, EndingCall] = {}
        """The waits that have not returned, by their steps. Only a replay can have more than one."""
        self._unbegun: list[str] = []  # the calls whose functions could not begin, because the code had returned
        self._left_cancelled = False  # FlowCancelled has left the scope's code
        self._succeeded = False  # the scope has been left without an error
        self._message = message
        self._job = job
        self._blocking = blocking
        self._closures = Closures(blocking)
        self._patches = Patches(self.journal, self.names)
        self._children = Children(self.engine, message.route, message.delivery.message_id)

    def load(self, steps: list[QueueStep], extra_patience: Seconds) -> None:
        self.listed = {step.name: step for step in steps}
        self.positions = {name: position for position, name in enumerate(self.listed)}
        self.life.journaled = {step.name for step in steps if step.call is not None or step.wait_call is not None}
        self.journal.load(steps, extra_patience)
        self._patches.load(steps)

    @property
    def is_stopping(self) -> bool:
        return self._job.is_stopping

    def _begin_try(self, step: str, number: int) -> Ending:
        info = StepInfo(route=self._message.route, message_id=self._message.delivery.message_id, step=step, try_=number)
        return self.engine.hooks.begin_step(info)

    def is_cancelled_by(self, error: BaseException) -> bool:
        """Whether a handler's error is only its stored cancel, so that a completion ends the job as cancelled."""
        return self.cancellation.explains(error) and self.failures.all_stored

    def protect_clean_up(self, result: Result[Any]) -> None:
        """Keeps a `TaskGroup` from cancelling a task's shielded call because another task has finished its clean-up."""
        if self.cancellation.delivered:
            caller = asyncio.current_task()
            result.is_protected = lambda: self.life.is_live() and self.cancellation.aborts_clean_up(caller)

    def note_unbegun(self, name: str, shield: bool) -> None:
        """Notes a call that has come too late for its function. After a cancel, only a clean-up is worth a report."""
        if (shield or not self._left_cancelled) and name not in self._unbegun:
            self._unbegun.append(name)
            if self._succeeded:
                self._report_unbegun(name)

    def _report_unbegun(self, name: str) -> None:
        text = f'step "{name}" has not run, because the flow\'s code returned without awaiting it'
        self._job.report_error(RuntimeError(text))

    def report_stray_step(self, step: str) -> None:
        """Reports a step of a branch that its `gather` no longer awaits, because its job may need a repair."""
        self._job.report_error(RuntimeError(f'step "{step}" {defaults.FLOW_STRAY_BRANCH_MESSAGE}'))

    @asynccontextmanager
    async def _calling(self, name: object, ordered: bool, shield: bool = False) -> AsyncGenerator[None]:
        """Admits a call. Its errors, apart from StepFailed and FlowCancelled, end the scope and cancel its caller."""
        life = self.life
        self.order.note_call()
        if self.waits and life.is_left_behind(ordered):  # without a wait, the reservation was lost
            self.warnings.suspended_in_background(str(name), defaults.FLOW_AFTER_SUSPENSION_MESSAGE)
        if self._succeeded and life.current_step() is None:
            self.note_unbegun(str(name), shield)
        try:
            life.check_live()
            if life.current_step() is not None:
                raise Rejected(name, defaults.FLOW_INSIDE_STEP_MESSAGE)
            if life.returned:
                self.note_unbegun(str(name), shield)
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
        shield: bool,
        ordered: bool = True,
    ) -> Any:
        shield = shield or bool(options.get("shield"))
        async with self._calling(name, ordered, shield):
            self._check_call(name, False)
            check_function(fn)
            checked = CheckedStepOptions(options)
            usual = min(defaults.FLOW_STEP_ATTEMPTS, self._message.delivery.max_attempts or defaults.FLOW_STEP_ATTEMPTS)
            limits = Limits(checked.attempts or usual, checked.attempts is not None, checked.timeout or None)
            values = Values(kind, self._message.route)
            with self._closures.using(closure):
                admission = Admission(self, self.names.begin_step(name, ordered), ordered, checked.added, shield)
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
                    # It has no effect to prevent, and a clean-up may need the answer.
                    admission = Admission(self, step, ordered, added=not patch.proposal, shield=True)
                    values = Values(bool, self._message.route)
                    patch.answer = await OwnStepCall(self, step, admission, lambda: patch.proposal, values).result()
                return bool(patch.answer)

    async def now(self, ordered: bool = True) -> datetime:
        async with self._calling(NOW, ordered):
            self._check_call(NOW, False)
            self.engine.require(Capability.FLOW_JOURNAL)
            admission = Admission(self, self.names.use(NOW, ordered), ordered, shield=True)

            def clock() -> int:
                if admission.clock is None:
                    raise failure("conn.unsupported", "the broker lacks the capability flow_journal")
                return admission.clock

            values = Values(int, self._message.route)
            return decode_instant(await OwnStepCall(self, NOW, admission, clock, values).result())

    async def restart(self, body: object, ordered: bool = True) -> NoReturn:
        async with self._calling(RESTART, ordered):
            if self.waits:
                raise Rejected(RESTART, defaults.FLOW_DURING_WAIT_MESSAGE)
            self.engine.require(Capability.FLOW_JOURNAL)
            await RestartCall(self, RESTART).result(encode_body(body, self._message.codec, self._message.route))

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

    async def send(
        self, name: str, fn: Callable[[QueueParent], Any], closure: Closure, shield: bool, ordered: bool = True
    ) -> None:
        async with self._calling(name, ordered, shield):
            self._check_call(name, False)
            if not callable(fn):
                raise invalid(f"send takes a function that takes the parent, not {type(fn).__name__}")
            step = self.names.begin_send(name, ordered)
            try:
                with self._closures.using(closure):
                    await send(self, step, fn, ordered, shield)
            except FlowCancelled:
                self.names.forget_send(name)
                raise
            finally:
                self.names.end(name)

    def _limit(self, timeout: Seconds | timedelta | None, until: datetime | None) -> WaitLimit:
        if until is None:
            return WaitLimit(None if timeout is None else timeout_ms("timeout", timeout))
        if timeout is not None:
            raise invalid("give timeout or until, not both")
        return self._limit_at("until", until)

    def _limit_at(self, name: str, time: datetime) -> WaitLimit:
        limit = WaitLimit(until=instant_ms(name, time))
        self.engine.require(Capability.FLOW_JOURNAL)
        return limit

    async def wait(
        self,
        name: str,
        timeout: Seconds | timedelta | None,
        until: datetime | None,
        kind: object,
        shield: bool,
        ordered: bool = True,
    ) -> FlowSignal[Any] | None:
        async with self._calling(name, ordered, shield):
            self._check_call(name, True)
            self.names.check_signal(name)
            values, limit = Values(kind, self._message.route), self._limit(timeout, until)
            call = WaitCall(self, self.names.take(name, ordered), limit, ordered, shield)
            return signal_of(await call.one(name), values)

    async def sleep(self, name: str, duration: Seconds | timedelta, shield: bool, ordered: bool = True) -> None:
        async with self._calling(name, ordered, shield):
            self._check_call(name, True)
            limit = WaitLimit(timeout_ms("duration", duration))
            await WaitCall(self, self.names.take(name, ordered), limit, ordered, shield).one(name)

    async def sleep_until(self, name: str, time: datetime, shield: bool, ordered: bool = True) -> None:
        async with self._calling(name, ordered, shield):
            self._check_call(name, True)
            limit = self._limit_at("time", time)
            await WaitCall(self, self.names.take(name, ordered), limit, ordered, shield).one(name)

    async def first(
        self,
        names: Iterable[str],
        timeout: Seconds | timedelta | None,
        until: datetime | None,
        kind: object,
        shield: bool,
        ordered: bool = True,
    ) -> FlowSignal[Any] | None:
        try:
            names = check_names(names)
        except FitzError:
            async with self._calling(None, ordered):
                raise
        own = f"first:{min(names)}"
        async with self._calling(own, ordered, shield):
            self._check_call(own, True)
            for name in names:
                self.names.check_signal(name)
            values, limit = Values(kind, self._message.route), self._limit(timeout, until)
            steps = {self.names.awaitable(name): name for name in names}
            call = WaitCall(self, self.names.use(own, ordered), limit, ordered, shield)
            return signal_of(await call.first(steps), values)

    async def results(self, name: str, kind: object, ordered: bool = True) -> list[StepJob[Any]]:
        async with self._calling(name, ordered):
            check_name(name)
            if self.waits:
                raise Rejected(name, defaults.FLOW_DURING_WAIT_MESSAGE)
            values, step = Values(kind, self._message.route), self.names.finished(name)
            result: asyncio.Future[list[StepJob[Any]]] = asyncio.get_running_loop().create_future()

            async def work() -> None:
                with self.requests.fetching(), self.journal.progress:
                    jobs = await self._children.of(step, self.listed.get(step))
                    self.order.offer(result, [values.child(job) for job in jobs], exempt=True)

            self.life.spawn(step, work)
            return await self.life.receive(result)

    async def close(self, error: BaseException | None) -> None:
        """Ends the scope after its code has returned or failed. Raises the cause of the end, if there is one."""
        life = self.life
        life.leave_block()
        if error is not None and self.cancellation.explains(error):  # it counts as a return
            error, self._left_cancelled = None, True
        try:
            if error is None:
                await self._finish_code()
            else:
                if not isinstance(error, SystemExit | KeyboardInterrupt | GeneratorExit):
                    self.journal.check_failure(error)
                life.stop()
            await self._join_functions()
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
            for name in self._unbegun:
                self._report_unbegun(name)
            self._succeeded = True
            return None
        if self._job.suspended and self._message.rejected:  # a wait in flight has overtaken it, so it is no dead letter
            self._job.report_error(life.cause)
        if self._blocking or not (life.handler_cancelled or self._message.handed_over):
            raise life.cause from life.cause.__cause__
        if not isinstance(error, asyncio.CancelledError):
            raise asyncio.CancelledError

    async def _join_functions(self) -> None:
        """Lets running functions finish and store their values. A hand-over waits as long as a wait would."""
        limit, name = defaults.QUEUE_FAILURE_JOIN_MAX, "queue_failure_join_max"
        if self._message.handed_over:
            limit, name = defaults.QUEUE_WAIT_JOIN_MAX, "queue_wait_join_max"
        if not await self.life.join(limit, lambda: self.life.handler_cancelled):
            self.warnings.outlasted(name)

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
