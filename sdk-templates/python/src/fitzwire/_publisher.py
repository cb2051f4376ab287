from __future__ import annotations

import asyncio
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Final

from ._clock import Seconds, first
from ._error import FitzError, changed
from ._failures import failure, refused, violation
from ._gen.bounds import SDK_PUBLISH_OVERHEAD, SDK_PUBLISH_WINDOW_BYTES, SDK_REFUSALS_MAX
from ._gen.names import ErrorCode
from ._gen.notice import NOTICE_PUBLISH, NOTICE_UNSUBSCRIBE, NoticeUnsubscribeRequest
from ._gen.routes import NOTICE_ROUTES
from ._gen.session import decode_refusal

if TYPE_CHECKING:
    from ._engine import Engine
    from ._session import Session

# After so many publishes or so many seconds, a publisher lets the event loop run.
TURN_PUBLISHES: Final = 64
TURN_TIME: Final = 0.005


@dataclass(frozen=True, slots=True, kw_only=True)
class NoticeRefusal:
    """Publishes that the broker has refused."""

    route: str
    """Empty when the broker has not named it, or when too many routes were refused (N-13)."""
    code: ErrorCode
    count: int


@dataclass(eq=False, slots=True)
class Window:
    """Counts the bytes that a session has published (N-12)."""

    session: Session
    sent: int = 0
    confirmed: int = 0
    barrier: asyncio.Future[None] | None = None
    """Done when the barrier under way is answered."""


class Publisher:
    """The publishes of one client."""

    def __init__(self, engine: Engine) -> None:
        self._engine = engine
        self._window: Window | None = None
        self._line: dict[asyncio.Future[None], bytes] = {}  # what waits for a session or for room
        self._refusals: dict[tuple[str, ErrorCode] | None, NoticeRefusal] = {}  # None: all beyond the bound
        self._losses = 0  # sessions that have ended with unconfirmed publishes
        self._reported = 0  # of them, by a flush
        self._count = 0
        self._paused = engine.clock.now()

    async def publish(self, message: bytes) -> None:
        """Sends a PUBLISH behind all that wait."""
        engine = self._engine
        engine.check_process()
        if not self._line and self._send(message):
            # A loop that never suspends would starve renewals and reading. Others could overtake in an earlier pause.
            self._count += 1
            if self._count % TURN_PUBLISHES == 0 or engine.clock.reached(self._paused + TURN_TIME):
                await asyncio.sleep(0)
                self._paused = engine.clock.now()
            return

        def overdue() -> None:
            if not sent.done():
                why = "no session" if engine.current is None else "earlier notices are not confirmed"
                sent.set_exception(failure("request.timeout", why, outcome="rejected"))

        leave = engine.enqueue(len(message))
        sent: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        self._line[sent] = message
        stop = engine.clock.call_later(engine.options.request_timeout, overdue)
        try:
            await sent
        finally:
            self._line.pop(sent, None)
            stop()
            leave()

    def wake(self) -> None:
        """Sends what waits, as far as there is a session with room. In a closed client all of it fails."""
        for sent, message in list(self._line.items()):
            try:
                if not sent.done():  # otherwise it was given up
                    if not self._send(message):
                        return
                    sent.set_result(None)
            except FitzError as error:
                sent.set_exception(error)
            del self._line[sent]

    def _send(self, message: bytes) -> bool:
        """False: there is no session, or no room."""
        if self._engine.closed is not None:
            raise changed(self._engine.closed)
        session = self._engine.current
        if session is None:
            return False
        window = self._window = self._window or Window(session)
        room = window.sent - window.confirmed < SDK_PUBLISH_WINDOW_BYTES
        if room:
            session.tell(message)
            window.sent += len(message) + SDK_PUBLISH_OVERHEAD
        if window.sent - window.confirmed >= SDK_PUBLISH_WINDOW_BYTES / 2:
            self._barrier(window)
        return room

    def _barrier(self, window: Window) -> asyncio.Future[None]:
        """Returns the barrier that is under way, or sends one (N-10). Any reply will do."""
        if window.barrier is not None:
            return window.barrier
        op, sent = NOTICE_UNSUBSCRIBE, window.sent
        barrier = window.barrier = asyncio.get_running_loop().create_future()

        def arrived(_: bytes) -> None:
            window.confirmed, window.barrier = sent, None
            barrier.set_result(None)
            self.wake()

        window.session.post(op.type, op.request.encode(NoticeUnsubscribeRequest(subscription_id=0)), arrived)
        return barrier

    async def confirm(self, late: Seconds) -> bool:
        """Waits until all that was sent so far is confirmed or its session has ended. False: not by that instant."""
        clock, window = self._engine.clock, self._window
        if window is None:
            return True
        sent = window.sent
        while window.confirmed < sent and window.session.over is None:
            barrier = self._barrier(window)
            if clock.reached(late):
                return False
            await first(clock, late - clock.now(), barrier, window.session.ended)
        return True

    async def flush(self) -> list[NoticeRefusal]:
        """Waits for the publishes that have begun, those in line included, and takes the refusals (N-13)."""
        engine = self._engine
        engine.check_process()
        if engine.closed is not None:
            raise changed(engine.closed)
        reported, late = self._reported, engine.clock.now() + engine.options.request_timeout
        if self._line:
            await asyncio.wait(list(self._line))  # their timeouts come before that of the flush
        if not await self.confirm(late):
            raise failure("request.timeout", "no answer in time")
        if self._losses > reported:
            self._reported = self._losses
            raise failure("conn.lost", "the session ended before the broker confirmed all notices")
        refusals, self._refusals = self._refusals, {}
        return list(refusals.values())

    def ended(self, session: Session) -> None:
        """Notes whether a session leaves unconfirmed publishes."""
        if self._window is not None and self._window.session is session:
            self._losses += self._window.confirmed < self._window.sent
            self._window = None

    def refused(self, value: bytes) -> None:
        """Counts the error frame of a PUBLISH (N-11, N-13)."""
        refusal = decode_refusal(value)
        if refusal is None:
            raise violation("the refusal of a notice")
        code = refused(NOTICE_PUBLISH.type, NOTICE_PUBLISH.domain, refusal).code
        _, scheme, path = refusal.message.partition(f": {NOTICE_ROUTES.scheme}://")
        route = scheme.removeprefix(": ") + path
        key: tuple[str, ErrorCode] | None = (route, code)
        if key not in self._refusals and len(self._refusals) >= SDK_REFUSALS_MAX:
            key, route = None, ""
        entry = self._refusals.get(key) or NoticeRefusal(route=route, code=code, count=0)
        self._refusals[key] = replace(entry, count=entry.count + 1)
