"""Wraps the calls of Celery and kombu that take a timeout or a retry policy.

They do not pass those on to a transport or backend, because they expect it to fail at once in an outage. Fitz waits
instead, so it has to learn the caller's limit. The wrappers have no effect on other transports and backends.
"""
# pyright: basic

from __future__ import annotations

import time
from collections.abc import Callable
from functools import wraps
from math import inf
from typing import Any, Final

from celery import canvas, current_app
from celery.app.defaults import DEFAULTS
from celery.exceptions import TimeoutError as ResultTimeout
from celery.result import AsyncResult, ResultSet
from kombu.connection import Connection
from kombu.exceptions import OperationalError
from kombu.messaging import Producer
from kombu.pidbox import Mailbox

import fitzwire

from ._attempt import OUTCOME_FUNCTIONS, active_functions
from ._limits import LIMIT, Limit, Overdue, deadline_after, limited
from ._link import is_outage

WORKER_FUNCTIONS: Final = OUTCOME_FUNCTIONS | {("celery.events.dispatcher", name) for name in ("send", "flush")}
"""Where a worker makes calls of its own. Their limits are not the application's, and would lose outcomes or events."""

STOCK_POLICY: Final = dict(DEFAULTS["task_publish_retry_policy"])
"""What Celery passes if the application has chosen no retry policy."""

CALLBACKS: Final = ("callback", "on_message", "on_interval")
"""The options of a wait that hold the application's own code, whose calls have limits of their own."""


class BrokerUnreachable(fitzwire.ConnectionLost, OperationalError):
    """Is what Celery's callers catch, and also one of the transport's `connection_errors`."""


def own_limit(patience: float, timeout: object, final: bool = True) -> Limit:
    """Ignores a timeout that is no number, as other transports do where they have no use for it."""
    seconds = timeout if isinstance(timeout, int | float) else None
    return Limit(patience=patience, deadline=deadline_after(seconds), final=final, dials=True)


def limit_of_publish(*_: Any, retry: Any = None, retry_policy: Any = None, timeout: Any = None, **__: Any) -> Any:
    if retry and retry_policy and retry_policy != STOCK_POLICY:
        return own_limit(0, timeout, final=False)
    if retry is not None and not retry:
        return own_limit(0, timeout)
    if isinstance(timeout, int | float):
        return own_limit(inf, timeout)
    return Limit() if retry and retry_policy else None  # without a policy, kombu retries until an enclosing call ends


def limit_of_canvas(signature: Any, /, *_: Any, **given: Any) -> Any:
    """A group or chord also writes to the backend."""
    app: Any = signature._app or current_app
    options = {"retry": app.conf.task_publish_retry, **signature.options, **given}
    return limit_of_publish(retry=options["retry"], timeout=options.get("timeout"))


def limit_of_connect(*_: Any, timeout: float | None = None, **__: Any) -> Limit:
    return own_limit(0, timeout, final=False)


def limit_of_broadcast(
    mailbox: Any,
    command: Any,
    arguments: Any = None,
    destination: Any = None,
    reply: bool = False,
    timeout: float | None = 1,
    *_: Any,
    **__: Any,
) -> Limit:
    return own_limit(inf, timeout) if reply and timeout is not None else Limit()


def limit_of_wait(result: Any, timeout: float | None = None, *_: Any, **__: Any) -> Limit:
    return own_limit(inf, timeout)


def send_error(error: fitzwire.FitzError, _: Limit) -> Exception:
    if not is_outage(error):
        return error
    return BrokerUnreachable(code=error.code, retry=error.retry, outcome=error.outcome, text=error.text)


def wait_error(error: fitzwire.FitzError, limit: Limit) -> Exception:
    return ResultTimeout(f"The operation timed out: {error}") if time.monotonic() >= limit.deadline else error


def outside_limit(callback: Callable[..., Any]) -> Callable[..., Any]:
    """Returns a function that runs a callback under the current limit, whatever call it is passed to."""
    outer = LIMIT.get()

    def call(*args: Any, **options: Any) -> Any:
        with limited(outer):
            return callback(*args, **options)

    return call


def wrap(
    owner: type,
    name: str,
    limit_of: Callable[..., Limit | None],
    error_of: Callable[[fitzwire.FitzError, Limit], Exception] = send_error,
    callbacks: tuple[str, ...] = (),
) -> None:
    method = getattr(owner, name)

    @wraps(method)
    def call(*args: Any, **options: Any) -> Any:
        limit = limit_of(*args, **options)
        if limit is None or not WORKER_FUNCTIONS.isdisjoint(active_functions()):
            return method(*args, **options)
        options |= {key: outside_limit(options[key]) for key in callbacks if options.get(key)}
        try:
            with limited(limit):
                return method(*args, **options)
        except Overdue as overdue:
            cause = overdue.error
        error = error_of(cause, limit)
        raise error from (cause.__cause__ if error is cause else cause)

    setattr(owner, name, call)


def pass_on_limits() -> None:
    wrap(Producer, "publish", limit_of_publish)
    wrap(canvas.group, "apply_async", limit_of_canvas)
    wrap(canvas.chord, "apply_async", limit_of_canvas)
    wrap(Connection, "connect", limit_of_connect)
    wrap(Connection, "ensure_connection", limit_of_connect)
    wrap(Mailbox, "_broadcast", limit_of_broadcast)
    for owner, name in (AsyncResult, "get"), (AsyncResult, "wait"), (ResultSet, "join_native"):
        wrap(owner, name, limit_of_wait, wait_error, CALLBACKS)
