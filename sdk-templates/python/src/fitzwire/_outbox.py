"""An outbox as a program sees it."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import timedelta
from typing import Literal, TypeAlias, get_args

from ._batches import OUTBOX, Held
from ._clock import Seconds
from ._courier import Courier
from ._engine import Engine
from ._error import changed
from ._failures import failure, invalid
from ._gen.queue_methods import QueueEntry, encode_queue_entry
from ._gen.session import Capability
from ._levels import Level, level_of
from ._options import check_number, seconds_of
from ._window import Data

OutboxFull: TypeAlias = Literal["block", "fail", "drop"]
"""What `put` does when an outbox is full: wait for room, raise `request.overload`, or discard the new message."""


@dataclass(frozen=True, slots=True, kw_only=True)
class OutboxCounts:
    """What has become of the messages of an outbox since it was made."""

    stored: int = 0
    """They have reached the level `stored` or `replicated`."""
    accepted: int = 0
    """They have reached the level `accepted`, in an outbox of that level."""
    unknown: int = 0
    """They were sent, and may or may not be in the queue."""
    unsent: int = 0
    """They are not in the queue, because the outbox ended first."""
    dropped: int = 0
    """They were discarded because the outbox was full."""


class Outbox:
    """Sends messages to one queue in the background, in order and without duplicates, across reconnects and restarts.

    It holds each message in memory until that has reached the outbox's level. Call `drain` before the program ends.
    """

    def __init__(
        self, engine: Engine, route: str, full: OutboxFull, level: Level, max_messages: int, max_bytes: int
    ) -> None:
        if full not in get_args(OutboxFull):
            raise invalid(f"full must be one of {', '.join(get_args(OutboxFull))}, not {full!r}")
        self._engine = engine
        self._route = route
        self._full = full
        self._max_messages = check_number("max_messages", max_messages, 1, None)
        self._max_bytes = check_number("max_bytes", max_bytes, 1, None)
        self._courier = Courier(engine, route, level_of(level))

    async def put(self, body: Data) -> int:
        """Copies a message into the outbox and returns its number, from 1, without waiting for the broker.

        It returns 0 if the message was dropped. A cancelled call may have added its message.
        """
        return await self.put_entry(QueueEntry(body))

    async def put_entry(self, entry: QueueEntry) -> int:
        """Is `put` for a message with options."""
        engine, courier = self._engine, self._courier
        with engine.operating(OUTBOX, self._route):
            self._check_open()
            engine.require(Capability.LEVELS)
            message = courier.batches.measure(engine, encode_queue_entry(OUTBOX, entry))
            while self._full == "block" and not self._has_room(message):
                await courier.changed.wait()
                self._check_open()
            if self._has_room(message):
                number = courier.add(message)
            elif self._full == "fail":
                raise failure("request.overload", "the outbox is full")
            else:
                number = 0
                courier.lose("dropped", 1)
            await engine.window.pace()
            return number

    def _check_open(self) -> None:
        self._engine.check_process()
        if (reason := self._courier.sealed or self._engine.finishing) is not None:
            raise changed(reason)

    def _has_room(self, message: Held) -> bool:
        held = self._courier.batches
        return not held or (len(held) < self._max_messages and held.size + message.size <= self._max_bytes)

    async def wait(self, number: int, level: Level) -> None:
        """Waits until a message has reached a level, which must not be above the outbox's.

        It raises `conn.lost` with the outcome `unknown` if the outbox had to give the message up after a long outage,
        and the outbox's error if that ended first.
        """
        courier = self._courier
        with self._engine.operating(OUTBOX, self._route):
            self._engine.check_process()
            if level_of(level) > courier.level:
                raise invalid(f"the level {level} is above that of the outbox")
            if check_number("number", number, 0, courier.batches.newest) == 0:
                raise failure("request.overload", "the message was dropped")
            while True:
                if number in courier.lost:
                    raise failure("conn.lost", "the broker has forgotten whether it has the message")
                if number <= (courier.accepted if level == "accepted" else courier.reached):
                    return
                if courier.error is not None and number <= courier.doubted:
                    raise changed(courier.error, outcome="unknown")
                if courier.error is not None:
                    raise changed(courier.error)
                await courier.changed.wait()

    async def drain(self, timeout: Seconds | timedelta | None = None) -> OutboxCounts:
        """Takes no more messages, waits until all have reached the outbox's level, and returns the counts.

        After the timeout it gives up the rest, which are counted as unknown or unsent. Without a timeout it outwaits
        any outage. When it is cancelled, the outbox continues to send.
        """
        self._engine.check_process()
        drained = failure("handle.stale", "the outbox was drained")
        await self._courier.drain(drained, None if timeout is None else seconds_of(timeout))
        self._courier.end(drained)
        return OutboxCounts(**self._courier.counts)
