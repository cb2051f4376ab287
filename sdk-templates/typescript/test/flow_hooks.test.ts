// Several hooks, the hook and span of a step, and the context of a failure's log line.
import assert from 'node:assert/strict';
import { AsyncLocalStorage } from 'node:async_hooks';
import { test } from 'node:test';
import { connect, type Hooks } from '@fitzwire/client';
import { openTelemetry } from '@fitzwire/client/otel';
import { queue } from '@fitzwire/client/queue';
import { runFlow } from '@fitzwire/client/testing';
import { metrics, SpanKind, SpanStatusCode, trace } from '@opentelemetry/api';
import { MeterProvider, MetricReader } from '@opentelemetry/sdk-metrics';
import { InMemorySpanExporter, NodeTracerProvider, SimpleSpanProcessor } from '@opentelemetry/sdk-trace-node';
import { connectWorker } from '../examples/hooks.js';
import { jobs, newRoute, operator, url } from './flow_shop.js';

const exporter = new InMemorySpanExporter();
new NodeTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] }).register();

test('hooks are called in their order, and what they return in the reverse order', async () => {
  const [route, calls] = [newRoute(), [] as string[]];
  const named = (name: string): Hooks => {
    const around = (hook: string) => () => {
      calls.push(`${name} ${hook}`);
      return () => void calls.push(`${name} ${hook} ends`);
    };
    const inject = (headers: object): void => void Object.assign(headers, { [name]: 'set' });
    const extract = () => async (handler: () => unknown) => {
      const ended = around('extract')();
      await handler();
      ended();
    };
    return { process: around('process'), step: around('step'), extract, inject };
  };
  await using client = await connect(url, { hooks: [named('a'), {}, named('b')] });
  const id = await queue(client).send(route, '', { keepFinishedMs: 60_000 });
  const consumer = await queue(client).consume(route, (job) =>
    job.flow((flow) => flow.step('pay', () => void calls.push(Object.keys(job.headers).join()))),
  );
  await jobs.wait(route, id, 30_000);
  await consumer.drain();
  const begins = ['process', 'extract', 'step'].flatMap((hook) => [`a ${hook}`, `b ${hook}`]);
  assert.deepEqual(calls, [...begins, 'a,b', ...begins.toReversed().map((call) => `${call} ends`)]);
});

test("each try of a step has a span under its run's, and a replayed step has none", async () => {
  const [route, lines] = [newRoute(), [] as string[]];
  await using client = await connectWorker(url, (line) => lines.push(line));
  const pay = (): void => {
    trace.getTracer('shop').startSpan('bank').end();
    if (lines.length === 0) throw new RangeError('busy');
  };
  await queue(client).consume(route, (job) => job.flow((flow) => flow.step('pay', pay).then(() => flow.wait('go'))));
  const id = await jobs.send(route, '');
  await runFlow(operator, route, id, { signals: { go: [null] } });
  await client.drain();

  assert.deepEqual(lines, ['pay, try 1: RangeError: busy', 'pay, try 2: done']);
  const spans = exporter.getFinishedSpans();
  const parentOf = (child: (typeof spans)[number]): string | undefined =>
    spans.find((span) => span.spanContext().spanId === child.parentSpanContext?.spanId)?.name;
  assert.deepEqual(spans.filter(({ name }) => name === 'bank').map(parentOf), ['fitz.step', 'fitz.step']);
  const steps = spans.filter(({ name }) => name === 'fitz.step');
  assert.deepEqual(
    steps.map((span) => [parentOf(span), span.kind, span.status.code]),
    [SpanStatusCode.ERROR, SpanStatusCode.UNSET].map((code) => [
      `fitz.queue.process ${route}`,
      SpanKind.INTERNAL,
      code,
    ]),
  );
  const names = ['messaging.fitz.step.name', 'messaging.fitz.step.try', 'messaging.message.id'];
  assert.deepEqual(
    steps.map(({ attributes }) => names.map((name) => attributes[name])),
    [1, 2].map((tries) => ['pay', tries, String(id)]),
  );
});

test("a handler's failure is logged in its context, before its hooks end", async (t) => {
  const [route, requests, seen] = [newRoute(), new AsyncLocalStorage<string | undefined>(), [] as unknown[]];
  const ended = Promise.withResolvers<void>();
  t.mock.method(console, 'error', () => seen.push(requests.getStore(), trace.getActiveSpan()?.isRecording()));
  const mine: Hooks = {
    extract: (headers) => (handler) => requests.run(headers.request, handler),
    process: () => () => {
      seen.push('ended');
      ended.resolve();
    },
  };
  await using client = await connect(url, { hooks: [openTelemetry(), mine] });
  await queue(client).consume(route, () => Promise.reject(new Error('out of stock')));
  await jobs.send(route, '', { headers: { request: 'r-7' }, maxAttempts: 1 });
  await ended.promise;
  assert.deepEqual(seen, ['r-7', true, 'ended']);
});

test("the metrics of a wildcard worker name each job's queue", async () => {
  const reader = new (class extends MetricReader {
    protected override async onShutdown(): Promise<void> {}
    protected override async onForceFlush(): Promise<void> {}
  })();
  metrics.setGlobalMeterProvider(new MeterProvider({ readers: [reader] }));
  const route = 'queue://scope/metered/mail';
  await using client = await connect(url, { hooks: openTelemetry() });
  await queue(client).consume('queue://scope/metered/*', () => {});
  await jobs.wait(route, await queue(client).send(route, '', { keepFinishedMs: 60_000 }), 30_000);
  const all = (await reader.collect()).resourceMetrics.scopeMetrics.flatMap((scope) => scope.metrics);
  for (const name of ['process.duration', 'client.consumed.messages', 'client.sent.messages']) {
    const points = all.find(({ descriptor }) => descriptor.name === `messaging.${name}`)?.dataPoints ?? [];
    const routes = points.map(({ attributes }) => attributes['messaging.destination.name']);
    assert.deepEqual(routes, [route], name);
  }
});
