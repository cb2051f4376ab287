"""Brings the error of a worker that has stopped for good to a program that does not wait for that worker."""

from __future__ import annotations

import asyncio
import inspect
from collections.abc import Generator
from contextlib import AsyncExitStack, contextmanager, suppress
from types import FrameType
from typing import TYPE_CHECKING, Any, Final

from .._base.clock import Scope
from .._base.error import FitzError, changed
from .service import Service

if TYPE_CHECKING:
    from .engine import Engine

PACKAGE: Final = __name__.partition(".")[0]


def is_plumbing(frame: FrameType) -> bool:
    """Whether a frame only enters a context manager for its caller."""
    if frame.f_code is AsyncExitStack.enter_async_context.__code__:
        return True
    return frame.f_code.co_name == "__aenter__" and frame.f_globals.get("__name__", "").partition(".")[0] == PACKAGE


class Block:
    """The `async with` block of a worker or a client.

    Only a block in a coroutine is cancelled. One in a generator lends its task to other code at each `yield`: a web
    server whose lifespan was cancelled would keep serving requests, without anything that the lifespan had opened.
    """

    def __init__(self) -> None:
        self.task: asyncio.Task[Any] | None = None
        self._scope = Scope()
        self._owner: object = None  # the coroutine or generator with the `async with` statement

    async def __aenter__(self) -> None:
        frame = inspect.currentframe()
        while frame is not None and is_plumbing(frame):
            frame = frame.f_back
        self._owner = None if frame is None else frame.f_generator
        self.task, self._scope = asyncio.current_task(), Scope()
        await self._scope.__aenter__()

    async def __aexit__(self, *details: Any) -> None:
        scope, self._scope = self._scope, Scope()
        self.task = self._owner = None
        kind, error, trace = details or (None, None, None)
        await scope.__aexit__(kind, error, trace)

    @property
    def cancellable(self) -> bool:
        return inspect.iscoroutine(self._owner) and self._owner.cr_frame is not None

    def end(self, error: FitzError) -> None:
        """Cancels the block once, and has it raise the error."""
        self._scope.end(changed(error))


class Supervised:
    """What the program knows about the failure of one worker."""

    def __init__(self, engine: Engine) -> None:
        self.block: Block = Block()
        self.waiters: int = 0
        self._supervisor = engine.state(Supervisor)
        self._observed = False

    def fail(self, error: FitzError) -> None:
        """Notes that the worker has stopped for good."""
        if not self._observed:
            self._supervisor.unobserved.setdefault(self, error)
            self._supervisor.interrupt()

    def mark_observed(self) -> None:
        """Notes that the program has got the worker's error, or has closed the worker and needs none."""
        self._observed = True
        self._supervisor.unobserved.pop(self, None)

    async def __aenter__(self) -> None:
        await self.block.__aenter__()
        self._supervisor.interrupt()  # the worker may have failed already

    async def __aexit__(self, *details: object) -> None:
        with suppress(FitzError):  # the drain that follows raises it
            await self.block.__aexit__(*details)

    @contextmanager
    def draining(self) -> Generator[None]:
        """Is `waiting` for a drain, which the failure of another worker does not cut short."""
        with self._supervisor.draining(asyncio.current_task()), self.waiting():
            yield

    @contextmanager
    def waiting(self) -> Generator[None]:
        """Runs a call that raises the worker's error, so that no block is cancelled for it."""
        self.waiters += 1
        try:
            yield
        except FitzError:
            self.mark_observed()
            raise
        finally:
            self.waiters -= 1
            self._supervisor.interrupt()


class Supervisor(Service):
    """The workers of one client that have failed, until the program has got their errors."""

    def __init__(self, engine: Engine) -> None:
        super().__init__(engine)
        self.block: Block = Block()
        """The client's own."""
        self.unobserved: dict[Supervised, FitzError] = {}
        self._draining: list[asyncio.Task[Any] | None] = []  # None stands for every task

    @contextmanager
    def draining(self, task: asyncio.Task[Any] | None = None) -> Generator[None]:
        """Defers the cancellation of a task's blocks, or of all, which would turn a drain into a close."""
        self._draining.append(task)
        try:
            yield
        finally:
            self._draining.remove(task)
            self.interrupt()

    def interrupt(self) -> None:
        """Ends the blocks of the failed workers that nobody waits for.

        The client's block stands in only after a lockout, because otherwise the client still works. The close comes
        first then, so that pending calls fail with their own errors, and the blocks of leases are not cancelled twice.
        """
        locked_out = self.engine.expired is not None
        if None in self._draining or (locked_out and self.engine.status.state != "closed"):
            return
        for worker, error in self.unobserved.items():
            block = self.block if locked_out and not worker.block.cancellable else worker.block
            if block.cancellable and not worker.waiters and block.task not in self._draining:
                block.end(error)

    def raise_unobserved(self) -> None:
        """Raises the first error that the program has not got, and forgets all of them."""
        errors, self.unobserved = list(self.unobserved.values()), {}
        if errors:
            raise changed(errors[0])
