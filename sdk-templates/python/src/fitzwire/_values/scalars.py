"""The JSON forms of single values, which all SDKs share."""

from __future__ import annotations

import re
from base64 import b64decode, b64encode
from collections.abc import Callable
from dataclasses import dataclass
from datetime import UTC, date, datetime, timedelta
from decimal import Decimal
from math import isfinite
from types import NoneType
from typing import Any, Final, TypeAlias
from uuid import UUID

Convert: TypeAlias = Callable[[Any], Any]

# fromisoformat also accepts the hour 24, which RFC 3339 and the other SDKs reject.
RFC_3339: Final = re.compile(r"\d{4}-\d\d-\d\dT(?!24)\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d)", re.ASCII)
STEP_SHOWN_CHARS: Final = 64


class Mismatch(ValueError):
    """A value does not fit its type. The message names the field, and does not quote the value."""

    def __init__(self, problem: str, *path: str | int) -> None:
        super().__init__(problem)
        self.problem = problem
        self.path = list(path)

    def __str__(self) -> str:
        steps = (f"[{step}]" if isinstance(step, int) else f".{step[:STEP_SHOWN_CHARS]}" for step in self.path)
        return f"field {''.join(steps).removeprefix('.')}: {self.problem}" if self.path else self.problem


def at(step: str | int, convert: Convert, value: Any) -> Any:
    """Converts a field or an item, and adds it to the path of an error."""
    try:
        return convert(value)
    except Mismatch as mismatch:
        mismatch.path.insert(0, step)
        raise


def expect(value: Any, what: str, *kinds: type) -> Any:
    """Returns a value that has one of some types. A bool does not count as an int."""
    if not isinstance(value, kinds) or (isinstance(value, bool) and bool not in kinds):
        found = "null" if value is None else "a real number" if isinstance(value, Decimal) else type(value).__name__
        raise Mismatch(f"expected {what}, got {found}")
    return value


@dataclass(frozen=True, slots=True)
class Shape:
    """Converts the values of a type to what `json.dumps` takes, and back from what `json.loads` returns."""

    write: Convert
    read: Convert


def text(value: Any) -> str:
    try:
        expect(value, "a string", str).encode()
    except UnicodeEncodeError:
        raise Mismatch("the string contains a lone surrogate") from None
    return value


def real(value: Any) -> float:
    try:
        number = float(expect(value, "a number", int, float, Decimal))
    except OverflowError:
        raise Mismatch("the number is too large") from None
    if not isfinite(number):
        raise Mismatch("the number is not finite")
    return number


def write_bytes(value: Any) -> str:
    return b64encode(expect(value, "bytes", bytes, bytearray, memoryview)).decode()


def write_time(value: Any) -> str:
    offset = expect(value, "a datetime", datetime).utcoffset()
    if offset is None:
        raise Mismatch("the time has no time zone")
    if offset % timedelta(minutes=1):  # RFC 3339 has no seconds in an offset
        value = value.astimezone(UTC)
    return value.isoformat().replace("+00:00", "Z")


def parse_time(value: str) -> datetime:
    if not RFC_3339.fullmatch(value.upper()):
        raise ValueError
    return datetime.fromisoformat(value.upper())


def write_date(value: Any) -> str:
    if isinstance(value, datetime):
        raise Mismatch("expected a date, got datetime")
    return expect(value, "a date", date).isoformat()


def decimal(value: Any) -> Decimal:
    number = Decimal(value)
    if not number.is_finite():
        raise Mismatch("the number is not finite")
    return number


def parsing(what: str, parse: Convert, *kinds: type) -> Convert:
    """Returns a reader of strings, and of other kinds, whose error does not quote them."""

    def read(value: Any) -> Any:
        expect(value, what, str, *kinds)
        try:
            return parse(value)
        except ValueError, ArithmeticError:
            raise Mismatch(f"expected {what}") from None

    return read


def unchanged(what: str, kind: type) -> Shape:
    def check(value: Any) -> Any:
        return expect(value, what, kind)

    return Shape(check, check)


# Go writes a nil slice as null.
read_bytes: Final = parsing("base64", lambda value: b64decode(value or "", validate=True), NoneType)

SCALARS: Final[dict[type, Shape]] = {
    NoneType: unchanged("null", NoneType),
    bool: unchanged("a boolean", bool),
    int: unchanged("an integer", int),
    float: Shape(real, real),
    str: Shape(text, text),
    bytes: Shape(write_bytes, read_bytes),
    datetime: Shape(write_time, parsing("an RFC 3339 time with a zone", parse_time)),
    date: Shape(write_date, parsing("a date", date.fromisoformat)),
    UUID: Shape(lambda value: str(expect(value, "a UUID", UUID)), parsing("a UUID", UUID)),
    Decimal: Shape(
        lambda value: str(decimal(expect(value, "a Decimal", Decimal, int))),
        parsing("a decimal number", decimal, int, Decimal),
    ),
}
