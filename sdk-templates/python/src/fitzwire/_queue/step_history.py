"""What has become of the steps of one delivery, for the checks that depend on earlier calls (Q-155, Q-156)."""

from __future__ import annotations

import asyncio
from collections.abc import Generator
from contextlib import contextmanager
from typing import TYPE_CHECKING

from .._base.error import FitzError
from .._base.failures import code_of, failure, invalid, is_closed, is_transient
from .._gen.defaults import FLOW_FAILURE_HELD_MESSAGE, FLOW_STILL_RUNNING_MESSAGE

if TYPE_CHECKING:
    from .job import Job
    from .message import Reserved


class StepHistory:
    """Keeps a handler from acting on a step that has not failed, and warns of errors in its code.

    Outside a handler there is no job, and it has no effect.
    """

    def __init__(self, message: Reserved, job: Job | None) -> None:
        self._message = message
        self._job = job
        self._interrupted: dict[str, FitzError] = {}
        self._returned: set[str] = set()
        self._failed: dict[str, None] = {}  # oldest first

    def admit(self, name: str) -> None:
        """Rejects a call that could be the handler's reaction to an interrupted step, such as a refund."""
        message, interrupted = self._message, self._interrupted.copy()  # a blocking `as_parent` runs in another thread
        if message.interruption is None and interrupted and name not in interrupted:
            step, error = next(iter(interrupted.items()))
            message.interruption = failure(
                "handle.stale", f"step {step!r} was interrupted, so the job goes back", error
            )
        message.check_not_interrupted()

    @contextmanager
    def requesting(self, name: str) -> Generator[None]:
        """Runs a step's request, and notes if a transient error or the handler's cancellation interrupts it."""
        job = self._job
        cancelled_before = job is None or job.cancelled
        try:
            yield
        except BaseException as error:
            if job is None or job.suspended:
                raise
            code = code_of(error)
            cut_short = isinstance(error, asyncio.CancelledError) or is_closed(error)
            if isinstance(error, FitzError) and is_transient(error) and code != "conn.unsupported":
                self._interrupted[name] = error
            elif job.cancelled and (cut_short or (code == "handle.stale" and not cancelled_before)):
                self._interrupted[name] = failure("handle.stale", f"the handler was cancelled at step {name!r}", error)
            raise

    def call_began(self, name: str) -> None:
        if self._job is not None and name in self._returned:
            text = f"job {self._message.delivery.message_id} uses step {name!r} again"
            self._job.warn_once("fitz.queue.step_repeated", invalid(text))

    def call_returned(self, name: str) -> None:
        self._returned.add(name)
        self._failed.pop(name, None)
        self._interrupted.pop(name, None)

    def function_began(self, name: str) -> None:
        failed = next((one for one in self._failed if one != name), None)
        if self._job is not None and failed is not None:
            text = f"job {self._message.delivery.message_id} begins step {name!r} after step {failed!r} has failed"
            self._job.warn_once("fitz.queue.step_after_failure", invalid(text))

    def outlasted(self, limit: str) -> None:
        if self._job is not None:
            text = f"a step of job {self._message.delivery.message_id} has outlasted {limit}"
            text += ". It still runs, but its job no longer waits for it, so it may run again"
            self._job.warn_once("fitz.queue.step_overdue", invalid(text))

    def delays_failure(self, name: str) -> None:
        if self._job is not None:
            text = f'job {self._message.delivery.message_id}: step "{name}" {FLOW_FAILURE_HELD_MESSAGE}'
            self._job.warn_once("fitz.queue.step_overdue", invalid(text), kind="held failure")

    def outlasted_cancellation(self, name: str) -> None:
        """Reports every such step, because its job's effects may need a repair."""
        if self._job is not None:
            text = f'step "{name}" was abandoned. {FLOW_STILL_RUNNING_MESSAGE}'
            self._job.warn("fitz.queue.step_overdue", invalid(text))

    def suspended_in_background(self, name: str, sentence: str) -> None:
        if self._job is not None:
            text = f'job {self._message.delivery.message_id}: step "{name}" {sentence}'
            self._job.warn_once("fitz.queue.handler_failed", invalid(text), kind=sentence)

    def function_returned(self, name: str) -> None:
        self._failed.pop(name, None)

    def function_raised(self, name: str) -> None:
        if self._job is not None and not self._job.cancelled:
            self._failed[name] = None
