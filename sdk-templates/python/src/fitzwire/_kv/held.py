"""Keeps a held key alive across sessions, and releases it (K-39)."""

from __future__ import annotations

import asyncio
import os
from dataclasses import dataclass, field
from math import ceil, inf

from .._base.clock import Bell, Scope, Seconds, first
from .._base.error import FitzError, changed
from .._base.failures import failure, is_unsent, is_worth_resending, own_refusal, show_key
from .._base.telemetry import FitzEvent
from .._core.engine import Engine
from .._core.holders import Holders
from .._core.method import SECOND_MS
from .._core.service import Service
from .._core.session import Session, decode
from .._core.tenure import OnLost, Tenure, TenureHandle
from .._core.window import Data
from .._gen import kv as wire
from .._gen.bounds import WRITER_WAIT_MS_MAX
from .._gen.defaults import CONTENTION_BACKOFF
from .entry import write_key


@dataclass(frozen=True, slots=True)
class Claim:
    """One attempt to hold a key."""

    route: str
    key: bytes
    holder: str = field(default_factory=lambda: os.urandom(16).hex())
    """It does not come from the option `random`, because clients with equal seeds must not share a key."""

    @property
    def noun(self) -> str:
        """What errors and log records call the key."""
        return f"held key {show_key(self.key)}"

    def lost(self, why: str, cause: BaseException | None = None) -> FitzError:
        return self.named(own_refusal("kv.hold_lost", why, cause))

    def named(self, error: FitzError) -> FitzError:
        """Returns a copy of an error that names the route and the key."""
        return changed(error, operation=wire.KV_HOLD.name, route=self.route, text=f"{self.noun}: {error.text}")

    async def extend(self, session: Session) -> None:
        await session.exchange(wire.KV_EXTEND, wire.KvExtendRequest(route=self.route, key=self.key, holder=self.holder))

    async def release(self, engine: Engine) -> bool:
        """Sends RELEASE until the request timeout, also while the client closes. Returns False if the key was gone."""
        clock, late = engine.clock, engine.clock.now() + engine.request_timeout
        attempt, in_doubt = 0, False
        while True:
            left = max(late - clock.now(), 0)
            if (session := engine.connected) is None:
                if clock.reached(late):
                    raise failure("request.timeout", "no session", outcome="unknown" if in_doubt else "rejected")
                await first(clock, left, engine.moved.next)
                continue
            wait = ceil(min(left * SECOND_MS, WRITER_WAIT_MS_MAX))
            request = wire.KvReleaseRequest(route=self.route, key=self.key, holder=self.holder, wait=wait)
            try:
                # If an earlier request may have deleted the key, its absence is no sign of a loss.
                return (await session.exchange(wire.KV_RELEASE, request)).released or in_doubt
            except FitzError as error:
                if is_unsent(error):
                    continue
                if not is_worth_resending(error) or clock.reached(late):
                    raise
                in_doubt |= error.outcome == "unknown"
            if session.over is None:
                await engine.pause(engine.delay(CONTENTION_BACKOFF, attempt))
                attempt += 1


class Holds(Service):
    """The keys that a client holds, waits for or releases."""

    receives = (wire.KV_PERMANENT.type,)

    def __init__(self, engine: Engine) -> None:
        super().__init__(engine)
        self.held: set[Hold] = set()
        self.waiting: set[Scope] = set()
        """Of the calls of `hold` that have not returned."""
        self.fewer: Bell = Bell()
        """Rings when such a call or a release has ended."""
        self.closed: FitzError | None = None
        """Set by `close`, after which nothing would release a new key."""
        self._releases = 0

    def opened(self, session: Session, restarted: bool) -> None:
        for hold in list(self.held):
            hold.renew_now()

    def received(self, session: Session, type: int, value: bytes) -> None:
        push = decode(wire.KV_PERMANENT, value, "a warning about a key")
        event = FitzEvent(name="fitz.kv.key_permanent", route=push.concrete_route)
        self.engine.warn(event, f" (key {show_key(push.key)})")

    def time_left(self) -> Seconds:
        return min((hold.deadline for hold in self.held), default=inf) - self.engine.clock.now()

    def free(self, claim: Claim) -> asyncio.Task[bool]:
        """Releases a key in the background. A failure is an event."""

        def ended(task: asyncio.Task[bool]) -> None:
            self._releases -= 1
            self.fewer.ring()
            if not task.cancelled() and (error := task.exception()) is not None:
                event = FitzEvent(name="fitz.lease.release_failed", route=claim.route, error=error)
                self.engine.event(event, detail=f" ({claim.noun})")

        task = self.engine.spawn(claim.release(self.engine))
        self._releases += 1
        task.add_done_callback(ended)
        return task

    def close(self, closed: FitzError) -> None:
        """Starts to release every key that a closing client holds, or may have been granted, except those of blocks."""
        self.closed = closed
        for hold in [one for one in self.held if one not in self.engine.state(Holders)]:
            hold.dismiss(closed)
            hold.release()
        for scope in self.waiting:
            scope.end(changed(closed))

    async def await_releases(self, session: Session, late: Seconds) -> None:
        """Waits for the releases after `close`, at most until an instant or the end of the session."""
        clock = self.engine.clock
        while (self.waiting or self._releases) and session.over is None and not clock.reached(late):
            await first(clock, late - clock.now(), self.fewer.next, session.ended)


class Hold(Tenure[FitzError]):
    """A held key without its handle."""

    def __init__(self, engine: Engine, claim: Claim, version: int, ttl: Seconds, sent: Seconds) -> None:
        self.claim = claim
        self.noun: str = claim.noun
        self.detail: str = f" ({claim.noun})"
        self.version = version
        self._holds = engine.state(Holds)
        self._holds.held.add(self)
        super().__init__(engine, claim.route, ttl, True, sent)

    def renew_now(self) -> None:
        if self.engine.connected is not None:  # otherwise the next session starts the renewal
            super().renew_now()

    async def _send_renewal(self, ttl: Seconds) -> None:
        if (session := self.engine.connected) is None:
            raise failure("conn.lost", "no session", outcome="rejected")
        try:
            await self.claim.extend(session)
        except FitzError as error:
            if error.code == "kv.hold_lost":
                self._end(self.claim.named(error))
            elif error.code == "kv.unauthorized":
                self._end(self.claim.lost(f"the client may no longer write the key: {error.text}", error))
            raise

    async def set_value(self, value: Data) -> None:
        self.look()
        if self.state != "held":
            raise self.ending()
        claim = self.claim
        try:
            await write_key(
                self.engine, wire.KvVerb.PUT, claim.route, claim.key, value, buffered=False, holder=claim.holder
            )
        except FitzError as error:
            if error.code == "kv.hold_lost":
                self._end(claim.named(error))
            raise

    def _expire(self) -> None:
        if self._end(self.claim.lost("no extension succeeded before the deadline")):
            self._after_margin(lambda: self._holds.free(self.claim))

    def _forget(self) -> None:
        self._holds.held.discard(self)

    def _lost_to_close(self, closed: FitzError) -> FitzError:
        return self.claim.lost("the client was closed", self.engine.expired or closed)

    def release(self) -> asyncio.Task[bool] | None:
        return self._holds.free(self.claim) if self._end(self.dismissed) else None


class HeldKey(TenureHandle[FitzError]):
    """A key from `KvClient.hold`, which is kept alive until it is released or lost.

    It is lost, with the error `kv.hold_lost`, if no extension succeeds in time, if another client writes or deletes the
    key, or if this client is closed or loses its write access.

    As a context manager it is released at the end of the block. When the key is lost, the block is cancelled and the
    error is raised instead; with `on_lost="signal"` the block continues and the error is raised at its end.
    A client that closes or drains signals the loss in the same way, but keeps the key until the block has ended: see
    `Client.aclose`.
    """

    def __init__(self, hold: Hold, on_lost: OnLost) -> None:
        super().__init__(hold, on_lost)
        self._hold = hold

    @property
    def key(self) -> bytes:
        """The key that is held."""
        return self._hold.claim.key

    @property
    def version(self) -> int:
        """The version with which the key was inserted, which is the fencing token.

        It rises with every holder, even across restarts, and `set_value` does not change it. Pass it to
        `Commit.check`, and the commit fails once the key is gone or has another holder.
        """
        return self._hold.version

    async def set_value(self, value: Data) -> None:
        """Changes the key's value and keeps the hold. It returns once that is durable, and has the outcomes of `put`.

        It raises `kv.hold_lost` if the key was lost, and `handle.stale` if it was released.
        """
        await self._hold.set_value(value)

    async def release(self) -> None:
        """Ends the hold at once, and waits until the broker has deleted the key.

        It raises `kv.hold_lost` if the key was lost before, and does nothing if it was released before. When it is
        cancelled, the release continues.
        """
        hold, engine = self._hold, self._hold.engine
        with engine.operating(wire.KV_RELEASE, self.route):
            hold.look()
            if hold.lost is not None:
                raise hold.ending()
            if (releasing := hold.release()) is None:
                return
            await first(engine.clock, None, releasing)
            if hold.dismissed is not None:
                raise hold.ending()
            if releasing.cancelled():  # with the client's other background work
                raise changed(engine.closed or failure("conn.closed", "the client was closed"), outcome="unknown")
            if not releasing.result():
                raise own_refusal("kv.hold_lost", f"{hold.noun}: it had expired, or another client had written it")

    def _reveals_loss(self, error: FitzError) -> bool:
        return error.code == "kv.hold_lost"

    def __repr__(self) -> str:
        return f"<HeldKey {self.key!r} of {self.route!r}, {self._hold.state}>"
