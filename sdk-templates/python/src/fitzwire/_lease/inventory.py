from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterator, Sequence
from dataclasses import replace
from datetime import datetime
from itertools import pairwise
from typing import NamedTuple

from .._base.clock import Seconds
from .._base.failures import violation
from .list import LeaseEntry


class Item(NamedTuple):
    """A lease of an inventory, with the key of its place."""

    order: tuple[str, ...]
    """Its segments. Python compares texts by their characters, as UTF-8 compares by bytes."""
    entry: LeaseEntry
    seen: Seconds
    """When the broker had sent it."""


def item_of(entry: LeaseEntry, seen: Seconds) -> Item:
    return Item(order_of(entry.route), entry, seen)


def order_of(route: str) -> tuple[str, ...]:
    """Returns what routes are ordered by: segment by segment."""
    return tuple(route.split("/"))


def aged(item: Item, now: Seconds) -> LeaseEntry:
    """Returns a lease with the time that is left at an instant."""
    return replace(item.entry, remaining=max(item.entry.remaining - max(now - item.seen, 0), 0.0))


def same_holding(a: LeaseEntry, b: LeaseEntry) -> bool:
    """Whether two leases are one acquisition."""
    return (a.holder_incarnation, a.owner_id, a.acquired_at) == (b.holder_incarnation, b.owner_id, b.acquired_at)


def ordered(items: list[Item]) -> list[Item]:
    """Puts leases into segment order. Each route comes once."""
    items.sort(key=lambda item: item.order)
    if any(a.order == b.order for a, b in pairwise(items)):
        raise violation("a listing with a route twice")
    return items


def find(items: Sequence[Item], route: str) -> tuple[int, Item | None]:
    """Returns the place that a route has or would have, and its lease."""
    order = order_of(route)
    place = bisect_left(items, order, key=lambda item: item.order)
    found = items[place] if place < len(items) and items[place].order == order else None
    return place, found


def differences(x: Sequence[Item], y: Sequence[Item]) -> Iterator[tuple[Item | None, Item | None]]:
    """Yields the leases before and after of each route that two sets do not have in common, in segment order."""
    i = j = 0
    while i < len(x) or j < len(y):
        if j == len(y) or (i < len(x) and x[i].order < y[j].order):
            yield x[i], None
            i += 1
        elif i == len(x) or y[j].order < x[i].order:
            yield None, y[j]
            j += 1
        else:
            if x[i] is not y[j]:
                yield x[i], y[j]
            i += 1
            j += 1


class Inventory:
    """An immutable view of the leases that match a selector, in segment order.

    It is advisory and can be stale at any time: ownership is decided only by acquire, extend and release.
    """

    def __init__(
        self,
        items: Sequence[Item],
        now: Seconds,
        *,
        version: int,
        broker_lifetime: str,
        taken_at: datetime,
        stale: bool,
    ) -> None:
        self._items = items
        self._now = now
        self.version = version
        """Grows by 1 with every change of any lease."""
        self.broker_lifetime = broker_lifetime
        """Identity of the broker process that was listed."""
        self.taken_at = taken_at
        """Wall clock."""
        self.stale = stale
        """Something may have changed since that was not seen."""

    def __len__(self) -> int:
        return len(self._items)

    def get(self, route: str) -> LeaseEntry | None:
        """Returns the lease of a route, None when it was not held."""
        _, found = find(self._items, route)
        return found and aged(found, self._now)

    def __iter__(self) -> Iterator[LeaseEntry]:
        """Yields the leases. Remaining times are those at `taken_at`."""
        return (aged(item, self._now) for item in self._items)
