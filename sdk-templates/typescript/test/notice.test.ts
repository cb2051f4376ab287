import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { connect, type Dial } from '@fitzwire/client';
import { type NoticeClient, type NoticeSubscription, notice } from '@fitzwire/client/notice';
import { sdkPublishWindowBytes } from '../src/gen/bounds.js';
import { noticeFeed } from '../src/gen/notice.js';
import { endingSubscriptions } from './ended_subscriptions.js';
import { lockstep } from './lockstep.js';

const route = 'notice://a/b';

/** A client that faults reach, and another one with a subscription that they do not. */
async function world(t: TestContext) {
  const { clock, broker } = await lockstep();
  let held: (() => void)[] | undefined;
  const dial: Dial = (address, receiver, options) => {
    const received = (message: Uint8Array): void => {
      if (held === undefined) receiver.received(message);
      else held.push(() => receiver.received(message));
    };
    return broker.dialDirect(address, { received, closed: (cause) => receiver.closed(cause) }, options);
  };
  /** Hands all that fn causes to the other client at once, as one read of a socket does. */
  const burst = async (fn: () => unknown): Promise<void> => {
    held = [];
    await fn();
    await clock.pass(0);
    for (const arrive of held) arrive();
    held = undefined;
  };
  const subscriptions = endingSubscriptions(broker.dial, noticeFeed);
  const client = await connect(broker.url, { dial: subscriptions.dial, clock });
  const other = await connect(broker.url, { dial, clock });
  t.after(async () => {
    await clock.until(Promise.all([client.close(), other.close()]));
    assert.equal(clock.pending, 0);
  });
  const seen = await notice(other).subscribe(route);
  return { clock, broker, client, other, burst, subscriptions, notices: notice(client), seen };
}

async function read(subscription: NoticeSubscription, count: number): Promise<string[]> {
  const out: string[] = [];
  while (out.length < count) {
    const { value } = await subscription.next();
    assert(value);
    if (value.kind === 'gap') return [...out, `${value.reason} ${value.lost}`];
    out.push(new TextDecoder().decode(value.body));
  }
  return out;
}

async function fillWindow(notices: NoticeClient): Promise<void> {
  const body = new Uint8Array(sdkPublishWindowBytes / 16);
  for (let i = 0; i < 16; i++) await notices.publish('notice://a/filler', body);
}

for (const lack of ['room', 'session']) {
  test(`publishes without ${lack} keep their order and their bodies, and an aborted one is not sent`, async (t) => {
    const { clock, broker, client, notices, seen } = await world(t);
    broker.blackHole(true);
    if (lack === 'room') await fillWindow(notices);
    else broker.cut();
    const body = Buffer.from('1');
    const abort = new AbortController();
    const first = notices.publish(route, body).then(() => notices.publish(route, '4'));
    const aborted = notices.publish(route, 'never', abort);
    const rest = ['2', '3'].map((text) => notice(client).publish(route, text));
    const flushed = notices.flush().then(() => client.stats().queued);
    body.fill(0);
    assert.equal(client.stats().queued, 4);
    abort.abort();
    await assert.rejects(aborted, (error) => error === abort.signal.reason);
    await clock.pass(1);
    broker.blackHole(false);
    await clock.until(Promise.all([first, ...rest]));
    assert.equal(await flushed, 0);
    assert.deepEqual(await read(seen, 4), ['1', '2', '3', '4']);
  });
}

test('a burst of notices overflows only the reader that does not keep up', async (t) => {
  const { clock, other, burst, notices, seen } = await world(t);
  const slow = await notice(other).subscribe(route, { buffer: 2 });
  const texts = Array.from({ length: 3000 }, (_, i) => `${i}`);
  const reading = read(seen, texts.length);
  await burst(async () => {
    for (const text of texts) await notices.publish(route, text);
  });
  assert.deepEqual(await reading, texts);
  await clock.pass(0);
  assert.deepEqual(await read(slow, 1), ['overflow 2998']);
  assert.deepEqual(await read(slow, 2), ['2998', '2999']);
});

test('a burst of changes of leases overflows only the reader that does not keep up', async (t) => {
  const { clock, broker, client, other, burst } = await world(t);
  const acquire = (_: unknown, i: number) => client.lease.acquire(`lease://a/b/${i}`, { ttlMs: 60_000 });
  const leases = await Promise.all(Array.from({ length: 3000 }, acquire));
  const fast = await other.lease.subscribe('lease://a/b/*');
  const slow = await other.lease.subscribe('lease://a/b/*', { buffer: 1 });
  void burst(() => broker.cut());
  for (const _ of leases) assert((await fast.next()).value);
  await clock.pass(0);
  await slow.next();
  await assert.rejects(slow.next(), { reason: 'overflow' });
});

test('a loop of publishes lets the event loop run', async (t) => {
  const { clock, notices } = await world(t);
  for (const { workMs, most } of [
    { workMs: 0, most: 1000 },
    { workMs: 100, most: 5 },
  ]) {
    let turned = false;
    setImmediate(() => {
      turned = true;
    });
    for (let i = 0; !turned; i++) {
      assert(i < most);
      clock.advance(workMs);
      await notices.publish(route, '');
    }
  }
});

test('every reader has a body of its own, and no text is changed', async (t) => {
  const { other, notices, seen } = await world(t);
  const second = await notice(other).subscribe(route);
  await assert.rejects(notices.publish(route, '\ud800'), { code: 'config.invalid' });
  await notices.publish(route, 'ü');
  const { value } = await seen.next();
  assert(value?.kind === 'notice');
  value.body.fill(0);
  assert.deepEqual(await read(second, 1), ['ü']);
});

test('all flushes that wait for a session learn of its end', async (t) => {
  const { broker, notices } = await world(t);
  broker.blackHole(true);
  await notices.publish(route, '');
  const abort = new AbortController();
  const aborted = assert.rejects(notices.flush(abort), { name: 'AbortError' });
  const lost = [1, 2].map(() => assert.rejects(notices.flush(), { code: 'conn.lost' }));
  abort.abort();
  broker.cut();
  await Promise.all([aborted, ...lost]);
  assert.deepEqual(await notices.flush(), []);
});

test('close ends a publish that waits and a subscription that is being restored', async (t) => {
  const { broker, client, notices, subscriptions } = await world(t);
  const subscription = await notices.subscribe(route);
  subscriptions.end();
  assert.deepEqual(await read(subscription, 1), ['subscription_ended 0']);
  broker.cut();
  await Promise.all([assert.rejects(notices.publish(route, ''), { code: 'conn.closed' }), client.close()]);
  await assert.rejects(subscription.next(), { reason: 'client_closed' });
});
