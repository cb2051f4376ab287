"""A queue consumer: it takes messages for its free slots, and starts a job for each (Q-32, Q-35)."""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Awaitable, Callable
from contextvars import copy_context
from math import ceil, inf
from typing import TypeAlias

from .._base.clock import Alarm, Seconds, first, sleep
from .._base.error import FitzError
from .._base.failures import code_of, is_transient, is_unsent, named, naming
from .._base.telemetry import FitzEvent
from .._core.engine import Engine
from .._core.method import SECOND_MS
from .._core.options import check_number
from .._core.reporter import Reporter
from .._core.service import Service
from .._core.session import Session, decode
from .._core.supervisor import Supervised
from .._durable.own_key import OWN_JOB
from .._gen.bounds import (
    QUEUE_BATCH_MAX,
    QUEUE_RESERVATIONS_PER_SESSION_MAX,
    QUEUE_RESUME_MS,
    QUEUE_WAIT_SECS_MAX,
    SDK_QUEUE_UNSETTLED_MAX,
)
from .._gen.consume_options import CheckedConsumeOptions
from .._gen.defaults import GAP_BACKOFF, QUEUE_KEEP_AFTER, QUEUE_RAISED_RESERVATION_MAX, QUEUE_STALL_FACTOR
from .._gen.queue import QUEUE_RECALL, QUEUE_SETTLE, QUEUE_TAKE, QueueTakeRequest
from .job import Job
from .message import QueueMessage, Reserved
from .outcomes import Outcome, Outcomes
from .overdue import Overdue
from .receive import RECEIVE, take

QueueHandler: TypeAlias = Callable[[QueueMessage], Awaitable[object]]
"""Handles one message, in a task of its own. When it returns, the message is completed. When it raises, the error is
logged and the message is retried with backoff. It can choose another outcome with `retry`, `reject` or `snooze`.

The task is cancelled at the consumer's timeout, when the consumer is closed, before the reservation can have expired,
when the connection is lost in its first second, and when its job is cancelled with `force` or purged. It must then end:
it occupies a slot until it does. If it catches the cancellation and returns, the message is redelivered, unless it has
called `complete` or `commit`.

A string or bytes that it returns is the job's result, unless it has called `set_result`. Any other value except None is
not stored, and the consumer logs the first.

Its own send of its job's unique key to the same queue raises `job.own_key`, because it would store nothing. Send the
successor with `message.commit`.

The task is also cancelled when a wait of its flow suspends the job. Its outcome is then ignored.
"""


def take_request(
    selector: str, options: CheckedConsumeOptions, count: int, wait: int, reservation: int
) -> QueueTakeRequest:
    return QueueTakeRequest(
        selector=selector,
        reservation=reservation,
        batch=min(count, QUEUE_BATCH_MAX),
        wait=wait,
        settles=True,
        attachments=options.attachments or None,
    )


class Consumer:
    """Keeps one TAKE in flight while there is room, in every session. One alarm serves all of its jobs."""

    def __init__(
        self,
        engine: Engine,
        selector: str,
        options: CheckedConsumeOptions,
        handler: QueueHandler,
        messages: list[Reserved],
    ) -> None:
        self.engine = engine
        self.selector: str = selector
        self.options: CheckedConsumeOptions = options
        self.slots: int = options.concurrency
        """How many handlers may run at a time. `resize` changes it."""
        self.handler = handler
        self.loop: asyncio.AbstractEventLoop = asyncio.get_running_loop()
        self.reservation: int = options.reservation
        """Grows after a stall."""
        self.reporter: Reporter = Reporter(engine)
        self.supervised: Supervised = Supervised(engine)
        self.overdue: Overdue = Overdue(self)
        self.alarm: Alarm = Alarm(engine.clock, self._tick)
        self.outcomes: Outcomes = Outcomes(engine, self.reporter, self._progressed, gather=options.prefetch > 0)
        self.starting: asyncio.Lock = asyncio.Lock()
        """Starts the handlers that await a KEEP one by one, so that renewals are sent between them."""
        self._context = copy_context()
        self._context.run(OWN_JOB.set, None)  # another consumer's handler may have started this one
        self._serving = True
        self._stall_seen: Seconds = -inf
        self._reason: FitzError | None = None  # why it serves no more
        self._drained: asyncio.Future[None] = self.loop.create_future()
        self._running: dict[Job, None] = {}  # oldest first
        self._buffer: deque[tuple[Seconds, Reserved]] = deque()  # prefetched messages, with their time of arrival
        self._asked = 0  # by the TAKE in flight
        self._recalled: set[int] = set()  # ids of cancelled jobs that the TAKE in flight may still deliver
        self._wake = asyncio.Event()
        self._takers: set[asyncio.Task[None]] = set()  # the current one, and cancelled ones until they have ended
        self.stopped: asyncio.Future[None] = self.loop.create_future()
        """Done when it takes nothing more."""
        engine.state(Consumers).running.add(self)
        self._admit(messages)
        self._restart_taker()

    # Taking.

    def _restart_taker(self) -> None:
        """Cancels the TAKE in flight, and starts over if the consumer still serves."""
        for taker in self._takers:
            taker.cancel()
        self._asked = 0
        if self._serving:
            taker = self._context.copy().run(self.engine.spawn, self._take_forever())
            taker.add_done_callback(self._taker_ended)
            self._takers.add(taker)

    def _taker_ended(self, taker: asyncio.Task[None]) -> None:
        self._takers.remove(taker)
        self._progressed()

    async def _take_forever(self) -> None:
        engine, failures = self.engine, 0
        while self._serving:
            try:
                self._admit(await self._take())
                failures = 0
            except FitzError as error:
                if is_transient(error) or error.code in ("queue.unauthorized", "queue.bad_request"):
                    event = FitzEvent(name="fitz.queue.request_failed", route=self.selector, error=error)
                    self.reporter.report(event)
                    await sleep(engine.clock, engine.delay(GAP_BACKOFF, failures))
                    failures += 1
                elif not is_unsent(error):
                    self.fail(error)

    async def _take(self) -> list[Reserved]:
        """Waits for room and a session, and sends one TAKE after the outcomes that are ready."""
        while True:
            self.outcomes.flush()
            session, room = self.engine.current, self._room()
            if session is not None and not session.finishing.done() and room > 0 and not self.outcomes.backed_up:
                break
            self._wake.clear()
            await self._wake.wait()
        self._asked = room
        self._recalled.clear()
        request = take_request(self.selector, self.options, room, QUEUE_WAIT_SECS_MAX, self.reservation)
        messages = await take(session, request)
        self._asked = 0
        if self._recalled:
            return [message for message in messages if not self._release_recalled(message, self._recalled)]
        return messages

    def recall(self, ids: set[int]) -> None:
        """Cancels the handlers of cancelled jobs, and releases those that have not started (Q-79)."""
        # The push may have overtaken the reply. Beyond the limit, a job's first KEEP finds it cancelled.
        if self._asked and len(self._recalled) < SDK_QUEUE_UNSETTLED_MAX:
            self._recalled |= ids
        for job in self._running:
            job.recall(ids)
        self.release_unstarted(ids)

    def recall_gracefully(self, ids: set[int]) -> None:
        """Cancels the running steps of jobs with a graceful cancel, and releases those in the buffer (Q-254)."""
        for job in self._running:
            job.recall_gracefully(ids)
        self.release_unstarted(ids)

    def release_unstarted(self, ids: set[int]) -> None:
        """Releases those of the jobs that are still in the buffer."""
        self._buffer = deque(entry for entry in self._buffer if not self._release_recalled(entry[1], ids))
        self._wake.set()

    def _release_recalled(self, message: Reserved, ids: set[int]) -> bool:
        """Releases a message if its job was recalled, which frees its group. Returns whether it was."""
        recalled = message.delivery.message_id in ids
        if recalled:
            self.outcomes.add(Outcome(message, message.unstarted_release()))
        return recalled

    @property
    def _stocked(self) -> bool:
        """Whether more than half of the buffer is left, so that it is not worth a TAKE."""
        return len(self._buffer) > self.options.prefetch // 2

    def _room(self) -> int:
        """Returns how many messages to ask for."""
        prefetch = self.options.prefetch if self.options.prefetch and not self._slow() else 0
        if len(self.outcomes.unanswered) >= SDK_QUEUE_UNSETTLED_MAX or self._stocked or not self.slots:
            return 0
        return self.slots - len(self._running) + prefetch - len(self._buffer)

    def resize(self, concurrency: int) -> None:
        """Changes the number of slots, and cancels a TAKE in flight that asks for more messages than now fit."""
        with naming(RECEIVE, self.selector):
            self.engine.check_process()
            check_number("concurrency", concurrency, 0, QUEUE_RESERVATIONS_PER_SESSION_MAX)
        shrinks = concurrency < self.slots
        self.slots = concurrency
        if shrinks and self._asked > max(self._room(), 0):
            self._restart_taker()
        self._start_jobs()
        self._wake.set()

    def _admit(self, messages: list[Reserved]) -> None:
        if not messages:
            return
        now = self.engine.clock.now()
        self._buffer.extend([(now, message) for message in messages])
        if messages[0].session.over is not None or messages[0].session.finishing.done():
            self._release_buffer()
        self._start_jobs()

    # Running.

    def _start_jobs(self) -> None:
        buffer, running, now = self._buffer, self._running, self.engine.clock.now()
        while buffer and len(running) < self.slots:
            _, message = buffer.popleft()
            if self.overdue.jobs and self.overdue.blocks(message):
                self.overdue.retry_unstarted(message)
                continue
            job = Job(self, message, now, self._context.copy())
            running[job] = None
            self.alarm.set(job.due)
        if self.options.prefetch:
            self._limit_prefetch()

    def keeps_first(self, message: Reserved) -> bool:
        """Whether a handler has to wait for its first KEEP (Q-33).

        Only that starts a last attempt (Q-56), or secures a reservation that is long or was raised after the TAKE.
        """
        seconds = self.reservation
        return message.delivery.keep_first or seconds > QUEUE_RESUME_MS / SECOND_MS or seconds > message.term.seconds

    def stalled(self, since: Seconds) -> str:
        """Raises the reservation so that the next run survives such a stall. Returns the reason for a retry."""
        now = self.engine.clock.now()
        reason = f"event loop blocked for {now - since:.0f}s"
        enough = min(QUEUE_STALL_FACTOR * round(now - since, 3), QUEUE_RAISED_RESERVATION_MAX)
        self.reservation = max(self.reservation, ceil(enough))
        if since >= self._stall_seen:  # otherwise another job has reported this stall
            self._stall_seen = now
            event = FitzEvent(name="fitz.queue.stalled", route=self.selector)
            self.reporter.report(event, f" ({reason}, reservation {self.reservation}s)")
        return reason

    def _slow(self) -> bool:
        """Whether a handler has run for too long to keep messages waiting behind it."""
        oldest = next(iter(self._running), None)
        return oldest is not None and self.engine.clock.reached(oldest.start + QUEUE_KEEP_AFTER)

    def _limit_prefetch(self) -> None:
        """Leaves prefetched messages to other workers when this one is slow, and sets the alarm for the next check."""
        slow, clock = self._slow(), self.engine.clock
        if slow or (self._buffer and clock.reached(self._buffer[0][0] + QUEUE_KEEP_AFTER)):
            self._release_buffer()
        if slow and self._asked > self.slots - len(self._running):
            self._restart_taker()
        if self._running and not slow:
            self.alarm.set(next(iter(self._running)).start + QUEUE_KEEP_AFTER)
        if self._buffer:
            self.alarm.set(self._buffer[0][0] + QUEUE_KEEP_AFTER)

    def _release_buffer(self) -> None:
        while self._buffer:
            _, message = self._buffer.popleft()
            self.outcomes.add(Outcome(message, message.unstarted_release()))
            self._wake.set()

    def release_paused(self, route: str, group: str | None) -> None:
        """Releases the buffered jobs of a paused group, or without a group those of the whole queue (Q-110)."""
        for _ in range(len(self._buffer)):
            arrived, message = self._buffer.popleft()
            if message.route == route and (not group or message.delivery.group == group):
                self.outcomes.add(Outcome(message, message.unstarted_release()))
            else:
                self._buffer.append((arrived, message))

    def _tick(self) -> None:
        for job in list(self._running):
            if self.engine.clock.reached(job.due):
                job.tick()
        if self._running:
            self.alarm.set(min(job.due for job in self._running))
        if self.options.prefetch:
            self._limit_prefetch()

    def finished(self, job: Job) -> None:
        del self._running[job]
        if job in self.overdue.jobs:
            self.overdue.remove(job)
        if self.options.prefetch:
            self._start_jobs()
        self._progressed()

    def _progressed(self) -> None:
        if not self._buffer or not self._stocked:
            self._wake.set()
        self.engine.progress.ring()
        if self._serving or self._takers or self.outcomes.unanswered:
            return
        if not self._running:
            self.alarm.clear()
            self.engine.state(Consumers).running.discard(self)
        if not self._drained.done() and (not self._running or code_of(self._reason) == "consumer.stuck"):
            self._drained.set_result(None)

    # Sessions.

    def resume(self) -> None:
        """Continues in a new session."""
        self.outcomes.flush()
        for job in self._running:
            job.resume()
        self._wake.set()

    def leave(self) -> None:
        """Prepares for the end of the session, which the handlers are to survive (Q-38)."""
        self._restart_taker()
        self._release_buffer()
        for job in self._running:
            job.renew()

    def session_ended(self, session: Session) -> None:
        self._release_buffer()  # in the next session: the broker still holds messages that exclude others
        for job in self._running:
            job.session_ended(session)

    @property
    def handling(self) -> bool:
        return bool(self._running)

    @property
    def busy(self) -> bool:
        """Whether it has requests that should be answered before the connection is closed."""
        cancelling = len(self._takers) > int(self._serving)
        return cancelling or bool(self.outcomes.unanswered) or any(job.renewing for job in self._running)

    # The end.

    @property
    def is_stopping(self) -> bool:
        return self.engine.state(Consumers).stopping

    def drain(self, reason: FitzError | None = None) -> asyncio.Future[None]:
        """Takes nothing more. Returns what is done when the handlers have returned and their outcomes are answered."""
        self.engine.check_process()
        if self._serving:
            self._serving, self._reason = False, reason
            self.stopped.set_result(None)
            self._restart_taker()
            for job in self._running:
                job.end_stay()
            self.outcomes.hurry()
            self._release_buffer()
            self._progressed()
        return self._drained

    def fail(self, error: FitzError) -> None:
        """Stops the consumer for good, and reports that even if nobody waits for it."""
        engine, selector = self.engine, self.selector
        self._reason = error = named("queue.receive", selector, error)
        engine.warn(FitzEvent(name="fitz.queue.consumer_failed", route=selector, error=error))
        if not (failure := engine.state(Consumers).failure).done():
            failure.set_result(error)
        self.drain(error)
        self._progressed()
        self.supervised.fail(error)

    def lock_out(self, rejection: FitzError) -> None:
        """Stops a consumer that still serves with the rejection of an expired JWT (A-05)."""
        if self._serving:
            self.drain(rejection)
            self.supervised.fail(named("queue.receive", self.selector, rejection))

    def close(self, reason: FitzError | None = None) -> None:
        self.drain(reason)
        for job in self._running:
            job.cancel()

    def abandon_jobs(self) -> None:
        """Releases the messages of handlers that ignore their cancellation."""
        for job in list(self._running):
            job.abandon()
            if self.options.stop_when_stuck and job in self.overdue.jobs:
                job.kill()
        self.overdue.alarm.clear()
        self.alarm.clear()
        self.outcomes.flush()

    async def wait(self) -> None:
        engine = self.engine
        engine.check_process()
        await first(engine.clock, None, self._drained, engine.life)
        if not self._drained.done():  # that bounds the wait for a handler that is stuck
            await asyncio.shield(engine.close())
        if self._reason is not None:
            raise named("queue.receive", self.selector, self._reason)


class Consumers(Service):
    """The consumers of one client."""

    receives = (QUEUE_RECALL.type,)

    def __init__(self, engine: Engine) -> None:
        super().__init__(engine)
        self.running: set[Consumer] = set()
        """Until their last handler has returned and its outcome is answered."""
        self.failure: asyncio.Future[FitzError] = asyncio.get_running_loop().create_future()
        """The error of the first consumer that has stopped on its own."""
        self.stopping: bool = False
        """Whether `run_until_signal` has got its signal, so that flows are handed over between steps (Q-257)."""

    def opened(self, session: Session, restarted: bool) -> None:
        for consumer in list(self.running):
            consumer.resume()

    def received(self, session: Session, type: int, value: bytes) -> None:
        recall = decode(QUEUE_RECALL, value, "a recall of jobs")
        ids = set(recall.message_ids)
        for consumer in self.running:
            if recall.paused:
                consumer.release_unstarted(ids)
            elif recall.graceful:
                consumer.recall_gracefully(ids)
            else:
                consumer.recall(ids)

    def ended(self, session: Session, reason: FitzError) -> None:
        if session is self.engine.latest:
            for consumer in self.running:
                consumer.session_ended(session)

    async def await_replies(self, session: Session, late: Seconds) -> None:
        """Waits for the answers to outcomes, renewals and cancelled TAKEs, at most until an instant."""
        clock = self.engine.clock
        while session.over is None and not clock.reached(late):
            if not is_releasing(session) and not any(consumer.busy for consumer in self.running):
                return
            await first(clock, late - clock.now(), self.engine.progress.next, session.ended)

    async def end_jobs(self, late: Seconds) -> None:
        """Lets cancelled handlers clean up until an instant, then releases the messages of the others."""
        clock = self.engine.clock
        while any(consumer.handling for consumer in self.running) and not clock.reached(late):
            await first(clock, late - clock.now(), self.engine.progress.next)
        for consumer in list(self.running):
            consumer.abandon_jobs()


def is_releasing(session: Session) -> bool:
    """Whether a SETTLE is unanswered, or a cancelled TAKE, whose reply may bring messages to release."""
    return any(call.op.type == (QUEUE_TAKE.type if call.late else QUEUE_SETTLE.type) for call in session.pending)


class QueueConsumer:
    """Hands the messages of a selector to a handler, in every session of its client, until it is drained or closed.

    The end of `async with` drains it, and closes it when that is cancelled.

    If it stops with an error while nobody is in `wait`, `drain` or `run_until_signal`, its block is cancelled and
    raises that error. A block in a generator, such as a web server's lifespan, keeps running and raises it at its end.
    """

    def __init__(self, consumer: Consumer) -> None:
        self._consumer = consumer

    async def wait(self) -> None:
        """Returns when the consumer and its handlers have ended after `drain` or `aclose`.

        It raises `conn.closed` when the client was closed, `auth.rejected` when an expired JWT has closed it, or the
        error that has stopped the consumer.
        """
        with self._consumer.supervised.waiting():
            await self._consumer.wait()

    def resize(self, concurrency: int) -> None:
        """Changes how many handlers run at a time, from 0 to 65,536. With 0 it reserves no more messages.

        Running handlers continue, even if there are more of them.
        """
        self._consumer.resize(concurrency)

    async def drain(self) -> None:
        """Ends the consumer in order: it reserves nothing more, and its handlers finish. It then ends like `wait`.

        Prefetched messages are released. When this is cancelled, the handlers continue until `aclose`.
        """
        self._consumer.drain()
        with self._consumer.supervised.draining():
            await self._consumer.wait()

    async def aclose(self) -> None:
        """Ends the consumer at once: its handlers are cancelled, and their messages are released.

        It uses no attempt, and does not wait for the handlers.
        """
        self._consumer.close()
        self._consumer.supervised.mark_observed()

    async def __aenter__(self) -> QueueConsumer:
        await self._consumer.supervised.__aenter__()
        return self

    async def __aexit__(self, *_: object) -> None:
        try:
            await self._consumer.supervised.__aexit__(*_)
            await self.drain()
        finally:
            self._consumer.close()
