from __future__ import annotations

import asyncio
from collections.abc import Callable, Generator
from contextlib import AbstractAsyncContextManager, contextmanager
from datetime import timedelta
from functools import partial

import fitzwire

from .._base.clock import Seconds
from .._base.inherited import listing_inherited
from .._core.window import Data
from .._gen import blocking_handles as generated
from .._gen.kv_blocking import BlockingKvMethods
from ._loop import Background


@listing_inherited
class HeldKey(generated.HeldKey):
    """A held key, which is kept alive in the background until it is released or lost.

    A `with` block releases it at the end. A thread cannot be cancelled, so the block keeps running if the key is lost,
    and `kv.hold_lost` is raised at its end. Check `state` between steps, and fence writes with the version.
    """


@listing_inherited
class KvTransaction(generated.KvTransaction):
    """A transaction while its block runs. If a write fails, so does the rest, and nothing is committed."""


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
