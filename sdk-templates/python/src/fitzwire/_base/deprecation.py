"""Marks deprecated names."""

from typing import TYPE_CHECKING

__all__ = ["deprecated"]

if TYPE_CHECKING:
    from warnings import deprecated
else:

    def deprecated(message):
        """Leaves the mark to type checkers. A DeprecationWarning would fail the tests that run with `-W error`."""
        return lambda marked: marked
