"""One run of a queue handler, from its start to its outcome (Q-33, Q-34)."""

from __future__ import annotations

import asyncio
from contextlib import suppress
from contextvars import Context
from inspect import isawaitable
from math import inf
from types import CoroutineType
from typing import TYPE_CHECKING, Final, cast

from .._base.awaiting import not_async
from .._base.background import in_background
from .._base.clock import TICK, Seconds
from .._base.error import FitzError
from .._base.failures import failure, invalid, naming
from .._base.logging import describe
from .._base.telemetry import FitzEvent
from .._commit.client import COMMIT, Draft
from .._core.hooks import Ending
from .._core.method import SECOND_MS
from .._core.session import Session
from .._core.window import Data
from .._durable.own_key import OWN_JOB
from .._gen.bounds import QUEUE_FLOW_WAIT_MS_MAX
from .._gen.commit import CommitFence
from .._gen.defaults import QUEUE_KEEP_AFTER, QUEUE_STEP_PAUSE, QUEUE_TIMEOUT_GRACE
from .._gen.names import EventName
from .._gen.queue import QueueOutcome, QueueSettlement
from .._transfer.attachment import Attachment
from .diagnosis import diagnose
from .message import QueueMessage, Reserved, delay_ms
from .outcomes import Outcome
from .renewal import Renewal
from .uploads import Uploads

if TYPE_CHECKING:
    from .consumer import Consumer

STAY_MAX: Final = QUEUE_FLOW_WAIT_MS_MAX / SECOND_MS
"""Keeps the stay of a client without timeouts within the limit of its field."""


class Job:
    """A handler's task and the message that it works on. A short job costs nothing else: no timer and no renewal.

    The code that every job runs avoids calls, even of `min`: each takes about 1% of a short job's time.
    """

    # Initial values are on the class, because a short job changes hardly any.
    _renewal: Renewal | None = None
    _uploads: Uploads | None = None
    _cancelled = False
    _started = False
    _fetching = False  # the handler has not been called, because its large body is still missing
    _returned = False
    _in_grace = False
    _timed_out = False  # the timeout was the first cause of the cancellation
    _stall: str | None = None  # the reason of the retry, if a stall was the first cause
    _abandoned = False  # the consumer no longer waits for the handler's result
    _chose = False  # the handler has given the message an outcome
    _suspended = False  # a wait has ended the delivery, so the end of the handler is not reported
    _interruption_handled = False  # the interruption of a step has been reported, and the job snoozed
    _hook_end: tuple[Ending, BaseException | None] | None = None  # called once the handler's failure is logged

    def __init__(self, consumer: Consumer, message: Reserved, now: Seconds, context: Context) -> None:
        self.start: Seconds = now
        self.trusted: bool = consumer.options.complete_on_return
        """Whether the handler's return completes the message even after a cancellation."""
        self._consumer = consumer
        self._message = message
        slow_at, renew_at = now + QUEUE_KEEP_AFTER, message.term.renew_at
        self._first_keep = slow_at if slow_at < renew_at else renew_at
        self._limit = now + (consumer.options.timeout or inf)  # then the end of the grace period
        self._task = consumer.loop.create_task(self._handle(), context=context)
        self._task.add_done_callback(self._ended)

    async def _handle(self) -> None:
        consumer, term = self._consumer, self._message.term
        now = consumer.engine.clock.now()
        if now > term.deadline - TICK:
            self._cancelled = True
            raise asyncio.CancelledError
        # A start is late if earlier handlers have blocked the event loop. Their blocking must not add up to a stall.
        if consumer.keeps_first(self._message) or now > self.start + QUEUE_KEEP_AFTER:
            await self._await_keep()
        self._started = True
        if self._message.payloads.body is not None:  # here, so that renewals and the timeout cover it
            self._fetching = True
            with in_background():
                await self._message.fetch_body()
            self._fetching = False
        message, engine, done = QueueMessage(self._message, self), consumer.engine, None
        if message.unique:
            OWN_JOB.set(self._message)
        if engine.hooks_handlers:
            done = engine.begin_handler("queue.process", message.route, message.headers, message.id, message.attempt)
        try:
            running = consumer.handler(message)
            if type(running) is not CoroutineType and not isawaitable(running):
                consumer.fail(mistake := not_async(consumer.handler))
                consumer.close()
                raise mistake
            try:
                returned = cast(object, await running)
            except BaseException as error:
                if not self._message.is_cancelled_by(error):
                    raise
                returned = None
            if self._message.scope is not None:
                await self._message.scope.requests.join_waits()
                self._message.scope.journal.check_end()
            if returned is not None:
                self._keep_returned(message, returned)
        except BaseException as error:
            if done is not None and (self._suspended or (self._message.handed_over and not self._timed_out)):
                done(None)
            elif done is not None:
                self._hook_end = done, self._timeout_error(error) if self._timed_out and not self._chose else error
            raise
        self._returned = True
        if done is not None and self._timed_out and not (self._chose or self.trusted):
            self._hook_end = done, self._timeout_error(None)
        elif done is not None and self._message.interruption is not None:
            self._hook_end = done, None
        elif done is not None:
            done(None)
        if self._message.large_result is not None:  # here, so that renewals cover it
            await self._upload_after_return()

    def _keep_returned(self, message: QueueMessage, returned: object) -> None:
        """Makes the handler's return value the result, which is stored if the return completes the job (Q-220)."""
        if self._message.result_set:
            return
        try:
            self.check_open()
        except FitzError:  # the delivery has its outcome
            return
        if isinstance(returned, str | bytes | bytearray | memoryview):
            return message.set_result(cast(Data, returned))
        problem = f"a handler returned {type(returned).__name__}, which is not stored as its job's result"
        self.warn_once("fitz.queue.result_ignored", invalid(f"{problem}: return str or bytes, or use a typed handle"))

    async def _upload_after_return(self) -> None:
        """Uploads a large result if the handler's return completes the message. No later cancellation changes that."""
        self.trusted = self.trusted or not self._cancelled
        try:
            await asyncio.sleep(0)
        except asyncio.CancelledError:  # it came after the handler's last await
            self.trusted = True
        if self.trusted and not self._chose and self._message.interruption is None:
            await self._upload_result()

    async def _upload_result(self) -> bool:
        """Uploads the large result, if there is one. Returns whether that has absorbed the handler's cancellation."""
        absorbed = False
        while (large := self._message.large_result) is not None and not large.ready and large.error is None:
            absorbed |= await self.uploads.upload_result(large)  # `set_result` may replace it meanwhile
        return absorbed

    @property
    def uploads(self) -> Uploads:
        if self._uploads is None:
            self._uploads = Uploads(self._message, self, self._task)
        return self._uploads

    async def _await_keep(self) -> None:
        """Stores the reservation before the handler can block the event loop. The timeout counts from then on."""
        consumer, self._limit = self._consumer, inf
        self.renew()
        if not self.renewal.kept:  # without the lock, so that a slow reply delays no other job
            await self.renewal.renewed.wait()
        async with consumer.starting:
            await asyncio.sleep(0)  # jobs whose replies came together queue up for the lock
            self.tick()
            if self.renewing:
                await self.renewal.renewed.wait()
        self.renewal.tick()  # another handler may have blocked since the reply
        if self._cancelled:
            raise asyncio.CancelledError
        self._limit = consumer.engine.clock.now() + (consumer.options.timeout or inf)
        consumer.alarm.set(self._limit)

    @property
    def cancelled(self) -> bool:
        return self._cancelled

    @property
    def traces(self) -> bool:
        return self._consumer.options.traces

    @property
    def suspended(self) -> bool:
        return self._suspended

    @property
    def is_stopping(self) -> bool:
        """Whether the process was asked to stop, so that another worker is to continue the job's flow."""
        return self._consumer.is_stopping

    @property
    def active(self) -> bool:
        """Whether the handler runs, and neither the SDK nor the program's exit has cancelled it."""
        return not (self._cancelled or self._task.done() or self._consumer.engine.interrupted)

    def cancel(self) -> None:
        """Cancels the handler, only once, so that it can clean up."""
        if not self._cancelled and not self._task.done():
            self._cancelled = True
            self._task.cancel()
            if self._uploads is not None:
                self._uploads.note_cancellation()
            if self._message.scope is not None:
                self._message.scope.life.end_for_cancellation()

    # The reservation.

    @property
    def renewal(self) -> Renewal:
        if self._renewal is None:
            self._renewal = Renewal(self._consumer, self._message, self.start, self._first_keep, self.cancel)
            if self._message.outcome is not None:
                self._renewal.stop()
        return self._renewal

    @property
    def renewing(self) -> bool:
        """Whether a KEEP that the handler depends on is in flight."""
        return self._renewal is not None and self._renewal.active and self._renewal.in_flight > 0

    def session_ended(self, session: Session) -> None:
        """Cancels the handler if its reservation has ended with the session."""
        if self._message.session is session and self.renewal.active and not self.renewal.kept:
            self._check_stall()
            self.renewal.stop()
            self.cancel()

    def recall(self, ids: set[int]) -> None:
        """Cancels the handler if its job is among the cancelled ones."""
        if self._message.delivery.message_id in ids and self.renewal.active:
            self.renewal.stop()
            self.cancel()

    def recall_gracefully(self, ids: set[int]) -> None:
        """Cancels the running steps of its flow if the job is among those with a graceful cancel (Q-254).

        A handler that awaits its first KEEP must still start, because a recall follows every KEEP of such a job.
        """
        if self._message.delivery.message_id in ids and self._message.scope is not None:
            self._message.scope.cancellation.request()

    def renew(self) -> None:
        """Renews the reservation ahead of time."""
        self._check_stall()
        if not self._task.done():
            self.renewal.renew()

    def resume(self) -> None:
        """Continues in a new session."""
        self.renew()
        if self._message.scope is not None:
            self._message.scope.requests.resend_entries()

    def _check_stall(self) -> None:
        """Cancels the handler and tells the consumer if a blocked event loop has cost the reservation."""
        if (since := self.renewal.stalled_since()) is not None:
            reason = self._consumer.stalled(since)
            if self._started and not self._cancelled and not self._task.done():
                self._stall = reason
            self.renewal.stop()
            self.cancel()

    # Time.

    @property
    def due(self) -> Seconds:
        """When `tick` has something to do."""
        keep = self._first_keep if self._renewal is None else self._renewal.due
        return keep if keep < self._limit else self._limit

    @property
    def stay(self) -> Seconds:
        """How long the run may stay in this worker through a wait (Q-258)."""
        engine = self._consumer.engine
        if self._consumer.stopped.done():
            return 0
        return max(min(engine.request_timeout, self._limit - engine.clock.now(), STAY_MAX), 0) / 2

    def end_stay(self) -> None:
        if self._message.scope is not None:
            self._message.scope.requests.stays.end()

    def restart_timeout(self) -> None:
        """Gives the handler its whole timeout again, because a stay counts as a new delivery."""
        if not self._cancelled:
            self._limit = self._consumer.engine.clock.now() + (self._consumer.options.timeout or inf)

    def tick(self) -> None:
        self._check_stall()
        if self._task.done():
            self._limit = inf
            return self.renewal.stop()
        if self._consumer.engine.clock.reached(self._limit):
            self._pass_limit()
        self.renewal.tick()

    def _pass_limit(self) -> None:
        """Cancels the handler at its timeout, and gives up on it after the grace period."""
        if self._in_grace:
            self.abandon()
            return self._consumer.overdue.add(self, self._message)
        self._in_grace = True
        self._timed_out = not self._cancelled
        self._limit += QUEUE_TIMEOUT_GRACE
        if self._message.scope is not None:
            self._message.scope.journal.check_timeout()
        self.cancel()

    # The outcome.

    async def settle(self, settlement: QueueSettlement) -> None:
        """Delivers an outcome that the handler has chosen, and waits for the answer."""
        answered: asyncio.Future[None] = self._consumer.loop.create_future()
        self._chose = True
        if self._message.scope is not None:
            self._message.scope.life.note_outcome()
        self._deliver(settlement, answered)
        if settlement.pause is not None:
            group = None if settlement.pause_queue else self._message.delivery.group
            self._consumer.release_paused(self._message.route, group)
        await answered

    def check_open(self) -> None:
        """Fails if the handler has chosen an outcome. A success may still follow the retry of an overdue job."""
        message = self._message
        if self._chose or not self._abandoned or message.outcome is QueueOutcome.COMPLETE or message.interruption:
            message.check_open()

    def _check_replayed(self) -> None:
        """Fails if the handler's flow has not repeated the calls of its earlier runs (Q-233)."""
        if self._message.scope is not None:
            self._message.scope.journal.check_end()
            self._message.check_not_interrupted()

    async def complete(self) -> None:
        self._consumer.engine.check_process()
        self._check_replayed()
        self.check_open()
        absorbed = await self._upload_result()
        try:
            self.check_open()
            if (large := self._message.large_result) is not None and large.error is not None:
                self._chose = True
                self._fail_upload(large.error)
                raise large.error
            await self.settle(self._message.settlement(QueueOutcome.COMPLETE))
        finally:
            if absorbed:
                raise asyncio.CancelledError

    def _fail_upload(self, error: FitzError | None) -> None:
        """Settles a message whose large result was not uploaded. Without an error, the program is exiting (Q-218)."""
        message = self._message
        if message.outcome is not None:
            return
        if error is None:
            return self._deliver(message.settlement(QueueOutcome.RELEASE))
        self._explain(error)
        outcome = QueueOutcome.REJECT if message.failed_of_result(error) else QueueOutcome.RETRY
        self._deliver(message.settlement(outcome, describe(error)))

    async def commit(self, parts: tuple[Draft, ...], fence: CommitFence | None, file: Attachment | None) -> list[int]:
        """Sends the handler's commit. If that completes the message, the renewals end and nothing else is sent."""
        with naming(COMMIT, self._message.route):
            self._check_replayed()
        with self.renewal.postponing_rejections():
            try:
                return await self._message.commit(parts, fence, file)
            finally:
                if self._message.outcome is QueueOutcome.COMPLETE:
                    self._chose = True
                    self.renewal.stop()

    def suspend(self) -> None:
        """Cancels the handler of a job that waits in the broker (Q-151)."""
        self._message.outcome = QueueOutcome.RELEASE  # the broker has ended the reservation, so nothing is sent
        self._chose = self._suspended = True
        self.renewal.stop()
        self.cancel()

    def release_in_doubt(self) -> None:
        """Releases the message after a wait without an answer, so that the handler cannot complete it (Q-152)."""
        self._chose = True
        if self._message.outcome is None and self._message.interruption is None:
            self._deliver(self._message.settlement(QueueOutcome.RELEASE))

    def _return_interrupted(self) -> None:
        """Settles a job after an interrupted step or a rejected call, whatever its handler's result (Q-155, Q-176)."""
        message = self._message
        if message.interruption is not None and not self._interruption_handled:
            self._interruption_handled = True
            if message.rejected:
                self._report(message.interruption)
                if message.outcome is None:
                    self._explain(message.interruption)
                    self._deliver(message.settlement(QueueOutcome.REJECT, message.interruption.text))
                return
            if message.divergence is not None:
                self._report(message.interruption.__cause__ or message.interruption)
                if message.outcome is None:
                    divergence, reason = message.divergence
                    settlement = message.settlement(QueueOutcome.SNOOZE, reason)
                    settlement.divergence = divergence
                    self._deliver(settlement)
                return
            if not message.handed_over:
                self.report_failure(message.interruption.__cause__ or message.interruption)
            if message.outcome is not None:
                return
            if self._timed_out:  # without an attempt, a handler could time out forever
                self._report_timeout(None)
                self._deliver(message.settlement(QueueOutcome.RETRY, self._retry_reason))
            elif message.handed_over:
                self._deliver(message.settlement(QueueOutcome.RELEASE))
            else:
                self._deliver(message.settlement(QueueOutcome.SNOOZE, delay=delay_ms(QUEUE_STEP_PAUSE)))

    def abandon(self) -> None:
        """Ends the reservation of a cancelled handler that has not returned. A later success still counts."""
        if not self._task.done() and not self._abandoned:
            self._abandoned = True
            self._limit = inf
            self._fail(None)

    def kill(self) -> None:
        """Ends the task of a handler that swallows every cancellation, for which `asyncio.run` would wait forever."""
        with suppress(Exception, asyncio.CancelledError):  # its failure is already reported
            if (coroutine := self._task.get_coro()) is not None:
                coroutine.close()
        self._task.cancel()

    def _ended(self, task: asyncio.Task[None]) -> None:
        engine = self._consumer.engine
        if engine.clock.now() > self._first_keep:
            self._check_stall()
        if (task.cancelling() or task.cancelled()) and engine.interrupted:
            self._cancelled = True  # a shutdown is no failure of the message
        try:
            task.result()
        except BaseException as error:
            if self._returned:  # it was cancelled after its last await, so nothing was raised inside it
                self._succeed(confirmed=True)
            elif not self._abandoned:
                self._fail(error)
        else:
            self._succeed(confirmed=self.trusted or not self._cancelled)
        if self._hook_end is not None:
            task.get_context().run(*self._hook_end)
            self._hook_end = None
        self._consumer.finished(self)

    def _succeed(self, confirmed: bool) -> None:
        """Completes the message of a handler that has returned, unless it may have stopped halfway (Q-34)."""
        if self._message.interruption is not None:
            return self._return_interrupted()
        if self._chose:
            return
        if confirmed and (large := self._message.large_result) is not None and not large.ready:
            if large.error is not None and self._message.failed_of_result(large.error):
                self._report(large.error)
            return self._fail_upload(large.error)
        if confirmed:
            return self._deliver(self._message.settlement(QueueOutcome.COMPLETE))
        if self._timed_out and not self._abandoned:
            self._report_timeout(None)
        self._report_interruption()
        if (reason := self._retry_reason) is not None:  # even a second, stale retry: the broker counts the flag
            self._deliver(self._message.settlement(QueueOutcome.RETRY, reason), unconfirmed=True)
        elif not self._abandoned:
            self._deliver(self._message.settlement(QueueOutcome.RELEASE))

    def _fail(self, error: BaseException | None) -> None:
        """Retries the message of a handler that has failed, timed out or stalled, and releases a cancelled one's."""
        if self._message.interruption is not None:
            return self._return_interrupted()
        if self._suspended:
            return
        if self._fetching:
            return self._fail_fetch(error)
        message, reason, outcome = self._message, self._retry_reason, QueueOutcome.RETRY
        if message.scope is not None and message.scope.life.follows_from_outcome(error):
            return
        if self._timed_out:
            if error is not None:
                self._explain(self._timeout_error(error))
            self._report_timeout(error)
        elif error is not None and not self._cancelled:
            reason = describe(error)
            if message.failed_of_result(error):  # a retry would repeat the work, and fail again
                outcome = QueueOutcome.REJECT
            elif message.scope is not None:
                outcome, reason = message.scope.failures.outcome_of(error) or (outcome, reason)
                message.scope.failures.attach_originals(error, stored=True)
            self._explain(error)
            self._report(error)
        elif self._started and not self._chose:
            self._report_interruption()
        if message.outcome is None and reason is None and not self._started:
            self._deliver(message.unstarted_release())
        elif message.outcome is None:
            self._deliver(message.settlement(QueueOutcome.RELEASE if reason is None else outcome, reason))

    def _explain(self, error: BaseException) -> None:
        """Lets the retry or rejection that follows carry an error's causes and stack trace (Q-203)."""
        if self.traces and self._message.outcome is None:
            self._message.diagnosis = diagnose(error)

    def report_failure(self, error: BaseException) -> None:
        """Reports a failed request that does not fail the handler."""
        event = FitzEvent(name="fitz.queue.request_failed", route=self._message.route, error=error)
        self._consumer.reporter.report(event, self._message.detail)

    def warn(self, name: EventName, error: FitzError) -> None:
        """Reports an error in the handler's code."""
        event = FitzEvent(name=name, route=self._message.route, error=error)
        self._consumer.reporter.report(event, self._message.detail)

    def warn_once(self, name: EventName, error: FitzError, kind: str = "") -> None:
        """Is `warn`, unless the consumer has reported an error with that name and kind."""
        self._consumer.reporter.report_once(FitzEvent(name=name, route=self._message.route, error=error), kind)

    def report_error(self, error: Exception) -> None:
        """Reports an error of the handler's code that does not fail the job."""
        self._report(error)

    def _fail_fetch(self, error: BaseException | None) -> None:
        """Settles a message whose body has not arrived, without using an attempt (T-46)."""
        message = self._message
        if self._timed_out:
            error = failure("request.timeout", "the body was not fetched within the consumer's timeout")
        elif self._cancelled:
            error = None
        if error is not None:
            self._explain(error)
            self.report_failure(error)
        failed = error is not None or self._stall is not None
        self._deliver(message.unfetched_settlement(error) if failed else message.unstarted_release())

    @property
    def _retry_reason(self) -> str | None:
        """Why the cancellation uses an attempt, if it does."""
        return f"handler timed out after {self._consumer.options.timeout:g}s" if self._timed_out else self._stall

    def _timeout_error(self, cause: BaseException | None) -> TimeoutError:
        overdue = TimeoutError(self._retry_reason)
        overdue.__cause__ = cause  # its stack shows where the handler was waiting
        return overdue

    def _report_timeout(self, cause: BaseException | None) -> None:
        self._report(self._timeout_error(cause))

    def _report_interruption(self) -> None:
        event = FitzEvent(name="fitz.queue.handler_interrupted", route=self._message.route)
        self._consumer.reporter.report(event, self._message.detail)

    def _report(self, error: BaseException) -> None:
        """Logs a failure in the handler's context, so that the line has its request ID and its span (Q-260)."""
        event = FitzEvent(name="fitz.queue.handler_failed", route=self._message.route, error=error)
        # A copy, because the handler's own context may be the present one, which cannot be entered twice.
        self._task.get_context().copy().run(self._consumer.engine.log_now, event, self._message.detail)

    def _deliver(
        self, settlement: QueueSettlement, answered: asyncio.Future[None] | None = None, unconfirmed: bool = False
    ) -> None:
        if self._renewal is not None:
            self._renewal.stop()
        self._consumer.outcomes.add(Outcome(self._message, settlement, answered, unconfirmed))
