"""A process that was forked shares nothing with the clients of its parent."""

from __future__ import annotations

import asyncio
import os
import subprocess
import sys
from collections.abc import Callable
from typing import Any

import pytest

import fitzwire


@pytest.mark.asyncio
@pytest.mark.filterwarnings("ignore:.*multi-threaded:DeprecationWarning")
async def test_in_a_process_that_was_forked_a_client_raises_at_once(broker: dict[str, str]) -> None:
    async with fitzwire.connect(f"tcp://{broker['tcp']}") as client:
        lease = await client.lease.acquire("lease://a/fork/held", ttl=600)
        subscription = await client.lease.subscribe(lease.route)
        observer = client.lease.observe(lease.route)
        changes, states = observer.changes(), client.status_changes()
        ways: dict[str, Callable[[], Any]] = {
            "state": lambda: lease.state,
            "fencing_token": lambda: lease.fencing_token,
            "query": lambda: client.lease.query("lease://a/b/c"),
            "acquire": lambda: client.lease.acquire("lease://a/b/c", ttl=10),
            "acquire what is held": lambda: client.lease.acquire(lease.route, ttl=10),
            "try_acquire what is held": lambda: client.lease.try_acquire(lease.route, ttl=10),
            "observe": lambda: client.lease.observe("lease://a/b/c"),
            "subscription": lambda: anext(subscription),
            "changes": lambda: anext(changes),
            "states": lambda: anext(states),
            "new changes": observer.changes,
            "new states": client.status_changes,
            "status": lambda: client.status,
            "refresh": observer.refresh,
            "close the subscription": subscription.aclose,
            "close the observer": observer.aclose,
            "close": client.aclose,
        }
        assert [name for name, way in ways.items() if not raises_in_a_child(way)] == []
        assert lease.state == "held"
        assert (await client.lease.query(lease.route)).held


def raises_in_a_child(way: Callable[[], Any]) -> bool:
    child = os.fork()
    if child == 0:
        try:
            way().send(None)
        except fitzwire.ConnectionClosed:
            os._exit(0)
        finally:
            os._exit(1)
    return os.waitpid(child, 0)[1] == 0


PARENT = """
import os, fitzwire, {loop}

async def main():
    client = await fitzwire.connect("{url}")
    await client.lease.acquire("{route}", ttl=600)
    if os.fork() == 0:
        os.write(1, b"forked\\n")
        os.read(0, 1)  # a worker of a pool, which lives until the test ends
    os._exit(0)

{loop}.run(main())
"""


@pytest.mark.asyncio
@pytest.mark.parametrize("loop", ["asyncio", "uvloop"])
async def test_a_child_does_not_keep_the_leases_of_a_parent_that_has_died(broker: dict[str, str], loop: str) -> None:
    url, route = f"tcp://{broker['tcp']}", f"lease://a/fork/{loop}"
    program = [sys.executable, "-c", PARENT.format(loop=loop, url=url, route=route)]
    with await asyncio.to_thread(subprocess.Popen, program, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as parent:
        assert parent.stdout is not None and parent.stdout.readline()
        assert parent.wait() == 0
        async with fitzwire.connect(url) as client:
            await client.lease.acquire(route, ttl=600, wait=15)  # less than the broker keeps a silent session
