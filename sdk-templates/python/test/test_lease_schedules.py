from __future__ import annotations

import asyncio
from collections.abc import Callable
from contextlib import suppress
from datetime import datetime
from typing import Any

from network import Network
from schedule import Chance, schedules

from fitzwire import Client, Clock, FitzError, Lease, Receiver, Transport, connect
from fitzwire._base.clock import sleep
from fitzwire.testing import ManualClock

ROUTE = "lease://a/b/c"


class Process(Clock):
    """What a client runs in.

    While it is stopped, as by SIGSTOP or when the machine sleeps, its clock runs on, and nothing else in it does.
    """

    def __init__(self, clock: ManualClock) -> None:
        self._clock = clock
        self._waiting: list[Callable[[], object]] | None = None  # until it runs again

    def now(self) -> float:
        return self._clock.now()

    def wall(self) -> datetime:
        return self._clock.wall()

    def call_later(self, delay: float, callback: Callable[[], object]) -> Callable[[], None]:
        wanted = True
        stop = self._clock.call_later(delay, lambda: self.run(lambda: wanted and callback()))

        def give_up() -> None:
            nonlocal wanted
            wanted = False
            stop()

        return give_up

    @property
    def stopped(self) -> bool:
        return self._waiting is not None

    def run(self, work: Callable[[], object]) -> None:
        if self._waiting is None:
            work()
        else:
            self._waiting.append(work)

    def stop(self) -> None:
        self._waiting = []

    def go_on(self) -> None:
        waiting, self._waiting = self._waiting or [], None
        for work in waiting:
            work()


class Deaf:
    """Lets a process hear nothing while it is stopped."""

    def __init__(self, process: Process, receiver: Receiver) -> None:
        self._process = process
        self._receiver = receiver

    def received(self, message: bytes) -> None:
        self._process.run(lambda: self._receiver.received(message))

    def closed(self, cause: Exception | None) -> None:
        self._process.run(lambda: self._receiver.closed(cause))


class World:
    """Two users of one client that want one route, a rival that no fault reaches, and random faults."""

    def __init__(self, chance: Chance) -> None:
        self.chance = chance
        self.clock = ManualClock()
        self.process = Process(self.clock)
        self.slowest = 0.05
        self.broker = Network(self.clock, lambda: chance.random() * self.slowest)
        self.handles: dict[Lease, bool] = {}  # of the client, until it has seen their end, and whether they look held
        self.tokens: set[tuple[str, int]] = set()
        self.rival: Lease | None = None
        self.grants = 0  # to the rival
        self.over = False

    async def run(self) -> None:
        async def dial(address: Any, receiver: Receiver, options: Any) -> Transport:
            return await self.broker.dial(address, Deaf(self.process, receiver), options)

        chance, url = self.chance, self.broker.url
        client = await connect(url, dial=dial, clock=self.process, random=chance.random)
        rival = await connect(url, dial=self.broker.dial_direct, clock=self.clock, random=chance.random)
        users = [asyncio.create_task(self.use(client)) for _ in range(2)] + [asyncio.create_task(self.compete(rival))]
        for _ in range(20):
            await self.fault()
        await sleep(self.clock, chance.random() * 5)
        self.over = True
        for user in users:
            user.cancel()  # it finds calls on their way
        for result in await asyncio.gather(*users, return_exceptions=True):
            if not isinstance(result, asyncio.CancelledError) and result is not None:
                raise result
        await sleep(self.clock, 120)  # whatever is on its way arrives
        info = await rival.lease.query(ROUTE)
        assert (info.held, info.pending_waiters) == (False, 0), "left in the broker"
        left = client.stats()
        assert (left.leases, left.acquiring, left.pending, left.given_up, left.queued) == (0, 0, 0, 0, 0)
        await asyncio.gather(client.aclose(), rival.aclose())

    def granted(self, lease: Lease) -> None:
        """Notes a new handle. No other one may have its token."""
        token = (lease.broker_lifetime, lease.fencing_token)
        assert token not in self.tokens, "two handles with one fencing token"
        self.tokens.add(token)

    async def watch(self, lease: Lease) -> None:
        """Notes the end of a lease, which a timer must bring in time: only the members of a lease look at the clock."""
        await lease.wait_lost()
        self.handles[lease] = False

    async def use(self, client: Client) -> None:
        """Acquires, holds for a while, extends and releases, again and again, and gives up at random moments."""
        chance, process = self.chance, self.process
        while True:
            long = chance.one(3)  # the end of the session comes first
            acquiring = asyncio.ensure_future(
                client.lease.acquire(
                    ROUTE,
                    ttl=3600 if long else 1 + chance.below(20),
                    wait=1 + chance.below(3) * 20,
                    auto_renew=not chance.one(4),
                )
            )
            stop = process.call_later(chance.random() * (0.1 if chance.one(3) else 60), acquiring.cancel)
            try:
                lease = await acquiring
            except asyncio.CancelledError, FitzError:
                if self.over:
                    return
                await sleep(process, chance.random() * 5)
                continue
            finally:
                stop()
            assert not any(self.handles.values()), "two live handles of one client"
            self.granted(lease)
            self.handles[lease] = True
            watching = asyncio.create_task(self.watch(lease))
            try:
                until = process.now() + chance.random() * 60
                while lease.state == "held" and process.now() < until:
                    await sleep(process, chance.random() * 20)
                    if not long:
                        with suppress(FitzError):
                            await lease.extend(1 + chance.below(20))
            finally:
                self.handles.pop(lease)
                watching.cancel()
                with suppress(FitzError):
                    await lease.release()

    async def compete(self, rival: Client) -> None:
        """Acquires whenever the broker allows it. That is the moment at which the client must know."""
        while True:
            try:
                async with rival.lease.acquire(ROUTE, ttl=30) as self.rival:
                    self.granted(self.rival)
                    self.grants += 1
                    held = any(self.handles.values()) and not self.process.stopped
                    assert not held, "another client was granted the route while a handle looks held"
                    await sleep(self.clock, self.chance.random() * 3)
            except FitzError:
                await sleep(self.clock, 0.1)
            await sleep(self.clock, self.chance.random() * 10)

    async def fault(self) -> None:
        """Does one random thing to the client or its network."""
        chance, broker, process = self.chance, self.broker, self.process
        long = chance.random() * 100  # the broker keeps the leases of a silent client for 30 s
        match chance.below(8):
            case 0:
                broker.cut()
            case 1:
                broker.black_hole(True)
                await sleep(self.clock, long)
                if chance.one(2):
                    broker.cut()
                broker.black_hole(False)
            case 2:
                process.stop()
                await sleep(self.clock, long)
                for lease in self.handles:  # as the program sees it in the moment in which it goes on (L-104)
                    both = lease.state == "held" and self.rival is not None and self.rival.state == "held"
                    assert not both, "after a stop a handle looks held, and another client holds"
                process.go_on()
            case 3:
                broker.refuse(True)
                broker.cut()
                await sleep(self.clock, long)
                broker.refuse(False)
            case 4:
                broker.restart()
            case 5:
                self.slowest = long / 5
                await sleep(self.clock, long)
                self.slowest = 0.05
            case 6:
                self.clock.shift_wall((chance.random() - 0.5) * 10 * 86_400)
            case _:
                await sleep(self.clock, long)
        await sleep(self.clock, chance.random() * 5)


def test_a_lease_is_lost_before_the_broker_gives_it_to_somebody_else() -> None:
    """And nothing that was given up stays held (L-73, L-95 to L-100, L-104)."""
    grants = 0

    async def run(chance: Chance) -> None:
        nonlocal grants
        world = World(chance)
        await world.clock.until(world.run())
        assert world.clock.pending == 0, "timers are left"
        grants += world.grants

    schedules(8, run)
    assert grants > 0, "the schedules show nothing: nobody else was ever granted the route"
