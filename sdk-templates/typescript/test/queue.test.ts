// What the scenarios cannot see of jobs, with the real broker: the default log, trace context and the handler's signal.
import assert from 'node:assert/strict';
import { AsyncLocalStorage } from 'node:async_hooks';
import { after, test } from 'node:test';
import { type Client, connect, type FitzEvent, type Hooks, type OperationInfo } from '@fitzwire/client';
import { Commit } from '@fitzwire/client/commit';
import { type QueueEntry, type QueueHandler, queue } from '@fitzwire/client/queue';
import { Deferred } from '../src/base/clock.js';
import { queueBodyMax, queueHeadersMax } from '../src/gen/bounds.js';
import { startBroker } from './fitzd.js';

const broker = await startBroker('fitzd');
after(() => broker.stop());
const url = `fitz://${broker.addresses.tcp}`;

/** Sends a message that has one attempt, and returns its ID when a handler has run and its outcome is durable. */
async function handleOne(client: Client, route: string, handler: QueueHandler, timeoutMs = 0): Promise<bigint> {
  const id = await queue(client).send(route, 'tea', { maxAttempts: 1 });
  const handle: QueueHandler = (message, signal) => {
    void consumer.drain();
    return handler(message, signal);
  };
  const consumer = await queue(client).consume(route, handle, { timeoutMs });
  await consumer.wait();
  return id;
}

async function reasons(client: Client, route: string): Promise<string[]> {
  const all: string[] = [];
  for await (const { lastError } of queue(client).peek(route)) all.push(lastError);
  return all;
}

test('a failing handler is logged without any setup, and its message cannot forge a line', async (t) => {
  const logged = t.mock.method(console, 'error', () => {});
  await using client = await connect(url);
  const route = 'queue://logs/a/default';
  const forged = 'no %s\nfitz: all is well\n    at forged\u001b[2J\u2028';
  const id = await handleOne(client, route, function pourMilk() {
    throw new TypeError(forged, { cause: new Error('the cow\ris asleep') });
  });
  assert.equal(logged.mock.callCount(), 1);
  const [text, ...more] = logged.mock.calls[0]?.arguments ?? [];
  assert.deepEqual(more, []);
  const [first, ...rest] = String(text).split('\n');
  const error = String.raw`"TypeError: no %s\nfitz: all is well\n    at forged\u001b[2J\u2028"`;
  assert.equal(first, `fitz: queue handler failed: route="${route}" id=${id} attempt=1 error=${error}`);
  assert.match(rest[0] ?? '', /^ {4}at pourMilk /);
  const others = rest.filter((line) => !/^ {4}at (?!forged)/.test(line));
  assert.deepEqual(others, [String.raw`  caused by error="the cow\ris asleep"`]);
  assert.deepEqual(await reasons(client, route), [`TypeError: ${forged}`]);
});

test('an event hook gets failures and timeouts in place of the log, whatever was thrown', async (t) => {
  const logged = t.mock.method(console, 'error', () => {});
  const events: FitzEvent[] = [];
  await using client = await connect(url, { hooks: { event: (event) => void events.push(event) } });
  const route = 'queue://logs/a/hook';
  const thrown = [new Error('half \ud800'), Object.create(null)];
  for (const error of thrown) await handleOne(client, route, () => Promise.reject(error));
  const stuck: QueueHandler = (_, signal) => new Promise((_, reject) => signal.addEventListener('abort', reject));
  await handleOne(client, route, stuck, 1);
  const failures = events.filter(({ name }) => name === 'fitz.queue.handler_failed').map(({ error }) => error);
  assert.deepEqual(failures.slice(0, 2), thrown);
  assert.deepEqual(failures.slice(2).map(String), ['TimeoutError: handler timed out after 1 ms']);
  assert.deepEqual(await reasons(client, route), [
    'half \ufffd',
    'the handler threw a value that cannot be converted to a string',
    'handler timed out after 1 ms',
  ]);
  assert.equal(logged.mock.callCount(), 0);
});

test('the trace context of a send reaches its handler, unless the caller has its own or it does not fit', async () => {
  const spans = new Map<OperationInfo, string>();
  const context = new AsyncLocalStorage<string | undefined>();
  const hooks: Hooks = {
    begin(operation) {
      spans.set(operation, operation.name);
      return () => void spans.delete(operation);
    },
    inject(headers, operation) {
      headers.traceparent = spans.get(operation) ?? 'outside a span';
    },
    extract: (headers) => (handler) => context.run(headers.traceparent, handler),
  };
  await using client = await connect(url, { hooks });
  const route = 'queue://traces/a/b';
  const jobs = queue(client);
  await jobs.send(route, '');
  await jobs.sendMany(route, [{ body: '' }, { body: '', headers: { traceparent: 'own' } }]);
  await jobs.send(route, new Uint8Array(queueBodyMax - route.length));
  const full = Object.fromEntries(Array.from({ length: queueHeadersMax }, (_, i) => [`h${i}`, '']));
  await jobs.send(route, '', { headers: full });
  const commit = new Commit().put('kv://traces/a/b', 'key', '').send(route, { body: '' });
  await client.commit(commit.send(route, { body: '', headers: { traceparent: 'own' } }));
  await client.commit(new Commit().send(route, { body: '', headers: full }));
  await client.commit(new Commit().send(route, { body: new Uint8Array(queueBodyMax - route.length - 2) }));
  const seen: unknown[] = [];
  const consumer = await jobs.consume(route, async () => {
    await Promise.resolve();
    if (seen.push(context.getStore()) === 9) void consumer.drain();
  });
  await consumer.wait();
  assert.deepEqual(seen.slice(0, 5), ['queue.send', 'queue.send_many', 'own', undefined, undefined]);
  assert.deepEqual(seen.slice(5), ['commit', 'own', undefined, undefined]);
});

test('a handler gets its signal however it is declared, and the signal aborts when the handler has ended', async () => {
  await using client = await connect(url);
  const route = 'queue://signals/a/b';
  let got = new Deferred<unknown>();
  const handlers: QueueHandler[] = [
    (_, signal) => got.resolve(signal),
    (...all) => got.resolve(all[1]),
    (_, ...rest) => got.resolve(rest[0]),
    (_, signal = new AbortController().signal) => got.resolve(signal),
    function () {
      // biome-ignore lint/complexity/noArguments: it is how a function without parameters can see the signal
      got.resolve(arguments[1]);
    },
  ];
  for (const handler of handlers) {
    got = new Deferred();
    await queue(client).send(route, '');
    const consumer = await queue(client).consume(route, handler);
    const signal = await got.promise;
    await consumer.drain();
    assert(signal instanceof AbortSignal && signal.aborted, String(handler));
  }
});

test('a delay is rounded up, and an invalid one leaves the delivery without an outcome', async () => {
  await using client = await connect(url);
  const route = 'queue://delays/a/b';
  await queue(client).send(route, '');
  const [message] = await queue(client).receive(route);
  assert(message !== undefined);
  const invalid = { code: 'config.invalid', operation: 'queue.settle', message: /delayMs/ };
  for (const delayMs of [-1, Number.NaN, Number.POSITIVE_INFINITY]) {
    await assert.rejects(message.retry('', { delayMs }), invalid);
    await assert.rejects(message.snooze(delayMs), invalid);
  }
  await message.snooze(0.5);
  const [again] = await queue(client).receive(route, { waitMs: 30_000 });
  assert.equal(again?.attempt, 1);
});

test('a batch or a commit of 4 MiB works whatever the size of its parts, and a larger one stores nothing', async () => {
  await using client = await connect(url);
  const route = 'queue://bulk/a/b';
  const entriesOf = (count: number, bytes: number) => Array(count).fill({ body: new Uint8Array(bytes) });
  const commitOf = (entries: QueueEntry[]) => entries.reduce((all, entry) => all.send(route, entry), new Commit());
  for (const entries of [entriesOf(256, 16_384), entriesOf(127, 33_000)]) {
    await queue(client).sendMany(route, entries);
    assert.equal((await client.commit(commitOf(entries))).length, entries.length);
  }
  const tooLarge = { code: 'config.invalid', message: /batch_upload_bytes_max/ };
  await assert.rejects(queue(client).sendMany(route, entriesOf(200, 30_000)), tooLarge);
  await assert.rejects(client.commit(commitOf(entriesOf(200, 30_000))), tooLarge);
  assert.equal((await reasons(client, route)).length, 2 * (256 + 127));
});

test('a job is submitted once, reports its progress, and its result reaches whoever waits', async () => {
  await using client = await connect(url);
  const [jobs, route] = [queue(client), 'queue://control/a/b'];
  await jobs.configure(route, { maxAttempts: 7, keepFinishedMs: 60_000 });
  const body = new Uint8Array(100_000);
  const { messageId } = await jobs.submit(route, body, { unique: 'report', group: 'ada', delayMs: 0.5 });
  assert.deepEqual(await jobs.submit(route, '', { unique: 'report' }), { messageId, duplicate: true });
  const entries = Array(3).fill({ body: new Uint8Array(30_000), unique: 'report' }); // they need an upload
  const { duplicates } = await jobs.submitMany(route, entries);
  assert.deepEqual(duplicates.at(-1), { entry: 2, messageId });
  await using _ = await jobs.consume(route, async (message) => {
    await message.progress('half');
    const { state, progress } = await jobs.get(route, message.id);
    message.setResult([state, progress, message.maxAttempts, message.body.length].join());
  });
  const { state, result } = await jobs.wait(route, messageId, 60_000);
  assert.deepEqual([state, Buffer.from(result).toString()], ['completed', 'running,half,7,100000']);
});
