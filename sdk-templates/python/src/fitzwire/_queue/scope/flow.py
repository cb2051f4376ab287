"""The public calls of a flow."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Coroutine, Iterable
from datetime import datetime, timedelta
from typing import Any, NoReturn, TypeVar, overload

from ..._base.clock import Seconds
from ..._base.inherited import listing_inherited
from ..._gen import flow_signatures as generated
from ..._gen.queue_methods import QueueParent
from ..._gen.step_options import StepOptions
from ..._values.codec import Kind
from .closures import Closure
from .run import Run
from .values import FlowFunction, FlowSignal, StepJob

T = TypeVar("T")


@listing_inherited
class Flow(generated.Flow):
    """The steps and waits of a job, from `QueueMessage.flow`.

    A wait suspends the job, and the handler later runs again from the top. Every run gets the same results in the same
    order, so ordinary loops, `try`, `gather` and `TaskGroup` work. Put every effect, and whatever can differ between
    runs, into a step. Repeated names are counted: the second use of `mail` is the step `mail#2`. Concurrent steps need
    names of their own.

    Nothing new happens until a run has repeated every call of the earlier runs. A run that does not has diverged: its
    job is delayed, uses no attempt, and continues after a rollback or a corrected deploy. A deploy that adds or removes
    a call says so with `patched`, `added` or `removed`.

    Values are JSON. `type` takes a type or a codec, as the handles of `fitzwire.typed` do, and the default is JSON's
    own types. With `bytes`, a value is stored as it is. Without a type or with `str`, plain text is read too.

    A suspension, an outage or a full queue cancels the block, so `except Exception` does not see it. `finally` runs,
    but can begin no step. A call that could not be replayed makes the job a dead letter that says what to write.

    A graceful cancel of the job raises `FlowCancelled` in the calls that are in progress, or else in the next one. The
    calls after that run as usual, so clean up in `finally`, with calls on `shielded()`. Put that `finally` around a
    `gather`, because the block does not wait for the other branches of one that has failed.
    """

    def __init__(self, run: Run, shield: bool = False) -> None:
        self._run = run
        self._shield = shield

    def shielded(self) -> Flow:
        """Returns a view of the flow whose steps, sends, waits and sleeps a graceful cancel does not cancel.

        Its children get no cancel either. The cancel waits for the next call on the flow itself. Use the view for a
        clean-up or an undo, which a cancel that arrives meanwhile must not cut short.

        It sends nothing. The view shares the flow's names, results and end, and its other calls behave as on the flow.
        Its wait still raises `FlowCancelled` if a concurrent call does, because no clean-up could begin during a wait.
        """
        return Flow(self._run, shield=True)

    # `step` and `send` are plain functions, so that they see their function's variables when they are called.
    # mypy cannot infer T from the union in FlowFunction, so each of its members has an overload.
    @overload
    def _step(
        self, name: str, fn: Callable[[], Awaitable[T]], type: Kind[T] | None = None, *, options: StepOptions
    ) -> Coroutine[Any, Any, T]: ...

    @overload
    def _step(
        self, name: str, fn: Callable[[], T], type: Kind[T] | None = None, *, options: StepOptions
    ) -> Coroutine[Any, Any, T]: ...

    def _step(
        self, name: str, fn: FlowFunction[T], type: Kind[T] | None = None, *, options: StepOptions
    ) -> Coroutine[Any, Any, T]:
        """Returns a step's stored value. If there is none, it first calls fn and stores what that returns.

        fn runs at least once: a crash before its value is stored repeats it. A plain function runs on the event loop,
        so pass blocking work to `asyncio.to_thread`. The value is at most 16 MiB (queue_value_bytes_max). One above
        16 KiB is stored as a file, which every later run fetches.

        After its last try it raises `StepFailed`. If the flow continues, that failure is stored, and later runs get it
        too. If it escapes the handler before that, the job is retried, or becomes a dead letter if the error was a
        `FinalError` or `attempts` was set and is used up. A stored failure that escapes makes a dead letter.

        A new failure is raised only when no other step or send runs. Concurrent branches therefore finish first, and an
        `except` block knows all that it must undo. Give a timeout to a step that can hang: it delays the failure for up
        to an hour (queue_wait_join_max), with a warning after 30 s. A branch that has a fallback, waits for a semaphore
        or pauses outside a step can continue after the `except` block, so run such branches in a `TaskGroup`. A step
        that would begin in a branch of a `gather` that has failed is rejected. After any failure, fn first waits for
        the steps and sends that were running then.

        `sys.exit` in fn is no failure of the step. It ends the flow and leaves the block, as if the handler had exited.

        For concurrent steps, bind a loop's variable with `functools.partial`. A lambda would see its last value, and is
        rejected.

        A step that the handler cancels, as `asyncio.timeout` does, must be cancelled in every later run too. The next
        function waits up to 5 s for the cancelled one, and the worker warns if that still runs then. A value that it
        returns meanwhile is stored, and unless another result has beaten it, the job runs again and gets that value. A
        function in `asyncio.to_thread` is cancelled only after those 5 s. A thread that fn does not await is not seen.

        No try follows a `FinalError`. At its timeout, a function in `asyncio.to_thread` is cancelled only after a
        further 5 s, because its thread cannot be stopped. The same holds at a graceful cancel, whose `FlowCancelled`
        then has `still_running`. Give `shield` to such a step if the clean-up must undo it. Do not use `added` to
        rename a step.
        """
        return self._run.step(name, fn, Closure(name, fn), type, options, self._shield)

    async def patched(self, name: str) -> bool:
        """Returns whether this job takes the code that a deploy has added here.

        It is false for a job that had passed this point before, and true for all others. The first answer is stored as
        the step `patch:NAME`, so every run, and every call with the name, gets the same.
        """
        return await self._run.patched(name)

    def removed(self, name: str) -> None:
        """Stands where a deploy has removed a call, until the jobs that have made that call have ended.

        It counts one use of the name, and neither waits nor stores. It stands for a step, a wait, a sleep, a send with
        its wait, or the wait alone. The name of a `patched` is `patch:NAME`, and that of a `first` is `first:` and the
        smallest of its names. A later wait with the name is rejected if its signal would go to the removed call.
        """
        self._run.removed(name)

    def send(self, name: str, fn: Callable[[QueueParent], object]) -> Coroutine[Any, Any, None]:
        """Calls fn to send children, unless an earlier run has. Use `wait` or `first` with the name to wait for them.

        fn passes its argument as `parent` to one send, batch or commit. A batch may be empty. fn is not retried:
        its error ends the flow and leaves the block.
        """
        return self._run.send(name, fn, Closure(name, fn), self._shield)

    @overload
    async def wait(
        self,
        name: str,
        timeout: Seconds | timedelta | None = None,
        *,
        until: datetime | None = None,
        type: None = None,
    ) -> FlowSignal[Any] | None: ...

    @overload
    async def wait(
        self,
        name: str,
        timeout: Seconds | timedelta | None = None,
        *,
        until: datetime | None = None,
        type: Kind[T],
    ) -> FlowSignal[T] | None: ...

    async def wait(
        self,
        name: str,
        timeout: Seconds | timedelta | None = None,
        *,
        until: datetime | None = None,
        type: Kind[T] | None = None,
    ) -> FlowSignal[Any] | None:
        """Waits for the next signal from `QueueClient.signal`, or for the children of `send`. None means a timeout.

        Until then the job is suspended, and gets back its used attempts. Running steps finish first, and no other call
        may begin during a wait. Do not race or cancel it: use the timeout, or `first`. A wait in a task that nothing
        awaits is rejected, as is one that would suspend the job under a timer or alongside `asyncio.sleep`. The worker
        warns if another branch awaits anything else outside a step, because that branch is cancelled.

        The timeout counts from the first run that reaches this wait, is rounded up to milliseconds, and is at most
        100 years (queue_flow_wait_ms_max). In its place, `until` ends the wait at a time on the job's clock, which
        `now` reads. That time needs a time zone, and one in the past ends the wait at once.
        """
        return await self._run.wait(name, timeout, until, type, self._shield)

    @overload
    async def first(
        self,
        names: Iterable[str],
        timeout: Seconds | timedelta | None = None,
        *,
        until: datetime | None = None,
        type: None = None,
    ) -> FlowSignal[Any] | None: ...

    @overload
    async def first(
        self,
        names: Iterable[str],
        timeout: Seconds | timedelta | None = None,
        *,
        until: datetime | None = None,
        type: Kind[T],
    ) -> FlowSignal[T] | None: ...

    async def first(
        self,
        names: Iterable[str],
        timeout: Seconds | timedelta | None = None,
        *,
        until: datetime | None = None,
        type: Kind[T] | None = None,
    ) -> FlowSignal[Any] | None:
        """Waits like `wait` for whichever of several names is done first. The others remain for later waits."""
        return await self._run.first(names, timeout, until, type, self._shield)

    async def sleep(self, name: str, duration: Seconds | timedelta) -> None:
        """Suspends the job like `wait`, until the duration has passed or a signal with the name arrives."""
        await self._run.sleep(name, duration, self._shield)

    async def sleep_until(self, name: str, time: datetime) -> None:
        """Sleeps until a time on the job's clock. The time needs a time zone, and one in the past returns at once."""
        await self._run.sleep_until(name, time, self._shield)

    async def now(self) -> datetime:
        """Returns the time on the job's clock when a run first made this call, in UTC.

        The clock is the broker's time plus what `fitzwire.testing.run_flow` has skipped. Each call is a step, which a
        graceful cancel does not end.
        """
        return await self._run.now()

    async def restart(self, body: object) -> NoReturn:
        """Lets the flow begin again with a new body and without its steps, so that a job can live for years.

        Running steps finish first, and the block is then left as at a suspension, so a `finally` can begin no step. The
        job keeps its ID, its options and the signals that it has not taken. Unfinished children reject the call.

        The body is encoded by the typed handle that consumes the job. Without one, bytes and strings stay as they are,
        and any other value is JSON. It must fit one request, which is just under 64 KiB.
        """
        await self._run.restart(body)

    @overload
    async def results(self, name: str, type: None = None) -> list[StepJob[Any]]: ...

    @overload
    async def results(self, name: str, type: Kind[T]) -> list[StepJob[T]]: ...

    async def results(self, name: str, type: Kind[T] | None = None) -> list[StepJob[Any]]:
        """Returns the children of `send` after their wait, with their states and results, in the order of sending.

        The jobs that a commit's `after` names are the step "after", which needs no wait.
        """
        return await self._run.results(name, type)


class FlowBlock:
    """Opens a flow for `async with`."""

    def __init__(self, open_run: Callable[[], Awaitable[Run]]) -> None:
        self._open_run = open_run

    async def __aenter__(self) -> Flow:
        self._run = await self._open_run()
        return Flow(self._run)

    async def __aexit__(self, kind: object, error: BaseException | None, trace: object) -> None:
        try:
            await self._run.close(error)
        finally:
            if self._run.life.exit is not None:
                raise self._run.life.exit from None
