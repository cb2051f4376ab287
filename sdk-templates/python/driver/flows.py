# pyright: reportDeprecated=false
"""The commands for the steps of a job."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable

from call import Call, Result
from commands import body_of, command
from durable import message_of

from fitzwire import JobSuspended


class StepFailed(Exception):
    """What a step's function raises when the runner asks for it."""


def name_of(call: Call) -> str:
    return call.args.get("name") or ""


@command("queue.step")
async def queue_step(call: Call) -> Result:
    ran = False

    async def run() -> bytes:
        nonlocal ran
        ran = True
        if delay_ms := int(call.args.get("delay_ms") or 0):
            passed = asyncio.Event()
            call.driver.time.clock.call_later(delay_ms / 1000, passed.set)
            await passed.wait()
        if call.args.get("fail"):
            raise StepFailed
        return body_of(call.args)

    try:
        value = await message_of(call).step(name_of(call), run)
    except StepFailed:
        return {"ran": True, "failed": True}
    return {"bytes": value.hex(), "ran": ran}


async def state_of(waiting: Awaitable[bytes | None], without_value: str) -> Result:
    try:
        value = await waiting
    except JobSuspended, asyncio.CancelledError:
        if (task := asyncio.current_task()) is not None and task.cancelling():  # by the runner
            raise
        return {"state": "suspended"}
    return {"state": without_value} if value is None else {"state": "done", "bytes": value.hex()}


@command("queue.wait_step")
async def queue_wait_step(call: Call) -> Result:
    return await state_of(message_of(call).wait(name_of(call), **call.given("timeout_ms")), "timed_out")


@command("queue.sleep")
async def queue_sleep(call: Call) -> Result:
    return await state_of(message_of(call).sleep(name_of(call), int(call.args.get("delay_ms") or 0) / 1000), "done")


@command("queue.results")
async def queue_results(call: Call) -> Result:
    items = [
        {
            "route": job.route,
            "message": str(job.id),
            "state": job.state,
            "bytes": job.result.hex(),
            "last_error": job.last_error,
        }
        async for job in message_of(call).results(name_of(call))
    ]
    return {"items": items}


@command("queue.send_child")
async def queue_send_child(call: Call) -> Result:
    parent, options = message_of(call).as_parent(name_of(call)), call.given("route", "allow_failure")
    return {"message": str(await call.client.queue.send(body=body_of(call.args), parent=parent, **options))}
