# ruff: noqa: F811
"""A step's failure waits until no other step runs, and an undo waits for a cancelled step (Q-172, Q-173)."""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Awaitable, Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from functools import partial
from typing import Any

import anyio.to_thread
import pytest
from flow_runs import running, scoped
from test_durable import route
from test_flow_interruptions import errors
from test_flow_scope import (  # noqa: F401
    Site,
    abandon,
    after_requests,
    decline,
    finish_blocking,
    hang,
    site,  # pyright: ignore[reportUnusedImport]
)

from fitzwire import Flow, QueueMessage, QueueParent, StepFailed, sync
from fitzwire._base.clock import TICK
from fitzwire._gen import defaults
from fitzwire._gen.queue import QUEUE_FAIL_STEP
from fitzwire._queue.scope.awaits import probe_gather
from fitzwire.testing import ManualClock


class Shop:
    """Functions of steps. The slow ones end well after `fail` has failed."""

    def __init__(self, site: Site) -> None:
        self.effects: list[str] = []
        self.failed = asyncio.Event()
        self._site = site

    def fail(self) -> None:
        self.failed.set()
        decline()

    async def hold(self) -> None:
        """Returns when the failure would have reached the handler, if it were not held."""
        await self.failed.wait()
        await after_requests(self._site)

    def slow(self, flow: Flow, name: str) -> asyncio.Future[None]:
        async def function() -> None:
            await self.hold()
            self.effects.append(name)

        return asyncio.ensure_future(flow.step(name, function))

    async def quick(self, flow: Flow, name: str) -> None:
        await flow.step(name, partial(self.effects.append, name))


@pytest.fixture
def shop(site: Site) -> Shop:
    return Shop(site)


@pytest.mark.asyncio
@pytest.mark.parametrize("how", ["gather", "task group"])
async def test_the_undos_of_a_branch_with_two_steps_are_complete_in_every_run(site: Site, shop: Shop, how: str) -> None:
    lists: list[list[str]] = []

    async def body(flow: Flow, _: QueueMessage) -> None:
        undos: list[str] = []

        async def pay() -> None:
            await shop.slow(flow, "charge")
            undos.append("refund")
            await shop.quick(flow, "receipt")
            undos.append("void")

        try:
            if how == "gather":
                await asyncio.gather(pay(), flow.step("ship", shop.fail))
            async with asyncio.TaskGroup() as group:
                group.create_task(pay())
                group.create_task(flow.step("ship", shop.fail))
        except* StepFailed:
            lists.append(undos.copy())
            for undo in reversed(undos):
                await shop.quick(flow, undo)
        await flow.sleep("nap", 60)

    assert (await site.finish(scoped(body))).state == "completed"
    assert (shop.effects, lists) == (["charge", "receipt", "void", "refund"], [["refund", "void"]] * 2)


@pytest.mark.asyncio
async def test_a_failure_waits_for_a_send(site: Site, shop: Shop) -> None:
    async def pack(parent: QueueParent) -> None:
        await shop.hold()
        await site.client.queue.send_many(route("queue"), [], parent=parent)

    async def body(flow: Flow, job: QueueMessage) -> None:
        packing = asyncio.create_task(flow.send("pack", pack))
        with suppress(StepFailed):
            await flow.step("ship", shop.fail)
        job.set_result(str(packing.done()))

    assert (await site.finish(scoped(body))).result == b"True"


@pytest.mark.asyncio
async def test_a_failure_waits_for_the_steps_behind_a_semaphore(site: Site, shop: Shop) -> None:
    async def body(flow: Flow, _: QueueMessage) -> None:
        slots = asyncio.Semaphore(2)

        async def run(name: str) -> None:
            async with slots:
                await (flow.step(name, shop.fail) if name == "a" else shop.slow(flow, name))

        try:
            await asyncio.gather(*map(run, "abcd"))
        except StepFailed:
            shop.effects.append("caught")

    assert ((await site.finish(scoped(body))).state, shop.effects) == ("completed", ["b", "c", "d", "caught"])


@pytest.mark.asyncio
async def test_held_failures_come_in_the_order_of_failing_and_get_their_fallbacks(site: Site, shop: Shop) -> None:
    """The first fallback waits for the second failure, which therefore must not wait for it."""

    async def fail_later() -> None:
        await shop.hold()
        decline()

    async def body(flow: Flow, _: QueueMessage) -> None:
        async def branch(name: str, function: Callable[[], object]) -> None:
            try:
                await flow.step(name, function)
            except StepFailed:
                shop.effects.append(f"caught {name}")
                await shop.quick(flow, f"{name}2")

        await asyncio.gather(branch("a", fail_later), branch("b", shop.fail))

    assert (await site.finish(scoped(body))).state == "completed"
    assert shop.effects == ["caught b", "caught a", "b2", "a2"]


@pytest.mark.asyncio
async def test_a_failure_waits_for_a_call_whose_barrier_has_cleared(site: Site, shop: Shop) -> None:
    async def body(flow: Flow, _: QueueMessage) -> None:
        charging = asyncio.create_task(flow.step("charge", partial(after_requests, site)))
        with suppress(TimeoutError):
            await abandon(flow, "reserve")
        with suppress(StepFailed):
            await asyncio.gather(charging, shop.slow(flow, "refund"), flow.step("mail", shop.fail))
        shop.effects.append("caught")

    assert ((await site.finish(scoped(body))).state, shop.effects) == ("completed", ["refund", "caught"])


@pytest.mark.asyncio
async def test_a_wait_holds_back_for_a_held_failure(site: Site, shop: Shop) -> None:
    async def body(flow: Flow, _: QueueMessage) -> None:
        shipping = asyncio.create_task(flow.step("ship", shop.fail))
        await asyncio.gather(shop.slow(flow, "charge"), shipping, asyncio.create_task(flow.wait("go")))

    record, steps = await site.deliver_once(scoped(body))
    assert (record.state, steps) == ("dead", ["charge"])


@pytest.mark.asyncio
async def test_a_failure_that_is_held_when_the_code_returns_is_only_reported(site: Site, shop: Shop) -> None:
    tasks, returned = list[asyncio.Task[object]](), asyncio.Event()

    async def body(flow: Flow, _: QueueMessage) -> None:
        tasks.append(asyncio.create_task(flow.step("ship", shop.fail)))
        tasks.append(asyncio.create_task(flow.step("charge", returned.wait)))
        await shop.hold()
        returned.set()

    assert ((await site.finish(scoped(body))).state, tasks[0].cancelled()) == ("completed", True)
    assert errors(site.faults, "handler_failed") == ['step "ship" failed: Declined: no funds']
    assert site.faults.tap.requests(QUEUE_FAIL_STEP) == []


@pytest.mark.asyncio
async def test_a_failure_is_returned_when_the_busy_step_is_cancelled(site: Site, shop: Shop) -> None:
    async def body(flow: Flow, _: QueueMessage) -> None:
        charging = asyncio.create_task(flow.step("charge", hang))
        shipping = asyncio.create_task(flow.step("ship", shop.fail))
        await shop.hold()
        charging.cancel()
        await shipping

    assert (await site.finish(scoped(body))).last_error == 'step "ship" failed: Declined: no funds'


# The limits.

LIMIT = int(defaults.QUEUE_FAILURE_JOIN_MAX) + 2
"""Replaces queue_wait_join_max, which is longer than a handler's timeout."""


@pytest.fixture
def short_limit(monkeypatch: pytest.MonkeyPatch) -> None:
    for module in "held", "steps", "waits":
        monkeypatch.setattr(f"fitzwire._queue.scope.{module}.QUEUE_WAIT_JOIN_MAX", LIMIT)


@pytest.mark.asyncio
@pytest.mark.usefixtures("short_limit")
async def test_a_step_that_hangs_delays_a_failure_with_a_warning_and_only_once(site: Site, shop: Shop) -> None:
    async def body(flow: Flow, _: QueueMessage) -> None:
        try:
            await asyncio.gather(flow.step("charge", hang), flow.step("ship", shop.fail))
        except StepFailed:
            await shop.quick(flow, "refund")
        with suppress(StepFailed):
            await flow.step("mail", decline)
        await flow.wait("go")

    async def after(seconds: float) -> list[str]:
        await site.pass_time(seconds)
        await after_requests(site)
        return errors(site.faults, "step_overdue")

    delivering = asyncio.create_task(site.deliver_once(scoped(body)))
    await shop.hold()
    assert await after(defaults.QUEUE_FAILURE_JOIN_MAX - 1) == []
    [held] = await after(1)
    assert held.endswith(f'step "charge" {defaults.FLOW_FAILURE_HELD_MESSAGE}')
    assert (await after(1), shop.effects) == ([], [])
    [overdue] = await after(1)
    assert "outlasted queue_wait_join_max" in overdue
    assert ((await delivering)[0].state, shop.effects) == ("blocked", ["refund"])


@pytest.mark.asyncio
@pytest.mark.usefixtures("short_limit")
async def test_a_wait_that_reaches_its_limit_does_not_hide_a_held_failure(site: Site, shop: Shop) -> None:
    began, due = asyncio.Event(), asyncio.Event()

    async def ship() -> None:
        began.set()
        await due.wait()
        shop.fail()

    async def body(flow: Flow, _: QueueMessage) -> None:
        async with asyncio.TaskGroup() as group:
            group.create_task(flow.step("charge", hang))
            group.create_task(flow.step("ship", ship))
            group.create_task(flow.wait("go"))

    delivering = asyncio.create_task(site.deliver_once(scoped(body)))
    await began.wait()
    await site.pass_time(LIMIT - 1)
    due.set()
    await shop.hold()
    await site.pass_time(1)
    assert (await delivering)[0].last_error == 'step "ship" failed: Declined: no funds'


# Branches that `gather` leaves running.


@pytest.mark.asyncio
@pytest.mark.parametrize("cause", ["error", "error and rethrow"])
@pytest.mark.parametrize("joins", [False, True])
async def test_a_step_that_outlives_its_gather_is_reported(site: Site, cause: str, joins: bool) -> None:
    began, caught, shipped = asyncio.Event(), asyncio.Event(), asyncio.Event()

    async def ship() -> None:
        began.set()
        await caught.wait()
        await after_requests(site)
        shipped.set()

    async def body(flow: Flow, _: QueueMessage) -> None:
        async def pay() -> None:
            await began.wait()
            raise ValueError("declined")

        async def send() -> None:
            await asyncio.gather(flow.step("ship", ship))

        branches = [asyncio.create_task(pay()), asyncio.create_task(send())]
        try:
            await asyncio.gather(*branches)
        except Exception:
            caught.set()
            if joins:
                await asyncio.gather(*branches, return_exceptions=True)
            if "rethrow" in cause:
                raise
            await flow.step("undo", shipped.wait)

    async with running(site.client, scoped(body)) as run:
        await run.ends.get()
    reports = [one for one in errors(site.faults, "handler_failed") if defaults.FLOW_STRAY_BRANCH_MESSAGE in one]
    assert (shipped.is_set(), ['step "ship"' in one for one in reports]) == (True, [] if joins else [True])


@pytest.fixture(params=["as it is", "with a callback of its own"])
def gather(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    """Some patch releases of Python add a callback to the future of `gather`."""
    original = asyncio.gather

    def with_callback(*branches: Awaitable[object], return_exceptions: bool = False) -> asyncio.Future[Any]:
        gathered = original(*branches, return_exceptions=return_exceptions)
        gathered.add_done_callback(lambda _: None)
        return gathered

    if request.param != "as it is":
        monkeypatch.setattr(asyncio, "gather", with_callback)
    probe_gather.cache_clear()
    yield
    probe_gather.cache_clear()


@pytest.mark.asyncio
@pytest.mark.usefixtures("gather")
@pytest.mark.parametrize("cause", ["failure", "error"])
@pytest.mark.parametrize("joins", [False, True])
async def test_a_step_that_would_begin_in_a_failed_gather_is_rejected(
    site: Site, shop: Shop, cause: str, joins: bool
) -> None:
    async def body(flow: Flow, _: QueueMessage) -> None:
        slots = asyncio.Semaphore(1)

        async def pay() -> None:
            async with slots:
                await flow.step("pay", decline if cause == "failure" else lambda: None)
                raise ValueError("declined")

        async def send() -> None:
            async with slots:
                await asyncio.gather(shop.quick(flow, "ship"))

        branches = [asyncio.create_task(pay()), asyncio.create_task(send())]
        try:
            await asyncio.gather(*branches)
        except Exception:
            await (asyncio.wait(branches) if joins else hang())

    record = await site.finish(scoped(body))
    rejected = "dead", f'step "ship" {defaults.FLOW_FAILED_GATHER_MESSAGE}', list[str]()
    assert (record.state, record.last_error, shop.effects) == (("completed", "", ["ship"]) if joins else rejected)


# Functions in threads, which a cancellation does not stop.

IN_THREAD: dict[str, Callable[[Callable[[], None]], Awaitable[object]]] = {
    "to_thread": asyncio.to_thread,
    "executor": lambda work: asyncio.get_running_loop().run_in_executor(None, work),
    "gather": lambda work: asyncio.gather(asyncio.to_thread(work)),
    "anyio": partial(anyio.to_thread.run_sync, abandon_on_cancel=True),
}


@pytest.mark.asyncio
@pytest.mark.parametrize("cause", ["failure", "error", "timeout", "timeout of a stuck thread"])
@pytest.mark.parametrize("how", IN_THREAD)
async def test_a_refund_follows_a_charge_in_a_thread_or_a_warning(site: Site, shop: Shop, cause: str, how: str) -> None:
    loop, began, release = asyncio.get_running_loop(), asyncio.Event(), threading.Event()

    def charge() -> None:
        loop.call_soon_threadsafe(began.set)
        release.wait()
        shop.effects.append("charge")

    async def fail() -> None:
        await began.wait()
        shop.fail()

    async def body(flow: Flow, _: QueueMessage) -> None:
        try:
            async with asyncio.timeout(None) as limit, asyncio.TaskGroup() as group:
                group.create_task(flow.step("charge", lambda: IN_THREAD[how](charge)))
                if cause.startswith("timeout"):
                    await began.wait()
                    limit.reschedule(0)
                    shop.failed.set()
                else:
                    group.create_task(flow.step("ship", fail) if cause == "failure" else fail())
        except Exception:
            await shop.quick(flow, "refund")

    finishing = asyncio.create_task(site.finish(scoped(body)))
    try:
        await shop.hold()
        assert shop.effects == []
        if stuck := "stuck" in cause:
            await site.pass_time(defaults.QUEUE_TIMEOUT_GRACE)
        else:
            release.set()
        assert ((await finishing).state, shop.effects) == ("completed", ["refund"] if stuck else ["charge", "refund"])
    finally:
        release.set()
    warning = f'step "charge" was abandoned. {defaults.FLOW_STILL_RUNNING_MESSAGE}'
    assert [one.endswith(warning) for one in errors(site.faults, "step_overdue")] == [True] * stuck


# The blocking client.


class ThreadClock(ManualClock):
    """The clock of a blocking client, which other threads move."""

    _loop: asyncio.AbstractEventLoop

    def __init__(self) -> None:
        super().__init__()
        self.pausing = threading.Event()
        """Set when a failure waits for the reaction of threads."""
        self.replaying = threading.Event()
        """Set when a stored result waits for the calls that preceded it."""

    def call_later(self, delay: float, callback: Callable[[], object]) -> Callable[[], None]:
        self._loop = asyncio.get_running_loop()
        if delay == defaults.FLOW_REACTION_PAUSE:
            self.pausing.set()
        elif abs(delay - defaults.FLOW_PATIENCE / 2) < TICK:
            self.replaying.set()
        return super().call_later(delay, callback)

    def advance_from_thread(self, by: float) -> None:
        self._loop.call_soon_threadsafe(self.advance, by)


@pytest.mark.parametrize("fails", ["during the first step", "between the steps"])
def test_a_blocking_failure_waits_for_the_next_step_of_another_thread(broker: dict[str, str], fails: str) -> None:
    seen, clock = list[str](), ThreadClock()
    shipping, charging, charged = threading.Event(), threading.Event(), threading.Event()

    def ship() -> None:
        shipping.set()
        (charged if fails == "between the steps" else charging).wait(60)
        decline()

    def charge() -> None:
        charging.set()
        with sync.connect(broker["tcp"]) as client:
            for _ in range(10):  # more round trips than the failure needs
                client.queue.get(route("queue"), 1)

    def pay(flow: sync.Flow) -> None:
        shipping.wait(60)
        flow.step("charge", charge)
        charged.set()
        clock.pausing.wait(60)
        flow.step("receipt", lambda: seen.append("receipt"))
        clock.advance_from_thread(defaults.FLOW_REACTION_PAUSE)

    def handle(job: sync.QueueMessage) -> None:
        with job.flow() as flow, ThreadPoolExecutor() as pool:
            pool.submit(pay, flow)
            with suppress(StepFailed):
                flow.step("ship", ship)
            seen.append("caught")
            clock.pausing.set()

    assert (finish_blocking(broker, handle, clock=clock).state, seen) == ("completed", ["receipt", "caught"])


def test_a_stored_failure_lets_a_pool_replay_its_other_items(broker: dict[str, str]) -> None:
    lists, clock = list[list[str]](), ThreadClock()

    def handle(job: sync.QueueMessage) -> None:
        booked, failed = list[str](), threading.Event()
        with job.flow() as flow:

            def book(item: str) -> None:
                if item == "flight":
                    return flow.step(item, partial(decline_after, failed))
                if lists and item == "hotel":
                    clock.replaying.wait(60)  # in the replay this thread is slower than the failure
                flow.step(item, lambda: None)
                booked.append(item)
                if item == "boat" and not lists:
                    failed.set()
                    clock.pausing.wait(60)
                    clock.advance_from_thread(defaults.FLOW_REACTION_PAUSE)

            with suppress(StepFailed), ThreadPoolExecutor(2) as pool:
                list(pool.map(book, ["flight", "hotel", "car", "boat"]))
            lists.append(booked)
            flow.sleep("nap", 60)

    def decline_after(event: threading.Event) -> None:
        event.wait(60)
        decline()

    assert finish_blocking(broker, handle, clock=clock).state == "completed"
    assert lists == [["hotel", "car", "boat"]] * 2


def test_a_lone_blocking_failure_takes_no_time(broker: dict[str, str]) -> None:
    def handle(job: sync.QueueMessage) -> None:
        with job.flow() as flow:
            flow.step("charge", lambda: None)
            flow.step("ship", decline)

    assert finish_blocking(broker, handle, clock=ManualClock()).state == "dead"
