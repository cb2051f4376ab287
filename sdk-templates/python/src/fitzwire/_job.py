"""One run of a queue handler, from its start to its outcome (Q-33, Q-34)."""

from __future__ import annotations

import asyncio
from contextvars import Context
from math import inf
from typing import TYPE_CHECKING

from ._clock import Seconds
from ._commit import Commit
from ._engine import call_hook
from ._gen.defaults import QUEUE_KEEP_AFTER, QUEUE_TIMEOUT_GRACE
from ._gen.queue import QueueOutcome, QueueSettlement
from ._keeper import Keeper
from ._logging import describe
from ._message import QueueMessage, Reserved
from ._session import Session
from ._settler import Outcome
from ._telemetry import FitzEvent

if TYPE_CHECKING:
    from ._consumer import Consumer


class Job:
    """A handler's task and the message that it works on. A short job costs nothing else: no timer and no keeper."""

    def __init__(self, consumer: Consumer, message: Reserved, now: Seconds, context: Context) -> None:
        self.start: Seconds = now
        self._consumer = consumer
        self._message = message
        self._first_keep = min(now + QUEUE_KEEP_AFTER, message.began + consumer.renew_after)
        self._limit = now + consumer.terms.timeout  # then the end of the grace period
        self._keeper: Keeper | None = None
        self._cancelled = False
        self._in_grace = False
        self._timed_out = False  # the timeout was the first cause of the cancellation
        self._abandoned = False  # the consumer no longer waits for the handler's result
        self._chose = False  # the handler has given the message an outcome
        self._task = consumer.loop.create_task(self._handle(), context=context)
        self._task.add_done_callback(self._ended)

    async def _handle(self) -> None:
        consumer = self._consumer
        if consumer.engine.clock.reached(self._message.began + consumer.usable_for):
            self._cancelled = True
            raise asyncio.CancelledError
        if self._message.payloads.body is not None:  # here, so that renewals, the timeout and retries cover it
            await self._message.fetch_body()
        message, extract = QueueMessage(self._message, self), consumer.engine.extract
        done = None if extract is None else call_hook(extract, message.headers)
        try:
            await consumer.handler(message)
        except BaseException as error:
            if done is not None:
                call_hook(done, error)
            raise
        if done is not None:
            call_hook(done, None)

    def cancel(self) -> None:
        """Cancels the handler, only once, so that it can clean up."""
        if not self._cancelled and not self._task.done():
            self._cancelled = True
            self._task.cancel()

    # The reservation.

    @property
    def keeper(self) -> Keeper:
        if self._keeper is None:
            consumer = self._consumer
            reservation = consumer.terms.reservation
            self._keeper = Keeper(self._message, reservation, self._first_keep, consumer.alarm, self.cancel)
            if self._message.outcome is not None or self._task.done():
                self._keeper.stop()
        return self._keeper

    @property
    def renewing(self) -> bool:
        """Whether a KEEP that the handler depends on is in flight."""
        return self._keeper is not None and self._keeper.active and self._keeper.in_flight > 0

    def session_ended(self, session: Session) -> None:
        """Cancels the handler if its reservation has ended with the session."""
        if self._message.session is session and self.keeper.active and not self.keeper.kept:
            self.keeper.stop()
            self.cancel()

    # Time.

    @property
    def due(self) -> Seconds:
        """When `tick` has something to do."""
        return min(self._first_keep if self._keeper is None else self._keeper.due, self._limit)

    def tick(self) -> None:
        if self._task.done():
            self._limit = inf
            return self.keeper.stop()
        if self._consumer.engine.clock.reached(self._limit):
            self._pass_limit()
        self.keeper.tick()

    def _pass_limit(self) -> None:
        """Cancels the handler at its timeout, and gives up on it after the grace period."""
        if self._in_grace:
            return self.abandon()
        self._in_grace = True
        self._timed_out = not self._cancelled
        self._limit += QUEUE_TIMEOUT_GRACE
        self.cancel()

    # The outcome.

    async def settle(self, settlement: QueueSettlement) -> None:
        """Delivers an outcome that the handler has chosen, and waits for the answer."""
        answered: asyncio.Future[None] = self._consumer.loop.create_future()
        self._chose = True
        self._deliver(settlement, answered)
        await answered

    async def commit(self, commit: Commit) -> list[int]:
        """Sends the handler's commit. If that completes the message, the renewals end and nothing else is sent."""
        with self.keeper.postponing_rejections():
            try:
                return await self._message.commit(commit)
            finally:
                if self._message.outcome is QueueOutcome.COMPLETE:
                    self._chose = True
                    self.keeper.stop()

    def abandon(self) -> None:
        """Ends the reservation of a cancelled handler that has not returned. A later success still counts."""
        if not self._task.done() and not self._abandoned:
            self._abandoned = True
            self._limit = inf
            self._fail(None)

    def _ended(self, task: asyncio.Task[None]) -> None:
        try:
            task.result()
        except BaseException as error:
            if task.cancelled() and self._consumer.engine.interrupted:
                self._cancelled = True  # a shutdown is no failure of the message
            if not self._abandoned:
                self._fail(error)
        else:
            if not self._chose:
                self._deliver(self._message.settlement(QueueOutcome.COMPLETE))
        self._consumer.finished(self)

    def _fail(self, error: BaseException | None) -> None:
        """Retries the message of a handler that has failed or timed out, and releases that of a cancelled one."""
        message, outcome, reason = self._message, QueueOutcome.RETRY, None
        if self._timed_out:
            reason = f"handler timed out after {self._consumer.terms.timeout:g}s"
            overdue = TimeoutError(reason)
            overdue.__cause__ = error  # its stack shows where the handler was waiting
            self._report(overdue)
        elif error is None or self._cancelled:
            outcome = QueueOutcome.RELEASE
        else:
            reason = describe(error)
            self._report(error)
        if message.outcome is None:
            self._deliver(message.settlement(outcome, reason))

    def _report(self, error: BaseException) -> None:
        message, one = self._message, self._message.delivery
        event = FitzEvent(name="fitz.queue.handler_failed", route=message.route, error=error)
        self._consumer.engine.event(event, detail=f" (message {one.message_id}, attempt {one.attempt})")

    def _deliver(self, settlement: QueueSettlement, answered: asyncio.Future[None] | None = None) -> None:
        if self._keeper is not None:
            self._keeper.stop()
        self._consumer.settler.add(Outcome(self._message, settlement, answered))
