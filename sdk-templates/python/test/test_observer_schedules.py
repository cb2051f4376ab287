from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Iterable
from contextlib import suppress
from datetime import datetime
from typing import Any, TypeAlias

from network import Network
from raw import RawSession, sub_ended
from schedule import Chance, schedules

from fitzwire import (
    Added,
    Changed,
    Client,
    FitzError,
    Fresh,
    Inventory,
    InventoryChange,
    InventoryObserver,
    LeaseEntry,
    Receiver,
    Removed,
    Reset,
    Stale,
    Transport,
    connect,
)
from fitzwire._base.clock import sleep
from fitzwire._gen.bounds import HEARTBEAT_MS, RECORDS_PER_FRAME_MAX
from fitzwire._gen.lease import LEASE_CHANGED, LEASE_SUBSCRIBE, LeaseChanged, LeaseChangeHeld, LeaseSubscribeRequest
from fitzwire._gen.registry import LEASE_DOMAIN
from fitzwire.testing import ManualClock, encode_record, split_records

SELECTOR = "lease://a/b/*"

Holders: TypeAlias = dict[str, tuple[str, str, datetime]]
"""Who holds what: one value for each acquisition, by route."""


def acquisition(lease: LeaseEntry) -> tuple[str, str, datetime]:
    return lease.holder_incarnation, lease.owner_id, lease.acquired_at


def holders(leases: Iterable[LeaseEntry]) -> Holders:
    return {lease.route: acquisition(lease) for lease in leases}


class History:
    """What was held after each change, seen by a session that no fault reaches, for each lifetime of the broker."""

    def __init__(self, broker: Network, clock: ManualClock) -> None:
        self._broker = broker
        self._clock = clock
        self.lifetimes: dict[str, list[Holders]] = {}  # by revision
        self._tasks: set[asyncio.Task[None]] = set()

    async def watch(self) -> None:
        """Begins again with every restart of the broker, before another client comes back."""
        session = await RawSession.open(self._broker.dial_direct)
        assert session.hello.lifecycle is not None
        inventories = self.lifetimes[session.hello.lifecycle.broker_lifetime_id] = [{}]

        def changed(message: LeaseChanged) -> None:
            after = dict(inventories[-1])
            if isinstance(message.change, LeaseChangeHeld):
                item = message.change.item
                at = datetime.fromisoformat(item.acquired_at)
                after[item.route] = (f"{item.holder_incarnation:016x}", item.owner_id, at)
            else:
                del after[message.change.route]  # fails for a route that nobody held
            inventories.append(after)
            assert message.revision == len(inventories) - 1

        session.on_change = changed
        session.on_closed = lambda: self._start(self.watch())
        await session.request(LEASE_SUBSCRIBE, LeaseSubscribeRequest(selector=SELECTOR))
        self._start(self._keep(session))

    def _start(self, work: Any) -> None:
        task = asyncio.get_running_loop().create_task(work)
        self._tasks.add(task)

    async def _keep(self, session: RawSession) -> None:
        """Sends something now and then, so that the broker keeps the session."""
        while True:
            await sleep(self._clock, HEARTBEAT_MS / 1000)
            await session.request(LEASE_SUBSCRIBE, LeaseSubscribeRequest(selector=SELECTOR))

    def end(self) -> None:
        for task in self._tasks:
            task.cancel()


class Folder:
    """Applies the changes of one loop, some of them late."""

    def __init__(self) -> None:
        self.holders: Holders = {}
        self._stale = False
        self.count = 0

    async def read(self, changes: AsyncIterator[InventoryChange], pause: Any) -> None:
        async for change in changes:
            self._apply(change)
            self.count += 1
            await pause()

    def _apply(self, change: InventoryChange) -> None:
        match change:
            case Reset(inventory):
                self.holders = holders(inventory)
                self._stale = inventory.stale
            case Stale():
                assert not self._stale, "stale comes twice"
                self._stale = True
            case Fresh():
                assert self._stale, "fresh comes twice"
                self._stale = False
            case Added(after):
                assert after.route not in self.holders
                self.holders[after.route] = acquisition(after)
            case Changed(before, after):
                assert self.holders[before.route] == acquisition(before)
                self.holders[after.route] = acquisition(after)
            case Removed(before):
                assert self.holders.pop(before.route) == acquisition(before)


class Judge:
    """Compares an observer with the history at any moment."""

    def __init__(self, observer: InventoryObserver, history: History) -> None:
        self._observer = observer
        self._history = history
        self._lifetime = ""
        self._revision = 0
        self._last: Holders = {}
        self.compared = 0

    def look(self) -> None:
        """A current view is the inventory at one revision, which never goes back; a stale one does not move."""
        inventory = self._observer.snapshot()
        if inventory is None:
            return
        view = holders(inventory)
        self.compared += 1
        if inventory.stale:
            assert view == self._last or self._is_at(inventory, view), "a stale view has moved"
            return
        assert self._is_at(inventory, view), f"no revision has the view {view}"
        self._last = view

    def _is_at(self, inventory: Inventory, view: Holders) -> bool:
        if self._lifetime != inventory.broker_lifetime:
            self._revision = 0
        self._lifetime = inventory.broker_lifetime
        inventories = self._history.lifetimes.get(self._lifetime, [])
        for revision in range(self._revision, len(inventories)):
            if inventories[revision] == view:
                self._revision = revision
                return True
        return False


class Damaging:
    """Damages some of the changes on their way, so that they cannot be read, and ends the registration of others."""

    def __init__(self, receiver: Receiver, chance: Chance) -> None:
        self._receiver = receiver
        self._chance = chance

    def received(self, message: bytes) -> None:
        records = split_records(message, RECORDS_PER_FRAME_MAX)
        if records[0].type == LEASE_CHANGED.type and self._chance.one(50):
            message = message[: 5 + 16] + b"\x07" + message[5 + 17 :]  # neither held nor released
        elif records[-1].type == LEASE_CHANGED.type and self._chance.one(50):
            rest = b"".join(encode_record(one.type, one.value) for one in records[:-1])
            message = rest + sub_ended(LEASE_DOMAIN, LEASE_CHANGED.decode(records[-1].value).subscription_id)
        self._receiver.received(message)

    def closed(self, cause: Exception | None) -> None:
        self._receiver.closed(cause)


async def change(client: Client, clock: ManualClock, chance: Chance) -> None:
    """Takes and frees leases, some of which expire."""

    async def hold(route: str) -> None:
        with suppress(FitzError):
            lease = await client.lease.try_acquire(route, ttl=1 + chance.below(10), auto_renew=not chance.one(4))
            await sleep(clock, chance.random() * 10)
            if lease is not None:
                await lease.release()

    holding = [asyncio.ensure_future(hold(f"lease://a/b/{chance.below(8)}"))]
    try:
        while True:
            await sleep(clock, chance.random() * (0.02 if chance.one(2) else 2))
            holding.append(asyncio.ensure_future(hold(f"lease://a/b/{chance.below(8)}")))
    finally:
        await asyncio.gather(*holding)


def fault(broker: Network, chance: Chance) -> None:
    match chance.below(5):
        case 0:
            broker.cut()
        case 1:
            broker.restart()
        case 2:
            broker.black_hole(True)
        case _:
            broker.black_hole(False)


async def observe(clock: ManualClock, chance: Chance) -> int:
    broker = Network(clock, lambda: chance.random() * (3 if chance.one(20) else 0.05))

    async def dial(address: Any, receiver: Receiver, options: Any) -> Transport:
        return await broker.dial(address, Damaging(receiver, chance), options)

    broker.restart()  # the history begins at revision 0
    history = History(broker, clock)
    await history.watch()
    client = await connect(broker.url, dial=dial, clock=clock, random=chance.random)
    writer = await connect(broker.url, dial=broker.dial_direct, clock=clock, random=chance.random)
    # The second form lists so rarely that no listing would hide a loss.
    often: Any = {"reconcile_min": 5, "reconcile_max": 5} if chance.one(2) else {"reconcile_max": 86_400}
    observer = client.lease.observe(SELECTOR, page_size=1 + chance.below(4), change_buffer=4, **often)
    judge, folder, over = Judge(observer, history), Folder(), False

    async def pause() -> None:
        if not over:
            await sleep(clock, chance.random() * 0.3)

    folding = asyncio.ensure_future(folder.read(observer.changes(), pause))
    changing = asyncio.ensure_future(change(writer, clock, chance))
    for _ in range(300):
        await sleep(clock, chance.random() * 0.5)
        judge.look()
        if chance.one(15):
            fault(broker, chance)
        if chance.one(30):
            await client.lease.observe(SELECTOR).aclose()  # it shares the registration
    over = True
    # More than a page; all other leases end.
    kept = [await writer.lease.acquire(f"lease://a/b/kept{number}", ttl=3600) for number in range(5)]
    broker.black_hole(False)
    changing.cancel()
    await asyncio.wait([changing])
    await sleep(clock, 60)
    judge.look()
    inventory = observer.snapshot()
    assert inventory is not None and observer.status.state == "ready"
    listed = holders([lease async for lease in writer.lease.list(SELECTOR)])
    assert len(listed) == len(kept)
    assert listed == holders(inventory) == folder.holders
    await observer.aclose()
    await folding
    assert folder.count > 10
    await asyncio.gather(client.aclose(), writer.aclose())
    history.end()
    return judge.compared


def test_after_any_faults_an_inventory_equals_a_listing_and_so_do_its_changes() -> None:
    """OB-71 to OB-74, LI-08."""
    compared = 0

    async def run(chance: Chance) -> None:
        nonlocal compared
        clock = ManualClock()
        compared += await clock.until(observe(clock, chance))

    schedules(5, run)
    assert compared > 0
