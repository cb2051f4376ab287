from __future__ import annotations

import threading
from collections.abc import Callable
from datetime import timedelta
from typing import Self, TypeAlias

import fitzwire

from .._clock import Seconds
from .._gen.defaults import QUEUE_CONCURRENCY, QUEUE_RESERVATION, SUBSCRIPTION_BUFFER
from .._gen.queue_blocking import BlockingQueueMethods
from ._connection import Handle
from ._notice import NoticeSubscription
from ._threads import check_handler, handle


class QueueMessage(Handle[fitzwire.QueueMessage]):
    """A reserved message. Unless completed, it is redelivered when its reservation expires or the session ends."""

    def __init__(self, inner: fitzwire.QueueMessage) -> None:
        super().__init__(inner)
        self.id: int = inner.id
        """The same in every delivery, and never that of another message."""
        self.route: str = inner.route
        self.body: bytes = inner.body
        self.cancelled: threading.Event = threading.Event()
        """Set when a consumer's handler should stop: the session or the consumer has ended, or the reservation could
        not be extended. The message is then redelivered, even if the handler returns normally.
        """

    def extend(self, reservation: Seconds | timedelta) -> None:
        """Lets the reservation expire that many whole seconds from now."""
        self._loop.run(lambda: self._inner.extend(reservation))

    def complete(self) -> None:
        """Removes the message for good. In a later session it fails with `handle.stale`."""
        self._loop.run(self._inner.complete)


QueueHandler: TypeAlias = Callable[[QueueMessage], object]
"""Handles one message in a thread. If it returns, the message is completed. If it raises, the message is redelivered
after a delay. It occupies one `concurrency` slot until it ends, so a long one should check `message.cancelled`.
"""


class QueueConsumer(Handle[fitzwire.QueueConsumer]):
    """Passes messages to a handler until it is drained or closed.

    The end of a `with` block drains it. Ctrl-C during that drain closes it.
    """

    def wait(self, timeout: Seconds | timedelta | None = None) -> None:
        """Returns when the consumer and its handlers have ended after `drain` or `close`.

        It raises `conn.closed` if the client was closed, the error that ended the consumer, or TimeoutError.
        """
        self._loop.wait(self._inner.wait, timeout)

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


class QueueClient(BlockingQueueMethods):
    """The blocking form of `fitzwire.QueueClient`."""

    def receive(
        self,
        selector: str,
        *,
        count: int = 1,
        wait: Seconds | timedelta = 0,
        reservation: Seconds | timedelta = QUEUE_RESERVATION,
    ) -> list[QueueMessage]:
        """Reserves up to count of the oldest messages, waiting up to wait for the first. Complete each one."""
        messages = self._connection.run(
            lambda client: client.queue.receive(selector, count=count, wait=wait, reservation=reservation),
            undo=requeue,
        )
        return [QueueMessage(message) for message in messages]

    def consume(
        self,
        selector: str,
        handler: QueueHandler,
        *,
        concurrency: int = QUEUE_CONCURRENCY,
        reservation: Seconds | timedelta = QUEUE_RESERVATION,
    ) -> QueueConsumer:
        """Starts a consumer whose handler runs in up to concurrency threads, and returns at once.

        The reservation of a message is extended while its handler runs. A message can be delivered more than once.
        """
        check_handler(handler)

        async def deliver(inner: fitzwire.QueueMessage) -> None:
            message = QueueMessage(inner)
            await handle(lambda: handler(message), message.cancelled)

        consumer = self._connection.run(
            lambda client: client.queue.consume(selector, deliver, concurrency=concurrency, reservation=reservation),
            undo=fitzwire.QueueConsumer.aclose,
        )
        return QueueConsumer(consumer)

    def subscribe(self, pattern: str, *, buffer: int = SUBSCRIPTION_BUFFER) -> NoticeSubscription:
        """Yields a hint with route and backlog whenever a message becomes ready in a matching queue."""
        return NoticeSubscription(self._connection.run(lambda client: client.queue.subscribe(pattern, buffer=buffer)))


async def requeue(messages: list[fitzwire.QueueMessage]) -> None:
    for message in messages:
        await message.extend(1)  # the shortest reservation
