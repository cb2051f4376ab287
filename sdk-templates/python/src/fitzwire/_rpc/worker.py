from __future__ import annotations

import asyncio
from contextvars import copy_context
from dataclasses import replace
from typing import Any, Final

from .._base.clock import Bell, Seconds, first, sleep
from .._base.error import FitzError, changed
from .._base.failures import failure, invalid, named
from .._base.telemetry import FitzEvent
from .._core.engine import Engine
from .._core.session import Session
from .._core.supervisor import Supervised
from .._gen.bounds import RPC_CANCEL_GRACE_MS
from .._gen.defaults import GAP_BACKOFF
from .._gen.names import OperationName
from .._gen.rpc import RPC_SUBSCRIBE_WORKER, RpcSubscribeWorkerRequest, RpcWorkerExt
from .._gen.serve_options import CheckedServeOptions
from .calls import Enlistment, Rpc, calls_in
from .invocation import Invocation, RpcHandler

SERVE: Final[OperationName] = "rpc.serve"
RPC_SERVE: Final = replace(RPC_SUBSCRIBE_WORKER, name=SERVE)


class Worker:
    """Keeps a registration in every session, and runs the handlers of its calls."""

    def __init__(self, engine: Engine, pattern: str, handler: RpcHandler, options: CheckedServeOptions) -> None:
        self.pattern = pattern
        self.options = options
        self.enlistments: set[Enlistment] = set()
        self.supervised: Supervised = Supervised(engine)
        self._engine = engine
        self._handler = handler
        self._context = copy_context()
        self._running: set[Invocation] = set()
        self._keeping: asyncio.Task[None] | None = None
        self._drained: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        self._fewer = Bell()
        self._serving = True
        self._closed = False

    async def start(self) -> None:
        """Registers for the first time (P-44)."""
        engine = self._engine
        if any(other._serving and other.pattern == self.pattern for other in engine.state(Rpc).workers):
            raise invalid("the client already serves this pattern")
        engine.state(Rpc).workers.add(self)
        try:
            session = await engine.ready()
            if self._serving:
                await self._register(session)
            if not self._serving:
                raise changed(engine.closed or failure("conn.closed", "the client was closed"))
        except BaseException:
            self.close()
            raise
        self._keeping = engine.spawn(self._keep(session))

    async def _register(self, session: Session) -> None:
        def labelled(label: int) -> None:
            Enlistment(self, session, label)

        calls_in(session).check_support()
        ext = RpcWorkerExt(cancellation=True)
        request = RpcSubscribeWorkerRequest(
            pattern=self.pattern,
            max_concurrent=self.options.concurrency,
            ext=ext,
            attachments=self.options.attachments or None,
        )
        await session.exchange(RPC_SERVE, request, labelled=labelled)

    async def _keep(self, session: Session) -> None:
        """Registers in every new session (P-46)."""
        engine, failures = self._engine, 0
        while True:
            while (current := engine.current) is None or current is session:
                await first(engine.clock, None, engine.moved.next)
            if self._running:
                await self.idle(engine.clock.now() + RPC_CANCEL_GRACE_MS / 1000, engine.life)
                self._running.clear()  # a handler that is stuck must not end the worker
                continue
            try:
                await self._register(current)
                session, failures = current, 0
            except FitzError as error:
                self._withdraw()  # a 300 without an answer may have succeeded
                engine.event(FitzEvent(name="fitz.rpc.restore_failed", route=self.pattern, error=error))
                await sleep(engine.clock, engine.delay(GAP_BACKOFF, failures))
                failures += 1

    async def idle(self, late: Seconds, over: asyncio.Future[Any]) -> None:
        """Waits until no handler runs and no call can come, at most until that instant or event."""
        clock = self._engine.clock
        while (self.enlistments or self._running) and not clock.reached(late) and not over.done():
            await first(clock, late - clock.now(), self._fewer.next, over)

    async def finish(self) -> None:
        """Drains, and waits until the broker has the last frames, so that the process may end."""
        engine = self._engine
        await asyncio.shield(self.drain())
        await engine.window.confirm(engine.clock.now() + engine.request_timeout)
        if engine.expired is not None:
            raise named(SERVE, self.pattern, engine.expired)

    def _withdraw(self) -> None:
        for enlistment in self.enlistments:
            enlistment.withdraw()

    def take(self, invocation: Invocation) -> bool:
        """Starts the handler for a call. False: there is no place."""

        def ended(task: asyncio.Task[bytes]) -> None:
            self._running.discard(invocation)
            invocation.ended(task)
            self.settle()

        if self._closed or len(self._running) >= self.options.concurrency:
            return False
        self._running.add(invocation)
        asyncio.create_task(invocation.run(self._handler), context=self._context.copy()).add_done_callback(ended)
        return True

    def settle(self) -> None:
        """Looks whether the worker is drained."""
        self._fewer.ring()
        if not (self._serving or self.enlistments or self._running or self._drained.done()):
            self._engine.state(Rpc).workers.remove(self)
            self._drained.set_result(None)

    def drain(self) -> asyncio.Future[None]:
        """Lets no new call come. Returns what is done when the last handler has ended."""
        self._engine.check_process()
        self._serving = False
        if self._keeping is not None:
            self._keeping.cancel()
        self._withdraw()
        self.settle()
        return self._drained

    def lock_out(self, rejection: FitzError) -> None:
        """Notes that an expired JWT ends a worker that still serves (A-05)."""
        if self._serving and self._keeping is not None:  # otherwise `start` fails
            self.supervised.fail(named(SERVE, self.pattern, rejection))

    def close(self) -> None:
        self.drain()
        self._closed = True
        for invocation in self._running:
            invocation.cancel()


class RpcWorker:
    """Serves the calls of a pattern, in every session of its client, until it is drained or closed.

    The end of `async with` drains it, and closes it when that is cancelled.

    If an expired JWT closes the client while nobody is in `drain` or `run_until_signal`, the block is cancelled and
    raises AuthError. A block in a generator, such as a web server's lifespan, keeps running and raises it at its end.
    """

    def __init__(self, worker: Worker) -> None:
        self.pattern: str = worker.pattern
        """What is served."""
        self._worker = worker

    async def drain(self) -> None:
        """Ends the worker in order: it gets no new calls, and those that it has are finished.

        When this is cancelled, the handlers continue until `aclose`. It raises `auth.rejected` if an expired JWT has
        closed the client.
        """
        with self._worker.supervised.draining():
            await self._worker.finish()

    async def aclose(self) -> None:
        """Ends the worker at once: its handlers are cancelled, and their calls fail with `rpc.worker_not_found`.

        It does not wait for the handlers.
        """
        self._worker.close()
        self._worker.supervised.mark_observed()

    async def __aenter__(self) -> RpcWorker:
        await self._worker.supervised.__aenter__()
        return self

    async def __aexit__(self, *_: object) -> None:
        try:
            await self._worker.supervised.__aexit__(*_)
            await self.drain()
        finally:
            self._worker.close()
