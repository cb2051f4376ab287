from __future__ import annotations

from collections.abc import AsyncGenerator, Awaitable, Callable, Mapping
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta
from enum import IntEnum
from functools import partial
from itertools import pairwise, takewhile
from typing import Final, TypeVar

from .._base.codec import Codec
from .._base.error import FitzError, changed
from .._base.failures import invalid, is_closed, naming, subscription_lost, violation
from .._base.pattern import WILDCARDS
from .._base.telemetry import note_received
from .._core.engine import Engine
from .._core.method import EPOCH, SECOND_MS, encode_instant
from .._core.session import encode
from .._durable.headers import decode_headers
from .._gen import stream as wire
from .._gen.bounds import STREAM_FETCH_WAIT_MS_MAX, STREAM_READ_ITEMS_MAX
from .._gen.read_options import CheckedReadOptions, ReadOptions
from .._transfer.attachment import Attachment
from .._transfer.bodies import Payloads, body_of, payloads_of
from .cursor import Scope, parse_cursor
from .removals import Removals

T = TypeVar("T")

FETCH: Final = replace(wire.STREAM_FETCH, name=wire.STREAM_READ.name)
"""FETCH under the name by which errors and hooks know it."""

CONDITIONS: Final = Codec(write=wire.write_stream_conditions, read=wire.read_stream_conditions)

NO_SCOPE: Final = Scope()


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
    """The position after this record in the order of its selector. To continue there later, store `cursor`."""
    body: bytes
    metadata: bytes
    created_at: datetime
    """Wall clock of the broker at the commit."""
    attachment: Attachment | None = None
    """The payload that was appended with the record."""
    type: str = ""
    """The type that it was appended with."""
    headers: Mapping[str, str] = field(default_factory=dict[str, str], hash=False)
    """The headers that it was appended with."""
    _scope: Scope = field(default=NO_SCOPE, repr=False, compare=False)

    @property
    def cursor(self) -> str:
        """The string to store. As the option `cursor` of the same selector, it continues after this record.

        For a record from `StreamClient.last` it is the position alone, with which a restore can go unnoticed.
        """
        return self._scope.cursor(self.position)


class Axis(IntEnum):
    """The offsets by which a selector is read. It is the number of segments in front of the first wildcard."""

    GLOBAL = 0
    REALM = 1
    AREA = 2
    RESOURCE = 3


def axis_of(selector: str) -> Axis:
    segments = selector.partition("://")[2].split("/")
    return Axis(len(list(takewhile(lambda segment: segment not in WILDCARDS, segments))))


def creation_time(unix_ms: int) -> datetime:
    try:
        return EPOCH + timedelta(milliseconds=unix_ms)
    except OverflowError:
        raise violation("created_at is not a time") from None


def stream_record(fetched: wire.StreamFetchedRecord, axis: Axis, scope: Scope = NO_SCOPE) -> StreamRecord:
    offsets = (fetched.global_offset, fetched.realm_offset, fetched.area_offset, fetched.resource_offset)
    if (offset := offsets[axis]) is None:
        raise violation("a record of a global read without its global offset")
    return StreamRecord(
        route=fetched.concrete_route,
        offset=fetched.resource_offset,
        area_offset=fetched.area_offset,
        realm_offset=fetched.realm_offset,
        global_offset=fetched.global_offset,
        position=offset + 1,
        body=fetched.body,
        metadata=fetched.metadata,
        created_at=creation_time(fetched.created_at),
        type=fetched.discriminator or "",
        headers=decode_headers(fetched.headers),
        _scope=scope,
    )


def last_record(route: str, entry: wire.StreamEntry, reply: wire.StreamLastReply) -> StreamRecord:
    """Returns the record of a LAST reply."""
    fetched = wire.StreamFetchedRecord(
        concrete_route=route,
        resource_offset=entry.resource_offset,
        area_offset=entry.area_offset or 0,
        realm_offset=entry.realm_offset or 0,
        created_at=entry.created_at,
        body=entry.body,
        metadata=entry.metadata or b"",
        discriminator=reply.discriminator,
        headers=reply.headers,
    )
    return stream_record(fetched, Axis.RESOURCE)


async def with_payloads(engine: Engine, record: StreamRecord, payloads: Payloads) -> StreamRecord:
    """Returns a record with the large body and the attachment that its reply names for it."""
    body = await body_of(engine, record.route, record.body, payloads)
    return replace(record, body=body, attachment=payloads.attachment)


class Reading:
    """What a reader was asked for, and what its loops have learned of the broker's data."""

    def __init__(self, selector: str, options: ReadOptions, *, follow: bool) -> None:
        self.selector: str = selector
        self.follow: bool = follow
        self.first: int = options.get("from_") or 0
        """The position of from_ or the cursor."""
        self.data_id: int | None = options.get("data_id")
        """The identity of the broker's data, from an option or from the last reply."""
        self.horizon: int | None = None
        """Removed records below it are skipped (S-65). A reader without a position learns it from its first reply."""
        self.start: int | None = None
        """The position that from_end or since has turned out to be."""
        self.known_end: int = 0
        """The largest end that the broker has reported."""
        self.removals: Removals = Removals()
        self.invalid: FitzError | None = None
        """Why the options are invalid. A loop raises it, and `options` must not be read."""
        self._cursor = options.get("cursor")
        try:
            self.options: CheckedReadOptions = CheckedReadOptions(options)
            self._find_start(self.options)
        except FitzError as error:
            self.invalid = error

    def _find_start(self, options: CheckedReadOptions) -> None:
        if (options.from_ > 0) + (options.cursor != "") + options.from_end + (options.since is not None) > 1:
            raise invalid("give only one of cursor, from_, from_end and since")
        if options.fail_on_removed and options.skip_removed:
            raise invalid("give only one of fail_on_removed and skip_removed")
        if options.cursor != "":
            if options.data_id:
                raise invalid("give only one of cursor and data_id: a cursor includes the identity of the data")
            scope, self.first = parse_cursor(options.cursor, self.selector)
            self.data_id = scope.data_id
        if self.first or self.data_id or options.from_end or options.fail_on_removed:
            self.horizon = 0

    def cursor_at(self, position: int) -> str:
        if self._cursor and not self.data_id:
            return self._cursor
        return Scope(self.selector, self.data_id or 0).cursor(position)

    def fails_at(self, position: int) -> bool:
        """Whether a FETCH from a position must fail at a removed record."""
        return not self.options.skip_removed and self.horizon is not None and position >= self.horizon

    def until(self, position: int, goal: int | None) -> int | None:
        """Returns where a FETCH must stop. One that skips removed records does so only up to the horizon."""
        if self.options.skip_removed or self.horizon is None or position >= self.horizon:
            return goal
        return self.horizon if goal is None else min(self.horizon, goal)

    def learn(self, page: wire.StreamFetchReply, axis: Axis) -> None:
        """Takes the identity and the horizon that hold from a page on."""
        self.data_id = page.data_id
        if axis == Axis.RESOURCE and page.records:  # one stream loses only its oldest records
            self.horizon = 0
        elif self.horizon is None:
            self.horizon = page.end

    def not_before_start(self, position: int) -> int:
        return position if self.start is None else max(position, self.start)

    def request(self) -> wire.StreamFetchRequest:
        """Returns a FETCH without its position, or raises what is wrong with the selector or the options."""
        if self.invalid is not None:
            raise changed(self.invalid)
        request = wire.StreamFetchRequest(
            selector=self.selector,
            position=self.first,
            limit=self.options.page_size or STREAM_READ_ITEMS_MAX,
            filter=self._filter(),
            wait=STREAM_FETCH_WAIT_MS_MAX if self.follow else 0,
            data_id=self.data_id or None,
            known_end=self.first,
            fail_on_removed=self.fails_at(self.first),
        )
        encode(FETCH, request)
        return request

    def locating(self) -> wire.StreamLocateRequest | None:
        """Returns the LOCATE that must come before the first FETCH, if any."""
        if self.start is not None or not (self.options.from_end or self.options.since is not None):
            return None
        since = None if self.options.since is None else encode_instant("since", self.options.since)
        return wire.StreamLocateRequest(selector=self.selector, since=since)

    def _filter(self) -> bytes | None:
        clauses: list[wire.StreamCondition] = []
        if types := self.options.types:
            clauses.append(wire.StreamConditionAnyOf(choices=tuple(wire.StreamChoice(text=one) for one in types)))
        clauses += [wire.StreamConditionDifferent(text=one) for one in self.options.except_types]
        if self.options.type_prefix:
            clauses.append(wire.StreamConditionStartsWith(text=self.options.type_prefix))
        try:
            return CONDITIONS.encode(wire.StreamConditions(clauses=tuple(clauses))) if clauses else None
        except ValueError as error:
            raise invalid(error) from None


class StreamReader:
    """Reads the logs of a selector in one order, with `async for`. It runs one loop at a time.

    Every loop continues from the position, also after one that was left, was cancelled or has failed.
    """

    def __init__(self, engine: Engine, reading: Reading, position: int) -> None:
        self._engine = engine
        self._reading = reading
        self._position = position

    @property
    def position(self) -> int:
        """Where the reader continues: after the last record that it has yielded or skipped.

        To continue there later, store `cursor`.
        """
        return self._reading.not_before_start(self._position)

    @property
    def cursor(self) -> str:
        """The string to store. As the option `cursor` of the same selector, it continues where this reader is."""
        return self._reading.cursor_at(self.position)

    @property
    def data_id(self) -> int | None:
        """The identity of the data that the position belongs to, or None until it is known. A restore changes it."""
        return self._reading.data_id or None

    async def __aiter__(self) -> AsyncGenerator[StreamRecord, None]:
        reading = self._reading
        with naming(FETCH, reading.selector):
            request, locate = reading.request(), reading.locating()
            if self._engine.closed is not None:
                raise changed(self._engine.closed)
        if locate is not None:
            location = await self._retrying(partial(self._engine.ask, wire.STREAM_LOCATE, locate))
            reading.data_id = reading.data_id or location.data_id
            reading.start = location.position
        axis = axis_of(reading.selector)
        goal: int | None = None  # where a read of all realms ends
        while True:
            request.position = self.position
            request.data_id = self.data_id
            request.known_end = max(request.known_end, reading.known_end)
            request.fail_on_removed = reading.fails_at(request.position)
            request.until = reading.until(request.position, goal)
            page, records = await self._retrying(partial(self._fetch, request, axis))
            reading.learn(page, axis)
            reading.known_end = max(request.known_end, page.end)
            reading.removals.add(self._engine, reading.selector, page.removed)
            for index, record in enumerate(records):
                if page.files is not None and (record := await self._complete(page, index, record)) is None:
                    break
                self._position = record.position
                yield record
            else:
                self._position = page.next
                if not reading.follow and not has_more(page, goal):
                    return
            if reading.follow:
                continue
            if axis == Axis.GLOBAL and goal is None:  # or a busy broker could keep it reading forever
                goal = page.end

    async def _complete(self, page: wire.StreamFetchReply, index: int, record: StreamRecord) -> StreamRecord | None:
        """Returns a record with its files. None: it was removed while the loop was busy, so the page is out of date."""
        with naming(FETCH, self._reading.selector):
            try:
                return await self._retrying(
                    partial(with_payloads, self._engine, record, payloads_of(page.files, index))
                )
            except FitzError as error:
                if index > 0 and error.code == "attachment.not_found":
                    return None
                raise

    async def _retrying(self, ask: Callable[[], Awaitable[T]]) -> T:
        """A follower repeats a request after every transient error, and ends like a subscription (S-62)."""
        if not self._reading.follow:
            return await ask()
        try:
            return await self._engine.persist(FETCH, self._reading.selector, ask)
        except FitzError as error:
            if is_closed(error):
                raise subscription_lost(self._reading.selector, "client_closed", 0) from self._engine.expired or error
            raise

    async def _fetch(
        self, request: wire.StreamFetchRequest, axis: Axis
    ) -> tuple[wire.StreamFetchReply, list[StreamRecord]]:
        """Asks for one page, and checks that it leads on (S-61)."""
        with self._engine.operating(FETCH, request.selector) as operation:
            page = await self._engine.exchange(FETCH, request, request.wait / SECOND_MS)
            scope = Scope(request.selector, page.data_id)
            records = [stream_record(one, axis, scope) for one in page.records]
            positions = [request.position, *(record.position for record in records)]
            ordered = all(before < after for before, after in pairwise(positions)) and page.next >= positions[-1]
            if not ordered or (has_more(page, request.until) and page.next == request.position):
                raise violation("the page cursor does not advance")
            if operation is not None:
                note_received(operation, len(records))
        return page, records


def has_more(page: wire.StreamFetchReply, until: int | None) -> bool:
    return page.next < (page.end if until is None else min(page.end, until))
