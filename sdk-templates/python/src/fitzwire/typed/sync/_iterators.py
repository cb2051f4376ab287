"""What the blocking typed handles return for loops."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from functools import partial
from typing import Any, Generic, Self, TypeVar

import fitzwire
import fitzwire.sync

from ..._gen import typed_keywords as _options
from ..._values.codec import Payload
from .._items import Record

T = TypeVar("T")
S = TypeVar("S")


class Items(Iterator[T]):
    """The items of a scan, a watch, a subscription or a reader, with the methods of `fitzwire.sync.Items`."""

    def __init__(self, source: fitzwire.sync.Items[S], convert: Callable[[S], T]) -> None:
        self._source: fitzwire.sync.Items[Any] = source
        self._convert = convert

    def __next__(self) -> T:
        return self.next()

    def next(self, timeout: _options.Duration | None = None) -> T:
        """Returns the next item. It raises TimeoutError if none arrives within the timeout."""
        return self._convert(self._source.next(timeout))

    def close(self) -> None:
        """Ends the iteration at once."""
        self._source.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


class StreamReader(Generic[T]):
    """The blocking form of `fitzwire.typed.StreamReader`."""

    def __init__(self, inner: fitzwire.sync.StreamReader, payload: Payload[T]) -> None:
        self._inner = inner
        self._payload = payload

    @property
    def position(self) -> int:
        """Where the reader continues."""
        return self._inner.position

    @property
    def cursor(self) -> str:
        """The string to store. As the option `cursor`, it continues where this reader is."""
        return self._inner.cursor

    @property
    def data_id(self) -> int | None:
        """The identity of the data that the position belongs to."""
        return self._inner.data_id

    def __iter__(self) -> Items[Record[T]]:
        return Items(iter(self._inner), partial(Record, self._payload))
