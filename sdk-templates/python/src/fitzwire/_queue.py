from __future__ import annotations

from datetime import timedelta
from typing import Final

from ._clock import Seconds
from ._consumer import Consumer, QueueConsumer, QueueHandler
from ._error import FitzError, changed
from ._failures import is_unsent, naming
from ._gen import queue as wire
from ._gen.bounds import QUEUE_BATCH_MAX, QUEUE_RESERVATION_SECS_MAX, QUEUE_WAIT_SECS_MAX
from ._gen.defaults import QUEUE_CONCURRENCY, QUEUE_RESERVATION, SUBSCRIPTION_BUFFER
from ._gen.queue_methods import QueueMethods
from ._gen.routes import QUEUE_ROUTES
from ._handle import Opening
from ._message import QueueMessage, Reserved, reserve
from ._notice import Notice, NoticeSubscription, QueueBacklog, decoders, subscribe
from ._options import check_number, check_seconds
from ._registration import Source
from ._session import check


def hint(push: wire.QueueNotify) -> Notice:
    backlog = QueueBacklog(ready=push.ready, delayed=push.delayed, reserved=push.inflight)
    return Notice(push.concrete_route, b"", backlog=backlog)


HINTS: Final = Source(wire.QUEUE_FEED, decoders(wire.QUEUE_NOTIFY, QUEUE_ROUTES, hint))


class QueueClient(QueueMethods):
    """Sends and receives messages that wait in the broker, in one queue for each route such as `queue://acme/jobs/mail`.

    A message is delivered at least once. Times are whole seconds, and are never rounded.
    """

    async def receive(
        self,
        selector: str,
        *,
        count: int = 1,
        wait: Seconds | timedelta = 0,
        reservation: Seconds | timedelta = QUEUE_RESERVATION,
    ) -> list[QueueMessage]:
        """Reserves at most count of the oldest messages of the queues that match a selector.

        It returns none when the wait for the first one is over. The caller completes each message, and extends it when
        the work takes longer than the reservation; `consume` does both. A cancelled call gives back what comes for it.
        """
        with naming(wire.QUEUE_RESERVE, selector):
            check_number("count", count, 1, QUEUE_BATCH_MAX)
            seconds = check_seconds("wait", wait, 0, None)
            reserved = await self._receive(selector, count, seconds, check_reservation(reservation))
        return [QueueMessage(one) for one in reserved]

    def consume(
        self,
        selector: str,
        handler: QueueHandler,
        *,
        concurrency: int = QUEUE_CONCURRENCY,
        reservation: Seconds | timedelta = QUEUE_RESERVATION,
    ) -> Opening[QueueConsumer]:
        """Starts a consumer of the queues that match a selector such as `queue://acme/jobs/*`.

        It returns when the broker has answered its first request. Messages beyond the concurrency wait in the broker.
        A message is reserved again and again while its handler runs, and can come more than once, with the same id.
        """
        return Opening(self._consume(selector, handler, concurrency, reservation))

    def subscribe(self, pattern: str, *, buffer: int = SUBSCRIPTION_BUFFER) -> Opening[NoticeSubscription]:
        """Yields a hint with route and backlog whenever a message becomes ready in a queue that matches a pattern.

        The subscription is restored and has gaps, like one to notices. A consumer does not need it.
        """
        return Opening(subscribe(self._engine, HINTS, pattern, buffer))

    async def _receive(self, selector: str, count: int, wait: int, reservation: int) -> list[Reserved]:
        check(wire.QUEUE_RESERVE, selector)
        while True:
            session, part = await self._engine.ready(), min(wait, QUEUE_WAIT_SECS_MAX)
            try:
                messages = await reserve(session, selector, count, part, reservation)
            except FitzError as error:
                if is_unsent(error):
                    continue
                raise
            wait -= part
            if messages or wait == 0:
                return messages

    async def _consume(
        self, selector: str, handler: QueueHandler, concurrency: int, reservation: Seconds | timedelta
    ) -> QueueConsumer:
        with naming(wire.QUEUE_RESERVE, selector):
            check_number("concurrency", concurrency, 1, QUEUE_BATCH_MAX)
            seconds = check_reservation(reservation)
            messages = await self._receive(selector, concurrency, 0, seconds)
            if self._engine.closed is not None:  # the end of the session frees the messages
                raise changed(self._engine.closed)
        return QueueConsumer(Consumer(self._engine, selector, handler, concurrency, seconds, messages))


def check_reservation(reservation: Seconds | timedelta) -> int:
    return check_seconds("reservation", reservation, 1, QUEUE_RESERVATION_SECS_MAX)
