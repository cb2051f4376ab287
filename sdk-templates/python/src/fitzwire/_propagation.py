"""Adds the headers of the `inject` hook, such as trace context, to the queue messages of a request."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from typing import Any, Final

from ._gen.queue import QUEUE_ENQUEUE, QUEUE_ENQUEUE_BATCH, QueueEnqueueBatchRequest, QueueHeader
from ._method import encode_pairs

SENDING: Final = (QUEUE_ENQUEUE.type, QUEUE_ENQUEUE_BATCH.type)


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
    own: tuple[QueueHeader, ...] = request.headers or ()
    names = {header.key for header in own}
    return replace(request, headers=(*own, *(header for header in added if header.key not in names)))
