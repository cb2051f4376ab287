"""Flows as naive programs write them, with a real broker."""

from __future__ import annotations

import asyncio
import logging
import threading
from collections.abc import AsyncGenerator, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass
from datetime import timedelta
from queue import SimpleQueue
from typing import Any

import pytest
from faults import faulty
from test_durable import route

import fitzwire
from fitzwire import Client, Commit, QueueEntry, QueueMessage, sync, typed
from fitzwire._gen.bounds import QUEUE_VALUE_BYTES_MAX
from fitzwire._gen.queue import QUEUE_AWAIT_STEP, QUEUE_KEEP, QUEUE_SETTLE
from fitzwire.testing import settle
from fitzwire.typed import sync as blocking


@pytest.fixture
def silent(caplog: pytest.LogCaptureFixture) -> Iterator[None]:
    yield
    assert [one.getMessage() for one in caplog.get_records("call") if one.levelno >= logging.WARNING] == []


@dataclass
class Run:
    """One job, whose handler a consumer runs."""

    client: Client
    route: str
    id: int
    ends: asyncio.Queue[None]

    async def suspended_at(self) -> str:
        await asyncio.wait_for(self.ends.get(), 30)
        record = await self.client.queue.get(self.route, self.id)
        assert (record.state, record.attempts) == ("blocked", 0)
        return record.awaited_step

    async def signal(self, name: str, value: str = "") -> None:
        await self.client.queue.set_step(self.route, self.id, name, value)

    async def finished(self) -> fitzwire.QueueJobRecord:
        return await self.client.queue.wait(self.route, self.id, 30)


@asynccontextmanager
async def running(
    client: Client, handler: fitzwire.QueueHandler, concurrency: int = 1, **options: Any
) -> AsyncGenerator[Run]:
    jobs, ends = route("queue"), asyncio.Queue[None]()

    async def handle(message: QueueMessage) -> None:
        try:
            await handler(message)
        finally:
            ends.put_nowait(None)

    async with client.queue.consume(jobs, handle, concurrency=concurrency, **options):
        yield Run(client, jobs, await client.queue.send(jobs, "17", keep_finished=60, max_attempts=2), ends)


async def received(client: Client) -> QueueMessage:
    jobs = route("queue")
    await client.queue.send(jobs, "")
    [message] = await client.queue.receive(jobs)
    return message


@pytest.mark.asyncio
@pytest.mark.usefixtures("silent")
async def test_an_order_pays_once_across_its_suspensions(broker: dict[str, str]) -> None:
    packing, parcels, payments = route("queue"), [QueueEntry("tea"), QueueEntry("cups")], list[bytes]()

    async def pay(body: bytes) -> str:
        payments.append(body)
        return "paid"

    async def pack(m: QueueMessage) -> None:
        m.set_result(m.body.upper())

    async def order(m: QueueMessage) -> None:
        charge = await m.step("charge", lambda: pay(m.body))
        await client.queue.send_many(packing, parcels, parent=m.as_parent("pack"))
        await m.wait("pack")
        labels = [job.result async for job in m.results("pack")]
        await m.sleep("cool-off", 3600)
        approval = await m.wait("approved", timeout=86400)
        m.set_result(repr((charge, labels, approval)))

    async with fitzwire.connect(broker["tcp"]) as client, running(client, order) as run:
        assert await run.suspended_at() == "pack"
        await client.queue.consume(packing, pack)
        for name in "cool-off", "approved":
            assert await run.suspended_at() == name
            await run.signal(name, "yes")
        assert (await run.finished()).result == b"(b'paid', [b'TEA', b'CUPS'], b'yes')"
    assert payments == [b"17"]


@pytest.mark.asyncio
@pytest.mark.usefixtures("silent")
@pytest.mark.parametrize("raises", [False, True])
async def test_a_handler_that_swallows_its_suspension_sends_nothing(broker: dict[str, str], raises: bool) -> None:
    refusals = list[object]()

    async def handle(m: QueueMessage) -> None:
        with suppress(asyncio.CancelledError):
            await m.wait("go")
        faults.clock.advance(2)  # a renewal would be due
        calls = m.complete(), m.commit(Commit()), m.step("late", lambda: refusals.append("ran")), m.sleep("nap", 1)
        refusals.extend(getattr(one, "code", one) for one in await asyncio.gather(*calls, return_exceptions=True))
        if raises:
            raise LookupError

    async with faulty(broker) as (client, faults):
        async with running(client, handle, complete_on_return=True) as run:
            assert await run.suspended_at() == "go"
        assert refusals == ["handle.stale"] * 4
        assert faults.tap.requests(QUEUE_SETTLE) == faults.tap.requests(QUEUE_KEEP) == []
        assert [name for name in faults.events if name.startswith("fitz.queue")] == []


@pytest.mark.asyncio
@pytest.mark.usefixtures("silent")
async def test_the_next_delivery_runs_while_the_old_handler_unwinds(broker: dict[str, str]) -> None:
    resumed = asyncio.Event()

    async def handle(m: QueueMessage) -> None:
        try:
            await m.wait("go")
        except asyncio.CancelledError:
            await client.queue.set_step(m.route, m.id, "go", "")
            await resumed.wait()
            raise
        resumed.set()
        await run.ends.get()
        m.set_result(await m.step("then", lambda: f"attempt {m.attempt}"))

    async with fitzwire.connect(broker["tcp"]) as client, running(client, handle, concurrency=2) as run:
        assert (await run.finished()).result == b"attempt 1"


@pytest.mark.asyncio
@pytest.mark.usefixtures("silent")
async def test_gathered_waits_take_turns_after_a_gathered_step(broker: dict[str, str]) -> None:
    mails = route("queue")

    async def ask() -> None:
        await client.queue.send(mails, "please approve")

    async def handle(m: QueueMessage) -> None:
        values = await asyncio.gather(m.wait("a"), m.step("ask", ask), m.wait("b"))
        m.set_result(repr([*values, await m.step("nested", lambda: m.wait("c"))]))

    async with fitzwire.connect(broker["tcp"]) as client, running(client, handle) as run:
        await run.signal("c", "c")
        for name in "ab":
            assert await run.suspended_at() == name
            assert (await client.queue.info(mails)).ready == 1
            await run.signal(name, name)
        assert (await run.finished()).result == b"[b'a', b'', b'b', b'c']"


@pytest.mark.asyncio
async def test_a_gathered_wait_does_not_hide_the_error_of_a_step(broker: dict[str, str]) -> None:
    def ask() -> None:
        raise LookupError("no approver")

    async def handle(m: QueueMessage) -> None:
        await client.queue.configure(m.route, first_backoff=0.001)
        await asyncio.gather(m.step("ask", ask), m.wait("approval"))

    async with fitzwire.connect(broker["tcp"]) as client, running(client, handle) as run:
        record = await run.finished()
    assert record.state == "dead" and "no approver" in record.last_error


@pytest.mark.asyncio
@pytest.mark.parametrize("step", [QueueMessage.step, typed.step])
@pytest.mark.parametrize("value", ["x" * (QUEUE_VALUE_BYTES_MAX + 1), object()], ids=["large", "object"])
async def test_a_value_that_cannot_be_stored_is_not_made_again(broker: dict[str, str], step: Any, value: Any) -> None:
    async with (
        fitzwire.connect(broker["tcp"]) as client,
        running(client, lambda m: step(m, "pay", lambda: value)) as run,
    ):
        record = await run.finished()
    assert (record.state, record.attempts) == ("dead", 1) and "step 'pay'" in record.last_error


@pytest.mark.asyncio
@pytest.mark.parametrize(("count", "size"), [(0, 0), (2, 100_000), (200, 1000)])
async def test_children_of_any_size_are_one_step_and_sent_once(broker: dict[str, str], count: int, size: int) -> None:
    children, entries = route("queue"), [QueueEntry(bytes(size))] * count
    async with fitzwire.connect(broker["tcp"]) as client:
        m, chain = await received(client), Commit()
        for index, entry in enumerate([*entries, QueueEntry("")]):
            chain.send(children, entry, parent=m.as_parent("chain"), after=[index - 1] if index else [])
        for _ in range(2):
            await client.queue.send_many(children, entries, parent=m.as_parent("many"))
            await client.queue.send(children, bytes(size), parent=m.as_parent("one"))
            await client.commit(chain)
        steps = {one.name: one.jobs async for one in client.queue.steps(m.route, m.id)}
        assert steps == {"many": count, "one": 1, "chain": count + 1}
        assert [job.state async for job in m.results("chain")] == ["ready"] + ["blocked"] * count
        assert (await client.queue.info(children)).ready == count + 2
        if count == 0:
            assert await m.wait("many") == b""


@pytest.mark.asyncio
async def test_invalid_arguments_leave_the_delivery_open(broker: dict[str, str]) -> None:
    async with fitzwire.connect(broker["tcp"]) as client:
        m: Any = await received(client)
        for call in m.step("", str), m.step("a", b""), m.wait("x" * 129), m.wait("a", 1e9), m.sleep("a", None):
            with pytest.raises(fitzwire.ConfigError):
                await call
        assert await m.wait("late", 0) is None
        with pytest.raises(fitzwire.ConfigError, match="'late' has jobs or has timed out"):
            await m.step("late", pytest.fail)
        await m.complete()


@pytest.mark.asyncio
async def test_a_cancelled_wait_cannot_be_followed_by_a_completion(broker: dict[str, str]) -> None:
    async with faulty(broker) as (client, faults):
        m = await received(client)
        waiting = asyncio.create_task(m.wait("go"))
        while not faults.tap.requests(QUEUE_AWAIT_STEP):  # noqa: ASYNC110  # it must not see the reply
            await asyncio.sleep(0)
        waiting.cancel()
        await asyncio.wait([waiting])
        with pytest.raises(fitzwire.FitzError, match=r"handle\.stale"):
            await m.complete()
        assert (await client.queue.get(m.route, m.id)).state == "blocked"


@pytest.mark.asyncio
async def test_a_finished_step_is_stored_although_its_caller_is_cancelled_offline(broker: dict[str, str]) -> None:
    paid = asyncio.Event()

    async def pay() -> str:
        faults.tap.close()
        await faults.events["fitz.connection_lost"].get()
        paid.set()
        return "paid"

    async with faulty(broker) as (client, faults):
        m = await received(client)
        stepping = asyncio.create_task(m.step("pay", pay))
        await paid.wait()
        stepping.cancel()
        await settle()
        faults.clock.advance(0.25)
        await faults.events["fitz.connected"].get()
        await settle()
        assert (await client.queue.set_step(m.route, m.id, "pay", "again")).value == b"paid"


@dataclass
class Charge:
    cents: int


@pytest.mark.asyncio
@pytest.mark.usefixtures("silent")
async def test_typed_steps_signals_and_results(broker: dict[str, str]) -> None:
    async def pay() -> Charge:
        return Charge(5)

    async def pack(item: str, _: QueueMessage) -> int:
        return len(item)

    async def order(item: str, m: QueueMessage) -> str:
        charge = await typed.step(m, "charge", pay, Charge)
        await typed.step(m, "nothing", lambda: None)
        await packing.send_many([item, "cups"], parent=m.as_parent("pack"))
        await typed.wait(m, "pack")
        with pytest.raises(fitzwire.PayloadError, match="step 'fee' does not decode"):
            await typed.wait(m, "fee", int)
        signals = await typed.wait(m, "tip", Charge), await typed.wait(m, "late", int, timeout=0.001)
        return repr((charge.cents, [job.result async for job in packing.results(m, "pack")], *signals))

    async with fitzwire.connect(broker["tcp"]) as client:
        orders, packing = typed.Queue(client, route("queue"), str, str), typed.Queue(client, route("queue"), str, int)
        async with orders.consume(order), packing.consume(pack):
            await orders.set_step(id := await orders.send("tea"), "tip", Charge(1), Charge)
            await orders.set_step(id, "fee", Charge(2), Charge)
            assert (await orders.wait(id, 30)).result == "(5, [3, 4], Signal(value=Charge(cents=1)), None)"


@pytest.mark.usefixtures("silent")
def test_a_blocking_flow(broker: dict[str, str]) -> None:
    payments, cancelled = list[int](), SimpleQueue[bool]()

    def pay() -> Charge:
        payments.append(client.queue.send(route("queue"), ""))  # a step may make blocking calls
        return Charge(5)

    def order(item: str, m: sync.QueueMessage) -> str:
        charge = blocking.step(m, "charge", pay, Charge)
        packing.send(item, parent=m.as_parent("pack"))
        m.wait("pack")
        m.sleep("cool-off", 0.001)
        try:
            approval = blocking.wait(m, "approval", bool)
        except fitzwire.JobSuspended:
            cancelled.put(m.cancelled.is_set())
            return "swallowed"
        return repr((charge.cents, [job.result for job in packing.results(m, "pack")], approval))

    with sync.connect(broker["tcp"]) as client:
        orders = blocking.Queue(client, route("queue"), str, str)
        packing = blocking.Queue(client, route("queue"), str, int)
        with orders.consume(order, concurrency=1), packing.consume(lambda item, _: len(item)):
            id = orders.send("tea", max_attempts=1)
            assert cancelled.get(timeout=30)
            orders.set_step(id, "approval", True)
            assert (orders.wait(id, 30).result, len(payments)) == ("(5, [3], Signal(value=True))", 1)


@pytest.mark.parametrize("how", ["suspends", "fails"])
def test_a_blocking_step_finishes_before_another_thread_ends_the_delivery(broker: dict[str, str], how: str) -> None:
    started, states = threading.Event(), list[str]()

    def pay(m: sync.QueueMessage) -> None:
        m.sleep("nested", 0)  # it must not wait for its own step
        started.set()
        # Each round trip gives the other thread time to end the delivery.
        states.extend(client.queue.get(m.route, m.id).state for _ in range(20))
        client.queue.set_step(m.route, m.id, "paid", "")

    def handle(m: sync.QueueMessage) -> None:
        if started.is_set():
            return
        threads.submit(m.step, "pay", lambda: pay(m))
        assert started.wait(30) and how == "suspends"
        m.wait("paid")

    with sync.connect(broker["tcp"]) as client, ThreadPoolExecutor() as threads:
        orders = route("queue")
        client.queue.configure(orders, first_backoff=0.001, keep_finished=60)
        with client.queue.consume(orders, handle):
            assert client.queue.wait(orders, client.queue.send(orders, ""), 30).state == "completed"
    assert states == ["running"] * 20


@pytest.mark.asyncio
async def test_a_deadline_in_the_past_has_passed(broker: dict[str, str]) -> None:
    async with fitzwire.connect(broker["tcp"]) as client:
        m = await received(client)
        await m.sleep("until", timedelta(seconds=-5))
        assert await m.wait("late", -5) is None


@pytest.mark.asyncio
async def test_an_except_block_cannot_send_children_after_a_suspension(broker: dict[str, str]) -> None:
    async with fitzwire.connect(broker["tcp"]) as client:
        m = await received(client)
        with pytest.raises(fitzwire.JobSuspended):
            await m.wait("go")
        with pytest.raises(fitzwire.FitzError, match=r"handle\.stale"):
            m.as_parent("refund")


@pytest.mark.asyncio
async def test_a_running_step_finishes_before_another_branch_fails_the_job(broker: dict[str, str]) -> None:
    started, seen = asyncio.Event(), list[int]()

    async def pay(m: QueueMessage) -> None:
        started.set()
        # Each round trip gives the other branch time to fail the attempt.
        seen.extend([(await client.queue.get(m.route, m.id)).attempts for _ in range(5)])

    async def fail_once(m: QueueMessage) -> None:
        await started.wait()
        assert m.attempt == 2

    async def handle(m: QueueMessage) -> None:
        await client.queue.configure(m.route, first_backoff=0.001)
        await asyncio.gather(m.step("pay", lambda: pay(m)), fail_once(m))

    async with fitzwire.connect(broker["tcp"]) as client, running(client, handle) as run:
        assert ((await run.finished()).state, seen) == ("completed", [0] * 5)


@pytest.mark.asyncio
async def test_a_signal_without_its_type_says_what_to_pass(broker: dict[str, str]) -> None:
    async with fitzwire.connect(broker["tcp"]) as client:
        with pytest.raises(fitzwire.PayloadError, match=r"got Charge.*pass its type or codec as `kind`"):
            await typed.Queue(client, route("queue"), str).set_step(1, "tip", Charge(1))
