"""The requests of one transfer that are in flight. Their number is the only backpressure."""

from __future__ import annotations

import asyncio
from collections import deque
from functools import partial
from typing import Final, Generic, Self, TypeVar

from .._base.clock import Seconds, first
from .._base.error import FitzError, changed
from .._base.failures import is_unsent
from .._base.operation import Operation
from .._core.session import Call, Session, encode
from .._gen.bounds import ATTACHMENT_WINDOW_MAX
from .._gen.defaults import RETRY_BACKOFF
from .link import Transfer, at_once, stalled

Q = TypeVar("Q")
A = TypeVar("A")

WINDOW_MIN: Final = 2

SHARED_BLOCKS: Final = 2 * ATTACHMENT_WINDOW_MAX
"""The blocks in flight that the transfers of a client share."""

SLOW: Final = 1.0
"""A reply that takes so many seconds shrinks the window, so that blocks do not pile up on a slow link."""


def is_resumable(error: FitzError) -> bool:
    """Whether a request of a transfer may succeed when it is sent again."""
    return error.code in ("conn.lost", "attachment.busy") or is_unsent(error)


class Flow(Generic[Q, A]):
    """A file resumes in a new session. A pipe belongs to one session, and waits for its other end without a timeout."""

    def __init__(self, transfer: Transfer, session: Session, op: Operation[Q, A], pipe: bool) -> None:
        self._transfer = transfer
        self._link = transfer.link
        self._session = session
        self._op = op
        self._pipe = pipe
        self._sent: deque[Call] = deque()  # the oldest first
        self._window = WINDOW_MIN

    def __enter__(self) -> Self:
        self._link.flows += 1
        return self

    def __exit__(self, *_: object) -> None:
        self._link.flows -= 1

    def __len__(self) -> int:
        """How many replies `next` has not returned."""
        return len(self._sent)

    @property
    def full(self) -> bool:
        return len(self) >= max(min(self._window, SHARED_BLOCKS // self._link.flows), WINDOW_MIN)

    @property
    def ready(self) -> bool:
        """Whether the oldest request has a result."""
        return bool(self._sent) and self._sent[0].reply.done()

    def send(self, request: Q) -> None:
        self._submit(encode(self._op, request))

    def _submit(self, value: bytes) -> None:
        call = Call(self._op, value, labelled=at_once)
        call.reply.add_done_callback(partial(self._adapt, self._link.engine.clock.now()))
        self._sent.append(call)
        self._session.submit(call)

    def _adapt(self, sent: Seconds, reply: asyncio.Future[bytes]) -> None:
        if reply.exception() is None:
            self._transfer.note_progress()
            window = self._window // 2 if self._link.engine.clock.reached(sent + SLOW) else self._window + 1
            self._window = min(max(window, WINDOW_MIN), ATTACHMENT_WINDOW_MAX)

    async def next(self) -> A:
        """Returns the reply to the oldest request."""
        engine, attempt = self._link.engine, 0
        late = engine.clock.now() + engine.request_timeout
        while True:
            reply = self._sent[0].reply
            if not reply.done():
                await first(engine.clock, None if self._pipe else engine.request_timeout, reply)
            if not reply.done():
                raise stalled()
            try:
                success = self._session.success(self._op, reply.result())
                self._sent.popleft()
                self._transfer.note_progress()  # a slow reader still moves when its last blocks have all arrived
                return success
            except FitzError as error:
                cause = (self._session.over if is_unsent(error) else None) or error
            if self._pipe:
                raise changed(cause)
            if not is_resumable(cause):
                raise changed(cause, outcome="rejected")
            if engine.clock.reached(late):
                raise stalled(cause)
            if attempt > 0:
                await engine.pause(engine.delay(RETRY_BACKOFF, attempt - 1))
            attempt += 1
            self._session = await self._link.session()
            for _ in range(len(self)):
                self._submit(self._sent.popleft().value)
