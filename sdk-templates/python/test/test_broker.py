"""The broker in memory answers as the real one does."""

from __future__ import annotations

import asyncio
import dataclasses
import json
from collections.abc import AsyncGenerator, Awaitable, Callable
from contextlib import asynccontextmanager
from datetime import UTC, datetime
from itertools import zip_longest
from typing import Any

import pytest
from fitzd import fitzd
from raw import RawSession
from schedule import Chance

from fitzwire._base.codec import Refusal
from fitzwire._base.operation import Operation
from fitzwire._core.transport import dial
from fitzwire._gen.bounds import HEARTBEAT_MS, SESSION_IDLE_MS
from fitzwire._gen.lease import (
    LEASE_ACQUIRE,
    LEASE_LIST,
    LEASE_QUERY,
    LEASE_RELEASE,
    LEASE_RENEW,
    LEASE_SUBSCRIBE,
    LEASE_UNSUBSCRIBE,
    LeaseAcquireReply,
    LeaseAcquireRequest,
    LeaseCursor,
    LeaseListReply,
    LeaseListRequest,
    LeaseQueryRequest,
    LeaseReleaseRequest,
    LeaseRenewRequest,
    LeaseSubscribeRequest,
    LeaseUnsubscribeRequest,
)
from fitzwire.testing import ManualClock, TestBroker

ROUTES = ["lease://a/b/1", "lease://a/b/2", "lease://a/c/1"]
SELECTORS = ["lease://a/b/*", "lease://**", "lease://a/c/1"]
TICK = 0.01
"""The resolution of deadlines in the real broker."""


@dataclasses.dataclass
class Side:
    """A broker and its time."""

    open: Callable[[], Awaitable[RawSession]]
    pass_time: Callable[[float], Awaitable[None]]
    """Lets time pass, and what it causes happen."""
    began: datetime
    """Wall clock at the start."""
    token_floor: int = 0
    """The number above which fencing tokens begin."""


def in_memory() -> Side:
    clock = ManualClock()
    broker = TestBroker(clock)
    return Side(lambda: RawSession.open(broker.dial), clock.pass_time, clock.wall())


@asynccontextmanager
async def real() -> AsyncGenerator[Side, None]:
    """Uses the control port of fitzd-test (broker/internal/control)."""
    with fitzd("fitzd-test") as addresses:
        host, port = addresses["control"].rsplit(":", 1)
        reader, writer = await asyncio.open_connection(host, int(port))

        async def advance(seconds: float) -> None:
            writer.write(json.dumps({"do": "advance", "ms": round(seconds * 1000)}).encode() + b"\n")
            assert "error" not in json.loads(await reader.readline())

        port = int(addresses["tcp"].rsplit(":", 1)[1])
        began = datetime(2030, 1, 1, tzinfo=UTC)
        yield Side(lambda: RawSession.open(dial, port), advance, began, int(began.timestamp()) * 1_000_000)
        writer.close()


class Peer:
    """What one session does and is sent."""

    def __init__(self, side: Side, incarnations: dict[int, str], name: str) -> None:
        self.log: list[str] = []
        self._side = side
        self._incarnations = incarnations  # names, for all peers
        self._name = name
        self._tokens: dict[tuple[str, str], int] = {}

    async def open(self) -> None:
        session = self._session = await self._side.open()
        self._cursor: LeaseCursor | None = None
        self._waiting: list[int] = []
        assert session.hello.lifecycle is not None
        self._incarnations[session.hello.lifecycle.session_incarnation] = self._name
        session.on_change = lambda change: self._note("change", change)
        self._closed = asyncio.get_running_loop().create_future()

        def closed() -> None:
            self.log.append("closed")
            self._closed.set_result(None)

        session.on_closed = closed

    def _note(self, what: str, value: Any) -> None:
        """Notes what has come, with everything that differs between two brokers replaced by what it means."""

        def plain(fields: list[tuple[str, Any]]) -> dict[str, Any]:
            out = {name: field for name, field in fields if name != "snapshot_id"}
            if "fencing_token" in out:
                out["fencing_token"] -= self._side.token_floor
            if "holder_incarnation" in out:
                out["holder_incarnation"] = self._incarnations[out["holder_incarnation"]]
                out["acquired_at"] = round(
                    (datetime.fromisoformat(out["acquired_at"]) - self._side.began).total_seconds(), 2
                )
            return out

        self.log.append(f"{what} {dataclasses.asdict(value, dict_factory=plain)}")

    def _send(self, op: Operation[Any, Any], request: Any, replied: Callable[[Any], None] = lambda _: None) -> int:
        self._note(op.name, request)

        def answer(reply: Any) -> None:
            self._note(f"answer {label}", reply)
            if not isinstance(reply, Refusal):
                replied(reply)

        label = self._session.send(op, request, answer)
        return label

    async def act(self, chance: Chance) -> None:
        """Does one random thing."""
        route, selector, owner = chance.choice(ROUTES), chance.choice(SELECTORS), f"w{chance.below(2)}"
        ttl = 1 + chance.below(3 if chance.one(2) else 100)
        floor = self._side.token_floor
        token = floor + 1 if chance.one(8) else self._tokens.get((route, owner), floor + 7)
        match chance.below(12):
            case 0 | 1 | 2 | 3:

                def granted(reply: LeaseAcquireReply) -> None:
                    self._tokens[route, owner] = reply.fencing_token

                wait = chance.below(2) * chance.below(30)
                request = LeaseAcquireRequest(route=route, owner_id=owner, ttl=ttl, wait=wait)
                self._waiting.append(self._send(LEASE_ACQUIRE, request, granted))
            case 4:
                self._send(LEASE_RENEW, LeaseRenewRequest(route=route, owner_id=owner, fencing_token=token, ttl=ttl))
            case 5 | 6:
                self._send(LEASE_RELEASE, LeaseReleaseRequest(route=route, owner_id=owner, fencing_token=token))
            case 7:
                self._send(LEASE_SUBSCRIBE, LeaseSubscribeRequest(selector=selector))
            case 8:
                self._send(LEASE_UNSUBSCRIBE, LeaseUnsubscribeRequest(selector=selector))
            case 9:
                if self._waiting:
                    self._session.cancel(self._waiting.pop(chance.below(len(self._waiting))))
            case 10:

                def listed(reply: LeaseListReply) -> None:
                    self._cursor = reply.next

                self._send(LEASE_LIST, LeaseListRequest(selector="lease://**", limit=1, cursor=self._cursor), listed)
            case _:
                if chance.one(4):
                    self._session.transport.leave()
                    await self.reopen()

    async def reopen(self) -> None:
        """Waits for the end of the session and opens another one."""
        await self._closed
        await self._side.pass_time(0)  # the real broker may not have seen the close yet
        await self.open()

    async def catch_up(self) -> None:
        """Returns when everything has come that was sent before, and keeps the session alive."""
        for route in ROUTES:
            self._note(route, await self._session.request(LEASE_QUERY, LeaseQueryRequest(route=route)))

    def end(self) -> None:
        self._session.on_closed = lambda: None
        self._session.transport.close()


async def play(side: Side, chance: Chance) -> list[list[str]]:
    """Runs a history, and returns what each session has seen of it."""
    incarnations: dict[int, str] = {}
    peers = [Peer(side, incarnations, name) for name in "xyz"]
    for peer in peers:
        await peer.open()
    for _ in range(150):
        actor = chance.choice(peers)
        await actor.act(chance)
        await actor.catch_up()  # time passes behind it
        await side.pass_time(0 if chance.one(2) else chance.below(300) * TICK)
        for peer in peers:
            await peer.catch_up()
        if not chance.one(50):
            continue
        for _ in range(0, SESSION_IDLE_MS + 1, HEARTBEAT_MS):  # the broker gives it up
            await side.pass_time(HEARTBEAT_MS / 1000)
            for peer in peers:
                if peer is not actor:
                    await peer.catch_up()
        await actor.reopen()
    for peer in peers:
        peer.end()
    return [peer.log for peer in peers]


@pytest.mark.asyncio
@pytest.mark.parametrize("seed", range(3))
async def test_the_broker_in_memory_answers_as_the_real_one_does(seed: int) -> None:
    async with real() as side:
        expected = await play(side, Chance(seed))
    for want, got in zip(expected, await play(in_memory(), Chance(seed)), strict=True):
        for i, (a, b) in enumerate(zip_longest(want, got)):
            assert a == b, f"after {want[max(i - 8, 0) : i]}"
