"""Runs the handlers of a blocking client in threads."""

from __future__ import annotations

import asyncio
import inspect
import threading
from collections.abc import Callable
from typing import TypeAlias, TypeVar

from .._base.failures import invalid
from .._base.threads import in_thread

T = TypeVar("T")

FlowFunction: TypeAlias = Callable[[], T]


def check_handler(handler: object) -> None:
    if not callable(handler) or inspect.iscoroutinefunction(handler):
        raise invalid(f"the handler of a blocking client must be a plain function, not {handler!r}")
    if inspect.isgeneratorfunction(handler) or inspect.isasyncgenfunction(handler):
        raise invalid(f'the handler {handler!r} contains "yield", so calling it would not run it')


class Cancellation(threading.Event):
    """An event that remembers whether anybody has seen it set."""

    seen: bool = False

    def is_set(self) -> bool:
        return self._note(super().is_set())

    def wait(self, timeout: float | None = None) -> bool:
        return self._note(super().wait(timeout))

    def _note(self, is_set: bool) -> bool:
        if is_set:
            self.seen = True
        return is_set


async def handle(handler: Callable[[], T], cancelled: threading.Event) -> T:
    """Runs a handler in a thread. A cancellation sets the event and waits for the thread, which keeps its slot.

    The result of a cancelled handler is discarded, because it may have stopped halfway, unless the event is a
    Cancellation, from which the caller can tell.
    """
    running = in_thread(handler)
    try:
        await asyncio.wait([running])  # `shield` would log the handler's error after a cancellation
    except asyncio.CancelledError as cancellation:
        cancelled.set()
        await asyncio.wait([running])
        cancellation.__context__ = running.exception()  # so that a trace shows the handler's frames
        if running.exception() is not None or not isinstance(cancelled, Cancellation):
            raise
    result = running.result()
    if inspect.iscoroutine(result):
        result.close()
        raise invalid("the handler of a blocking client returned a coroutine, which nothing awaits")
    return result
