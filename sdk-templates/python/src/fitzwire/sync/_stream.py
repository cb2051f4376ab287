from __future__ import annotations

from collections.abc import Iterable, Sequence
from datetime import datetime, timedelta

import fitzwire

from .._base.clock import Seconds
from .._base.inherited import listing_inherited
from .._core.method import Instant
from .._durable.records import StreamEntry
from .._gen.defaults import QUEUE_CONCURRENCY, QUEUE_RESERVATION
from .._gen.stream_blocking import BlockingStreamMethods
from .._gen.stream_methods import StreamConsumerOrder, StreamConsumerStart
from .._stream.consumer_check import start_check
from .._stream.reader import Reading, StreamRecord
from ._connection import Connection, Handle
from ._items import Items
from ._loop import Background
from ._queue import QueueConsumer, QueueHandler, threaded


def check_stream_consumer(worker: QueueConsumer) -> None:
    """Has a worker report that no stream consumer feeds its queue, until one does."""
    worker._loop.get(lambda: start_check(worker._inner))  # pyright: ignore[reportPrivateUsage]


class StreamWriter(Handle[fitzwire.StreamWriter]):
    """Appends to a log only at the offset that it expects."""

    @property
    def offset(self) -> int:
        """The offset that the writer expects to be the next one."""
        return self._inner.offset

    def append(self, *entries: StreamEntry) -> int:
        """Appends like `StreamClient.append`, or raises `stream.concurrency_conflict` if the log is elsewhere."""
        return self._loop.run(lambda: self._inner.append(*entries))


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


@listing_inherited
class StreamClient(BlockingStreamMethods):
    """The blocking form of `fitzwire.StreamClient`."""

    def writer(self, route: str, offset: int, *, buffered: bool | None = False) -> StreamWriter:
        """Returns a writer that expects offset to be the next one of a log: 0 for a new log. Nothing is sent."""
        return StreamWriter(self._connection.get(lambda client: client.stream.writer(route, offset, buffered=buffered)))

    def read(
        self,
        selector: str,
        *,
        cursor: str | None = "",
        from_: int | None = 0,
        types: Sequence[str] | None = None,
        except_types: Sequence[str] | None = None,
        type_prefix: str | None = None,
        page_size: int | None = None,
        from_end: bool | None = False,
        since: datetime | None = None,
        data_id: int | None = None,
        fail_on_removed: bool | None = False,
        skip_removed: bool | None = False,
    ) -> StreamReader:
        """Returns a reader that ends after the last record. `fitzwire.StreamClient.read` describes the options."""
        reading = Reading(
            selector=selector,
            cursor="" if cursor is None else cursor,
            from_=0 if from_ is None else from_,
            types=types,
            except_types=except_types,
            type_prefix=type_prefix,
            page_size=page_size,
            from_end=bool(from_end),
            since=since,
            data_id=data_id,
            fail_on_removed=bool(fail_on_removed),
            skip_removed=bool(skip_removed),
            follow=False,
        )
        return StreamReader(self._connection, reading)

    def follow(
        self,
        selector: str,
        *,
        cursor: str | None = "",
        from_: int | None = 0,
        types: Sequence[str] | None = None,
        except_types: Sequence[str] | None = None,
        type_prefix: str | None = None,
        page_size: int | None = None,
        from_end: bool | None = False,
        since: datetime | None = None,
        data_id: int | None = None,
        fail_on_removed: bool | None = False,
        skip_removed: bool | None = False,
    ) -> StreamReader:
        """Returns a reader that also waits for further records. It misses and repeats none, even across reconnects."""
        reading = Reading(
            selector=selector,
            cursor="" if cursor is None else cursor,
            from_=0 if from_ is None else from_,
            types=types,
            except_types=except_types,
            type_prefix=type_prefix,
            page_size=page_size,
            from_end=bool(from_end),
            since=since,
            data_id=data_id,
            fail_on_removed=bool(fail_on_removed),
            skip_removed=bool(skip_removed),
            follow=True,
        )
        return StreamReader(self._connection, reading)

    def consume(
        self,
        selector: str,
        queue: str,
        handler: QueueHandler,
        *,
        order: StreamConsumerOrder | None = None,
        start: StreamConsumerStart | None = None,
        since: Instant | None = None,
        types: Iterable[str] | None = (),
        except_types: Iterable[str] | None = (),
        type_prefix: str | None = "",
        window: int | None = 0,
        concurrency: int | None = QUEUE_CONCURRENCY,
        reservation: Seconds | timedelta | None = QUEUE_RESERVATION,
        prefetch: int | None = 0,
        timeout: Seconds | timedelta | None = None,
        traces: bool | None = True,
    ) -> QueueConsumer:
        """Handles each record of the matching logs as a job of a queue, in up to concurrency threads.

        `fitzwire.StreamClient.consume` describes the options and the headers of a message.
        """
        deliver, types, except_types = threaded(handler), self._evaluated(types), self._evaluated(except_types)
        consumer = self._connection.run(
            lambda client: client.stream.consume(
                selector,
                queue,
                deliver,
                order=order,
                start=start,
                since=since,
                types=types,
                except_types=except_types,
                type_prefix=type_prefix,
                window=window,
                concurrency=concurrency,
                reservation=reservation,
                prefetch=prefetch,
                timeout=timeout,
                traces=traces,
            ),
            undo=fitzwire.QueueConsumer.aclose,
        )
        return QueueConsumer(consumer)
