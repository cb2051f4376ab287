from __future__ import annotations

from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager
from dataclasses import dataclass, replace
from datetime import timedelta
from functools import partial
from typing import Final

from .._base.clock import Seconds
from .._base.failures import failure, naming, violation
from .._base.opening import Opening
from .._base.operation import Named
from .._core.options import check_number
from .._core.registration import Source
from .._core.session import check
from .._core.subscription import NoticeSubscription, decoders, subscribe
from .._core.window import Data, bytes_of
from .._durable.transaction import Transaction, transacting
from .._gen import kv as wire
from .._gen.bounds import KV_SCAN_PAGE_MAX, OBS_VIEW_ITEMS_MAX
from .._gen.defaults import SUBSCRIPTION_BUFFER
from .._gen.kv_methods import KvMethods
from .._gen.names import OperationName
from .._gen.routes import KV_ROUTES
from .._gen.session import Capability
from .._transfer.attachment import Attachment, check_attachment
from .._transfer.bodies import body_of, payloads_of
from .entry import WRITES, KvEntry, read_key, upload_large_value, write_key

VIEW: Final[OperationName] = "kv.view"
UPDATE: Final[OperationName] = "kv.update"
KV_VIEW: Final = Named(name=VIEW, domain=wire.KV_BEGIN.domain)
KV_UPDATE: Final = Named(name=UPDATE, domain=wire.KV_BEGIN.domain)

HINTS: Final = Source(wire.KV_FEED, decoders(wire.KV_NOTIFY, KV_ROUTES))


@dataclass(frozen=True, slots=True)
class KvPair:
    """A key with its value."""

    key: bytes
    value: bytes
    attachment: Attachment | None = None
    """The payload that was stored with the value."""


@dataclass(frozen=True, slots=True)
class KvChange:
    """A key that has another value than before, or none any more."""

    key: bytes
    value: bytes
    """Empty when the key is deleted."""
    deleted: bool = False
    attachment: Attachment | None = None
    """The payload that was stored with the value."""


class KvTransaction:
    """A transaction while its block runs. Its operations run one after the other.

    `put`, `delete` and `delete_range` return when the request is sent, so that many of them cost one round trip. When a
    write fails or is cancelled, the operations behind it and the end of the block fail, also when the block has caught
    the error, and nothing is committed (K-32).
    """

    def __init__(self, transaction: Transaction, id: int) -> None:
        self._tx = transaction
        self._route = transaction.route
        self._id = id
        self._engine = transaction.session.engine

    async def get(self, key: Data) -> bytes | None:
        """Returns the value of a key, None when it is absent."""
        with naming(self._tx.op, self._route):
            reply = await self._get(key)
            if reply.value is None:
                return None
            return await body_of(self._engine, self._route, reply.value, payloads_of(reply.files))

    async def attachment(self, key: Data) -> Attachment | None:
        """Returns the attachment of a key, or None if it is absent or has none. It fetches no large value."""
        with naming(self._tx.op, self._route):
            return payloads_of((await self._get(key)).files).attachment

    async def _get(self, key: Data) -> wire.KvGetReply:
        request = wire.KvGetRequest(tx=self._id, route=self._route, key=bytes_of(key, "key"))
        return await self._tx.ask(wire.KV_GET, request)

    async def put(self, key: Data, value: Data) -> None:
        """Sets the value of a key."""
        with self._tx.writing():
            await self._put(key, value, None)

    async def put_attachment(self, key: Data, value: Data, attachment: Attachment) -> None:
        """Is `put` with a payload from `Client.upload`."""
        with self._tx.writing():
            await self._put(key, value, check_attachment(attachment))

    async def _put(self, key: Data, value: Data, attachment: Attachment | None) -> None:
        key, value = bytes_of(key, "key"), bytes_of(value, "value")
        request = wire.KvPutRequest(tx=self._id, route=self._route, key=key, value=value)
        await self._tx.write(wire.KV_PUT, request, partial(upload_large_value, self._engine, wire.KV_PUT, attachment))

    async def insert(self, key: Data, value: Data) -> None:
        """Sets the value of a key that is absent. Otherwise it raises `kv.key_exists`, and the transaction goes on."""
        with self._tx.writing():
            key, value = bytes_of(key, "key"), bytes_of(value, "value")
            request = wire.KvInsertRequest(tx=self._id, route=self._route, key=key, value=value)
            await self._tx.ask(wire.KV_INSERT, request, partial(upload_large_value, self._engine, wire.KV_INSERT, None))

    async def delete(self, key: Data) -> None:
        """Removes a key, if it is present."""
        with self._tx.writing():
            request = wire.KvDeleteRequest(tx=self._id, route=self._route, key=bytes_of(key, "key"))
            await self._tx.write(wire.KV_DELETE, request)

    async def delete_range(self, start: Data, end: Data) -> None:
        """Removes the keys with start <= key < end. The broker refuses a start that is not below the end."""
        with self._tx.writing():
            start, end = bytes_of(start, "start"), bytes_of(end, "end")
            request = wire.KvDeleteRangeRequest(tx=self._id, route=self._route, start=start, end=end)
            await self._tx.write(wire.KV_DELETE_RANGE, request)

    async def scan(
        self,
        *,
        prefix: Data | None = None,
        start: Data | None = None,
        end: Data | None = None,
        reverse: bool = False,
        page_size: int | None = None,
    ) -> AsyncGenerator[KvPair, None]:
        """Yields the pairs with the prefix and start <= key < end, in ascending order or in reverse (K-33).

        An empty end is none. It asks for at most page_size pairs at a time, by default for what fits a reply.
        """
        with naming(self._tx.op, self._route):
            if page_size is not None:
                check_number("page_size", page_size, 1, KV_SCAN_PAGE_MAX)
            if not self._tx.session.capabilities & Capability.KV_SCAN_EXCLUSIVE:
                raise failure("conn.unsupported", "the broker cannot resume a scan after a key")
            low, high = limits(
                bytes_of(prefix or b"", "prefix"), bytes_of(start or b"", "start"), bytes_of(end or b"", "end")
            )
            request = wire.KvScanRequest(tx=self._id, route=self._route, limit=page_size, reverse=reverse)
            if reverse:  # without an end, which would leave out low itself
                request = replace(request, start=high, start_exclusive=True if high else None)
            else:
                request = replace(request, start=low or None, end=high)
            while True:
                page = await self._tx.ask(wire.KV_SCAN, request)
                for index, pair in enumerate(page.pairs):
                    if pair.key < low:
                        return
                    payloads = payloads_of(page.files, index)
                    value = await body_of(self._engine, self._route, pair.value, payloads)
                    yield KvPair(pair.key, value, payloads.attachment)
                if not page.has_more:
                    return
                if not page.pairs:
                    raise violation("an empty page that is not the last")
                request = replace(request, start=page.pairs[-1].key, start_exclusive=True)


def limits(prefix: bytes, start: bytes, end: bytes) -> tuple[bytes, bytes | None]:
    """Returns the keys of a scan as low <= key < high. None is no limit."""
    stem = prefix.rstrip(b"\xff")
    behind = stem[:-1] + bytes([stem[-1] + 1]) if stem else b""
    return max(start, prefix), min((limit for limit in (end, behind) if limit), default=None)


async def begin(transaction: Transaction, mode: wire.KvTxMode) -> int:
    """Returns the id that the broker gives a transaction. One that writes waits in the broker for its keyspace."""
    route = transaction.route

    def undo(begun: wire.KvBeginReply | wire.KvBeginWaitReply) -> wire.KvRollbackRequest:
        return wire.KvRollbackRequest(tx=begun.tx, route=route)

    if mode is wire.KvTxMode.READ_ONLY:
        request = wire.KvBeginRequest(route=route, mode=mode)
        return (await transaction.begin(wire.KV_BEGIN, lambda _: request, wire.KV_ROLLBACK, undo)).tx
    begun = await transaction.begin(
        wire.KV_BEGIN_WAIT, lambda wait: wire.KvBeginWaitRequest(route=route, wait=wait), wire.KV_ROLLBACK, undo
    )
    return begun.tx


class KvClient(KvMethods):
    """Reads and changes keyspaces, one for each route such as `kv://acme/config/web`.

    Keys and values are any bytes, and keys are ordered by them. Both are copied, a text as UTF-8. A value has at most
    `body_max` bytes.
    """

    @asynccontextmanager
    async def view(self, route: str) -> AsyncGenerator[KvTransaction, None]:
        """Runs the block of an `async with` in a read-only transaction, which sees the keyspace as of one moment."""
        with transacting(self._engine, KV_VIEW, route) as transaction:
            yield KvTransaction(transaction, await begin(transaction, wire.KvTxMode.READ_ONLY))
            await transaction.confirm()

    @asynccontextmanager
    async def update(self, route: str, *, buffered: bool = False) -> AsyncGenerator[KvTransaction, None]:
        """Runs the block of an `async with` in a read-write transaction, and commits it unless the block raises.

        A route has one writer at a time. The others wait in the broker, first come, first served, at most for the
        request timeout. After an error with the outcome `unknown`, and after a cancellation at the end of the block,
        the transaction may have been committed. After any other error it was not.

        The success follows the flush, so that no crash takes the commit back. With buffered it comes before; a crash
        may then take back the commits of the last storage_flush_ms, each as a whole.
        """
        with transacting(self._engine, KV_UPDATE, route) as transaction:
            id = await begin(transaction, wire.KvTxMode.READ_WRITE)
            yield KvTransaction(transaction, id)
            ext = wire.KvCommitExt(persistence=wire.KvPersistence.BUFFERED if buffered else wire.KvPersistence.SYNC)
            await transaction.commit(wire.KV_COMMIT, wire.KvCommitRequest(tx=id, route=route, ext=ext))

    async def get(self, route: str, key: Data) -> bytes | None:
        """Returns the value of a key, or None if it is absent or has expired."""
        entry = await read_key(self._engine, route, key)
        return None if entry is None else entry.value

    async def get_entry(self, route: str, key: Data) -> KvEntry | None:
        """Returns the value of a key with its version and expiry, or None if it is absent or has expired."""
        return await read_key(self._engine, route, key)

    async def put(
        self, route: str, key: Data, value: Data, *, buffered: bool = False, attachment: Attachment | None = None
    ) -> None:
        """Sets the value of a key, and clears its time to live.

        It waits for an open `update` of the route, and has the outcomes and the option buffered of `update`.

        attachment: A payload from `Client.upload` that is stored with the value. A later write of the key replaces it.
        """
        await write_key(self._engine, wire.KvVerb.PUT, route, key, value, buffered=buffered, attachment=attachment)

    async def set(
        self,
        route: str,
        key: Data,
        value: Data,
        *,
        ttl: Seconds | timedelta | None = None,
        if_version: int | None = None,
        buffered: bool = False,
        attachment: Attachment | None = None,
    ) -> int:
        """Sets the value of a key like `put`, and returns its new version.

        ttl: How long the key lives, rounded up to milliseconds. With None or zero it does not expire.
        if_version: The version that the key must have, or 0 if it must be absent. Otherwise nothing changes, and the
        call raises `KvVersionConflict`. None sets no condition.
        """
        return await write_key(
            self._engine,
            wire.KvVerb.PUT,
            route,
            key,
            value,
            buffered=buffered,
            ttl=ttl,
            if_version=if_version,
            attachment=attachment,
        )

    async def insert(
        self, route: str, key: Data, value: Data, *, buffered: bool = False, attachment: Attachment | None = None
    ) -> None:
        """Sets the value of an absent key like `put`. If the key is present, it raises `kv.key_exists`."""
        await write_key(self._engine, wire.KvVerb.INSERT, route, key, value, buffered=buffered, attachment=attachment)

    async def delete(self, route: str, key: Data, *, buffered: bool = False) -> None:
        """Removes a key, if it is present. It waits and commits like `put`."""
        await write_key(self._engine, wire.KvVerb.REMOVE, route, key, b"", buffered=buffered)

    async def delete_if(self, route: str, key: Data, version: int, *, buffered: bool = False) -> None:
        """Removes a key that has a version. Otherwise nothing changes, and it raises `KvVersionConflict`."""
        with naming(WRITES[wire.KvVerb.REMOVE], route):
            check_number("version", version, 0, None)  # None must not turn into an unconditional delete
        await write_key(self._engine, wire.KvVerb.REMOVE, route, key, b"", buffered=buffered, if_version=version)

    async def scan(
        self,
        route: str,
        *,
        prefix: Data | None = None,
        start: Data | None = None,
        end: Data | None = None,
        reverse: bool = False,
        page_size: int | None = None,
    ) -> AsyncGenerator[KvPair, None]:
        """Is `KvTransaction.scan` in a view of its own: what others write meanwhile is not seen.

        The view lasts until a read is cancelled or the generator is exhausted, closed or dropped, at most for
        kv_tx_age_ms.
        """
        # Not `view`: at the end of the event loop its generator could be closed before this one.
        with transacting(self._engine, KV_VIEW, route) as transaction:
            tx = KvTransaction(transaction, await begin(transaction, wire.KvTxMode.READ_ONLY))
            async for pair in tx.scan(prefix=prefix, start=start, end=end, reverse=reverse, page_size=page_size):
                yield pair

    def watch(self, pattern: str, *, buffer: int = SUBSCRIPTION_BUFFER) -> Opening[NoticeSubscription]:
        """Yields a hint with the route for every commit to a keyspace that matches a pattern such as `kv://acme/*/*`.

        The subscription is restored and has gaps, like one to notices.
        """
        return Opening(subscribe(self._engine, HINTS, pattern, buffer))

    async def watch_prefix(self, route: str, prefix: Data) -> AsyncGenerator[list[KvChange], None]:
        """Yields the keys of a route that have a prefix: first all of them, then after a commit those that differ.

        They are in the order of keys. Commits that follow each other closely may come as one. It goes on over
        reconnects and restarts, until an error, a cancelled read, or until the generator is closed or dropped.

        It reads the whole prefix for every change and keeps it in memory, at most obs_view_items_max keys.
        """
        with naming(wire.KV_SUBSCRIBE, route):
            check(wire.KV_BEGIN, route)
        async with await subscribe(self._engine, HINTS, route, merged=True) as hints:
            before: dict[bytes, KvPair] | None = None
            while True:
                now = await self._engine.persist(KV_VIEW, route, lambda: self._load(route, prefix))
                changes = differences(before or {}, now)
                if changes or before is None:
                    yield changes
                before = now
                await anext(hints)

    async def _load(self, route: str, prefix: Data) -> dict[bytes, KvPair]:
        values: dict[bytes, KvPair] = {}
        with naming(KV_VIEW, route):
            async with self.view(route) as tx:
                async for pair in tx.scan(prefix=prefix):
                    if len(values) == OBS_VIEW_ITEMS_MAX:
                        raise failure("obs.view_too_large", "the prefix has too many keys")
                    values[pair.key] = pair
        return values


def differences(before: dict[bytes, KvPair], now: dict[bytes, KvPair]) -> list[KvChange]:
    changes = [
        KvChange(key, one.value, attachment=one.attachment) for key, one in now.items() if before.get(key) != one
    ]
    changes += [KvChange(key, b"", deleted=True) for key in before.keys() - now.keys()]
    return sorted(changes, key=lambda change: change.key)
