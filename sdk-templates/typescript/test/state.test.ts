// Changes of a prefix, several keys, counters, headers and stream consumers, against scripted replies.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Commit } from '@fitzwire/client/commit';
import { type KvChange, kv } from '@fitzwire/client/kv';
import type { RpcRequest } from '@fitzwire/client/rpc';
import { type StreamRecord, stream } from '@fitzwire/client/stream';
import { obsViewItemsMax, streamHeadersMax, streamRecordBytesMax } from '../src/gen/bounds.js';
import { commitApply } from '../src/gen/commit.js';
import { kvChanges, kvGetMany, kvIncrement, kvScan } from '../src/gen/kv.js';
import { type StreamNewRecord, streamAppendBatch, streamCreateConsumer } from '../src/gen/stream.js';
import { View } from '../src/kv/view.js';
import { world } from './scripted.js';

const route = 'kv://shop/config/web';
const log = 'stream://shop/orders/1';
const jobs = 'queue://shop/orders/mail';
const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const text = (value: Uint8Array): string => new TextDecoder().decode(value);
const pair = (key: string, value: string) => ({ key: bytes(key), value: bytes(value) });
const shown = (changes: KvChange[]) => changes.map((one) => `${text(one.key)}=${one.deleted ? '-' : text(one.value)}`);

test('a view yields differences in key order, and does not share memory with them', () => {
  const view = new View();
  for (const change of view.replace([pair('b', '1'), pair('d', '1')])) change.value.fill(0);
  const changes = view.apply([pair('a', '1'), pair('b', '1'), pair('e', '')], [bytes('c'), bytes('d')]);
  assert.deepEqual(shown(changes), ['a=1', 'd=-', 'e=']);
  const attached = { ...pair('a', '1'), attachment: { id: '1'.repeat(32), size: 1n } };
  assert.deepEqual(shown(view.replace([attached, pair('e', '')])), ['a=1', 'b=-']);
  const binary = [0xfe, 0xff].map((byte) => ({ key: Uint8Array.of(byte), value: bytes('') }));
  assert.equal(view.apply(binary, []).length, 2);
});

test('pages take effect with the last one, unless a scan comes between', () => {
  const view = new View();
  view.replace([pair('a', '1'), pair('b', '1')]);
  assert.deepEqual(view.apply([pair('a', '2'), pair('c', '1')], [bytes('b')], true), []);
  assert.deepEqual(shown(view.apply([pair('b', '1')], [bytes('c')])), ['a=2']);
  view.apply([pair('a', '3')], [], true);
  assert.deepEqual(view.replace([pair('a', '2'), pair('b', '1')]), []);
  assert.deepEqual(view.apply([], []), []);
});

test('changes cannot grow a view beyond its limit', () => {
  const view = new View();
  const value = new Uint8Array();
  const key = (i: number) => Uint8Array.of(i >> 16, i >> 8, i);
  view.apply(
    Array.from({ length: obsViewItemsMax }, (_, i) => ({ key: key(i), value })),
    [],
  );
  view.apply([pair('new1', '')], [key(0)]);
  assert.throws(() => view.apply([pair('new2', '')], []), { code: 'obs.view_too_large' });
});

test('a watch keeps its cursor until a scan succeeds', async (t) => {
  const { client, on, clock } = await world(t);
  const cursors: string[] = [];
  on(kvChanges, ({ cursor }) => {
    cursors.push(text(cursor));
    return cursor.length === 0 ? { cursor: bytes('c'), reset: true, pairs: [], removed: [] } : undefined;
  });
  const pairs = [pair('a', '1'), pair('b', '1')];
  on(kvScan, () => (cursors.length === 1 ? 'kv.busy' : { pairs, hasMore: false }));
  const watch = kv(client).watchPrefix(route, '');
  assert.deepEqual(shown((await clock.until(watch.next())).value), ['a=1', 'b=1']);
  void watch.next();
  await clock.pass(1);
  assert.deepEqual(cursors, ['', '', 'c']);
  await watch.return?.();
});

test('a waiting watch does not delay a drain, and ends like a subscription', async (t) => {
  const { client, on, clock } = await world(t);
  on(kvChanges, (_, later) => void later.park());
  const ended = assert.rejects(kv(client).watchPrefix(route, '').next(), { code: 'sub.lost', reason: 'client_closed' });
  await clock.pass(1);
  await client.drain();
  await ended;
});

test('entries that exceed one reply are all read again in one transaction', async (t) => {
  const { client, on, sent } = await world(t);
  on(kvGetMany, ({ keys, tx }) => ({
    entries: keys.slice(0, 2).map(({ key }) => ({ version: key.length ? (tx ?? 9n) : 0n, value: key, expiresAt: 0n })),
  }));
  const entries = await kv(client).getMany(route, ['a', '', 'c']);
  assert.deepEqual(
    entries.map((entry) => entry && [text(entry.value), entry.version]),
    [['a', 1n], undefined, ['c', 1n]],
  );
  assert.deepEqual(sent.slice(0, 4), ['kv.get_many', 'kv.begin', 'kv.get_many', 'kv.get_many']);
  await assert.rejects(kv(client).getMany(route, 'abc' as never), { code: 'config.invalid' });
  on(kvGetMany, () => ({ entries: [] }));
  await assert.rejects(kv(client).getMany(route, ['a']), { code: 'protocol.violation' });
});

test('an increment is resent to a busy broker, but not after a lost session', async (t) => {
  const { client, on, sent, clock, broker } = await world(t);
  on(kvIncrement, ({ amount }) => (sent.length < 3 ? 'kv.busy' : { value: amount }));
  assert.equal(await clock.until(kv(client).increment(route, 'n', -2n)), -2n);
  on(kvIncrement, () => void broker.cut());
  await assert.rejects(clock.until(kv(client).increment(route, 'n', 1n)), { code: 'conn.lost', outcome: 'unknown' });
  assert.equal(sent.length, 4);
});

test('of the results of a commit, only an increment has a sign', async (t) => {
  const { client, on } = await world(t);
  const high = 2n ** 64n - 3n;
  on(commitApply, () => ({ verdict: { kind: 'committed', results: [high, high] } }) as const);
  assert.deepEqual(await client.commit(new Commit().increment(route, 'n', -3n).put(route, 'k', '')), [-3n, high]);
  await assert.rejects(client.commit(new Commit().increment(route, 'n', 1 as never)), { message: /amount .* bigint/ });
});

test('a record gets the headers of the hook only if it stays within its limits', async (t) => {
  const hooks = { inject: (headers: Record<string, string>) => void Object.assign(headers, { trace: 'hook' }) };
  const { client, on } = await world(t, { hooks });
  const seen: StreamNewRecord[] = [];
  on(streamAppendBatch, ({ records }) => ({ firstOffset: BigInt(seen.push(...records)) }));
  const full = Object.fromEntries(Array.from({ length: streamHeadersMax }, (_, i) => [`h${i}`, '']));
  const entries = [{ body: '' }, { body: '', headers: { trace: 'own' } }, { body: '', headers: full }];
  await stream(client).append(log, entries);
  await stream(client).append(log, [{ body: new Uint8Array(streamRecordBytesMax - log.length) }]);
  const traces = seen.map(({ headers }) => headers?.find(({ key }) => key === 'trace')?.value);
  assert.deepEqual(traces, ['hook', 'own', undefined, undefined]);
});

test('an append that only the headers of the hook make too large goes without them', async (t) => {
  const hooks = { inject: (headers: Record<string, string>) => void Object.assign(headers, { trace: 'hook' }) };
  const { client, on } = await world(t, { hooks });
  on(streamAppendBatch, ({ records }) => (records[0]?.headers ? 'stream.record_too_large' : { firstOffset: 7n }));
  assert.equal(await stream(client).append(log, [{ body: '' }]), 7n);
});

// The compiler checks that programs can build records and requests without these members.
type Optional<T, K extends keyof T> = Omit<T, K> extends T ? true : false;
true satisfies Optional<StreamRecord, 'type' | 'headers'>;
true satisfies Optional<RpcRequest, 'headers'>;

test('consume checks its options first, and retries the creation until the request timeout', async (t) => {
  const { client, on, sent, clock } = await world(t);
  const consume = (options = {}) => stream(client).consume(log, jobs, () => {}, options);
  on(streamCreateConsumer, () => 'stream.busy');
  for (const options of [{ concurrency: 0 }, { reservationMs: 1500 }, { prefetch: -1 }, { order: 'key' }]) {
    await assert.rejects(consume(options), { code: 'config.invalid' });
  }
  assert.equal(sent.length, 0);
  await assert.rejects(clock.until(consume()), { code: 'stream.busy' });
  assert(sent.length > 1);
});
