"""Stores the values of concurrent steps in order, without waiting for each other's fsync (Q-259)."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from typing import Final

from ..._base.error import FitzError
from ..._base.failures import is_unsent
from ..._core.engine import Engine
from ..._core.session import Call, Session, encode
from ..._durable.sending import SESSION_LOST
from ..._gen.queue import QUEUE_SET_STEP, QueueSetStepReply, QueueSetStepRequest
from ..._transfer.values import is_large

RESENT: Final = (*SESSION_LOST, "request.timeout")
"""The errors after which a step's result is sent again."""


class Pipeline:
    """Makes the broker list new values in the order in which `store` returns them.

    The broker applies the requests of one session in order. So a request follows the previous one at once if both go
    to the same session. Otherwise, as for a resend or an upload, it waits until all earlier ones have been answered.
    """

    def __init__(
        self,
        engine: Engine,
        send_alone: Callable[[QueueSetStepRequest], Awaitable[QueueSetStepReply]],
        read_value: Callable[[QueueSetStepRequest, QueueSetStepReply], Awaitable[bytes]],
    ) -> None:
        """send_alone delivers a request through any outage, and read_value returns the value in its reply."""
        self._engine = engine
        self._send_alone = send_alone
        self._read_value = read_value
        self._sending = asyncio.Lock()
        self._session: Session | None = None  # of the requests in flight
        self._last: asyncio.Future[None] | None = None  # done when the latest `store` has ended

    async def store(self, request: QueueSetStepRequest) -> bytes:
        ended: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        previous, self._last = self._last, ended
        try:
            reply = await self._exchange(request, previous)
            await until_done(previous)
            return await self._read_value(request, reply)
        finally:
            ended.set_result(None)

    async def _exchange(self, request: QueueSetStepRequest, previous: asyncio.Future[None] | None) -> QueueSetStepReply:
        async with self._sending:
            if self._engine.usable is not self._session:
                await until_done(previous)
                self._session = self._engine.usable
            if (session := self._session) is None or (call := await submit(session, request)) is None:
                await until_done(previous)
                return await self._send_alone(request)
        try:
            return session.success(QUEUE_SET_STEP, await session.answer(call, self._engine.request_timeout))
        except FitzError as error:
            if error.code not in RESENT:
                raise
        await until_done(previous)
        return await self._send_alone(request)


async def submit(session: Session, request: QueueSetStepRequest) -> Call | None:
    """Returns a request's call once it is written, so that no smaller one overtakes it, or None if it was not."""
    if is_large(request.value) or int(QUEUE_SET_STEP.needs(request)) & ~session.capabilities:
        return None
    call = Call(QUEUE_SET_STEP, encode(QUEUE_SET_STEP, request))
    try:
        session.submit(call)
        await session.sent(call)
    except FitzError as error:
        if error.code not in RESENT and not is_unsent(error):
            raise
        return None
    return call


async def until_done(future: asyncio.Future[None] | None) -> None:
    if future is not None and not future.done():
        await asyncio.shield(future)
