"""The second session never becomes the program's problem: its slots, its ticket, and bodies that do not arrive."""

from __future__ import annotations

import asyncio
import hmac
import json
from base64 import urlsafe_b64encode
from collections.abc import AsyncIterator
from contextlib import aclosing
from pathlib import Path
from typing import Any

import pytest
from faults import Faults, faulty
from fitzd import fitzd
from test_durable import route
from test_workers import Handlers, jobs

from fitzwire import Attachment, Client, FitzError, RpcRequest, connect
from fitzwire._gen.bounds import ATTACHMENT_BLOCK_BYTES
from fitzwire.testing import settle

pytestmark = pytest.mark.asyncio

LARGE = bytes(2 * ATTACHMENT_BLOCK_BYTES + 17)


class Source:
    """Yields its first blocks, and ends when the test says so. It is asked for more only by the holder of a slot."""

    def __init__(self) -> None:
        self.paused, self.finish = asyncio.Event(), asyncio.Event()

    async def __aiter__(self) -> AsyncIterator[bytes]:
        yield LARGE
        self.paused.set()
        await self.finish.wait()


async def size_of(client: Client, attachment: Attachment) -> int:
    return sum([len(block) async for block in client.download(attachment)])


async def test_large_bodies_pass_attachments_that_hold_every_slot(broker: dict[str, str]) -> None:
    async def echo(request: RpcRequest) -> bytes:
        if request.attachment is not None:
            await size_of(client, request.attachment)
        return request.body

    keyspace, service, upload, call = route("kv"), route("rpc"), Source(), Source()
    async with connect(f"tcp://{broker['tcp']}", transfers=1, request_timeout=10) as client:
        await client.rpc.serve(service, echo, attachments=True)
        async with aclosing(client.download(await client.upload(keyspace, LARGE))) as download:
            await anext(download)
            held = asyncio.gather(client.upload(keyspace, upload), client.rpc.call(service, LARGE, upload=call))
            await asyncio.gather(upload.paused.wait(), call.paused.wait())
            await client.kv.put(keyspace, "template", LARGE)
            assert await client.kv.get(keyspace, "template") == LARGE
            assert await client.rpc.call(service, LARGE) == LARGE
        upload.finish.set()
        call.finish.set()
        await held


async def test_a_wait_for_a_slot_fails_only_when_its_holder_stands_still(broker: dict[str, str]) -> None:
    async with faulty(broker, transfers=1, request_timeout=2) as (client, faults):
        attachment = await client.upload(route("kv"), LARGE)
        async with aclosing(client.download(attachment)) as holder:
            await anext(holder)
            waiting = asyncio.create_task(size_of(client, attachment))
            for _ in range(2):
                await faults.clock.pass_time(1.5)
                await anext(holder)
            await faults.clock.pass_time(1.9)
            assert not waiting.done()
            await faults.clock.pass_time(0.1)
            with pytest.raises(FitzError, match="sdk_attachments_max") as raised:
                waiting.result()
            assert (raised.value.code, raised.value.outcome) == ("request.overload", "rejected")
        assert await size_of(client, attachment) == len(LARGE)


async def test_a_wait_for_a_slot_ends_with_its_caller_or_the_client(broker: dict[str, str]) -> None:
    async with faulty(broker, transfers=1) as (client, _):
        attachment = await client.upload(route("kv"), LARGE)
        async with aclosing(client.download(attachment)) as holder:
            await anext(holder)
            early, late, last = (asyncio.create_task(size_of(client, attachment)) for _ in range(3))
            await settle()
            early.cancel()
            await asyncio.wait([early])
        late.cancel()  # it has been given the slot, and has not run since
        assert (await last, early.cancelled(), late.cancelled()) == (len(LARGE), True, True)
        async with aclosing(client.download(attachment)) as holder:
            await anext(holder)
            waiting = asyncio.create_task(size_of(client, attachment))
            await settle()
            await client.aclose()
            with pytest.raises(FitzError) as raised:
                await waiting
            assert raised.value.code == "conn.closed"


async def silence_second_session(client: Client, faults: Faults, queue: str) -> None:
    """Sends a large job whose body will not arrive."""
    await client.queue.send(queue, LARGE, max_attempts=1)
    faults.tap.deaf = True


async def test_a_timeout_during_the_fetch_uses_no_attempt(broker: dict[str, str]) -> None:
    queue, handlers = route("queue"), Handlers()
    async with faulty(broker) as (client, faults):
        await silence_second_session(client, faults, queue)
        async with client.queue.consume(queue, handlers.stop_halfway, timeout=0.5):
            await faults.tap.dropped.wait()
            faults.clock.advance(0.5)
            error = (await faults.events["fitz.queue.request_failed"].get()).error
        assert isinstance(error, FitzError) and error.code == "request.timeout"
        assert await jobs(client, queue) == [("delayed", 0, "")]
    assert handlers.begun.empty() and faults.events["fitz.queue.handler_failed"].empty()


async def test_closing_a_consumer_during_the_fetch_releases_the_job(broker: dict[str, str]) -> None:
    queue = route("queue")
    async with faulty(broker) as (client, faults):
        await silence_second_session(client, faults, queue)
        consumer = await client.queue.consume(queue, Handlers().stop_halfway)
        await faults.tap.dropped.wait()
        await consumer.aclose()
        await consumer.wait()
        assert await jobs(client, queue) == [("ready", 0, "")]
    assert faults.events["fitz.queue.request_failed"].empty()


def jwt(secret: bytes) -> str:
    def part(content: bytes) -> bytes:
        return urlsafe_b64encode(content).rstrip(b"=")

    claims = {"aud": "fitz", "exp": 2**32, "iss": "", "sub": "dev", "tid": "dev", "permissions": ["kv://**#*"]}
    signed = b".".join(part(json.dumps(one).encode()) for one in ({"alg": "HS256"}, claims))
    return (signed + b"." + part(hmac.digest(secret, signed, "sha256"))).decode()


async def test_a_draining_client_finishes_an_upload_with_the_ticket_of_its_next_session(tmp_path: Path) -> None:
    secret, asked, source = b"0123456789abcdef" * 4, list[str](), Source()
    (tmp_path / "secret").write_bytes(secret)

    async def token() -> str:
        asked.append(jwt(secret))
        return asked[-1]

    with fitzd("fitzd", "--auth=token", f"--hmac-secret-file={tmp_path / 'secret'}", "--family=dev=1") as broker:
        async with faulty(broker, token=token) as (client, faults):
            main: Any = faults.tap
            uploading = asyncio.create_task(client.upload(route("kv"), source))
            await source.paused.wait()
            second, draining = faults.tap, asyncio.create_task(client.drain())
            await settle()
            main.closed(None)
            await faults.reconnect()
            source.finish.set()
            assert (await uploading).size == len(LARGE)
            await draining
    assert len(asked) == 2 and faults.tap is not second
