"""Flows that meet an outage or a quota (Q-152, Q-155, Q-175), with a real broker."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from contextlib import suppress
from queue import SimpleQueue
from typing import Any

import pytest
from faults import Faults, faulty
from flow_runs import running, scoped
from test_durable import route

import fitzwire
from fitzwire import Commit, FitzError, Flow, QueueMessage, sync
from fitzwire._base.codec import Refusal
from fitzwire._base.failures import refused
from fitzwire._core.session import Session
from fitzwire._gen.defaults import RETRY_ATTEMPTS
from fitzwire._gen.queue import QUEUE_AWAIT_STEP, QUEUE_SET_STEP, QUEUE_SETTLE, QUEUE_STEPS, QueueOutcome
from fitzwire._queue.scope import pipeline

Reject = Callable[[Any, str], None]


@pytest.fixture
def reject(monkeypatch: pytest.MonkeyPatch) -> Reject:
    """Returns what answers the next request of an operation for a step with 4005, as a full quota does."""
    exchange, submit, planned = Session.exchange, pipeline.submit, list[tuple[Any, str]]()

    def check(op: Any, request: Any) -> None:
        if (key := (op, getattr(request, "name", ""))) in planned:
            planned.remove(key)
            raise refused(op.name, op.domain, Refusal(4005, "no room"))

    async def exchanging(session: Session, op: Any, request: Any, *args: Any, **options: Any) -> Any:
        check(op, request)
        return await exchange(session, op, request, *args, **options)

    async def submitting(session: Session, request: Any) -> Any:
        check(QUEUE_SET_STEP, request)
        return await submit(session, request)

    monkeypatch.setattr(Session, "exchange", exchanging)
    monkeypatch.setattr(pipeline, "submit", submitting)
    return lambda op, name: planned.append((op, name))


def outcomes(faults: Faults) -> list[tuple[QueueOutcome, int | None]]:
    return [(one.outcome, one.delay) for sent in faults.tap.requests(QUEUE_SETTLE) for one in sent.settlements]


def errors(faults: Faults, name: str) -> list[str]:
    events = faults.events[f"fitz.queue.{name}"]
    return [str(events.get_nowait().error) for _ in range(events.qsize())]


async def in_flight(faults: Faults, op: Any) -> None:
    """Returns in the turn in which a request is sent, and so before its reply."""
    while not faults.tap.requests(op):  # noqa: ASYNC110
        await asyncio.sleep(0)


@pytest.mark.asyncio
async def test_a_handler_resends_its_value_through_a_long_outage(broker: dict[str, str]) -> None:
    down, shipped = asyncio.Event(), list[str]()

    async def ship(m: Any) -> str:
        shipped.append("parcel")
        faults.clock.advance(1)
        await m._job.renewal.renewed.wait()  # the reservation is stored, and outlasts the session
        down.set()
        faults.tap.close()
        return "label"

    async def body(flow: Flow, m: QueueMessage) -> None:
        m.set_result(await flow.step("ship", lambda: ship(m)))

    async def dial(*args: Any) -> Any:
        if down.is_set():
            raise OSError("the broker is down")
        return await faults.dial(*args)

    faults = Faults()
    async with (
        fitzwire.connect(broker["tcp"]) as other,
        fitzwire.connect(broker["tcp"], clock=faults.clock, dial=dial, hooks=faults, request_timeout=2) as client,
        running(client, scoped(body)) as run,
    ):
        await faults.events["fitz.connection_lost"].get()
        await faults.clock.pass_time(15)
        assert run.ends.empty()
        down.clear()
        while run.ends.empty():
            await faults.clock.pass_time(0.05)
            await other.queue.info(run.route)  # lets the network work
        record = await other.queue.wait(run.route, run.id, 30)
    assert (record.state, record.result, shipped, errors(faults, "handler_failed")) == (
        "completed",
        b"label",
        ["parcel"],
        [],
    )


@pytest.mark.asyncio
async def test_a_value_is_resent_after_a_timeout_until_the_handler_is_cancelled(broker: dict[str, str]) -> None:
    def ship() -> None:
        faults.tap.deaf = True

    async with faulty(broker, request_timeout=1) as (client, faults):
        jobs = route("queue")
        await client.queue.send(jobs, "")
        await client.queue.consume(jobs, scoped(lambda flow, _: flow.step("ship", ship)), timeout=4)
        await faults.tap.dropped.wait()
        await faults.clock.pass_time(6)
        sent = len(faults.tap.requests(QUEUE_SET_STEP))
        await faults.clock.pass_time(3)
        await faults.clock.until(client.aclose())
    assert 2 < sent == len(faults.tap.requests(QUEUE_SET_STEP))


@pytest.mark.asyncio
@pytest.mark.parametrize("op", [QUEUE_STEPS, QUEUE_SET_STEP, QUEUE_AWAIT_STEP], ids=lambda op: op.name)
async def test_an_interrupted_step_snoozes_the_job_whatever_the_handler_does(
    broker: dict[str, str], reject: Reject, op: Any
) -> None:
    seen = list[Any]()

    async def handle(m: QueueMessage) -> None:
        with suppress(FitzError):
            async with m.flow() as flow:
                for _ in range(RETRY_ATTEMPTS if op is QUEUE_STEPS else 1):
                    reject(op, "ship")
                await (flow.wait("ship") if op is QUEUE_AWAIT_STEP else flow.step("ship", lambda: None))
        for call in m.complete(), m.commit(Commit()), m.reject(""), m.snooze(1):
            seen.extend(await asyncio.gather(call, return_exceptions=True))

    faults = Faults()
    async with fitzwire.connect(broker["tcp"], dial=faults.dial, hooks=faults, random=lambda: 0) as client:
        async with running(client, handle) as run:
            await run.ends.get()
        record = await client.queue.get(run.route, run.id)
    assert [(one.code, one.__cause__.code) for one in seen] == [("handle.stale", "queue.full")] * 4
    assert (outcomes(faults), record.attempts) == ([(QueueOutcome.SNOOZE, 5000)], 0)
    assert (errors(faults, "request_failed"), errors(faults, "handler_failed")) == ([str(seen[0].__cause__)], [])


@pytest.mark.asyncio
async def test_an_interrupted_handler_that_times_out_uses_an_attempt(broker: dict[str, str], reject: Reject) -> None:
    interrupted = asyncio.Event()

    async def handle(m: QueueMessage) -> None:
        with pytest.raises(FitzError, match=r"queue\.full"):
            async with m.flow() as flow:
                await flow.step("ship", lambda: None)
        interrupted.set()
        await asyncio.Future[None]()

    reject(QUEUE_SET_STEP, "ship")
    async with faulty(broker) as (client, faults):
        jobs = route("queue")
        job = await client.queue.send(jobs, "", max_attempts=1)
        await client.queue.consume(jobs, handle, timeout=0.5)
        await interrupted.wait()
        faults.clock.advance(0.5)
        await in_flight(faults, QUEUE_SETTLE)
        assert outcomes(faults) == [(QueueOutcome.RETRY, None)]
        record = await client.queue.wait(jobs, job, 30)
    assert (record.state, record.last_error) == ("dead", "handler timed out after 0.5s")


@pytest.mark.asyncio
async def test_a_running_step_stores_its_value_before_the_snooze(broker: dict[str, str], reject: Reject) -> None:
    started, interrupted = asyncio.Event(), asyncio.Event()

    async def mail() -> str:
        started.set()
        await interrupted.wait()
        return "sent"

    async def body(flow: Flow, _: QueueMessage) -> None:
        try:
            await asyncio.gather(flow.step("mail", mail), flow.step("ship", started.wait))
        finally:
            interrupted.set()

    reject(QUEUE_SET_STEP, "ship")
    async with faulty(broker) as (client, faults):
        async with running(client, scoped(body)) as run:
            await run.ends.get()
        steps = [(step.name, step.value) async for step in client.queue.steps(run.route, run.id)]
        assert (steps, outcomes(faults)) == ([("mail", b'"sent"')], [(QueueOutcome.SNOOZE, 5000)])


@pytest.mark.asyncio
async def test_a_close_during_a_wait_leaves_the_job_suspended(broker: dict[str, str]) -> None:
    async with faulty(broker) as (client, faults):
        job = await client.queue.send(jobs := route("queue"), "")
        consumer = await client.queue.consume(jobs, scoped(lambda flow, _: flow.wait("go")))
        await in_flight(faults, QUEUE_AWAIT_STEP)
        await consumer.aclose()
        await consumer.wait()
        record = await client.queue.get(jobs, job)
        assert (record.state, record.attempts) == ("blocked", 0)


def test_an_interrupted_blocking_step_snoozes_the_job(broker: dict[str, str], reject: Reject) -> None:
    faults, jobs, seen = Faults(), route("queue"), SimpleQueue[str]()

    def handle(m: sync.QueueMessage) -> None:
        def ship() -> None:
            with m.flow() as flow:
                flow.step("ship", lambda: None)

        for call in ship, m.complete:
            with pytest.raises(FitzError) as raised:
                call()
            seen.put(raised.value.code)

    reject(QUEUE_SET_STEP, "ship")
    with sync.connect(broker["tcp"], dial=faults.dial, hooks=faults) as client:
        client.queue.send(jobs, "")
        with client.queue.consume(jobs, handle):
            assert [seen.get(timeout=30) for _ in range(2)] == ["queue.full", "handle.stale"]
    assert (outcomes(faults), len(errors(faults, "request_failed"))) == ([(QueueOutcome.SNOOZE, 5000)], 1)
