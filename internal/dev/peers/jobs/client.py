"""The Python client of the jobs-py rows: python client.py fitz|nats HOST:PORT QUEUE

It prints its versions, and then answers each task on its standard input with the number of jobs that it has sent or
consumed. Both are lines of JSON.
"""

from __future__ import annotations

import asyncio
import json
import os
import platform
import sys
from collections.abc import Awaitable, Callable, Sequence
from importlib.metadata import version

import nats
from nats.aio.msg import Msg

import fitzwire

BODY_BYTES = 256

Send = Callable[[Sequence[bytes]], Awaitable[None]]
"""Stores jobs, and returns once all are acknowledged."""

Consume = Callable[[int, int], Awaitable[int]]
"""Takes a number of jobs and the concurrency, and returns how many jobs were handled."""


async def open_fitz(address: str, route: str) -> tuple[Send, Consume]:
    client = await fitzwire.connect(f"fitz://{address}")

    async def send(bodies: Sequence[bytes]) -> None:
        await client.queue.send_many(route, [fitzwire.QueueEntry(body) for body in bodies])

    async def consume(jobs: int, concurrency: int) -> int:
        handled = 0
        done = asyncio.Event()

        async def handle(_: fitzwire.QueueMessage) -> None:
            nonlocal handled
            handled += 1
            if handled == jobs:
                done.set()

        async with client.queue.consume(route, handle, concurrency=concurrency):  # drained at the end
            await done.wait()
        return handled

    return send, consume


async def open_nats(address: str, stream: str) -> tuple[Send, Consume]:
    connection = await nats.connect(f"nats://{address}")  # pyright: ignore[reportUnknownMemberType]
    jetstream = connection.jetstream()  # pyright: ignore[reportUnknownMemberType]
    subscription = await jetstream.pull_subscribe_bind("workers", stream)

    async def send(bodies: Sequence[bytes]) -> None:
        publish = jetstream.publish_async  # pyright: ignore[reportUnknownMemberType, reportUnknownVariableType]
        await asyncio.gather(*[await publish(stream, body) for body in bodies])

    async def handle(message: Msg) -> None:
        await message.ack()

    async def consume(jobs: int, concurrency: int) -> int:
        handled = 0
        while handled < jobs:
            messages = await subscription.fetch(min(concurrency, jobs - handled))
            await asyncio.gather(*map(handle, messages))
            handled += len(messages)
        await connection.flush()
        return handled

    return send, consume


async def send_all(send: Send, jobs: int, batch: int, concurrency: int) -> int:
    bodies = [os.urandom(BODY_BYTES) for _ in range(batch)]
    batches = (bodies[:unsent] for unsent in range(jobs, 0, -batch))

    async def send_batches() -> None:
        for next_batch in batches:
            await send(next_batch)

    await asyncio.gather(*[send_batches() for _ in range(concurrency)])
    return jobs


async def main(kind: str, address: str, name: str) -> None:
    send, consume = await (open_fitz if kind == "fitz" else open_nats)(address, name)
    print(json.dumps({"Python": platform.python_version(), "nats-py": version("nats-py")}), flush=True)
    while line := await asyncio.to_thread(sys.stdin.readline):
        task = json.loads(line)
        if task["do"] == "send":
            jobs = await send_all(send, task["jobs"], task["batch"], task["concurrency"])
        else:
            jobs = await consume(task["jobs"], task["concurrency"])
        print(jobs, flush=True)


if __name__ == "__main__":
    asyncio.run(main(*sys.argv[1:]))
