"""What a graceful cancel does to the calls of one run (Q-253, Q-254)."""

from __future__ import annotations

import asyncio
from typing import Any, cast

from .awaits import errors_of_group
from .errors import FlowCancelled
from .tries import Function


def is_only_cancellation(error: BaseException) -> bool:
    """Whether an error is FlowCancelled, or a group of nothing else. Any other member may be a failed clean-up."""
    if isinstance(error, BaseExceptionGroup):
        return all(map(is_only_cancellation, cast("BaseExceptionGroup[BaseException]", error).exceptions))
    return isinstance(error, FlowCancelled)


class Cancellation:
    """Stops the functions without `shield`, from the news of a cancel until the handler gets FlowCancelled."""

    def __init__(self) -> None:
        self.delivered: bool = False
        """Whether the handler has got FlowCancelled, so that its further calls are the clean-up."""
        self._requested = False
        self._functions: set[Function] = set()
        self._cleaning: set[asyncio.Task[Any] | None] = set()  # the tasks that have got FlowCancelled

    def request(self) -> None:
        """Notes that the broker has recalled the job or rejected a call."""
        if not self.delivered:
            self._requested = True
            for function in self._functions:
                function.recall()

    def watch(self, function: Function) -> None:
        """Lets a cancel stop a function, or keep it from beginning, until `forget`."""
        self._functions.add(function)
        if self._requested:
            function.recall()

    def forget(self, function: Function) -> None:
        self._functions.discard(function)

    def deliver(self, step: str, still_running: bool = False) -> FlowCancelled:
        """Returns the error that the current task is about to get."""
        self.delivered, self._requested = True, False
        self._cleaning.add(asyncio.current_task())
        return FlowCancelled(step, still_running)

    def explains(self, error: BaseException) -> bool:
        """Whether an error of the handler's code is only this cancel."""
        return self.delivered and is_only_cancellation(error)

    def aborts_clean_up(self, task: asyncio.Task[Any] | None) -> bool:
        """Whether a task's `TaskGroup` cancels its clean-up only because another task has finished its own."""
        errors = errors_of_group(task) if task in self._cleaning else []
        return bool(errors) and all(map(is_only_cancellation, errors))
