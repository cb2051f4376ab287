"""Large requests pass through the byte window (N-12)."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager
from typing import Any

import pytest
from network import Network

from fitzwire import Client, FitzError, connect
from fitzwire._gen.bounds import SDK_IN_FLIGHT_MAX, SDK_PUBLISH_WINDOW_BYTES
from fitzwire.testing import ManualClock, settle

pytestmark = pytest.mark.asyncio

BODY = bytes(60_000)
FITTING = SDK_PUBLISH_WINDOW_BYTES // len(BODY) + 1


@asynccontextmanager
async def stalled(clock: ManualClock, **options: Any) -> AsyncGenerator[tuple[Client, Network]]:
    """A client whose link carries nothing."""
    broker = Network(clock)
    async with connect(broker.url, dial=broker.dial, clock=clock, **options) as client:
        broker.black_hole(True)
        yield client, broker
        broker.black_hole(False)


async def start_puts(client: Client, count: int) -> list[asyncio.Task[None]]:
    puts = [asyncio.create_task(client.kv.put("kv://a/b/c", "key", BODY)) for _ in range(count)]
    await settle()
    return puts


async def failures(puts: list[asyncio.Task[None]]) -> list[FitzError]:
    return [error for error in await asyncio.gather(*puts, return_exceptions=True) if isinstance(error, FitzError)]


async def test_a_full_request_window_of_large_writes_waits_without_overload_and_a_drain_waits_for_it() -> None:
    async with stalled(ManualClock(), queue=1) as (client, broker):
        puts = await start_puts(client, SDK_IN_FLIGHT_MAX)
        assert client.stats().pending == FITTING + 1  # and the barrier
        drain = asyncio.create_task(client.drain())
        await settle()
        broker.black_hole(False)
        await asyncio.gather(*puts)
        await drain


async def test_a_write_that_waits_for_the_window_times_out_as_rejected_or_is_cancelled_and_frees_its_slot() -> None:
    clock = ManualClock()
    async with stalled(clock, request_timeout=1, in_flight=FITTING + 2) as (client, broker):
        *puts, cancelled = await start_puts(client, FITTING + 2)
        cancelled.cancel()
        await clock.pass_time(1)
        assert [error.outcome for error in await failures(puts)] == ["unknown"] * FITTING + ["rejected"]
        queries = [asyncio.create_task(client.lease.query("lease://a/b/c")) for _ in range(FITTING + 2)]
        await settle()
        assert client.stats().queued == 0
        broker.black_hole(False)
        await asyncio.gather(*queries)


async def test_a_write_that_waits_for_the_window_is_sent_in_the_next_session() -> None:
    clock = ManualClock()
    async with stalled(clock) as (client, broker):
        puts = await start_puts(client, FITTING + 1)
        broker.cut()
        broker.black_hole(False)
        await clock.pass_time(1)
        lost = await failures(puts)
        assert [error.code for error in lost] == ["conn.lost"] * FITTING and puts[-1].exception() is None
