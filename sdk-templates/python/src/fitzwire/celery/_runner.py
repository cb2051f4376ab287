"""The event loop on which the adapter's clients run, and the calls into it from Celery's threads.

It has an OS thread even under gevent, unlike that of `fitzwire.sync`. So reservations are renewed while a task computes
without yielding.
"""

from __future__ import annotations

import _thread
import asyncio
import os
import signal
import socket
import sys
from collections.abc import Callable, Coroutine
from contextlib import suppress
from contextvars import Context, copy_context
from functools import partial
from typing import Any, Final, TypeVar

from ._settings import invalid

T = TypeVar("T")

NO_EVENTLET: Final = "Fitz does not support eventlet: use gevent, or the pool prefork, threads or solo"
"""Its locks, such as those of log handlers, fail when they are shared with another OS thread."""


def gevent_monkey() -> Any:
    """Returns the module `gevent.monkey` if it has replaced threads with greenlets."""
    monkey = sys.modules.get("gevent.monkey")
    return monkey if monkey is not None and monkey.is_module_patched("threading") else None


def reject_eventlet() -> None:
    patcher = sys.modules.get("eventlet.patcher")
    if patcher is not None and patcher.is_monkey_patched("thread"):
        raise invalid(NO_EVENTLET)


class ThreadLatch:
    """Blocks one thread until another opens it. A bare lock stays consistent when a signal handler raises."""

    def __init__(self, new_lock: Callable[[], _thread.LockType]) -> None:
        self._lock = new_lock()
        self._lock.acquire()

    def open(self) -> None:
        self._lock.release()

    def wait(self) -> None:
        self._lock.acquire()


class GreenletLatch:
    """Blocks one greenlet until another OS thread opens it."""

    def __init__(self) -> None:
        import gevent.event

        self._opened = gevent.event.Event()
        self._watcher: Any = gevent.get_hub().loop.async_()
        self._watcher.start(self._wake)

    def open(self) -> None:
        self._watcher.send()

    def _wake(self) -> None:
        self._watcher.close()  # here, because an interrupted waiter must not close it under the other thread
        self._opened.set()

    def wait(self) -> None:
        self._opened.wait()


def new_latch() -> ThreadLatch | GreenletLatch:
    if (monkey := gevent_monkey()) is None:
        return ThreadLatch(_thread.allocate_lock)
    import gevent

    if gevent.getcurrent() is gevent.get_hub():  # a signal handler, such as that of a cold shutdown, cannot yield
        return ThreadLatch(monkey.get_original("_thread", "allocate_lock"))
    return GreenletLatch()


class EventLoop(asyncio.SelectorEventLoop):
    async def getaddrinfo(self, host: Any, port: Any, **hints: Any) -> Any:
        """Resolves in a daemon thread. The default executor stops working once the main thread has ended."""
        found: asyncio.Future[Any] = self.create_future()

        def resolve() -> None:
            try:
                report = partial(found.set_result, socket.getaddrinfo(host, port, **hints))
            except Exception as error:
                report = partial(found.set_exception, error)
            self.call_soon_threadsafe(lambda: found.done() or report())

        _thread.start_new_thread(resolve, ())
        return await found


class Runner:
    """An event loop in a daemon thread. It lives as long as its process."""

    def __init__(self) -> None:
        reject_eventlet()
        self._process = os.getpid()
        self._tasks: set[asyncio.Task[Any]] = set()
        monkey, started = gevent_monkey(), new_latch()
        start = monkey.get_original("_thread", "start_new_thread") if monkey else _thread.start_new_thread
        start(self._serve, (started.open,))
        started.wait()

    def _serve(self, started: Callable[[], None]) -> None:
        if sys.platform != "win32":  # time limits and shutdown need their signals to interrupt the main thread
            signal.pthread_sigmask(signal.SIG_BLOCK, signal.valid_signals())
        self._loop = EventLoop()  # here, because gevent ties a socket to the thread that made it
        started()
        self._loop.run_forever()

    @property
    def alive(self) -> bool:
        """False in a forked child and while the interpreter shuts down, where the thread does not run."""
        return self._process == os.getpid() and not sys.is_finalizing()

    def post(self, function: Callable[..., object], *args: object) -> None:
        """Calls a function on the loop without waiting. In a forked child it does nothing."""
        if self.alive:
            self._loop.call_soon_threadsafe(function, *args)

    def spawn(self, work: Coroutine[Any, Any, T], context: Context | None = None) -> asyncio.Task[T]:
        """Starts a task and keeps a reference to it. Call it on the loop.

        By default the task has an empty context, so that it does not keep the limits of the call that has started it.
        """
        task = self._loop.create_task(work, context=Context() if context is None else context)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)
        return task

    def run(self, work: Coroutine[Any, Any, T]) -> T:
        """Blocks until the work is done. An exception in the caller, such as a soft time limit, cancels it."""
        if (obstacle := self._obstacle()) is not None:
            work.close()
            raise RuntimeError(obstacle)
        ended = new_latch()
        tasks: list[asyncio.Task[T]] = []

        def end(task: asyncio.Task[T]) -> None:
            with suppress(asyncio.CancelledError):
                task.exception()  # the caller may be gone
            ended.open()

        def begin() -> None:
            tasks.append(self.spawn(work, copy_context()))
            tasks[0].add_done_callback(end)

        try:
            self.post(begin)
            ended.wait()
        except BaseException:
            self.post(lambda: [task.cancel() for task in tasks])
            raise
        return tasks.pop().result()

    def _obstacle(self) -> str | None:
        """Returns why a blocking call could never return."""
        if not self.alive:
            return "this Fitz connection belongs to the parent process, or the interpreter is exiting"
        with suppress(RuntimeError):  # no loop is running
            if asyncio.get_running_loop() is self._loop:
                return "a log handler or token function runs on the Fitz client's thread, and cannot use Celery"
        return None

    def stop(self) -> None:
        self.post(self._loop.stop)


RUNNING: Final[dict[int, Runner]] = {}
"""The runner by process ID."""

INHERITED: Final[list[Runner]] = []
"""The runners of ancestors. Finalizing one would remove its sockets from the poller that it shares with its process."""


def current_runner() -> Runner:
    """Returns the runner of this process, and starts it on first use."""
    if (runner := RUNNING.get(os.getpid())) is None:
        made = Runner()
        runner = RUNNING.setdefault(os.getpid(), made)  # atomic; a lock could be held during a fork
        if runner is not made:
            made.stop()
    return runner


def disown() -> None:
    INHERITED.extend(RUNNING.values())
    RUNNING.clear()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=disown)
