"""Stores records in one request, or in an append session if they do not fit one (S-60)."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from typing import Any, Final

from .._base.failures import invalid, own_refusal
from .._core.engine import Engine
from .._core.options import check_number, size_of
from .._core.session import check, encode
from .._durable.headers import headers_size
from .._durable.propagation import traced
from .._durable.records import APPEND, StreamEntry, new_record, record_item
from .._durable.transaction import Transaction
from .._durable.writing import write
from .._gen import stream as wire
from .._gen.bounds import STREAM_APPEND_RECORDS_MAX
from .._transfer.attachment import Attachment
from .._transfer.bodies import RequestDraft, may_need_files, upload_large_bodies

# What APPEND_BATCH adds to its route and to the contents of each record, and what these add: an expected offset, the
# list `files` and each of its entries, the list of the records with headers and each of its entries.
BATCH_BYTES: Final = 14
RECORD_BYTES: Final = 12
OFFSET_BYTES: Final = 8
FILES_BYTES: Final = 5
FILE_BYTES: Final = 29
HEADER_LISTS_BYTES: Final = 6
HEADER_LIST_BYTES: Final = 9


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
    items = [record_item(batch.route, record, attachment) for record in batch.records]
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
        headers=record.headers,
    )


def fits_one_request(engine: Engine, batch: wire.StreamAppendBatchRequest) -> bool:
    records = batch.records
    size = BATCH_BYTES + size_of(batch.route) + (0 if batch.expected_offset is None else OFFSET_BYTES)
    size += sum(RECORD_BYTES + len(one.body) + len(one.metadata) + size_of(one.discriminator) for one in records)
    size += 0 if batch.files is None else FILES_BYTES + len(batch.files) * FILE_BYTES
    if lists := [HEADER_LIST_BYTES + headers_size(one.headers) for one in records if one.headers]:
        size += HEADER_LISTS_BYTES + sum(lists)
    return size <= engine.request_max and len(records) <= STREAM_APPEND_RECORDS_MAX


async def append(
    engine: Engine,
    route: str,
    entries: Sequence[StreamEntry],
    buffered: bool,
    expected: int | None = None,
    attachment: Attachment | None = None,
) -> int:
    """Stores records in one commit, and returns the offset of the first."""
    with engine.operating(APPEND, route, sent=len(entries)):
        batch = wire.StreamAppendBatchRequest(
            route=route, records=tuple(map(new_record, entries)), expected_offset=expected, sync=not buffered, wait=0
        )
        if expected is not None:
            check_number("offset", expected, 0, None)
        if attachment is not None and len(entries) != 1:
            raise invalid(f"an append with an attachment needs exactly one entry, not {len(entries)}")
        if engine.inject is None:
            return await store(engine, attachment, batch)
        return await traced(engine, batch, partial(store, engine, attachment))


async def store(engine: Engine, attachment: Attachment | None, batch: wire.StreamAppendBatchRequest) -> int:
    def request_for(wait: int) -> wire.StreamAppendBatchRequest:
        batch.wait = wait
        return batch

    if any(may_need_files(record.body, attachment) for record in batch.records):
        batch = await upload_large_bodies(engine, draft_of(batch, attachment))
    if fits_one_request(engine, batch):
        return (await write(engine, APPEND, request_for)).first_offset
    transaction = Transaction(engine, APPEND, batch.route)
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
    transaction.session.require_all(APPEND.needs(batch))
    first, expected = begun.next_offset, batch.expected_offset
    if expected is not None and expected != first:
        raise own_refusal("stream.concurrency_conflict", f"the next offset is {first}, not {expected}")
    for index in range(len(batch.records)):
        await transaction.write(wire.STREAM_APPEND, append_of(batch, index, begun.append_session, first))
    commit = wire.StreamCommitRequest(append_session=begun.append_session, sync=batch.sync)
    await transaction.commit(wire.STREAM_COMMIT, commit)
    return first
