/**
 * Traces and metrics for OpenTelemetry. It needs the package `@opentelemetry/api`, which is an optional peer.
 *
 * @module
 */

import {
  type Attributes,
  type Context,
  context,
  type Link,
  type MeterProvider,
  metrics,
  propagation,
  ROOT_CONTEXT,
  type Span,
  SpanKind,
  SpanStatusCode,
  trace,
} from '@opentelemetry/api';
import { codeOf } from './base/failures.js';
import { type Hooks, keepingLog, type OperationInfo, type ProcessInfo, withContext } from './base/telemetry.js';
import { reasonOf } from './base/thrown.js';
import { checkOptions } from './core/unknown.js';
import { routeBytesMax, sdkMetricRoutesMax } from './gen/bounds.js';
import { buckets, counters, histograms, spanRules } from './gen/conventions.js';
import { specVersion } from './gen/defaults.js';
import { Attribute, Metric, telemetrySystem } from './gen/telemetry.js';

/** The name of the tracer and the meter. */
const scope = '@fitzwire/client';

const kinds = {
  client: SpanKind.CLIENT,
  producer: SpanKind.PRODUCER,
  consumer: SpanKind.CONSUMER,
  server: SpanKind.SERVER,
};

const system = { [Attribute.system]: telemetrySystem };

/** Stands for the routes that metrics do not name. */
const otherRoutes = '_OTHER';

/** Options of `openTelemetry`. */
export interface OpenTelemetryOptions {
  /**
   * Leaves the route out of every span's name: `fitz.queue.send` instead of `fitz.queue.send queue://shop/jobs/mail`.
   * The route remains an attribute of the span, but is left out of metrics too. The default is false.
   */
  readonly omitRouteInSpanNames?: boolean | undefined;
}

/**
 * Returns the hooks that report a client to the global tracer provider, meter provider and propagator:
 * `connect(url, { hooks: openTelemetry() })`. Beside hooks of your own, pass a list: `[openTelemetry(), mine]`.
 *
 * Each operation of the program gets a span, and each handler runs inside a child of its sender's span. Each try
 * of a flow's step runs inside a child of that span. Polls and renewals get none. The SDK keeps logging trouble, as it does without hooks.
 */
export function openTelemetry(options: OpenTelemetryOptions = {}): Hooks {
  checkOptions(options, ['omitRouteInSpanNames']);
  const { omitRouteInSpanNames = false } = options;
  const instruments = currentInstruments();
  // By an operation, and by the headers of a job or call: what `inject` and `extract` know it by.
  const contexts = new WeakMap<object, Context>();
  const metricRoutes = new Set<string>();

  /** Returns the route that is in the span's name and in the metrics, or an empty string. */
  function namedRoute({ name, route }: OperationInfo | ProcessInfo): string {
    return spanRules[name]?.routeInName && !omitRouteInSpanNames && route ? String(route) : '';
  }

  /** Returns the attributes of metrics. Their routes are limited, because each adds series that are never removed. */
  function metricAttributes(info: OperationInfo | ProcessInfo, error: unknown): Attributes {
    const attributes = attributesOf(info, error);
    const route = namedRoute(info);
    if (route === '') return attributes;
    if (metricRoutes.size < sdkMetricRoutesMax && route.length <= routeBytesMax) metricRoutes.add(route);
    return { ...attributes, [Attribute.destination]: metricRoutes.has(route) ? route : otherRoutes };
  }

  /** Adds the messages of an operation or a handler to its counter, if it has one. */
  function countMessages(info: OperationInfo | ProcessInfo, messages: number | undefined, error: unknown): void {
    const counter = instruments().counters.get(spanRules[info.name]?.counter ?? '');
    if (messages) counter?.add(messages, metricAttributes(info, error));
  }

  /** Counts an operation's messages. Received jobs count for their own queues, and not for a selector. */
  function countOperation(operation: OperationInfo, error: unknown): void {
    if (operation.receivedRoutes === undefined) return countMessages(operation, operation.messages, error);
    const counts = new Map<string, number>();
    for (const route of operation.receivedRoutes) counts.set(route, (counts.get(route) ?? 0) + 1);
    for (const [route, messages] of counts) countMessages({ ...operation, route }, messages, error);
  }

  /** Starts a span, and returns it with the function that ends it and records its duration in a histogram. */
  function start(info: OperationInfo | ProcessInfo, parent: Context, histogram: string, links: Link[] = []) {
    const rule = spanRules[info.name];
    const route = namedRoute(info);
    const name = `${telemetrySystem}.${info.name}${route ? ` ${route}` : ''}`;
    const attributes = { ...attributesOf(info), ...identityOf(info) };
    const options = { kind: kinds[rule?.kind ?? 'client'], attributes, links };
    const span = trace.getTracer(scope, specVersion).startSpan(name, options, parent);
    const began = performance.now();
    const end = (error: unknown): void => {
      if (error !== undefined) markFailed(span, error);
      const seconds = (performance.now() - began) / 1000;
      instruments().histograms.get(histogram)?.record(seconds, metricAttributes(info, error));
      span.end();
    };
    return { span, within: trace.setSpan(parent, span), end };
  }

  return {
    begin(operation) {
      const count = (error?: unknown): void => countOperation(operation, error);
      if (operation.background) return count;
      const { span, within, end } = start(operation, context.active(), Metric.operationDuration);
      contexts.set(operation, within);
      return (error) => {
        if (spanRules[operation.name]?.batch) span.setAttribute(Attribute.batchCount, operation.messages ?? 0);
        // Before version 1.9 of OpenTelemetry's API, a span that has started takes no links.
        if (operation.receivedHeaders) span.addLinks?.(operation.receivedHeaders.flatMap(linksTo));
        count(error);
        end(error);
      };
    },
    inject(headers, operation) {
      propagation.inject(contexts.get(operation) ?? context.active(), headers);
    },
    process(info) {
      // Not the active context, which is that of whoever connected or started the consumer.
      const sender = propagation.extract(ROOT_CONTEXT, info.headers);
      const links = info.name === 'queue.process' ? linksTo(info.headers) : [];
      const { within, end } = start(info, sender, Metric.processDuration, links);
      contexts.set(info.headers, within);
      return (error) => {
        countMessages(info, 1, error);
        end(error);
      };
    },
    extract(headers) {
      const within = contexts.get(headers) ?? propagation.extract(ROOT_CONTEXT, headers);
      contexts.delete(headers);
      return (handler) => context.with(within, handler);
    },
    step({ route, messageId, step, try: tries }) {
      const attributes = {
        ...system,
        [Attribute.operation]: 'step',
        [Attribute.destination]: route,
        [Attribute.messageId]: String(messageId),
        [Attribute.stepName]: step,
        [Attribute.stepTry]: tries,
      };
      const options = { kind: SpanKind.INTERNAL, attributes };
      const span = trace.getTracer(scope, specVersion).startSpan(`${telemetrySystem}.step`, options);
      const end = (error?: unknown): void => {
        if (error !== undefined) markFailed(span, error);
        span.end();
      };
      return withContext(end, (fn) => context.with(trace.setSpan(context.active(), span), fn));
    },
    event: keepingLog(({ name, count = 0 }) => {
      const add = (metric: string, amount = 1) => instruments().counters.get(metric)?.add(amount, system);
      if (name === 'fitz.connected' && count > 1) add(Metric.reconnects);
      if (name === 'fitz.lease.renewed') add(Metric.leaseRenewals);
      if (name === 'fitz.lease.lost') add(Metric.leaseLost);
      if (name === 'fitz.subscription.lost') add(Metric.subscriptionDropped, count);
    }),
  };
}

/** Returns the link to the span that sent these headers, or none if they have no trace context. */
function linksTo(headers: ProcessInfo['headers']): Link[] {
  const sender = trace.getSpanContext(propagation.extract(ROOT_CONTEXT, headers));
  return sender === undefined ? [] : [{ context: sender }];
}

function instrumentsOf(provider: MeterProvider) {
  const meter = provider.getMeter(scope, specVersion);
  const advice = { explicitBucketBoundaries: [...buckets] };
  return {
    provider,
    histograms: new Map(
      histograms.map(({ name, ...rest }) => [name, meter.createHistogram(name, { ...rest, advice })]),
    ),
    counters: new Map(counters.map(({ name, ...rest }) => [name, meter.createCounter(name, rest)])),
  };
}

/** Follows the global provider, because instruments that were made before its registration would record nothing. */
function currentInstruments(): () => ReturnType<typeof instrumentsOf> {
  let instruments = instrumentsOf(metrics.getMeterProvider());
  return () => {
    const provider = metrics.getMeterProvider();
    if (provider !== instruments.provider) instruments = instrumentsOf(provider);
    return instruments;
  };
}

/** Returns the attributes that spans and metrics share. A cluster is named by its first address. */
function attributesOf({ name, server }: OperationInfo | ProcessInfo, error?: unknown): Attributes {
  const [first = ''] = server.split(',');
  const [, host = first, port] = /^\[?([^\]/]+)\]?:(\d+)$/.exec(first) ?? []; // a Unix socket has no port
  const type = spanRules[name]?.type;
  return {
    ...system,
    [Attribute.operation]: name,
    ...(type && { [Attribute.operationType]: type }),
    [Attribute.serverAddress]: host,
    ...(port && { [Attribute.serverPort]: Number(port) }),
    ...(error !== undefined && { [Attribute.errorType]: errorTypeOf(error) }),
  };
}

/** Returns the attributes that identify what a span works on. */
function identityOf({
  route,
  messageId,
  attempt,
}: Pick<ProcessInfo, 'route'> & Partial<Pick<ProcessInfo, 'messageId' | 'attempt'>>): Attributes {
  return {
    ...(route && { [Attribute.destination]: route }),
    ...(messageId !== undefined && { [Attribute.messageId]: String(messageId), [Attribute.attempt]: attempt }),
  };
}

function errorTypeOf(error: unknown): string {
  if (!(error instanceof Error)) return '_OTHER';
  // A subclass inherits the name `Error` unless it sets its own.
  return codeOf(error) ?? ((error.name === 'Error' && error.constructor.name) || error.name);
}

function markFailed(span: Span, error: unknown): void {
  span.setAttribute(Attribute.errorType, errorTypeOf(error));
  span.setStatus({ code: SpanStatusCode.ERROR, message: reasonOf(error) });
}
