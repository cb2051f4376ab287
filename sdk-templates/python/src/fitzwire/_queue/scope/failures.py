"""The failures of steps: when they are stored, and what one that escapes does to the job (Q-172)."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from dataclasses import dataclass, replace
from typing import cast

from ..._base.clock import Seconds
from ..._base.codec import fit_text
from ..._base.failures import failure
from ..._base.logging import describe
from ..._core.method import SECOND_MS
from ..._core.options import size_of
from ..._gen.bounds import QUEUE_ERROR_TYPE_BYTES_MAX, QUEUE_REASON_BYTES_MAX, QUEUE_RETRY_DELAY_MS_MAX
from ..._gen.defaults import FLOW_CANCELLED_MESSAGE, FLOW_STORED_FAILURE_MESSAGE
from ..._gen.queue import QueueOutcome, QueueStepFailure
from .errors import FinalError, StepFailed, Stopped, wrapped
from .lifetime import Lifetime
from .requests import StepRequests


def details(error_type: str, reason: str, ran_for: Seconds) -> QueueStepFailure:
    return QueueStepFailure(
        error_type=fit_text(error_type, QUEUE_ERROR_TYPE_BYTES_MAX),
        reason=fit_text(reason, QUEUE_REASON_BYTES_MAX),
        timed_out=False,
        still_running=False,
        abandoned=False,
        ran_for=min(round(ran_for * SECOND_MS), QUEUE_RETRY_DELAY_MS_MAX),
    )


def raised(error: BaseException, ran_for: Seconds) -> QueueStepFailure:
    """Describes a function's error. A group, as from a TaskGroup, is described by its first member."""
    while isinstance(error, BaseExceptionGroup):
        error = cast("BaseExceptionGroup[BaseException]", error).exceptions[0]
    if type(error) is FinalError and not error.args and error.__cause__ is not None:  # raise FinalError from error
        error = error.__cause__
    try:
        reason = str(error)
    except Exception:
        reason = "<exception str() failed>"  # as in a traceback
    return details(type(error).__name__, reason, ran_for)


def timed_out(timeout: Seconds, still_running: bool, ran_for: Seconds) -> QueueStepFailure:
    return replace(details("", f"timed out after {timeout:g}s", ran_for), timed_out=True, still_running=still_running)


@dataclass(eq=False, slots=True)
class Failure:
    step: str
    details: QueueStepFailure
    stored: bool = False
    original: BaseException | None = None
    hopeless: bool = False
    """Whether it is final or has used the step's own attempts."""
    follows: str | None = None
    call: int = 0
    """The number that `Running` has given its call."""
    cancelled: bool = False
    """Whether it is the job's graceful cancel, which the handler gets as FlowCancelled."""
    optional: bool = False
    """Whether the run continues if the step has another result, because a later run fails the call all the same."""


def cancellation_of(step: str, ran_for: Seconds = 0, still_running: bool = False) -> Failure:
    """Returns the failure of a call that a graceful cancel has ended."""
    told = replace(details("", FLOW_CANCELLED_MESSAGE, ran_for), still_running=still_running)
    return Failure(step, told, cancelled=True)


class Failures:
    """The failures that the handler has got in this run."""

    def __init__(self, life: Lifetime, requests: StepRequests) -> None:
        self.unseen: dict[str, Failure] = {}
        """The latest failed try of each step whose call has no result yet."""
        self._life = life
        self._requests = requests
        self._new: list[Failure] = []
        self._stored = 0  # how many of the new ones
        self._storing = asyncio.Lock()
        self._raised: dict[StepFailed, Failure] = {}

    @property
    def count(self) -> int:
        """How many failures were not stored when the handler got them."""
        return len(self._new)

    @property
    def all_stored(self) -> bool:
        return self._stored == len(self._new)

    def count_through(self, below: int, at_least: int) -> int:
        """Returns how many failures must be stored to include those of all calls with a number below the given one."""
        return next((n for n in range(self.count, at_least, -1) if self._new[n - 1].call < below), at_least)

    def add(self, one: Failure, call: int, follows: str | None) -> None:
        self.unseen.pop(one.step, None)
        if not one.stored:
            one.call, one.follows = call, follows
            self._new.append(one)

    def error_of(self, one: Failure) -> StepFailed:
        told = one.details
        error = StepFailed(one.step, told.error_type, told.reason, told.timed_out, told.still_running)
        self._raised[error] = one
        return error

    def unseen_errors(self) -> Iterator[StepFailed]:
        """Yields the errors of the steps whose failures the code has not got."""
        for one in self.unseen.values():
            error = self.error_of(one)
            error.__cause__ = one.original
            yield error

    async def store(self, count: int) -> None:
        """Stores the first count failures, in order, because the handler is about to act on them."""
        if self._stored >= count:
            return
        async with self._storing:
            while self._stored < count:
                await self._store(self._new[self._stored])
                self._stored += 1

    async def _store(self, one: Failure) -> None:
        self._life.check_live()
        try:
            one.stored = await self._requests.fail_step(one.step, one.details, one.follows, one.original, one.cancelled)
        except Exception as error:
            self._life.end_for(error, one.step)  # before the lock lets another call try
            raise Stopped from None
        if not (one.stored or one.optional):
            self._life.interrupt(failure("handle.stale", f'step "{one.step}" has a result, which the next run gets'))
            raise Stopped

    def _within(self, error: BaseException) -> list[tuple[StepFailed, Failure]]:
        return [(one, self._raised[one]) for one in wrapped(error, StepFailed) if one in self._raised]

    def attach_originals(self, error: BaseException, stored: bool = False) -> None:
        """Gives the failures that leave the scope their functions' errors, so that logs show those stacks.

        Stored failures get theirs only once the handler has ended, because a later run could not see the same.
        """
        for failed, one in self._within(error):
            if one.stored == stored and one.original is not None:
                failed.__cause__ = one.original

    def outcome_of(self, error: BaseException) -> tuple[QueueOutcome, str] | None:
        """Returns the outcome and the reason for a handler's error, if that is or wraps a failure."""
        if not (found := self._within(error)):
            return None
        failed, one = max(found, key=lambda pair: (pair[1].stored, pair[1].hopeless))
        reason = str(failed)
        if error is not failed and not isinstance(error, BaseExceptionGroup):
            reason = f"{describe(error)}: {reason}"
        if one.stored:
            advice = f". {FLOW_STORED_FAILURE_MESSAGE}"
            reason = fit_text(reason, QUEUE_REASON_BYTES_MAX - int(size_of(advice))) + advice
        return QueueOutcome.REJECT if one.stored or one.hopeless else QueueOutcome.RETRY, reason
