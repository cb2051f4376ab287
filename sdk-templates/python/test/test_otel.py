"""Spans and metrics, with the OpenTelemetry SDK and a real broker."""

from __future__ import annotations

import asyncio
from collections import Counter
from typing import Any

import pytest
from opentelemetry import metrics, trace
from opentelemetry.sdk.metrics import MeterProvider
from opentelemetry.sdk.metrics.export import InMemoryMetricReader
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter
from test_durable import route

import fitzwire
import fitzwire.otel
import fitzwire.sync
from fitzwire.testing import ManualClock

SPANS, METRICS = InMemorySpanExporter(), InMemoryMetricReader()


@pytest.fixture(scope="module", autouse=True)
def providers() -> None:
    provider = TracerProvider()
    provider.add_span_processor(SimpleSpanProcessor(SPANS))
    trace.set_tracer_provider(provider)
    metrics.set_meter_provider(MeterProvider([METRICS]))


def take_spans() -> list[Any]:
    spans = list(SPANS.get_finished_spans())
    SPANS.clear()
    return spans


class Watching(fitzwire.otel.Hooks):
    """Lets a test wait for background work."""

    def __init__(self) -> None:
        super().__init__()
        self.background: set[str] = set()
        self.renewed = asyncio.Event()

    def begin(self, operation: fitzwire.OperationInfo) -> Any:
        if operation.background:
            self.background.add(operation.name)
        return super().begin(operation)

    def event(self, event: fitzwire.FitzEvent) -> None:
        super().event(event)
        if event.name == "fitz.lease.renewed":
            self.renewed.set()


@pytest.mark.asyncio
async def test_one_trace_runs_through_a_retry_a_call_and_a_stream(broker: dict[str, str]) -> None:
    jobs, service, log, fed = route("queue"), route("rpc"), route("stream"), route("queue")
    recorded = asyncio.Event()

    async def work(message: fitzwire.QueueMessage) -> None:
        if message.attempt == 1:
            raise LookupError("not yet")
        await client.rpc.call(service, "")

    async def answer(_: fitzwire.RpcRequest) -> None:
        await client.stream.append(log, fitzwire.StreamEntry(""))

    async def project(_: fitzwire.QueueMessage) -> None:
        with trace.get_tracer("test").start_as_current_span("own"):
            recorded.set()

    async with fitzwire.connect(f"tcp://{broker['tcp']}", hooks=fitzwire.otel.Hooks()) as client:
        await client.queue.configure(jobs, first_backoff=0.001)
        async with (
            client.queue.consume(jobs, work),
            client.rpc.serve(service, answer),
            client.stream.consume(log, fed, project, prefetch=4),
        ):
            take_spans()
            with trace.get_tracer("test").start_as_current_span("request"):
                id = await client.queue.send(jobs, "")
            await recorded.wait()
    spans = sorted(take_spans(), key=lambda span: span.start_time)
    names = {span.context.span_id: span.name for span in spans}
    send, process = f"fitz.queue.send {jobs}", f"fitz.queue.process {jobs}"
    assert len({span.context.trace_id for span in spans}) == 1
    assert [(span.name, span.kind.name, span.parent and names[span.parent.span_id]) for span in spans] == [
        ("request", "INTERNAL", None),
        (send, "PRODUCER", "request"),
        (process, "CONSUMER", send),
        (process, "CONSUMER", send),
        ("fitz.rpc.call", "CLIENT", process),
        ("fitz.rpc.process", "SERVER", "fitz.rpc.call"),
        ("fitz.stream.append", "PRODUCER", "fitz.rpc.process"),
        (f"fitz.queue.process {fed}", "CONSUMER", "fitz.stream.append"),
        ("own", "INTERNAL", f"fitz.queue.process {fed}"),
    ]
    host, _, port = broker["tcp"].partition(":")
    assert dict(spans[2].attributes) == {
        "messaging.system": "fitz",
        "messaging.operation.name": "queue.process",
        "messaging.operation.type": "process",
        "messaging.destination.name": jobs,
        "messaging.message.id": str(id),
        "messaging.fitz.message.attempt": 1,
        "server.address": host,
        "server.port": int(port),
        "error.type": "LookupError",
    }
    assert [span.status.is_ok for span in spans[2:4]] == [False, True]

    data: Any = METRICS.get_metrics_data()
    points = {one.name: one.data.data_points for one in data.resource_metrics[0].scope_metrics[0].metrics}
    assert sum(point.count for point in points["messaging.process.duration"]) >= 4
    for name in "messaging.process.duration", "messaging.client.operation.duration":
        routes = {point.attributes.get("messaging.destination.name") for point in points[name]}
        assert routes & {jobs, service, log} == {jobs}


@pytest.mark.asyncio
async def test_polls_and_renewals_make_no_spans(broker: dict[str, str]) -> None:
    jobs, log, keys, hooks, clock = route("queue"), route("stream"), route("kv"), Watching(), ManualClock()
    handling, proceed = asyncio.Queue[None](), asyncio.Event()

    async def work(_: fitzwire.QueueMessage) -> None:
        handling.put_nowait(None)
        await proceed.wait()

    async with fitzwire.connect(f"tcp://{broker['tcp']}", hooks=hooks, clock=clock) as client:
        await client.lease.acquire(route("lease"), ttl=3)
        await client.stream.append(log, fitzwire.StreamEntry(""))
        take_spans()
        async for _ in client.stream.follow(log):
            break
        await anext(client.kv.watch_prefix(keys, ""))
        async with client.queue.consume(jobs, work, concurrency=4):
            for _ in range(4):
                await client.queue.send(jobs, "")
                await handling.get()
            clock.advance(1.3)
            await hooks.renewed.wait()
            proceed.set()
        names = Counter(span.name for span in take_spans())
        assert names == {f"fitz.queue.send {jobs}": 4, f"fitz.queue.process {jobs}": 4}
    assert hooks.background >= {"queue.receive", "queue.keep", "queue.settle", "stream.read", "kv.changes"}


def test_the_blocking_client_continues_the_trace_of_its_caller(broker: dict[str, str]) -> None:
    service = route("rpc")

    def answer(_: fitzwire.sync.RpcRequest) -> str:
        return str(trace.get_current_span().get_span_context().trace_id)

    with fitzwire.sync.connect(f"tcp://{broker['tcp']}", hooks=fitzwire.otel.Hooks()) as client:
        with client.rpc.serve(service, answer), trace.get_tracer("test").start_as_current_span("request") as request:
            assert int(client.rpc.call(service, "")) == request.get_span_context().trace_id
        with pytest.raises(fitzwire.ConfigError):
            client.lease.query("lease://a/*/c")
    failed = take_spans()[-1]
    assert (failed.name, failed.attributes["error.type"]) == ("fitz.lease.query", "config.invalid")


@pytest.mark.asyncio
@pytest.mark.parametrize(
    ("returns", "complete_on_return", "error"),
    [(False, False, "TimeoutError"), (True, False, "TimeoutError"), (True, True, None)],
)
async def test_a_timeout_that_fails_a_job_fails_its_span(
    broker: dict[str, str], returns: bool, complete_on_return: bool, error: str | None
) -> None:
    jobs, clock, started = route("queue"), ManualClock(), asyncio.Event()

    async def work(_: fitzwire.QueueMessage) -> None:
        started.set()
        try:
            await asyncio.Event().wait()
        except asyncio.CancelledError:
            if not returns:
                raise

    async with fitzwire.connect(f"tcp://{broker['tcp']}", hooks=fitzwire.otel.Hooks(), clock=clock) as client:
        async with client.queue.consume(jobs, work, timeout=0.5, complete_on_return=complete_on_return):
            await client.queue.send(jobs, "")
            await started.wait()
            clock.advance(0.6)
    [span] = (span for span in take_spans() if span.name == f"fitz.queue.process {jobs}")
    assert (span.attributes.get("error.type"), span.status.is_ok) == (error, error is None)


@pytest.mark.asyncio
async def test_one_trace_runs_through_a_flow_whose_suspension_is_no_error(broker: dict[str, str]) -> None:
    orders, packing, ended = route("queue"), route("queue"), asyncio.Queue[None]()

    async def order(m: fitzwire.QueueMessage) -> None:
        entry = fitzwire.QueueEntry("")
        try:
            async with m.flow() as flow:
                await flow.step("charge", lambda: "paid")
                await flow.send("batch", lambda parent: client.queue.send_many(packing, [entry], parent=parent))
                await flow.send("commit", lambda p: client.commit(fitzwire.Commit().send(packing, entry, parent=p)))
                await flow.wait("commit")
        finally:
            ended.put_nowait(None)

    async with fitzwire.connect(f"tcp://{broker['tcp']}", hooks=fitzwire.otel.Hooks()) as client:
        take_spans()
        await client.queue.send(orders, "")
        async with client.queue.consume(orders, order):
            await ended.get()
            async with client.queue.consume(packing, lambda _: asyncio.sleep(0)):
                await ended.get()
        spans = take_spans()
    names = Counter(span.name for span in spans)
    assert names[f"fitz.queue.process {orders}"] == names[f"fitz.queue.process {packing}"] == 2
    assert len({span.context.trace_id for span in spans}) == 1
    assert [span.name for span in spans if not span.status.is_ok or span.events] == []


@pytest.mark.asyncio
async def test_an_option_leaves_the_route_out_of_span_names(broker: dict[str, str]) -> None:
    jobs, service, handled = route("queue"), route("rpc"), asyncio.Event()

    async def work(_: fitzwire.QueueMessage) -> None:
        await client.rpc.call(service, "")
        handled.set()

    async def answer(_: fitzwire.RpcRequest) -> None:
        pass

    async with (
        fitzwire.connect(broker["tcp"], hooks=fitzwire.otel.Hooks(omit_route_in_span_names=True)) as client,
        client.queue.consume(jobs, work),
        client.rpc.serve(service, answer),
    ):
        take_spans()
        await client.queue.send(jobs, "")
        await handled.wait()
    assert {span.name: span.attributes[fitzwire.Attribute.DESTINATION.value] for span in take_spans()} == {
        "fitz.queue.send": jobs,
        "fitz.queue.process": jobs,
        "fitz.rpc.call": service,
        "fitz.rpc.process": service,
    }
    recorded: Any = METRICS.get_metrics_data()
    assert jobs not in recorded.to_json()


@pytest.mark.asyncio
async def test_a_route_that_cannot_be_encoded_does_not_break_the_export_of_metrics(broker: dict[str, str]) -> None:
    jobs = route("queue")
    async with fitzwire.connect(broker["tcp"], hooks=fitzwire.otel.Hooks()) as client:
        with pytest.raises(fitzwire.FitzError):
            await client.queue.send(f"{jobs}\ud800", "")
    take_spans()
    recorded: Any = METRICS.get_metrics_data()
    assert f'"{jobs}?"' in recorded.to_json()


@pytest.mark.asyncio
async def test_each_try_of_a_step_has_a_span_under_its_run(broker: dict[str, str]) -> None:
    jobs, errors = route("queue"), [LookupError("not yet")]

    def mail() -> None:
        trace.get_tracer("test").start_span("smtp").end()
        if errors:
            raise errors.pop()

    async def work(message: fitzwire.QueueMessage) -> None:
        async with message.flow() as flow:
            await flow.step("mail", mail)
            await flow.sleep("pause", 0.05)

    take_spans()
    async with fitzwire.connect(broker["tcp"], hooks=[fitzwire.otel.Hooks()], random=lambda: 0) as client:
        async with client.queue.consume(jobs, work):
            await client.queue.wait(jobs, id := await client.queue.send(jobs, "", keep_finished=60), 30)
    spans = take_spans()
    run = next(one for one in spans if one.name == f"fitz.queue.process {jobs}")
    failed, passed = (one for one in spans if one.name == "fitz.step")
    assert failed.parent.span_id == passed.parent.span_id == run.context.span_id
    assert passed.kind is trace.SpanKind.INTERNAL
    assert [one.parent.span_id for one in spans if one.name == "smtp"] == [
        failed.context.span_id,
        passed.context.span_id,
    ]
    assert failed.attributes["error.type"] == "LookupError"
    assert dict(passed.attributes) == {
        "messaging.system": "fitz",
        "messaging.operation.name": "step",
        "messaging.destination.name": jobs,
        "messaging.message.id": str(id),
        "messaging.fitz.step.name": "mail",
        "messaging.fitz.step.try": 2,
    }


@pytest.mark.asyncio
async def test_the_metrics_of_jobs_name_their_queues_also_for_a_selector(broker: dict[str, str]) -> None:
    received, consumed, selector = (f"queue://otel/wildcard/{name}" for name in ("received", "consumed", "*"))

    async def work(_: fitzwire.QueueMessage) -> None:
        pass

    async with fitzwire.connect(broker["tcp"], hooks=fitzwire.otel.Hooks()) as client:
        await client.queue.send(received, "")
        (message,) = await client.queue.receive(selector)
        await message.complete()
        async with client.queue.consume(selector, work):
            await client.queue.wait(consumed, await client.queue.send(consumed, "", keep_finished=60), 30)
    data: Any = METRICS.get_metrics_data()
    routes = {
        metric.name: {point.attributes.get("messaging.destination.name") for point in metric.data.data_points}
        & {received, consumed, selector}
        for scope in data.resource_metrics[0].scope_metrics
        for metric in scope.metrics
    }
    assert routes["messaging.client.sent.messages"] == {received, consumed}
    assert routes["messaging.client.consumed.messages"] == {received, consumed}
    assert routes["messaging.process.duration"] == {consumed}
