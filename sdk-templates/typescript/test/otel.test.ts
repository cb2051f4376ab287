// The OpenTelemetry hooks, with the real OpenTelemetry SDK and the real broker.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { after, beforeEach, test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { connect, type Hooks } from '@fitzwire/client';
import { Commit } from '@fitzwire/client/commit';
import { kv } from '@fitzwire/client/kv';
import { openTelemetry } from '@fitzwire/client/otel';
import { type ConsumeOptions, type QueueHandler, queue } from '@fitzwire/client/queue';
import { rpc } from '@fitzwire/client/rpc';
import { stream } from '@fitzwire/client/stream';
import { metrics, SpanKind, SpanStatusCode, trace } from '@opentelemetry/api';
import { MeterProvider, MetricReader } from '@opentelemetry/sdk-metrics';
import { InMemorySpanExporter, NodeTracerProvider, SimpleSpanProcessor } from '@opentelemetry/sdk-trace-node';
import { Deferred } from '../src/base/clock.js';
import { startBroker } from './fitzd.js';

const broker = await startBroker('fitzd');
after(() => broker.stop());
const url = `fitz://${broker.addresses.tcp}`;

const exporter = new InMemorySpanExporter();
new NodeTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] }).register();
beforeEach(() => exporter.reset());

const names = (): string[] =>
  exporter
    .getFinishedSpans()
    .map(({ name }) => name)
    .sort();

class Collector extends MetricReader {
  protected override async onShutdown(): Promise<void> {}
  protected override async onForceFlush(): Promise<void> {}
}

test('one trace runs from a producer through a retry, a call and a stream consumer', async (t) => {
  const logged = t.mock.method(console, 'error', () => {});
  await using client = await connect(url, { hooks: openTelemetry() });
  const [orders, price, log] = ['queue://otel/shop/orders', 'rpc://otel/shop/price', 'stream://otel/shop/events'];
  const invoiced = new Deferred<void>();
  await queue(client).configure(orders, { firstBackoffMs: 1 });
  await rpc(client).serve(price, () => '6');
  await stream(client).consume(log, 'queue://otel/shop/invoices', () => {
    trace.getTracer('shop').startSpan('invoice').end();
    invoiced.resolve();
  });
  await queue(client).consume(orders, async ({ attempt }) => {
    if (attempt === 1) throw new RangeError('out of stock');
    await stream(client).append(log, [{ body: await rpc(client).call(price, '') }]);
  });
  exporter.reset();
  const id = await queue(client).send(orders, 'tea');
  await invoiced.promise;
  await client.drain();

  const spans = exporter.getFinishedSpans();
  const edges = spans.map(({ name, kind, parentSpanContext }) => {
    const parent = spans.find((span) => span.spanContext().spanId === parentSpanContext?.spanId);
    return `${parent?.name ?? 'root'} > ${name} ${SpanKind[kind]}`.replace(/fitz\.|queue:\/\/otel\/shop\//g, '');
  });
  assert.deepEqual(edges.sort(), [
    'queue.process invoices > invoice INTERNAL',
    'queue.process orders > rpc.call CLIENT',
    'queue.process orders > stream.append PRODUCER',
    'queue.send orders > queue.process orders CONSUMER',
    'queue.send orders > queue.process orders CONSUMER',
    'root > queue.send orders PRODUCER',
    'rpc.call > rpc.process SERVER',
    'stream.append > queue.process invoices CONSUMER',
  ]);
  assert.equal(new Set(spans.map((span) => span.spanContext().traceId)).size, 1);
  const failed = spans.filter(({ status }) => status.code === SpanStatusCode.ERROR).map(({ attributes }) => attributes);
  assert.deepEqual(failed, [
    {
      'messaging.system': 'fitz',
      'messaging.operation.name': 'queue.process',
      'messaging.operation.type': 'process',
      'messaging.destination.name': orders,
      'messaging.message.id': String(id),
      'messaging.fitz.message.attempt': 1,
      'server.address': new URL(url).hostname,
      'server.port': Number(new URL(url).port),
      'error.type': 'RangeError',
    },
  ]);
  assert.match(logged.mock.calls[0]?.arguments[0], /queue handler failed.*out of stock/);
});

test('four jobs are eight spans, and their metrics name the queue', async (t) => {
  await using client = await connect(url, { hooks: openTelemetry() });
  const collector = new Collector();
  metrics.setGlobalMeterProvider(new MeterProvider({ readers: [collector] })); // later than the hooks
  t.after(() => metrics.disable());
  const route = 'queue://otel/shop/four';
  for (const size of [0, 1, 2, 100_000]) await queue(client).send(route, new Uint8Array(size));
  let handled = 0;
  const consumer = await queue(client).consume(route, () => void (++handled === 4 && consumer.drain()));
  await consumer.wait();
  const four = (name: string): string[] => Array(4).fill(`${name} ${route}`);
  assert.deepEqual(names(), [...four('fitz.queue.process'), ...four('fitz.queue.send')]);
  const recorded = (await collector.collect()).resourceMetrics.scopeMetrics.flatMap((scope) => scope.metrics);
  const counts = recorded.map(({ descriptor, dataPoints }) => [
    descriptor.name,
    ...dataPoints.map(({ value }) => (typeof value === 'number' ? value : value.count)),
  ]);
  assert.deepEqual(counts.sort(), [
    ['messaging.client.consumed.messages', 4],
    ['messaging.client.operation.duration', 4],
    ['messaging.client.sent.messages', 4],
    ['messaging.process.duration', 4],
  ]);
  for (const { dataPoints } of recorded) assert.equal(dataPoints[0]?.attributes['messaging.destination.name'], route);
  assert.doesNotMatch(JSON.stringify(recorded), /message\.id/);
});

test('jobs that a wildcard has received count for their own queues', async (t) => {
  const collector = new Collector();
  metrics.setGlobalMeterProvider(new MeterProvider({ readers: [collector] }));
  t.after(() => metrics.disable());
  await using client = await connect(url, { hooks: openTelemetry() });
  const [mail, print] = ['queue://otel/wild/mail', 'queue://otel/wild/print'];
  for (const route of [mail, mail, print]) await queue(client).send(route, '');
  assert.equal((await queue(client).receive('queue://otel/wild/*', { count: 3 })).length, 3);
  const recorded = (await collector.collect()).resourceMetrics.scopeMetrics.flatMap((scope) => scope.metrics);
  const consumed = recorded.find(({ descriptor }) => descriptor.name === 'messaging.client.consumed.messages');
  const counts = consumed?.dataPoints.map(({ attributes, value }) => [attributes['messaging.destination.name'], value]);
  assert.deepEqual(counts?.sort(), [
    [mail, 2],
    [print, 1],
  ]);
});

test('omitRouteInSpanNames leaves the route in the attributes of spans only', async (t) => {
  const collector = new Collector();
  metrics.setGlobalMeterProvider(new MeterProvider({ readers: [collector] }));
  t.after(() => metrics.disable());
  await using client = await connect(url, { hooks: openTelemetry({ omitRouteInSpanNames: true }) });
  const route = 'queue://otel/shop/plain';
  await queue(client).sendMany(route, [{ body: '' }]);
  await queue(client).receive(route);
  await queue(client).send(route, '');
  const consumer = await queue(client).consume(route, () => void consumer.drain());
  await consumer.wait();
  assert.deepEqual(names(), ['fitz.queue.process', 'fitz.queue.receive', 'fitz.queue.send', 'fitz.queue.send_many']);
  for (const { attributes } of exporter.getFinishedSpans())
    assert.equal(attributes['messaging.destination.name'], route);
  const recorded = JSON.stringify((await collector.collect()).resourceMetrics.scopeMetrics);
  assert.match(recorded, /queue\.send/);
  assert.doesNotMatch(recorded, /destination/);
});

test('a cluster is named by its first address', () => {
  const server = '[::1]:4191,b:4192';
  openTelemetry().begin?.({ name: 'kv.get', domain: 'kv', route: '', server })?.();
  const { attributes } = exporter.getFinishedSpans()[0] ?? assert.fail('no span');
  assert.deepEqual([attributes['server.address'], attributes['server.port']], ['::1', 4191]);
});

test('idle consumers, renewals, followers, watches and observers make no spans', async () => {
  const otel = openTelemetry();
  const renewed = new Deferred<void>();
  const background = new Set<string>();
  const hooks: Hooks = {
    ...otel,
    begin(operation) {
      if (operation.background) background.add(operation.name);
      return otel.begin?.(operation);
    },
    event: ({ name }) => void (name === 'fitz.lease.renewed' && renewed.resolve()),
  };
  await using client = await connect(url, { hooks });
  await client.lease.acquire('lease://otel/idle/lease', { ttlMs: 3000 });
  await queue(client).consume('queue://otel/idle/jobs', () => {});
  const follower = stream(client).follow('stream://otel/idle/log', { fromEnd: true })[Symbol.asyncIterator]();
  void follower.next();
  const watch = kv(client).watchPrefix('kv://otel/idle/keys', '');
  await watch.next();
  await client.lease.observe('lease://otel/idle/*').refresh();
  await renewed.promise;
  await Promise.all([follower.return?.(), watch.return?.()]);
  assert.deepEqual(names(), ['fitz.lease.acquire']);
  for (const name of ['queue.receive', 'stream.read', 'kv.subscribe', 'lease.list']) assert(background.has(name), name);
});

/** Has a handler work on the only attempt of a job, and returns the job's state with the `error.type` of its span. */
async function outcomeOf(name: string, handler: QueueHandler, options: ConsumeOptions = {}): Promise<unknown[]> {
  await using client = await connect(url, { hooks: openTelemetry() });
  const route = `queue://otel/errors/${name}`;
  await queue(client).consume(route, handler, options);
  const id = await queue(client).send(route, '', { maxAttempts: 1 });
  const { state } = await queue(client).wait(route, id, 60_000);
  const span = exporter.getFinishedSpans().find((one) => one.name === `fitz.queue.process ${route}`);
  return [state, span?.attributes['error.type']];
}

test('a timeout that fails a job fails its span', async (t) => {
  t.mock.method(console, 'error', () => {});
  const returns: QueueHandler = async (_, signal) => {
    if (!signal.aborted) await once(signal, 'abort');
  };
  const throws: QueueHandler = (_, signal) => setTimeout(60_000, undefined, { signal });
  assert.deepEqual(await outcomeOf('returns', returns, { timeoutMs: 50 }), ['dead', 'TimeoutError']);
  assert.deepEqual(await outcomeOf('throws', throws, { timeoutMs: 50 }), ['dead', 'TimeoutError']);
  const trusting = { timeoutMs: 50, completeOnReturn: true };
  assert.deepEqual(await outcomeOf('trusted', returns, trusting), ['completed', undefined]);
});

test('an error class that sets no name is reported by its own', async (t) => {
  t.mock.method(console, 'error', () => {});
  class OutOfStock extends Error {}
  assert.deepEqual(await outcomeOf('class', () => Promise.reject(new OutOfStock())), ['dead', 'OutOfStock']);
});

test('one trace runs through a flow, whose suspension is no error', async () => {
  await using client = await connect(url, { hooks: openTelemetry() });
  const [orders, packing] = ['queue://otel/flow/orders', 'queue://otel/flow/packing'];
  const [suspended, resumed] = [new Deferred<void>(), new Deferred<void>()];
  exporter.reset();
  await queue(client).send(orders, '');
  await queue(client).consume(orders, async (job) => {
    const flowing = job.flow(async (flow) => {
      await flow.step('charge', () => 'paid');
      await flow.send('batch', (parent) => queue(client).sendMany(packing, [{ body: '' }], { parent }));
      await flow.send('commit', (parent) => client.commit(new Commit().send(packing, { body: '' }, { parent })));
      await flow.wait('commit');
    });
    await flowing.finally(() => suspended.resolve());
    resumed.resolve();
  });
  await suspended.promise;
  await queue(client).consume(packing, () => {});
  await resumed.promise;
  await client.drain();

  const spans = exporter.getFinishedSpans();
  assert.deepEqual(
    names().filter((name) => name.includes('process')),
    [orders, orders, packing, packing].map((route) => `fitz.queue.process ${route}`),
  );
  assert.equal(new Set(spans.map((span) => span.spanContext().traceId)).size, 1);
  assert(spans.every(({ status, events }) => status.code === SpanStatusCode.UNSET && events.length === 0));
});
