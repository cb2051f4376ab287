"""The examples of flows and the test kit that runs them (Q-179), with a real broker."""

from __future__ import annotations

import sys
from collections.abc import AsyncIterator, Awaitable, Callable
from datetime import timedelta
from functools import partial
from pathlib import Path
from typing import Any

import pytest
import pytest_asyncio
from test_durable import route

import fitzwire
from fitzwire import Client, FinalError, QueueJobRecord, QueueMessage, sync, typed
from fitzwire.testing import BrokerProcess, run_flow
from fitzwire.testing import sync as blocking_kit

sys.path.append(str(Path(__file__).resolve().parents[1] / "examples"))

import flow_lives_test
import flow_samples as samples
import flow_test
import guide_flow
from flow_samples import Decision, Turn


class FakeApp:
    """Records its calls, and gives planned answers."""

    def __init__(self) -> None:
        self.calls: list[str] = []
        self.answers: dict[str, list[object]] = {}

    def __getattr__(self, name: str) -> Any:
        async def call(*args: object) -> object:
            self.calls.append(" ".join([name, *map(str, args)]))
            answer = self.answers[name].pop(0) if name in self.answers else None
            if isinstance(answer, Exception):
                raise answer
            return answer

        return call


class Site:
    def __init__(self, client: Client) -> None:
        self.client, self.route = client, route("queue")
        self.app: Any = FakeApp()

    async def run(self, handler: Callable[[QueueMessage], Awaitable[object]], **options: Any) -> QueueJobRecord:
        async with self.client.queue.consume(self.route, handler):
            id = await self.client.queue.send(self.route, "job")
            return await run_flow(self.client, self.route, id, timeout=300, **options)

    async def calls_of(self, sample: Callable[[Any, QueueMessage], Awaitable[None]], **signals: Any) -> list[str]:
        assert (await self.run(partial(sample, self.app), signals=signals)).state == "completed"
        return self.app.calls


@pytest_asyncio.fixture
async def site(broker: dict[str, str]) -> AsyncIterator[Site]:
    async with fitzwire.connect(broker["tcp"]) as client:
        yield Site(client)


@pytest.mark.asyncio
async def test_the_order_is_refunded_without_an_approval(site: Site, capsys: pytest.CaptureFixture[str]) -> None:
    await guide_flow.start_workers(site.client)
    id = await site.client.queue.send(guide_flow.ORDERS, '["tea"]')
    assert (await run_flow(site.client, guide_flow.ORDERS, id)).state == "completed"
    await guide_flow.place_order(site.client)
    printed = "charged for tea|refunded charge-1|charged for tea,cups|shipped label-tea, label-cups"
    assert capsys.readouterr().out.splitlines() == [*printed.split("|"), "the order is completed"]


@pytest.mark.asyncio
async def test_the_fallback_charges_one_provider(site: Site) -> None:
    site.app.answers["charge"] = [FinalError("declined"), "receipt-2"]
    assert await site.calls_of(samples.fallback) == ["charge card", "charge invoice"]


@pytest.mark.asyncio
@pytest.mark.parametrize(
    ("sample", "signals", "call"),
    [
        (samples.approval, {"approved": [Decision("ada")]}, "publish ada"),
        (samples.approval, {}, "archive no answer"),
        (samples.review, {"approved": [{"by": "ada"}]}, "publish ada"),
        (samples.review, {"rejected": [Decision("bob")], "approved": [Decision("ada")]}, "archive rejected by bob"),
        (samples.review, {}, "archive no answer"),
    ],
)
async def test_a_decision_or_its_timeout(site: Site, sample: Any, signals: dict[str, list[object]], call: str) -> None:
    assert await site.calls_of(sample, **signals) == [call]


@pytest.mark.asyncio
@pytest.mark.parametrize("sample", [samples.newsletter, samples.in_parallel])
async def test_three_people_get_one_mail_each(site: Site, sample: Any) -> None:
    assert sorted(await site.calls_of(sample)) == ["mail ann", "mail bob", "mail cy"]


@pytest.mark.asyncio
async def test_polling_asks_until_the_export_is_done(site: Site) -> None:
    site.app.answers["export_status"] = ["pending", "pending", "done"]
    assert await site.calls_of(samples.polling) == ["export_status"] * 3 + ["mail owner"]


@pytest.mark.asyncio
async def test_a_thousand_children_are_summed(site: Site) -> None:
    async def count(page: int, _: QueueMessage) -> int:
        return page

    async with typed.Queue(site.client, samples.PAGES, int, int).consume(count, concurrency=50):
        assert (await site.run(partial(samples.fan_out, site.client))).result == b"499500"


@pytest.mark.asyncio
async def test_the_cart_gets_each_signal(site: Site) -> None:
    assert (await site.run(samples.cart, signals={"item": ["tea", "cups", "tea"]})).result == b"tea,cups,tea"


@pytest.mark.asyncio
@pytest.mark.parametrize(("signal", "cleanup"), [("cancel", ["release seat-7"]), ("paid", [])])
async def test_a_booking_that_is_called_off_is_released(site: Site, signal: str, cleanup: list[str]) -> None:
    site.app.answers["reserve"] = ["seat-7"]
    assert await site.calls_of(samples.booking, **{signal: [None]}) == ["reserve", *cleanup]


@pytest.mark.asyncio
async def test_a_step_is_tried_again(site: Site) -> None:
    site.app.answers["charge"] = [ConnectionError("503"), "receipt"]
    record = await site.run(partial(samples.retries, site.app))
    assert (record.result, record.attempts, site.app.calls) == (b"receipt", 0, ["charge card"] * 2)


@pytest.mark.asyncio
async def test_new_code_continues_a_flow_that_can_be_queried(site: Site) -> None:
    id = (await site.run(partial(samples.checkout_v1, site.app), until="packed")).id
    assert await samples.progress_of(site.client, site.route, id) == {"charge": "done", "packed": "open"}
    async with site.client.queue.consume(site.route, partial(samples.checkout_v2, site.app)):
        assert (await run_flow(site.client, site.route, id, signals={"packed": [None]})).state == "completed"
    assert site.app.calls == ["charge card", "check_fraud", "mail customer"]


@pytest.mark.asyncio
async def test_the_agent_takes_each_turn_once(site: Site) -> None:
    site.app.answers = {"think": [Turn(tool="search"), Turn(answer="41"), Turn(answer="42")], "use_tool": ["found"]}
    calls = await site.calls_of(samples.agent, question=["sure?"])
    assert calls == [
        "think ['job']",
        "use_tool search",
        "think ['job', 'found']",
        "think ['job', 'found', '41', 'sure?']",
    ]


def test_the_examples_of_tests_pass(binary: Path) -> None:
    with BrokerProcess(binary=binary) as broker:
        flow_test.test_a_trial_ends_with_a_plan_or_is_closed(broker)
        flow_test.test_a_waiting_trial_survives_the_deploy(broker)
        flow_test.test_a_failed_shipment_is_cancelled_and_refunded(broker)


@pytest.mark.parametrize("name", [name for name in vars(flow_lives_test) if name.startswith("test_")])
def test_the_examples_of_long_lives_pass(binary: Path, name: str) -> None:
    with BrokerProcess(binary=binary) as broker:
        getattr(flow_lives_test, name)(broker)


@pytest.mark.asyncio
async def test_the_kit_drives_children_and_does_not_end_the_wait_for_them(site: Site) -> None:
    children = route("queue")

    async def parent(job: QueueMessage) -> None:
        async with job.flow() as flow:
            await flow.send("child", lambda parent: site.client.queue.send(children, "", delay=3600, parent=parent))
            answer = await flow.first(["child", "cancel"], timedelta(days=1))
            job.set_result(f"{answer and answer.name} {(await flow.results('child'))[0].result}")

    async with site.client.queue.consume(children, flow_test.trial):
        assert (await site.run(parent, signals={"plan": ["pro"]})).result == b"child pro"


@pytest.mark.asyncio
async def test_the_kit_says_what_a_stuck_flow_waits_for(site: Site) -> None:
    children = route("queue")

    async def parent(job: QueueMessage) -> None:
        async with job.flow() as flow:
            await flow.send("child", lambda parent: site.client.queue.send(children, "", parent=parent))
            await flow.wait("child")

    id = (await site.run(parent, until="child")).id
    with pytest.raises(TimeoutError, match=f'is blocked and waits for step "child"; job \\d+ of {children} is ready'):
        await run_flow(site.client, site.route, id, timeout=0.05)


@pytest.mark.asyncio
async def test_the_kit_reports_a_misspelled_signal(site: Site) -> None:
    report = r"the signals \['aproved'\] were not used: the flow waited for \['approved', 'rejected'\]"
    with pytest.raises(fitzwire.FitzError, match=f"is completed; {report}"):
        await site.calls_of(samples.review, aproved=[Decision("ada")])

    async def patient(job: QueueMessage) -> None:
        async with job.flow() as flow:
            await flow.first(["approved", "rejected"])

    id = (await site.run(patient, until="approved")).id
    with pytest.raises(TimeoutError, match=report):
        await run_flow(site.client, site.route, id, signals={"aproved": [1]}, timeout=0.5)


@pytest.mark.asyncio
async def test_the_kit_accepts_a_signal_for_a_branch_that_is_not_taken(site: Site) -> None:
    assert await site.calls_of(samples.review, rejected=[Decision("bob")], address=[1]) == ["archive rejected by bob"]


def test_the_blocking_kit_skips_a_backoff_and_sends_signals(broker: dict[str, str]) -> None:
    def handle(job: sync.QueueMessage) -> None:
        if job.last_error == "":
            return job.retry("not yet", delay=3600)
        with job.flow() as flow:
            job.set_result(str(flow.wait("go")))

    with sync.connect(broker["tcp"]) as client, client.queue.consume(jobs := route("queue"), handle):
        record = blocking_kit.run_flow(client, jobs, client.queue.send(jobs, ""), signals={"go": [1]})
    assert record.result == b"FlowSignal(name='go', value=1)"
