"""The Python client of the jobs-py row: python client.py fitz|nats HOST:PORT QUEUE

It prints its versions, and then answers each task on its standard input with the number of jobs that it has consumed.
Both are lines of JSON.
"""

from __future__ import annotations

import asyncio
import json
import platform
import sys
from collections.abc import Awaitable, Callable
from importlib.metadata import version

import nats
from nats.aio.msg import Msg

import fitzwire

Consume = Callable[[int, int], Awaitable[int]]
"""Takes a number of jobs and the concurrency, and returns how many jobs were handled."""


async def open_fitz(address: str, route: str) -> Consume:
    client = await fitzwire.connect(f"fitz://{address}")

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

    return consume


async def open_nats(address: str, stream: str) -> Consume:
    connection = await nats.connect(f"nats://{address}")  # pyright: ignore[reportUnknownMemberType]
    jetstream = connection.jetstream()  # pyright: ignore[reportUnknownMemberType]
    subscription = await jetstream.pull_subscribe_bind("workers", stream)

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

    return consume


async def main(kind: str, address: str, name: str) -> None:
    consume = await (open_fitz if kind == "fitz" else open_nats)(address, name)
    print(json.dumps({"Python": platform.python_version(), "nats-py": version("nats-py")}), flush=True)
    while line := await asyncio.to_thread(sys.stdin.readline):
        task = json.loads(line)
        print(await consume(task["jobs"], task["concurrency"]), flush=True)


if __name__ == "__main__":
    asyncio.run(main(*sys.argv[1:]))
