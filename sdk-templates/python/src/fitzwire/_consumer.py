from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from math import ceil
from typing import TypeAlias

from ._clock import Bell, Scope, first, sleep
from ._engine import Engine
from ._error import FitzError
from ._failures import failure, is_transient, is_unsent, named
from ._gen.bounds import QUEUE_WAIT_SECS_MAX, SDK_QUEUE_FAILURES_MAX
from ._gen.defaults import GAP_BACKOFF, REDELIVERY_BACKOFF, RENEW_FRACTION, RETRY_BACKOFF
from ._handle import expiry
from ._message import QueueMessage, Reserved, reserve
from ._telemetry import FitzEvent

QueueHandler: TypeAlias = Callable[[QueueMessage], Awaitable[object]]
"""Handles one message, in a task of its own. When it returns, the message is completed. When it raises, the message is
delivered again, after a delay that grows with its failures.

The task is cancelled when the session ends, when the consumer is closed, and before the reservation can have expired
(Q-33). It must then end: it counts as running until it does.
"""


class Consumer:
    """Reserves messages for as many handlers as are free, in every session (Q-32)."""

    def __init__(
        self,
        engine: Engine,
        selector: str,
        handler: QueueHandler,
        concurrency: int,
        reservation: int,
        messages: list[Reserved],
    ) -> None:
        self.engine = engine
        self.handler = handler
        self.reservation = reservation
        self.serving: bool = True
        self._selector = selector
        self._concurrency = concurrency
        self._reason: FitzError | None = None  # why it serves no more
        self._drained: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        self._fewer = Bell()
        self._failures: dict[int, int] = {}  # by message, the latest last
        self._running = {Delivery(self, message) for message in messages}
        self._reserving = engine.spawn(self._run())
        self._reserving.add_done_callback(lambda _: self._settle())
        engine.consumers.add(self)

    async def _run(self) -> None:
        engine, failures = self.engine, 0
        while self.serving:
            try:
                self._running.update(Delivery(self, message) for message in await self._reserve())
                failures = 0
            except FitzError as error:
                if is_transient(error) or error.code in ("queue.unauthorized", "queue.bad_request"):
                    engine.event(FitzEvent(name="fitz.queue.request_failed", route=self._selector, error=error))
                    await sleep(engine.clock, engine.delay(GAP_BACKOFF, failures))
                    failures += 1
                elif not is_unsent(error):
                    self.drain(error)

    async def _reserve(self) -> list[Reserved]:
        """Waits until a handler is free and there is a session, and sends one RESERVE."""
        while len(self._running) == self._concurrency:
            await self._fewer.wait()
        while (session := self.engine.current) is None or session.finishing.done():
            await self.engine.moved.wait()
        scope = Scope()

        def leave(_: object) -> None:
            scope.end(failure("handle.stale", "the session is closing"))

        session.finishing.add_done_callback(leave)
        try:
            async with scope:
                free = self._concurrency - len(self._running)
                return await reserve(session, self._selector, free, QUEUE_WAIT_SECS_MAX, self.reservation)
        finally:
            session.finishing.remove_done_callback(leave)

    def count(self, id: int, failed: bool) -> int:
        """Notes how a message was handled, and returns how often it has failed before."""
        before = self._failures.pop(id, 0)
        if failed:
            if len(self._failures) == SDK_QUEUE_FAILURES_MAX:
                del self._failures[next(iter(self._failures))]
            self._failures[id] = before + 1
        return before

    def finished(self, delivery: Delivery) -> None:
        self._running.remove(delivery)
        self._fewer.ring()
        self._settle()

    def _settle(self) -> None:
        """Looks whether the consumer is drained."""
        if self._reserving.done() and not self._running and not self._drained.done():
            self.engine.consumers.remove(self)
            self._drained.set_result(None)

    def drain(self, reason: FitzError | None = None) -> asyncio.Future[None]:
        """Reserves nothing more. Returns what is done when the last message is completed or given back (Q-35)."""
        self.engine.check_process()
        if self.serving:
            self.serving, self._reason = False, reason
            self._reserving.cancel()
        return self._drained

    def close(self, reason: FitzError | None = None) -> None:
        self.drain(reason)
        for delivery in self._running:
            delivery.cancel()

    async def wait(self) -> None:
        engine = self.engine
        engine.check_process()
        await first(engine.clock, None, self._drained, engine.life)
        if not self._drained.done():  # that bounds the wait for a handler that is stuck
            await asyncio.shield(engine.close())
        if self._reason is not None:
            raise named("queue.receive", self._selector, self._reason)


class Delivery:
    """A message in the hands of a consumer: its handler runs while its reservation is kept."""

    def __init__(self, consumer: Consumer, message: Reserved) -> None:
        self.done: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        """Done when the message is completed or given back."""
        self._consumer = consumer
        self._engine = consumer.engine
        self._message = message
        self._cancelled = False
        self._keeping: asyncio.Task[None] | None = None
        self._handling = asyncio.create_task(self._handle())
        self._handling.add_done_callback(self._ended)
        message.session.deliveries.add(self)

    def cancel(self) -> None:
        """Cancels the handler, only once, so that it can clean up."""
        if not self._cancelled and not self._handling.done():
            self._cancelled = True
            self._handling.cancel()
            if self._keeping is not None:
                self._keeping.cancel()

    @property
    def _wanted(self) -> bool:
        session = self._message.session
        return self._consumer.serving and session.over is None and not session.finishing.done()

    @property
    def _due(self) -> float:
        """When the reservation is to be extended."""
        return self._message.sent + self._consumer.reservation / RENEW_FRACTION

    @property
    def _expiry(self) -> float:
        return expiry(self._message.sent, self._consumer.reservation)

    async def _handle(self) -> None:
        clock, refusal = self._engine.clock, None
        # The RESERVE may have waited, and when it was served is not known.
        if self._wanted and clock.reached(self._due):
            refusal = await self._tried(self._message.extend(self._consumer.reservation))
        if refusal is not None or not self._wanted or clock.reached(self._expiry):
            self._cancelled = True
            raise asyncio.CancelledError
        self._keeping = self._engine.spawn(self._keep())
        await self._consumer.handler(QueueMessage(self._message, consumed=True))

    async def _keep(self) -> None:
        """Extends the reservation, and cancels the handler before that can have expired (Q-33)."""
        clock = self._engine.clock
        while not self._cancelled:
            stop = clock.call_later(max(self._expiry - clock.now(), 0), self.cancel)
            try:
                await sleep(clock, max(self._due - clock.now(), 0))
                await self._renew()
            finally:
                stop()

    async def _renew(self) -> None:
        engine, failures = self._engine, 0
        while (error := await self._tried(self._message.extend(self._consumer.reservation))) is not None:
            if not is_transient(error):
                return self.cancel()
            await sleep(engine.clock, engine.delay(RETRY_BACKOFF, failures))
            failures += 1

    async def _tried(self, request: Awaitable[None]) -> FitzError | None:
        """Returns the failure of a request, and makes an event of it."""
        try:
            return await request
        except FitzError as error:
            self._engine.event(FitzEvent(name="fitz.queue.request_failed", route=self._message.route, error=error))
            return error

    def _ended(self, handling: asyncio.Task[None]) -> None:
        error = None
        try:
            handling.result()
        except BaseException as raised:
            error = raised
        if self._keeping is not None:
            self._keeping.cancel()  # it ends before the next task begins, so that no EXTEND follows the last one
        self._engine.spawn(self._finish(error)).add_done_callback(self._finished)

    async def _finish(self, error: BaseException | None) -> None:
        """Completes the message, or lets it come again (Q-34)."""
        engine, message = self._engine, self._message
        if error is not None and self._cancelled:  # no failure of the message
            return message.give_back()
        failures = self._consumer.count(message.id, failed=error is not None)
        if error is None:
            await self._tried(message.complete())
        else:
            engine.event(FitzEvent(name="fitz.queue.handler_failed", route=message.route, error=error))
            await self._tried(message.extend(ceil(engine.delay(REDELIVERY_BACKOFF, failures))))

    def _finished(self, _: object) -> None:
        self._message.session.deliveries.remove(self)
        self.done.set_result(None)
        self._consumer.finished(self)


class QueueConsumer:
    """Hands the messages of a selector to a handler, in every session of its client, until it is drained or closed.

    The end of `async with` drains it, and closes it when that is cancelled.
    """

    def __init__(self, consumer: Consumer) -> None:
        self._consumer = consumer

    async def wait(self) -> None:
        """Returns when the consumer and its handlers have ended after `drain` or `aclose`.

        It raises `conn.closed` when the client was closed, or the refusal that has ended the consumer.
        """
        await self._consumer.wait()

    async def drain(self) -> None:
        """Ends the consumer in order: it reserves nothing more, and its handlers finish. It then ends like `wait`.

        When this is cancelled, the handlers go on until `aclose`.
        """
        self._consumer.drain()
        await self.wait()

    async def aclose(self) -> None:
        """Ends the consumer at once: its handlers are cancelled, and their messages are given back.

        It does not wait for the handlers.
        """
        self._consumer.close()

    async def __aenter__(self) -> QueueConsumer:
        return self

    async def __aexit__(self, *_: object) -> None:
        try:
            await self.drain()
        finally:
            self._consumer.close()
