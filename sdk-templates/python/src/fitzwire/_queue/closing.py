"""Tells the broker that a client closes in good order, which frees the jobs that it has received (Q-58)."""

from __future__ import annotations

import asyncio

from .._base.clock import Seconds, first
from .._core.service import Service
from .._core.session import Session, encode
from .._gen.queue import QUEUE_CLOSING, QueueClosingRequest


class Closing(Service):
    """Without CLOSING, the broker holds a job with a group, a unique key or a concurrency limit until it expires."""

    needed: bool = False
    """Whether the program has called `receive`. A consumer releases its own jobs."""

    async def announce(self, session: Session, late: Seconds) -> None:
        """Sends CLOSING, and waits for any reply until an instant. After a failure the reservations just expire."""
        if self.needed and session.alive() and not session.leaving.done():
            clock, answered = self.engine.clock, asyncio.get_running_loop().create_future()
            # It is posted, because it must not wait for a slot behind requests that the close is about to abandon.
            session.post(QUEUE_CLOSING, encode(QUEUE_CLOSING, QueueClosingRequest()), answered.set_result)
            await first(clock, max(late - clock.now(), 0), answered, session.ended)
