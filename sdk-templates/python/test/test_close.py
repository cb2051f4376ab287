from __future__ import annotations

import asyncio
import gc
import logging
from collections.abc import Awaitable, Callable
from typing import Any

import pytest
from network import Network

from fitzwire import (
    Client,
    Clock,
    ConfigError,
    ConnectionClosed,
    FitzError,
    FitzEvent,
    Hooks,
    LeaseInfo,
    OperationInfo,
    Receiver,
    Transport,
    connect,
)
from fitzwire.testing import ManualClock, settle

TTL = 60


class World:
    """A client with a clock of its own, so that all timers are its own, and the number of its connections."""

    def __init__(self) -> None:
        self.clock = ManualClock()
        self.broker = Network(ManualClock())
        self.connections = 0

    async def dial(self, address: Any, receiver: Receiver, options: Any) -> Transport:
        world = self

        class Counting:
            def received(self, message: bytes) -> None:
                receiver.received(message)

            def closed(self, cause: Exception | None) -> None:
                world.connections -= 1
                receiver.closed(cause)

        transport = await self.broker.dial(address, Counting(), options)
        self.connections += 1
        return transport

    async def connect(self, **options: Any) -> Client:
        return await connect(self.broker.url, dial=self.dial, clock=self.clock, **options)


async def everything(client: Client, rival: Client) -> asyncio.Future[list[Any]]:
    """Begins everything that a program can wait for. The result is that of all of it."""
    await rival.lease.acquire("lease://a/b/rival", ttl=TTL)
    await client.lease.acquire("lease://a/b/mine", ttl=TTL)
    observer = client.lease.observe("lease://**")
    await observer.ready()
    changes, statuses, states = observer.changes(), client.status_changes(), observer.status_changes()
    subscription = await client.lease.subscribe("lease://a/b/*")
    for stream in (changes, statuses, states):
        await anext(stream)

    async def hold() -> None:
        async with client.lease.acquire("lease://a/b/run", ttl=TTL):
            await asyncio.Event().wait()

    async def read(stream: Any) -> None:
        async for _ in stream:
            pass

    async def wait(awaitable: Awaitable[Any]) -> Any:
        return await awaitable

    return asyncio.gather(
        wait(client.lease.acquire("lease://a/b/rival", ttl=TTL)),  # in the line of the broker
        wait(client.lease.acquire("lease://a/b/mine", ttl=TTL)),  # in the line of the client
        hold(),
        *(read(stream) for stream in (changes, statuses, states, subscription, client.lease.list("lease://**"))),
        observer.refresh(),
        client.lease.query("lease://a/b/mine"),
        return_exceptions=True,
    )


async def nothing(_: World) -> None:
    pass


async def black_hole(world: World) -> None:
    world.broker.black_hole(True)


async def reconnecting(world: World) -> None:
    world.broker.refuse(True)
    world.broker.cut()
    await world.clock.pass_time(20)


async def hanging(world: World) -> None:
    world.broker.cut()
    world.broker.black_hole(True)
    await world.clock.pass_time(1)


@pytest.mark.asyncio
@pytest.mark.parametrize("prepare", [nothing, black_hole, reconnecting, hanging])
async def test_close_leaves_nothing(prepare: Callable[[World], Awaitable[None]]) -> None:
    world = World()
    own = asyncio.all_tasks()
    client = await world.connect()
    rival = await connect(world.broker.url, dial=world.broker.dial_direct, clock=ManualClock())
    waiting = await everything(client, rival)
    await prepare(world)
    began = world.clock.now()
    await world.clock.until(client.aclose())
    assert world.clock.now() - began <= 5
    assert world.clock.pending == 0
    results = await waiting
    assert [result for result in results if not isinstance(result, FitzError | LeaseInfo | None)] == []
    assert world.connections == 0
    assert client.status.state == "closed"
    with pytest.raises(ConnectionClosed):
        await client.lease.query("lease://a/b/mine")
    await rival.aclose()
    await settle()
    assert asyncio.all_tasks() == own


class Failing(Hooks):
    def __init__(self, where: str) -> None:
        self.where = where

    def begin(self, operation: OperationInfo) -> Callable[[BaseException | None], None] | None:
        if self.where == "end":
            return self.fail
        if self.where == "begin":
            self.fail()
        return None

    def event(self, event: FitzEvent) -> None:
        if self.where == "event":
            self.fail()

    def fail(self, _: object = None) -> None:
        raise RuntimeError("of the program")


@pytest.mark.asyncio
@pytest.mark.parametrize("where", ["begin", "end", "event"])
async def test_an_exception_in_a_hook_changes_no_result_and_nobody_hides_it(where: str) -> None:
    world = World()
    errors: list[Any] = []
    asyncio.get_running_loop().set_exception_handler(lambda _, context: errors.append(context.get("exception")))
    client = await world.connect(hooks=Failing(where))
    lease = await client.lease.acquire("lease://a/b/1", ttl=TTL)
    with pytest.raises(ConfigError):
        await client.lease.query("no route")
    await world.clock.pass_time(10 * TTL)
    assert lease.state == "held"
    await lease.release()
    assert not (await client.lease.query("lease://a/b/1")).held
    await world.clock.until(client.aclose())
    await settle()
    assert errors and all(str(error) == "of the program" for error in errors)


@pytest.mark.asyncio
async def test_an_exception_of_a_log_handler_changes_nothing_and_nobody_hides_it() -> None:
    class Full(logging.Handler):
        def emit(self, record: logging.LogRecord) -> None:
            raise OSError("no space left")

    world = World()
    errors: list[Any] = []
    asyncio.get_running_loop().set_exception_handler(lambda _, context: errors.append(context.get("exception")))
    logger, handler = logging.getLogger("fitzwire"), Full(logging.WARNING)
    logger.addHandler(handler)
    try:
        client = await world.connect()
        leases = [await client.lease.acquire(f"lease://a/b/{number}", ttl=TTL) for number in range(3)]
        asking = asyncio.ensure_future(client.lease.acquire("lease://a/b/0", ttl=TTL, owner_id="other"))
        await settle()
        world.broker.cut()
        assert [lease.state for lease in leases] == ["lost"] * 3
        await world.clock.pass_time(20)
        assert client.status.state == "ready"
        await (await asking).release()
        await world.clock.until(client.aclose())
    finally:
        logger.removeHandler(handler)
    assert errors and all(str(error) == "no space left" for error in errors)


@pytest.mark.asyncio
async def test_a_lease_that_the_program_has_lost_sight_of_is_reported(caplog: pytest.LogCaptureFixture) -> None:
    caplog.set_level(logging.DEBUG, "fitzwire")
    world = World()
    client = await world.connect()
    await client.lease.acquire("lease://a/b/1", ttl=TTL)
    gc.collect()
    await world.clock.pass_time(TTL)
    assert [record.message for record in caplog.records if "leaked" in record.message]
    await world.clock.until(client.aclose())


@pytest.mark.asyncio
async def test_a_client_that_nobody_closed_is_reported() -> None:
    world = World()
    client = await world.connect()
    engine = client._engine  # pyright: ignore[reportPrivateUsage]
    with pytest.warns(ResourceWarning, match="not closed"):
        del client
        gc.collect()
    await world.clock.until(engine.close())


@pytest.mark.asyncio
async def test_a_source_that_returns_no_token_is_a_failed_attempt() -> None:
    world = World()
    token: Any = "good"

    def source() -> str:
        return token

    async def slow_source() -> str:
        return token

    for ask in (source, slow_source):
        client = await world.connect(token=ask)
        for bad in (None, 7, "x" * 100_000, "\ud800"):
            token = bad
            world.broker.cut()
            await world.clock.pass_time(20)
            assert client.status.state == "reconnecting"
            assert "token source: config.invalid: a token must be a string" in str(client.status.reason)
            token = "good"
            await world.clock.pass_time(20)
            assert client.status.state == "ready"
        await world.clock.until(client.aclose())
    for bad in (7, "x" * 100_000):
        with pytest.raises(ConfigError):
            await world.connect(token=bad)


@pytest.mark.asyncio
async def test_a_source_whose_own_task_was_cancelled_is_a_failed_attempt() -> None:
    world = World()
    cancelled = False

    async def work() -> str:
        if cancelled:
            task = asyncio.ensure_future(asyncio.Event().wait())
            task.cancel()
            await task
        return "token"

    async def dial(address: Any, receiver: Receiver, options: Any) -> Transport:
        await work()
        return await world.broker.dial(address, receiver, options)

    for token, way in ((work, world.dial), (None, dial)):
        client = await connect(world.broker.url, clock=world.clock, token=token, dial=way)
        cancelled = True
        world.broker.cut()
        await world.clock.pass_time(20)
        assert client.status.state == "reconnecting"
        assert "it was cancelled" in str(client.status.reason)
        cancelled = False
        await world.clock.pass_time(20)
        assert client.status.state == "ready"
        await world.clock.until(client.aclose())


@pytest.mark.asyncio
async def test_clients_can_be_opened_together() -> None:
    world = World()
    options: Any = {"dial": world.dial, "clock": world.clock}
    for client in await asyncio.gather(connect(world.broker.url, **options), connect(world.broker.url, **options)):
        await world.clock.until(client.aclose())


class Late(Clock):
    """A clock whose timers do not come, as when the machine has slept (L-104)."""

    time = 0.0

    def now(self) -> float:
        return self.time

    def call_later(self, delay: float, callback: Callable[[], object]) -> Callable[[], None]:
        return lambda: None


@pytest.mark.asyncio
async def test_what_is_over_says_so_although_no_timer_comes() -> None:
    clock, broker = Late(), Network(ManualClock())
    client = await connect(broker.url, dial=broker.dial, clock=clock)
    lease = await client.lease.acquire("lease://a/b/1", ttl=10)
    observer = client.lease.observe("lease://**")
    await observer.ready()
    assert (lease.state, observer.status.state) == ("held", "ready")
    clock.time += 10
    assert (lease.state, observer.status.state) == ("lost", "ready")
    clock.time += 60
    inventory = observer.snapshot()
    assert inventory is not None and inventory.stale
    assert observer.status.state == "stale"
    await client.aclose()


@pytest.mark.asyncio
async def test_a_program_can_give_up_its_connection() -> None:
    world = World()
    world.broker.refuse(True)
    connecting = asyncio.ensure_future(world.connect(wait_for_broker=True))
    await world.clock.pass_time(30)
    connecting.cancel()
    with pytest.raises(asyncio.CancelledError):
        await connecting
    assert world.clock.pending == 0
    with pytest.raises(FitzError):
        await world.connect()
