from __future__ import annotations

from .._base.inherited import listing_inherited
from .._gen import blocking_handles as generated
from .._lease.selector import Selector


@listing_inherited
class InventoryObserver(generated.InventoryObserver):
    """Keeps an inventory of the leases that match a selector, across reconnects."""

    @property
    def selector(self) -> Selector:
        """What is observed."""
        return self._inner.selector
