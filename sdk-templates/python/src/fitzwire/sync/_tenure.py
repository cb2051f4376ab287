from __future__ import annotations

from datetime import timedelta
from typing import Any, Generic, Self, TypeVar

from .._base.clock import Seconds
from .._base.error import FitzError
from .._base.inherited import list_inherited
from .._core import tenure
from .._gen.names import LeaseState
from ._connection import Handle

T = TypeVar("T", bound=tenure.TenureHandle[Any])
E = TypeVar("E", bound=FitzError)


class TenureHandle(Handle[T], Generic[T, E]):
    """The members that the blocking `Lease` and `HeldKey` share."""

    def __init_subclass__(cls) -> None:
        super().__init_subclass__()
        list_inherited(cls, TenureHandle)

    @property
    def route(self) -> str:
        """The route of the lease, or of the key's keyspace."""
        return self._inner.route

    @property
    def state(self) -> LeaseState:
        """Whether it is held, released or lost."""
        return self._loop.get(lambda: self._inner.state)

    @property
    def remaining(self) -> Seconds:
        """Time until it is lost unless it is renewed."""
        return self._loop.get(lambda: self._inner.remaining)

    @property
    def lost(self) -> E | None:
        """How it was lost, or None if it was not."""
        return self._loop.get(lambda: self._inner.lost)

    def wait_lost(self, timeout: Seconds | timedelta | None = None) -> E | None:
        """Waits until it is lost, or returns None once it is released. Raises TimeoutError after the timeout.

        Release a lease when its work has stopped, also after a loss. If the broker shuts down in order, a lease on
        which this was called is reported as lost first. Outside a `with` block, the client then keeps it until it is
        released, at most for the close timeout.
        """
        return self._loop.wait(self._inner.wait_lost, timeout)

    def release(self) -> None:
        """Ends it and waits for the broker's reply. A held key that was lost raises `kv.hold_lost`."""
        self._loop.end(self._inner.release)

    def __enter__(self) -> Self:
        self._loop.run(self._inner.__aenter__, undo=lambda inner: inner.release())
        tenure.note_block(self._inner)
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, trace: object) -> None:
        try:
            self._loop.end(lambda: self._inner.__aexit__(kind, error, trace))
        finally:
            tenure.note_block(self._inner)

    def __repr__(self) -> str:
        return repr(self._inner)
