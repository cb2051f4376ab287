"""Two flows with long lives: an agent that cleans up when it is cancelled, and a subscription that bills monthly.

Its hooks need `pip install "fitzwire[otel]"`.
"""

from __future__ import annotations

import logging
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from functools import partial
from typing import Protocol

import fitzwire
import fitzwire.otel
from fitzwire import typed

AGENTS = "queue://acme/ai/agents"
SUBSCRIPTIONS = "queue://acme/shop/subscriptions"


class Sandboxes(Protocol):
    """Runs a model and its tools. A call that is repeated has no second effect."""

    async def open(self, task: str) -> str:
        """Returns the ID of the task's box."""
        ...

    async def think(self, box: str) -> str:
        """Returns the ID of the tool call that the model asks for, or an empty string when it is done."""
        ...

    async def use(self, box: str, call: str) -> None: ...

    async def close(self, task: str) -> None:
        """Succeeds also if the task has no box."""
        ...


async def agent(boxes: Sandboxes, task: str, job: fitzwire.QueueMessage) -> None:
    async with job.flow() as flow:
        try:
            box = await flow.step("open", partial(boxes.open, task))
            while call := await flow.step("think", partial(boxes.think, box)):
                if await flow.wait(f"approval-{call}", timedelta(hours=1)):
                    await flow.step("tool", partial(boxes.use, box, call))
        finally:  # after the last answer, a failure or a cancel; a suspension begins no step here
            await flow.step("close", partial(boxes.close, task), shield=True)


async def cancel(agents: typed.Queue[str, None], job_id: int) -> None:
    await agents.cancel(job_id, graceful=True)


async def approve(agents: typed.Queue[str, None], job_id: int, call: str) -> None:
    """Raises `queue.wait_ended` if the approval comes too late."""
    await agents.signal(job_id, f"approval-{call}", True, exact=True)


@dataclass
class Plan:
    customer: str
    due: datetime

    def next_month(self) -> Plan:
        year, month = self.due.year + self.due.month // 12, self.due.month % 12 + 1
        return replace(self, due=self.due.replace(year, month, min(self.due.day, 28)))  # every month has that day


class Payments(Protocol):
    async def charge(self, customer: str, key: str) -> None:
        """A call that is repeated with its key has no second effect."""
        ...


async def subscription(payments: Payments, plan: Plan, job: fitzwire.QueueMessage) -> None:
    async with job.flow() as flow:
        if await flow.wait("stop", until=plan.due):
            return
        key = f"{plan.customer}/{plan.due:%Y-%m}"  # an idempotency key
        await flow.step("charge", partial(payments.charge, plan.customer, key))
        await flow.restart(plan.next_month())


class StepLog(fitzwire.Hooks):
    def step(self, step: fitzwire.StepInfo) -> None:
        logging.info("job %d begins try %d of %s", step.message_id, step.try_, step.step)


async def connect_with_hooks(url: str) -> fitzwire.Client:
    return await fitzwire.connect(url, hooks=[fitzwire.otel.Hooks(), StepLog()])
