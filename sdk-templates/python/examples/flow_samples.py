"""Common flows, one handler each. saga.py has the saga, and flow_test.py a test that skips time."""

import asyncio
from dataclasses import dataclass
from datetime import timedelta
from functools import partial
from typing import Protocol

import fitzwire
from fitzwire import StepFailed, typed

PAGES = "queue://acme/docs/pages"


@dataclass
class Decision:
    by: str


@dataclass
class Turn:
    """A language model's reply: a tool to call, or its answer."""

    tool: str | None = None
    answer: str = ""


class App(Protocol):
    """The application's own code."""

    async def charge(self, provider: str) -> str: ...
    async def mail(self, to: str) -> None: ...
    async def publish(self, approved_by: str) -> None: ...
    async def archive(self, why: str) -> None: ...
    async def export_status(self) -> str: ...
    async def reserve(self) -> str: ...
    async def release(self, reservation: str) -> None: ...
    async def check_fraud(self) -> None: ...
    async def think(self, history: list[str]) -> Turn: ...
    async def use_tool(self, tool: str) -> str: ...


async def fallback(app: App, job: fitzwire.QueueMessage) -> None:
    """Charges the second provider if the first fails. No later run tries the first again."""
    async with job.flow() as flow:
        try:
            receipt = await flow.step("card", lambda: app.charge("card"))
        except StepFailed:
            receipt = await flow.step("invoice", lambda: app.charge("invoice"))
        await flow.sleep("settle", timedelta(days=2))
        job.set_result(receipt)


async def approval(app: App, job: fitzwire.QueueMessage) -> None:
    """Publishes a draft that is approved within a week."""
    async with job.flow() as flow:
        signal = await flow.wait("approved", timedelta(days=7), type=Decision)
        if signal is None:
            await flow.step("archive", lambda: app.archive("no answer"))
        else:
            await flow.step("publish", lambda: app.publish(signal.value.by))


async def review(app: App, job: fitzwire.QueueMessage) -> None:
    """Acts on whichever of two signals comes first."""
    async with job.flow() as flow:
        answer = await flow.first(["approved", "rejected"], timedelta(days=7), type=Decision)
        if answer is None:
            await flow.step("archive", lambda: app.archive("no answer"))
        elif answer.name == "approved":
            await flow.step("publish", lambda: app.publish(answer.value.by))
        else:
            await flow.step("archive", lambda: app.archive(f"rejected by {answer.value.by}"))


async def newsletter(app: App, job: fitzwire.QueueMessage) -> None:
    """Mails three people, a day apart. The steps are mail, mail#2 and mail#3."""
    async with job.flow() as flow:
        for person in ["ann", "bob", "cy"]:
            await flow.step("mail", partial(app.mail, person))
            await flow.sleep("pause", timedelta(days=1))


async def polling(app: App, job: fitzwire.QueueMessage) -> None:
    """Polls an export each minute. A job has at most 1,024 steps (queue_steps_max), and each round takes two."""
    async with job.flow() as flow:
        while await flow.step("status", app.export_status) != "done":
            await flow.sleep("pause", timedelta(minutes=1))
        await flow.step("mail", lambda: app.mail("owner"))


async def fan_out(client: fitzwire.Client, job: fitzwire.QueueMessage) -> None:
    """Counts the words of 1,000 pages in child jobs. The concurrency of their worker limits how many run at once."""
    pages = typed.Queue(client, PAGES, int, int)
    async with job.flow() as flow:
        await flow.send("pages", lambda parent: pages.send_many(range(1000), parent=parent))
        await flow.wait("pages")
        job.set_result(str(sum(page.result or 0 for page in await flow.results("pages", int))))


async def cart(job: fitzwire.QueueMessage) -> None:
    """Collects one item for each signal, until none has come for an hour."""
    items: list[str] = []
    async with job.flow() as flow:
        while signal := await flow.wait("item", timedelta(hours=1), type=str):
            items.append(signal.value)
    job.set_result(",".join(items))


async def booking(app: App, job: fitzwire.QueueMessage) -> None:
    """Cleans up when it is called off. `QueueClient.cancel` runs no code, so the customer sends a signal instead."""
    async with job.flow() as flow:
        reservation = await flow.step("reserve", app.reserve)
        answer = await flow.first(["paid", "cancel"], timedelta(days=1))
        if answer is None or answer.name == "cancel":
            await flow.step("release", lambda: app.release(reservation))


async def retries(app: App, job: fitzwire.QueueMessage) -> None:
    """Gives one step five tries of 30 s each. After the last, the job becomes a dead letter."""
    async with job.flow() as flow:
        job.set_result(await flow.step("charge", lambda: app.charge("card"), attempts=5, timeout=30))


async def checkout_v1(app: App, job: fitzwire.QueueMessage) -> None:
    async with job.flow() as flow:
        await flow.step("charge", lambda: app.charge("card"))
        await flow.wait("packed")
        await flow.step("mail", lambda: app.mail("customer"))


async def checkout_v2(app: App, job: fitzwire.QueueMessage) -> None:
    """Replaces checkout_v1 while jobs are in flight. The added step also runs for those that have been charged."""
    async with job.flow() as flow:
        await flow.step("fraud", app.check_fraud, added=True)
        await flow.step("charge", lambda: app.charge("card"))
        await flow.wait("packed")
        await flow.step("mail", lambda: app.mail("customer"))


async def progress_of(client: fitzwire.Client, route: str, id: int) -> dict[str, str]:
    """Queries an unfinished flow from any process: the state of each of its steps."""
    return {step.name: step.state async for step in client.queue.steps(route, id)}


async def agent(app: App, job: fitzwire.QueueMessage) -> None:
    """Lets a model call tools until it has an answer, and continues with each follow-up question."""
    history = [job.body.decode()]
    async with job.flow() as flow:
        while True:
            turn = await flow.step("think", partial(app.think, history), Turn)
            if turn.tool is not None:
                history.append(await flow.step("tool", partial(app.use_tool, turn.tool)))
            elif question := await flow.wait("question", timedelta(hours=1), type=str):
                history += [turn.answer, question.value]
            else:
                return job.set_result(turn.answer)


async def in_parallel(app: App, job: fitzwire.QueueMessage) -> None:
    """Mails three people at once. Concurrent steps need names of their own."""
    async with job.flow() as flow, asyncio.TaskGroup() as group:
        for person in ["ann", "bob", "cy"]:
            group.create_task(flow.step(f"mail {person}", partial(app.mail, person)))
