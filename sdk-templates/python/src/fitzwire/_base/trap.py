"""Handles SIGTERM, Ctrl-C and Ctrl-Break for a while, in this process only, and recognises the program's handlers."""

from __future__ import annotations

import inspect
import os
import signal
import threading
from collections.abc import Callable, Generator
from contextlib import contextmanager
from types import FrameType
from typing import Any, Final

from .failures import invalid

SIGNALS: Final[tuple[signal.Signals, ...]] = tuple(
    getattr(signal, name) for name in ("SIGTERM", "SIGINT", "SIGBREAK") if hasattr(signal, name)
)
"""Only Windows has SIGBREAK, which is Ctrl-Break. It is how `fitz` stops its children there."""

CALLBACKS: Final[list[Callable[[], object]]] = []
"""One for each client that is waiting for a signal."""

PREVIOUS: Final[dict[signal.Signals, Any]] = {}
"""The program's own handlers, while they are replaced."""

MASKS: Final[dict[int, set[int]]] = {}
"""The signal masks of the threads that are forking."""


@contextmanager
def trapping(callback: Callable[[], object]) -> Generator[None]:
    """Calls back at the first two signals while the block runs, and then restores their handlers.

    `loop.add_signal_handler` could not restore them, and is missing on Windows.
    """
    install()
    CALLBACKS.append(callback)
    try:
        yield
    finally:
        if callback in CALLBACKS:  # unless this is a forked child
            CALLBACKS.remove(callback)
        if not CALLBACKS:
            restore()


def install() -> None:
    received = 0

    def handle(*_: object) -> None:
        nonlocal received
        received += 1
        if received == 2:  # a blocked event loop reacts to neither, so the third one kills the process
            for number in SIGNALS:
                signal.signal(number, signal.SIG_DFL)
        for callback in CALLBACKS:
            callback()

    try:
        for number in SIGNALS:
            PREVIOUS.setdefault(number, signal.signal(number, handle))
    except ValueError:
        raise invalid("run_until_signal works only in the main thread") from None


def restore() -> None:
    while PREVIOUS:
        number, handler = PREVIOUS.popitem()
        signal.signal(number, signal.SIG_DFL if handler is None else handler)


def is_in_signal_handler() -> bool:
    """Whether the caller runs in a signal handler.

    Python has no flag for that. A handler is still registered, or still has the frame below it as an argument.
    """
    registered = {getattr(signal.getsignal(number), "__code__", None) for number in signal.valid_signals()}
    frame = inspect.currentframe()
    while frame is not None and frame.f_back is not None:
        if frame.f_code in registered or has_argument(frame, frame.f_back):
            return True
        frame = frame.f_back
    return False


def has_argument(frame: FrameType, value: object) -> bool:
    names, rest, _, values = inspect.getargvalues(frame)
    arguments = [values.get(name) for name in names]
    if rest is not None and type(values.get(rest)) is tuple:
        arguments.extend(values[rest])
    return any(one is value for one in arguments)


def block_for_fork() -> None:
    """Keeps a signal for a new child pending until the child has restored its handlers."""
    if PREVIOUS:
        MASKS[threading.get_ident()] = signal.pthread_sigmask(signal.SIG_BLOCK, SIGNALS)


def unblock() -> None:
    if (mask := MASKS.pop(threading.get_ident(), None)) is not None:
        signal.pthread_sigmask(signal.SIG_SETMASK, mask)


def restore_in_child() -> None:
    """Lets a handler terminate the processes that it forks, as the end of a multiprocessing pool does."""
    CALLBACKS.clear()
    restore()
    unblock()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(before=block_for_fork, after_in_parent=unblock, after_in_child=restore_in_child)
