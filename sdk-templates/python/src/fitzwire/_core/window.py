from __future__ import annotations

import asyncio
from collections.abc import Callable
from dataclasses import dataclass
from math import inf
from typing import TYPE_CHECKING, Any, Final, TypeAlias

from .._base.clock import Seconds, first
from .._base.error import FitzError, changed
from .._base.failures import failure, invalid, overloaded
from .._base.operation import OneWay
from .._gen.bounds import SDK_PUBLISH_OVERHEAD, SDK_PUBLISH_WINDOW_BYTES

if TYPE_CHECKING:
    from .engine import Engine
    from .session import Session

Data: TypeAlias = bytes | bytearray | memoryview | str
"""What a program may give in place of bytes."""

Barrier: TypeAlias = tuple[OneWay[Any], bytes]
"""A request without an effect, and its value. Its reply confirms everything that was sent before it (N-10)."""

# After so many messages or so many seconds, a sender lets the event loop run.
TURN_MESSAGES: Final = 64
TURN_TIME: Final = 0.005


@dataclass(eq=False, slots=True)
class Counts:
    """The bytes that a session has sent without a label, and those of its large requests."""

    session: Session
    sent: int = 0
    published: int = 0
    """What was sent up to the last publish."""
    confirmed: int = 0
    bulk_sent: int = 0
    bulk_confirmed: int = 0
    """Counted apart, because any later reply confirms a request, but only a barrier confirms a publish (N-10)."""
    barrier: asyncio.Future[None] | None = None
    """Done when the barrier under way is answered."""

    @property
    def unconfirmed(self) -> int:
        return self.sent - self.confirmed + self.bulk_sent - self.bulk_confirmed


class Window:
    """Limits the publishes, calls, frames and large requests that the broker has not confirmed (N-12)."""

    def __init__(self, engine: Engine, barrier: Barrier) -> None:
        self.losses: int = 0
        """Sessions that have ended with unconfirmed publishes."""
        self.line: dict[Callable[[], bool], asyncio.Future[None]] = {}
        """The attempts that wait for a session or for room."""
        self._engine = engine
        self._barrier_request = barrier
        self._counts: Counts | None = None
        self._messages = 0
        self._paused = engine.clock.now()

    def vacant(self) -> Session | None:
        """Returns the session for what is new, if there is one with room. Raises when the client is closed."""
        session = self._engine.usable
        if self._engine.closed is not None:
            raise changed(self._engine.closed)
        return session if session is not None and self.has_room() else None

    def has_room(self) -> bool:
        counts = self._counts
        if counts is None or counts.unconfirmed < SDK_PUBLISH_WINDOW_BYTES:
            return True
        self._barrier(counts)
        return False

    def charge(self, session: Session, message: bytes, publish: bool = False) -> None:
        """Sends a message and counts it, with or without room."""
        session.tell(message)
        counts = self._counts = self._counts or Counts(session)
        counts.sent += len(message) + SDK_PUBLISH_OVERHEAD
        if publish:
            counts.published = counts.sent
        if counts.unconfirmed >= SDK_PUBLISH_WINDOW_BYTES / 2:
            self._barrier(counts)

    @property
    def bulk_sent(self) -> int:
        """The bytes of the large requests that the session has sent."""
        return 0 if self._counts is None else self._counts.bulk_sent

    def charge_request(self, session: Session, size: int) -> int:
        """Counts a large request that was sent, and returns `bulk_sent`."""
        counts = self._counts = self._counts or Counts(session)
        counts.bulk_sent += size + SDK_PUBLISH_OVERHEAD
        if counts.unconfirmed >= SDK_PUBLISH_WINDOW_BYTES / 2:
            self._barrier(counts)
        return counts.bulk_sent

    def confirm_requests(self, mark: int) -> None:
        """Notes that the broker has read the large requests up to an earlier value of `bulk_sent`."""
        if self._counts is not None and mark > self._counts.bulk_confirmed:
            self._counts.bulk_confirmed = mark
            self.wake()

    def defer(self, send: Callable[[], None]) -> Callable[[], object]:
        """Calls send when there is room, in turn with the other attempts. Returns what withdraws it."""

        def attempt() -> bool:
            if room := self.has_room():
                send()
            return room

        self.line[attempt] = asyncio.get_running_loop().create_future()
        return lambda: self.line.pop(attempt, None)

    async def pace(self) -> None:
        """A loop that never suspends would starve renewals and reading. It pauses after sending, so none overtakes."""
        clock = self._engine.clock
        self._messages += 1
        if self._messages % TURN_MESSAGES == 0 or clock.reached(self._paused + TURN_TIME):
            await asyncio.sleep(0)
            self._paused = clock.now()

    async def wait(self, size: int, attempt: Callable[[], bool], most: Seconds = inf) -> None:
        """Repeats an attempt to send until it returns True or raises.

        Nothing new overtakes it, because it is made as soon as there is a session or room.
        """
        engine = self._engine

        def overdue() -> None:
            if not sent.done():
                why = "no session" if engine.current is None else "earlier messages are not confirmed"
                sent.set_exception(overloaded() if held_back else failure("request.timeout", why, outcome="rejected"))

        held_back = engine.holds_back(size)
        leave = (lambda: None) if held_back else engine.enqueue(size)
        sent = self.line[attempt] = asyncio.get_running_loop().create_future()
        stop = engine.clock.call_later(min(most, engine.request_timeout), overdue)
        try:
            await sent
        finally:
            del self.line[attempt]
            stop()
            leave()

    def wake(self) -> None:
        """Makes all attempts: a frame for a session that is being left must not stay behind what waits for the next."""
        for attempt, sent in list(self.line.items()):
            try:
                if not sent.done() and attempt in self.line and attempt():
                    sent.set_result(None)
            except FitzError as error:
                sent.set_exception(error)

    def _barrier(self, counts: Counts) -> asyncio.Future[None]:
        """Returns the barrier that is under way, or sends one (N-10). Any reply will do."""
        if counts.barrier is not None:
            return counts.barrier
        (op, value), sent = self._barrier_request, counts.sent
        barrier = counts.barrier = asyncio.get_running_loop().create_future()

        def arrived(_: bytes) -> None:
            counts.confirmed, counts.barrier = sent, None
            barrier.set_result(None)
            self.wake()

        counts.session.post(op, value, arrived)
        return barrier

    async def confirm(self, late: Seconds, only_publishes: bool = False) -> bool:
        """Waits until all that was sent so far is confirmed or its session has ended. False: not by that instant."""
        clock, counts = self._engine.clock, self._counts
        if counts is None:
            return True
        sent = counts.published if only_publishes else counts.sent
        while counts.confirmed < sent and counts.session.over is None:
            barrier = self._barrier(counts)
            if clock.reached(late):
                return False
            await first(clock, late - clock.now(), barrier, counts.session.ended)
        return True

    def ended(self, session: Session) -> None:
        """Notes whether a session leaves unconfirmed publishes."""
        if self._counts is not None and self._counts.session is session:
            self.losses += self._counts.confirmed < self._counts.published
            self._counts = None


def bytes_of(body: Data, name: str = "body") -> bytes:
    """Returns a body as immutable bytes, a text as UTF-8."""
    if type(body) is bytes:
        return body
    try:
        return body.encode() if isinstance(body, str) else memoryview(body).tobytes()
    except TypeError:
        advice = "serialize it first, for example with json.dumps"
        raise invalid(f"{name} must be bytes or str, not {type(body).__name__}: {advice}") from None
    except ValueError as error:
        raise invalid(f"{name}: {error}") from None
