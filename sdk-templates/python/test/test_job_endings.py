"""Jobs that do not decode, results that do not fit, and a typed queue's default for keeping records."""

from __future__ import annotations

import asyncio
from contextlib import suppress

import pytest
from faults import faulty
from test_durable import route

from fitzwire import FitzError, QueueEntry, QueueMessage, connect, sync, typed
from fitzwire._gen.bounds import QUEUE_VALUE_BYTES_MAX
from fitzwire._gen.queue import QUEUE_ENQUEUE, QUEUE_ENQUEUE_BATCH, QUEUE_SETTLE
from fitzwire.typed import sync as blocking

TOO_LARGE = bytes(QUEUE_VALUE_BYTES_MAX + 1)
DAY_MS = 86_400_000


@pytest.mark.asyncio
async def test_a_job_that_does_not_decode_goes_to_a_newer_worker(broker: dict[str, str]) -> None:
    queue, errors = route("queue"), asyncio.Queue[str]()

    async def handle(_: object, message: QueueMessage) -> None:
        errors.put_nowait(message.last_error)

    async with faulty(broker) as (client, faults):
        await client.queue.configure(queue, first_backoff=0.05, longest_backoff=0.05)
        await client.queue.send(queue, '"two"')
        async with typed.Queue(client, queue, int).consume(handle):
            await faults.events["fitz.queue.handler_failed"].get()
        assert faults.tap.requests(QUEUE_SETTLE)[0].settlements[0].undecodable
        async with typed.Queue(client, queue, str).consume(handle):
            assert "expected an integer" in await errors.get()


def test_a_blocking_worker_retries_what_it_cannot_decode(broker: dict[str, str]) -> None:
    with sync.connect(f"tcp://{broker['tcp']}") as client:
        numbers = blocking.Queue(client, route("queue"), int)
        client.queue.configure(numbers.route, first_backoff=0.001, max_attempts=3)
        job = client.queue.send(numbers.route, '"two"')
        with numbers.consume(lambda _, __: None):
            record = numbers.wait(job, 30)
    assert (record.state, record.attempts) == ("dead", 3)


@pytest.mark.asyncio
async def test_the_typed_keep_is_a_default(broker: dict[str, str]) -> None:
    async with faulty(broker) as (client, faults):
        numbers = typed.Queue(client, route("queue"), int, int)
        await numbers.send(1)
        await numbers.send_many([2, QueueEntry("3", keep_finished=0)])
        sent = [(one.keep_finished, one.default_keep_finished) for one in faults.tap.requests(QUEUE_ENQUEUE)]
        assert sent == [(None, DAY_MS)]
        entries = [one for batch in faults.tap.requests(QUEUE_ENQUEUE_BATCH) for one in batch.entries]
        sent = [(one.keep_finished, one.default_keep_finished) for one in entries]
        assert sent == [(None, DAY_MS), (0, None)]


@pytest.mark.asyncio
async def test_only_an_escaped_error_of_set_result_makes_a_dead_letter_at_once(broker: dict[str, str]) -> None:
    async def handle(message: QueueMessage) -> None:
        if message.body == b"handled":
            with suppress(FitzError):
                message.set_result(TOO_LARGE)
            raise OSError("the upload has failed")
        try:
            message.set_result(TOO_LARGE)
        except FitzError as error:
            if message.body == b"group":
                raise ExceptionGroup("tasks", [error]) from None
            raise ValueError("export") from error

    async with connect(f"tcp://{broker['tcp']}") as client:
        queue = route("queue")
        await client.queue.configure(queue, first_backoff=0.001, max_attempts=2)
        jobs = [await client.queue.send(queue, body) for body in ("cause", "group", "handled")]
        async with client.queue.consume(queue, handle):
            assert [(await client.queue.wait(queue, job, 30)).attempts for job in jobs] == [1, 1, 2]


def test_a_blocking_handler_does_not_repeat_its_work_for_a_report(broker: dict[str, str]) -> None:
    def handle(message: sync.QueueMessage) -> None:
        message.progress("é" * 200)
        message.set_result(TOO_LARGE)

    with sync.connect(f"tcp://{broker['tcp']}") as client:
        queue = route("queue")
        job = client.queue.send(queue, "", max_attempts=2)
        with client.queue.consume(queue, handle):
            record = client.queue.wait(queue, job, 30)
    assert (record.state, record.attempts) == ("dead", 1)
    assert "queue_value_bytes_max" in record.last_error
