"""Makes the members of a private base class appear in the reference pages of a public class."""

from __future__ import annotations

from typing import TypeVar

T = TypeVar("T")


def list_inherited(kind: type, base: type) -> None:
    """Repeats a base's public members in a class. pdoc leaves out what is inherited from a private module."""
    for name, member in vars(base).items():
        if not name.startswith("_") and getattr(kind, name) is member:
            setattr(kind, name, member)


def listing_inherited(kind: type[T]) -> type[T]:
    """Applies `list_inherited` to the base classes that have the generated methods."""
    for base in kind.__mro__[1:]:
        if "._gen." in base.__module__:
            list_inherited(kind, base)
    return kind
