# ruff: noqa: F811
"""A wait that runs beside other code of its flow is rejected or reported (Q-176)."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncGenerator, Awaitable, Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import asynccontextmanager, suppress

import anyio
import pytest
from faults import Faults
from test_flow_held_failures import ThreadClock
from test_flow_interruptions import errors
from test_flow_scope import Site, finish_blocking, hang, scoped, site  # noqa: F401  # pyright: ignore[reportUnusedImport]

from fitzwire import Flow, QueueMessage, sync
from fitzwire._gen import defaults

REPORT = f'other code of its flow was running: step "cancel" {defaults.FLOW_UNFINISHED_WAIT_MESSAGE}'

Branch = Callable[[], Awaitable[None]]


@pytest.mark.asyncio
@pytest.mark.parametrize("name", ["cancel", "nap", "first:cancel"])
async def test_a_wait_in_a_task_that_nothing_awaits_is_rejected(site: Site, name: str) -> None:
    async def body(flow: Flow, _: QueueMessage) -> None:
        async def watch() -> object:
            if name == "nap":
                return await flow.sleep(name, 60)
            return await (flow.wait(name) if name == "cancel" else flow.first(["cancel", "stop"]))

        watching = asyncio.create_task(watch())
        await hang()
        await watching

    record, steps = await site.deliver_once(scoped(body))
    assert (record.state, steps) == ("dead", [])
    assert record.last_error == f'step "{name}" {defaults.FLOW_UNFINISHED_WAIT_MESSAGE}'


@pytest.mark.asyncio
async def test_a_wait_in_an_awaited_task_suspends(site: Site) -> None:
    async def body(flow: Flow, _: QueueMessage) -> None:
        await asyncio.gather(flow.wait("go", 60))
        async with asyncio.TaskGroup() as group:
            group.create_task(flow.wait("go", 60))
        await asyncio.wait_for(flow.wait("go", 60), 60)
        await asyncio.wait([asyncio.create_task(flow.wait("go", 60))])
        await asyncio.create_task(flow.wait("go", 60))
        waiting = asyncio.create_task(flow.wait("go", 60))
        await flow.step("mail", lambda: None)
        await waiting

    assert ((await site.finish(scoped(body))).state, errors(site.faults, "handler_failed")) == ("completed", [])


async def call(branch: Branch) -> None:
    await branch()


@asynccontextmanager
async def beside(branch: Branch) -> AsyncGenerator[None]:
    async with asyncio.TaskGroup() as group:
        group.create_task(call(branch))
        yield


async def in_task_group(listen: Branch, work: Branch) -> None:
    async with asyncio.TaskGroup() as group:
        group.create_task(call(listen))
        await work()


async def both_in_task_group(listen: Branch, work: Branch) -> None:
    async with asyncio.TaskGroup() as group:
        group.create_task(call(listen))
        group.create_task(call(work))


async def in_anyio_group(listen: Branch, work: Branch) -> None:
    async with anyio.create_task_group() as group:
        group.start_soon(call, listen)
        await work()


async def in_context_manager(listen: Branch, work: Branch) -> None:
    async with beside(listen):
        await work()


async def under_wait_for(listen: Branch, work: Branch) -> None:
    listening = asyncio.create_task(asyncio.wait_for(asyncio.create_task(call(listen)), 60))
    await work()
    await listening


async def under_shield(listen: Branch, work: Branch) -> None:
    listening = asyncio.shield(listen())
    await work()
    await listening


async def in_gather(listen: Branch, work: Branch) -> None:
    listening = asyncio.gather(listen())
    await work()
    await listening


async def both_in_gather(listen: Branch, work: Branch) -> None:
    await asyncio.gather(listen(), work())


async def both_in_wait(listen: Branch, work: Branch) -> None:
    await asyncio.wait([asyncio.create_task(call(listen)), asyncio.create_task(call(work))])


async def with_callback(listen: Branch, work: Branch) -> None:
    listening = asyncio.create_task(call(listen))
    listening.add_done_callback(lambda _: None)
    await work()
    await listening


SHAPES = [
    in_task_group,
    both_in_task_group,
    in_anyio_group,
    in_context_manager,
    under_wait_for,
    under_shield,
    in_gather,
    both_in_gather,
    both_in_wait,
    with_callback,
]


@pytest.mark.asyncio
@pytest.mark.parametrize("shape", SHAPES)
@pytest.mark.parametrize("paused", [True, False])
async def test_a_wait_is_reported_only_if_other_code_is_paused(
    site: Site, shape: Callable[[Branch, Branch], Awaitable[None]], paused: bool
) -> None:
    async def body(flow: Flow, _: QueueMessage) -> None:
        async def listen() -> None:
            await flow.wait("cancel")

        await shape(listen, hang if paused else lambda: asyncio.sleep(0))

    record, _ = await site.deliver_once(scoped(body))
    reports = [one.endswith(REPORT) for one in errors(site.faults, "handler_failed")]
    assert (record.state, reports) == ("blocked", [True] if paused else [])


@pytest.mark.asyncio
async def test_a_wait_that_is_joined_through_an_event_is_reported_once_and_works(site: Site) -> None:
    async def body(flow: Flow, _: QueueMessage) -> None:
        for _round in range(2):
            done = asyncio.Event()
            listening = asyncio.create_task(flow.wait("cancel", 60))
            listening.add_done_callback(lambda _, done=done: done.set())
            await done.wait()

    assert ((await site.finish(scoped(body))).state, len(errors(site.faults, "handler_failed"))) == ("completed", 1)


@pytest.mark.asyncio
async def test_a_wait_in_the_flows_own_task_is_not_reported(site: Site) -> None:
    async def body(flow: Flow, _: QueueMessage) -> None:
        async with beside(hang):
            await flow.wait("go")

    assert ((await site.deliver_once(scoped(body)))[0].state, errors(site.faults, "handler_failed")) == ("blocked", [])


@pytest.mark.parametrize("then", ["step", "return"])
@pytest.mark.parametrize("pause", [0, 1])
def test_a_wait_in_a_thread_is_reported_if_the_flow_continues_later(
    broker: dict[str, str], then: str, pause: int
) -> None:
    clock, faults = ThreadClock(), Faults()

    def handle(job: sync.QueueMessage) -> None:
        with job.flow() as flow, ThreadPoolExecutor() as pool:
            with suppress(BaseException):
                pool.submit(flow.wait, "cancel", 60).result()
            clock.advance_from_thread(pause)
            if then == "step":
                flow.step("ship", lambda: None)

    assert finish_blocking(broker, handle, clock=clock, hooks=faults).state == "completed"
    assert [one.endswith(REPORT) for one in errors(faults, "handler_failed")] == [True] * pause
