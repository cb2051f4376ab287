"""Several hooks, the hook `step`, and the context of a failure's log record (Q-260), with a real broker."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Mapping
from contextvars import ContextVar

import pytest
from flow_runs import running, scoped
from test_durable import route

import fitzwire
from fitzwire import Flow, QueueMessage, sync

Ending = Callable[[BaseException | None], None]

CURRENT = ContextVar("current", default="none")


class Noting(fitzwire.Hooks):
    def __init__(self, name: str, notes: list[str]) -> None:
        self.name, self.notes = name, notes

    def surround(self, what: str) -> Ending:
        self.notes.append(f"{self.name} {what}")
        token = CURRENT.set(f"{self.name} {what}")

        def end(error: BaseException | None) -> None:
            CURRENT.reset(token)  # it fails in any other context
            self.notes.append(f"{self.name} {what} ended: {error}")

        return end

    def inject(self, headers: dict[str, str]) -> None:
        headers["via"] = headers.get("via", "") + self.name

    def extract(self, headers: Mapping[str, str]) -> Ending:
        return self.surround(f"extract {headers['via']}")

    def process(self, process: fitzwire.ProcessInfo) -> Ending:
        return self.surround("process")

    def step(self, step: fitzwire.StepInfo) -> Ending:
        return self.surround(f"{step.step} {step.try_}")


class Broken(fitzwire.Hooks):
    def inject(self, headers: dict[str, str]) -> None:
        headers["via"] = "broken"
        raise RuntimeError("inject")

    def step(self, step: fitzwire.StepInfo) -> None:
        raise RuntimeError("step")


@pytest.mark.asyncio
async def test_hooks_begin_in_order_and_end_in_reverse(broker: dict[str, str]) -> None:
    notes, errors = list[str](), list[str]()
    asyncio.get_running_loop().set_exception_handler(lambda _, context: errors.append(str(context["exception"])))

    async def body(flow: Flow, _: QueueMessage) -> None:
        await flow.step("mail", lambda: notes.append(f"in {CURRENT.get()}"))

    hooks = [Noting("a", notes), Broken(), Noting("b", notes)]
    async with fitzwire.connect(broker["tcp"], hooks=hooks) as client, running(client, scoped(body)) as run:
        assert (await run.finished()).state == "completed"
    begun = ["a extract ab", "b extract ab", "a process", "b process", "a mail 1", "b mail 1"]
    assert notes == [*begun, "in b mail 1", *(f"{one} ended: None" for one in reversed(begun))]
    assert errors == ["inject", "step"]


def test_the_step_hook_sees_each_try_and_no_replay(broker: dict[str, str]) -> None:
    notes: list[str] = []

    def mail() -> None:
        if CURRENT.get() == "a mail 1":
            raise RuntimeError("busy")

    def handle(job: sync.QueueMessage) -> None:
        with job.flow() as flow:
            flow.patched("new")
            flow.now()
            flow.step("mail", mail)
            flow.sleep("pause", 0.05)

    with sync.connect(broker["tcp"], hooks=(Noting("a", notes),), random=lambda: 0) as client:
        with client.queue.consume(jobs := route("queue"), handle):
            assert client.queue.wait(jobs, client.queue.send(jobs, "", keep_finished=60), 30).state == "completed"
    of_steps = [note for note in notes if "extract" not in note and "process" not in note]
    assert of_steps == ["a mail 1", "a mail 1 ended: busy", "a mail 2", "a mail 2 ended: None"]


@pytest.mark.asyncio
@pytest.mark.parametrize("timeout", [0, 0.01])
async def test_a_failure_is_logged_in_the_handlers_context_before_its_hooks_end(
    broker: dict[str, str], timeout: float
) -> None:
    notes: list[str] = []

    class Lines(logging.Handler):
        def emit(self, record: logging.LogRecord) -> None:
            notes.append(f"logged in {CURRENT.get()}")

    async def handle(_: QueueMessage) -> None:
        if timeout:
            await asyncio.Future[None]()
        raise RuntimeError("no such page")

    logging.getLogger("fitzwire").addHandler(lines := Lines())
    try:
        async with fitzwire.connect(broker["tcp"], hooks=Noting("a", notes)) as client:
            await client.queue.consume(jobs := route("queue"), handle, timeout=timeout)
            assert (
                await client.queue.wait(jobs, await client.queue.send(jobs, "", max_attempts=1), 30)
            ).state == "dead"
    finally:
        logging.getLogger("fitzwire").removeHandler(lines)
    error = "handler timed out after 0.01s" if timeout else "no such page"
    assert notes[2:] == ["logged in a process", f"a process ended: {error}", f"a extract a ended: {error}"]
