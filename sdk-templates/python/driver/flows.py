"""The commands for the steps of a job, from the plain requests that a program with `receive` uses."""

from __future__ import annotations

from call import Call, Result
from commands import body_of, command
from durable import message_of

from fitzwire import JobSuspended, QueueAwaitedStep, QueueClient, QueueParent


def name_of(call: Call) -> str:
    return call.args.get("name") or ""


def queue_of(call: Call) -> QueueClient:
    """Returns the client that has received the command's message."""
    return call.driver.receivers[message_of(call).id].queue


@command("queue.step")
async def queue_step(call: Call) -> Result:
    message, queue, name = message_of(call), queue_of(call), name_of(call)
    for step in [step async for step in queue.steps(message.route, message.id, name=name)]:
        if step.state == "done" and not step.timed_out and not step.jobs:
            return {"bytes": step.value.hex(), "ran": False}
    if call.args.get("fail"):
        return {"ran": True, "failed": True}
    stored = await queue.set_step(message.route, message.id, name, body_of(call.args))
    return {"bytes": stored.value.hex(), "ran": True}


async def await_step(call: Call, timeout: float | None) -> QueueAwaitedStep | None:
    """Returns the step, or None if the job is suspended."""
    message, queue, name = message_of(call), queue_of(call), name_of(call)
    try:
        return await queue.await_step(message.route, message.id, message.reservation_token, name, timeout=timeout)
    except JobSuspended:
        return None


@command("queue.wait_step")
async def queue_wait_step(call: Call) -> Result:
    step = await await_step(call, call.given("timeout_ms").get("timeout"))
    if step is None:
        return {"state": "suspended"}
    return {"state": "done", "bytes": step.value.hex()} if step.state == "done" else {"state": step.state}


@command("queue.sleep")
async def queue_sleep(call: Call) -> Result:
    step = await await_step(call, int(call.args.get("delay_ms") or 0) / 1000)
    return {"state": "suspended" if step is None else "done"}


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
    message, options = message_of(call), call.given("route", "allow_failure")
    parent = QueueParent(route=message.route, id=message.id, step=name_of(call))
    return {"message": str(await call.client.queue.send(body=body_of(call.args), parent=parent, **options))}
