from __future__ import annotations

import asyncio
from dataclasses import dataclass
from typing import TYPE_CHECKING

from .._base.clock import TICK, Seconds, sleep
from .._base.error import FitzError, changed
from .._base.expiry import expiry
from .._base.failures import is_unsent, own_refusal
from .._base.telemetry import FitzEvent
from .._core.holders import Holders
from .._gen.bounds import LEASE_WAIT_SECS_MAX
from .._gen.defaults import RETRY_BACKOFF
from .._gen.lease import LEASE_ACQUIRE, LeaseAcquireReply, LeaseAcquireRequest, LeaseGrantKind
from .handle import Held, lease_lost, lost_by, release, renew
from .keys import LeaseKey

if TYPE_CHECKING:
    from .._core.engine import Engine
    from .._core.session import Session


@dataclass(frozen=True, slots=True, kw_only=True)
class Terms:
    """What is asked for."""

    key: LeaseKey
    ttl: int
    wait: int
    began: Seconds
    """When the wait began."""
    auto_renew: bool
    scoped: bool
    """Whether a block is to run under the lease."""


async def grant(engine: Engine, terms: Terms) -> Held:
    """Asks until there is a lease or a refusal.

    A wait that is longer than one request may ask for is served by asking again, which means to join the tail of the
    line (L-101).
    """
    clock, key = engine.clock, terms.key
    holders = engine.state(Holders)
    has_parted = holders.has_parted
    left = terms.wait
    useless = 0
    while True:
        holders.check_not_awaited()
        # However long the broker is away (L-101).
        session = await engine.ready(wait=max(terms.wait - (clock.now() - terms.began), 0), unfit=has_parted)
        left = max(min(left, terms.wait - int(clock.now() - terms.began + TICK)), 0)
        turn = min(left, LEASE_WAIT_SECS_MAX)
        sent = clock.now()
        line: list[Session] = []  # what the request has waited in
        try:
            reply = await ask(session, terms, turn, line)
        except FitzError as error:
            if is_unsent(error):
                continue  # another session can have it
            if line and error.retry == "reconnect" and error.code != "protocol.violation":
                continue  # a grant has ended with the session (L-101)
            if error.code == "lease.timeout" and left > turn:
                left -= turn
                continue
            if error.code == "lease.held" and terms.wait > 0:  # the wait was used up before this request
                raise own_refusal("lease.timeout", "the wait timed out") from None
            raise
        token = reply.fencing_token
        problem: FitzError | None = None
        # The moment of a queued grant is not known, so that it is confirmed before it is relied on (L-95).
        if line and not has_parted(session):
            sent = clock.now()
            try:
                token = await renew(session, key, token, terms.ttl)
            except FitzError as error:
                problem = error
            except BaseException:
                engine.spawn(release(session, key, token))
                raise
        if has_parted(session) and (line or terms.scoped):  # its work could not begin any more (L-109)
            await asyncio.wait([engine.spawn(release(session, key, token))])
            continue
        # "Already held" means that the broker does not know yet that a lease has ended or that an acquire was given up.
        # That makes no handle, so that no two of them have one fencing token (L-100).
        if problem is None and reply.kind == LeaseGrantKind.ACQUIRED and not clock.reached(expiry(sent, terms.ttl)):
            if session.over is not None:
                raise changed(session.over)
            return Held(session, key, terms.ttl, terms.auto_renew, token, sent)
        await asyncio.wait([engine.spawn(release(session, key, token))])  # it goes on when the caller is cancelled
        if problem is not None and lost_by(problem) is None and not is_unsent(problem) and problem.retry != "reconnect":
            raise problem
        if useless > 0:
            if left == 0:
                raise lease_lost(key.route, "expired", problem)
            await sleep(clock, engine.delay(RETRY_BACKOFF, useless - 1))
        useless += 1


async def ask(session: Session, terms: Terms, wait: int, line: list[Session]) -> LeaseAcquireReply:
    """Sends one ACQUIRE, and notes when it waits in the line of the broker."""
    engine, key = session.engine, terms.key

    def queued(value: bytes) -> bool:
        reply = grant_of(value)
        if reply is None or reply.kind not in (LeaseGrantKind.QUEUED, LeaseGrantKind.ALREADY_QUEUED):
            return False
        line.append(session)
        return True

    def unwanted(value: bytes) -> None:
        reply = grant_of(value)
        if reply is not None:
            engine.event(FitzEvent(name="fitz.lease.late_grant", route=key.route))
            engine.spawn(release(session, key, reply.fencing_token))  # L-73

    request = LeaseAcquireRequest(route=key.route, owner_id=key.owner, ttl=terms.ttl, wait=wait)
    timeout = wait + engine.request_timeout
    return await session.exchange(LEASE_ACQUIRE, request, timeout, queued=queued, unwanted=unwanted)


def grant_of(value: bytes) -> LeaseAcquireReply | None:
    """Reads a reply to ACQUIRE; None when it is a refusal or a mistake, which is found later."""
    try:
        return LEASE_ACQUIRE.reply.decode(value)
    except ValueError:
        return None
