// Records what the OpenTelemetry hooks report, with OpenTelemetry's SDK. Only the driver for Node loads this module.
import { openTelemetry } from '@fitzwire/client/otel';
import { INVALID_SPANID, metrics, SpanKind, SpanStatusCode } from '@opentelemetry/api';
import { AggregationTemporality, MeterProvider, type MetricData, MetricReader } from '@opentelemetry/sdk-metrics';
import {
  InMemorySpanExporter,
  NodeTracerProvider,
  type ReadableSpan,
  SimpleSpanProcessor,
} from '@opentelemetry/sdk-trace-node';
import type { Result } from './call.js';
import type { Recorder } from './driver.js';

class Collector extends MetricReader {
  protected override async onShutdown(): Promise<void> {}
  protected override async onForceFlush(): Promise<void> {}
}

const exporter = new InMemorySpanExporter();
const collector = new Collector({ aggregationTemporalitySelector: () => AggregationTemporality.DELTA });
new NodeTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] }).register();
metrics.setGlobalMeterProvider(new MeterProvider({ readers: [collector] }));

export const recorder: Recorder = {
  hooks: openTelemetry,
  async read() {
    const { scopeMetrics } = (await collector.collect()).resourceMetrics;
    const spans = exporter.getFinishedSpans().map(describeSpan);
    exporter.reset();
    return { spans, metrics: scopeMetrics.flatMap((scope) => scope.metrics).flatMap(describePoints) };
  },
};

function describeSpan(span: ReadableSpan): Result {
  return {
    name: span.name,
    kind: SpanKind[span.kind].toLowerCase(),
    failed: span.status.code === SpanStatusCode.ERROR,
    id: span.spanContext().spanId,
    parent: span.parentSpanContext?.spanId ?? INVALID_SPANID,
    links: span.links.map(({ context }) => context.spanId),
    attributes: span.attributes,
  };
}

function describePoints({ descriptor: { name, unit, description }, dataPoints }: MetricData): Result[] {
  return dataPoints.map(({ attributes, value }) => ({
    name,
    unit,
    description,
    attributes,
    value: typeof value === 'number' ? value : value.count,
    buckets: typeof value !== 'number' && 'buckets' in value ? value.buckets.boundaries : undefined,
  }));
}
