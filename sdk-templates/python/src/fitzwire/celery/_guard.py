"""Keeps a task whose outcome was not stored, and stops a worker that cannot store any. It runs in the main process."""
# pyright: basic

from __future__ import annotations

import logging
import threading
import time
from collections.abc import Callable, Generator
from contextlib import contextmanager
from functools import partial
from typing import Any, Final
from uuid import uuid4

from celery import bootsteps
from celery.contrib.migrate import republish
from celery.worker.request import Request
from celery.worker.state import task_ready

import fitzwire

from ._attempt import Unfinished, run_attempt
from ._channel import Channel
from ._diagnosis import Diagnosis, diagnose, diagnosis_of
from ._envelope import KEY, ORIGIN
from ._link import is_caused_by_message, may_succeed_later
from ._masking import is_fitz_url
from ._runner import NO_EVENTLET
from ._settings import invalid
from ._transport import settings_of
from ._worker import fail_worker, is_failing, is_stopping, note_source

LOG: Final = logging.getLogger("fitzwire.celery")

RESEND_PAUSE: Final = 1


class OutcomeGuard(bootsteps.Step):
    """Passes every task of the pool through `run_attempt`."""

    requires = ("celery.worker.components:Pool",)

    def create(self, parent: Any) -> None:
        conf = parent.app.conf
        urls = f"{conf.broker_read_url} {conf.broker_write_url} {conf.result_backend}"
        if type(parent.pool).__module__ == "celery.concurrency.eventlet" and is_fitz_url(urls):
            raise invalid(NO_EVENTLET)
        with parent.app.connection_for_read() as connection:  # this does not connect
            if connection.transport.driver_type == "fitz":
                note_source(settings_of(connection).endpoint)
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
        ending = Ending(request, self._keep)
        options["callback"] = partial(ending.on_return, options["callback"])
        for name in "error_callback", "timeout_callback":
            if options.get(name) is not None:
                options[name] = partial(ending.call, options[name])
        return self._submit(run_attempt, (target, bool(request.task.acks_late), limit, *args), kwargs, **options)

    def _keep(self, request: Any, result: Unfinished) -> None:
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
            explain_rejection(request, result.diagnosis)
            request.reject(requeue=True)

    def start(self, parent: Any) -> None:
        """Does nothing, but Celery calls it."""

    def stop(self, parent: Any) -> None:
        for thread in self._resending:
            thread.join()


class Ending:
    """Calls a request's callbacks, in which the main process stores the failure of a task that was killed.

    Celery acknowledges such a task first. Here that waits until the failure and the errbacks are stored.
    """

    def __init__(self, request: Any, keep: Callable[[Any, Unfinished], None]) -> None:
        self._request = request
        self._keep = keep
        self._kept = self._stored = False  # a hard time limit has two callbacks

    def on_return(self, callback: Any, result: Any, **options: Any) -> Any:
        if isinstance(result, Unfinished):
            return self._keep(self._request, result)
        if isinstance(result, tuple) and result[0] is False:  # the tracer has 0 for a success
            # The gevent pool reports a killed task like this, and Celery would acknowledge it. A revocation does that
            # itself, and a shutdown releases the task.
            return task_ready(self._request)
        return self.call(callback, result, **options)

    def call(self, callback: Any, *args: Any, **options: Any) -> None:
        if options.get("soft"):  # it only logs, possibly in another thread
            return callback(*args, **options)
        if self._kept:
            return
        if args and not self._request.acknowledged:
            explain_rejection(self._request, diagnosis_of(args[0]))
        with verdicts_held(self._request) as verdicts:
            try:
                callback(*args, **options)
            except Exception as error:
                if (cause := fitz_error_in(error)) is None or is_caused_by_message(cause) or self._stored:
                    raise
                self._kept = True
                unfinished = Unfinished(str(cause), not may_succeed_later(cause), diagnose(error))
                verdicts[:] = [partial(self._keep, self._request, unfinished)]
            else:
                self._stored = True


def explain_rejection(request: Any, diagnosis: Diagnosis | None) -> None:
    """Passes a diagnosis to the request's channel, if its broker is Fitz."""
    if diagnosis is not None and isinstance(channel := request.message.channel, Channel):
        channel.explain(request.message.delivery_tag, diagnosis)


@contextmanager
def verdicts_held(request: Any) -> Generator[list[Callable[[], object]]]:
    """Delays a request's acknowledgement or rejection until the end of the block."""
    verdicts: list[Callable[[], object]] = []
    acknowledge, reject = request.acknowledge, request.reject
    request.acknowledge = lambda: verdicts.append(acknowledge)
    request.reject = lambda *args, **options: verdicts.append(partial(reject, *args, **options))
    try:
        yield verdicts
    finally:
        del request.acknowledge, request.reject
        for verdict in verdicts:
            verdict()


def fitz_error_in(error: BaseException | None) -> fitzwire.FitzError | None:
    """Returns the error of Fitz that has caused another, such as kombu's `OperationalError`."""
    while error is not None and not isinstance(error, fitzwire.FitzError):
        error = error.__cause__
    return error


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
