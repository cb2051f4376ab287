from __future__ import annotations

from dataclasses import replace
from datetime import timedelta
from math import inf
from typing import Final

from .._base.awaiting import check_async
from .._base.background import in_background
from .._base.clock import Seconds
from .._base.error import FitzError, changed
from .._base.failures import is_unsent, naming
from .._base.inherited import listing_inherited
from .._base.opening import Opening
from .._core.options import check_number, check_seconds, check_span
from .._core.registration import Source
from .._core.session import check
from .._core.subscription import Notice, NoticeSubscription, QueueBacklog, decoders, subscribe
from .._durable.levels import Level
from .._gen import queue as wire
from .._gen.bounds import QUEUE_BATCH_MAX, QUEUE_RESERVATION_SECS_MAX, QUEUE_WAIT_SECS_MAX
from .._gen.defaults import OUTBOX_BYTES, OUTBOX_MESSAGES, QUEUE_CONCURRENCY, QUEUE_RESERVATION, SUBSCRIPTION_BUFFER
from .._gen.queue_methods import QueueMethods
from .._gen.routes import QUEUE_ROUTES
from .closing import Closing
from .consumer import Consumer, QueueConsumer, QueueHandler, Terms
from .message import QueueMessage, Reserved
from .outbox import Outbox, OutboxFull, OutboxInDoubt, outbox_terms
from .receive import RECEIVE, fetch_bodies, release, take


def hint(push: wire.QueueNotify) -> Notice:
    backlog = QueueBacklog(ready=push.ready, delayed=push.delayed, reserved=push.inflight)
    return Notice(push.concrete_route, b"", backlog=backlog)


HINTS: Final = Source(wire.QUEUE_FEED, decoders(wire.QUEUE_NOTIFY, QUEUE_ROUTES, hint))


@listing_inherited
class QueueClient(QueueMethods):
    """Sends and receives messages that wait in the broker, in one queue for each route such as `queue://acme/jobs/mail`.

    A message is delivered at least once. Its delay and expiry are rounded up to milliseconds. A reservation and the
    wait of `receive` are whole seconds, and are never rounded.
    """

    async def receive(
        self,
        selector: str,
        *,
        count: int | None = 1,
        wait: Seconds | timedelta | None = 0,
        reservation: Seconds | timedelta | None = QUEUE_RESERVATION,
        attachments: bool | None = False,
    ) -> list[QueueMessage]:
        """Reserves at most count messages of the queues that match a selector, by priority and then oldest first.

        It returns none when the wait for the first one is over. The caller completes each message, and extends it when
        the work takes longer than the reservation; `consume` does both. A cancelled call releases what arrives for it.

        attachments: Also receives messages that have an attachment. By default they wait for a client that asks.
        """
        count = 1 if count is None else count
        wait = 0 if wait is None else wait
        reservation = QUEUE_RESERVATION if reservation is None else reservation
        attachments = False if attachments is None else attachments
        with naming(RECEIVE, selector):
            check_number("count", count, 1, QUEUE_BATCH_MAX)
            seconds = check_seconds("wait", wait, 0, None)
            request = wire.QueueTakeRequest(
                selector=selector,
                reservation=check_reservation(reservation),
                batch=count,
                wait=seconds,
                settles=False,
                attachments=bool(attachments) or None,
            )
            self._engine.state(Closing).needed = True
            reserved = await self._receive(request)
            if any(one.payloads.body for one in reserved):
                reserved = await fetch_bodies(reserved, request.reservation)
        return [QueueMessage(one) for one in reserved]

    def consume(
        self,
        selector: str,
        handler: QueueHandler,
        *,
        concurrency: int | None = QUEUE_CONCURRENCY,
        reservation: Seconds | timedelta | None = QUEUE_RESERVATION,
        prefetch: int | None = 0,
        timeout: Seconds | timedelta | None = None,
        attachments: bool | None = False,
        complete_on_return: bool | None = False,
        stop_when_stuck: bool | None = False,
        traces: bool | None = True,
    ) -> Opening[QueueConsumer]:
        """Starts a consumer of the queues that match a selector such as `queue://acme/jobs/*`.

        It returns when the broker has answered its first request. A message can be delivered more than once, with the
        same id. A handler that has run for a second survives lost connections and broker restarts.

        concurrency: How many handlers run at a time, from 1 to 1024. Further messages wait in the broker.
        reservation: How long a message is reserved, in whole seconds. It is renewed while its handler runs, and
        raised after a handler has blocked the event loop for too long. Above 30 s, each job costs one more fsync.
        prefetch: How many messages are reserved ahead of a free slot, from 0 to 1024. It speeds up short jobs. The
        messages are released when a handler has run, or a message has waited, for a second.
        timeout: How long a handler may run before it is cancelled and its attempt fails. None or zero sets no limit.
        attachments: Also handles messages that have an attachment. By default they wait for a consumer that asks.
        complete_on_return: Completes the message of a handler that returns although it was cancelled. By default that
        message is redelivered, because the handler may have stopped halfway.
        stop_when_stuck: Stops the consumer with `consumer.stuck` when every slot is held by a handler that ignores its
        timeout. By default that is logged each minute.
        traces: Sends the causes and the stack trace of a handler's error to the broker, where consumers and operators
        can read them with `failures`. With False, a failure has only its reason.
        """
        concurrency = QUEUE_CONCURRENCY if concurrency is None else concurrency
        reservation = QUEUE_RESERVATION if reservation is None else reservation
        prefetch = 0 if prefetch is None else prefetch
        attachments = False if attachments is None else attachments
        complete_on_return = False if complete_on_return is None else complete_on_return
        stop_when_stuck = False if stop_when_stuck is None else stop_when_stuck
        traces = True if traces is None else traces

        async def start() -> QueueConsumer:
            with naming(RECEIVE, selector):
                terms = replace(
                    consumer_terms(selector, handler, concurrency, reservation, prefetch, timeout),
                    attachments=bool(attachments),
                    complete_on_return=bool(complete_on_return),
                    stop_when_stuck=bool(stop_when_stuck),
                    traces=bool(traces),
                )
                with in_background():
                    messages = await self._receive(
                        terms.request(concurrency + prefetch, wait=0, reservation=terms.reservation)
                    )
                if self._engine.closed is not None:
                    release(messages)
                    raise changed(self._engine.closed)
            return QueueConsumer(Consumer(self._engine, terms, handler, messages))

        return Opening(start())

    def outbox(
        self,
        route: str,
        *,
        full: OutboxFull | None = "block",
        level: Level | None = "stored",
        max_messages: int | None = OUTBOX_MESSAGES,
        max_bytes: int | None = OUTBOX_BYTES,
        in_doubt: OutboxInDoubt | None = "resend",
    ) -> Outbox:
        """Returns an outbox for a queue, for a producer that must not wait for the broker. Nothing is sent yet.

        full: What `put` does when the outbox is full.
        level: The level up to which a message is held and resent.
        max_messages: How many messages the outbox holds at most.
        max_bytes: How many bytes of bodies, headers, groups and unique keys it holds at most, unless it has only one
        message.
        in_doubt: What happens to messages that may already be stored, after an outage that outlasts queue_key_ms.
        """
        return Outbox(self._engine, outbox_terms(route, full, level, max_messages, max_bytes, in_doubt))

    def subscribe(self, pattern: str, *, buffer: int | None = SUBSCRIPTION_BUFFER) -> Opening[NoticeSubscription]:
        """Yields a hint with route and backlog whenever a message becomes ready in a queue that matches a pattern.

        The subscription is restored and has gaps, like one to notices. A consumer does not need it.
        """
        buffer = SUBSCRIPTION_BUFFER if buffer is None else buffer
        return Opening(subscribe(self._engine, HINTS, pattern, buffer))

    async def _receive(self, request: wire.QueueTakeRequest) -> list[Reserved]:
        """Repeats a request until it brings messages or its wait, which may exceed the broker's limit, is over."""
        check(RECEIVE, request.selector)
        wait = request.wait
        while True:
            session, part = await self._engine.ready(), min(wait, QUEUE_WAIT_SECS_MAX)
            try:
                messages = await take(session, replace(request, wait=part))
            except FitzError as error:
                if is_unsent(error):
                    continue
                raise
            wait -= part
            if messages or wait == 0:
                return messages


def consumer_terms(
    selector: str,
    handler: QueueHandler,
    concurrency: int,
    reservation: Seconds | timedelta,
    prefetch: int,
    timeout: Seconds | timedelta | None,
) -> Terms:
    """Checks the handler and the options that consumers of queues and of streams share."""
    check_async(handler)
    return Terms(
        selector=selector,
        concurrency=check_number("concurrency", concurrency, 1, QUEUE_BATCH_MAX),
        prefetch=check_number("prefetch", prefetch, 0, QUEUE_BATCH_MAX),
        reservation=check_reservation(reservation),
        timeout=check_span("timeout", timeout or 0) or inf,
        attachments=False,
        complete_on_return=False,
        stop_when_stuck=False,
        traces=True,
    )


def check_reservation(reservation: Seconds | timedelta) -> int:
    return check_seconds("reservation", reservation, 1, QUEUE_RESERVATION_SECS_MAX)
