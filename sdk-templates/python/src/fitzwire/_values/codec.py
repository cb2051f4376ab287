"""Codecs, and the errors that a handle makes of their failures."""

from __future__ import annotations

import json
from decimal import Decimal
from typing import Any, Generic, NoReturn, Protocol, TypeAlias, TypeVar, get_origin, overload

from .._base.error import FitzError, changed
from .._base.failures import failure, invalid
from .._gen.names import OperationName
from .hints import is_pydantic, nested_types
from .scalars import Mismatch
from .shapes import Compiler

T = TypeVar("T")
V = TypeVar("V")


class Codec(Protocol[T]):
    """Converts values to bytes and back. A handle reports what it raises as `fitzwire.PayloadError`."""

    def encode(self, value: T, /) -> bytes: ...

    def decode(self, body: bytes, /) -> T: ...


Kind: TypeAlias = type[T] | Codec[T]


class JsonCodec(Generic[T]):
    """The JSON that the SDKs of all languages share, for one type. Its methods raise ValueError.

    It supports dataclasses, TypedDict, lists, tuples, sets, dicts, unions, Literal, enums, `datetime` (RFC 3339, which
    needs a time zone), `date`, `bytes` (base64), `UUID` and `Decimal` (strings), and JSON's own types. Unknown fields
    are ignored. An absent field gets its default, or None if its type allows that.

    If the type contains a pydantic model, pydantic validates it, with the model's own rules for absent and unknown
    fields. A contract's class uses its generated codec. Any other type raises `config.invalid`.
    """

    @overload
    def __init__(self: JsonCodec[V], kind: type[V]) -> None: ...

    @overload
    def __init__(self, kind: object) -> None: ...

    def __init__(self, kind: object) -> None:
        self._codec: Codec[Any]
        try:
            if (generated := contract_codec(kind)) is not None:
                self._codec = generated
            elif any(map(contract_codec, nested_types(kind))):
                raise TypeError("it contains a contract's class, so the contract must declare it too")
            elif any(map(is_pydantic, nested_types(kind))):
                from .pydantic import PydanticJson

                self._codec = PydanticJson(kind)
            else:
                self._codec = PlainJson(kind)
        except (TypeError, NameError) as error:
            raise invalid(f"cannot map {kind!r} to JSON: {error}. Change the type, or pass a codec") from error

    def encode(self, value: T, /) -> bytes:
        """Returns a value as compact JSON in UTF-8."""
        return self._codec.encode(value)

    def decode(self, body: bytes, /) -> T:
        """Returns the value of a JSON body."""
        try:
            return self._codec.decode(body)
        except (json.JSONDecodeError, UnicodeDecodeError) as error:
            raise Mismatch(f"the body is not JSON: {error}") from None


class PlainJson:
    """JSON for types without pydantic models."""

    def __init__(self, kind: object) -> None:
        self._shape = Compiler().shape(kind)

    def encode(self, value: Any) -> bytes:
        return json.dumps(self._shape.write(value), ensure_ascii=False, separators=(",", ":")).encode()

    def decode(self, body: bytes) -> Any:
        return self._shape.read(json.loads(body, parse_float=Decimal, parse_constant=reject_constant))


def reject_constant(name: str) -> NoReturn:
    raise Mismatch(f"the body is not JSON: it contains {name}")


def contract_codec(kind: object) -> Codec[Any] | None:
    """Returns the codec of a class that `fitz contract gen` has written. A subclass does not inherit it."""
    return vars(kind).get("__fitz_codec__") if isinstance(kind, type) else None


def is_codec(kind: object) -> bool:
    """Whether a kind is a codec rather than a type."""
    return hasattr(kind, "decode") and not isinstance(kind, type) and get_origin(kind) is None


class Payload(Generic[T]):
    """The codec of a handle. It fails with `payload.invalid`, which names the operation, the route and the item."""

    def __init__(self, kind: Kind[T], route: str) -> None:
        given: Any = kind
        self._codec: Codec[T] = given if is_codec(given) else JsonCodec[T](given)
        self._route = route

    def encode(self, value: T, operation: OperationName, item: str = "the value") -> bytes:
        try:
            body: Any = self._codec.encode(value)
            if not isinstance(body, bytes):
                raise Mismatch(f"the codec returned {type(body).__name__}, not bytes")
        except Exception as error:
            raise payload_error(operation, self._route, f"{item} does not encode", error) from cause_of(error)
        return body

    def decode(self, body: bytes, operation: OperationName, item: str, route: str | None = None) -> T:
        """route is that of the item, if the handle's is a selector."""
        try:
            return self._codec.decode(body)
        except Exception as error:
            raise payload_error(operation, route or self._route, f"{item} does not decode", error) from cause_of(error)


def payload_error(operation: OperationName, route: str, what: str, error: Exception) -> FitzError:
    why = str(error) if isinstance(error, Mismatch) else f"{type(error).__name__}: {error}"
    return changed(failure("payload.invalid", f"{what}: {why}"), operation=operation, route=route)


def cause_of(error: Exception) -> Exception | None:
    """A mismatch is told in full by its message."""
    return None if isinstance(error, Mismatch) else error
