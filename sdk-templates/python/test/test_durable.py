"""What the conformance suite cannot see of KV, queues and streams in Python, with a real broker."""

from __future__ import annotations

import asyncio
import gc
import os
from collections.abc import AsyncGenerator, Awaitable, Callable
from contextlib import asynccontextmanager
from itertools import count
from typing import Any

import pytest

from fitzwire import Client, FitzError, KvChange, QueueMessage, StreamEntry, connect
from fitzwire._lease.handle import lease_lost
from fitzwire.testing import ManualClock

pytestmark = pytest.mark.asyncio


def route(scheme: str) -> str:
    return f"{scheme}://durable/test/{os.urandom(8).hex()}"


@asynccontextmanager
async def connected(broker: dict[str, str], **options: Any) -> AsyncGenerator[Client]:
    """A client whose time stands still, and which leaves no timer, no task and no error that nobody has looked at."""
    clock, tasks = ManualClock(), asyncio.all_tasks()
    unseen: list[dict[str, Any]] = []
    asyncio.get_running_loop().set_exception_handler(lambda _, context: unseen.append(context))
    async with connect(f"tcp://{broker['tcp']}", clock=clock, **options) as client:
        yield client
    gc.collect()
    assert (clock.pending, asyncio.all_tasks(), unseen) == (0, tasks, [])


class Interrupted:
    """Awaits work, and cancels its task at the nth time that it waits."""

    def __init__(self, work: Awaitable[object], nth: int) -> None:
        self._work = work
        self._nth = nth

    def __await__(self) -> Any:
        steps, task = self._work.__await__(), asyncio.current_task()
        assert task is not None
        try:
            for _ in range(self._nth):
                yield next(steps)
        except StopIteration:
            return
        asyncio.get_running_loop().call_soon(task.cancel)
        yield from steps
        yield from asyncio.sleep(0).__await__()  # it may have had nothing more to wait for


async def cancelled_everywhere(work: Callable[[], Awaitable[object]]) -> AsyncGenerator[None]:
    """Runs work again and again, cancelled at one further await each time, until it reaches its end."""

    async def run(nth: int) -> None:
        await Interrupted(work(), nth)

    for nth in count():
        task = asyncio.create_task(run(nth))
        await asyncio.wait([task])
        if not task.cancelled():
            assert nth > 1
            task.result()
            return
        yield


async def settled(client: Client) -> None:
    """Returns when the broker has answered everything, also what the client sends for a late reply."""
    while client.stats().pending:
        await client.lease.query("lease://durable/test/barrier")


@pytest.mark.parametrize("in_flight", [1, 256])
async def test_an_update_that_is_cancelled_anywhere_is_whole_and_frees_its_route(
    broker: dict[str, str], in_flight: int
) -> None:
    keys, values = route("kv"), count()

    async def update() -> None:
        value = str(next(values))
        async with client.kv.update(keys) as tx:
            await tx.put("a", value)
            await tx.get("a")
            await tx.put("b", value)
            await tx.put("c", value)

    async with connected(broker, in_flight=in_flight) as client:
        async for _ in cancelled_everywhere(update):
            await settled(client)
            found = [pair.value async for pair in client.kv.scan(keys)]
            assert found == found[:1] * 3
            await is_free(client.kv.delete(keys, "none"), client)


async def is_free(write: Awaitable[object], client: Client) -> None:
    """A write that had to wait for its turn would wait for ever, because the time stands still."""
    async with asyncio.timeout(60):
        await write
    assert client.stats().queued == 0


async def test_an_append_that_is_cancelled_anywhere_is_whole_and_frees_its_log(broker: dict[str, str]) -> None:
    log = route("stream")
    async with connected(broker) as client:
        async for _ in cancelled_everywhere(lambda: client.stream.append(log, StreamEntry("a"), StreamEntry("b"))):
            await settled(client)
            assert (await client.stream.info(log)).next % 2 == 0
            await is_free(client.stream.append(log), client)


async def test_writes_that_wait_to_be_sent_keep_their_order_and_a_drain_waits_for_them(broker: dict[str, str]) -> None:
    routes, begun, draining = [route("kv") for _ in range(4)], asyncio.Barrier(5), asyncio.Event()

    async def update(keys: str) -> None:
        async with client.kv.update(keys) as tx:
            await begun.wait()
            await draining.wait()
            await asyncio.gather(*(tx.put("last", str(number)) for number in range(20)))

    async with connected(broker, in_flight=4, queue=4) as client:
        updates = asyncio.gather(*map(update, routes))
        await begun.wait()
        asyncio.get_running_loop().call_soon(draining.set)
        await client.drain()
        await updates
    async with connected(broker) as client:
        assert [await client.kv.get(keys, "last") for keys in routes] == [b"19"] * 4


async def test_an_error_of_the_block_stays_as_it_is_and_leaves_no_write_behind(broker: dict[str, str]) -> None:
    keys, lost = route("kv"), lease_lost("lease://a/b/c", "expired")
    async with connected(broker) as client:
        with pytest.raises(FitzError) as caught:
            async with client.kv.update(keys) as tx:
                await tx.put("a", "1")
                await tx.put("b", "2")
                raise lost
        assert caught.value is lost
        assert await client.kv.get(keys, "a") is None


async def test_a_value_of_another_type_fails_the_transaction_also_when_that_is_caught(broker: dict[str, str]) -> None:
    keys = route("kv")
    number: Any = 1
    async with connected(broker) as client:
        with pytest.raises(FitzError, match=r"config\.invalid: value"):
            async with client.kv.update(keys) as tx:
                await tx.put("a", "1")
                with pytest.raises(FitzError):
                    await tx.put("b", number)
        assert await client.kv.get(keys, "a") is None
        with pytest.raises(FitzError, match="types must be a list, not str"):
            await anext(aiter(client.stream.read("stream://**", types="ordered")))


async def test_an_entry_of_another_type_is_invalid(broker: dict[str, str]) -> None:
    text: Any = "text"
    async with connected(broker) as client:
        with pytest.raises(FitzError, match="entry must be a StreamEntry, not str"):
            await client.stream.append(route("stream"), text)
        with pytest.raises(FitzError, match="entry must be a ScheduleEntry, not str"):
            await client.schedule.create(text)


async def test_the_log_shows_where_a_handler_has_failed(
    broker: dict[str, str], caplog: pytest.LogCaptureFixture
) -> None:
    queue, called = route("queue"), asyncio.Event()

    async def mistaken(_: QueueMessage) -> None:
        called.set()
        raise KeyError(0)

    async with connected(broker) as client:
        await client.queue.send(queue, "")
        async with client.queue.consume(queue, mistaken):
            await called.wait()
    assert "in mistaken" in caplog.text


async def test_loops_that_are_left_end_what_they_hold_and_a_reader_goes_on(broker: dict[str, str]) -> None:
    keys, log = route("kv"), route("stream")
    async with connected(broker) as client:
        await client.kv.put(keys, "a", "1")
        await client.stream.append(log, StreamEntry("first"), StreamEntry("second"))
        reader = client.stream.follow(log)
        for body in (b"first", b"second"):
            async for record in reader:
                assert record.body == body
                break
        async for _ in client.kv.watch_prefix(keys, ""):
            break
        async for _ in client.kv.scan(keys):
            break
        await client.kv.get(keys, "a")  # in which the event loop closes the generators
        assert client.stats().registrations == 0
        await is_free(client.drain(), client)


async def test_a_watched_prefix_is_bounded(broker: dict[str, str], monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("fitzwire._kv.watch.OBS_VIEW_ITEMS_MAX", 1)
    keys = route("kv")
    async with connected(broker) as client:
        await client.kv.put(keys, "a", "1")
        changes = client.kv.watch_prefix(keys, "")
        assert await anext(changes) == [KvChange(b"a", b"1")]
        await client.kv.put(keys, "b", "2")
        with pytest.raises(FitzError, match="view_too_large"):
            await anext(changes)
        assert client.stats().registrations == 0


async def test_a_cancelled_end_of_a_block_cancels_a_handler_once(broker: dict[str, str]) -> None:
    jobs = route("queue")
    running, cleaning, cleaned = asyncio.Event(), asyncio.Event(), asyncio.Event()

    async def handle(_: QueueMessage) -> None:
        try:
            running.set()
            await asyncio.Event().wait()
        finally:
            cleaning.set()
            await client.kv.get(route("kv"), "a")  # a second cancellation would end this
            cleaned.set()

    async with connected(broker) as client:
        await client.queue.send(jobs, "")
        consumer = await client.queue.consume(jobs, handle)
        await running.wait()
        with pytest.raises(TimeoutError):
            async with asyncio.timeout(0), consumer:
                pass
        await cleaning.wait()
        await consumer.aclose()
        await consumer.wait()
        assert cleaned.is_set()
