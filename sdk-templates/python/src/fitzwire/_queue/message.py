"""A delivered queue message, and the outcomes that a program can give it."""

from __future__ import annotations

from collections.abc import AsyncGenerator, Callable, Generator, Iterable, Mapping
from contextlib import AbstractAsyncContextManager, aclosing, contextmanager
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import TYPE_CHECKING, Any, cast

from .._base.clock import Seconds
from .._base.codec import fit_text
from .._base.error import FitzError, changed
from .._base.failures import code_of, failure, invalid, is_transient, is_unsent, naming
from .._commit.client import COMMIT, Commit, Draft, apply, contents
from .._core.engine import Engine
from .._core.method import SECOND_MS, decode_instant, encode_rounded_ms
from .._core.options import check_seconds, check_type
from .._core.session import Session
from .._core.window import Data, bytes_of
from .._gen import queue as wire
from .._gen.bounds import (
    QUEUE_PROGRESS_BYTES_MAX,
    QUEUE_REASON_BYTES_MAX,
    QUEUE_RETRY_DELAY_MS_MAX,
    QUEUE_WORKER_PAUSE_MS_MAX,
)
from .._gen.commit import CommitFence, CommitPartComplete, CommitValueFile
from .._gen.defaults import QUEUE_FETCH_PAUSE
from .._gen.queue import QueueOutcome, QueueSettlement
from .._gen.queue_methods import QueueMethods, QueueStepJob
from .._transfer.attachment import Attachment
from .._transfer.bodies import NO_PAYLOADS, Payloads, fetch_body
from .._transfer.values import is_failed_fetch, is_large, send_value
from .._values.codec import Payload
from .diagnosis import Diagnosis
from .large_result import LargeResult
from .scope.flow import Flow, FlowBlock
from .scope.run import Run, open_run
from .settle_size import SETTLEMENT_BYTES, UNDECODABLE_BYTES, check_result, fit_diagnosis, settle_room
from .stale import StaleMessages

if TYPE_CHECKING:
    from .job import Job


@dataclass(slots=True)
class Term:
    """The reservation that one TAKE has made for its messages."""

    began: Seconds
    """The earliest instant at which it can have begun."""
    seconds: int
    renew_at: Seconds
    """The latest time for its first renewal."""
    deadline: Seconds
    """When the client treats it as expired."""


@dataclass(eq=False, repr=False, slots=True)
class Reserved:
    """A message that a session has reserved. It has no repr of its fields, which include the reservation token."""

    session: Session
    route: str
    delivery: wire.QueueDelivery
    term: Term
    payloads: Payloads = NO_PAYLOADS
    outcome: QueueOutcome | None = None
    """The outcome that the message was given."""
    result: bytes | None = None
    """What its completion carries for the job's record."""
    large_result: LargeResult | None = None
    """It takes the place of `result`."""
    result_set: bool = False
    """Whether the program has set a result, even an empty one."""
    result_error: FitzError | None = None
    """Why a result or a large value last could not be stored."""
    given_up: bool = False
    """Whether a later session releases it."""
    scope: Run | None = None
    interruption: FitzError | None = None
    """Why the handler can no longer choose the outcome, which is a snooze after an interrupted step (Q-155)."""
    rejected: bool = False
    """Whether the interruption is a call that the scope has rejected. The outcome is then `reject` (Q-176)."""
    handed_over: bool = False
    """Whether the interruption is a stopping worker's hand-over. The outcome is then `release` (Q-257)."""
    divergence: tuple[wire.QueueDivergence, str | None] | None = None
    """Set if the interruption is a run that differs from its journal, with the error of its code, if any (Q-233)."""
    diagnosis: Diagnosis | None = None
    """What its retry or rejection carries."""
    codec: Payload[Any] | None = None
    """The codec of the typed handle that consumes it, which encodes the body of a restart."""

    @property
    def detail(self) -> str:
        """Identifies the delivery in a log record."""
        return f" (message {self.delivery.message_id}, attempt {self.delivery.attempt})"

    def settlement(self, outcome: QueueOutcome, reason: str | None = None, delay: int | None = None) -> QueueSettlement:
        """Records an outcome and returns its wire form. The reason is made to fit, and the delay is in milliseconds."""
        self.outcome = outcome
        if reason is not None:
            reason = fit_text(reason, QUEUE_REASON_BYTES_MAX)
        one = self.delivery
        settlement = QueueSettlement(
            message_id=one.message_id,
            token=one.token,
            sent_at=one.sent_at,
            outcome=outcome,
            delay=delay,
            reason=reason,
            result=self.result if outcome is QueueOutcome.COMPLETE else None,
        )
        if self.large_result is not None and outcome is QueueOutcome.COMPLETE:
            self.large_result.add_to(settlement)
        if reason is not None and self.diagnosis is not None:
            settlement.causes, settlement.trace = self.diagnosis.causes, self.diagnosis.trace
        return settlement

    def unstarted_release(self) -> QueueSettlement:
        """Records a release before the program has seen the message, which returns its token to the rate (Q-62)."""
        settlement = self.settlement(QueueOutcome.RELEASE)
        settlement.unstarted = True
        return settlement

    async def fetch_body(self) -> None:
        """Fetches its large body, if it has one. The program must not see the message before that."""
        if self.payloads.body is not None:
            self.delivery.body = await fetch_body(self.session.engine, self.route, self.payloads.body)

    def unfetched_settlement(self, error: BaseException | None) -> QueueSettlement:
        """Records the outcome of a failed fetch. The job has not run, so it uses no attempt (T-46)."""
        if code_of(error) == "attachment.corrupt":
            return self.settlement(QueueOutcome.REJECT, "attachment.corrupt")
        return self.settlement(QueueOutcome.SNOOZE, delay=delay_ms(QUEUE_FETCH_PAUSE))

    @contextmanager
    def fetching(self, job: Job | None) -> Generator[None]:
        """Runs a read of values. If a fetch fails, a handler can no longer choose the outcome (Q-219)."""
        try:
            yield
        except FitzError as error:
            ended = self.outcome is not None or (self.scope is not None and self.scope.life.cause is not None)
            if job is None or ended or self.interruption is not None or not is_failed_fetch(error):
                raise
            self.rejected = error.code == "attachment.corrupt"
            text = f"{error.code}: {error.text}" if self.rejected else "a value was not fetched, so the job goes back"
            self.interruption = failure("handle.stale", text, error)
            raise

    def failed_of_result(self, error: BaseException | None) -> bool:
        """Whether a handler's error is that of `set_result`, was raised from it, or is a group with it."""
        pending, seen = [error], set[int]()
        while pending:
            if (one := pending.pop()) is None or id(one) in seen:
                continue
            if one is self.result_error:
                return True
            seen.add(id(one))
            pending.append(one.__cause__)
            if isinstance(one, BaseExceptionGroup):
                pending.extend(cast("BaseExceptionGroup[BaseException]", one).exceptions)
        return False

    def is_cancelled_by(self, error: BaseException) -> bool:
        """Whether a handler's error is the graceful cancel of its flow, which counts as a return (Q-253)."""
        return self.scope is not None and self.scope.is_cancelled_by(error)

    def holds_key(self, engine: Engine, route: str, unique: str) -> bool:
        """Whether it has no outcome yet, and a client's send with a unique key would be a duplicate of it."""
        same_key = (route, unique) == (self.route, self.delivery.unique)
        return same_key and self.outcome is None and engine.shares_data_with(self.session.engine)

    def is_completed_by(self, parts: Iterable[object]) -> bool:
        own = self.route, self.delivery.message_id
        return any(isinstance(part, CommitPartComplete) and (part.route, part.message_id) == own for part in parts)

    def check_not_interrupted(self) -> None:
        if self.interruption is not None:
            raise changed(self.interruption)

    def check_open(self) -> None:
        self.check_not_interrupted()
        if self.outcome is not None:
            raise failure("handle.stale", "this delivery already has an outcome")

    def release_if_stale(self) -> None:
        """Releases a message that the program has finished with if its session has ended, at most once (Q-30)."""
        if self.session.over is not None and not self.given_up:
            self.given_up = True
            self.session.engine.state(StaleMessages).release(self.route, self.delivery)

    async def extend(self, reservation: int) -> None:
        engine, one = self.session.engine, self.delivery
        with engine.operating(wire.QUEUE_EXTEND, self.route):
            engine.check_process()
            request = wire.QueueExtendRequest(
                route=self.route, message_id=one.message_id, token=one.token, reservation=reservation
            )
            await self.session.exchange(wire.QUEUE_EXTEND, request)

    async def progress(self, text: str, report: Callable[[FitzError], None] | None) -> None:
        """Sends PROGRESS. With report it is a handler's, whose reservation can outlast its session (Q-75)."""
        engine, one = self.session.engine, self.delivery
        session = self.session if report is None or self.session.alive() else engine.current or self.session
        valid = False
        try:
            with engine.operating(wire.QUEUE_PROGRESS, self.route):
                engine.check_process()
                check_type("text", text, str)
                self.check_open()
                valid, text = True, fit_text(text, QUEUE_PROGRESS_BYTES_MAX)
                request = wire.QueueProgressRequest(
                    route=self.route, message_id=one.message_id, token=one.token, progress=text
                )
                await session.exchange(wire.QUEUE_PROGRESS, request)
        except FitzError as error:
            passes = is_transient(error) or is_unsent(error)
            if report is None or not valid or not passes:
                raise
            report(error)

    async def complete(self) -> None:
        engine, one = self.session.engine, self.delivery
        if self.result or self.large_result:  # COMPLETE cannot carry it
            engine.check_process()
            self.check_open()
            uploaded = None
            while (large := self.large_result) is not None and large is not uploaded:  # `set_result` may replace it
                await large.upload(engine, self.route)
                uploaded = large
                self.check_open()
            return await self.settle(self.settlement(QueueOutcome.COMPLETE))
        with engine.operating(wire.QUEUE_COMPLETE, self.route):
            engine.check_process()
            if self.outcome is not QueueOutcome.COMPLETE:  # the broker rejects a repeated COMPLETE with its own code
                self.check_open()
            request = wire.QueueCompleteRequest(route=self.route, message_id=one.message_id, token=one.token)
            try:
                await self.session.exchange(wire.QUEUE_COMPLETE, request)
            except FitzError:
                self.release_if_stale()
                raise
            self.outcome = QueueOutcome.COMPLETE

    async def commit(self, parts: tuple[Draft, ...], fence: CommitFence | None, file: Attachment | None) -> list[int]:
        """Sends a commit whose last part completes the message, in whatever session there is (X-24).

        file holds the large result.
        """
        engine, one = self.session.engine, self.delivery
        complete = CommitPartComplete(
            route=self.route,
            message_id=one.message_id,
            sent_at=one.sent_at,
            token=one.token,
            result=self.result if file is None else None,
            result_file=None if file is None else CommitValueFile(id=file.id, size=file.size),
        )
        try:
            results = await apply(engine, (*parts, Draft(complete)), fence)
        except FitzError as error:
            if error.part == len(parts) and error.code == "queue.message_not_found":
                self.outcome = QueueOutcome.COMPLETE  # by another worker, or by an attempt whose outcome was unknown
            raise
        self.outcome = QueueOutcome.COMPLETE
        return results[:-1]

    async def settle(self, settlement: QueueSettlement) -> None:
        """Sends one outcome in the message's own session. After a failed request the program may send another."""
        with self.session.engine.operating(wire.QUEUE_SETTLE, self.route):
            if settlement.reason is not None:
                size = SETTLEMENT_BYTES + UNDECODABLE_BYTES + len(settlement.reason.encode())
                fit_diagnosis(settlement, settle_room(self.session, self.route) - size)
            request = wire.QueueSettleRequest(route=self.route, settlements=(settlement,))
            try:
                reply = await self.session.exchange(wire.QUEUE_SETTLE, request)
            except FitzError:
                self.outcome = None
                self.release_if_stale()
                raise
            if settlement.message_id in reply.stale:
                raise reservation_ended()


def reservation_ended() -> FitzError:
    return failure("handle.stale", "the reservation has ended")


def delay_ms(delay: Seconds | timedelta) -> int:
    """Rounds a delay up to milliseconds."""
    return encode_rounded_ms("delay", delay, QUEUE_RETRY_DELAY_MS_MAX // SECOND_MS)


class QueueMessage:
    """A message that this client has reserved.

    Unless it is completed or rejected, it is delivered again. Each delivery takes one outcome: a second one fails with
    `handle.stale`, as does a `retry`, `reject` or `snooze` after the reservation has ended.
    """

    def __init__(self, reserved: Reserved, consumed: Job | None = None) -> None:
        delivery = reserved.delivery
        self.id: int = delivery.message_id
        """The same in every delivery, and never that of another message."""
        self.route: str = reserved.route
        self.body: bytes = delivery.body or b""
        self.attempt: int = delivery.attempt
        """The number of this attempt, from 1. The broker counts across workers and restarts."""
        self.max_attempts: int | None = delivery.max_attempts
        """The attempt whose failure makes the message a dead letter. It is None if the broker names no limit."""
        self.sent_at: datetime = decode_instant(delivery.sent_at)
        """When the broker accepted the message, in UTC."""
        self.headers: Mapping[str, str] = {one.key: one.value for one in delivery.headers} if delivery.headers else {}
        """The headers that the message was sent with."""
        self.last_error: str = delivery.last_error or ""
        """Why the previous attempt failed. It is empty if none has."""
        self.group: str = delivery.group or ""
        """The job's group. It is empty if the job has none."""
        self.unique: str = delivery.unique or ""
        """The job's unique key. It is empty if the job has none."""
        self.priority: int = delivery.priority or 0
        """The job's priority."""
        self.attachment: Attachment | None = reserved.payloads.attachment
        """The payload that the message was sent with. Read it with `Client.download`."""
        self._reserved = reserved
        self._job = consumed

    @property
    def reservation_token(self) -> int:
        """Identifies this delivery's reservation for `QueueClient.await_step`.

        A program that uses `receive` calls that method. A handler uses `flow` instead.
        """
        return self._reserved.delivery.token

    async def extend(self, reservation: Seconds | timedelta) -> None:
        """Lets the reservation expire after the given whole seconds from now, which may be sooner than before.

        So a message that is extended and forgotten is delivered again after that time. In a later session it fails
        with `handle.stale`.
        """
        with naming(wire.QUEUE_EXTEND, self.route):
            if self._job is not None:
                raise invalid("the consumer extends the message's reservation")
            await self._reserved.extend(check_seconds("reservation", reservation, 1, None))

    def set_result(self, body: Data) -> None:
        """Sets the result for the job's record, which `QueueClient.get` and `QueueClient.wait` return.

        A handler can also return its result. A job with a result keeps its record for a day, unless it or the queue's
        policy has `keep_finished`.

        It sends nothing: the last result is stored when the message is completed or committed, and is discarded with
        any other outcome. It fails with `handle.stale` once the delivery has an outcome, and with `config.invalid`
        above 16 MiB (queue_value_bytes_max). If the latter escapes a handler, its job becomes a dead letter, because a
        retry would repeat the work and fail again.

        A result above 16 KiB (queue_result_bytes_max) is uploaded before the completion. If storage has no room for it,
        a handler repeats the upload until it is cancelled. After `receive`, `complete` and `commit` fail with
        `attachment.busy`, and can be called again.
        """
        reserved = self._reserved
        try:
            with naming(wire.QUEUE_SETTLE, self.route):
                reserved.session.engine.check_process()
                result = bytes_of(body, "result")
                check_result(reserved.session, self.route, result)
        except FitzError as error:
            reserved.result_error = error
            raise
        with naming(wire.QUEUE_SETTLE, self.route):
            (self._job or reserved).check_open()
            reserved.result_set = True
            reserved.large_result = LargeResult(result) if is_large(result) else None
            reserved.result = None if is_large(result) else result or None

    async def progress(self, text: str) -> None:
        """Reports how far the job has come, for `QueueClient.get`, and returns when the broker has answered.

        The text is cut to 256 bytes (queue_progress_bytes_max), and the broker holds it in memory until the reservation
        ends. It fails with `handle.stale` once the delivery has an outcome. The broker rejects it with
        `queue.inflight_expired` if the reservation has ended, and with `queue.message_not_found` if the job was
        cancelled. In a handler, a lost connection or a transient error is only reported, as
        `fitz.queue.request_failed`.
        """
        await self._reserved.progress(text, None if self._job is None else self._job.report_failure)

    async def complete(self) -> None:
        """Removes the message for good.

        A handler calls it to confirm that its work is done although it was cancelled. For a message from `receive`,
        it fails with `handle.stale` in a later session.
        """
        with naming(wire.QUEUE_COMPLETE, self.route):
            await (self._job or self._reserved).complete()

    async def commit(self, commit: Commit) -> list[int]:
        """Stores the parts of a commit and completes the message, all or nothing, so that the job takes effect once.

        It returns the results of the parts, like `Client.commit`. The builder may be empty, and is not changed. It also
        works after a reconnect. If the message is already gone, nothing is stored and it raises
        `queue.message_not_found`. After that error or a success, a handler's result settles nothing. After any other
        error the delivery has no outcome yet, and you can commit again.
        """
        engine, holder = self._reserved.session.engine, self._job or self._reserved
        with naming(COMMIT, self.route):
            engine.check_process()
            holder.check_open()
        parts, fence = contents(commit)
        if (large := self._reserved.large_result) is None:
            return await holder.commit(parts, fence, None)

        async def send(file: Attachment) -> list[int]:
            with naming(COMMIT, self.route):
                holder.check_open()
            return await holder.commit(parts, fence, file)

        repeat = None if self._job is None else self._job.uploads.repeat
        return await send_value(engine, self.route, large.value, send, repeat, part=len(parts))

    async def retry(
        self, reason: str, *, delay: Seconds | timedelta | None = 0, undecodable: bool | None = False
    ) -> None:
        """Ends this attempt as failed, and returns once that is durable.

        The message is redelivered after the delay, which is rounded up to milliseconds. Zero selects the broker's
        backoff. After its last attempt it becomes a dead letter. The reason is the next delivery's `last_error`, and is
        cut to 1024 bytes.

        `undecodable` reports that this worker cannot decode the body, which a newer one may. A message without a limit
        of attempts becomes a dead letter after an hour of such retries (queue_undecodable_ms).
        """
        delay = 0 if delay is None else delay
        undecodable = False if undecodable is None else undecodable
        with naming(wire.QUEUE_SETTLE, self.route):
            check_type("reason", reason, str)
            check_type("undecodable", undecodable, bool)
            await self._settle(QueueOutcome.RETRY, reason, delay_ms(delay) or None, undecodable)

    async def reject(self, reason: str) -> None:
        """Makes the message a dead letter with a reason, and returns once that is durable."""
        with naming(wire.QUEUE_SETTLE, self.route):
            check_type("reason", reason, str)
            await self._settle(QueueOutcome.REJECT, reason, None)

    async def snooze(self, delay: Seconds | timedelta) -> None:
        """Has the message redelivered after a delay without using an attempt, and returns once that is durable."""
        with naming(wire.QUEUE_SETTLE, self.route):
            await self._settle(QueueOutcome.SNOOZE, None, delay_ms(delay))

    async def pause(self, duration: Seconds | timedelta, *, whole_queue: bool | None = False) -> None:
        """Releases the job without using an attempt, and pauses its group for all workers, as after an HTTP 429.

        With `whole_queue`, or if the job has no group, it pauses the queue. The job keeps its position, running
        handlers continue, and a longer pause is never shortened. The duration is rounded up to milliseconds, and is at
        most a day (queue_worker_pause_ms_max).

        It is the delivery's outcome, like `snooze`.
        """
        whole_queue = False if whole_queue is None else whole_queue
        reserved = self._reserved
        with naming(wire.QUEUE_SETTLE, self.route):
            check_type("whole_queue", whole_queue, bool)
            ms = encode_rounded_ms("duration", duration, QUEUE_WORKER_PAUSE_MS_MAX // SECOND_MS)
            reserved.session.engine.check_process()
            reserved.check_open()
            settlement = reserved.settlement(QueueOutcome.RELEASE)
            settlement.pause, settlement.pause_queue = max(ms, 1), whole_queue or None
            await (self._job or reserved).settle(settlement)

    async def release(self) -> None:
        """Makes the message ready again at its position in the queue, without using an attempt."""
        with naming(wire.QUEUE_SETTLE, self.route):
            await self._settle(QueueOutcome.RELEASE, None, None)

    def flow(self) -> AbstractAsyncContextManager[Flow, None]:
        """Opens the job's steps and waits, for `async with job.flow() as flow`. `Flow` describes them.

        A handler opens one flow. Keep connections and locks outside the block or inside a step. When the block ends,
        running steps get 30 s (queue_failure_join_max) to finish.

        A suspension leaves the block as `asyncio.CancelledError`. An outage or a full queue leaves it as its error, and
        the job is redelivered in 5 s (queue_step_pause) without using an attempt, whatever the handler then does.

        After the signal of `Client.run_until_signal`, no further step begins. The block is left as at a suspension once
        the running steps have stored their values, and another worker continues the job.

        It fails with `config.invalid` for a message from `receive`.
        """
        return FlowBlock(lambda: open_scope(self, blocking=False))

    async def results(self, name: str) -> AsyncGenerator[QueueStepJob, None]:
        """Yields the jobs of a step with their states and results, in the order of sending. It waits for none of them.

        The jobs that a commit's `after` names are the step "after".
        """
        async with aclosing(QueueMethods(self._reserved.session.engine).step_jobs(self.route, self.id, name)) as jobs:
            with self._reserved.fetching(self._job):
                async for job in jobs:
                    yield job

    async def _settle(
        self, outcome: QueueOutcome, reason: str | None, delay: int | None, undecodable: bool = False
    ) -> None:
        reserved = self._reserved
        reserved.session.engine.check_process()
        reserved.check_open()
        settlement = reserved.settlement(outcome, reason, delay)
        settlement.undecodable = undecodable or None
        await (self._job or reserved).settle(settlement)


async def open_scope(message: QueueMessage, blocking: bool) -> Run:
    return await open_run(message._reserved, message._job, blocking)  # pyright: ignore[reportPrivateUsage]


def explain(message: QueueMessage, diagnosis: Diagnosis) -> None:
    """Lets the retry or rejection that follows carry a diagnosis, unless the message's consumer has `traces` off."""
    if (job := message._job) is None or job.traces:  # pyright: ignore[reportPrivateUsage]
        message._reserved.diagnosis = diagnosis  # pyright: ignore[reportPrivateUsage]


def trust_return(message: QueueMessage) -> None:
    """Lets a cancelled handler's return complete its message, because the handler has not seen the cancellation."""
    job, scope = message._job, message._reserved.scope  # pyright: ignore[reportPrivateUsage]
    if job is not None and (scope is None or scope.life.cause is None):  # or its flow has stopped halfway
        job.trusted = True


def reserved_of(message: QueueMessage) -> Reserved:
    return message._reserved  # pyright: ignore[reportPrivateUsage]


def reservations(messages: Iterable[QueueMessage]) -> list[Reserved]:
    return [message._reserved for message in messages]  # pyright: ignore[reportPrivateUsage]
