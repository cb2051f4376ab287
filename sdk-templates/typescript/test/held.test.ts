// Held keys under a clock that the test moves.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type TestContext, test } from 'node:test';
import type { FitzEvent } from '@fitzwire/client';
import { kv } from '@fitzwire/client/kv';
import { requestTimeoutMs } from '../src/gen/defaults.js';
import { kvExtend, kvHold, kvPermanent, kvRelease } from '../src/gen/kv.js';
import { cancel } from '../src/gen/session.js';
import { world } from './scripted.js';

const route = 'kv://shop/locks/leaders';
const lost = { code: 'kv.hold_lost' };

/** A broker that grants, extends and releases every key at once. */
async function locks(t: TestContext) {
  const events: string[] = [];
  const event = ({ name, route: at }: FitzEvent): void => void (at === route && events.push(name));
  const made = await world(t, { random: () => 0.5, hooks: { event } });
  const released: string[] = [];
  made.on(kvHold, () => ({ version: 7n }));
  made.on(kvExtend, () => ({}));
  made.on(kvRelease, ({ holder }) => ({ released: released.push(holder) > 0 }));
  const hold = (options = {}) => kv(made.client).hold(route, 'key', 'value', 30_000, options);
  return { ...made, released, events, hold };
}

test('a key that is granted at once needs no extension, and disposing releases it once', async (t) => {
  const { hold, sent } = await locks(t);
  const held = await hold();
  assert.deepEqual([held.route, Buffer.from(held.key).toString(), held.version], [route, 'key', 7n]);
  assert.equal(held.remainingMs, 27_000);
  await held[Symbol.asyncDispose]();
  await held.release();
  assert.deepEqual(sent, ['kv.hold', 'kv.release']);
  assert.deepEqual([held.state, held.signal.reason.name, held.lost], ['released', 'AbortError', undefined]);
});

test('a parked grant is confirmed, and one that has ended is asked for under a new holder', async (t) => {
  const { hold, on, sent, clock } = await locks(t);
  const holders: string[] = [];
  on(kvHold, ({ holder }, later) => {
    if (holders.push(holder) > 1) return { version: 9n };
    later.park();
    clock.setTimer(100, () => later.reply({ version: 8n }));
    return undefined;
  });
  on(kvExtend, () => 'kv.hold_lost');
  const held = await clock.until(hold());
  assert.equal(held.version, 9n);
  assert.deepEqual(sent, ['kv.hold', 'kv.extend', 'kv.release', 'kv.hold']);
  assert.equal(new Set(holders).size, 2);
});

test('a hold is resent under one holder until its wait is over', async (t) => {
  const { hold, on, clock, released } = await locks(t);
  const [waits, holders] = [[] as number[], new Set<string>()];
  on(kvHold, ({ wait, holder }, later) => {
    waits.push(wait);
    holders.add(holder);
    clock.setTimer(wait, () => later.reply('kv.key_exists'));
    return undefined;
  });
  await assert.rejects(clock.until(hold({ waitMs: 70_000 })), { code: 'kv.key_exists' });
  await clock.pass(0);
  assert.deepEqual(waits, [30_000, 30_000, 10_000]);
  assert.deepEqual(released, [...holders]);
});

test('a hold does not overrun its wait while the broker is down', async (t) => {
  const { hold, broker, clock } = await locks(t);
  broker.refuse(true);
  broker.cut();
  for (const waitMs of [2000, requestTimeoutMs + 2000]) {
    const began = clock.now();
    await assert.rejects(clock.until(hold({ waitMs })), { code: 'request.timeout', route, message: /held key "key"/ });
    assert.equal(Math.round(clock.now() - began), waitMs);
  }
});

test('a drain does not wait for a parked hold, but cancels and releases it', async (t) => {
  const { hold, on, clock, client, types } = await locks(t);
  on(kvHold, (_, later) => void later.park());
  const failed = assert.rejects(hold(), { code: 'conn.closed' });
  await clock.pass(1);
  await client.drain();
  await failed;
  const last = types.filter((type) => type === cancel.type || type === kvRelease.type);
  assert.deepEqual(last, [cancel.type, kvRelease.type]);
});

test('closing the client loses a key and releases it', async (t) => {
  const { hold, client, released, events } = await locks(t);
  const held = await hold();
  await client.close();
  assert.deepEqual([held.state, released.length, events], ['lost', 1, ['fitz.lease.lost']]);
  assert.match(
    held.signal.reason.message,
    /"kv:\/\/shop\/locks\/leaders": kv\.hold_lost.*held key "key": the client was closed/,
  );
  await assert.rejects(held.release(), lost);
});

test('a held key has the events of a lease', async (t) => {
  const { hold, on, clock, events } = await locks(t);
  const held = await hold();
  on(kvExtend, () => {
    on(kvExtend, () => ({}));
    return 'kv.busy';
  });
  await clock.pass(12_000);
  on(kvRelease, () => 'kv.unauthorized');
  await assert.rejects(held.release(), { code: 'kv.unauthorized' });
  await clock.pass(0);
  assert.deepEqual(events, ['fitz.lease.renew_failed', 'fitz.lease.renewed', 'fitz.lease.release_failed']);
});

test('a new session extends at once', async (t) => {
  const { hold, broker, clock, sent } = await locks(t);
  const held = await hold();
  broker.cut();
  await clock.pass(1000);
  assert.deepEqual(sent, ['kv.hold', 'kv.extend']);
  assert(held.remainingMs > 26_000);
});

test('the deadline loses a key and names the last failure, and the release waits for the margin', async (t) => {
  const { hold, on, clock, released } = await locks(t);
  on(kvExtend, () => 'kv.busy');
  const held = await hold();
  await clock.pass(26_999);
  assert.equal(held.state, 'held');
  await clock.pass(1);
  assert.match(held.signal.reason.message, /kv\.hold_lost \(1017\).*deadline.*kv\.busy/);
  await assert.rejects(held.release(), lost);
  await clock.pass(2999);
  assert.equal(released.length, 0);
  await clock.pass(1);
  assert.equal(released.length, 1);
});

test('an extension that is not permitted loses the key', async (t) => {
  const { hold, on, clock } = await locks(t);
  on(kvExtend, () => 'kv.unauthorized');
  const held = await hold();
  await clock.pass(11_001);
  assert.equal(held.lost?.code, lost.code);
});

test('a release reports a lost key, unless an earlier attempt may have deleted it', async (t) => {
  const { hold, on, broker, clock } = await locks(t);
  const [first, second, third] = [await hold(), await hold(), await hold()];
  on(kvRelease, () => ({ released: false }));
  await assert.rejects(first.release(), lost);
  on(kvRelease, () => {
    on(kvRelease, () => ({ released: false }));
    broker.cut();
    return undefined;
  });
  await clock.until(second.release());
  on(kvRelease, () => 'kv.busy');
  const began = clock.now();
  await assert.rejects(clock.until(third.release()), { code: 'request.timeout' });
  assert.equal(clock.now() - began, requestTimeoutMs);
});

test('invalid arguments of a hold send nothing', async (t) => {
  const { client, sent } = await locks(t);
  const keys = kv(client);
  for (const [holding, message] of [
    [() => keys.hold(route, 'k', '', Number.NaN), /ttlMs/],
    [() => keys.hold(route, 'k', '', '5000' as never), /ttlMs/],
    [() => keys.hold(route, 'k', '', 5000, { waitMs: -1 }), /waitMs/],
    [() => keys.hold(route, 'k', new Uint8Array(65_500), 5000), /record_value_max/],
    [() => keys.hold('kv://shop/*/a', 'k', '', 5000), /kv\.hold/],
  ] as const) {
    await assert.rejects(holding(), { code: 'config.invalid', message });
  }
  assert.deepEqual(sent, []);
});

test('without an event hook the loss of a key is logged, unless its client was closed (K-39)', async (t) => {
  const warn = t.mock.method(console, 'warn', () => {});
  const { client, on, clock } = await world(t);
  on(kvHold, () => ({ version: 7n }));
  on(kvExtend, () => 'kv.hold_lost');
  on(kvRelease, () => ({ released: true }));
  const { signal } = await kv(client).hold(route, 'key', 'value', 30_000);
  await clock.until(once(signal, 'abort'));
  await kv(client).hold(route, 'other', 'value', 30_000);
  await clock.until(client.close());
  const logged = warn.mock.calls.map((call) => call.arguments[0]).join('\n');
  assert.match(logged, /^fitz: held key was lost: route="kv:.*leaders" key="key" error=".*kv.hold_lost.*"$/);
});

test('the warning about a permanent key is logged on one line', async (t) => {
  const warned = t.mock.method(console, 'warn', () => {});
  const { client, clock, on, push } = await world(t);
  on(kvHold, () => 'kv.key_exists');
  on(kvRelease, () => ({ released: false }));
  await assert.rejects(kv(client).hold(route, 'a\nb', '', 30_000, { waitMs: 0 }), { code: 'kv.key_exists' });
  push(kvPermanent, { concreteRoute: route, key: Buffer.from('a\nb') });
  await clock.pass(0);
  assert.deepEqual(warned.mock.calls[0]?.arguments, [
    `fitz: key is permanent: nobody can hold it until it is deleted: route="${route}" key="a\\nb"`,
  ]);
});
