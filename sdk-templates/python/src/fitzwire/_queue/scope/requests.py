"""The step requests of one delivery's scope (Q-152, Q-155, Q-174, Q-230)."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import AbstractContextManager, suppress
from dataclasses import replace
from datetime import timedelta
from functools import partial
from typing import TYPE_CHECKING, Final, TypeVar

from ..._base.background import in_background
from ..._base.clock import Seconds
from ..._base.error import FitzError
from ..._base.failures import code_of, invalid
from ..._base.operation import Operation
from ..._core.method import SECOND_MS, Pages, encode_rounded_ms
from ..._core.options import seconds_of
from ..._core.session import encode
from ..._durable.sending import SESSION_LOST, exchange_keyed
from ..._gen import queue as wire
from ..._gen.bounds import QUEUE_RETRY_DELAY_MS_MAX
from ..._gen.defaults import RETRY_BACKOFF
from ..._gen.queue_methods import QueueParent
from ..._gen.session import Capability
from ..._transfer.values import ask_uploading, fetch_value
from ..diagnosis import diagnose
from ..settle_size import fit_diagnosis, settle_room
from .errors import Stopped

if TYPE_CHECKING:
    from ..job import Job
    from ..message import Reserved

T = TypeVar("T")
Q = TypeVar(
    "Q", wire.QueueStepsRequest, wire.QueueSetStepRequest, wire.QueueFailStepRequest, wire.QueueAwaitStepRequest
)

STALE: Final = ("queue.inflight_expired", "queue.message_not_found")


def timeout_ms(name: str, timeout: Seconds | timedelta) -> int:
    """Takes a negative time as zero, because the time until a fixed deadline is negative in the run after it."""
    if isinstance(timeout, int | float | timedelta) and seconds_of(timeout) < 0:  # pyright: ignore[reportUnnecessaryIsInstance]
        return 0
    return encode_rounded_ms(name, timeout, QUEUE_RETRY_DELAY_MS_MAX // SECOND_MS)


def has_value(step: wire.QueueStep) -> bool:
    return step.value is not None or step.value_file is not None


class StepRequests:
    """Sends a delivery's step requests in whatever session there is."""

    def __init__(self, message: Reserved, job: Job) -> None:
        self._message = message
        self._job = job
        self._engine = message.session.engine
        self._route = message.route
        self._id = message.delivery.message_id
        self._awaiting = asyncio.Lock()  # a job waits for one step at a time
        self._unsynced: dict[str, wire.QueueStepCall] = {}  # the entries of functions whose results are not stored

    def parent(self, name: str) -> QueueParent:
        return QueueParent(route=self._route, id=self._id, step=name)

    # The journal.

    async def _with_entry(self, send: Callable[[Q], Awaitable[T]], request: Q) -> T:
        """Sends a request, without its entry if the broker of the session that takes it has no journal."""
        if request.call is not None and self._engine.offers(Capability.FLOW_JOURNAL):
            try:
                return await send(request)
            except FitzError as error:
                if error.code != "conn.unsupported" or self._engine.offers(Capability.FLOW_JOURNAL):
                    raise
        return await send(request if request.call is None else replace(request, call=None))

    async def begin_step(self, name: str, entry: wire.QueueStepCall | None) -> wire.QueueStep | None:
        """Reads a step whose function is about to begin, and stores its call's entry."""
        if entry is not None:
            self._unsynced[name] = entry
        return await self.read_step(name)

    async def read_step(self, name: str) -> wire.QueueStep | None:
        """Reads a step, and stores its entry again if a failover could have lost it."""
        try:
            return next(iter((await self._ask_step(name, self._unsynced.get(name))).steps), None)
        except FitzError as error:
            if error.code not in STALE:
                raise
        if self._message.outcome is None:
            self._job.release_in_doubt()
            self._job.suspend()
        raise Stopped

    async def _ask_step(self, name: str, entry: wire.QueueStepCall | None) -> wire.QueueStepsReply:
        token = None if entry is None else self._message.delivery.token
        request = wire.QueueStepsRequest(
            route=self._route, message_id=self._id, name=name, scope_token=token, call=entry
        )
        return await self._with_entry(partial(self._engine.ask, wire.QUEUE_STEPS), request)

    def note_stored(self, name: str) -> None:
        """Notes that a step has a result or children, so that its entry needs no resending."""
        self._unsynced.pop(name, None)

    def resend_entries(self) -> None:
        """Stores the entries of the functions that have begun again, because a new session may follow a failover."""

        async def resend(name: str, entry: wire.QueueStepCall) -> None:
            with suppress(FitzError), in_background():  # the request with the step's result reports a lasting error
                await self._ask_step(name, entry)

        if self._job.active and self._message.outcome is None and self._engine.offers(Capability.FLOW_JOURNAL):
            for name, entry in self._unsynced.items():
                self._engine.spawn(resend(name, entry))

    # Checkpoints.

    def fetching(self) -> AbstractContextManager[None]:
        """Runs a read of values that may be large."""
        return self._message.fetching(self._job)

    async def value_of(self, holder: wire.QueueStep | wire.QueueSetStepReply | wire.QueueAwaitStepReply) -> bytes:
        """Returns the value of a step or a reply, and fetches it if it is large."""
        if holder.value_file is None:
            return holder.value or b""
        with self.fetching():
            return await fetch_value(self._engine, self._route, holder.value_file)

    async def list_steps(self) -> tuple[list[wire.QueueStep], Seconds]:
        """Returns the steps and the extra patience, and tells the broker that the scope is open (Q-166, Q-227)."""
        pages = Pages(
            self._engine,
            wire.QUEUE_STEPS,
            wire.QueueStepsRequest(route=self._route, message_id=self._id, scope_token=self._message.delivery.token),
            cursor="after",
            more=lambda page: page.next is not None,
            following=lambda page: page.next,
        )
        replies = [page async for page in pages]
        extra_patience = max(page.extra_patience or 0 for page in replies) / SECOND_MS
        return [step for page in replies for step in page.steps], extra_patience

    async def set_step(self, name: str, value: bytes) -> bytes:
        """Stores a checkpoint, and returns the step's value, which is the first one that was stored."""
        with self._engine.operating(wire.QUEUE_SET_STEP, self._route):
            request = wire.QueueSetStepRequest(
                route=self._route, message_id=self._id, name=name, value=value, call=self._unsynced.get(name)
            )
            try:
                reply = await self._send_value(request)
            except FitzError as error:
                if error.code != "config.invalid":
                    raise
                raise invalid(f"step {name!r}: {error.text}") from error.__cause__
            if reply.timed_out:
                raise invalid(f"step {name!r} has jobs or has timed out, so it cannot store a value: use another name")
            return await self.value_of(reply)

    async def _send_value(self, request: wire.QueueSetStepRequest) -> wire.QueueSetStepReply:
        op, repeat = wire.QUEUE_SET_STEP, self._job.uploads.repeat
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
            call=self._unsynced.get(name),
        )
        with self._engine.operating(wire.QUEUE_FAIL_STEP, self._route):
            if original is not None and self._job.traces:
                request = self._explained(request, original)
            return (await self._send_result(wire.QUEUE_FAIL_STEP, request)).stored

    def _explained(self, request: wire.QueueFailStepRequest, error: BaseException) -> wire.QueueFailStepRequest:
        """Returns a request with as much of an error's causes and trace as the broker takes (Q-204)."""
        session, diagnosis = self._engine.latest or self._message.session, diagnose(error)
        explained = replace(request, causes=diagnosis.causes, trace=diagnosis.trace)
        room = settle_room(session, self._route) - len(encode(wire.QUEUE_FAIL_STEP, request))
        fit_diagnosis(explained, room)
        return explained

    async def _send_result(self, op: Operation[Q, T], request: Q) -> T:
        """Sends a step's result. It is resent through any outage, because an error would deny the step's work."""
        engine, attempt = self._engine, 0
        while True:
            try:
                reply = await self._with_entry(partial(exchange_keyed, engine, op), request)
            except FitzError as error:
                if not self._job.active or error.code not in (*SESSION_LOST, "request.timeout"):
                    raise
            else:
                self.note_stored(request.name or "")
                return reply
            await engine.pause(engine.delay(RETRY_BACKOFF, attempt))
            attempt += 1

    # Waits.

    async def await_step(
        self, name: str, timeout: int | None, any_of: tuple[str, ...] | None, entry: wire.QueueStepCall | None
    ) -> wire.QueueAwaitStepReply:
        """Sends AWAIT_STEP. A suspension resets the job's attempts, and cancels the handler."""
        request = wire.QueueAwaitStepRequest(
            route=self._route,
            message_id=self._id,
            token=self._message.delivery.token,
            name=name,
            timeout=timeout,
            any=any_of,
            reset_attempts=True,
            call=entry,
        )
        async with self._awaiting:
            with self._job.renewal.postponing_rejections():
                reply = await self._send_wait(request)
                if reply.state is wire.QueueAwaitState.SUSPENDED:
                    self._job.suspend()
        return reply

    async def _send_wait(self, request: wire.QueueAwaitStepRequest) -> wire.QueueAwaitStepReply:
        with self._engine.operating(wire.QUEUE_AWAIT_STEP, self._route):
            try:
                return await self._with_entry(partial(exchange_keyed, self._engine, wire.QUEUE_AWAIT_STEP), request)
            except BaseException as error:
                if code_of(error) in STALE:
                    self._job.release_in_doubt()  # a job that was cancelled with force holds its group till then
                    return wire.QueueAwaitStepReply(state=wire.QueueAwaitState.SUSPENDED, value=b"")
                if not isinstance(error, FitzError) or error.outcome == "unknown":
                    self._job.release_in_doubt()
                raise

    async def join_waits(self) -> None:
        """Returns when no wait is in flight. A completion that followed one could remove a suspended job."""
        async with self._awaiting:
            pass


def check_function(fn: object) -> None:
    if not callable(fn):
        raise invalid(f"a step takes a function such as `lambda: pay(order)`, not {type(fn).__name__}")
