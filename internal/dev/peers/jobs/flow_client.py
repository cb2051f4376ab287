"""The client of the row `flow-steps`: python flow_client.py fitz|dbos HOST:PORT QUEUE

For each line of input it runs some flows of ten steps at once, and prints how many had the right result.
"""
# pyright: basic

from __future__ import annotations

import asyncio
import json
import platform
import sys
from collections.abc import Awaitable, Callable
from functools import partial
from importlib.metadata import version

import fitzwire

STEPS = 10
CONCURRENCY = 64
TIMEOUT = 60

Run = Callable[[], Awaitable[int]]
"""Starts a flow, and returns its result once that is durable."""


async def increment(number: int) -> int:
    return number + 1


async def open_fitz(address: str, route: str) -> Run:
    client = await fitzwire.connect(f"fitz://{address}")

    async def handle(job: fitzwire.QueueMessage) -> None:
        total = 0
        async with job.flow() as flow:
            for _ in range(STEPS):
                total = await flow.step("increment", partial(increment, total))
        job.set_result(str(total))

    async def run() -> int:
        job_id = await client.queue.send(route, b"")
        return int((await client.queue.wait(route, job_id, TIMEOUT)).result)

    await client.queue.consume(route, handle, concurrency=CONCURRENCY)
    return run


async def open_dbos(address: str, name: str) -> Run:
    from dbos import DBOS  # Fitz's side must not pay for its threads

    DBOS(config={"name": name, "system_database_url": f"postgresql://postgres@{address}/{name}", "log_level": "ERROR"})
    step = DBOS.step()(increment)

    @DBOS.workflow()
    async def run() -> int:
        total = 0
        for _ in range(STEPS):
            total = await step(total)
        return total

    DBOS.launch()
    return run


async def main(kind: str, address: str, name: str) -> None:
    run = await (open_fitz if kind == "fitz" else open_dbos)(address, name)
    print(json.dumps({"Python": platform.python_version(), "DBOS": version("dbos")}), flush=True)
    while line := await asyncio.to_thread(sys.stdin.readline):
        results = await asyncio.gather(*[run() for _ in range(json.loads(line)["jobs"])])
        print(results.count(STEPS), flush=True)


if __name__ == "__main__":
    asyncio.run(main(*sys.argv[1:]))
