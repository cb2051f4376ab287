"""The event loop that serves the blocking clients of a process, and the calls into it from other threads.

Every object of the async client is touched only on that loop, which is what makes the blocking one thread-safe.
"""

from __future__ import annotations

import asyncio
import atexit
import os
import signal
import socket
import sys
import threading
import time
from collections.abc import Awaitable, Callable
from contextlib import suppress
from datetime import timedelta
from functools import partial
from typing import Any, Final, Generic, TypeAlias, TypeVar

from .._base.clock import Scope, Seconds
from .._base.error import FitzError
from .._base.failures import failure, invalid
from .._base.threads import in_thread
from .._client import Client, engine_of
from .._core.options import seconds_of
from .._shutdown import await_close
from ._gevent import confine_running_loop, is_patched, process_selector

T = TypeVar("T")

Undo: TypeAlias = Callable[[T], Awaitable[object]]
"""Releases the result of a call whose caller was interrupted too late to cancel it."""

SIGNAL_CHECK_SECONDS: Final = 0.2


def acquire(lock: threading.Lock, timeout: Seconds) -> bool:
    """Acquires a lock within the timeout, which is -1 for none, without missing Ctrl-C.

    Python runs signal handlers in the main thread, between waits. A signal that arrives just before a wait, or in
    another thread, does not interrupt it. So the main thread waits in slices.
    """
    if threading.current_thread() is not threading.main_thread():
        return lock.acquire(timeout=timeout)
    due = time.monotonic() + timeout if timeout >= 0 else float("inf")
    while (left := due - time.monotonic()) > SIGNAL_CHECK_SECONDS:
        if lock.acquire(timeout=SIGNAL_CHECK_SECONDS):
            return True
    return lock.acquire(timeout=max(left, 0))


class Resolving(asyncio.BaseEventLoop):
    async def getaddrinfo(self, host: Any, port: Any, **hints: Any) -> Any:
        """Avoids the default executor, which delays the exit and stops working once the main thread has ended."""
        return await in_thread(partial(socket.getaddrinfo, host, port, **hints))


class EventLoop(Resolving, asyncio.SelectorEventLoop):
    """The loop wherever a selector can serve every address."""


def new_loop() -> asyncio.AbstractEventLoop:
    """Returns the loop of the background thread. On Windows only a proactor can use named pipes."""
    if is_patched():
        return EventLoop(process_selector())
    if sys.platform != "win32":
        return EventLoop()

    class Proactor(Resolving, asyncio.ProactorEventLoop):
        pass

    if threading.current_thread() is not threading.main_thread():
        return Proactor()
    wakeup = signal.set_wakeup_fd(-1)  # a proactor takes it, though its thread gets no signals
    try:
        return Proactor()
    finally:
        signal.set_wakeup_fd(wakeup)


class Call(Generic[T]):
    """Work on the event loop, for which one thread at a time can wait."""

    def __init__(self, work: Callable[[], Awaitable[T]]) -> None:
        self.task: asyncio.Task[T] | None = None
        self._work = work
        # A bare lock: Ctrl-C inside an Event or a Future can leave a lock held that the loop needs.
        self._running = threading.Lock()
        self._running.acquire()

    def begin(self, tasks: set[asyncio.Task[Any]]) -> None:
        """Starts the work, unless it has started."""

        async def run() -> T:
            return await work()

        if self.task is not None:
            return
        work = self._work  # not self, which the task would keep in a reference cycle
        self.task = asyncio.create_task(run())
        tasks.add(self.task)
        self.task.add_done_callback(tasks.discard)
        self.task.add_done_callback(self._ended)

    def _ended(self, task: asyncio.Task[T]) -> None:
        if not task.cancelled():
            task.exception()  # the caller may be gone
        self._running.release()

    def wait(self, timeout: Seconds = -1) -> bool:
        """Returns whether the work has ended within the timeout."""
        return (self.task is not None and self.task.done()) or acquire(self._running, timeout)

    def result(self) -> T:
        assert self.task is not None
        if self.task.cancelled():
            raise failure("handle.stale", "the call was cancelled")
        return self.task.result()

    async def abandon(self, undo: Undo[T] | None = None) -> None:
        if self.task is not None:
            self.task.cancel()
            await asyncio.wait([self.task])
            if undo is not None and not self.task.cancelled() and self.task.exception() is None:
                await undo(self.task.result())


class Background:
    """An event loop in a daemon thread. It lives as long as its process."""

    def __init__(self) -> None:
        self.clients: set[Client] = set()
        """The open clients, which are closed at exit."""
        self._tasks: set[asyncio.Task[Any]] = set()
        self._loop = new_loop()
        self._thread = threading.Thread(target=self._serve, name="fitzwire", daemon=True)

    def _serve(self) -> None:
        if is_patched():
            confine_running_loop()
        while True:
            with suppress(SystemExit, KeyboardInterrupt):  # from a hook; every caller would hang without the loop
                self._loop.run_forever()

    @classmethod
    def current(cls) -> Background:
        """Returns the loop of this process, and starts it on first use."""
        if (running := RUNNING.get(os.getpid())) is None:
            made = cls()
            running = RUNNING.setdefault(os.getpid(), made)  # atomic; a lock could be held during a fork
            if running is not made:
                made._loop.close()
            elif not sys.is_finalizing():
                made._thread.start()
        return running

    @property
    def alive(self) -> bool:
        """False in a forked child and while the interpreter shuts down, where the thread does not run."""
        return not sys.is_finalizing() and RUNNING.get(os.getpid()) is self

    def check(self) -> None:
        """Raises where a blocking call could never return."""
        if sys.is_finalizing():
            raise failure("conn.closed", "the interpreter is shutting down")
        if not self.alive:
            raise failure("conn.closed", "this belongs to the parent process: open it again after the fork")
        if threading.current_thread() is self._thread:
            raise invalid("a hook or log handler runs on the client's own thread and cannot make blocking calls")

    def post(self, call: Call[Any]) -> None:
        """Starts a call, in a copy of the caller's context variables."""
        self._loop.call_soon_threadsafe(call.begin, self._tasks)

    def run(self, work: Callable[[], Awaitable[T]], undo: Undo[T] | None = None) -> T:
        """Blocks until the work is done. An exception from a signal handler, such as Ctrl-C, cancels it."""
        self.check()
        call = Call(work)
        try:
            self.post(call)
            call.wait()
        except BaseException:
            if self.alive:  # a signal handler may have forked
                cancelling = Call(partial(call.abandon, undo))
                self.post(cancelling)
                cancelling.wait()
            raise
        return call.result()

    def get(self, read: Callable[[], T]) -> T:
        """Calls a plain function on the loop."""

        async def work() -> T:
            return read()

        return self.run(work)

    def end(self, close: Callable[[], Awaitable[object]]) -> None:
        """Closes something, unless this is a forked child: then it stays open for the parent."""
        if self.alive:
            self.run(close)

    def wait(self, work: Callable[[], Awaitable[T]], timeout: Seconds | timedelta | None) -> T:
        """Is `run`, but cancels the work and raises `request.timeout` after the timeout."""
        if timeout is None:
            return self.run(work)
        limit = check_timeout(timeout)

        async def limited() -> T:
            scope = Scope()
            timer = self._loop.call_later(limit, scope.end, timed_out(limit))
            try:
                async with scope:
                    return await work()
            finally:
                timer.cancel()

        return self.run(limited)


def check_timeout(timeout: Seconds | timedelta) -> Seconds:
    limit = seconds_of(timeout)
    if not limit >= 0:
        raise invalid(f"timeout must be at least 0 s, not {limit}")
    return min(limit, threading.TIMEOUT_MAX)


def timed_out(limit: Seconds) -> FitzError:
    return failure("request.timeout", f"still waiting after {limit} s", outcome="rejected")


RUNNING: Final[dict[int, Background]] = {}
"""The loop by process id."""

INHERITED: Final[list[Background]] = []
"""The loops of ancestors. Finalizing one would unregister sockets from the poller that it shares with its process."""


def disown() -> None:
    INHERITED.extend(RUNNING.values())
    RUNNING.clear()


@atexit.register
def close_clients() -> None:
    """Releases leases and sends pending notices and outbox messages, within the close timeout."""
    if (running := RUNNING.get(os.getpid())) is not None:
        running.run(lambda: asyncio.gather(*(await_close(engine_of(client)) for client in running.clients)))


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=disown)
