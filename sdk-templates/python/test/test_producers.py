"""Sends and outboxes in outages, under load and at their limits."""

from __future__ import annotations

import asyncio
from typing import Any

import pytest
from faults import faulty
from fitzd import fitzd
from network import Network
from test_bulk import stalled
from test_durable import connected, route
from test_queue import PARENT, TRACE, Propagating

from fitzwire import Client, Commit, FitzError, OutboxCounts, OutboxInDoubt, QueueEntry, connect
from fitzwire._gen.bounds import QUEUE_BATCH_MAX, SDK_PUBLISH_WINDOW_BYTES
from fitzwire._gen.defaults import IN_FLIGHT, QUEUE
from fitzwire._gen.queue import QUEUE_ENQUEUE
from fitzwire.testing import ManualClock

pytestmark = pytest.mark.asyncio


async def bodies(client: Client, queue: str) -> list[bytes]:
    return [one.body async for one in client.queue.peek(queue)]


@pytest.mark.parametrize(
    ("in_doubt", "counts", "logged"),
    [("resend", OutboxCounts(accepted=1, resent=1), "outbox resends"), ("drop", OutboxCounts(unknown=1), "abandoned")],
)
async def test_an_outbox_outlasts_its_key(
    broker: dict[str, str], caplog: pytest.LogCaptureFixture, in_doubt: OutboxInDoubt, counts: OutboxCounts, logged: str
) -> None:
    async with faulty(broker) as (client, faults):
        outbox = client.queue.outbox(route("queue"), level="accepted", in_doubt=in_doubt)
        faults.tap.deaf = True
        await outbox.put("")
        await faults.tap.dropped.wait()
        faults.tap.close()
        await faults.reconnect(after=130)
        assert await outbox.drain() == counts
    assert logged in caplog.text


async def test_closing_flushes_an_outbox_or_fails(broker: dict[str, str], caplog: pytest.LogCaptureFixture) -> None:
    queue = route("queue")
    async with connected(broker) as client:
        outbox = client.queue.outbox(queue, level="accepted")
        for _ in range(200):
            await outbox.put(bytes(1000))
    async with faulty(broker) as (client, faults):
        assert (len(await bodies(client, queue)), caplog.text) == (200, "")
        faults.tap.close()
        await faults.events["fitz.connection_lost"].get()
        await client.queue.outbox(queue).put("")
        with pytest.raises(FitzError, match=r"outbox\.abandoned"):
            await client.aclose()
    assert "outbox abandoned messages (count 1)" in caplog.text


async def test_an_outbox_splits_a_batch_that_exceeds_its_queue() -> None:
    queue, received = route("queue"), list[int]()
    with fitzd("fitzd", "--limit=queue_depth_max=4") as broker:
        async with connect(f"tcp://{broker['tcp']}") as client:
            outbox = client.queue.outbox(queue, level="accepted")
            await asyncio.gather(*(outbox.put(str(number)) for number in range(10)))
            while len(received) < 10:
                [message] = await client.queue.receive(queue, wait=60)
                received.append(int(message.body))
                await message.complete()
            assert (received, await outbox.drain()) == (list(range(10)), OutboxCounts(accepted=10))


@pytest.mark.parametrize(("key", "outage", "resent"), [("request", 9, True), ("request", 10, False), ("", 1, False)])
async def test_only_a_recent_keyed_send_is_resent(broker: dict[str, str], key: str, outage: int, resent: bool) -> None:
    queue = route("queue")
    async with faulty(broker, request_timeout=60) as (client, faults):
        faults.tap.deaf = True
        sending = asyncio.gather(client.queue.send(queue, "a", key=key), return_exceptions=True)
        await faults.tap.dropped.wait()
        faults.tap.close()
        await faults.reconnect(after=outage)
        [result] = await sending
        assert getattr(result, "outcome", "stored") == ("stored" if resent else "unknown")
        assert (len(faults.tap.requests(QUEUE_ENQUEUE)), await bodies(client, queue)) == (resent, [b"a"])


async def test_nothing_is_written_to_a_session_that_timed_out_in_a_freeze(broker: dict[str, str]) -> None:
    async with faulty(broker) as (client, faults):
        old, reconnecting = faults.tap, asyncio.create_task(faults.reconnect())
        faults.clock.freeze(35)
        await client.queue.send(route("queue"), "")
        await reconnecting
        assert old.requests(QUEUE_ENQUEUE) == []


async def test_sends_beyond_the_queue_wait_in_order_unless_the_program_set_its_limit(broker: dict[str, str]) -> None:
    queue, sent = route("queue"), [b"%d" % number for number in range(IN_FLIGHT + QUEUE + 50)]
    async with connected(broker) as client:
        await asyncio.gather(*(client.queue.send(queue, body) for body in sent))
        assert await bodies(client, queue) == sent
    async with connected(broker, queue=QUEUE) as client:
        results = await asyncio.gather(*(client.queue.send(queue, body) for body in sent), return_exceptions=True)
        assert [one.code for one in results if isinstance(one, FitzError)] == ["request.overload"] * 50


async def test_publishes_beyond_the_queue_wait_in_order() -> None:
    sent = [b"%1000d" % number for number in range(SDK_PUBLISH_WINDOW_BYTES // 1000 + QUEUE + 50)]
    broker = Network(clock := ManualClock())
    async with (
        connect(broker.url, dial=broker.dial, clock=clock) as client,
        client.notice.subscribe("notice://a/b/c", buffer=len(sent)) as notices,
    ):
        await asyncio.gather(*(client.notice.publish("notice://a/b/c", body) for body in sent))
        assert [getattr(await anext(notices), "body", None) for _ in sent] == sent


async def test_a_send_that_is_held_back_until_its_timeout_is_an_overload() -> None:
    clock = ManualClock()
    async with stalled(clock, in_flight=1) as (client, _):
        sends = (client.queue.send("queue://a/b/c", "") for _ in range(QUEUE + 2))
        *_, last = await clock.until(asyncio.gather(*sends, return_exceptions=True))
        assert isinstance(last, FitzError)
        assert (last.code, last.outcome, clock.now()) == ("request.overload", "rejected", 10)


@pytest.mark.parametrize("sizes", [[30_000] * 3, [16 << 10] * 256, [1, 70_000, 30_000, 40_000, 30_000, 30_000]])
async def test_batches_and_commits_of_any_shape_carry_the_trace(broker: dict[str, str], sizes: list[int]) -> None:
    queue, commit = route("queue"), Commit()
    entries = [QueueEntry(bytes([index]) * size) for index, size in enumerate(sizes)]
    for entry in entries:
        commit.send(queue, entry)
    TRACE.set(PARENT)
    async with connected(broker, hooks=Propagating()) as client:
        await client.queue.send_many(queue, entries, key="request")
        assert (await client.queue.send_many(queue, entries, key="request")).duplicate
        assert len(await client.commit(commit)) == len(entries)
        outbox = client.queue.outbox(queue, level="accepted")
        await outbox.wait(await outbox.put_entry(entries[1]), "accepted")
        for entry in *entries, *entries, entries[1]:
            [message] = await client.queue.receive(queue, reservation=600)
            assert (message.body, message.headers) == (entry.body, {"traceparent": PARENT})


async def test_invalid_sends_fail_early_and_say_what_to_change(broker: dict[str, str]) -> None:
    queue = route("queue")
    order: Any = {"order": 17}
    async with faulty(broker) as (client, faults):
        tap, written = faults.tap, len(faults.tap.sent)
        for sending, text in [
            (client.queue.send(queue, order), "body must be bytes or str, not dict: serialize it"),
            (client.queue.send("queue://emails", ""), 'has 3 parts after "queue://", for example'),
            (client.queue.send_many(queue, [QueueEntry("")] * (QUEUE_BATCH_MAX + 1)), "queue_batch_max"),
            (client.queue.send_many(queue, [QueueEntry(bytes(30_000))] * 200), "batch_upload_bytes_max"),
            (client.queue.send_many(queue, [QueueEntry(bytes(30_000))] * 3, key="k" * 200), "queue_key_bytes_max"),
        ]:
            with pytest.raises(FitzError, match=f"config.invalid.*{text}"):
                await sending
        assert (faults.tap, len(tap.sent)) == (tap, written)
