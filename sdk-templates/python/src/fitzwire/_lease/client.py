from __future__ import annotations

from collections.abc import Awaitable, Callable
from datetime import timedelta
from typing import Unpack, cast

from .._base.clock import Seconds
from .._base.error import FitzError
from .._base.failures import is_unsent, naming
from .._base.inherited import listing_inherited
from .._base.opening import Opening
from .._core.holders import Holders
from .._core.options import check_owner, check_seconds, check_ttl
from .._core.session import check
from .._core.tenure import OnLost, check_on_lost
from .._gen.defaults import ACQUIRE_WAIT, SUBSCRIPTION_BUFFER
from .._gen.lease import LEASE_ACQUIRE, LEASE_SUBSCRIBE
from .._gen.lease_methods import LeaseMethods
from .._gen.observe_options import ObserveOptions
from .._gen.subscribe_options import CheckedSubscribeOptions
from .acquire import Terms, grant
from .handle import Held, Lease, Leases
from .keys import LeaseKey
from .list import Cursor, LeasePages, Pager
from .observer import InventoryObserver
from .subscription import Subscription, feed


class Acquiring(Opening[Lease]):
    """An acquire that knows whether it is for a block, which cannot begin in a session that is being left (L-109)."""

    def __init__(self, acquire: Callable[[bool], Awaitable[Lease]]) -> None:
        self.scoped: bool = False
        super().__init__(self._acquire(acquire))

    async def _acquire(self, acquire: Callable[[bool], Awaitable[Lease]]) -> Lease:
        return await acquire(self.scoped)

    async def __aenter__(self) -> Lease:
        self.scoped = True
        return await super().__aenter__()


def for_block(acquiring: Opening[Lease]) -> Opening[Lease]:
    """Marks an acquire whose block is entered in a later step."""
    cast(Acquiring, acquiring).scoped = True
    return acquiring


@listing_inherited
class LeaseClient(LeaseMethods):
    """The operations on leases of one client."""

    def acquire(
        self,
        route: str,
        *,
        ttl: Seconds | timedelta,
        wait: Seconds | timedelta | None = ACQUIRE_WAIT,
        owner_id: str | None = None,
        auto_renew: bool = True,
        on_lost: OnLost | None = "cancel",
    ) -> Opening[Lease]:
        """Takes the lease of a concrete route, and waits while another owner holds it.

        Await it, or hold the lease for the time of a block with `async with`, which on_lost is for. When the call is
        cancelled, it does not leave the lease held. ttl and wait are whole seconds; without auto_renew the lease ends
        with its ttl unless `extend` is called. Unlike for other options, None does not select its default: it counts as
        False.

        Within one client a route can be held once by an owner. A second acquire of it waits until the first lease is
        released or lost. A wait of more than 30 s is served by asking again, which keeps the position in the wait
        queue.

        While the client leaves a broker that shuts down in order, an acquire waits for the next session. Inside the
        block of a lease that the client is waiting for, it fails with `conn.goaway` instead.
        """
        wait = ACQUIRE_WAIT if wait is None else wait
        on_lost = "cancel" if on_lost is None else on_lost
        return Acquiring(lambda scoped: self._acquire(route, ttl, wait, owner_id, auto_renew, on_lost, scoped))

    async def try_acquire(
        self,
        route: str,
        *,
        ttl: Seconds | timedelta,
        owner_id: str | None = None,
        auto_renew: bool = True,
        on_lost: OnLost | None = "cancel",
    ) -> Lease | None:
        """Takes the lease unless it is held, by another owner or by this client."""
        on_lost = "cancel" if on_lost is None else on_lost
        try:
            return await self._acquire(route, ttl, 0, owner_id, auto_renew, on_lost, scoped=False)
        except FitzError as error:
            if error.code == "lease.held":
                return None
            raise

    def list(self, selector: str, *, page_size: int | None = None, cursor: Cursor | None = None) -> Pager:
        """Lists the leases that match a selector, from a cursor on or from the beginning. Nothing is sent before a
        loop.
        """
        return Pager(lambda: LeasePages(self._engine, self._engine, str(selector), page_size, cursor))

    def subscribe(self, selector: str, *, buffer: int | None = SUBSCRIPTION_BUFFER) -> Opening[Subscription]:
        """Yields every change of the leases that match a selector.

        The subscription ends with SubscriptionLost when a change may have been missed: on a disconnect, when the broker
        ends it, when the reader is too slow and more changes than the buffer holds are unread. It is not restored;
        subscribe and list again, or use an observer, which does both. For a reader that awaits other things between
        changes, the buffer must hold the largest burst, such as all leases of a worker that crashes.
        """
        subscribing = self._subscribe(str(selector), buffer)
        return Opening(self._engine.operation(LEASE_SUBSCRIBE, str(selector), subscribing))

    def observe(self, selector: str, **options: Unpack[ObserveOptions]) -> InventoryObserver:
        """Starts an observer, which lives until it is closed.

        It waits for nothing: a bad selector or option raises here, a selector that the broker rejects is reported by
        `ready`.
        """
        return InventoryObserver(self._engine, str(selector), options)

    async def _acquire(
        self,
        route: str,
        ttl: Seconds | timedelta,
        wait: Seconds | timedelta,
        owner_id: str | None,
        auto_renew: bool,
        on_lost: OnLost,
        scoped: bool,
    ) -> Lease:
        with naming(LEASE_ACQUIRE, route):
            check_on_lost(on_lost)
        taking = self._take(route, ttl, wait, owner_id, auto_renew, scoped)
        return Lease(await self._engine.operation(LEASE_ACQUIRE, route, taking), on_lost)

    async def _take(
        self,
        route: str,
        ttl: Seconds | timedelta,
        wait: Seconds | timedelta,
        owner_id: str | None,
        auto_renew: bool,
        scoped: bool,
    ) -> Held:
        engine = self._engine
        engine.check_process()
        check(LEASE_ACQUIRE, route)
        whole_ttl, whole_wait = check_ttl(ttl), check_seconds("wait", wait, 0, None)
        key = LeaseKey(route, engine.owner if owner_id is None else check_owner(owner_id))
        if whole_wait > 0:  # the key may be taken until the session ends
            engine.state(Holders).check_not_awaited()
        leases = engine.state(Leases)
        leases.acquiring += 1
        try:
            began = engine.clock.now()
            await leases.keys.enter(key, whole_wait)
            try:
                terms = Terms(
                    key=key, ttl=whole_ttl, wait=whole_wait, began=began, auto_renew=auto_renew, scoped=scoped
                )
                return await grant(engine, terms)
            except BaseException:
                leases.keys.leave(key)
                raise
        finally:
            leases.acquiring -= 1

    async def _subscribe(self, selector: str, buffer: int | None) -> Subscription:
        engine = self._engine
        check(LEASE_SUBSCRIBE, selector)
        buffer = CheckedSubscribeOptions({"buffer": buffer}).buffer
        while True:
            registrations = (await engine.ready()).registrations
            watcher, changes = feed(engine, registrations, selector, buffer)
            try:
                await registrations.watch(selector, watcher)
                return Subscription(selector, changes)
            except FitzError as error:
                if not is_unsent(error):
                    raise
