"""What is particular to transfers in Python: files, iterables, tasks and threads. The scenarios cover the protocol."""

from __future__ import annotations

import asyncio
import io
import os
import random
import threading
from collections.abc import AsyncIterator, Iterator
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
import pytest_asyncio

import fitzwire
from fitzwire import Attachment, Client, FitzError, sync
from fitzwire._gen.bounds import ATTACHMENT_BLOCK_BYTES

ROUTE = "queue://transfer/video/encode"
CONTENT = random.Random(1).randbytes(2 * ATTACHMENT_BLOCK_BYTES + 17)


@pytest_asyncio.fixture
async def client(broker: dict[str, str]) -> AsyncIterator[Client]:
    """With one slot, a transfer that keeps its slot stops the next."""
    async with fitzwire.connect(f"tcp://{broker['tcp']}", transfers=1) as client:
        yield client


async def content_of(client: Client, attachment: Attachment) -> bytes:
    return b"".join([block async for block in client.download(attachment)])


class Trickle(io.RawIOBase):
    """A raw file, which reads and writes less than it is asked to."""

    def __init__(self, content: bytes = b"") -> None:
        self.file = io.BytesIO(content)

    def read(self, size: int = -1, /) -> bytes:
        return self.file.read(min(size, 9000))

    def write(self, data: Any, /) -> int:
        return self.file.write(data[:9000])


@pytest.mark.asyncio
async def test_every_kind_of_source_arrives_whole(client: Client, tmp_path: Path) -> None:
    pieces = [b"", CONTENT[:10], b"", CONTENT[10:]]

    async def produce() -> AsyncIterator[bytes]:
        for piece in pieces:
            yield piece

    reader = asyncio.StreamReader()
    reader.feed_data(CONTENT)
    reader.feed_eof()
    (tmp_path / "film").write_bytes(CONTENT)
    with io.BufferedReader(io.FileIO(tmp_path / "film")) as file:
        for source in (CONTENT, bytearray(CONTENT), file, Trickle(CONTENT), reader, pieces, iter(pieces), produce()):
            attachment = await client.upload(ROUTE, source)
            assert (attachment.size, await content_of(client, attachment)) == (len(CONTENT), CONTENT)


@pytest.mark.asyncio
async def test_a_path_is_no_source_and_a_file_that_would_block_has_not_ended(client: Client) -> None:
    invalid: list[Any] = ["film.mov", Path("film.mov"), None]
    for source in invalid:
        with pytest.raises(fitzwire.ConfigError):
            await client.upload(ROUTE, source)
    reading, writing = os.pipe()
    os.set_blocking(reading, False)
    with io.FileIO(reading) as empty, io.FileIO(writing, "w"), pytest.raises(FitzError) as raised:
        await client.upload(ROUTE, empty)
    assert raised.value.code == "attachment.aborted"


@pytest.mark.asyncio
async def test_a_blocked_source_stops_no_request_and_can_be_cancelled(client: Client) -> None:
    loop, blocked, release = asyncio.get_running_loop(), asyncio.Event(), threading.Event()

    def stuck() -> Iterator[bytes]:
        yield CONTENT
        loop.call_soon_threadsafe(blocked.set)
        release.wait()

    uploading = asyncio.create_task(client.upload(ROUTE, stuck()))
    await blocked.wait()
    await client.sync("accepted")
    uploading.cancel()
    await asyncio.wait([uploading])
    assert uploading.cancelled()
    assert await content_of(client, await client.upload(ROUTE, CONTENT)) == CONTENT
    release.set()


@pytest.mark.asyncio
async def test_leaving_a_download_frees_its_slot(client: Client) -> None:
    attachment = await client.upload(ROUTE, CONTENT)
    async for _ in client.download(attachment):
        break
    assert await content_of(client, attachment) == CONTENT


@pytest.mark.asyncio
async def test_closing_the_client_fails_an_upload_whose_source_is_silent(client: Client) -> None:
    silent = asyncio.Event()

    async def stuck() -> AsyncIterator[bytes]:
        yield CONTENT
        silent.set()
        await asyncio.Event().wait()

    uploading = asyncio.create_task(client.upload(ROUTE, stuck()))
    await silent.wait()
    await client.aclose()
    with pytest.raises(fitzwire.ConnectionClosed):
        await uploading


@pytest.mark.asyncio
async def test_a_sink_whose_write_must_be_awaited_gets_everything(client: Client) -> None:
    file = io.BytesIO()

    async def write(block: bytes) -> None:
        file.write(block)

    def forward(block: bytes) -> object:
        return write(block)

    async def drain() -> None:
        pass

    async def answer(request: fitzwire.RpcRequest) -> None:
        await request.upload(CONTENT)

    worker = await client.rpc.serve("rpc://transfer/video/get", answer)
    # The first has the methods of aiohttp's StreamResponse.
    sinks: list[Any] = [SimpleNamespace(write=write, drain=drain), SimpleNamespace(write=forward)]
    for sink in sinks:
        await client.rpc.call(worker.pattern, "", download=sink)
    assert file.getvalue() == 2 * CONTENT


@pytest.mark.asyncio
async def test_an_invalid_entry_does_not_end_an_outbox(client: Client) -> None:
    outbox = client.queue.outbox("queue://transfer/video/invalid", level="accepted")
    for entry in (fitzwire.QueueEntry(b"", delay=2, expires_after=2), fitzwire.QueueEntry(b"", headers={"": "a"})):
        with pytest.raises(fitzwire.ConfigError):
            await outbox.put_entry(entry)
    await outbox.put(b"valid")
    assert await outbox.drain() == fitzwire.OutboxCounts(accepted=1)


def test_a_blocking_worker_streams_a_call_back_into_files(broker: dict[str, str], tmp_path: Path) -> None:
    with sync.connect(f"tcp://{broker['tcp']}") as client:

        def copy(request: sync.RpcRequest) -> bytes:
            assert request.attachment is not None
            request.upload(client.download(request.attachment))
            return request.body

        with client.rpc.serve("rpc://transfer/video/copy", copy, attachments=True) as worker:
            with open(tmp_path / "copy", "wb") as file:
                assert client.rpc.call(worker.pattern, CONTENT, upload=io.BytesIO(CONTENT), download=file) == CONTENT
                assert (tmp_path / "copy").read_bytes() == CONTENT  # flushed, and not closed
                assert not file.closed
            raw = Trickle()
            assert client.rpc.call(worker.pattern, "", upload=CONTENT, download=raw) == b""
            assert raw.file.getvalue() == CONTENT


def test_a_blocking_client_has_attachments_and_an_outbox(broker: dict[str, str]) -> None:
    with sync.connect(f"tcp://{broker['tcp']}") as client:
        attachment = client.upload(ROUTE, CONTENT)
        client.queue.send(ROUTE, "film", attachment=attachment)
        outbox = client.queue.outbox(ROUTE, level="accepted")
        outbox.wait(outbox.put(CONTENT), "accepted", timeout=60)
        assert outbox.drain() == fitzwire.OutboxCounts(accepted=1)
        messages = client.queue.receive(ROUTE, count=2, attachments=True)
        assert [(one.body, one.attachment) for one in messages] == [(b"film", attachment), (CONTENT, None)]
        assert b"".join(client.download(attachment)) == CONTENT
