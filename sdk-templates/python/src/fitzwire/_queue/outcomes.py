"""Delivers a consumer's outcomes to the broker: in batches, and again after a failure (Q-37)."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from math import inf
from typing import Final

from .._base.clock import Alarm, Seconds, first
from .._base.error import FitzError, changed
from .._base.failures import failure, is_transient, is_unsent, named
from .._base.telemetry import FitzEvent
from .._core.engine import Engine
from .._core.reporter import Reporter
from .._core.session import Call, Session
from .._gen.bounds import QUEUE_BATCH_MAX
from .._gen.defaults import QUEUE_STEP_PAUSE, RETRY_BACKOFF
from .._gen.queue import QUEUE_SETTLE, QueueSettlement, QueueSettleRequest
from .._gen.session import Capability
from .message import Reserved, delay_ms, reservation_ended
from .settle_size import (
    DIVERGENCE_BYTES,
    LARGE_RESULT_BYTES,
    PAUSE_BYTES,
    RESULT_BYTES,
    SETTLEMENT_BYTES,
    TOKEN_BYTES,
    UNDECODABLE_BYTES,
    UNSTARTED_BYTES,
    fit_diagnosis,
    settle_room,
)

GATHER: Final = 0.002
"""For how long, in seconds, the outcomes of prefetched jobs that follow each other without a pause are collected."""


@dataclass(eq=False, slots=True)
class Outcome:
    """The outcome of one message, on its way to the broker."""

    message: Reserved
    settlement: QueueSettlement
    answered: asyncio.Future[None] | None = None
    """Set if a handler is waiting for the answer."""
    unconfirmed: bool = False
    """It retries the job of a handler that returned after its cancellation, and may have finished."""
    failures: int = 0
    """How often it could not be delivered."""
    late: Seconds = inf
    """When it is abandoned."""

    @property
    def has_large_result(self) -> bool:
        return self.settlement.result_file is not None or self.settlement.result_dropped is not None


def batches(session: Session, outcomes: Iterable[Outcome]) -> Iterator[tuple[QueueSettleRequest, list[Outcome]]]:
    """Groups outcomes by queue into as few requests as the limits allow."""
    by_route: dict[str, list[Outcome]] = {}
    for outcome in outcomes:
        if (one := outcome.settlement).divergence is not None and not session.capabilities & Capability.FLOW_JOURNAL:
            one.divergence, one.reason, one.delay = None, None, delay_ms(QUEUE_STEP_PAUSE)  # a plain interruption
        by_route.setdefault(outcome.message.route, []).append(outcome)
    for route, group in by_route.items():
        room = settle_room(session, route)
        parts: list[list[Outcome]] = []
        left = 0
        for outcome in group:
            reason, result = outcome.settlement.reason, outcome.settlement.result
            size = SETTLEMENT_BYTES + (len(reason.encode()) if reason else 0) + TOKEN_BYTES * outcome.unconfirmed
            if result is not None:
                size += RESULT_BYTES + len(result)
            elif outcome.message.large_result is not None and outcome.has_large_result:
                size += LARGE_RESULT_BYTES
            elif outcome.settlement.pause is not None:
                size += PAUSE_BYTES
            elif (divergence := outcome.settlement.divergence) is not None:
                size += DIVERGENCE_BYTES + len((divergence.missing + divergence.called).encode())
            if outcome.settlement.unstarted:
                size += UNSTARTED_BYTES
            elif outcome.settlement.undecodable:
                size += UNDECODABLE_BYTES
            if reason is not None:
                size += fit_diagnosis(outcome.settlement, room - size)
            if size > left or len(parts[-1]) == QUEUE_BATCH_MAX:
                parts.append([])
                left = room
            parts[-1].append(outcome)
            left -= size
        for part in parts:
            request = QueueSettleRequest(route=route, settlements=tuple([one.settlement for one in part]))
            tokens = [one.settlement.token for one in part if one.unconfirmed]
            if tokens:
                request.unconfirmed = tuple(tokens)
            yield request, part


class Outcomes:
    """Sends the outcomes of one turn of the event loop together, without waiting for earlier replies."""

    def __init__(self, engine: Engine, reporter: Reporter, progressed: Callable[[], None], gather: bool) -> None:
        """progressed is called when outcomes were answered or abandoned. gather is for a consumer with prefetch."""
        self.unanswered: dict[Outcome, None] = {}
        """Oldest first."""
        self._engine = engine
        self._reporter = reporter
        self._progressed = progressed
        self._gather_for = GATHER if gather else 0
        self._ready: list[Outcome] = []
        self._latest: Call | None = None
        self._patience: Seconds = inf
        self._alarm = Alarm(engine.clock, self._expire)

    def add(self, outcome: Outcome) -> None:
        self.unanswered[outcome] = None
        if self._engine.life.done():
            return self.abandon()
        if self._patience != inf:
            self._limit(outcome)
        if not self._ready:
            asyncio.get_running_loop().call_soon(self._gather, 0, self._engine.clock.now() + self._gather_for)
        self._ready.append(outcome)

    def _gather(self, seen: int, until: Seconds) -> None:
        """Flushes, unless outcomes keep coming. A job that awaits nothing takes two turns of the event loop."""
        if len(self._ready) > seen and not self._engine.clock.reached(until):
            loop = asyncio.get_running_loop()
            loop.call_soon(loop.call_soon, self._gather, len(self._ready), until)
        else:
            self.flush()

    def flush(self) -> None:
        """Writes the outcomes that are ready. They wait while there is no session."""
        session = self._engine.connected if self._ready else None
        if session is None:
            return
        ready, self._ready = self._ready, []
        for request, part in batches(session, [one for one in ready if one in self.unanswered]):
            call = Call(QUEUE_SETTLE, QUEUE_SETTLE.request.encode(request))
            session.submit(call)
            self._latest = call
            self._engine.spawn(self._await_reply(session, call, request.route, part))

    @property
    def backed_up(self) -> bool:
        """Whether a SETTLE is waiting for a place in its session's request window."""
        return self._latest is not None and self._latest.label == 0 and not self._latest.reply.done()

    async def _await_reply(self, session: Session, call: Call, route: str, outcomes: list[Outcome]) -> None:
        engine = self._engine
        try:
            with engine.operating(QUEUE_SETTLE, route):
                stale = set(session.success(QUEUE_SETTLE, await session.answer(call, engine.request_timeout)).stale)
        except FitzError as error:
            if is_transient(error) or is_unsent(error) or session.over is not None:
                return await self._resend(session, outcomes)
            return self._fail(outcomes, error)
        for outcome in outcomes:
            self.unanswered.pop(outcome, None)
            if outcome.answered is None or outcome.answered.done():
                continue
            if outcome.failures == 0 and outcome.settlement.message_id in stale:
                outcome.answered.set_exception(reservation_ended())
            else:  # after a resend, stale may mean that the first request was applied
                outcome.answered.set_result(None)
        self._finished()

    async def _resend(self, session: Session, outcomes: list[Outcome]) -> None:
        """Sends outcomes again: after a backoff in the same session, or at once in the next."""
        engine = self._engine
        await first(engine.clock, engine.delay(RETRY_BACKOFF, outcomes[0].failures), session.ended)
        for outcome in outcomes:
            outcome.failures += 1
        self._ready[:0] = outcomes
        self.flush()

    def hurry(self) -> None:
        """Limits the delivery of every outcome, present or future, to the request timeout."""
        self._patience = self._engine.request_timeout
        for outcome in self.unanswered:
            self._limit(outcome)

    def _limit(self, outcome: Outcome) -> None:
        outcome.late = self._engine.clock.now() + self._patience
        self._alarm.set(outcome.late)

    def _expire(self) -> None:
        overdue = [one for one in self.unanswered if self._engine.clock.reached(one.late)]
        self._fail(overdue, failure("request.timeout", "no reply in time"))
        self._alarm.set(min((one.late for one in self.unanswered), default=inf))

    def abandon(self) -> None:
        """Fails the outcomes that a closed client can no longer deliver."""
        closed = self._engine.closed or failure("conn.closed", "the client was closed")
        self._fail(list(self.unanswered), changed(closed, outcome="unknown"))

    def _fail(self, outcomes: list[Outcome], error: FitzError) -> None:
        errors: dict[str, FitzError] = {}
        for outcome in outcomes:
            if outcome not in self.unanswered:
                continue
            del self.unanswered[outcome]
            route = outcome.message.route
            if route not in errors:
                errors[route] = named("queue.settle", route, error)
                self._reporter.report(FitzEvent(name="fitz.queue.request_failed", route=route, error=errors[route]))
            if outcome.answered is not None and not outcome.answered.done():
                outcome.answered.set_exception(changed(errors[route]))
        self._finished()

    def _finished(self) -> None:
        if not self.unanswered:
            self._alarm.clear()
        self._progressed()
