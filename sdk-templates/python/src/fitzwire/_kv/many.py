"""Reads several keys from one snapshot (K-38)."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

from .._base.failures import violation
from .._core.engine import Engine
from .._core.method import encode_items
from .._core.options import check_type, size_of
from .._core.session import check
from .._core.window import Data, bytes_of
from .._durable.transaction import Transaction
from .._gen import kv as wire
from .._gen.bounds import KV_SCAN_PAGE_MAX
from .._transfer.bodies import payloads_of
from .entry import KvEntry, check_sizes, entry_of
from .transaction import begin

# What GET_MANY adds to its route, with a transaction, and to each key.
REQUEST_BYTES: Final = 17
KEY_BYTES: Final = 4


async def read_keys(engine: Engine, route: str, keys: Iterable[Data]) -> list[KvEntry | None]:
    """Sends one GET_MANY, and reads all keys in a transaction if they or their entries do not fit it."""
    op = wire.KV_GET_MANY
    with engine.operating(op, route):
        check(op, route)
        check_type("keys", keys, Iterable)
        named = [wire.KvNamedKey(key=bytes_of(key, "key")) for key in encode_items("keys", keys)]
        check_sizes(route, max((one.key for one in named), key=len, default=b""), b"")
        request = request_from(engine, route, named, 0, None)
        if len(request.keys) == len(named):
            reply = checked(request, await engine.exchange(op, request))
            if len(reply.entries) == len(named):
                return await entries_of(engine, route, reply)
        transaction = Transaction(engine, op, route)
        try:
            tx = await begin(transaction, wire.KvTxMode.READ_ONLY)
            entries: list[KvEntry | None] = []
            while len(entries) < len(named):
                request = request_from(engine, route, named, len(entries), tx)
                entries += await entries_of(engine, route, checked(request, await transaction.ask(op, request)))
            return entries
        finally:
            transaction.end()


def request_from(
    engine: Engine, route: str, keys: list[wire.KvNamedKey], start: int, tx: int | None
) -> wire.KvGetManyRequest:
    """Returns a request for as many keys from an index on as fit, and at least one if there is any."""
    room = engine.request_max - REQUEST_BYTES - size_of(route)
    fitting: list[wire.KvNamedKey] = []
    for one in keys[start : start + KV_SCAN_PAGE_MAX]:
        room -= KEY_BYTES + len(one.key)
        if room < 0 and fitting:
            break
        fitting.append(one)
    return wire.KvGetManyRequest(route=route, keys=tuple(fitting), tx=tx)


def checked(request: wire.KvGetManyRequest, reply: wire.KvGetManyReply) -> wire.KvGetManyReply:
    if len(reply.entries) > len(request.keys) or (request.keys and not reply.entries):
        raise violation(f"{len(reply.entries)} entries for {len(request.keys)} keys")
    return reply


async def entries_of(engine: Engine, route: str, reply: wire.KvGetManyReply) -> list[KvEntry | None]:
    return [
        await entry_of(engine, route, found, payloads_of(reply.files, index)) if found.version else None
        for index, found in enumerate(reply.entries)
    ]
