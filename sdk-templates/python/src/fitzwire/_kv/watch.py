"""Watches the keys of a prefix by their changes (K-37)."""

from __future__ import annotations

from collections.abc import AsyncGenerator
from dataclasses import dataclass

from .._base.error import FitzError
from .._base.failures import failure, is_closed, is_unsent, naming, subscription_lost
from .._core.engine import Engine
from .._core.method import SECOND_MS
from .._core.session import check
from .._core.window import Data, bytes_of
from .._durable.transaction import transacting
from .._gen import kv as wire
from .._gen.bounds import KV_WAIT_MS_MAX, OBS_VIEW_ITEMS_MAX
from .._transfer.attachment import Attachment
from .._transfer.bodies import body_of, payloads_of
from .transaction import KV_VIEW, KvPair, KvTransaction, begin


@dataclass(frozen=True, slots=True)
class KvChange:
    """A key that has another value than before, or none any more."""

    key: bytes
    value: bytes
    """Empty when the key is deleted."""
    deleted: bool = False
    attachment: Attachment | None = None
    """The payload that was stored with the value."""


async def watch_prefix(engine: Engine, route: str, prefix: Data) -> AsyncGenerator[list[KvChange], None]:
    """Yields the whole prefix, even if it is empty, and then its differences."""
    with naming(wire.KV_SUBSCRIBE, route):
        check(wire.KV_BEGIN, route)
        view = View(engine, route, bytes_of(prefix or b"", "prefix"))
        engine.check_open()
    started = False
    while True:
        changes = await view.follow()
        if changes is not None and (changes or not started):
            started = True
            yield changes


class View:
    """A watcher's copy of the keys of a prefix."""

    def __init__(self, engine: Engine, route: str, prefix: bytes) -> None:
        self._engine = engine
        self._route = route
        self._prefix = prefix
        self._pairs: dict[bytes, KvPair] = {}
        self._pending: dict[bytes, KvPair | None] = {}  # from pages that are not applied yet; None for an absent key
        self._cursor = b""

    async def follow(self) -> list[KvChange] | None:
        """Applies the next reply to CHANGES, and returns the differences. None means that no reply could be used."""
        engine, route = self._engine, self._route
        try:
            reply = await engine.persist(wire.KV_CHANGES, route, self._poll)
            if reply is None:
                return None
            changes = await engine.persist(KV_VIEW, route, self._reload if reply.reset else lambda: self._apply(reply))
        except FitzError as error:
            if is_closed(error):
                raise subscription_lost(route, "client_closed", 0) from engine.expired or error
            raise
        self._cursor = b"" if changes is None else reply.cursor
        return changes

    async def _poll(self) -> wire.KvChangesReply | None:
        """Sends CHANGES. Returns None if the session has ended before that."""
        engine, op = self._engine, wire.KV_CHANGES
        request = wire.KvChangesRequest(
            route=self._route, prefix=self._prefix, cursor=self._cursor, wait=KV_WAIT_MS_MAX, paged=True
        )
        timeout = KV_WAIT_MS_MAX / SECOND_MS + engine.request_timeout
        try:
            with engine.operating(op, self._route):
                session = await engine.ready()
                return await session.exchange(op, request, timeout, parks=True)
        except FitzError as error:
            if is_unsent(error):
                return None
            raise

    async def _apply(self, reply: wire.KvChangesReply) -> list[KvChange] | None:
        """Applies all of a reply or nothing. Returns None if the prefix must be scanned instead.

        That is so if a large value is gone, or if the pages hold more keys than a view may. The differences come with
        the last page, because an earlier one may end within a transaction.
        """
        present: list[KvPair] = []
        with naming(wire.KV_CHANGES, self._route):
            for index, pair in enumerate(reply.pairs):
                payloads = payloads_of(reply.files, index)
                try:
                    value = await body_of(self._engine, self._route, pair.value, payloads)
                except FitzError as error:
                    if error.code == "attachment.not_found":
                        return None
                    raise
                present.append(KvPair(pair.key, value, payloads.attachment))
            self._pending.update((pair.key, pair) for pair in present)
            self._pending.update((one.key, None) for one in reply.removed)
            if reply.more:
                return [] if len(self._pending) <= OBS_VIEW_ITEMS_MAX else None
            pending, self._pending = self._pending, {}
            absent = [key for key, pair in pending.items() if pair is None]
            changes = self._update([pair for pair in pending.values() if pair is not None], absent)
            check_count(len(self._pairs))
        return changes

    async def _reload(self) -> list[KvChange]:
        """Scans the prefix, and returns the differences."""
        found: dict[bytes, KvPair] = {}
        with naming(KV_VIEW, self._route), transacting(self._engine, KV_VIEW, self._route) as transaction:
            tx = KvTransaction(transaction, await begin(transaction, wire.KvTxMode.READ_ONLY))
            async for pair in tx.scan(prefix=self._prefix):
                found[pair.key] = pair
                check_count(len(found))
        self._pending = {}
        return self._update(list(found.values()), [key for key in self._pairs if key not in found])

    def _update(self, present: list[KvPair], absent: list[bytes]) -> list[KvChange]:
        """Stores the state of some keys, and returns those that differ, in key order. It reads no other key."""
        changes = [KvChange(key, b"", deleted=True) for key in absent if self._pairs.pop(key, None) is not None]
        for pair in present:
            if self._pairs.get(pair.key) != pair:
                self._pairs[pair.key] = pair
                changes.append(KvChange(pair.key, pair.value, attachment=pair.attachment))
        return sorted(changes, key=lambda change: change.key)


def check_count(keys: int) -> None:
    if keys > OBS_VIEW_ITEMS_MAX:
        raise failure("obs.view_too_large", "the prefix has too many keys")
