"""The blocking form of a flow. Its state is on the event loop, and its functions run in threads."""

from __future__ import annotations

import asyncio
import queue
import threading
from collections.abc import Awaitable, Callable, Iterable
from contextvars import ContextVar
from copy import copy
from datetime import datetime, timedelta
from functools import partial
from typing import Any, Final, NoReturn, TypeAlias, TypeVar, assert_never, overload

from .._base.clock import Seconds
from .._base.error import FitzError
from .._base.inherited import listing_inherited
from .._base.threads import Work, in_thread, work_for
from .._gen import blocking_flow_signatures as generated
from .._gen.queue_methods import QueueParent
from .._gen.step_options import StepOptions
from .._queue.scope.closures import Closure
from .._queue.scope.errors import Exited, FlowCancelled
from .._queue.scope.run import Run
from .._queue.scope.values import FlowSignal, StepJob
from .._values.codec import Kind
from ._connection import Handle
from ._handlers import FlowFunction
from ._loop import Background, Call

T = TypeVar("T")

Start: TypeAlias = Callable[[Callable[[], Any]], asyncio.Future[Any]]
"""Starts a function in some thread."""

TRY_CANCELLED: Final = ContextVar[threading.Event]("fitzwire.try_cancelled")


class FlowEnded(BaseException):
    """Unwinds the block of a flow that has ended. `except Exception` does not catch it."""


async def unless_ended(call: Callable[[], Awaitable[T]]) -> T | FlowEnded | FlowCancelled:
    """Returns the errors that are no `Exception`, so that they reach the calling thread as they are."""
    try:
        return await call()
    except asyncio.CancelledError:
        return FlowEnded()
    except FlowCancelled as cancelled:
        return cancelled


def unwrap(result: T | FlowEnded | FlowCancelled) -> T:
    if isinstance(result, FlowEnded | FlowCancelled):
        raise result
    return result


def awaiting(start: Start, fn: Callable[..., object]) -> Callable[..., Any]:
    """Returns the async form of a function. Cancelling that sets `Flow.cancelled`, and waits for the function."""

    def call(*args: object) -> object:
        try:
            return fn(*args)
        except (SystemExit, KeyboardInterrupt) as error:
            raise Exited(error) from error

    async def run(*args: object) -> object:
        TRY_CANCELLED.set(cancelled := threading.Event())
        running = start(partial(call, *args))
        try:
            await asyncio.wait([running])  # `shield` would log the function's error after a cancellation
        except asyncio.CancelledError:
            cancelled.set()
        return await running

    return run if callable(fn) else fn  # the scope rejects the latter


@listing_inherited
class Flow(generated.Flow, Handle[Run]):
    """The blocking form of `fitzwire.Flow`.

    A suspension, an outage or a full queue raises a `BaseException`, which the block must let pass. Other threads may
    make calls with names that nothing else uses. A race of such threads can have another winner in a later run, so race
    inside one step.

    A graceful cancel sets `cancelled` in the running steps, and waits for their functions until those return or their
    timeouts have passed. A value counts, and otherwise the step raises `fitzwire.FlowCancelled`. Later calls run as
    usual, so cancel the items that a pool has not begun, as `Executor.map` does.
    """

    def __init__(self, inner: Run, cancelled: threading.Event) -> None:
        super().__init__(inner)
        self._cancelled = cancelled
        self._thread = threading.current_thread()
        self._shield = False

    def shielded(self) -> Flow:
        """Returns a view of the flow whose calls a graceful cancel does not cancel: see `fitzwire.Flow.shielded`."""
        view = copy(self)  # it keeps the thread that has opened the flow
        view._shield = True
        return view

    @property
    def cancelled(self) -> threading.Event:
        """Inside a step's function, it is set when that try should stop, as at its timeout or a graceful cancel.

        The function should then raise, because a value that it returns counts. Elsewhere it is the message's event.
        """
        return TRY_CANCELLED.get(self._cancelled)

    def _step(self, name: str, fn: FlowFunction[T], type: Kind[T] | None = None, *, options: StepOptions) -> T:
        """Returns a step's stored value, after calling fn if there is none: see `fitzwire.Flow.step`.

        fn runs in this thread. With a timeout it runs in another one, and should check `cancelled`.

        While steps or sends run in other threads, a failure is raised only when none has run for 50 ms. A thread may
        pause for longer between its steps, so join your threads before you undo their work.
        """
        closure = Closure(name, fn)

        def call(here: Start, ordered: bool) -> Awaitable[T]:
            start = in_thread if options.get("timeout") else here
            return self._inner.step(name, awaiting(start, fn), closure, type, options, self._shield, ordered)

        return self._serve(call)

    def patched(self, name: str) -> bool:
        """Returns whether this job takes the code that a deploy has added here: see `fitzwire.Flow.patched`."""
        return self._serve(lambda _, ordered: self._inner.patched(name, ordered))

    def removed(self, name: str) -> None:
        """Stands where a deploy has removed a call: see `fitzwire.Flow.removed`."""

        async def call(_: Start, ordered: bool) -> None:
            self._inner.removed(name, ordered)

        self._serve(call)

    def send(self, name: str, fn: Callable[[QueueParent], object]) -> None:
        """Calls fn in this thread to send children, unless an earlier run has: see `fitzwire.Flow.send`."""
        closure = Closure(name, fn)
        self._serve(lambda here, ordered: self._inner.send(name, awaiting(here, fn), closure, self._shield, ordered))

    @overload
    def wait(
        self,
        name: str,
        timeout: Seconds | timedelta | None = None,
        *,
        until: datetime | None = None,
        type: None = None,
    ) -> FlowSignal[Any] | None: ...

    @overload
    def wait(
        self,
        name: str,
        timeout: Seconds | timedelta | None = None,
        *,
        until: datetime | None = None,
        type: Kind[T],
    ) -> FlowSignal[T] | None: ...

    def wait(
        self,
        name: str,
        timeout: Seconds | timedelta | None = None,
        *,
        until: datetime | None = None,
        type: Kind[T] | None = None,
    ) -> FlowSignal[Any] | None:
        """Waits for a signal or for children, and returns None after the timeout: see `fitzwire.Flow.wait`."""
        return self._serve(lambda _, ordered: self._inner.wait(name, timeout, until, type, self._shield, ordered))

    @overload
    def first(
        self,
        names: Iterable[str],
        timeout: Seconds | timedelta | None = None,
        *,
        until: datetime | None = None,
        type: None = None,
    ) -> FlowSignal[Any] | None: ...

    @overload
    def first(
        self,
        names: Iterable[str],
        timeout: Seconds | timedelta | None = None,
        *,
        until: datetime | None = None,
        type: Kind[T],
    ) -> FlowSignal[T] | None: ...

    def first(
        self,
        names: Iterable[str],
        timeout: Seconds | timedelta | None = None,
        *,
        until: datetime | None = None,
        type: Kind[T] | None = None,
    ) -> FlowSignal[Any] | None:
        """Waits like `wait` for whichever of several names is done first. The others remain for later waits."""
        return self._serve(lambda _, ordered: self._inner.first(names, timeout, until, type, self._shield, ordered))

    def sleep(self, name: str, duration: Seconds | timedelta) -> None:
        """Suspends the job like `wait`, until the duration has passed or a signal with the name arrives."""
        self._serve(lambda _, ordered: self._inner.sleep(name, duration, self._shield, ordered))

    def sleep_until(self, name: str, time: datetime) -> None:
        """Sleeps until a time on the job's clock. The time needs a time zone, and one in the past returns at once."""
        self._serve(lambda _, ordered: self._inner.sleep_until(name, time, self._shield, ordered))

    def now(self) -> datetime:
        """Returns the time on the job's clock when a run first made this call: see `fitzwire.Flow.now`."""
        return self._serve(lambda _, ordered: self._inner.now(ordered))

    def restart(self, body: object) -> NoReturn:
        """Lets the flow begin again with a new body and without its steps: see `fitzwire.Flow.restart`."""
        assert_never(self._serve(lambda _, ordered: self._inner.restart(body, ordered)))

    @overload
    def results(self, name: str, type: None = None) -> list[StepJob[Any]]: ...

    @overload
    def results(self, name: str, type: Kind[T]) -> list[StepJob[T]]: ...

    def results(self, name: str, type: Kind[T] | None = None) -> list[StepJob[Any]]:
        """Returns the children of `send` after their wait, with their states and results, in the order of sending."""
        return self._serve(lambda _, ordered: self._inner.results(name, type, ordered))

    def _serve(self, make_call: Callable[[Start, bool], Awaitable[T]]) -> T:
        """Makes a call on the loop, and meanwhile runs the functions that it starts in this thread."""
        inbox: queue.SimpleQueue[Work | None] = queue.SimpleQueue()
        ordered = threading.current_thread() is self._thread

        def here(function: Callable[[], Any]) -> asyncio.Future[Any]:
            work, future = work_for(function)
            inbox.put(work)
            return future

        async def run() -> T | FlowEnded | FlowCancelled:
            try:
                return await unless_ended(lambda: make_call(here, ordered))
            finally:
                inbox.put(None)

        self._loop.check()
        self._loop.post(call := Call(run))
        while (work := inbox.get()) is not None:
            report = work()
            self._loop.check()  # the function may have forked
            report()
        call.wait()
        return unwrap(call.result())


class FlowBlock:
    """Opens a flow for `with`."""

    def __init__(self, loop: Background, open_run: Callable[[], Awaitable[Run]], cancelled: threading.Event) -> None:
        self._loop = loop
        self._open_run = open_run
        self._cancelled = cancelled

    def __enter__(self) -> Flow:
        self._run = unwrap(self._loop.run(lambda: unless_ended(self._open_run)))
        return Flow(self._run, self._cancelled)

    def __exit__(self, kind: object, error: BaseException | None, trace: object) -> None:
        try:
            self._loop.end(lambda: self._run.close(error))
        except FitzError as cause:
            if cause.code == "job.suspended":  # an `except Exception` around the block must not take it for a failure
                raise FlowEnded from cause
            raise
        finally:
            if self._run.life.exit is not None:
                raise self._run.life.exit from None
