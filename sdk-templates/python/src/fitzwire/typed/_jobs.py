"""Turns a typed handler into that of a consumer.

A job that does not decode is retried, because a newer worker may decode it. One whose result cannot be stored is
rejected: a retry would repeat the work. Either error is then raised, so that logs, hooks and spans report it like any
failure of a handler.
"""

from __future__ import annotations

import asyncio
import inspect
from collections.abc import Awaitable, Callable, Generator
from contextlib import contextmanager
from functools import wraps
from typing import Any, TypeVar

import fitzwire
import fitzwire.sync

from .._base.awaiting import check_async
from .._base.error import FitzError, changed
from .._base.failures import failure, invalid
from .._queue.diagnosis import diagnose
from .._queue.message import Reserved, explain, reserved_of
from .._values.codec import Payload
from ..sync._consumer import explain_error, reserved_behind
from ..sync._handlers import check_handler

T = TypeVar("T")


def check_parameters(handler: Callable[..., object], second: str) -> None:
    """Rejects a handler that cannot take the value and a second argument, because it would fail for every job."""
    try:
        inspect.signature(handler, follow_wrapped=False).bind(None, None)
    except TypeError as error:
        raise invalid(f"a typed handler takes the value and the {second}: {error}") from None
    except ValueError:  # a built-in function without a signature
        pass


def reservation_of(message: fitzwire.QueueMessage | fitzwire.sync.QueueMessage) -> Reserved:
    return reserved_of(message) if isinstance(message, fitzwire.QueueMessage) else reserved_behind(message)


def store_result(
    payload: Payload[T], result: T, message: fitzwire.QueueMessage | fitzwire.sync.QueueMessage
) -> FitzError | None:
    """Sets a job's result. Returns why that is impossible, or None if it is set or the job needs none."""
    if (scope := reservation_of(message).scope) is not None and scope.cancellation.delivered:
        return None
    try:
        message.set_result(payload.encode(result, "queue.process", "the result"))
    except fitzwire.PayloadError as error:
        return error
    except FitzError as error:
        if error.code != "handle.stale":
            unfit = failure("payload.invalid", f"the result cannot be stored: {error.text}")
            return changed(unfit, operation="queue.process", route=message.route)
    return None


def reason_of(error: FitzError) -> str:
    return f"{error.code}: {error.text}"


@contextmanager
def unless_stale() -> Generator[None]:
    """Ignores that a reservation has ended, so that the job's own error is the one that is reported."""
    try:
        yield
    except FitzError as failed:
        if failed.code != "handle.stale":
            raise


def rejected(error: FitzError) -> FitzError:
    return changed(error, text=f"{error.text}; the job is a dead letter")


def async_handler(
    handler: Callable[[T, fitzwire.QueueMessage], Awaitable[Any]],
    job: Payload[T],
    result: Payload[Any] | None,
    reject_undecodable: bool,
) -> fitzwire.QueueHandler:
    check_async(handler)
    check_parameters(handler, "message")

    async def reject(message: fitzwire.QueueMessage, error: FitzError) -> None:
        explain(message, diagnose(error))
        try:
            await message.reject(reason_of(error))
        except FitzError as failed:
            if failed.code != "handle.stale":  # otherwise the handler has chosen an outcome, and needs no result
                raise
        else:
            raise rejected(error)

    async def retry(message: fitzwire.QueueMessage, error: FitzError) -> None:
        explain(message, diagnose(error))
        with unless_stale():
            await message.retry(reason_of(error), undecodable=True)
        raise error

    async def finish(running: Awaitable[Any], message: fitzwire.QueueMessage, result: Payload[Any] | None) -> None:
        returned = await running
        if result is not None and (error := store_result(result, returned, message)) is not None:
            if (task := asyncio.current_task()) is not None and task.cancelling():
                raise error  # it may have stopped halfway, so the job is redelivered
            await reject(message, error)

    @wraps(handler)
    def deliver(message: fitzwire.QueueMessage) -> Awaitable[object]:
        try:
            value = job.decode(message.body, "queue.process", "the job", message.route)
        except FitzError as error:
            return reject(message, error) if reject_undecodable else retry(message, error)
        reserved_of(message).codec = job
        running = handler(value, message)
        # The consumer itself reports a handler that returns nothing to await.
        return finish(running, message, result) if inspect.isawaitable(running) else running

    return deliver


def blocking_handler(
    handler: Callable[[T, fitzwire.sync.QueueMessage], Any],
    job: Payload[T],
    result: Payload[Any] | None,
    reject_undecodable: bool,
) -> fitzwire.sync.QueueHandler:
    check_handler(handler)
    check_parameters(handler, "message")

    def reject(message: fitzwire.sync.QueueMessage, error: FitzError) -> None:
        explain_error(message, error)
        try:
            message.reject(reason_of(error))
        except FitzError as failed:
            if failed.code != "handle.stale":
                raise
        else:
            raise rejected(error)

    def deliver(message: fitzwire.sync.QueueMessage) -> object:
        try:
            value = job.decode(message.body, "queue.process", "the job", message.route)
        except FitzError as error:
            if reject_undecodable:
                return reject(message, error)
            explain_error(message, error)
            with unless_stale():
                message.retry(reason_of(error), undecodable=True)
            raise
        reserved_behind(message).codec = job
        returned = handler(value, message)
        if inspect.iscoroutine(returned):  # the consumer itself reports a coroutine
            return returned
        if result is not None and (error := store_result(result, returned, message)) is not None:
            if message.cancelled.is_set():
                raise error
            reject(message, error)
        return None

    return deliver
