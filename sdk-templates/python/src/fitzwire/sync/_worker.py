"""The requests, handlers and workers of the blocking RPC client."""

from __future__ import annotations

import threading
from collections.abc import Callable, Mapping
from typing import TypeAlias

import fitzwire

from .._base.clock import Seconds
from .._base.inherited import listing_inherited
from .._core.window import Data
from .._gen import blocking_handles as generated
from .._transfer.attachment import Attachment


@listing_inherited
class RpcRequest(generated.RpcRequest):
    """A call as its handler sees it."""

    def __init__(self, inner: fitzwire.RpcRequest) -> None:
        super().__init__(inner)
        self.route: str = inner.route
        self.body: bytes = inner.body
        self.budget: Seconds | None = inner.budget
        """Time that was left when the broker passed the call on, or None if the caller set no limit."""
        self.attachment: Attachment | None = inner.attachment
        """The caller's upload. Read it once with `Client.download`."""
        self.headers: Mapping[str, str] = inner.headers
        """The headers that the call was made with."""
        self.cancelled: threading.Event = threading.Event()
        """Set when the call is cancelled or past its deadline, or the session or the worker has ended.
        `send` then raises `handle.stale`.
        """


RpcHandler: TypeAlias = Callable[[RpcRequest], Data | None]
"""Serves one call in a thread, and returns the last frame. An exception reaches the caller as `rpc.backend_error`.

It should return once `request.cancelled` is set. Until it does, it occupies one slot of the worker's concurrency.
"""


@listing_inherited
class RpcWorker(generated.RpcWorker):
    """Serves calls until it is drained or closed. The end of a `with` block drains it; Ctrl-C then closes it."""

    @property
    def pattern(self) -> str:
        """What is served."""
        return self._inner.pattern
