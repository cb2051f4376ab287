import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { connect } from '@fitzwire/client';
import { notice } from '@fitzwire/client/notice';
import { rpc } from '@fitzwire/client/rpc';
import { Deferred } from '../src/base/clock.js';
import { rpcCancelGraceMs, sdkAnswerBytesMax, sdkFrameOverhead, sdkPublishWindowBytes } from '../src/gen/bounds.js';
import { lockstep } from './lockstep.js';

const route = 'rpc://a/b';
const large = new Uint8Array(sdkPublishWindowBytes / 16);

/** A client that faults reach (near), and one that they do not (far). */
async function world(t: TestContext) {
  const { clock, broker } = await lockstep();
  const client = await connect(broker.url, { dial: broker.dial, clock });
  const other = await connect(broker.url, { dial: broker.dialDirect, clock });
  t.after(async () => {
    await clock.until(Promise.all([client.close(), other.close()]));
    assert.equal(clock.pending, 0);
  });
  return { clock, broker, client, near: rpc(client), far: rpc(other) };
}

test('an answer may reach its bound, and exceed it only for a reader that keeps up', async (t) => {
  const { clock, near, far } = await world(t);
  const count = sdkAnswerBytesMax / large.length;
  const frame = large.subarray(sdkFrameOverhead);
  const worker = await far.serve(route, async ({ body, send }) => {
    for (let i = 1; i < count; i++) await send(frame);
    if (body.length > 1) await send(frame);
    return new Uint8Array(frame.length + body.length);
  });
  const overload = { code: 'request.overload', outcome: 'unknown' };
  assert.equal((await near.call(route, '')).length, count * frame.length);
  await assert.rejects(near.call(route, '1'), overload);
  let read = 0;
  for await (const _ of near.stream(route, '12')) read++;
  assert.equal(read, count + 1);
  const slow = near.stream(route, '12');
  await slow.next();
  await worker.drain();
  await clock.pass(0);
  for (let i = 1; i < count; i++) assert((await slow.next()).value);
  await assert.rejects(slow.next(), overload);
});

test('a cancelled handler keeps its credit until it has ended', async (t) => {
  const { clock, near, far } = await world(t);
  const cleaned = new Deferred<string>();
  const signals: AbortSignal[] = [];
  await far.serve(route, (_, signal) => (signals.push(signal) === 1 ? cleaned.promise : 'next'), { concurrency: 1 });
  await assert.rejects(clock.until(near.call(route, '', { timeoutMs: 10 })), { code: 'request.timeout' });
  const next = near.call(route, '');
  await clock.pass(100);
  assert(signals.length === 1 && signals[0]?.aborted);
  cleaned.resolve('too late');
  assert.equal(Buffer.from(await next).toString(), 'next');
});

test('a loop of sends lets the event loop run, and ends when its caller leaves', async (t) => {
  const { near, far } = await world(t);
  const most = 200_000; // a loop that kept the event loop would reach it
  let sent = 0;
  const worker = await far.serve(route, async ({ send }) => {
    for (; sent < most; sent++) await send('');
  });
  for await (const _ of near.stream(route, '')) break;
  await worker.drain();
  assert(sent < most);
});

test('concurrent sends keep their order and their bodies beyond the window', async (t) => {
  const { near, far } = await world(t);
  const numbers = Array.from({ length: 40 }, (_, i) => i);
  await far.serve(route, async ({ send }) => {
    const body = Buffer.from(large);
    await Promise.all(numbers.map((i) => send(body.fill(i))));
  });
  const seen = [];
  for await (const frame of near.stream(route, '')) seen.push(frame[0]);
  assert.deepEqual(seen, numbers);
});

test('a call that is given up behind a window of notices is never sent', async (t) => {
  const { broker, client, near, far } = await world(t);
  let handled = 0;
  await far.serve(route, () => void handled++);
  broker.blackHole(true);
  for (let i = 0; i < 16; i++) await notice(client).publish('notice://a/b', large);
  const abort = new AbortController();
  const aborted = assert.rejects(near.call(route, '', abort), { name: 'AbortError' });
  const left = near.stream(route, '');
  const read = left.next();
  assert.equal(client.stats().queued, 2);
  abort.abort();
  broker.blackHole(false);
  await Promise.all([left.return?.(), read, aborted, near.call(route, '')]);
  assert.equal(handled, 1);
});

test('a handler that outlives its session keeps its worker away, and does not hold up close', async (t) => {
  const { clock, broker, near, far } = await world(t);
  await assert.rejects(far.call(route, ''), { code: 'rpc.route_not_registered' });
  await near.serve(route, () => new Promise<void>(() => {}), { concurrency: 1 });
  const lost = assert.rejects(far.call(route, ''), { code: 'rpc.worker_not_found' });
  await clock.pass(0);
  broker.cut();
  await Promise.all([lost, clock.pass(1000)]);
  await assert.rejects(far.call(route, ''), { code: 'rpc.route_not_registered' });
});

test('a handler that is stuck delays the next session of its worker, and fails no call', async (t) => {
  const { clock, broker, near, far } = await world(t);
  await near.serve(route, ({ body }) => (body.length > 0 ? body : new Promise(() => {})), { concurrency: 1 });
  const stuck = assert.rejects(far.call(route, ''), { code: 'rpc.worker_not_found' });
  const next = far.call(route, 'next');
  await clock.pass(0);
  const began = clock.now();
  broker.cut();
  await clock.until(Promise.all([stuck, next]));
  assert(clock.now() - began >= rpcCancelGraceMs);
});
