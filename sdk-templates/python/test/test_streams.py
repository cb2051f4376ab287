"""What the conformance suite cannot see of stream readers and appends in Python."""

from __future__ import annotations

import logging
from datetime import datetime

import pytest
from test_durable import connected, route

from fitzwire import ConfigError, FitzError, FitzEvent, Hooks, StreamEntry, connect, sync
from fitzwire._base.logging import log_event
from fitzwire._gen.bounds import RECORD_VALUE_MAX
from fitzwire.testing import ManualClock, settle
from fitzwire.typed import sync as blocking


@pytest.mark.asyncio
async def test_removed_records_are_reported_once_a_second_and_none_is_lost(broker: dict[str, str]) -> None:
    log, clock, counts = route("stream"), ManualClock(), list[int | None]()

    class Counting(Hooks):
        def event(self, event: FitzEvent) -> None:
            if event.name == "fitz.stream.records_removed":
                assert event.route == log
                counts.append(event.count)

    async def miss(records: int) -> None:
        await client.stream.append(log, *[StreamEntry("")] * records)
        await client.stream.delete(log)
        assert [record async for record in reader] == []
        await settle()

    async with connect(f"tcp://{broker['tcp']}", clock=clock, hooks=Counting()) as client:
        reader = client.stream.read(log, skip_removed=True)
        for records in 1, 2, 3:
            await miss(records)
        assert counts == [1]
        await clock.pass_time(1)
        assert counts == [1, 5]
        await miss(4)
        assert counts == [1, 5]
    assert counts == [1, 5, 4]


def test_removed_records_show_without_setup(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(logging.getLogger("fitzwire"), "propagate", False)
    for hooked in True, False:
        log_event(FitzEvent(name="fitz.stream.records_removed", route="stream://a/b/*", count=7), "", hooked)
    said = "fitz.stream.records_removed 'stream://a/b/*': 7 records were removed before they were read\n"
    assert capsys.readouterr().err == said


@pytest.mark.asyncio
async def test_a_time_without_a_zone_is_invalid(broker: dict[str, str]) -> None:
    async with connected(broker) as client:
        with pytest.raises(ConfigError, match="since must have a time zone"):
            await anext(aiter(client.stream.read(route("stream"), since=datetime(2030, 1, 1))))


@pytest.mark.asyncio
async def test_records_around_the_size_of_one_request_are_all_stored(broker: dict[str, str]) -> None:
    log = route("stream")
    async with connected(broker) as client:
        writer = client.stream.writer(log, 0)
        room = RECORD_VALUE_MAX - len(log) - 30_000
        for size in range(room - 50, room - 42):  # the last one that fits has 46 bytes of overhead
            await writer.append(StreamEntry(bytes(30_000)), StreamEntry(bytes(size)))
        assert (await client.stream.info(log)).next == 16


def test_a_blocking_reader_keeps_its_start_and_identity_between_loops(broker: dict[str, str]) -> None:
    log = route("stream")
    with sync.connect(f"tcp://{broker['tcp']}") as client:
        client.stream.append(log, StreamEntry("old"))
        reader = client.stream.read(log, from_end=True)
        assert (reader.data_id, list(reader), reader.position) == (None, [], 1)
        client.stream.append(log, StreamEntry("new"))
        assert [record.body for record in reader] == [b"new"]
        data_id = client.stream.locate(log).data_id
        assert (reader.position, reader.data_id) == (2, data_id)
        with pytest.raises(FitzError, match=r"stream\.log_replaced"):
            list(client.stream.read(log, from_=2, data_id=data_id + 1))


def test_blocking_and_typed_readers_continue_at_a_cursor(broker: dict[str, str]) -> None:
    log = route("stream")
    with sync.connect(f"tcp://{broker['tcp']}") as client:
        numbers = blocking.Stream(client, log, int)
        numbers.append(1, 2, 3)
        reader = numbers.read()
        assert reader.cursor == ""
        first, _, last = reader
        assert reader.cursor == last.cursor == f"{reader.data_id}-3@{log}"
        assert [record.value for record in numbers.read(cursor=first.cursor)] == [2, 3]
        client.stream.delete(log)
        with pytest.raises(FitzError, match=r"stream\.records_removed"):
            list(numbers.read(cursor=first.cursor))
        assert list(numbers.read(cursor=first.cursor, skip_removed=True)) == []
        with pytest.raises(ConfigError, match="cursor must be"):
            list(numbers.read(cursor=first.cursor.encode()))  # pyright: ignore[reportArgumentType]
