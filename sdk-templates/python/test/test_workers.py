"""Handlers that swallow their cancellation, block the event loop or hang."""

from __future__ import annotations

import asyncio
import signal
import threading
from contextlib import suppress
from typing import Any

import pytest
from faults import faulty
from test_durable import connected, route

import fitzwire.sync
from fitzwire import Client, Commit, FitzError, QueueEntry, QueueMessage
from fitzwire._gen.defaults import QUEUE_TIMEOUT_GRACE
from fitzwire._gen.queue import QUEUE_KEEP, QUEUE_SETTLE
from fitzwire._gen.session import SESSION_METADATA
from fitzwire._queue.message import reservations
from fitzwire._queue.receive import release
from fitzwire._signals import SLOW_DRAIN
from fitzwire.sync._consumer import threaded
from fitzwire.testing import settle

pytestmark = pytest.mark.asyncio


class Handlers:
    def __init__(self) -> None:
        self.begun = asyncio.Queue[QueueMessage]()
        self.finish = asyncio.Event()

    async def stop_halfway(self, message: QueueMessage) -> None:
        self.begun.put_nowait(message)
        with suppress(asyncio.CancelledError):
            await self.finish.wait()

    async def hang(self, message: QueueMessage) -> None:
        await self.stop_halfway(message)
        await self.finish.wait()


async def jobs(client: Client, queue: str) -> list[tuple[str, int, str]]:
    return [(one.state, one.attempts, one.last_error) async for one in client.queue.peek(queue)]


@pytest.mark.parametrize("trusting", [False, True])
async def test_a_return_after_a_cancellation_releases_the_job_and_is_logged_once(
    broker: dict[str, str], caplog: pytest.LogCaptureFixture, trusting: bool
) -> None:
    queue, handlers = route("queue"), Handlers()
    async with faulty(broker) as (client, faults):
        await client.queue.send_many(queue, [QueueEntry("")] * 3)
        consumer = await client.queue.consume(queue, handlers.stop_halfway, concurrency=3, complete_on_return=trusting)
        await settle()
        await consumer.aclose()
        await consumer.wait()
        assert await jobs(client, queue) == ([] if trusting else [("ready", 0, "")] * 3)
    reported = faults.events["fitz.queue.handler_interrupted"].qsize(), caplog.text.count("was interrupted")
    assert reported == ((0, 0) if trusting else (3, 1))


async def test_a_cancellation_that_never_reached_the_handler_does_not_repeat_its_job(broker: dict[str, str]) -> None:
    queue = route("queue")

    async def last(_: QueueMessage) -> None:
        await consumer.aclose()

    async with connected(broker) as client:
        consumer = await client.queue.consume(queue, last)
        await client.queue.send(queue, "")
        await consumer.wait()
        assert await jobs(client, queue) == []


@pytest.mark.parametrize("ending", ["return", "complete", "commit"])
async def test_an_overdue_handler_must_confirm_its_success(broker: dict[str, str], ending: str) -> None:
    queue, handlers = route("queue"), Handlers()
    async with faulty(broker) as (client, faults):
        await client.queue.send(queue, "", max_attempts=1)
        async with client.queue.consume(queue, handlers.hang, timeout=0.5):
            message = await handlers.begun.get()
            await faults.clock.pass_time(0.5 + QUEUE_TIMEOUT_GRACE)
            if ending != "return":
                await (message.complete() if ending == "complete" else message.commit(Commit()))
            handlers.finish.set()
        flagged = sum(len(request.unconfirmed or ()) for request in faults.tap.requests(QUEUE_SETTLE))
        assert flagged == (ending == "return")
        assert await jobs(client, queue) == [("dead", 1, "handler timed out after 0.5s")] * flagged


@pytest.mark.parametrize(("reservation", "keeps"), [(30, []), (600, [600])])
async def test_only_a_long_reservation_is_stored_before_its_handler_starts(
    broker: dict[str, str], reservation: int, keeps: list[int]
) -> None:
    queue, seen = route("queue"), asyncio.Queue[tuple[list[int], int]]()

    async def handle(_: QueueMessage) -> None:
        seen.put_nowait(([keep.reservation for keep in faults.tap.requests(QUEUE_KEEP)], client.stats().pending))

    async with faulty(broker) as (client, faults):
        await client.queue.send(queue, "")
        async with client.queue.consume(queue, handle, reservation=reservation):
            assert await seen.get() == (keeps, 0)


async def test_a_last_attempt_does_not_wait_for_the_keep_of_another(
    broker: dict[str, str], monkeypatch: pytest.MonkeyPatch
) -> None:
    queue, handlers, held = route("queue"), Handlers(), list[bytes]()

    def hold_first_keep(message: bytes) -> None:
        keeps = len(faults.tap.values(QUEUE_KEEP.type))
        faults.tap.sent.append(message)
        if keeps == 0 and faults.tap.values(QUEUE_KEEP.type):
            held.append(message)
        else:
            faults.tap.transport.send(message)

    async with faulty(broker) as (client, faults):
        first = await client.queue.send(queue, "", max_attempts=1)
        monkeypatch.setattr(faults.tap, "send", hold_first_keep)
        async with client.queue.consume(queue, handlers.stop_halfway, concurrency=2):
            handlers.finish.set()
            await settle()
            second = await client.queue.send(queue, "", max_attempts=1)
            assert (await handlers.begun.get()).id == second
            faults.tap.transport.send(*held)
            assert (await handlers.begun.get()).id == first


async def test_a_lost_session_releases_a_blocking_job_when_its_thread_has_returned(broker: dict[str, str]) -> None:
    queue, begun, finish = route("queue"), threading.Event(), threading.Event()

    def handle(message: fitzwire.sync.QueueMessage) -> None:
        begun.set()
        message.cancelled.wait()
        finish.wait()

    async with faulty(broker) as (client, faults):
        await client.queue.send(queue, "", group="a")
        consumer = await client.queue.consume(queue, threaded(handle), concurrency=1)
        await asyncio.to_thread(begun.wait)
        faults.tap.close()
        await faults.reconnect()
        await consumer.aclose()
        held = await jobs(client, queue), faults.tap.requests(QUEUE_SETTLE)
        finish.set()
        await consumer.wait()
        assert held == ([("reserved", 0, "")], [])
        assert await jobs(client, queue) == [("ready", 0, "")]


@pytest.mark.parametrize("seen", [False, True])
async def test_a_message_of_an_ended_session_is_released_once(broker: dict[str, str], seen: bool) -> None:
    queue = route("queue")
    async with faulty(broker) as (client, faults):
        await client.queue.send(queue, "", group="a")
        [message] = await client.queue.receive(queue)
        faults.tap.close()
        await faults.reconnect()
        if seen:
            for outcome in message.complete, message.release:
                with pytest.raises(FitzError, match=r"handle\.stale"):
                    await outcome()
        else:
            release(reservations([message]))
        assert await jobs(client, queue) == [("ready", 0, "")]
        assert len(faults.tap.requests(QUEUE_SETTLE)) == 1


async def test_a_stall_uses_an_attempt_and_raises_the_reservation(broker: dict[str, str]) -> None:
    queue, handlers = route("queue"), Handlers()
    async with faulty(broker) as (client, faults):
        await client.queue.send_many(queue, [QueueEntry("", max_attempts=1)] * 2)
        async with client.queue.consume(queue, handlers.stop_halfway, reservation=20):
            await handlers.begun.get()
            faults.clock.freeze(19)
            await handlers.begun.get()
            handlers.finish.set()
        assert await jobs(client, queue) == [("dead", 1, "event loop blocked for 19s")]
        assert [keep.reservation for keep in faults.tap.requests(QUEUE_KEEP)] == [20, 38]  # both are last attempts
        assert faults.events["fitz.queue.stalled"].qsize() == 1


@pytest.mark.parametrize("reservation", [30, 35])
async def test_short_blocking_handlers_do_not_add_up_to_a_stall(broker: dict[str, str], reservation: int) -> None:
    queue, ended = route("queue"), asyncio.Queue[bool]()

    async def block(_: QueueMessage) -> None:
        faults.clock.freeze(5)
        try:
            await asyncio.sleep(0)
        except asyncio.CancelledError:
            ended.put_nowait(False)
        else:
            ended.put_nowait(True)

    async with faulty(broker, request_timeout=600) as (client, faults):
        await client.queue.send_many(queue, [QueueEntry("")] * 8)
        consumer = await client.queue.consume(queue, block, concurrency=8, reservation=reservation)
        for _ in range(8):
            assert await ended.get()
        await consumer.drain()
        assert faults.events["fitz.queue.stalled"].empty() and await jobs(client, queue) == []


async def test_a_silent_broker_is_no_stall(broker: dict[str, str]) -> None:
    queue, handlers = route("queue"), Handlers()
    async with faulty(broker) as (client, faults):
        await client.queue.send(queue, "")
        await client.queue.consume(queue, handlers.stop_halfway)
        await handlers.begun.get()
        faults.tap.deaf = True
        await faults.clock.until(faults.events["fitz.queue.handler_interrupted"].get())
        assert faults.events["fitz.queue.stalled"].empty()


async def test_one_job_takes_at_most_half_of_the_slots(broker: dict[str, str]) -> None:
    queue, handlers = route("queue"), Handlers()
    async with faulty(broker) as (client, faults):
        await client.queue.send(queue, "", max_attempts=2)
        async with client.queue.consume(queue, handlers.hang, concurrency=2, timeout=0.5):
            await handlers.begun.get()
            faults.clock.advance(0.5 + QUEUE_TIMEOUT_GRACE)
            for _ in range(2):
                await faults.events["fitz.queue.handler_failed"].get()
            handlers.finish.set()
        assert await jobs(client, queue) == [("delayed", 1, "handler timed out after 0.5s")]
        assert handlers.begun.empty()


async def test_a_stuck_consumer_fails_run_until_signal_without_waiting_for_its_handlers(broker: dict[str, str]) -> None:
    queue, handlers = route("queue"), Handlers()
    async with faulty(broker) as (client, faults):
        await client.queue.send(queue, "")
        consumer = await client.queue.consume(queue, handlers.hang, timeout=0.5, stop_when_stuck=True)
        await handlers.begun.get()
        faults.clock.advance(0.5 + QUEUE_TIMEOUT_GRACE)
        with pytest.raises(FitzError, match=r"consumer\.stuck"):
            await consumer.wait()
        with pytest.raises(FitzError, match=r"consumer\.stuck"):
            running = asyncio.create_task(client.run_until_signal())
            await faults.clock.pass_time(2)
            await running
    await settle()
    assert asyncio.all_tasks() == {asyncio.current_task()}  # asyncio.run would wait for the handler


async def test_a_signal_reaches_every_client_and_a_slow_drain_is_logged(
    broker: dict[str, str], caplog: pytest.LogCaptureFixture
) -> None:
    before = signal.getsignal(signal.SIGTERM)
    async with connected(broker) as other, faulty(broker) as (client, faults):
        running = asyncio.gather(client.run_until_signal(), other.run_until_signal(), return_exceptions=True)
        faults.tap.deaf = True
        await client.queue.outbox(route("queue")).put("")
        await settle()
        signal.raise_signal(signal.SIGTERM)
        await settle()
        faults.clock.advance(SLOW_DRAIN)
        faults.tap.close()
        signal.raise_signal(signal.SIGTERM)
        assert [getattr(error, "code", None) for error in await running] == ["outbox.abandoned", None]
    assert "still draining (busy consumers: 0, outbox messages: 1," in caplog.text
    assert signal.getsignal(signal.SIGTERM) == before


async def test_a_blocking_client_rejects_a_generator_as_handler(broker: dict[str, str]) -> None:
    def steps(_: object) -> Any:
        yield

    with fitzwire.sync.connect(f"tcp://{broker['tcp']}") as client, pytest.raises(FitzError, match='contains "yield"'):
        client.queue.consume(route("queue"), steps)


@pytest.mark.parametrize(("signals", "left"), [(1, []), (2, [("ready", 0, "")])])
async def test_a_signal_drains_and_a_second_one_closes(broker: dict[str, str], signals: int, left: object) -> None:
    queue, before = route("queue"), signal.getsignal(signal.SIGTERM)

    async def handle(_: QueueMessage) -> None:
        for _number in range(signals):
            signal.raise_signal(signal.SIGTERM)
            await settle()

    async with connected(broker) as client:
        await client.queue.send(queue, "")
        async with client.queue.consume(queue, handle):
            await client.run_until_signal()
        assert (client.status.state, signal.getsignal(signal.SIGTERM)) == ("closed", before)
    async with connected(broker) as client:
        assert await jobs(client, queue) == left


async def test_a_plain_handler_is_rejected_unless_it_returns_an_awaitable(broker: dict[str, str]) -> None:
    queue, ran, wrapped = route("queue"), list[object](), asyncio.Queue[QueueMessage]()

    def plain(message: object) -> Any:
        ran.append(message)

    async with connected(broker) as client:
        await client.queue.send(queue, "")
        for opening in client.queue.consume(queue, plain), client.rpc.serve(route("rpc"), plain):
            with pytest.raises(FitzError, match=r'plain returns nothing to await: define it with "async def"'):
                await opening
        assert ran == []
        disguised = await client.queue.consume(queue, lambda message: plain(message))
        with pytest.raises(FitzError, match="async def"):
            await disguised.wait()
        assert (len(ran), await jobs(client, queue)) == (1, [("ready", 0, "")])
        async with client.queue.consume(queue, lambda message: wrapped.put(message)):
            await wrapped.get()
        assert await jobs(client, queue) == []


async def test_every_session_gets_the_service_name(broker: dict[str, str]) -> None:
    async with faulty(broker, service_name="mailer") as (client, faults):
        faults.tap.close()
        await faults.reconnect()
        [value] = faults.tap.values(SESSION_METADATA.type)
        assert (SESSION_METADATA.decode(value).service_name, await jobs(client, route("queue"))) == ("mailer", [])
    for name in " ", "a\nb", "é" * 65:
        with pytest.raises(FitzError, match="service_name must have"):
            await connected(broker, service_name=name).__aenter__()
