from __future__ import annotations

import re
from collections.abc import AsyncIterable, Awaitable, Iterable
from dataclasses import dataclass
from typing import Final, Protocol, TypeAlias

from .._base.failures import invalid
from .._core.options import check_number, check_type

ID: Final = re.compile("[0-9a-f]{32}")


@dataclass(frozen=True, slots=True)
class Attachment:
    """A payload of any size that the broker holds. `Client.upload` makes one, and a message, value or record can carry
    it.
    """

    id: str
    """Names the payload in 32 hex digits. Any client of the same tenant that knows it can read the payload."""
    size: int
    """The length in bytes. It is 0 for the attachment of a call, whose length is not known in advance."""


class Readable(Protocol):
    """A binary file, blocking or async."""

    def read(self, size: int, /) -> bytes | Awaitable[bytes]: ...


class Writable(Protocol):
    """A binary file, blocking or async, or an `asyncio.StreamWriter`."""

    def write(self, data: bytes, /) -> object: ...


Content: TypeAlias = bytes | bytearray | memoryview | Readable | AsyncIterable[bytes] | Iterable[bytes]
"""The source of an attachment."""


def check_attachment(attachment: Attachment) -> Attachment:
    check_type("attachment", attachment, Attachment)
    check_type("the id of an attachment", attachment.id, str)
    check_number("the size of an attachment", attachment.size, 0, (1 << 64) - 1)
    if not ID.fullmatch(attachment.id):
        raise invalid("the id of an attachment must be 32 lowercase hex digits")
    return attachment
