from __future__ import annotations

from collections.abc import AsyncGenerator, Iterable
from dataclasses import dataclass, replace
from typing import Final

from ._engine import Engine
from ._failures import named, naming, violation
from ._gen import schedule as wire
from ._gen.bounds import SCHEDULE_LIST_PAGE_MAX
from ._gen.defaults import SUBSCRIPTION_BUFFER
from ._gen.routes import SCHEDULE_ROUTES
from ._handle import Opening
from ._notice import Notice, NoticeSubscription, decoders, subscribe
from ._operation import Named
from ._options import check_type
from ._registration import Source
from ._session import check
from ._window import bytes_of

OCCURRENCES: Final = Source(
    wire.SCHEDULE_FEED,
    decoders(wire.SCHEDULE_NOTIFY, SCHEDULE_ROUTES, lambda push: Notice(push.concrete_route, push.payload)),
)


@dataclass(frozen=True, slots=True)
class ScheduleEntry:
    """One definition."""

    route: str
    """Its identity, such as `schedule://acme/ops/report/run`."""
    cron: str
    """Minute, hour, day, month and weekday, in UTC (H-06)."""
    payload: bytes = b""
    single: bool = False
    """An occurrence goes to one registration that matches, instead of to all."""


def on_wire(op: Named, entry: ScheduleEntry) -> wire.ScheduleEntry:
    with naming(op, ""):
        check_type("entry", entry, ScheduleEntry)
    with naming(op, entry.route):
        check(wire.SCHEDULE_CREATE, entry.route)
        payload = bytes_of(entry.payload, "payload")
    mode = wire.ScheduleDeliveryMode.SINGLE if entry.single else wire.ScheduleDeliveryMode.BROADCAST
    return wire.ScheduleEntry(route=entry.route, cron=entry.cron, mode=mode, payload=payload)


class ScheduleClient:
    """Keeps cron definitions in the broker and receives their occurrences.

    Definitions are durable; an occurrence is live, like a notice.
    """

    def __init__(self, engine: Engine) -> None:
        self._engine = engine

    async def create(self, entry: ScheduleEntry) -> None:
        """Stores a definition, in place of one with the same route."""
        one = on_wire(wire.SCHEDULE_CREATE, entry)
        request = wire.ScheduleCreateRequest(route=one.route, cron=one.cron, mode=one.mode, payload=one.payload)
        await self._engine.ask(wire.SCHEDULE_CREATE, request)

    async def create_many(self, entries: Iterable[ScheduleEntry]) -> None:
        """Stores from 1 to schedule_batch_max definitions with different routes, all or none."""
        op = wire.SCHEDULE_CREATE_BATCH
        await self._engine.ask(op, wire.ScheduleCreateBatchRequest(entries=tuple(on_wire(op, one) for one in entries)))

    async def cancel(self, route: str) -> None:
        """Removes a definition, if there is one."""
        await self._engine.ask(wire.SCHEDULE_CANCEL, wire.ScheduleCancelRequest(route=route))

    async def list(self) -> AsyncGenerator[ScheduleEntry, None]:
        """Yields every definition in the order of routes, and asks for them page by page.

        It needs read access to `schedule://**`.
        """
        request = wire.ScheduleListV2Request(limit=SCHEDULE_LIST_PAGE_MAX)
        while True:
            page = await self._engine.ask(wire.SCHEDULE_LIST_V2, request)
            for one in page.entries:
                yield ScheduleEntry(one.route, one.cron, one.payload, one.mode == wire.ScheduleDeliveryMode.SINGLE)
            if not page.has_more:
                return
            if not page.continuation or page.continuation == request.continuation:
                raise named("schedule.list", "", violation("the page cursor does not advance"))
            request = replace(request, continuation=page.continuation)

    def subscribe(self, selector: str, *, buffer: int = SUBSCRIPTION_BUFFER) -> Opening[NoticeSubscription]:
        """Yields the occurrences whose routes match a selector such as `schedule://acme/**`, with the payload as body.

        The subscription is restored and has gaps, like one to notices; an occurrence in a gap does not come again.
        """
        return Opening(subscribe(self._engine, OCCURRENCES, selector, buffer))
