"""The step requests of one delivery's scope (Q-152, Q-155, Q-174, Q-230)."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import AbstractContextManager, suppress
from dataclasses import replace
from datetime import datetime, timedelta
from functools import partial
from typing import TYPE_CHECKING, Final, NamedTuple, NoReturn, TypeVar

from ..._base.background import in_background
from ..._base.clock import Seconds
from ..._base.error import FitzError
from ..._base.failures import code_of, invalid
from ..._base.operation import Named, Operation
from ..._core.method import EPOCH, MILLISECOND, SECOND_MS, Pages, encode_rounded_ms
from ..._core.options import check_type, seconds_of
from ..._core.session import encode
from ..._durable.sending import exchange_keyed
from ..._gen import queue as wire
from ..._gen.bounds import QUEUE_FLOW_WAIT_MS_MAX
from ..._gen.defaults import RETRY_BACKOFF
from ..._gen.queue_methods import QueueParent
from ..._gen.session import Capability
from ..._transfer.values import ask_uploading, fetch_value
from ..diagnosis import diagnose
from ..settle_size import fit_diagnosis, settle_room
from .errors import CancelDue, Stopped
from .pipeline import RESENT, Pipeline
from .stays import Stays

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
    return encode_rounded_ms(name, timeout, QUEUE_FLOW_WAIT_MS_MAX // SECOND_MS)


def instant_ms(name: str, time: datetime) -> int:
    """Rounds a time up to Unix milliseconds, so that no wait ends before it."""
    check_type(name, time, datetime)
    if time.utcoffset() is None:
        raise invalid(f"{name} is the naive datetime {time}. Give it a time zone, as with tzinfo=datetime.UTC")
    return max(-((EPOCH - time) // MILLISECOND), 0)


class WaitLimit(NamedTuple):
    """When a wait times out: after so many milliseconds, at a Unix time on the job's clock, or never."""

    timeout: int | None = None
    until: int | None = None


def without_journal(request: Q) -> Q:
    """Returns a request without the fields that need the capability `flow_journal`, as far as it can do without."""
    if isinstance(request, wire.QueueStepsRequest):
        return replace(request, call=None, shield=None, stopping=None)
    if isinstance(request, wire.QueueSetStepRequest):
        return replace(request, call=None, generation=None)
    if isinstance(request, wire.QueueAwaitStepRequest):
        return replace(request, call=None, stay=None, shield=None)
    return replace(request, call=None)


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
        self._shielded = set[str]()  # the steps whose reads have `shield`, which the broker stores
        self._generation: int | None = None  # as the listing has shown it
        self._pipeline = Pipeline(self._engine, self._send_value, self._stored_value)
        self.stays: Stays = Stays(self._engine)

    def parent(self, name: str) -> QueueParent:
        return QueueParent(route=self._route, id=self._id, step=name)

    # The journal.

    async def _with_journal(self, send: Callable[[Q], Awaitable[T]], request: Q) -> T:
        """Sends a request, without the journal's fields if the broker of the session that takes it has no journal."""
        if self._engine.offers(Capability.FLOW_JOURNAL):
            try:
                return await send(request)
            except FitzError as error:
                if error.code != "conn.unsupported" or self._engine.offers(Capability.FLOW_JOURNAL):
                    raise
        return await send(without_journal(request))

    async def begin_step(
        self, name: str, entry: wire.QueueStepCall | None, shield: bool, stopping: bool
    ) -> wire.QueueStepsReply:
        """Reads a step whose function is about to begin, and stores its call's entry. It can raise CancelDue."""
        if entry is not None:
            self._unsynced[name] = entry
        if shield:
            self._shielded.add(name)
        return await self._read(name, stopping)

    async def read_step(self, name: str) -> wire.QueueStep | None:
        """Reads a step after its function, and stores its entry again if a failover could have lost it."""
        try:
            return next(iter((await self._read(name, stopping=False)).steps), None)
        except CancelDue:  # only a step without a result or jobs gets that answer
            return None

    async def _read(self, name: str, stopping: bool) -> wire.QueueStepsReply:
        try:
            return await self._ask_step(name, self._unsynced.get(name), stopping)
        except FitzError as error:
            if error.code == "queue.job_cancelled":
                raise CancelDue from None
            if error.code not in STALE:
                raise
        self._leave_stale()

    def _leave_stale(self) -> NoReturn:
        """Ends a run whose token no longer holds the job."""
        if self._message.outcome is None:
            self._job.release_in_doubt()
            self._job.suspend()
        raise Stopped

    async def _ask_step(self, name: str, entry: wire.QueueStepCall | None, stopping: bool) -> wire.QueueStepsReply:
        request = wire.QueueStepsRequest(
            route=self._route,
            message_id=self._id,
            name=name,
            scope_token=self._message.delivery.token,
            call=entry,
            shield=name in self._shielded or None,
            stopping=stopping or None,
        )
        return await self._with_journal(partial(self._engine.ask, wire.QUEUE_STEPS), request)

    def note_stored(self, name: str) -> None:
        """Notes that a step has a result or children, so that its entry needs no resending."""
        self._unsynced.pop(name, None)

    def resend_entries(self) -> None:
        """Stores the entries of the functions that have begun again, because a new session may follow a failover."""

        async def resend(name: str, entry: wire.QueueStepCall) -> None:
            with suppress(FitzError), in_background():  # the request with the step's result reports a lasting error
                await self._ask_step(name, entry, stopping=False)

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
        try:
            replies = [page async for page in pages]
        except FitzError as error:
            if error.code != "queue.inflight_expired":
                raise
            self._leave_stale()
        self._generation = replies[0].generation
        extra_patience = max(page.extra_patience or 0 for page in replies) / SECOND_MS
        return [step for page in replies for step in page.steps], extra_patience

    async def set_step(self, name: str, value: bytes) -> bytes:
        """Stores a checkpoint, and returns the step's value, which is the first one that was stored.

        Concurrent calls return in the order in which they began, which is also that of the listing.
        """
        with self._engine.operating(wire.QUEUE_SET_STEP, self._route):
            request = wire.QueueSetStepRequest(
                route=self._route,
                message_id=self._id,
                name=name,
                value=value,
                call=self._unsynced.get(name),
                generation=self._generation,
            )
            if not self._engine.offers(Capability.FLOW_JOURNAL):
                request = without_journal(request)
            try:
                return await self._pipeline.store(request)
            except FitzError as error:
                if error.code != "config.invalid":
                    raise
                raise invalid(f"step {name!r}: {error.text}") from error.__cause__

    async def _stored_value(self, request: wire.QueueSetStepRequest, reply: wire.QueueSetStepReply) -> bytes:
        self.note_stored(request.name)
        if reply.timed_out:
            raise invalid("it has jobs or has timed out, so it cannot store a value: use another name")
        return await self.value_of(reply)

    async def _send_value(self, request: wire.QueueSetStepRequest) -> wire.QueueSetStepReply:
        op, repeat = wire.QUEUE_SET_STEP, self._job.uploads.repeat
        send = partial(self._send_result, op)
        return await ask_uploading(self._engine, op, request, "value", wire.QueueValueFile, send, repeat)

    async def fail_step(
        self,
        name: str,
        details: wire.QueueStepFailure,
        follows: str | None,
        original: BaseException | None,
        cancelled: bool = False,
    ) -> bool:
        """Stores a failure, with its error's causes and trace. Returns false if the step has another result."""
        request = wire.QueueFailStepRequest(
            route=self._route,
            message_id=self._id,
            token=self._message.delivery.token,
            name=name,
            failure=details,
            follows=follows,
            cancelled=cancelled or None,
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
                reply = await self._with_journal(partial(exchange_keyed, engine, op), request)
            except FitzError as error:
                if not self._job.active or error.code not in RESENT:
                    raise
            else:
                self.note_stored(request.name or "")
                return reply
            await engine.pause(engine.delay(RETRY_BACKOFF, attempt))
            attempt += 1

    # Waits.

    async def await_step(
        self,
        name: str,
        limit: WaitLimit,
        any_of: tuple[str, ...] | None,
        entry: wire.QueueStepCall | None,
        may_stay: bool,
        shield: bool,
    ) -> wire.QueueAwaitStepReply:
        """Sends AWAIT_STEP. A suspension resets the job's attempts, and cancels the handler. It can raise CancelDue."""
        async with self._awaiting:
            request = wire.QueueAwaitStepRequest(
                route=self._route,
                message_id=self._id,
                token=self._message.delivery.token,
                name=name,
                timeout=limit.timeout,
                until=limit.until,
                any=any_of,
                reset_attempts=True,
                call=entry,
                stay=(int(self._job.stay * SECOND_MS) or None) if may_stay else None,
                shield=shield or None,
            )
            with self._job.renewal.postponing_rejections():
                send = partial(self._with_journal, self.stays.exchange, request)
                reply = await self._send_ending(wire.QUEUE_AWAIT_STEP, send)
                if reply is None or reply.state is wire.QueueAwaitState.SUSPENDED:
                    self._job.suspend()
                elif reply.stayed:
                    self._job.restart_timeout()
        return reply or wire.QueueAwaitStepReply(state=wire.QueueAwaitState.SUSPENDED, value=b"")

    async def restart(self, body: bytes) -> None:
        """Sends RESTART, and then cancels the handler as a suspension does (Q-255)."""
        token, op = self._message.delivery.token, wire.QUEUE_RESTART
        request = wire.QueueRestartRequest(
            route=self._route, message_id=self._id, token=token, body=body, generation=self._generation
        )
        async with self._awaiting:
            with self._job.renewal.postponing_rejections():
                await self._send_ending(op, partial(exchange_keyed, self._engine, op, request))
                self._job.suspend()

    async def _send_ending(self, op: Named, send: Callable[[], Awaitable[T]]) -> T | None:
        """Sends a request that can end the reservation. Returns None if that had already ended."""
        with self._engine.operating(op, self._route):
            try:
                return await send()
            except BaseException as error:
                if code_of(error) in STALE:
                    self._job.release_in_doubt()  # a job that was cancelled with force holds its group till then
                    return None
                if not isinstance(error, FitzError) or error.outcome == "unknown":
                    self._job.release_in_doubt()
                if code_of(error) != "queue.job_cancelled":
                    raise
        raise CancelDue

    async def join_waits(self) -> None:
        """Returns when no wait is in flight. A completion that followed one could remove a suspended job."""
        async with self._awaiting:
            pass


def check_function(fn: object) -> None:
    if not callable(fn):
        raise invalid(f"a step takes a function such as `lambda: pay(order)`, not {type(fn).__name__}")
