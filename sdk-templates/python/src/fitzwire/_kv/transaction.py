"""The operations of a transaction on a keyspace (K-30 to K-33)."""

from __future__ import annotations

from collections.abc import AsyncGenerator
from dataclasses import dataclass, replace
from datetime import timedelta
from functools import partial
from typing import Final

from .._base.clock import Seconds
from .._base.failures import failure, naming, violation
from .._base.operation import Named
from .._core.options import check_number
from .._core.window import Data, bytes_of
from .._durable.transaction import Transaction
from .._gen import kv as wire
from .._gen.bounds import KV_SCAN_PAGE_MAX
from .._gen.names import OperationName
from .._gen.session import Capability
from .._transfer.attachment import Attachment, check_attachment
from .._transfer.bodies import body_of, payloads_of
from .entry import ttl_ms, upload_large_value

VIEW: Final[OperationName] = "kv.view"
UPDATE: Final[OperationName] = "kv.update"
KV_VIEW: Final = Named(name=VIEW, domain=wire.KV_BEGIN.domain)
KV_UPDATE: Final = Named(name=UPDATE, domain=wire.KV_BEGIN.domain)


@dataclass(frozen=True, slots=True)
class KvPair:
    """A key with its value."""

    key: bytes
    value: bytes
    attachment: Attachment | None = None
    """The payload that was stored with the value."""


class KvTransaction:
    """A transaction while its block runs. Its operations run one after the other.

    `put`, `delete` and `delete_range` return when the request is sent, so that many of them cost one round trip. When a
    write fails or is cancelled, the operations after it and the end of the block fail, also when the block has caught
    the error, and nothing is committed.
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
        """Sets the value of a key like `put`, with a payload from `Client.upload`."""
        with self._tx.writing():
            await self._put(key, value, check_attachment(attachment))

    async def put_with_ttl(self, key: Data, value: Data, ttl: Seconds | timedelta) -> None:
        """Sets a key that expires ttl after the commit. The ttl is rounded up to milliseconds. Zero means never."""
        with self._tx.writing():
            await self._put(key, value, None, ttl_ms(ttl))

    async def _put(self, key: Data, value: Data, attachment: Attachment | None, ttl: int | None = None) -> None:
        key, value = bytes_of(key, "key"), bytes_of(value, "value")
        request = wire.KvPutRequest(tx=self._id, route=self._route, key=key, value=value, ttl=ttl)
        await self._tx.write(wire.KV_PUT, request, partial(upload_large_value, self._engine, wire.KV_PUT, attachment))

    async def insert(self, key: Data, value: Data) -> None:
        """Sets the value of an absent key. Otherwise it raises `kv.key_exists`, and the transaction continues."""
        await self.insert_with_ttl(key, value, 0)

    async def insert_with_ttl(self, key: Data, value: Data, ttl: Seconds | timedelta) -> None:
        """Sets an absent key like `insert`, with the time to live of `put_with_ttl`."""
        with self._tx.writing():
            key, value = bytes_of(key, "key"), bytes_of(value, "value")
            request = wire.KvInsertRequest(tx=self._id, route=self._route, key=key, value=value, ttl=ttl_ms(ttl))
            await self._tx.ask(wire.KV_INSERT, request, partial(upload_large_value, self._engine, wire.KV_INSERT, None))

    async def delete(self, key: Data) -> None:
        """Removes a key, if it is present."""
        with self._tx.writing():
            request = wire.KvDeleteRequest(tx=self._id, route=self._route, key=bytes_of(key, "key"))
            await self._tx.write(wire.KV_DELETE, request)

    async def delete_range(self, start: Data, end: Data) -> None:
        """Removes the keys with start <= key < end. The broker rejects a start that is not below the end."""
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
        reverse: bool | None = False,
        page_size: int | None = None,
    ) -> AsyncGenerator[KvPair, None]:
        """Yields the pairs with the prefix and start <= key < end, in ascending order or in reverse.

        An empty end is none. It asks for at most page_size pairs at a time, by default for what fits a reply.
        """
        reverse = False if reverse is None else reverse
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
