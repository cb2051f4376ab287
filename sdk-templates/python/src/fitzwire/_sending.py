"""Sends queue messages, with their large bodies, attachments and trace context."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Any, TypeVar

from ._attachment import Attachment
from ._bodies import Cargo, Item, may_need_files, stow
from ._gen.bounds import QUEUE_BODY_MAX
from ._gen.queue import QueueEnqueueBatchRequest, QueueEnqueueRequest, QueueEntry, QueueFile
from ._operation import Operation
from ._options import size_of
from ._session import check, encode

if TYPE_CHECKING:
    from ._engine import Engine

Q = TypeVar("Q", bound=QueueEnqueueRequest | QueueEnqueueBatchRequest)
A = TypeVar("A")


def messages_of(request: QueueEnqueueRequest | QueueEnqueueBatchRequest) -> Sequence[QueueEnqueueRequest | QueueEntry]:
    return request.entries if isinstance(request, QueueEnqueueBatchRequest) else (request,)


def message_item(route: str, body: bytes, attachment: Attachment | None) -> Item:
    return Item(route, body, QUEUE_BODY_MAX - size_of(route), attachment)


def cargo_of(op: Operation[Q, A], request: Q, attachment: Attachment | None = None) -> Cargo[Q]:
    """Describes a request that sends one message or several."""
    check(op, request.route)

    def build(bodies: list[bytes], files: Any) -> Q:
        if isinstance(request, QueueEnqueueBatchRequest):
            entries = tuple(replace(entry, body=body) for entry, body in zip(request.entries, bodies, strict=True))
            return replace(request, entries=entries, files=files)
        return replace(request, body=bodies[0], files=files)

    items = [message_item(request.route, message.body, attachment) for message in messages_of(request)]
    return Cargo(items=items, file=QueueFile, build=build, check=partial(encode, op))


async def ask_sending(engine: Engine, op: Operation[Q, A], request: Q, attachment: Attachment | None = None) -> A:
    """Is `Engine.ask` for a request that stores messages."""
    with engine.operating(op, request.route):
        if any(may_need_files(message.body, attachment) for message in messages_of(request)):
            request = await stow(engine, cargo_of(op, request, attachment))
        reply = await engine.traced(request, partial(engine.exchange, op))
        engine.writes.count += 1
        return reply
