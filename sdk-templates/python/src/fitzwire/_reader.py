from __future__ import annotations

from collections.abc import AsyncGenerator, Sequence
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta
from enum import IntEnum
from functools import partial
from itertools import pairwise, takewhile
from typing import Any, Final

from ._codec import Codec
from ._engine import Engine
from ._failures import invalid, naming, violation
from ._gen import stream as wire
from ._gen.bounds import STREAM_READ_ITEMS_MAX
from ._gen.routes import STREAM_ROUTES
from ._notice import decoders, subscribe
from ._operation import Operation
from ._options import check_number
from ._pattern import WILDCARDS
from ._registration import Source
from ._session import encode

HINTS: Final = Source(wire.STREAM_FEED, decoders(wire.STREAM_NOTIFY, STREAM_ROUTES))
CONDITIONS: Final = Codec(write=wire.write_stream_conditions, read=wire.read_stream_conditions)
EPOCH: Final = datetime.fromtimestamp(0, UTC)


@dataclass(frozen=True, slots=True, kw_only=True)
class StreamRecord:
    """A record that was read."""

    route: str
    offset: int
    """In its log."""
    area_offset: int
    """Among the logs of its area."""
    realm_offset: int
    """Among the logs of its realm."""
    global_offset: int | None
    """Among all logs. None unless the realm of the selector is a wildcard."""
    position: int
    """From which a read of the same selector goes on behind this record."""
    body: bytes
    metadata: bytes
    created_at: datetime
    """Wall clock of the broker at the commit."""


class Axis(IntEnum):
    """The offsets by which a selector is read. It is the number of segments in front of the first wildcard."""

    GLOBAL = 0
    REALM = 1
    AREA = 2
    RESOURCE = 3


def axis_of(selector: str) -> Axis:
    segments = selector.partition("://")[2].split("/")
    return Axis(len(list(takewhile(lambda segment: segment not in WILDCARDS, segments))))


def stream_record(route: str, entry: wire.StreamEntry | wire.StreamGlobalEntry, axis: Axis) -> StreamRecord:
    global_offset = entry.global_offset if isinstance(entry, wire.StreamGlobalEntry) else None
    offsets = (global_offset or 0, entry.realm_offset or 0, entry.area_offset or 0, entry.resource_offset)
    try:
        created_at = EPOCH + timedelta(milliseconds=entry.created_at)
    except OverflowError:
        raise violation("created_at is not a time") from None
    return StreamRecord(
        route=route,
        offset=offsets[Axis.RESOURCE],
        area_offset=offsets[Axis.AREA],
        realm_offset=offsets[Axis.REALM],
        global_offset=global_offset,
        position=offsets[axis] + 1,
        body=entry.body,
        metadata=entry.metadata or b"",
        created_at=created_at,
    )


@dataclass(frozen=True, slots=True)
class Reading:
    """What a reader was asked for."""

    selector: str
    types: Sequence[str] | None
    except_types: Sequence[str] | None
    type_prefix: str | None
    page_size: int | None
    follow: bool

    def request(self, position: int) -> wire.StreamReadRequest:
        """Returns the first READ, or raises what is wrong with the selector or the options."""
        check_number("from_", position, 0, None)
        limit = STREAM_READ_ITEMS_MAX if self.page_size is None else self.page_size
        check_number("page_size", limit, 1, STREAM_READ_ITEMS_MAX)
        request = wire.StreamReadRequest(
            selector=self.selector, from_offset=position, limit=limit, filter=self._filter()
        )
        encode(wire.STREAM_READ, request)
        return request

    def _filter(self) -> bytes | None:
        if isinstance(self.types, str) or isinstance(self.except_types, str):
            raise invalid("types and except_types must be sequences of strings, not a string")
        clauses: list[wire.StreamCondition] = []
        if self.types:
            clauses.append(wire.StreamConditionAnyOf(choices=tuple(wire.StreamChoice(text=one) for one in self.types)))
        clauses += [wire.StreamConditionDifferent(text=one) for one in self.except_types or ()]
        if self.type_prefix:
            clauses.append(wire.StreamConditionStartsWith(text=self.type_prefix))
        try:
            return CONDITIONS.encode(wire.StreamConditions(clauses=tuple(clauses))) if clauses else None
        except ValueError as error:
            raise invalid(error) from None


@dataclass(frozen=True, slots=True)
class RecordPage:
    """A page of any axis."""

    records: list[StreamRecord]
    has_more: bool
    following: wire.StreamReadRequest
    """What goes on behind it."""


class StreamReader:
    """Reads the logs of a selector in one order, with `async for`. It runs one loop at a time.

    Every loop goes on from the position, also after one that was left, was cancelled or has failed.
    """

    def __init__(self, engine: Engine, reading: Reading, position: int) -> None:
        self._engine = engine
        self._reading = reading
        self._position = position

    @property
    def position(self) -> int:
        """Where the reader goes on: behind the last record that it has yielded, and what it has passed over since.

        It stays valid for ever as `from_` of the same selector.
        """
        return self._position

    async def __aiter__(self) -> AsyncGenerator[StreamRecord, None]:
        engine, selector = self._engine, self._reading.selector
        with naming(wire.STREAM_READ, selector):
            request = self._reading.request(self._position)
        hints = await subscribe(engine, HINTS, selector, merged=True) if self._reading.follow else None
        try:
            while True:
                fetch = partial(self._fetch, request)
                page = await (fetch() if hints is None else engine.persist(wire.STREAM_READ, selector, fetch))
                for record in page.records:
                    self._position = record.position
                    yield record
                request = page.following
                self._position = request.from_offset
                if not page.has_more:
                    if hints is None:
                        return
                    await anext(hints)
        finally:
            if hints is not None:
                await hints.aclose()

    async def _fetch(self, request: wire.StreamReadRequest) -> RecordPage:
        """Asks for one page, and checks that it leads on (S-61)."""
        axis = axis_of(request.selector)
        # The requests are the same bytes; the layout of the reply follows the axis.
        op: Operation[Any, Any] = wire.STREAM_READ_GLOBAL if axis == Axis.GLOBAL else wire.STREAM_READ
        with self._engine.operating(op, request.selector):
            page: wire.StreamPage | wire.StreamGlobalPage = (await self._engine.exchange(op, request)).page
            records = [
                stream_record(item.concrete_route, item.content.entry, axis)
                for item in page.items
                if isinstance(item.content, wire.StreamItemContentStored | wire.StreamGlobalItemContentStored)
            ]
            positions = [request.from_offset, *(record.position for record in records)]
            last = last_examined(page, axis)
            end = positions[-1] if last is None else last + 1
            ordered = all(before < after for before, after in pairwise(positions)) and end >= positions[-1]
            if not ordered or (page.has_more and end == request.from_offset):
                raise violation("the page cursor does not advance")
        following = replace(request, from_offset=end, fingerprint=None, watermark=None)
        if isinstance(page, wire.StreamGlobalPage) and page.has_more and None not in (page.fingerprint, page.watermark):
            following = replace(following, fingerprint=page.fingerprint, watermark=page.watermark)
        return RecordPage(records, page.has_more, following)


def last_examined(page: wire.StreamPage | wire.StreamGlobalPage, axis: Axis) -> int | None:
    """Returns the offset on the axis that the broker has examined last for a page, if any."""
    if isinstance(page, wire.StreamGlobalPage):
        return page.last_global
    if axis == Axis.RESOURCE:  # the offset is always there, and of an empty log it is 0 (S-22)
        return page.last_resource if page.items or page.has_more else None
    return page.last_realm if axis == Axis.REALM else page.last_area
