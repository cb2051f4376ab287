"""Reads and writes one key with one request (K-35)."""

from __future__ import annotations

from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from typing import Final, TypeVar

from .._base.clock import Seconds
from .._base.operation import OneWay
from .._core.engine import Engine
from .._core.method import SECOND_MS, decode_instant, encode_rounded_ms
from .._core.options import check_number, size_of
from .._core.session import check, encode
from .._core.window import Data, bytes_of
from .._durable.writing import write
from .._gen import kv as wire
from .._gen.bounds import KV_KEY_BYTES_MAX, KV_TTL_MS_MAX, KV_VALUE_BYTES_MAX
from .._transfer.attachment import Attachment
from .._transfer.bodies import Item, Payloads, RequestDraft, body_of, may_need_files, payloads_of, upload_large_bodies

Q = TypeVar("Q", bound=wire.KvWriteRequest | wire.KvPutRequest | wire.KvInsertRequest)

# The requests under the names by which errors and hooks know them.
GET: Final = replace(wire.KV_READ, name="kv.get")
WRITES: Final = {
    wire.KvVerb.PUT: replace(wire.KV_WRITE, name="kv.put"),
    wire.KvVerb.INSERT: replace(wire.KV_WRITE, name="kv.insert"),
    wire.KvVerb.REMOVE: replace(wire.KV_WRITE, name="kv.delete"),
}


@dataclass(frozen=True, slots=True, kw_only=True)
class KvEntry:
    """The value of a key, with its version."""

    value: bytes
    version: int
    """Changes with every write of the key, and never repeats, even after a delete. It is never 0."""
    expires_at: datetime | None = None
    """When the key expires on the broker's clock, in UTC. None if it has no time to live."""
    attachment: Attachment | None = None
    """The payload that was stored with the value."""


def ttl_ms(ttl: Seconds | timedelta | None) -> int | None:
    """Rounds a time to live up to milliseconds. Zero is none."""
    return None if ttl is None else encode_rounded_ms("ttl", ttl, KV_TTL_MS_MAX // SECOND_MS) or None


def condition(name: str, number: int | None) -> int | None:
    """Checks an expected version or offset. Zero is a condition like any other."""
    return None if number is None else check_number(name, number, 0, None)


def check_sizes(route: str, key: bytes, value: bytes) -> None:
    """Applies the limits of a transaction's put, which the layouts of WRITE and COMMIT leave to the broker."""
    if len(key) + len(value) > min(KV_KEY_BYTES_MAX, KV_VALUE_BYTES_MAX - size_of(route)):
        encode(wire.KV_PUT, wire.KvPutRequest(tx=0, route=route, key=key, value=value))


def value_item(route: str, key: bytes, value: bytes, attachment: Attachment | None) -> Item:
    return Item(route, value, KV_VALUE_BYTES_MAX - size_of(route) - len(key), attachment)


async def upload_large_value(engine: Engine, op: OneWay[Q], attachment: Attachment | None, request: Q) -> Q:
    """Is `upload_large_bodies` for a request that writes one key."""
    if not may_need_files(request.value, attachment):
        check_sizes(request.route, request.key, request.value)
        return request

    def check_request(built: Q) -> None:
        check_sizes(built.route, built.key, built.value)
        encode(op, built)

    check(op, request.route)
    draft = RequestDraft(
        items=[value_item(request.route, request.key, request.value, attachment)],
        file=wire.KvFile,
        build=lambda bodies, files: replace(request, value=bodies[0], files=files),
        check=check_request,
    )
    return await upload_large_bodies(engine, draft)


async def read_key(engine: Engine, route: str, key: Data) -> KvEntry | None:
    with engine.operating(GET, route):
        reply = await engine.exchange(GET, wire.KvReadRequest(route=route, key=bytes_of(key, "key")))
        if reply.row is None:
            return None
        found = wire.KvFoundEntry(version=reply.row.version, value=reply.row.value, expires_at=reply.expires_at or 0)
        return await entry_of(engine, route, found, payloads_of(reply.files))


async def entry_of(engine: Engine, route: str, found: wire.KvFoundEntry, payloads: Payloads) -> KvEntry:
    """Returns a present key's entry, after fetching its value if that is large."""
    value = await body_of(engine, route, found.value, payloads)
    expires_at = decode_instant(found.expires_at) if found.expires_at else None
    return KvEntry(value=value, version=found.version, expires_at=expires_at, attachment=payloads.attachment)


async def write_key(
    engine: Engine,
    verb: wire.KvVerb,
    route: str,
    key: Data,
    value: Data,
    *,
    buffered: bool,
    ttl: Seconds | timedelta | None = None,
    if_version: int | None = None,
    attachment: Attachment | None = None,
    holder: str | None = None,
) -> int:
    """Sends WRITE, and returns the key's new version."""
    op = WRITES[verb]
    with engine.operating(op, route):
        request = wire.KvWriteRequest(
            route=route,
            key=bytes_of(key, "key"),
            value=bytes_of(value, "value"),
            verb=verb,
            sync=not buffered,
            wait=0,
            ttl=ttl_ms(ttl),
            if_version=condition("if_version", if_version),
            holder=holder,
        )
        request = await upload_large_value(engine, op, attachment, request)

        def request_for(wait: int) -> wire.KvWriteRequest:
            request.wait = wait
            return request

        return (await write(engine, op, request_for)).version
