"""A client of a real broker whose time and link a test controls."""

from __future__ import annotations

import asyncio
from collections import defaultdict
from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager
from typing import Any

from fitzwire import Client, FitzEvent, Hooks, Transport, connect
from fitzwire._base.codec import split_records
from fitzwire._base.operation import Operation
from fitzwire._core.transport import dial
from fitzwire._gen.bounds import RECORDS_PER_FRAME_MAX
from fitzwire.testing import ManualClock, settle


class FreezingClock(ManualClock):
    def freeze(self, seconds: float) -> None:
        """Passes time as a blocking call does: the timers fire afterwards."""
        self._now += seconds
        asyncio.get_running_loop().call_soon(self.advance, 0)


class Tap:
    """Sits between a session and its transport."""

    transport: Transport

    def __init__(self, session: Any) -> None:
        self.deaf = False
        self.dropped = asyncio.Event()
        self.sent: list[bytes] = []
        self.closed = session.closed
        self._session = session

    def __getattr__(self, name: str) -> Any:
        return getattr(self.transport, name)

    def send(self, message: bytes) -> None:
        self.sent.append(message)
        self.transport.send(message)

    def received(self, message: bytes) -> None:
        if self.deaf:
            self.dropped.set()
        else:
            self._session.received(message)

    def values(self, type: int) -> list[bytes]:
        records = [one for message in self.sent for one in split_records(message, RECORDS_PER_FRAME_MAX)]
        return [one.value for one in records if one.type == type]

    def requests(self, op: Operation[Any, Any]) -> list[Any]:
        return [op.request.decode(value) for value in self.values(op.type)]


class Faults(Hooks):
    tap: Tap
    """Of the latest session."""

    def __init__(self) -> None:
        self.clock = FreezingClock()
        self.events = defaultdict[str, asyncio.Queue[FitzEvent]](asyncio.Queue)

    def event(self, event: FitzEvent) -> None:
        self.events[event.name].put_nowait(event)

    async def dial(self, target: Any, session: Any, options: Any) -> Any:
        tap: Any = Tap(session)
        tap.transport, self.tap = await dial(target, tap, options), tap
        return tap

    async def reconnect(self, after: float = 0.25) -> None:
        """Waits for the loss of the session, passes the time of an outage, and waits for the next session."""
        await self.events["fitz.connection_lost"].get()
        await settle()
        self.clock.advance(after)
        await self.events["fitz.connected"].get()


@asynccontextmanager
async def faulty(broker: dict[str, str], **options: Any) -> AsyncGenerator[tuple[Client, Faults]]:
    faults = Faults()
    async with connect(
        f"tcp://{broker['tcp']}", clock=faults.clock, dial=faults.dial, hooks=faults, **options
    ) as client:
        await faults.events["fitz.connected"].get()
        yield client, faults
