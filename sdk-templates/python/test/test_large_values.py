"""Values of steps, signals and results above 16 KiB (Q-218, Q-219), with a real broker."""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import AsyncIterator, Awaitable, Callable
from pathlib import Path
from typing import Any

import pytest
import pytest_asyncio
from celery_rig import token_broker
from faults import Faults, faulty
from flow_runs import running, scoped
from secured import jwt
from test_durable import route
from test_flow_scope import Site, hang

from fitzwire import Client, Commit, FitzError, Flow, QueueEntry, QueueMessage, connect, sync, typed
from fitzwire._base.codec import Refusal
from fitzwire._base.failures import named, number_of, refused
from fitzwire._core.session import Session
from fitzwire._gen.attachment import ATTACHMENT_CREATE
from fitzwire._gen.bounds import QUEUE_RESULT_BYTES_MAX, QUEUE_VALUE_BYTES_MAX
from fitzwire._gen.commit import COMMIT_APPLY
from fitzwire._gen.defaults import FLOW_PATIENCE, QUEUE_FETCH_PAUSE, RETRY_ATTEMPTS
from fitzwire._gen.queue import QUEUE_SET_STEP, QUEUE_SIGNAL
from fitzwire._transfer import values
from fitzwire.testing import run_flow, settle
from fitzwire.testing import sync as blocking_kit

LARGE = "0123456789" * 2000
BYTES = LARGE.encode()


class Wire:
    """Counts, holds back and rejects the requests and downloads of all clients."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.sent = Counter[int]()
        self.downloads = 0
        self.download_error: Any = None
        self.before_download: Callable[[], Awaitable[object]] | None = None
        self.before_upload: Callable[[], Awaitable[object]] | None = None
        self._rejections: dict[int, list[Any]] = {}
        exchange, read = Session.exchange, values.read

        async def exchanging(session: Session, op: Any, *args: Any, **options: Any) -> Any:
            self.sent[op.type] += 1
            if op.type == ATTACHMENT_CREATE.type and self.before_upload is not None:
                await self.before_upload()
            if planned := self._rejections.get(op.type):
                raise refusal(planned.pop())
            return await exchange(session, op, *args, **options)

        async def reading(*args: Any, **options: Any) -> AsyncIterator[bytes]:
            self.downloads += 1
            if self.before_download is not None:
                await self.before_download()
            if self.download_error is not None:
                raise named("attachment.download", "", refusal(self.download_error))
            async for block in read(*args, **options):
                yield block

        monkeypatch.setattr(Session, "exchange", exchanging)
        monkeypatch.setattr(values, "read", reading)

    @property
    def uploads(self) -> int:
        return self.sent[ATTACHMENT_CREATE.type]

    def reject(self, op: Any, code: str, times: int = 1) -> None:
        self._rejections[op.type] = [code] * times


def refusal(code: Any) -> FitzError:
    return refused("", "attachment", Refusal(number_of(code), "as planned"))


@pytest.fixture
def wire(monkeypatch: pytest.MonkeyPatch) -> Wire:
    return Wire(monkeypatch)


@pytest_asyncio.fixture
async def client(broker: dict[str, str]) -> AsyncIterator[Client]:
    async with connect(broker["tcp"]) as client:
        yield client


async def finish(client: Client, handler: Any, **options: Any) -> Any:
    async with running(client, handler) as run:
        return await run_flow(client, run.route, run.id, timeout=120, **options)


async def end_pause(faults: Faults) -> Any:
    """Waits for the report of a failed upload, passes the pause that follows it, and returns its code."""
    error: Any = (await asyncio.wait_for(faults.events["fitz.queue.request_failed"].get(), 60)).error
    await settle()
    faults.clock.advance(QUEUE_FETCH_PAUSE)
    return error.code


def completing(how: str) -> Callable[[QueueMessage], Awaitable[None]]:
    async def handle(job: QueueMessage) -> None:
        job.set_result(LARGE)
        if how == "complete":
            await job.complete()
        elif how == "commit":
            await job.commit(Commit().put(route("kv"), "k", "v"))

    return handle


# Generated methods.


@pytest.mark.asyncio
async def test_methods_upload_and_fetch_only_what_they_must(client: Client, wire: Wire) -> None:
    queue, inline = client.queue, bytes(QUEUE_RESULT_BYTES_MAX)
    job = await queue.send(jobs := route("queue"), "")
    await queue.set_step(jobs, job, "small", inline)
    with pytest.raises(FitzError, match="queue_value_bytes_max"):
        await queue.signal(jobs, job, "huge", bytes(QUEUE_VALUE_BYTES_MAX + 1))
    with pytest.raises(FitzError, match=r"config\.invalid"):
        await queue.signal(jobs, job, "n" * 5000, LARGE)
    assert wire.uploads == 0
    assert (await queue.set_step(jobs, job, "a", LARGE)).value == BYTES
    await queue.signal(jobs, job, "b", inline + b"!")
    assert (wire.uploads, wire.downloads) == (2, 0)
    assert [(step.value, wire.downloads) async for step in queue.steps(jobs, job)] == [
        (inline, 0),
        (BYTES, 1),
        (inline + b"!", 2),
    ]
    assert (await queue.set_step(jobs, job, "a", "other")).value == BYTES


@pytest.mark.asyncio
@pytest.mark.parametrize("code", ["attachment.not_found", "attachment.full"])
async def test_a_rejected_file_is_uploaded_again_a_few_times(client: Client, wire: Wire, code: str) -> None:
    job = await client.queue.send(jobs := route("queue"), "")
    wire.reject(QUEUE_SIGNAL, code)
    await client.queue.signal(jobs, job, "a", LARGE)
    assert wire.uploads == 2
    wire.reject(QUEUE_SIGNAL, code, times=99)
    with pytest.raises(FitzError, match=code):
        await client.queue.signal(jobs, job, "b", LARGE)
    assert wire.uploads == 2 + RETRY_ATTEMPTS


# Steps and signals.


@pytest.mark.asyncio
@pytest.mark.parametrize("size", [20_000, 5 << 20, QUEUE_VALUE_BYTES_MAX])
async def test_a_large_step_runs_once_and_is_replayed(client: Client, wire: Wire, size: int) -> None:
    value, calls, seen = (BYTES * 900)[:size], list[None](), list[bool]()

    async def body(flow: Flow, _: QueueMessage) -> None:
        seen.append(await flow.step("draft", lambda: calls.append(None) or value, type=bytes) == value)
        await flow.sleep("nap", 3600)

    async with running(client, scoped(body)) as run:
        assert await run.suspended_at() == "nap"
        await run.signal("nap")
        assert (await run.finished()).state == "completed"
    assert (seen, len(calls), wire.uploads, wire.downloads) == ([True, True], 1, 1, 1)


@pytest.mark.asyncio
async def test_a_large_step_also_wins_its_race_in_a_replay(client: Client, wire: Wire) -> None:
    winners, stored = list[str](), asyncio.Event()

    async def body(flow: Flow, _: QueueMessage) -> None:
        small = asyncio.create_task(flow.step("small", stored.wait), name="small")
        large = asyncio.create_task(flow.step("large", lambda: LARGE), name="large")
        done, _pending = await asyncio.wait([small, large], return_when=asyncio.FIRST_COMPLETED)
        winners.extend(task.get_name() for task in done)
        stored.set()
        await asyncio.gather(small, large)
        await flow.sleep("nap", 3600)

    wire.before_download = settle
    assert (await finish(client, scoped(body))).state == "completed"
    assert winners == ["large", "large"]


@pytest.mark.asyncio
async def test_a_slow_fetch_of_the_winner_does_not_stop_the_job(broker: dict[str, str], wire: Wire) -> None:
    async def body(flow: Flow, _: QueueMessage) -> None:
        loser = asyncio.create_task(flow.step("loser", hang))
        await flow.step("winner", lambda: LARGE)
        loser.cancel()
        await flow.sleep("nap", 3600)

    async with faulty(broker) as (client, faults), running(client, scoped(body)) as run:
        assert await run.suspended_at() == "nap"
        wire.before_download = lambda: Site(client, faults).pass_time(2 * FLOW_PATIENCE)
        await run.signal("nap")
        assert (await run.finished()).state == "completed"


@pytest.mark.asyncio
async def test_a_cancelled_call_does_not_hold_back_later_results(client: Client, wire: Wire) -> None:
    fetching, passed = asyncio.Event(), asyncio.Event()

    async def hold() -> None:
        fetching.set()
        await passed.wait()

    async def body(flow: Flow, _: QueueMessage) -> None:
        first, large, last = (asyncio.create_task(flow.step(name, hang)) for name in ("first", "large", "last"))
        await asyncio.gather(first, fetching.wait())
        await settle()
        large.cancel()
        await last
        passed.set()

    job = await client.queue.send(jobs := route("queue"), "", keep_finished=60)
    for name, value in (("first", "1"), ("large", LARGE), ("last", "3")):
        await client.queue.set_step(jobs, job, name, value)
    wire.before_download = hold
    async with client.queue.consume(jobs, scoped(body)):
        assert (await client.queue.wait(jobs, job, 60)).state == "completed"


@pytest.mark.asyncio
async def test_large_signals_and_results_of_children_reach_a_flow(client: Client) -> None:
    children, seen = route("queue"), list[object]()

    async def child(job: QueueMessage) -> None:
        job.set_result(job.body * 20_000)

    async def body(flow: Flow, job: QueueMessage) -> None:
        seen.clear()
        await flow.send(
            "kids", lambda p: client.queue.send_many(children, [QueueEntry("a"), QueueEntry("b")], parent=p)
        )
        await flow.wait("kids")
        seen.append([one.result for one in await flow.results("kids")])
        seen.append([one.result.decode() async for one in job.results("kids")])
        for signal in (await flow.wait("review"), await flow.first(["yes", "no"])):
            seen.append(signal and signal.value)

    async with client.queue.consume(children, child):
        record = await finish(client, scoped(body), signals={"review": [LARGE], "no": [LARGE]})
    assert record.state == "completed" and seen == [["a" * 20_000, "b" * 20_000]] * 2 + [LARGE] * 2


def test_a_blocking_flow_takes_large_values(broker: dict[str, str]) -> None:
    calls = list[None]()

    def handle(job: sync.QueueMessage) -> None:
        with job.flow() as flow:
            draft = flow.step("draft", lambda: calls.append(None) or LARGE)
            review = flow.wait("review")
            job.set_result(f"{draft}{review and review.value}")

    with sync.connect(broker["tcp"]) as client, client.queue.consume(jobs := route("queue"), handle):
        record = blocking_kit.run_flow(client, jobs, client.queue.send(jobs, ""), signals={"review": [LARGE]})
    assert (record.result, len(calls)) == (BYTES * 2, 1)


@pytest.mark.asyncio
async def test_a_worker_needs_only_consume(binary: Path, tmp_path: Path) -> None:
    async def body(flow: Flow, job: QueueMessage) -> None:
        draft = await flow.step("draft", lambda: LARGE)
        await flow.sleep("nap", 3600)
        job.set_result(draft)

    with token_broker(binary, tmp_path) as broker:
        async with (
            connect(broker.url, token=jwt()) as client,
            connect(broker.url, token=jwt("queue://**#consume")) as worker,
            worker.queue.consume(jobs := route("queue"), scoped(body)),
        ):
            assert (await run_flow(client, jobs, await client.queue.send(jobs, ""))).result == BYTES


@pytest.mark.asyncio
@pytest.mark.parametrize(
    ("op", "code"),
    [
        (ATTACHMENT_CREATE, "attachment.full"),
        (ATTACHMENT_CREATE, "attachment.backend_error"),
        (QUEUE_SET_STEP, "attachment.full"),
    ],
    ids=["full", "fault", "request"],
)
async def test_a_rejected_upload_is_repeated_without_its_step(
    broker: dict[str, str], wire: Wire, op: Any, code: str
) -> None:
    calls, times = list[None](), RETRY_ATTEMPTS + 1
    handler = scoped(lambda flow, _: flow.step("draft", lambda: calls.append(None) or LARGE))
    wire.reject(op, code, times)
    async with faulty(broker) as (client, faults), running(client, handler, reservation=600) as run:
        assert [await end_pause(faults) for _ in range(times)] == [code] * times
        record = await run.finished()
    assert (record.state, len(calls), wire.uploads) == ("completed", 1, times + 1)


@pytest.mark.asyncio
@pytest.mark.parametrize("call", ["step", "wait", "results"])
@pytest.mark.parametrize("code", ["attachment.backend_error", "attachment.corrupt"])
async def test_a_failed_fetch_is_no_failure_of_the_step(client: Client, wire: Wire, call: str, code: str) -> None:
    jobs, children, seen, ended = route("queue"), route("queue"), list[str](), asyncio.Event()

    async def body(flow: Flow, _: QueueMessage) -> None:
        try:
            if call == "results":
                await flow.send("kid", lambda parent: client.queue.send(children, "", parent=parent))
                [child] = await client.queue.receive(children, wait=30)
                await completing("complete")(child)
                await flow.wait("kid")
                await flow.results("kid")
            await (flow.step("a", hang) if call == "step" else flow.wait("a"))
        except Exception:
            seen.append("except")

    async def handle(job: QueueMessage) -> None:
        try:
            await scoped(body)(job)
        finally:
            ended.set()

    job = await client.queue.send(jobs, "")
    await client.queue.set_step(jobs, job, "a", LARGE)
    wire.download_error = code
    async with client.queue.consume(jobs, handle):
        await asyncio.wait_for(ended.wait(), 60)
    record = await client.queue.get(jobs, job)
    assert (seen, wire.downloads) == ([], 1)
    if code == "attachment.corrupt":
        assert record.state == "dead" and code in record.last_error
    else:
        assert (record.state, record.attempts) == ("delayed", 0)


@pytest.mark.asyncio
@pytest.mark.parametrize("what", ["step", "result"])
@pytest.mark.parametrize("cause", ["queue_value_bytes_max", "attachment.unauthorized"])
async def test_a_value_that_no_try_can_store_makes_a_dead_letter(
    client: Client, wire: Wire, what: str, cause: str
) -> None:
    value = bytes(QUEUE_VALUE_BYTES_MAX + 1) if cause == "queue_value_bytes_max" else BYTES

    async def body(flow: Flow, job: QueueMessage) -> None:
        if what == "step":
            await flow.step("a", lambda: value, type=bytes)
        job.set_result(value)

    wire.reject(ATTACHMENT_CREATE, "attachment.unauthorized")
    record = await finish(client, scoped(body))
    assert (record.state, record.attempts) == ("dead", 1) and cause in record.last_error


# Results.


@pytest.mark.asyncio
@pytest.mark.parametrize("how", ["return", "complete", "commit", "received complete", "received commit"])
async def test_every_read_returns_a_large_result(client: Client, how: str) -> None:
    queue = client.queue
    await queue.configure(jobs := route("queue"), keep_history=True)
    job = await queue.send(jobs, "", unique="u")
    if how.startswith("received"):
        await completing(how.split()[1])((await queue.receive(jobs))[0])
    async with queue.consume(jobs, completing(how)):
        records = [await queue.wait(jobs, job, 60), await queue.get(jobs, job)]
    records.append(await queue.get_unique(jobs, "u", finished=True))
    assert [(record.result, record.result_dropped) for record in records] == [(BYTES, False)] * 3


@pytest.mark.asyncio
async def test_a_typed_handle_returns_a_large_result(client: Client) -> None:
    async def handle(times: int, _: QueueMessage) -> str:
        return LARGE * times

    texts = typed.Queue(client, route("queue"), int, str)
    async with texts.consume(handle):
        job = await texts.wait(await texts.send(50), 60)
    assert job.result == (await texts.get(job.id)).result == LARGE * 50


@pytest.mark.asyncio
@pytest.mark.parametrize("how", ["return", "complete"])
async def test_a_result_is_dropped_if_its_upload_is_rejected_as_full(client: Client, wire: Wire, how: str) -> None:
    async def handle(job: QueueMessage) -> None:
        job.set_result(BYTES)
        if how == "complete":
            await job.complete()

    wire.reject(ATTACHMENT_CREATE, "attachment.full")
    with pytest.raises(FitzError, match=r"queue\.result_dropped"):
        await finish(client, handle)


@pytest.mark.asyncio
async def test_a_commit_waits_for_room_for_its_result(broker: dict[str, str], wire: Wire) -> None:
    wire.reject(ATTACHMENT_CREATE, "attachment.full")
    async with faulty(broker) as (client, faults), running(client, completing("commit"), reservation=600) as run:
        assert await end_pause(faults) == "attachment.full"
        assert ((await run.finished()).result, wire.sent[COMMIT_APPLY.type]) == (BYTES, 1)


@pytest.mark.asyncio
@pytest.mark.parametrize("how", ["return", "complete"])
@pytest.mark.parametrize("fails", [False, True])
async def test_the_first_upload_of_a_result_outlasts_a_cancellation(
    client: Client, wire: Wire, how: str, fails: bool
) -> None:
    async def cancel() -> None:
        await consumer.aclose()
        await settle()
        closed.set()

    closed, wire.before_upload = asyncio.Event(), cancel
    wire.reject(ATTACHMENT_CREATE, "attachment.backend_error", int(fails))
    consumer = await client.queue.consume(jobs := route("queue"), completing(how))
    job = await client.queue.send(jobs, "", keep_finished=60)
    await asyncio.wait_for(closed.wait(), 60)
    await consumer.wait()
    record = await client.queue.get(jobs, job)
    if fails:
        assert record.attempts == 1 and "attachment.backend_error" in record.last_error
    else:
        assert (record.state, record.result) == ("completed", BYTES)
