"""The part of each handle that does no I/O, and is the same for the async and the blocking client."""

from __future__ import annotations

from collections.abc import Iterable
from copy import copy
from dataclasses import fields, replace
from typing import Any, Generic, Self, TypeVar

import fitzwire

from .._base.error import changed
from .._base.failures import invalid, show_key
from .._core.method import encode_items
from .._core.window import Data, bytes_of
from .._gen import typed_keywords as _options
from .._gen.defaults import RESULT_KEEP
from .._gen.names import OperationName
from .._queue.scope.values import StepJob
from .._values.codec import Kind, Payload
from ._items import Change, Entry, Job, Published

C = TypeVar("C")
T = TypeVar("T")
R = TypeVar("R")


class Handle(Generic[C, T]):
    _blocking: bool = False

    def __init__(self, client: C, route: str, kind: Kind[T]) -> None:
        if isinstance(client, fitzwire.Client) and self._blocking:
            raise invalid("this handle needs a blocking client: use fitzwire.typed for an async one")
        if not isinstance(client, fitzwire.Client) and not self._blocking:
            raise invalid("this handle needs a connected async client: use fitzwire.typed.sync for a blocking one")
        self.route: str = route
        """The route. A handle that only reads, subscribes, consumes or serves may have a selector."""
        self._client: C = client
        self._payload = Payload(kind, route)


class QueueBase(Handle[C, T], Generic[C, T, R]):
    def __init__(
        self,
        client: C,
        route: str,
        job: Kind[T],
        result: Kind[R] | None = None,
        reject_undecodable: bool | None = False,
    ) -> None:
        super().__init__(client, route, job)
        self._reject_undecodable = bool(reject_undecodable)
        self._result = None if result is None else Payload(result, route)
        self._checks_consumer = False

    def with_consumer_check(self) -> Self:
        """Returns a handle whose workers log a warning while no stream consumer feeds the queue.

        The generated handle of a contract's stream consumer is one. The check needs read access to the queue.
        """
        handle = copy(self)
        handle._checks_consumer = True
        return handle

    def encode(self, value: T) -> bytes:
        """Returns a job's body, for a `QueueEntry` in a commit, an outbox or `send_many`."""
        return self._payload.encode(value, "queue.send")

    def _keeping(self, options: _options.Send) -> _options.Send:
        """Returns the options of a job with the handle's default for keeping its record."""
        if self._result is None or options.get("keep_finished") is not None:
            return options
        return {**options, "default_keep_finished": options.get("default_keep_finished") or RESULT_KEEP}

    def _entries(self, jobs: Iterable[T | fitzwire.QueueEntry]) -> list[fitzwire.QueueEntry]:
        entries = [
            job
            if isinstance(job, fitzwire.QueueEntry)
            else fitzwire.QueueEntry(self._payload.encode(job, "queue.send_many", f"job {index}"))
            for index, job in enumerate(encode_items("jobs", jobs))
        ]
        if self._result is None:
            return entries
        return [
            one
            if one.keep_finished is not None or one.default_keep_finished
            else replace(one, default_keep_finished=RESULT_KEEP)
            for one in entries
        ]

    def _job(self, record: fitzwire.QueueJobRecord) -> Job[R]:
        return Job(**self._decoded(record, "queue.get"))

    def _step_job(self, record: fitzwire.QueueStepJob) -> StepJob[R]:
        return StepJob(**self._decoded(record, "queue.step_jobs"))

    def _decoded(
        self, record: fitzwire.QueueJobRecord | fitzwire.QueueStepJob, operation: OperationName
    ) -> dict[str, Any]:
        """Returns the fields of a record, with its result decoded."""
        result = None
        if self._result is not None and record.result:
            result = self._result.decode(record.result, operation, f"the result of job {record.id}")
        values: dict[str, Any] = {field.name: getattr(record, field.name) for field in fields(record)}
        values["result"] = result
        return values


class StreamBase(Handle[C, T]):
    def __init__(self, client: C, route: str, kind: Kind[T], *, reject_undecodable: bool | None = False) -> None:
        super().__init__(client, route, kind)
        self._reject_undecodable = bool(reject_undecodable)

    def encode(self, value: T) -> bytes:
        """Returns a record's body, for a `StreamEntry` in a commit or in `append`."""
        return self._payload.encode(value, "stream.append")

    def _entries(self, values: Iterable[T | fitzwire.StreamEntry]) -> list[fitzwire.StreamEntry]:
        entry = fitzwire.StreamEntry
        return [value if isinstance(value, entry) else entry(self.encode(value)) for value in values]


class KvBase(Handle[C, T]):
    def encode(self, value: T) -> bytes:
        """Returns a value's bytes, for a commit or a transaction."""
        return self._payload.encode(value, "kv.put")

    def _entry(self, key: Data, raw: fitzwire.KvEntry | None) -> Entry[T] | None:
        if raw is None:
            return None
        value = self._payload.decode(raw.value, "kv.get", f"key {show_key(bytes_of(key))}")
        return Entry(value=value, version=raw.version, expires_at=raw.expires_at, attachment=raw.attachment)

    def _changes(self, changes: list[fitzwire.KvChange]) -> list[Change[T]]:
        return [Change(self._payload, change) for change in changes]


class NoticeBase(Handle[C, T]):
    def _event(self, event: fitzwire.NoticeEvent) -> Published[T] | fitzwire.NoticeGap:
        return event if event.kind == "gap" else Published(self._payload, event)


class CallBase(Handle[C, T], Generic[C, T, R]):
    def __init__(self, client: C, route: str, request: Kind[T], response: Kind[R]) -> None:
        super().__init__(client, route, request)
        self._response = Payload(response, route)

    def _decode_request(self, body: bytes, route: str) -> T:
        return self._payload.decode(body, "rpc.process", "the request", route)

    def _encode_response(self, response: R) -> bytes:
        return self._response.encode(response, "rpc.process", "the response")

    def _decode_response(self, body: bytes) -> R:
        try:
            return self._response.decode(body, "rpc.call", "the response")
        except fitzwire.PayloadError as error:
            raise changed(error, outcome="unknown") from error.__cause__  # the worker has run the call
