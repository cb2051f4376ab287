"""The errors of a flow."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, TypeVar, cast

from ..._gen.defaults import FLOW_CANCELLED_MESSAGE, FLOW_OTHER_KIND_MESSAGE, FLOW_STILL_RUNNING_MESSAGE

E = TypeVar("E", bound=BaseException)


class FinalError(Exception):
    """Raised by a step's function when another try cannot help. Subclasses and errors raised from one count too."""


class StepFailed(Exception):
    """A step's last try has failed.

    It contains only what the broker stores, so that every run of the handler sees the same. The function's own error
    becomes its `__cause__` when it leaves the flow.
    """

    step: str
    """The step's name, such as `mail#2` for the second use of `mail`."""
    error_type: str
    """The class name of the function's error. It is empty after a timeout."""
    reason: str
    """The message of the function's error."""
    timed_out: bool
    """Whether the last try exceeded the step's timeout."""
    still_running: bool
    """Whether the function had not returned after its cancellation, so that its effect may yet happen."""

    def __init__(
        self, step: str, error_type: str, reason: str, timed_out: bool = False, still_running: bool = False
    ) -> None:
        why = f"{error_type}: {reason}" if error_type else reason
        super().__init__(f'step "{step}" failed: {why}' + (f". {FLOW_STILL_RUNNING_MESSAGE}" if still_running else ""))
        self.step = step
        self.error_type = error_type
        self.reason = reason
        self.timed_out = timed_out
        self.still_running = still_running

    def __reduce__(self) -> tuple[Any, ...]:
        return type(self), (self.step, self.error_type, self.reason, self.timed_out, self.still_running)


class FlowCancelled(BaseException):
    """The job has a graceful cancel, which has ended this call. The calls that follow are its clean-up.

    It is neither an `Exception` nor an `asyncio.CancelledError`, so a fallback in `except Exception` does not run, and
    `finally` does. Later runs get it at the same call. The job ends as cancelled whether its handler returns or raises
    this error, also in a group that contains no other. After a `TaskGroup`, catch it with `except*`.
    """

    step: str
    """The name of the step or wait, such as `think#2` for the second use of `think`."""
    still_running: bool
    """Whether the step's function had not returned after its cancellation, so that its effect may yet happen."""

    def __init__(self, step: str, still_running: bool = False) -> None:
        warning = f". {FLOW_STILL_RUNNING_MESSAGE}" if still_running else ""
        super().__init__(f'step "{step}" {FLOW_CANCELLED_MESSAGE}{warning}')
        self.step = step
        self.still_running = still_running

    def __reduce__(self) -> tuple[Any, ...]:
        return type(self), (self.step, self.still_running)


class CancelDue(Exception):
    """The broker has rejected a read or a wait because of the job's graceful cancel (Q-243)."""


class Rejected(Exception):
    """A call could not be replayed (Q-176). Programs see it as `config.invalid`."""

    def __init__(self, step: object, sentence: str) -> None:
        super().__init__(f'step "{step}" {sentence}' if isinstance(step, str) else f"flow: {sentence}")


class OtherKind(Rejected):
    """A call cannot take the result that another kind of call has stored in its step (Q-176, Q-233)."""

    def __init__(self, step: str) -> None:
        super().__init__(step, FLOW_OTHER_KIND_MESSAGE)
        self.step: str = step


class Stopped(Exception):
    """Ends the work for a call that has been cancelled, or whose scope has ended."""


class Exited(Exception):
    """Carries a function's SystemExit or KeyboardInterrupt out of a thread. Bare, it would stop the event loop."""

    def __init__(self, error: BaseException) -> None:
        super().__init__(error)
        self.error: BaseException = error


def wrapped(error: BaseException, kind: type[E]) -> Iterator[E]:
    """Yields the outermost errors of a kind that an error is, was raised from, or groups.

    `__context__` does not count: a refund that fails inside an `except` block does not wrap the first failure.
    """
    pending: list[BaseException | None] = [error]
    seen = set[int]()
    while pending:
        if (one := pending.pop()) is None or id(one) in seen:
            continue
        seen.add(id(one))
        if isinstance(one, kind):
            yield one
            continue
        pending.append(one.__cause__)
        if isinstance(one, BaseExceptionGroup):
            pending.extend(reversed(cast("BaseExceptionGroup[BaseException]", one).exceptions))
