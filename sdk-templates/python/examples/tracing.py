"""Hooks that connect the SDK to OpenTelemetry: a span for each operation, its duration, and counters of what happens.

The W3C trace context travels in the headers of queue messages, stream records and calls, so that a handler
continues the sender's trace.

Pass them to `fitzwire.connect(hooks=Tracing())`. The package opentelemetry-api is needed.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping

from opentelemetry import context, metrics, propagate, trace

import fitzwire
from fitzwire import Attribute, Metric


class Tracing(fitzwire.Hooks):
    def __init__(self) -> None:
        meter = metrics.get_meter("fitzwire")
        self._tracer = trace.get_tracer("fitzwire")
        self._duration = meter.create_histogram(Metric.OPERATION_DURATION, "s")
        self._counters = {
            "fitz.connected": meter.create_counter(Metric.RECONNECTS),
            "fitz.lease.renewed": meter.create_counter(Metric.LEASE_RENEWALS),
            "fitz.lease.lost": meter.create_counter(Metric.LEASE_LOST),
        }

    def begin(self, operation: fitzwire.OperationInfo) -> Callable[[BaseException | None], None]:
        host, _, port = operation.server.rpartition(":")
        about = {
            Attribute.SYSTEM: "fitz",
            Attribute.OPERATION: operation.name,
            Attribute.SERVER_ADDRESS: host,
            Attribute.SERVER_PORT: int(port),
        }
        span = self._tracer.start_span(f"fitz.{operation.name}", kind=trace.SpanKind.CLIENT, attributes={**about})
        span.set_attribute("fitz.route", operation.route)  # in spans only, there are too many for a metric
        began = time.perf_counter()
        sending = operation.name in ("queue.send", "queue.send_many", "stream.append", "commit")
        outer = context.attach(trace.set_span_in_context(span)) if sending else None  # for inject

        def end(error: BaseException | None) -> None:
            if outer is not None:
                context.detach(outer)
            failed = {}
            if error is not None:
                failed = {Attribute.ERROR_TYPE: getattr(error, "code", type(error).__name__)}
                span.set_attributes({**failed})
                span.set_status(trace.StatusCode.ERROR)
            span.end()
            self._duration.record(time.perf_counter() - began, {**about, **failed})

        return end

    def inject(self, headers: dict[str, str]) -> None:
        propagate.inject(headers)

    def extract(self, headers: Mapping[str, str]) -> Callable[[BaseException | None], None]:
        sender = propagate.extract(headers)
        span = self._tracer.start_span("fitz.process", sender, trace.SpanKind.CONSUMER)
        outer = context.attach(trace.set_span_in_context(span, sender))

        def end(error: BaseException | None) -> None:
            context.detach(outer)
            if error is not None:
                span.record_exception(error)
                span.set_status(trace.StatusCode.ERROR)
            span.end()

        return end

    def event(self, event: fitzwire.FitzEvent) -> None:
        counter = self._counters.get(event.name)
        if counter is not None and event.count != 1:  # the first session is no reconnect
            counter.add(1)
