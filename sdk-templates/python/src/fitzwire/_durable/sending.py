"""Sends queue messages, with their large bodies, attachments and trace context."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import partial
from math import inf
from typing import TYPE_CHECKING, Any, Final, TypeVar, cast

from .._base.clock import Seconds, first
from .._base.error import FitzError, changed
from .._base.failures import is_unsent
from .._base.operation import Operation
from .._core.options import size_of
from .._core.session import check, encode
from .._gen.bounds import QUEUE_BODY_MAX
from .._gen.defaults import QUEUE_KEYED_RESEND
from .._gen.queue import QueueEnqueueBatchRequest, QueueEnqueueRequest, QueueEntry, QueueFile
from .._transfer.attachment import Attachment
from .._transfer.bodies import Item, RequestDraft, WireFile, may_need_files, upload_large_bodies
from .._transfer.packing import may_pack, pack
from .levels import Writes
from .own_key import OWN_JOB, check_own_key
from .propagation import traced

if TYPE_CHECKING:
    from .._core.engine import Engine

Q = TypeVar("Q", bound=QueueEnqueueRequest | QueueEnqueueBatchRequest)
R = TypeVar("R")
A = TypeVar("A")

SESSION_LOST: Final = ("conn.lost", "conn.goaway")


def messages_of(request: QueueEnqueueRequest | QueueEnqueueBatchRequest) -> Sequence[QueueEnqueueRequest | QueueEntry]:
    return request.entries if isinstance(request, QueueEnqueueBatchRequest) else (request,)


def message_item(route: str, body: bytes, attachment: Attachment | None) -> Item:
    return Item(route, body, QUEUE_BODY_MAX - size_of(route), attachment)


def draft_of(op: Operation[Q, A], request: Q, attachment: Attachment | None = None) -> RequestDraft[Q]:
    """Describes a request that sends one message or several."""
    check(op, request.route)

    def build(bodies: list[bytes], files: Any) -> Q:
        if isinstance(request, QueueEnqueueBatchRequest):
            entries = tuple(replace(entry, body=body) for entry, body in zip(request.entries, bodies, strict=True))
            return replace(request, entries=entries, files=files)
        return replace(request, body=bodies[0], files=files)

    items = [message_item(request.route, message.body, attachment) for message in messages_of(request)]
    return RequestDraft(items=items, file=QueueFile, build=build, check=partial(encode, op))


async def ask_sending(engine: Engine, op: Operation[Q, A], request: Q, attachment: Attachment | None = None) -> A:
    """Is `Engine.ask` for a request that stores messages."""
    exchange = partial(exchange_keyed, engine) if request.key or request.parent else engine.exchange

    async def send(request: Q) -> A:
        try:
            if any(may_need_files(message.body, attachment) for message in messages_of(request)):
                return await exchange(op, await upload_large_bodies(engine, draft_of(op, request, attachment)))
            return await exchange(op, request)
        except FitzError as error:
            if not isinstance(request, QueueEnqueueBatchRequest) or not may_pack(error):
                raise
            packed = await pack(engine, cast("RequestDraft[Any]", draft_of(op, request, attachment)), error)
        return await exchange(op, packed)

    sent = len(request.entries) if isinstance(request, QueueEnqueueBatchRequest) else 1
    with engine.operating(op, request.route, sent=sent):
        if OWN_JOB.get() is not None:  # spares every other send two calls
            check_own_key(engine, request.route, messages_of(request))
        reply = await (send(request) if engine.inject is None else traced(engine, request, send))
        engine.state(Writes).count += 1
        return reply


async def ask_attaching(
    engine: Engine,
    op: Operation[R, A],
    request: R,
    attachment: Attachment | None,
    *,
    field: str,
    file: Callable[..., WireFile],
    wait: Seconds = 0,
) -> A:
    """Is `Engine.ask` for any other request with a `body`. field names its list of files, and file is their class."""
    route, given = op.subject(request), cast(Any, request)

    def build(bodies: list[bytes], files: Any) -> R:
        return replace(given, **{"body": bodies[0], field: files})

    with engine.operating(op, route):
        if may_need_files(body := given.body or b"", attachment):
            items = [Item(route, body, inf, attachment)]
            draft = RequestDraft(items=items, file=file, build=build, check=partial(encode, op))
            request = await upload_large_bodies(engine, draft)
        reply = await engine.exchange(op, request, wait)
        engine.state(Writes).count += 1
        return reply


async def ask_resending(engine: Engine, op: Operation[R, A], request: R) -> A:
    """Is `Engine.ask` for an idempotent request, which is resent after a lost session."""
    with engine.operating(op, op.subject(request)):
        return await exchange_keyed(engine, op, request)


async def exchange_keyed(engine: Engine, op: Operation[R, A], request: R) -> A:
    """Is `Engine.exchange` for a request that is safe to resend, because it has a key (Q-30) or a step (Q-152)."""
    clock = engine.clock
    late = clock.now() + engine.request_timeout
    while True:
        session = engine.usable or await engine.ready(len(encode(op, request)))
        written = clock.now()  # at the earliest
        try:
            return await session.exchange(op, request)
        except FitzError as error:
            if error.code in SESSION_LOST:
                return await resend(engine, op, request, error, min(late, written + QUEUE_KEYED_RESEND))
            if not is_unsent(error):
                raise


async def resend(engine: Engine, op: Operation[R, A], request: R, error: FitzError, late: Seconds) -> A:
    """Repeats a request in each new session until an instant. Whatever fails, the first one may have been stored."""
    clock = engine.clock
    while error.code in SESSION_LOST and not clock.reached(late):
        if engine.closed is not None:
            error = engine.closed
        elif (session := engine.current) is None:
            await first(clock, late - clock.now(), engine.moved.next)
        else:
            try:
                return await session.exchange(op, request, late - clock.now())
            except FitzError as again:
                error = error if is_unsent(again) else again
    raise changed(error, outcome="unknown") from error.__cause__
