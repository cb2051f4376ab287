"""Reads and writes records and the values in them. Names no message, code or bound."""

from __future__ import annotations

import math
import re
import sys
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from enum import IntEnum
from struct import Struct
from typing import Final, Generic, NoReturn, Protocol, TypeAlias, TypeVar

T = TypeVar("T")
E = TypeVar("E", bound=IntEnum)

Real: TypeAlias = float
"""A finite number: neither NaN nor an infinity."""

UNPACK_U32: Final = Struct(">I").unpack_from
UNPACK_U64: Final = Struct(">Q").unpack_from
F64: Final = Struct(">d")
LARGEST_REAL: Final = sys.float_info.max


class Indexed(Protocol):
    """An element of a carrier: the later fields of one item of a list."""

    index: int


L = TypeVar("L", bound=Indexed)


class CodecError(ValueError):
    """What is wrong with bytes, or with a value that cannot be written."""

    offset: int
    """The offset of the malformed part in the value, in bytes."""

    def __init__(self, problem: str, offset: int) -> None:
        super().__init__(f"{problem} at byte {offset}")
        self.offset = offset


class Checks:
    """Checks of numbers. They return the number."""

    __slots__ = ()

    def mistake(self, problem: str) -> NoReturn:
        """Raises the error of a mistake in the current field."""
        raise NotImplementedError

    def oversize(self, problem: str) -> None:
        """Acts on a mistake of size, which leaves the rest readable."""
        self.mistake(problem)

    def out_of_range(self, least: int, most: float) -> None:
        """Acts on a number that is not in its range."""
        self.oversize("out of range")

    def within(self, value: int, least: int, most: float) -> int:
        if not least <= value <= most:
            self.out_of_range(least, most)
        return value

    def non_zero(self, value: int) -> int:
        if value == 0:
            self.mistake("zero")
        return value

    def known(self, value: int, names: type[E]) -> E:
        """Checks a number of a closed enumeration."""
        if isinstance(value, names):
            return value
        try:
            return names(value)
        except ValueError:
            self.mistake("bad enum")


class Reader(Checks):
    """Reads the fields of a value in wire order.

    A structural mistake is raised at once. A mistake of size is kept until `finish`, because a structural one behind it
    decides (D-9).
    """

    __slots__ = ("_at", "_bytes", "_end", "_next", "_oversize")

    def __init__(self, value: bytes) -> None:
        self._bytes = value
        self._end = len(value)  # of the part that is read
        self._next = 0
        self._at = 0  # first byte of the field that was read last
        self._oversize: CodecError | None = None  # the one with the smallest offset

    def mistake(self, problem: str) -> NoReturn:
        raise CodecError(problem, self._at)

    def oversize(self, problem: str) -> None:
        if self._oversize is None or self._at < self._oversize.offset:
            self._oversize = CodecError(problem, self._at)

    def finish(self) -> None:
        if self._oversize is not None:
            raise self._oversize

    @property
    def more(self) -> bool:
        """Whether bytes remain."""
        return self._next < self._end

    def _take(self, size: int) -> bytes:
        self._at = start = self._next
        end = start + size
        if end > self._end:
            self.mistake("truncated")
        self._next = end
        return self._bytes[start:end]

    def u8(self) -> int:
        return self._take(1)[0]

    def u16(self) -> int:
        return int.from_bytes(self._take(2), "big")

    def i32(self) -> int:
        return int.from_bytes(self._take(4), "big", signed=True)

    def i64(self) -> int:
        return int.from_bytes(self._take(8), "big", signed=True)

    def f64(self, least: float, most: float) -> float:
        """Reads a real number. The limits are finite, so NaN and the infinities are out of range."""
        value: float = F64.unpack(self._take(8))[0]
        if not least <= value <= most:
            self.oversize("out of range")
        return value

    # The three most frequent fields are read without `_take`, whose call and slice would double their cost.

    def u32(self) -> int:
        self._at = at = self._next
        self._next = at + 4
        if self._next > self._end:
            self.mistake("truncated")
        return UNPACK_U32(self._bytes, at)[0]

    def u64(self) -> int:
        self._at = at = self._next
        self._next = at + 8
        if self._next > self._end:
            self.mistake("truncated")
        return UNPACK_U64(self._bytes, at)[0]

    def flag(self) -> bool:
        self._at = at = self._next
        self._next = at + 1
        if self._next > self._end:
            self.mistake("truncated")
        value = self._bytes[at]
        if value > 1:
            self.mistake("bad flag")
        return value == 1

    def uuid(self) -> str:
        """Reads 16 bytes as 32 hex digits."""
        return self._take(16).hex()

    def constant(self, value: int, only: int) -> None:
        """Checks a number that can only be one."""
        if value != only:
            self.mistake("bad constant")

    def _span(self, rest: bool) -> bytes:
        """Returns bytes behind their length, or all that remain. The length is compared with what is there (D-1)."""
        at = self._next
        size = self._end - at if rest else self.u32()
        if size > self._end - self._next:
            self.mistake("truncated")
        span = self._take(size)
        self._at = at
        return span

    def blob(self, most: int, rest: bool = False) -> bytes:
        span = self._span(rest)
        if len(span) > most:
            self.oversize("too large")
        return span

    def text(self, most: int, rest: bool = False) -> str:
        span = self.blob(most, rest)
        try:
            return span.decode()
        except UnicodeDecodeError as error:
            self._at = self._next - len(span) + error.start
            self.mistake("bad utf8")

    def route(self, most: int) -> str:
        """Reads a route or selector. Invalid UTF-8 in it is a mistake of size (D-3)."""
        span = self._span(False)
        try:
            if len(span) <= most:
                return span.decode()
        except UnicodeDecodeError:
            pass
        self.oversize("bad route")
        return ""

    def part(self, size: int, most: int, read: Callable[[Reader], T], open: bool = False) -> T:
        """Reads a part of so many bytes. The size was the last field."""
        outer = self._end
        if size > outer - self._next:
            self.mistake("truncated")
        if size > most:
            self.oversize("too large")
        self._end = self._next + size
        value = read(self)
        if self.more and not open:
            self._at = self._next
            self.mistake("trailing")
        self._next, self._end = self._end, outer
        return value

    def items(
        self, count: int | Callable[[], bool], least: int, most: int, most_bytes: int, read: Callable[[Reader], T]
    ) -> tuple[T, ...]:
        """Reads a list. The count in front of it was the last field; a list without one goes on while `count` says so.

        A count is compared with what is there before anything is read (D-2).
        """
        start = self._next
        items: list[T] = []
        if isinstance(count, int):
            at = self._at
            if count > (self._end - start) // least:
                self.mistake("bad count")
            items += (read(self) for _ in range(count))
        else:
            at = start
            while count():
                items.append(read(self))
        if len(items) > most or self._next - start > most_bytes:
            self._at = at
            self.oversize("too large")
        return tuple(items)

    def later(self, items: Sequence[T], read: Callable[[], Sequence[L]]) -> list[tuple[L, T]]:
        """Reads a carrier, and returns each element with the item that it names. The indexes must rise."""
        at = self._next
        carrier = read()
        self._at, least = at, 0
        for element in carrier:
            if not least <= element.index < len(items):
                self.out_of_range(least, len(items) - 1)
                return []
            least = element.index + 1
        return [(element, items[element.index]) for element in carrier]

    def absent(self, value: object) -> None:
        """Checks that the carrier which was read last has no value for a field that an item's variant lacks."""
        if value is not None:
            self.oversize("out of range")


class Writer(Checks):
    """Writes the fields of a value in wire order. The first mistake is raised."""

    __slots__ = ("_field", "_out")

    def __init__(self) -> None:
        self._out = bytearray()
        self._field: tuple[str, str, str] = ("value", "", "")

    def field(self, name: str, limit: str, bytes_limit: str = "") -> Writer:
        """Sets how errors name the field that is written next, its limit, and the limit of a list's size in bytes."""
        self._field = (name, limit, bytes_limit)
        return self

    def _exceeds(self, problem: str) -> NoReturn:
        """Raises an error whose message names the field and its limit, which tell a caller more than an offset."""
        name, limit, _ = self._field
        error = CodecError(problem, len(self._out))
        error.args = (f"{name}: {problem} ({limit})" if limit else f"{name}: {problem}",)
        raise error from None

    def out_of_range(self, least: int, most: float) -> None:
        self._exceeds(f"must be from {least} to {most}")

    def fits(self, size: int, most: int, unit: str = "bytes") -> None:
        """Checks the size of the current field."""
        if size > most:
            self._exceeds(f"{size} {unit}, but at most {max(most, 0)} {unit} fit")

    def mistake(self, problem: str) -> NoReturn:
        raise CodecError(problem, len(self._out))

    def finish(self) -> bytes:
        """Returns what was written."""
        return bytes(self._out)

    def _number(self, value: int, size: int) -> None:
        try:
            self._out += value.to_bytes(size, "big")
        except OverflowError:
            self.out_of_range(0, 256**size - 1)

    def u8(self, value: int) -> None:
        self._number(value, 1)

    def u16(self, value: int) -> None:
        self._number(value, 2)

    def _signed(self, value: int, size: int) -> None:
        try:
            self._out += value.to_bytes(size, "big", signed=True)
        except OverflowError:
            self.out_of_range(-(256**size) // 2, 256**size // 2 - 1)

    def i32(self, value: int) -> None:
        self._signed(value, 4)

    def i64(self, value: int) -> None:
        self._signed(value, 8)

    def f64(self, value: float, least: float, most: float) -> None:
        try:
            finite = math.isfinite(value)
        except TypeError, OverflowError:  # no number, or an int that no float can hold
            finite = False
        if not finite:
            self._exceeds("must be a finite number")
        if float(value) < least:
            self._exceeds(f"must be at least {least}")
        if float(value) > most:
            self._exceeds(f"must be at most {most}")
        self._out += F64.pack(value)

    # The two most frequent fields are written without a call of `_number`.

    def u32(self, value: int) -> None:
        try:
            self._out += value.to_bytes(4, "big")
        except OverflowError:
            self.out_of_range(0, 256**4 - 1)

    def u64(self, value: int) -> None:
        try:
            self._out += value.to_bytes(8, "big")
        except OverflowError:
            self.out_of_range(0, 256**8 - 1)

    def flag(self, value: bool) -> None:
        self._out.append(value)

    def announced(self, wanted: bool, value: object) -> None:
        """Checks that an optional value is there exactly when an earlier field announces it."""
        if wanted != (value is not None):
            self.mistake("missing" if wanted else "not announced")

    def uuid(self, digits: str) -> None:
        try:
            value = bytes.fromhex(digits)
        except ValueError:
            self.mistake("bad uuid")
        if len(value) != 16 or value.hex() != digits:
            self.mistake("bad uuid")
        self._out += value

    def blob(self, value: bytes, most: int, rest: bool = False) -> None:
        self.fits(len(value), most)
        if not rest:
            self.u32(len(value))
        self._out += value

    def text(self, text: str, most: int, rest: bool = False) -> None:
        """Writes a text, which is never changed: one with half a character is a mistake (D-3)."""
        try:
            value = text.encode()
        except UnicodeEncodeError:
            self.mistake("bad utf8")
        except AttributeError:  # such as a customer's number as a group
            self.field(self._field[0], "")._exceeds(f"must be a str, not {type(text).__name__}")
        self.blob(value, most, rest)

    def part(self, size: int, most: int, write: Callable[[Writer, T], None], value: T) -> None:
        """Writes a part behind its length, which takes so many bytes."""
        inner = Writer()
        write(inner, value)
        self.fits(len(inner._out), most)
        self._number(len(inner._out), size)
        self._out += inner._out

    def items(
        self,
        items: Sequence[T],
        most: int,
        most_bytes: int,
        write: Callable[[Writer, T], None],
        flags: bool = False,
    ) -> None:
        """Writes the elements of a list. With flags there is one in front of each, and one that ends the list."""
        start = len(self._out)
        name, _, bytes_limit = self._field  # the items replace it
        self.fits(len(items), most, "items")
        for item in items:
            if flags:
                self.flag(True)
            write(self, item)
        if flags:
            self.flag(False)
        self.field(name, bytes_limit).fits(len(self._out) - start, most_bytes)


RECORD_VALUE_MAX: Final = 0xFFFF
"""What the length of a record can say."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Codec(Generic[T]):
    """Writes and reads values of one type. Both raise CodecError."""

    write: Callable[[Writer, T], None]
    read: Callable[[Reader], T]
    open: bool = False
    """Bytes after the last field are ignored. Otherwise they are an error."""

    def encode(self, value: T) -> bytes:
        w = Writer()
        self.write(w, value)
        encoded = w.finish()
        if len(encoded) > RECORD_VALUE_MAX:
            w.field("record", "record_value_max").fits(len(encoded), RECORD_VALUE_MAX)
        return encoded

    def decode(self, value: bytes) -> T:
        r = Reader(value)
        decoded = r.part(len(value), len(value), self.read, self.open)
        r.finish()
        return decoded


def cut_text(text: str, most: int) -> str:
    """Returns as many whole characters of a text as fit into so many bytes."""
    return text.encode()[:most].decode(errors="ignore")


SURROGATE: Final = re.compile("[\ud800-\udfff]")


def fit_text(text: str, limit: int) -> str:
    """Returns text as valid UTF-8 of at most limit bytes, cut at a character boundary."""
    return cut_text(SURROGATE.sub("\ufffd", text[:limit]), limit)


@dataclass(frozen=True, slots=True)
class Refusal:
    """An error response of the broker."""

    code: int | None
    """It is None if the response has no code."""
    message: str
    """Text for people."""


def read_refusal(value: bytes, forms: Sequence[tuple[int, bool]], most: int) -> Refusal | None:
    """Reads a refusal: the first form that fits, which is a first byte and whether a code follows.

    None when no form does or the message is no text. The message is cut to so many bytes.
    """
    for status, coded in forms:
        start = 9 if coded else 5
        size = int.from_bytes(value[start - 4 : start], "big")
        if value[:1] != bytes([status]) or len(value) < start or size != len(value) - start:
            continue
        try:
            message = cut_text(value[start:].decode(), most)
        except UnicodeDecodeError:
            return None
        return Refusal(int.from_bytes(value[1:5], "big") if coded else None, message)
    return None


@dataclass(frozen=True, slots=True)
class Record:
    """One record of a transport message."""

    type: int
    value: bytes


ESCAPE: Final = 0xFF
"""First byte of a type that takes three bytes."""


def encode_record(type: int, value: bytes) -> bytes:
    """Returns a record: its header and its value."""
    head = type.to_bytes(1, "big") if type < ESCAPE else b"\xff" + type.to_bytes(2, "big")
    return head + len(value).to_bytes(2, "big") + value


def split_records(message: bytes, most: int) -> list[Record]:
    """Splits a transport message into its 1 to `most` records. All are checked before any is returned."""
    records: list[Record] = []
    at = 0
    while at < len(message) or not records:
        wide = message[at : at + 1] == b"\xff"
        start = at + (5 if wide else 3)
        head = message[at:start]
        if wide and len(head) >= 3 and head[1] == 0 and head[2] < ESCAPE:
            raise CodecError("bad record", at)
        end = start + int.from_bytes(head[-2:], "big")
        if len(head) < start - at or end > len(message) or len(records) == most:
            raise CodecError("bad frame", at)
        records.append(Record(int.from_bytes(head[1:3] if wide else head[:1], "big"), message[start:end]))
        at = end
    return records
