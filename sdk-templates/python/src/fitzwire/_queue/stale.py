"""Releases messages whose session has ended, in a later one (Q-30, Q-57)."""

from __future__ import annotations

from .._core.engine import Engine
from .._core.service import Service
from .._core.session import Session
from .._gen.bounds import QUEUE_BATCH_MAX
from .._gen.queue import QUEUE_SETTLE, QueueDelivery, QueueOutcome, QueueSettlement, QueueSettleRequest
from .settle_size import SETTLEMENT_BYTES, settle_room


class StaleMessages(Service):
    """The broker holds a message with a group, a unique key or a concurrency limit beyond the end of its session."""

    def __init__(self, engine: Engine) -> None:
        super().__init__(engine)
        self._waiting: dict[str, list[QueueSettlement]] = {}  # by queue

    def release(self, route: str, one: QueueDelivery) -> None:
        """Releases a delivery in the open session, or else in the next one, and does not wait."""
        self._waiting.setdefault(route, []).append(
            QueueSettlement(
                message_id=one.message_id, token=one.token, sent_at=one.sent_at, outcome=QueueOutcome.RELEASE
            )
        )
        if (session := self.engine.connected) is not None:
            self._send(session)

    def opened(self, session: Session, restarted: bool) -> None:
        self._send(session)

    def _send(self, session: Session) -> None:
        waiting, self._waiting = self._waiting, {}
        for route, releases in waiting.items():
            size = max(min(int(settle_room(session, route)) // SETTLEMENT_BYTES, QUEUE_BATCH_MAX), 1)
            for start in range(0, len(releases), size):
                part = tuple(releases[start : start + size])
                session.insist(QUEUE_SETTLE, QueueSettleRequest(route=route, settlements=part))
