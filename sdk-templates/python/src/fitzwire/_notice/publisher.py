from __future__ import annotations

import asyncio
from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Final

from .._base.codec import encode_record
from .._base.error import FitzError, changed
from .._base.failures import failure, invalid, refused, violation
from .._base.logging import log
from .._base.telemetry import FitzEvent
from .._core.reporter import Reporter
from .._core.service import Service
from .._core.session import Session, check, encode
from .._core.window import Barrier
from .._gen.bounds import SDK_REFUSALS_MAX
from .._gen.names import ErrorCode
from .._gen.notice import NOTICE_PUBLISH, NOTICE_UNSUBSCRIBE, NoticePublishRequest, NoticeUnsubscribeRequest
from .._gen.routes import NOTICE_ROUTES
from .._gen.session import decode_refusal

if TYPE_CHECKING:
    from .._core.engine import Engine

BARRIER: Final[Barrier] = (
    NOTICE_UNSUBSCRIBE,
    NOTICE_UNSUBSCRIBE.request.encode(NoticeUnsubscribeRequest(subscription_id=0)),
)


@dataclass(frozen=True, slots=True, kw_only=True)
class NoticeRefusal:
    """Notices that the broker has rejected."""

    route: str
    """Empty when the broker has not named it, or when too many routes were rejected."""
    code: ErrorCode
    count: int


def encode_publish(request: NoticePublishRequest) -> bytes:
    try:
        return encode_record(NOTICE_PUBLISH.type, encode(NOTICE_PUBLISH, request))
    except FitzError as error:
        check(NOTICE_PUBLISH, request.route)  # otherwise the body is too large
        raise invalid(f"{error.text}: store the payload in KV and publish its key") from None


class Publisher(Service):
    """The publishes of one client."""

    receives = (NOTICE_PUBLISH.type,)

    def __init__(self, engine: Engine) -> None:
        super().__init__(engine)
        self._waiting: set[Callable[[], bool]] = set()  # in the line of the window
        self._refusals: dict[tuple[str, ErrorCode] | None, NoticeRefusal] = {}  # None: all beyond the bound
        self._reported = 0  # losses of the window, by a flush
        self._denied: dict[str, FitzError] = {}  # the routes whose next publish fails (N-19)
        self._reporter = Reporter(engine)

    async def publish(self, request: NoticePublishRequest) -> None:
        """Sends a PUBLISH behind all that wait."""
        window, message = self.engine.window, encode_publish(request)
        if request.route in self._denied:
            self.engine.check_open()
            raise changed(self._denied.pop(request.route))

        def attempt() -> bool:
            if (session := window.vacant()) is not None:
                window.charge(session, message or encode_publish(request), publish=True)
            return session is not None

        if attempt():
            return await window.pace()
        size = len(message)
        if self.engine.holds_back(size):
            message = b""  # the queue's byte limit does not cover this copy
        self._waiting.add(attempt)
        try:
            await window.wait(size, attempt)
        finally:
            self._waiting.remove(attempt)

    async def flush(self) -> list[NoticeRefusal]:
        """Waits for the publishes that have begun, those in line included, and takes the refusals (N-13)."""
        engine = self.engine
        engine.check_process()
        if engine.closed is not None:
            raise changed(engine.closed)
        reported, late = self._reported, engine.clock.now() + engine.request_timeout
        if line := [engine.window.line[attempt] for attempt in self._waiting]:
            await asyncio.wait(line)  # their timeouts come before that of the flush
        if not await engine.window.confirm(late, only_publishes=True):
            raise failure("request.timeout", "no reply in time")
        if engine.window.losses > reported:
            self._reported = engine.window.losses
            raise failure("conn.lost", "the session ended before the broker confirmed all notices")
        refusals, self._refusals = self._refusals, {}
        self._denied.clear()
        return list(refusals.values())

    def report_unconfirmed(self) -> None:
        """Logs, for a closing client, that notices may be lost, unless a flush has told the program."""
        if self.engine.window.losses > self._reported:
            log.warning("the client has closed, and the broker has not confirmed all of its notices")

    def received(self, session: Session, type: int, value: bytes) -> None:
        """Reports and counts the error frame of a PUBLISH (N-11, N-13, N-19)."""
        refusal = decode_refusal(value)
        if refusal is None:
            raise violation("the refusal of a notice")
        error = refused(NOTICE_PUBLISH.name, NOTICE_PUBLISH.domain, refusal)
        _, scheme, path = refusal.message.partition(f": {NOTICE_ROUTES.scheme}://")
        route = scheme.removeprefix(": ") + path
        self._reporter.report(FitzEvent(name="fitz.notice.rejected", route=route, error=error))
        if route and error.code == "notice.unauthorized" and len(self._denied) < SDK_REFUSALS_MAX:
            self._denied[route] = error
        self._count(route, error.code)

    def ended(self, session: Session, reason: FitzError) -> None:
        if session is self.engine.latest:
            self._denied.clear()  # the next session may have other permissions

    def _count(self, route: str, code: ErrorCode) -> None:
        key: tuple[str, ErrorCode] | None = (route, code)
        if key not in self._refusals and len(self._refusals) >= SDK_REFUSALS_MAX:
            key, route = None, ""
        entry = self._refusals.get(key) or NoticeRefusal(route=route, code=code, count=0)
        self._refusals[key] = replace(entry, count=entry.count + 1)
