"""The operations on streams, which consist of logs."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from datetime import datetime
from typing import Final

from ._clock import Seconds
from ._engine import Engine
from ._failures import own_refusal
from ._gen import stream as wire
from ._gen.bounds import RECORD_VALUE_MAX, STREAM_APPEND_RECORDS_MAX
from ._gen.stream_methods import StreamMethods
from ._options import check_number, check_type, size_of
from ._reader import Reading, StreamReader, StreamRecord, last_record
from ._transaction import Transaction
from ._window import Data, bytes_of
from ._writing import write

APPEND: Final = replace(wire.STREAM_APPEND_BATCH, name=wire.STREAM_APPEND.name)
"""APPEND_BATCH under the name by which errors and hooks know it."""

# What APPEND_BATCH adds to its route and to the contents of each record, what an expected offset adds, and what a
# transport message adds to a request.
BATCH_BYTES: Final = 14
RECORD_BYTES: Final = 12
OFFSET_BYTES: Final = 8
FRAME_BYTES: Final = 16

# Both are about one log. The wire would also take a pattern, and answer nothing.
LAST: Final = replace(wire.STREAM_LAST, check=wire.STREAM_BEGIN.check)
INFO: Final = replace(wire.STREAM_GET_METADATA, check=wire.STREAM_BEGIN.check)


@dataclass(frozen=True, slots=True)
class StreamEntry:
    """A record that is to be appended. A text is stored as UTF-8."""

    body: Data
    metadata: Data = b""
    type: str = ""
    """What the filter of a read looks at. It is not returned with the record."""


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


def new_record(entry: StreamEntry) -> wire.StreamNewRecord:
    check_type("entry", entry, StreamEntry)
    check_type("type", entry.type or "", str)
    metadata = bytes_of(entry.metadata, "metadata")
    return wire.StreamNewRecord(body=bytes_of(entry.body), metadata=metadata, discriminator=entry.type or "")


def fits_one_request(engine: Engine, route: str, records: Sequence[wire.StreamNewRecord], expected: int | None) -> bool:
    size = BATCH_BYTES + size_of(route) + (0 if expected is None else OFFSET_BYTES)
    size += sum(RECORD_BYTES + len(one.body) + len(one.metadata) + size_of(one.discriminator) for one in records)
    most = RECORD_VALUE_MAX if engine.latest is None else min(RECORD_VALUE_MAX, engine.latest.frame_max - FRAME_BYTES)
    return size <= most and len(records) <= STREAM_APPEND_RECORDS_MAX


async def append(
    engine: Engine, route: str, entries: Sequence[StreamEntry], buffered: bool, expected: int | None = None
) -> int:
    """Stores records in one commit, and returns the offset of the first (S-60)."""

    def request_for(wait: int) -> wire.StreamAppendBatchRequest:
        return wire.StreamAppendBatchRequest(
            route=route, records=records, expected_offset=expected, sync=not buffered, wait=wait
        )

    with engine.operating(APPEND, route):
        records = tuple(map(new_record, entries))
        if expected is not None:
            check_number("offset", expected, 0, None)
        if fits_one_request(engine, route, records, expected):
            return (await write(engine, APPEND, request_for)).first_offset
        transaction = Transaction(engine, APPEND, route)
        try:
            return await append_in_session(transaction, records, buffered, expected)
        finally:
            transaction.end()


async def append_in_session(
    transaction: Transaction, records: Sequence[wire.StreamNewRecord], buffered: bool, expected: int | None
) -> int:
    """Stores records that are too many or too large for one request."""
    begun = await transaction.begin(
        wire.STREAM_BEGIN_WAIT,
        lambda wait: wire.StreamBeginWaitRequest(route=transaction.route, wait=wait),
        wire.STREAM_ROLLBACK,
        lambda begun: wire.StreamRollbackRequest(append_session=begun.append_session),
    )
    first = begun.next_offset
    if expected is not None and expected != first:
        raise own_refusal("stream.concurrency_conflict", f"the next offset is {first}, not {expected}")
    for offset, record in enumerate(records, first):
        request = wire.StreamAppendRequest(
            append_session=begun.append_session,
            expected_offset=offset,
            body=record.body,
            metadata=record.metadata or None,
            discriminator=record.discriminator or None,
        )
        await transaction.write(wire.STREAM_APPEND, request)
    commit = wire.StreamCommitRequest(append_session=begun.append_session, sync=not buffered)
    await transaction.commit(wire.STREAM_COMMIT, commit)
    return first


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
        """Is `StreamClient.append`, and raises `stream.concurrency_conflict` unless the log is at the offset.

        Only a success moves the writer. So records whose outcome is unknown can be appended again without being stored
        twice: for the only writer of a log, unless it is buffered, the conflict then means that they were stored the
        first time.
        """
        first = await append(self._engine, self._route, entries, self._buffered, self._offset)
        self._offset = max(self._offset, first + len(entries))
        return first


class StreamClient(StreamMethods):
    """Appends to logs and reads them. There is one log for each route such as `stream://acme/orders/17`."""

    async def append(self, route: str, *entries: StreamEntry, buffered: bool = False) -> int:
        """Stores records at the end of a log, all or none, and returns the offset of the first.

        Without records it returns the next offset. Records that fit 64 KiB together take one request. More hold the
        log until they are stored, and other appends wait, at most for the request timeout. After an error with the
        outcome `unknown`, and after a cancellation, the records may have been stored. After any other error they were
        not. buffered is that of `KvClient.update`.
        """
        return await append(self._engine, route, entries, buffered)

    def writer(self, route: str, offset: int, *, buffered: bool = False) -> StreamWriter:
        """Returns a writer that expects offset to be the next one of a log: 0 for a new log. Nothing is sent."""
        return StreamWriter(self._engine, route, offset, buffered)

    def read(
        self,
        selector: str,
        *,
        from_: int = 0,
        types: Sequence[str] | None = None,
        except_types: Sequence[str] | None = None,
        type_prefix: str | None = None,
        page_size: int | None = None,
        from_end: bool = False,
        since: datetime | None = None,
        data_id: int | None = None,
        fail_on_removed: bool = False,
    ) -> StreamReader:
        """Returns a reader that ends behind the last record of the logs that match a selector: `stream://acme/orders/*`.

        from_ is a position of the same selector; for one log, the offset of the first record. The type of a record is
        one of types, none of except_types, and begins with type_prefix; an empty one of these is no condition. It asks
        for at most page_size items at a time. Nothing is checked or sent before a loop.

        from_end: Starts after the last record that is stored when the first loop begins.
        since: Starts at the first record that was stored at or after this time, which needs a time zone. Give only one
        of from_, from_end and since.
        data_id: The reader's `data_id` that you stored with from_. If the broker's data was restored or replaced since,
        the loop raises `stream.log_replaced`.
        fail_on_removed: Raises `stream.records_removed` at records that were removed before they were read. By default
        the reader skips them and logs a warning.
        """
        reading = Reading(
            selector=selector,
            from_=from_,
            types=types,
            except_types=except_types,
            type_prefix=type_prefix,
            page_size=page_size,
            from_end=from_end,
            since=since,
            data_id=data_id,
            fail_on_removed=fail_on_removed,
            follow=False,
        )
        return StreamReader(self._engine, reading, from_)

    def follow(
        self,
        selector: str,
        *,
        from_: int = 0,
        types: Sequence[str] | None = None,
        except_types: Sequence[str] | None = None,
        type_prefix: str | None = None,
        page_size: int | None = None,
        from_end: bool = False,
        since: datetime | None = None,
        data_id: int | None = None,
        fail_on_removed: bool = False,
    ) -> StreamReader:
        """Is `read` with a reader that waits for further records.

        It misses and repeats none, also over reconnects and restarts of the broker, and ends only with an error (S-62).
        """
        reading = Reading(
            selector=selector,
            from_=from_,
            types=types,
            except_types=except_types,
            type_prefix=type_prefix,
            page_size=page_size,
            from_end=from_end,
            since=since,
            data_id=data_id,
            fail_on_removed=fail_on_removed,
            follow=True,
        )
        return StreamReader(self._engine, reading, from_)

    async def last(self, route: str) -> StreamRecord | None:
        """Returns the latest record of a log, None when it has none."""
        with self._engine.operating(LAST, route):
            entry = (await self._engine.exchange(LAST, wire.StreamLastRequest(route=route))).entry
            return None if entry is None else last_record(route, entry)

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
