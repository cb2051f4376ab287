"""Headers of messages, records and calls. Each domain has a class of its own for them, with the same layout."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Final, Protocol, TypeVar

from .._core.method import encode_pairs
from .._core.options import size_of
from .._gen.bounds import QUEUE_HEADER_NAME_BYTES_MAX

HEADER_BYTES: Final = 8
"""What the wire adds to the name and the value of a header."""


class Header(Protocol):
    key: str
    value: str


H = TypeVar("H", bound=Header)


def encode_headers(kind: Callable[..., H], headers: Mapping[str, str]) -> tuple[H, ...] | None:
    """Checks a caller's headers. Without any it returns None, which leaves the field off the wire."""
    return tuple([kind(key=key, value=value) for key, value in encode_pairs("headers", headers)]) or None


def decode_headers(headers: Sequence[Header] | None) -> dict[str, str]:
    return {one.key: one.value for one in headers} if headers else {}


def headers_size(headers: Sequence[Header] | None) -> float:
    """Returns the bytes of headers as encoded, without their count."""
    return sum(HEADER_BYTES + size_of(one.key) + size_of(one.value) for one in headers) if headers else 0


def merged(kind: Callable[..., H], own: Sequence[H] | None, added: Iterable[Header]) -> tuple[H, ...]:
    """Returns a caller's own headers, and the added ones whose names they lack."""
    names = {one.key for one in own or ()}
    return (*(own or ()), *(kind(key=one.key, value=one.value) for one in added if one.key not in names))


def within(headers: Sequence[Header], most: int, most_bytes: float) -> bool:
    """Whether headers keep the limits of their domain."""
    names_fit = all(size_of(one.key) <= QUEUE_HEADER_NAME_BYTES_MAX for one in headers)
    return names_fit and len(headers) <= most and headers_size(headers) <= most_bytes
