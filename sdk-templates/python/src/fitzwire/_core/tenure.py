"""The deadline, the renewals and the handle that leases and held keys share (L-95, L-96)."""

from __future__ import annotations

import asyncio
from abc import ABC, abstractmethod
from collections.abc import Callable
from typing import TYPE_CHECKING, Any, Generic, Literal, Self, TypeAlias, TypeVar, get_args

from .._base.clock import Scope, Seconds
from .._base.error import FitzError, changed
from .._base.expiry import expiry, margin
from .._base.failures import failure, invalid
from .._base.inherited import list_inherited
from .._base.telemetry import FitzEvent
from .._gen.defaults import RENEW_FRACTION, RENEW_JITTER, RETRY_BACKOFF
from .._gen.names import EventName, LeaseState
from .holders import Holders, note_enclosing

if TYPE_CHECKING:
    from .engine import Engine
    from .session import Session

E = TypeVar("E", bound=FitzError)

OnLost: TypeAlias = Literal["cancel", "signal"]


def check_on_lost(on_lost: OnLost) -> None:
    if on_lost not in get_args(OnLost):
        raise invalid(f'on_lost must be "cancel" or "signal", not {on_lost!r}')


class Tenure(ABC, Generic[E]):
    """A lease or a held key without its handle. It is renewed until it is released, or lost with an error of type E."""

    noun: str
    """What errors call it. Both kinds have the events `fitz.lease.*`, whose route tells them apart."""
    detail: str = ""
    """What its log records add to the route."""

    def __init__(self, engine: Engine, route: str, ttl: Seconds, auto_renew: bool, sent: Seconds) -> None:
        """sent is when the request was sent whose success has started the ttl."""
        self.engine = engine
        self.route = route
        self.state: LeaseState = "held"
        self.lost: E | None = None
        self.deadline: Seconds = 0
        self.over: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        """Done when it has ended."""
        self.dismissed: E | None = None
        """The loss that a shutdown or a GOAWAY has announced. The tenure is renewed until it is released."""
        self.signalled: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        """Done when it has ended or was dismissed."""
        self.interrupt: Callable[[E], None] | None = None
        """Cancels its block, if that is to be cancelled at a loss."""
        self.unseen: bool = False
        """The program has no reference to the handle any more."""
        self._auto_renew = auto_renew
        self._ttl = ttl
        self._failures = 0  # of renewals in a row
        self._turn = asyncio.Lock()  # one renewal at a time: the deadline of the broker is that of the last one
        self._stop_expiry: Callable[[], None] = lambda: None
        self._stop_renewal: Callable[[], None] = lambda: None
        self._renewed(sent, ttl)

    @abstractmethod
    async def _send_renewal(self, ttl: Seconds) -> None:
        """Sends one renewal. If the broker answers that the tenure is gone, it ends the tenure before it raises."""

    @abstractmethod
    def _expire(self) -> None:
        """Ends the tenure, whose deadline has passed, unless it has ended."""

    @abstractmethod
    def _forget(self) -> None:
        """Removes the tenure, which has ended, from its service."""

    @abstractmethod
    def _lost_to_close(self, closed: FitzError) -> E:
        """Returns the loss that a client's shutdown causes."""

    @abstractmethod
    def release(self) -> asyncio.Task[Any] | None:
        """Ends the tenure, as lost if it was dismissed, and starts to free it. Returns None if it had ended."""

    def lost_to_goaway(self, session: Session, goaway: FitzError) -> E | None:
        """Returns the loss that a session's GOAWAY causes, or None if the tenure outlasts that session."""
        return None

    def dismiss(self, closed: FitzError) -> None:
        """Signals the loss that a shutdown is about to cause."""
        self.signal_loss(self._lost_to_close(closed))

    def signal_loss(self, loss: E) -> None:
        """Signals a loss ahead of time, once."""
        if self.signalled.done():
            return
        self.dismissed = loss
        self.signalled.set_result(None)
        if self.interrupt is not None:
            self.interrupt(changed(loss))

    def _renewed(self, sent: Seconds, ttl: Seconds) -> None:
        """Sets the times after a request of that instant has succeeded."""
        self._ttl = ttl
        self._failures = 0
        self._expire_at(expiry(sent, ttl))
        self._renew_at(sent + self.engine.spread(ttl / RENEW_FRACTION, RENEW_JITTER))

    def _expire_at(self, deadline: Seconds) -> None:
        self.deadline = deadline
        self._stop_expiry()
        self._stop_expiry = self._at(deadline, self.look)

    def _renew_at(self, instant: Seconds) -> None:
        self._stop_renewal()
        if self._auto_renew:
            self._stop_renewal = self._at(instant, self.renew_now)

    def renew_now(self) -> None:
        """Starts the next renewal in the background. A failure is retried."""
        self._stop_renewal()
        if self.unseen:  # it is renewed without end
            self.unseen = False
            self._event("fitz.lease.leaked")
        self.engine.spawn(self.renew())

    def _at(self, instant: Seconds, fn: Callable[[], None]) -> Callable[[], None]:
        clock = self.engine.clock
        return clock.call_later(max(instant - clock.now(), 0), fn)

    def _event(self, name: EventName, error: BaseException | None = None) -> None:
        self.engine.event(FitzEvent(name=name, route=self.route, error=error), detail=self.detail)

    def look(self) -> None:
        """Ends a tenure whose deadline has passed although no timer has fired yet (L-104)."""
        self.engine.check_process()
        if self.engine.clock.reached(self.deadline):
            self._expire()

    def ending(self) -> FitzError:
        """Returns what a call fails with because the tenure has ended."""
        if (lost := self.lost or self.dismissed) is not None:
            return changed(lost)
        return failure("handle.stale", f"the {self.noun} was released")

    async def renew(self, ttl: Seconds | None = None) -> None:
        """Sends one renewal and acts on its result.

        A failure does not end the tenure, the deadline does, unless the broker answers that it is gone (L-97).
        Without a ttl it uses that of the renewal before it, which may still be in flight.
        """
        scope = Scope()

        def end(_: object) -> None:
            scope.end(self.ending())

        self.over.add_done_callback(end)
        try:
            async with scope, self._turn:
                await self._renew(ttl or self._ttl)
        finally:
            self.over.remove_done_callback(end)

    async def _renew(self, ttl: Seconds) -> None:
        self.look()  # a timer that comes late sends nothing (L-104)
        if self.state != "held":
            raise self.ending()
        engine = self.engine
        sent = engine.clock.now()
        before = self.deadline
        self._expire_at(min(before, expiry(sent, ttl)))  # a shorter ttl counts as soon as it is sent
        try:
            await self._send_renewal(ttl)
        except BaseException as error:
            if not self._is_over:
                if isinstance(error, FitzError) and error.outcome == "rejected":
                    self._expire_at(before)  # the broker has not changed it
                self._renew_at(engine.clock.now() + engine.delay(RETRY_BACKOFF, self._failures))
                self._failures += 1
                self._event("fitz.lease.renew_failed", error)
            raise
        if not self._is_over:  # a late answer changes nothing
            self._renewed(sent, ttl)
            self._event("fitz.lease.renewed")

    @property
    def _is_over(self) -> bool:
        return self.state != "held" or self.engine.clock.reached(self.deadline)

    def _end(self, lost: E | None) -> bool:
        """Ends the tenure once. Returns False if it had ended."""
        if self.state != "held":
            return False
        self.state = "released" if lost is None else "lost"
        self.lost = lost
        self._stop_expiry()
        self._stop_renewal()
        self._forget()
        self.engine.state(Holders).discard(self)
        self.over.set_result(None)
        if not self.signalled.done():
            self.signalled.set_result(None)
        if lost is not None:
            self._event("fitz.lease.lost", lost)
        return True

    def _after_margin(self, free: Callable[[], object]) -> None:
        """Schedules the release of a tenure that was lost at its deadline.

        The broker may count it as held for long: a renewal whose answer did not come has moved its deadline. The
        margin is the program's, to end its work before others begin.
        """
        self.engine.later(margin(self._ttl), free)


class TenureHandle(ABC, Generic[E]):
    """The members that `Lease` and `HeldKey` share. They check for an expiry before they return."""

    def __init__(self, tenure: Tenure[E], on_lost: OnLost) -> None:
        self._tenure = tenure
        self._on_lost: OnLost = on_lost
        self._scope = Scope()

    def __init_subclass__(cls) -> None:
        super().__init_subclass__()
        list_inherited(cls, TenureHandle)

    @property
    def route(self) -> str:
        """The route of the lease, or of the key's keyspace."""
        return self._tenure.route

    @property
    def state(self) -> LeaseState:
        """Whether it is held, released or lost."""
        self._tenure.look()
        return self._tenure.state if self._tenure.dismissed is None else "lost"

    @property
    def remaining(self) -> Seconds:
        """Time until it is lost unless it is renewed."""
        return self._tenure.deadline - self._tenure.engine.clock.now() if self.state == "held" else 0.0

    @property
    def lost(self) -> E | None:
        """How it was lost, or None if it was not."""
        self._tenure.look()
        return self._tenure.lost or self._tenure.dismissed

    async def wait_lost(self) -> E | None:
        """Waits until it has ended, and returns how it was lost, or None if it was released.

        It returns before the broker can pass it on because its time is over, and never waits for the network.

        Release a lease when its work has stopped, also after a loss. If the broker shuts down in order, a lease on
        which this was called is reported as lost first. Outside a `with` block, the client then keeps it until it is
        released, at most for the close timeout.
        """
        self._tenure.look()
        self._tenure.engine.state(Holders).watch(self._tenure)
        await asyncio.shield(self._tenure.signalled)
        return self._tenure.lost or self._tenure.dismissed

    @abstractmethod
    async def release(self) -> None: ...

    def _reveals_loss(self, error: FitzError) -> bool:
        """Whether an error of `release` means that the block has run without the tenure."""
        return False

    async def __aenter__(self) -> Self:
        def end(_: object) -> None:
            if self._tenure.lost is not None:
                self._scope.end(self._tenure.ending())

        tenure, holders = self._tenure, self._tenure.engine.state(Holders)
        if self.state != "held":
            if tenure.dismissed is not None and tenure not in holders:
                tenure.release()  # a GOAWAY waits for the release that the block's end would have sent
            raise tenure.ending()
        if holders.closed is not None:
            tenure.release()
            raise changed(holders.closed)
        if (loss := holders.lost_to_goaway(tenure)) is not None:
            tenure.signal_loss(loss)
            tenure.release()
            raise tenure.ending()
        if self._on_lost == "cancel":
            tenure.over.add_done_callback(end)
            # At once: a close also cancels the handler around the block, whose cleanup a later cancellation would end.
            tenure.interrupt = self._scope.end_now
        await self._scope.__aenter__()
        holders.add(tenure)
        note_enclosing(tenure)
        return self

    async def __aexit__(self, kind: type[BaseException] | None, error: BaseException | None, trace: object) -> None:
        unnoticed: FitzError | None = None
        try:
            await self._scope.__aexit__(kind, error, trace)
            if error is None and self.lost is not None:
                raise self._tenure.ending()
        finally:
            try:
                await self.release()
            except FitzError as failed:  # any other failure is an event
                unnoticed = failed if self._reveals_loss(failed) else None
            note_enclosing(self._tenure)
        if error is None and unnoticed is not None:
            raise unnoticed

    def __del__(self) -> None:
        if "_tenure" in self.__dict__:
            self._tenure.unseen = True


def note_block(handle: TenureHandle[Any]) -> None:
    """Notes that a block has begun or ended in the caller's thread, whose context the event loop only copies."""
    note_enclosing(handle._tenure)  # pyright: ignore[reportPrivateUsage]
