"""The typed handles of the blocking client."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from functools import partial
from typing import Any, Generic, Self, TypeVar, Unpack, overload

import fitzwire
import fitzwire.sync
from fitzwire.sync import Client, QueueConsumer, QueueMessage

from ..._core.window import Data
from ..._queue.scope.values import StepJob, encode_signal
from ..._values.codec import Kind, Payload
from ...sync._handlers import check_handler
from ...sync._stream import check_stream_consumer
from .. import _options
from .._bases import CallBase, KvBase, NoticeBase, QueueBase, StreamBase
from .._items import Change, Entry, Job, Pair, Published, Record
from .._jobs import blocking_handler, check_parameters
from .._steps import encode_step

T = TypeVar("T")
R = TypeVar("R")
J = TypeVar("J")
S = TypeVar("S")


class Items(Iterator[T]):
    """The items of a scan, a watch, a subscription or a reader, with the methods of `fitzwire.sync.Items`."""

    def __init__(self, source: fitzwire.sync.Items[S], convert: Callable[[S], T]) -> None:
        self._source: fitzwire.sync.Items[Any] = source
        self._convert = convert

    def __next__(self) -> T:
        return self.next()

    def next(self, timeout: _options.Duration | None = None) -> T:
        """Returns the next item. It raises TimeoutError if none arrives within the timeout."""
        return self._convert(self._source.next(timeout))

    def close(self) -> None:
        """Ends the iteration at once."""
        self._source.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


class Queue(QueueBase[Client, T, R]):
    """The blocking form of `fitzwire.typed.Queue`."""

    _blocking: bool = True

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

    def send(self, job: T, **options: Unpack[_options.Send]) -> int:
        """Stores a job and returns its ID."""
        return self._client.queue.send(self.route, self.encode(job), **self._keeping(options))

    def submit(self, job: T, **options: Unpack[_options.Send]) -> fitzwire.QueueSubmission:
        """Stores a job like `send`, and also returns whether it was a duplicate."""
        return self._client.queue.submit(self.route, self.encode(job), **self._keeping(options))

    def send_many(
        self, jobs: Iterable[T | fitzwire.QueueEntry], **options: Unpack[_options.SendMany]
    ) -> fitzwire.QueueReceipt:
        """Stores all jobs or none."""
        return self._client.queue.send_many(self.route, self._entries(jobs), **options)

    def consume(
        self, handler: Callable[[T, QueueMessage], R | None], **options: Unpack[_options.Consume]
    ) -> QueueConsumer:
        """Starts a consumer whose handler gets each job with its message in a thread, and returns the job's result."""
        deliver = blocking_handler(handler, self._payload, self._result, self._reject_undecodable)
        consumer = self._client.queue.consume(self.route, deliver, **options)
        if self._checks_consumer:
            check_stream_consumer(consumer)
        return consumer

    def get(self, message_id: int | str) -> Job[R]:
        """Returns the state, progress and result of a job, and why it waits."""
        return self._job(self._client.queue.get(self.route, message_id))

    def get_unique(self, unique: str) -> Job[R]:
        """Returns the record of the job that `fitzwire.QueueClient.get_unique` finds by its unique key."""
        return self._job(self._client.queue.get_unique(self.route, unique))

    def wait(self, message_id: int | str, wait: _options.Duration) -> Job[R]:
        """Returns a job's record when the job has finished, or in its present state when the wait is over."""
        return self._job(self._client.queue.wait(self.route, message_id, wait))

    def retry_dead(self, message_id: int | str) -> None:
        """Requeues a dead letter, as `fitzwire.QueueClient.retry_dead` does."""
        self._client.queue.retry_dead(self.route, message_id)

    def drop_dead(self, message_id: int | str) -> None:
        """Removes a dead letter, as `fitzwire.QueueClient.drop_dead` does."""
        self._client.queue.drop_dead(self.route, message_id)

    def set_step(
        self, message_id: int | str, name: str, value: S, kind: Kind[S] | None = None
    ) -> fitzwire.QueueStepValue:
        """Signals a job with a value of a type, or by default of JSON's own types. The first value is kept."""
        body = encode_step(value, kind, self.route, name)
        return self._client.queue.set_step(self.route, message_id, name, body)

    def signal(
        self, message_id: int | str, name: str, value: S, type: Kind[S] | None = None, *, key: str | None = ""
    ) -> fitzwire.QueueSignalReceipt:
        """Sends a signal for a job's next `Flow.wait` with that name. With a key, calling again is a duplicate."""
        return self._client.queue.signal(self.route, message_id, name, encode_signal(value, type, self.route), key=key)

    def results(self, message: QueueMessage, name: str) -> Items[StepJob[R]]:
        """Yields the jobs of a message's step, with their results decoded. Call it on the children's handle."""
        return Items(message.results(name), self._step_job)


class StreamReader(Generic[T]):
    """The blocking form of `fitzwire.typed.StreamReader`."""

    def __init__(self, inner: fitzwire.sync.StreamReader, payload: Payload[T]) -> None:
        self._inner = inner
        self._payload = payload

    @property
    def position(self) -> int:
        """Where the reader continues."""
        return self._inner.position

    @property
    def cursor(self) -> str:
        """The string to store. As the option `cursor`, it continues where this reader is."""
        return self._inner.cursor

    @property
    def data_id(self) -> int | None:
        """The identity of the data that the position belongs to."""
        return self._inner.data_id

    def __iter__(self) -> Items[Record[T]]:
        return Items(iter(self._inner), partial(Record, self._payload))


class Stream(StreamBase[Client, T]):
    """The blocking form of `fitzwire.typed.Stream`."""

    _blocking: bool = True

    def append(self, *values: T | fitzwire.StreamEntry, **options: Unpack[_options.Append]) -> int:
        """Stores records, all or none, and returns the offset of the first."""
        return self._client.stream.append(self.route, *self._entries(values), **options)

    def read(self, **options: Unpack[_options.Read]) -> StreamReader[T]:
        """Returns a reader that ends after the last record."""
        return StreamReader(self._client.stream.read(self.route, **options), self._payload)

    def follow(self, **options: Unpack[_options.Read]) -> StreamReader[T]:
        """Returns a reader that waits for further records."""
        return StreamReader(self._client.stream.follow(self.route, **options), self._payload)

    def consume(
        self, queue: str, handler: Callable[[T, QueueMessage], object], **options: Unpack[_options.ConsumeStream]
    ) -> QueueConsumer:
        """Handles each record as a job of a queue, in a thread."""
        deliver = blocking_handler(handler, self._payload, None, self._reject_undecodable)
        return self._client.stream.consume(self.route, queue, deliver, **options)


class Kv(KvBase[Client, T]):
    """The blocking form of `fitzwire.typed.Kv`."""

    _blocking: bool = True

    def get(self, key: Data) -> T | None:
        """Returns the value of a key, or None if it is absent."""
        entry = self.get_entry(key)
        return None if entry is None else entry.value

    def get_entry(self, key: Data) -> Entry[T] | None:
        """Returns the value of a key with its version and expiry, or None if it is absent."""
        return self._entry(key, self._client.kv.get_entry(self.route, key))

    def set(self, key: Data, value: T, **options: Unpack[_options.Set]) -> int:
        """Sets the value of a key and returns its new version."""
        return self._client.kv.set(self.route, key, self.encode(value), **options)

    def delete(self, key: Data, **options: Unpack[_options.Delete]) -> None:
        """Removes a key, if it is present."""
        self._client.kv.delete(self.route, key, **options)

    def scan(self, **options: Unpack[_options.Scan]) -> Items[Pair[T]]:
        """Yields the pairs in key order, as of one moment."""
        return Items(self._client.kv.scan(self.route, **options), partial(Pair, self._payload))

    def watch_prefix(self, prefix: Data) -> Items[list[Change[T]]]:
        """Yields all keys that have a prefix, and after each commit those that changed."""
        return Items(self._client.kv.watch_prefix(self.route, prefix), self._changes)


class Notice(NoticeBase[Client, T]):
    """The blocking form of `fitzwire.typed.Notice`."""

    _blocking: bool = True

    def publish(self, value: T) -> None:
        """Sends a notice without waiting for the broker."""
        self._client.notice.publish(self.route, self._payload.encode(value, "notice.publish"))

    def subscribe(self, **options: Unpack[_options.Subscribe]) -> Items[Published[T] | fitzwire.NoticeGap]:
        """Yields the notices from now on, and gaps where some may be missing."""
        return Items(self._client.notice.subscribe(self.route, **options), self._event)


class Call(CallBase[Client, T, R]):
    """The blocking form of `fitzwire.typed.Call`."""

    _blocking: bool = True

    def call(self, request: T, **options: Unpack[_options.Call]) -> R:
        """Returns one worker's response."""
        body = self._payload.encode(request, "rpc.call")
        return self._decode_response(self._client.rpc.call(self.route, body, **options))

    def serve(
        self, handler: Callable[[T, fitzwire.sync.RpcRequest], R], **options: Unpack[_options.Serve]
    ) -> fitzwire.sync.RpcWorker:
        """Registers a handler that gets each value with its request in a thread, and returns the response."""
        check_handler(handler)
        check_parameters(handler, "request")

        def answer(request: fitzwire.sync.RpcRequest) -> bytes:
            return self._encode_response(handler(self._decode_request(request.body, request.route), request))

        return self._client.rpc.serve(self.route, answer, **options)
