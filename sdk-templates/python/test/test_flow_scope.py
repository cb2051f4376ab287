"""What only Python's scope has to get right, with a real broker. conformance/flows has the shared rules."""

from __future__ import annotations

import asyncio
import gc
import json
import operator
import pickle
import threading
import weakref
from collections.abc import AsyncIterator, Awaitable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import dataclass
from datetime import UTC, datetime
from functools import partial
from typing import Any

import pytest
import pytest_asyncio
from faults import Faults, faulty
from flow_runs import running, scoped
from test_durable import route
from test_flow_interruptions import Reject, errors, outcomes, reject  # noqa: F401  # pyright: ignore[reportUnusedImport]

import fitzwire
from fitzwire import Client, FinalError, FitzError, Flow, QueueJobRecord, QueueMessage, StepFailed, sync, typed
from fitzwire._gen import defaults
from fitzwire._gen.queue import QUEUE_FAIL_STEP, QUEUE_SET_STEP, QueueOutcome
from fitzwire.testing import run_flow, settle
from fitzwire.testing import sync as blocking_kit
from fitzwire.typed import sync as blocking


@dataclass
class Charge:
    id: str
    at: datetime


class Declined(FinalError):
    pass


def decline() -> None:
    raise Declined("no funds")


async def hang() -> None:
    await asyncio.Event().wait()


@dataclass
class Site:
    """A client whose time stands still."""

    client: Client
    faults: Faults

    async def finish(self, handler: fitzwire.QueueHandler, **options: Any) -> QueueJobRecord:
        async with running(self.client, handler) as run:
            return await run_flow(self.client, run.route, run.id, timeout=120, **options)

    async def deliver_once(self, handler: fitzwire.QueueHandler) -> tuple[QueueJobRecord, list[str]]:
        """Returns the job's record and its steps after one delivery."""
        async with running(self.client, handler) as run:
            await run.ends.get()
        steps = [step.name async for step in self.client.queue.steps(run.route, run.id)]
        return await self.client.queue.get(run.route, run.id), steps

    async def pass_time(self, seconds: float) -> None:
        """Passes time in parts, so that the reservation is renewed."""
        for _ in range(int(seconds)):
            await settle()
            self.faults.clock.advance(1)
            await self.client.queue.get(route("queue"), 1)


@pytest_asyncio.fixture
async def site(broker: dict[str, str]) -> AsyncIterator[Site]:
    async with faulty(broker) as (client, faults):
        yield Site(client, faults)


# The end of the scope.


@pytest.mark.asyncio
async def test_a_suspension_runs_finally_but_no_except_block_and_no_step(site: Site) -> None:
    seen: list[object] = []

    async def body(flow: Flow, _: QueueMessage) -> None:
        try:
            await flow.wait("go")
        except Exception:
            seen.append("except")
        finally:
            await asyncio.sleep(0)  # no second cancellation hits the cleanup
            seen.append("finally")
            await flow.step("cleanup", lambda: seen.append("step"))

    record, steps = await site.deliver_once(scoped(body))
    assert (record.state, steps, seen, errors(site.faults, "handler_failed")) == ("blocked", ["go"], ["finally"], [])


@pytest.mark.asyncio
async def test_a_suspended_scope_is_collected(site: Site) -> None:
    flows = weakref.WeakSet[Flow]()

    async def body(flow: Flow, _: QueueMessage) -> None:
        flows.add(flow)
        await asyncio.gather(flow.step("a", lambda: 1), flow.wait("go"))

    tasks = asyncio.all_tasks()
    assert (await site.deliver_once(scoped(body)))[0].state == "blocked"
    gc.collect()
    assert (len(flows), asyncio.all_tasks() - tasks) == (0, set())


@pytest.mark.asyncio
async def test_a_quota_cancels_the_code_after_a_task_group(site: Site, reject: Reject) -> None:  # noqa: F811
    seen: list[object] = []

    async def handle(job: QueueMessage) -> None:
        try:
            async with job.flow() as flow:
                async with asyncio.TaskGroup() as group:
                    group.create_task(flow.step("ship", lambda: None))
                seen.append("continued")
        except FitzError as error:
            task = asyncio.current_task()
            seen.append((error.code, task and task.cancelling()))

    reject(QUEUE_SET_STEP, "ship")
    record, _ = await site.deliver_once(handle)
    assert (seen, record.attempts, outcomes(site.faults)) == ([("queue.full", 0)], 0, [(QueueOutcome.SNOOZE, 5000)])


@pytest.mark.asyncio
async def test_no_compensation_begins_if_its_failure_is_not_stored(site: Site, reject: Reject) -> None:  # noqa: F811
    async def body(flow: Flow, _: QueueMessage) -> None:
        try:
            await flow.step("ship", decline)
        except StepFailed:
            await flow.step("refund", lambda: None)

    reject(QUEUE_FAIL_STEP, "ship")
    record, steps = await site.deliver_once(scoped(body))
    assert (record.state, record.attempts, steps) == ("delayed", 0, [])


@pytest.mark.asyncio
async def test_a_running_step_is_stored_after_the_code_has_failed(site: Site) -> None:
    began, failed = asyncio.Event(), asyncio.Event()

    async def slow() -> None:
        began.set()
        await failed.wait()
        await settle()

    async def fail() -> None:
        await began.wait()
        raise ConnectionError

    async def body(flow: Flow, _: QueueMessage) -> None:
        try:
            await asyncio.gather(flow.step("slow", slow), fail())
        finally:
            failed.set()

    record, steps = await site.deliver_once(scoped(body))
    assert (record.state, steps) == ("delayed", ["slow"])


@pytest.mark.asyncio
async def test_a_rejection_stands_whatever_the_handler_catches(site: Site) -> None:
    codes: list[str] = []

    async def handle(job: QueueMessage) -> None:
        try:
            async with job.flow() as flow:
                with suppress(BaseException):
                    await flow.step("a", lambda: 1, attempts=0)
        except FitzError as error:
            codes.append(error.code)
        await job.complete()

    record = await site.finish(handle)
    assert (record.state, codes) == ("dead", ["config.invalid"])
    assert record.last_error == 'step "a" is invalid: attempts must be a whole number of at least 1, not 0'


@pytest.mark.asyncio
async def test_a_loop_that_swallows_the_end_does_not_spin(site: Site) -> None:
    swallowed, ended = 0, asyncio.Event()

    async def body(flow: Flow, job: QueueMessage) -> None:
        nonlocal swallowed
        await job.snooze(60)
        ended.set()
        while swallowed <= defaults.FLOW_SWALLOWED_ERRORS_MAX:
            with suppress(BaseException):
                await flow.step("poll", lambda: None)
            swallowed += 1

    consumer = await site.client.queue.consume(jobs := route("queue"), scoped(body))
    await site.client.queue.send(jobs, "")
    await ended.wait()
    await settle()
    assert swallowed == defaults.FLOW_SWALLOWED_ERRORS_MAX
    await consumer.aclose()
    await consumer.wait()


@pytest.mark.asyncio
@pytest.mark.parametrize("raises", [False, True])
async def test_a_function_that_pauses_the_job_stores_nothing(site: Site, raises: bool) -> None:
    seen: list[str] = []

    async def body(flow: Flow, job: QueueMessage) -> None:
        async def call() -> None:
            seen.append("try")
            await job.pause(60)
            if raises:
                raise ConnectionError("429")

        with suppress(Exception):
            await flow.step("call", call)
        seen.append("continued")

    record, steps = await site.deliver_once(scoped(body))
    assert (record.attempts, steps, seen, errors(site.faults, "handler_failed")) == (0, [], ["try"], [])


@pytest.mark.asyncio
async def test_a_cancelled_handler_cancels_its_function_and_abandons_nothing(site: Site) -> None:
    began = asyncio.Event()

    async def ship() -> None:
        began.set()
        await hang()

    consumer = await site.client.queue.consume(jobs := route("queue"), scoped(lambda flow, _: flow.step("ship", ship)))
    await site.client.queue.send(jobs, "")
    await began.wait()
    await consumer.aclose()
    await consumer.wait()
    assert (outcomes(site.faults), site.faults.tap.requests(QUEUE_FAIL_STEP)) == ([(QueueOutcome.RELEASE, None)], [])


@pytest.mark.asyncio
async def test_a_value_is_resent_after_an_outage(site: Site) -> None:
    shipped: list[str] = []

    async def ship(job: Any) -> str:
        shipped.append("parcel")
        site.faults.clock.advance(1)
        await job._job.renewal.renewed.wait()  # the reservation is stored, and outlasts the session
        site.faults.tap.close()
        return "label"

    async def body(flow: Flow, job: QueueMessage) -> None:
        job.set_result(await flow.step("ship", lambda: ship(job)))

    async with running(site.client, scoped(body)) as run:
        await site.faults.reconnect()
        assert ((await run.finished()).result, shipped) == (b"label", ["parcel"])


@pytest.mark.asyncio
async def test_a_flow_needs_a_handler_and_its_block(site: Site) -> None:
    await site.client.queue.send(jobs := route("queue"), "")
    [message] = await site.client.queue.receive(jobs)
    with pytest.raises(FitzError, match="use consume"):
        await message.flow().__aenter__()

    async def handle(job: QueueMessage) -> None:
        async with job.flow() as flow:
            pass
        await flow.step("late", lambda: None)

    assert "Make its calls inside its block" in (await site.finish(handle)).last_error


# Failures.


@pytest.mark.asyncio
async def test_every_run_sees_the_same_failure_without_its_cause(site: Site) -> None:
    seen: list[object] = []

    def wrapped() -> None:
        raise RuntimeError("wrapper") from Declined("é" * 1000)

    async def body(flow: Flow, _: QueueMessage) -> None:
        try:
            await flow.step("charge", wrapped)
        except StepFailed as error:
            copy: StepFailed = pickle.loads(pickle.dumps(error))
            seen.append((copy.__dict__, error.__cause__, error.__context__))
        await flow.sleep("nap", 60)

    await site.finish(scoped(body))
    told = {"step": "charge", "error_type": "Declined", "reason": "é" * 512, "timed_out": False, "still_running": False}
    assert seen == [(told, None, None)] * 2


@pytest.mark.asyncio
async def test_a_failure_that_escapes_a_task_group_is_the_reason_and_has_its_cause(site: Site) -> None:
    async def body(flow: Flow, _: QueueMessage) -> None:
        async with asyncio.TaskGroup() as group:
            group.create_task(flow.step("ship", partial(after_requests, site)))
            group.create_task(flow.step("charge", decline))

    record, steps = await site.deliver_once(scoped(body))
    assert (record.state, record.last_error, steps) == ("dead", 'step "charge" failed: Declined: no funds', ["ship"])
    group: Any = site.faults.events["fitz.queue.handler_failed"].get_nowait().error
    assert isinstance(group.exceptions[0].__cause__, Declined)


@pytest.mark.asyncio
async def test_a_caught_task_group_fails_alike_in_every_run(site: Site) -> None:
    seen, began = list[object](), asyncio.Event()

    async def check(flow: Flow) -> None:
        await flow.step("check", began.wait)
        decline()

    async def ship() -> None:
        began.set()
        try:
            await hang()
        finally:
            await settle()
            seen.append("unwound")

    async def body(flow: Flow, _: QueueMessage) -> None:
        try:
            async with asyncio.TaskGroup() as group:
                group.create_task(flow.step("ship", ship))
                group.create_task(check(flow))
        except* Declined:
            await flow.step("refund", lambda: seen.append("refund"))
        await flow.sleep("nap", 60)
        seen.append("end")

    assert ((await site.finish(scoped(body))).state, seen) == ("completed", ["unwound", "refund", "end"])


@pytest.mark.asyncio
async def test_a_compensation_that_fails_is_retried(site: Site) -> None:
    """Its error has the stored failure as `__context__`."""

    async def body(flow: Flow, job: QueueMessage) -> None:
        try:
            await flow.step("ship", decline)
        except StepFailed:
            await flow.step("note", lambda: None)
            job.set_result(str(1 // (job.attempt - 1)))

    assert (await site.finish(scoped(body))).result == b"1"


@pytest.mark.asyncio
@pytest.mark.parametrize("how", ["wait_for", "timeout", "cancel"])
async def test_a_native_timeout_ends_a_step_in_every_run(site: Site, how: str) -> None:
    calls: list[str] = []

    async def ship() -> None:
        calls.append("ship")
        await hang()

    async def body(flow: Flow, _: QueueMessage) -> None:
        with suppress(TimeoutError):
            if how == "wait_for":
                await asyncio.wait_for(flow.step("ship", ship), 0.05)
            elif how == "timeout":
                async with asyncio.timeout(0.05):
                    await flow.step("ship", ship)
            else:
                await asyncio.wait([task := asyncio.create_task(flow.step("ship", ship))], timeout=0.05)
                task.cancel()
        await flow.step("refund", lambda: calls.append("refund"))
        await flow.sleep("nap", 60)

    assert (await site.finish(scoped(body))).state == "completed"
    assert calls in (["ship", "refund"], ["refund"])  # the timeout may precede the function
    assert site.faults.tap.requests(QUEUE_FAIL_STEP) == []


@pytest.mark.asyncio
async def test_a_value_within_the_grace_period_counts(site: Site) -> None:
    async def ship() -> str:
        asyncio.get_running_loop().call_soon(site.faults.clock.advance, 2)
        with suppress(asyncio.CancelledError):
            await hang()
        return "label"

    async def body(flow: Flow, job: QueueMessage) -> None:
        job.set_result(await flow.step("ship", ship, timeout=2))

    assert (await site.finish(scoped(body))).result == b"label"


@pytest.mark.asyncio
async def test_a_thread_that_outlasts_its_timeout_is_still_running(site: Site) -> None:
    began, release = asyncio.Event(), threading.Event()

    async def ship() -> None:
        began.set()
        await asyncio.to_thread(release.wait)

    async def body(flow: Flow, job: QueueMessage) -> None:
        try:
            await flow.step("ship", ship, attempts=1, timeout=2)
        except StepFailed as error:
            job.set_result(f"{error.timed_out} {error.still_running}")

    finishing = asyncio.create_task(site.finish(scoped(body)))
    try:
        await began.wait()
        await site.pass_time(3 + defaults.QUEUE_TIMEOUT_GRACE)
        assert (await finishing).result == b"True True"
    finally:
        release.set()


@pytest.mark.asyncio
async def test_a_tie_keeps_its_winner_without_an_interruption(site: Site) -> None:
    winners: list[str] = []

    async def body(flow: Flow, _: QueueMessage) -> None:
        both = asyncio.Barrier(2)

        async def quote(hotel: str) -> str:
            await both.wait()  # the last to arrive continues first
            return hotel

        quotes = [asyncio.create_task(flow.step(hotel, lambda hotel=hotel: quote(hotel))) for hotel in "ab"]
        [winner], [loser] = await asyncio.wait(quotes, return_when=asyncio.FIRST_COMPLETED)
        if cancels:
            loser.cancel()
        winners.append(winner.result())
        await flow.sleep("nap", 60)

    for cancels in True, False:  # noqa: B007
        await site.finish(scoped(body))
    assert (winners, errors(site.faults, "request_failed")) == (["b"] * 4, [])


@pytest.mark.asyncio
async def test_a_step_that_fails_after_the_code_has_returned_is_reported(site: Site) -> None:
    returned = asyncio.Event()

    async def fail_late() -> None:
        await returned.wait()
        raise OSError("no rooms")

    async def body(flow: Flow, _: QueueMessage) -> None:
        with suppress(StepFailed):
            await flow.step("caught", decline)
        quotes = [asyncio.create_task(flow.step("a", fail_late)), asyncio.create_task(flow.step("b", lambda: None))]
        await asyncio.wait(quotes, return_when=asyncio.FIRST_COMPLETED)
        returned.set()

    assert (await site.finish(scoped(body))).state == "completed"
    assert errors(site.faults, "handler_failed") == ['step "a" failed: OSError: no rooms']


@pytest.mark.asyncio
async def test_a_call_that_begins_after_the_code_has_returned_is_reported(site: Site) -> None:
    tasks: list[asyncio.Task[None]] = []

    async def deliver(flow: Flow) -> None:
        await flow.step("charge", lambda: None)
        await flow.step("ship", lambda: None)

    async def body(flow: Flow, _: QueueMessage) -> None:
        tasks.append(asyncio.create_task(deliver(flow)))

    assert (await site.finish(scoped(body))).state == "completed"
    (error,) = errors(site.faults, "handler_failed")
    assert error == 'step "ship" has not run, because the flow\'s code returned without awaiting it'


@pytest.mark.asyncio
async def test_a_base_exception_of_a_function_fails_its_step(site: Site) -> None:
    async def body(flow: Flow, _: QueueMessage) -> None:
        await flow.step("ship", lambda: pytest.fail("not now"), attempts=1)

    assert (await site.finish(scoped(body))).last_error == 'step "ship" failed: Failed: not now'


@pytest.mark.asyncio
async def test_an_error_whose_str_raises_fails_its_step(site: Site) -> None:
    class Unprintable(FinalError):
        def __str__(self) -> str:
            raise AttributeError("message")

    def ship() -> None:
        raise Unprintable

    async def body(flow: Flow, job: QueueMessage) -> None:
        try:
            await flow.step("ship", ship)
        except StepFailed as error:
            job.set_result(f"{error.error_type}: {error.reason}")

    assert (await site.finish(scoped(body))).result == b"Unprintable: <exception str() failed>"
    record = await site.finish(scoped(lambda flow, _: flow.step("ship", ship)))
    assert record.last_error == 'step "ship" failed: Unprintable: <exception str() failed>'


# An undo after running work.


async def after_requests(site: Site) -> None:
    """Takes more round trips than a call needs to begin its function."""
    for _ in range(10):
        await site.client.queue.get(route("queue"), 1)


async def abandon(flow: Flow, name: str) -> None:
    """Raises TimeoutError. Unlike a step's own failure, that is not held for running steps."""
    async with asyncio.timeout(0):
        await flow.step(name, hang)


@pytest.mark.asyncio
@pytest.mark.parametrize("how", ["step", "failing step", "send", "cancelled send", "sent refund"])
async def test_a_refund_after_gather_waits_for_the_charge(site: Site, how: str) -> None:
    seen, caught = list[object](), asyncio.Event()

    async def charge(parent: fitzwire.QueueParent | None = None) -> None:
        await caught.wait()
        await after_requests(site)
        seen.append("charge")
        if how == "failing step":
            decline()
        if parent is not None:
            await site.client.queue.send_many(route("queue"), [], parent=parent)

    async def refund(parent: fitzwire.QueueParent | None = None) -> None:
        seen.append([request.name for request in site.faults.tap.requests(QUEUE_FAIL_STEP)])
        if parent is not None:
            await site.client.queue.send_many(route("queue"), [], parent=parent)

    async def body(flow: Flow, _: QueueMessage) -> None:
        charging = asyncio.create_task(flow.send("charge", charge) if "send" in how else flow.step("charge", charge))
        try:
            await asyncio.gather(charging, abandon(flow, "reserve"))
        except StepFailed, TimeoutError:
            caught.set()
            if how == "cancelled send":
                charging.cancel()
            await (flow.send("refund", refund) if how == "sent refund" else flow.step("refund", refund))
        await flow.sleep("nap", 60)

    assert (await site.finish(scoped(body))).state == "completed"
    assert seen == ["charge", ["charge"] if how == "failing step" else []]


@pytest.mark.asyncio
async def test_a_refund_after_a_stored_failure_waits_for_the_charge(site: Site) -> None:
    seen, caught = list[str](), asyncio.Event()

    async def charge() -> None:
        await caught.wait()
        await after_requests(site)
        seen.append("charge")

    async def body(flow: Flow, job: QueueMessage) -> None:
        if job.attempt == 1:
            with suppress(StepFailed):
                await flow.step("reserve", decline)
            await flow.step("note", lambda: None)
            raise ConnectionError
        try:
            await asyncio.gather(flow.step("charge", charge), flow.step("reserve", lambda: seen.append("reserve")))
        except StepFailed:
            caught.set()
            flow.removed("note")
            await flow.step("refund", lambda: seen.append("refund"))

    assert ((await site.finish(scoped(body))).state, seen) == ("completed", ["charge", "refund"])


@pytest.mark.asyncio
async def test_calls_wait_only_once_for_an_overdue_step(site: Site, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("fitzwire._queue.scope.steps.QUEUE_WAIT_JOIN_MAX", 2)
    caught, noted = asyncio.Event(), asyncio.Event()

    async def body(flow: Flow, _: QueueMessage) -> None:
        try:
            await asyncio.gather(flow.step("charge", noted.wait), abandon(flow, "reserve"))
        except TimeoutError:
            caught.set()
            await flow.step("refund", lambda: None)
            await flow.step("note", noted.set)

    finishing = asyncio.create_task(site.finish(scoped(body)))
    await caught.wait()
    await after_requests(site)
    await site.pass_time(2)
    assert ((await finishing).state, len(errors(site.faults, "step_overdue"))) == ("completed", 1)


@pytest.mark.asyncio
async def test_a_refund_that_is_left_behind_while_it_waits_is_reported(site: Site) -> None:
    tasks, returned = list[asyncio.Task[None]](), asyncio.Event()

    async def charge() -> None:
        await returned.wait()
        await after_requests(site)

    async def body(flow: Flow, _: QueueMessage) -> None:
        try:
            await asyncio.gather(flow.step("charge", charge), abandon(flow, "reserve"))
        except TimeoutError:
            tasks.append(asyncio.create_task(flow.step("refund", lambda: None)))
        returned.set()

    assert (await site.finish(scoped(body))).state == "completed"
    assert errors(site.faults, "handler_failed") == [
        f'step "charge" {defaults.FLOW_STRAY_BRANCH_MESSAGE}',
        'step "refund" has not run, because the flow\'s code returned without awaiting it',
    ]


# Functions that capture variables.

CHANGED = 'step "ann" has a function that uses the variable "person", which has changed since the call'


@pytest.mark.asyncio
@pytest.mark.parametrize("how", ["gather", "one of them", "send", "slow loop"])
async def test_a_function_that_would_see_a_later_item_of_its_loop_is_rejected(site: Site, how: str) -> None:
    mailed: list[str] = []

    async def body(flow: Flow, _: QueueMessage) -> None:
        calls: list[Awaitable[None]] = []
        for person in ["ann", "bob"]:
            if how == "send":
                calls.append(flow.send(person, lambda _: mailed.append(person)))  # noqa: B023
            elif how != "one of them" or person == "ann":
                calls.append(asyncio.create_task(flow.step(person, lambda: mailed.append(person))))  # noqa: B023
            if how == "slow loop":
                await asyncio.sleep(0)
        await asyncio.gather(*calls)

    record = await site.finish(scoped(body))
    assert (record.state, record.last_error[: len(CHANGED)], mailed) == ("dead", CHANGED, [])


@pytest.mark.asyncio
async def test_functions_may_bind_their_items_and_share_a_counter(site: Site) -> None:
    mailed: list[str] = []

    async def body(flow: Flow, _: QueueMessage) -> None:
        people, count = ["ann", "bob"], 0

        async def mail(person: str) -> None:
            nonlocal count
            await flow.step(f"own {person}", lambda: mailed.append(person) or count)
            count += 1

        for person in people:
            await flow.step("in turn", lambda: mailed.append(person))  # noqa: B023
        await asyncio.gather(*[flow.step(f"partial {p}", partial(mailed.append, p)) for p in people])
        await asyncio.gather(*[flow.step(f"default {p}", lambda p=p: mailed.append(p)) for p in people])
        await asyncio.gather(*map(mail, people))

    assert (await site.finish(scoped(body))).state == "completed"
    assert sorted(mailed) == ["ann"] * 4 + ["bob"] * 4


# Values.


class Reversed:
    def encode(self, value: str, /) -> bytes:
        return value[::-1].encode()

    def decode(self, body: bytes, /) -> str:
        return body.decode()[::-1]


class Label:
    """Is like a class that `fitz contract gen` writes."""

    class Json:
        def encode(self, value: Label, /) -> bytes:
            return json.dumps({"labelText": value.text}).encode()

        def decode(self, body: bytes, /) -> Label:
            return Label(json.loads(body)["labelText"])

    __fitz_codec__ = Json()

    def __init__(self, text: str) -> None:
        self.text = text


@pytest.mark.asyncio
async def test_values_are_typed_and_alike_in_every_run(site: Site) -> None:
    charge, seen = Charge("c1", datetime(2030, 1, 2, tzinfo=UTC)), list[object]()

    async def body(flow: Flow, _: QueueMessage) -> None:
        values = [
            await flow.step("class", lambda: charge, Charge),
            await flow.step("plain", lambda: {"pair": (1, 2.5)}),
            await flow.step("none", lambda: None),
            await flow.step("bytes", lambda: b"\xff", bytes),
            await flow.step("codec", lambda: "abc", Reversed()),
            (await flow.step("contract", lambda: Label("x"), Label)).text,
        ]
        seen.append(values)
        seen.append([await flow.wait("go", type=Charge), await flow.wait("go"), await flow.wait("go")])

    async with running(site.client, scoped(body)) as run:
        await run.suspended_at()
        stored = [step.value async for step in site.client.queue.steps(run.route, run.id)]
        jobs = typed.Queue(site.client, run.route, int)
        receipts = [await jobs.signal(run.id, "go", charge, key="once") for _ in range(2)]
        await site.client.queue.signal(run.route, run.id, "go", "plain text")
        await site.client.queue.signal(run.route, run.id, "go", "")
        await run.finished()
    assert stored[1:] == [b'{"pair":[1,2.5]}', b"null", b"\xff", b"cba", b'{"labelText": "x"}', b""]
    assert [receipt.duplicate for receipt in receipts] == [False, True]
    assert seen[0] == seen[-2] == [charge, {"pair": [1, 2.5]}, None, b"\xff", "abc", "x"]
    assert seen[-1] == [fitzwire.FlowSignal("go", value) for value in (charge, "plain text", None)]


@pytest.mark.asyncio
@pytest.mark.parametrize(
    ("value", "advice"),
    [
        (b"x", "Pass type=bytes"),
        (datetime.now(UTC), "pass its class or codec as type"),
        ("x" * (16 << 20), "16777218 bytes"),
    ],
    ids=["bytes", "class", "size"],
)
async def test_a_value_that_cannot_be_stored_is_rejected(site: Site, value: object, advice: str) -> None:
    record = await site.finish(scoped(lambda flow, _: flow.step("a", lambda: value)))
    assert (record.state, record.attempts) == ("dead", 1)
    assert record.last_error.startswith('step "a" returned ') and advice in record.last_error


@pytest.mark.asyncio
async def test_a_value_that_does_not_decode_ends_the_scope_and_fails_the_attempt(site: Site) -> None:
    async def body(flow: Flow, _: QueueMessage) -> None:
        with suppress(Exception):
            await flow.wait("paid", type=Charge)

    record = await site.finish(scoped(body), signals={"paid": [{"id": 7}]})
    assert (record.state, record.attempts) == ("dead", 2)
    assert 'payload.invalid: step "paid" does not decode: field id' in record.last_error


@pytest.mark.asyncio
@pytest.mark.parametrize("kind", [None, str, list[str]])
@pytest.mark.parametrize("value", [b"caf\xe9", b'["\xed\xa0\x80"]', '["a"]'.encode("utf-16")])
async def test_a_value_that_is_not_utf8_ends_the_scope(site: Site, kind: Any, value: bytes) -> None:
    async with running(site.client, scoped(lambda flow, _: flow.wait("go", type=kind))) as run:
        await run.suspended_at()
        await site.client.queue.signal(run.route, run.id, "go", value)
        record = await run_flow(site.client, run.route, run.id, timeout=120)
    assert record.state == "dead"
    assert 'payload.invalid: step "go" does not decode: UnicodeDecodeError' in record.last_error


@pytest.mark.parametrize("other", ["yes", b"yes", True, 1, 1.5, {"ok": True}])
def test_comparing_a_signal_with_a_plain_value_raises(other: object) -> None:
    signal = fitzwire.FlowSignal("go", other)
    for compare in operator.eq, operator.ne:
        for pair in (signal, other), (other, signal):
            with pytest.raises(TypeError, match=r"compare its \.value"):
                compare(*pair)


def test_signals_compare_with_each_other_and_with_none() -> None:
    yes, same, no = (fitzwire.FlowSignal("go", value) for value in ("yes", "yes", "no"))
    assert (yes == same, yes == no, yes in [None], len({yes, same, no})) == (True, False, False, 2)


# The blocking client.


def finish_blocking(broker: dict[str, str], handler: sync.QueueHandler, **options: Any) -> QueueJobRecord:
    with sync.connect(broker["tcp"], **options) as client, client.queue.consume(jobs := route("queue"), handler):
        return blocking_kit.run_flow(client, jobs, client.queue.send(jobs, ""), timeout=120)


def test_a_blocking_suspension_runs_finally_but_no_except_block(broker: dict[str, str]) -> None:
    seen: list[object] = []

    def handle(job: sync.QueueMessage) -> None:
        try:
            with job.flow() as flow:
                try:
                    flow.sleep("nap", 60)
                except Exception:
                    seen.append("except")
                finally:
                    seen.append("finally")
        except Exception:
            seen.append("outer except")
        finally:
            seen.append("outer finally")

    assert finish_blocking(broker, handle).state == "completed"
    assert seen == ["finally", "outer finally"] * 2


def test_a_blocking_function_that_would_see_a_later_item_of_its_loop_is_rejected(broker: dict[str, str]) -> None:
    def handle(job: sync.QueueMessage) -> None:
        began, returned = threading.Event(), threading.Event()

        def mail(_: str) -> None:
            began.set()
            returned.wait(60)

        with job.flow() as flow, ThreadPoolExecutor() as pool:
            for person in ["ann", "bob"]:
                call = pool.submit(flow.step, person, lambda: mail(person))  # noqa: B023
                if person == "bob":
                    call.add_done_callback(lambda _: returned.set())
                began.wait(60)

    assert finish_blocking(broker, handle).last_error.startswith(CHANGED)


def test_a_blocking_function_runs_in_its_callers_thread_unless_it_has_a_timeout(broker: dict[str, str]) -> None:
    def handle(job: sync.QueueMessage) -> None:
        with job.flow() as flow:
            here = flow.step("here", threading.get_ident) == threading.get_ident()
            cancelled = flow.step("elsewhere", lambda: flow.cancelled.wait(60), timeout=0.01)
            job.set_result(f"{here} {cancelled} {flow.cancelled is job.cancelled}")

    assert finish_blocking(broker, handle).result == b"True True True"


def test_a_blocking_refund_waits_for_the_charge_in_another_thread(broker: dict[str, str]) -> None:
    seen, began, caught = list[str](), threading.Event(), threading.Event()

    def charge() -> None:
        began.set()
        caught.wait(60)
        with sync.connect(broker["tcp"]) as client:
            for _ in range(10):  # more round trips than the refund needs to begin
                client.queue.get(route("queue"), 1)
        seen.append("charge")

    def handle(job: sync.QueueMessage) -> None:
        with job.flow() as flow, ThreadPoolExecutor() as pool:
            if job.attempt == 1:  # stores the failure, because a new one would be held
                with suppress(StepFailed):
                    flow.step("reserve", decline)
                flow.step("note", lambda: None)
                raise ConnectionError
            flow.removed("note")
            pool.submit(flow.step, "charge", charge, added=True)
            began.wait(60)
            try:
                flow.step("reserve", decline)
            except StepFailed:
                caught.set()
                flow.step("refund", lambda: seen.append("refund"))

    assert (finish_blocking(broker, handle).state, seen) == ("completed", ["charge", "refund"])


def test_a_blocking_step_rejects_an_async_function(broker: dict[str, str]) -> None:
    def handle(job: sync.QueueMessage) -> None:
        with job.flow() as flow, suppress(Exception):
            _ = flow.step("a", hang)

    assert finish_blocking(broker, handle).last_error == 'step "a" returned a coroutine, which nothing awaits'


def test_a_cancelled_blocking_handler_that_swallows_the_end_completes_nothing(broker: dict[str, str]) -> None:
    began = threading.Event()

    def handle(job: sync.QueueMessage) -> None:
        with suppress(Exception), job.flow() as flow:
            flow.step("pack", lambda: began.set() or flow.cancelled.wait(60))
            flow.step("ship", lambda: None)

    with sync.connect(broker["tcp"]) as client:
        consumer = client.queue.consume(jobs := route("queue"), handle)
        id = client.queue.send(jobs, "")
        assert began.wait(60)
        consumer.close()
        consumer.wait()
        assert blocking.Queue(client, jobs, str).signal(id, "go", "now").step == "go"
        assert [(step.name, step.value) for step in client.queue.steps(jobs, id)] == [
            ("pack", b"true"),
            ("go", b'"now"'),
        ]
