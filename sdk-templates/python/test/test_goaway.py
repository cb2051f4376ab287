"""After GOAWAY a client keeps a lease for its block or its watcher (L-109), with a real broker."""

from __future__ import annotations

import asyncio
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import pytest
from faults import Faults
from test_durable import route
from test_holders import CLEANUP, Leader, clients, overdue, releases

from fitzwire import Client, FitzError, Lease, LeaseLost, sync
from fitzwire._base.codec import encode_record
from fitzwire._base.failures import number_of
from fitzwire._gen.lease import LEASE_RELEASE
from fitzwire._gen.session import GOAWAY, Goaway
from fitzwire.sync._loop import Background
from fitzwire.testing import settle

WAIT = 30
GRACE = 25
CLOSE_TIMEOUT = 5


async def announce_restart(faults: Faults) -> None:
    goaway = Goaway(code=number_of("goaway.shutdown"), grace_ms=GRACE * 1000, reason="stop")
    faults.tap.received(encode_record(GOAWAY.type, GOAWAY.encode(goaway)))
    await settle()


async def ends_as_restarted(task: asyncio.Task[None]) -> None:
    with pytest.raises(LeaseLost, match="broker_restarted"):
        await asyncio.wait_for(task, WAIT)


async def watched_lease(client: Client) -> tuple[Lease, asyncio.Task[LeaseLost | None]]:
    lease = await client.lease.acquire(route("lease"), ttl=300)
    watching = asyncio.create_task(lease.wait_lost())
    await settle()
    return lease, watching


async def pass_seconds(client: Client, faults: Faults, seconds: int) -> None:
    """Passes time in steps, with a round trip after each, so that heartbeats and renewals are answered."""
    for _ in range(seconds):
        faults.clock.advance(1)
        await settle()
        await client.lease.query(route("lease"))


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


@pytest.mark.asyncio
@pytest.mark.parametrize("close_timeout", [2, 10])
async def test_a_block_gets_the_grace_period_and_the_close_timeout(
    broker: dict[str, str], close_timeout: int, caplog: pytest.LogCaptureFixture
) -> None:
    async with asyncio.timeout(WAIT), clients(broker, close_timeout=close_timeout) as (client, faults, _):
        leader = Leader(client, "lease", on_lost="signal")  # it calls wait_lost, which does not shorten its time
        leading = await leader.start()
        await announce_restart(faults)
        await pass_seconds(client, faults, GRACE + close_timeout - 1)
        assert (await releases(faults), client.status.state, overdue(caplog)) == (0, "draining", [])
        faults.clock.advance(1)
        await faults.events["fitz.connection_lost"].get()
        assert len(overdue(caplog)) == 1
        leader.may_end.set()
        await ends_as_restarted(leading)


@pytest.mark.asyncio
async def test_a_watched_lease_is_renewed_until_it_is_released(
    broker: dict[str, str], caplog: pytest.LogCaptureFixture
) -> None:
    async with asyncio.timeout(WAIT), clients(broker, close_timeout=20) as (client, faults, other):
        lease, unwatched = [await client.lease.acquire(route("lease"), ttl=ttl) for ttl in (9, 300)]
        lost, _ = await asyncio.gather(lease.wait_lost(), announce_restart(faults))
        assert lost is not None and (lost.reason, lease.state, unwatched.state) == ("broker_restarted", "lost", "held")
        await pass_seconds(client, faults, 12)
        assert not faults.events["fitz.lease.renewed"].empty() and (await other.lease.query(lease.route)).held
        await lease.release()
        await faults.events["fitz.connection_lost"].get()
        assert (await releases(faults), unwatched.state, overdue(caplog)) == (1, "lost", [])


@pytest.mark.asyncio
async def test_a_watched_lease_gets_the_close_timeout(broker: dict[str, str], caplog: pytest.LogCaptureFixture) -> None:
    async with asyncio.timeout(WAIT), clients(broker) as (client, faults, _):
        await watched_lease(client)
        await announce_restart(faults)
        await pass_seconds(client, faults, CLOSE_TIMEOUT - 1)
        assert (await releases(faults), overdue(caplog)) == (0, [])
        faults.clock.advance(1)
        await faults.events["fitz.connection_lost"].get()
        assert (await releases(faults), len(overdue(caplog))) == (1, 1)


@pytest.mark.asyncio
async def test_a_lease_that_is_watched_late_is_lost_at_once(
    broker: dict[str, str], caplog: pytest.LogCaptureFixture
) -> None:
    async with asyncio.timeout(WAIT), clients(broker) as (client, faults, _):
        leader, bare = Leader(client, "lease"), await client.lease.acquire(route("lease"), ttl=30)
        leading = await leader.start()
        await announce_restart(faults)
        await pass_seconds(client, faults, CLOSE_TIMEOUT + 1)
        lost = await bare.wait_lost()
        assert lost is not None and lost.reason == "broker_restarted"
        await pass_seconds(client, faults, CLOSE_TIMEOUT - 1)
        assert await releases(faults) == 0
        await pass_seconds(client, faults, 1)
        assert (await releases(faults), len(overdue(caplog)), client.status.state) == (1, 1, "draining")
        leader.may_end.set()
        await ends_as_restarted(leading)


@pytest.mark.asyncio
async def test_a_block_that_cannot_begin_releases_its_watched_lease(broker: dict[str, str]) -> None:
    async with asyncio.timeout(WAIT), clients(broker) as (client, faults, _):
        lease, _ = await watched_lease(client)
        await announce_restart(faults)
        with pytest.raises(LeaseLost, match="broker_restarted"):
            async with lease:
                pytest.fail("the block has begun")
        await faults.events["fitz.connection_lost"].get()
        assert await releases(faults) == 1


@pytest.mark.asyncio
@pytest.mark.parametrize("shutdown", [Client.aclose, Client.drain])
async def test_a_shutdown_does_not_wait_for_a_watched_lease(
    broker: dict[str, str], shutdown: Any, caplog: pytest.LogCaptureFixture
) -> None:
    async with asyncio.timeout(WAIT), clients(broker) as (client, faults, _):
        _, watching = await watched_lease(client)
        await shutdown(client)
        lost = await watching
        assert lost is not None and (lost.reason, await releases(faults), overdue(caplog)) == ("client_closed", 1, [])


@pytest.mark.asyncio
async def test_an_acquire_fails_inside_an_awaited_block_and_waits_after_it(broker: dict[str, str]) -> None:
    async with asyncio.timeout(WAIT), clients(broker) as (client, faults, _):
        bare = await client.lease.acquire(route("lease"), ttl=30)
        with pytest.raises(LeaseLost, match="broker_restarted"):
            async with client.lease.acquire(route("lease"), ttl=30):
                try:
                    await announce_restart(faults)
                    await asyncio.Future[None]()
                finally:
                    for name, wait in [(route("lease"), 0), (route("lease"), 60), (bare.route, 60)]:
                        with pytest.raises(FitzError, match=r"conn\.goaway") as failed:
                            await client.lease.acquire(name, ttl=30, wait=wait)
                        assert (failed.value.route, failed.value.outcome) == (name, "rejected")
        reconnecting = asyncio.create_task(faults.reconnect())
        async with client.lease.acquire(route("lease"), ttl=30):
            assert client.status.sessions == 2
        await reconnecting


@pytest.mark.asyncio
async def test_a_queued_acquire_of_an_awaited_block_fails_when_it_is_granted(broker: dict[str, str]) -> None:
    async with asyncio.timeout(WAIT), clients(broker) as (client, faults, other):
        taken = await other.lease.acquire(route("lease"), ttl=30)
        with pytest.raises(LeaseLost, match="broker_restarted"):
            async with client.lease.acquire(route("lease"), ttl=30, on_lost="signal"):
                queued = asyncio.ensure_future(client.lease.acquire(taken.route, ttl=30, wait=20))
                await settle()
                assert (await client.lease.query(taken.route)).pending_waiters == 1
                await announce_restart(faults)
                await taken.release()
                with pytest.raises(FitzError, match=r"conn\.goaway"):
                    await queued
                assert not (await other.lease.query(taken.route)).held


def test_a_blocking_watched_lease_is_kept_until_it_is_released(broker: dict[str, str]) -> None:
    faults, loop = Faults(), Background.current()
    with sync.connect(broker["tcp"], clock=faults.clock, dial=faults.dial, hooks=faults) as client:
        lease = client.lease.acquire(route("lease"), ttl=30)
        with pytest.raises(TimeoutError):
            lease.wait_lost(0)
        loop.run(lambda: announce_restart(faults))
        assert lease.state == "lost" and client.lease.query(lease.route).held and client.status.state == "draining"
        lease.release()
        loop.wait(faults.events["fitz.connection_lost"].get, WAIT)
        assert len(faults.tap.requests(LEASE_RELEASE)) == 1


def test_a_blocking_acquire_fails_inside_an_awaited_block_and_waits_after_it(broker: dict[str, str]) -> None:
    faults, loop = Faults(), Background.current()
    with (
        ThreadPoolExecutor() as threads,
        sync.connect(broker["tcp"], clock=faults.clock, dial=faults.dial, hooks=faults) as client,
    ):
        loop.wait(faults.events["fitz.connected"].get, WAIT)
        with pytest.raises(LeaseLost, match="broker_restarted"), client.lease.acquire(route("lease"), ttl=30):
            loop.run(lambda: announce_restart(faults))
            with pytest.raises(FitzError, match=r"conn\.goaway"):
                client.lease.acquire(route("lease"), ttl=30)
        reconnecting = threads.submit(loop.wait, faults.reconnect, WAIT)
        with client.lease.acquire(route("lease"), ttl=30):
            assert client.status.sessions == 2
        reconnecting.result(WAIT)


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
