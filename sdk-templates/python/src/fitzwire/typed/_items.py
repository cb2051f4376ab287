"""What typed handles return."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from datetime import datetime
from functools import cached_property
from typing import Generic, Literal, TypeVar

import fitzwire

from .._base.failures import show_key
from .._values.codec import Payload

T = TypeVar("T")


@dataclass(frozen=True)
class Job(fitzwire.QueueJobRecord, Generic[T]):
    """A job's record, with its result decoded."""

    result: T | None  # pyright: ignore[reportIncompatibleVariableOverride]
    """It is None unless the job has completed with a result, and the handle has a result type."""


@dataclass(frozen=True, kw_only=True)
class Entry(Generic[T]):
    """The value of a key, with the fields of `fitzwire.KvEntry`."""

    value: T
    version: int
    expires_at: datetime | None
    attachment: fitzwire.Attachment | None


class Item(Generic[T]):
    """One item of a loop. It is decoded on first use, so that a bad one does not end the loop."""

    def __init__(self, decode: Callable[[], T]) -> None:
        self._decode = decode

    @cached_property
    def value(self) -> T:
        """The decoded body. It raises `fitzwire.PayloadError` if this item does not decode."""
        return self._decode()


class Record(Item[T]):
    """A stream record."""

    def __init__(self, payload: Payload[T], raw: fitzwire.StreamRecord) -> None:
        super().__init__(lambda: payload.decode(raw.body, "stream.read", f"offset {raw.offset}", raw.route))
        self.route: str = raw.route
        self.offset: int = raw.offset
        self.raw: fitzwire.StreamRecord = raw
        """The untyped record, with its position, time, type and headers."""

    @property
    def cursor(self) -> str:
        """The string to store. As the option `cursor`, it continues after this record."""
        return self.raw.cursor


class Pair(Item[T]):
    """A key with its value."""

    def __init__(self, payload: Payload[T], raw: fitzwire.KvPair) -> None:
        super().__init__(lambda: payload.decode(raw.value, "kv.view", f"key {show_key(raw.key)}"))
        self.key: bytes = raw.key
        self.raw: fitzwire.KvPair = raw
        """The untyped pair, with its attachment."""


class Change(Item[T | None]):
    """A key that was written or deleted. The value of a deleted key is None."""

    def __init__(self, payload: Payload[T], raw: fitzwire.KvChange) -> None:
        super().__init__(
            lambda: None if raw.deleted else payload.decode(raw.value, "kv.changes", f"key {show_key(raw.key)}")
        )
        self.key: bytes = raw.key
        self.deleted: bool = raw.deleted
        self.raw: fitzwire.KvChange = raw
        """The untyped change, with its attachment."""


class Published(Item[T]):
    """A notice. Its `kind` tells it from a `fitzwire.NoticeGap`."""

    kind: Literal["notice"] = "notice"

    def __init__(self, payload: Payload[T], raw: fitzwire.Notice) -> None:
        super().__init__(lambda: payload.decode(raw.body, "notice.subscribe", "the notice", raw.route))
        self.route: str = raw.route
        self.raw: fitzwire.Notice = raw
        """The untyped notice."""
