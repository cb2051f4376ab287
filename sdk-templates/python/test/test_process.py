"""The real broker of the test kit, and what programs learn from errors and take from the environment."""

from __future__ import annotations

import asyncio
import re
from pathlib import Path
from urllib.parse import urlsplit

import pytest

import fitzwire
from fitzwire._core.options import Options
from fitzwire._gen.queue import QUEUE_ENQUEUE, QueueEnqueueRequest
from fitzwire.testing import BrokerProcess, CodecError

JOBS = "queue://a/b/c"


def test_a_missing_broker_is_one_line_and_a_failing_one_shows_its_log(binary: Path) -> None:
    with pytest.raises(RuntimeError, match=r"^cannot run .*: put fitzd on PATH or set FITZ_BROKER_BINARY .*$"):
        BrokerProcess(binary=f"{binary}-missing")
    with pytest.raises(RuntimeError, match="unknown flag --no-such-flag"):
        BrokerProcess(binary=binary, args=["--no-such-flag"])


@pytest.mark.asyncio
async def test_the_broker_ignores_variables_and_is_gone_after_stop(
    binary: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("FITZ_CONFIG", "missing.yaml")
    monkeypatch.setenv("PATH", str(binary.parent))
    monkeypatch.delenv("FITZ_BROKER_BINARY", raising=False)
    with BrokerProcess() as broker:
        async with fitzwire.connect(broker.url) as client:
            await client.queue.send(JOBS, "tea")
    with pytest.raises(fitzwire.FitzError) as raised:
        await fitzwire.connect(broker.url)
    assert raised.value.code == "conn.refused"


def test_an_oversized_field_names_its_size_and_limit() -> None:
    want = "body: 70000 bytes, but at most 65482 bytes fit (queue_body_max is 65495, shared with route)"
    with pytest.raises(CodecError, match=re.escape(want)):
        QUEUE_ENQUEUE.request.encode(QueueEnqueueRequest(route=JOBS, body=bytes(70000)))


@pytest.mark.asyncio
@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
async def test_the_token_file_defaults_to_the_environment(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, encoding: str
) -> None:
    (tmp_path / "token").write_text("from-the-file\n", encoding)
    monkeypatch.setenv("FITZ_TOKEN_FILE", str(tmp_path / "token"))
    for given, want in (None, "from-the-file"), ("given", "given"), ("", ""):
        assert await Options(token=given)._ask_token() == want  # pyright: ignore[reportPrivateUsage]


@pytest.mark.asyncio
async def test_a_token_file_has_a_size_limit(tmp_path: Path) -> None:
    (tmp_path / "token").write_bytes(bytes(5 << 20))
    with pytest.raises(ValueError, match="larger than"):
        await Options(token_file=tmp_path / "token")._ask_token()  # pyright: ignore[reportPrivateUsage]


@pytest.mark.asyncio
async def test_a_websocket_cut_inside_a_frame_is_a_lost_connection(binary: Path) -> None:
    async def copy(source: asyncio.StreamReader, sink: asyncio.StreamWriter, cuts: bool) -> None:
        try:
            while data := await source.read(65536):
                if cuts and len(data) > 2000:
                    sink.write(data[:516])
                    return
                sink.write(data)
        finally:
            sink.close()

    async def relay(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        down, up = await asyncio.open_connection("127.0.0.1", urlsplit(broker.websocket_url).port)
        await asyncio.gather(copy(reader, up, False), copy(down, writer, True))

    with BrokerProcess(binary=binary) as broker:
        async with await asyncio.start_server(relay, "127.0.0.1", 0) as server:
            async with fitzwire.connect(f"ws://127.0.0.1:{server.sockets[0].getsockname()[1]}/ws") as client:
                await client.queue.send(JOBS, bytes(3000))
                with pytest.raises(fitzwire.FitzError) as raised:
                    await client.queue.receive(JOBS)
    assert raised.value.code == "conn.lost"
