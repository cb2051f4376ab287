"""Rejects a handler's send of its own job's unique key, which would store nothing and end a series (Q-221)."""

from __future__ import annotations

from collections.abc import Iterable
from contextvars import ContextVar
from typing import Any, Final, Protocol

from .._base.error import FitzError
from .._base.failures import failure
from .._core.engine import Engine


class OwnJob(Protocol):
    """The job of a handler."""

    def holds_key(self, engine: Engine, route: str, unique: str) -> bool: ...

    def is_completed_by(self, parts: Iterable[object]) -> bool: ...


OWN_JOB: Final = ContextVar[OwnJob | None]("fitzwire.own_job", default=None)
"""The job of the running handler, if that job has a unique key."""


def own_key_error(own: OwnJob, engine: Engine, route: str, entry: Any) -> FitzError | None:
    """Returns the error for an entry, a request or a commit's part that would be a duplicate of the handler's job."""
    if not entry.unique or entry.replace or not own.holds_key(engine, route, entry.unique):
        return None
    problem = f"this handler's own job has the unique key {entry.unique!r}, so the send would store nothing"
    advice = "leave it out, or send the successor in the commit that completes the job"
    return failure("job.own_key", f"{problem}: {advice}")


def check_own_key(engine: Engine, route: str, entries: Iterable[Any]) -> None:
    if (own := OWN_JOB.get()) is not None:
        for entry in entries:
            if (error := own_key_error(own, engine, route, entry)) is not None:
                raise error
