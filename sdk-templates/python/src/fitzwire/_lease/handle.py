from __future__ import annotations

import asyncio
from collections.abc import Callable
from datetime import timedelta
from typing import TYPE_CHECKING, Literal, TypeAlias

from .._base.clock import Scope, Seconds, first
from .._base.error import FitzError, LeaseLost, changed
from .._base.expiry import expiry, margin
from .._base.failures import code_of, failure, is_unsent
from .._base.telemetry import FitzEvent
from .._core.options import check_ttl
from .._core.service import Service
from .._gen.defaults import (
    RELEASE_TIMEOUT,
    RENEW_FRACTION,
    RENEW_JITTER,
    RETRY_BACKOFF,
)
from .._gen.errors import CONDITIONS
from .._gen.lease import LEASE_RELEASE, LEASE_RENEW, LeaseReleaseRequest, LeaseRenewRequest
from .._gen.names import LeaseLostReason, LeaseState
from .keys import Keys, LeaseKey

if TYPE_CHECKING:
    from .._core.engine import Engine
    from .._core.session import Session

OnLost: TypeAlias = Literal["cancel", "signal"]


async def renew(session: Session, key: LeaseKey, token: int, ttl: int) -> int:
    """Sends RENEW, and returns the fencing token to use from then on (L-46)."""
    request = LeaseRenewRequest(route=key.route, owner_id=key.owner, fencing_token=token, ttl=ttl)
    return (await session.exchange(LEASE_RENEW, request)).fencing_token


async def release(session: Session, key: LeaseKey, token: int) -> None:
    """Sends RELEASE. A failure is an event, unless the lease was gone."""
    engine = session.engine
    request = LeaseReleaseRequest(route=key.route, owner_id=key.owner, fencing_token=token)
    try:
        await session.exchange(LEASE_RELEASE, request, min(RELEASE_TIMEOUT, engine.request_timeout))
    except FitzError as error:
        if is_unsent(error):
            return  # the lease has ended with the session
        if lost_by(error) is None:
            engine.event(FitzEvent(name="fitz.lease.release_failed", route=key.route, error=error))
        raise


def lease_lost(route: str, reason: LeaseLostReason, cause: BaseException | None = None) -> LeaseLost:
    meaning = CONDITIONS["lease.lost"]
    lost = LeaseLost(
        code=meaning.code, retry=meaning.retry, outcome=meaning.outcome, route=route, reason=reason, text=reason
    )
    lost.__cause__ = cause
    return lost


def lost_by(error: object) -> LeaseLostReason | None:
    """Returns how a lease was lost when the broker has refused with an error, None when it was not (L-98)."""
    match code_of(error):
        case "lease.invalid_fence" | "lease.invalid_token":
            return "fenced"
        case "lease.expired" | "lease.not_found":
            return "expired"
        case _:
            return None


class Leases(Service):
    """The leases that a client holds or asks for."""

    def __init__(self, engine: Engine) -> None:
        super().__init__(engine)
        self.keys: Keys = Keys(engine)
        self.held: set[Held] = set()
        self.acquiring: int = 0

    def held_in(self, session: Session) -> list[Held]:
        return [lease for lease in self.held if lease.session is session]

    def ended(self, session: Session, reason: FitzError) -> None:
        why: LeaseLostReason = "broker_restarted" if session.shut_down else "disconnected"
        for lease in self.held_in(session):
            lease.lose("client_closed" if code_of(reason) == "conn.closed" else why, reason)

    async def release_all(self, session: Session, closed: FitzError, timeout: Seconds) -> None:
        """Releases the leases of a client that is closed. It waits for the replies no longer than the leases last."""
        clock, leases = self.engine.clock, self.held_in(session)
        left = max((lease.deadline - clock.now() for lease in leases), default=0)
        releases = [release for lease in leases if (release := lease.release(closed)) is not None]
        if releases:
            released = asyncio.gather(*releases, return_exceptions=True)
            await first(clock, max(min(timeout, left), 0), released, session.ended)


class Held:
    """A lease without its handle."""

    def __init__(self, session: Session, key: LeaseKey, ttl: int, auto_renew: bool, token: int, sent: Seconds) -> None:
        self.session = session
        self.key = key
        self.token: int = token
        self.state: LeaseState = "held"
        self.lost: LeaseLost | None = None
        self.deadline: Seconds = 0
        self.over: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        """Done when the lease has ended."""
        self.unseen: bool = False
        """The program has no reference to the handle any more."""
        self._auto_renew = auto_renew
        self._ttl = ttl
        self._failures = 0  # of renewals in a row
        self._turn = asyncio.Lock()  # one RENEW at a time: the deadline of the broker is that of the last one
        self._stop_expiry: Callable[[], None] = lambda: None
        self._stop_renewal: Callable[[], None] = lambda: None
        self._leases = session.engine.state(Leases)
        self._leases.held.add(self)
        self._renewed(sent, ttl)

    def _renewed(self, sent: Seconds, ttl: int) -> None:
        """Sets the times after a request of that instant has succeeded."""
        self._ttl = ttl
        self._failures = 0
        self._expire_at(expiry(sent, ttl))
        self._renew_at(sent + self.session.engine.spread(ttl / RENEW_FRACTION, RENEW_JITTER))  # L-96

    def _expire_at(self, deadline: Seconds) -> None:
        self.deadline = deadline
        self._stop_expiry()
        self._stop_expiry = self._at(deadline, self.look)

    def _renew_at(self, instant: Seconds) -> None:
        self._stop_renewal()
        if self._auto_renew:
            self._stop_renewal = self._at(instant, self._renew_again)

    def _renew_again(self) -> None:
        if self.unseen:  # it is renewed without end
            self.unseen = False
            self.session.engine.event(FitzEvent(name="fitz.lease.leaked", route=self.key.route))
        self.session.engine.spawn(self.renew())  # a failure is tried again

    def _at(self, instant: Seconds, fn: Callable[[], None]) -> Callable[[], None]:
        clock = self.session.engine.clock
        return clock.call_later(max(instant - clock.now(), 0), fn)

    def look(self) -> None:
        """Ends a lease that is over although no timer has come yet (L-104).

        That is so when its deadline has passed, or the broker may have ended the session.
        """
        self.session.engine.check_process()
        self.session.look()
        if self.session.engine.clock.reached(self.deadline):
            self.lose("expired")

    def ending(self) -> FitzError:
        """Returns what a call fails with because the lease has ended."""
        return changed(self.lost) if self.lost is not None else failure("handle.stale", "the lease was released")

    async def renew(self, ttl: int | None = None) -> None:
        """Sends one RENEW and acts on its result.

        A failure does not lose the lease, the deadline does, unless the broker answers that it is gone (L-97).
        Without a ttl it uses that of the RENEW before it, which may still be under way.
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

    async def _renew(self, ttl: int) -> None:
        self.look()  # a timer that comes late sends nothing (L-104)
        if self.state != "held":
            raise self.ending()
        engine = self.session.engine
        sent = engine.clock.now()
        before = self.deadline
        self._expire_at(min(before, expiry(sent, ttl)))  # a shorter ttl counts as soon as it is sent
        try:
            token = await renew(self.session, self.key, self.token, ttl)
        except BaseException as error:
            reason = lost_by(error)
            if reason is not None:
                self.lose(reason, error)
            if not self._is_over:
                if isinstance(error, FitzError) and error.outcome == "rejected":
                    self._expire_at(before)  # the broker has not changed it
                self._renew_at(engine.clock.now() + engine.delay(RETRY_BACKOFF, self._failures))
                self._failures += 1
                engine.event(FitzEvent(name="fitz.lease.renew_failed", route=self.key.route, error=error))
            raise
        if not self._is_over:  # a late answer changes nothing
            self.token = token
            self._renewed(sent, ttl)
            engine.event(FitzEvent(name="fitz.lease.renewed", route=self.key.route))

    @property
    def _is_over(self) -> bool:
        return self.state != "held" or self.session.engine.clock.reached(self.deadline)

    def _end(self, lost: LeaseLost | None) -> bool:
        """Ends the lease once. False: it had ended. After True the key is still to be left."""
        if self.state != "held":
            return False
        self.state = "released" if lost is None else "lost"
        self.lost = lost
        self._stop_expiry()
        self._stop_renewal()
        self._leases.held.discard(self)
        self.over.set_result(None)
        if lost is not None:
            self.session.engine.event(FitzEvent(name="fitz.lease.lost", route=self.key.route, error=lost))
        return True

    def lose(self, reason: LeaseLostReason, cause: BaseException | None = None) -> None:
        """Ends a lease that others may hold from now on."""
        engine = self.session.engine
        if not self._end(lease_lost(self.key.route, reason, cause)):
            return
        if reason != "expired" or cause is not None:
            self._leases.keys.leave(self.key)
            return
        # The broker may count it as held for long: a renewal whose answer did not come has moved its deadline. The
        # margin is the program's, to end its work before others begin.
        engine.later(margin(self._ttl), lambda: engine.spawn(self._free()))

    def release(self, closed: FitzError | None = None) -> asyncio.Task[None] | None:
        """Releases the lease, also because the client is closed. None: it had ended."""
        lost = None if closed is None else lease_lost(self.key.route, "client_closed", closed)
        return self.session.engine.spawn(self._free()) if self._end(lost) else None

    async def _free(self) -> None:
        """Releases a lease that is over here, and leaves its key after that, so that the broker hears of both in that
        order.
        """
        try:
            await release(self.session, self.key, self.token)
        finally:
            self._leases.keys.leave(self.key)


class Lease:
    """A lease that is held.

    It comes only from an acquire (L-94) and renews itself until it is released or lost. Its members look at the clock
    before they answer (L-104).

    As a context manager it is released at the end of the block. When the lease is lost, the block is cancelled and
    LeaseLost raised in its place; with `on_lost="signal"` the block goes on and LeaseLost is raised at its end.
    """

    def __init__(self, held: Held, on_lost: OnLost) -> None:
        self._held = held
        self._on_lost: OnLost = on_lost
        self._scope = Scope()

    @property
    def route(self) -> str:
        """What is held."""
        return self._held.key.route

    @property
    def owner_id(self) -> str:
        """The logical owner."""
        return self._held.key.owner

    @property
    def fencing_token(self) -> int:
        """A number that grows with every grant of the route within one lifetime of the broker.

        A resource that refuses smaller ones than it has seen is safe from holders that do not know yet that they lost
        the lease.
        """
        self._held.look()
        return self._held.token

    @property
    def broker_lifetime(self) -> str:
        """Identity of the broker process that granted the lease. Fencing tokens are compared within one lifetime."""
        return self._held.session.lifetime

    @property
    def state(self) -> LeaseState:
        self._held.look()
        return self._held.state

    @property
    def remaining(self) -> Seconds:
        """Time until the lease is lost unless it is renewed."""
        self._held.look()
        return self._held.deadline - self._held.session.engine.clock.now() if self._held.state == "held" else 0.0

    @property
    def lost(self) -> LeaseLost | None:
        """How the lease was lost, None when it was not."""
        self._held.look()
        return self._held.lost

    async def wait_lost(self) -> LeaseLost | None:
        """Waits until the lease has ended, and returns how it was lost, None when it was released.

        That is before the broker can give the lease to somebody else because the ttl is over or because it has heard
        nothing of the session for too long, and never waits for the network (L-95, L-96).
        """
        self._held.look()
        await asyncio.shield(self._held.over)
        return self._held.lost

    async def extend(self, ttl: Seconds | timedelta) -> None:
        """Replaces the ttl, from now on and for the renewals that follow. It may shorten the lease.

        A failure does not end the lease unless the broker answers that it is gone.
        """
        await self._held.session.engine.operation(LEASE_RENEW, self.route, self._extend(ttl))

    async def _extend(self, ttl: Seconds | timedelta) -> None:
        whole = check_ttl(ttl)
        self._held.look()
        try:
            await self._held.renew(whole)
        except FitzError as error:
            if self.lost is not None:
                raise self._held.ending() from error
            raise
        if self.lost is not None:
            raise self._held.ending()

    async def release(self) -> None:
        """Ends the lease. It has ended here at once, and the call waits for the answer of the broker.

        When it is cancelled, the release goes on. A lease that is released or lost already needs nothing (L-107).
        """
        await self._held.session.engine.operation(LEASE_RELEASE, self.route, self._release())

    async def _release(self) -> None:
        self._held.look()
        releasing = self._held.release()
        if releasing is not None:
            await asyncio.shield(releasing)

    async def __aenter__(self) -> Lease:
        def end(_: object) -> None:
            if self._held.lost is not None:
                self._scope.end(self._held.ending())

        self._held.look()
        if self._held.state != "held":
            raise self._held.ending()
        if self._on_lost == "cancel":
            self._held.over.add_done_callback(end)
        await self._scope.__aenter__()
        return self

    async def __aexit__(self, kind: type[BaseException] | None, error: BaseException | None, trace: object) -> None:
        try:
            await self._scope.__aexit__(kind, error, trace)
            if error is None and self.lost is not None:
                raise self._held.ending()
        finally:
            try:
                await self.release()
            except FitzError:
                pass  # it is an event

    def __repr__(self) -> str:
        return f"<Lease {self.route!r} of {self.owner_id!r}, {self._held.state}>"

    def __del__(self) -> None:
        if "_held" in self.__dict__:
            self._held.unseen = True
