from __future__ import annotations

import asyncio
from collections import deque
from typing import TYPE_CHECKING, NamedTuple

from .._base.clock import first
from .._base.error import changed
from .._base.failures import failure, own_refusal

if TYPE_CHECKING:
    from .._core.engine import Engine


class LeaseKey(NamedTuple):
    """A route and the owner that holds it, which it does once in a client (L-99)."""

    route: str
    owner: str


class Keys:
    """The keys that a client holds or asks for, each with those who wait for it, first in first out."""

    def __init__(self, engine: Engine) -> None:
        self._engine = engine
        self._lines: dict[LeaseKey, deque[asyncio.Future[None]]] = {}

    async def enter(self, key: LeaseKey, wait: int) -> None:
        """Takes a key, or waits until it is free in this client."""
        line = self._lines.get(key)
        if line is None:
            self._lines[key] = deque()
            return
        if wait == 0:
            raise own_refusal("lease.held", "this client holds the lease itself, or waits for it")
        engine = self._engine
        if len(line) >= engine.options.queue:
            raise failure("request.overload", "too many waiters for this lease")
        turn: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        line.append(turn)
        try:
            await first(engine.clock, wait, turn, engine.life)
        except BaseException:
            if turn.done():
                self.leave(key)
            else:
                line.remove(turn)
            raise
        if turn.done():
            return
        line.remove(turn)
        if engine.closed is not None:
            raise changed(engine.closed)
        raise own_refusal("lease.timeout", "this client still holds the lease itself")

    def leave(self, key: LeaseKey) -> None:
        """Gives a key to the next in its line."""
        line = self._lines[key]
        if line:
            line.popleft().set_result(None)
        else:
            del self._lines[key]
