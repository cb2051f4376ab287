"""The keyword options of the untyped methods, which handles pass on. A test compares them with the signatures."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from datetime import datetime, timedelta
from typing import TypeAlias, TypedDict

from fitzwire import Attachment, QueueParent, Seconds, StreamConsumerOrder, StreamConsumerStart

from .._core.window import Data
from .._transfer.attachment import Content, Writable

Duration: TypeAlias = Seconds | timedelta


class Delete(TypedDict, total=False):
    buffered: bool | None


class Append(Delete, total=False):
    attachment: Attachment | None


class Set(Append, total=False):
    ttl: Duration | None
    if_version: int | None


class SendMany(Delete, total=False):
    key: str | None
    sequence: int | None
    key_lifetime: Duration | None
    parent: QueueParent | None
    allow_failure: bool | None


class Send(SendMany, Append, total=False):
    delay: Duration | None
    headers: Mapping[str, str] | None
    max_attempts: int | None
    expires_after: Duration | None
    priority: int | None
    group: str | None
    unique: str | None
    replace: bool | None
    keep_finished: Duration | None
    default_keep_finished: Duration | None
    run_at: datetime | None


class Handling(TypedDict, total=False):
    concurrency: int | None
    reservation: Duration | None
    prefetch: int | None
    timeout: Duration | None
    traces: bool | None


class Consume(Handling, total=False):
    attachments: bool | None
    complete_on_return: bool | None
    stop_when_stuck: bool | None


class ConsumeStream(Handling, total=False):
    order: StreamConsumerOrder | None
    start: StreamConsumerStart | None
    since: datetime | None
    types: Iterable[str] | None
    except_types: Iterable[str] | None
    type_prefix: str | None
    window: int | None


class Read(TypedDict, total=False):
    cursor: str | None
    from_: int | None
    types: Sequence[str] | None
    except_types: Sequence[str] | None
    type_prefix: str | None
    page_size: int | None
    from_end: bool | None
    since: datetime | None
    data_id: int | None
    fail_on_removed: bool | None
    skip_removed: bool | None


class Scan(TypedDict, total=False):
    prefix: Data | None
    start: Data | None
    end: Data | None
    reverse: bool | None
    page_size: int | None


class Subscribe(TypedDict, total=False):
    buffer: int | None
    no_echo: bool | None


class Call(TypedDict, total=False):
    timeout: Duration | None
    upload: Content | None
    download: Writable | None
    headers: Mapping[str, str] | None


class Serve(TypedDict, total=False):
    concurrency: int | None
    attachments: bool | None
