"""Encodes and decodes the values of a flow (Q-177)."""

from __future__ import annotations

import json
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, fields
from functools import lru_cache
from inspect import iscoroutine
from numbers import Number
from typing import Any, Final, Generic, TypeAlias, TypeVar, cast

from ..._base.error import FitzError
from ..._base.failures import invalid
from ..._core.window import Data, bytes_of
from ..._gen.bounds import QUEUE_VALUE_BYTES_MAX
from ..._gen.names import OperationName
from ..._gen.queue_methods import QueueStepJob
from ..._values.codec import Codec, JsonCodec, Payload, is_codec, reject_constant
from ..._values.scalars import expect
from .errors import Rejected

T = TypeVar("T")

FlowFunction: TypeAlias = Callable[[], Awaitable[T] | T]


@dataclass(frozen=True, eq=False)
class FlowSignal(Generic[T]):
    """What `Flow.wait` or `Flow.first` has received.

    Comparing it with a string, bytes, a bool, a number or a dict raises TypeError. Compare its `value` instead.
    """

    name: str
    """The name as the call has given it."""
    value: T
    """The decoded value. Children, and a signal without a value, have None unless the call names a type."""

    def __eq__(self, other: object) -> bool:
        kind = type(other)
        if issubclass(kind, str | bytes | bytearray | Number | dict):
            raise TypeError(f"a FlowSignal cannot be compared with {kind.__name__}: compare its .value")
        if kind is not type(self):
            return NotImplemented
        signal = cast("FlowSignal[object]", other)
        return (self.name, self.value) == (signal.name, signal.value)

    def __hash__(self) -> int:
        return hash((self.name, self.value))


@dataclass(frozen=True)
class StepJob(QueueStepJob, Generic[T]):
    """One job of a step, with its result decoded."""

    result: T | None  # pyright: ignore[reportIncompatibleVariableOverride]
    """It is None unless the job has completed with a result. A typed handle also needs a result type."""


class RawBytes:
    def encode(self, value: Any, /) -> bytes:
        return bytes(expect(value, "bytes", bytes, bytearray, memoryview))

    def decode(self, body: bytes, /) -> bytes:
        return body


class Utf8Json:
    """Reads JSON only as UTF-8. From bytes, `json.loads` also takes UTF-16, UTF-32 and encoded surrogates."""

    def __init__(self, kind: object) -> None:
        self._json = JsonCodec[Any](kind)

    def encode(self, value: Any, /) -> bytes:
        return self._json.encode(value)

    def decode(self, body: bytes, /) -> Any:
        body.decode()
        return self._json.decode(body)


class JsonOrText(Utf8Json):
    """Writes JSON, and also reads the plain text that the shell and `set_step` store."""

    def __init__(self, kind: object, empty: str | None) -> None:
        super().__init__(kind)
        self._empty = empty

    def decode(self, body: bytes, /) -> Any:
        text = body.decode()
        try:
            json.loads(text, parse_constant=reject_constant)
        except ValueError:
            return text or self._empty
        return self._json.decode(body)


UNTYPED: Final = JsonOrText(Any, None)
STRINGS: Final = JsonOrText(str, "")


@lru_cache(maxsize=256)
def json_of_class(kind: type) -> Utf8Json:
    """Compiles a class once. Other types are not cached, because unions in different orders are equal."""
    return Utf8Json(kind)


def flow_payload(kind: Any, route: str) -> Payload[Any]:
    """Returns the codec for what a call names as its type."""
    codec = UNTYPED if kind is None else STRINGS if kind is str else RawBytes() if kind is bytes else kind
    if not is_codec(codec):
        codec = json_of_class(codec) if isinstance(codec, type) else Utf8Json(codec)
    return Payload(cast("Codec[Any]", codec), route)


def kind_of(value: object) -> type | None:
    """Returns the class of a value that is not plain JSON."""
    return None if isinstance(value, dict | list | tuple | str | int | float | None) else type(value)


def encode_signal(value: object, kind: Any, route: str) -> bytes:
    """Encodes a signal. Without a kind, a value that is not plain JSON is encoded as its own class."""
    return flow_payload(kind_of(value) if kind is None else kind, route).encode(value, "queue.signal", "the signal")


def encode_body(body: object, payload: Payload[Any] | None, route: str) -> bytes:
    """Encodes the body of a restart. payload is the codec of the typed handle that consumes the job, if any (Q-255)."""
    if payload is None and isinstance(body, str | bytes | bytearray | memoryview):
        return bytes_of(cast(Data, body))
    try:
        return (payload or flow_payload(kind_of(body), route)).encode(body, "queue.process", "the body")
    except FitzError as error:
        raise invalid(error.text) from error.__cause__


class Values:
    """The codec of one call."""

    def __init__(self, kind: Any, route: str) -> None:
        self._payload = flow_payload(kind, route)
        self._untyped = kind is None

    def encode(self, step: str, value: object) -> bytes:
        """Encodes what a step's function has returned."""
        if iscoroutine(value):
            value.close()
            raise Rejected(step, "returned a coroutine, which nothing awaits")
        if self._untyped and isinstance(value, bytes | bytearray | memoryview):
            raise Rejected(step, "returned bytes, which are not JSON. Pass type=bytes, or decode them")
        try:
            body = self._payload.encode(value, "queue.set_step", "a value that")
        except FitzError as error:
            advice = ". Unless a value is plain JSON, pass its class or codec as type" if self._untyped else ""
            raise Rejected(step, f"returned {error.text}{advice}") from error.__cause__
        if len(body) > QUEUE_VALUE_BYTES_MAX:
            limit = f"the limit is {QUEUE_VALUE_BYTES_MAX} (queue_value_bytes_max)"
            raise Rejected(step, f"returned {len(body)} bytes, and {limit}. Store them elsewhere, and return their key")
        return body

    def decode(self, step: str, body: bytes, operation: OperationName) -> Any:
        return self._payload.decode(body, operation, f'step "{step}"')

    def child(self, job: QueueStepJob) -> StepJob[Any]:
        values: dict[str, Any] = {field.name: getattr(job, field.name) for field in fields(job)}
        item = f"the result of job {job.id}"
        values["result"] = self._payload.decode(job.result, "queue.step_jobs", item, job.route) if job.result else None
        return StepJob(**values)
