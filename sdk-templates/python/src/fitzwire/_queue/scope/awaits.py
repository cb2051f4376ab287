"""Tells what the tasks of a flow's code await, so that the scope can reject or report code that would lose work.

asyncio has no public way to see that, so this reads private names. If one is missing, nothing is rejected.
"""

from __future__ import annotations

import asyncio
import gc
import sys
from collections.abc import Container, Iterable, Iterator
from enum import Enum, auto
from functools import cache, partial
from inspect import getclosurevars, isasyncgen, iscoroutine
from math import inf
from types import FrameType, MethodType
from typing import Any, Final, NamedTuple

from .closures import content

ANYIO_THREAD: Final = ("anyio", "AsyncIOBackend.run_sync_in_worker_thread")


def is_unawaited(task: asyncio.Task[Any] | None) -> bool:
    """Whether nothing awaits a task. `await`, `gather`, `wait` and `TaskGroup` all add a done-callback."""
    return not getattr(task, "_callbacks", True)


class Pause(Enum):
    """What a branch awaits instead of a call."""

    SLEEP = auto()
    OTHER = auto()


def pauses_of(task: asyncio.Task[Any], calls: Container[asyncio.Future[Any]]) -> Iterator[Pause]:
    """Yields all that a task, and every task that it joins, awaits apart from those calls."""
    pending: list[asyncio.Future[Any]] = [task]
    seen = set[asyncio.Future[Any]]()
    while pending:
        if (one := pending.pop()).done() or one in calls or one in seen:
            continue
        seen.add(one)
        if isinstance(one, asyncio.Task) and function_of(innermost_frame(one)) == ("asyncio", "sleep"):
            yield Pause.SLEEP
        elif parts := list(awaited_by(one, calls)):
            pending += parts
        else:
            yield Pause.OTHER


def awaited_by(future: asyncio.Future[Any], calls: Container[asyncio.Future[Any]]) -> Iterable[asyncio.Future[Any]]:
    """Returns the futures that a task, `gather` or `shield` awaits, and none for any other future."""
    if isinstance(future, asyncio.Task):
        waiter: asyncio.Future[Any] | None = getattr(future, "_fut_waiter", None)
        return () if waiter is None else (waiter not in calls and joined_in(innermost_frame(future))) or [waiter]
    for callback in callbacks_of(future):
        if name_of(callback) == "shield.<locals>._outer_done_callback":
            return [one for name, one in getclosurevars(callback).nonlocals.items() if name == "inner"]
    return getattr(future, "_children", ())


def paused_frames(task: asyncio.Task[Any]) -> Iterator[tuple[object, FrameType | None]]:
    """Yields the coroutines in which a task is paused, with their frames, from the outermost."""
    awaited: object = task.get_coro()
    while True:
        if iscoroutine(awaited):
            yield awaited, awaited.cr_frame
            awaited = awaited.cr_await
        elif isasyncgen(awaited):
            yield awaited, awaited.ag_frame
            awaited = awaited.ag_await
        elif type(awaited).__name__ in ("async_generator_asend", "async_generator_athrow"):  # `asynccontextmanager`
            awaited = gc.get_referents(awaited)[0]
        else:
            return


def innermost_frame(task: asyncio.Task[Any]) -> FrameType | None:
    """Returns the frame in which a task is paused."""
    frames = [frame for _, frame in paused_frames(task)]
    return frames[-1] if frames else None


def function_of(frame: FrameType | None) -> tuple[str, str]:
    """Returns the package and the name of a frame's function."""
    if frame is None:
        return "", ""
    return frame.f_globals.get("__name__", "").partition(".")[0], frame.f_code.co_qualname


def joined_in(frame: FrameType | None) -> Iterable[asyncio.Future[Any]]:
    """Returns the tasks that a frame joins, if it is that of `wait` or a task group of asyncio or anyio."""
    if frame is None:
        return ()
    match function_of(frame):
        case "asyncio", "_wait":
            return frame.f_locals.get("fs", ())
        case "asyncio" | "anyio", "TaskGroup.__aexit__" | "TaskGroup._aexit":
            return getattr(frame.f_locals.get("self"), "_tasks", ())
        case _:
            return ()


def managers_of(coroutine: object) -> list[object]:
    """Returns objects among which are the open context managers of a paused coroutine, which keeps their exits."""
    return [held.__self__ if type(held) is MethodType else held for held in gc.get_referents(coroutine)]


def groups_of(task: asyncio.Task[Any]) -> set[asyncio.TaskGroup]:
    """Returns the task groups that a paused task has open."""
    managers = (one for coroutine, _ in paused_frames(task) for one in managers_of(coroutine))
    return {one for one in managers if type(one) is asyncio.TaskGroup}


def errors_of_group(task: asyncio.Task[Any] | None) -> list[BaseException]:
    """Returns the errors that the `TaskGroup` of a task has collected, for which it cancels that task."""
    owners = (getattr(callback, "__self__", None) for callback in callbacks_of(task))
    return [error for one in owners if isinstance(one, asyncio.TaskGroup) for error in getattr(one, "_errors", ())]


def count_timers(task: asyncio.Task[Any]) -> int:
    """Returns how many timers of `asyncio.timeout`, `wait_for` and `wait` a paused task is under."""
    timers = set[object]()
    for coroutine, frame in paused_frames(task):
        if frame is not None and function_of(frame) in (("asyncio", "wait_for"), ("asyncio", "_wait")):
            if frame.f_locals.get("timeout") is not None:
                timers.add(coroutine)
            continue
        for manager in managers_of(coroutine):
            if type(manager) is asyncio.Timeout and getattr(manager, "_timeout_handler", None) is not None:
                timers.add(manager)
    return len(timers)


def count_timers_between(owner: asyncio.Task[Any], caller: asyncio.Task[Any]) -> int:
    """Returns the timers of the owner, of a caller, and of the tasks through which the owner awaits that caller."""
    pending: list[tuple[asyncio.Future[Any], int]] = [(owner, 0)]
    seen = set[asyncio.Future[Any]]()
    while pending:
        one, timers = pending.pop()
        if one.done() or one in seen:
            continue
        seen.add(one)
        timers += count_timers(one) if isinstance(one, asyncio.Task) else 0
        if one is caller:
            return timers
        pending += [(part, timers) for part in awaited_by(one, ())]
    return count_timers(owner) + count_timers(caller)


def anyio_deadline() -> float:
    """Returns the deadline that anyio's cancel scopes give the current task."""
    anyio = sys.modules.get("anyio")
    return inf if anyio is None else float(anyio.current_effective_deadline())


def awaits_thread(task: asyncio.Task[Any]) -> bool:
    """Whether a task, or one that it joins, awaits a thread of an executor or of anyio, which no cancellation stops."""
    pending: list[asyncio.Future[Any]] = [task]
    seen = set[asyncio.Future[Any]]()
    while pending:
        if (one := pending.pop()).done() or one in seen:
            continue
        seen.add(one)
        if isinstance(one, asyncio.Task):
            if ANYIO_THREAD in (function_of(frame) for _, frame in paused_frames(one)):
                return True
        elif any(name_of(callback) == "_chain_future.<locals>._call_check_cancel" for callback in callbacks_of(one)):
            return True
        pending += awaited_by(one, ())
    return False


class GatherCallbacks(NamedTuple):
    """The callbacks that `gather` adds, by their code."""

    of_branches: dict[object, int]
    """Each has the index of the captured variable that holds the gather's future."""
    of_itself: frozenset[object]
    """These only keep asyncio's books, and stand for no code that awaits the gather."""


@cache
def probe_gather() -> GatherCallbacks:
    """Finds the callbacks of `gather` by calling it, because even patch releases of Python change them."""
    branch: asyncio.Future[None] = asyncio.get_running_loop().create_future()
    gathered = asyncio.gather(branch)
    of_branches = {
        code_of(callback): index
        for callback in callbacks_of(branch)
        for index, cell in enumerate(getattr(callback, "__closure__", None) or ())
        if content(cell) is gathered
    }
    found = GatherCallbacks(of_branches, frozenset(map(code_of, callbacks_of(gathered))) - {None})
    branch.set_result(None)
    return found


def code_of(callback: Any) -> object:
    return getattr(callback.func if type(callback) is partial else callback, "__code__", None)


def is_stray(future: asyncio.Future[Any] | None) -> bool:
    """Whether a task is awaited only, directly or through other tasks, by a `gather` that has already failed."""
    known = probe_gather()
    callbacks = [one for one in callbacks_of(future) if code_of(one) not in known.of_itself]
    for callback in callbacks:
        if (index := known.of_branches.get(code_of(callback))) is not None:
            waiter = content(callback.__closure__[index])
        else:
            waiter = getattr(callback, "__self__", None)  # the task that it wakes
        if not asyncio.isfuture(waiter) or not (waiter.done() or is_stray(waiter)):
            return False
    return bool(callbacks)


def callbacks_of(future: asyncio.Future[Any] | None) -> list[Any]:
    return [callback for callback, _ in getattr(future, "_callbacks", None) or ()]


def name_of(callback: object) -> str:
    return getattr(callback, "__qualname__", "")
