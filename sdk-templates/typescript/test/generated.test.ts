// The hand-written code under generated methods, for the kinds of fields and methods that a specification can add.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect } from '@fitzwire/client';
import { codec, Reader, Writer } from '../src/base/codec.js';
import { invalid } from '../src/base/failures.js';
import { carry, merge } from '../src/base/later.js';
import { bitsOfI32, bitsOfI64, readI32, readI64 } from '../src/base/signed.js';
import { ask } from '../src/core/method.js';
import { subscribeTo } from '../src/core/subscription.js';
import { draftOf } from '../src/durable/sending.js';
import { requestTimeoutMs } from '../src/gen/defaults.js';
import { noticeFeed, noticeNotify, noticeSubscribe, noticeUnsubscribe } from '../src/gen/notice.js';
import { type QueueEnqueueBatchRequest, queueEnqueueBatch, queueKeyLimits } from '../src/gen/queue.js';
import { Capability, cancel } from '../src/gen/session.js';
import { uploadLargeBodies } from '../src/transfer/bodies.js';
import { type Bulk, sendBulk } from '../src/transfer/packing.js';
import { allCapabilities, ScriptedPeer } from './peer.js';
import { engineOf, world } from './scripted.js';

test("signed integers are in two's complement, and one that does not fit is rejected", () => {
  const { encode, decode } = codec<[number, bigint]>(
    (w, [small, large]) => {
      w.field('small').u32(bitsOfI32(w, small));
      w.field('large').u64(bitsOfI64(w, large));
    },
    (r) => [readI32(r), readI64(r)],
  );
  for (const [hex, ...value] of [
    ['ffffffff' + 'fffffffffffffffe', -1, -2n],
    ['80000000' + '8000000000000000', -(2 ** 31), -(2n ** 63n)],
    ['7fffffff' + '7fffffffffffffff', 2 ** 31 - 1, 2n ** 63n - 1n],
  ] as const) {
    assert.equal(Buffer.from(encode(value)).toString('hex'), hex);
    assert.deepEqual(decode(Buffer.from(hex, 'hex')), value);
  }
  for (const small of [2 ** 31, -(2 ** 31) - 1, 0.5, Number.NaN]) {
    assert.throws(() => encode([small, 0n]), { message: 'small: must be from -2147483648 to 2147483647' });
  }
  for (const large of [2n ** 63n, -(2n ** 63n) - 1n]) assert.throws(() => encode([0, large]), /large: must be from -9/);
});

test('a carrier has an element for each item with a later field, even one that is zero', () => {
  const pick = (rank: number | undefined) => ({ rank });
  assert.equal(carry([undefined, undefined], pick), undefined);
  assert.deepEqual(carry([undefined, 0, 7], pick), [
    { index: 1, rank: 0 },
    { index: 2, rank: 7 },
  ]);
});

test('a carrier is merged by rising index, and is otherwise out of range at its count', () => {
  const merged = (...indexes: number[]): string[] => {
    const w = new Writer();
    w.bool(true);
    w.u32(indexes.length);
    for (const index of indexes) w.u32(index);
    const [r, items] = [new Reader(w.finish()), ['a', 'b', 'lacking']];
    r.bool();
    const carrier = r.list(r.u32(), 4, 10, 100, (r) => ({ index: r.u32() }));
    merge(r, items, carrier, (item) => (item === 'lacking' ? undefined : item.toUpperCase()));
    r.finish();
    return items;
  };
  assert.deepEqual(merged(0, 1), ['A', 'B', 'lacking']);
  assert.deepEqual(merged(1), ['a', 'B', 'lacking']);
  for (const indexes of [[1, 0], [0, 0], [3], [2]]) {
    assert.throws(() => merged(...indexes), { message: 'out of range at byte 1' }, `${indexes}`);
  }
});

/** No SDK requires it, so it can stand for a later one. */
const optional = Capability.kvScanExclusive;

test('capabilities above bit 31 come from the second word of the hello', async (t) => {
  const { client } = await world(t, {}, allCapabilities | (1n << 63n) | (1n << 55n));
  const offered = [54n, 55n, 62n, 63n].filter((bit) => engineOf(client).offers(1n << bit));
  assert.deepEqual(offered, [55n, 63n]);
});

test('connecting fails with the lowest required capability that the broker lacks (C-61)', async () => {
  const { dial } = new ScriptedPeer(allCapabilities & ~(Capability.jobStarts | Capability.jobHistory));
  await assert.rejects(connect('fitz://peer', { dial }), {
    code: 'conn.unsupported',
    message: /lacks the capability job_starts.*upgrade the broker/,
  });
});

test('nothing is uploaded for a request whose items need a capability that the broker lacks', async (t) => {
  const engine = engineOf((await world(t, {}, allCapabilities & ~optional)).client);
  const needs = ({ entries }: QueueEnqueueBatchRequest): bigint => (entries.length > 0 ? optional : 0n);
  const op = { ...queueEnqueueBatch, needs };
  const request: QueueEnqueueBatchRequest = { route: 'queue://a/b/c', entries: [{ body: new Uint8Array(100_000) }] };
  const bulk: Bulk<QueueEnqueueBatchRequest> = {
    op,
    route: ({ route }) => route,
    values: () => [Uint8Array.of(0)],
    naming: (whole, upload) => ({ ...whole, entries: [], upload }),
  };
  const lacking = { code: 'conn.unsupported', message: /kv_scan_exclusive/ };
  const signal = AbortSignal.abort(); // an upload would fail with its reason
  const tooLarge = (): Promise<void> => Promise.reject(invalid('the request does not fit'));
  await assert.rejects(sendBulk(engine, bulk, request, signal, tooLarge), lacking);
  await assert.rejects(async () => uploadLargeBodies(engine, draftOf(op, request), signal), lacking);
});

test('a long poll outlasts the request timeout by its wait, and is then cancelled', async (t) => {
  const { client, clock, on, types } = await world(t);
  const [route, waitMs] = ['queue://a/b/c', 60_000];
  on(queueKeyLimits, () => undefined);
  const poll = ask(engineOf(client), { ...queueKeyLimits, waitMs: () => waitMs }, route, () => ({ route }), undefined);
  const failed = assert.rejects(poll, { code: 'request.timeout' });
  await clock.pass(waitMs + requestTimeoutMs - 1);
  assert(!types.includes(cancel.type));
  await clock.pass(2);
  assert(types.includes(cancel.type));
  await clock.until(failed);
});

/** The source of a generated subscription, which takes its pushes from notices. */
const source = {
  feed: noticeFeed,
  decoders: {
    [noticeNotify.type](value: Uint8Array) {
      const { subscriptionId, body } = noticeNotify.decode(value);
      return [subscriptionId, { kind: 'notice', parts: [body] }] as const;
    },
  },
};

test('generated subscriptions share a registration, but not the memory of their items', async (t) => {
  const { client, on, push } = await world(t);
  on(noticeSubscribe, () => ({ subscriptionId: 1n }));
  const open = () => subscribeTo(engineOf(client), source, 'notice://a/*', {});
  const [first, second] = [await open(), await open()];
  assert.equal(client.stats().registrations, 1);
  push(noticeNotify, { subscriptionId: 1n, concreteRoute: 'notice://a/b', body: Uint8Array.of(1) });
  const { value } = await first.next();
  assert(value?.kind === 'notice');
  value.parts[0].fill(0);
  assert.deepEqual((await second.next()).value, { kind: 'notice', parts: [Uint8Array.of(1)] });
});

test('a generated subscription sends nothing to a broker without its capability', async (t) => {
  const { client, clock, types } = await world(t, {}, allCapabilities & ~optional);
  const feed = { ...noticeFeed, byId: false, subscribe: { ...noticeSubscribe, needs: () => optional } };
  await assert.rejects(subscribeTo(engineOf(client), { ...source, feed }, 'notice://a/*', {}), {
    code: 'conn.unsupported',
  });
  await clock.pass(0);
  assert(!types.includes(noticeSubscribe.type) && !types.includes(noticeUnsubscribe.type));
});
