"""Typed queues retry and drop a dead letter, and say why a job waits (Q-185, Q-186)."""

from __future__ import annotations

import pytest
from test_durable import route

import fitzwire
from fitzwire import QueueJobWait, sync, typed
from fitzwire.typed import sync as blocking


@pytest.mark.asyncio
async def test_a_handle_retries_and_drops_the_dead_letter_that_holds_a_group(broker: dict[str, str]) -> None:
    async with fitzwire.connect(f"tcp://{broker['tcp']}") as client:
        jobs = typed.Queue(client, route("queue"), str)
        await client.queue.configure(jobs.route, hold_on_dead=True)
        pay, ship = await jobs.send("pay", group="order-1"), await jobs.send("ship", group="order-1")
        await client.queue.dead_letter(jobs.route, pay)
        assert (await jobs.get(ship)).waits == (QueueJobWait("dead_letter", held_by=pay),)
        await jobs.retry_dead(pay)
        with pytest.raises(fitzwire.QueueError) as raised:
            await jobs.drop_dead(pay)
        assert raised.value.code == "queue.message_not_dead"
        await client.queue.dead_letter(jobs.route, pay)
        await jobs.drop_dead(str(pay))
        assert (await jobs.get(pay)).state == "unknown"


def test_a_blocking_handle_retries_and_drops_a_superseded_dead_letter(broker: dict[str, str]) -> None:
    with sync.connect(f"tcp://{broker['tcp']}") as client:
        jobs = blocking.Queue(client, route("queue"), str, str)
        first = jobs.send("pay", unique="order-1")
        client.queue.dead_letter(jobs.route, first)
        jobs.retry_dead(first)
        assert jobs.get(first).state == "ready"
        client.queue.dead_letter(jobs.route, first)
        with jobs.consume(lambda job, _: job):
            assert jobs.wait(jobs.send("pay again", unique="order-1"), 30).state == "completed"
        assert jobs.get(first).superseded
        assert [one.superseded for one in client.queue.peek(jobs.route)] == [True]
        jobs.drop_dead(first)
        assert jobs.get(first).state == "unknown"
