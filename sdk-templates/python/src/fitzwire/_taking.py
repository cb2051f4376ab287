"""Reserves queue messages with TAKE, and releases those that nobody is waiting for any more."""

from __future__ import annotations

from collections.abc import Iterable
from contextlib import suppress
from dataclasses import replace
from typing import Final

from ._error import FitzError
from ._failures import violation
from ._gen import queue as wire
from ._message import Reserved
from ._method import SECOND_MS
from ._session import Session
from ._settler import Outcome, batches

RECEIVE: Final = replace(wire.QUEUE_TAKE, name=wire.QUEUE_RESERVE.name)
"""TAKE under the name by which errors and hooks know it."""


async def take(session: Session, request: wire.QueueTakeRequest) -> list[Reserved]:
    """Sends one TAKE and fetches absent bodies. If it fails or is cancelled, what it reserved is released (Q-31)."""
    engine, selector = session.engine, request.selector
    sent = engine.clock.now()

    def read(reply: wire.QueueTakeReply) -> list[Reserved]:
        began = min(sent + reply.waited / SECOND_MS, engine.clock.now())
        return [Reserved(session, one.concrete_route or selector, one, began) for one in reply.deliveries]

    def unwanted(value: bytes) -> None:
        with suppress(ValueError):  # an error response
            release(read(RECEIVE.reply.decode(value)))

    with engine.operating(RECEIVE, selector):
        timeout = request.wait + engine.request_timeout
        reply = await session.exchange(RECEIVE, request, timeout, unwanted=unwanted, parks=request.wait > 0)
        if len(reply.deliveries) > request.batch:
            mistake = violation("more messages than were asked for")
            session.end(mistake)
            raise mistake
        messages = read(reply)
        try:
            return [one for one in messages if one.delivery.body is not None or await fetch_body(one)]
        except BaseException:
            release(messages)
            raise


async def fetch_body(message: Reserved) -> bool:
    """Reads a body that did not fit the reply. False: a late success of another worker has removed the message."""
    request = wire.QueueReadBodyRequest(route=message.route, message_id=message.delivery.message_id)
    try:
        message.delivery.body = (await message.session.exchange(wire.QUEUE_READ_BODY, request)).body
    except FitzError as error:
        if error.code == "queue.message_not_found":
            return False
        raise
    return True


def release(messages: Iterable[Reserved]) -> None:
    """Makes messages of one session ready again without using an attempt, and does not wait."""
    outcomes = [Outcome(one, one.settlement(wire.QueueOutcome.RELEASE)) for one in messages]
    if outcomes:
        session = outcomes[0].message.session
        for request, _ in batches(session, outcomes):
            session.insist(wire.QUEUE_SETTLE, request)
