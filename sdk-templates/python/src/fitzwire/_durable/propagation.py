"""Adds the headers of the `inject` hook, such as trace context, to the messages and records of a request."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from dataclasses import replace
from typing import Any, TypeVar

from .._base.error import FitzError
from .._core.engine import Engine
from .._core.hooks import call_hook
from .._core.method import encode_pairs
from .._gen.bounds import ATTACHMENT_LIST_BYTES, STREAM_HEADERS_BYTES_MAX, STREAM_HEADERS_MAX
from .._gen.commit import CommitApplyRequest, CommitHeader, CommitPart, CommitPartAppend, CommitPartSend
from .._gen.queue import QueueEnqueueBatchRequest, QueueEnqueueRequest, QueueHeader
from .._gen.stream import StreamAppendBatchRequest, StreamHeader
from .._transfer.bodies import SMALL_BODY
from .headers import merged, within
from .records import record_item

T = TypeVar("T")
Q = TypeVar("Q")


def takes_headers(request: object) -> bool:
    """Whether a request stores queue messages or stream records."""
    if isinstance(request, CommitApplyRequest):
        return any(isinstance(part, CommitPartSend | CommitPartAppend) for part in request.parts)
    return isinstance(request, QueueEnqueueRequest | QueueEnqueueBatchRequest | StreamAppendBatchRequest)


def injected(inject: Callable[[dict[str, str]], None]) -> list[QueueHeader]:
    """Returns the headers that a hook adds. It raises if the broker would reject them."""
    headers: dict[str, str] = {}
    inject(headers)
    if "" in headers:
        raise ValueError("the inject hook has added a header without a name")
    return [QueueHeader(key=key, value=value) for key, value in encode_pairs("headers", headers)]


def with_headers(request: Any, added: list[QueueHeader]) -> Any:
    """Returns a copy of a request, or of one entry, in which every message has the headers that it lacked."""

    def extended(part: CommitPart) -> CommitPart:
        if isinstance(part, CommitPartAppend):
            return record_with_headers(part.route, part, added)
        return with_headers(part, added) if isinstance(part, CommitPartSend) else part

    if isinstance(request, QueueEnqueueBatchRequest):
        return replace(request, entries=tuple(with_headers(entry, added) for entry in request.entries))
    if isinstance(request, StreamAppendBatchRequest):
        route = request.route
        return replace(request, records=tuple(record_with_headers(route, one, added) for one in request.records))
    if isinstance(request, CommitApplyRequest):
        return replace(request, parts=tuple(map(extended, request.parts)))
    kind: Any = CommitHeader if isinstance(request, CommitPartSend) else QueueHeader
    return replace(request, headers=merged(kind, request.headers, added))


def record_with_headers(route: str, record: Any, added: list[QueueHeader]) -> Any:
    """Returns a record with the headers that it lacked, or unchanged if they would exceed a limit (S-66)."""
    kind: Any = CommitHeader if isinstance(record, CommitPartAppend) else StreamHeader
    headers = merged(kind, record.headers, added)
    extended = replace(record, headers=headers)
    inline = 0 if len(record.body) > SMALL_BODY else len(record.body)  # a larger body can travel as a file
    fits = inline + ATTACHMENT_LIST_BYTES <= record_item(route, extended, None).inline_max
    return extended if fits and within(headers, STREAM_HEADERS_MAX, STREAM_HEADERS_BYTES_MAX) else record


async def traced(engine: Engine, request: Q, send: Callable[[Q], Awaitable[T]]) -> T:
    """Sends a request with the headers of the `inject` hook in its items, or without them if they do not fit."""
    if engine.inject is not None and takes_headers(request) and (added := call_hook(injected, engine.inject)):
        try:
            return await send(with_headers(request, added))
        except FitzError as error:
            # With these nothing was stored: the headers do not fit.
            unfit = error.code in ("config.invalid", "stream.record_too_large")
            if not unfit or error.outcome != "rejected":
                raise
    return await send(request)
