from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Callable, Generator
from dataclasses import dataclass, replace
from datetime import datetime
from typing import TYPE_CHECKING, Any, Literal, TypeAlias, cast
from weakref import WeakSet

from .._base.channel import Channel
from .._base.clock import Bell, Scope, Seconds, first, sleep
from .._base.error import FitzError, SubscriptionLost
from .._base.failures import failure, invalid, is_transient, named
from .._base.telemetry import FitzEvent
from .._core.engine import follow
from .._core.registration import Watcher
from .._core.service import Service
from .._core.session import Session, check
from .._gen.bounds import (
    SDK_LIST_PARALLEL_MAX,
)
from .._gen.defaults import (
    GAP_BACKOFF,
    GAP_BACKOFF_RESET,
)
from .._gen.errors import SubscriptionLimit
from .._gen.lease import LEASE_SUBSCRIBE
from .._gen.names import ObserverState, StaleReason
from .._gen.observe_options import CheckedObserveOptions, ObserveOptions
from .inventory import Inventory, Item, aged, differences, find, item_of, ordered, same_holding
from .list import LEASE_CHANGES, LeaseChange, LeaseEntry, LeasePages
from .selector import Selector

if TYPE_CHECKING:
    from .._core.engine import Engine


class Settings(CheckedObserveOptions):
    """An observer's options, with the interval that follows from them."""

    def __init__(self, given: ObserveOptions) -> None:
        if unknown := given.keys() - ObserveOptions.__annotations__.keys():
            raise TypeError(f"observe() got an unexpected keyword argument {min(unknown)!r}")
        super().__init__(given)
        least, most = self.reconcile_min, self.reconcile_max
        if most < least:
            raise invalid(f"reconcile_max must be at least reconcile_min ({least} s), not {most} s")
        if self.reconcile_jitter == 0:
            raise invalid("reconcile_jitter must be above 0")
        self.interval: Seconds = most if self.expected_ttl is None else min(max(self.expected_ttl / 2, least), most)
        """Time between two listings without its jitter (OB-40)."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ObserverStatus:
    """The state of an observer at one moment."""

    state: ObserverState = "starting"
    reason: StaleReason | None = None
    """Why the inventory is not current."""
    synced: bool = False
    """There is an inventory."""
    refreshing: bool = False
    """A listing is running, or has failed and is being retried."""
    generation: int = 1
    """Grows with every gap."""
    broker_lifetime: str = ""
    last_sync_at: datetime | None = None
    """Time of the last complete listing, wall clock."""
    last_error: FitzError | None = None
    passes: int = 0
    """Complete listings."""
    drift_found: int = 0
    """Differences that a listing found and no change explained."""
    notifications: int = 0
    """Changes that were received."""
    dropped: int = 0
    """Changes that slow loops lost, and that the broker dropped."""
    missed: int = 0
    """Changes that the reader of `status_changes` has missed before this one, because it was too slow."""


@dataclass(frozen=True, slots=True)
class Reset:
    """Begin anew with an inventory."""

    inventory: Inventory
    kind: Literal["reset"] = "reset"


@dataclass(frozen=True, slots=True)
class Added:
    """A lease that was not in the inventory."""

    after: LeaseEntry
    kind: Literal["added"] = "added"


@dataclass(frozen=True, slots=True)
class Changed:
    """Another holder or another acquisition, or a renewal when they are included."""

    before: LeaseEntry
    after: LeaseEntry
    kind: Literal["changed"] = "changed"


@dataclass(frozen=True, slots=True)
class Removed:
    """A lease that is not in the inventory any more."""

    before: LeaseEntry
    kind: Literal["removed"] = "removed"


@dataclass(frozen=True, slots=True)
class Stale:
    """The inventory is not current any more."""

    reason: StaleReason
    kind: Literal["stale"] = "stale"


@dataclass(frozen=True, slots=True)
class Fresh:
    """The inventory is current again."""

    kind: Literal["fresh"] = "fresh"


InventoryChange: TypeAlias = Reset | Added | Changed | Removed | Stale | Fresh
"""One step of an inventory.

Applying all changes since a reset to its inventory gives the current one, apart from renewals.
"""


@dataclass(frozen=True, slots=True)
class Pushed:
    """A change of a route; without an item it is free."""

    revision: int
    item: Item | None


class Observers(Service):
    """The observers of one client."""

    def __init__(self, engine: Engine) -> None:
        super().__init__(engine)
        self.closers: set[Callable[[], None]] = set()
        """What closes each of them."""
        self.listings: asyncio.Semaphore = asyncio.Semaphore(SDK_LIST_PARALLEL_MAX)
        """Limits how many of their listings run at a time (OB-29)."""


class InventoryObserver:
    """Keeps an inventory of the leases that match a selector.

    It subscribes, lists once, and applies every change from then on. After every gap (a lost connection, a restart of
    the broker, a registration that the broker has ended) the inventory is stale until a new listing is complete;
    nothing is replayed.
    """

    def __init__(self, engine: Engine, selector: str, options: ObserveOptions) -> None:
        try:
            self._settings = Settings(options)
            check(LEASE_SUBSCRIBE, selector)
            self.selector: Selector = Selector(selector)
            engine.check_open()  # a client that was closed takes no observer
        except FitzError as error:
            raise named("lease.observe", selector, error) from None
        self._engine = engine
        self._readers: WeakSet[Channel[ObserverStatus]] = WeakSet()
        self._loops: WeakSet[Channel[InventoryChange]] = WeakSet()
        self._wanted: asyncio.Future[None] = asyncio.get_running_loop().create_future()  # done when a listing is wanted
        self._moved = Bell()  # a listing has become the view, or the observer has ended
        self._now = ObserverStatus()
        self._over: FitzError | None = None  # why the observer has ended

        self._view: list[Item] = []
        self._shared = False  # an inventory has the memory of the view
        self._version = 0  # of the view; 0: there is none
        self._revision = 0  # of the family at the view
        self._source: Watcher[LeaseChange] | None = None  # whose changes count; None: behind a gap
        self._live = False  # the view follows the changes of the source
        # Newest change of each route while a listing runs or is tried again; None: none does, or it is in vain.
        self._changed: dict[str, Pushed] | None = None
        self._drift: set[str] = set()  # routes that the last listing found different, until a change explains them
        self._begun = 0  # listings
        self._listed = 0  # number of the listing that made the view
        self._synced_at = 0.0

        engine.state(Observers).closers.add(self._close)
        self._task = engine.spawn(self._run())

    async def _run(self) -> None:
        """Follows one session after the other.

        The first recovery from a gap begins at once, the next ones after a growing delay, until a minute has passed
        without a gap (OB-43).
        """
        engine, clock = self._engine, self._engine.clock
        attempt = 0
        while self._over is None:
            while (session := engine.current) is None:
                await engine.moved.wait()
            began = clock.now()
            await self._follow(session)
            if clock.reached(began + GAP_BACKOFF_RESET):
                attempt = 0
            if attempt > 0:
                await sleep(clock, engine.delay(GAP_BACKOFF, attempt - 1))
            attempt += 1

    async def _follow(self, session: Session) -> None:
        """Keeps the view in one session until the next gap."""
        engine, selector = self._engine, self.selector.text
        gap = Scope()

        def ended(lost: SubscriptionLost) -> None:
            self._gap(watcher, lost)
            gap.end(lost)

        watcher: Watcher[LeaseChange] = Watcher(LEASE_CHANGES, lambda change: self._push(watcher, change), ended)
        self._begin(watcher, session.lifetime)
        try:
            async with gap:
                await session.registrations.watch(selector, watcher)
                failures = 0
                while True:
                    self._wanted = asyncio.get_running_loop().create_future()
                    try:
                        await self._list(session)  # OB-41
                        wait = engine.spread(self._settings.interval, self._settings.reconcile_jitter)
                        failures = 0
                    except FitzError as error:
                        if gap.reason is not None:
                            raise
                        self._fail(error)
                        wait = engine.delay(GAP_BACKOFF, failures)
                        failures += 1
                    await first(engine.clock, wait, self._wanted)
        except FitzError as error:
            if gap.reason is None:
                self._fail(error)
        finally:
            session.registrations.unwatch(selector, watcher)

    def _begin(self, watcher: Watcher[LeaseChange], lifetime: str) -> None:
        """Lets the changes of a registration count that is about to be made."""
        self._source = watcher
        if self._now.reason == "disconnected" and self._now.broker_lifetime != lifetime:
            self._move("broker_restarted")  # the same gap (OB-30)

    def _fail(self, error: FitzError) -> None:
        """Notes why a registration or a listing has failed.

        Some errors end the observer, but none of a selector that was accepted once (OB-37).
        """
        if self._over is not None:
            return
        self._note(last_error=error)
        overdue = self._engine.clock.reached(self._synced_at + 3 * self._settings.interval)  # OB-36
        self._move("no_recent_pass" if self._live and overdue else self._now.reason)
        refused = error.from_broker and not is_transient(error) and self._version == 0
        if refused or error.code == "obs.view_too_large" or isinstance(error, SubscriptionLimit):
            self._end(error)

    async def _list(self, session: Session) -> None:
        """Makes the view anew out of a complete listing and of the changes that come meanwhile."""
        self._begun += 1
        number = self._begun
        self._changed = {}  # from now on changes are kept for it
        self._move(self._now.reason)
        found: list[Item] = []
        revision = 0
        async with self._engine.state(Observers).listings:
            async for page in LeasePages(self._engine, session, self.selector.text, self._settings.page_size, None):
                seen = self._engine.clock.now()
                found += [item_of(entry, seen) for entry in page.items]
                if len(found) > self._settings.max_items:
                    raise too_large()
                revision = page.revision
        self._install(number, ordered(found), revision, session.lifetime)

    def _install(self, number: int, listed: list[Item], revision: int, lifetime: str) -> None:
        """Makes a listing the view, together with the changes that are newer."""
        settings = self._settings
        if self._changed is None:
            raise failure("request.overload", "the listing has missed changes")
        newer = {route: change for route, change in self._changed.items() if change.revision > revision}
        after = listed
        if newer:
            after = [item for item in listed if item.entry.route not in newer]
            after += [change.item for change in newer.values() if change.item is not None]
            ordered(after)
        if len(after) > settings.max_items:
            raise too_large()
        first, stale = self._version == 0, self._now.reason is not None
        drift, self._drift = len(self._drift), set()
        changes: list[InventoryChange] = []
        moved = first
        for before, now in differences(self._view, after):
            renewal = before is not None and now is not None and same_holding(before.entry, now.entry)
            if before is not None and now is not None and renewal and before.entry.renewals == now.entry.renewals:
                continue
            moved = True
            if self._live and not renewal:
                self._drift.add(cast(Item, before or now).entry.route)
            if len(changes) <= settings.change_buffer and (not renewal or settings.include_renewals):
                changes.append(self._change(before, now))
        self._version += moved
        self._view = after
        self._shared = False
        # Assigned and not compared with the old one: it starts again at 0 with the broker.
        self._revision = max([revision, *(change.revision for change in newer.values())])
        self._changed = None
        self._live = True
        self._listed = number
        self._synced_at = self._engine.clock.now()
        self._note(
            synced=True,
            broker_lifetime=lifetime,
            last_sync_at=self._engine.clock.wall(),
            passes=self._now.passes + 1,
            drift_found=self._now.drift_found + drift,
        )
        self._move(None)
        if first or len(changes) > settings.change_buffer:
            self._put(Reset(self._inventory()))
        else:
            self._put(*changes, *([Fresh()] if stale else []))
        self._moved.ring()

    def _push(self, watcher: Watcher[LeaseChange], change: LeaseChange) -> None:
        """Applies a change when it is read."""
        if self._source is not watcher:
            return
        item = item_of(change.held, self._engine.clock.now()) if change.held is not None else None
        self._note(notifications=self._now.notifications + 1)
        self._drift.discard(change.route)
        if self._changed is not None:
            self._changed[change.route] = Pushed(change.revision, item)
            if len(self._changed) > self._settings.max_items:
                self._changed = None  # the listing is made again
        if not self._live or change.revision <= self._revision:
            return
        place, before = find(self._view, change.route)
        if before is None and item is not None and len(self._view) == self._settings.max_items:
            self._end(too_large())
            return
        self._revision = change.revision
        if before is None and item is None:  # LI-04
            return
        if self._shared:
            self._view = self._view.copy()
            self._shared = False
        self._view[place : place + (before is not None)] = [item] if item is not None else []
        self._version += 1
        self._put(self._change(before, item))

    def _gap(self, watcher: Watcher[LeaseChange], lost: SubscriptionLost) -> None:
        """Freezes the view: changes may have been missed (OB-30)."""
        if self._source is not watcher:
            return
        self._source = None
        self._live = False
        self._changed = None
        dropped, generation = self._now.dropped + lost.dropped, self._now.generation + 1
        self._note(last_error=lost, dropped=dropped, generation=generation)
        self._move(cast(StaleReason, lost.reason))

    def _note(self, **details: Any) -> None:
        self._now = replace(self._now, **details)

    def _move(self, cause: StaleReason | None) -> None:
        """Notes why the view is not current, and derives the state from that and everything else."""
        listing = self._changed is not None
        state: ObserverState = "starting"
        if self._over is not None:
            state = "closed" if cause == "closed" else "failed"
        elif self._live and cause is None:
            state = "ready"
        elif not self._live and listing:
            state = "syncing"
        elif self._version > 0:
            state = "stale"
        reason = cause if self._version > 0 or self._over is not None else None  # there is nothing that could be stale
        before = self._now
        self._note(state=state, reason=reason, refreshing=listing)
        if (before.state, before.reason) == (state, reason):
            return
        if before.reason is None and reason is not None and self._over is None:
            self._put(Stale(reason))
        for reader in list(self._readers):
            reader.put(self._now)
        event = FitzEvent(name="fitz.observer.state", route=self.selector.text, error=self._now.last_error)
        self._engine.event(event)

    def _end(self, reason: FitzError) -> None:
        """Ends the observer."""
        if self._over is not None:
            return
        closed = reason.code == "conn.closed"
        self._over = reason
        self._source = None
        self._live = False
        self._changed = None
        if not closed:
            self._note(last_error=reason)
        self._move("closed" if closed else "failed")
        for reader in list(self._readers):
            reader.end()
        for loop in list(self._loops):
            loop.end(None if closed else reason)
        self._moved.ring()
        self._engine.state(Observers).closers.discard(self._close)
        self._task.cancel()

    # Changes.

    def _change(self, before: Item | None, after: Item | None) -> InventoryChange:
        """Makes the difference of one route."""
        now = self._engine.clock.now()
        if before is None:
            return Added(cast(Item, after).entry)
        if after is None:
            return Removed(aged(before, now))
        return Changed(aged(before, now), after.entry)

    def _put(self, *changes: InventoryChange) -> None:
        """Hands changes that were made together to every loop."""
        for loop in list(self._loops):
            loop.put(*changes)

    def changes(self) -> AsyncIterator[InventoryChange]:
        """Yields what changes, beginning with a reset to the current inventory as soon as there is one.

        Every loop gets every change; one that is too slow loses what it has not read and gets a reset instead. The
        loop ends when the observer is closed, and raises when the observer has failed.
        """

        def overflow(unread: list[InventoryChange], changes: list[InventoryChange]) -> list[InventoryChange]:
            self._note(dropped=self._now.dropped + len(unread) + len(changes))
            return [Reset(self._inventory())]

        def start(stream: Channel[InventoryChange]) -> None:
            self._loops.add(stream)
            if self._version > 0:
                stream.put(Reset(self._inventory()))
            if self._over is not None:
                stream.end(None if self._now.state == "closed" else self._over)

        return Channel(self._engine.check_process, self._settings.change_buffer, overflow, self._loops.discard, start)

    # The view.

    def snapshot(self) -> Inventory | None:
        """Returns the current inventory, None when there is none yet."""
        self._look()
        return self._inventory() if self._version > 0 else None

    def _look(self) -> None:
        """Notices a dead session although no timer has come yet (L-104)."""
        self._engine.check_process()
        session = self._engine.latest
        if session is not None:
            session.look()

    def _inventory(self) -> Inventory:
        self._shared = True
        return Inventory(
            self._view,
            self._engine.clock.now(),
            version=self._version,
            broker_lifetime=self._now.broker_lifetime,
            taken_at=self._engine.clock.wall(),
            stale=self._now.reason is not None,
        )

    @property
    def status(self) -> ObserverStatus:
        """The current status."""
        self._look()
        return self._now

    def status_changes(self) -> AsyncIterator[ObserverStatus]:
        """Yields the current status and then every change of state and reason, until the observer has ended."""
        return follow(self._engine, self._readers, lambda: self._now, lambda: self._over is not None)

    async def ready(self) -> None:
        """Waits for the first complete inventory. Raises what the observer has ended with."""
        await self._await(1)

    async def refresh(self) -> None:
        """Asks for a complete listing, and waits until it has become the inventory."""
        number = self._begun + 1
        if not self._wanted.done():
            self._wanted.set_result(None)
        await self._await(number)

    async def _await(self, number: int) -> None:
        """Waits until a listing of that number or a later one is the view."""
        self._engine.check_process()
        while self._over is None and self._listed < number:
            await self._moved.wait()
        if self._over is not None:
            raise named("lease.observe", self.selector.text, self._over)

    def _close(self) -> None:
        self._engine.check_process()
        self._end(self._engine.expired or failure("conn.closed", "the observer was closed"))

    async def aclose(self) -> None:
        """Ends the observer at once. The last inventory can still be read."""
        self._close()

    def __await__(self) -> Generator[Any, Any, InventoryObserver]:
        """Returns the observer at once, as `async with` does; `ready` waits for the first inventory."""
        return self.__aenter__().__await__()

    async def __aenter__(self) -> InventoryObserver:
        return self

    async def __aexit__(self, *_: object) -> None:
        self._close()


def too_large() -> FitzError:
    return failure("obs.view_too_large", "more leases match than max_items")
