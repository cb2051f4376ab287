"""What the conformance suite cannot see of single keys and commits in Python."""

from __future__ import annotations

import asyncio
import pickle
from collections.abc import Callable
from datetime import timedelta
from math import nan
from queue import SimpleQueue
from typing import Any

import pytest
from test_durable import cancelled_everywhere, connected, route, settled

from fitzwire import (
    Commit,
    ConfigError,
    Hooks,
    KvVersionConflict,
    LeaseFenced,
    OperationInfo,
    QueueEntry,
    StreamEntry,
    sync,
)
from fitzwire._kv.entry import ttl_ms

KEYS = "kv://a/b/c"
WRONG: Any = object()
NONE: Any = None


def test_a_time_to_live_is_rounded_up_and_zero_is_none() -> None:
    given = [None, 0, 1e-9, 0.0011, 0.1 + 0.2, timedelta(seconds=2)]
    assert [ttl_ms(ttl) for ttl in given] == [None, None, 1, 2, 300, 2000]


MISTAKES: dict[str, Callable[[Commit], object]] = {
    "ttl must be": lambda commit: commit.put(KEYS, "k", "v", ttl=-1),
    "not nan": lambda commit: commit.insert(KEYS, "k", "v", ttl=nan),
    "if_version must be": lambda commit: commit.delete(KEYS, "k", if_version=-1),
    "version must be": lambda commit: commit.check(KEYS, "k", NONE),
    "value": lambda commit: commit.put(KEYS, "k", WRONG),
    "kv_key_bytes_max": lambda commit: commit.delete(KEYS, bytes(20_000)),
    "must be a StreamEntry": lambda commit: commit.append("stream://a/b/c", WRONG),
    "stream_discriminator_bytes_max": lambda commit: commit.append("stream://a/b/c", StreamEntry("", type="x" * 9999)),
    "must be a QueueEntry": lambda commit: commit.send("queue://a/b/c", WRONG),
}


@pytest.mark.parametrize("said", MISTAKES)
def test_an_invalid_part_is_named_and_not_added(said: str) -> None:
    commit = Commit().check(KEYS, "first", 0)
    for _ in range(2):
        with pytest.raises(ConfigError, match=f"part 1: .*{said}") as caught:
            MISTAKES[said](commit)
        assert pickle.loads(pickle.dumps(caught.value)).part == 1


def test_a_fence_needs_a_lease_route_and_a_lifetime() -> None:
    for lease, lifetime in ("lease://a/b/*", "0" * 32), ("lease://a/b/c", "0" * 31):
        with pytest.raises(ConfigError) as caught:
            Commit().fence_token(lease, 1, lifetime)
        assert caught.value.part is None


@pytest.mark.asyncio
async def test_calls_have_their_own_span_names_and_a_missing_version_deletes_nothing(broker: dict[str, str]) -> None:
    keys, names = route("kv"), list[str]()

    class Names(Hooks):
        def begin(self, operation: OperationInfo) -> None:
            names.append(operation.name)

    async with connected(broker, hooks=Names()) as client:
        await client.kv.insert(keys, "a", "1")
        version = await client.kv.set(keys, "a", "2")
        with pytest.raises(ConfigError):
            await client.kv.delete_if(keys, "a", NONE)
        assert await client.kv.get(keys, "a") == b"2"
        await client.kv.delete_if(keys, "a", version)
        await client.commit(Commit().check(keys, "a", 0))
    assert names == ["kv.insert", "kv.put", "kv.get", "kv.delete", "commit"]


@pytest.mark.asyncio
async def test_a_builder_copies_its_arguments_and_serves_several_messages(broker: dict[str, str]) -> None:
    log, jobs, body = route("stream"), route("queue"), bytearray(b"built")
    commit = Commit().append(log, StreamEntry(body))
    body[:] = b"changed"
    async with connected(broker) as client:
        await client.queue.send_many(jobs, [QueueEntry("a"), QueueEntry("b")])
        assert [await message.commit(commit) for message in await client.queue.receive(jobs, count=2)] == [[0], [1]]
        assert [record.body async for record in client.stream.read(log)] == [b"built"] * 2
        assert [one async for one in client.queue.peek(jobs)] == []


@pytest.mark.asyncio
async def test_a_waiting_commit_that_is_cancelled_changes_nothing(broker: dict[str, str]) -> None:
    keys, log = route("kv"), route("stream")
    async with connected(broker, in_flight=1) as client:
        async with client.kv.update(keys) as tx:
            waiting = asyncio.create_task(client.commit(Commit().append(log, StreamEntry("")).put(keys, "a", "1")))
            await asyncio.sleep(0)
            await tx.get("a")  # gets the only slot once the commit is parked
            waiting.cancel()
            await asyncio.wait([waiting])
            await settled(client)
        assert (await client.kv.get(keys, "a"), (await client.stream.info(log)).next) == (None, 0)


@pytest.mark.asyncio
async def test_an_append_session_that_is_cancelled_anywhere_is_whole_and_frees_its_log(broker: dict[str, str]) -> None:
    log, entries = route("stream"), [StreamEntry(bytes(40_000))] * 2
    async with connected(broker) as client:
        async for _ in cancelled_everywhere(lambda: client.stream.append(log, *entries)):
            await settled(client)
            assert await client.stream.append(log) % 2 == 0


def test_the_blocking_client_sets_fences_and_commits_in_a_handler(broker: dict[str, str]) -> None:
    keys, jobs, results = route("kv"), route("queue"), SimpleQueue[list[int]]()

    def handle(message: sync.QueueMessage) -> None:
        results.put(message.commit(Commit().put(keys, "job", message.body)))

    with sync.connect(f"tcp://{broker['tcp']}") as client:
        version = client.kv.set(keys, "a", "1", ttl=timedelta(hours=1), if_version=0)
        entry = client.kv.get_entry(keys, "a")
        assert entry is not None and (entry.value, entry.version) == (b"1", version) and entry.expires_at is not None
        with pytest.raises(KvVersionConflict):
            client.kv.delete_if(keys, "a", version + 1)
        with client.lease.acquire(route("lease"), ttl=60) as lease:
            fenced = Commit().fence(lease).send(jobs, QueueEntry("tea"))
            client.commit(fenced)
        with pytest.raises(LeaseFenced):
            client.commit(fenced)
        with client.queue.consume(jobs, handle):
            [written] = results.get(timeout=60)
        entry = client.kv.get_entry(keys, "job")
        assert entry is not None and (entry.value, entry.version, entry.expires_at) == (b"tea", written, None)
        assert list(client.queue.peek(jobs)) == []
