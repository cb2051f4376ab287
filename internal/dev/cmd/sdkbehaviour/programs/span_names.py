"""Prints the whole names of a job's spans, as the filter of a dashboard matches them."""

import asyncio

from opentelemetry import trace
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter

import fitzwire
import fitzwire.otel

MAIL = "queue://acme/shop/mail"


async def main() -> None:
    handled = asyncio.Event()

    async def deliver(message: fitzwire.QueueMessage) -> None:
        handled.set()

    hooks = fitzwire.otel.Hooks()
    async with fitzwire.connect(hooks=hooks) as client:
        await client.queue.send(MAIL, "welcome")
        for job in await client.queue.receive(MAIL):
            await job.complete()
        await client.queue.send_many(MAIL, [fitzwire.QueueEntry("reminder")])
        async with client.queue.consume(MAIL, deliver):
            await handled.wait()


exporter = InMemorySpanExporter()
provider = TracerProvider()
provider.add_span_processor(SimpleSpanProcessor(exporter))
trace.set_tracer_provider(provider)
asyncio.run(main())
print(*sorted({span.name for span in exporter.get_finished_spans()}), sep="\n")
