from __future__ import annotations

import fitzwire

from .._stream.reader import Reading, StreamRecord
from ._connection import Connection
from ._items import Items
from ._loop import Background


class StreamReader:
    """Reads the logs of a selector in one order, one loop at a time. Every loop continues from the position."""

    def __init__(self, connection: Connection, reading: Reading) -> None:
        self._connection = connection
        self._reading = reading
        self._position = reading.first

    @property
    def position(self) -> int:
        """Where the reader continues. To continue there later, store `cursor`."""
        return self._reading.not_before_start(self._position)

    @property
    def cursor(self) -> str:
        """The string to store. As the option `cursor` of the same selector, it continues where this reader is."""
        return self._reading.cursor_at(self.position)

    @property
    def data_id(self) -> int | None:
        """The identity of the data that the position belongs to, or None until it is known."""
        return self._reading.data_id or None

    def __iter__(self) -> Items[StreamRecord]:
        inner = self._connection.get(
            lambda client: fitzwire.StreamReader(client._engine, self._reading, self._position)  # pyright: ignore[reportPrivateUsage]
        )

        def taken() -> None:  # after a timeout the inner reader can be one record ahead of the program
            self._position = inner.position

        return Items(Background.current(), aiter(inner), taken)
