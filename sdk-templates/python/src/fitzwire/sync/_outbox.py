from __future__ import annotations

from datetime import timedelta

import fitzwire

from .._clock import Seconds
from .._gen.queue_methods import QueueEntry
from .._levels import Level
from .._outbox import OutboxCounts
from .._window import Data
from ._connection import Handle


class Outbox(Handle[fitzwire.Outbox]):
    """Sends messages to one queue in the background, in order and without duplicates. Call `drain` before you exit."""

    def put(self, body: Data) -> int:
        """Copies a message into the outbox and returns its number, from 1, or 0 if it was dropped."""
        return self._loop.run(lambda: self._inner.put(body))

    def put_entry(self, entry: QueueEntry) -> int:
        """Is `put` for a message with options."""
        return self._loop.run(lambda: self._inner.put_entry(entry))

    def wait(self, number: int, level: Level, timeout: Seconds | timedelta | None = None) -> None:
        """Waits until a message has reached a level. After a TimeoutError the outbox continues to send it."""
        self._loop.wait(lambda: self._inner.wait(number, level), timeout)

    def drain(self, timeout: Seconds | timedelta | None = None) -> OutboxCounts:
        """Takes no more messages, waits for the held ones, and returns the counts. At the timeout it gives them up."""
        return self._loop.run(lambda: self._inner.drain(timeout))
