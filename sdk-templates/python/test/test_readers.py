from __future__ import annotations

import asyncio
import socket
from typing import Any

import pytest

from fitzwire import FitzError, Receiver, Transport, connect
from fitzwire._core.transport import Tcp
from fitzwire.testing import ManualClock, TestBroker, settle

SELECTOR = "lease://a/b/*"


@pytest.mark.asyncio
async def test_a_cancelled_read_does_not_end_a_listing_silently() -> None:
    clock = ManualClock()
    broker = TestBroker(clock)

    async def cancel_a_read() -> None:
        broker.black_hole(True)
        reading = asyncio.ensure_future(anext(listing))
        await settle()
        assert reading.cancel()
        await settle()
        broker.black_hole(False)

    async with connect(broker.url, dial=broker.dial, clock=clock) as client:
        kept = [await client.lease.acquire(f"lease://a/b/{number}", ttl=60) for number in range(3)]
        listing = aiter(client.lease.list(SELECTOR, page_size=1))
        await cancel_a_read()
        assert (await anext(listing)).route == kept[0].route
        await cancel_a_read()
        with pytest.raises(FitzError, match="cursor"):  # the broker has served that page (L-64)
            await anext(listing)


class Relay:
    """Sends on what it receives."""

    to: Transport

    def __init__(self) -> None:
        self.ended = asyncio.Event()

    def received(self, message: bytes) -> None:
        self.to.send(message)

    def closed(self, cause: Exception | None) -> None:
        self.to.close()
        self.ended.set()


@pytest.mark.asyncio
async def test_a_reader_that_keeps_up_survives_a_burst() -> None:
    clock, loop = ManualClock(), asyncio.get_running_loop()
    broker, up, down = TestBroker(clock), Relay(), Relay()

    async def dial(address: Any, receiver: Receiver, options: Any) -> Transport:
        near, far = socket.socketpair()
        up.to = await broker.dial_direct(address, down, options)
        _, down.to = await loop.create_connection(lambda: Tcp(address, up, options.max_frame), sock=far)
        _, connection = await loop.create_connection(lambda: Tcp(address, receiver, options.max_frame), sock=near)
        return connection

    async with (
        connect(broker.url, dial=broker.dial, clock=clock) as holder,
        connect(broker.url, dial=dial, clock=clock) as client,
    ):
        kept = [await holder.lease.acquire(f"lease://a/b/{number}", ttl=60) for number in range(3000)]
        async with client.lease.subscribe(SELECTOR) as subscription:
            broker.cut()
            assert {(await anext(subscription)).route for _ in kept} == {lease.route for lease in kept}
    await up.ended.wait()
