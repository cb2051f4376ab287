"""The typed handles of the async client."""

from __future__ import annotations

from collections.abc import AsyncIterator, Awaitable, Callable, Iterable
from functools import partial
from inspect import isawaitable
from typing import Any, Generic, Self, TypeVar, Unpack, overload

import fitzwire
from fitzwire import Client, Opening, QueueConsumer, QueueMessage

from .._base.awaiting import check_async, not_async
from .._core.window import Data
from .._gen import typed_keywords as _options
from .._queue.scope.values import StepJob, encode_signal
from .._stream.consumer_check import start_check
from .._values.codec import Kind, Payload
from ._bases import CallBase, KvBase, NoticeBase, QueueBase, StreamBase
from ._items import Change, Entry, Job, Pair, Published, Record
from ._jobs import async_handler, check_parameters
from ._steps import encode_step

T = TypeVar("T")
R = TypeVar("R")
J = TypeVar("J")
S = TypeVar("S")


class Items(AsyncIterator[T]):
    """The items of a scan, a watch, a subscription or a reader. `aclose` and the end of `async with` close it."""

    def __init__(self, source: AsyncIterator[S], convert: Callable[[S], T]) -> None:
        self._source: Any = source
        self._convert = convert

    async def __anext__(self) -> T:
        return self._convert(await anext(self._source))

    async def aclose(self) -> None:
        """Ends the iteration at once."""
        await self._source.aclose()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.aclose()


class Queue(QueueBase[Client, T, R]):
    """A queue whose jobs have one type, and optionally a result type.

    With a result type, a finished job is kept for a day unless it or the queue's policy has `keep_finished`. With
    `reject_undecodable`, a job that does not decode becomes a dead letter at once.
    """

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

    async def send(self, job: T, **options: Unpack[_options.Send]) -> int:
        """Stores a job and returns its ID."""
        return await self._client.queue.send(self.route, self.encode(job), **self._keeping(options))

    async def submit(self, job: T, **options: Unpack[_options.Send]) -> fitzwire.QueueSubmission:
        """Stores a job like `send`, and also returns whether it was a duplicate."""
        return await self._client.queue.submit(self.route, self.encode(job), **self._keeping(options))

    async def send_many(
        self, jobs: Iterable[T | fitzwire.QueueEntry], **options: Unpack[_options.SendMany]
    ) -> fitzwire.QueueReceipt:
        """Stores all jobs or none. For a job with options, pass `QueueEntry(queue.encode(job), ...)`."""
        return await self._client.queue.send_many(self.route, self._entries(jobs), **options)

    def consume(
        self, handler: Callable[[T, QueueMessage], Awaitable[R | None]], **options: Unpack[_options.Consume]
    ) -> Opening[QueueConsumer]:
        """Starts a consumer whose handler gets each job with its message, and returns the job's result.

        A job that does not decode fails without a call of the handler, with a reason that names the field. It is
        retried, so that a newer worker can take it, and without a limit of attempts becomes a dead letter after an hour
        of that. A job whose result does not encode or exceeds 16 MiB (queue_value_bytes_max) becomes one at once. If
        the handle has no result type, or the handler has settled or committed the message, what it returns is ignored.
        """
        deliver = async_handler(handler, self._payload, self._result, self._reject_undecodable)
        opening = self._client.queue.consume(self.route, deliver, **options)

        async def checking() -> QueueConsumer:
            start_check(consumer := await opening)
            return consumer

        return Opening(checking()) if self._checks_consumer else opening

    async def get(self, message_id: int | str) -> Job[R]:
        """Returns the state, progress and result of a job, and why it waits.

        Like `get_unique` and `wait`, it raises `queue.result_dropped` if the job's result is not kept.
        """
        return self._job(await self._client.queue.get(self.route, message_id))

    async def get_unique(self, unique: str) -> Job[R]:
        """Returns the record of the job that `fitzwire.QueueClient.get_unique` finds by its unique key."""
        return self._job(await self._client.queue.get_unique(self.route, unique))

    async def wait(self, message_id: int | str, wait: _options.Duration) -> Job[R]:
        """Returns a job's record when the job has finished, or in its present state when the wait is over."""
        return self._job(await self._client.queue.wait(self.route, message_id, wait))

    async def cancel(
        self,
        message_id: int | str,
        *,
        force: bool | None = False,
        free_slot: bool | None = False,
        graceful: bool | None = False,
    ) -> None:
        """Cancels a job, as `fitzwire.QueueClient.cancel` does. With `graceful`, its flow cleans up first."""
        await self._client.queue.cancel(self.route, message_id, force=force, free_slot=free_slot, graceful=graceful)

    async def retry_dead(self, message_id: int | str) -> None:
        """Requeues a dead letter, as `fitzwire.QueueClient.retry_dead` does."""
        await self._client.queue.retry_dead(self.route, message_id)

    async def drop_dead(self, message_id: int | str) -> None:
        """Removes a dead letter, as `fitzwire.QueueClient.drop_dead` does."""
        await self._client.queue.drop_dead(self.route, message_id)

    async def set_step(
        self, message_id: int | str, name: str, value: S, kind: Kind[S] | None = None
    ) -> fitzwire.QueueStepValue:
        """Signals a job with a value of a type, or by default of JSON's own types. The first value is kept."""
        body = encode_step(value, kind, self.route, name)
        return await self._client.queue.set_step(self.route, message_id, name, body)

    async def signal(
        self,
        message_id: int | str,
        name: str,
        value: S,
        type: Kind[S] | None = None,
        *,
        key: str | None = "",
        exact: bool | None = False,
    ) -> fitzwire.QueueSignalReceipt:
        """Sends a signal for a job's next `Flow.wait` with that name. With a key, calling again is a duplicate.

        The value is encoded with the type or codec. By default it is plain JSON, or is encoded as its own class.

        With `exact`, it answers only the wait with this very name, and raises `queue.wait_ended` if that has ended.
        """
        body = encode_signal(value, type, self.route)
        return await self._client.queue.signal(self.route, message_id, name, body, key=key, exact=exact)

    def results(self, message: QueueMessage, name: str) -> Items[StepJob[R]]:
        """Yields the jobs of a message's step, with their results decoded. Call it on the children's handle."""
        return Items(message.results(name), self._step_job)


class StreamReader(Generic[T]):
    """Yields records to `async for`. Every loop continues from the position, like `fitzwire.StreamReader`."""

    def __init__(self, inner: fitzwire.StreamReader, payload: Payload[T]) -> None:
        self._inner = inner
        self._payload = payload

    @property
    def position(self) -> int:
        """Where the reader continues. To continue there later, store `cursor`."""
        return self._inner.position

    @property
    def cursor(self) -> str:
        """The string to store. As the option `cursor`, it continues where this reader is."""
        return self._inner.cursor

    @property
    def data_id(self) -> int | None:
        """The identity of the data that the position belongs to, or None until it is known."""
        return self._inner.data_id

    def __aiter__(self) -> Items[Record[T]]:
        return Items(aiter(self._inner), partial(Record, self._payload))


class Stream(StreamBase[Client, T]):
    """A log whose records have one type."""

    async def append(self, *values: T | fitzwire.StreamEntry, **options: Unpack[_options.Append]) -> int:
        """Stores records, all or none, and returns the offset of the first.

        For a record with a type or headers, pass `StreamEntry(stream.encode(value), ...)`.
        """
        return await self._client.stream.append(self.route, *self._entries(values), **options)

    def read(self, **options: Unpack[_options.Read]) -> StreamReader[T]:
        """Returns a reader that ends after the last record."""
        return StreamReader(self._client.stream.read(self.route, **options), self._payload)

    def follow(self, **options: Unpack[_options.Read]) -> StreamReader[T]:
        """Returns a reader that waits for further records."""
        return StreamReader(self._client.stream.follow(self.route, **options), self._payload)

    def consume(
        self,
        queue: str,
        handler: Callable[[T, QueueMessage], Awaitable[object]],
        **options: Unpack[_options.ConsumeStream],
    ) -> Opening[QueueConsumer]:
        """Handles each record as a job of a queue.

        A record that does not decode fails as in `Queue.consume`, and holds up the records that are ordered after it
        meanwhile. With the handle's `reject_undecodable`, it becomes a dead letter at once.
        """
        deliver = async_handler(handler, self._payload, None, self._reject_undecodable)
        return self._client.stream.consume(self.route, queue, deliver, **options)


class Kv(KvBase[Client, T]):
    """A keyspace whose values have one type."""

    async def get(self, key: Data) -> T | None:
        """Returns the value of a key, or None if it is absent."""
        entry = await self.get_entry(key)
        return None if entry is None else entry.value

    async def get_entry(self, key: Data) -> Entry[T] | None:
        """Returns the value of a key with its version and expiry, or None if it is absent."""
        return self._entry(key, await self._client.kv.get_entry(self.route, key))

    async def set(self, key: Data, value: T, **options: Unpack[_options.Set]) -> int:
        """Sets the value of a key and returns its new version."""
        return await self._client.kv.set(self.route, key, self.encode(value), **options)

    async def delete(self, key: Data, **options: Unpack[_options.Delete]) -> None:
        """Removes a key, if it is present."""
        await self._client.kv.delete(self.route, key, **options)

    def scan(self, **options: Unpack[_options.Scan]) -> Items[Pair[T]]:
        """Yields the pairs in key order, as of one moment."""
        return Items(self._client.kv.scan(self.route, **options), partial(Pair, self._payload))

    def watch_prefix(self, prefix: Data) -> Items[list[Change[T]]]:
        """Yields all keys that have a prefix, and after each commit those that changed."""
        return Items(self._client.kv.watch_prefix(self.route, prefix), self._changes)


class Notice(NoticeBase[Client, T]):
    """A route whose notices have one type."""

    async def publish(self, value: T) -> None:
        """Sends a notice without waiting for the broker."""
        await self._client.notice.publish(self.route, self._payload.encode(value, "notice.publish"))

    def subscribe(self, **options: Unpack[_options.Subscribe]) -> Opening[Items[Published[T] | fitzwire.NoticeGap]]:
        """Yields the notices from now on, and gaps where some may be missing."""

        async def start() -> Items[Published[T] | fitzwire.NoticeGap]:
            return Items(await self._client.notice.subscribe(self.route, **options), self._event)

        return Opening(start())


class Call(CallBase[Client, T, R]):
    """A route of calls with a request type and a response type."""

    async def call(self, request: T, **options: Unpack[_options.Call]) -> R:
        """Returns one worker's response."""
        body = self._payload.encode(request, "rpc.call")
        return self._decode_response(await self._client.rpc.call(self.route, body, **options))

    def serve(
        self, handler: Callable[[T, fitzwire.RpcRequest], Awaitable[R]], **options: Unpack[_options.Serve]
    ) -> Opening[fitzwire.RpcWorker]:
        """Registers a handler that gets each value with its request, and returns the response.

        A request that does not decode fails its call with `rpc.backend_error`, whose message names the field.
        """
        check_async(handler)
        check_parameters(handler, "request")

        async def answer(request: fitzwire.RpcRequest) -> bytes:
            running = handler(self._decode_request(request.body, request.route), request)
            if not isawaitable(running):
                raise not_async(handler)
            return self._encode_response(await running)

        return self._client.rpc.serve(self.route, answer, **options)
