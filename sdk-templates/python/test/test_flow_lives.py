"""Restarts, the job's clock, hand-overs, stays and the order of stored values (Q-255 to Q-259), with a real broker."""

from __future__ import annotations

import asyncio
import signal
from collections.abc import Coroutine, Iterator
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from functools import partial
from typing import Any

import pytest
from faults import faulty
from fitzd import fitzd
from flow_runs import running, scoped
from test_durable import route

import fitzwire
from fitzwire import FitzError, Flow, QueueMessage, sync, typed
from fitzwire._gen.queue import QUEUE_SET_STEP
from fitzwire._gen.session import Capability
from fitzwire.testing import run_flow, settle
from fitzwire.testing import sync as blocking_kit
from fitzwire.typed import sync as typed_sync


@dataclass
class Round:
    number: int


class Digits:
    """A codec that is not JSON."""

    def encode(self, value: Round, /) -> bytes:
        return b"#%d" % value.number

    def decode(self, body: bytes, /) -> Round:
        return Round(int(body.removeprefix(b"#")))


@pytest.fixture(scope="module")
def staying() -> Iterator[dict[str, str]]:
    """A broker that lets a run stay from its second delivery on."""
    with fitzd("fitzd", "--limit", "queue_stay_steps_min=1", "--limit", "queue_stay_ms=60000") as addresses:
        yield addresses


@pytest.mark.asyncio
async def test_a_restart_encodes_its_body_with_the_handles_codec(broker: dict[str, str]) -> None:
    bodies: list[bytes] = []

    async def handle(one: Round, job: QueueMessage) -> None:
        bodies.append(job.body)
        async with job.flow() as flow:
            if one.number < 2:
                await flow.restart(Round(one.number + 1))

    async with fitzwire.connect(broker["tcp"]) as client:
        rounds = typed.Queue(client, route("queue"), Digits())
        await rounds.consume(handle)
        assert (await run_flow(client, rounds.route, await rounds.send(Round(1)))).state == "completed"
    assert bodies == [b"#1", b"#2"]


@pytest.mark.asyncio
async def test_without_a_handle_only_strings_and_bytes_stay_as_they_are(broker: dict[str, str]) -> None:
    following, bodies = ["text", b"\xff", {"a": 1}, Round(3)], list[bytes]()

    async def body(flow: Flow, job: QueueMessage) -> None:
        bodies.append(job.body)
        await flow.restart(following.pop(0) if following else {"a": object()})

    async with fitzwire.connect(broker["tcp"]) as client, running(client, scoped(body)) as run:
        record = await run.finished()
    assert bodies == [b"17", b"text", b"\xff", b'{"a":1}', b'{"number":3}']
    assert record.state == "dead" and "the body does not encode" in record.last_error


def test_a_blocking_flow_follows_the_clock_that_the_kit_advances(broker: dict[str, str]) -> None:
    times: list[datetime] = []

    def handle(one: Round, job: sync.QueueMessage) -> None:
        with job.flow() as flow:
            flow.sleep_until("day", (now := flow.now()) + timedelta(days=1))
            flow.step("note", partial(times.append, now))
            if one.number < 3:
                flow.restart(Round(one.number + 1))
            flow.wait("for ever")

    with sync.connect(broker["tcp"]) as client:
        rounds = typed_sync.Queue(client, route("queue"), Digits())
        with rounds.consume(handle):
            run = partial(blocking_kit.run_flow, client, rounds.route, rounds.send(Round(1)))
            record = run(advance=timedelta(days=2.5))
            assert (record.restarts, record.awaited_step, len(times)) == (2, "day", 2)
            assert run(advance=timedelta(days=9)).awaited_step == "for ever"
    assert [(time - times[0]).days for time in times] == [0, 1, 2]


@pytest.mark.asyncio
@pytest.mark.parametrize(
    ("options", "reason"),
    [
        ({"until": datetime(2040, 1, 1)}, "until is the naive datetime 2040-01-01 00:00:00. Give it a time zone"),
        ({"until": 5}, "until must be a datetime, not int"),
        ({"until": datetime(2040, 1, 1, tzinfo=UTC), "timeout": 5}, "give timeout or until, not both"),
    ],
)
async def test_an_invalid_time_is_rejected(broker: dict[str, str], options: Any, reason: str) -> None:
    async def body(flow: Flow, _: QueueMessage) -> None:
        await flow.first(["a", "b"], **options)

    async with fitzwire.connect(broker["tcp"]) as client, running(client, scoped(body)) as run:
        record = await run.finished()
    assert record.state == "dead" and reason in record.last_error


@pytest.mark.asyncio
@pytest.mark.parametrize("call", ["now", "restart", "sleep_until"])
async def test_a_call_fails_without_the_capability(broker: dict[str, str], call: str) -> None:
    arguments = {"now": (), "restart": ("",), "sleep_until": ("due", datetime.now(UTC))}[call]

    async def handle(job: Any) -> None:
        job._reserved.session.capabilities &= ~Capability.FLOW_JOURNAL
        with pytest.raises(FitzError, match="lacks the capability flow_journal"):
            async with job.flow() as flow:
                await flow.step("works", lambda: None, shield=True)
                await flow.shielded().sleep("works too", 0)
                await getattr(flow, call)(*arguments)

    async with fitzwire.connect(broker["tcp"]) as client, running(client, handle) as run:
        assert (await run.finished()).state == "completed"


async def in_task_group(*branches: Coroutine[Any, Any, object]) -> None:
    async with asyncio.TaskGroup() as group:
        for branch in branches:
            group.create_task(branch)


@pytest.mark.asyncio
@pytest.mark.parametrize("join", [in_task_group, asyncio.gather])
@pytest.mark.parametrize("end", ["hand-over", "suspension", "restart"])
async def test_the_step_of_another_branch_finishes(
    broker: dict[str, str], join: Any, end: str, caplog: pytest.LogCaptureFixture
) -> None:
    shipping, ending, effects = asyncio.Event(), asyncio.Event(), list[str]()

    async def ship(job: QueueMessage) -> str:
        shipping.set()
        await ending.wait()
        for _ in range(10):  # more round trips than the end needs
            await observer.queue.get(job.route, job.id)
        effects.append("ship")
        return "parcel"

    async def other(flow: Flow) -> None:
        await shipping.wait()
        if end == "hand-over":
            signal.raise_signal(signal.SIGTERM)
            await settle()
        ending.set()
        if end == "hand-over":
            await flow.step("pay", partial(effects.append, "pay"))
        await (flow.wait("never") if end == "suspension" else flow.restart("next"))

    async def body(flow: Flow, job: QueueMessage) -> None:
        if job.body != b"next":
            await join(flow.step("ship", partial(ship, job)), other(flow))

    async with fitzwire.connect(broker["tcp"]) as observer, fitzwire.connect(broker["tcp"]) as client:
        await client.queue.consume(jobs := route("queue"), scoped(body))
        serving = asyncio.create_task(client.run_until_signal())
        id = await observer.queue.send(jobs, "", keep_finished=60)
        if end != "hand-over":
            await run_flow(observer, jobs, id, until="never" if end == "suspension" else None)
            signal.raise_signal(signal.SIGTERM)
        await serving
        record = await observer.queue.get(jobs, id)
        values = [step.value async for step in observer.queue.steps(jobs, id) if step.value] if end != "restart" else []
    state = {"hand-over": "ready", "suspension": "blocked", "restart": "completed"}[end]
    assert (record.state, record.attempts, effects, caplog.text) == (state, 0, ["ship"], "")
    assert values == [b'"parcel"'] * (end != "restart")


@pytest.mark.asyncio
async def test_a_stay_starts_the_workers_timeout_again(staying: dict[str, str]) -> None:
    runs: list[int] = []

    async def body(flow: Flow, job: QueueMessage) -> None:
        runs.append(job.attempt)
        await flow.sleep("first delivery", 0.05)
        for _ in range(4):
            await flow.step("work", partial(faults.clock.advance, 4))
            await flow.sleep("pause", 0.01)

    async with faulty(staying) as (client, faults), running(client, scoped(body), timeout=10) as run:
        assert ((await run.finished()).state, runs) == ("completed", [1, 1])
        assert faults.events["fitz.queue.handler_failed"].empty()


@pytest.mark.asyncio
async def test_the_kit_gives_each_wait_of_a_staying_run_one_signal(staying: dict[str, str]) -> None:
    async def body(flow: Flow, job: QueueMessage) -> None:
        signals = [await flow.wait("go", timedelta(days=1)) for _ in range(5)]
        job.set_result(str([one and one.value for one in signals]))

    async with fitzwire.connect(staying["tcp"]) as client, running(client, scoped(body)) as run:
        record = await run_flow(client, run.route, run.id, signals={"go": [1, 2, 3]})
    assert record.result == b"[1, 2, 3, None, None]"


@pytest.mark.asyncio
async def test_values_are_sent_together_and_keep_their_order_after_a_reconnect(broker: dict[str, str]) -> None:
    sizes = {"a": 1, "b": 12_000, "c": 1, "d": 1}
    begun, returned = asyncio.Barrier(len(sizes) + 1), list[str]()

    async def work(name: str) -> str:
        await begun.wait()
        await begun.wait()
        return "x" * sizes[name]

    async def body(flow: Flow, job: Any) -> None:
        async def branch(name: str) -> None:
            await flow.step(name, partial(work, name))
            returned.append(name)

        faults.clock.advance(1)
        await job._job.renewal.renewed.wait()  # the reservation is stored, and outlasts the session
        await asyncio.gather(*map(branch, sizes))
        await flow.wait("never")

    async with faulty(broker) as (client, faults), running(client, scoped(body)) as run:
        await begun.wait()
        faults.tap.deaf = True
        await begun.wait()
        while len(sent := faults.tap.requests(QUEUE_SET_STEP)) < len(sizes):  # noqa: ASYNC110
            await asyncio.sleep(0)
        faults.tap.close()
        await faults.reconnect()
        assert await run.suspended_at() == "never"
        listed = [step.name async for step in client.queue.steps(run.route, run.id)]
        resent = faults.tap.requests(QUEUE_SET_STEP)
    assert [one.name for one in sent] == [one.name for one in resent] == returned == listed[:-1]
