"""What a handler returns, and what it may send with its own job's unique key."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from typing import Any

import pytest
from test_durable import connected, route

from fitzwire import Commit, FitzError, QueueEntry, QueueMessage, sync, typed
from fitzwire._gen.bounds import QUEUE_VALUE_BYTES_MAX
from fitzwire.typed import sync as blocking

KEY = "feed-17"


@pytest.mark.asyncio
async def test_a_returned_string_or_bytes_is_the_result(
    broker: dict[str, str], caplog: pytest.LogCaptureFixture
) -> None:
    large = bytes(20_000)
    values: dict[str, object] = {"text": "é", "bytes": bytearray(b"b"), "large": large, "dict": {}, "zero": 0}

    async def handle(job: QueueMessage) -> object:
        match name := job.body.decode():
            case "set" | "":
                job.set_result(name)
            case "settled":
                await job.complete()
            case _:
                pass
        return values.get(name, "returned")

    queue, results = route("queue"), list[bytes]()
    async with connected(broker) as client, client.queue.consume(queue, handle):
        for name in *values, "set", "", "settled":
            job = await client.queue.wait(queue, await client.queue.send(queue, name, keep_finished=60), 60)
            assert job.state == "completed"
            results.append(job.result)
    assert results == ["é".encode(), b"b", large, b"", b"", b"set", b"", b""]
    [logged] = caplog.messages
    assert "fitz.queue.result_ignored" in logged and "returned dict" in logged


@pytest.mark.asyncio
async def test_a_returned_result_above_the_limit_makes_a_dead_letter(broker: dict[str, str]) -> None:
    async def handle(_: QueueMessage) -> bytes:
        return bytes(QUEUE_VALUE_BYTES_MAX + 1)

    queue = route("queue")
    async with connected(broker) as client, client.queue.consume(queue, handle):
        job = await client.queue.wait(queue, await client.queue.send(queue, ""), 60)
    assert (job.state, "queue_value_bytes_max" in job.last_error) == ("dead", True)


@pytest.mark.asyncio
async def test_a_typed_handler_without_a_result_type_stores_none(broker: dict[str, str]) -> None:
    async def handle(text: str, _: QueueMessage) -> Any:
        return text

    async with connected(broker) as client:
        texts = typed.Queue(client, route("queue"), str)
        async with texts.consume(handle):
            job = await client.queue.wait(texts.route, await texts.send("secret", keep_finished=60), 60)
    assert (job.state, job.result) == ("completed", b"")


def test_only_a_plain_blocking_handler_returns_its_result(broker: dict[str, str]) -> None:
    def tell(number: int, _: sync.QueueMessage) -> Any:
        return "secret"

    plain, other = route("queue"), route("queue")
    with sync.connect(broker["tcp"]) as client:
        client.queue.consume(plain, lambda _: "receipt")
        blocking.Queue(client, other, int).consume(tell)
        jobs = [client.queue.wait(one, client.queue.send(one, "1", keep_finished=60), 60) for one in (plain, other)]
    assert [(job.state, job.result) for job in jobs] == [("completed", b"receipt"), ("completed", b"")]


async def code_of(sending: Awaitable[object]) -> str:
    try:
        await sending
    except FitzError as error:
        assert "send the successor in the commit that completes the job" in error.text
        return error.code
    return "sent"


@pytest.mark.asyncio
async def test_a_handler_sends_its_own_unique_key_only_in_its_commit(broker: dict[str, str]) -> None:
    queue, elsewhere, entry = route("queue"), route("queue"), QueueEntry("next", unique=KEY, delay=3600)
    codes, started, resume = list[str](), asyncio.Event(), asyncio.Event()

    async def handle(job: QueueMessage) -> None:
        started.set()
        await resume.wait()
        sends: list[Callable[[], Awaitable[object]]] = [
            lambda: client.queue.send(queue, "", unique=KEY),
            lambda: second.queue.submit(queue, "", unique=KEY),
            lambda: client.queue.send_many(queue, [QueueEntry("beside", delay=3600), entry]),
            lambda: client.queue.submit_many(queue, [entry]),
            lambda: client.queue.outbox(queue).put_entry(entry),
            lambda: client.commit(Commit().send(queue, entry)),
        ]
        codes.extend([await code_of(send()) for send in sends])
        async with job.flow() as flow:
            codes.append(await flow.step("send", lambda: code_of(client.queue.send(queue, "", unique=KEY))))
        codes.append(await code_of(client.queue.send(elsewhere, "", unique=KEY)))
        codes.append(await code_of(job.commit(Commit().send(queue, entry))))
        codes.append(await code_of(client.queue.send(queue, "", unique=KEY)))

    async with connected(broker) as client, connected(broker) as second:
        await client.queue.send(queue, "", unique=KEY)
        async with client.queue.consume(queue, handle):
            await started.wait()
            assert (await client.queue.submit(queue, "", unique=KEY)).duplicate
            resume.set()
        assert codes == ["job.own_key"] * 7 + ["sent"] * 3
        assert [job.body async for job in client.queue.peek(queue)] == [b"next"]


def test_a_blocking_handler_needs_replace_for_its_own_unique_key(broker: dict[str, str]) -> None:
    queue = route("queue")

    def handle(_: sync.QueueMessage) -> str:
        try:
            client.queue.send(queue, "", unique=KEY)
        except FitzError as error:
            client.queue.send(queue, "next", unique=KEY, replace=True, delay=3600)
            return error.code
        return "sent"

    with sync.connect(broker["tcp"]) as client, client.queue.consume(queue, handle):
        job = client.queue.wait(queue, client.queue.send(queue, "", unique=KEY, keep_finished=60), 60)
        assert (job.result, [one.body for one in client.queue.peek(queue)]) == (b"job.own_key", [b"next"])
