"""A worker of `./task fleet`: go doc ./internal/dev/cmd/fleet says what it does."""

from __future__ import annotations

import asyncio
import json
import sys
import time
from collections.abc import Iterable
from contextlib import suppress
from typing import Any

import fitzwire

TTL = 10
AGAIN = 0.25
LOOK = 0.1


def now() -> int:
    """Returns the clock that all processes of the machine share, in nanoseconds."""
    return time.clock_gettime_ns(time.CLOCK_MONOTONIC)


def write(event: str, client: int, **fields: Any) -> None:
    sys.stdout.write(json.dumps({"event": event, "client": client, **fields}) + "\n")
    sys.stdout.flush()


async def watch(client: int, lease: fitzwire.Lease) -> None:
    """Reports a lease when it has ended, or when the worker does."""
    began, until = now(), 0
    ended = asyncio.ensure_future(lease.wait_lost())
    try:
        at = began
        while lease.state == "held":
            until = at
            await asyncio.wait([ended], timeout=LOOK)
            at = now()
    finally:
        ended.cancel()
        if until:
            fence, lifetime = lease.fencing_token, lease.broker_lifetime
            held = {"route": lease.route, "lifetime": lifetime, "fence": fence, "from": began, "until": until}
            write("held", client, lease=held)


async def compete(number: int, client: fitzwire.Client, pair: int) -> None:
    """Tries at all times to hold the route of a client."""
    while True:
        try:
            lease = await client.lease.acquire(f"lease://fleet/{number}/{pair}", ttl=TTL)
            await watch(number, lease)
            cause = None if lease.lost is None else lease.lost.__cause__
            if isinstance(cause, fitzwire.FitzError) and cause.code == "conn.goaway":
                await lease.release()  # the client stays in its session until then
        except fitzwire.FitzError:
            await asyncio.sleep(AGAIN)


async def report(number: int, client: fitzwire.Client) -> None:
    ready = False
    async for status in client.status_changes():
        if status.state == "ready":
            write("ready", number, at=now())
        elif ready:
            write("lost", number, at=now(), reason=f"{status.state}: {status.reason}")
        ready = status.state == "ready"


async def run(number: int, url: str, token_file: str, worker: int, observers: dict[int, Any]) -> None:
    """Is one client until the task is cancelled."""
    owner = f"{worker}.{number}"
    async with fitzwire.connect(url, token_file=token_file, owner_id=owner, wait_for_broker=True) as client:
        observers[number] = client.lease.observe(f"lease://fleet/{number}/*")
        reporting = asyncio.ensure_future(report(number, client))
        try:
            await compete(number, client, worker // 2)
        finally:
            await client.aclose()
            await reporting


async def main(url: str, token_file: str, worker: str, clients: str) -> None:
    observers: dict[int, fitzwire.InventoryObserver] = {}
    running = [
        asyncio.ensure_future(run(number, url, token_file, int(worker), observers)) for number in range(int(clients))
    ]
    lines = asyncio.StreamReader()
    await asyncio.get_running_loop().connect_read_pipe(lambda: asyncio.StreamReaderProtocol(lines), sys.stdin)
    while await lines.readline():
        for number in range(int(clients)):
            inventory = observers[number].snapshot() if number in observers else None
            leases: Iterable[fitzwire.LeaseEntry] = () if inventory is None or inventory.stale else inventory
            write("view", number, view={held.route: f"{held.owner_id} {held.holder_incarnation}" for held in leases})
    for client in running:
        client.cancel()
    for client in running:
        with suppress(asyncio.CancelledError):
            await client


if __name__ == "__main__":
    asyncio.run(main(*sys.argv[1:]))
