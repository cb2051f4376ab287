"""What the broker stores of a task: its call as the job, and its state as a key."""

from __future__ import annotations

import json
import re
from dataclasses import dataclass, field
from datetime import datetime
from traceback import format_exception
from typing import Any, Final

from django.conf import settings
from django.tasks.base import Task, TaskError, TaskResult, TaskResultStatus
from django.utils import timezone
from django.utils.json import normalize_json

RESULT_ID: Final = re.compile(r"([0-9a-f]{32})-([0-9]{1,19})")
"""The key of the state, which cannot be guessed, and the ID of the job."""

TRACEBACK_CHARS_MAX: Final = 100_000
"""A longer traceback loses its middle, and says so."""


@dataclass
class Call:
    key: str
    task: str
    """The module path."""
    queue_name: str
    priority: int
    run_after: datetime | None
    enqueued_at: datetime
    args: list[Any]
    kwargs: dict[str, Any]


@dataclass
class Failure:
    exception_class_path: str
    traceback: str

    @staticmethod
    def of(error: BaseException) -> Failure:
        text, half = "".join(format_exception(error)), TRACEBACK_CHARS_MAX // 2
        if len(text) > TRACEBACK_CHARS_MAX:
            text = f"{text[:half]}\n[{len(text) - TRACEBACK_CHARS_MAX} characters left out]\n{text[-half:]}"
        path = f"{type(error).__module__}.{type(error).__qualname__}"
        return Failure(path, text.encode(errors="backslashreplace").decode())


@dataclass
class State:
    call: Call
    status: TaskResultStatus = TaskResultStatus.READY
    started_at: datetime | None = None
    last_attempted_at: datetime | None = None
    finished_at: datetime | None = None
    worker_ids: list[str] = field(default_factory=list[str])
    errors: list[Failure] = field(default_factory=list[Failure])
    return_value: Any = None
    job_id: int = 0
    """A worker records it, for an `enqueue` that has lost its reply."""

    def to_result(self, task: Task[..., Any], backend: str, job_id: int) -> TaskResult[..., Any]:
        result = TaskResult(
            task=task,
            id=f"{self.call.key}-{job_id}",
            status=self.status,
            enqueued_at=project_time(self.call.enqueued_at),
            started_at=project_time(self.started_at),
            last_attempted_at=project_time(self.last_attempted_at),
            finished_at=project_time(self.finished_at),
            args=self.call.args,
            kwargs=self.call.kwargs,
            backend=backend,
            errors=[TaskError(**vars(failure)) for failure in self.errors],
            worker_ids=list(self.worker_ids),
        )
        object.__setattr__(result, "_return_value", self.return_value)  # Django gives backends no other way
        return result


def project_time(time: datetime | None) -> datetime | None:
    """Returns a stored time in the form of `timezone.now()`, which is naive without USE_TZ."""
    return time if time is None or settings.USE_TZ else timezone.make_naive(time, timezone.get_default_timezone())


def stored_time(time: datetime | None) -> datetime | None:
    if time is None or timezone.is_aware(time):
        return time
    return timezone.make_aware(time, timezone.get_default_timezone())


def as_json(value: Any) -> Any:
    """Returns what a JSON round trip makes of a value, in which the keys of a dict become strings."""
    return json.loads(json.dumps(normalize_json(value)))
