// Typed handles, with the real broker.
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { connect, type FitzEvent, PayloadError } from '@fitzwire/client';
import { Commit } from '@fitzwire/client/commit';
import { kv } from '@fitzwire/client/kv';
import { notice } from '@fitzwire/client/notice';
import { queue } from '@fitzwire/client/queue';
import { rpc } from '@fitzwire/client/rpc';
import { stream } from '@fitzwire/client/stream';
import {
  json,
  type PayloadCodec,
  typedCall,
  typedKv,
  typedNotice,
  typedQueue,
  typedStream,
} from '@fitzwire/client/typed';
import * as z from 'zod';
import { Deferred } from '../src/base/clock.js';
import { queueValueBytesMax } from '../src/gen/bounds.js';
import { startBroker } from './fitzd.js';

const broker = await startBroker('fitzd');
after(() => broker.stop());
const url = `fitz://${broker.addresses.tcp}`;

const Order = z.object({ item: z.string(), quantity: z.int() });
const Receipt = z.object({ total: z.bigint() });
const tea = { item: 'tea', quantity: 2 };
const bad = '{"item":"tea","quantity":"two"}';
const waitMs = 30_000;

async function all<T>(items: AsyncIterable<T>): Promise<T[]> {
  const list: T[] = [];
  for await (const item of items) list.push(item);
  return list;
}

test('a job has a typed result, however it was sent', async () => {
  await using client = await connect(url);
  const orders = typedQueue(client, 'queue://typed/shop/orders', Order, Receipt);
  const ids = [
    await orders.send(tea),
    (await orders.submit(tea)).messageId,
    (await orders.sendMany([{ body: tea }])).firstId,
  ];
  const entry = { body: await orders.encode(tea), keepFinishedMs: waitMs };
  ids.push(...(await client.commit(new Commit().send(orders.route, entry))));
  const forgotten = await orders.send(tea, { keepFinishedMs: 0, priority: 1 });
  const waiting = await orders.get(forgotten);
  assert.deepEqual([waiting.state, waiting.result], ['ready', undefined]);
  const consumer = await orders.consume(({ quantity }) => ({ total: BigInt(quantity) * 3n }));
  for (const id of ids) await orders.wait(id, waitMs);
  await consumer.drain();
  for (const id of ids) assert.equal((await orders.get(id)).result?.total, 6n);
  assert.equal((await orders.get(forgotten)).state, 'unknown');
  const misread = typedQueue(client, orders.route, Order, z.object({ total: z.string() }));
  await assert.rejects(misread.get(ids[0] ?? 0n), { code: 'payload.invalid', text: /^result of job \d+: total: / });
});

test('a value that does not encode sends nothing', async () => {
  await using client = await connect(url);
  const orders = typedQueue(client, 'queue://typed/shop/unsent', Order);
  // @ts-expect-error
  await assert.rejects(orders.send({ item: 'tea' }), { route: orders.route, text: 'quantity: the field is missing' });
  const batch = [{ body: tea }, { body: { ...tea, quantity: Number.NaN } }];
  await assert.rejects(orders.sendMany(batch), { code: 'payload.invalid', text: /^entry 1: quantity: / });
  assert.equal((await queue(client).info(orders.route)).ready, 0n);
  assert.throws(() => typedQueue(client, orders.route, {} as never), { code: 'config.invalid' });
  await assert.rejects(
    orders.consume(function* () {}),
    { code: 'config.invalid' },
  );
});

test('a job that does not decode goes to a newer worker', async () => {
  const failed = new Deferred<void>();
  const event = ({ name }: FitzEvent): void => void (name === 'fitz.queue.handler_failed' && failed.resolve());
  await using client = await connect(url, { hooks: { event } });
  const route = 'queue://typed/shop/rolling';
  await queue(client).configure(route, { firstBackoffMs: 50, longestBackoffMs: 50 });
  await queue(client).send(route, bad);
  const old = await typedQueue(client, route, Order).consume(() => {});
  await failed.promise;
  await old.drain();
  const lastError = new Deferred<string>();
  await using _ = await typedQueue(client, route).consume((_order, message) => lastError.resolve(message.lastError));
  assert.match(await lastError.promise, /^payload\.invalid: quantity: /);
});

test('on request, a job that does not decode is a dead letter that names the field, and is logged', async (t) => {
  const logged = t.mock.method(console, 'error', () => {});
  await using client = await connect(url);
  const orders = typedQueue(client, 'queue://typed/shop/bad', Order).withRejectUndecodable();
  const id = await queue(client).send(orders.route, bad);
  const handler = t.mock.fn();
  const consumer = await orders.consume(handler);
  const { state, attempts, lastError } = await orders.wait(id, waitMs);
  await consumer.drain();
  assert.deepEqual([state, attempts <= 1, handler.mock.callCount()], ['dead', true, 0]);
  assert.match(lastError, /^payload\.invalid: quantity: /);
  assert.match(logged.mock.calls[0]?.arguments[0], /route="queue:\/\/typed\/shop\/bad".*quantity/);
});

test('a result that cannot be stored is a dead letter, and a settled job gets no second outcome', async () => {
  const failures: FitzEvent[] = [];
  const event = (one: FitzEvent): void => void (one.name.startsWith('fitz.queue') && failures.push(one));
  await using client = await connect(url, { hooks: { event } });
  const jobs = typedQueue(client, 'queue://typed/shop/results', json<string>(), z.object({ text: z.string() }));
  const handled: string[] = [];
  const consumer = await jobs.consume(async (kind, message) => {
    handled.push(kind);
    if (kind === 'rejected') await message.reject('by the handler');
    if (kind === 'completed') await message.complete();
    if (kind === 'committed') await message.commit(new Commit());
    if (kind === 'large') return { text: 'x'.repeat(queueValueBytesMax) };
    return kind === 'unfit' ? ({ text: 1 } as never) : kind === 'committed' ? { text: 'late' } : undefined;
  });
  const outcomes = {
    unfit: /^dead payload\.invalid: result: text: /,
    large: /^dead payload\.invalid: the result has \d+ bytes.*queue_value_bytes_max/,
    rejected: /^dead by the handler$/,
    completed: /^completed $/,
    committed: /^completed $/,
  };
  for (const [kind, outcome] of Object.entries(outcomes)) {
    const { state, lastError, result } = await jobs.wait(await jobs.send(kind), waitMs);
    assert.match(`${state} ${lastError}`, outcome);
    assert.equal(result, undefined);
  }
  await consumer.drain();
  assert.deepEqual(handled, Object.keys(outcomes));
  assert.deepEqual(
    failures.map(({ error }) => error instanceof PayloadError),
    [true, true],
  );
});

test('closing a consumer releases the job of a handler that returns early, and completes that of one without a signal', async () => {
  await using client = await connect(url, { hooks: { event: () => {} } });
  for (const expected of ['ready', 'completed']) {
    const orders = typedQueue(client, `queue://typed/closed/${expected}`, Order, Receipt);
    const id = await orders.send(tea);
    const consumer = await orders.consume(
      expected === 'ready'
        ? async (_order, _message, signal) => {
            await consumer.close();
            return signal.aborted ? undefined : { total: 1n };
          }
        : async (_order, _message) => {
            await consumer.close();
            return { total: 1n };
          },
    );
    await consumer.wait();
    assert.equal((await orders.get(id)).state, expected);
  }
});

test('a record that does not decode fails alone', async (t) => {
  t.mock.method(console, 'error', () => {});
  await using client = await connect(url);
  const log = typedStream(client, 'stream://typed/shop/events', Order);
  await stream(client).append(log.route, [{ body: bad }]);
  await log.append([{ body: tea, type: 'ordered' }]);
  const reader = typedStream(client, 'stream://typed/shop/*', Order).read();
  const [first, second] = await all(reader);
  assert.throws(() => first?.value, { code: 'payload.invalid', route: log.route, text: /^offset 0: quantity: / });
  assert(first?.error instanceof PayloadError);
  assert.deepEqual([second?.value, second?.error, second?.type, reader.position], [tea, undefined, 'ordered', 2n]);

  const follower = log.follow({ from: 1n })[Symbol.asyncIterator]();
  assert.deepEqual((await follower.next()).value.value, tea);
  const pending = follower.next();
  await follower.return?.();
  assert((await pending).done);

  const handled = new Deferred<unknown>();
  const jobs = 'queue://typed/shop/invoices';
  await using _ = await log
    .withRejectUndecodable()
    .consume(jobs, handled.resolve, { order: 'none', start: 'first', prefetch: 2 });
  assert.deepEqual(await handled.promise, tea);
  assert.match((await all(queue(client).peek(jobs, { state: 'dead' })))[0]?.lastError ?? '', /quantity/);
});

test('a value that does not decode fails alone in a scan and a watch', async () => {
  await using client = await connect(url);
  const orders = typedKv(client, 'kv://typed/shop/orders', Order);
  await kv(client).put(orders.route, 'a', bad);
  const version = await orders.set('b', tea, { ifVersion: 0n });
  assert.deepEqual(await orders.getEntry('b'), { value: tea, version, expiresAt: undefined });
  assert.equal(await orders.get('absent'), undefined);
  await assert.rejects(orders.get('a'), { route: orders.route, text: /^key "a": quantity: / });
  const watch = orders.watchPrefix('');
  for (const [a, b] of [await all(orders.scan()), (await watch.next()).value]) {
    assert.match(a.error.text, /^key "a": quantity: /);
    assert.deepEqual(b.value, tea);
  }
  await orders.delete('b');
  const [{ deleted, value, error }] = (await watch.next()).value;
  assert.deepEqual([deleted, value, error], [true, undefined, undefined]);
  await watch.return?.();
});

test('a notice that does not decode fails alone, and a slow encoding keeps its place', async () => {
  await using client = await connect(url);
  const slow = new Deferred<void>();
  const digits: PayloadCodec<number> = {
    encode: (digit) => (digit === 1 ? slow.promise.then(() => Uint8Array.of(digit)) : Uint8Array.of(digit)),
    decode: ([digit = 10]) => (digit < 10 ? digit : assert.fail('no digit')),
  };
  const counts = typedNotice(client, 'notice://typed/shop/counts', digits);
  await using subscription = await counts.subscribe();
  await notice(client).publish(counts.route, 'x');
  const cancel = new AbortController();
  const published = [counts.publish(1), counts.publish(9, cancel).catch(() => {}), counts.publish(2)];
  cancel.abort();
  await notice(client).flush();
  slow.resolve();
  await Promise.all(published);
  const seen: unknown[] = [];
  for await (const event of subscription) {
    if (event.kind === 'notice' && seen.push(event.error?.text ?? event.value) === 3) break;
  }
  assert.deepEqual(seen, ['no digit', 1, 2]);
});

test('a call names the field of a request or response that does not fit', async () => {
  await using client = await connect(url);
  const price = typedCall(
    client,
    'rpc://typed/shop/price',
    Order.refine(async () => true),
    Receipt,
  );
  await price.serve(({ quantity }) => (quantity > 0 ? { total: 2n ** 63n } : ({} as never)));
  assert.deepEqual(await price.call(tea), { total: 2n ** 63n });
  await assert.rejects(rpc(client).call(price.route, bad), { code: 'rpc.backend_error', text: /request: quantity: / });
  await assert.rejects(price.call({ ...tea, quantity: 0 }), { code: 'rpc.backend_error', text: /response: total: / });
  await assert.rejects(typedCall(client, price.route, Order, Order).call(tea), {
    code: 'payload.invalid',
    text: /^response: item/,
  });
});

test('a handle retries and drops the dead letter that holds a group (Q-185, Q-186)', async () => {
  await using client = await connect(url);
  const orders = typedQueue(client, 'queue://typed/shop/held', Order, Receipt);
  await queue(client).configure(orders.route, { holdOnDead: true });
  const first = await orders.send(tea, { group: 'ada' });
  const second = await orders.send(tea, { group: 'ada' });
  await queue(client).deadLetter(orders.route, first);
  const { waits, superseded } = await orders.get(second);
  assert.deepEqual([waits.map((wait) => [wait.cause, wait.heldBy]), superseded], [[['dead_letter', first]], false]);
  await orders.retryDead(first);
  await assert.rejects(orders.dropDead(first), { code: 'queue.message_not_dead' });
  await queue(client).deadLetter(orders.route, first);
  await orders.dropDead(String(first));
  assert.equal((await orders.get(first)).state, 'unknown');
});
