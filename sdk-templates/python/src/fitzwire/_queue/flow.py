"""The step requests of one delivery, for its scope and for the deprecated calls (Q-150 to Q-152, Q-157)."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Generator
from contextlib import contextmanager, nullcontext
from contextvars import ContextVar
from dataclasses import replace
from datetime import timedelta
from functools import partial
from inspect import isawaitable
from math import inf
from typing import TYPE_CHECKING, Final, TypeAlias, TypeVar

from .._base.clock import Bell, Seconds, first
from .._base.error import FitzError
from .._base.failures import code_of, failure, invalid, naming
from .._base.operation import Operation
from .._core.method import SECOND_MS, Pages, encode_rounded_ms
from .._core.options import check_type, seconds_of
from .._core.session import encode
from .._core.window import Data, bytes_of
from .._durable.sending import SESSION_LOST, exchange_keyed
from .._gen import queue as wire
from .._gen.bounds import QUEUE_RETRY_DELAY_MS_MAX
from .._gen.defaults import QUEUE_FAILURE_JOIN_MAX, QUEUE_WAIT_JOIN_MAX, RETRY_BACKOFF
from .._gen.queue_methods import QueueParent
from .._gen.session import Capability
from .._transfer.values import ask_uploading, fetch_value
from .diagnosis import diagnose
from .settle_size import fit_diagnosis, settle_room
from .stale import StaleMessages
from .step_history import StepHistory

if TYPE_CHECKING:
    from .job import Job
    from .message import Reserved

T = TypeVar("T")
Q = TypeVar("Q")

StepFunction: TypeAlias = Callable[[], Awaitable[Data | None] | Data | None]

INSIDE_STEP: Final = ContextVar("fitzwire.inside_step", default=False)

UNWIND: Final = 0.05
"""For how long, in seconds, a wait lets a concurrent step's error reach the handler. A suspension would hide it."""

STORING: Final = set[asyncio.Task[bytes]]()
"""The checkpoints in flight. The event loop holds tasks only weakly."""

STALE: Final = ("queue.inflight_expired", "queue.message_not_found")


def timeout_ms(name: str, timeout: Seconds | timedelta) -> int:
    """Takes a negative time as zero, because the time until a fixed deadline is negative in the run after it."""
    if isinstance(timeout, int | float | timedelta) and seconds_of(timeout) < 0:  # pyright: ignore[reportUnnecessaryIsInstance]
        return 0
    return encode_rounded_ms(name, timeout, QUEUE_RETRY_DELAY_MS_MAX // SECOND_MS)


def not_a_checkpoint(name: str) -> FitzError:
    return invalid(f"step {name!r} has jobs or has timed out, so it cannot store a value: use another name")


def has_value(step: wire.QueueStep) -> bool:
    return step.value is not None or step.value_file is not None


class StepRequests:
    """Sends a delivery's step requests in whatever session there is. It is made on first use."""

    def __init__(self, message: Reserved, job: Job | None) -> None:
        self._message = message
        self._job = job
        self.history: StepHistory = StepHistory(message, job)
        self._engine = message.session.engine
        self._route = message.route
        self._id = message.delivery.message_id
        self._awaiting = asyncio.Lock()  # a job waits for one step at a time
        self._suspended_at: str | None = None
        self._running_steps = 0
        self._fetches = 0  # in flight
        self._fetched_at: Seconds = -inf
        self._step_failed = False
        self._step_ended = Bell()
        self._handler_failed = False

    def parent(self, name: str) -> QueueParent:
        return QueueParent(route=self._route, id=self._id, step=name)

    def _check_no_scope(self) -> None:
        if self._message.scope is not None:
            raise self._message.scope.reject_other_use()

    def check_parent(self, name: str) -> None:
        """Fails if no children may be sent as a step."""
        self._check_no_scope()
        if self._suspended_at is not None:
            raise failure("handle.stale", f"the delivery has ended at step {self._suspended_at!r}")
        self.history.admit(name)

    def _check_call(self, name: str) -> None:
        self._engine.check_process()
        self._check_no_scope()
        check_type("name", name, str)
        if not name:
            raise invalid("a step's name must not be empty")
        self._engine.require(Capability.FLOWS)
        self.history.admit(name)
        self._message.check_open()
        self.history.call_began(name)

    def _check_still_open(self) -> None:
        """Fails if the delivery has got an outcome during a call."""
        if self._suspended_at is not None:
            raise failure("job.suspended", f"the delivery has ended at step {self._suspended_at!r}")
        if self._handler_failed:
            raise failure("handle.stale", "the handler has failed")
        self._message.check_open()

    # Checkpoints.

    async def step(self, name: str, fn: StepFunction) -> bytes:
        """Returns a step's stored value, after running its function if there was none."""
        self.begin_step()
        inside, failed = INSIDE_STEP.set(True), False
        try:
            if (stored := await self.read(name, fn)) is not None:
                return stored
            try:
                value = fn()
                value = await value if isawaitable(value) else value
            except BaseException:
                self.history.function_raised(name)
                raise
            return await self.store(name, value)
        except Exception:
            failed = True
            raise
        finally:
            self.end_step(failed)
            INSIDE_STEP.reset(inside)

    def begin_step(self) -> None:
        """Counts a step as running until `end_step`."""
        self._running_steps += 1

    def end_step(self, failed: bool) -> None:
        self._step_failed |= failed
        self._running_steps -= 1
        self._step_ended.ring()

    async def read(self, name: str, fn: object) -> bytes | None:
        """Returns a step's value, or None if its function is to run."""
        with naming(wire.QUEUE_STEPS, self._route):
            check_function(fn)
            self._check_call(name)
            with self.history.requesting(name):
                if (step := await self.read_step(name)) is not None:
                    if has_value(step):
                        value = await self.value_of(step)
                        self.history.call_returned(name)
                        return value
                    if step.jobs or step.state is not wire.QueueStepState.OPEN:
                        raise not_a_checkpoint(name)
                self._check_still_open()
                if self._job is not None and self._job.cancelled:  # another worker may be running this step
                    raise failure("handle.stale", "the handler was cancelled")
            self.history.admit(name)  # a concurrent step may have been interrupted meanwhile
        self.history.function_began(name)
        return None

    @contextmanager
    def fetching(self) -> Generator[None]:
        """Runs a read of values that may be large."""
        self._fetches += 1
        try:
            with self._message.fetching(self._job):
                yield
        finally:
            self._fetches -= 1
            self._fetched_at = self._engine.clock.now()

    @property
    def fetched_at(self) -> Seconds:
        """When the last fetch ended."""
        return self._fetched_at

    def has_fetched_after(self, instant: Seconds) -> bool:
        return self._fetches > 0 or self._fetched_at > instant

    async def value_of(self, holder: wire.QueueStep | wire.QueueSetStepReply | wire.QueueAwaitStepReply) -> bytes:
        """Returns the value of a step or a reply, and fetches it if it is large."""
        if holder.value_file is None:
            return holder.value or b""
        with self.fetching():
            return await fetch_value(self._engine, self._route, holder.value_file)

    async def read_step(self, name: str) -> wire.QueueStep | None:
        request = wire.QueueStepsRequest(route=self._route, message_id=self._id, name=name)
        return next(iter((await self._engine.ask(wire.QUEUE_STEPS, request)).steps), None)

    async def list_steps(self) -> list[wire.QueueStep]:
        """Lists the steps, and tells the broker that this delivery has opened the scope (Q-166)."""
        pages = Pages(
            self._engine,
            wire.QUEUE_STEPS,
            wire.QueueStepsRequest(route=self._route, message_id=self._id, scope_token=self._message.delivery.token),
            cursor="after",
            more=lambda page: page.next is not None,
            following=lambda page: page.next,
        )
        return [step async for page in pages for step in page.steps]

    async def store(self, name: str, value: Data | None) -> bytes:
        """Stores what a step's function has returned, even if the caller is cancelled, because the work is done."""
        self.history.function_returned(name)
        storing = asyncio.create_task(self.set_step(name, value))
        STORING.add(storing)
        storing.add_done_callback(forget)
        with self.history.requesting(name):
            await asyncio.wait([storing])
            stored = storing.result()
        self.history.call_returned(name)
        return stored

    async def set_step(self, name: str, value: Data | None) -> bytes:
        try:
            with self._engine.operating(wire.QUEUE_SET_STEP, self._route):
                body = b"" if value is None else bytes_of(value, f"the value of step {name!r}")
                request = wire.QueueSetStepRequest(route=self._route, message_id=self._id, name=name, value=body)
                try:
                    reply = await self._send_value(request)
                except FitzError as error:
                    if error.code != "config.invalid":
                        raise
                    raise invalid(f"step {name!r}: {error.text}") from error.__cause__
                if reply.timed_out:
                    raise not_a_checkpoint(name)
                return await self.value_of(reply)
        except FitzError as error:
            if error.code in ("config.invalid", "queue.bad_request"):
                self.mark_unstorable(error)
            raise

    async def _send_value(self, request: wire.QueueSetStepRequest) -> wire.QueueSetStepReply:
        op, repeat = wire.QUEUE_SET_STEP, None if self._job is None else self._job.uploads.repeat
        send = partial(self._send_result, op)
        return await ask_uploading(self._engine, op, request, "value", wire.QueueValueFile, send, repeat)

    async def fail_step(
        self, name: str, details: wire.QueueStepFailure, follows: str | None, original: BaseException | None
    ) -> bool:
        """Stores a failure, with its error's causes and trace. Returns false if the step has another result."""
        request = wire.QueueFailStepRequest(
            route=self._route,
            message_id=self._id,
            token=self._message.delivery.token,
            name=name,
            failure=details,
            follows=follows,
        )
        with self._engine.operating(wire.QUEUE_FAIL_STEP, self._route):
            if original is not None and self._job is not None and self._job.traces:
                try:
                    return (await self._send_result(wire.QUEUE_FAIL_STEP, self._explained(request, original))).stored
                except FitzError as error:
                    if error.code != "conn.unsupported":  # or a broker without job_history has taken over
                        raise
            return (await self._send_result(wire.QUEUE_FAIL_STEP, request)).stored

    def _explained(self, request: wire.QueueFailStepRequest, error: BaseException) -> wire.QueueFailStepRequest:
        """Returns a request with as much of an error's causes and trace as the broker takes (Q-204)."""
        session, diagnosis = self._engine.latest or self._message.session, diagnose(error)
        explained = replace(request, causes=diagnosis.causes, trace=diagnosis.trace)
        room = settle_room(session, self._route) - len(encode(wire.QUEUE_FAIL_STEP, request))
        fit_diagnosis(session, explained, room)
        return explained

    async def _send_result(self, op: Operation[Q, T], request: Q) -> T:
        """Sends a step's result. A handler's is resent through any outage, because an error would deny its work."""
        engine, attempt = self._engine, 0
        while True:
            try:
                return await exchange_keyed(engine, op, request)
            except FitzError as error:
                if self._job is None or not self._job.active or error.code not in (*SESSION_LOST, "request.timeout"):
                    raise
            await engine.pause(engine.delay(RETRY_BACKOFF, attempt))
            attempt += 1

    def mark_unstorable(self, error: FitzError) -> None:
        """Makes the job a dead letter if this error escapes its handler, because a retry would repeat the work."""
        self._message.result_error = error

    async def finish_steps(self) -> None:
        """Lets a failed handler's running steps finish, so that its retry does not repeat them. No other begins."""
        self._handler_failed = True
        self._step_ended.ring()  # ends the waits that hold back
        await self._await_steps(QUEUE_FAILURE_JOIN_MAX, "queue_failure_join_max", lambda: False)

    async def _await_steps(self, limit: Seconds, limit_name: str, abandoned: Callable[[], bool]) -> None:
        """Waits until no step runs, and warns if the limit comes first."""
        clock = self._engine.clock
        until = clock.now() + limit
        while self._running_steps and not abandoned():
            if clock.reached(until):
                return self.history.outlasted(limit_name)
            await first(clock, until - clock.now(), self._step_ended.next)

    # Waits.

    async def wait(self, name: str, timeout: Seconds | timedelta | None) -> bytes | None:
        """Returns a step's value, or None after its timeout. It raises `job.suspended` if the delivery has ended."""
        with naming(wire.QUEUE_AWAIT_STEP, self._route):
            return await self._wait(name, None if timeout is None else timeout_ms("timeout", timeout))

    async def sleep(self, name: str, duration: Seconds | timedelta) -> None:
        with naming(wire.QUEUE_AWAIT_STEP, self._route):
            await self._wait(name, timeout_ms("duration", duration))

    async def _wait(self, name: str, timeout: int | None) -> bytes | None:
        self._check_call(name)
        if not INSIDE_STEP.get():  # or it would wait for itself
            await self._join_steps()
        async with self._awaiting:
            self.history.admit(name)  # a step that it has waited for may have been interrupted
            self._check_still_open()
            with self.history.requesting(name):
                reply = await self._await_or_suspend(self._await_request(name, timeout))
            self._check_still_open()
            with self.history.requesting(name):
                value = None if reply.state is wire.QueueAwaitState.TIMED_OUT else await self.value_of(reply)
        self.history.call_returned(name)
        return value

    async def _join_steps(self) -> None:
        """Lets concurrent steps finish. A suspension would cancel them halfway, and the signal may depend on them."""
        self._step_failed = False
        await asyncio.sleep(0)  # the later arguments of a `gather` start
        await self._await_steps(QUEUE_WAIT_JOIN_MAX, "queue_wait_join_max", lambda: self._handler_failed)
        if self._step_failed:
            await self._engine.pause(UNWIND)

    async def await_in_scope(
        self, name: str, timeout: int | None, any_of: tuple[str, ...] | None
    ) -> wire.QueueAwaitStepReply:
        """Sends a scope's AWAIT_STEP, whose suspension resets the job's attempts."""
        request = self._await_request(name, timeout)
        request.any, request.reset_attempts = any_of, True
        async with self._awaiting:
            return await self._await_or_suspend(request)

    def _await_request(self, name: str, timeout: int | None) -> wire.QueueAwaitStepRequest:
        return wire.QueueAwaitStepRequest(
            route=self._route, message_id=self._id, token=self._message.delivery.token, name=name, timeout=timeout
        )

    async def _await_or_suspend(self, request: wire.QueueAwaitStepRequest) -> wire.QueueAwaitStepReply:
        with self._job.renewal.postponing_rejections() if self._job else nullcontext():
            reply = await self._await_step(request)
            if reply.state is wire.QueueAwaitState.SUSPENDED:
                self._suspend(request.name)
        return reply

    async def _await_step(self, request: wire.QueueAwaitStepRequest) -> wire.QueueAwaitStepReply:
        with self._engine.operating(wire.QUEUE_AWAIT_STEP, self._route):
            try:
                return await exchange_keyed(self._engine, wire.QUEUE_AWAIT_STEP, request)
            except BaseException as error:
                if code_of(error) in STALE:
                    self._release()  # a job that was cancelled with force holds its group until then
                    return wire.QueueAwaitStepReply(state=wire.QueueAwaitState.SUSPENDED, value=b"")
                if isinstance(error, asyncio.CancelledError) and self._job is not None and self._job.active:
                    self._job.fail_cancelled_wait(request.name)
                elif not isinstance(error, FitzError) or error.outcome == "unknown":
                    self._release()
                raise

    def _suspend(self, name: str) -> None:
        self._suspended_at = name
        self._message.outcome = wire.QueueOutcome.RELEASE  # the broker has ended the reservation, so nothing is sent
        if self._job is not None:
            self._job.suspend()

    def _release(self) -> None:
        """Ends a delivery whose job may be suspended, so that nothing completes it."""
        if self._job is not None:
            self._job.release_in_doubt()
        elif self._message.outcome is None:
            self._message.outcome = wire.QueueOutcome.RELEASE
            self._engine.state(StaleMessages).release(self._route, self._message.delivery)

    async def join_waits(self) -> None:
        """Returns when no wait is in flight. A completion that followed one could remove a suspended job."""
        async with self._awaiting:
            pass

    async def cancelling(self, call: Awaitable[T]) -> T:
        """Turns the suspension of an async handler into a cancellation, which `except Exception` does not catch."""
        try:
            return await call
        except FitzError as error:
            scope = self._message.scope
            if scope is not None and scope.life.cause is not None and not scope.life.closed:
                await scope.life.unwind(ordered=True)
            if self._job is None or self._suspended_at is None or error.code != "job.suspended":
                raise
        await asyncio.sleep(0)  # receives the task's pending cancellation, which would otherwise hit its cleanup
        raise asyncio.CancelledError


def check_function(fn: object) -> None:
    if not callable(fn):
        raise invalid(f"a step takes a function such as `lambda: pay(order)`, not {type(fn).__name__}")


def forget(storing: asyncio.Task[bytes]) -> None:
    STORING.discard(storing)
    if not storing.cancelled():
        storing.exception()  # if its caller is gone, the step runs again in the next delivery
