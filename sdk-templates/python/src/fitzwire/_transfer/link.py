"""The second session of a client, which carries only blocks, so that they delay no other request."""

from __future__ import annotations

import asyncio
from collections import defaultdict
from collections.abc import Generator
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Final, Literal, TypeAlias

from .._base.clock import Alarm, Bell, Scope, first
from .._base.error import FitzError, changed
from .._base.failures import failure
from .._base.operation import Named
from .._core.service import Service
from .._core.session import Session
from .._gen.attachment import ATTACHMENT_DROP, ATTACHMENT_TICKET, AttachmentDropRequest, AttachmentTicketRequest
from .._gen.bounds import SDK_TRANSFER_IDLE_MS
from .._gen.defaults import RETRY_BACKOFF
from .slots import Slots

if TYPE_CHECKING:
    from .._core.engine import Engine

UPLOAD: Final = Named(name="attachment.upload", domain=ATTACHMENT_DROP.domain)
DOWNLOAD: Final = Named(name="attachment.download", domain=ATTACHMENT_DROP.domain)

Kind: TypeAlias = Literal["upload", "download", "call"]


@dataclass(eq=False, slots=True)
class Transfer:
    """One transfer while it runs."""

    link: Link
    op: Named
    route: str
    scope: Scope = field(default_factory=Scope)
    """Ends when the client is closed. It is for waits that no session ends: for a slot, or for a source."""
    slots: Slots | None = None
    """Where it holds a slot, until it ends."""

    async def take_slot(self, kind: Kind, is_body: bool) -> None:
        slots = self.link.slots[kind, is_body]
        await slots.acquire()
        self.slots = slots

    def note_progress(self) -> None:
        if self.slots is not None:
            self.slots.note_progress()


def link_of(engine: Engine) -> Link:
    """Returns the one link of a client."""
    engine.check_process()
    return engine.state(Link)


def at_once(_label: int) -> None:
    """As `Call.labelled`, it sends a request past the limits of ordinary ones."""


def stalled(cause: FitzError | None = None) -> FitzError:
    """Returns the error of a transfer that has made no progress for the request timeout."""
    if cause is not None and cause.code == "attachment.busy":
        return cause
    why = "" if cause is None else f": {cause.text}"
    return failure("request.timeout", f"the transfer makes no progress{why}", cause, "rejected")


class Link(Service):
    """Opens the session for the first transfer, and closes it when it is idle."""

    def __init__(self, engine: Engine) -> None:
        super().__init__(engine)
        self.slots: dict[tuple[Kind, bool], Slots] = defaultdict(lambda: Slots(engine))
        """Separate limits, so that no transfer waits for its own other end, and no large body for an attachment."""
        self.flows: int = 0
        """How many transfers are moving blocks."""
        self._running: set[Transfer] = set()
        self._fewer = Bell()
        self._session: Session | None = None
        self._issuer: Session | None = None  # the main session whose ticket was asked for last
        self._dialing: asyncio.Task[None] | None = None
        self._leaving: asyncio.Task[None] | None = None
        self._idle = Alarm(engine.clock, self._leave)

    @contextmanager
    def running(self, op: Named, route: str) -> Generator[Transfer]:
        """Runs a transfer as an operation, and keeps the session open meanwhile."""
        with self.engine.operating(op, route):
            self._check_alive()
            transfer = Transfer(self, op, route)
            self._running.add(transfer)
            self._idle.clear()
            try:
                yield transfer
            finally:
                if transfer.slots is not None:
                    transfer.slots.release()
                self._running.remove(transfer)
                self._rest()

    def _check_alive(self) -> None:
        """Unlike other requests, the transfers of what has begun continue while the client drains."""
        if self.engine.life.done() and self.engine.closed is not None:
            raise changed(self.engine.closed)

    async def quiet(self) -> None:
        """Waits until no transfer runs."""
        while self._running and not self.engine.life.done():
            await first(self.engine.clock, None, self._fewer.next, self.engine.life)

    @property
    def _live(self) -> Session | None:
        return self._session if self._session is not None and self._session.over is None else None

    async def session(self) -> Session:
        """Returns the session, or dials until the request timeout."""
        engine, clock = self.engine, self.engine.clock
        late, failures, cause = clock.now() + engine.request_timeout, 0, None
        while True:
            self._check_alive()
            if self._live is not None:
                return self._live
            if clock.reached(late):
                raise stalled(cause)
            if self._dialing is None or self._dialing.done():
                self._dialing = engine.spawn(self._dial())
            dialing = self._dialing
            await first(clock, late - clock.now(), dialing, engine.life)
            if not dialing.done() or dialing.cancelled() or (cause := dialing.exception()) is None:
                continue
            if not isinstance(cause, FitzError) or cause.code != "conn.refused":
                raise cause
            if failures > 0:
                await engine.pause(engine.delay(RETRY_BACKOFF, failures - 1))
            failures += 1

    async def _dial(self) -> None:
        try:
            session = await self.engine.dial_second(self._credential)
        except FitzError as error:
            if self._issuer is None or error.code != "auth.rejected":
                raise
            raise failure("conn.refused", f"the broker has rejected the ticket: {error.text}") from None
        if self.engine.life.done():
            return session.end(failure("conn.closed", "the client was closed"))
        self._session = session
        session.leaving.add_done_callback(lambda _: self._rest())
        self._rest()

    async def _credential(self) -> str:
        """Returns what the session presents in CONNECT: a ticket, unless the broker needs none (T-53)."""
        engine, self._issuer = self.engine, None
        if (main := engine.latest) is None or not main.has_token:
            return await engine.ask_token()
        if not main.alive():
            raise failure("conn.refused", "no main session")
        self._issuer = main
        return (await main.exchange(ATTACHMENT_TICKET, AttachmentTicketRequest(), labelled=at_once)).ticket

    def ended(self, session: Session, reason: FitzError) -> None:
        """Ends the session with its ticket, which the broker may notice only later. It outlasts a GOAWAY (T-52)."""
        if self._live is not None and session is self._issuer and not session.leaving.done():
            self._live.end(failure("conn.lost", "the main session has ended"))

    def drop(self, id: str) -> None:
        """Cancels a pipe or an unfinished upload, and does not wait. Without a session the broker's idle limit does."""
        if self._live is not None:
            self._live.insist(ATTACHMENT_DROP, AttachmentDropRequest(id=id))

    def opened(self, session: Session, restarted: bool) -> None:
        """Ends a session with an earlier broker process, which may be frozen or unreachable."""
        if restarted and self._live is not None and self._live.lifetime != session.lifetime:
            self._live.end(failure("conn.lost", "the broker has restarted"))

    def _rest(self) -> None:
        """Plans the end of a session that no transfer uses."""
        if self._running or self.engine.life.done():
            return
        self._fewer.ring()
        if self._live is not None:
            idle = 0 if self._live.leaving.done() else SDK_TRANSFER_IDLE_MS / 1000
            self._idle.set(self.engine.clock.now() + idle)

    def _leave(self) -> None:
        session, self._session = self._session, None
        if session is not None:
            self._leaving = self.engine.spawn(session.leave(failure("conn.closed", "the client was closed")))

    def close(self, reason: FitzError) -> None:
        """Ends the transfers and the session of a client whose life has ended."""
        self._idle.clear()
        for transfer in self._running:
            transfer.scope.end(changed(reason))
        self._leave()

    async def wait_closed(self) -> None:
        if self._leaving is not None:
            await asyncio.wait([self._leaving])
