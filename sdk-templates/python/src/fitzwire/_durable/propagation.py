"""Adds the headers of the `inject` hook, such as trace context, to the queue messages of a request."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from dataclasses import replace
from typing import Any, TypeVar

from .._base.error import FitzError
from .._core.engine import Engine, call_hook
from .._core.method import encode_pairs
from .._gen.commit import CommitApplyRequest, CommitHeader, CommitPartSend
from .._gen.queue import QueueEnqueueBatchRequest, QueueEnqueueRequest, QueueHeader

T = TypeVar("T")
Q = TypeVar("Q")


def sends_messages(request: object) -> bool:
    """Whether a request stores queue messages."""
    if isinstance(request, CommitApplyRequest):
        return any(isinstance(part, CommitPartSend) for part in request.parts)
    return isinstance(request, QueueEnqueueRequest | QueueEnqueueBatchRequest)


def injected(inject: Callable[[dict[str, str]], None]) -> list[QueueHeader]:
    """Returns the headers that a hook adds. It raises if the broker would reject them."""
    headers: dict[str, str] = {}
    inject(headers)
    if "" in headers:
        raise ValueError("the inject hook has added a header without a name")
    return [QueueHeader(key=key, value=value) for key, value in encode_pairs("headers", headers)]


def with_headers(request: Any, added: list[QueueHeader]) -> Any:
    """Returns a copy of a request, or of one entry, in which every message has the headers that it lacked."""
    if isinstance(request, QueueEnqueueBatchRequest):
        return replace(request, entries=tuple(with_headers(entry, added) for entry in request.entries))
    if isinstance(request, CommitApplyRequest):
        parts = (with_headers(part, added) if isinstance(part, CommitPartSend) else part for part in request.parts)
        return replace(request, parts=tuple(parts))
    kind = CommitHeader if isinstance(request, CommitPartSend) else QueueHeader
    own: tuple[QueueHeader | CommitHeader, ...] = request.headers or ()
    names = {header.key for header in own}
    lacking = (kind(key=header.key, value=header.value) for header in added if header.key not in names)
    return replace(request, headers=(*own, *lacking))


async def traced(engine: Engine, request: Q, send: Callable[[Q], Awaitable[T]]) -> T:
    """Sends a request with the headers of the `inject` hook in its messages, or without them if they do not fit."""
    if engine.inject is not None and sends_messages(request) and (added := call_hook(injected, engine.inject)):
        try:
            return await send(with_headers(request, added))
        except FitzError as error:
            # With these two nothing was sent: the headers do not fit, or the broker does not know headers.
            if error.code not in ("config.invalid", "conn.unsupported") or error.outcome != "rejected":
                raise
    return await send(request)
