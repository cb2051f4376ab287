"""Consumes a channel's stored queues within its prefetch count. All of it runs on the runner's loop.

Each unacknowledged message has a handler that waits for its verdict, so the SDK renews its reservation.
"""

from __future__ import annotations

import asyncio
import logging
from contextlib import suppress
from functools import partial
from typing import Final

import fitzwire

from . import _revocations
from ._diagnosis import explain
from ._inbox import Delivery, Inbox, Verdict
from ._link import Link
from ._settings import Settings
from ._sources import Source, Sources

LOG: Final = logging.getLogger("fitzwire.celery")

READ_AHEAD: Final = 16
"""How many messages wait for `drain_events` on a channel without a prefetch count."""

SURPLUS_SECONDS: Final = 0.05
"""How long a message that exceeds the prefetch count may wait for an acknowledgement before it is released."""

CLOSE_SECONDS: Final = 10

REASONS: Final = {"reject": "rejected by its Celery consumer", "malformed": "not a message of fitzwire.celery"}


class Intake:
    """Shares one prefetch count among the consumers of several queues.

    Every empty queue has a request waiting in the broker while there is room for a message. Together they can bring too
    many. Such a surplus is admitted in order of arrival, or released after a moment.
    """

    def __init__(self, link: Link, settings: Settings, inbox: Inbox) -> None:
        self._link = link
        self._settings = settings
        self._inbox = inbox
        self._prefetch = 0
        self._sources = Sources(link, on_idle=self._balance)
        self._counted: set[Delivery] = set()  # against the prefetch count
        self._surplus: dict[Delivery, float] = {}  # with the time of arrival
        self._unsettled: dict[object, Delivery] = {}  # by the message's identity
        self._draining: set[asyncio.Task[None]] = set()
        self._trim_timer: asyncio.TimerHandle | None = None
        link.closers.add(self.close)

    async def consume(self, tag: str, queue: str) -> None:
        source = Source(tag, self._settings.route("queue", "queues", queue))

        async def start(client: fitzwire.Client) -> fitzwire.QueueConsumer:
            handler = partial(self._handle, source)
            reservation, traces = self._settings.reservation, self._settings.traces
            return await client.queue.consume(source.route, handler, reservation=reservation, traces=traces)

        source.consumer = await self._link.persist(start, self._settings.outage_timeout)
        self._sources.by_tag[tag] = source
        self._link.runner.spawn(self._report_failure(source.consumer))
        self._balance()

    async def _report_failure(self, consumer: fitzwire.QueueConsumer) -> None:
        """Lets `drain_events` raise if a consumer stops on its own, so that Celery logs that and starts over."""
        try:
            await consumer.wait()
        except fitzwire.FitzError as error:
            self._inbox.put(error)

    async def cancel(self, tag: str) -> None:
        """Takes no more messages for a consumer. Those that it has received stay reserved."""
        if (source := self._sources.by_tag.pop(tag, None)) is not None and source.consumer is not None:
            source.consumer.resize(0)
            task = self._link.runner.spawn(drain(source.consumer))
            self._draining.add(task)
            task.add_done_callback(self._draining.discard)
            self._balance()

    async def get(self, queue: str) -> Delivery | None:
        """Reserves one message, if one is ready, regardless of the prefetch count."""
        route, settings = self._settings.route("queue", "queues", queue), self._settings
        messages = await self._link.persist(
            lambda client: client.queue.receive(route, reservation=settings.reservation), settings.outage_timeout
        )
        if not messages:
            return None
        delivery = Delivery("", messages[0].body, is_redelivered(messages[0]))
        self._unsettled[delivery] = delivery
        task = self._link.runner.spawn(self._keep(messages[0], delivery))
        self._draining.add(task)
        task.add_done_callback(self._draining.discard)
        return delivery

    async def _keep(self, message: fitzwire.QueueMessage, delivery: Delivery) -> None:
        """Extends the reservation of a message from `get` until its verdict, and carries that out."""
        reservation = self._settings.reservation
        try:
            while not (await asyncio.wait([delivery.verdict], timeout=reservation / 3))[0]:
                await message.extend(reservation)
            verdict = delivery.verdict.result()
            self._explain(message, delivery)
            await settle(message, "release" if verdict == "requeue" else verdict)  # the next `get` must find it
        except fitzwire.FitzError as error:
            LOG.warning("message %d of %s may be redelivered: %s", message.id, message.route, error)
        finally:
            del self._unsettled[delivery]
            delivery.settled.set()

    async def close(self) -> None:
        """Releases the unacknowledged messages, and waits until the broker has confirmed every verdict."""
        self._link.closers.discard(self.close)
        for tag in list(self._sources.by_tag):
            await self.cancel(tag)
        await asyncio.sleep(0)  # handlers that are about to start
        for delivery in list(self._unsettled.values()):
            delivery.decide("release")
        if self._draining:
            await asyncio.wait(self._draining, timeout=CLOSE_SECONDS)

    # One message.

    async def _handle(self, source: Source, message: fitzwire.QueueMessage) -> None:
        identity = (message.route, message.id, message.sent_at)
        source.count_arrival()
        if (task := asyncio.current_task()) is not None:
            task.add_done_callback(lambda _: self._free_slot(source))
        if (delivery := self._unsettled.get(identity)) is not None and not delivery.verdict.done():
            # Its reservation was lost in an outage, but Celery still has the task and must not get it twice.
            self._balance()
            return await self._await_verdict(message, delivery)
        delivery = Delivery(source.tag, message.body, is_redelivered(message))
        self._unsettled[identity] = delivery
        try:
            delivery.revoked_task = await self._revoked_task(message)
            self._surplus[delivery] = asyncio.get_running_loop().time()
            self._balance()
            await self._await_verdict(message, delivery)
        finally:
            if self._unsettled.get(identity) is delivery:
                del self._unsettled[identity]
            self._surplus.pop(delivery, None)
            self._counted.discard(delivery)
            delivery.settled.set()

    def _free_slot(self, source: Source) -> None:
        """Runs right after the consumer has freed a handler's slot, and before it asks for another message."""
        source.handlers -= 1
        self._balance()

    async def _revoked_task(self, message: fitzwire.QueueMessage) -> str | None:
        if (task_id := message.headers.get(_revocations.HEADER)) is None:
            return None
        check = partial(_revocations.is_revoked, settings=self._settings, task_id=task_id)
        return task_id if await self._link.persist(check, self._settings.outage_timeout) else None

    async def _await_verdict(self, message: fitzwire.QueueMessage, delivery: Delivery) -> None:
        """Carries out the verdict even after the reservation is lost: a late success still removes the message."""
        lost = False
        while not delivery.verdict.done():
            try:
                await asyncio.shield(delivery.verdict)
            except asyncio.CancelledError:
                if delivery in self._surplus:
                    raise
                lost = True
        if lost or delivery.verdict.result() != "ack":  # returning completes it, and frees the slot before the fsync
            self._explain(message, delivery)
            with suppress(fitzwire.StaleHandleError):
                await settle(message, delivery.verdict.result())

    def _explain(self, message: fitzwire.QueueMessage, delivery: Delivery) -> None:
        if delivery.diagnosis is not None and self._settings.traces:
            explain(message, delivery.diagnosis)

    # The prefetch count.

    def set_prefetch(self, count: int) -> None:
        self._prefetch = count
        self._balance()

    def discount(self, delivery: Delivery) -> None:
        """Stops counting a message that was passed to a consumer without a prefetch count."""
        self._counted.discard(delivery)
        self._balance()

    def _room(self) -> int:
        return (self._prefetch or READ_AHEAD) - len(self._counted)

    def _balance(self) -> None:
        """Admits waiting messages, and gives the remaining room to the consumers.

        It takes slots away only after a moment. Otherwise the first queue to answer would cancel the others' requests
        every time, and starve them.
        """
        while self._surplus and self._room() > 0:
            delivery = next(iter(self._surplus))
            del self._surplus[delivery]
            self._counted.add(delivery)
            self._inbox.put(delivery)
        excess = self._sources.share(self._room()) or bool(self._surplus)
        if excess and self._trim_timer is None:
            self._trim_timer = asyncio.get_running_loop().call_later(SURPLUS_SECONDS, self._trim)

    def _trim(self) -> None:
        """Leaves to other workers what this one has no room for."""
        self._trim_timer, now = None, asyncio.get_running_loop().time()
        self._sources.trim(self._room())
        for delivery, arrival in list(self._surplus.items()):
            if now - arrival >= SURPLUS_SECONDS:
                del self._surplus[delivery]
                delivery.decide("release")
        self._balance()


def is_redelivered(message: fitzwire.QueueMessage) -> bool:
    return message.attempt > 1 or bool(message.last_error)


async def settle(message: fitzwire.QueueMessage, verdict: Verdict) -> None:
    if verdict == "ack":
        await message.complete()
    elif verdict == "requeue":
        await message.retry("requeued by its Celery consumer", delay=0.001)
    elif verdict == "release":
        await message.release()
    else:
        await message.reject(REASONS[verdict])


async def drain(consumer: fitzwire.QueueConsumer) -> None:
    with suppress(fitzwire.FitzError):  # `_report_failure` has it
        await consumer.drain()
