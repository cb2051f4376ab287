import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect, type Dial } from '@fitzwire/client';
import { lockstep } from './lockstep.js';

const route = 'lease://a/b/1';

test('a renewal that becomes due during extend keeps the new ttl', async () => {
  const { clock, broker } = await lockstep();
  const client = await connect(broker.url, { dial: broker.dial, clock });
  const lease = await client.lease.acquire(route, { ttlMs: 9000 });
  broker.blackHole(true);
  const extending = lease.extend(600_000);
  await clock.pass(4000);
  broker.blackHole(false);
  await extending;
  await clock.pass(1000);
  assert(lease.remainingMs > 500_000, `${lease.remainingMs} ms`);
  await client.close();
});

test('a call is not tried again when the reason of its signal is an error of the SDK', async () => {
  const { clock, broker } = await lockstep();
  const client = await connect(broker.url, { dial: broker.dial, clock });
  const lease = await client.lease.acquire(route, { ttlMs: 9000 });
  await lease.release();
  const stale: unknown = await lease.extend(9000).catch((error) => error);
  for (const call of [
    (signal: AbortSignal) => client.lease.query(route, { signal }),
    (signal: AbortSignal) => client.lease.subscribe(route, { signal }),
    (signal: AbortSignal) => client.lease.acquire(route, { ttlMs: 9000, signal }),
  ]) {
    const group = new AbortController();
    let reads = 0; // an endless loop of promises would also stop the timeout of the test
    Object.defineProperty(group.signal, 'reason', { get: () => (++reads < 100 ? stale : new Error('endless loop')) });
    const calling = call(group.signal);
    group.abort(stale);
    await assert.rejects(calling, (error) => error === stale);
  }
  await client.close();
});

test('close ends a session whose hello arrives at the same moment', async () => {
  for (let turns = 0; turns < 10; turns++) {
    const { clock, broker } = await lockstep();
    let onMessage = async (): Promise<void> => {};
    const dial: Dial = (address, receiver, options) => {
      const received = (message: Uint8Array): void => {
        void onMessage();
        receiver.received(message);
      };
      return broker.dial(address, { received, closed: (cause) => receiver.closed(cause) }, options);
    };
    const client = await connect(broker.url, { dial, clock });
    onMessage = async () => {
      for (let i = 0; i < turns; i++) await undefined;
      await client.close();
    };
    broker.cut();
    await clock.pass(6000);
    assert.deepEqual([client.status.state, clock.pending], ['closed', 0], `after ${turns} turns`);
  }
});

test('a connect that is given up as the hello arrives leaves nothing, or a client that works', async () => {
  for (let turns = 0; turns < 10; turns++) {
    const { clock, broker } = await lockstep();
    const giveUp = new AbortController();
    const { signal } = giveUp;
    const dial: Dial = (address, receiver, options) => {
      const received = async (message: Uint8Array): Promise<void> => {
        receiver.received(message);
        for (let i = 0; i < turns; i++) await undefined;
        giveUp.abort();
      };
      return broker.dial(address, { received, closed: (cause) => receiver.closed(cause) }, options);
    };
    const client = await connect(broker.url, { dial, clock, signal }).catch((e) => assert.equal(e, signal.reason));
    if (client) {
      broker.cut();
      await clock.until(client.lease.query(route));
      await client.close();
    }
    await clock.pass(1);
    assert.equal(clock.pending, 0, `after ${turns} turns`);
  }
});

test('a loop that is behind ends as soon as its signal aborts', async () => {
  for (const closed of [false, true]) {
    const { clock, broker } = await lockstep();
    const client = await connect(broker.url, { dial: broker.dial, clock });
    const observer = client.lease.observe(route);
    const giveUp = new AbortController();
    const { signal } = giveUp;
    const loops = [observer.changes({ signal }), observer.statusChanges({ signal }), client.statusChanges({ signal })];
    for (const loop of loops) await loop.next();
    broker.cut();
    await clock.pass(6000);
    if (closed) await client.close();
    giveUp.abort();
    for (const loop of loops) await assert.rejects(loop.next(), (error) => error === signal.reason);
    await client.close();
  }
});
