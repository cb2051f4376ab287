"""What the conformance suite cannot see of queue consumers in Python, with a real broker."""

from __future__ import annotations

import asyncio
import os
import subprocess
import sys
import threading
from collections.abc import Callable, Mapping
from contextvars import ContextVar
from datetime import timedelta
from math import nan
from queue import SimpleQueue
from typing import Any

import pytest
from test_durable import connected, route

from fitzwire import (
    Commit,
    ConfigError,
    FitzError,
    FitzEvent,
    Hooks,
    OperationInfo,
    QueueEntry,
    QueueMessage,
    connect,
    sync,
)
from fitzwire._gen.bounds import QUEUE_BODY_MAX, QUEUE_HEADERS_MAX, QUEUE_REASON_BYTES_MAX
from fitzwire._queue.message import delay_ms
from fitzwire.testing import ManualClock

FAILING_WORKER = r"""
import asyncio, logging, sys, fitzwire

class Deaf(fitzwire.Hooks):
    pass

class Listening(fitzwire.Hooks):
    def event(self, event):
        pass

async def main(hooks=None):
    called = asyncio.Event()

    async def mistaken(message):
        called.set()
        raise ValueError("broken\nforged line\r\x1b[2K")

    async with fitzwire.connect(hooks=hooks) as client:
        print(await client.queue.send(sys.argv[1], ""))
        async with client.queue.consume(sys.argv[1], mistaken):
            await called.wait()
"""


def run_failing_worker(broker: dict[str, str], queue: str, start: str) -> subprocess.CompletedProcess[str]:
    environment = {**os.environ, "FITZ_URL": f"tcp://{broker['tcp']}"}
    command = [sys.executable, "-c", FAILING_WORKER + start, queue]
    return subprocess.run(command, env=environment, capture_output=True, text=True, check=True)


@pytest.mark.parametrize("start", ["asyncio.run(main())", "asyncio.run(main(Deaf()))"])
def test_a_failing_handler_shows_without_setup_and_forges_no_line(broker: dict[str, str], start: str) -> None:
    queue = route("queue")
    done = run_failing_worker(broker, queue, start)
    head, *stack = done.stderr.splitlines()
    about = f"fitz.queue.handler_failed {queue!r} (message {done.stdout.strip()}, attempt 1)"
    assert head == about + r": ValueError: broken\nforged line\r\x1b[2K"
    assert any("in mistaken" in line for line in stack)
    assert all(line.startswith("  ") and line.isprintable() for line in stack)


def test_a_hook_or_a_log_handler_replaces_standard_error(broker: dict[str, str]) -> None:
    assert run_failing_worker(broker, route("queue"), "asyncio.run(main(Listening()))").stderr == ""
    done = run_failing_worker(broker, route("queue"), "logging.basicConfig(stream=sys.stdout); asyncio.run(main())")
    assert (done.stdout.count("WARNING:fitzwire:fitz.queue.handler_failed"), done.stderr) == (1, "")


TRACE: ContextVar[str] = ContextVar("trace", default="")
PARENT = f"00-{'a' * 32}-{'b' * 16}-01"


class Propagating(Hooks):
    def __init__(self) -> None:
        self.ended: list[BaseException | None] = []

    def inject(self, headers: dict[str, str]) -> None:
        headers["traceparent"] = TRACE.get()

    def extract(self, headers: Mapping[str, str]) -> Callable[[BaseException | None], None]:
        if "traceparent" in headers:
            TRACE.set(headers["traceparent"])
        return self.ended.append


@pytest.mark.asyncio
async def test_trace_headers_reach_their_handler_only_and_yield_to_the_caller(broker: dict[str, str]) -> None:
    queue, hooks, seen = route("queue"), Propagating(), asyncio.Queue[tuple[str, int]]()
    largest = bytes(QUEUE_BODY_MAX - len(queue))

    async def handle(message: QueueMessage) -> None:
        seen.put_nowait((TRACE.get(), len(message.body)))

    async with connected(broker, hooks=hooks) as client, client.queue.consume(queue, handle):
        TRACE.set(PARENT)
        await client.queue.send(queue, "a")
        await client.queue.send_many(queue, [QueueEntry("bb"), QueueEntry("ccc", headers={"traceparent": "own"})])
        full = {str(name): "" for name in range(QUEUE_HEADERS_MAX)}
        await client.queue.send(queue, "", headers=full)
        await client.queue.send(queue, largest)
        commit = Commit().put(route("kv"), "key", "").send(queue, QueueEntry("a"))
        await client.commit(commit.send(queue, QueueEntry("bb", headers={"traceparent": "own"})))
        await client.commit(Commit().send(queue, QueueEntry("", headers=full)))
        await client.commit(Commit().send(queue, QueueEntry(largest[2:])))
        found = [await seen.get() for _ in range(9)]
    assert found[:5] == [(PARENT, 1), (PARENT, 2), ("own", 3), ("", 0), (PARENT, len(largest))]
    assert found[5:] == [(PARENT, 1), ("own", 2), ("", 0), (PARENT, len(largest) - 2)]
    assert hooks.ended == [None] * 9


@pytest.mark.asyncio
async def test_a_failing_inject_hook_does_not_fail_the_send(broker: dict[str, str]) -> None:
    class Nameless(Hooks):
        def inject(self, headers: dict[str, str]) -> None:
            headers[""] = "value"

    queue, reported = route("queue"), list[dict[str, Any]]()
    asyncio.get_running_loop().set_exception_handler(lambda _, context: reported.append(context))
    async with connect(f"tcp://{broker['tcp']}", hooks=Nameless()) as client:
        await client.queue.send(queue, "a")
        assert [message.headers async for message in client.queue.peek(queue)] == [{}]
    assert [type(context["exception"]) for context in reported] == [ValueError]


@pytest.mark.asyncio
async def test_running_handlers_share_one_timer_and_have_one_task_each(broker: dict[str, str]) -> None:
    queue, clock, count = route("queue"), ManualClock(), 50
    begun, finish = asyncio.Barrier(count + 1), asyncio.Event()

    async def handle(_: QueueMessage) -> None:
        await begun.wait()
        await finish.wait()

    async with connect(f"tcp://{broker['tcp']}", clock=clock) as client:
        await client.queue.send_many(queue, [QueueEntry("")] * count)
        timers, tasks = clock.pending, len(asyncio.all_tasks())
        async with client.queue.consume(queue, handle, concurrency=count, timeout=60):
            await begun.wait()
            added = clock.pending - timers, len(asyncio.all_tasks()) - tasks
            finish.set()
        assert added == (1, count + 1)
        assert [message async for message in client.queue.peek(queue)] == []


@pytest.mark.asyncio
async def test_prefetched_jobs_that_await_nothing_share_a_settle(broker: dict[str, str]) -> None:
    queue, count, operations, handled = route("queue"), 20, list[str](), asyncio.Queue[int]()

    class Counting(Hooks):
        def begin(self, operation: OperationInfo) -> None:
            operations.append(operation.name)

    async def handle(message: QueueMessage) -> None:
        handled.put_nowait(message.id)

    async with connected(broker, hooks=Counting()) as client:
        receipt = await client.queue.send_many(queue, [QueueEntry("")] * count)
        async with client.queue.consume(queue, handle, prefetch=2 * count):
            assert [await handled.get() - receipt.first_id for _ in range(count)] == list(range(count))
        assert [message async for message in client.queue.peek(queue)] == []
    assert 1 <= operations.count("queue.settle") <= 3  # the first TAKE after the start flushes, as does the drain


@pytest.mark.asyncio
async def test_reasons_are_cut_to_valid_text_and_their_outcomes_are_split_to_fit(broker: dict[str, str]) -> None:
    queue, count = route("queue"), 100
    together = asyncio.Barrier(count + 1)

    async def handle(message: QueueMessage) -> None:
        await together.wait()
        await message.reject("\ud800" + "é" * QUEUE_REASON_BYTES_MAX)

    async with connected(broker) as client:
        await client.queue.send_many(queue, [QueueEntry("")] * count)
        async with client.queue.consume(queue, handle, concurrency=count):
            await together.wait()
        reasons = [message.last_error async for message in client.queue.peek(queue, state="dead")]
    assert reasons == ["\ufffd" + "é" * 510] * count


@pytest.mark.asyncio
async def test_a_timeout_is_reported_with_the_place_where_the_handler_waited(broker: dict[str, str]) -> None:
    queue, clock, begun, failures = route("queue"), ManualClock(), asyncio.Event(), asyncio.Queue[FitzEvent]()

    class Failures(Hooks):
        def event(self, event: FitzEvent) -> None:
            if event.name == "fitz.queue.handler_failed":
                failures.put_nowait(event)

    async def hang(_: QueueMessage) -> None:
        begun.set()
        await asyncio.Event().wait()

    async with connect(f"tcp://{broker['tcp']}", clock=clock, hooks=Failures()) as client:
        await client.queue.send(queue, "", max_attempts=1)
        async with client.queue.consume(queue, hang, timeout=timedelta(milliseconds=500)):
            await begun.wait()
            clock.advance(0.5)
            error = (await failures.get()).error
        [dead] = [message async for message in client.queue.peek(queue, state="dead")]
    assert isinstance(error, TimeoutError) and isinstance(error.__cause__, asyncio.CancelledError)
    assert dead.last_error == str(error) == "handler timed out after 0.5s"


@pytest.mark.asyncio
@pytest.mark.parametrize(("shutdown", "expected"), [(True, ("ready", 0)), (False, ("dead", 1))])
async def test_cancelling_every_task_uses_no_attempt_but_cancelling_a_handler_does(
    broker: dict[str, str], shutdown: bool, expected: tuple[str, int]
) -> None:
    queue, others, handlers = route("queue"), asyncio.all_tasks(), asyncio.Queue[Any]()

    async def hang(_: QueueMessage) -> None:
        handlers.put_nowait(asyncio.current_task())
        await asyncio.Event().wait()

    async with connected(broker) as client:
        await client.queue.send(queue, "", max_attempts=1)
        async with client.queue.consume(queue, hang):
            handler = await handlers.get()
            for task in asyncio.all_tasks() - others if shutdown else {handler}:
                task.cancel()
    async with connected(broker) as client:
        assert [(one.state, one.attempts) async for one in client.queue.peek(queue)] == [expected]


def test_delays_are_rounded_up_to_milliseconds() -> None:
    delays = [0, 1e-12, 0.0011, 0.1 + 0.2, timedelta(seconds=2, microseconds=1)]
    assert [delay_ms(delay) for delay in delays] == [0, 1, 2, 300, 2001]
    for wrong in list[Any]([-0.001, nan, timedelta(days=366), "1"]):
        with pytest.raises(FitzError, match=r"config\.invalid: delay must be from 0 s to 31536000 s"):
            delay_ms(wrong)


def test_a_blocking_handler_chooses_outcomes_and_sees_the_trace_context(broker: dict[str, str]) -> None:
    queue, seen = route("queue"), SimpleQueue[tuple[int, str, str, str]]()
    outcomes: list[Callable[[sync.QueueMessage], None]] = [
        lambda message: message.snooze(0.001),
        lambda message: message.retry("busy", delay=0.001),
        lambda message: message.reject("hopeless"),
    ]

    def handle(message: sync.QueueMessage) -> None:
        outcomes.pop(0)(message)
        seen.put((message.attempt, message.last_error, message.headers["kind"], TRACE.get()))

    with sync.connect(f"tcp://{broker['tcp']}", hooks=Propagating()) as client:
        client.queue.send(queue, "", headers={"kind": "mail", "traceparent": "sender"})
        with client.queue.consume(queue, handle):
            found = [seen.get() for _ in range(3)]
        assert found == [(1, "", "mail", "sender"), (1, "", "mail", "sender"), (2, "busy", "mail", "sender")]
        assert [(one.state, one.last_error) for one in client.queue.peek(queue)] == [("dead", "hopeless")]


def test_a_blocking_handler_that_stops_at_its_timeout_fails_its_attempt(broker: dict[str, str]) -> None:
    queue, stopped = route("queue"), threading.Event()

    def stop_halfway(message: sync.QueueMessage) -> None:
        message.cancelled.wait()
        stopped.set()

    with sync.connect(f"tcp://{broker['tcp']}") as client:
        client.queue.send(queue, "", max_attempts=1)
        with client.queue.consume(queue, stop_halfway, timeout=0.01):
            stopped.wait()
        left = [(one.state, one.last_error) for one in client.queue.peek(queue)]
    assert left == [("dead", "handler timed out after 0.01s")]


def test_a_blocking_handler_that_never_sees_its_cancellation_completes_its_message(broker: dict[str, str]) -> None:
    queue, begun, finish = route("queue"), SimpleQueue[threading.Event](), threading.Event()

    def work(message: sync.QueueMessage) -> None:
        begun.put(message.cancelled)
        finish.wait()

    with sync.connect(f"tcp://{broker['tcp']}") as client:
        client.queue.send(queue, "")
        consumer = client.queue.consume(queue, work)
        cancelled = begun.get()
        consumer.close()
        threading.Event.wait(cancelled)  # unnoticed by the SDK
        finish.set()
        consumer.wait()
        assert list(client.queue.peek(queue)) == []


@pytest.mark.asyncio
async def test_a_resized_consumer_takes_only_what_fits_and_a_release_keeps_the_place(broker: dict[str, str]) -> None:
    queue, started = route("queue"), asyncio.Queue[bytes]()

    async def hold(message: QueueMessage) -> None:
        started.put_nowait(message.body)
        await asyncio.Event().wait()

    async with connect(f"tcp://{broker['tcp']}") as client:
        await client.queue.send(queue, "a")
        consumer = await client.queue.consume(queue, hold, concurrency=8)
        assert await started.get() == b"a"
        await client.queue.info(queue)  # the request for seven more is waiting by now
        consumer.resize(0)
        await client.queue.info(queue)
        for body in "bcd":
            await client.queue.send(queue, body)
        [second] = await client.queue.receive(queue)
        assert second.body == b"b"
        await second.release()
        consumer.resize(2)
        assert await started.get() == b"b"
        assert [(one.state, one.attempts) async for one in client.queue.peek(queue)] == [
            *[("reserved", 0)] * 2,
            *[("ready", 0)] * 2,
        ]
        with pytest.raises(ConfigError, match="concurrency must be a whole number from 0 to 65536"):
            consumer.resize(-1)
