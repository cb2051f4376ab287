"""A shutdown keeps a lease or a held key until its block has ended (L-108), with a real broker."""

from __future__ import annotations

import asyncio
import logging
import signal
import subprocess
import sys
import threading
from collections.abc import AsyncGenerator, Callable, Generator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import asynccontextmanager, contextmanager, suppress
from functools import partial
from typing import Any

import pytest
from faults import Faults, faulty
from test_durable import route

import fitzwire
from fitzwire import Client, FitzError, HeldKey, Lease, QueueMessage, sync
from fitzwire._gen.kv import KV_RELEASE
from fitzwire._gen.lease import LEASE_RELEASE
from fitzwire.sync._loop import Background
from fitzwire.testing import ManualClock, settle

CLEANUP = 1.25
"""A quarter of the default close timeout."""

kinds = pytest.mark.parametrize("kind", ["lease", "kv"])


class Leader:
    """Holds a lease or a key in a task. After the lost signal it cleans up until the test lets it end."""

    handle: Lease | HeldKey

    def __init__(self, client: Client, kind: str, **options: Any) -> None:
        self.client, self.route, self.options = client, route(kind), options
        self.leading, self.cleaning, self.may_end = asyncio.Event(), asyncio.Event(), asyncio.Event()

    def take(self, client: Any) -> Any:
        if self.route.startswith("lease"):
            return client.lease.acquire(self.route, ttl=30, **self.options)
        return client.kv.hold(self.route, "leader", "me", ttl=30, **self.options)

    async def lead(self) -> None:
        async with self.take(self.client) as self.handle:
            self.leading.set()
            try:
                await (self.handle.wait_lost() if self.options else asyncio.Future[None]())
            finally:
                self.cleaning.set()
                await self.may_end.wait()

    async def start(self) -> asyncio.Task[None]:
        task = asyncio.create_task(self.lead())
        await self.leading.wait()
        return task

    async def is_held(self, other: Client) -> bool:
        if self.route.startswith("lease"):
            return (await other.lease.query(self.route)).held
        return await other.kv.get(self.route, "leader") is not None


@asynccontextmanager
async def clients(broker: dict[str, str], **options: Any) -> AsyncGenerator[tuple[Client, Faults, Client]]:
    async with fitzwire.connect(broker["tcp"]) as other, faulty(broker, **options) as (client, faults):
        try:
            yield client, faults, other
        except BaseException:  # a block that still runs would keep the close waiting for the manual clock
            await faults.clock.until(client.aclose())
            raise


async def releases(faults: Faults) -> int:
    await settle()
    return len(faults.tap.requests(LEASE_RELEASE) + faults.tap.requests(KV_RELEASE))


async def ends_as_lost(task: asyncio.Task[None]) -> None:
    with pytest.raises(FitzError, match=r"lease\.lost: client_closed|kv\.hold_lost.*the client was closed"):
        await task


def overdue(caplog: pytest.LogCaptureFixture) -> list[str]:
    return [
        one.getMessage() for one in caplog.records if one.levelno == logging.WARNING and "still runs" in one.message
    ]


@pytest.mark.asyncio
@kinds
@pytest.mark.parametrize("options", [{}, {"on_lost": "signal"}])
@pytest.mark.parametrize("shutdown", [Client.aclose, Client.drain])
async def test_a_shutdown_renews_until_the_block_has_ended(
    broker: dict[str, str], kind: str, options: Any, shutdown: Any, caplog: pytest.LogCaptureFixture
) -> None:
    async with clients(broker, close_timeout=60) as (client, faults, other):
        leader = Leader(client, kind, **options)
        leading, closing = await leader.start(), asyncio.create_task(shutdown(client))
        await leader.cleaning.wait()
        assert (leader.handle.state, await releases(faults)) == ("lost", 0)
        faults.clock.advance(11)
        await faults.events["fitz.lease.renewed"].get()
        assert await leader.is_held(other) and not closing.done()
        leader.may_end.set()
        await ends_as_lost(leading)
        await closing
        assert (await releases(faults), await leader.is_held(other), overdue(caplog)) == (1, False, [])


@pytest.mark.asyncio
@kinds
@pytest.mark.parametrize("shutdown", [Client.aclose, Client.drain])
async def test_a_block_that_does_not_end_is_released_with_a_warning(
    broker: dict[str, str], kind: str, shutdown: Any, caplog: pytest.LogCaptureFixture
) -> None:
    async with clients(broker, close_timeout=1) as (client, faults, other):
        leader = Leader(client, kind)
        leading, closing = await leader.start(), asyncio.create_task(shutdown(client))
        await leader.cleaning.wait()
        faults.clock.advance((4 if shutdown is Client.drain else 0.25) - 0.125)
        assert await releases(faults) == 0
        faults.clock.advance(0.125)
        assert await releases(faults) == 1
        await closing
        [warning] = overdue(caplog)
        assert leader.route in warning and not await leader.is_held(other)
        leader.may_end.set()
        await ends_as_lost(leading)


@pytest.mark.asyncio
@kinds
async def test_a_handler_with_a_block_is_cancelled_once_and_has_one_deadline(broker: dict[str, str], kind: str) -> None:
    async with clients(broker) as (client, faults, _):
        leader, jobs, ended = Leader(client, kind), route("queue"), asyncio.Event()

        async def handle(_: QueueMessage) -> None:
            try:
                await leader.lead()
            finally:
                ended.set()

        await client.queue.send(jobs, "")
        await client.queue.consume(jobs, handle)
        await leader.leading.wait()
        closing = asyncio.create_task(client.aclose())
        await leader.cleaning.wait()
        assert await releases(faults) == 0
        faults.clock.advance(CLEANUP)
        await closing
        assert not ended.is_set()
        leader.may_end.set()
        await ended.wait()


@pytest.mark.asyncio
@kinds
async def test_a_drain_ends_handlers_then_blocks_which_can_still_write(broker: dict[str, str], kind: str) -> None:
    async with clients(broker) as (client, faults, other):
        leader, late, jobs, last = Leader(client, kind), Leader(client, kind), route("queue"), route("queue")
        in_handler, outbox = Leader(client, kind), client.queue.outbox(last, level="accepted")

        async def handle(_: QueueMessage) -> None:
            async with in_handler.take(client):
                in_handler.leading.set()
                await in_handler.may_end.wait()

        job = await client.queue.send(jobs, "", keep_finished=60)
        await client.queue.consume(jobs, handle)
        await in_handler.leading.wait()
        leading, draining = await leader.start(), asyncio.create_task(client.drain())
        await settle()
        faults.clock.advance(2 * CLEANUP)
        assert (await releases(faults), leader.handle.state) == (0, "held")
        in_handler.may_end.set()
        await leader.cleaning.wait()
        await client.queue.send(last, "")
        await outbox.put("")
        if isinstance(leader.handle, HeldKey):
            await leader.handle.set_value("last")
        with pytest.raises(fitzwire.ConnectionClosed):
            await late.lead()
        leader.may_end.set()
        await ends_as_lost(leading)
        await draining
        assert not late.leading.is_set() and not await late.is_held(other)
        assert ((await other.queue.get(jobs, job)).state, (await other.queue.info(last)).ready) == ("completed", 2)


@pytest.mark.asyncio
@pytest.mark.parametrize("shutdown", [Client.aclose, Client.drain])
@pytest.mark.parametrize("in_task", [False, True])
async def test_a_shutdown_from_nested_blocks_waits_only_for_the_others(
    broker: dict[str, str], shutdown: Any, in_task: bool, caplog: pytest.LogCaptureFixture
) -> None:
    async with clients(broker) as (client, faults, _):
        leader = Leader(client, "lease")

        async def stop() -> None:
            async with (
                Leader(client, "lease", on_lost="signal").take(client),
                Leader(client, "kv", on_lost="signal").take(client),
            ):
                await (asyncio.create_task(shutdown(client)) if in_task else shutdown(client))
                assert client.status.state == "closed"

        leading, stopping = await leader.start(), asyncio.create_task(stop())
        await leader.cleaning.wait()
        assert await releases(faults) == 0
        leader.may_end.set()
        await ends_as_lost(leading)
        await ends_as_lost(stopping)
        assert (await releases(faults), overdue(caplog)) == (3, [])


@pytest.mark.asyncio
async def test_a_block_that_its_own_drain_cancels_keeps_its_lease_while_it_cleans_up(broker: dict[str, str]) -> None:
    async with clients(broker) as (client, faults, _):
        leader = Leader(client, "lease")

        async def stop() -> None:
            async with leader.take(client):
                try:
                    await client.drain()
                finally:
                    leader.cleaning.set()
                    await leader.may_end.wait()

        stopping = asyncio.create_task(stop())
        await leader.cleaning.wait()
        assert await releases(faults) == 0
        leader.may_end.set()
        await ends_as_lost(stopping)


@pytest.mark.asyncio
@kinds
async def test_a_bare_handle_is_released_while_a_block_is_awaited(broker: dict[str, str], kind: str) -> None:
    async with clients(broker) as (client, faults, _):
        leader, bare = Leader(client, kind), await Leader(client, kind).take(client)
        leading, closing = await leader.start(), asyncio.create_task(client.aclose())
        await leader.cleaning.wait()
        assert (bare.state, await releases(faults)) == ("lost", 1)
        leader.may_end.set()
        await ends_as_lost(leading)
        await closing


@pytest.mark.asyncio
async def test_a_real_loss_during_the_wait_is_signalled(broker: dict[str, str]) -> None:
    async with clients(broker) as (client, faults, _):
        leader = Leader(client, "lease", on_lost="signal")
        leading, closing = await leader.start(), asyncio.create_task(client.aclose())
        await leader.cleaning.wait()
        faults.tap.close()
        assert (await faults.events["fitz.lease.lost"].get()).error is leader.handle.lost
        await closing
        leader.may_end.set()
        with pytest.raises(fitzwire.LeaseLost, match="disconnected"):
            await leading


@pytest.mark.asyncio
async def test_a_second_signal_gives_a_block_the_time_of_a_close(broker: dict[str, str]) -> None:
    async with clients(broker) as (client, faults, _):
        leader = Leader(client, "lease")
        leading, running = await leader.start(), asyncio.create_task(client.run_until_signal())
        for _signal in range(2):
            await settle()
            signal.raise_signal(signal.SIGTERM)
            await leader.cleaning.wait()
            await settle()
            faults.clock.advance(1)
        assert await releases(faults) == 0
        leader.may_end.set()
        await ends_as_lost(leading)
        await running


@kinds
@pytest.mark.parametrize("drains", [False, True])
def test_a_blocking_shutdown_waits_for_another_thread_but_not_for_its_own(
    broker: dict[str, str], kind: str, drains: bool, caplog: pytest.LogCaptureFixture
) -> None:
    clock, leading = ManualClock(), threading.Event()
    with sync.connect(broker["tcp"]) as other, sync.connect(broker["tcp"], clock=clock) as client:
        leader, own = Leader(client, kind), Leader(client, kind)  # pyright: ignore[reportArgumentType]

        def is_held() -> bool:
            return (
                other.lease.query(leader.route).held if kind == "lease" else bool(other.kv.get(leader.route, "leader"))
            )

        def lead() -> list[bool]:
            seen = list[bool]()
            with suppress(FitzError), leader.take(client) as held:
                leading.set()
                seen.append(held.wait_lost(30) is not None and held.state == "lost")
                if drains:
                    client.queue.send(route("queue"), "last")
                seen.extend(is_held() for _ in range(5))  # each round trip gives a release time to arrive
            return seen

        with ThreadPoolExecutor() as threads:
            seen = threads.submit(lead)
            assert leading.wait(30)
            with pytest.raises(FitzError, match="lost"), own.take(client):
                client.drain() if drains else client.close()
        assert (seen.result(), is_held(), overdue(caplog)) == ([True] * 6, False, [])


def test_a_blocking_drain_waits_for_a_block_until_its_own_timeout(broker: dict[str, str]) -> None:
    clock = ManualClock()
    with sync.connect(broker["tcp"], clock=clock) as client, ThreadPoolExecutor() as threads:
        lease, draining = client.lease.acquire(route("lease"), ttl=30), list[Future[None]]()
        with pytest.raises(fitzwire.LeaseLost), lease:
            draining.append(threads.submit(client.drain, 600))
            lease.wait_lost(30)
            Background.current().run(lambda: clock.pass_time(2 * CLEANUP))
            assert client.lease.query(lease.route).held
        draining[0].result()


@contextmanager
def handling_sigterm(form: str, stop: Callable[[], object]) -> Generator[None]:
    def deleting(number: int, frame: object) -> None:
        del number, frame
        stop()

    def once(*_: object) -> None:
        signal.signal(signal.SIGTERM, signal.SIG_IGN)
        stop()

    def calling(function: Callable[[], object], _number: int, _frame: object) -> None:
        function()

    handlers = {"deleting": deleting, "once": once, "partial": partial(calling, stop)}
    previous = signal.signal(signal.SIGTERM, handlers[form])
    try:
        yield
    finally:
        signal.signal(signal.SIGTERM, previous)


def is_taken(other: sync.Client, taken: str) -> bool:
    return other.lease.query(taken).held if taken.startswith("lease") else bool(other.kv.get(taken, "leader"))


@kinds
@pytest.mark.parametrize("shutdown", [sync.Client.close, sync.Client.drain])
@pytest.mark.parametrize("form", ["deleting", "once", "partial"])
def test_a_signal_handlers_shutdown_keeps_the_interrupted_block_leading(
    broker: dict[str, str], kind: str, shutdown: Any, form: str, caplog: pytest.LogCaptureFixture
) -> None:
    with sync.connect(broker["tcp"]) as other, sync.connect(broker["tcp"], clock=ManualClock()) as client:
        leader, jobs = Leader(client, kind), route("queue")  # pyright: ignore[reportArgumentType]
        with (
            handling_sigterm(form, lambda: shutdown(client)),
            pytest.raises(FitzError, match="lost"),
            leader.take(client) as held,
        ):
            client.queue.outbox(jobs, level="accepted").put("")
            for _signal in range(2):
                signal.raise_signal(signal.SIGTERM)
                assert (held.state, is_taken(other, leader.route), other.queue.info(jobs).ready) == ("lost", True, 1)
        client.close()
        assert (client.status.state, is_taken(other, leader.route), overdue(caplog)) == ("closed", False, [])


@kinds
@pytest.mark.parametrize(("shutdown", "time"), [(sync.Client.close, 0.25), (sync.Client.drain, 4)])
def test_an_interrupted_block_that_does_not_end_is_released_with_a_warning(
    broker: dict[str, str], kind: str, shutdown: Any, time: float, caplog: pytest.LogCaptureFixture
) -> None:
    clock = ManualClock()
    with sync.connect(broker["tcp"]) as other, sync.connect(broker["tcp"], clock=clock, close_timeout=1) as client:
        leader = Leader(client, kind)  # pyright: ignore[reportArgumentType]
        with (
            handling_sigterm("once", lambda: shutdown(client)),
            pytest.raises(FitzError, match="lost"),
            leader.take(client),
            client.status_changes() as changes,
        ):
            signal.raise_signal(signal.SIGTERM)
            Background.current().run(lambda: clock.pass_time(time - 0.125))
            assert is_taken(other, leader.route)
            Background.current().run(lambda: clock.pass_time(0.125))
            assert list(changes)[-1].state == "closed"
            assert (is_taken(other, leader.route), len(overdue(caplog))) == (False, 1)


@pytest.mark.parametrize("wait", ["receive", "follow", "subscribe"])
def test_a_signal_handlers_shutdown_ends_the_wait_of_the_interrupted_block(
    broker: dict[str, str], wait: str, caplog: pytest.LogCaptureFixture
) -> None:
    with sync.connect(broker["tcp"]) as other, sync.connect(broker["tcp"], clock=ManualClock()) as client:
        waits: dict[str, Callable[[], object]] = {
            "receive": lambda: client.queue.receive(route("queue"), wait=300),
            "follow": lambda: list(client.stream.follow(route("stream"))),
            "subscribe": lambda: list(client.notice.subscribe(route("notice"))),
        }

        def signal_once_waiting() -> None:
            while client.stats().pending + client.stats().registrations == 0:
                other.lease.query(lease.route)
            signal.raise_signal(signal.SIGTERM)

        with (
            handling_sigterm("once", client.drain),
            ThreadPoolExecutor() as threads,
            pytest.raises(fitzwire.LeaseLost),
            client.lease.acquire(route("lease"), ttl=30) as lease,
        ):
            signalling = threads.submit(signal_once_waiting)
            with suppress(fitzwire.ConnectionClosed, fitzwire.SubscriptionLost):
                waits[wait]()
            signalling.result()
            assert is_taken(other, lease.route)
        assert overdue(caplog) == []


def test_ctrl_break_drains(broker: dict[str, str]) -> None:
    program = """
import asyncio, signal, sys
signal.SIGBREAK = getattr(signal, "SIGBREAK", None) or signal.SIGUSR1  # either would kill the process
import fitzwire
async def main():
    async with fitzwire.connect(sys.argv[1]) as client:
        asyncio.get_running_loop().call_soon(signal.raise_signal, signal.SIGBREAK)
        await client.run_until_signal()
        print(client.status.state, signal.getsignal(signal.SIGBREAK) == signal.SIG_DFL)
asyncio.run(main())
"""
    done = subprocess.run([sys.executable, "-c", program, broker["tcp"]], capture_output=True, text=True)
    assert (done.returncode, done.stdout) == (0, "closed True\n"), done.stderr
