"""Warns of steps that take too long, and of waits that suspend other code (Q-157, Q-172, Q-173)."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..._base.failures import invalid
from ..._gen.defaults import FLOW_FAILURE_HELD_MESSAGE, FLOW_STILL_RUNNING_MESSAGE

if TYPE_CHECKING:
    from ..job import Job


class StepWarnings:
    """The warnings about one delivery's scope."""

    def __init__(self, job: Job, message_id: int) -> None:
        self._job = job
        self._id = message_id

    def outlasted(self, limit: str) -> None:
        text = f"a step of job {self._id} has outlasted {limit}"
        text += ". It still runs, but its job no longer waits for it, so it may run again"
        self._job.warn_once("fitz.queue.step_overdue", invalid(text))

    def delays_failure(self, name: str) -> None:
        text = f'job {self._id}: step "{name}" {FLOW_FAILURE_HELD_MESSAGE}'
        self._job.warn_once("fitz.queue.step_overdue", invalid(text), kind="held failure")

    def outlasted_cancellation(self, name: str) -> None:
        """Reports every such step, because its job's effects may need a repair."""
        text = f'step "{name}" was abandoned. {FLOW_STILL_RUNNING_MESSAGE}'
        self._job.warn("fitz.queue.step_overdue", invalid(text))

    def suspended_in_background(self, name: str, sentence: str) -> None:
        text = f'job {self._id}: step "{name}" {sentence}'
        self._job.warn_once("fitz.queue.handler_failed", invalid(text), kind=sentence)
