"""The answers of `patched`, which tell a job that has passed a point of its handler from one that has not (Q-234)."""

from __future__ import annotations

import asyncio
from collections.abc import Iterable
from dataclasses import dataclass, field

from ..._gen.queue import QueueStep
from .journal import Call, Journal
from .names import Names


@dataclass(slots=True)
class Patch:
    proposal: bool
    """The answer to store, unless the job has one."""
    answer: bool | None = None
    storing: asyncio.Lock = field(default_factory=asyncio.Lock)


class Patches:
    """The patches that a run has asked for, by their steps."""

    def __init__(self, journal: Journal, names: Names) -> None:
        self._journal = journal
        self._names = names
        self._asked: dict[str, Patch] = {}
        self._without_entries: list[str] = []  # the listed steps that an earlier run may have taken unrecorded

    def load(self, steps: Iterable[QueueStep]) -> None:
        unrecorded = (one for one in steps if one.call is None and one.wait_call is None)
        self._without_entries = [one.name for one in unrecorded if one.closed or one.timed_out or one.jobs]

    def is_asked(self, step: str) -> bool:
        return step in self._asked

    def ask(self, step: str) -> Patch:
        if (patch := self._asked.get(step)) is None:
            patch = self._asked[step] = Patch(self._journal.lists(Call(step, False)) or not self._has_passed())
            self._names.note_taken(step)
        return patch

    def _has_passed(self) -> bool:
        """Whether an earlier run has come further than this one."""
        while self._without_entries and self._names.is_taken(self._without_entries[-1]):
            self._without_entries.pop()
        return self._journal.is_replaying or bool(self._without_entries)
