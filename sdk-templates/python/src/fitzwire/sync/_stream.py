from __future__ import annotations

import fitzwire

from .._base.inherited import listing_inherited
from .._gen import blocking_handles as generated
from .._gen.read_options import ReadOptions
from .._gen.stream_blocking import BlockingStreamMethods
from .._gen.stream_consume_options import StreamConsumeOptions
from .._stream.consumer_check import start_check
from .._stream.reader import Reading
from ._consumer import QueueConsumer, QueueHandler, threaded
from ._reader import StreamReader


def check_stream_consumer(worker: QueueConsumer) -> None:
    """Has a worker report that no stream consumer feeds its queue, until one does."""
    worker._loop.get(lambda: start_check(worker._inner))  # pyright: ignore[reportPrivateUsage]


@listing_inherited
class StreamWriter(generated.StreamWriter):
    """Appends to a log only at the offset that it expects."""


@listing_inherited
class StreamClient(BlockingStreamMethods):
    """The blocking form of `fitzwire.StreamClient`."""

    def writer(self, route: str, offset: int, *, buffered: bool | None = False) -> StreamWriter:
        """Returns a writer that expects offset to be the next one of a log: 0 for a new log. Nothing is sent."""
        return StreamWriter(self._connection.get(lambda client: client.stream.writer(route, offset, buffered=buffered)))

    def _read(self, selector: str, options: ReadOptions) -> StreamReader:
        """Returns a reader that ends after the last record. `fitzwire.StreamClient.read` describes its errors."""
        return StreamReader(self._connection, Reading(selector, options, follow=False))

    def _follow(self, selector: str, options: ReadOptions) -> StreamReader:
        """Returns a reader that also waits for further records. It misses and repeats none, even across reconnects."""
        return StreamReader(self._connection, Reading(selector, options, follow=True))

    def _consume(
        self, selector: str, queue: str, handler: QueueHandler, options: StreamConsumeOptions
    ) -> QueueConsumer:
        """Handles each record of the matching logs as a job of a queue, in up to concurrency threads.

        `fitzwire.StreamClient.consume` describes the stream consumer and the headers of a message.
        """
        deliver = threaded(handler)
        consumer = self._connection.run(
            lambda client: client.stream.consume(selector, queue, deliver, **options),
            undo=fitzwire.QueueConsumer.aclose,
        )
        return QueueConsumer(consumer)
