"""The messages, handlers and consumers of the blocking queue client."""

from __future__ import annotations

import threading
from collections.abc import Callable, Mapping
from contextlib import AbstractContextManager
from datetime import datetime
from typing import TypeAlias, cast

import fitzwire

from .._base.inherited import listing_inherited
from .._gen import blocking_handles as generated
from .._queue.diagnosis import diagnose
from .._queue.message import Reserved, explain, open_scope, reserved_of, trust_return
from .._transfer.attachment import Attachment
from ._flow import Flow, FlowBlock
from ._handlers import Cancellation, check_handler, handle


@listing_inherited
class QueueMessage(generated.QueueMessage):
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

    def flow(self) -> AbstractContextManager[Flow, None]:
        """Opens the job's steps and waits, for `with job.flow() as flow`: see `fitzwire.QueueMessage.flow`.

        A suspension leaves the block as a `BaseException`, which `except Exception` does not catch.
        """
        return FlowBlock(self._loop, lambda: open_scope(self._inner, blocking=True), self.cancelled)


QueueHandler: TypeAlias = Callable[[QueueMessage], object]
"""Handles one message in a thread. If it returns, the message is completed. If it raises, the error is logged and
the message is retried with backoff. It occupies one `concurrency` slot until it ends, so a long one should check
`message.cancelled`. A string or bytes that it returns is the job's result, unless it has called `set_result`.
"""


def reserved_behind(message: QueueMessage) -> Reserved:
    return reserved_of(message._inner)  # pyright: ignore[reportPrivateUsage]


def explain_error(message: QueueMessage, error: BaseException) -> None:
    """Lets the retry or rejection that follows carry an error's causes and stack trace."""
    explain(message._inner, diagnose(error))  # pyright: ignore[reportPrivateUsage]


@listing_inherited
class QueueConsumer(generated.QueueConsumer):
    """Passes messages to a handler until it is drained or closed.

    The end of a `with` block drains it. Ctrl-C during that drain closes it. `wait` raises the error that ended it.
    """


def threaded(handler: QueueHandler) -> fitzwire.QueueHandler:
    """Checks a blocking handler, and returns an async one that runs it in a thread."""
    check_handler(handler)

    def call(message: QueueMessage) -> object:
        try:
            return handler(message)
        except BaseException as error:
            if not reserved_behind(message).is_cancelled_by(error):
                raise
            return None

    async def deliver(inner: fitzwire.QueueMessage) -> object:
        message = QueueMessage(inner)
        cancelled = cast(Cancellation, message.cancelled)
        returned = await handle(lambda: call(message), cancelled)
        if not cancelled.seen:
            trust_return(inner)
        return returned

    return deliver
