"""The typed handles of the blocking client."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, TypeVar, Unpack, overload

import fitzwire
import fitzwire.sync
from fitzwire.sync import Client, QueueConsumer, QueueMessage

from ..._base.inherited import listing_inherited
from ..._gen import typed_handles as generated
from ..._gen import typed_keywords as _options
from ..._values.codec import Kind
from ...sync._handlers import check_handler
from ...sync._stream import check_stream_consumer
from .._items import Published
from .._jobs import blocking_handler, check_parameters
from ._iterators import Items

T = TypeVar("T")
R = TypeVar("R")
J = TypeVar("J")


@listing_inherited
class Queue(generated.Queue[T, R]):
    """The blocking form of `fitzwire.typed.Queue`."""

    @overload
    def __init__(
        self: Queue[J, None], client: Client, route: str, job: Kind[J], *, reject_undecodable: bool | None = False
    ) -> None: ...

    @overload
    def __init__(
        self, client: Client, route: str, job: Kind[T], result: Kind[R], *, reject_undecodable: bool | None = False
    ) -> None: ...

    def __init__(
        self,
        client: Client,
        route: str,
        job: Kind[Any],
        result: Kind[Any] | None = None,
        *,
        reject_undecodable: bool | None = False,
    ) -> None:
        super().__init__(client, route, job, result, reject_undecodable)

    def consume(
        self, handler: Callable[[T, QueueMessage], R | None], **options: Unpack[_options.Consume]
    ) -> QueueConsumer:
        """Starts a consumer whose handler gets each job with its message in a thread, and returns the job's result."""
        deliver = blocking_handler(handler, self._payload, self._result, self._reject_undecodable)
        consumer = self._client.queue.consume(self.route, deliver, **options)
        if self._checks_consumer:
            check_stream_consumer(consumer)
        return consumer


@listing_inherited
class Stream(generated.Stream[T]):
    """The blocking form of `fitzwire.typed.Stream`."""

    def consume(
        self, queue: str, handler: Callable[[T, QueueMessage], object], **options: Unpack[_options.ConsumeStream]
    ) -> QueueConsumer:
        """Handles each record as a job of a queue, in a thread."""
        deliver = blocking_handler(handler, self._payload, None, self._reject_undecodable)
        return self._client.stream.consume(self.route, queue, deliver, **options)


@listing_inherited
class Kv(generated.Kv[T]):
    """The blocking form of `fitzwire.typed.Kv`."""


@listing_inherited
class Notice(generated.Notice[T]):
    """The blocking form of `fitzwire.typed.Notice`."""

    def subscribe(self, **options: Unpack[_options.Subscribe]) -> Items[Published[T] | fitzwire.NoticeGap]:
        """Yields the notices from now on, and gaps where some may be missing."""
        return Items(self._client.notice.subscribe(self.route, **options), self._event)


@listing_inherited
class Call(generated.Call[T, R]):
    """The blocking form of `fitzwire.typed.Call`."""

    def serve(
        self, handler: Callable[[T, fitzwire.sync.RpcRequest], R], **options: Unpack[_options.Serve]
    ) -> fitzwire.sync.RpcWorker:
        """Registers a handler that gets each value with its request in a thread, and returns the response."""
        check_handler(handler)
        check_parameters(handler, "request")

        def answer(request: fitzwire.sync.RpcRequest) -> bytes:
            return self._encode_response(handler(self._decode_request(request.body, request.route), request))

        return self._client.rpc.serve(self.route, answer, **options)
