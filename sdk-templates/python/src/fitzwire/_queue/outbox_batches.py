"""The messages that an outbox holds, and the requests that they are grouped into."""

from __future__ import annotations

import os
from collections import deque
from dataclasses import dataclass, replace
from itertools import islice
from math import inf
from typing import Final

from .._base.clock import Clock, Seconds
from .._base.failures import invalid
from .._core.engine import Engine
from .._core.method import EPOCH, MILLISECOND, SECOND_MS
from .._core.session import Session, encode
from .._durable.sending import draft_of
from .._gen import queue as wire
from .._gen.bounds import QUEUE_BATCH_MAX, QUEUE_DELAY_SECS_MAX, RECORD_VALUE_MAX
from .._transfer.bodies import may_need_files, plan

OUTBOX: Final = replace(wire.QUEUE_ENQUEUE_BATCH, name="queue.outbox")
"""ENQUEUE_BATCH under the name by which errors and hooks know it."""

KEY_BYTES: Final = 16

FRAME_BYTES: Final = 16
"""What a transport message adds to a request."""


@dataclass(frozen=True, slots=True)
class Held:
    """A message in an outbox."""

    entry: wire.QueueEntry
    size: int
    """The bytes that count for the limit of the outbox."""
    wire_size: float
    """The bytes that it takes in a request. It is infinite for a large body, which gets a request of its own."""


@dataclass(eq=False, slots=True)
class Batch:
    """Consecutive messages with their sequence number. Neither changes, so that the broker can tell a duplicate."""

    request: wire.QueueEnqueueBatchRequest
    last: int
    """The number of its last message."""
    large: bool
    """Its one message has a large body, which is uploaded anew for each attempt."""
    doubtful_since: Seconds | None = None
    """When the first attempt was sent that may have stored it."""


def check_options(clock: Clock, entry: wire.QueueEntry) -> None:
    """Applies the broker's rules for options that the codec does not check (Q-41, Q-65, Q-68)."""
    delay = (entry.delay or 0) * SECOND_MS + (entry.delay_fraction or 0)
    lifetime = (entry.expires_after or 0) * SECOND_MS + (entry.expires_after_fraction or 0)
    if 0 < lifetime <= delay:
        raise invalid("expires_after must be longer than delay")
    if entry.run_at is not None:
        ahead = entry.run_at - (clock.wall() - EPOCH) // MILLISECOND
        if delay > 0:
            raise invalid("run_at cannot be combined with a delay")
        if ahead > QUEUE_DELAY_SECS_MAX * SECOND_MS:
            raise invalid(f"run_at must be at most {QUEUE_DELAY_SECS_MAX} s ahead (queue_delay_secs_max)")
        if 0 < lifetime <= ahead:
            raise invalid("expires_after counts from sending, and must end after run_at")
    if entry.replace and not entry.unique:
        raise invalid("replace needs a unique key")
    if any(not one.key for one in entry.headers or ()):
        raise invalid("the name of a header must not be empty")


class OutboxBatches:
    """Holds messages in order. They are numbered from 1, and leave only at the front."""

    def __init__(self, route: str) -> None:
        """Raises for an invalid route."""
        self.formed: list[Batch] = []
        """The batches of the oldest messages. Those that are doubtful come first."""
        self.gone: int = 0
        """The number of the latest message that has left."""
        self.size: int = 0
        self.limit: int = QUEUE_BATCH_MAX
        """How many messages a new batch has at most."""
        self._formerly_doubtful = 0  # in batches that were dissolved
        self._route = route
        self._held: deque[Held] = deque()
        self._key, self._sequence = os.urandom(KEY_BYTES).hex(), 0
        self._empty_size = len(encode(OUTBOX, self._request()))

    def __len__(self) -> int:
        return len(self._held)

    @property
    def newest(self) -> int:
        """The number of the newest message."""
        return self.gone + len(self)

    @property
    def doubtful(self) -> int:
        """The number of the newest message that may have been stored under the current key."""
        return max((batch.last for batch in self.formed if batch.doubtful_since is not None), default=self.gone)

    @property
    def ever_doubtful(self) -> int:
        """The number of the newest message that may have been stored under any key."""
        return max(self.doubtful, self._formerly_doubtful)

    def _request(self, *entries: wire.QueueEntry) -> wire.QueueEnqueueBatchRequest:
        return wire.QueueEnqueueBatchRequest(
            route=self._route, entries=entries, key=self._key, sequence=self._sequence, buffered=True
        )

    def measure(self, engine: Engine, entry: wire.QueueEntry) -> Held:
        """Measures a message, and checks it as the broker would, whose rejection would end the outbox."""
        check_options(engine.clock, entry)
        request = self._request(entry)
        engine.require(OUTBOX.needs(request))
        large = may_need_files(entry.body, None) and plan(engine, draft_of(OUTBOX, request))
        wire_size = inf if large else len(encode(OUTBOX, request)) - self._empty_size
        frame_max = inf if engine.latest is None else engine.latest.frame_max
        if not large and wire_size > frame_max - FRAME_BYTES - self._empty_size:
            raise invalid(f"a message of {wire_size} bytes does not fit the broker's frame_recv_max")
        headers = sum(len(one.key.encode()) + len(one.value.encode()) for one in entry.headers or ())
        options = sum(len(text.encode()) for text in (entry.group, entry.unique) if text)
        return Held(entry, len(entry.body) + headers + options, wire_size)

    def add(self, message: Held) -> int:
        """Returns the message's number."""
        self._held.append(message)
        self.size += message.size
        return self.newest

    def form(self, session: Session, up_to: int) -> Batch:
        """Groups as many messages without a batch as fit one request, at least one, and at most up to a number."""
        after = self.formed[-1].last if self.formed else self.gone
        room = min(RECORD_VALUE_MAX, session.frame_max - FRAME_BYTES) - self._empty_size
        messages: list[Held] = []
        for message in islice(self._held, after - self.gone, min(up_to, after + self.limit) - self.gone):
            room -= message.wire_size
            if room < 0 and messages:
                break
            messages.append(message)
        request = self._request(*(message.entry for message in messages))
        self._sequence += 1
        self.formed.append(Batch(request, after + len(messages), large=messages[0].wire_size == inf))
        return self.formed[-1]

    def forget(self, up_to: int) -> int:
        """Forgets the messages up to a number that ends a batch, or all, and returns how many that were."""
        count, self.gone = up_to - self.gone, up_to
        for _ in range(count):
            self.size -= self._held.popleft().size
        self.formed = [batch for batch in self.formed if batch.last > up_to]
        return count

    def halve(self, batch: Batch) -> None:
        """Dissolves a batch that has found the queue full, and the later ones, so that smaller ones replace them.

        The broker must not have stored the batch, because its sequence is used again.
        """
        self._formerly_doubtful = self.ever_doubtful
        del self.formed[self.formed.index(batch) :]
        self._sequence = batch.request.sequence or 0
        self.limit = max(len(batch.request.entries) // 2, 1)

    def widen(self) -> None:
        """Lets batches grow again after `halve`."""
        self.limit = min(2 * self.limit, QUEUE_BATCH_MAX)

    def rekey(self) -> None:
        """Starts over with a new key, under which the broker recognises no earlier batch."""
        self._formerly_doubtful = self.ever_doubtful
        self.formed = []
        self._key, self._sequence = os.urandom(KEY_BYTES).hex(), 0
