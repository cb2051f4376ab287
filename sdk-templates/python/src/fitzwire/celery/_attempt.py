"""One run of a task in a worker's pool, which ends early if Fitz cannot store the task's outcome.

Celery treats every exception from its broker or backend as the task's own failure, and acknowledges the task. So such a
run bypasses Celery's error handling, and returns `Unfinished` to the worker's main process.
"""

from __future__ import annotations

import inspect
import time
from collections.abc import Callable, Iterator
from contextvars import ContextVar
from dataclasses import dataclass
from math import inf
from typing import Any, Final, NoReturn

from ._diagnosis import Diagnosis, diagnose, diagnosis_of
from ._worker import is_failing

TRACER: Final = ("celery.app.trace", "trace_task")
DISPATCH: Final = ("celery.app.trace", "_dispatch_callbacks_and_chain")

SENDING_MODULES: Final = ("celery.canvas", f"{__package__}._callers")

ENDING_FUNCTIONS: Final = frozenset(
    [
        DISPATCH,
        ("celery.app.task", "replace"),
        ("celery.app.task", "retry"),
        ("celery.app.builtins", "unlock_chord"),
        ("celery.backends.base", "mark_as_done"),
        ("celery.backends.base", "mark_as_failure"),
        ("celery.backends.base", "mark_as_retry"),
        ("celery.backends.base", "mark_as_revoked"),
    ]
)
"""Where Celery stores the result of a task whose work is over, or sends its successor."""

OUTCOME_FUNCTIONS: Final = ENDING_FUNCTIONS | {("celery.backends.base", "store_result")}
"""Adds the states of a task that is still at work."""

LIMIT_MARGIN: Final = 1
"""How many seconds before its hard time limit a task stops waiting for the broker. At most a quarter of the limit."""


@dataclass(frozen=True, slots=True)
class Unfinished:
    """What the pool returns for a task that has to run again."""

    cause: str | None
    """Why its outcome was not stored. None if it was not started."""
    permanent: bool = False
    """Whether the worker's other tasks would fail in the same way."""
    diagnosis: Diagnosis | None = None


class OutcomeNotStored(BaseException):
    """Ends a task. It is no Exception, so that neither Celery nor `autoretry_for` takes it for the task's failure."""


@dataclass(slots=True)
class Attempt:
    acks_late: bool
    deadline: float
    """When waiting for the broker has to end, on the monotonic clock."""
    obstacle: Exception | None = None
    """The error because of which the current call waits."""
    unfinished: Unfinished | None = None

    def cutoff(self, now: float) -> float:
        """Returns when a request that is sent now is abandoned, so that no silent broker gets the task killed."""
        return max(self.deadline, now + LIMIT_MARGIN / 2)

    def abandon(self, cause: Exception, permanent: bool) -> NoReturn:
        self.unfinished = Unfinished(str(cause), permanent, diagnose(cause))
        raise OutcomeNotStored(str(cause)) from cause


ATTEMPT: Final[ContextVar[Attempt | None]] = ContextVar("fitzwire.celery.attempt", default=None)


def run_attempt(trace: Callable[..., Any], acks_late: bool, limit: float | None, *args: Any, **options: Any) -> Any:
    """Calls Celery's tracer in the pool. The limit is the task's hard time limit."""
    if is_failing():
        return Unfinished(None)
    attempt = Attempt(acks_late, time.monotonic() + limit - min(LIMIT_MARGIN, limit / 4) if limit else inf)
    previous, result = ATTEMPT.set(attempt), None
    try:
        result = trace(*args, **options)
    except BaseException:
        if attempt.unfinished is None:
            raise
    finally:
        ATTEMPT.reset(previous)
    if acks_late:  # any other task is acknowledged already
        diagnosis_of(result)
    return attempt.unfinished or result  # even if the task has caught OutcomeNotStored


def is_storing_outcome() -> bool:
    """Whether the current call is for a task's outcome, and not one of the task's own, whose errors it can handle.

    Only the stack tells: Celery sends a chain's next step through the same calls as any other task.
    """
    return not OUTCOME_FUNCTIONS.isdisjoint(active_functions())


def is_ending() -> bool:
    """Whether the current call is for the outcome of a task whose work is over."""
    return not ENDING_FUNCTIONS.isdisjoint(active_functions())


def active_functions() -> Iterator[tuple[str, str]]:
    """Yields the module and name of each function on the stack."""
    frame, callee = inspect.currentframe(), ("", "")
    while frame is not None:
        function = frame.f_globals.get("__name__", ""), frame.f_code.co_name
        # Before Celery 5.7, the tracer itself applies the signatures of a task's successors.
        yield DISPATCH if function == TRACER and callee[0] in SENDING_MODULES else function
        frame, callee = frame.f_back, function
