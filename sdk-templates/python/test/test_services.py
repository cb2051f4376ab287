"""What the core tells the services of the domains."""

from __future__ import annotations

import asyncio
import gc
import weakref

import pytest
from network import Network

from fitzwire import FitzError, RpcRequest, connect
from fitzwire._client import SERVICES, engine_of
from fitzwire._core.engine import Engine
from fitzwire._core.service import Service
from fitzwire._core.session import Session
from fitzwire._lease.handle import Leases
from fitzwire.testing import ManualClock, settle

pytestmark = pytest.mark.asyncio


class Probe(Service):
    def __init__(self, engine: Engine) -> None:
        super().__init__(engine)
        self.seen: list[str] = []
        self.working = False

    def opened(self, session: Session, restarted: bool) -> None:
        assert self.engine.current is session
        self.seen.append("restarted" if restarted else "opened")

    def busy(self, session: Session) -> bool:
        return self.working

    def ended(self, session: Session, reason: FitzError) -> None:
        self.seen.append(f"{reason.code} with {len(self.engine.state(Leases).held)} leases")


@pytest.fixture(autouse=True)
def probe_after_the_first_service(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("fitzwire._client.SERVICES", (SERVICES[0], Probe, *SERVICES[1:]))


async def test_a_service_hears_of_each_session_once_and_after_its_leases_are_lost() -> None:
    clock = ManualClock()
    broker = Network(clock)
    async with connect(broker.url, dial=broker.dial, clock=clock) as client:
        for interrupt in broker.cut, broker.restart:
            await client.lease.acquire("lease://a/b/c", ttl=60)
            interrupt()
            await clock.pass_time(10)
    lost, closed = "conn.lost with 0 leases", "conn.closed with 0 leases"
    assert engine_of(client).state(Probe).seen == ["opened", lost, "opened", lost, "restarted", closed]


async def test_a_drain_waits_for_a_busy_service() -> None:
    broker = Network(ManualClock())
    client = await connect(broker.url, dial=broker.dial, clock=ManualClock())
    probe, session = engine_of(client).state(Probe), await engine_of(client).ready()
    probe.working = True
    drain = asyncio.create_task(client.drain())
    await settle()
    assert client.status.state == "draining"
    probe.working = False
    session.settle()
    await drain


async def test_no_service_keeps_a_session_that_has_ended() -> None:
    async def echo(request: RpcRequest) -> bytes:
        return request.body

    clock = ManualClock()
    broker = Network(clock)
    async with connect(broker.url, dial=broker.dial, clock=clock) as client, client.rpc.serve("rpc://a/b/c", echo):
        assert await client.rpc.call("rpc://a/b/c", "body") == b"body"
        await client.lease.acquire("lease://a/b/c", ttl=60)
        session = weakref.ref(await engine_of(client).ready())
        broker.cut()
        await clock.pass_time(60)
        gc.collect()
        assert session() is None
