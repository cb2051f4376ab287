"""Large values of steps, signals and results, which travel as files (Q-218, Q-219).

A record with a field of bytes such as `value` names the file in `value_file`.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from dataclasses import replace
from typing import TYPE_CHECKING, Any, Final, Protocol, TypeAlias, TypeVar, cast

from .._base.error import FitzError
from .._base.failures import invalid, naming, own_refusal
from .._base.operation import Operation
from .._core.session import encode
from .._gen.bounds import QUEUE_RESULT_BYTES_MAX, QUEUE_VALUE_BYTES_MAX
from .._gen.defaults import RETRY_ATTEMPTS, RETRY_BACKOFF
from .attachment import Attachment
from .bodies import NO_ID
from .files import read, upload
from .link import DOWNLOAD

if TYPE_CHECKING:
    from .._core.engine import Engine

Q = TypeVar("Q")
A = TypeVar("A")

Repeat: TypeAlias = Callable[[FitzError], Awaitable[None]]
"""Gets the error of an upload. It returns when the upload is to be repeated, or raises."""

UPLOAD_AGAIN: Final = ("attachment.not_found", "attachment.full")
"""What a request gets if the file that it names is gone or was not kept."""


class ValueFile(Protocol):
    """Names a large value. It has the same layout in every domain."""

    id: str
    size: int


def check_value(what: str, value: bytes) -> None:
    if len(value) > QUEUE_VALUE_BYTES_MAX:
        raise invalid(f"{what} has at most {QUEUE_VALUE_BYTES_MAX} bytes (queue_value_bytes_max), not {len(value)}")


def is_large(value: bytes) -> bool:
    return len(value) > QUEUE_RESULT_BYTES_MAX


async def upload_value(engine: Engine, route: str, value: bytes, repeat: Repeat | None = None) -> Attachment:
    """Stores a large value as a file. Without repeat it tries once."""
    while True:
        try:
            return await upload(engine, route, value, is_body=True, is_value=True)
        except FitzError as error:
            if repeat is None:
                raise
            await repeat(error)


async def send_value(
    engine: Engine,
    route: str,
    value: bytes,
    send: Callable[[Attachment], Awaitable[A]],
    repeat: Repeat | None = None,
    part: int | None = None,
) -> A:
    """Uploads a large value and sends the request that names it, and does both again if the file is rejected.

    Without repeat it does so only a few times. part is the index of the commit's part that names the file.
    """
    attempt = 0
    while True:
        file, attempt = await upload_value(engine, route, value, repeat), attempt + 1
        try:
            return await send(file)
        except FitzError as error:
            if error.part != part or error.code not in (*UPLOAD_AGAIN, "attachment.bad_request"):
                raise
            if attempt == 1 and error.code == "attachment.not_found":
                continue
            if repeat is not None:
                await repeat(error)
            elif error.code in UPLOAD_AGAIN and attempt < RETRY_ATTEMPTS:
                await engine.pause(engine.delay(RETRY_BACKOFF, attempt - 1))
            else:
                raise


async def ask_uploading(
    engine: Engine,
    op: Operation[Q, A],
    request: Q,
    field: str,
    file: Callable[..., ValueFile],
    ask: Callable[[Q], Awaitable[A]],
    repeat: Repeat | None = None,
) -> A:
    """Passes a request to ask, with a file in place of a large value in its field. file is the class that names it.

    If the reply names the same file, it gets the value instead, which saves a download.
    """
    value: bytes = getattr(request, field)
    if not is_large(value):
        return await ask(request)

    def with_file(id: str) -> Q:
        return replace(cast(Any, request), **{field: b"", f"{field}_file": file(id=id, size=len(value))})

    async def send(uploaded: Attachment) -> A:
        reply = await ask(with_file(uploaded.id))
        named: ValueFile | None = getattr(reply, f"{field}_file", None)
        return with_value(reply, field, value) if named is not None and named.id == uploaded.id else reply

    with naming(op, route := op.subject(request)):
        encode(op, with_file(NO_ID))  # an invalid request uploads nothing
        check_value("a value", value)
        return await send_value(engine, route, value, send, repeat)


def with_value(record: A, field: str, value: bytes) -> A:
    return replace(cast(Any, record), **{field: value, f"{field}_file": None})


async def fetch_value(engine: Engine, route: str, file: ValueFile) -> bytes:
    """Reads a large value into memory."""
    if not 0 < file.size <= QUEUE_VALUE_BYTES_MAX:
        with naming(DOWNLOAD, route):
            raise own_refusal("attachment.corrupt", f"a large value cannot have {file.size} bytes")
    return b"".join([block async for block in read(engine, route, Attachment(file.id, file.size), is_body=True)])


async def fetched(engine: Engine, route: str, record: A, field: str) -> A:
    """Returns a record, or a copy whose field has the large value that the record names."""
    file: ValueFile | None = getattr(record, f"{field}_file")
    return record if file is None else with_value(record, field, await fetch_value(engine, route, file))


def is_failed_fetch(error: FitzError) -> bool:
    """Whether the error of a read is that of a value's file, and not of the request that has named it."""
    return error.operation == DOWNLOAD.name
