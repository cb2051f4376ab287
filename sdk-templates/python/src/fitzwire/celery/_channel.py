"""The kombu channel. It runs in Celery's threads, and leaves all waiting for the broker to the runner's loop."""
# pyright: basic

from __future__ import annotations

import asyncio
import logging
import time
from collections.abc import Callable, Coroutine
from contextlib import suppress
from dataclasses import dataclass
from typing import Any, Final, TypeVar
from uuid import uuid4

from amqp.protocol import queue_declare_ok_t
from kombu.exceptions import ChannelError
from kombu.transport import virtual
from kombu.transport.base import to_rabbitmq_queue_arguments

import fitzwire

from ._bindings import Binding
from ._diagnosis import Diagnosis, diagnose
from ._envelope import ORIGIN, instant, pack, unpack
from ._inbox import Delivery, Verdict
from ._intake import CLOSE_SECONDS, Intake
from ._limits import Limit, limited
from ._revocations import revoked_by
from ._session import Declaration, Session
from ._settings import invalid
from ._worker import remind_worker

T = TypeVar("T")

LOG: Final = logging.getLogger("fitzwire.celery")

ETA_RAISE_SECONDS: Final = 1
"""How soon after receiving a task with an ETA a worker raises its prefetch count."""


@dataclass(frozen=True, slots=True)
class Consumer:
    queue: str
    no_ack: bool
    callback: Callable[[Any], object]


class Channel(virtual.Channel):
    """Uses the message format and the exchange declarations of kombu's virtual transports, but not their polling."""

    connection: Any

    def __init__(self, connection: Any, **options: Any) -> None:
        super().__init__(connection, **options)
        self.consumers: dict[str, Consumer] = {}
        self._unacked: dict[str, Delivery] = {}
        self._intake: tuple[Session, Intake] | None = None
        self._prefetch = 0
        self._due_etas, self._due_etas_at = 0, 0.0

    @property
    def session(self) -> Session:
        if self.connection is None:
            raise ChannelError("the channel is closed")
        return self.connection.session

    def _run(self, work: Coroutine[Any, Any, T]) -> T:
        return self.session.link.run(work)

    @property
    def intake(self) -> Intake:
        session = self.session
        if self._intake is None or self._intake[0] is not session:
            self._intake = session, Intake(session.link, session.settings, session.inbox)
        return self._intake[1]

    # Queues and exchanges.

    def exchange_declare(self, exchange: str | None = None, type: str = "direct", *args: Any, **options: Any) -> None:
        if type and type not in self.connection.implements.exchange_type:
            raise invalid(f"the exchange {exchange} has the type {type}, and Fitz has only direct, topic and fanout")
        super().exchange_declare(exchange, type, *args, **options)

    def exchange_delete(self, exchange: str, if_unused: bool = False, nowait: bool = False) -> None:
        if not if_unused or not self.get_table(exchange):
            self._run(self.session.unbind(exchange))
            self.state.exchanges.pop(exchange, None)

    def get_table(self, exchange: str) -> list[tuple[str, None, str]]:
        return [(one.key, None, one.queue) for one in self._run(self.session.bindings(exchange))]

    def prepare_queue_arguments(self, arguments: Any, **options: Any) -> Any:
        return to_rabbitmq_queue_arguments(arguments, **options)

    def queue_declare(self, queue: str | None = None, passive: bool = False, **options: Any) -> Any:
        name = queue or f"amq.gen-{uuid4()}"
        size = self._size(name)  # first, so that closing has nothing to delete if the broker is unreachable
        if not passive:
            expires = (options.get("arguments") or {}).get("x-expires")
            self.session.declared[name] = Declaration(
                durable=bool(options.get("durable")),
                exclusive=bool(options.get("exclusive")),
                auto_delete=bool(options.get("auto_delete")),
                expires=None if expires is None else expires / 1000,
            )
        return queue_declare_ok_t(name, size, 0)

    def _binding(self, queue: str, exchange: str | None, routing_key: str | None) -> Binding:
        exchange = exchange or "amq.direct"
        return Binding(exchange, self.typeof(exchange).type, routing_key or "", queue)

    def queue_bind(self, queue: str, exchange: str | None = None, routing_key: str = "", *_: Any, **__: Any) -> None:
        session, binding = self.session, self._binding(queue, exchange, routing_key)
        self._run(session.live_queue(queue).bind(binding) if session.is_live(binding) else session.bind(binding))

    def queue_unbind(self, queue: str, exchange: str | None = None, routing_key: str = "", *_: Any, **__: Any) -> None:
        session, binding = self.session, self._binding(queue, exchange, routing_key)
        live = session.live.get(queue)
        self._run(live.unbind(binding) if live else session.unbind(binding.exchange, queue, binding.key))

    def queue_delete(self, queue: str, if_unused: bool = False, if_empty: bool = False, **_: Any) -> Any:
        if if_unused and any(consumer.queue == queue for consumer in self.consumers.values()):
            return 0
        return 0 if if_empty and self._size(queue) else self._run(self.session.delete(queue))

    def after_reply_message_received(self, queue: str) -> None:
        if queue in self.session.declared:  # a live queue has ended with its consumer
            self.queue_delete(queue)

    def _size(self, queue: str) -> Any:
        return self._run(self.session.size(queue))

    def _purge(self, queue: str) -> int:
        return self._run(self.session.purge(queue))

    # Publishing.

    def basic_publish(self, message: Any, exchange: str, routing_key: str, **_: Any) -> None:
        session, revoked = self.session, revoked_by(exchange or "", message)
        self._inplace_augment_message(message, exchange, routing_key)
        envelope = pack(message, session.settings)
        if not exchange:
            return self._run(session.send(routing_key, envelope))
        type = self.state.exchanges.get(exchange, {}).get("type")
        publish = session.publish(exchange, type, routing_key or "", envelope, revoked)
        if routing_key != "worker.heartbeat":
            return self._run(publish)
        # Celery would retry it for ever, and meanwhile the worker could neither enforce time limits nor exit.
        with limited(Limit(patience=0, final=False)), suppress(fitzwire.ConnectionLost):
            self._run(publish)

    # Consuming.

    def basic_consume(self, queue: str, no_ack: bool, callback: Any, consumer_tag: str, **_: Any) -> Any:
        tag, live = consumer_tag or uuid4().hex, self.session.live.get(queue)
        self.consumers[tag] = Consumer(queue, no_ack, callback)
        try:
            self._run(live.consume(self._own(tag)) if live else self.intake.consume(self._own(tag), queue))
        except BaseException:
            del self.consumers[tag]
            raise
        return tag

    def _own(self, tag: str) -> str:
        """Makes a consumer tag unique within the connection."""
        return f"{self.channel_id}/{tag}"

    def basic_cancel(self, consumer_tag: str) -> None:
        if (consumer := self.consumers.pop(consumer_tag, None)) is None:
            return
        session = self.session
        if consumer.queue in session.live:
            self._run(session.delete(consumer.queue))
        else:
            self._run(self.intake.cancel(self._own(consumer_tag)))
        self.connection.release_undrained(self._own(consumer_tag))

    def basic_qos(self, prefetch_size: int = 0, prefetch_count: int = 0, apply_global: bool = False) -> None:
        # A worker makes room for another task whenever it receives one with an ETA, even if that is due.
        if 0 < self._prefetch < prefetch_count and time.monotonic() < self._due_etas_at + ETA_RAISE_SECONDS:
            prefetch_count = max(self._prefetch, prefetch_count - self._due_etas)
        self._prefetch, self._due_etas = prefetch_count, 0
        self.session.link.runner.post(self.intake.set_prefetch, prefetch_count)

    def basic_get(self, queue: str, no_ack: bool = False, **_: Any) -> Any:
        live = self.session.live.get(queue)
        while (delivery := self._run(live.get() if live else self.intake.get(queue))) is not None:
            if (message := self._open(delivery, no_ack)) is not None:
                return message
        return None

    def deliver(self, tag: str, delivery: Delivery) -> bool:
        """Passes a message to its consumer. Returns False if it was discarded."""
        consumer = self.consumers[tag]
        if (message := self._open(delivery, consumer.no_ack)) is None:
            return False
        message.delivery_info[ORIGIN] = None if consumer.queue in self.session.live else consumer.queue
        if not self._prefetch and not consumer.no_ack:
            self.session.link.runner.post(self.intake.discount, delivery)
        if is_due(message.headers):
            self._due_etas, self._due_etas_at = self._due_etas + 1, time.monotonic()
        if delivery.revoked_task is not None:
            remind_worker(delivery.revoked_task)
        consumer.callback(message)
        return True

    def _open(self, delivery: Delivery, no_ack: bool) -> Any:
        """Returns kombu's form of a message, or None if it has expired or is malformed."""
        post = self.session.link.runner.post
        try:
            payload = unpack(delivery.body, delivery.redelivered)
            message: Any = None if payload is None else self.Message(payload, channel=self)
        except (ValueError, LookupError, TypeError, AttributeError) as error:
            LOG.error("rejected a message that fitzwire.celery has not sent: %r", error)
            delivery.diagnosis = diagnose(error)
            post(delivery.decide, "malformed")
            return None
        if message is None or no_ack:
            post(delivery.decide, "ack")
        else:
            self._unacked[str(message.delivery_tag)] = delivery
        return message

    # Acknowledging.

    def basic_ack(self, delivery_tag: str, multiple: bool = False) -> None:
        tags = [delivery_tag]
        if multiple and delivery_tag in self._unacked:
            tags = list(self._unacked)
            del tags[tags.index(delivery_tag) + 1 :]
        for tag in tags:
            self._decide(tag, "ack")

    def basic_reject(self, delivery_tag: str, requeue: bool = False) -> None:
        if (delivery := self._decide(delivery_tag, "requeue" if requeue else "reject")) is not None and requeue:
            self._run(await_settled([delivery]))

    def explain(self, delivery_tag: str, diagnosis: Diagnosis) -> None:
        """Lets a later rejection of the message carry a diagnosis."""
        if (delivery := self._unacked.get(delivery_tag)) is not None:
            delivery.diagnosis = diagnosis

    def basic_recover(self, requeue: bool = False) -> Any:
        for tag in list(self._unacked):
            self.basic_reject(tag, requeue=True)

    def _decide(self, delivery_tag: str, verdict: Verdict) -> Delivery | None:
        if (delivery := self._unacked.pop(delivery_tag, None)) is not None:
            self.session.link.runner.post(delivery.decide, verdict)
        return delivery

    def disown(self) -> None:
        """Forgets, in a forked child, what the parent consumes."""
        self.consumers, self._unacked, self._intake = {}, {}, None

    def close(self) -> None:
        try:
            if not self.closed and self.connection.is_open_here:
                for tag in list(self.consumers):
                    self.basic_cancel(tag)
                if self._intake is not None:
                    self._run(self.intake.close())
        finally:
            self._unacked.clear()
            super().close()


def is_due(headers: Any) -> bool:
    """Whether a message is a task with an ETA that has come, or will within a second."""
    eta = instant(headers.get("eta")) if isinstance(headers, dict) else None
    return eta is not None and eta.timestamp() < time.time() + 1


async def await_settled(deliveries: list[Delivery]) -> None:
    """Waits until the broker has taken messages back, unless the broker is unreachable."""
    with suppress(TimeoutError):
        async with asyncio.timeout(CLOSE_SECONDS):
            for delivery in deliveries:
                await delivery.settled.wait()
