"""A graceful cancel in Python's own forms of concurrency (Q-253, Q-254), with a real broker."""

from __future__ import annotations

import asyncio
import pickle
import threading
from collections.abc import AsyncIterator, Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial

import pytest
import pytest_asyncio
from flow_runs import Body, running, scoped
from test_durable import route
from test_flow_held_failures import ThreadClock

import fitzwire
from fitzwire import Client, FinalError, Flow, FlowCancelled, QueueMessage, StepFailed, sync, typed
from fitzwire.testing import settle


@pytest.fixture(autouse=True)
def nothing_is_logged(caplog: pytest.LogCaptureFixture) -> Iterator[None]:
    yield
    assert [one.getMessage() for one in caplog.get_records("call")] == []


class Site:
    """Cancels a job once its functions hang, and records the effects of its other steps."""

    def __init__(self, client: Client) -> None:
        self.client = client
        self.effects: list[str] = []
        self.hanging = asyncio.Queue[None]()

    async def hang(self) -> None:
        self.hanging.put_nowait(None)
        await asyncio.Future[None]()

    async def close(self, flow: Flow, name: str = "close") -> None:
        await flow.step(name, partial(self.effects.append, name), shield=True)

    async def cancel(self, body: Body, hanging: int = 1) -> str:
        """Returns the state in which the job ends."""
        async with running(self.client, scoped(body)) as run:
            for _ in range(hanging):
                await self.hanging.get()
            await self.client.queue.cancel(run.route, run.id, graceful=True)
            return (await run.finished()).state


@pytest_asyncio.fixture
async def site(broker: dict[str, str]) -> AsyncIterator[Site]:
    async with fitzwire.connect(broker["tcp"]) as client:
        yield Site(client)


def test_the_error_is_no_exception_and_survives_pickling() -> None:
    error = pickle.loads(pickle.dumps(FlowCancelled("think#2", still_running=True)))
    assert (error.step, error.still_running) == ("think#2", True)
    assert str(error).startswith('step "think#2" was cancelled')
    assert not isinstance(error, Exception | asyncio.CancelledError)


@pytest.mark.asyncio
async def test_it_passes_a_fallback_and_every_run_gets_it_at_the_same_call(site: Site) -> None:
    seen: list[tuple[str, bool]] = []

    async def body(flow: Flow, _: QueueMessage) -> None:
        try:
            await flow.step("charge", site.hang)
        except StepFailed:
            await site.close(flow, "other provider")
        except FlowCancelled as error:
            seen.append((error.step, error.still_running))
            raise
        finally:
            await flow.sleep("grace", 0.2)
            await site.close(flow)

    assert (await site.cancel(body), site.effects, seen) == ("cancelled", ["close"], [("charge", False)] * 2)


@pytest.mark.asyncio
async def test_a_value_that_follows_the_cancel_counts(site: Site) -> None:
    async def stubborn() -> str:
        try:
            await site.hang()
        except asyncio.CancelledError:
            pass
        return "box"

    async def body(flow: Flow, _: QueueMessage) -> None:
        box = await flow.step("open", stubborn)
        try:
            await flow.step("tool", partial(site.effects.append, "tool"))
        finally:
            await site.close(flow, f"close {box}")

    assert (await site.cancel(body), site.effects) == ("cancelled", ["close box"])


@pytest.mark.asyncio
async def test_each_task_of_a_group_finishes_its_clean_up(site: Site) -> None:
    async def branch(flow: Flow, n: int) -> None:
        try:
            await flow.step(f"work {n}", site.hang)
        finally:
            for part in range(n + 1):
                await site.close(flow, f"close {n}.{part}")

    async def body(flow: Flow, _: QueueMessage) -> None:
        try:
            async with asyncio.TaskGroup() as group:
                for n in range(2):
                    group.create_task(branch(flow, n))
        finally:
            await flow.sleep("grace", 0.01)
            await site.close(flow, "last")

    assert await site.cancel(body, hanging=2) == "cancelled"
    assert sorted(site.effects) == ["close 0.0", "close 1.0", "close 1.1", "last"]


@pytest.mark.asyncio
@pytest.mark.parametrize("call", ["sleep", "send"])
async def test_a_task_of_a_group_finishes_a_clean_up_that_waits_or_sends(site: Site, call: str) -> None:
    async def cleans_up(flow: Flow) -> None:
        try:
            await flow.step("work", site.hang)
        finally:
            if call == "sleep":
                await flow.shielded().sleep("grace", 0.01)
            else:
                await flow.shielded().send("undo", lambda parent: site.client.queue.send(children, "", parent=parent))
            await site.close(flow)

    async def body(flow: Flow, _: QueueMessage) -> None:
        async with asyncio.TaskGroup() as group:
            group.create_task(cleans_up(flow))
            group.create_task(flow.step("other work", slow_to_stop))

    async def slow_to_stop() -> None:
        try:
            await site.hang()
        finally:
            await settle()  # so that its failure is the second

    children = route("queue")
    assert (await site.cancel(body, hanging=2), site.effects) == ("cancelled", ["close"])


@pytest.mark.asyncio
@pytest.mark.parametrize("cleans_up", [False, True])
async def test_the_branches_of_a_gather_behind_a_semaphore_do_not_begin(site: Site, cleans_up: bool) -> None:
    async def body(flow: Flow, _: QueueMessage) -> None:
        slots = asyncio.Semaphore(2)

        async def branch(n: int) -> None:
            async with slots:
                await flow.step(f"work {n}", site.hang)

        try:
            await asyncio.gather(*map(branch, range(6)))
        finally:
            if cleans_up:
                await site.close(flow)

    assert (await site.cancel(body, hanging=2), site.effects) == ("cancelled", ["close"] * cleans_up)
    assert site.hanging.empty()


@pytest.mark.asyncio
async def test_a_wait_beside_a_cancelled_step_is_cancelled_too(site: Site) -> None:
    async def body(flow: Flow, _: QueueMessage) -> None:
        try:
            await asyncio.gather(flow.step("work", site.hang), flow.wait("approval"))
        finally:
            await site.close(flow)
            await flow.sleep("grace", 0.01)
            await site.close(flow, "last")

    assert (await site.cancel(body), site.effects) == ("cancelled", ["close", "last"])


@pytest.mark.asyncio
async def test_a_failed_clean_up_is_not_hidden_by_a_group(site: Site, caplog: pytest.LogCaptureFixture) -> None:
    async def body(flow: Flow, _: QueueMessage) -> None:
        def refuse() -> None:
            raise FinalError("403")

        try:
            await flow.step("work", site.hang)
        except FlowCancelled as cancelled:
            try:
                await flow.step("close", refuse, shield=True)
            except StepFailed as failed:
                raise BaseExceptionGroup("both", [cancelled, failed]) from None

    assert await site.cancel(body) == "dead"
    assert "403" in caplog.text
    caplog.clear()


@pytest.mark.asyncio
async def test_a_cancelled_typed_handler_needs_no_result(site: Site) -> None:
    async def handle(_: str, job: QueueMessage) -> int | None:
        async with job.flow() as flow:
            try:
                await flow.step("work", site.hang)
            except FlowCancelled:
                return None
        return 1

    jobs = typed.Queue(site.client, route("queue"), str, int)
    async with jobs.consume(handle):
        id = await jobs.send("")
        await site.hanging.get()
        await jobs.cancel(id, graceful=True)
        assert (await jobs.wait(id, 30)).state == "cancelled"


def test_it_reaches_the_threads_of_a_blocking_flow(broker: dict[str, str]) -> None:
    begun, effects = threading.Barrier(3), list[str]()

    def work(flow: sync.Flow) -> None:
        begun.wait(30)
        assert flow.cancelled.wait(30)
        raise RuntimeError("stopped")

    def handle(job: sync.QueueMessage) -> None:
        with job.flow() as flow:
            try:
                with ThreadPoolExecutor(2) as pool:
                    list(pool.map(partial(flow.step, fn=partial(work, flow)), ["a", "b"]))
            finally:
                flow.step("close", partial(effects.append, "close"), shield=True)

    with sync.connect(broker["tcp"]) as client, client.queue.consume(jobs := route("queue"), handle):
        id = client.queue.send(jobs, "", keep_finished=60)
        begun.wait(30)
        client.queue.cancel(jobs, id, graceful=True)
        assert (client.queue.wait(jobs, id, 30).state, effects) == ("cancelled", ["close"])


@pytest.fixture
def no_grace(monkeypatch: pytest.MonkeyPatch) -> None:
    """Lets any function outlast queue_timeout_grace."""
    monkeypatch.setattr("fitzwire._queue.scope.tries.QUEUE_TIMEOUT_GRACE", 0)


def cancel_own_job(client: sync.Client, job: sync.QueueMessage, flow: sync.Flow) -> None:
    client.queue.cancel(job.route, job.id, graceful=True)
    assert flow.cancelled.wait(30)


@pytest.mark.usefixtures("no_grace")
@pytest.mark.parametrize("timeout", [None, 60])
def test_the_clean_up_gets_the_value_of_a_slow_blocking_function(broker: dict[str, str], timeout: int | None) -> None:
    effects = list[str]()

    def handle(job: sync.QueueMessage) -> None:
        def open_box() -> str:
            cancel_own_job(client, job, flow)
            for _ in range(10):  # more round trips than the cancel needs
                client.queue.get(job.route, job.id)
            effects.append("open")
            return "box"

        with job.flow() as flow:
            box = None
            try:
                box = flow.step("open", open_box, timeout=timeout)
                flow.step("tool", partial(effects.append, "tool"))
            finally:
                flow.shielded().step("close", partial(effects.append, f"close {box}"))

    with sync.connect(broker["tcp"]) as client, client.queue.consume(jobs := route("queue"), handle):
        id = client.queue.send(jobs, "", keep_finished=60)
        assert (client.queue.wait(jobs, id, 30).state, effects) == ("cancelled", ["open", "close box"])


@pytest.mark.usefixtures("no_grace")
def test_a_blocking_function_delays_the_cancel_only_until_its_timeout(broker: dict[str, str]) -> None:
    clock, released, still_running = ThreadClock(), threading.Event(), list[bool]()

    def handle(job: sync.QueueMessage) -> None:
        def stuck() -> None:
            cancel_own_job(client, job, flow)
            while not released.is_set():
                clock.advance_from_thread(0.1)
                client.queue.get(job.route, job.id)

        with job.flow() as flow:
            try:
                flow.step("open", stuck, timeout=2)
            except FlowCancelled as cancelled:
                still_running.append(cancelled.still_running)
            finally:
                released.set()

    with sync.connect(broker["tcp"], clock=clock) as client, client.queue.consume(jobs := route("queue"), handle):
        id = client.queue.send(jobs, "", keep_finished=60)
        assert (client.queue.wait(jobs, id, 30).state, still_running) == ("cancelled", [True])


@pytest.mark.asyncio
@pytest.mark.usefixtures("no_grace")
async def test_a_thread_that_an_async_function_awaits_is_reported_as_still_running(site: Site) -> None:
    released, still_running = threading.Event(), list[bool]()

    async def open_box() -> None:
        site.hanging.put_nowait(None)
        await asyncio.to_thread(released.wait, 30)

    async def body(flow: Flow, _: QueueMessage) -> None:
        try:
            await flow.step("open", open_box)
        except FlowCancelled as cancelled:
            still_running.append(cancelled.still_running)
        finally:
            released.set()

    assert (await site.cancel(body), still_running) == ("cancelled", [True])
