from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator
from typing import TYPE_CHECKING

from .._base.channel import Channel
from .._base.error import SubscriptionLost
from .._base.failures import subscription_lost
from .._base.telemetry import FitzEvent
from .._core.registration import Registrations, Watcher
from .list import LEASE_CHANGES, LeaseChange

if TYPE_CHECKING:
    from .._core.engine import Engine


class Subscription(AsyncIterator[LeaseChange]):
    """A raw subscription.

    It yields everything that happens, and raises SubscriptionLost when something may have been missed. It is not
    restored. It ends when it is closed or when the program has no reference to it any more.
    """

    def __init__(self, selector: str, changes: Channel[LeaseChange]) -> None:
        self.selector = selector
        """What was subscribed to."""
        self._changes = changes
        self._loop = asyncio.get_running_loop()

    async def __anext__(self) -> LeaseChange:
        """Returns the next change, or waits for it."""
        return await anext(self._changes)

    async def aclose(self) -> None:
        """Ends the subscription at once."""
        await self._changes.aclose()

    async def __aenter__(self) -> Subscription:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.aclose()

    def __del__(self) -> None:
        if not self._loop.is_closed():
            self._loop.call_soon_threadsafe(self._changes.close)


def feed(
    engine: Engine, registrations: Registrations, selector: str, buffer: int
) -> tuple[Watcher[LeaseChange], Channel[LeaseChange]]:
    """Makes a stream for a subscription, and what puts the changes of a registration into it."""

    def leave(_: object = None) -> bool:
        return registrations.unwatch(selector, watcher)

    def overflow(unread: list[LeaseChange], _: list[LeaseChange]) -> list[LeaseChange]:
        if leave():
            ended(subscription_lost(selector, "overflow", 1))
        return unread

    def ended(lost: SubscriptionLost) -> None:
        engine.event(FitzEvent(name="fitz.subscription.lost", route=selector, count=lost.dropped, error=lost))
        changes.end(lost)

    changes: Channel[LeaseChange] = Channel(engine.check_process, buffer, overflow, leave)
    watcher = Watcher(LEASE_CHANGES, changes.put, ended, lambda: changes.unread)
    return watcher, changes
