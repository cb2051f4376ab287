from __future__ import annotations

from contextlib import suppress
from dataclasses import dataclass
from datetime import timedelta
from typing import Any

from ._clock import Seconds
from ._failures import invalid, naming, violation
from ._gen import queue as wire
from ._operation import Operation
from ._options import check_seconds
from ._session import Session


@dataclass(eq=False, slots=True, kw_only=True)
class Reserved:
    """A message that a session has reserved."""

    session: Session
    id: int
    route: str
    body: bytes
    token: int
    sent: Seconds
    """When the request was sent that has set the expiry."""

    async def extend(self, reservation: int) -> None:
        engine = self.session.engine
        with engine.operating(wire.QUEUE_EXTEND, self.route):
            engine.check_process()
            sent = engine.clock.now()
            await self.session.exchange(wire.QUEUE_EXTEND, self._extension(reservation))
            self.sent = sent

    async def complete(self) -> None:
        engine = self.session.engine
        with engine.operating(wire.QUEUE_COMPLETE, self.route):
            engine.check_process()
            request = wire.QueueCompleteRequest(route=self.route, message_id=self.id, token=self.token)
            await self.session.exchange(wire.QUEUE_COMPLETE, request)

    def give_back(self) -> None:
        """Ends the reservation as soon as the wire allows, and does not wait."""
        self.session.insist(wire.QUEUE_EXTEND, self._extension(1))

    def _extension(self, seconds: int) -> wire.QueueExtendRequest:
        return wire.QueueExtendRequest(route=self.route, message_id=self.id, token=self.token, reservation=seconds)


async def reserve(session: Session, selector: str, count: int, wait: int, reservation: int) -> list[Reserved]:
    """Sends one RESERVE. Messages that come when it was given up are given back (Q-31)."""
    engine, sent = session.engine, session.engine.clock.now()

    def read(reply: wire.QueueReserveReply | wire.QueueReserveRoutedReply) -> list[Reserved]:
        return [
            Reserved(
                session=session,
                id=one.message_id,
                route=one.concrete_route if isinstance(one, wire.QueueRoutedMessage) else selector,
                body=one.body,
                token=one.token,
                sent=sent,
            )
            for one in reply.messages
        ]

    def unwanted(value: bytes) -> None:
        with suppress(ValueError):  # a refusal
            for message in read(op.reply.decode(value)):
                message.give_back()

    # The requests are the same bytes; the layout of the reply follows the selector.
    op: Operation[Any, Any] = wire.QUEUE_RESERVE_ROUTED if "*" in selector else wire.QUEUE_RESERVE
    request = wire.QueueReserveRequest(selector=selector, reservation=reservation, batch=count, wait=wait)
    with engine.operating(op, selector):
        timeout = wait + engine.request_timeout
        messages = read(await session.exchange(op, request, timeout, unwanted=unwanted, parks=wait > 0))
        if len(messages) > count:
            mistake = violation("more messages than were asked for")
            session.end(mistake)
            raise mistake
        return messages


class QueueMessage:
    """A message that this client has reserved.

    Unless it is completed, it is delivered again when its reservation expires or the session ends.
    """

    def __init__(self, reserved: Reserved, consumed: bool = False) -> None:
        self.id: int = reserved.id
        """The same in every delivery, and never that of another message."""
        self.route: str = reserved.route
        self.body: bytes = reserved.body
        self._reserved = reserved
        self._consumed = consumed

    async def extend(self, reservation: Seconds | timedelta) -> None:
        """Lets the reservation expire after so many whole seconds from now on, which may be sooner than before.

        So a message that is extended and forgotten is delivered again after that time. In a later session it fails
        with `handle.stale`.
        """
        with naming(wire.QUEUE_EXTEND, self.route):
            await self._own().extend(check_seconds("reservation", reservation, 1, None))

    async def complete(self) -> None:
        """Removes the message for good. In a later session it fails with `handle.stale`."""
        with naming(wire.QUEUE_COMPLETE, self.route):
            await self._own().complete()

    def _own(self) -> Reserved:
        if self._consumed:
            raise invalid("the consumer extends and completes the message")
        return self._reserved
