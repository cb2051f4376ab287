from __future__ import annotations

import asyncio
from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager

import pytest
from network import Network
from raw import sub_ended

from fitzwire import Client, FitzError, Notice, NoticeEvent, NoticeGap, NoticeSubscription, SubscriptionLost, connect
from fitzwire._client import engine_of
from fitzwire._gen.bounds import SDK_PUBLISH_WINDOW_BYTES
from fitzwire.testing import ManualClock, settle

pytestmark = pytest.mark.asyncio

ROUTE = "notice://a/b"


@asynccontextmanager
async def world() -> AsyncGenerator[tuple[ManualClock, Network, Client, Client]]:
    """A client that faults reach and one that they do not, which leave no timer and no task."""
    clock, tasks = ManualClock(), asyncio.all_tasks()
    broker = Network(clock)
    client = await connect(broker.url, dial=broker.dial, clock=clock)
    other = await connect(broker.url, dial=broker.dial_direct, clock=clock)
    try:
        yield clock, broker, client, other
    finally:
        await clock.until(asyncio.gather(client.aclose(), other.aclose()))
    assert (clock.pending, asyncio.all_tasks()) == (0, tasks)


async def read(subscription: NoticeSubscription, count: int) -> list[NoticeEvent]:
    return [await anext(subscription) for _ in range(count)]


@pytest.mark.parametrize("lack", ["room", "session"])
async def test_waiting_publishes_keep_order_and_bodies_and_a_cancelled_one_is_not_sent(lack: str) -> None:
    async with world() as (clock, broker, client, other), other.notice.subscribe(ROUTE) as seen:
        broker.black_hole(True)
        if lack == "room":
            for _ in range(16):
                await client.notice.publish("notice://a/filler", bytes(SDK_PUBLISH_WINDOW_BYTES // 16))
        else:
            broker.cut()
        body = bytearray(b"1")

        async def twice() -> None:
            await client.notice.publish(ROUTE, body)
            await client.notice.publish(ROUTE, "ü")

        first = asyncio.create_task(twice())
        cancelled, second, third = (asyncio.create_task(client.notice.publish(ROUTE, text)) for text in "x23")
        flush = asyncio.create_task(client.notice.flush())
        await settle()
        assert client.stats().queued == 4 and not flush.done()
        body[0] = 0
        cancelled.cancel()
        broker.black_hole(False)
        await clock.until(asyncio.gather(first, second, third, flush))
        assert await clock.until(read(seen, 4)) == [Notice(ROUTE, text.encode()) for text in "123ü"]
        assert client.stats().queued == 0


async def test_a_burst_overflows_only_the_reader_that_does_not_keep_up() -> None:
    async with world() as (_, broker, client, other):
        fast, slow = await client.notice.subscribe(ROUTE), await client.notice.subscribe(ROUTE, buffer=2)
        notices = [Notice(ROUTE, b"%d" % number) for number in range(3000)]
        reading = asyncio.create_task(read(fast, len(notices)))
        broker.black_hole(True)
        for notice in notices:
            await other.notice.publish(ROUTE, notice.body)
        await settle()
        broker.black_hole(False)
        await settle()
        assert reading.result() == notices
        assert await read(slow, 3) == [NoticeGap("overflow", 2998), *notices[-2:]]


@pytest.mark.parametrize(("work", "count"), [(0, 300), (0.1, 2)])
async def test_a_loop_of_publishes_lets_the_event_loop_run(work: float, count: int) -> None:
    async with world() as (clock, _, client, _):
        turned = asyncio.Event()
        asyncio.get_running_loop().call_soon(turned.set)
        for _ in range(count):
            clock.advance(work)
            await client.notice.publish(ROUTE, b"")
        assert turned.is_set()


async def test_all_flushes_that_wait_for_a_session_learn_of_its_end() -> None:
    async with world() as (_, broker, client, _):
        broker.black_hole(True)
        await client.notice.publish(ROUTE, b"")
        cancelled, *flushes = (asyncio.create_task(client.notice.flush()) for _ in range(3))
        await settle()
        cancelled.cancel()
        broker.cut()
        for flush in flushes:
            with pytest.raises(FitzError, match="confirmed all"):
                await flush
        assert await client.notice.flush() == []


async def test_a_cancelled_read_takes_nothing_and_a_dropped_subscription_ends() -> None:
    async with world() as (_, _, client, _):
        subscription = await client.notice.subscribe(ROUTE)
        reading = asyncio.create_task(read(subscription, 1))
        await settle()
        await client.notice.publish(ROUTE, b"1")
        reading.cancel()
        assert await anext(subscription) == Notice(ROUTE, b"1")
        del subscription, reading
        await settle()
        assert client.stats().registrations == 0


async def test_close_ends_a_publish_that_waits_and_a_subscription_that_is_being_restored() -> None:
    async with world() as (_, broker, client, _):
        subscription = await client.notice.subscribe(ROUTE)
        session = await engine_of(client).ready()
        [(domain, id)] = session.registrations._by_id  # pyright: ignore[reportPrivateUsage]
        session.received(sub_ended(domain, id))
        assert await anext(subscription) == NoticeGap("subscription_ended", 0)
        broker.cut()
        waiting = asyncio.create_task(client.notice.publish(ROUTE, b""))
        await settle()
        await client.aclose()
        with pytest.raises(FitzError, match="was closed"):
            await waiting
        with pytest.raises(SubscriptionLost, match="client_closed"):
            await anext(subscription)
