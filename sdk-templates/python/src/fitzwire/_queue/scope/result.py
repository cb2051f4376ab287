"""The future through which a call's result reaches the handler."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import Any, TypeVar

T = TypeVar("T")


class Result(asyncio.Future[T]):
    """Reports its cancellation at once, because the handler's next call can begin in the same turn."""

    on_cancel: Callable[[], None] | None = None
    is_protected: Callable[[], bool] | None = None
    """Tells whether the caller's present cancellation is to be ignored."""

    def cancel(self, msg: Any | None = None) -> bool:
        if self.is_protected is not None and not self.done() and self.is_protected():
            return True
        cancelled = super().cancel(msg)
        if self.on_cancel is not None:
            self.on_cancel()
        return cancelled
