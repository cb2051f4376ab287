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

import fitzwire
from fitzwire import Client, FinalError, Flow, FlowCancelled, QueueMessage, StepFailed, sync, typed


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
