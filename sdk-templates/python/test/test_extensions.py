"""What generated code relies on when a spec has signed numbers, later fields, long polls or its own subscriptions."""

from __future__ import annotations

import asyncio
from dataclasses import dataclass, replace
from typing import Any

import pytest
from faults import faulty
from network import Network

from fitzwire import FitzError, NoticeGap, QueueEntry, connect
from fitzwire._base.codec import Codec, CodecError, Reader, Writer, encode_record, split_records
from fitzwire._base.operation import needing
from fitzwire._client import engine_of
from fitzwire._core.session import Session, record
from fitzwire._core.subscription import RestoredSubscription, pushes, subscribe_as
from fitzwire._durable.sending import ask_attaching
from fitzwire._gen.notice import NOTICE_FEED, NOTICE_NOTIFY
from fitzwire._gen.queue import (
    QUEUE_ENQUEUE,
    QUEUE_ENQUEUE_BATCH,
    QUEUE_RESERVE,
    QueueEnqueueRequest,
    QueueFile,
    QueueReserveRequest,
)
from fitzwire._gen.routes import NOTICE_ROUTES
from fitzwire._gen.session import CANCEL, CLIENT_HELLO, SERVER_HELLO, Capability
from fitzwire._queue.outbox_batches import OUTBOX
from fitzwire.testing import ManualClock, settle

LATER = 1 << 47
"""A capability that a later spec adds, and that the broker lacks."""

I32 = Codec(write=Writer.i32, read=Reader.i32)
I64 = Codec(write=Writer.i64, read=Reader.i64)


@pytest.mark.parametrize(("codec", "size"), [(I32, 4), (I64, 8)])
def test_signed_numbers_are_twos_complement_and_never_wrap(codec: Codec[int], size: int) -> None:
    least = -(1 << 8 * size - 1)
    for number, digits in (-1, "ff" * size), (least, "80" + "00" * (size - 1)), (~least, "7f" + "ff" * (size - 1)):
        assert (codec.encode(number).hex(), codec.decode(bytes.fromhex(digits))) == (digits, number)
    for number in least - 1, -least:
        with pytest.raises(CodecError, match=f"must be from {least} to {~least}"):
            codec.encode(number)


@dataclass
class Element:
    index: int


def merged(*indexes: int) -> list[tuple[int, str]]:
    """Reads a carrier for three items, after its presence byte."""
    r = Reader(bytes([1, len(indexes), *indexes]))
    r.flag()
    pairs = r.later("abc", lambda: r.items(r.u8(), 1, 9, 9, lambda r: Element(r.u8())))
    r.finish()
    return [(element.index, item) for element, item in pairs]


def test_a_carrier_names_items_by_rising_index() -> None:
    assert (merged(), merged(0, 2)) == ([], [(0, "a"), (2, "c")])
    for indexes in (3,), (1, 1), (2, 1):
        with pytest.raises(CodecError, match=r"^out of range at byte 1$"):
            merged(*indexes)


@pytest.mark.asyncio
async def test_the_upper_half_of_the_capabilities_travels_in_both_hellos(
    broker: dict[str, str], monkeypatch: pytest.MonkeyPatch
) -> None:
    received = Session.received

    def announce_more(session: Session, message: bytes) -> None:
        first, *rest = split_records(message, 99)
        if first.type == SERVER_HELLO.type:
            hello: Any = SERVER_HELLO.decode(first.value)
            hello.lifecycle.more_capabilities |= 1 << 15
            message = record(SERVER_HELLO, hello) + b"".join(encode_record(one.type, one.value) for one in rest)
        received(session, message)

    monkeypatch.setattr(Session, "received", announce_more)
    monkeypatch.setattr("fitzwire._core.session.ASKED", LATER | Capability.CORRELATION | Capability.LIFECYCLE)
    async with faulty(broker) as (client, faults):
        [hello] = map(CLIENT_HELLO.decode, faults.tap.values(CLIENT_HELLO.type))
        assert (hello.capabilities, hello.more_capabilities) == (0x10001, 1 << 15)
        assert engine_of(client).offers(LATER) and not engine_of(client).offers(1 << 46)


@pytest.mark.asyncio
async def test_a_request_that_needs_a_later_capability_is_not_sent(broker: dict[str, str]) -> None:
    request = QueueEnqueueRequest(route="queue://extensions/later/jobs", body=b"")
    async with faulty(broker) as (client, faults):
        with pytest.raises(FitzError, match=r"conn\.unsupported: the broker lacks the capability"):
            await engine_of(client).ask(needing(QUEUE_ENQUEUE, LATER), request)
        assert faults.tap.values(QUEUE_ENQUEUE.type) == []


@pytest.mark.asyncio
async def test_an_outbox_rejects_a_message_that_the_broker_lacks_a_capability_for(
    broker: dict[str, str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("fitzwire._queue.outbox_batches.OUTBOX", needing(OUTBOX, LATER))
    async with faulty(broker) as (client, faults):
        outbox = client.queue.outbox("queue://extensions/outbox/jobs")
        with pytest.raises(FitzError, match=r"conn\.unsupported: the broker lacks the capability"):
            await outbox.put_entry(QueueEntry("job"))
        assert (await outbox.drain()).unsent == 0 and faults.tap.values(QUEUE_ENQUEUE_BATCH.type) == []


@pytest.mark.asyncio
async def test_a_batch_is_not_uploaded_to_a_broker_that_lacks_a_capability_for_it(
    broker: dict[str, str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("fitzwire._transfer.packing.QUEUE_ENQUEUE_BATCH", needing(QUEUE_ENQUEUE_BATCH, LATER))
    entries = [QueueEntry(bytes(size)) for size in [100_000, *[1000] * 100]]  # too large even without the first body
    async with faulty(broker) as (client, faults):
        main, sent = faults.tap, len(faults.tap.sent)
        with pytest.raises(FitzError, match=r"conn\.unsupported: the broker lacks the capability"):
            await client.queue.send_many("queue://extensions/batch/jobs", entries)
        assert faults.tap is main and len(main.sent) == sent


@pytest.mark.asyncio
async def test_any_request_with_a_body_can_carry_files(broker: dict[str, str]) -> None:
    route, body = "queue://extensions/files/jobs", bytes(range(256)) * 400
    async with connect(f"tcp://{broker['tcp']}") as client:
        attachment, request = await client.upload(route, b"extra"), QueueEnqueueRequest(route=route, body=body)
        await ask_attaching(engine_of(client), QUEUE_ENQUEUE, request, attachment, field="files", file=QueueFile)
        [message] = await client.queue.receive(route, attachments=True)
        assert message.body == body and message.attachment is not None
        assert b"".join([block async for block in client.download(message.attachment)]) == b"extra"


@pytest.mark.asyncio
async def test_a_long_poll_outlasts_the_request_timeout_and_is_cancelled_in_the_broker(broker: dict[str, str]) -> None:
    poll = replace(QUEUE_RESERVE, waits_for_data=False)  # the wait alone must be enough
    request = QueueReserveRequest(selector="queue://extensions/poll/empty", reservation=1, wait=60)
    async with faulty(broker, request_timeout=1) as (client, faults):
        polling = asyncio.create_task(engine_of(client).ask(poll, request, wait=60))
        await settle()
        faults.clock.advance(2)
        await settle()
        assert not polling.done() and faults.tap.values(CANCEL.type) == []
        polling.cancel()
        await asyncio.wait([polling])
        assert len(faults.tap.values(CANCEL.type)) == 1


@pytest.mark.asyncio
async def test_a_subscription_of_any_type_is_restored_after_a_gap() -> None:
    sizes = pushes(NOTICE_FEED, NOTICE_NOTIFY, NOTICE_ROUTES, lambda push: (push.subscription_id, len(push.body)))
    clock = ManualClock()
    broker = Network(clock)
    async with (
        connect(broker.url, dial=broker.dial, clock=clock) as client,
        await subscribe_as(RestoredSubscription[int], engine_of(client), sizes, "notice://a/b/*", 8) as items,
    ):
        await client.notice.publish("notice://a/b/c", "")
        assert await anext(items) == 0
        broker.cut()
        await clock.pass_time(10)
        await client.notice.publish("notice://a/b/c", "three")
        assert [await anext(items), await anext(items)] == [NoticeGap("disconnected", 0), 5]
