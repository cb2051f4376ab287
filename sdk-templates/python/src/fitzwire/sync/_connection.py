from __future__ import annotations

import asyncio
import warnings
from collections.abc import AsyncIterator, Awaitable, Callable
from dataclasses import fields
from datetime import timedelta
from typing import Any, Generic, TypeVar

from .._base.clock import Scope, Seconds
from .._base.failures import failure
from .._base.threads import in_thread
from .._client import Client, connect
from .._core.options import Options, TokenSource
from ._items import Items
from ._loop import Background, Undo

T = TypeVar("T")
R = TypeVar("R")


class Connection:
    """The async client behind a blocking one. Each process opens its own on first use."""

    def __init__(self, options: Options) -> None:
        self._options = options
        self._closed = False
        self._reset(None)  # a lazy client starts no thread, so that gevent can still patch the process

    def _reset(self, loop: Background | None) -> None:
        self._loop = loop
        self._client: Client | None = None
        self._connecting = asyncio.Lock()
        self._attempt = Scope()

    def _adopt(self) -> None:
        """Forgets the parent's client after a fork. It runs on the loop."""
        if self._loop is None or not self._loop.alive:
            self._reset(Background.current())

    async def connected(self) -> Client:
        self._adopt()
        async with self._connecting:
            if self._client is None:
                if self._closed:
                    raise failure("conn.closed", "the client was closed")
                options = {field.name: getattr(self._options, field.name) for field in fields(Options)}
                if callable(self._options.token):
                    options["token"] = threaded(self._options.token)
                async with self._attempt:
                    self._client = await connect(**options)
                Background.current().clients.add(self._client)
            return self._client

    def open(self) -> None:
        Background.current().run(self.connected, undo=lambda _: self.finish(Client.aclose))

    def run(self, work: Callable[[Client], Awaitable[T]], undo: Undo[T] | None = None) -> T:
        async def connected() -> T:
            return await work(await self.connected())

        return Background.current().run(connected, undo)

    def get(self, read: Callable[[Client], T]) -> T:
        async def connected() -> T:
            return read(await self.connected())

        return Background.current().run(connected)

    def items(self, source: Callable[[Client], AsyncIterator[T]]) -> Items[T]:
        return Items(Background.current(), self.get(source))

    async def finish(self, close: Callable[[Client], Awaitable[None]]) -> None:
        """Closes the client of this process, if it has one."""
        self._adopt()
        self._closed = True
        self._attempt.end(failure("conn.closed", "the client was closed"))
        async with self._connecting:
            client = self._client
        if client is not None:
            try:
                await close(client)
            finally:
                if client.status.state == "closed":  # a signal handler may leave the close's end to the exit
                    Background.current().clients.discard(client)

    def __del__(self) -> None:
        if self._client is not None and not self._closed and self._loop is not None and self._loop.alive:
            warnings.warn("a blocking client was not closed", ResourceWarning, 2, self)


def threaded(source: TokenSource) -> TokenSource:
    """Moves a token source off the loop, where it would delay the renewal of every lease in the process."""
    asking: asyncio.Future[str | Awaitable[str]] | None = None

    async def ask() -> str:
        nonlocal asking
        if asking is None or asking.done():  # otherwise it has outlasted a connect timeout
            asking = in_thread(source)
        token = await asyncio.shield(asking)
        return await token if isinstance(token, Awaitable) else token

    return ask


class Domain:
    """The base of the blocking client of a domain. It keeps working in a forked child."""

    def __init__(self, connection: Connection) -> None:
        self._connection = connection

    @staticmethod
    def _evaluated(items: Any) -> Any:
        """Reads a lazy argument, such as a database query, in the caller's thread. The async method checks the rest."""
        return tuple(items) if hasattr(items, "__iter__") and type(items) not in (str, bytes) else items


class Handle(Generic[T]):
    """The base of what wraps an object of the async client. It belongs to the process that made it."""

    def __init__(self, inner: T) -> None:
        self._inner = inner
        self._loop = Background.current()

    def _run(self, work: Callable[[T], Awaitable[R]], timeout: Seconds | timedelta | None = None) -> R:
        return self._loop.wait(lambda: work(self._inner), timeout)

    def _get(self, read: Callable[[T], R]) -> R:
        return self._loop.get(lambda: read(self._inner))

    def _items(self, source: Callable[[T], AsyncIterator[R]]) -> Items[R]:
        return Items(self._loop, self._get(source))
