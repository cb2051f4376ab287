"""The operations on streams, which consist of logs."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from datetime import datetime
from typing import Any, Final

from .._base.clock import Seconds
from .._base.failures import invalid, own_refusal
from .._core.engine import Engine
from .._core.options import check_number, check_type, size_of
from .._core.session import check, encode
from .._core.window import Data, bytes_of
from .._durable.transaction import Transaction
from .._durable.writing import write
from .._gen import stream as wire
from .._gen.bounds import RECORD_VALUE_MAX, STREAM_APPEND_RECORDS_MAX, STREAM_RECORD_BYTES_MAX
from .._gen.stream_methods import StreamMethods
from .._transfer.attachment import Attachment
from .._transfer.bodies import Item, RequestDraft, may_need_files, payloads_of, upload_large_bodies
from .reader import Reading, StreamReader, StreamRecord, last_record, with_payloads

APPEND: Final = replace(wire.STREAM_APPEND_BATCH, name=wire.STREAM_APPEND.name)
"""APPEND_BATCH under the name by which errors and hooks know it."""

# What APPEND_BATCH adds to its route and to the contents of each record, what an expected offset, the list `files` and
# each of its entries add, and what a transport message adds to a request.
BATCH_BYTES: Final = 14
RECORD_BYTES: Final = 12
OFFSET_BYTES: Final = 8
FILES_BYTES: Final = 5
FILE_BYTES: Final = 29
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


def record_item(route: str, body: bytes, metadata: bytes, attachment: Attachment | None) -> Item:
    return Item(route, body, STREAM_RECORD_BYTES_MAX - size_of(route) - len(metadata), attachment)


def draft_of(
    batch: wire.StreamAppendBatchRequest, attachment: Attachment | None
) -> RequestDraft[wire.StreamAppendBatchRequest]:
    def build(bodies: list[bytes], files: Any) -> wire.StreamAppendBatchRequest:
        records = tuple(replace(record, body=body) for record, body in zip(batch.records, bodies, strict=True))
        return replace(batch, records=records, files=files)

    def check_records(built: wire.StreamAppendBatchRequest) -> None:
        for index in range(len(built.records)):
            encode(wire.STREAM_APPEND, append_of(built, index, 0, 0))

    check(APPEND, batch.route)
    items = [record_item(batch.route, record.body, record.metadata, attachment) for record in batch.records]
    return RequestDraft(items=items, file=wire.StreamFile, build=build, check=check_records, separate=True)


def append_of(batch: wire.StreamAppendBatchRequest, index: int, session: int, first: int) -> wire.StreamAppendRequest:
    """Returns the APPEND of one record of a batch."""
    record = batch.records[index]
    return wire.StreamAppendRequest(
        append_session=session,
        expected_offset=first + index,
        body=record.body,
        metadata=record.metadata or None,
        discriminator=record.discriminator or None,
        files=tuple(replace(file, index=0) for file in batch.files or () if file.index == index) or None,
    )


def fits_one_request(engine: Engine, batch: wire.StreamAppendBatchRequest) -> bool:
    records = batch.records
    size = BATCH_BYTES + size_of(batch.route) + (0 if batch.expected_offset is None else OFFSET_BYTES)
    size += sum(RECORD_BYTES + len(one.body) + len(one.metadata) + size_of(one.discriminator) for one in records)
    size += 0 if batch.files is None else FILES_BYTES + len(batch.files) * FILE_BYTES
    most = RECORD_VALUE_MAX if engine.latest is None else min(RECORD_VALUE_MAX, engine.latest.frame_max - FRAME_BYTES)
    return size <= most and len(records) <= STREAM_APPEND_RECORDS_MAX


async def append(
    engine: Engine,
    route: str,
    entries: Sequence[StreamEntry],
    buffered: bool,
    expected: int | None = None,
    attachment: Attachment | None = None,
) -> int:
    """Stores records in one commit, and returns the offset of the first (S-60)."""

    def request_for(wait: int) -> wire.StreamAppendBatchRequest:
        batch.wait = wait
        return batch

    with engine.operating(APPEND, route):
        batch = wire.StreamAppendBatchRequest(
            route=route, records=tuple(map(new_record, entries)), expected_offset=expected, sync=not buffered, wait=0
        )
        if expected is not None:
            check_number("offset", expected, 0, None)
        if attachment is not None and len(entries) != 1:
            raise invalid(f"an append with an attachment needs exactly one entry, not {len(entries)}")
        if any(may_need_files(record.body, attachment) for record in batch.records):
            batch = await upload_large_bodies(engine, draft_of(batch, attachment))
        if fits_one_request(engine, batch):
            return (await write(engine, APPEND, request_for)).first_offset
        transaction = Transaction(engine, APPEND, route)
        try:
            return await append_in_session(transaction, batch)
        finally:
            transaction.end()


async def append_in_session(transaction: Transaction, batch: wire.StreamAppendBatchRequest) -> int:
    """Stores records that are too many or too large for one request."""
    begun = await transaction.begin(
        wire.STREAM_BEGIN_WAIT,
        lambda wait: wire.StreamBeginWaitRequest(route=transaction.route, wait=wait),
        wire.STREAM_ROLLBACK,
        lambda begun: wire.StreamRollbackRequest(append_session=begun.append_session),
    )
    first, expected = begun.next_offset, batch.expected_offset
    if expected is not None and expected != first:
        raise own_refusal("stream.concurrency_conflict", f"the next offset is {first}, not {expected}")
    for index in range(len(batch.records)):
        await transaction.write(wire.STREAM_APPEND, append_of(batch, index, begun.append_session, first))
    commit = wire.StreamCommitRequest(append_session=begun.append_session, sync=batch.sync)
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

    async def append(
        self, route: str, *entries: StreamEntry, buffered: bool = False, attachment: Attachment | None = None
    ) -> int:
        """Stores records at the end of a log, all or none, and returns the offset of the first.

        Without records it returns the next offset. Records that fit 64 KiB together take one request. More hold the
        log until they are stored, and other appends wait, at most for the request timeout. After an error with the
        outcome `unknown`, and after a cancellation, the records may have been stored. After any other error they were
        not. buffered is that of `KvClient.update`.

        attachment: A payload from `Client.upload` that is stored with the record. It needs exactly one entry.
        """
        return await append(self._engine, route, entries, buffered, attachment=attachment)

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
            reply = await self._engine.exchange(LAST, wire.StreamLastRequest(route=route))
            if reply.entry is None:
                return None
            return await with_payloads(self._engine, last_record(route, reply.entry), payloads_of(reply.files))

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
