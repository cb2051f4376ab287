"""Tests the agent and the subscription of flow_lives.py in a moment. Run it with pytest."""

import asyncio
from datetime import UTC, datetime, timedelta
from functools import partial

import pytest
from flow_lives import AGENTS, SUBSCRIPTIONS, Plan, agent, approve, cancel, connect_with_hooks, subscription

import fitzwire
from fitzwire import typed
from fitzwire.testing import BrokerProcess, run_flow


class FakeSandboxes:
    """Its model asks for the given tool calls, and thinks for ever after them."""

    def __init__(self, *answers: str) -> None:
        self.calls: list[str] = []
        self.thinking = asyncio.Event()
        self._answers = list(answers)

    async def open(self, task: str) -> str:
        self.calls.append("open")
        return f"box-{task}"

    async def think(self, box: str) -> str:
        if not self._answers:
            self.thinking.set()
            await asyncio.Future[None]()
        return self._answers.pop(0)

    async def use(self, box: str, call: str) -> None:
        self.calls.append(f"use {call}")

    async def close(self, task: str) -> None:
        self.calls.append("close")


def test_an_agent_that_is_cancelled_during_a_step_closes_its_box_once(fitz_broker: BrokerProcess) -> None:
    boxes = FakeSandboxes("ls")

    async def run() -> None:
        async with await connect_with_hooks(fitz_broker.url) as client:
            agents = typed.Queue(client, AGENTS, str)
            await agents.consume(partial(agent, boxes))
            job_id = await agents.send("17", keep_finished=60)
            await run_flow(client, AGENTS, job_id, until="approval-ls")
            await approve(agents, job_id, "ls")
            await boxes.thinking.wait()
            await cancel(agents, job_id)
            assert (await agents.wait(job_id, 60)).state == "cancelled"

    asyncio.run(run())
    assert boxes.calls == ["open", "use ls", "close"]


def test_a_late_approval_is_rejected(fitz_broker: BrokerProcess) -> None:
    boxes = FakeSandboxes("ls", "rm", "")

    async def run() -> None:
        async with fitzwire.connect(fitz_broker.url) as client:
            agents = typed.Queue(client, AGENTS, str)
            await agents.consume(partial(agent, boxes))
            job_id = await agents.send("17")
            await run_flow(client, AGENTS, job_id, until="approval-rm")
            with pytest.raises(fitzwire.FitzError) as late:
                await approve(agents, job_id, "ls")
            assert late.value.code == "queue.wait_ended"
            assert (await run_flow(client, AGENTS, job_id)).state == "completed"

    asyncio.run(run())
    assert boxes.calls == ["open", "close"]


class FakePayments:
    def __init__(self) -> None:
        self.keys: list[str] = []

    async def charge(self, customer: str, key: str) -> None:
        self.keys.append(key)


def test_three_years_bill_36_times(fitz_broker: BrokerProcess) -> None:
    async def run() -> None:
        async with fitzwire.connect(fitz_broker.url) as client:
            payments, plans = FakePayments(), typed.Queue(client, SUBSCRIPTIONS, Plan)
            await plans.consume(partial(subscription, payments))
            job_id = await plans.send(Plan("ada", datetime.now(UTC)).next_month())
            await run_flow(client, SUBSCRIPTIONS, job_id, advance=timedelta(days=3 * 366))
            assert len(payments.keys) == len(set(payments.keys)) == 36
            record = await run_flow(client, SUBSCRIPTIONS, job_id, signals={"stop": [None]})
            assert (record.state, len(payments.keys)) == ("completed", 36)

    asyncio.run(run())
