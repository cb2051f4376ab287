"""The part of an outbox that gets its messages to the broker.

It sends buffered batches under one idempotency key, so the broker drops repeats and rejects gaps, and then confirms
them with one SYNC.
"""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Generator
from contextlib import contextmanager
from math import inf
from typing import Final, Literal

from .._base.clock import Bell, Seconds, first, sleep
from .._base.error import FitzError
from .._base.failures import failure, is_transient, is_unsent, named, own_refusal
from .._base.operation import part_of
from .._base.telemetry import FitzEvent
from .._core.engine import Engine
from .._core.reporter import Reporter
from .._core.service import Service
from .._core.session import Session
from .._durable.sending import draft_of
from .._gen.bounds import QUEUE_KEY_MS
from .._gen.commit import COMMIT_SYNC, CommitLevel, CommitSyncRequest
from .._gen.defaults import RETRY_BACKOFF
from .._transfer.bodies import upload_large_bodies
from .outbox_batches import OUTBOX, Batch, Held, OutboxBatches
from .outbox_exit import ABANDONED, HOLDING, flush_at_exit

RESEND_FOR: Final = QUEUE_KEY_MS / 1000 - 10
"""A first batch is not resent after so many seconds. If the broker has forgotten its key, it would be stored twice."""

KEY_IDLE: Final = QUEUE_KEY_MS / 1000 / 4
"""A key that was unused for so many seconds is replaced, because it could expire during a short outage."""

STORING: Final = ("queue.backend_error", "commit.backend_error", "attachment.backend_error", "attachment.not_found")


def is_passing(error: FitzError) -> bool:
    """Whether a later round may succeed."""
    return error.code != "conn.unsupported" and (error.code in STORING or is_transient(error) or is_unsent(error))


def is_failure(error: object) -> bool:
    """Whether an exception gives a program a failing exit status if nothing handles it."""
    return bool(error.code) if isinstance(error, SystemExit) else isinstance(error, Exception | KeyboardInterrupt)


class Outboxes(Service):
    """The outboxes of one client."""

    def __init__(self, engine: Engine) -> None:
        super().__init__(engine)
        self.holding: set[OutboxSender] = set()
        """The senders of the outboxes that hold messages."""
        self.losses: Counter[str] = Counter()
        self.sealed: FitzError | None = None
        """Why no outbox takes messages any more."""
        self.abandoning: set[OutboxSender] = set()
        """The senders that have ended with messages, until a close or their drain has told the program."""

    def take_abandoned(self, senders: set[OutboxSender]) -> int:
        """Returns how many messages the senders have abandoned, and notes that the program knows."""
        self.abandoning = self.abandoning - senders
        return sum(ABANDONED.pop(sender, 0) for sender in senders)

    @contextmanager
    def reporting(self, propagating: object = None) -> Generator[None]:
        """Runs a shutdown of the client, and then raises `outbox.abandoned`, at most once (X-29).

        An error that is propagating, or that the shutdown raises, gets it as a note instead. After a cancellation or a
        successful exit, which nobody would see, the count is left to the next close or to the exit status.
        """
        try:
            yield
        except BaseException as error:
            self._report(error)
            raise
        self._report(propagating)

    def _report(self, propagating: object) -> None:
        if propagating is not None and not is_failure(propagating):
            return
        if count := self.take_abandoned(self.abandoning):
            error = failure("outbox.abandoned", f"{count} of the messages in its outboxes may not be stored")
            error = named("close", self.engine.server, error)
            if not isinstance(propagating, BaseException):
                raise error
            propagating.add_note(str(error))


class OutboxSender:
    """Has a task only while it holds messages."""

    def __init__(self, engine: Engine, route: str, level: CommitLevel, resend: bool) -> None:
        """resend says what happens to doubtful messages when the broker has forgotten their key."""
        self.level = level
        self.batches: OutboxBatches = OutboxBatches(route)
        self.counts: Counter[str] = Counter()
        self.changed: Bell = Bell()
        self.accepted: int = 0
        """The number of the newest message that the broker has accepted."""
        self.reached: int = 0
        """The number of the newest message that has reached the level."""
        self.lost: range = range(0)
        """Spans the messages that were counted as unknown while it ran."""
        self.sealed: FitzError | None = None
        """Why it takes no more messages."""
        self.error: FitzError | None = None
        """Why it has ended."""
        self.doubted: int = 0
        """The newest message that may have been stored when it ended."""
        self._engine = engine
        self._route = route
        self._resend = resend
        self._reporter = Reporter(engine)
        self._rekey_at: Seconds = inf
        self._task: asyncio.Task[None] | None = None

    def add(self, message: Held) -> int:
        if self._task is None:
            self._engine.state(Outboxes).holding.add(self)
            flush_at_exit(self, self._engine)
            self._task = self._engine.spawn(self._run())
        return self.batches.add(message)

    def lose(self, how: Literal["unknown", "unsent", "dropped"], count: int) -> None:
        self.counts[how] += count
        self._engine.state(Outboxes).losses[how] += count

    def seal(self, reason: FitzError) -> None:
        """Takes no more messages."""
        self.sealed = self.sealed or reason
        self.changed.ring()

    async def flush(self, reason: FitzError, late: Seconds) -> None:
        """Keeps sending while the client is connected, at most until an instant, and abandons the rest."""
        engine = self._engine
        self.seal(reason)
        try:
            while self.batches and (session := engine.current) is not None and not engine.clock.reached(late):
                await first(engine.clock, late - engine.clock.now(), self.changed.next, session.ended)
        finally:
            self.end(reason)

    async def drain(self, reason: FitzError, timeout: Seconds | None = None) -> None:
        """Takes no more messages, and waits until it is empty."""
        self.seal(reason)
        if self._task is not None and (timeout is None or timeout > 0):
            await first(self._engine.clock, timeout, self._task)

    def end(self, reason: FitzError) -> None:
        """Gives up all messages."""
        if self.error is not None:
            return
        self.sealed, self.error = self.sealed or reason, reason
        self.doubted = self.batches.ever_doubtful
        self._report_abandoned(len(self.batches), reason)
        if self.batches:
            self._engine.state(Outboxes).abandoning.add(self)
            ABANDONED[self] = len(self.batches)
        self.lose("unknown", self.batches.forget(self.doubted))
        self.lose("unsent", self.batches.forget(self.batches.newest))
        self._unregister()
        if self._task is not None:
            self._task.cancel()
        self.changed.ring()

    def _unregister(self) -> None:
        self._engine.state(Outboxes).holding.discard(self)
        HOLDING.pop(self, None)

    def abandonment(self, count: int, reason: FitzError) -> FitzEvent:
        return FitzEvent(name="fitz.outbox.abandoned", route=self._route, count=count, error=reason)

    def _report_abandoned(self, count: int, reason: FitzError) -> None:
        if count > 0:
            self._engine.warn(self.abandonment(count, reason))

    async def _run(self) -> None:
        engine = self._engine
        try:
            await self._send_all()
        except asyncio.CancelledError:
            if self.error is None:  # at its end, asyncio.run cancels every task and waits for them
                sending = self._task = engine.spawn(self._send_all())
                reason = failure("conn.closed", "the event loop is shutting down")
                await self.flush(reason, engine.clock.now() + engine.close_timeout / 2)
                await asyncio.wait([sending])
            raise

    async def _send_all(self) -> None:
        engine, failures = self._engine, 0
        while self.batches:
            reached = self.reached
            try:
                await self._round()
                self.batches.widen()
                failures = 0
            except FitzError as error:
                gap = error.code == "queue.sequence_gap"
                if gap and self._rekey(error):
                    continue
                if not gap and not is_passing(error):
                    return self._fail(error)
                if self.reached > reached:
                    failures = 0
                elif error.from_broker:
                    self._reporter.report(FitzEvent(name="fitz.queue.request_failed", route=self._route, error=error))
                await sleep(engine.clock, engine.delay(RETRY_BACKOFF, failures))
                failures += 1
        self._unregister()
        self._task = None

    async def _round(self) -> None:
        """Sends the messages that are held, then one SYNC, in one session."""
        batches = self.batches
        while (session := self._engine.current) is None:
            await self._engine.moved.wait()
        if self._engine.clock.now() > self._rekey_at and batches.doubtful == batches.gone:
            self._rekey_at = inf
            batches.rekey()
        newest, again, accepted, failed = batches.newest, iter(list(batches.formed)), 0, None
        try:
            while accepted < newest:
                batch = next(again, None) or batches.form(session, newest)
                await self._send(session, batch)
                accepted = batch.last
                self.accepted = max(self.accepted, accepted)
                self.changed.ring()
        except FitzError as error:
            failed = error
        if accepted > 0:
            await self._confirm(session, accepted)
        if failed is not None:
            raise failed

    async def _send(self, session: Session, batch: Batch) -> None:
        clock, request, since = self._engine.clock, batch.request, batch.doubtful_since
        if batch.large:
            request = await upload_large_bodies(self._engine, draft_of(OUTBOX, request))
        if since is None:
            batch.doubtful_since = clock.now()
        elif request.sequence == 0 and clock.now() > since + RESEND_FOR:
            raise own_refusal("queue.sequence_gap", "the broker may have forgotten the key")
        try:
            await session.exchange(OUTBOX, request)
        except FitzError as error:
            if error.outcome == "rejected":
                batch.doubtful_since = since
            # Only the limits of the queue itself are checked after the key, and so prove that the batch is not stored.
            if error.code == "queue.full" and (since is None or error.text.startswith("queue_")):
                self.batches.halve(batch)
            raise

    async def _confirm(self, session: Session, up_to: int) -> None:
        """Waits until the messages up to a number have reached the level, and forgets them."""
        if self.level is not CommitLevel.ACCEPTED:
            await session.exchange(part_of(OUTBOX, self._route, COMMIT_SYNC), CommitSyncRequest(level=self.level))
        self.counts["accepted" if self.level is CommitLevel.ACCEPTED else "stored"] += self.batches.forget(up_to)
        self.reached, self._rekey_at = up_to, self._engine.clock.now() + KEY_IDLE
        self.changed.ring()

    def _rekey(self, gap: FitzError) -> bool:
        """Takes a new key, and resends or abandons the doubtful messages. False: the key was new already."""
        batches, doubtful = self.batches, self.batches.doubtful
        count = doubtful - batches.gone
        if count > 0 and self._resend:
            self.counts["resent"] += count
            self._reporter.report(FitzEvent(name="fitz.outbox.resent", route=self._route, count=count))
        elif count > 0:
            self.lost = range(self.lost.start or batches.gone + 1, doubtful + 1)
            self.lose("unknown", batches.forget(doubtful))
            self._report_abandoned(count, gap)
        elif batches.formed and batches.formed[0].request.sequence == 0:
            return False
        batches.rekey()
        self.changed.ring()
        return True

    def _fail(self, error: FitzError) -> None:
        event = FitzEvent(name="fitz.queue.request_failed", route=self._route, error=error, count=len(self.batches))
        self._engine.warn(event, None)  # the log gets the error with the abandoned messages
        self.end(named("queue.outbox", self._route, error))
