from __future__ import annotations

import asyncio
import os
from typing import Any

import pytest
from network import Network
from schedule import Chance, run_seeds

from fitzwire import Client, FitzError, Receiver, Transport, connect
from fitzwire._base.clock import sleep
from fitzwire._gen.bounds import RECORDS_PER_FRAME_MAX
from fitzwire._gen.session import CORRELATED
from fitzwire.testing import ManualClock, split_records

CALLERS = 1000
REQUESTS = int(os.environ.get("FITZ_REQUESTS", "3000"))
STEP = 0.005
"""Delays are multiples of it, so that the broker gets many requests at each instant."""


class Shuffling:
    """Lets replies arrive in a random order, as a broker may send them, but for those with one label (W-44)."""

    def __init__(self, receiver: Receiver, clock: ManualClock, chance: Chance) -> None:
        self._receiver = receiver
        self._clock = clock
        self._chance = chance
        self._arrivals: dict[int, float] = {}

    def received(self, message: bytes) -> None:
        first = split_records(message, RECORDS_PER_FRAME_MAX)[0]
        if first.type != CORRELATED.type:
            return self._receiver.received(message)
        label = CORRELATED.decode(first.value).id
        now = self._clock.now()
        arrival = max(now + self._chance.below(5) * STEP, self._arrivals.get(label, 0))
        self._arrivals[label] = arrival
        self._clock.call_later(arrival - now, lambda: self._receiver.received(message))

    def closed(self, cause: Exception | None) -> None:
        self._receiver.closed(cause)


def owned(number: int) -> str:
    return f"lease://a/owned/{number}"


async def call(client: Client, chance: Chance, route: str) -> None:
    """Does one thing, and checks that the result is its own."""
    if not chance.one(4):
        asked = owned(chance.below(CALLERS))
        assert (await client.lease.query(asked)).owner_id == asked, "a query got the answer of another"
        return
    if chance.one(2):
        lease = await client.lease.acquire(f"lease://a/contested/{chance.below(5)}", ttl=3600, owner_id=route)
    else:
        lease = await client.lease.try_acquire(route, ttl=3600)
    assert lease is not None
    await lease.release()  # the broker refuses the token of another


async def run(clock: ManualClock, chance: Chance) -> None:
    broker = Network(clock)

    async def dial(address: Any, receiver: Receiver, options: Any) -> Transport:
        return await broker.dial(address, Shuffling(receiver, clock, chance), options)

    owner = await connect(broker.url, dial=broker.dial_direct, clock=clock)
    kept = [await owner.lease.acquire(owned(i), ttl=3600, owner_id=owned(i)) for i in range(CALLERS)]
    client = await connect(broker.url, dial=dial, clock=clock, random=chance.random)
    cancelled, left = 0, REQUESTS

    async def caller() -> None:
        nonlocal cancelled, left
        while left > 0:
            left -= 1
            # A route of its own, because a release that is given up goes on for a while.
            calling = asyncio.ensure_future(call(client, chance, f"lease://a/free/{left}"))
            stop = clock.call_later(chance.below(9) * STEP, calling.cancel) if chance.one(10) else lambda: None
            await asyncio.wait([calling])
            if calling.cancelled():
                cancelled += 1
            else:
                error = calling.exception()
                if error is not None and not (isinstance(error, FitzError) and error.retry == "reconnect"):
                    raise error
            stop()
            if chance.one(20_000):
                broker.cut()

    await asyncio.gather(*(caller() for _ in range(CALLERS)))
    assert cancelled > REQUESTS / 100
    await sleep(clock, 60)
    stats = client.stats()
    assert (stats.pending, stats.given_up, stats.queued, stats.leases, stats.acquiring) == (0, 0, 0, 0, 0)
    for selector in ("lease://a/free/*", "lease://a/contested/*"):
        assert [lease async for lease in owner.lease.list(selector)] == [], "a lease is held, and nobody wants it"
    assert len(kept) == CALLERS
    await asyncio.gather(client.aclose(), owner.aclose())


def test_no_caller_gets_the_answer_of_another(caplog: pytest.LogCaptureFixture) -> None:
    """Whatever their order, and whoever gives up (W-44, W-57, W-58, L-73). FITZ_REQUESTS=100000 for more."""
    caplog.set_level("ERROR", "fitzwire")

    async def schedule(chance: Chance) -> None:
        clock = ManualClock()
        await clock.until(run(clock, chance))
        assert clock.pending == 0

    run_seeds(1, schedule)
