"""Enqueues tasks, and reads their results."""

from __future__ import annotations

import secrets
from datetime import UTC, datetime, timedelta
from typing import Any, Final, ParamSpec, TypeVar, cast

from django.tasks.backends.base import BaseTaskBackend
from django.tasks.base import Task, TaskResult, TaskResultStatus
from django.tasks.exceptions import InvalidTask, TaskResultDoesNotExist
from django.tasks.signals import task_enqueued

from fitzwire import QueueEntry
from fitzwire.typed import sync as typed

from ._enqueue import Submission
from ._lookup import check_loadable, missing_task, note_definition, task_of
from ._records import RESULT_ID, Call, Failure, State, as_json, stored_time
from ._settings import Settings, read_settings

P = ParamSpec("P")
R = TypeVar("R")

KEEP_UNFINISHED: Final = timedelta(days=30)
"""How long after a task is due its state outlasts KEEP_RESULTS, so that a purged job leaves no key for ever.

A task that waits longer still runs, and has a result again from then on.
"""

FINISHED: Final = (TaskResultStatus.SUCCESSFUL, TaskResultStatus.FAILED)


class TaskAbandoned(Exception):
    """The error in the result of a task whose job is a dead letter, or was cancelled or purged."""


class FitzBackend(BaseTaskBackend):
    """Stores tasks and their results in a Fitz broker. Its OPTIONS are:

    URL: The broker's address. The default is the environment variable FITZ_URL, else a broker on this machine.
    CONNECT: Further arguments of `fitzwire.sync.connect`, such as `token_file`.
    REALM: The first segment of its routes, which separates projects that share a broker. The default is "django".
    KEEP_RESULTS: How long a finished task's result stays, in seconds or as a timedelta. The default is one day.
    MAX_ATTEMPTS: How often a task is started if its workers die. The default is 5.
    """

    supports_defer: bool = True
    supports_async_task: bool = True
    supports_get_result: bool = True
    supports_priority: bool = True

    def __init__(self, alias: str, params: dict[str, Any]) -> None:
        super().__init__(alias, params)
        self.settings: Settings = read_settings(alias, self.options)
        self.states: typed.Kv[State] = typed.Kv(self.settings.client, self.settings.results_route, State)

    def jobs(self, queue_name: str | None) -> typed.Queue[Call, None]:
        """Returns the handle of a queue, or for None that of all queues."""
        return typed.Queue(self.settings.client, self.settings.queue_route(queue_name), Call)

    def validate_task(self, task: Task[..., Any]) -> None:
        super().validate_task(task)
        if not task.queue_name:
            raise InvalidTask("queue_name must not be empty.")
        note_definition(task)  # Django validates each task when it is defined

    def enqueue(self, task: Task[P, R], args: list[Any], kwargs: dict[str, Any]) -> TaskResult[P, R]:
        """Stores the job and its state together, and returns once they are durable. It resends after a lost reply."""
        self.validate_task(task)
        check_loadable(task.module_path)
        now, run_after = datetime.now(UTC), stored_time(task.run_after)
        call = Call(
            key=secrets.token_hex(16),
            task=task.module_path,
            queue_name=task.queue_name,
            priority=int(task.priority),
            run_after=run_after,
            enqueued_at=now,
            args=as_json(args),
            kwargs=as_json(kwargs),
        )
        jobs, state = self.jobs(call.queue_name), State(call)
        deferral = max((run_after or now) - now, timedelta(0))
        entry = QueueEntry(
            jobs.encode(call),
            priority=call.priority,
            run_at=run_after if deferral else None,
            max_attempts=self.settings.max_attempts,
        )
        ttl = deferral + KEEP_UNFINISHED + self.settings.keep_results
        submission = Submission(self.settings.client, self.states, state, jobs.route, entry)
        job_id = submission.store(ttl, self.settings.keep_results)
        result = state.to_result(task, self.alias, job_id)
        task_enqueued.send(type(self), task_result=result)
        return cast("TaskResult[P, R]", result)

    def get_result(self, result_id: str) -> TaskResult[..., Any]:
        """Returns a task's result. It raises TaskResultDoesNotExist for an unknown or expired ID."""
        if (parts := RESULT_ID.fullmatch(str(result_id))) is None:
            raise TaskResultDoesNotExist(result_id)
        key, job_id = parts[1], int(parts[2])
        state = self.states.get(key)
        if state is not None and state.status not in FINISHED:
            state = self._reconcile(state, job_id)
        if state is None:
            raise TaskResultDoesNotExist(result_id)
        try:
            task = task_of(state.call, self.alias)
        except InvalidTask:
            queue_name = min(self.queues, default=state.call.queue_name)
            task = Task(func=missing_task, priority=0, backend=self.alias, queue_name=queue_name, run_after=None)
        return state.to_result(task, self.alias, job_id)

    def _reconcile(self, state: State, job_id: int) -> State | None:
        """Corrects an unfinished state by its job, because a killed worker or an operator does not update the key."""
        job = self.jobs(state.call.queue_name).get(job_id)
        if job.state in ("ready", "delayed", "blocked"):
            state.status = TaskResultStatus.READY
        if job.state in ("ready", "delayed", "blocked", "running"):
            return state
        latest = self.states.get(state.call.key)  # it may have finished since the first read
        if latest is not None and latest.status not in FINISHED:
            reason = f"the job is a dead letter: {job.last_error}" if job.state == "dead" else "the job was removed"
            latest.status, latest.finished_at = TaskResultStatus.FAILED, job.finished_at
            latest.errors.append(Failure("fitzwire.django.TaskAbandoned", f"TaskAbandoned: {reason}\n"))
        return latest
