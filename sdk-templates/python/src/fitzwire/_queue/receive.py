"""Reserves queue messages with TAKE, and releases those that nobody is waiting for any more."""

from __future__ import annotations

import asyncio
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import replace
from typing import Final

from .._base.clock import Clock, Seconds, sleep
from .._base.error import FitzError
from .._base.expiry import expiry
from .._base.failures import violation
from .._base.telemetry import note_received
from .._core.method import SECOND_MS
from .._core.session import Session
from .._gen import queue as wire
from .._gen.bounds import SDK_BODY_HELD_BYTES_MAX
from .._gen.defaults import RENEW_FRACTION
from .._transfer.bodies import payloads_of
from .message import Reserved, Term
from .outcomes import Outcome, batches

RECEIVE: Final = replace(wire.QUEUE_TAKE, name=wire.QUEUE_RESERVE.name)
"""TAKE under the name by which errors and hooks know it."""


async def take(session: Session, request: wire.QueueTakeRequest) -> list[Reserved]:
    """Sends one TAKE and reads absent bodies, but fetches no large one.

    If it fails or is cancelled, what it reserved is released (Q-31).
    """
    engine, selector = session.engine, request.selector
    sent = engine.clock.now()

    def read(reply: wire.QueueTakeReply) -> list[Reserved]:
        began = min(sent + reply.waited / SECOND_MS, engine.clock.now())
        seconds = request.reservation
        term = Term(began, seconds, began + seconds / RENEW_FRACTION, expiry(began, seconds))
        return [
            Reserved(session, one.concrete_route or selector, one, term, payloads_of(reply.files, index))
            for index, one in enumerate(reply.deliveries)
        ]

    def unwanted(value: bytes) -> None:
        with suppress(ValueError):  # an error response
            release(read(RECEIVE.reply.decode(value)))

    with engine.operating(RECEIVE, selector) as operation:
        timeout = request.wait + engine.request_timeout
        reply = await session.exchange(RECEIVE, request, timeout, unwanted=unwanted, parks=request.wait > 0)
        if len(reply.deliveries) > request.batch:
            mistake = violation("more messages than were asked for")
            session.end(mistake)
            raise mistake
        messages = read(reply)
        try:
            whole = [
                one for one in messages if one.delivery.body is not None or one.payloads.body or await read_body(one)
            ]
        except BaseException:
            release(messages)
            raise
        if operation is not None and not request.settles:
            headers = [{header.key: header.value for header in one.delivery.headers or ()} for one in whole]
            note_received(operation, len(whole), headers, [one.route for one in whole])
        return whole


async def read_body(message: Reserved) -> bool:
    """Reads a body that did not fit the reply. False: a late success of another worker has removed the message."""
    request = wire.QueueReadBodyRequest(route=message.route, message_id=message.delivery.message_id)
    try:
        reply = await message.session.exchange(wire.QUEUE_READ_BODY, request)
    except FitzError as error:
        if error.code == "queue.message_not_found":
            return False
        raise
    message.delivery.body, message.payloads = reply.body, payloads_of(reply.files)
    return True


async def fetch_bodies(messages: list[Reserved], reservation: int) -> list[Reserved]:
    """Returns the messages with their large bodies, and keeps them reserved meanwhile. It releases the others."""
    engine, kept, held = messages[0].session.engine, dict.fromkeys(messages), 0
    extending = engine.spawn(extend_forever(engine.clock, kept, messages[0].term.began, reservation))
    try:
        for message in [one for one in messages if one.payloads.body is not None]:
            if held >= SDK_BODY_HELD_BYTES_MAX:
                del kept[message]
                release([message])
                continue
            try:
                await message.fetch_body()
            except FitzError as error:
                del kept[message]
                post([Outcome(message, message.unfetched_settlement(error))])
                raise
            held += len(message.delivery.body or b"")
        return list(kept)
    except BaseException:
        release(kept)
        raise
    finally:
        extending.cancel()


async def extend_forever(clock: Clock, messages: Iterable[Reserved], began: Seconds, reservation: int) -> None:
    """A reservation that is lost shows when the program completes its message."""
    while True:
        await sleep(clock, max(began + reservation / RENEW_FRACTION - clock.now(), 0))
        began = clock.now()
        await asyncio.gather(*(one.extend(reservation) for one in messages), return_exceptions=True)


def release(messages: Iterable[Reserved]) -> None:
    """Makes unseen messages of one session ready again without using an attempt, and does not wait."""
    post([Outcome(one, one.unstarted_release()) for one in messages])


def post(outcomes: list[Outcome]) -> None:
    """Sends outcomes in their messages' session. If that has ended, a later one releases the messages instead."""
    if not outcomes:
        return
    session = outcomes[0].message.session
    if session.over is not None:
        for outcome in outcomes:
            outcome.message.release_if_stale()
    else:
        for request, _ in batches(session, outcomes):
            session.insist(wire.QUEUE_SETTLE, request)
