"""Typed handles, with a real broker."""

from __future__ import annotations

import asyncio
import threading
from dataclasses import dataclass
from typing import Any

import pytest
from faults import faulty
from test_durable import route

import fitzwire
import fitzwire.sync
from fitzwire import Commit, ConfigError, FitzError, PayloadError, QueueEntry, QueueMessage, StreamEntry, typed
from fitzwire._gen.defaults import STREAM_CONSUMER_CHECK_INTERVAL
from fitzwire._gen.stream import STREAM_CONSUMER_INFO
from fitzwire.testing import settle
from fitzwire.typed import sync as blocking

BAD = b'{"item":"tea","quantity":"two"}'


@dataclass
class Order:
    item: str
    quantity: int


@dataclass
class Receipt:
    text: str


class Digits:
    def encode(self, value: int) -> bytes:
        return b"%d" % value

    def decode(self, body: bytes) -> int:
        return int(body)


def connect(broker: dict[str, str]) -> fitzwire.connect:
    return fitzwire.connect(f"tcp://{broker['tcp']}")


def receipt_for(order: Order) -> Any:
    return {"large": Receipt("x" * (16 << 20)), "wrong": 7}.get(order.item, Receipt(order.item * order.quantity))


def check_outcomes(jobs: list[typed.Job[Receipt]], log: str) -> None:
    good, large, wrong, own, bad = jobs
    assert (good.state, good.result) == ("completed", Receipt("teatea"))
    assert [(job.state, job.result) for job in jobs[1:]] == [("dead", None)] * 4
    assert "queue_value_bytes_max" in large.last_error and "expected Receipt, got int" in wrong.last_error
    assert own.last_error == "not on the menu"
    assert bad.last_error == "payload.invalid: the job does not decode: field quantity: expected an integer, got str"
    assert sum("the job is a dead letter" in line for line in log.splitlines() if line.startswith("WARNING")) == 3


ORDERS = [Order("tea", 2), Order("large", 1), Order("wrong", 1), Order("gravel", 1), QueueEntry(BAD)]


@pytest.mark.asyncio
async def test_a_job_has_a_result_or_becomes_a_dead_letter(
    broker: dict[str, str], caplog: pytest.LogCaptureFixture
) -> None:
    seen: list[str] = []

    async def bill(order: Order, message: QueueMessage) -> Receipt | None:
        seen.append(order.item)
        return await message.reject("not on the menu") if order.item == "gravel" else receipt_for(order)

    async with connect(broker) as client:
        orders = typed.Queue(client, route("queue"), Order, Receipt, reject_undecodable=True)
        first = (await orders.send_many(ORDERS)).first_id
        assert (await orders.get(first)).result is None
        async with orders.consume(bill):
            jobs = [await orders.wait(first + index, 30) for index in range(len(ORDERS))]
            submitted = await orders.submit(Order("a", 1), unique="a")
            assert (await orders.wait(submitted.message_id, 30)).result == Receipt("a")
            assert (await orders.get(submitted.message_id)).state == "completed"
    check_outcomes(jobs, caplog.text)
    assert sorted(seen) == ["a", "gravel", "large", "tea", "wrong"]


def test_a_blocking_handler_has_the_same_outcomes(broker: dict[str, str], caplog: pytest.LogCaptureFixture) -> None:
    def bill(order: Order, message: fitzwire.sync.QueueMessage) -> Receipt | None:
        return message.reject("not on the menu") if order.item == "gravel" else receipt_for(order)

    with fitzwire.sync.connect(f"tcp://{broker['tcp']}") as client:
        orders = blocking.Queue(client, route("queue"), Order, Receipt, reject_undecodable=True)
        first = orders.send_many(ORDERS).first_id
        with orders.consume(bill):
            jobs = [orders.wait(first + index, 30) for index in range(len(ORDERS))]
            assert orders.get(orders.wait(orders.send(Order("a", 1)), 30).id).result == Receipt("a")
    check_outcomes(jobs, caplog.text)


@pytest.mark.asyncio
async def test_a_cancelled_handler_that_returns_nothing_makes_no_dead_letter(broker: dict[str, str]) -> None:
    started = asyncio.Event()

    async def bill(order: Order, _: QueueMessage) -> Receipt | None:
        started.set()
        try:
            await asyncio.Event().wait()
        except asyncio.CancelledError:
            return None

    async with connect(broker) as client:
        orders = typed.Queue(client, route("queue"), Order, Receipt)
        id, consumer = await orders.send(Order("tea", 1)), await orders.consume(bill)
        await started.wait()
        await consumer.aclose()
        await consumer.wait()
        assert (await orders.get(id)).state == "ready"


@pytest.mark.asyncio
async def test_mistakes_fail_before_anything_is_sent(broker: dict[str, str]) -> None:
    async def one_parameter(_: Order) -> None: ...

    wrong: Any = one_parameter
    async with connect(broker) as client:
        orders = typed.Queue(client, route("queue"), Order)
        with pytest.raises(PayloadError, match="job 1 does not encode: field quantity") as caught:
            await orders.send_many([Order("tea", 1), Order("tea", wrong)])
        assert (caught.value.code, caught.value.route) == ("payload.invalid", orders.route)
        assert await client.queue.receive(orders.route) == []
        with pytest.raises(ConfigError, match="takes the value and the message"):
            await orders.consume(wrong)
        with pytest.raises(ConfigError, match="needs a blocking client"):
            blocking.Kv(client, route("kv"), Order)  # pyright: ignore[reportArgumentType]


def values(items: list[Any]) -> list[Any]:
    """Returns the value of each item, or the text of its error."""
    found: list[Any] = []
    for item in items:
        try:
            found.append(item.value)
        except PayloadError as error:
            found.append(f"{error.route} {error.text.partition(' does not decode')[0]}")
    return found


@pytest.mark.asyncio
async def test_an_item_that_does_not_decode_fails_alone(broker: dict[str, str]) -> None:
    tea, handled = Order("tea", 1), asyncio.Queue[Order]()

    async def project(order: Order, _: QueueMessage) -> None:
        handled.put_nowait(order)

    async with connect(broker) as client:
        log, fed = typed.Stream(client, route("stream"), Order, reject_undecodable=True), route("queue")
        await log.append(StreamEntry(BAD), tea)
        reader = log.read()
        assert values([one async for one in reader]) == [f"{log.route} offset 0", tea]
        assert (reader.position, (await anext(aiter(log.follow(from_=1)))).value) == (2, tea)
        async with log.consume(fed, project):
            assert await handled.get() == tea
        [dead] = [one async for one in client.queue.peek(fed, state="dead")]
        assert "field quantity" in dead.last_error

        keys = typed.Kv(client, route("kv"), Digits())
        await client.commit(Commit().put(keys.route, "a", "one").put(keys.route, "b", keys.encode(2)))
        version = await keys.set("c", 3, ttl=60)
        entry = await keys.get_entry("c")
        assert entry is not None and (entry.value, entry.version, await keys.get("d")) == (3, version, None)
        with pytest.raises(PayloadError, match="key 'a' does not decode: ValueError"):
            await keys.get("a")
        assert values([one async for one in keys.scan()]) == [f"{keys.route} key 'a'", 2, 3]
        async with keys.watch_prefix("") as changes:
            assert values(await anext(changes)) == [f"{keys.route} key 'a'", 2, 3]
            await keys.delete("a")
            assert [(one.key, one.deleted, one.value) for one in await anext(changes)] == [(b"a", True, None)]

        news = typed.Notice(client, route("notice"), Order)
        async with news.subscribe() as notices:
            await client.notice.publish(news.route, BAD)
            await news.publish(tea)
            assert values([await anext(notices), await anext(notices)]) == [f"{news.route} the notice", tea]


@pytest.mark.asyncio
async def test_a_caller_learns_which_field_is_wrong(broker: dict[str, str]) -> None:
    async def bill(order: Order, _: fitzwire.RpcRequest) -> Receipt:
        return receipt_for(order)

    async with connect(broker) as client:
        billing = typed.Call(client, route("rpc"), Order, Receipt)
        async with billing.serve(bill):
            assert await billing.call(Order("tea", 2)) == Receipt("teatea")
            with pytest.raises(FitzError, match=r"rpc\.backend_error.*field quantity"):
                await client.rpc.call(billing.route, BAD)
            with pytest.raises(PayloadError, match="the response does not decode: field item") as caught:
                await typed.Call(client, billing.route, Order, Order).call(Order("tea", 1))
            assert caught.value.outcome == "unknown"


def test_the_blocking_handles_of_the_other_domains(broker: dict[str, str]) -> None:
    tea = Order("tea", 1)
    with fitzwire.sync.connect(f"tcp://{broker['tcp']}") as client:
        log = blocking.Stream(client, route("stream"), Order, reject_undecodable=True)
        log.append(StreamEntry(BAD), tea)
        assert values(list(log.read())) == [f"{log.route} offset 0", tea]
        with iter(log.follow(from_=1)) as records:
            assert records.next(30).value == tea
        news = blocking.Notice(client, route("notice"), Order)
        with news.subscribe() as notices, log.consume(route("queue"), lambda order, _: news.publish(order)):
            assert values([notices.next(30)]) == [tea]

        keys = blocking.Kv(client, route("kv"), list[int])
        keys.set("a", [1])
        with keys.watch_prefix("") as changes:
            assert (keys.get("a"), values(list(keys.scan())), values(next(changes))) == ([1], [[1]], [[1]])
        keys.delete("a")
        assert keys.get("a") is None

        billing = blocking.Call(client, route("rpc"), Order, Receipt)
        with billing.serve(lambda order, _: receipt_for(order)):
            assert billing.call(tea) == Receipt("tea")


@pytest.mark.asyncio
async def test_a_missing_stream_consumer_is_reported_until_it_exists(
    broker: dict[str, str], caplog: pytest.LogCaptureFixture
) -> None:
    async def handle(order: Order, message: QueueMessage) -> None:
        pass

    async def pass_interval() -> None:
        for _ in range(int(STREAM_CONSUMER_CHECK_INTERVAL / 5)):  # in steps, between which the session stays alive
            await settle()
            faults.clock.advance(5)
            await settle()
            await client.queue.info(orders.route)

    async with faulty(broker) as (client, faults):
        orders, missing = typed.Queue(client, route("queue"), Order), faults.events["fitz.stream.consumer_missing"]
        async with orders.with_consumer_check().consume(handle), orders.consume(handle):
            assert (await missing.get()).route == orders.route
            await pass_interval()
            await missing.get()
            await client.stream.create_consumer(orders.route, route("stream"))
            await pass_interval()
            await pass_interval()
            assert missing.empty() and len(faults.tap.requests(STREAM_CONSUMER_INFO)) == 3
    assert caplog.text.count("fitz contract apply") == 2


def test_a_blocking_worker_reports_a_missing_stream_consumer(broker: dict[str, str]) -> None:
    reported = threading.Event()

    class Watching(fitzwire.Hooks):
        def event(self, event: fitzwire.FitzEvent) -> None:
            if event.name == "fitz.stream.consumer_missing":
                reported.set()

    with fitzwire.sync.connect(broker["tcp"], hooks=Watching()) as client:
        blocking.Queue(client, route("queue"), Order).with_consumer_check().consume(lambda _order, _message: None)
        assert reported.wait(60)
