from __future__ import annotations

import asyncio
from collections.abc import Callable, Generator, Iterable
from contextlib import AbstractAsyncContextManager, contextmanager
from datetime import timedelta
from functools import partial

import fitzwire

from .._base.clock import Seconds
from .._base.error import FitzError
from .._base.inherited import listing_inherited
from .._core.window import Data
from .._gen.defaults import SUBSCRIPTION_BUFFER
from .._gen.kv_blocking import BlockingKvMethods
from .._kv.entry import KvEntry
from .._kv.transaction import KvPair
from .._kv.watch import KvChange
from .._transfer.attachment import Attachment
from ._connection import Handle
from ._items import Items
from ._loop import Background
from ._notice import NoticeSubscription
from ._tenure import TenureHandle


class HeldKey(TenureHandle[fitzwire.HeldKey, FitzError]):
    """A held key, which is kept alive in the background until it is released or lost.

    A `with` block releases it at the end. A thread cannot be cancelled, so the block keeps running if the key is lost,
    and `kv.hold_lost` is raised at its end. Check `state` between steps, and fence writes with the version.
    """

    @property
    def key(self) -> bytes:
        """The key that is held."""
        return self._inner.key

    @property
    def version(self) -> int:
        """The key's version, which is the fencing token for `Commit.check`."""
        return self._inner.version

    def set_value(self, value: Data) -> None:
        """Changes the key's value, and keeps the hold and its `version`. It returns once that is durable."""
        self._loop.run(lambda: self._inner.set_value(value))


class KvTransaction(Handle[fitzwire.KvTransaction]):
    """A transaction while its block runs. If a write fails, so does the rest, and nothing is committed."""

    def get(self, key: Data) -> bytes | None:
        """Returns the value of a key, or None if it is absent."""
        return self._loop.run(lambda: self._inner.get(key))

    def put(self, key: Data, value: Data) -> None:
        """Sets the value of a key."""
        self._loop.run(lambda: self._inner.put(key, value))

    def put_with_ttl(self, key: Data, value: Data, ttl: Seconds | timedelta) -> None:
        """Sets the value of a key, which expires ttl after the commit."""
        self._loop.run(lambda: self._inner.put_with_ttl(key, value, ttl))

    def put_attachment(self, key: Data, value: Data, attachment: Attachment) -> None:
        """Sets the value of a key, with a payload from `Client.upload`."""
        self._loop.run(lambda: self._inner.put_attachment(key, value, attachment))

    def attachment(self, key: Data) -> Attachment | None:
        """Returns the attachment of a key, or None if it is absent or has none."""
        return self._loop.run(lambda: self._inner.attachment(key))

    def insert(self, key: Data, value: Data) -> None:
        """Sets the value of an absent key. Otherwise it raises `kv.key_exists`, and the transaction continues."""
        self._loop.run(lambda: self._inner.insert(key, value))

    def insert_with_ttl(self, key: Data, value: Data, ttl: Seconds | timedelta) -> None:
        """Is `insert` for a key that expires ttl after the commit."""
        self._loop.run(lambda: self._inner.insert_with_ttl(key, value, ttl))

    def delete(self, key: Data) -> None:
        """Removes a key, if it is present."""
        self._loop.run(lambda: self._inner.delete(key))

    def delete_range(self, start: Data, end: Data) -> None:
        """Removes the keys with start <= key < end."""
        self._loop.run(lambda: self._inner.delete_range(start, end))

    def scan(
        self,
        *,
        prefix: Data | None = None,
        start: Data | None = None,
        end: Data | None = None,
        reverse: bool | None = False,
        page_size: int | None = None,
    ) -> Items[KvPair]:
        """Yields the pairs with the prefix and start <= key < end, in ascending order or in reverse."""
        pairs = self._inner.scan(prefix=prefix, start=start, end=end, reverse=reverse, page_size=page_size)
        return Items(self._loop, pairs)


@listing_inherited
class KvClient(BlockingKvMethods):
    """The blocking form of `fitzwire.KvClient`."""

    @contextmanager
    def view(self, route: str) -> Generator[KvTransaction, None, None]:
        """Runs a `with` block in a read-only transaction, which sees the keyspace as of one moment."""
        yield from self._transact(lambda client: client.kv.view(route))

    @contextmanager
    def update(self, route: str, *, buffered: bool | None = False) -> Generator[KvTransaction, None, None]:
        """Runs a `with` block in a read-write transaction, and commits it unless the block raises.

        The commit returns after fsync unless buffered is true. After an error with the outcome `unknown`, or Ctrl-C at
        the end of the block, the transaction may have been committed.
        """
        yield from self._transact(lambda client: client.kv.update(route, buffered=buffered))

    def _transact(
        self, begin: Callable[[fitzwire.Client], AbstractAsyncContextManager[fitzwire.KvTransaction]]
    ) -> Generator[KvTransaction, None, None]:
        loop, block = Background.current(), self._connection.get(begin)

        async def roll_back(cause: object) -> None:
            error = cause if isinstance(cause, Exception) else asyncio.CancelledError()
            await block.__aexit__(type(error), error, error.__traceback__)

        transaction = loop.run(block.__aenter__, undo=roll_back)
        try:
            yield KvTransaction(transaction)
        except BaseException as error:
            loop.end(partial(roll_back, error))
            raise
        loop.run(lambda: block.__aexit__(None, None, None))

    def get(self, route: str, key: Data) -> bytes | None:
        """Returns the value of a key, or None if it is absent."""
        return self._connection.run(lambda client: client.kv.get(route, key))

    def get_entry(self, route: str, key: Data) -> KvEntry | None:
        """Returns the value of a key with its version and expiry, or None if it is absent."""
        return self._connection.run(lambda client: client.kv.get_entry(route, key))

    def get_many(self, route: str, keys: Iterable[Data]) -> list[KvEntry | None]:
        """Returns the result of `get_entry` for each key, in their order, all as of one moment."""
        keys = self._evaluated(keys)
        return self._connection.run(lambda client: client.kv.get_many(route, keys))

    def put(
        self, route: str, key: Data, value: Data, *, buffered: bool | None = False, attachment: Attachment | None = None
    ) -> None:
        """Sets the value of a key, and clears its time to live."""
        self._connection.run(lambda client: client.kv.put(route, key, value, buffered=buffered, attachment=attachment))

    def set(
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
        """Sets the value of a key and returns its new version. `fitzwire.KvClient.set` describes the options."""
        return self._connection.run(
            lambda client: client.kv.set(
                route, key, value, ttl=ttl, if_version=if_version, buffered=buffered, attachment=attachment
            )
        )

    def insert(
        self, route: str, key: Data, value: Data, *, buffered: bool | None = False, attachment: Attachment | None = None
    ) -> None:
        """Sets the value of an absent key. Otherwise it raises `kv.key_exists`."""
        self._connection.run(
            lambda client: client.kv.insert(route, key, value, buffered=buffered, attachment=attachment)
        )

    def delete(self, route: str, key: Data, *, buffered: bool | None = False) -> None:
        """Removes a key, if it is present."""
        self._connection.run(lambda client: client.kv.delete(route, key, buffered=buffered))

    def delete_if(self, route: str, key: Data, version: int, *, buffered: bool | None = False) -> None:
        """Removes a key that has a version. Otherwise it raises `KvVersionConflict`."""
        self._connection.run(lambda client: client.kv.delete_if(route, key, version, buffered=buffered))

    def scan(
        self,
        route: str,
        *,
        prefix: Data | None = None,
        start: Data | None = None,
        end: Data | None = None,
        reverse: bool | None = False,
        page_size: int | None = None,
    ) -> Items[KvPair]:
        """Runs `KvTransaction.scan` in a view of its own, which lasts until the iterator is exhausted or closed."""
        return self._connection.items(
            lambda client: client.kv.scan(
                route, prefix=prefix, start=start, end=end, reverse=reverse, page_size=page_size
            )
        )

    def watch(self, pattern: str, *, buffer: int | None = SUBSCRIPTION_BUFFER) -> NoticeSubscription:
        """Yields a hint with the route for every commit to a keyspace that matches a pattern."""
        return NoticeSubscription(self._connection.run(lambda client: client.kv.watch(pattern, buffer=buffer)))

    def watch_prefix(self, route: str, prefix: Data) -> Items[list[KvChange]]:
        """Yields all keys that have a prefix, and after each commit those that changed. It survives reconnects."""
        return self._connection.items(lambda client: client.kv.watch_prefix(route, prefix))

    def hold(
        self, route: str, key: Data, value: Data, ttl: Seconds | timedelta, *, wait: Seconds | timedelta | None = None
    ) -> HeldKey:
        """Waits until a key is absent, inserts it, and keeps it alive. Use the result in a `with`.

        `fitzwire.KvClient.hold` describes the options.
        """
        inner = self._connection.run(
            lambda client: client.kv.hold(route, key, value, ttl, wait=wait, on_lost="signal"),
            undo=fitzwire.HeldKey.release,
        )
        return HeldKey(inner)
