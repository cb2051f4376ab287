from __future__ import annotations

from dataclasses import replace
from typing import Final

from .._base.awaiting import check_async
from .._base.background import in_background
from .._base.error import FitzError, changed
from .._base.failures import is_unsent, naming
from .._base.inherited import listing_inherited
from .._base.opening import Opening
from .._core.registration import Source
from .._core.session import check
from .._core.subscription import Notice, NoticeSubscription, QueueBacklog, decoders, subscribe
from .._gen import queue as wire
from .._gen import queue_signatures as generated
from .._gen.bounds import QUEUE_WAIT_SECS_MAX
from .._gen.consume_options import CheckedConsumeOptions, ConsumeOptions
from .._gen.defaults import SUBSCRIPTION_BUFFER
from .._gen.outbox_options import OutboxOptions
from .._gen.receive_options import CheckedReceiveOptions, ReceiveOptions
from .._gen.routes import QUEUE_ROUTES
from .closing import Closing
from .consumer import Consumer, QueueConsumer, QueueHandler, take_request
from .message import QueueMessage, Reserved
from .outbox import Outbox, check_outbox
from .receive import RECEIVE, fetch_bodies, release, take


def hint(push: wire.QueueNotify) -> Notice:
    backlog = QueueBacklog(ready=push.ready, delayed=push.delayed, reserved=push.inflight)
    return Notice(push.concrete_route, b"", backlog=backlog)


HINTS: Final = Source(wire.QUEUE_FEED, decoders(wire.QUEUE_NOTIFY, QUEUE_ROUTES, hint))


@listing_inherited
class QueueClient(generated.QueueClient):
    """Sends and receives messages that wait in the broker, in one queue for each route such as `queue://acme/jobs/mail`.

    A message is delivered at least once. Its delay and expiry are rounded up to milliseconds. A reservation and the
    wait of `receive` are whole seconds, and are never rounded.
    """

    async def _receive(self, selector: str, options: ReceiveOptions) -> list[QueueMessage]:
        """Reserves at most count messages of the queues that match a selector, by priority and then oldest first.

        It returns none when the wait for the first one is over. The caller completes each message, and extends it when
        the work takes longer than the reservation; `consume` does both. A cancelled call releases what arrives for it.
        """
        with naming(RECEIVE, selector):
            checked = CheckedReceiveOptions(options)
            request = wire.QueueTakeRequest(
                selector=selector,
                reservation=checked.reservation,
                batch=checked.count,
                wait=checked.wait,
                settles=False,
                attachments=checked.attachments or None,
            )
            self._engine.state(Closing).needed = True
            reserved = await self._take(request)
            if any(one.payloads.body for one in reserved):
                reserved = await fetch_bodies(reserved, request.reservation)
        return [QueueMessage(one) for one in reserved]

    def _consume(self, selector: str, handler: QueueHandler, options: ConsumeOptions) -> Opening[QueueConsumer]:
        """Starts a consumer of the queues that match a selector such as `queue://acme/jobs/*`.

        It returns when the broker has answered its first request. A message can be delivered more than once, with the
        same id. A handler that has run for a second survives lost connections and broker restarts. The reservation is
        raised after a handler has blocked the event loop for too long.
        """

        async def start() -> QueueConsumer:
            with naming(RECEIVE, selector):
                check_async(handler)
                checked = CheckedConsumeOptions(options)
                count = checked.concurrency + checked.prefetch
                with in_background():
                    messages = await self._take(take_request(selector, checked, count, 0, checked.reservation))
                if self._engine.closed is not None:
                    release(messages)
                    raise changed(self._engine.closed)
            return QueueConsumer(Consumer(self._engine, selector, checked, handler, messages))

        return Opening(start())

    def _outbox(self, route: str, options: OutboxOptions) -> Outbox:
        """Returns an outbox for a queue, for a producer that must not wait for the broker. Nothing is sent yet."""
        return Outbox(self._engine, route, check_outbox(route, options))

    def subscribe(self, pattern: str, *, buffer: int | None = SUBSCRIPTION_BUFFER) -> Opening[NoticeSubscription]:
        """Yields a hint with route and backlog whenever a message becomes ready in a queue that matches a pattern.

        The subscription is restored and has gaps, like one to notices. A consumer does not need it.
        """
        return Opening(subscribe(self._engine, HINTS, pattern, buffer))

    async def _take(self, request: wire.QueueTakeRequest) -> list[Reserved]:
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
