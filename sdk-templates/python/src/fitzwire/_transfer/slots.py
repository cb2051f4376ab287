"""Limits how many transfers of one kind run at a time (T-54)."""

from __future__ import annotations

import asyncio
from collections import OrderedDict
from math import inf
from typing import TYPE_CHECKING

from .._base.clock import Seconds, first
from .._base.failures import failure

if TYPE_CHECKING:
    from .._core.engine import Engine


class Slots:
    """Hands out slots in order of arrival. A wait fails only if the holders stand still: they may be waiting for it."""

    def __init__(self, engine: Engine) -> None:
        self._engine = engine
        self._free = engine.options.transfers
        self._waiting: OrderedDict[asyncio.Future[None], None] = OrderedDict()
        self._moved_at: Seconds = -inf

    def note_progress(self) -> None:
        """Restarts the timeout of every wait."""
        self._moved_at = self._engine.clock.now()

    async def acquire(self) -> None:
        if self._free > 0:
            self._free -= 1
            return
        clock, timeout = self._engine.clock, self._engine.request_timeout
        began, granted = clock.now(), asyncio.Future[None]()
        self._waiting[granted] = None
        try:
            while not granted.done():
                late = max(began, self._moved_at) + timeout
                if clock.reached(late):
                    limit = f"all {self._engine.options.transfers} slots (sdk_attachments_max, the option transfers)"
                    raise failure("request.overload", f"transfers that make no progress hold {limit}")
                await first(clock, late - clock.now(), granted)
        except BaseException:
            if granted.done():
                self.release()
            else:
                del self._waiting[granted]
            raise

    def release(self) -> None:
        if self._waiting:
            self.note_progress()
            self._waiting.popitem(last=False)[0].set_result(None)
        else:
            self._free += 1
