from __future__ import annotations

from datetime import timedelta
from typing import Self

import fitzwire

from .._base.clock import Seconds
from .._lease.inventory import Inventory
from .._lease.observer import InventoryChange, ObserverStatus
from .._lease.selector import Selector
from ._connection import Handle
from ._items import Items


class InventoryObserver(Handle[fitzwire.InventoryObserver]):
    """Keeps an inventory of the leases that match a selector, across reconnects."""

    @property
    def selector(self) -> Selector:
        """What is observed."""
        return self._inner.selector

    @property
    def status(self) -> ObserverStatus:
        """The current status."""
        return self._loop.get(lambda: self._inner.status)

    def snapshot(self) -> Inventory | None:
        """Returns the current inventory, or None before the first."""
        return self._loop.get(self._inner.snapshot)

    def changes(self) -> Items[InventoryChange]:
        """Yields a reset with the inventory, and then every change."""
        return Items(self._loop, self._loop.get(self._inner.changes))

    def status_changes(self) -> Items[ObserverStatus]:
        """Yields the current status and then every change of state and reason, until the observer has ended."""
        return Items(self._loop, self._loop.get(self._inner.status_changes))

    def ready(self, timeout: Seconds | timedelta | None = None) -> None:
        """Waits for the first complete inventory. Raises the error that ended the observer, or TimeoutError."""
        self._loop.wait(self._inner.ready, timeout)

    def refresh(self, timeout: Seconds | timedelta | None = None) -> None:
        """Lists again, and waits until that listing is the inventory. Raises TimeoutError after the timeout."""
        self._loop.wait(self._inner.refresh, timeout)

    def close(self) -> None:
        """Ends the observer at once. The last inventory can still be read."""
        self._loop.end(self._inner.aclose)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
