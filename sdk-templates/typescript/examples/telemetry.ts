// Connects a client to OpenTelemetry: a span and a duration for each operation, counters for what happens in the
// background, and trace context from the sender of a queue message, stream record or RPC call to its handler.

import {
  Attribute,
  connect,
  FitzError,
  type Hooks,
  Metric,
  type OperationInfo,
  telemetrySystem,
} from '@fitzwire/client';
import {
  type Attributes,
  context,
  metrics,
  propagation,
  ROOT_CONTEXT,
  type Span,
  SpanKind,
  SpanStatusCode,
  trace,
} from '@opentelemetry/api';

const tracer = trace.getTracer('fitz');
const meter = metrics.getMeter('fitz');
const duration = meter.createHistogram(Metric.operationDuration, { unit: 's' });
const lost = meter.createCounter(Metric.leaseLost);
const reconnects = meter.createCounter(Metric.reconnects);
const spans = new WeakMap<OperationInfo, Span>();

const hooks: Hooks = {
  begin(operation) {
    const { name, route, server } = operation;
    const attributes: Attributes = {
      [Attribute.system]: telemetrySystem,
      [Attribute.operation]: name,
      [Attribute.serverAddress]: server,
    };
    const began = performance.now();
    const span = tracer.startSpan(`${telemetrySystem}.${name}`, { kind: SpanKind.CLIENT, attributes });
    span.setAttribute('fitz.route', route); // of the span only: a metric with it would have a series for each route
    spans.set(operation, span);
    return (error) => {
      if (error !== undefined) {
        attributes[Attribute.errorType] = error instanceof FitzError ? error.code : 'cancelled';
        span.setStatus({ code: SpanStatusCode.ERROR });
      }
      duration.record((performance.now() - began) / 1000, attributes);
      span.end();
    };
  },
  inject(headers, operation) {
    const span = spans.get(operation);
    if (span !== undefined) propagation.inject(trace.setSpan(context.active(), span), headers); // W3C traceparent
  },
  extract: (headers) => (handler) => context.with(propagation.extract(ROOT_CONTEXT, headers), handler),
  event({ name, route, error, count = 0 }) {
    if (name === 'fitz.queue.handler_failed') console.error(name, route, error); // an event hook replaces the SDK's log
    if (name === 'fitz.lease.lost') lost.add(1);
    if (name === 'fitz.connected' && count > 1) reconnects.add(1);
  },
};

await using client = await connect(undefined, { hooks });
await client.lease.run('lease://acme/renderers/1', { ttlMs: 30_000 }, (lease) => console.log('holding', lease.route));
