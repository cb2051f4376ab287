"""How long the current call of Celery or kombu may wait for the broker, over all of its requests and retries."""

from __future__ import annotations

import time
from collections.abc import Generator
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass, field
from math import inf
from typing import Final

import fitzwire

REPLY_SECONDS: Final = 2
"""How long a request may take even near or after the deadline, so that `get(timeout=0)` finds a stored result."""


@dataclass(frozen=True, slots=True)
class Limit:
    patience: float | None = None
    """For how many seconds of an outage a failed request is repeated. None means the option `outage_timeout`."""
    deadline: float = inf
    """When the caller's timeout is over, on the monotonic clock."""
    final: bool = True
    """Whether the call ends when the patience is used up. Otherwise kombu may retry it, by the caller's policy."""
    dials: bool = False
    """Whether a reconnecting client tries at once, because the call may be over before the client's next attempt."""
    began: float = field(default_factory=time.monotonic)

    def cutoff(self, now: float) -> float:
        """Returns when a request that is sent now is abandoned."""
        return max(self.deadline, now + REPLY_SECONDS)


class Overdue(Exception):
    """Ends a call whose time is over. It is no connection error, so that it leaves kombu's retry loops."""

    def __init__(self, error: fitzwire.FitzError) -> None:
        super().__init__(error)
        self.error = error


LIMIT: Final[ContextVar[Limit | None]] = ContextVar("fitzwire.celery.limit", default=None)


@contextmanager
def limited(limit: Limit | None) -> Generator[None]:
    previous = LIMIT.set(limit)
    try:
        yield
    finally:
        LIMIT.reset(previous)


def deadline_after(timeout: float | None) -> float:
    """Returns the end of a timeout that begins now, or the deadline of the enclosing call if that is earlier."""
    outer = LIMIT.get()
    return min(inf if timeout is None else time.monotonic() + timeout, inf if outer is None else outer.deadline)
