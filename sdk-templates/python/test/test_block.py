"""What an `async with` block over a lease does when the lease is lost, released, or its task is cancelled."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable
from typing import Any, Literal

import pytest
from network import Network

from fitzwire import Client, Lease, LeaseLost, StaleHandleError, connect
from fitzwire._base.clock import Scope
from fitzwire.testing import ManualClock, settle

ROUTE = "lease://a/b/c"


class World:
    def __init__(self) -> None:
        self.clock = ManualClock()
        self.broker = Network(self.clock)
        self.client: Client

    async def hold(self, body: Callable[[], Awaitable[Any]], on_lost: Literal["cancel", "signal"] = "cancel") -> Any:
        async with self.client.lease.acquire(ROUTE, ttl=10, on_lost=on_lost):
            return await body()


async def open_world() -> World:
    world = World()
    world.client = await connect(world.broker.url, dial=world.broker.dial, clock=world.clock)
    return world


async def forever() -> None:
    await asyncio.Event().wait()


@pytest.mark.asyncio
async def test_a_block_ends_with_its_result_and_releases() -> None:
    world = await open_world()

    async def body() -> str:
        assert (await world.client.lease.query(ROUTE)).held
        return "done"

    assert await world.hold(body) == "done"
    assert not (await world.client.lease.query(ROUTE)).held
    await world.clock.until(world.client.aclose())


@pytest.mark.asyncio
async def test_a_lost_lease_cancels_the_block() -> None:
    world = await open_world()
    holding = asyncio.ensure_future(world.hold(forever))
    await settle()
    world.broker.cut()
    with pytest.raises(LeaseLost) as lost:
        await holding
    assert lost.value.reason == "disconnected"
    assert holding.cancelling() == 0
    await world.clock.until(world.client.aclose())


@pytest.mark.asyncio
async def test_a_block_that_waits_for_nothing_more_hears_of_the_loss_at_its_end() -> None:
    world = await open_world()

    async def body() -> None:
        world.broker.cut()
        task = asyncio.current_task()
        assert task is not None
        while task.cancelling() == 0:  # the cancellation has come, and the block swallows it
            try:
                await asyncio.sleep(0)
            except asyncio.CancelledError:
                return

    with pytest.raises(LeaseLost):
        await world.hold(body)
    await asyncio.sleep(0)  # no cancellation is left
    await world.clock.until(world.client.aclose())


@pytest.mark.asyncio
async def test_an_error_of_the_block_wins() -> None:
    world = await open_world()

    async def body() -> None:
        try:
            await forever()
        finally:
            raise KeyError("of the block")

    holding = asyncio.ensure_future(world.hold(body))
    await settle()
    world.broker.cut()
    with pytest.raises(KeyError):
        await holding
    await world.clock.until(world.client.aclose())


@pytest.mark.asyncio
async def test_with_signal_the_block_goes_on() -> None:
    world = await open_world()
    went_on: list[bool] = []

    async def body() -> None:
        world.broker.cut()
        await settle()
        went_on.append(True)

    with pytest.raises(LeaseLost):
        await world.hold(body, on_lost="signal")
    assert went_on
    await world.clock.until(world.client.aclose())


@pytest.mark.asyncio
@pytest.mark.parametrize("lose", [False, True])
async def test_a_cancelled_block_releases_and_stays_cancelled(lose: bool) -> None:
    world = await open_world()
    holding = asyncio.ensure_future(world.hold(forever))
    await settle()
    if lose:
        world.broker.cut()
    holding.cancel()
    with pytest.raises(asyncio.CancelledError):
        await holding
    await world.clock.pass_time(1)
    assert not (await world.client.lease.query(ROUTE)).held
    await world.clock.until(world.client.aclose())


@pytest.mark.asyncio
async def test_asyncio_timeout_around_and_inside_a_block() -> None:
    world = await open_world()

    async def body() -> None:
        async with asyncio.timeout(0):
            await forever()

    # The timeout must expire inside the block. During the acquire, it would leave the release to the background.
    around = asyncio.timeout(None)

    async def expire() -> None:
        around.reschedule(asyncio.get_running_loop().time())
        await forever()

    with pytest.raises(TimeoutError):
        await world.hold(body)
    with pytest.raises(TimeoutError):
        async with around:
            await world.hold(expire)
    assert not (await world.client.lease.query(ROUTE)).held
    await world.clock.until(world.client.aclose())


@pytest.mark.asyncio
async def test_the_errors_of_a_task_group_in_the_block_win() -> None:
    world = await open_world()

    async def clean_up() -> None:
        try:
            await forever()
        finally:  # the lease is lost while the group ends
            world.broker.cut()
            for _ in range(20):
                await asyncio.sleep(0)

    async def fail() -> None:
        raise KeyError("of the block")

    async def body() -> None:
        async with asyncio.TaskGroup() as group:
            group.create_task(clean_up())
            group.create_task(fail())

    with pytest.raises(ExceptionGroup, match="TaskGroup") as raised:
        await asyncio.ensure_future(world.hold(body))
    assert [type(error) for error in raised.value.exceptions] == [KeyError]
    await world.clock.until(world.client.aclose())


@pytest.mark.asyncio
async def test_blocks_and_their_tasks_hear_of_a_loss_before_the_logger() -> None:
    world, heard = await open_world(), list[str]()

    class Slow(logging.Handler):
        def emit(self, record: logging.LogRecord) -> None:
            heard.append("logger")

    async def work() -> None:
        try:
            await forever()
        finally:
            heard.append("task")

    async def hold(number: int) -> None:
        async with world.client.lease.acquire(f"{ROUTE}{number}", ttl=10), asyncio.TaskGroup() as group:
            group.create_task(work())

    holding = [asyncio.ensure_future(hold(number)) for number in range(3)]
    await settle()
    logger, handler = logging.getLogger("fitzwire"), Slow(logging.WARNING)
    logger.addHandler(handler)
    try:
        world.broker.cut()
        await settle()
    finally:
        logger.removeHandler(handler)
    assert heard == ["task"] * 3 + ["logger"] * 4  # three leases and the connection
    assert all(isinstance(block.exception(), LeaseLost) for block in holding)
    await world.clock.until(world.client.aclose())


@pytest.mark.asyncio
@pytest.mark.parametrize("on_lost", ["cancel", "signal"])
async def test_a_block_over_a_lease_that_has_ended_does_not_begin(on_lost: Literal["cancel", "signal"]) -> None:
    world = await open_world()

    async def lose(_: Lease) -> None:
        world.broker.cut()

    ends: list[tuple[Callable[[Lease], Awaitable[None]], type[Exception]]]
    ends = [(Lease.release, StaleHandleError), (lose, LeaseLost)]
    for end, error in ends:
        lease = await world.client.lease.acquire(ROUTE, ttl=10, on_lost=on_lost)
        await end(lease)
        begun = False
        with pytest.raises(error):
            async with lease:
                begun = True
        assert not begun
    await world.clock.until(world.client.aclose())


@pytest.mark.asyncio
async def test_a_release_succeeds_when_the_session_ends_before_it_is_sent() -> None:
    world = await open_world()
    lease = await world.client.lease.acquire(ROUTE, ttl=10)
    releasing = asyncio.ensure_future(lease.release())
    await asyncio.sleep(0)
    assert lease.state == "released"
    world.broker.cut()
    await releasing
    await world.clock.until(world.client.aclose())


@pytest.mark.asyncio
async def test_a_lease_that_was_released_cannot_be_extended() -> None:
    world = await open_world()
    async with world.client.lease.acquire(ROUTE, ttl=10) as lease:
        await lease.release()
        await lease.release()
        assert (lease.state, lease.lost, await lease.wait_lost()) == ("released", None, None)
        with pytest.raises(StaleHandleError):
            await lease.extend(10)
    await world.clock.until(world.client.aclose())


@pytest.mark.asyncio
async def test_an_acquire_that_is_cancelled_in_the_turn_of_its_grant_leaves_no_lease() -> None:
    world = await open_world()
    for turns in range(12):
        acquiring = asyncio.ensure_future(world.client.lease.acquire(ROUTE, ttl=10))
        for _ in range(turns):
            await asyncio.sleep(0)
        if acquiring.cancel():
            with pytest.raises(asyncio.CancelledError):
                await acquiring
        else:
            await acquiring.result().release()
        await settle()
        assert world.client.stats().leases == 0
        assert not (await world.client.lease.query(ROUTE)).held, f"cancelled after {turns} turns"
    await world.clock.until(world.client.aclose())


@pytest.mark.asyncio
async def test_a_scope_that_ended_before_it_begins() -> None:
    scope = Scope()
    scope.end(KeyError("first"))
    scope.end(KeyError("second"))
    with pytest.raises(KeyError, match="first"):
        async with scope:
            await forever()


@pytest.mark.asyncio
async def test_a_renewal_that_becomes_due_during_extend_keeps_the_new_ttl() -> None:
    world = await open_world()
    async with world.client, world.client.lease.acquire(ROUTE, ttl=9) as lease:
        world.broker.black_hole(True)
        extending = asyncio.ensure_future(lease.extend(600))
        await world.clock.pass_time(4)
        world.broker.black_hole(False)
        await extending
        await world.clock.pass_time(1)
        assert lease.remaining > 500
