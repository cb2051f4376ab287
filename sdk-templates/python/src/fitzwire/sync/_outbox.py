from __future__ import annotations

from collections.abc import Awaitable, Callable
from datetime import timedelta
from typing import TypeVar

import fitzwire

from .._base.clock import Seconds
from .._base.inherited import listing_inherited
from .._client import engine_of
from .._gen import blocking_handles as generated
from .._gen.outbox_options import CheckedOutboxOptions
from ._connection import Connection
from ._loop import Background

T = TypeVar("T")


@listing_inherited
class Outbox(generated.Outbox):
    """Sends messages to one queue in the background, in order, like `fitzwire.Outbox`.

    In a forked child it starts empty: the messages from before the fork stay with the parent.
    """


class ProcessOutbox(Outbox):
    """Makes an async outbox on its first use in each process."""

    def __init__(self, connection: Connection, route: str, options: CheckedOutboxOptions) -> None:
        self._connection = connection
        self._route = route
        self._options = options
        self._by_client: dict[fitzwire.Client, fitzwire.Outbox] = {}

    def _run(self, work: Callable[[fitzwire.Outbox], Awaitable[T]], timeout: Seconds | timedelta | None = None) -> T:
        async def run() -> T:
            client = await self._connection.connected()
            if client not in self._by_client:
                self._by_client[client] = fitzwire.Outbox(engine_of(client), self._route, self._options)
            return await work(self._by_client[client])

        return Background.current().wait(run, timeout)
