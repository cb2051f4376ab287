"""The subscription that is restored after a reconnect. Every domain but that of leases uses it."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Callable
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Generic, Literal, Self, TypeAlias, TypeVar

from .._base.channel import Channel
from .._base.clock import sleep
from .._base.error import FitzError, SubscriptionLost
from .._base.failures import is_unsent, subscription_lost
from .._base.operation import Feed, Message
from .._base.pattern import Grammar, parse_route
from .._base.telemetry import FitzEvent
from .._gen.defaults import GAP_BACKOFF, GAP_BACKOFF_RESET
from .._gen.errors import Unauthorized
from .._gen.names import SubscriptionLostReason
from .._gen.subscribe_options import CheckedSubscribeOptions
from .engine import Engine
from .registration import Source, Watcher
from .session import Session, check

T = TypeVar("T")
S = TypeVar("S")
P = TypeVar("P")


@dataclass(frozen=True, slots=True, kw_only=True)
class QueueBacklog:
    """Counts the messages of a queue at one moment."""

    ready: int
    delayed: int
    reserved: int


@dataclass(frozen=True, slots=True)
class Notice:
    """What was published, or something else that has happened on a route."""

    route: str
    body: bytes
    """Of a notice, or the payload of a schedule. That of a hint of KV or of a queue is empty."""
    kind: Literal["notice"] = "notice"
    backlog: QueueBacklog | None = None
    """Of a hint of a queue."""
    due: datetime | None = None
    """The minute for which a schedule fired. Other notices have none."""


@dataclass(frozen=True, slots=True)
class NoticeGap:
    """The point in a subscription where notices are or may be missing."""

    reason: SubscriptionLostReason
    lost: int
    """How many, as far as known: what is published while there is no registration is not counted."""
    kind: Literal["gap"] = "gap"


NoticeEvent: TypeAlias = Notice | NoticeGap
"""One item of a NoticeSubscription."""


async def subscribe(
    engine: Engine, source: Source[NoticeEvent], pattern: str, buffer: int | None = None
) -> NoticeSubscription:
    return await subscribe_as(NoticeSubscription, engine, source, pattern, buffer)


async def subscribe_as(
    kind: Callable[[Engine, str, Channel[T | NoticeGap]], S],
    engine: Engine,
    source: Source[T | NoticeGap],
    pattern: str,
    buffer: int | None,
) -> S:
    """Is `subscribe` for any kind of RestoredSubscription."""
    with engine.operating(source.feed.subscribe, pattern):
        check(source.feed.subscribe, pattern)
        keeper = Keeper[T](engine, source, pattern, CheckedSubscribeOptions({"buffer": buffer}).buffer)
        while True:
            try:
                await keeper.register(await engine.ready())
                return kind(engine, pattern, keeper.items)
            except BaseException as error:
                if not is_unsent(error):
                    keeper.items.close()
                    raise


class RestoredSubscription(AsyncIterator[T | NoticeGap]):
    """A stream of items that is restored after a reconnect, and has gaps where items are missing."""

    def __init__(self, engine: Engine, pattern: str, items: Channel[T | NoticeGap]) -> None:
        self.pattern = pattern
        """What was subscribed to."""
        self._engine = engine
        self._items = items
        self._loop = asyncio.get_running_loop()

    async def __anext__(self) -> T | NoticeGap:
        """Returns the next item or gap, or waits for it. A call that is cancelled takes nothing."""
        item = await anext(self._items)
        if isinstance(item, NoticeGap):
            lost = subscription_lost(self.pattern, item.reason, item.lost)
            event = FitzEvent(name="fitz.subscription.lost", route=self.pattern, count=item.lost, error=lost)
            self._engine.event(event)
        return item

    async def aclose(self) -> None:
        """Ends the subscription at once."""
        await self._items.aclose()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.aclose()

    def __del__(self) -> None:
        if not self._loop.is_closed():
            self._loop.call_soon_threadsafe(self._items.close)


class NoticeSubscription(RestoredSubscription[Notice]):
    """A stream of notices that is restored after a reconnect, and has gaps where notices are missing.

    The hints of KV and of queues and the occurrences of schedules come as notices, too.

    After its last item it raises SubscriptionLost if the client was closed, or the broker's error if it cannot be
    restored. It ends when it is closed or when the program has no reference to it any more.
    """

    # These two keep their released signatures.

    async def __anext__(self) -> NoticeEvent:
        """Returns the next notice or gap, or waits for it. A call that is cancelled takes nothing."""
        return await super().__anext__()

    async def __aenter__(self) -> NoticeSubscription:
        return self


class Keeper(Generic[T]):
    """Keeps a registration for a subscription (N-15), to which it has no reference, so that a dropped one ends."""

    def __init__(self, engine: Engine, source: Source[T | NoticeGap], pattern: str, buffer: int) -> None:
        self.items: Channel[T | NoticeGap] = Channel(engine.check_process, buffer, gap_for, self._stop)
        self._engine = engine
        self._source = source
        self._pattern = pattern
        self._leave: Callable[[], object] = lambda: None  # the latest registration
        self._since = 0.0  # when that was made
        self._attempts = 0  # to make it again
        self._restoring: asyncio.Task[None] | None = None
        engine.life.add_done_callback(self._client_closed)

    async def register(self, session: Session, gap: NoticeGap | None = None) -> None:
        """Subscribes in one session. The gap comes in front of its items."""

        def began() -> None:
            self._since = self._engine.clock.now()
            if gap is not None:
                self.items.offer(gap)

        watcher = Watcher(self._source, self.items.offer, self._ended, lambda: self.items.unread, began)
        self._leave = lambda: session.registrations.unwatch(self._pattern, watcher)
        await session.registrations.watch(self._pattern, watcher)

    def _ended(self, lost: SubscriptionLost) -> None:
        if not self._engine.life.done():
            self._restoring = self._engine.spawn(self._restore(NoticeGap(lost.reason, lost.dropped)))

    async def _restore(self, gap: NoticeGap) -> None:
        engine = self._engine
        if engine.clock.reached(self._since + GAP_BACKOFF_RESET):
            self._attempts = 0
        while True:
            if self._attempts > 0:
                await sleep(engine.clock, engine.delay(GAP_BACKOFF, self._attempts - 1))
            self._attempts += 1
            while (session := engine.current) is None:
                await engine.moved.wait()
            try:
                return await self.register(session, gap)
            except FitzError as error:
                # Permissions are granted later.
                final = error.from_broker and error.retry == "never" and not isinstance(error, Unauthorized)
                if final or error.code == "conn.unsupported":
                    return self.items.end(error)

    def _client_closed(self, _: object) -> None:
        self.items.end(
            subscription_lost(self._pattern, "client_closed", 0, self._engine.expired or self._engine.closed)
        )

    def _stop(self, _: object) -> None:
        self._engine.life.remove_done_callback(self._client_closed)
        self._leave()
        if self._restoring is not None:
            self._restoring.cancel()


def gap_for(dropped: list[T | NoticeGap], _: object) -> list[T | NoticeGap]:
    """Returns one gap for items. Only the count of an overflow is complete, so that any other reason wins."""
    gaps = [item if isinstance(item, NoticeGap) else NoticeGap("overflow", 1) for item in dropped]
    leading = next((gap for gap in gaps if gap.reason != "overflow"), gaps[0])
    return [NoticeGap(leading.reason, sum(gap.lost for gap in gaps))]


def decoders(
    notify: Message[Any],
    routes: Grammar,
    notice: Callable[[Any], Notice] = lambda hint: Notice(hint.concrete_route, b""),
) -> dict[int, Callable[[bytes], tuple[int, NoticeEvent]]]:
    """Returns what reads the NOTIFY of a domain, whose route must be one of that domain."""

    return reading(notify, routes, lambda push: (push.subscription_id, notice(push)))


def reading(
    notify: Message[Any], routes: Grammar, convert: Callable[[Any], tuple[int, T]]
) -> dict[int, Callable[[bytes], tuple[int, T | NoticeGap]]]:
    """Is `decoders` for any item. convert returns the ID of a push's registration, and its item."""

    def decode(value: bytes) -> tuple[int, T | NoticeGap]:
        push = notify.decode(value)
        parse_route(routes, push.concrete_route)
        return convert(push)

    return {notify.type: decode}


def pushes(
    feed: Feed[Any, Any, Any], notify: Message[P], routes: Grammar, convert: Callable[[P], tuple[int, T]]
) -> Source[T | NoticeGap]:
    """Returns the source of a generated subscription."""
    return Source(feed, reading(notify, routes, convert))
