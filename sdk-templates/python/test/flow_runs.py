"""Runs one job through a handler."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncGenerator, Awaitable, Callable
from contextlib import asynccontextmanager
from dataclasses import dataclass
from typing import Any

from test_durable import route

import fitzwire
from fitzwire import Client, Flow, QueueMessage

Body = Callable[[Flow, QueueMessage], Awaitable[object]]


@dataclass
class Run:
    """One job, whose handler a consumer runs."""

    client: Client
    route: str
    id: int
    ends: asyncio.Queue[None]

    async def suspended_at(self) -> str:
        await asyncio.wait_for(self.ends.get(), 30)
        record = await self.client.queue.get(self.route, self.id)
        assert (record.state, record.attempts) == ("blocked", 0)
        return record.awaited_step

    async def signal(self, name: str, value: str = "") -> None:
        await self.client.queue.set_step(self.route, self.id, name, value)

    async def finished(self) -> fitzwire.QueueJobRecord:
        return await self.client.queue.wait(self.route, self.id, 30)


@asynccontextmanager
async def running(
    client: Client, handler: fitzwire.QueueHandler, concurrency: int = 1, **options: Any
) -> AsyncGenerator[Run]:
    jobs, ends = route("queue"), asyncio.Queue[None]()

    async def handle(message: QueueMessage) -> None:
        try:
            await handler(message)
        finally:
            ends.put_nowait(None)

    async with client.queue.consume(jobs, handle, concurrency=concurrency, **options):
        yield Run(client, jobs, await client.queue.send(jobs, "17", keep_finished=60, max_attempts=2), ends)


def scoped(body: Body) -> fitzwire.QueueHandler:
    async def handle(job: QueueMessage) -> None:
        async with job.flow() as flow:
            await body(flow, job)

    return handle
