"""Keeps a lease or a held key through a shutdown until its `with` block has ended, or two would lead (L-108).

A GOAWAY does the same to the blocks of leases, and keeps a watched lease until it is released (L-109).
"""

from __future__ import annotations

import asyncio
from collections.abc import Generator
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Final, TypeVar

from .._base.clock import Bell, Seconds, first
from .._base.error import FitzError, changed
from .._base.logging import log
from .service import Service

if TYPE_CHECKING:
    from .engine import Engine
    from .session import Session
    from .tenure import Tenure

E = TypeVar("E", bound=FitzError)

ENCLOSING: Final = ContextVar[tuple["Tenure[Any]", ...]]("fitzwire.enclosing", default=())
"""The tenures whose blocks the running code is in, or has been started from."""


def note_enclosing(tenure: Tenure[Any]) -> None:
    """Notes in the caller's context that a block has begun or ended. A block may end in another context."""
    ENCLOSING.set(tuple(one for one in (*ENCLOSING.get(), tenure) if one.state == "held"))


@dataclass(frozen=True, slots=True, eq=False)
class Waiter:
    """A call in a block that waits for the client's shutdown."""

    shuts_down: bool
    """False while it only waits for a signal."""


class Holders(Service):
    """The leases and keys of one client that are held for a running block, or watched with `wait_lost`."""

    def __init__(self, engine: Engine) -> None:
        super().__init__(engine)
        self.closed: FitzError | None = None
        """Why no block begins any more."""
        self._calls: dict[Tenure[Any], set[Waiter]] = {}  # with the block's calls that wait for the shutdown
        self._parted: tuple[Session, FitzError] | None = None  # the latest one whose blocks a GOAWAY has ended, and why
        self._watched: set[Tenure[Any]] = set()
        self._release_by: dict[Tenure[Any], Seconds] = {}  # the watched leases without a block that a GOAWAY waits for
        self._changed = Bell()
        self._interrupted: set[Tenure[Any]] = set()  # whose blocks stand still until a signal handler returns
        self._resumed_time: Seconds = 0
        self.resumed: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        """Done when the shutdown has nothing left to wait for but the interrupted blocks."""

    def __contains__(self, tenure: Tenure[Any]) -> bool:
        return tenure in self._calls

    def add(self, tenure: Tenure[Any]) -> None:
        self._calls[tenure] = set()

    def discard(self, tenure: Tenure[Any]) -> None:
        self._watched.discard(tenure)
        if tenure in self._calls or tenure in self._release_by:
            self._calls.pop(tenure, None)
            self._release_by.pop(tenure, None)
            self._changed.ring()

    def watch(self, tenure: Tenure[Any]) -> None:
        """Notes that the program has asked for the lost signal, which only a GOAWAY takes into account."""
        if not tenure.signalled.done():
            self._watched.add(tenure)
            self._part_watched(tenure)

    @contextmanager
    def excusing_caller(self, shuts_down: bool = True) -> Generator[None]:
        """Runs a call that waits for the shutdown, which in turn must not wait for the blocks around that call."""
        call, own = Waiter(shuts_down), [self._calls[one] for one in ENCLOSING.get() if one in self._calls]
        for calls in own:
            calls.add(call)
        self._changed.ring()
        try:
            yield
        finally:
            for calls in own:
                calls.discard(call)

    def mark_interrupted(self, time: Seconds) -> bool:
        """Leaves the blocks around a signal handler to `wait_for_interrupted`, and returns whether there are any."""
        own = [one for one in ENCLOSING.get() if one in self._calls]
        if own and not self.resumed.done():
            self._interrupted.update(own)
            self._resumed_time = time
            self._changed.ring()
        return bool(own)

    @property
    def any_interrupted(self) -> bool:
        return bool(self._interrupted)

    async def wait_for_interrupted(self, closed: FitzError) -> None:
        """Lets the signal handler return, gives its blocks their time, and releases under those that still run."""
        self._interrupted.clear()
        self.resumed.set_result(None)
        await self.wait(self.engine.clock.now() + self._resumed_time)
        self.release_overdue(closed)
        self.release_rest()

    def _awaited(self) -> list[Tenure[Any]]:
        return [tenure for tenure, calls in self._calls.items() if not calls and tenure not in self._interrupted]

    def dismiss_others(self, closed: FitzError) -> None:
        """Tells the blocks to end, except those that are draining the client: a cancellation would end the drain."""
        self.closed = self.closed or closed
        for tenure in self._awaited():
            tenure.dismiss(closed)

    def dismiss_all(self, closed: FitzError) -> None:
        """Tells every block to end. One that is cancelled stops waiting for the shutdown, and so can be waited for."""
        self.closed = self.closed or closed
        for tenure, calls in self._calls.items():
            if tenure.dismissed is None and tenure.interrupt is not None:
                calls.clear()
            tenure.dismiss(closed)

    async def wait(self, late: Seconds | None) -> None:
        """Waits until the blocks have ended, at most until an instant."""
        clock = self.engine.clock
        while self._awaited() and (late is None or not clock.reached(late)):
            await first(clock, None if late is None else late - clock.now(), self._changed.next)

    def release_overdue(self, closed: FitzError) -> None:
        """Releases under the blocks that have not ended in time."""
        for tenure in self._awaited():
            tenure.dismiss(closed)
            release_running(tenure)

    def has_parted(self, session: Session) -> bool:
        """Whether a GOAWAY has ended the blocks under a session's leases, so that no more begin."""
        return self._parted is not None and self._parted[0] is session

    def lost_to_goaway(self, tenure: Tenure[E]) -> E | None:
        """Returns the loss that a GOAWAY is about to cause to a tenure, if any."""
        return None if self._parted is None else tenure.lost_to_goaway(*self._parted)

    def _parting(self) -> list[Tenure[Any]]:
        """Returns the leases whose blocks a GOAWAY waits for. One that shuts the client down is left to do so."""
        return [
            tenure
            for tenure, calls in self._calls.items()
            if not any(call.shuts_down for call in calls) and self.lost_to_goaway(tenure) is not None
        ]

    def check_not_awaited(self) -> None:
        """Raises the error of a GOAWAY that waits for a block around the caller, and so delays the next session."""
        if self._parted is None or self.engine.closed is not None:
            return
        if (enclosing := set(ENCLOSING.get())) and not enclosing.isdisjoint(self._parting()):
            raise changed(self._parted[1])

    def _part_watched(self, tenure: Tenure[Any]) -> None:
        """Signals a GOAWAY's loss, if any, to a watched lease without a block, and starts its time to be released."""
        if tenure not in self._calls and (loss := self.lost_to_goaway(tenure)) is not None:
            self._release_by[tenure] = self.engine.clock.now() + self.engine.close_timeout
            tenure.signal_loss(loss)
            self._changed.ring()

    async def part(self, session: Session, goaway: FitzError, late: Seconds) -> None:
        """Signals the loss to the blocks and watchers of a session's leases, and waits until those are released.

        It releases them itself at an instant, and a watched lease already a close timeout after its signal.
        """
        clock = self.engine.clock
        self._parted = session, goaway
        for tenure in self._parting():
            tenure.signal_loss(self.lost_to_goaway(tenure))
        for tenure in self._watched:
            self._part_watched(tenure)
        while awaited := dict.fromkeys(self._parting(), late) | self._release_by:
            due = min(late, *awaited.values())
            if clock.reached(due):
                for tenure in [one for one, limit in awaited.items() if clock.reached(min(limit, late))]:
                    release_running(tenure)
            else:
                await first(clock, due - clock.now(), self._changed.next)

    def release_rest(self) -> None:
        """Releases under the blocks that are closing the client."""
        for tenure in [one for one in self._calls if one not in self._interrupted]:
            tenure.release()


def release_running(tenure: Tenure[Any]) -> None:
    tenure.release()
    text = "%s of %r is released while its block still runs: the time for the shutdown is up"
    log.warning(text, tenure.noun, tenure.route)
