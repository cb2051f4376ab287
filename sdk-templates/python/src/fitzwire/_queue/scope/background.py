"""Tells whether a wait runs in the background, so that its suspension silently cancels other code (Q-176).

asyncio has no public way to see what a task awaits, so this reads private names. Only `is_unawaited` rejects a wait,
and it is false if its name is missing.
"""

from __future__ import annotations

import asyncio
import gc
from collections.abc import Container, Iterable
from inspect import getclosurevars, isasyncgen, iscoroutine
from types import FrameType
from typing import Any


def is_unawaited(task: asyncio.Task[Any] | None) -> bool:
    """Whether nothing awaits a task. `await`, `gather`, `wait` and `TaskGroup` all add a done-callback."""
    return not getattr(task, "_callbacks", True)


def awaits_only(task: asyncio.Task[Any], calls: Container[asyncio.Future[Any]]) -> bool:
    """Whether a task, and every task that it joins, awaits nothing but those calls."""
    pending: list[asyncio.Future[Any]] = [task]
    seen = set[asyncio.Future[Any]]()
    while pending:
        if (one := pending.pop()).done() or one in calls or one in seen:
            continue
        seen.add(one)
        if not (parts := list(awaited_by(one, calls))):
            return False
        pending += parts
    return True


def awaited_by(future: asyncio.Future[Any], calls: Container[asyncio.Future[Any]]) -> Iterable[asyncio.Future[Any]]:
    """Returns the futures that a task, `gather` or `shield` awaits, and none for any other future."""
    if isinstance(future, asyncio.Task):
        waiter: asyncio.Future[Any] | None = getattr(future, "_fut_waiter", None)
        return () if waiter is None else (waiter not in calls and joined_in(innermost_frame(future))) or [waiter]
    for callback, _ in getattr(future, "_callbacks", None) or ():
        if getattr(callback, "__qualname__", "") == "shield.<locals>._outer_done_callback":
            return [one for name, one in getclosurevars(callback).nonlocals.items() if name == "inner"]
    return getattr(future, "_children", ())


def innermost_frame(task: asyncio.Task[Any]) -> FrameType | None:
    """Returns the frame in which a task is paused."""
    frame: FrameType | None = None
    awaited: object = task.get_coro()
    while True:
        if iscoroutine(awaited):
            frame, awaited = awaited.cr_frame, awaited.cr_await
        elif isasyncgen(awaited):
            frame, awaited = awaited.ag_frame, awaited.ag_await
        elif type(awaited).__name__ in ("async_generator_asend", "async_generator_athrow"):  # `asynccontextmanager`
            awaited = gc.get_referents(awaited)[0]
        else:
            return frame


def joined_in(frame: FrameType | None) -> Iterable[asyncio.Future[Any]]:
    """Returns the tasks that a frame joins, if it is that of `wait`, `wait_for` or a task group of asyncio or anyio."""
    if frame is None:
        return ()
    match frame.f_globals.get("__name__", "").partition(".")[0], frame.f_code.co_qualname:
        case "asyncio", "_wait":
            return frame.f_locals.get("fs", ())
        case "asyncio", "wait_for" if asyncio.isfuture(inner := frame.f_locals.get("fut")):
            return [inner]
        case "asyncio" | "anyio", "TaskGroup.__aexit__" | "TaskGroup._aexit":
            return getattr(frame.f_locals.get("self"), "_tasks", ())
        case _:
            return ()
