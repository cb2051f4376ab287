"""Reads and changes the state of the Celery worker in this process."""
# pyright: basic

from __future__ import annotations

import os
from typing import Final

from celery._state import _get_active_apps, get_current_worker_task
from celery.platforms import EX_FAILURE

from ._settings import Endpoint

SOURCES: Final[dict[int, Endpoint]] = {}
"""The broker that a worker takes its tasks from, by the ID of its main process."""


def note_source(endpoint: Endpoint) -> None:
    SOURCES[os.getpid()] = endpoint


def is_source(endpoint: Endpoint) -> bool:
    """Whether this is the main process of a worker that takes its tasks from an endpoint."""
    return SOURCES.get(os.getpid()) == endpoint


def is_in_task() -> bool:
    """Whether this thread runs a task for a worker, or stores that task's outcome."""
    task = get_current_worker_task()
    return task is not None and not task.request.is_eager


def is_own_broker(link: object) -> bool:
    """Whether the current task's application sends its tasks through a link."""
    if (task := get_current_worker_task()) is None:
        return False
    with task.app.connection_for_write() as connection:  # this does not connect
        return connection.transport.driver_type == "fitz" and connection.transport.session.link is link


def is_event_exchange(exchange: str) -> bool:
    """Whether an exchange carries Celery's events, for which every monitor has a queue of its own."""
    apps = (app for app in list(_get_active_apps()) if app.configured)
    return exchange == "celeryev" or any(app.conf.event_exchange == exchange for app in apps)


def remind_worker(task_id: str) -> None:
    """Makes the worker discard a task, with its usual signal, event and result."""
    from celery.worker import state  # here, because producers do not need it

    state.revoked.add(task_id)


def fail_worker() -> None:
    """Begins a warm shutdown, with the exit status 1."""
    from celery.worker import state

    state.should_stop = EX_FAILURE


def is_failing() -> bool:
    """Whether `fail_worker` was called, after which no task may start."""
    from celery.worker import state

    return state.should_stop == EX_FAILURE


def is_stopping() -> bool:
    from celery.worker import state

    return any(flag is not None and flag is not False for flag in (state.should_stop, state.should_terminate))
