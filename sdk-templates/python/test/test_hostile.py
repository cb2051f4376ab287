from __future__ import annotations

import asyncio
import tracemalloc
from collections.abc import Awaitable, Callable
from typing import Any

import pytest
from network import Network
from schedule import Chance, schedules
from websockets.utils import accept_key

from fitzwire import Address, Client, FitzError, ProtocolError, Receiver, Transport, connect
from fitzwire._base.clock import sleep
from fitzwire._core.transport import Tcp, WebSocket
from fitzwire._gen.bounds import SDK_QUEUE_BYTES_MAX
from fitzwire.testing import ManualClock


class Changing:
    """Changes some messages of the broker, as long as it is wanted."""

    def __init__(self, receiver: Receiver, chance: Chance, wanted: Callable[[], bool]) -> None:
        self._receiver = receiver
        self._chance = chance
        self._wanted = wanted

    def received(self, message: bytes) -> None:
        chance = self._chance
        if self._wanted() and chance.one(5):
            changed = bytearray(message[: 1 + chance.below(len(message))] if chance.one(3) else message)
            for _ in range(1 + chance.below(4)):
                changed[chance.below(len(changed))] = 0xFF if chance.one(2) else chance.below(256)
            message = bytes(changed)
        self._receiver.received(message)

    def closed(self, cause: Exception | None) -> None:
        self._receiver.closed(cause)


async def use(client: Client, clock: ManualClock, chance: Chance, wanted: Callable[[], bool]) -> None:
    """Does everything that a client can do, and lets nothing fail but with an error of the SDK."""

    async def query() -> None:
        await client.lease.query("lease://a/b/1")

    async def hold() -> None:
        async with client.lease.acquire("lease://a/b/1", ttl=5):
            await sleep(clock, chance.random() * 9)

    async def listing() -> None:
        async for _ in client.lease.list("lease://a/**", page_size=1):
            if chance.one(9):
                break

    async def subscribe() -> None:
        async with client.lease.subscribe("lease://a/b/*") as subscription:
            stop = clock.call_later(chance.random() * 5, lambda: asyncio.ensure_future(subscription.aclose()))
            async for _ in subscription:
                pass
            stop()

    all: list[Callable[[], Awaitable[None]]] = [query, hold, listing, subscribe]
    while wanted():
        try:
            await chance.choice(all)()
        except FitzError:
            pass
        await sleep(clock, chance.random() * 0.5)


async def attack(clock: ManualClock, chance: Chance) -> None:
    broker, over = Network(clock), False

    def wanted() -> bool:
        return not over

    async def dial(address: Any, receiver: Receiver, options: Any) -> Transport:
        return await broker.dial(address, Changing(receiver, chance, wanted), options)

    client = await connect(broker.url, dial=dial, clock=clock, random=chance.random, wait_for_broker=True)
    other = await connect(broker.url, dial=broker.dial_direct, clock=clock)
    observer = client.lease.observe("lease://a/**")
    kept = [await other.lease.acquire(f"lease://a/c/{i}", ttl=3600) for i in range(5)]
    users = [asyncio.ensure_future(use(one, clock, chance, wanted)) for one in (client, client, client, other)]
    await sleep(clock, 60)
    over = True
    broker.cut()  # what the client believes of its session may be wrong for as long as it lives
    await sleep(clock, 60)
    await asyncio.gather(*users)
    inventory = observer.snapshot()
    assert inventory is not None
    assert [lease.route for lease in inventory] == [lease.route for lease in kept]
    await asyncio.gather(client.aclose(), other.aclose())


def test_whatever_bytes_a_broker_sends_a_client_fails_with_errors_of_the_sdk_and_recovers() -> None:
    async def run(chance: Chance) -> None:
        asyncio.get_running_loop().set_exception_handler(fail)
        clock = ManualClock()
        await clock.until(attack(clock, chance))
        assert clock.pending == 0
        assert defects == []

    defects: list[Any] = []

    def fail(_: Any, context: Any) -> None:
        defects.append(context)

    schedules(4, run)


class Wire(asyncio.Transport):
    """A network that delivers nothing."""

    closing = False
    written = 0

    def write(self, data: Any) -> None:
        self.written += len(data)

    def get_write_buffer_size(self) -> int:
        return self.written

    def pause_reading(self) -> None:
        pass

    def resume_reading(self) -> None:
        pass

    def is_closing(self) -> bool:
        return self.closing

    def close(self) -> None:
        self.closing = True

    def abort(self) -> None:
        self.closing = True


class Log:
    def __init__(self) -> None:
        self.messages: list[bytes] = []
        self.cause: Exception | None = None

    def received(self, message: bytes) -> None:
        self.messages.append(message)

    def closed(self, cause: Exception | None) -> None:
        self.cause = cause


MOST = 1000


def upgrade(connection: WebSocket) -> None:
    key = connection._protocol.key  # pyright: ignore[reportPrivateUsage]
    head = f"HTTP/1.1 101 \r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: {accept_key(key)}"
    connection.data_received(f"{head}\r\n\r\n".encode())


def open_websocket(wire: Wire) -> WebSocket:
    connection = WebSocket(Address(websocket=True, tls=False, host="localhost", port=1, path="/"), Log(), MOST)
    connection.connection_made(wire)
    upgrade(connection)
    return connection


@pytest.mark.asyncio
@pytest.mark.parametrize("kind", [Tcp, WebSocket])
async def test_random_bytes_end_a_connection_and_nothing_else(kind: type[Tcp] | type[WebSocket]) -> None:
    address = Address(websocket=kind is WebSocket, tls=False, host="localhost", port=1, path="/")
    for seed in range(300):
        chance, log, wire = Chance(seed), Log(), Wire()
        connection = kind(address, log, MOST)
        connection.connection_made(wire)
        if isinstance(connection, WebSocket) and seed % 10:
            if seed % 3 == 0:
                connection.open.cancel()  # it is given up as the answer arrives
            upgrade(connection)
            assert connection.open.done()
        for _ in range(20):
            data = chance.randbytes(1 + chance.below(50))
            if not wire.closing:
                connection.data_received(b"\x00\x00" + data if chance.one(2) else b"\x82" + data)
        connection.connection_lost(None)
        assert all(0 < len(message) <= MOST for message in log.messages)


@pytest.mark.asyncio
async def test_a_message_that_is_too_large_ends_the_connection_before_it_has_arrived() -> None:
    address = Address(websocket=False, tls=False, host="localhost", port=1, path="")
    for length in (0, MOST + 1, 0xFFFFFFFF):
        log, wire = Log(), Wire()
        connection = Tcp(address, log, MOST)
        connection.connection_made(wire)
        connection.data_received(length.to_bytes(4, "big"))
        assert wire.closing
        connection.connection_lost(None)
        assert isinstance(log.cause, ProtocolError) and log.messages == []


@pytest.mark.asyncio
async def test_a_websocket_that_pings_and_never_reads_is_closed() -> None:
    wire = Wire()
    connection = open_websocket(wire)
    connection.data_received(b"\x89\x00")
    assert not wire.is_closing()
    wire.written = SDK_QUEUE_BYTES_MAX + 1
    connection.data_received(b"\x89\x00")
    assert wire.is_closing()


@pytest.mark.asyncio
async def test_empty_fragments_take_no_memory() -> None:
    connection = open_websocket(Wire())
    connection.data_received(b"\x02\x00")
    tracemalloc.start()
    growth: list[int] = []
    for _ in range(3):
        before, _ = tracemalloc.get_traced_memory()
        for _ in range(2000):
            connection.data_received(b"\x00\x00" * 10)
        growth.append(tracemalloc.get_traced_memory()[0] - before)
    tracemalloc.stop()
    # tracemalloc also counts other threads and finalizers. Only the connection's own growth repeats.
    assert min(growth) < 50_000


@pytest.mark.asyncio
async def test_a_burst_before_the_end_of_a_connection_arrives_whole() -> None:
    log = Log()
    connection = Tcp(Address(websocket=False, tls=False, host="localhost", port=1, path=""), log, MOST)
    connection.connection_made(Wire())
    connection.data_received((MOST.to_bytes(4, "big") + bytes(MOST)) * 100)
    connection.eof_received()
    assert len(log.messages) == 100
