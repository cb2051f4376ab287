"""How a scope ends, and what becomes of its calls and functions then (Q-175, Q-176, Q-178)."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Container, Coroutine, Generator
from contextlib import contextmanager
from contextvars import ContextVar
from math import inf
from typing import TYPE_CHECKING, Any, Final, NoReturn, TypeVar

from ..._base.clock import Bell, Clock, Seconds, first
from ..._base.error import FitzError
from ..._base.failures import failure, invalid, is_transient, named
from ..._base.logging import describe
from ..._gen.defaults import FLOW_DIVERGED_MESSAGE, FLOW_SWALLOWED_ERRORS_MAX
from ..._gen.queue import QueueDivergence, QueueOutcome
from .awaits import (
    Pause,
    anyio_deadline,
    count_timers,
    count_timers_between,
    groups_of,
    is_stray,
    is_unawaited,
    pauses_of,
)
from .errors import OtherKind, Rejected, Stopped

if TYPE_CHECKING:
    from ..job import Job
    from ..message import Reserved

T = TypeVar("T")

INSIDE: Final = ContextVar["tuple[Lifetime, str] | None"]("fitzwire.flow_function", default=None)
"""The scope and the step whose function runs."""

TASKS: Final = set[asyncio.Task[Any]]()
"""The tasks of all scopes. The event loop holds tasks only weakly, and a function can outlast its scope."""


def start(work: Coroutine[Any, Any, T]) -> asyncio.Task[T]:
    task = asyncio.create_task(work)
    TASKS.add(task)
    task.add_done_callback(TASKS.discard)
    return task


class Lifetime:
    """Each call works in a task of its own and its caller awaits a future, so that a cancelled caller interrupts no
    request. When the scope ends, its callers and the task that has opened it are cancelled.
    """

    def __init__(self, message: Reserved, job: Job, owner: asyncio.Task[Any] | None) -> None:
        """owner is the task that runs the scope's code. A blocking flow has none."""
        self.clock: Clock = message.session.engine.clock
        self.cause: Exception | None = None
        """The first cause of the end, which leaves the scope."""
        self.exit: BaseException | None = None
        """A function's SystemExit or KeyboardInterrupt, which leaves the scope in place of any cause."""
        self.returned: bool = False
        """Whether the scope's code has returned."""
        self.closed: bool = False
        """Whether the handler has left the scope."""
        self.winding_down: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        """Done when the scope has ended, or its code has returned or failed."""
        self.functions: set[asyncio.Task[Any]] = set()
        """The running functions that have not been cancelled."""
        self.journaled: set[str] = set()
        """The steps that are listed with an entry. A rollback can continue a job that meets one with another call."""
        self._message = message
        self._job = job
        self._owner = owner
        self._in_block = True
        self._cancelled_owner = False
        self._over = False
        self._swallowed = 0
        self._settled = False  # the handler has chosen an outcome
        self._settled_by: str | None = None  # the step whose function has done that
        self._outcome_cause: Exception | None = None
        self._callers = set[asyncio.Future[Any]]()
        self._workers: dict[asyncio.Task[None], str | None] = {}  # with their steps
        self._punctual = set[asyncio.Task[None]]()  # the workers for which a wait holds back
        self._changed = Bell()
        # Timers and task groups around the whole scope belong to one run. They show only while the owner is paused.
        self._outer_timers = 0
        self._outer_groups = set[asyncio.TaskGroup]()
        self._outer_deadline = anyio_deadline()
        asyncio.get_running_loop().call_soon(self._note_surroundings)

    @property
    def is_blocking(self) -> bool:
        """Whether the scope's code and its functions run in threads."""
        return self._owner is None

    def _note_surroundings(self) -> None:
        if self._owner is not None:
            self._outer_timers, self._outer_groups = count_timers(self._owner), groups_of(self._owner)

    # Ending.

    def is_live(self) -> bool:
        """Whether the scope continues. It ends the scope if the handler is cancelled or the delivery has an outcome."""
        if not self._over and not self._job.active:
            self.end_for_cancellation()
        elif not self._over and self._message.outcome is not None:
            self._outcome_cause = self._error(failure("handle.stale", "this delivery already has an outcome"))
            self._end(self._outcome_cause)
        return not self._over

    def check_live(self) -> None:
        if not self.is_live():
            raise Stopped

    @property
    def handler_cancelled(self) -> bool:
        return not self._job.active

    def end_for_cancellation(self) -> None:
        """Ends the scope of a cancelled or suspended handler. Another worker may soon run its functions."""
        if self.closed:
            return
        self._job.trusted = False
        if self._job.suspended:
            self._end(self._error(failure("job.suspended", "the flow waits")))
        else:
            self._end(self._error(failure("handle.stale", "the handler was cancelled")))
        self.cancel_functions()

    def end_for(self, error: Exception, step: object) -> None:
        """Ends the scope for an error of a call, which may also decide the delivery's outcome."""
        if isinstance(error, Stopped):
            return
        if isinstance(error, FitzError) and error.code in ("config.invalid", "queue.bad_request"):
            cause, error = error, Rejected(step, f"is invalid: {error.text}" if isinstance(step, str) else error.text)
            error.__cause__ = cause
        if isinstance(error, OtherKind) and error.step in self.journaled:
            self.diverge(error.step, error.step)
        elif isinstance(error, Rejected):
            self.reject(error)
        elif isinstance(error, FitzError) and is_transient(error) and error.code != "conn.unsupported":
            self.interrupt(error)
        else:
            self._end(error)

    def reject(self, rejected: Rejected) -> FitzError:
        """Ends the scope, and makes the job a dead letter whatever the handler does. Returns the error."""
        error = self._error(invalid(str(rejected)))
        error.__cause__ = rejected.__cause__
        if (self.cause is None or self.closed) and self._message.interruption is None and self._message.outcome is None:
            self._message.interruption, self._message.rejected = error, True
        self._end(error)
        return error

    def interrupt(self, error: FitzError) -> None:
        """Ends the scope, and returns the job without using an attempt whatever the handler does."""
        if self.cause is None and not self.closed:
            text = "the flow was interrupted, so the job goes back"
            self._message.interruption = failure("handle.stale", text, error)
        self._end(error)

    def hand_over(self) -> None:
        """Ends the scope of a stopping worker, and releases the job whatever the handler does (Q-257)."""
        message = self._message
        if self._over or message.interruption is not None or message.outcome is not None:
            return
        text = "the worker is stopping, so another one continues the flow"
        message.interruption, message.handed_over = failure("handle.stale", text), True
        self._end(self._error(failure("job.suspended", text)))

    def diverge(self, missing: str, called: str, error: BaseException | None = None) -> None:
        """Is `interrupt` for a run that differs from its journal, unless the delivery's end is decided (Q-233).

        called is the step that this run has called instead, and error the one with which its code has failed.
        """
        message = self._message
        if self.cause or self.exit or message.interruption or message.outcome is not None or not self._job.active:
            return
        instead = f'. This run has called step "{called}" instead' if called not in ("", missing) else ""
        cause = self._error(invalid(f'step "{missing}" {FLOW_DIVERGED_MESSAGE}{instead}'))
        cause.__cause__ = error
        message.interruption = failure("handle.stale", "the flow has diverged, so the job is delayed", cause)
        message.divergence = QueueDivergence(missing=missing, called=called), None if error is None else describe(error)
        self._end(cause)

    def end_for_exit(self, error: BaseException) -> None:
        """Ends the scope for a function's exit, so that the handler raises it as if it were its own (Q-235)."""
        self.exit = self.exit or error
        self._end(None)
        if isinstance(error, KeyboardInterrupt):
            self.cancel_functions()

    def _error(self, error: FitzError) -> FitzError:
        return named("queue.process", self._message.route, error)

    def _end(self, cause: Exception | None) -> None:
        if self.cause is None and not self.closed:
            self.cause = cause
        self._wind_down()
        if not self._over:
            self._over = True
            # A task that cancelled itself could leave the block before the cancellation arrives.
            asyncio.get_running_loop().call_soon(self._cancel_code)

    def _wind_down(self) -> None:
        if not self.winding_down.done():
            self.winding_down.set_result(None)
        self._changed.ring()

    def _cancel_code(self) -> None:
        """Cancels the owner too, because a TaskGroup would take a cancelled call for a task that has finished."""
        if self._owner is not None and self._in_block and not self._job.cancelled:
            self._cancelled_owner = self._owner.cancel()
        for caller in list(self._callers):
            caller.cancel()

    async def unwind(self, ordered: bool) -> NoReturn:
        """Ends a call that cannot return a result. ordered is false in the other threads of a blocking flow."""
        self._swallowed += 1
        if self._swallowed > FLOW_SWALLOWED_ERRORS_MAX:
            await asyncio.get_running_loop().create_future()
        if self.closed and ordered and self._owner in (None, asyncio.current_task()):
            raise self._error(failure("handle.stale", "the flow has ended. Make its calls inside its block"))
        await asyncio.sleep(0)  # receives the task's own cancellation, which would otherwise hit its cleanup
        raise asyncio.CancelledError

    # The handler's own outcome.

    def note_outcome(self) -> None:
        """Notes that the handler settles the job, in the context of its call."""
        self._settled, self._settled_by = True, self.current_step()

    def may_have_settled(self, step: str) -> bool:
        """Whether a step's function may have settled the job, so that its return does not mean success."""
        return self._message.outcome is QueueOutcome.COMPLETE or (self._settled and self._settled_by in (None, step))

    def follows_from_outcome(self, error: BaseException | None) -> bool:
        """Whether a handler's error only repeats that it has settled the job."""
        return error is not None and error is self._outcome_cause

    # Calls and functions.

    def current_step(self) -> str | None:
        """Returns the step whose function is the caller."""
        inside = INSIDE.get()
        return inside[1] if inside is not None and inside[0] is self else None

    def is_detached(self, task: asyncio.Task[Any] | None) -> bool:
        """Whether a task of the scope's code runs in the background, with nothing that awaits it."""
        return self._owner is not None and task is not self._owner and is_unawaited(task)

    def is_in_failed_gather(self, task: asyncio.Task[Any] | None) -> bool:
        """Whether a task of the scope's code is a branch that its `gather` no longer awaits."""
        return self._owner is not None and task is not self._owner and is_stray(task)

    def pauses_beside(self, task: asyncio.Task[Any] | None) -> set[Pause]:
        """Returns what the other branches of the scope's code than a task's await, apart from calls."""
        if self._owner is None:
            return set()
        groups = groups_of(self._owner) - self._outer_groups
        branches = [self._owner, *(one for group in groups for one in getattr(group, "_tasks", ()))]
        return {pause for one in branches if one is not task for pause in pauses_of(one, self._callers)}

    def is_left_behind(self, ordered: bool) -> bool:
        """Whether the caller is another thread, or a task that has outlived the scope, of a suspended flow."""
        is_other_task = self.closed and self._owner not in (None, asyncio.current_task())
        return self._job.suspended and (is_other_task or not ordered)

    @property
    def has_outer_timer(self) -> bool:
        """Whether the handler has set a timer around the whole scope, which each run starts anew."""
        return self._outer_timers > 0 or self._outer_deadline != inf

    def is_under_timer(self, task: asyncio.Task[Any] | None, deadline: float) -> bool:
        """Whether the scope's code has set a timer around a paused task, whose `anyio_deadline` is given."""
        if self._owner is None or task is None:
            return False
        return deadline < self._outer_deadline or count_timers_between(self._owner, task) > self._outer_timers

    def spawn(self, step: str | None, work: Callable[[], Awaitable[None]], is_wait: bool = False) -> asyncio.Task[None]:
        """Starts the work of a call. Its error ends the scope. Waits do not hold back for each other."""

        async def run() -> None:
            try:
                await work()
            except Exception as error:
                self.end_for(error, step)

        def ended(task: asyncio.Task[None]) -> None:
            del self._workers[task]
            self._punctual.discard(task)
            self._changed.ring()
            if task.cancelled():  # the event loop shuts down
                self.end_for_cancellation()

        task = start(run())
        task.add_done_callback(ended)
        self._workers[task] = step
        if not is_wait:
            self._punctual.add(task)
        return task

    @property
    def has_punctual_work(self) -> bool:
        return bool(self._punctual)

    @contextmanager
    def standing_aside(self) -> Generator[None]:
        """Runs a block of a call's work for which no wait holds back, because it may need that wait's result."""
        task = asyncio.current_task()
        assert task is not None
        self._punctual.discard(task)
        self._changed.ring()
        try:
            yield
        finally:
            self._punctual.add(task)

    def note_overdue(self, steps: Container[str | None]) -> None:
        """Notes that no wait holds back for the running work of these steps."""
        self._punctual.difference_update(task for task, step in self._workers.items() if step in steps)
        self._changed.ring()

    async def receive(self, result: asyncio.Future[T]) -> T:
        """Awaits the result of a call, unless the scope ends first."""
        self._callers.add(result)
        try:
            value = await result
        finally:
            self._callers.remove(result)
        self.check_live()
        return value

    def cancel_function(self, function: asyncio.Task[Any]) -> None:
        """Cancels a function only once, so that it can clean up."""
        if function in self.functions:
            self.functions.remove(function)
            function.cancel()

    def cancel_functions(self) -> None:
        for function in list(self.functions):
            self.cancel_function(function)

    async def join(self, limit: Seconds, needless: Callable[[], bool], overdue_too: bool = True) -> bool:
        """Waits for the work of all other calls. Returns false if the limit comes first."""
        until, own = self.clock.now() + limit, asyncio.current_task()
        workers = self._workers if overdue_too else self._punctual
        while len(workers) > (own in workers) and not needless():
            if self.clock.reached(until):
                return False
            await first(self.clock, until - self.clock.now(), self._changed.next)
        return True

    # Leaving.

    def leave_block(self) -> None:
        """Notes that the scope's code no longer runs."""
        self._in_block = False
        if self._cancelled_owner and self._owner is not None:
            self._owner.uncancel()

    def note_return(self) -> None:
        self.returned = True
        self._wind_down()

    def stop(self) -> None:
        """Ends the scope without a cause of its own."""
        self._end(None)
