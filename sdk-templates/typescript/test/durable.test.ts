// What the scenarios cannot see of KV, queues and streams: every turn of a cancellation, what is left, and the limits.
import assert from 'node:assert/strict';
import { getEventListeners } from 'node:events';
import { test } from 'node:test';
import { kv } from '@fitzwire/client/kv';
import { queue } from '@fitzwire/client/queue';
import { stream } from '@fitzwire/client/stream';
import { Deferred } from '../src/base/clock.js';
import { obsViewItemsMax, queueReasonBytesMax, sdkQueueUnsettledMax } from '../src/gen/bounds.js';
import { queueReservationMs } from '../src/gen/defaults.js';
import { kvBeginWait, kvChanges, kvPut, kvScan } from '../src/gen/kv.js';
import { queueSettle, queueTake } from '../src/gen/queue.js';
import { streamFetch } from '../src/gen/stream.js';
import { page, reserved, world } from './scripted.js';

const [keyspace, jobs, log] = ['kv://a/b/c', 'queue://a/b/c', 'stream://a/b/c'];
const empty = new Uint8Array();

async function turns(count: number): Promise<void> {
  for (let i = 0; i < count; i++) await undefined;
}

test('an update that is cancelled in any turn rejects with the reason and leaves no transaction', async (t) => {
  const { clock, client, sent } = await world(t, { inFlight: 2 });
  const ways = new Set<string>();
  for (let turn = 0, committed = false; !committed; turn++) {
    const cancel = new AbortController();
    const update = kv(client).update(
      keyspace,
      (tx) => Promise.all([tx.put('a', ''), tx.put('b', ''), tx.get('a')]),
      cancel,
    );
    void turns(turn).then(() => cancel.abort());
    committed = await update.then(Boolean, (error) => error !== cancel.signal.reason && assert.fail(error));
    await clock.pass(0);
    ways.add(sent.splice(0).join(' ').replaceAll('kv.', ''));
    assert.equal(getEventListeners(cancel.signal, 'abort').length + client.stats().pending, 0);
  }
  const whole = ['begin_wait', 'put', 'put', 'get', 'commit'];
  const cut = whole.map((_, i) => [...whole.slice(0, i + 1), 'rollback'].join(' '));
  assert.deepEqual([...ways], ['', ...cut, whole.join(' ')]);
});

test('writes that are not awaited are copied at once and keep their order; one that is invalid fails all', async (t) => {
  const { clock, client, on, sent } = await world(t, { inFlight: 4 });
  const seen: number[] = [];
  on(kvPut, ({ value }) => ({ count: seen.push(...value) }));
  const value = Buffer.alloc(1);
  await kv(client).update(keyspace, (tx) => {
    for (let i = 0; i < 6; i++) void tx.put('a', value.fill(i));
  });
  assert.deepEqual(seen, [0, 1, 2, 3, 4, 5]);
  sent.length = 0;
  const update = kv(client).update(keyspace, (tx) => Promise.allSettled([tx.put('\ud800', ''), tx.put('b', '')]));
  await assert.rejects(update, { code: 'config.invalid', operation: 'kv.update' });
  await clock.pass(0);
  assert.deepEqual(sent, ['kv.begin_wait', 'kv.rollback']);
});

test('a scan ends its view when it is left, and when its signal aborts between two reads', async (t) => {
  const spans: unknown[] = [];
  const { clock, client, on, sent } = await world(t, { hooks: { begin: () => (error) => spans.push(error) } });
  on(kvScan, () => ({ pairs: [{ key: empty, value: empty }], hasMore: true }));
  for await (const _ of kv(client).scan(keyspace)) break;
  assert.deepEqual(spans, [undefined]);
  const cancel = new AbortController();
  const pairs = kv(client).scan(keyspace, cancel);
  await pairs.next();
  cancel.abort();
  await clock.pass(0);
  const once = ['kv.begin', 'kv.scan', 'kv.rollback'];
  assert.deepEqual(sent, [...once, ...once]);
  await assert.rejects(pairs.next(), (error) => error === cancel.signal.reason);
});

test('a follower that is left in any turn of a read leaves nothing pending, and passes no record that it has not yielded', async (t) => {
  const { clock, client, on } = await world(t);
  on(streamFetch, () => page(log, 0n));
  for (let turn = 0, done = true; done; turn++) {
    const reader = stream(client).follow(log);
    const records = reader[Symbol.asyncIterator]();
    const first = records.next();
    await turns(turn);
    await records.return?.();
    done = (await first).done ?? false;
    await clock.pass(0);
    assert.equal(reader.position, done ? 0n : 1n);
    assert.equal(client.stats().pending, 0);
  }
});

test('a watched prefix may have as many keys as its bound, and no more', async (t) => {
  const { client, on } = await world(t);
  let left = 0;
  const pair = () => ({ key: new TextEncoder().encode(String(left--)), value: empty });
  on(kvScan, () => {
    const pairs = Array.from({ length: Math.min(left, 1000) }, pair);
    return { pairs, hasMore: left > 0 };
  });
  on(kvChanges, () => ({ cursor: Uint8Array.of(1), reset: true, pairs: [], removed: [] }));
  left = obsViewItemsMax;
  for await (const changes of kv(client).watchPrefix(keyspace, '')) {
    assert.equal(changes.length, obsViewItemsMax);
    break;
  }
  left = obsViewItemsMax + 1;
  await assert.rejects(kv(client).watchPrefix(keyspace, '').next(), { code: 'obs.view_too_large' });
});

test('short jobs that end together share one SETTLE, and make no timers of their own', async (t) => {
  const { clock, client, on, sent } = await world(t);
  const concurrency = 64;
  on(queueTake, () => reserved(concurrency));
  const timers = t.mock.method(clock, 'setTimer');
  const consumer = await queue(client).consume(
    jobs,
    async ({ id }, _) => {
      if (id === BigInt(concurrency) && sent.length > 1) void consumer.drain();
    },
    { concurrency },
  );
  await consumer.wait();
  assert.deepEqual(sent, ['queue.take', 'queue.settle', 'queue.take', 'queue.settle']);
  assert.equal(timers.mock.callCount(), sent.length + 1); // the timeout of each request, and the consumer's alarm
});

test('outcomes that do not fit one record are split', async (t) => {
  const { client, on } = await world(t, { hooks: { event: () => {} } });
  const concurrency = 100;
  const sizes: number[] = [];
  on(queueTake, () => reserved(concurrency));
  on(queueSettle, ({ settlements }) => ({ stale: [], count: sizes.push(settlements.length) }));
  const consumer = await queue(client).consume(
    jobs,
    async ({ id }) => {
      if (id === BigInt(concurrency)) void consumer.drain();
      throw new Error('x'.repeat(2 * queueReasonBytesMax));
    },
    { concurrency, traces: false }, // the length of a trace depends on the paths of the files
  );
  await consumer.wait();
  assert.deepEqual(sizes, [61, 39]);
});

test('a consumer takes nothing while as many outcomes are unanswered as its limit', async (t) => {
  const { clock, client, on } = await world(t);
  const concurrency = sdkQueueUnsettledMax / 4;
  let takes = 0;
  on(queueTake, () => (++takes > 8 ? 'queue.not_found' : reserved(concurrency)));
  on(queueSettle, () => undefined);
  const consumer = await queue(client).consume(jobs, () => {}, { concurrency });
  await clock.pass(0);
  await clock.pass(1000);
  assert.equal(takes, 4);
  on(queueSettle, () => ({ stale: [] }));
  await clock.until(assert.rejects(consumer.wait(), { code: 'queue.not_found' }));
});

test('a receive that is cancelled in any turn returns its message or gives it back', async (t) => {
  const { clock, client, on, sent } = await world(t);
  on(queueTake, () => reserved(1));
  const ways = new Set<string>();
  for (let turn = 0, count = 0; count === 0; turn++) {
    const cancel = new AbortController();
    const received = queue(client).receive(jobs, cancel);
    void turns(turn).then(() => cancel.abort());
    count = (await received.catch(() => [])).length;
    await clock.pass(0);
    ways.add([count, ...sent.splice(0)].join(' '));
  }
  assert.deepEqual([...ways], ['0 queue.take queue.settle', '1 queue.take']);
});

test('a handler may use its consumer, and sees its deadline before any timer does', async (t) => {
  const { clock, client, on, sent } = await world(t);
  on(queueTake, () => reserved(1));
  const consumer = await queue(client).consume(jobs, (_, signal) => {
    void consumer.drain();
    const now = t.mock.method(clock, 'now', () => queueReservationMs);
    sent.push(`aborted: ${signal.aborted}`);
    now.mock.restore();
  });
  await consumer.wait();
  assert.deepEqual(sent, ['queue.take', 'aborted: true', 'queue.settle']);
});

test('a handler that has chosen its outcome is not cancelled when its reservation would have ended', async (t) => {
  const { clock, client, on, sent } = await world(t);
  on(queueTake, () => reserved(1));
  const consumer = await queue(client).consume(jobs, async (message, signal) => {
    void consumer.drain();
    await message.reject('unwanted');
    const now = t.mock.method(clock, 'now', () => queueReservationMs);
    sent.push(`aborted: ${signal.aborted}`);
    now.mock.restore();
  });
  await consumer.wait();
  assert.deepEqual(sent, ['queue.take', 'queue.settle', 'aborted: false']);
});

test('close leaves no timer of a stuck handler, of a BEGIN that is to be repeated, or of a follower', async (t) => {
  const { clock, client, on } = await world(t);
  on(queueTake, () => reserved(1));
  on(kvBeginWait, () => 'kv.busy');
  on(streamFetch, () => 'stream.busy');
  const began = new Deferred<AbortSignal>();
  const consumer = await queue(client).consume(jobs, (_, signal) => new Promise(() => began.resolve(signal)));
  const signal = await began.promise;
  const ended = [
    assert.rejects(consumer.wait(), { code: 'conn.closed' }),
    assert.rejects(kv(client).update(keyspace, assert.fail as () => never), { code: 'conn.closed' }),
    assert.rejects(stream(client).follow(log)[Symbol.asyncIterator]().next(), { reason: 'client_closed' }),
  ];
  await clock.pass(0);
  await client.close();
  assert.equal(clock.pending, 0);
  await Promise.all(ended);
  assert(signal.aborted);
});
