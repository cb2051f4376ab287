"""Runs the tasks of a backend, each in a thread of the blocking client."""

from __future__ import annotations

import logging
import os
import secrets
import socket
import time
from datetime import UTC, datetime
from typing import Any, Final

from django.core.cache import close_caches
from django.db import close_old_connections, reset_queries
from django.tasks.base import Task, TaskContext, TaskResultStatus
from django.tasks.exceptions import InvalidTask
from django.tasks.signals import task_finished, task_started

from fitzwire import Commit, FitzError, Unauthorized
from fitzwire.sync import QueueMessage

from .._base.failures import is_closed
from ..sync._consumer import explain_error
from ._backend import FINISHED, KEEP_UNFINISHED, FitzBackend
from ._enqueue import is_transient
from ._lookup import task_of
from ._records import Call, Failure, State, as_json

log: Final = logging.getLogger("fitzwire.django")

STORE_PAUSE: Final = 0.5
"""Seconds between attempts to store a result while the broker is unavailable."""

START_PAUSE: Final = 5
"""Seconds after which a job is redelivered if its start could not be recorded."""


class Worker:
    def __init__(self, backend: FitzBackend) -> None:
        self.id: str = f"{socket.gethostname()[:40]}-{os.getpid()}-{secrets.token_hex(4)}"
        self._backend = backend

    def handle(self, call: Call, message: QueueMessage) -> None:
        """Runs one job, with the cleanup that Django does around a request."""
        try:
            task = task_of(call, self._backend.alias)
        except InvalidTask as error:
            log.error("job %d of %r becomes a dead letter: %r", message.id, message.route, str(error))
            explain_error(message, error)
            return message.reject(str(error))
        reset_queries()
        close_old_connections()
        try:
            if (state := self._start(call, message)) is not None:
                self._run(task, state, message)
        finally:
            close_old_connections()
            close_caches()

    def _start(self, call: Call, message: QueueMessage) -> State | None:
        """Returns the state of a task that is to run. If that cannot be recorded, it postpones the job instead."""
        try:
            return self._record_attempt(call, message.id)
        except FitzError as error:
            if not is_transient(error) and not isinstance(error, Unauthorized):
                raise
            log.warning("job %d of %r cannot start yet: %s", message.id, message.route, error)
            return message.snooze(START_PAUSE)  # a failure would use up the attempts of a task that has never run

    def _record_attempt(self, call: Call, job_id: int) -> State | None:
        """Returns None if a worker that had lost its reservation has finished the task."""
        backend, now = self._backend, datetime.now(UTC)
        entry = backend.states.get_entry(call.key)
        state = State(call) if entry is None else entry.value
        if state.status in FINISHED:
            return None
        state.status, state.started_at, state.last_attempted_at = TaskResultStatus.RUNNING, state.started_at or now, now
        state.worker_ids.append(self.id)
        state.job_id = job_id
        ttl = KEEP_UNFINISHED + backend.settings.keep_results
        backend.states.set(call.key, state, ttl=ttl, if_version=0 if entry is None else entry.version, buffered=True)
        return state

    def _run(self, task: Task[..., Any], state: State, message: QueueMessage) -> None:
        result = state.to_result(task, self._backend.alias, message.id)
        task_started.send_robust(type(self._backend), task_result=result)
        context = [TaskContext(task_result=result)] if task.takes_context else []
        try:
            state.return_value = as_json(task.call(*context, *result.args, **result.kwargs))
            state.status = TaskResultStatus.SUCCESSFUL
        except BaseException as error:  # also SystemExit, which must not end the other tasks
            return self._fail(task, state, message, error)
        try:
            self._finish(task, state, message)
        except FitzError as error:
            if is_transient(error):
                raise
            self._fail(task, state, message, error)  # the return value is NaN or too large, for example

    def _fail(self, task: Task[..., Any], state: State, message: QueueMessage, error: BaseException) -> None:
        """Records a failure. Call it while handling the error, which receivers of the signal read from exc_info."""
        state.status, state.return_value = TaskResultStatus.FAILED, None
        state.errors.append(Failure.of(error))
        try:
            self._finish(task, state, message)
        except FitzError as unstored:
            if not is_transient(unstored):  # a retry would repeat the task's effects in vain
                explain_error(message, unstored)
                message.reject(f"the task has run, but its result cannot be stored: {unstored}")
            raise

    def _finish(self, task: Task[..., Any], state: State, message: QueueMessage) -> None:
        """Stores the result and completes the job, both or neither. It outwaits an outage, until the client closes."""
        backend, state.finished_at = self._backend, datetime.now(UTC)
        body = backend.states.encode(state)
        commit = Commit().put(backend.states.route, state.call.key, body, ttl=backend.settings.keep_results)
        in_doubt = warned = False
        while True:
            try:
                message.commit(commit)
                break
            except FitzError as error:
                if error.code == "queue.message_not_found":
                    if in_doubt:  # an earlier request was applied
                        break
                    return log.warning("job %d of %r was cancelled or finished elsewhere", message.id, message.route)
                in_doubt |= error.outcome == "unknown"
                if not is_transient(error) or is_closed(error):
                    raise
                if not warned:
                    log.warning("the result of job %d of %r waits for the broker: %s", message.id, message.route, error)
                    warned = True
                time.sleep(STORE_PAUSE)
        task_finished.send_robust(type(backend), task_result=state.to_result(task, backend.alias, message.id))
