from __future__ import annotations

from collections import deque
from collections.abc import AsyncIterator, Callable
from dataclasses import dataclass
from datetime import datetime
from typing import TYPE_CHECKING, Final, Generic, NewType, TypeVar

from .._base.error import FitzError
from .._base.failures import named, violation
from .._base.pattern import parse_route
from .._core.options import check_number
from .._core.registration import Source
from .._gen.bounds import LEASE_LIST_PAGE_MAX, LEASE_TTL_SECS_MAX
from .._gen.lease import (
    LEASE_CHANGED,
    LEASE_FEED,
    LEASE_LIST,
    LeaseChangeHeld,
    LeaseCursor,
    LeaseItem,
    LeaseListRequest,
)
from .._gen.routes import LEASE_ROUTES

if TYPE_CHECKING:
    from .._core.engine import Engine
    from .._core.session import Session

T = TypeVar("T")


@dataclass(frozen=True, slots=True, kw_only=True)
class LeaseEntry:
    """One held lease in a listing, a change or an inventory.

    It is only data, and cannot extend or release the lease.
    """

    route: str
    owner_id: str
    """Logical owner as its application named it."""
    holder_incarnation: str
    """Equal for all leases of one live session and different for every other one. It means nothing else."""
    acquired_at: datetime
    """Wall clock of the broker at the grant."""
    remaining: float
    """What was left of the ttl when the broker sent it, or when the inventory was taken, in seconds."""
    renewals: int


def lease_entry(item: LeaseItem) -> LeaseEntry:
    """Reads an item of a page or of a change."""
    try:
        acquired_at = datetime.fromisoformat(item.acquired_at.upper())
    except ValueError:
        acquired_at = None
    if acquired_at is None or acquired_at.tzinfo is None:
        raise violation("acquired_at is not a time")
    return LeaseEntry(
        route=item.route,
        owner_id=item.owner_id,
        holder_incarnation=f"{item.holder_incarnation:016x}",
        acquired_at=acquired_at,
        remaining=float(min(item.expires_in, LEASE_TTL_SECS_MAX)),
        renewals=item.renewals,
    )


@dataclass(frozen=True, slots=True, kw_only=True)
class LeaseChange:
    """One change of what is held: a route was granted or became free."""

    route: str
    revision: int
    """The tenant's revision after this change. It orders the changes within one lifetime of the broker."""
    held: LeaseEntry | None
    """Who holds it now; None when it is free."""


def decode_change(value: bytes) -> tuple[int, LeaseChange]:
    """Reads a change that was pushed. Raises ValueError for a bad route."""
    message = LEASE_CHANGED.decode(value)
    change = message.change
    held = lease_entry(change.item) if isinstance(change, LeaseChangeHeld) else None
    route = change.item.route if isinstance(change, LeaseChangeHeld) else change.route
    parse_route(LEASE_ROUTES, route)
    return message.subscription_id, LeaseChange(route=route, revision=message.revision, held=held)


LEASE_CHANGES: Final = Source(LEASE_FEED, {LEASE_CHANGED.type: decode_change})


Cursor = NewType("Cursor", LeaseCursor)
"""Where a listing continues. It belongs to the session, the selector and the snapshot of its listing, and soon ends."""


@dataclass(frozen=True, slots=True)
class Page(Generic[T]):
    """One page of a listing."""

    items: tuple[T, ...]
    """May be empty although another page follows."""
    cursor: Cursor | None
    """Where the next page begins; None: this was the last one."""


@dataclass(frozen=True, slots=True)
class LeasePage(Page[LeaseEntry]):
    """A page with the revision of the snapshot that it is of."""

    revision: int


class LeasePages(AsyncIterator[LeasePage]):
    """Lists page by page, in one session or in whatever sessions a client has."""

    def __init__(
        self, engine: Engine, via: Engine | Session, selector: str, page_size: int | None, cursor: Cursor | None
    ) -> None:
        self._engine = engine
        self._via = via
        self._selector = selector
        self._limit = 0  # that of the broker
        self._after = cursor
        self._over = False
        try:
            if page_size is not None:
                self._limit = check_number("page_size", page_size, 1, LEASE_LIST_PAGE_MAX)
        except FitzError as error:
            raise named("lease.list", selector, error) from None

    async def __anext__(self) -> LeasePage:
        if self._over:
            raise StopAsyncIteration
        try:
            page = await self._engine.operation(LEASE_LIST, self._selector, self._next())
        except Exception:  # not a cancellation, after which the end would look like that of a complete listing
            self._over = True
            raise
        self._over = page.cursor is None
        self._after = page.cursor
        return page

    async def _next(self) -> LeasePage:
        request = LeaseListRequest(selector=self._selector, limit=self._limit, cursor=self._after)
        reply = await self._via.exchange(LEASE_LIST, request)
        if reply.next is not None:
            check_cursor(self._after, reply.next)
        return LeasePage(
            items=tuple(lease_entry(item) for item in reply.items),
            cursor=None if reply.next is None else Cursor(reply.next),
            revision=reply.live.revision if reply.live is not None else 0,
        )


def check_cursor(before: LeaseCursor | None, following: LeaseCursor) -> None:
    """Checks that a cursor names the same snapshot as the one before, and that its offset grows (L-69)."""
    if before is not None and following.snapshot_id != before.snapshot_id:
        raise violation("a page from another snapshot")
    if following.offset <= (before.offset if before is not None else 0):
        raise violation("the cursor does not advance")


class Pager:
    """A listing that has not begun.

    Every loop over it, or over its pages, is a listing of its own, out of one snapshot. A listing that fails never
    restarts automatically. After a cancelled read the next one asks for the same page, which fails when the
    broker has used up its cursor.
    """

    def __init__(self, pages: Callable[[], LeasePages]) -> None:
        self._pages = pages

    def pages(self) -> AsyncIterator[Page[LeaseEntry]]:
        """Yields page by page."""
        return self._pages()

    def __aiter__(self) -> AsyncIterator[LeaseEntry]:
        return Items(self.pages())


class Items(AsyncIterator[T], Generic[T]):
    """The items of pages."""

    def __init__(self, pages: AsyncIterator[Page[T]]) -> None:
        self._pages = pages
        self._items: deque[T] = deque()

    async def __anext__(self) -> T:
        while not self._items:
            self._items.extend((await anext(self._pages)).items)
        return self._items.popleft()
