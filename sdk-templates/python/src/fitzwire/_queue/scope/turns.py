"""Waits for turns of the event loop, with one callback in each turn for all flows of a client."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import Final
from weakref import WeakKeyDictionary

from ..._core.engine import Engine

REACTION_TURNS: Final = 16
"""The turns of the event loop in which a handler reacts to a result. asyncio cannot tell when some tasks are idle.
A result takes two turns to pass each nested `gather`, `wait`, `wait_for` or `TaskGroup`, and a new task takes one.
"""


class Turns:
    """A counter that advances once in each turn, for as long as a callback waits."""

    def __init__(self) -> None:
        self.now: int = 0
        self._due: dict[int, list[Callable[[], None]]] = {}

    def call_at(self, turn: int, callback: Callable[[], None]) -> None:
        """Calls back when the counter reaches a later turn."""
        if not self._due:
            asyncio.get_running_loop().call_soon(self._advance)
        self._due.setdefault(turn, []).append(callback)

    def _advance(self) -> None:
        self.now += 1
        loop = asyncio.get_running_loop()
        for callback in self._due.pop(self.now, ()):
            loop.call_soon(callback)
        if self._due:
            loop.call_soon(self._advance)


OF_ENGINES: Final = WeakKeyDictionary[Engine, Turns]()


def turns_of(engine: Engine) -> Turns:
    return OF_ENGINES.setdefault(engine, Turns())
