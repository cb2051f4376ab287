"""Runs the function of a step or send, with the tries and the timeout of Q-171."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from inspect import isawaitable
from typing import Any

from ..._base.clock import Seconds, first
from ..._core.engine import Engine
from ..._core.hooks import Ending
from ..._gen.defaults import FLOW_STEP_BACKOFF, QUEUE_TIMEOUT_GRACE
from .awaits import awaits_thread
from .errors import Exited, FinalError, Stopped, wrapped
from .failures import Failure, cancellation_of, raised, timed_out
from .lifetime import INSIDE, Lifetime, start
from .step_warnings import StepWarnings


@dataclass(frozen=True, slots=True)
class Limits:
    attempts: int
    own_attempts: bool
    """Whether the call has set `attempts`."""
    timeout: Seconds | None


@dataclass(slots=True)
class Try:
    """How one call of a function has ended."""

    value: object = None
    error: BaseException | None = None
    timed_out: bool = False
    still_running: bool = False

    @property
    def succeeded(self) -> bool:
        return self.error is None and not self.still_running


class Function:
    """The function of one call. Each try is a task, so that the scope can stop waiting for it."""

    def __init__(
        self,
        life: Lifetime,
        warnings: StepWarnings,
        step: str,
        fn: Callable[[], Any],
        begin_try: Callable[[str, int], Ending] | None = None,
    ) -> None:
        """begin_try calls the hooks with the step and the number of the try."""
        self._life = life
        self._warnings = warnings
        self._step = step
        self._fn = fn
        self._begin_try = begin_try
        self._tries = 0
        loop = asyncio.get_running_loop()
        self._abandoned: asyncio.Future[None] = loop.create_future()
        self._recalled: asyncio.Future[None] = loop.create_future()

    @property
    def abandoned(self) -> bool:
        return self._abandoned.done()

    @property
    def abandonment(self) -> asyncio.Future[None]:
        """Done when the call is abandoned."""
        return self._abandoned

    def abandon(self) -> None:
        """Cancels the running try, and prevents further ones."""
        self._abandoned.set_result(None)

    def recall(self) -> None:
        """Is `abandon` for a graceful cancel, after which the call still gets a value or a failure (Q-254)."""
        if not self._recalled.done():
            self._recalled.set_result(None)

    async def hold_back(self, limit: Seconds, until: asyncio.Future[None]) -> None:
        """Waits for a future, unless the limit passes, the call is abandoned or the scope winds down first."""
        await first(self._life.clock, limit, until, self._abandoned, self._life.winding_down)
        self.check_wanted()

    def check_wanted(self) -> None:
        self._life.check_live()
        if self.abandoned:
            raise Stopped

    async def _call(self) -> Try:
        INSIDE.set((self._life, self._step))
        end, failed = None, None
        try:
            self.check_wanted()
            if self._recalled.done():
                raise Stopped
            if self._begin_try is not None:
                end = self._begin_try(self._step, self._tries)
            value = self._fn()
            return Try(value=await value if isawaitable(value) else value)
        except (SystemExit, KeyboardInterrupt, Exited) as error:
            failed = error.error if isinstance(error, Exited) else error
            if self._life.closed:  # no handler is left to raise it
                raise
            self._life.end_for_exit(failed)
            return Try(error=Stopped())
        except GeneratorExit:
            end = None  # the garbage collector closes it, in no context of its own
            raise
        except BaseException as error:
            return Try(error=(failed := error))
        finally:
            if end is not None:
                end(failed)

    async def _await_try(self, task: asyncio.Task[Try], timeout: Seconds | None) -> None:
        """Returns when a try has ended, or its grace period begins.

        A graceful cancel only signals a blocking function. Its thread cannot be stopped, so the clean-up would
        otherwise overtake its effect, and lack its value (Q-254).
        """
        clock = self._life.clock
        began = clock.now()
        await first(clock, timeout, task, self._abandoned, self._recalled)
        if self._life.is_blocking and self._recalled.done() and not task.done():
            self._life.cancel_function(task)
            left = None if timeout is None else max(began + timeout - clock.now(), 0)
            await first(clock, left, task, self._abandoned)

    async def try_once(self, timeout: Seconds | None) -> Try:
        self._tries += 1
        life, task = self._life, start(self._call())
        life.functions.add(task)
        await self._await_try(task, timeout)
        late = not task.done()
        if late:
            if not awaits_thread(task):
                life.cancel_function(task)
            await first(life.clock, QUEUE_TIMEOUT_GRACE, task)
            life.cancel_function(task)
        life.functions.discard(task)
        if not task.done():
            if self.abandoned:  # no StepFailed tells the handler
                self._warnings.outlasted_cancellation(self._step)
            return Try(timed_out=True, still_running=True)
        result = Try(error=asyncio.CancelledError()) if task.cancelled() else task.result()
        result.timed_out = late
        return result

    async def try_until_done(
        self, engine: Engine, limits: Limits, unseen: dict[str, Failure], before_retry: Callable[[], Awaitable[None]]
    ) -> Try | Failure:
        """Returns the try that has succeeded, or the failure after the last one. It notes failed tries in unseen."""
        life, began = self._life, self._life.clock.now()
        while not (one := await self.try_once(limits.timeout)).succeeded:
            self.check_wanted()
            used_up, ran_for = self._tries == limits.attempts, life.clock.now() - began
            if self._recalled.done():
                unseen.pop(self._step, None)
                return cancellation_of(self._step, ran_for, one.still_running)
            final = None if one.timed_out or one.error is None else next(wrapped(one.error, FinalError), None)
            if one.timed_out or one.error is None:
                details = timed_out(limits.timeout or 0, one.still_running, ran_for)
            else:
                details = raised(one.error if final is None else final, ran_for)
            hopeless = final is not None or (used_up and limits.own_attempts)
            failure = unseen[self._step] = Failure(self._step, details, original=one.error, hopeless=hopeless)
            if used_up or final is not None or one.still_running:
                return failure
            pause = engine.delay(FLOW_STEP_BACKOFF, self._tries - 1)
            await first(life.clock, pause, self._abandoned, self._recalled, life.winding_down)
            if life.winding_down.done():
                raise Stopped
            await before_retry()
        unseen.pop(self._step, None)
        return one
