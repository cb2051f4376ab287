"""Flows among workers, typed handles and programs that use `receive`, with a real broker."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass
from datetime import timedelta
from typing import Any

import pytest
from faults import faulty
from flow_runs import running, scoped
from test_durable import route

import fitzwire
from fitzwire import Client, Commit, Flow, QueueEntry, QueueMessage, QueueParent, sync, typed
from fitzwire._gen.bounds import QUEUE_RESULT_BYTES_MAX
from fitzwire._gen.queue import QUEUE_KEEP, QUEUE_SETTLE
from fitzwire.typed import sync as blocking

VALUES = pytest.mark.parametrize("value", [b"", b"yes", b"x" * (QUEUE_RESULT_BYTES_MAX + 1)], ids=len)


@pytest.fixture
def silent(caplog: pytest.LogCaptureFixture) -> Iterator[None]:
    yield
    assert [one.getMessage() for one in caplog.get_records("call") if one.levelno >= logging.WARNING] == []


async def received(client: Client) -> QueueMessage:
    jobs = route("queue")
    await client.queue.send(jobs, "")
    [message] = await client.queue.receive(jobs)
    return message


@pytest.mark.asyncio
@pytest.mark.usefixtures("silent")
@pytest.mark.parametrize("raises", [False, True])
async def test_a_handler_that_swallows_its_suspension_sends_nothing(broker: dict[str, str], raises: bool) -> None:
    rejections = list[object]()

    async def handle(m: QueueMessage) -> None:
        with suppress(asyncio.CancelledError):
            async with m.flow() as flow:
                await flow.wait("go")
        faults.clock.advance(2)  # a renewal would be due
        results = await asyncio.gather(m.complete(), m.commit(Commit()), return_exceptions=True)
        rejections.extend(getattr(one, "code", one) for one in results)
        if raises:
            raise LookupError

    async with faulty(broker) as (client, faults):
        async with running(client, handle, complete_on_return=True) as run:
            assert await run.suspended_at() == "go"
        assert rejections == ["handle.stale"] * 2
        assert faults.tap.requests(QUEUE_SETTLE) == faults.tap.requests(QUEUE_KEEP) == []
        assert [name for name in faults.events if name.startswith("fitz.queue")] == []


@pytest.mark.asyncio
@pytest.mark.usefixtures("silent")
async def test_the_next_delivery_runs_while_the_suspended_handler_unwinds(broker: dict[str, str]) -> None:
    resumed = asyncio.Event()

    async def body(flow: Flow, m: QueueMessage) -> None:
        try:
            await flow.wait("go")
        except asyncio.CancelledError:
            await client.queue.set_step(m.route, m.id, "go", "")
            await resumed.wait()
            raise
        resumed.set()
        await run.ends.get()
        m.set_result(await flow.step("then", lambda: f"attempt {m.attempt}"))

    async with fitzwire.connect(broker["tcp"]) as client, running(client, scoped(body), concurrency=2) as run:
        assert (await run.finished()).result == b"attempt 1"


@pytest.mark.asyncio
async def test_a_deadline_in_the_past_has_passed(broker: dict[str, str]) -> None:
    async def body(flow: Flow, m: QueueMessage) -> None:
        await flow.sleep("until", timedelta(seconds=-5))
        m.set_result(repr(await flow.wait("late", -5)))

    async with fitzwire.connect(broker["tcp"]) as client, running(client, scoped(body)) as run:
        assert (await run.finished()).result == b"None"


# Typed handles.


@dataclass
class Charge:
    cents: int


@pytest.mark.asyncio
@pytest.mark.usefixtures("silent")
async def test_typed_signals_and_results(broker: dict[str, str]) -> None:
    async def pack(item: str, _: QueueMessage) -> int:
        return len(item)

    async def order(item: str, m: QueueMessage) -> str:
        async with m.flow() as flow:
            tip = await flow.wait("tip", type=Charge)
            await flow.send("pack", lambda parent: packing.send_many([item, "cups"], parent=parent))
            await flow.wait("pack")
        return repr(([job.result async for job in packing.results(m, "pack")], tip and tip.value))

    async with fitzwire.connect(broker["tcp"]) as client:
        orders, packing = typed.Queue(client, route("queue"), str, str), typed.Queue(client, route("queue"), str, int)
        async with orders.consume(order), packing.consume(pack):
            await orders.set_step(id := await orders.send("tea"), "tip", Charge(1), Charge)
            assert (await orders.wait(id, 30)).result == "([3, 4], Charge(cents=1))"


@pytest.mark.usefixtures("silent")
def test_blocking_typed_signals_and_results(broker: dict[str, str]) -> None:
    def order(item: str, m: sync.QueueMessage) -> str:
        with m.flow() as flow:
            approval = flow.wait("approval", type=bool)
            flow.send("pack", lambda parent: packing.send(item, parent=parent))
            flow.wait("pack")
        return repr(([job.result for job in packing.results(m, "pack")], approval and approval.value))

    with sync.connect(broker["tcp"]) as client:
        orders = blocking.Queue(client, route("queue"), str, str)
        packing = blocking.Queue(client, route("queue"), str, int)
        with orders.consume(order), packing.consume(lambda item, _: len(item)):
            orders.set_step(id := orders.send("tea"), "approval", True)
            assert orders.wait(id, 30).result == "([3], True)"


@pytest.mark.asyncio
async def test_a_signal_without_its_type_says_what_to_pass(broker: dict[str, str]) -> None:
    async with fitzwire.connect(broker["tcp"]) as client:
        with pytest.raises(fitzwire.PayloadError, match=r"got Charge.*pass its type or codec as `kind`"):
            await typed.Queue(client, route("queue"), str).set_step(1, "tip", Charge(1))


# Messages from `receive`.


@pytest.mark.asyncio
@VALUES
async def test_await_step_suspends_a_received_job_until_its_step_is_set(broker: dict[str, str], value: bytes) -> None:
    async with fitzwire.connect(broker["tcp"]) as client:
        m = await received(client)
        with pytest.raises(fitzwire.JobSuspended, match=m.route):
            await client.queue.await_step(m.route, m.id, m.reservation_token, "go")
        await client.queue.set_step(m.route, m.id, "go", value)
        [m] = await client.queue.receive(m.route, wait=30)
        done = await client.queue.await_step(m.route, m.id, m.reservation_token, "go")
        late = await client.queue.await_step(m.route, m.id, m.reservation_token, "late", timeout=0)
        assert (done.state, done.value, late.state) == ("done", value, "timed_out")
        await m.complete()


@VALUES
def test_a_blocking_await_step_suspends_a_received_job(broker: dict[str, str], value: bytes) -> None:
    with sync.connect(broker["tcp"]) as client:
        client.queue.send(jobs := route("queue"), "")
        [m] = client.queue.receive(jobs)
        with pytest.raises(fitzwire.JobSuspended):
            client.queue.await_step(jobs, m.id, m.reservation_token, "go", timeout=600)
        client.queue.set_step(jobs, m.id, "go", value)
        [m] = client.queue.receive(jobs, wait=30)
        done = client.queue.await_step(jobs, m.id, m.reservation_token, "go", timeout=600)
        assert (done.state, done.value) == ("done", value)
        m.complete()


@pytest.mark.asyncio
async def test_an_invalid_await_step_leaves_the_delivery_open(broker: dict[str, str]) -> None:
    async with fitzwire.connect(broker["tcp"]) as client:
        m = await received(client)
        for name, timeout in ("x" * 129, None), ("a", -1):
            with pytest.raises(fitzwire.ConfigError):
                await client.queue.await_step(m.route, m.id, m.reservation_token, name, timeout=timeout)
        await m.complete()


def test_the_reservation_token_is_read_only_and_is_not_printed(broker: dict[str, str]) -> None:
    with sync.connect(broker["tcp"]) as client:
        client.queue.send(jobs := route("queue"), "")
        outer: Any = client.queue.receive(jobs)[0]
        for m in outer, outer._inner:
            assert str(m.reservation_token) not in f"{m} {m!r} {vars(m)}"
            with pytest.raises(AttributeError):
                m.reservation_token = 1


@pytest.mark.asyncio
@pytest.mark.parametrize(("count", "size"), [(0, 0), (2, 100_000), (200, 1000)])
async def test_children_of_any_size_are_one_step_and_sent_once(broker: dict[str, str], count: int, size: int) -> None:
    children, entries = route("queue"), [QueueEntry(bytes(size))] * count
    async with fitzwire.connect(broker["tcp"]) as client:
        m, chain = await received(client), Commit()
        in_chain, many, one = (QueueParent(route=m.route, id=m.id, step=name) for name in ("chain", "many", "one"))
        for index, entry in enumerate([*entries, QueueEntry("")]):
            chain.send(children, entry, parent=in_chain, after=[index - 1] if index else [])
        for _ in range(2):
            await client.queue.send_many(children, entries, parent=many)
            await client.queue.send(children, bytes(size), parent=one)
            await client.commit(chain)
        steps = {step.name: step.jobs async for step in client.queue.steps(m.route, m.id)}
        assert steps == {"many": count, "one": 1, "chain": count + 1}
        assert [job.state async for job in m.results("chain")] == ["ready"] + ["blocked"] * count
        assert (await client.queue.info(children)).ready == count + 2
        if count == 0:
            assert (await client.queue.await_step(m.route, m.id, m.reservation_token, "many")).state == "done"
