"""Encodes and decodes the values of a flow (Q-177)."""

from __future__ import annotations

import json
from dataclasses import dataclass, fields
from inspect import iscoroutine
from typing import Any, Final, Generic, TypeVar

from ..._base.error import FitzError
from ..._gen.names import OperationName
from ..._gen.queue_methods import QueueStepJob
from ..._transfer.values import ValueLimit
from ..._values.codec import JsonCodec, Payload, reject_constant
from ..._values.scalars import expect
from .errors import Rejected

T = TypeVar("T")


@dataclass(frozen=True)
class FlowSignal(Generic[T]):
    """What `Flow.wait` or `Flow.first` has received."""

    name: str
    """The name as the call has given it."""
    value: T
    """The decoded value. Children, and a signal without a value, have None unless the call names a type."""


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


class JsonOrText:
    """Writes JSON, and also reads the plain text that the shell and the deprecated calls store."""

    def __init__(self, kind: object, empty: str | None) -> None:
        self._json = JsonCodec[Any](kind)
        self._empty = empty

    def encode(self, value: Any, /) -> bytes:
        return self._json.encode(value)

    def decode(self, body: bytes, /) -> Any:
        try:
            json.loads(body, parse_constant=reject_constant)
        except ValueError:
            return body.decode() or self._empty
        return self._json.decode(body)


UNTYPED: Final = JsonOrText(Any, None)
STRINGS: Final = JsonOrText(str, "")


def flow_payload(kind: Any, route: str) -> Payload[Any]:
    """Returns the codec for what a call names as its type."""
    return Payload[Any](
        UNTYPED if kind is None else STRINGS if kind is str else RawBytes() if kind is bytes else kind, route
    )


def encode_signal(value: object, kind: Any, route: str) -> bytes:
    """Encodes a signal. Without a kind, a value that is not plain JSON is encoded as its own class."""
    if kind is None and not isinstance(value, dict | list | tuple | str | int | float | None):
        kind = type(value)
    return flow_payload(kind, route).encode(value, "queue.signal", "the signal")


class Values:
    """The codec of one call."""

    def __init__(self, kind: Any, route: str) -> None:
        self._payload = flow_payload(kind, route)
        self._untyped = kind is None

    def encode(self, step: str, value: object, most: ValueLimit) -> bytes:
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
        if len(body) > most.size:
            limit = f"the limit is {most.size} ({most.name})"
            raise Rejected(step, f"returned {len(body)} bytes, and {limit}. Store them elsewhere, and return their key")
        return body

    def decode(self, step: str, body: bytes, operation: OperationName) -> Any:
        return self._payload.decode(body, operation, f'step "{step}"')

    def child(self, job: QueueStepJob) -> StepJob[Any]:
        values: dict[str, Any] = {field.name: getattr(job, field.name) for field in fields(job)}
        item = f"the result of job {job.id}"
        values["result"] = self._payload.decode(job.result, "queue.step_jobs", item, job.route) if job.result else None
        return StepJob(**values)
