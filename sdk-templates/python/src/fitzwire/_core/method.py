"""What generated methods are made of: conversions between public and wire values, and the pager."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from enum import IntEnum
from math import ceil
from types import MappingProxyType
from typing import TYPE_CHECKING, Any, Final, Generic, Self, TypeAlias, TypeVar, cast

from .._base.clock import Seconds
from .._base.failures import invalid, naming, violation
from .._base.operation import Operation
from .options import check_seconds, check_span, check_type, whole_units

if TYPE_CHECKING:
    from .engine import Engine

T = TypeVar("T")
E = TypeVar("E", bound=IntEnum)
Request = TypeVar("Request")
Reply = TypeVar("Reply")

Instant: TypeAlias = datetime
"""A point in time. It needs a time zone."""

NO_ENTRIES: Final[Mapping[str, str]] = MappingProxyType({})

EPOCH: Final = datetime(1970, 1, 1, tzinfo=UTC)
MILLISECOND: Final = timedelta(milliseconds=1)
SECOND_MS: Final = 1000
U64_MAX: Final = (1 << 64) - 1
LAST_INSTANT_MS: Final = (datetime.max.replace(tzinfo=UTC) - EPOCH) // MILLISECOND


def encode_id(name: str, value: int | str) -> int:
    """Returns an ID that is given as a number, or as the decimal string that JSON or a URL has made of it."""
    if not isinstance(value, str):
        return value  # the codec checks it
    # int alone would take " 7", "1_0" and the digits of other scripts.
    if value.isascii() and value.isdigit() and len(value) <= len(str(U64_MAX)) and int(value) <= U64_MAX:
        return int(value)
    raise invalid(f"{name} must be an ID: an int from 0 to 2^64 - 1 or its decimal string, not {value[:40]!r}")


def encode_duration(name: str, value: Seconds | timedelta, unit_ms: int) -> int:
    """Returns a duration in the unit of its field, without rounding."""
    if value == 0:  # the default, for every entry of a batch
        return 0
    return check_seconds(name, value, 0, None) if unit_ms == SECOND_MS else whole_units(name, value, unit_ms)


def encode_rounded_ms(name: str, value: Seconds | timedelta, most: Seconds) -> int:
    """Rounds a duration up to milliseconds."""
    seconds = check_span(name, value, most)
    # Rounding to 100 ns first removes the noise of floats, even at a year: 0.1 + 0.2 is 300 ms.
    return max(ceil(round(seconds * SECOND_MS, 4)), int(seconds > 0))


def encode_split(name: str, value: Seconds | timedelta, most: int = U64_MAX) -> tuple[int | None, int | None]:
    """Rounds a duration up to milliseconds, and returns its whole seconds and the remainder. None stands for zero."""
    if value == 0:  # the default, for every entry of a batch
        return None, None
    seconds, fraction = divmod(encode_rounded_ms(name, value, most), SECOND_MS)
    return seconds or None, fraction or None


def encode_instant(name: str, value: datetime) -> int:
    """Returns a point in time as Unix milliseconds."""
    check_type(name, value, datetime)
    if value.utcoffset() is None or value < EPOCH:
        raise invalid(f"{name} must have a time zone and not be before 1970, not {value}")
    return (value - EPOCH) // MILLISECOND


def decode_instant(unix_ms: int) -> datetime:
    """Returns a point in time in UTC, or the last one that Python can hold."""
    return EPOCH + min(unix_ms, LAST_INSTANT_MS) * MILLISECOND


def encode_word(name: str, word: str, members: type[E]) -> E:
    by_word = {decode_word(member): member for member in members}
    if word not in tuple(by_word):
        raise invalid(f"{name} must be one of {', '.join(by_word)}, not {word!r}")
    return by_word[word]


def decode_word(member: IntEnum) -> Any:
    """Returns the word of an enumeration value. Its type is the Literal that the generated caller declares."""
    return member.name.lower()


def encode_route(parse: Callable[[T, str], object], grammar: T, text: str) -> str:
    """Checks a route or selector that the connection core does not check."""
    try:
        parse(grammar, text)
    except ValueError as error:
        raise invalid(error) from None
    return text


def encode_items(name: str, items: Iterable[T]) -> Iterable[T]:
    """Rejects a string in place of a list, which would otherwise be sent character by character."""
    if isinstance(items, str | bytes):
        raise invalid(f"{name} must be a list, not {type(items).__name__}")
    return items


def encode_pairs(name: str, entries: Mapping[str, str]) -> Iterable[tuple[str, str]]:
    if entries is NO_ENTRIES or entries == {}:  # the defaults, spared the slow check for a Mapping
        return ()
    check_type(name, entries, Mapping)
    for key, value in entries.items():
        check_type(f"a key of {name}", key, str)
        check_type(f"{name}[{key!r}]", value, str)
    return sorted(entries.items())


class Pages(Generic[Request, Reply]):
    """Yields the replies of a listing. It sends each request when the loop asks for the next page."""

    def __init__(
        self,
        engine: Engine,
        op: Operation[Request, Reply],
        request: Request,
        *,
        cursor: str,
        more: Callable[[Reply], bool],
        following: Callable[[Reply], object],
    ) -> None:
        """cursor names the request field that takes what following returns for the previous page."""
        self._engine = engine
        self._op = op
        self._request = request
        self._cursor = cursor
        self._more = more
        self._following = following
        self._page: Reply | None = None

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> Reply:
        if self._page is not None:
            self._advance(self._page)
        self._page = await self._engine.ask(self._op, self._request)
        return self._page

    def _advance(self, page: Reply) -> None:
        if not self._more(page):
            raise StopAsyncIteration
        following = self._following(page)
        if following in (None, "", getattr(self._request, self._cursor)):
            with naming(self._op, self._op.subject(self._request)):
                raise violation("the page cursor does not advance")
        self._request = replace(cast(Any, self._request), **{self._cursor: following})
