from __future__ import annotations

from collections import deque
from collections.abc import AsyncIterator, Callable, Iterable
from typing import Generic, TypeVar

from .clock import Bell
from .error import FitzError, changed

T = TypeVar("T")


class Channel(AsyncIterator[T], Generic[T]):
    """Items for a reader, who gets them in order and waits for those to come. It ends behind its last item.

    `overflow` returns what there is for the reader when there is no room for further items. `closed` is called when the
    reader wants no more, `start` before the first item is read. `check` raises where it must not be used.
    """

    def __init__(
        self,
        check: Callable[[], None],
        most: int,
        overflow: Callable[[list[T], list[T]], Iterable[T]],
        closed: Callable[[Channel[T]], object],
        start: Callable[[Channel[T]], None] | None = None,
    ) -> None:
        check()
        self._check = check
        self._most = most
        self._overflow = overflow
        self._closed = closed
        self._start = start
        self._items: deque[T] = deque()
        self._arrived = Bell()
        self._waiting = 0  # readers, also those that were woken and have not run yet
        self._over = False
        self._error: FitzError | None = None

    @property
    def unread(self) -> int:
        """How many items were not read."""
        return len(self._items)

    def put(self, *items: T) -> None:
        if self._over:
            return
        if len(self._items) + len(items) <= self._most:
            self._items.extend(items)
        else:
            self._items = deque(self._overflow(list(self._items), list(items)))
        self._arrived.ring()

    def offer(self, item: T) -> None:
        """Takes an item in place of the oldest ones, which `overflow` gets and replaces.

        Nothing is dropped in the few turns of the event loop that a waiting reader needs to wake up.
        """
        if self._over:
            return
        items = self._items
        items.append(item)
        if len(items) == 1:
            self._arrived.ring()
        elif len(items) > self._most and self._waiting == 0:
            items.extendleft(self._overflow([items.popleft() for _ in range(len(items) - self._most)], []))

    def end(self, error: FitzError | None = None) -> None:
        """Ends the stream behind the last item, with an error unless it was closed."""
        if self._over:
            return
        self._over = True
        self._error = error
        self._arrived.ring()

    async def __anext__(self) -> T:
        self._check()
        start, self._start = self._start, None
        if start is not None:
            start(self)
        while not self._items:
            if self._over:
                error, self._error = self._error, None  # it comes once
                if error is not None:
                    raise changed(error)
                raise StopAsyncIteration
            self._waiting += 1
            try:
                await self._arrived.wait()
            finally:
                self._waiting -= 1
        return self._items.popleft()

    def close(self) -> None:
        """Ends the stream at once."""
        self._start = None
        self._items.clear()
        self.end()
        self._closed(self)

    async def aclose(self) -> None:
        """Ends the stream at once. A stream that nobody refers to any more needs nothing."""
        self._check()
        self.close()
