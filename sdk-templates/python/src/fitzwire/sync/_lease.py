from __future__ import annotations

from datetime import timedelta
from typing import Unpack

import fitzwire

from .._base.clock import Seconds
from .._base.inherited import listing_inherited
from .._gen import blocking_handles as generated
from .._gen.defaults import ACQUIRE_WAIT, SUBSCRIPTION_BUFFER
from .._gen.lease_blocking import BlockingLeaseMethods
from .._gen.observe_options import ObserveOptions
from .._lease.client import for_block
from .._lease.list import Cursor, LeaseChange, LeaseEntry, Page
from ._connection import Connection
from ._items import Items
from ._loop import Background
from ._observer import InventoryObserver


@listing_inherited
class Lease(generated.Lease):
    """A held lease, which is renewed in the background until it is released or lost.

    A `with` block releases it at the end. A thread cannot be cancelled, so the block keeps running if the lease is
    lost, and LeaseLost is raised at its end. Check `state` between steps, and pass on the fencing token.

    When the broker shuts down in order, `state` becomes "lost" first, and the lease is kept until the block has ended:
    until the broker closes the session, at most for its grace period plus the close timeout. An acquire in that block
    fails with `conn.goaway`. For a lease without a block, see `wait_lost`.
    """


class Pager:
    """A listing that has not begun. Every loop over it, or over its pages, lists one snapshot."""

    def __init__(self, connection: Connection, selector: str, page_size: int | None, cursor: Cursor | None) -> None:
        self._connection = connection
        self._selector = selector
        self._page_size = page_size
        self._cursor = cursor

    def _list(self, client: fitzwire.Client) -> fitzwire.Pager:
        return client.lease.list(self._selector, page_size=self._page_size, cursor=self._cursor)

    def pages(self) -> Items[Page[LeaseEntry]]:
        """Yields page by page."""
        return self._connection.items(lambda client: self._list(client).pages())

    def __iter__(self) -> Items[LeaseEntry]:
        return self._connection.items(lambda client: aiter(self._list(client)))


class Subscription(Items[LeaseChange]):
    """Yields every change of the matching leases, and raises SubscriptionLost if it may have missed one."""

    def __init__(self, inner: fitzwire.Subscription) -> None:
        super().__init__(Background.current(), inner)
        self.selector: str = inner.selector
        """What was subscribed to."""


@listing_inherited
class LeaseClient(BlockingLeaseMethods):
    """The blocking form of `fitzwire.LeaseClient`."""

    def acquire(
        self,
        route: str,
        *,
        ttl: Seconds | timedelta,
        wait: Seconds | timedelta | None = ACQUIRE_WAIT,
        owner_id: str | None = None,
        auto_renew: bool = True,
    ) -> Lease:
        """Takes a lease, waiting up to wait while another owner or thread holds it. Both times are whole seconds.

        Use the result in a `with`. Without auto_renew the lease expires after its ttl unless you call `extend`.
        """
        inner = self._connection.run(
            lambda client: for_block(
                client.lease.acquire(
                    route, ttl=ttl, wait=wait, owner_id=owner_id, auto_renew=auto_renew, on_lost="signal"
                )
            ),
            undo=release,
        )
        return Lease(inner)

    def try_acquire(
        self, route: str, *, ttl: Seconds | timedelta, owner_id: str | None = None, auto_renew: bool = True
    ) -> Lease | None:
        """Takes the lease, or returns None if another owner or this client holds it."""
        inner = self._connection.run(
            lambda client: client.lease.try_acquire(
                route, ttl=ttl, owner_id=owner_id, auto_renew=auto_renew, on_lost="signal"
            ),
            undo=release,
        )
        return None if inner is None else Lease(inner)

    def list(self, selector: str, *, page_size: int | None = None, cursor: Cursor | None = None) -> Pager:
        """Lists the leases that match a selector. Nothing is sent before a loop."""
        return Pager(self._connection, selector, page_size, cursor)

    def subscribe(self, selector: str, *, buffer: int | None = SUBSCRIPTION_BUFFER) -> Subscription:
        """Yields every change of the leases that match a selector. Unlike an observer, it ends with the session."""
        return Subscription(self._connection.run(lambda client: client.lease.subscribe(selector, buffer=buffer)))

    def observe(self, selector: str, **options: Unpack[ObserveOptions]) -> InventoryObserver:
        """Starts an observer, which lives until it is closed. `ready` waits for its first inventory."""
        inner = self._connection.run(
            lambda client: client.lease.observe(selector, **options), undo=fitzwire.InventoryObserver.aclose
        )
        return InventoryObserver(inner)


async def release(lease: fitzwire.Lease | None) -> None:
    if lease is not None:
        await lease.release()
