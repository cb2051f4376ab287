from __future__ import annotations

from collections.abc import AsyncGenerator, Iterable
from contextlib import asynccontextmanager
from datetime import timedelta
from typing import Final

from .._base.clock import Seconds
from .._base.failures import naming
from .._base.inherited import listing_inherited
from .._base.opening import Opening
from .._core.options import check_number
from .._core.registration import Source
from .._core.subscription import NoticeSubscription, decoders, subscribe
from .._core.tenure import OnLost
from .._core.window import Data
from .._durable.transaction import transacting
from .._gen import kv as wire
from .._gen.defaults import SUBSCRIPTION_BUFFER
from .._gen.kv_methods import KvMethods
from .._gen.routes import KV_ROUTES
from .._transfer.attachment import Attachment
from .entry import WRITES, KvEntry, read_key, write_key
from .held import HeldKey
from .hold import hold
from .many import read_keys
from .transaction import KV_UPDATE, KV_VIEW, KvPair, KvTransaction, begin
from .watch import KvChange, watch_prefix

HINTS: Final = Source(wire.KV_FEED, decoders(wire.KV_NOTIFY, KV_ROUTES))


@listing_inherited
class KvClient(KvMethods):
    """Reads and changes keyspaces, one for each route such as `kv://acme/config/web`.

    Keys and values are any bytes, and keys are ordered by them. Both are copied, a string as UTF-8. A value has at most
    `body_max` bytes.
    """

    @asynccontextmanager
    async def view(self, route: str) -> AsyncGenerator[KvTransaction, None]:
        """Runs the block of an `async with` in a read-only transaction, which sees the keyspace as of one moment."""
        with transacting(self._engine, KV_VIEW, route) as transaction:
            yield KvTransaction(transaction, await begin(transaction, wire.KvTxMode.READ_ONLY))
            await transaction.confirm()

    @asynccontextmanager
    async def update(self, route: str, *, buffered: bool | None = False) -> AsyncGenerator[KvTransaction, None]:
        """Runs the block of an `async with` in a read-write transaction, and commits it unless the block raises.

        A route has one writer at a time. The others wait in the broker, first come, first served, at most for the
        request timeout. After an error with the outcome `unknown`, and after a cancellation at the end of the block,
        the transaction may have been committed. After any other error it was not.

        The commit returns after fsync, so that no crash loses it. With buffered it returns earlier, and a crash may
        then lose the commits of the last storage_flush_ms, each as a whole.
        """
        buffered = False if buffered is None else buffered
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

    async def get_many(self, route: str, keys: Iterable[Data]) -> list[KvEntry | None]:
        """Returns the result of `get_entry` for each key, in their order, all as of one moment.

        It takes one request if the keys and their entries each fit 64 KiB, and otherwise a read-only transaction.
        """
        return await read_keys(self._engine, route, keys)

    async def put(
        self, route: str, key: Data, value: Data, *, buffered: bool | None = False, attachment: Attachment | None = None
    ) -> None:
        """Sets the value of a key, and clears its time to live.

        It waits for an open `update` of the route, and has the outcomes and the option buffered of `update`.

        attachment: A payload from `Client.upload` that is stored with the value. A later write of the key replaces it.
        """
        buffered = False if buffered is None else buffered
        await write_key(self._engine, wire.KvVerb.PUT, route, key, value, buffered=buffered, attachment=attachment)

    async def set(
        self,
        route: str,
        key: Data,
        value: Data,
        *,
        ttl: Seconds | timedelta | None = None,
        if_version: int | None = None,
        buffered: bool | None = False,
        attachment: Attachment | None = None,
    ) -> int:
        """Sets the value of a key like `put`, and returns its new version.

        ttl: How long the key lives, rounded up to milliseconds. With None or zero it does not expire.
        if_version: The version that the key must have, or 0 if it must be absent. Otherwise nothing changes, and the
        call raises `KvVersionConflict`. None sets no condition.
        """
        buffered = False if buffered is None else buffered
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
        self, route: str, key: Data, value: Data, *, buffered: bool | None = False, attachment: Attachment | None = None
    ) -> None:
        """Sets the value of an absent key like `put`. If the key is present, it raises `kv.key_exists`."""
        buffered = False if buffered is None else buffered
        await write_key(self._engine, wire.KvVerb.INSERT, route, key, value, buffered=buffered, attachment=attachment)

    async def delete(self, route: str, key: Data, *, buffered: bool | None = False) -> None:
        """Removes a key, if it is present. It waits and commits like `put`."""
        buffered = False if buffered is None else buffered
        await write_key(self._engine, wire.KvVerb.REMOVE, route, key, b"", buffered=buffered)

    async def delete_if(self, route: str, key: Data, version: int, *, buffered: bool | None = False) -> None:
        """Removes a key that has a version. Otherwise nothing changes, and it raises `KvVersionConflict`."""
        buffered = False if buffered is None else buffered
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
        reverse: bool | None = False,
        page_size: int | None = None,
    ) -> AsyncGenerator[KvPair, None]:
        """Yields pairs like `KvTransaction.scan`, in a view of its own that does not see later writes.

        The view lasts until a read is cancelled or the generator is exhausted, closed or dropped, at most for
        kv_tx_age_ms.
        """
        reverse = False if reverse is None else reverse
        # Not `view`: at the end of the event loop its generator could be closed before this one.
        with transacting(self._engine, KV_VIEW, route) as transaction:
            tx = KvTransaction(transaction, await begin(transaction, wire.KvTxMode.READ_ONLY))
            async for pair in tx.scan(prefix=prefix, start=start, end=end, reverse=reverse, page_size=page_size):
                yield pair

    def watch(self, pattern: str, *, buffer: int | None = SUBSCRIPTION_BUFFER) -> Opening[NoticeSubscription]:
        """Yields a hint with the route for every commit to a keyspace that matches a pattern such as `kv://acme/*/*`.

        The subscription is restored and has gaps, like one to notices.
        """
        return Opening(subscribe(self._engine, HINTS, pattern, buffer))

    def watch_prefix(self, route: str, prefix: Data) -> AsyncGenerator[list[KvChange], None]:
        """Yields the keys of a route that have a prefix: first all of them, then after a commit those that differ.

        They are in the order of keys. Commits that follow each other closely may come as one. It continues across
        reconnects and restarts, until an error, a cancelled read, or until the generator is closed or dropped.

        It keeps the prefix in memory, at most obs_view_items_max keys, and receives only what has changed. It rereads
        the whole prefix after a broker restart or a deleted range.
        """
        return watch_prefix(self._engine, route, prefix)

    def hold(
        self,
        route: str,
        key: Data,
        value: Data,
        ttl: Seconds | timedelta,
        *,
        wait: Seconds | timedelta | None = None,
        on_lost: OnLost | None = "cancel",
    ) -> Opening[HeldKey]:
        """Waits until a key is absent, inserts it, and keeps it alive until it is released.

        Await it, or hold the key for the time of a block with `async with`. Unlike a lease, a held key outlasts
        reconnects, restarts and failovers that are shorter than its remaining time. A cancelled call does not leave the
        key held. Key and value must fit one request of 64 KiB. It raises `kv.busy` if the broker gives no other answer
        for the request timeout.

        ttl: How long the key stays if this client falls silent, from 1 s to an hour (kv_hold_ms_max).
        wait: How long to wait while the key is present, before `kv.key_exists` is raised. None waits until the call is
        cancelled, and zero tries once. A wait that ends while the client is disconnected raises `request.timeout`.
        on_lost: Whether the loss of the key cancels the block of an `async with`, as for a lease.
        """
        on_lost = "cancel" if on_lost is None else on_lost
        return Opening(hold(self._engine, route, key, value, ttl, wait, on_lost))
