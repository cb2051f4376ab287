"""The records that appends and commits store in streams."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Final, TypeAlias

from .._core.options import check_type, size_of
from .._core.window import Data, bytes_of
from .._gen import stream as wire
from .._gen.bounds import STREAM_RECORD_BYTES_MAX
from .._gen.commit import CommitPartAppend
from .._transfer.attachment import Attachment
from .._transfer.bodies import Item
from .headers import encode_headers, headers_size

NewRecord: TypeAlias = wire.StreamNewRecord | CommitPartAppend

APPEND: Final = replace(wire.STREAM_APPEND_BATCH, name=wire.STREAM_APPEND.name)
"""APPEND_BATCH under the name by which errors and hooks know it."""


@dataclass(frozen=True, slots=True)
class StreamEntry:
    """A record that is to be appended. A string is stored as UTF-8."""

    body: Data
    metadata: Data = b""
    type: str = ""
    """The record's type, by which readers and consumers can filter."""
    headers: Mapping[str, str] = field(default_factory=dict[str, str], hash=False)
    """Strings that readers and consumers get with the record: at most 24 (stream_headers_max), and 3 KiB in all."""

    if TYPE_CHECKING:

        def __init__(
            self,
            body: Data,
            metadata: Data | None = ...,
            type: str | None = ...,
            headers: Mapping[str, str] | None = ...,
        ) -> None: ...

    def __post_init__(self) -> None:
        if self.metadata is None:  # pyright: ignore[reportUnnecessaryComparison]
            object.__setattr__(self, "metadata", b"")
        if self.type is None:  # pyright: ignore[reportUnnecessaryComparison]
            object.__setattr__(self, "type", "")
        if self.headers is None:  # pyright: ignore[reportUnnecessaryComparison]
            object.__setattr__(self, "headers", {})


def new_record(entry: StreamEntry) -> wire.StreamNewRecord:
    check_type("entry", entry, StreamEntry)
    check_type("type", entry.type or "", str)
    return wire.StreamNewRecord(
        metadata=bytes_of(entry.metadata, "metadata"),
        body=bytes_of(entry.body),
        discriminator=entry.type or "",
        headers=None if entry.headers == {} else encode_headers(wire.StreamHeader, entry.headers),
    )


def record_item(route: str, record: NewRecord, attachment: Attachment | None) -> Item:
    """Describes a record, whose body shares its limit with the route, the metadata and the headers (S-81)."""
    beside = size_of(route) + len(record.metadata) + headers_size(record.headers)
    return Item(route, record.body, STREAM_RECORD_BYTES_MAX - beside, attachment)
