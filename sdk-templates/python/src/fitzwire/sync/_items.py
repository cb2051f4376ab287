from __future__ import annotations

import threading
import time
from collections.abc import AsyncIterator, Callable, Iterator
from datetime import timedelta
from functools import partial
from typing import Any, Generic, Self, TypeVar

from .._base.clock import Seconds
from ._loop import Background, Call, acquire, check_timeout, timed_out

T = TypeVar("T")


class Items(Iterator[T], Generic[T]):
    """A blocking iterator. It is closed by `close`, at the end of a `with`, or when nothing refers to it any more.

    Threads can share it: each item goes to one of them, and `close` ends the loops of all.
    """

    def __init__(self, loop: Background, source: AsyncIterator[T], taken: Callable[[], None] = lambda: None) -> None:
        self._loop = loop
        self._source = source
        self._taken = taken  # called when the program gets an item or the end
        self._reader = threading.Lock()
        # A read outlives a timeout and Ctrl-C, because cancelling it would end a generator or lose an item.
        self._read: Call[T] | None = None
        self._closed = False

    def __next__(self) -> T:
        return self.next()

    def next(self, timeout: Seconds | timedelta | None = None) -> T:
        """Returns the next item, or raises StopIteration after the last.

        It raises TimeoutError if none arrives within the timeout. Nothing is lost then, and you can call it again.
        """
        self._loop.check()
        limit = -1 if timeout is None else check_timeout(timeout)
        due = time.monotonic() + limit
        if not acquire(self._reader, limit):
            raise timed_out(limit)
        try:
            if self._read is None:
                self._read = Call(partial(anext, self._source))
            if self._read.task is None:
                self._loop.post(self._read)
            if not self._closed and not self._read.wait(-1 if timeout is None else max(due - time.monotonic(), 0)):
                raise timed_out(limit)
            if self._closed:
                raise StopIteration
            read, self._read = self._read, None
            self._taken()
            return read.result()
        except StopAsyncIteration:
            raise StopIteration from None
        finally:
            self._reader.release()

    def close(self) -> None:
        """Ends the iteration at once."""
        self._closed = True
        self._loop.end(lambda: close_source(self._source, self._read))

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def __del__(self) -> None:
        if not self._closed and self._loop.alive:
            self._loop.post(Call(partial(close_source, self._source, self._read)))


async def close_source(source: Any, read: Call[Any] | None) -> None:
    if read is not None:
        await read.abandon()
    if hasattr(source, "aclose"):
        await source.aclose()
