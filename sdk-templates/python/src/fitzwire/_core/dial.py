"""One attempt to connect (W-26).

A frozen broker accepts connections and never answers, and a node without a leader answers late, so no target has a
timeout of its own: they start one after another, and the first hello wins.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Coroutine, Sequence
from dataclasses import dataclass, replace
from typing import Any, Final, TypeAlias

from .._base.clock import Clock, first
from .._base.error import FitzError
from .._base.failures import failure
from .address import Target
from .session import Session

HEAD_START: Final = 0.5
"""How long a target is tried alone before the next one starts, in seconds."""

RACERS_MAX: Final = 16
"""How many targets are tried at once."""

Outcome: TypeAlias = Session | list[str]
"""A session, or the IP addresses of a name."""


@dataclass(frozen=True, slots=True)
class Place:
    """A target, and the index of the address that it comes from."""

    member: int
    target: Target


class Race:
    """Tries the addresses of a client. That of the previous session is tried last."""

    def __init__(
        self,
        clock: Clock,
        addresses: Sequence[Target],
        previous: Place | None,
        enter: Callable[[Target], Coroutine[Any, Any, Outcome]],
    ) -> None:
        self._clock = clock
        self._previous = previous
        self._enter = enter
        members = [Place(member, target) for member, target in enumerate(addresses)]
        # A name may have further addresses, so its member stays first.
        start = 0 if previous is None else previous.member + (previous.target.ip is None)
        self._waiting = members[start:] + members[:start]
        self._running: dict[asyncio.Task[Outcome], Place] = {}
        self._failed: list[tuple[Place, FitzError]] = []

    @property
    def causes(self) -> list[str]:
        """Why each target has failed so far."""
        return [f"{place.target.endpoint}: {error.text}" for place, error in self._failed]

    async def run(self) -> tuple[Session, Place]:
        """Returns the first session that a target opens, and that target."""
        try:
            while self._waiting or self._running:
                if self._waiting:
                    self._start(self._waiting.pop(0))
                await first(self._clock, HEAD_START if self._waiting else None, *self._running)
                task = next((task for task in self._running if task.done()), None)
                if task is not None and (won := self._finish(task)) is not None:
                    return won
        finally:
            for task in list(self._running):
                self._abandon(task)
        errors = [error for _, error in self._failed]
        for error in errors:
            if len(errors) == 1 or error.code == "conn.unsupported":
                raise error
        raise failure("conn.refused", "; ".join(self.causes), ExceptionGroup("no address has a broker", errors))

    def _start(self, place: Place) -> None:
        if len(self._running) == RACERS_MAX:
            self._abandon(next(iter(self._running)))
        self._running[asyncio.create_task(self._enter(place.target))] = place

    def _abandon(self, task: asyncio.Task[Outcome]) -> None:
        del self._running[task]
        task.cancel()
        task.add_done_callback(discard)

    def _finish(self, task: asyncio.Task[Outcome]) -> tuple[Session, Place] | None:
        """Takes the outcome of a target. Raises an error that no other target would fix."""
        place = self._running.pop(task)
        try:
            outcome = task.result()
        except FitzError as error:
            if error.code in ("auth.rejected", "config.invalid"):
                raise
            self._failed.append((place, error))
            return None
        if isinstance(outcome, Session):
            return outcome, place
        places = [Place(place.member, replace(place.target, ip=ip)) for ip in dict.fromkeys(outcome)]
        after = places.index(self._previous) + 1 if self._previous in places else 0
        self._waiting = places[after:] + self._waiting + places[:after]
        return None


def discard(task: asyncio.Task[Outcome]) -> None:
    """Ends a session that was opened too late."""
    if not task.cancelled() and task.exception() is None and isinstance(session := task.result(), Session):
        session.end(failure("conn.lost", "the attempt to connect is over"))
