"""The causes and the stack trace of a failed attempt."""

from __future__ import annotations

import asyncio
from contextlib import nullcontext, suppress
from typing import Any, NoReturn

import pytest
from faults import faulty
from fitzd import fitzd
from test_durable import route

from fitzwire import (
    Client,
    FinalError,
    QueueEntry,
    QueueHandler,
    QueueJobFailure,
    QueueMessage,
    StepFailed,
    connect,
    sync,
    typed,
)
from fitzwire._gen.bounds import QUEUE_TRACE_BYTES_MAX
from fitzwire.typed import sync as blocking


class Unprintable(Exception):
    def __str__(self) -> str:
        raise ValueError


def charge_card() -> NoReturn:
    password = "hunter" + str(2)
    raise ConnectionRefusedError("db:5432" if password else "")


def raising(error: Exception, cause: Exception) -> QueueHandler:
    async def handle(_: QueueMessage) -> None:
        raise error.with_traceback(None) from cause

    return handle


async def failure_of(client: Client, queue: str, job: int, stored_steps: int = 0) -> QueueJobFailure:
    """Waits until a job is a dead letter, and returns its only failure besides those of steps."""
    record = await client.queue.wait(queue, job, 60)
    *steps, failure = await client.queue.failures(queue, job)
    assert len(steps) == stored_steps
    assert (record.state, record.last_error) == ("dead", failure.reason)
    return failure


async def fail(broker: dict[str, str], handler: QueueHandler, stored_steps: int = 0, **options: Any) -> QueueJobFailure:
    async with connect(f"tcp://{broker['tcp']}") as client:
        job = await client.queue.send(queue := route("queue"), "", max_attempts=1)
        async with client.queue.consume(queue, handler, **options):
            return await failure_of(client, queue, job, stored_steps)


@pytest.mark.asyncio
async def test_causes_are_listed_depth_first_and_the_trace_has_their_frames(broker: dict[str, str]) -> None:
    def member(hides: bool) -> Exception:
        try:
            try:
                charge_card()
            except OSError:
                if hides:
                    raise KeyError("hidden") from None
                raise ValueError("a\r\nb \ud800")  # noqa: B904
        except Exception as error:
            return error

    async def handle(_: QueueMessage) -> None:
        top, last = RuntimeError("charge failed"), Unprintable()
        last.__cause__ = top
        raise top from ExceptionGroup("tasks", [member(False), member(True), last])

    failure = await fail(broker, handle)
    assert failure.reason == "RuntimeError: charge failed"
    assert failure.causes.split("\n") == [
        "ExceptionGroup: tasks (3 sub-exceptions)",
        "ValueError: a b \ufffd",
        "ConnectionRefusedError: db:5432",
        "KeyError: 'hidden'",
        "Unprintable: <exception str() failed>",
    ]
    assert "in charge_card" in failure.trace and failure.trace.endswith(failure.reason)
    assert "hunter2" not in failure.trace


@pytest.mark.asyncio
async def test_500_jobs_that_fail_at_once_with_long_traces_are_all_settled(broker: dict[str, str]) -> None:
    async with faulty(broker) as (client, _):
        receipt = await client.queue.send_many(queue := route("queue"), [QueueEntry("", max_attempts=1)] * 500)
        async with client.queue.consume(queue, raising(OSError("top"), OSError("€" * 9000)), concurrency=500):
            for job in range(receipt.first_id, receipt.first_id + 500):
                failure = await failure_of(client, queue, job)
                assert failure.causes == "OSError: " + "€" * 82
                assert "€\n...\n€" in failure.trace and failure.trace.endswith("OSError: top")
                assert len(failure.trace.encode()) > QUEUE_TRACE_BYTES_MAX - 8


@pytest.mark.asyncio
async def test_a_trace_shrinks_to_fit_the_smallest_frame() -> None:
    with fitzd("fitzd", "--limit=frame_recv_max=4644") as small:
        assert "x\n...\nx" in (await fail(small, raising(OSError("x" * 9000), OSError("x" * 9000)))).trace


@pytest.mark.asyncio
async def test_with_traces_off_a_failure_has_only_its_reason(broker: dict[str, str]) -> None:
    failure = await fail(broker, raising(OSError("top"), OSError("inner")), traces=False)
    assert (failure.reason, failure.causes, failure.trace) == ("OSError: top", "", "")


@pytest.mark.asyncio
@pytest.mark.parametrize("refunds", [False, True])
async def test_the_trace_of_a_failed_step_shows_its_function(broker: dict[str, str], refunds: bool) -> None:
    async def handle(message: QueueMessage) -> None:
        async with message.flow() as flow:
            try:
                await flow.step("charge", charge_card)
            finally:
                if refunds:  # this stores the failure
                    await flow.step("refund", lambda: 1)

    failure = await fail(broker, handle, stored_steps=int(refunds))
    assert failure.causes == "ConnectionRefusedError: db:5432" and "in charge_card" in failure.trace


@pytest.mark.asyncio
@pytest.mark.parametrize("case", ["usual", "traces off", "smallest frame"])
async def test_a_caught_step_failure_has_its_causes_and_trace(broker: dict[str, str], case: str) -> None:
    def charge() -> None:
        try:
            charge_card()
        except OSError as error:
            raise FinalError("x" * 9000) from error

    async def handle(message: QueueMessage) -> None:
        async with message.flow() as flow:
            with suppress(StepFailed):
                await flow.step("charge", charge)
        failures.put_nowait(await client.queue.failures(message.route, message.id))

    failures = asyncio.Queue[Any]()
    with fitzd("fitzd", "--limit=frame_recv_max=4644") if case == "smallest frame" else nullcontext(broker) as used:
        async with connect(f"tcp://{used['tcp']}") as client:
            await client.queue.send(queue := route("queue"), "")
            async with client.queue.consume(queue, handle, traces=case != "traces off"):
                [failure] = await asyncio.wait_for(failures.get(), 60)
    assert failure.reason.startswith('step "charge" failed: FinalError: xxx')
    if case in ("usual", "smallest frame"):
        assert failure.causes == "ConnectionRefusedError: db:5432" and "in charge_card" in failure.trace
    else:
        assert (failure.causes, failure.trace) == ("", "")


@pytest.mark.asyncio
@pytest.mark.parametrize(("count", "size", "kept"), [(1, 900, 1), (1, 5000, 1), (9, 5000, 3), (2000, 1, 91)])
async def test_long_causes_leave_the_root_cause(broker: dict[str, str], count: int, size: int, kept: int) -> None:
    cause: Exception = OSError("disk full")
    for _ in range(count):
        outer = OSError("x" * size)
        outer.__cause__, cause = cause, outer
    line = f"OSError: {'x' * size}"
    causes = (await fail(broker, raising(OSError("top"), cause))).causes
    assert causes.split("\n") == [line if size < 1000 else line[:255]] * kept + ["OSError: disk full"]


@pytest.mark.asyncio
async def test_the_trace_of_a_timeout_shows_where_the_handler_waited(broker: dict[str, str]) -> None:
    async def await_bank(_: QueueMessage) -> None:
        await asyncio.Event().wait()

    failure = await fail(broker, await_bank, timeout=0.05)
    assert failure.reason == "handler timed out after 0.05s" and "in await_bank" in failure.trace


@pytest.mark.asyncio
@pytest.mark.parametrize("rejects", [False, True])
@pytest.mark.parametrize("traces", [False, True])
async def test_a_job_that_does_not_decode_has_a_trace(broker: dict[str, str], rejects: bool, traces: bool) -> None:
    async def handle(_: int, __: QueueMessage) -> None:
        pass

    async with connect(f"tcp://{broker['tcp']}") as client:
        job = await client.queue.send(queue := route("queue"), "{", max_attempts=1)
        numbers = typed.Queue(client, queue, int, reject_undecodable=rejects)
        async with numbers.consume(handle, traces=traces):
            assert ("payload.invalid" in (await failure_of(client, queue, job)).trace) == traces


@pytest.mark.parametrize(
    ("body", "shown"),
    [("1", "in charge_card"), ("2", "in charge_card"), ("3", "in charge_card"), ("{", "payload.invalid")],
    ids=["handler", "step", "timeout", "undecodable"],
)
def test_a_blocking_worker_sends_the_frames_of_its_thread(broker: dict[str, str], body: str, shown: str) -> None:
    def handle(kind: int, message: sync.QueueMessage) -> None:
        if kind == 2:
            with message.flow() as flow:
                flow.step("charge", charge_card)
        if kind == 3:
            message.cancelled.wait()
        charge_card()

    with sync.connect(f"tcp://{broker['tcp']}") as client:
        job = client.queue.send(queue := route("queue"), body, max_attempts=1)
        with blocking.Queue(client, queue, int).consume(handle, timeout=0.05 if body == "3" else None):
            assert client.queue.wait(queue, job, 60).state == "dead"
        assert shown in client.queue.failures(queue, job)[0].trace
