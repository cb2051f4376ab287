"""Tests a flow that waits for days, and the saga of saga.py, in a moment. Run it with pytest."""

import asyncio
from datetime import timedelta
from functools import partial

from saga import ORDERS, Order, Shop, saga

import fitzwire
from fitzwire import typed
from fitzwire.testing import BrokerProcess, run_flow

TRIALS = "queue://acme/shop/trials"


async def trial(job: fitzwire.QueueMessage) -> None:
    async with job.flow() as flow:
        await flow.sleep("trial", timedelta(days=30))
        plan = await flow.wait("plan", timedelta(days=7), type=str)
        job.set_result("closed" if plan is None else plan.value)


def test_a_trial_ends_with_a_plan_or_is_closed(fitz_broker: BrokerProcess) -> None:
    async def run() -> None:
        async with fitzwire.connect(fitz_broker.url) as client:
            await client.queue.consume(TRIALS, trial)
            ada = await client.queue.send(TRIALS, "ada")
            record = await run_flow(client, TRIALS, ada, signals={"plan": ["pro"]})
            assert record.result == b"pro"
            bob = await client.queue.send(TRIALS, "bob")
            assert (await run_flow(client, TRIALS, bob)).result == b"closed"

    asyncio.run(run())


async def trial_with_survey(job: fitzwire.QueueMessage) -> None:
    async with job.flow() as flow:
        if await flow.patched("survey"):
            await flow.wait("survey", timedelta(days=1))
        await flow.sleep("trial", timedelta(days=30))
        plan = await flow.wait("plan", timedelta(days=7), type=str)
        job.set_result("closed" if plan is None else plan.value)


def test_a_waiting_trial_survives_the_deploy(fitz_broker: BrokerProcess) -> None:
    async def run() -> None:
        async with fitzwire.connect(fitz_broker.url) as client:
            async with client.queue.consume(TRIALS, trial):
                ada = await client.queue.send(TRIALS, "ada")
                await run_flow(client, TRIALS, ada, until="plan")
            async with client.queue.consume(TRIALS, trial_with_survey):
                record = await run_flow(client, TRIALS, ada, signals={"plan": ["pro"]})
            assert record.result == b"pro"

    asyncio.run(run())


class FakeShop(Shop):
    def __init__(self) -> None:
        self.calls: list[str] = []

    async def charge(self, key: str) -> None:
        self.calls.append(key)

    async def ship(self, key: str) -> None:
        self.calls.append(key)
        raise fitzwire.FinalError("no answer")

    async def cancel_shipment(self, key: str) -> None:
        self.calls.append(f"cancel {key}")

    async def refund(self, key: str) -> None:
        self.calls.append(key)


def test_a_failed_shipment_is_cancelled_and_refunded(fitz_broker: BrokerProcess) -> None:
    shop = FakeShop()

    async def run() -> None:
        async with fitzwire.connect(fitz_broker.url) as client:
            orders = typed.Queue(client, ORDERS, Order, str)
            await orders.consume(partial(saga, shop))
            record = await run_flow(client, ORDERS, await orders.send(Order("17")))
            assert record.result == b'"refunded"'

    asyncio.run(run())
    assert shop.calls == ["17/charge", "17/ship", "cancel 17/ship", "17/refund"]
