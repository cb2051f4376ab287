"""Runs a client until the process is asked to stop (Q-35)."""

from __future__ import annotations

import asyncio
from typing import Final

from ._base.clock import first
from ._base.error import FitzError, changed
from ._base.logging import log
from ._core.engine import Engine
from ._core.holders import Holders
from ._core.supervisor import Supervisor
from ._queue.consumer import Consumers
from ._queue.outbox_sender import Outboxes
from ._rpc.calls import Rpc
from ._shutdown import drain

SLOW_DRAIN: Final = 5
"""After so many seconds a drain logs what it waits for. Docker kills a process after 10."""


class SignalDrain:
    """Drains a client at the first signal, and closes it at the second. It is made on the client's event loop."""

    def __init__(self, engine: Engine) -> None:
        engine.check_process()
        if engine.expired is not None:
            engine.state(Supervisor).unobserved.clear()
            raise changed(engine.expired)
        engine.check_open()
        self._engine = engine
        self._loop = asyncio.get_running_loop()
        self._requested: asyncio.Future[None] = self._loop.create_future()

    def request(self) -> None:
        """May be called from a signal handler, and from any thread."""
        self._loop.call_soon_threadsafe(self._escalate)

    def _escalate(self) -> None:
        if self._requested.done():
            self._engine.close()
        else:
            self._engine.state(Consumers).stopping = True
            self._requested.set_result(None)

    def _report_delay(self) -> None:
        engine = self._engine
        busy = sum(consumer.handling for consumer in engine.state(Consumers).running)
        held = sum(len(sender.batches) for sender in engine.state(Outboxes).holding)
        if busy or held:
            text = "still draining (busy consumers: %d, outbox messages: %d, connection: %s); a second signal closes"
            log.warning(text, busy, held, engine.status.state)

    async def run(self) -> None:
        supervisor = self._engine.state(Supervisor)
        with self._engine.state(Outboxes).reporting():
            with supervisor.draining():
                error = await self._run()
                supervisor.unobserved.clear()
            if error is not None:
                raise changed(error)

    async def _run(self) -> FitzError | None:
        """Returns the error that has ended the client, if any."""
        engine, failed = self._engine, self._engine.state(Consumers).failure
        if not (engine.state(Consumers).running or engine.state(Rpc).workers or failed.done()):
            log.warning("waiting for a signal, but no consumer or RPC worker is running")
        with engine.state(Holders).excusing_caller(shuts_down=False):
            await first(engine.clock, None, self._requested, failed, engine.life)
        closed = None if self._requested.done() else engine.closed
        for consumer in list(engine.state(Consumers).running):
            consumer.drain()  # without a reason, which an enclosing `async with` would raise
        stop = engine.clock.call_later(SLOW_DRAIN, self._report_delay)
        try:
            await drain(engine)
        finally:
            stop()
        return failed.result() if failed.done() else engine.expired or closed
