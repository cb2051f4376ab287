# ruff: noqa: F811
"""A wait that runs beside other code of its flow is rejected or reported (Q-176)."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncGenerator, Awaitable, Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import asynccontextmanager

import anyio
import pytest
from faults import Faults
from flow_runs import scoped
from test_durable import route
from test_flow_interruptions import errors
from test_flow_scope import Site, finish_blocking, hang, site  # noqa: F401  # pyright: ignore[reportUnusedImport]

from fitzwire import Flow, QueueMessage, sync
from fitzwire._gen import defaults
from fitzwire.testing import settle

REPORT = f'step "cancel" {defaults.FLOW_BACKGROUND_WAIT_MESSAGE}'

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
        await asyncio.wait_for(flow.wait("go", 60), None)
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
    listening = asyncio.create_task(asyncio.wait_for(asyncio.create_task(call(listen)), None))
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
            await flow.wait("cancel", 600)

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
@pytest.mark.parametrize("inside", [False, True])
async def test_a_task_beside_the_flows_own_wait_is_reported_if_the_flow_has_begun_it(site: Site, inside: bool) -> None:
    async def handle(job: QueueMessage) -> None:
        async with asyncio.TaskGroup() as outer, job.flow() as flow, asyncio.TaskGroup() as inner:
            (inner if inside else outer).create_task(hang())
            await flow.wait("cancel")

    assert (await site.deliver_once(handle))[0].state == "blocked"
    await settle()
    assert [one.endswith(REPORT) for one in errors(site.faults, "handler_failed")] == [True] * inside


@pytest.mark.asyncio
async def test_a_call_after_the_flows_own_suspension_is_reported(site: Site) -> None:
    suspended, tasks = asyncio.Event(), list[asyncio.Task[None]]()

    async def body(flow: Flow, _: QueueMessage) -> None:
        async def remind() -> None:
            await suspended.wait()
            await flow.step("remind", lambda: None)

        tasks.append(asyncio.create_task(remind()))
        await flow.wait("go")

    await site.deliver_once(scoped(body))
    suspended.set()
    await asyncio.wait(tasks)
    await settle()
    report = f'step "remind" {defaults.FLOW_AFTER_SUSPENSION_MESSAGE}'
    assert [one.endswith(report) for one in errors(site.faults, "handler_failed")] == [True]


async def under_timeout(wait: Branch) -> None:
    async with asyncio.timeout(600):
        await wait()


async def under_timeout_in_group(wait: Branch) -> None:
    async with asyncio.timeout(600), asyncio.TaskGroup() as group:
        group.create_task(call(wait))


async def under_wait_for_itself(wait: Branch) -> None:
    await asyncio.wait_for(wait(), 600)


async def under_wait(wait: Branch) -> None:
    await asyncio.wait([asyncio.create_task(call(wait))], timeout=600)


async def under_anyio_timer(wait: Branch) -> None:
    with anyio.move_on_after(600):
        await wait()


@pytest.mark.asyncio
@pytest.mark.parametrize(
    "shape", [under_timeout, under_timeout_in_group, under_wait_for_itself, under_wait, under_anyio_timer]
)
async def test_a_timer_around_a_wait_is_rejected(site: Site, shape: Callable[[Branch], Awaitable[None]]) -> None:
    async def body(flow: Flow, _: QueueMessage) -> None:
        async def wait() -> None:
            await flow.wait("go")

        await shape(wait)

    record, _ = await site.deliver_once(scoped(body))
    assert (record.state, record.last_error) == ("dead", f'step "go" {defaults.FLOW_TIMER_BESIDE_WAIT_MESSAGE}')


@pytest.mark.asyncio
async def test_a_timer_around_a_wait_with_a_timeout_is_rejected(site: Site) -> None:
    record, _ = await site.deliver_once(scoped(lambda flow, _: asyncio.wait_for(flow.wait("go", 86_400), 600)))
    assert (record.state, record.last_error) == ("dead", f'step "go" {defaults.FLOW_TIMER_BESIDE_WAIT_MESSAGE}')


@pytest.mark.asyncio
@pytest.mark.parametrize("shape", SHAPES)
async def test_a_wait_beside_a_sleep_is_rejected(
    site: Site, shape: Callable[[Branch, Branch], Awaitable[None]]
) -> None:
    async def body(flow: Flow, _: QueueMessage) -> None:
        await shape(lambda: flow.sleep("nap", 60), lambda: asyncio.sleep(600))

    record, _ = await site.deliver_once(scoped(body))
    assert (record.state, record.last_error) == ("dead", f'step "nap" {defaults.FLOW_TIMER_BESIDE_WAIT_MESSAGE}')


@pytest.mark.asyncio
async def test_a_wait_that_cannot_suspend_the_job_may_be_under_a_timer(site: Site) -> None:
    async def body(flow: Flow, job: QueueMessage) -> None:
        async with asyncio.timeout(600):
            signals = [await flow.wait("go"), await flow.first(["yes", "no"]), await flow.wait("stop", 0)]
        job.set_result(str([signal and signal.name for signal in signals]))

    id = await site.client.queue.send(jobs := route("queue"), "")
    for name in "go", "no":
        await site.client.queue.signal(jobs, id, name, "")
    async with site.client.queue.consume(jobs, scoped(body)):
        assert (await site.client.queue.wait(jobs, id, 60)).result == b"['go', 'no', None]"


@pytest.mark.asyncio
async def test_a_call_after_the_end_of_the_scope_is_reported(site: Site) -> None:
    ended, tasks = asyncio.Event(), list[asyncio.Task[None]]()

    async def body(flow: Flow, _: QueueMessage) -> None:
        async def mail_later() -> None:
            await ended.wait()
            await flow.step("mail", lambda: None)

        tasks.append(asyncio.create_task(mail_later()))

    assert (await site.finish(scoped(body))).state == "completed"
    ended.set()
    await asyncio.wait(tasks)
    await settle()
    report = 'step "mail" has not run, because the flow\'s code returned without awaiting it'
    assert errors(site.faults, "handler_failed") == [report]


@pytest.mark.asyncio
async def test_timers_that_are_not_around_the_wait_are_allowed(site: Site) -> None:
    async def handle(job: QueueMessage) -> None:
        with anyio.move_on_after(600):
            async with asyncio.timeout(600), job.flow() as flow:
                async with asyncio.timeout(600) as ended:
                    await flow.step("mail", lambda: None)
                assert not ended.expired()
                async with asyncio.timeout(None):
                    await asyncio.wait_for(flow.wait("go"), None)

    assert ((await site.deliver_once(handle))[0].state, errors(site.faults, "handler_failed")) == ("blocked", [])


@pytest.mark.parametrize("in_pool", [False, True])
def test_a_wait_in_another_thread_is_reported_once(broker: dict[str, str], in_pool: bool) -> None:
    faults = Faults()

    def handle(job: sync.QueueMessage) -> None:
        with job.flow() as flow, ThreadPoolExecutor() as pool:
            for name in ("first", "second"):
                if in_pool:
                    pool.submit(flow.wait, name, 60).result(timeout=600)
                else:
                    flow.wait(name, 60)

    assert finish_blocking(broker, handle, hooks=faults).state == "completed"
    report = f'step "first" {defaults.FLOW_WAIT_IN_THREAD_MESSAGE}'
    assert [one.endswith(report) for one in errors(faults, "handler_failed")] == [True] * in_pool
