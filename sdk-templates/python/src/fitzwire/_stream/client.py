"""The operations on streams, which consist of logs."""

from __future__ import annotations

from dataclasses import dataclass, replace
from functools import partial
from typing import Final

from .._base.awaiting import check_async
from .._base.clock import Seconds
from .._base.failures import naming
from .._base.inherited import listing_inherited
from .._base.opening import Opening
from .._core.engine import Engine
from .._core.session import check
from .._durable.records import StreamEntry
from .._gen import stream as wire
from .._gen import stream_signatures as generated
from .._gen.bounds import STREAM_CONSUMER_WAIT_SECS_MAX
from .._gen.consume_options import CheckedConsumeOptions
from .._gen.queue import QUEUE_ENQUEUE
from .._gen.read_options import ReadOptions
from .._gen.stream_consume_options import StreamConsumeOptions, to_consume_options, to_stream_create_consumer_options
from .._queue.client import QueueClient
from .._queue.consumer import QueueConsumer, QueueHandler
from .._transfer.attachment import Attachment
from .._transfer.bodies import payloads_of
from .append import append
from .consumer_watch import ensure_consumer, start_watch
from .declared_types import only_declared
from .reader import Reading, StreamReader, StreamRecord, last_record, with_payloads

# Both are about one log. The wire would also take a pattern, and answer nothing.
LAST: Final = replace(wire.STREAM_LAST, check=wire.STREAM_BEGIN.check)
INFO: Final = replace(wire.STREAM_GET_METADATA, check=wire.STREAM_BEGIN.check)


@dataclass(frozen=True, slots=True, kw_only=True)
class StreamInfo:
    """Describes a log. Of one that was never written every field is 0."""

    first: int = 0
    next: int = 0
    """The records with first <= offset < next are kept."""
    area_next: int = 0
    """The next offset of its area."""
    realm_next: int = 0
    """The next offset of its realm."""
    max_age: Seconds = 0
    """At which the broker removes records. 0: none."""
    max_batch_records: int = 0
    """Of one append."""
    max_batch_bytes: int = 0


class StreamWriter:
    """Appends to a log only at the offset that it expects."""

    def __init__(self, engine: Engine, route: str, offset: int, buffered: bool) -> None:
        self._engine = engine
        self._route = route
        self._offset = offset
        self._buffered = buffered

    @property
    def offset(self) -> int:
        """The offset that the writer expects to be the next one."""
        return self._offset

    async def append(self, *entries: StreamEntry) -> int:
        """Appends like `StreamClient.append`, or raises `stream.concurrency_conflict` if the log is at another offset.

        Only a success moves the writer. So records whose outcome is unknown can be appended again without being stored
        twice: for the only writer of a log, unless it is buffered, the conflict then means that they were stored the
        first time.
        """
        first = await append(self._engine, self._route, entries, self._buffered, self._offset)
        self._offset = max(self._offset, first + len(entries))
        return first


@listing_inherited
class StreamClient(generated.StreamClient):
    """Appends to logs and reads them. There is one log for each route such as `stream://acme/orders/17`."""

    async def append(
        self, route: str, *entries: StreamEntry, buffered: bool | None = False, attachment: Attachment | None = None
    ) -> int:
        """Stores records at the end of a log, all or none, and returns the offset of the first.

        Without records it returns the next offset. Records that fit 64 KiB together take one request. More hold the
        log until they are stored, and other appends wait, at most for the request timeout. After an error with the
        outcome `unknown`, and after a cancellation, the records may have been stored. After any other error they were
        not. buffered is that of `KvClient.update`.

        attachment: A payload from `Client.upload` that is stored with the record. It needs exactly one entry.
        """
        buffered = False if buffered is None else buffered
        return await append(self._engine, route, entries, buffered, attachment=attachment)

    def writer(self, route: str, offset: int, *, buffered: bool | None = False) -> StreamWriter:
        """Returns a writer that expects offset to be the next one of a log: 0 for a new log. Nothing is sent."""
        buffered = False if buffered is None else buffered
        return StreamWriter(self._engine, route, offset, buffered)

    def _read(self, selector: str, options: ReadOptions) -> StreamReader:
        """Returns a reader that ends after the last record of the logs that match a selector: `stream://acme/orders/*`.

        Nothing is checked or sent before a loop. A record must meet every condition on its type. Give only one of
        cursor, from_, from_end and since, which needs a time zone.

        A reader without a position starts at the first record that exists. From then on, and from a given position, it
        gets every record or an error: `stream.records_removed` at records that were removed before it read them, and
        `stream.log_replaced` if the broker's data was restored or replaced, or the position is beyond the end.
        """
        reading = Reading(selector, options, follow=False)
        return StreamReader(self._engine, reading, reading.first)

    def _follow(self, selector: str, options: ReadOptions) -> StreamReader:
        """Returns a reader like that of `read`, which also waits for further records.

        It misses and repeats none, even across reconnects and restarts of the broker, and ends only with an error.
        """
        reading = Reading(selector, options, follow=True)
        return StreamReader(self._engine, reading, reading.first)

    def _consume(
        self, selector: str, queue: str, handler: QueueHandler, options: StreamConsumeOptions
    ) -> Opening[QueueConsumer]:
        """Handles each record of the logs that match a selector as a job of a queue, which replicas can share.

        It creates the queue's stream consumer unless that exists, and starts `QueueClient.consume` with attachments.
        Closing the result leaves the stream consumer and its position in the broker. For other options, call
        `create_consumer` and `QueueClient.consume` yourself.

        If the broker's data is replaced, as by a restore, the stream consumer is created again. If it is deleted, the
        result stops with `stream.consumer_not_found`.

        In a rolling deploy, a replica may declare more types than the consumer has, which adds them. A job of a type
        that this replica does not declare never reaches its handler: it is retried, so that another can take it.

        A message has its record's body, attachment and headers. The broker adds the headers `fitz-stream` (the route),
        `fitz-offset`, `fitz-time` and, if the record has them, `fitz-type` and `fitz-metadata` (base64). Metadata above
        2 KiB is replaced by `fitz-metadata-size`.

        By default it begins at the oldest record, and the jobs of each log run one at a time, in order.
        """

        async def begin() -> QueueConsumer:
            with naming(wire.STREAM_CREATE_CONSUMER, selector):
                check(QUEUE_ENQUEUE, queue)
                check_async(handler)
                handling = to_consume_options(options)
                handling["attachments"] = True
                CheckedConsumeOptions(handling)  # an invalid option must create nothing
                definition = to_stream_create_consumer_options(options)
                create = partial(self.create_consumer, queue, selector, **definition)
                watch = partial(self.watch_consumer, queue, selector, **definition)
                first = await ensure_consumer(self._engine, create, lambda: watch(0))
            declared = only_declared(definition["types"], handler)
            consumer = await QueueClient(self._engine).consume(queue, declared, **handling)
            start_watch(consumer, lambda receipt: watch(STREAM_CONSUMER_WAIT_SECS_MAX, receipt=receipt), first)
            return consumer

        return Opening(begin())

    async def last(self, route: str) -> StreamRecord | None:
        """Returns the latest record of a log, None when it has none."""
        with self._engine.operating(LAST, route):
            reply = await self._engine.exchange(LAST, wire.StreamLastRequest(route=route))
            if reply.entry is None:
                return None
            return await with_payloads(self._engine, last_record(route, reply.entry, reply), payloads_of(reply.files))

    async def info(self, route: str) -> StreamInfo:
        """Describes a log."""
        log = (await self._engine.ask(INFO, wire.StreamGetMetadataRequest(route=route))).metadata
        if log is None:
            return StreamInfo()
        following = 0 if log.last is None else log.last + 1
        return StreamInfo(
            first=following if log.first is None else log.first,
            next=following,
            area_next=log.area_watermark,
            realm_next=log.realm_watermark,
            max_age=log.ttl_seconds or 0,
            max_batch_records=log.max_batch_events,
            max_batch_bytes=log.max_batch_bytes,
        )
