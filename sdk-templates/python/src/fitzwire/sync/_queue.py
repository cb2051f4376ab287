from __future__ import annotations

import threading
from collections.abc import Callable, Mapping
from contextlib import AbstractContextManager
from datetime import datetime, timedelta
from typing import Self, TypeAlias, cast

import fitzwire

from .._base.clock import Seconds
from .._base.inherited import listing_inherited
from .._commit.client import Commit
from .._core.window import Data
from .._durable.levels import Level
from .._gen.defaults import OUTBOX_BYTES, OUTBOX_MESSAGES, QUEUE_CONCURRENCY, QUEUE_RESERVATION, SUBSCRIPTION_BUFFER
from .._gen.queue_blocking import BlockingQueueMethods
from .._gen.queue_methods import QueueStepJob
from .._queue.diagnosis import diagnose
from .._queue.message import explain, open_scope, reservations, trust_return
from .._queue.outbox import OutboxFull, OutboxInDoubt, outbox_terms
from .._queue.receive import release
from .._transfer.attachment import Attachment
from ._connection import Handle
from ._flow import Flow, FlowBlock
from ._handlers import Cancellation, check_handler, handle
from ._items import Items
from ._notice import NoticeSubscription
from ._outbox import Outbox, ProcessOutbox


class QueueMessage(Handle[fitzwire.QueueMessage]):
    """A reserved message. Unless it is completed or rejected, it is redelivered."""

    def __init__(self, inner: fitzwire.QueueMessage) -> None:
        super().__init__(inner)
        self.id: int = inner.id
        """The same in every delivery, and never that of another message."""
        self.route: str = inner.route
        self.body: bytes = inner.body
        self.attempt: int = inner.attempt
        """The number of this attempt, from 1."""
        self.max_attempts: int | None = inner.max_attempts
        """The attempt whose failure makes the message a dead letter. It is None if the broker names no limit."""
        self.sent_at: datetime = inner.sent_at
        """When the broker accepted the message, in UTC."""
        self.headers: Mapping[str, str] = inner.headers
        """The headers that the message was sent with."""
        self.last_error: str = inner.last_error
        """Why the previous attempt failed. It is empty if none has."""
        self.group: str = inner.group
        """The job's group. It is empty if the job has none."""
        self.unique: str = inner.unique
        """The job's unique key. It is empty if the job has none."""
        self.priority: int = inner.priority
        """The job's priority."""
        self.attachment: Attachment | None = inner.attachment
        """The payload that the message was sent with. Read it with `Client.download`."""
        self.cancelled: threading.Event = Cancellation()
        """Set when a consumer's handler should stop: it has timed out, the consumer was closed, the reservation is
        lost, or the job was cancelled or suspended. If the handler has seen the event set, a normal return does not
        complete the message, unless the handler calls `complete` or `commit`.
        """

    @property
    def reservation_token(self) -> int:
        """Identifies this delivery's reservation for `QueueClient.await_step`.

        A program that uses `receive` calls that method. A handler uses `flow` instead.
        """
        return self._inner.reservation_token

    def extend(self, reservation: Seconds | timedelta) -> None:
        """Lets the reservation expire that many whole seconds from now."""
        self._loop.run(lambda: self._inner.extend(reservation))

    def set_result(self, body: Data) -> None:
        """Sets the result for the job's record. The last one is stored when the message is completed or committed."""
        self._loop.get(lambda: self._inner.set_result(body))

    def progress(self, text: str) -> None:
        """Reports how far the job has come, for `QueueClient.get`, and returns when the broker has answered."""
        self._loop.run(lambda: self._inner.progress(text))

    def complete(self) -> None:
        """Removes the message for good. A cancelled handler calls it to confirm that its work is done."""
        self._loop.run(self._inner.complete)

    def commit(self, commit: Commit) -> list[int]:
        """Stores the parts of a commit and completes the message, all or nothing. Returns the parts' results."""
        return self._loop.run(lambda: self._inner.commit(commit))

    def retry(self, reason: str, *, delay: Seconds | timedelta | None = 0, undecodable: bool | None = False) -> None:
        """Ends this attempt as failed. The message is redelivered after the delay; zero selects the backoff.

        `undecodable` reports that this worker cannot decode the body: see `fitzwire.QueueMessage.retry`.
        """
        self._loop.run(lambda: self._inner.retry(reason, delay=delay, undecodable=undecodable))

    def reject(self, reason: str) -> None:
        """Makes the message a dead letter with a reason."""
        self._loop.run(lambda: self._inner.reject(reason))

    def snooze(self, delay: Seconds | timedelta) -> None:
        """Has the message redelivered after a delay without using an attempt."""
        self._loop.run(lambda: self._inner.snooze(delay))

    def pause(self, duration: Seconds | timedelta, *, whole_queue: bool | None = False) -> None:
        """Releases the job and pauses its group or queue: see `fitzwire.QueueMessage.pause`."""
        self._loop.run(lambda: self._inner.pause(duration, whole_queue=whole_queue))

    def release(self) -> None:
        """Makes the message ready again at its place in the queue, without using an attempt."""
        self._loop.run(self._inner.release)

    def flow(self) -> AbstractContextManager[Flow, None]:
        """Opens the job's steps and waits, for `with job.flow() as flow`: see `fitzwire.QueueMessage.flow`.

        A suspension leaves the block as a `BaseException`, which `except Exception` does not catch.
        """
        return FlowBlock(self._loop, lambda: open_scope(self._inner, blocking=True), self.cancelled)

    def results(self, name: str) -> Items[QueueStepJob]:
        """Yields the jobs of a step with their states and results, in the order of sending."""
        return Items(self._loop, self._inner.results(name))


QueueHandler: TypeAlias = Callable[[QueueMessage], object]
"""Handles one message in a thread. If it returns, the message is completed. If it raises, the error is logged and
the message is retried with backoff. It occupies one `concurrency` slot until it ends, so a long one should check
`message.cancelled`. A string or bytes that it returns is the job's result, unless it has called `set_result`.
"""


def explain_error(message: QueueMessage, error: BaseException) -> None:
    """Lets the retry or rejection that follows carry an error's causes and stack trace."""
    explain(message._inner, diagnose(error))  # pyright: ignore[reportPrivateUsage]


class QueueConsumer(Handle[fitzwire.QueueConsumer]):
    """Passes messages to a handler until it is drained or closed.

    The end of a `with` block drains it. Ctrl-C during that drain closes it.
    """

    def wait(self, timeout: Seconds | timedelta | None = None) -> None:
        """Returns when the consumer and its handlers have ended after `drain` or `close`.

        It raises `conn.closed` if the client was closed, `auth.rejected` if an expired JWT has closed it, the error
        that ended the consumer, or TimeoutError.
        """
        self._loop.wait(self._inner.wait, timeout)

    def resize(self, concurrency: int) -> None:
        """Changes how many handlers run at a time. With 0 it reserves no more messages. Running handlers continue."""
        self._loop.get(lambda: self._inner.resize(concurrency))

    def drain(self, timeout: Seconds | timedelta | None = None) -> None:
        """Reserves nothing more and waits for the handlers. After a TimeoutError they continue until `close`."""
        self._loop.wait(self._inner.drain, timeout)

    def close(self) -> None:
        """Cancels the handlers without waiting for them. Their messages are redelivered."""
        self._loop.end(self._inner.aclose)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._loop.end(self._inner.__aexit__)


@listing_inherited
class QueueClient(BlockingQueueMethods):
    """The blocking form of `fitzwire.QueueClient`."""

    def receive(
        self,
        selector: str,
        *,
        count: int | None = 1,
        wait: Seconds | timedelta | None = 0,
        reservation: Seconds | timedelta | None = QUEUE_RESERVATION,
        attachments: bool | None = False,
    ) -> list[QueueMessage]:
        """Reserves up to count messages, waiting up to wait for the first. Complete each one."""
        messages = self._connection.run(
            lambda client: client.queue.receive(
                selector, count=count, wait=wait, reservation=reservation, attachments=attachments
            ),
            undo=requeue,
        )
        return [QueueMessage(message) for message in messages]

    def consume(
        self,
        selector: str,
        handler: QueueHandler,
        *,
        concurrency: int | None = QUEUE_CONCURRENCY,
        reservation: Seconds | timedelta | None = QUEUE_RESERVATION,
        prefetch: int | None = 0,
        timeout: Seconds | timedelta | None = None,
        attachments: bool | None = False,
        complete_on_return: bool | None = False,
        stop_when_stuck: bool | None = False,
        traces: bool | None = True,
    ) -> QueueConsumer:
        """Starts a consumer whose handler runs in up to concurrency threads, and returns at once.

        The reservation of a message is extended while its handler runs. A message can be delivered more than once.
        At the timeout, `message.cancelled` is set. `fitzwire.QueueClient.consume` describes the options.
        """
        deliver = threaded(handler)
        consumer = self._connection.run(
            lambda client: client.queue.consume(
                selector,
                deliver,
                concurrency=concurrency,
                reservation=reservation,
                prefetch=prefetch,
                timeout=timeout,
                attachments=attachments,
                complete_on_return=complete_on_return,
                stop_when_stuck=stop_when_stuck,
                traces=traces,
            ),
            undo=fitzwire.QueueConsumer.aclose,
        )
        return QueueConsumer(consumer)

    def outbox(
        self,
        route: str,
        *,
        full: OutboxFull | None = "block",
        level: Level | None = "stored",
        max_messages: int | None = OUTBOX_MESSAGES,
        max_bytes: int | None = OUTBOX_BYTES,
        in_doubt: OutboxInDoubt | None = "resend",
    ) -> Outbox:
        """Returns an outbox for a queue. `fitzwire.QueueClient.outbox` describes the options."""
        return ProcessOutbox(self._connection, outbox_terms(route, full, level, max_messages, max_bytes, in_doubt))

    def subscribe(self, pattern: str, *, buffer: int | None = SUBSCRIPTION_BUFFER) -> NoticeSubscription:
        """Yields a hint with route and backlog whenever a message becomes ready in a matching queue."""
        return NoticeSubscription(self._connection.run(lambda client: client.queue.subscribe(pattern, buffer=buffer)))


def threaded(handler: QueueHandler) -> fitzwire.QueueHandler:
    """Checks a blocking handler, and returns an async one that runs it in a thread."""
    check_handler(handler)

    async def deliver(inner: fitzwire.QueueMessage) -> object:
        message = QueueMessage(inner)
        cancelled = cast(Cancellation, message.cancelled)
        returned = await handle(lambda: handler(message), cancelled)
        if not cancelled.seen:
            trust_return(inner)
        return returned

    return deliver


async def requeue(messages: list[fitzwire.QueueMessage]) -> None:
    release(reservations(messages))
