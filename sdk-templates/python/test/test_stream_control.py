"""Headers of records and calls, and stream consumers, with a real broker."""

from __future__ import annotations

import pickle
import queue
from collections.abc import Callable, Mapping
from typing import Any

import pytest
from faults import faulty
from test_durable import route

from fitzwire import (
    ConfigError,
    Hooks,
    QueueMessage,
    RpcRequest,
    StreamEntry,
    connect,
    sync,
)
from fitzwire._core.session import Session
from fitzwire._gen.bounds import STREAM_BATCH_BYTES_MAX, STREAM_HEADERS_MAX
from fitzwire._gen.stream import STREAM_CREATE_CONSUMER

TRACE = {"trace": "1"}


class Tracing(Hooks):
    def __init__(self) -> None:
        self.seen: list[object] = []

    def inject(self, headers: dict[str, str]) -> None:
        headers.update(TRACE)

    def extract(self, headers: Mapping[str, str]) -> Callable[[BaseException | None], None]:
        self.seen.append(dict(headers))
        return self.seen.append


async def echo_headers(request: RpcRequest) -> str:
    return f"{dict(request.headers)} {request.budget}"


@pytest.mark.asyncio
async def test_the_hook_skips_only_a_record_that_is_full_also_in_an_append_session(broker: dict[str, str]) -> None:
    log, full = route("stream"), {f"h{number}": "" for number in range(STREAM_HEADERS_MAX)}
    wide = {"wide": "x" * 3000}  # the bodies of these records fit one request, and their headers do not
    async with connect(f"tcp://{broker['tcp']}", hooks=Tracing()) as client:
        await client.stream.append(log, StreamEntry("", headers=full), *[StreamEntry("", headers=wide)] * 22)
        assert [one.headers async for one in client.stream.read(log)] == [full, *[wide | TRACE] * 22]


@pytest.mark.asyncio
async def test_the_hook_yields_to_the_size_of_a_commit_and_of_a_frame(
    broker: dict[str, str], monkeypatch: pytest.MonkeyPatch
) -> None:
    log, service, count = route("stream"), route("rpc"), 128
    fullest = [StreamEntry(bytes(STREAM_BATCH_BYTES_MAX // count))] * count
    async with connect(f"tcp://{broker['tcp']}", hooks=Tracing()) as client, client.rpc.serve(service, echo_headers):
        assert await client.stream.append(log, *fullest) == 0
        monkeypatch.setattr(Session, "frame_max", 5000)
        answers: set[bytes] = set()
        with pytest.raises(ConfigError, match="frame_recv_max"):
            for size in range(4800, 5000, 8):
                answers.add((await client.rpc.call(service, bytes(size))).rpartition(b" ")[0])
        assert answers == {f"{TRACE}".encode(), b"{}"}


@pytest.mark.asyncio
async def test_a_trace_passes_through_a_call_and_gives_it_no_budget(broker: dict[str, str]) -> None:
    hooks, service = Tracing(), route("rpc")
    async with connect(f"tcp://{broker['tcp']}", hooks=hooks) as client, client.rpc.serve(service, echo_headers):
        assert [frame async for frame in client.rpc.stream(service, "")] == [f"{TRACE} None".encode()]
    assert hooks.seen == [TRACE, None]


@pytest.mark.asyncio
async def test_consume_creates_nothing_with_an_invalid_option(broker: dict[str, str]) -> None:
    async def handle(_: QueueMessage) -> None: ...

    async with faulty(broker) as (client, faults):
        for name, value in dict[str, Any](concurrency=0, reservation=0.5, timeout=-1, order="key", types="a").items():
            with pytest.raises(ConfigError, match=name):
                await client.stream.consume(route("stream"), route("queue"), handle, **{name: value})
        assert faults.tap.requests(STREAM_CREATE_CONSUMER) == []


def test_the_blocking_client_consumes_a_stream(broker: dict[str, str]) -> None:
    log, messages = route("stream"), queue.Queue[sync.QueueMessage]()
    with sync.connect(f"tcp://{broker['tcp']}") as client:
        attachment = client.upload(log, b"payload")
        client.stream.append(log, StreamEntry("skipped"))
        client.stream.append(log, StreamEntry("body", type="paid", headers={"a": "b"}), attachment=attachment)
        with client.stream.consume(log, route("queue"), messages.put, types=iter(["paid"])):
            message = messages.get(timeout=30)
        assert (message.body, message.attachment) == (b"body", attachment)
        assert (message.headers["a"], message.headers["fitz-offset"]) == ("b", "1")


def test_entries_stay_hashable_and_can_be_pickled() -> None:
    entry = StreamEntry(b"body", headers={"a": "b"})
    assert {pickle.loads(pickle.dumps(entry))} == {entry}
