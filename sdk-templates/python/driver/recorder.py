"""Records what `fitzwire.otel` reports, with OpenTelemetry's SDK. Importing it sets the global providers."""

from __future__ import annotations

from typing import Any

from call import Result
from opentelemetry import metrics, trace
from opentelemetry.sdk.metrics import Counter, Histogram, MeterProvider
from opentelemetry.sdk.metrics.export import AggregationTemporality, InMemoryMetricReader
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter

from fitzwire.otel import Hooks

__all__ = ["Hooks", "read"]

SPANS = InMemorySpanExporter()
METRICS = InMemoryMetricReader({Counter: AggregationTemporality.DELTA, Histogram: AggregationTemporality.DELTA})
TRACERS = TracerProvider()
TRACERS.add_span_processor(SimpleSpanProcessor(SPANS))
trace.set_tracer_provider(TRACERS)
metrics.set_meter_provider(MeterProvider([METRICS]))


def read() -> Result:
    """Returns the result of `telemetry.read`."""
    spans = [describe_span(span) for span in SPANS.get_finished_spans()]
    SPANS.clear()
    data: Any = METRICS.get_metrics_data()
    collected: list[Any] = data.resource_metrics[0].scope_metrics[0].metrics if data else []
    points = [describe_point(metric, point) for metric in collected for point in metric.data.data_points]
    return {"spans": spans, "metrics": points}


def describe_span(span: Any) -> Result:
    return {
        "name": span.name,
        "kind": span.kind.name.lower(),
        "failed": not span.status.is_ok,
        "id": trace.format_span_id(span.context.span_id),
        "parent": trace.format_span_id(span.parent.span_id if span.parent else 0),
        "links": [trace.format_span_id(link.context.span_id) for link in span.links],
        "attributes": dict(span.attributes),
    }


def describe_point(metric: Any, point: Any) -> Result:
    buckets = getattr(point, "explicit_bounds", None)
    return {
        "name": metric.name,
        "unit": metric.unit,
        "description": metric.description,
        "attributes": dict(point.attributes),
        "value": point.value if buckets is None else point.count,
        "buckets": buckets,
    }
