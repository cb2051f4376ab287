"""Flushes the outboxes that still hold messages when their process exits, and fails it if some remain (X-29)."""

from __future__ import annotations

import asyncio
import atexit
import io
import os
import sys
import threading
from contextlib import suppress
from functools import cache
from multiprocessing import current_process, get_start_method, parent_process, util
from typing import TYPE_CHECKING, Any, Final

from .._base.failures import failure
from .._base.logging import log, log_event
from .._core.engine import Engine

if TYPE_CHECKING:
    from .outbox_sender import OutboxSender

HOLDING: Final[dict[OutboxSender, Engine]] = {}
"""The outboxes of this process that hold messages."""

ABANDONED: Final[dict[OutboxSender, int]] = {}
"""The counts of abandoned messages of which no close or drain has told the program."""

FAILED_CLEANUP: Final = 120
"""Python's exit status for a failure after the program's end."""

if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=ABANDONED.clear)
    os.register_at_fork(after_in_child=HOLDING.clear)


def flush_at_exit(sender: OutboxSender, engine: Engine) -> None:
    HOLDING[sender] = engine
    if parent_process() is not None:
        watch_child(os.getpid())


@cache
def watch_child(_process: int) -> None:
    """Arranges, once for each process, the flush of a multiprocessing child. A forked one skips `atexit`."""
    if current_process().daemon:
        log.warning(
            "an outbox in the daemonic process %r loses its unsent messages when the parent terminates it, as the end "
            'of "with Pool()" does: call the outbox\'s wait before a task returns, or use queue.send',
            current_process().name,
        )
    if util.is_exiting():  # only other threads are left
        threading.Thread(target=flush_after_threads, name="fitzwire-exit", daemon=False).start()
    elif get_start_method(allow_none=True) != "spawn":
        util.Finalize(None, finalize_child, exitpriority=0)


def finalize_child() -> None:
    if other_threads():  # they may still use the client, and some end only after the main thread
        threading.Thread(target=flush_after_threads, name="fitzwire-exit", daemon=False).start()
    else:
        flush_all()


def other_threads() -> list[threading.Thread]:
    """Returns the threads that keep the process running, except for the main one and the caller's."""
    own = threading.main_thread(), threading.current_thread()
    return [one for one in threading.enumerate() if not one.daemon and one not in own and one.is_alive()]


def flush_after_threads() -> None:
    while threads := other_threads():
        threads[0].join()
    flush_all()


@atexit.register
def flush_all() -> None:
    try:
        for engine in set(HOLDING.values()):
            close_from_outside(engine)
    finally:
        for sender in list(HOLDING):  # without a working event loop, no hook can be called
            event = sender.abandonment(len(sender.batches), failure("conn.closed", "the process is exiting"))
            log_event(event, "", hooked=False)
            ABANDONED[sender] = len(sender.batches)
        HOLDING.clear()
        if count := sum(ABANDONED.values()):
            ABANDONED.clear()
            log.error("exiting with status %d: %d of the messages in outboxes may not be stored", FAILED_CLEANUP, count)
            fail_exit()


def fail_exit() -> None:
    """Sets the exit status without skipping any cleanup. An exit handler cannot do that by raising SystemExit."""
    if parent_process() is None or get_start_method(allow_none=True) == "spawn":
        sys.stderr = FailingAtExit(sys.stderr or io.StringIO())
    else:  # a forked child ends with os._exit, after its finalizers
        util.Finalize(None, os._exit, (FAILED_CLEANUP,), exitpriority=-sys.maxsize)


class FailingAtExit:
    """A stream whose last flush fails, for which the interpreter exits with FAILED_CLEANUP."""

    def __init__(self, stream: Any) -> None:
        self._stream = stream
        self._is_finalizing = sys.is_finalizing  # the module's globals may be gone by then
        self.closed = False

    def __getattr__(self, name: str) -> Any:
        return getattr(self._stream, name)

    def flush(self) -> None:
        self._stream.flush()
        if self._is_finalizing():
            raise OSError("outboxes have abandoned messages")


def close_from_outside(engine: Engine) -> None:
    """Closes a client whose event loop is stopped or runs in another thread."""

    async def close() -> None:
        await engine.close()

    loop = engine.life.get_loop()
    limit = min(engine.close_timeout, threading.TIMEOUT_MAX)  # the loop may be blocked, or the client's clock manual
    with suppress(TimeoutError):
        if loop.is_running():
            asyncio.run_coroutine_threadsafe(close(), loop).result(limit)
        elif not loop.is_closed():
            loop.run_until_complete(asyncio.wait_for(close(), limit))
