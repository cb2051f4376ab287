"""Waits for a key and takes hold of it (K-39)."""

from __future__ import annotations

from dataclasses import replace
from datetime import timedelta
from math import ceil, inf
from typing import Final

from .._base.clock import TICK, Scope, Seconds
from .._base.error import FitzError, changed
from .._base.expiry import expiry
from .._base.failures import invalid, is_unsent, is_worth_resending
from .._core.engine import Engine
from .._core.method import SECOND_MS, encode_rounded_ms
from .._core.options import check_span
from .._core.session import Session, check, encode
from .._core.tenure import OnLost, check_on_lost
from .._core.window import Data, bytes_of
from .._gen import kv as wire
from .._gen.bounds import KV_HOLD_MS_MAX, KV_WAIT_MS_MAX
from .._gen.defaults import CONTENTION_BACKOFF
from .entry import check_sizes
from .held import Claim, HeldKey, Hold, Holds

PROMPT: Final = 0.1
"""A HOLD whose reply takes longer than so many seconds counts as parked, which the broker does not announce."""


async def hold(
    engine: Engine,
    route: str,
    key: Data,
    value: Data,
    ttl: Seconds | timedelta,
    wait: Seconds | timedelta | None,
    on_lost: OnLost,
) -> HeldKey:
    """Checks the arguments, and asks for the key until it is held, the wait is over or the client is closed."""
    with engine.operating(wire.KV_HOLD, route):
        check(wire.KV_HOLD, route)
        check_on_lost(on_lost)
        if (seconds := check_span("ttl", ttl)) < 1 or seconds * SECOND_MS > KV_HOLD_MS_MAX:
            raise invalid(f"ttl must be from 1 s to {KV_HOLD_MS_MAX // SECOND_MS} s (kv_hold_ms_max), not {seconds} s")
        late = engine.clock.now() + (inf if wait is None else check_span("wait", wait))
        claim = Claim(route, bytes_of(key, "key"))
        bid = Bid(engine, claim, bytes_of(value, "value"), encode_rounded_ms("ttl", seconds, inf), late)
        holds, scope = engine.state(Holds), Scope()
        holds.waiting.add(scope)
        try:
            async with scope:
                return HeldKey(await bid.run(), on_lost)
        except BaseException:
            bid.abandon()
            raise
        finally:
            holds.waiting.discard(scope)
            holds.fewer.ring()


class Bid:
    """The requests of one call of `hold`."""

    def __init__(self, engine: Engine, claim: Claim, value: bytes, ttl_ms: int, late: Seconds) -> None:
        """late is when the wait is over. It raises if the request is invalid."""
        self._engine = engine
        self._claim = claim
        self._late = late
        self._tries_once = engine.clock.reached(late)  # then it waits for a session like any request
        self._ttl = ttl_ms / SECOND_MS
        self._request = wire.KvHoldRequest(
            route=claim.route, key=claim.key, value=value, holder=claim.holder, ttl=ttl_ms, wait=0
        )
        self._version = 0  # of a grant that EXTEND has yet to confirm
        self._sends = 0
        self._may_hold = False  # the broker may have granted the claim
        self._busy_in: Session | None = None  # whose latest answer was kv.busy
        self._busy_since: Seconds = 0  # when it began to answer so
        check_sizes(claim.route, claim.key, value)
        encode(wire.KV_HOLD, self._request)

    async def run(self) -> Hold:
        engine, attempt = self._engine, 0
        while True:
            try:
                limit = inf if self._tries_once else self._left()
                session = await engine.ready(wait=self._wait_ms() / SECOND_MS, limit=limit)
                return await self._take(session)
            except FitzError as error:
                if self._stays_busy(error):
                    raise
                if is_unsent(error):
                    continue
                at_once = error.code in ("kv.key_exists", "kv.hold_lost", "conn.lost", "conn.goaway")
                if engine.clock.reached(self._late) or not (at_once or is_worth_resending(error)):
                    raise
            if not at_once:
                await engine.pause(min(engine.delay(CONTENTION_BACKOFF, attempt), self._left()))
                attempt += 1

    def _stays_busy(self, error: FitzError) -> bool:
        """Notes an error. Returns whether its session has answered only `kv.busy` for the request timeout."""
        engine = self._engine
        if error.code != "kv.busy":
            self._busy_in = None
            return False
        if self._busy_in is not engine.latest:
            self._busy_in, self._busy_since = engine.latest, engine.clock.now()
        return engine.clock.reached(self._busy_since + engine.request_timeout)

    def _left(self) -> Seconds:
        return max(self._late - self._engine.clock.now(), 0)

    def _wait_ms(self) -> int:
        """Returns how long the next HOLD may wait in the broker."""
        return ceil(min(max(self._left() - TICK, 0) * SECOND_MS, KV_WAIT_MS_MAX))

    async def _take(self, session: Session) -> Hold:
        """Sends HOLD, and EXTEND unless the grant is known to be recent (L-95)."""
        clock = self._engine.clock
        sent = clock.now()
        recent = self._version == 0 and await self._ask(session)
        if not recent or clock.reached(expiry(sent, self._ttl)):
            sent = clock.now()
            await self._confirm(session)
        if clock.reached(expiry(sent, self._ttl)):
            raise self._claim.lost("the broker's reply came after the deadline")
        if (closed := self._engine.state(Holds).closed) is not None:  # a client that drains still returns the grant
            raise changed(closed)
        return Hold(self._engine, self._claim, self._version, self._ttl, sent)

    async def _ask(self, session: Session) -> bool:
        """Sends HOLD and notes the version. Returns whether the request was the first, and was granted at once."""
        engine, wait = self._engine, self._wait_ms()
        request = replace(self._request, holder=self._claim.holder, wait=wait)
        before, sent = self._may_hold, engine.clock.now()
        last = self._left() <= KV_WAIT_MS_MAX / SECOND_MS
        self._may_hold = True
        self._sends += 1
        try:
            timeout = wait / SECOND_MS + engine.request_timeout
            self._version = (await session.exchange(wire.KV_HOLD, request, timeout, parks=wait > 0)).version
        except FitzError as error:
            if error.outcome == "rejected":
                self._may_hold = before
            if error.code == "kv.key_exists" and last:  # the broker has waited for all that was left
                self._late = sent
            raise
        return self._sends == 1 and (wait == 0 or engine.clock.now() - sent < PROMPT)

    async def _confirm(self, session: Session) -> None:
        """Sends EXTEND. If the grant is gone, the next HOLD has a new holder ID."""
        try:
            await self._claim.extend(session)
        except FitzError as error:
            if error.code == "kv.hold_lost":
                self._claim = Claim(self._claim.route, self._claim.key)
                self._version, self._may_hold = 0, False
            raise

    def abandon(self) -> None:
        """Releases a key that nobody would keep. A HOLD that still waited has been cancelled before."""
        if self._may_hold and not self._engine.life.done():
            self._engine.state(Holds).free(self._claim)
