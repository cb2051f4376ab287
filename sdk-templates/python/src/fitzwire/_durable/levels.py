"""Acknowledgement levels, and the SYNC request that waits for one."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Final, Literal, TypeAlias

from .._base.failures import failure
from .._core.method import encode_word
from .._core.service import Service
from .._gen.commit import COMMIT_SYNC, CommitLevel, CommitSyncRequest

if TYPE_CHECKING:
    from .._core.engine import Engine
    from .._core.session import Session

Level: TypeAlias = Literal["accepted", "stored", "replicated"]
"""How far a change has come.

accepted: The broker has applied it, and can still lose it in a crash.
stored: The broker has synced it to disk.
replicated: A majority of a cluster has synced it.
"""

SYNC: Final = replace(COMMIT_SYNC, name="sync", read_only=True)
"""The request under the name by which errors and hooks know it. It changes nothing, so it may be retried."""


def level_of(level: Level) -> CommitLevel:
    """Returns the number of a level. A higher level has a higher number."""
    return encode_word("level", level, CommitLevel)


class Writes(Service):
    """Counts a client's durable writes. A broker knows nothing of those that it answered in an earlier lifetime."""

    def __init__(self, engine: Engine) -> None:
        super().__init__(engine)
        self.count: int = 0
        """How many have succeeded."""
        self._covered = 0  # by a sync
        self._doubtful = False

    def opened(self, session: Session, restarted: bool) -> None:
        if restarted:
            self._doubtful |= self.count > self._covered
            self._covered = self.count

    async def sync(self, level: Level) -> None:
        with self.engine.operating(SYNC, ""):
            count = self.count
            await self.engine.exchange(SYNC, CommitSyncRequest(level=level_of(level)))
            if level == "accepted":
                return
            self._covered = max(self._covered, count)
            if self._doubtful:
                self._doubtful = False
                raise failure("conn.lost", "the broker has restarted since writes that no sync has covered")
