"""Rejects functions that would see a later value of a loop's variable (Q-176).

In `gather(*[flow.step(p, lambda: mail(p)) for p in people])` the loop ends before any function runs, so all of them
would mail the last person.
"""

from __future__ import annotations

from collections.abc import Generator
from contextlib import contextmanager
from types import CellType, FunctionType
from typing import Final

from .errors import Rejected

UNBOUND: Final = object()


def content(cell: CellType) -> object:
    try:
        return cell.cell_contents
    except ValueError:
        return UNBOUND


class Closure:
    """A function, with the values that its captured variables had when the handler passed it to the flow."""

    def __init__(self, name: str, fn: object) -> None:
        self.fn: FunctionType | None = fn if isinstance(fn, FunctionType) else None
        self.cells: tuple[CellType, ...] = () if self.fn is None else self.fn.__closure__ or ()
        self._name = name
        self._values = [content(cell) for cell in self.cells]

    def check(self) -> None:
        """Rejects the call if one of these variables has been assigned since then."""
        variables = () if self.fn is None else self.fn.__code__.co_freevars
        for variable, cell, value in zip(variables, self.cells, self._values, strict=True):
            if value is not UNBOUND and content(cell) is not value:
                raise Rejected(
                    self._name,
                    f'has a function that uses the variable "{variable}", which has changed since the call, as in a '
                    "loop. Pass its value with functools.partial",
                )


class Closures:
    """The functions of the calls that have not returned."""

    def __init__(self, blocking: bool) -> None:
        self._blocking = blocking
        self._latest: dict[tuple[object, ...], Closure] = {}  # by code and cells, which one loop's functions share

    @contextmanager
    def using(self, closure: Closure) -> Generator[None]:
        """Checks a call as it begins, and the previous call of its loop if that has not returned."""
        if not self._blocking:  # another thread may rightly assign a variable at any time
            closure.check()
        if (fn := closure.fn) is None or fn.__defaults__ or fn.__kwdefaults__:
            yield
            return
        key = (fn.__code__, *map(id, closure.cells))
        if (previous := self._latest.get(key)) is not None and previous.fn is not fn:
            previous.check()
            closure.check()
        self._latest[key] = closure
        try:
            yield
        finally:
            if self._latest.get(key) is closure:
                del self._latest[key]
