"""Keeps a task whose outcome was not stored, and stops a worker that cannot store any. It runs in the main process."""
# pyright: basic

from __future__ import annotations

import logging
import threading
import time
from functools import partial
from typing import Any, Final
from uuid import uuid4

from celery import bootsteps
from celery.contrib.migrate import republish
from celery.worker.request import Request
from celery.worker.state import task_ready

from ._attempt import Unfinished, run_attempt
from ._envelope import KEY, ORIGIN
from ._worker import fail_worker, is_failing, is_stopping

LOG: Final = logging.getLogger("fitzwire.celery")

RESEND_PAUSE: Final = 1


class OutcomeGuard(bootsteps.Step):
    """Passes every task of the pool through `run_attempt`."""

    requires = ("celery.worker.components:Pool",)

    def create(self, parent: Any) -> None:
        self._pool, self._submit = parent.pool, parent.pool.apply_async
        self._resending: list[threading.Thread] = []
        parent.pool.apply_async = self._apply_async
        parent.steps.insert(0, self)  # steps stop in reverse, and this one has to outlast the pool

    def _apply_async(self, target: Any, args: Any = None, kwargs: Any = None, **options: Any) -> Any:
        request: Any = getattr(options.get("callback"), "__self__", None)
        if not isinstance(request, Request):
            return self._submit(target, args, kwargs, **options)
        if is_failing():
            return task_ready(request)
        pool, limit = self._pool, None
        if pool.uses_semaphore or pool.is_green:  # prefork and gevent; the other pools ignore time limits
            limit = options.get("timeout") or pool.options.get("timeout")
        if not pool.uses_semaphore:  # tasks may wait inside the pool, and must not be acknowledged if they never start
            accept = options["accept_callback"]
            options["accept_callback"] = lambda *details: is_failing() or accept(*details)
        options["callback"] = partial(self._on_return, request, options["callback"])
        return self._submit(run_attempt, (target, bool(request.task.acks_late), limit, *args), kwargs, **options)

    def _on_return(self, request: Any, callback: Any, result: Any, **options: Any) -> Any:
        if not isinstance(result, Unfinished):
            return callback(result, **options)
        task_ready(request)
        if result.cause is not None:
            LOG.error("the outcome of the task %s[%s] was not stored: %s", request.name, request.id, result.cause)
        if result.permanent and not is_failing():
            fail_worker()
            LOG.critical("this worker cannot finish tasks, and shuts down: %s", result.cause)
        if request.acknowledged:
            thread = threading.Thread(target=resend, args=[request], daemon=True)  # the worker may have to make room
            thread.start()
            self._resending.append(thread)
        elif not is_failing():  # otherwise the shutdown releases it, and this worker does not get it again
            request.reject(requeue=True)
        return None

    def start(self, parent: Any) -> None:
        """Does nothing, but Celery calls it."""

    def stop(self, parent: Any) -> None:
        for thread in self._resending:
            thread.join()


def resend(request: Any) -> None:
    """Sends a task that was acknowledged at its start to its queue again. It retries until the worker shuts down."""
    message, task = request.message, f"{request.name}[{request.id}]"
    if (queue := message.delivery_info.get(ORIGIN, "")) is None:
        return LOG.critical("the task %s is lost, because a broadcast is not stored", task)
    message.properties[KEY] = uuid4().hex
    while True:
        is_last = is_stopping()
        try:
            with request.app.connection_for_write() as connection:
                republish(connection.Producer(), message, *(("", queue) if queue else ()))
        except Exception as error:
            if is_last:
                return LOG.critical("the task %s is lost, which task_acks_late would prevent: %s", task, error)
            LOG.warning("the task %s waits to return to its queue: %s", task, error)
            time.sleep(RESEND_PAUSE)
        else:
            return LOG.warning("the task %s was sent to its queue again", task)
