"""What programs see of the SDK with a real broker."""

from __future__ import annotations

import asyncio
import os
import pickle
from collections.abc import Awaitable, Callable
from datetime import timedelta
from math import inf, nan
from typing import Any

import pytest

import fitzwire


async def use(url: str) -> None:
    """Takes a lease and sees it in every way that there is."""
    route = f"lease://a/program/{os.urandom(4).hex()}"
    async with fitzwire.connect(url) as client, client.lease.observe("lease://a/program/*") as observer:
        await observer.ready()
        subscription = await client.lease.subscribe(route)
        async with client.lease.acquire(route, ttl=10) as lease:
            assert (await client.lease.query(route)).owner_id == lease.owner_id
            assert [held.route async for held in client.lease.list(route)] == [route]
            change = await anext(subscription)
            assert change.held is not None and change.held.owner_id == lease.owner_id
            inventory = observer.snapshot()
            assert inventory is not None and route in [held.route for held in inventory]
            assert await client.lease.try_acquire(route, ttl=10, owner_id="another") is None
            await lease.extend(20)
            assert lease.remaining > 10
        assert (await anext(subscription)).held is None


def loops() -> list[Callable[[Awaitable[Any]], Any]]:
    """Returns what runs a program on asyncio's own loop, and on uvloop."""
    import uvloop

    async def wait(work: Awaitable[Any]) -> None:
        await work

    return [lambda work: asyncio.run(wait(work)), lambda work: uvloop.run(wait(work))]


@pytest.mark.parametrize("transport", ["tcp", "http"])
@pytest.mark.parametrize("run", loops(), ids=["asyncio", "uvloop"])
def test_a_program_works(broker: dict[str, str], transport: str, run: Callable[[Awaitable[Any]], Any]) -> None:
    run(use(f"{'ws' if transport == 'http' else 'tcp'}://{broker[transport]}"))


def test_errors_are_those_of_python_too_and_can_be_pickled() -> None:
    async def fail(url: str) -> fitzwire.FitzError:
        with pytest.raises(fitzwire.FitzError) as failed:
            await fitzwire.connect(url, connect_timeout=5)
        return failed.value

    bad = asyncio.run(fail("http://localhost"))
    assert isinstance(bad, ValueError) and bad.code == "config.invalid"
    refused = asyncio.run(fail("tcp://127.0.0.1:1"))
    assert isinstance(refused, ConnectionError) and refused.operation == "connect"
    copy = pickle.loads(pickle.dumps(refused))
    assert (type(copy), str(copy), copy.retry) == (type(refused), str(refused), "reconnect")
    lost = fitzwire.LeaseLost(code="lease.lost", retry="never", outcome="", reason="expired")
    assert pickle.loads(pickle.dumps(lost)).reason == "expired"


@pytest.mark.asyncio
async def test_arguments_that_mean_nothing_are_refused(broker: dict[str, str]) -> None:
    bad: list[dict[str, Any]] = [
        *({"ttl": ttl} for ttl in (None, 0, 2.5, inf, nan, timedelta(seconds=2.5))),
        *({"ttl": 10, "wait": wait} for wait in (-1, 0.5, inf, "1")),
        {"ttl": 10, "on_lost": "Cancel"},
    ]
    async with fitzwire.connect(f"tcp://{broker['tcp']}") as client:
        for options in bad:
            with pytest.raises(fitzwire.ConfigError, match=" must be "):
                await client.lease.acquire("lease://a/program/bad", **options)
        assert client.stats().leases == 0


@pytest.mark.asyncio
async def test_a_loop_that_is_left_early_leaves_nothing(broker: dict[str, str]) -> None:
    async with fitzwire.connect(f"tcp://{broker['tcp']}") as client:
        held = [await client.lease.acquire(f"lease://a/early/{i}", ttl=10) for i in range(5)]
        for _ in range(20):  # more than may run at a time
            async for _ in client.lease.list("lease://a/early/*", page_size=1):
                break
        subscription = await client.lease.subscribe("lease://a/early/*")
        assert client.stats().registrations == 1
        del subscription
        assert len([lease async for lease in client.lease.list("lease://a/early/*")]) == len(held)
        assert client.stats().registrations == 0


@pytest.mark.asyncio
async def test_an_observer_can_be_awaited(broker: dict[str, str]) -> None:
    async with fitzwire.connect(f"tcp://{broker['tcp']}") as client:
        observer = await client.lease.observe("lease://a/program/*")
        await observer.ready()
