from __future__ import annotations

import asyncio

import pytest
from test_notice import world

from fitzwire import FitzError, RpcRequest
from fitzwire._gen.bounds import RPC_CANCEL_GRACE_MS, SDK_ANSWER_BYTES_MAX, SDK_FRAME_OVERHEAD, SDK_PUBLISH_WINDOW_BYTES
from fitzwire.testing import settle

pytestmark = pytest.mark.asyncio

ROUTE = "rpc://a/b"
LARGE = bytes(SDK_PUBLISH_WINDOW_BYTES // 16)


class Lingering:
    """A handler that answers a body at once. Without one it waits to be cancelled, and then until it may end."""

    def __init__(self) -> None:
        self.calls = 0
        self.may_end = asyncio.Event()

    async def __call__(self, request: RpcRequest) -> bytes:
        self.calls += 1
        if not request.body:
            with pytest.raises(asyncio.CancelledError):
                await asyncio.Event().wait()
            await self.may_end.wait()
        return request.body


async def test_an_answer_may_reach_its_bound_and_exceed_it_only_for_a_reader_that_keeps_up() -> None:
    count, frame = SDK_ANSWER_BYTES_MAX // len(LARGE), LARGE[SDK_FRAME_OVERHEAD:]

    async def handle(request: RpcRequest) -> bytes:
        for _ in range(count if request.body == b"more" else count - 1):
            await request.send(frame)
        return frame + request.body

    async with world() as (_, _, client, other), other.rpc.serve(ROUTE, handle):
        assert len(await client.rpc.call(ROUTE, "")) == count * len(frame)
        with pytest.raises(FitzError) as caught:
            await client.rpc.call(ROUTE, "1")
        assert (caught.value.code, caught.value.outcome) == ("request.overload", "unknown")
        assert sum([1 async for _ in client.rpc.stream(ROUTE, "more")]) == count + 1
        slow = client.rpc.stream(ROUTE, "more")
        for _ in range(count):
            await anext(slow)
            await settle()
        with pytest.raises(FitzError, match="overload"):
            await anext(slow)


async def test_a_cancelled_handler_keeps_its_credit_until_it_has_ended() -> None:
    handler = Lingering()
    async with world() as (clock, _, client, other):
        await other.rpc.serve(ROUTE, handler, concurrency=1)
        with pytest.raises(FitzError, match="no reply in time"):
            await clock.until(client.rpc.call(ROUTE, "", timeout=1))
        following = asyncio.create_task(client.rpc.call(ROUTE, "next"))
        await clock.pass_time(1)
        assert handler.calls == 1 and not following.done()
        handler.may_end.set()
        assert await clock.until(following) == b"next"


async def test_a_loop_of_sends_ends_when_its_caller_leaves() -> None:
    sent = 0

    async def handle(request: RpcRequest) -> None:
        nonlocal sent
        while sent < 1500:
            await request.send("")
            sent += 1

    async with world() as (_, _, client, other), other.rpc.serve(ROUTE, handle):
        async for _ in client.rpc.stream(ROUTE, ""):
            break
    assert sent < 1500


async def test_concurrent_sends_keep_their_order_and_a_cancelled_one_leaves_no_gap() -> None:
    async def handle(request: RpcRequest) -> None:
        sends = [asyncio.create_task(request.send(bytes([number]) + LARGE)) for number in range(40)]
        asyncio.get_running_loop().call_soon(sends[30].cancel)  # when it waits for the window
        await asyncio.wait(sends)

    async with world() as (_, _, client, other), other.rpc.serve(ROUTE, handle):
        assert [frame[0] async for frame in client.rpc.stream(ROUTE, "")] == [*range(30), *range(31, 40)]


async def test_a_call_that_is_given_up_behind_a_window_of_notices_is_never_sent() -> None:
    handler = Lingering()
    async with world() as (_, broker, client, other), other.rpc.serve(ROUTE, handler):
        broker.black_hole(True)
        for _ in range(16):
            await client.notice.publish("notice://a/b", LARGE)
        unwanted = asyncio.create_task(client.rpc.call(ROUTE, "never"))
        await settle()
        assert client.stats().queued == 1
        broker.black_hole(False)
        unwanted.cancel()
        assert (await client.rpc.call(ROUTE, "next"), handler.calls) == (b"next", 1)


async def test_a_handler_that_outlives_its_session_keeps_its_worker_away_and_close_waits_for_it() -> None:
    handler = Lingering()
    async with world() as (clock, broker, client, other):
        with pytest.raises(FitzError, match="route_not_registered"):
            await other.rpc.call(ROUTE, "")
        await client.rpc.serve(ROUTE, handler, concurrency=1)
        clock.call_later(1, broker.cut)
        with pytest.raises(FitzError, match="worker_not_found"):
            await clock.until(other.rpc.call(ROUTE, ""))
        await clock.pass_time(1)
        with pytest.raises(FitzError, match="route_not_registered"):
            await other.rpc.call(ROUTE, "")
        clock.call_later(0.1, handler.may_end.set)


async def test_a_stuck_handler_delays_the_next_session_of_its_worker_and_fails_no_call() -> None:
    handler = Lingering()
    async with world() as (clock, broker, client, other):
        await client.rpc.serve(ROUTE, handler, concurrency=1)
        began = clock.now()
        clock.call_later(1, broker.cut)
        calls = asyncio.gather(other.rpc.call(ROUTE, ""), other.rpc.call(ROUTE, "next"), return_exceptions=True)
        _, following = await clock.until(calls)
        handler.may_end.set()
        assert following == b"next" and clock.now() - began > RPC_CANCEL_GRACE_MS / 1000
