"""Gives an open session a new token when the broker asks for one (A-63)."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING

from .._base.clock import Scope
from .._base.error import FitzError
from .._base.failures import failure, hide
from .._base.telemetry import FitzEvent

if TYPE_CHECKING:
    from .engine import Engine


class TokenRefresh:
    """Answers a session's TOKEN_NEEDED. The broker repeats that, so a failure needs no retry here."""

    def __init__(self, engine: Engine, token: str, send: Callable[[str], None]) -> None:
        self._engine = engine
        self._token = token
        self._send = send
        self._running = False
        self._reported = ""

    def needed(self, reason: str) -> None:
        """Asks the token source, unless it is being asked. reason says why the previous token was rejected."""
        if reason:
            self._failed(failure("auth.rejected", hide(reason, self._token)))
        if not self._running:
            self._running = True
            self._engine.spawn(self._refresh())

    async def _refresh(self) -> None:
        scope, late = Scope(), failure("conn.refused", "token source: it timed out")
        stop = self._engine.clock.call_later(self._engine.connect_timeout, lambda: scope.end(late))
        try:
            async with scope:
                self._token = await self._engine.ask_token()
            self._send(self._token)
        except FitzError as error:
            self._failed(error)
        finally:
            stop()
            self._running = False

    def _failed(self, error: FitzError) -> None:
        if error.text != self._reported:
            self._reported = error.text
            self._engine.event(FitzEvent(name="fitz.token.refresh_failed", error=error))
