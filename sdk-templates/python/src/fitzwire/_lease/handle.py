from __future__ import annotations

import asyncio
from datetime import timedelta
from typing import TYPE_CHECKING

from .._base.clock import Seconds, first
from .._base.error import FitzError, LeaseLost
from .._base.failures import code_of, is_unsent
from .._base.telemetry import FitzEvent
from .._core.holders import Holders
from .._core.options import check_ttl
from .._core.service import Service
from .._core.tenure import OnLost, Tenure, TenureHandle
from .._gen.defaults import RELEASE_TIMEOUT
from .._gen.errors import CONDITIONS
from .._gen.lease import LEASE_RELEASE, LEASE_RENEW, LeaseReleaseRequest, LeaseRenewRequest
from .._gen.names import LeaseLostReason
from .keys import Keys, LeaseKey

if TYPE_CHECKING:
    from .._core.engine import Engine
    from .._core.session import Session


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


def lost_with(session: Session, reason: FitzError) -> LeaseLostReason:
    """Returns how the leases of a session are lost when it ends for a reason."""
    if reason.code == "conn.closed":
        return "client_closed"
    return "broker_restarted" if session.shut_down else "disconnected"


class Leases(Service):
    """The leases that a client holds or asks for."""

    def __init__(self, engine: Engine) -> None:
        super().__init__(engine)
        self.keys: Keys = Keys(engine)
        self.held: set[Held] = set()
        self.acquiring: int = 0
        self.releasing: dict[asyncio.Task[None], Seconds] = {}
        """The releases in flight, with the deadlines of their leases."""

    def held_in(self, session: Session) -> list[Held]:
        return [lease for lease in self.held if lease.session is session]

    def ended(self, session: Session, reason: FitzError) -> None:
        for lease in self.held_in(session):
            lease.lose(lost_with(session, reason), reason)

    def close(self, closed: FitzError) -> None:
        """Starts to release the leases of a closing client, except those of running blocks."""
        for lease in [one for one in self.held if one not in self.engine.state(Holders)]:
            lease.dismiss(closed)
            lease.release()

    async def await_releases(self, session: Session, late: Seconds) -> None:
        """Waits for the replies to releases, at most until an instant, and no longer than the leases last."""
        if self.releasing:
            clock, late = self.engine.clock, min(late, max(self.releasing.values()))
            released = asyncio.gather(*self.releasing, return_exceptions=True)
            await first(clock, max(late - clock.now(), 0), released, session.ended)


class Held(Tenure[LeaseLost]):
    """A lease without its handle."""

    noun: str = "lease"

    def __init__(self, session: Session, key: LeaseKey, ttl: int, auto_renew: bool, token: int, sent: Seconds) -> None:
        self.session = session
        self.key = key
        self.token: int = token
        self._leases = session.engine.state(Leases)
        self._leases.held.add(self)
        super().__init__(session.engine, key.route, ttl, auto_renew, sent)

    def look(self) -> None:
        """Also ends a lease whose session the broker may have ended (L-104)."""
        self.engine.check_process()
        self.session.look()
        super().look()

    async def _send_renewal(self, ttl: Seconds) -> None:
        try:
            token = await renew(self.session, self.key, self.token, int(ttl))
        except FitzError as error:
            if (reason := lost_by(error)) is not None:
                self.lose(reason, error)
            raise
        if not self._is_over:
            self.token = token

    def _expire(self) -> None:
        self.lose("expired")

    def _forget(self) -> None:
        self._leases.held.discard(self)

    def lose(self, reason: LeaseLostReason, cause: BaseException | None = None) -> None:
        """Ends a lease that others may hold from now on."""
        if not self._end(lease_lost(self.key.route, reason, cause)):
            return
        if reason != "expired" or cause is not None:
            self._leases.keys.leave(self.key)
            return
        self._after_margin(lambda: self.engine.spawn(self._free()))

    def _lost_to_close(self, closed: FitzError) -> LeaseLost:
        return lease_lost(self.key.route, "client_closed", closed)

    def lost_to_goaway(self, session: Session, goaway: FitzError) -> LeaseLost | None:
        return lease_lost(self.key.route, lost_with(session, goaway), goaway) if session is self.session else None

    def release(self) -> asyncio.Task[None] | None:
        if not self._end(self.dismissed):
            return None
        task = self.engine.spawn(self._free())
        self._leases.releasing[task] = self.deadline
        task.add_done_callback(self._leases.releasing.pop)
        return task

    async def _free(self) -> None:
        """Releases a lease that is over here, and leaves its key after that, so that the broker hears of both in that
        order.
        """
        try:
            await release(self.session, self.key, self.token)
        finally:
            self._leases.keys.leave(self.key)


class Lease(TenureHandle[LeaseLost]):
    """A lease that is held.

    It comes only from an acquire, and renews itself until it is released or lost. Its members check for an expiry
    before they return.

    As a context manager it is released at the end of the block. When the lease is lost, the block is cancelled and
    LeaseLost is raised instead; with `on_lost="signal"` the block continues and LeaseLost is raised at its end.
    A client that closes or drains signals the loss in the same way, but keeps the lease until the block has ended: see
    `Client.aclose`. So does a client whose broker shuts down in order. The block can then still use the client, except
    to acquire a lease. It has until the broker closes the session, at most the broker's grace period plus the close
    timeout. For a lease without a block, see `wait_lost`.
    """

    def __init__(self, held: Held, on_lost: OnLost) -> None:
        super().__init__(held, on_lost)
        self._held = held

    @property
    def owner_id(self) -> str:
        """The logical owner."""
        return self._held.key.owner

    @property
    def fencing_token(self) -> int:
        """A number that grows with every grant of the route, also across broker restarts.

        A resource that rejects smaller tokens than it has seen is safe from holders that do not know yet that they lost
        the lease.
        """
        self._held.look()
        return self._held.token

    @property
    def broker_lifetime(self) -> str:
        """Identity of the broker process that granted the lease."""
        return self._held.session.lifetime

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
            if self._held.lost is not None:
                raise self._held.ending() from error
            raise
        if self._held.lost is not None:
            raise self._held.ending()

    async def release(self) -> None:
        """Ends the lease. It has ended here at once, and the call waits for the answer of the broker.

        When it is cancelled, the release continues. It does nothing if the lease is already released or lost.
        """
        await self._held.session.engine.operation(LEASE_RELEASE, self.route, self._release())

    async def _release(self) -> None:
        self._held.look()
        releasing = self._held.release()
        if releasing is not None:
            await asyncio.shield(releasing)

    def __repr__(self) -> str:
        return f"<Lease {self.route!r} of {self.owner_id!r}, {self._held.state}>"
