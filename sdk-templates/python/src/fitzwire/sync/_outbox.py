from __future__ import annotations

from collections.abc import Awaitable, Callable
from datetime import timedelta
from typing import TypeVar

import fitzwire

from .._base.clock import Seconds
from .._client import engine_of
from .._core.window import Data
from .._durable.levels import Level
from .._gen.queue_methods import QueueEntry
from .._queue.outbox import OutboxCounts, OutboxTerms
from ._connection import Connection, Handle
from ._loop import Background

T = TypeVar("T")


class Outbox(Handle[fitzwire.Outbox]):
    """Sends messages to one queue in the background, in order, like `fitzwire.Outbox`.

    In a forked child it starts empty: the messages from before the fork stay with the parent.
    """

    def _run(self, work: Callable[[fitzwire.Outbox], Awaitable[T]], timeout: Seconds | timedelta | None = None) -> T:
        return self._loop.wait(lambda: work(self._inner), timeout)

    def put(self, body: Data) -> int:
        """Copies a message into the outbox and returns its number, from 1, or 0 if it was dropped."""
        return self._run(lambda inner: inner.put(body))

    def put_entry(self, entry: QueueEntry) -> int:
        """Is `put` for a message with options."""
        return self._run(lambda inner: inner.put_entry(entry))

    def wait(self, number: int, level: Level, timeout: Seconds | timedelta | None = None) -> None:
        """Waits until a message has reached a level. After a TimeoutError the outbox continues to send it."""
        self._run(lambda inner: inner.wait(number, level), timeout)

    def drain(self, timeout: Seconds | timedelta | None = None) -> OutboxCounts:
        """Takes no more messages, waits for the held ones, and returns the counts. At the timeout it gives them up."""
        return self._run(lambda inner: inner.drain(timeout))


class ProcessOutbox(Outbox):
    """Makes an async outbox on its first use in each process."""

    def __init__(self, connection: Connection, terms: OutboxTerms) -> None:
        self._connection = connection
        self._terms = terms
        self._by_client: dict[fitzwire.Client, fitzwire.Outbox] = {}

    def _run(self, work: Callable[[fitzwire.Outbox], Awaitable[T]], timeout: Seconds | timedelta | None = None) -> T:
        async def run() -> T:
            client = await self._connection.connected()
            if client not in self._by_client:
                self._by_client[client] = fitzwire.Outbox(engine_of(client), self._terms)
            return await work(self._by_client[client])

        return Background.current().wait(run, timeout)
