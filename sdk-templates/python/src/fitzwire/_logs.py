"""The operations on streams, which consist of logs."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Final

from ._clock import Seconds
from ._engine import Engine
from ._error import changed
from ._failures import naming, own_refusal, violation
from ._gen import stream as wire
from ._gen.stream_methods import StreamMethods
from ._options import check_type
from ._reader import Axis, Reading, StreamReader, StreamRecord, stream_record
from ._transaction import transacting
from ._window import Data, bytes_of

OFFSET_BYTES: Final = 8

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


async def append(
    engine: Engine, route: str, entries: Sequence[StreamEntry], buffered: bool, expected: int | None = None
) -> int:
    """Stores records in one commit, and returns the offset of the first (S-60)."""

    def undo(begun: wire.StreamBeginReply) -> wire.StreamRollbackRequest:
        return wire.StreamRollbackRequest(append_session=begun.append_session)

    with transacting(engine, wire.STREAM_APPEND, route) as transaction, naming(wire.STREAM_APPEND, route):
        for entry in entries:
            check_type("entry", entry, StreamEntry)
        begun = await transaction.begin(
            wire.STREAM_BEGIN, wire.StreamBeginRequest(route=route), wire.STREAM_ROLLBACK, undo
        )
        if len(begun.data) != OFFSET_BYTES:
            raise changed(violation("an append session without the next offset"), outcome="rejected")
        first = int.from_bytes(begun.data, "big")
        if expected is not None and expected != first:
            raise own_refusal("stream.concurrency_conflict", f"the next offset is {first}, not {expected}")
        for offset, entry in enumerate(entries, first):
            record = wire.StreamAppendRequest(
                append_session=begun.append_session,
                expected_offset=offset,
                body=bytes_of(entry.body),
                metadata=bytes_of(entry.metadata, "metadata") or None,
                discriminator=entry.type or None,
            )
            await transaction.write(wire.STREAM_APPEND, record)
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

        Without records it returns the next offset. A log has one writer at a time: it waits for its turn, at most for
        the request timeout. After an error with the outcome `unknown`, and after a cancellation, the records may have
        been stored. After any other error they were not. buffered is that of `KvClient.update`.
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
    ) -> StreamReader:
        """Returns a reader that ends behind the last record of the logs that match a selector: `stream://acme/orders/*`.

        from_ is a position of the same selector; for one log, the offset of the first record. The type of a record is
        one of types, none of except_types, and begins with type_prefix; an empty one of these is no condition. It asks
        for at most page_size items at a time. Nothing is checked or sent before a loop.
        """
        reading = Reading(selector, types, except_types, type_prefix, page_size, follow=False)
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
    ) -> StreamReader:
        """Is `read` with a reader that waits for further records.

        It misses and repeats none, also over reconnects and restarts of the broker, and ends only with an error (S-62).
        """
        reading = Reading(selector, types, except_types, type_prefix, page_size, follow=True)
        return StreamReader(self._engine, reading, from_)

    async def last(self, route: str) -> StreamRecord | None:
        """Returns the latest record of a log, None when it has none."""
        with self._engine.operating(LAST, route):
            entry = (await self._engine.exchange(LAST, wire.StreamLastRequest(route=route))).entry
            return None if entry is None else stream_record(route, entry, Axis.RESOURCE)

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
