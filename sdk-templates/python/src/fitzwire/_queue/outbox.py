"""An outbox as a program sees it."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import dataclass
from datetime import timedelta

from .._base.clock import Seconds
from .._base.error import FitzError, changed
from .._base.failures import failure, invalid, naming
from .._core.engine import Engine
from .._core.hooks import call_hook
from .._core.options import check_number, seconds_of
from .._core.session import check
from .._core.window import Data
from .._durable.levels import Level, level_of
from .._durable.own_key import check_own_key
from .._durable.propagation import injected, with_headers
from .._gen.outbox_options import CheckedOutboxOptions, OutboxOptions
from .._gen.queue_methods import QueueEntry, encode_queue_entry
from .outbox_batches import OUTBOX, Held
from .outbox_sender import Outboxes, OutboxSender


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
    resent: int = 0
    """They were sent again after a long outage, and may be in the queue twice. Another count includes them too."""


def check_outbox(route: str, options: OutboxOptions) -> CheckedOutboxOptions:
    with naming(OUTBOX, route):
        check(OUTBOX, route)
        return CheckedOutboxOptions(options)


class Outbox:
    """Sends messages to one queue in the background, in order, across reconnects and restarts.

    It holds each message in memory until that has reached the outbox's level. Only an outage that outlasts queue_key_ms
    can cause duplicates. Closing the client sends what it can within the close timeout. If messages remain, or a
    permanent error has ended the outbox with some, the close raises `outbox.abandoned`, unless `drain` has returned
    their count. A program that exits without a close then has the exit status 120.
    """

    def __init__(self, engine: Engine, route: str, options: CheckedOutboxOptions) -> None:
        self._engine = engine
        self._route = route
        self._options = options
        self._sender = OutboxSender(engine, route, level_of(options.level), resend=options.in_doubt == "resend")

    async def put(self, body: Data) -> int:
        """Copies a message into the outbox and returns its number, from 1, without waiting for the broker.

        It returns 0 if the message was dropped. A cancelled call may have added its message.
        """
        return await self.put_entry(QueueEntry(body))

    async def put_entry(self, entry: QueueEntry) -> int:
        """Adds a message with options, like `put`."""
        engine, sender = self._engine, self._sender
        with engine.operating(OUTBOX, self._route, sent=1):
            self._check_open()
            message = self._prepare(entry)
            while self._options.full == "block" and not self._has_room(message):
                await sender.changed.wait()
                self._check_open()
            if self._has_room(message):
                number = sender.add(message)
            elif self._options.full == "fail":
                raise failure("request.overload", "the outbox is full")
            else:
                number = 0
                sender.lose("dropped", 1)
            await engine.window.pace()
            return number

    def _prepare(self, entry: QueueEntry) -> Held:
        """Checks a message, and adds the headers of the `inject` hook if they fit."""
        engine, batches, plain = self._engine, self._sender.batches, encode_queue_entry(OUTBOX, entry)
        if plain.unique:
            check_own_key(engine, self._route, (plain,))
        if engine.inject is not None and (added := call_hook(injected, engine.inject)):
            with suppress(FitzError):  # an error of the message itself is raised below
                return batches.measure(engine, with_headers(plain, added))
        return batches.measure(engine, plain)

    def _check_open(self) -> None:
        self._engine.check_process()
        if (reason := self._sender.sealed or self._engine.state(Outboxes).sealed) is not None:
            raise changed(reason)

    def _has_room(self, message: Held) -> bool:
        held, options = self._sender.batches, self._options
        return not held or (len(held) < options.max_messages and held.size + message.size <= options.max_bytes)

    async def wait(self, number: int, level: Level) -> None:
        """Waits until a message has reached a level, which must not be above the outbox's.

        It raises `conn.lost` with the outcome `unknown` if `in_doubt="drop"` has abandoned the message,
        and the outbox's error if that ended first.
        """
        sender = self._sender
        with self._engine.operating(OUTBOX, self._route):
            self._engine.check_process()
            if level_of(level) > sender.level:
                raise invalid(f"the level {level} is above that of the outbox")
            if check_number("number", number, 0, sender.batches.newest) == 0:
                raise failure("request.overload", "the message was dropped")
            while True:
                if number in sender.lost:
                    raise failure("conn.lost", "the broker has forgotten whether it has the message")
                if number <= (sender.accepted if level == "accepted" else sender.reached):
                    return
                if sender.error is not None and number <= sender.doubted:
                    raise changed(sender.error, outcome="unknown")
                if sender.error is not None:
                    raise changed(sender.error)
                await sender.changed.wait()

    async def drain(self, timeout: Seconds | timedelta | None = None) -> OutboxCounts:
        """Takes no more messages, waits until all have reached the outbox's level, and returns the counts.

        After the timeout it abandons the rest, which are counted as unknown or unsent. Without a timeout it outwaits
        any outage. When it is cancelled, the outbox continues to send.
        """
        self._engine.check_process()
        drained = failure("handle.stale", "the outbox was drained")
        await self._sender.drain(drained, None if timeout is None else seconds_of(timeout))
        self._sender.end(drained)
        self._engine.state(Outboxes).take_abandoned({self._sender})
        return OutboxCounts(**self._sender.counts)
