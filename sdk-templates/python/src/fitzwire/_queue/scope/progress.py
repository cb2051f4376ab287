"""Tells for how long a run has stood still, which is the only time that counts against its patience (Q-231)."""

from __future__ import annotations

from ..._base.clock import Clock, Seconds


class Progress:
    """A `with` block is progress for as long as it runs. It stands around functions, requests and fetches."""

    def __init__(self, clock: Clock) -> None:
        self._clock = clock
        self._blocks = 0
        self._noted_at = clock.now()

    @property
    def latest(self) -> Seconds:
        """When the run last made progress."""
        return self._clock.now() if self._blocks else self._noted_at

    def note(self) -> Seconds:
        """Notes progress, and returns the time."""
        self._noted_at = self._clock.now()
        return self._noted_at

    def __enter__(self) -> None:
        self._blocks += 1

    def __exit__(self, *_: object) -> None:
        self._blocks -= 1
        self.note()
