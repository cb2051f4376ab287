// Writes of one request, the byte window, and what a reader reports.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { FitzEvent } from '@fitzwire/client';
import { kv } from '@fitzwire/client/kv';
import { stream } from '@fitzwire/client/stream';
import { recordValueMax, sdkInFlightMax, sdkPublishWindowBytes, sdkRequestTimeoutMs } from '../src/gen/bounds.js';
import { type KvWriteReply, kvRead, kvWrite } from '../src/gen/kv.js';
import { noticeUnsubscribe } from '../src/gen/notice.js';
import { streamAppend, streamAppendBatch, streamBeginWait, streamCommit, streamFetch } from '../src/gen/stream.js';
import type { Unanswered } from './peer.js';
import { page, world } from './scripted.js';

const [keyspace, log] = ['kv://a/b/c', 'stream://a/b/c'];
const large = new Uint8Array(60_000);
const perWindow = Math.ceil(sdkPublishWindowBytes / large.length);

test('a parked write frees its slot, outlasts the request timeout, and holds up a drain', async (t) => {
  const { clock, client, on, sent } = await world(t, { inFlight: 1 });
  const writes: Unanswered<KvWriteReply>[] = [];
  on(kvWrite, (_, later) => void writes.push(later));
  on(kvRead, () => ({ expiresAt: 0n }));
  const [set, get] = [kv(client).set(keyspace, 'a', ''), kv(client).get(keyspace, 'a')];
  await clock.pass(0);
  assert.deepEqual(sent, ['kv.write']);
  writes[0]?.park();
  assert.equal(await get, undefined);
  const drained = client.drain();
  await clock.pass(sdkRequestTimeoutMs + 1);
  assert.equal(client.status.state, 'draining');
  writes[0]?.reply({ version: 5n });
  assert.equal(await set, 5n);
  await drained;
});

test('a TTL is rounded up, and an invalid TTL or version is not sent', async (t) => {
  const { client, on } = await world(t);
  const ttls: unknown[] = [];
  on(kvWrite, ({ ttl }) => ({ version: BigInt(ttls.push(ttl)) }));
  for (const ttlMs of [0.2, 0, undefined]) await kv(client).set(keyspace, 'a', '', { ttlMs });
  const invalid = [
    { ttlMs: -1 },
    { ttlMs: Number.NaN },
    { ttlMs: Infinity },
    { ifVersion: -1n },
    { ifVersion: 1 as never },
  ];
  for (const options of invalid) {
    await assert.rejects(kv(client).set(keyspace, 'a', '', options), { code: 'config.invalid', operation: 'kv.put' });
  }
  await assert.rejects(kv(client).deleteIf(keyspace, 'a', undefined as never), { code: 'config.invalid' });
  assert.deepEqual(ttls, [1n, undefined, undefined]);
});

test('large requests wait for the byte window in order, and take no room in the queue', async (t) => {
  const { clock, client, on } = await world(t);
  const keys: number[] = [];
  const writes: Unanswered<KvWriteReply>[] = [];
  on(noticeUnsubscribe, () => undefined);
  on(kvWrite, ({ key }, later) => {
    keys.push(...key);
    writes.push(later);
    return undefined;
  });
  const all = Array.from({ length: sdkInFlightMax }, (_, i) => i);
  const puts = all.map((i) => kv(client).put(keyspace, Uint8Array.of(i), i === 100 ? '' : large));
  await clock.pass(0);
  assert.equal(client.stats().queued, sdkInFlightMax - perWindow);
  while (writes.length > 0) {
    assert(writes.length <= perWindow + 1);
    for (const write of writes.splice(0)) write.reply({ version: 1n });
    await clock.pass(0);
  }
  await Promise.all(puts);
  assert.deepEqual(keys, all);
});

test('a request that waits for the byte window can be cancelled or time out, and was not sent', async (t) => {
  const { clock, client, on, sent } = await world(t);
  on(noticeUnsubscribe, () => undefined);
  on(kvWrite, () => undefined);
  on(kvRead, () => ({ expiresAt: 0n }));
  const late = (outcome: string) =>
    assert.rejects(kv(client).put(keyspace, 'a', large), { code: 'request.timeout', outcome });
  const unanswered = Array.from({ length: perWindow }, () => late('unknown'));
  const cancel = new AbortController();
  const cancelled = assert.rejects(kv(client).put(keyspace, 'a', large, cancel), { name: 'AbortError' });
  const get = kv(client).get(keyspace, 'a');
  await clock.pass(0);
  assert(!sent.includes('kv.read'));
  cancel.abort();
  await Promise.all([cancelled, get]);
  // The reply to the read has made room for one more window (N-12).
  unanswered.push(...Array.from({ length: perWindow }, () => late('unknown')));
  await clock.until(Promise.all([...unanswered, late('rejected')]));
  assert.equal(sent.filter((name) => name === 'kv.write').length, 2 * perWindow);
  assert.equal(client.stats().queued, 0);
});

test('an append is one request up to the last byte that fits', async (t) => {
  const { client, on, sent } = await world(t);
  const sizes: number[] = [];
  on(streamAppendBatch, (request) => ({
    firstOffset: BigInt(sizes.push(streamAppendBatch.request.encode(request).length)),
  }));
  on(streamBeginWait, () => ({ appendSession: 1n, nextOffset: 0n }));
  on(streamAppend, () => ({ assignedOffset: 0n }));
  on(streamCommit, () => ({ data: new Uint8Array() }));
  const append = (bytes: number) =>
    stream(client)
      .writer(log, 0n)
      .append([
        { body: large, type: 'é' },
        { body: new Uint8Array(bytes), metadata: 'm' },
      ]);
  await append(0);
  const room = recordValueMax - (sizes[0] as number);
  await append(room);
  await append(room + 1);
  assert.equal(sizes[1], recordValueMax);
  assert.deepEqual(sent.slice(2), ['stream.begin_wait', 'stream.append', 'stream.append', 'stream.commit']);
});

test('removed records are reported at most once a second, and none is lost from the count', async (t) => {
  const events: FitzEvent[] = [];
  const { clock, client, on } = await world(t, { hooks: { event: (event) => events.push(event) } });
  const counts = () => events.filter(({ name }) => name === 'fitz.stream.records_removed').map(({ count }) => count);
  on(streamFetch, ({ position }) => page(log, position + 2n, 2n));
  const records = stream(client).follow(log, { skipRemoved: true })[Symbol.asyncIterator]();
  for (let i = 0; i < 3; i++) await records.next();
  await clock.pass(999);
  assert.deepEqual(counts(), [2]);
  await clock.pass(1);
  await records.next();
  assert.deepEqual(counts(), [2, 4]);
  await records.return?.();
  await clock.pass(0);
  assert.deepEqual(counts(), [2, 4, 2]);
  assert.equal(events.at(-1)?.route, log);
});

test('without an event hook, removed records are a warning', async (t) => {
  const { client, on } = await world(t);
  const warn = t.mock.method(console, 'warn', () => {});
  on(streamFetch, () => page(log, 3n, 3n));
  for await (const { offset } of stream(client).read(log)) assert.equal(offset, 3n);
  assert.deepEqual(
    warn.mock.calls.map((call) => call.arguments),
    [[`fitz: stream records were removed before they were read: route="${log}" count=3`]],
  );
});
