# ruff: noqa: F811
"""What only Python's scope has to get right about the journal and exits (Q-230 to Q-235), with a real broker."""

from __future__ import annotations

import asyncio
import subprocess
import sys
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from typing import Any

import pytest
from flow_runs import Body, running, scoped
from test_durable import route
from test_flow_interruptions import errors, outcomes
from test_flow_scope import (  # noqa: F401
    Site,
    after_requests,
    decline,
    hang,
    site,  # pyright: ignore[reportUnusedImport]
)

from fitzwire import Commit, FitzError, Flow, QueueJobRecord, QueueMessage, StepFailed, sync
from fitzwire._gen import defaults
from fitzwire._gen import queue as wire
from fitzwire._gen.session import Capability
from fitzwire.testing import run_flow


class Deploys:
    """One job that waits at `packed`, and the handlers that continue it."""

    def __init__(self, site: Site) -> None:
        self.effects: list[str] = []
        self.route = route("queue")
        self.id = 0
        self._site = site

    async def step(self, flow: Flow, name: str, added: bool = False) -> None:
        await flow.step(name, partial(self.effects.append, name), added=added)

    async def original(self, flow: Flow, _: QueueMessage) -> None:
        await self.step(flow, "charge")
        await flow.wait("packed")

    async def renamed(self, flow: Flow, _: QueueMessage) -> None:
        await self.step(flow, "pay")
        await flow.wait("packed")

    async def begin(self, body: Body) -> None:
        queue = self._site.client.queue
        async with queue.consume(self.route, scoped(body)):
            self.id = await queue.send(self.route, "", keep_finished=60)
            await run_flow(self._site.client, self.route, self.id, until="packed", timeout=120)
        await queue.signal(self.route, self.id, "packed", "")

    async def finish(self, body: Body) -> QueueJobRecord:
        async with self._site.client.queue.consume(self.route, scoped(body)):
            return await run_flow(self._site.client, self.route, self.id, timeout=120)

    async def deliver(self, body: Body, seconds: float = 0, **options: Any) -> QueueJobRecord:
        """Returns the record after one delivery, in which time passes once the flow has stood still."""
        opened = asyncio.Event()

        async def handle(flow: Flow, job: QueueMessage) -> None:
            opened.set()
            await body(flow, job)

        async with self._site.client.queue.consume(self.route, scoped(handle), **options):
            await opened.wait()
            await after_requests(self._site)
            await self._site.pass_time(seconds)
        return await self._site.client.queue.get(self.route, self.id)


@pytest.fixture
def job(site: Site) -> Deploys:
    return Deploys(site)


def is_diverged(record: QueueJobRecord) -> bool:
    return (record.state, record.attempts, [wait.cause for wait in record.waits]) == ("delayed", 0, ["diverged"])


def divergences(site: Site) -> list[tuple[str, str, str | None]]:
    sent = [one for request in site.faults.tap.requests(wire.QUEUE_SETTLE) for one in request.settlements]
    return [(one.divergence.missing, one.divergence.called, one.reason) for one in sent if one.divergence]


# Diverging.


@pytest.mark.asyncio
async def test_a_renamed_step_fails_run_flow_and_a_rollback_continues_the_job(site: Site, job: Deploys) -> None:
    await job.begin(job.original)
    finishing = asyncio.create_task(job.finish(job.renamed))
    while not (divergences(site) or finishing.done()):
        await site.pass_time(1)
    with pytest.raises(FitzError, match=r"config\.invalid.* has diverged: .*charge") as raised:
        await finishing
    assert "pay" in raised.value.text
    assert f'step "charge" {defaults.FLOW_DIVERGED_MESSAGE}' in errors(site.faults, "handler_failed")[0]
    assert ((await job.finish(job.original)).state, job.effects) == ("completed", ["charge"])


@pytest.mark.asyncio
@pytest.mark.parametrize("how", ["return", "raise", "complete", "commit"])
async def test_a_run_that_ends_early_diverges_at_once(site: Site, job: Deploys, how: str) -> None:
    async def body(_: Flow, message: QueueMessage) -> None:
        if how == "raise":
            raise LookupError("no order")
        if how != "return":
            await (message.complete() if how == "complete" else message.commit(Commit()))

    await job.begin(job.original)
    assert is_diverged(await job.deliver(body))
    assert divergences(site) == [("charge", "", "LookupError: no order" if how == "raise" else None)]


@pytest.mark.asyncio
async def test_a_timeout_while_the_journal_holds_a_call_uses_no_attempt(site: Site, job: Deploys) -> None:
    await job.begin(job.original)
    assert is_diverged(await job.deliver(job.renamed, 1, timeout=1))
    assert divergences(site) == [("charge", "pay", None)]


@pytest.mark.asyncio
async def test_a_session_without_the_journal_gets_no_entry_and_no_divergence(site: Site, job: Deploys) -> None:
    async def body(flow: Flow, message: Any) -> None:
        message._reserved.session.capabilities &= ~Capability.FLOW_JOURNAL  # as after a failover to an older broker
        await job.step(flow, "charge")
        if len(job.effects) == 2:
            await flow.wait("packed", 0)

    await job.begin(job.original)
    record = await job.deliver(body)
    assert (record.attempts, outcomes(site.faults), divergences(site)) == (0, [(wire.QueueOutcome.SNOOZE, 5000)], [])
    assert (await site.finish(scoped(body))).state == "completed"
    assert [one.call is None for one in site.faults.tap.requests(wire.QUEUE_SET_STEP)] == [False, True]


@pytest.mark.asyncio
async def test_a_new_session_resends_the_entry_of_a_running_function(site: Site) -> None:
    reconnected = asyncio.Event()

    async def ship(message: Any) -> None:
        site.faults.clock.advance(1)
        await message._job.renewal.renewed.wait()  # the reservation is stored, and outlasts the session
        site.faults.tap.close()
        await reconnected.wait()

    async def body(flow: Flow, message: QueueMessage) -> None:
        await flow.step("charge", lambda: None)
        await flow.step("ship", partial(ship, message))

    async with running(site.client, scoped(body)) as run:
        await site.faults.reconnect()
        await after_requests(site)
        resent = [(one.name, one.call.follows) for one in site.faults.tap.requests(wire.QUEUE_STEPS)]
        reconnected.set()
        assert (resent, (await run.finished()).state) == ([("ship", "charge")], "completed")


# Timers and cancelled steps.


@pytest.mark.asyncio
async def test_a_timer_that_fires_in_a_slow_replay_does_not_change_the_branch(job: Deploys) -> None:
    async def body(timeout: float | None, flow: Flow, _: QueueMessage) -> None:
        try:
            async with asyncio.timeout(timeout):
                await job.step(flow, "charge")
        except TimeoutError:
            await job.step(flow, "refund")
        else:
            await job.step(flow, "ship")
        await flow.wait("packed")

    await job.begin(partial(body, None))
    assert is_diverged(await job.deliver(partial(body, 0), defaults.FLOW_PATIENCE))
    assert ((await job.finish(partial(body, None))).state, job.effects) == ("completed", ["charge", "ship"])


@pytest.mark.asyncio
async def test_a_cancelled_step_that_is_not_cancelled_again_diverges(site: Site, job: Deploys) -> None:
    async def body(cancels: bool, flow: Flow, _: QueueMessage) -> None:
        with suppress(TimeoutError):
            async with asyncio.timeout(None) as timer:

                async def ship() -> None:
                    job.effects.append("ship")
                    timer.reschedule(0 if cancels else None)
                    await hang()

                await flow.step("ship", ship)
        await flow.wait("packed")

    await job.begin(partial(body, True))
    assert is_diverged(await job.deliver(partial(body, False), defaults.FLOW_PATIENCE))
    assert (divergences(site), job.effects) == ([("packed", "ship", None)], ["ship"])


@pytest.mark.asyncio
async def test_a_value_that_follows_its_timer_goes_to_the_next_run(site: Site, job: Deploys) -> None:
    async def body(flow: Flow, _: QueueMessage) -> None:
        async def charge() -> None:
            timer.reschedule(0)
            with suppress(asyncio.CancelledError):
                await hang()
            job.effects.append("charge")

        try:
            async with asyncio.timeout(None) as timer:
                await flow.step("charge", charge)
        except TimeoutError:
            await job.step(flow, "apologize")
        else:
            await job.step(flow, "ship")

    assert ((await site.finish(scoped(body))).state, job.effects) == ("completed", ["charge", "ship"])


async def abandon_as_the_last_release(site: Site, job: Deploys) -> None:
    """Stores the failure that SDK 0.5.0 stored for a step that its handler had cancelled."""
    job.id = await site.client.queue.send(job.route, "", keep_finished=60)
    [message] = await site.client.queue.receive(job.route)
    failure = wire.QueueStepFailure(
        error_type="", reason="", timed_out=False, still_running=False, abandoned=True, ran_for=1000
    )
    request = wire.QueueFailStepRequest(
        route=job.route, message_id=job.id, token=message.reservation_token, name="ship", failure=failure
    )
    reserved: Any = getattr(message, "_reserved")  # noqa: B009
    await reserved.session.exchange(wire.QUEUE_FAIL_STEP, request)
    await message.release()


@pytest.mark.asyncio
async def test_a_step_that_the_last_release_has_abandoned_must_be_cancelled(site: Site, job: Deploys) -> None:
    async def body(flow: Flow, _: QueueMessage) -> None:
        shipping = asyncio.create_task(job.step(flow, "ship"))
        with suppress(StepFailed):  # neither this failure nor the refund waits for that step
            await flow.step("reserve", decline)
        await job.step(flow, "refund")
        shipping.cancel()

    await abandon_as_the_last_release(site, job)
    assert is_diverged(await job.deliver(lambda flow, _: job.step(flow, "ship"), defaults.FLOW_PATIENCE + 1))
    assert divergences(site) == [("ship", "ship", None)]
    assert ((await job.finish(body)).state, job.effects) == ("completed", ["refund"])


# Changed handlers.


@pytest.mark.asyncio
async def test_an_added_step_overtakes_a_result_that_waits_for_the_call_after_it(job: Deploys) -> None:
    async def body(added: bool, flow: Flow, _: QueueMessage) -> None:
        async def ship() -> None:
            if added:
                await job.step(flow, "scan", added=True)
            await job.step(flow, "ship")

        await asyncio.gather(job.step(flow, "charge"), ship())
        await flow.wait("packed")

    await job.begin(partial(body, False))
    assert ((await job.finish(partial(body, True))).state, job.effects) == ("completed", ["charge", "ship", "scan"])


@pytest.mark.asyncio
async def test_concurrent_branches_share_a_patch(site: Site, job: Deploys) -> None:
    answers: list[object] = []

    async def body(flow: Flow, _: QueueMessage) -> None:
        answers.append(await asyncio.gather(flow.patched("scan"), flow.patched("scan")))
        await job.step(flow, "charge")
        await flow.wait("packed", 600)
        answers.append(await flow.patched("scan"))

    await job.begin(job.original)
    await job.finish(body)
    await site.finish(scoped(body))
    assert answers == [[False, False], False, [True, True], [True, True], True]


@pytest.mark.asyncio
@pytest.mark.parametrize("call", ["removed", "added"])
async def test_an_invalid_argument_for_a_change_is_rejected(site: Site, call: str) -> None:
    async def body(flow: Any, _: QueueMessage) -> None:
        flow.removed(7 if call == "removed" else "scan")
        await flow.step("ship", hang, added="yes" if call == "added" else True)

    record = await site.finish(scoped(body))
    assert record.state == "dead" and ("added" if call == "added" else "a step's name") in record.last_error


# Exits.

EXITING_WORKER = """
import asyncio, sys, fitzwire

async def handle(job):
    async with job.flow() as flow:
        try:
            await flow.step("report", lambda: print("try") or sys.exit(2))
        except Exception:
            print("caught")

async def main():
    async with fitzwire.connect(sys.argv[1]) as client:
        await (await client.queue.consume(sys.argv[2], handle)).wait()

asyncio.run(main())
"""


def test_an_exit_in_a_step_ends_the_worker_and_uses_an_attempt(broker: dict[str, str]) -> None:
    with sync.connect(broker["tcp"]) as client:
        id = client.queue.send(jobs := route("queue"), "", max_attempts=1)
        command = [sys.executable, "-c", EXITING_WORKER, broker["tcp"], jobs]
        worker = subprocess.run(command, capture_output=True, text=True, timeout=120)
        record = client.queue.get(jobs, id)
    assert (worker.returncode, worker.stdout, record.state, record.last_error) == (2, "try\n", "dead", "SystemExit: 2")


@pytest.mark.parametrize("call", ["step", "step with a timeout", "send"])
def test_an_exit_in_a_blocking_function_fails_the_attempt_like_the_handlers_own(
    broker: dict[str, str], call: str
) -> None:
    seen: list[str] = []

    def report(*_: object) -> None:
        seen.append("try")
        sys.exit(2)

    def in_flow(message: sync.QueueMessage) -> None:
        with suppress(Exception), message.flow() as flow, suppress(Exception):
            if call == "send":
                flow.send("report", report)
            else:
                flow.step("report", report, timeout=None if call == "step" else 600)

    def outcome(handler: Callable[[sync.QueueMessage], None]) -> tuple[str, str]:
        with sync.connect(broker["tcp"]) as client, client.queue.consume(jobs := route("queue"), handler):
            record = client.queue.wait(jobs, client.queue.send(jobs, "", max_attempts=1), 60)
        return record.state, record.last_error

    assert outcome(in_flow) == outcome(report) == ("dead", "RuntimeError: it raised SystemExit(2)")
    assert seen == ["try", "try"]
