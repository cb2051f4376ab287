"""Lets a run stay in its worker through a short wait, which saves its replay (Q-251, Q-258)."""

from __future__ import annotations

from dataclasses import replace

from ..._base.error import FitzError
from ..._base.failures import is_unsent
from ..._core.engine import Engine
from ..._core.session import Session, encode
from ..._durable.sending import SESSION_LOST, exchange_keyed, resend
from ..._gen.defaults import QUEUE_KEYED_RESEND
from ..._gen.queue import QUEUE_AWAIT_STEP, QueueAwaitState, QueueAwaitStepReply, QueueAwaitStepRequest


class Stays:
    """Sends the AWAIT_STEP requests of one run, one at a time. Only the first copy of a request has its `stay`."""

    def __init__(self, engine: Engine) -> None:
        self._engine = engine
        self._parked: tuple[Session, QueueAwaitStepRequest] | None = None  # in flight, and not ended by `end`

    async def exchange(self, request: QueueAwaitStepRequest) -> QueueAwaitStepReply:
        engine, op = self._engine, QUEUE_AWAIT_STEP
        if request.stay is not None and (session := engine.usable) is not None:
            late = engine.clock.now() + min(engine.request_timeout, QUEUE_KEYED_RESEND)
            try:
                return await self._park(session, request)
            except FitzError as error:
                if error.code in SESSION_LOST:
                    return await resend(engine, op, replace(request, stay=None), error, late)
                if not is_unsent(error):
                    raise
        return await exchange_keyed(engine, op, replace(request, stay=None))

    async def _park(self, session: Session, request: QueueAwaitStepRequest) -> QueueAwaitStepReply:
        parked = self._parked = session, request
        try:
            reply = await session.exchange(QUEUE_AWAIT_STEP, request, parks=True)  # renewals need its slot
            if reply.stayed and self._parked is not parked:  # `end` came too late, so its request releases the job
                return QueueAwaitStepReply(state=QueueAwaitState.SUSPENDED, value=b"")
            return reply
        finally:
            self._parked = None

    def end(self) -> None:
        """Makes the broker answer the request in flight now, because the worker drains."""
        if self._parked is not None:
            (session, request), self._parked = self._parked, None
            session.post(QUEUE_AWAIT_STEP, encode(QUEUE_AWAIT_STEP, replace(request, stay=None)), lambda _: None)
