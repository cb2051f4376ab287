"""Times, results, progress and waits of jobs, with a real broker."""

from __future__ import annotations

import asyncio
from datetime import UTC, datetime, timedelta
from math import inf, nan
from typing import Any

import pytest
from faults import faulty
from fitzd import fitzd
from test_durable import connected, route

from fitzwire import Commit, ConfigError, FitzError, OutboxCounts, QueueEntry, QueueMessage, sync
from fitzwire._gen.bounds import (
    QUEUE_DELAY_SECS_MAX,
    QUEUE_PROGRESS_BYTES_MAX,
    QUEUE_RESULT_BYTES_MAX,
    QUEUE_VALUE_BYTES_MAX,
)
from fitzwire._gen.commit import COMMIT_APPLY
from fitzwire._gen.queue import QUEUE_ENQUEUE, QUEUE_ENQUEUE_BATCH, QUEUE_SETTLE, QUEUE_WAIT, QueueOutcome
from fitzwire.testing import settle

HOUR = timedelta(hours=1)


@pytest.mark.asyncio
async def test_a_delay_is_rounded_up_and_split_without_the_noise_of_floats(broker: dict[str, str]) -> None:
    splits: dict[float | timedelta, tuple[int | None, int | None]] = {
        timedelta(0): (None, None),
        1e-9: (None, 1),
        0.1 + 0.2: (None, 300),
        0.9991: (1, None),
        30 * 1.07: (32, 100),
        timedelta(seconds=2, microseconds=1): (2, 1),
        17_000_000.006: (17_000_000, 6),
        QUEUE_DELAY_SECS_MAX: (QUEUE_DELAY_SECS_MAX, None),
    }
    async with faulty(broker) as (client, faults):
        for delay in splits:
            await client.queue.send(route("queue"), "", delay=delay)
        for wrong in list[Any]([-0.001, nan, inf, QUEUE_DELAY_SECS_MAX + 0.001, "1"]):
            with pytest.raises(ConfigError, match=r"queue\.submit .*expires_after must be from 0 s to 31536000 s"):
                await client.queue.submit(route("queue"), "", expires_after=wrong)
        assert [(one.delay, one.delay_fraction) for one in faults.tap.requests(QUEUE_ENQUEUE)] == list(splits.values())


@pytest.mark.asyncio
async def test_every_way_of_sending_an_entry_keeps_its_milliseconds(broker: dict[str, str]) -> None:
    queue, entry = route("queue"), QueueEntry("", delay=600.25, expires_after=600.5)
    async with faulty(broker) as (client, faults):
        await client.queue.send_many(queue, [entry])
        await client.queue.submit_many(queue, [entry])
        await client.commit(Commit().send(queue, entry))
        outbox = client.queue.outbox(queue, level="accepted")
        await outbox.put_entry(entry)
        await outbox.drain()
        assert (await client.queue.info(queue)).delayed == 4
        sent = [one.entries[0] for one in faults.tap.requests(QUEUE_ENQUEUE_BATCH)]
        sent += [one.parts[0] for one in faults.tap.requests(COMMIT_APPLY)]
    times = [(one.delay, one.delay_fraction, one.expires_after, one.expires_after_fraction) for one in sent]
    assert times == [(600, 250, 600, 500)] * 4


@pytest.mark.asyncio
async def test_an_outbox_rejects_what_would_end_it_and_counts_the_options(broker: dict[str, str]) -> None:
    later = datetime.now(UTC) + HOUR
    mistakes: dict[str, dict[str, Any]] = {
        "longer than delay": {"delay": 1.5, "expires_after": 1.5},
        "must be longer": {"delay": 1, "expires_after": 0.5},
        "combined with a delay": {"delay": 0.5, "run_at": later},
        "end after run_at": {"expires_after": 60, "run_at": later},
        "queue_delay_secs_max": {"run_at": later + timedelta(days=366)},
        "needs a unique key": {"replace": True},
        "priority: must be from -100 to 100": {"priority": 101},
        "queue_unique_bytes_max": {"unique": "u" * 129},
        "group: must be a str, not int$": {"group": 7},
    }
    async with connected(broker) as client:
        outbox = client.queue.outbox(route("queue"), level="accepted", full="drop", max_bytes=9)
        for text, options in mistakes.items():
            with pytest.raises(ConfigError, match=text):
                await outbox.put_entry(QueueEntry("", **options))
        await outbox.put_entry(QueueEntry("", delay=1.5, expires_after=1.501, group="group"))
        await outbox.put_entry(QueueEntry("", unique="fifth"))
        await outbox.put_entry(QueueEntry("", run_at=later, expires_after=2 * HOUR))
        assert await outbox.drain() == OutboxCounts(accepted=2, dropped=1)


@pytest.mark.asyncio
async def test_large_results_are_split_into_settles_that_fit(broker: dict[str, str]) -> None:
    queue, count = route("queue"), 12
    together = asyncio.Barrier(count + 1)

    async def handle(message: QueueMessage) -> None:
        message.set_result("replaced")
        message.set_result(message.body * QUEUE_RESULT_BYTES_MAX)
        await together.wait()

    async with connected(broker) as client:
        receipt = await client.queue.send_many(queue, [QueueEntry(bytes([n]), keep_finished=60) for n in range(count)])
        async with client.queue.consume(queue, handle, concurrency=count):
            await together.wait()
        results = [(await client.queue.get(queue, receipt.first_id + n)).result for n in range(count)]
    assert results == [bytes([n]) * QUEUE_RESULT_BYTES_MAX for n in range(count)]


@pytest.mark.asyncio
async def test_only_a_completion_or_a_commit_carries_the_result(broker: dict[str, str]) -> None:
    queue = route("queue")
    async with faulty(broker) as (client, faults):
        await client.queue.send_many(queue, [QueueEntry("", keep_finished=60)] * 3)
        completed, committed, rejected = messages = await client.queue.receive(queue, count=3)
        for message in messages:
            with pytest.raises(ConfigError, match="queue_value_bytes_max"):
                message.set_result(bytes(QUEUE_VALUE_BYTES_MAX + 1))
            await message.progress("x" * (QUEUE_PROGRESS_BYTES_MAX + 1))
            assert (await client.queue.get(queue, message.id)).progress == "x" * QUEUE_PROGRESS_BYTES_MAX
            message.set_result("done")
        await completed.complete()
        await committed.commit(Commit())
        await rejected.reject("hopeless")
        for message in messages:
            with pytest.raises(FitzError, match=r"handle\.stale"):
                message.set_result("late")
            with pytest.raises(FitzError, match=r"handle\.stale"):
                await message.progress("late")
        records = [await client.queue.get(queue, message.id) for message in messages]
        assert [(one.state, one.result) for one in records] == [("completed", b"done")] * 2 + [("dead", b"")]
        assert [one.settlements[0].result for one in faults.tap.requests(QUEUE_SETTLE)] == [b"done", None]
        assert [one.parts[-1].token is not None for one in faults.tap.requests(COMMIT_APPLY)] == [True]
        assert rejected.max_attempts is None


@pytest.mark.asyncio
async def test_a_result_must_fit_the_brokers_frames() -> None:
    queue, most = route("queue"), 8192
    with fitzd("fitzd", f"--limit=frame_recv_max={most}") as broker:
        async with connected(broker) as client:
            await client.queue.send(queue, "", keep_finished=60)
            [message] = await client.queue.receive(queue)
            largest = bytes(most - len(queue) - 85)
            with pytest.raises(ConfigError, match="frame_recv_max"):
                message.set_result(largest + b"x")
            message.set_result(largest)
            await message.complete()
            assert (await client.queue.get(queue, message.id)).result == largest


@pytest.mark.asyncio
async def test_a_long_handler_reports_its_progress_after_a_reconnect(broker: dict[str, str]) -> None:
    queue, begun, finish = route("queue"), asyncio.Queue[QueueMessage](), asyncio.Event()

    async def handle(message: QueueMessage) -> None:
        begun.put_nowait(message)
        await finish.wait()

    async with faulty(broker) as (client, faults):
        await client.queue.send(queue, "")
        async with client.queue.consume(queue, handle, reservation=60):  # so long that it is kept before the start
            message = await begun.get()
            faults.tap.close()
            try:
                await message.progress("lost")
                await faults.reconnect()
                await message.progress("half")
                assert (await client.queue.get(queue, message.id)).progress == "half"
            finally:
                finish.set()


@pytest.mark.asyncio
async def test_a_handler_whose_job_is_cancelled_lets_its_group_continue(broker: dict[str, str]) -> None:
    queue, begun = route("queue"), asyncio.Queue[int]()

    async def handle(message: QueueMessage) -> None:
        begun.put_nowait(message.id)
        if message.body == b"hang":
            await asyncio.Event().wait()

    async with faulty(broker) as (client, faults):
        await client.queue.send_many(queue, [QueueEntry("hang", group="a"), QueueEntry("", group="a")])
        async with client.queue.consume(queue, handle, concurrency=2):
            first = await begun.get()
            await client.queue.cancel(queue, first, force=True)
            assert await begun.get() == first + 1
        outcomes = [one.outcome for request in faults.tap.requests(QUEUE_SETTLE) for one in request.settlements]
        assert outcomes == [QueueOutcome.RELEASE, QueueOutcome.COMPLETE]


@pytest.mark.asyncio
async def test_a_wait_outlasts_the_request_timeout_and_its_session_and_delays_no_drain(broker: dict[str, str]) -> None:
    queue = route("queue")
    async with faulty(broker, request_timeout=1) as (client, faults):
        first = (await client.queue.send_many(queue, [QueueEntry("", keep_finished=60)] * 2)).first_id
        ending, endless = (asyncio.create_task(client.queue.wait(queue, first + n, HOUR)) for n in range(2))
        await settle()
        faults.clock.advance(2)
        faults.tap.close()
        await faults.reconnect()
        await client.queue.cancel(queue, first)
        assert (await ending).state == "cancelled"
        assert [one.wait for one in faults.tap.requests(QUEUE_WAIT)] == [3_600_000 - 2250] * 2
        await client.drain()
        with pytest.raises(FitzError, match=r"queue\.wait .*conn\.closed"):
            await endless


def test_a_blocking_handler_reports_its_progress_and_result(broker: dict[str, str]) -> None:
    queue = route("queue")

    def handle(message: sync.QueueMessage) -> str:
        message.progress(f"attempt {message.attempt} of {message.max_attempts}")
        message.set_result(client.queue.get(queue, message.id).progress)
        return "not stored"

    with sync.connect(f"tcp://{broker['tcp']}") as client:
        client.queue.configure(queue, max_attempts=3, keep_finished=HOUR)
        first, second = (client.queue.submit(queue, "", unique="once") for _ in range(2))
        assert (first.duplicate, second.duplicate, second.message_id) == (False, True, first.message_id)
        with client.queue.consume(queue, handle):
            record = client.queue.wait(queue, first.message_id, HOUR)
    assert (record.state, record.result) == ("completed", b"attempt 1 of 3")
