from __future__ import annotations

import asyncio
import gc
import logging
import sys
from collections.abc import Awaitable, Callable

import pytest
from network import Network

from fitzwire import Client, connect
from fitzwire.testing import ManualClock, settle

ROUTE = "lease://memory/b/1"


async def acquire(client: Client) -> None:
    await (await client.lease.acquire(ROUTE, ttl=60)).release()


async def hold(client: Client) -> None:
    async with client.lease.acquire(ROUTE, ttl=60) as lease:
        await lease.extend(90)


async def give_up(client: Client) -> None:
    async with client.lease.acquire(ROUTE, ttl=60):
        waiting = asyncio.ensure_future(client.lease.acquire(ROUTE, ttl=60, owner_id="another"))
        await client.lease.query(ROUTE)
        waiting.cancel()
        await asyncio.wait([waiting])


async def subscribe(client: Client) -> None:
    async with client.lease.subscribe("lease://memory/b/*") as subscription:
        await acquire(client)
        await anext(subscription)


async def observe(client: Client) -> None:
    async with client.lease.observe("lease://memory/b/*") as observer:
        await observer.ready()
        async for _ in observer.changes():
            break


async def keeps_its_size(clock: ManualClock, use: Callable[[], Awaitable[object]], times: int) -> None:
    async def size() -> tuple[int, int, int]:
        await settle()
        gc.collect()
        return sys.getallocatedblocks(), clock.pending, len(asyncio.all_tasks())

    for _ in range(200):
        await use()
    before = await size()
    for _ in range(times):
        await use()
    after = await size()
    assert after[0] - before[0] < times / 2  # a leak leaves at least one block each time
    assert after[1:] == before[1:]


@pytest.mark.asyncio
@pytest.mark.parametrize(
    ("use", "times"), [(acquire, 2_000), (hold, 2_000), (give_up, 2_000), (subscribe, 2_000), (observe, 2_000)]
)
async def test_what_is_over_leaves_nothing_in_memory(
    broker: dict[str, str], use: Callable[[Client], Awaitable[None]], times: int
) -> None:
    clock = ManualClock()
    async with connect(broker["tcp"], clock=clock) as client:
        await keeps_its_size(clock, lambda: use(client), times)


@pytest.mark.asyncio
async def test_what_lasts_does_not_grow(caplog: pytest.LogCaptureFixture) -> None:
    caplog.set_level(logging.CRITICAL, "fitzwire")  # it would be kept
    clock = ManualClock()
    broker = Network(clock)

    async def reconnect() -> None:
        broker.cut()
        await clock.pass_time(6)
        await observer.ready()

    async with connect(broker.url, dial=broker.dial, clock=clock) as client:
        lease = await client.lease.acquire(ROUTE, ttl=60)
        observer = client.lease.observe("lease://memory/b/*")
        await keeps_its_size(clock, lambda: lease.extend(60), 300)
        await keeps_its_size(clock, lambda: clock.pass_time(20), 300)  # renewals, heartbeats, listings
        await keeps_its_size(clock, observer.refresh, 300)
        assert lease.state == "held"
        await keeps_its_size(clock, reconnect, 200)
