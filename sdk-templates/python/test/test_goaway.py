"""After GOAWAY a client keeps a lease until its block has ended (L-109), with a real broker."""

from __future__ import annotations

import asyncio
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import pytest
from faults import Faults
from test_durable import route
from test_holders import CLEANUP, Leader, clients, overdue, releases

from fitzwire import Client, LeaseLost, sync
from fitzwire._base.codec import encode_record
from fitzwire._base.failures import number_of
from fitzwire._gen.lease import LEASE_RELEASE
from fitzwire._gen.session import GOAWAY, Goaway
from fitzwire.sync._loop import Background
from fitzwire.testing import settle

WAIT = 30


async def announce_restart(faults: Faults) -> None:
    goaway = Goaway(code=number_of("goaway.shutdown"), grace_ms=25_000, reason="stop")
    faults.tap.received(encode_record(GOAWAY.type, GOAWAY.encode(goaway)))
    await settle()


async def ends_as_restarted(task: asyncio.Task[None]) -> None:
    with pytest.raises(LeaseLost, match="broker_restarted"):
        await asyncio.wait_for(task, WAIT)


@pytest.mark.asyncio
async def test_a_held_key_is_neither_cancelled_nor_waited_for(broker: dict[str, str]) -> None:
    async with asyncio.timeout(WAIT), clients(broker) as (client, faults, other):
        leader, keeper = Leader(client, "lease"), Leader(client, "kv")
        leading, keeping = await leader.start(), await keeper.start()
        await announce_restart(faults)
        assert leader.cleaning.is_set() and await leader.is_held(other)
        leader.may_end.set()
        await ends_as_restarted(leading)
        await faults.reconnect()
        assert keeper.handle.state == "held" and not keeper.cleaning.is_set() and await keeper.is_held(other)
        keeper.may_end.set()
        keeping.cancel()
        await asyncio.wait([keeping])


@pytest.mark.asyncio
@pytest.mark.parametrize("shutdown", [Client.aclose, Client.drain])
async def test_a_shutdown_during_the_wait_lets_the_block_end(
    broker: dict[str, str], shutdown: Any, caplog: pytest.LogCaptureFixture
) -> None:
    async with asyncio.timeout(WAIT), clients(broker) as (client, faults, other):
        leader = Leader(client, "lease")
        leading = await leader.start()
        await announce_restart(faults)
        closing = asyncio.create_task(shutdown(client))
        assert await releases(faults) == 0 and await leader.is_held(other) and not (closing.done() or leading.done())
        leader.may_end.set()
        await ends_as_restarted(leading)
        await closing
        assert (await releases(faults), client.status.state, overdue(caplog)) == (1, "closed", [])


@pytest.mark.asyncio
async def test_a_close_during_the_wait_keeps_its_own_time_limit(
    broker: dict[str, str], caplog: pytest.LogCaptureFixture
) -> None:
    async with asyncio.timeout(WAIT), clients(broker) as (client, faults, _):
        leader = Leader(client, "lease")
        leading = await leader.start()
        await announce_restart(faults)
        closing = asyncio.create_task(client.aclose())
        await settle()
        faults.clock.advance(CLEANUP)
        await closing
        assert (len(overdue(caplog)), faults.clock.pending) == (1, 0)
        leader.may_end.set()
        await ends_as_restarted(leading)


@pytest.mark.asyncio
async def test_a_block_that_waits_for_a_signal_is_cancelled(broker: dict[str, str]) -> None:
    async with asyncio.timeout(WAIT), clients(broker) as (client, faults, _):
        with pytest.raises(LeaseLost, match="broker_restarted"):
            async with client.lease.acquire(route("lease"), ttl=30):
                announcing = asyncio.create_task(announce_restart(faults))
                try:
                    await client.run_until_signal()
                finally:
                    await announcing
        assert await releases(faults) == 1


@pytest.mark.asyncio
async def test_no_block_begins_under_an_earlier_lease(broker: dict[str, str]) -> None:
    async with asyncio.timeout(WAIT), clients(broker) as (client, faults, _):
        leader, bare = Leader(client, "lease"), await client.lease.acquire(route("lease"), ttl=30)
        leading = await leader.start()
        await announce_restart(faults)
        assert bare.state == "held"
        with pytest.raises(LeaseLost, match="broker_restarted"):
            async with bare:
                pytest.fail("the block has begun")
        assert await releases(faults) == 1
        leader.may_end.set()
        await ends_as_restarted(leading)


def test_a_blocking_block_keeps_its_lease_and_the_session(broker: dict[str, str]) -> None:
    faults, loop = Faults(), Background.current()
    with sync.connect(broker["tcp"], clock=faults.clock, dial=faults.dial, hooks=faults) as client:
        with pytest.raises(LeaseLost, match="broker_restarted"), client.lease.acquire(route("lease"), ttl=30) as lease:
            loop.run(lambda: announce_restart(faults))
            assert lease.state == "lost"
            loop.run(lambda: faults.clock.pass_time(11))
            loop.wait(faults.events["fitz.lease.renewed"].get, WAIT)
            assert client.lease.query(lease.route).held and client.status.state == "draining"
        loop.wait(faults.events["fitz.connection_lost"].get, WAIT)
        assert len(faults.tap.requests(LEASE_RELEASE)) == 1


def test_a_blocking_acquire_that_is_granted_late_waits_for_the_next_session(broker: dict[str, str]) -> None:
    faults, loop = Faults(), Background.current()

    async def announce_before_the_grant() -> None:
        receive, arrived = faults.tap.received, asyncio.Queue[bytes]()
        faults.tap.received = lambda message: arrived.put_nowait(message)
        acquiring.append(threads.submit(client.lease.acquire, route("lease"), ttl=30))
        grant = await arrived.get()
        del faults.tap.received
        await announce_restart(faults)
        receive(grant)
        await faults.reconnect()

    with (
        ThreadPoolExecutor() as threads,
        sync.connect(broker["tcp"], clock=faults.clock, dial=faults.dial, hooks=faults) as client,
    ):
        acquiring = list[Any]()
        loop.wait(faults.events["fitz.connected"].get, WAIT)
        loop.wait(announce_before_the_grant, WAIT)
        with acquiring[0].result(WAIT) as lease:
            assert (lease.state, client.status.sessions) == ("held", 2)
