"""What the SDK costs, beside the least that any program needs for the same: python bench"""

from __future__ import annotations

import asyncio
import struct
import sys
import time
from collections.abc import Awaitable, Callable, Iterable
from pathlib import Path
from typing import Any

sys.path.append(str(Path(__file__).resolve().parents[1] / "test"))

from fitzd import fitzd
from raw import RawSession

from fitzwire import Client, Receiver, Transport, connect
from fitzwire._base.codec import encode_record
from fitzwire._core.transport import dial
from fitzwire._gen.lease import (
    LEASE_ACQUIRE,
    LEASE_CHANGED,
    LeaseAcquireRequest,
    LeaseChanged,
    LeaseChangeHeld,
    LeaseItem,
)
from fitzwire.testing import ManualClock

ROUNDS = 9
ITEMS = 100_000
BATCH = 100
REQUEST = LeaseAcquireRequest(route="lease://acme/renderers/42", owner_id="worker-7", ttl=30, wait=5)


async def compare(
    what: str, times: int, work: Callable[[], Awaitable[None]], least: str, floor: Callable[[], Awaitable[None]]
) -> None:
    """Prints how much longer something takes than a floor.

    Both run in turn, and the best round of each counts, so that the ratio says something on a machine with other work.
    """

    async def measure(run: Callable[[], Awaitable[None]]) -> float:
        began = time.perf_counter()
        await run()
        return (time.perf_counter() - began) / times

    rounds = [(await measure(floor), await measure(work)) for _ in range(ROUNDS)]
    best, bottom = min(mine for _, mine in rounds), min(other for other, _ in rounds)
    print(f"{best / bottom:8.1f} x {least}: {what} ({best * 1e6:.2f} µs, {1 / best:.0f} per second)", flush=True)


def repeat(times: int, work: Callable[[], Any]) -> Callable[[], Awaitable[None]]:
    async def run() -> None:
        for _ in range(times):
            work()

    return run


def write_by_hand(request: LeaseAcquireRequest) -> bytes:
    """Is what somebody would write for this one message, without any check."""
    route, owner = request.route.encode(), request.owner_id.encode()
    form = f">I{len(route)}sI{len(owner)}sQI"
    return struct.pack(form, len(route), route, len(owner), owner, request.ttl, request.wait)


def read_by_hand(value: bytes) -> tuple[Any, ...]:
    subscription, revision, _, size = struct.unpack_from(">QQBI", value)
    at = 21 + size
    route = value[21:at].decode()
    [size] = struct.unpack_from(">I", value, at)
    owner = value[at + 4 : at + 4 + size].decode()
    incarnation, size = struct.unpack_from(">QI", value, at + 4 + size)
    return subscription, revision, route, owner, incarnation, value[-12 - size : -12].decode(), value[-12:]


def change(number: int, revision: int) -> bytes:
    """Makes a message that gives a route to another holder. The registration is the first one of its broker."""
    item = LeaseItem(
        route=f"lease://a/b/{number % ITEMS}",
        owner_id="worker-7",
        holder_incarnation=number + 1,
        acquired_at="2030-01-02T03:04:05.678Z",
        expires_in=30,
        renewals=0,
    )
    return LEASE_CHANGED.encode(LeaseChanged(subscription_id=1, revision=revision, change=LeaseChangeHeld(item=item)))


async def codec() -> None:
    value, times, least = change(1, 1), 10_000, "codec by hand"

    async def both(what: str, mine: Callable[[], Any], by_hand: Callable[[], Any]) -> None:
        await compare(what, times, repeat(times, mine), least, repeat(times, by_hand))

    await both("write an ACQUIRE", lambda: LEASE_ACQUIRE.request.encode(REQUEST), lambda: write_by_hand(REQUEST))
    await both("read a change", lambda: LEASE_CHANGED.decode(value), lambda: read_by_hand(value))


async def loopback(client: Client, port: int, together: int, rounds: int) -> None:
    """Takes and frees leases, so many at a time, beside the same number of round trips."""
    streams = [await asyncio.open_connection("127.0.0.1", port) for _ in range(together)]

    async def lease(number: int) -> None:
        for _ in range(rounds):
            await (await client.lease.acquire(f"lease://a/b/{number}", ttl=60)).release()

    async def trip(number: int) -> None:
        reader, writer = streams[number]
        for _ in range(2 * rounds):
            writer.write(bytes(80))
            await reader.readexactly(80)

    async def leases() -> None:
        await asyncio.gather(*(lease(number) for number in range(together)))

    async def trips() -> None:
        await asyncio.gather(*(trip(number) for number in range(together)))

    what = f"acquire and release, {together} at a time"
    await compare(what, together * rounds, leases, "two echoes over TCP", trips)
    for _, writer in streams:
        writer.close()


async def network() -> None:
    echo = Path(__file__).with_name("echo.py")
    echoing = await asyncio.create_subprocess_exec(sys.executable, echo, stdout=asyncio.subprocess.PIPE)
    assert echoing.stdout is not None
    port = int(await echoing.stdout.readline())
    with fitzd() as addresses:
        async with connect(f"tcp://{addresses['tcp']}") as client:
            await loopback(client, port, 1, 200)
            await loopback(client, port, 100, 20)
    echoing.kill()
    await echoing.wait()


async def view(port: int) -> None:
    clock = ManualClock()  # nothing is due meanwhile
    receivers: list[Receiver] = []

    async def tap(address: Any, receiver: Receiver, options: Any) -> Transport:
        receivers.append(receiver)
        return await dial(address, receiver, options)

    def hand(values: Iterable[bytes]) -> None:
        for value in values:
            receivers[0].received(encode_record(LEASE_CHANGED.type, value))

    async with connect(f"tcp://127.0.0.1:{port}", dial=tap, clock=clock) as client:
        holder = await RawSession.open(dial, port)
        for first in range(0, ITEMS, BATCH):
            routes = (f"lease://a/b/{number}" for number in range(first, first + BATCH))
            requests = (LeaseAcquireRequest(route=route, owner_id="w", ttl=3600) for route in routes)
            await asyncio.gather(*(holder.request(LEASE_ACQUIRE, request) for request in requests))
        async with client.lease.observe("lease://a/b/*") as observer:
            await observer.ready()
            count = 1000
            revisions = iter(range(ITEMS + 1, 1 << 62))  # an observer applies each revision once
            batches = [[change(i * 7919, next(revisions)) for i in range(count)] for _ in range(ROUNDS)]
            sample = batches[0]

            async def apply() -> None:
                hand(batches.pop())

            async def read() -> None:
                for value in sample:
                    read_by_hand(value)

            batches.reverse()
            await compare(f"apply a change to {ITEMS} leases", count, apply, "codec by hand", read)
            references = [object() for _ in range(ITEMS)]

            def snapshot() -> None:
                observer.snapshot()
                hand([change(1, next(revisions))])

            least = "copy of a list"
            what = f"snapshot of {ITEMS} leases, then a change"
            await compare(what, 20, repeat(20, snapshot), least, repeat(20, references.copy))
            subscription = await client.lease.subscribe("lease://a/b/*")  # it keeps the registration

        async def receive() -> None:
            hand(sample)
            for _ in sample:
                await anext(subscription)

        await compare("receive a change", count, receive, "codec by hand", read)
        holder.transport.close()


async def main() -> None:
    await codec()
    await network()
    # Its time stands still, so it ends no silent session.
    with fitzd("fitzd-test", f"--limit=leases_per_session_max={ITEMS}") as addresses:
        await view(int(addresses["tcp"].rpartition(":")[2]))


asyncio.run(main())
