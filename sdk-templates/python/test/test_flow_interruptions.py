"""Flows that meet an outage, a quota or an error in their own code (Q-152, Q-155, Q-156), with a real broker."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import AsyncGenerator, Callable
from contextlib import asynccontextmanager, suppress
from queue import SimpleQueue
from typing import Any

import pytest
from faults import Faults, faulty
from test_durable import route
from test_flows import received, running

import fitzwire
from fitzwire import Client, Commit, FitzError, QueueMessage, sync
from fitzwire._base.codec import Refusal
from fitzwire._base.failures import refused
from fitzwire._core.session import Session
from fitzwire._gen.defaults import RETRY_ATTEMPTS
from fitzwire._gen.queue import QUEUE_AWAIT_STEP, QUEUE_SET_STEP, QUEUE_SETTLE, QUEUE_STEPS, QueueOutcome
from fitzwire.testing import settle

Reject = Callable[[Any, str], None]


@pytest.fixture
def reject(monkeypatch: pytest.MonkeyPatch) -> Reject:
    """Returns what answers the next request of an operation for a step with 4005, as a full quota does."""
    exchange, planned = Session.exchange, list[tuple[Any, str]]()

    async def rejecting(session: Session, op: Any, request: Any, *args: Any, **options: Any) -> Any:
        if (key := (op, getattr(request, "name", ""))) in planned:
            planned.remove(key)
            raise refused(op.name, op.domain, Refusal(4005, "no room"))
        return await exchange(session, op, request, *args, **options)

    monkeypatch.setattr(Session, "exchange", rejecting)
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


@asynccontextmanager
async def one_delivery(
    broker: dict[str, str], handler: fitzwire.QueueHandler
) -> AsyncGenerator[tuple[fitzwire.QueueJobRecord, Faults]]:
    """Runs a handler once, and yields the job's record after its outcome."""
    async with faulty(broker) as (client, faults):
        async with running(client, handler) as run:
            await run.ends.get()
        await settle()
        yield await client.queue.get(run.route, run.id), faults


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

    async def handle(m: QueueMessage) -> None:
        m.set_result(await m.step("ship", lambda: ship(m)))

    async def dial(*args: Any) -> Any:
        if down.is_set():
            raise OSError("the broker is down")
        return await faults.dial(*args)

    faults = Faults()
    async with (
        fitzwire.connect(broker["tcp"]) as other,
        fitzwire.connect(broker["tcp"], clock=faults.clock, dial=dial, hooks=faults, request_timeout=2) as client,
        running(client, handle) as run,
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
        await client.queue.consume(jobs, lambda m: m.step("ship", ship), timeout=4)
        await faults.tap.dropped.wait()
        await faults.clock.pass_time(6)
        sent = len(faults.tap.requests(QUEUE_SET_STEP))
        await faults.clock.pass_time(3)
        await faults.clock.until(client.aclose())
    assert 2 < sent == len(faults.tap.requests(QUEUE_SET_STEP))


@pytest.mark.asyncio
@pytest.mark.parametrize("op", [QUEUE_STEPS, QUEUE_SET_STEP, QUEUE_AWAIT_STEP], ids=lambda op: op.name)
@pytest.mark.parametrize("reaction", ["step", "wait", "sleep", "as_parent"])
async def test_a_reaction_to_an_interrupted_step_snoozes_the_job(
    broker: dict[str, str], reject: Reject, op: Any, reaction: str
) -> None:
    seen = list[Any]()

    async def react(m: Any) -> None:
        await getattr(m, reaction)("refund", *{"step": [pytest.fail], "sleep": [0]}.get(reaction, []))

    async def handle(m: QueueMessage) -> None:
        for _ in range(RETRY_ATTEMPTS if op is QUEUE_STEPS else 1):
            reject(op, "ship")
        shipping = m.wait("ship") if op is QUEUE_AWAIT_STEP else m.step("ship", lambda: None)
        with suppress(FitzError):
            await shipping
        for call in react(m), m.step("ship", pytest.fail), m.complete(), m.commit(Commit()), m.reject(""), m.snooze(1):
            seen.extend(await asyncio.gather(call, return_exceptions=True))
        if reaction == "step":
            raise seen[0]

    faults = Faults()
    async with fitzwire.connect(broker["tcp"], dial=faults.dial, hooks=faults, random=lambda: 0) as client:
        async with running(client, handle) as run:
            await run.ends.get()
        record = await client.queue.get(run.route, run.id)
    assert {(one.code, one.__cause__.code, "'ship'" in one.text) for one in seen} == {
        ("handle.stale", "queue.full", True)
    }
    assert (outcomes(faults), record.attempts) == ([(QueueOutcome.SNOOZE, 5000)], 0)
    assert (errors(faults, "request_failed"), errors(faults, "handler_failed")) == ([str(seen[0].__cause__)], [])


@pytest.mark.asyncio
async def test_a_reaction_of_a_handler_that_times_out_uses_an_attempt(broker: dict[str, str], reject: Reject) -> None:
    reacted = asyncio.Event()

    async def handle(m: QueueMessage) -> None:
        reject(QUEUE_SET_STEP, "ship")
        await asyncio.gather(m.step("ship", lambda: None), return_exceptions=True)
        with pytest.raises(FitzError, match=r"handle\.stale"):
            await m.step("refund", pytest.fail)
        reacted.set()
        await asyncio.Future[None]()

    async with faulty(broker) as (client, faults):
        jobs = route("queue")
        job = await client.queue.send(jobs, "", max_attempts=1)
        await client.queue.consume(jobs, handle, timeout=0.5)
        await reacted.wait()
        faults.clock.advance(0.5)
        await in_flight(faults, QUEUE_SETTLE)
        assert outcomes(faults) == [(QueueOutcome.RETRY, None)]
        record = await client.queue.wait(jobs, job, 30)
    assert (record.state, record.last_error) == ("dead", "handler timed out after 0.5s")


@pytest.mark.asyncio
async def test_a_repeated_call_that_succeeds_ends_the_interruption(broker: dict[str, str], reject: Reject) -> None:
    async def handle(m: QueueMessage) -> None:
        reject(QUEUE_SET_STEP, "ship")
        with pytest.raises(FitzError, match=r"queue\.full"):
            await m.step("ship", lambda: None)
        await m.step("ship", lambda: None)
        await m.step("mail", lambda: None)

    async with one_delivery(broker, handle) as (record, faults):
        assert record.state == "completed" and [name for name in faults.events if "queue" in name] == []


@pytest.mark.asyncio
async def test_an_interruption_that_escapes_fails_the_attempt(broker: dict[str, str], reject: Reject) -> None:
    reject(QUEUE_SET_STEP, "ship")
    async with one_delivery(broker, lambda m: m.step("ship", lambda: None)) as (record, faults):
        assert outcomes(faults)[0] == (QueueOutcome.RETRY, None) and "queue.full" in record.last_error


@pytest.mark.asyncio
async def test_a_running_step_stores_its_value_before_the_snooze(broker: dict[str, str], reject: Reject) -> None:
    started, refused, steps = asyncio.Event(), asyncio.Event(), list[asyncio.Task[bytes]]()

    async def mail() -> None:
        started.set()
        await refused.wait()

    async def handle(m: QueueMessage) -> None:
        steps.append(asyncio.create_task(m.step("mail", mail)))
        await started.wait()
        reject(QUEUE_SET_STEP, "ship")
        for name in "ship", "refund":
            with suppress(FitzError):
                await m.step(name, lambda: None)
        asyncio.get_running_loop().call_soon(refused.set)

    async with one_delivery(broker, handle) as (_, faults):
        assert (steps[0].result(), outcomes(faults)) == (b"", [(QueueOutcome.SNOOZE, 5000)])


@pytest.mark.asyncio
async def test_a_handler_that_is_cancelled_while_it_stores_sends_no_children(broker: dict[str, str]) -> None:
    seen = list[FitzError]()

    async def handle(m: QueueMessage) -> None:
        try:
            await m.step("ship", lambda: faults.clock.advance(0.5))
        finally:
            with pytest.raises(FitzError) as raised:
                m.as_parent("refund")
            seen.append(raised.value)

    async with faulty(broker) as (client, faults):
        async with running(client, handle, timeout=0.5) as run:
            await run.ends.get()
        assert "step 'ship' was interrupted" in seen[0].text and outcomes(faults) == [(QueueOutcome.RETRY, None)]


@pytest.mark.asyncio
async def test_a_received_message_is_not_restricted(broker: dict[str, str], reject: Reject) -> None:
    async with fitzwire.connect(broker["tcp"]) as client:
        m = await received(client)
        reject(QUEUE_SET_STEP, "ship")
        with pytest.raises(FitzError, match=r"queue\.full"):
            await m.step("ship", lambda: None)
        assert await m.step("refund", lambda: "done") == b"done"


@pytest.mark.asyncio
@pytest.mark.parametrize("signalled", [True, False])
async def test_a_wait_that_the_handler_cancels_fails_the_attempt(broker: dict[str, str], signalled: bool) -> None:
    async def handle(m: QueueMessage) -> None:
        if signalled:
            await client.queue.set_step(m.route, m.id, "go", "")
        waiting = asyncio.create_task(m.wait("go"))
        await in_flight(faults, QUEUE_AWAIT_STEP)
        waiting.cancel()
        await asyncio.wait([waiting])
        await m.step("act", pytest.fail)

    reason = 'the handler cancelled its wait for step "go"; use the wait\'s timeout instead'
    async with faulty(broker) as (client, faults):
        async with running(client, handle) as run:
            await run.ends.get()
        record = await client.queue.get(run.route, run.id)
    if signalled:
        assert (record.attempts, record.last_error) == (1, reason)
        assert errors(faults, "handler_failed") == [f"config.invalid: {reason}"]
    else:
        assert (record.state, record.attempts, errors(faults, "handler_failed")) == ("blocked", 0, [])


@pytest.mark.asyncio
async def test_a_wait_that_a_close_cancels_releases_the_job(broker: dict[str, str]) -> None:
    async with faulty(broker) as (client, faults):
        jobs = route("queue")
        await client.queue.send(jobs, "")
        consumer = await client.queue.consume(jobs, lambda m: m.wait("go"))
        await in_flight(faults, QUEUE_AWAIT_STEP)
        await consumer.aclose()
        await consumer.wait()
        assert outcomes(faults) == [(QueueOutcome.RELEASE, None)]


async def twice(client: Client, handler: fitzwire.QueueHandler) -> int:
    """Lets one worker complete two jobs, and returns the ID of the first."""
    async with running(client, handler) as run:
        second = await client.queue.send(run.route, "", keep_finished=60)
        assert [(await client.queue.wait(run.route, id, 30)).state for id in (run.id, second)] == ["completed"] * 2
    await settle()
    return run.id


def fail() -> None:
    raise LookupError


@pytest.mark.asyncio
@pytest.mark.parametrize("again", ["step", "wait"])
async def test_a_repeated_name_is_reported_once(
    broker: dict[str, str], again: str, caplog: pytest.LogCaptureFixture
) -> None:
    async def handle(m: QueueMessage) -> None:
        await m.step("poll", lambda: "first")
        for _ in range(2):
            assert await (m.step("poll", pytest.fail) if again == "step" else m.wait("poll")) == b"first"

    async with faulty(broker) as (client, faults):
        id = await twice(client, handle)
    assert errors(faults, "step_repeated") == [f"config.invalid: job {id} uses step 'poll' again"]
    [logged] = [one.getMessage() for one in caplog.records if one.levelno == logging.WARNING]
    assert "step name is used twice; the second use returns the first result" in logged


@pytest.mark.asyncio
@pytest.mark.parametrize("recovers", [False, True])
async def test_a_step_after_a_failure_is_reported_once(broker: dict[str, str], recovers: bool) -> None:
    async def handle(m: QueueMessage) -> None:
        with suppress(LookupError):
            await m.step("ship", fail)
        if recovers:
            await m.step("ship", lambda: None)
            m.as_parent("ship")
        await m.step("refund", lambda: None)

    async with faulty(broker) as (client, faults):
        id = await twice(client, handle)
    warning = f"config.invalid: job {id} begins step 'refund' after step 'ship' has failed"
    assert (errors(faults, "step_after_failure"), errors(faults, "step_repeated")) == (
        [] if recovers else [warning],
        [],
    )


def test_a_blocking_handler_has_the_same_checks(broker: dict[str, str], reject: Reject) -> None:
    faults, jobs, seen = Faults(), route("queue"), SimpleQueue[str]()

    def handle(m: sync.QueueMessage) -> None:
        with suppress(LookupError):
            m.step("book", fail)
        for _ in range(2):
            m.step("charge", lambda: None)
        reject(QUEUE_SET_STEP, "ship")
        for call in lambda: m.step("ship", lambda: None), lambda: m.as_parent("refund"), m.complete:
            with pytest.raises(FitzError) as raised:
                call()
            seen.put(raised.value.code)

    with sync.connect(broker["tcp"], dial=faults.dial, hooks=faults) as client:
        client.queue.send(jobs, "")
        with client.queue.consume(jobs, handle):
            assert [seen.get(timeout=30) for _ in range(3)] == ["queue.full", "handle.stale", "handle.stale"]
    assert outcomes(faults) == [(QueueOutcome.SNOOZE, 5000)]
    assert [len(errors(faults, name)) for name in ("step_repeated", "step_after_failure", "request_failed")] == [1] * 3
