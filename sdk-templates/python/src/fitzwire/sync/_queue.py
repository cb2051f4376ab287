from __future__ import annotations

import fitzwire

from .._base.inherited import listing_inherited
from .._gen.consume_options import ConsumeOptions
from .._gen.outbox_options import OutboxOptions
from .._gen.queue_blocking import BlockingQueueMethods
from .._gen.receive_options import ReceiveOptions
from .._queue.message import reservations
from .._queue.outbox import check_outbox
from .._queue.receive import release
from ._consumer import QueueConsumer, QueueHandler, QueueMessage, threaded
from ._outbox import Outbox, ProcessOutbox


@listing_inherited
class QueueClient(BlockingQueueMethods):
    """The blocking form of `fitzwire.QueueClient`."""

    def _receive(self, selector: str, options: ReceiveOptions) -> list[QueueMessage]:
        """Reserves up to count messages, waiting up to wait for the first. Complete each one."""
        messages = self._connection.run(lambda client: client.queue.receive(selector, **options), undo=requeue)
        return [QueueMessage(message) for message in messages]

    def _consume(self, selector: str, handler: QueueHandler, options: ConsumeOptions) -> QueueConsumer:
        """Starts a consumer whose handler runs in up to concurrency threads, and returns at once.

        A message can be delivered more than once. To cancel a handler, as at the timeout, the consumer sets
        `message.cancelled`.
        """
        deliver = threaded(handler)
        consumer = self._connection.run(
            lambda client: client.queue.consume(selector, deliver, **options), undo=fitzwire.QueueConsumer.aclose
        )
        return QueueConsumer(consumer)

    def _outbox(self, route: str, options: OutboxOptions) -> Outbox:
        """Returns an outbox for a queue, for a producer that must not wait for the broker. Nothing is sent yet."""
        return ProcessOutbox(self._connection, route, check_outbox(route, options))


async def requeue(messages: list[fitzwire.QueueMessage]) -> None:
    release(reservations(messages))
