import assert from 'node:assert/strict';
import { createRequire } from 'node:module';
import { type TestContext, test } from 'node:test';
import { connect, type LeaseState } from '@fitzwire/client';
import { rpc } from '@fitzwire/client/rpc';
import { Deferred } from '../src/base/clock.js';
import { lockstep } from './lockstep.js';

const route = 'rpc://a/b';

/** A client that faults reach, and one that calls its workers. */
async function world(t: TestContext) {
  const { clock, broker } = await lockstep();
  const client = await connect(broker.url, { dial: broker.dial, clock });
  const caller = await connect(broker.url, { dial: broker.dialDirect, clock });
  t.after(() => clock.until(Promise.all([client.close(), caller.close()])));
  return { clock, broker, client, caller };
}

test('a lease is lost before a handler hears that the session has ended', async (t) => {
  const { broker, client, caller } = await world(t);
  const [started, seen] = [new Deferred<void>(), new Deferred<LeaseState>()];
  // The worker comes first, so that the order does not follow from that of first use.
  await rpc(client).serve(route, async (_, signal) => {
    signal.addEventListener('abort', () => seen.resolve(lease.state));
    started.resolve();
    await seen.promise;
  });
  const lease = await client.lease.acquire('lease://a/b/c', { ttlMs: 60_000 });
  const failed = assert.rejects(rpc(caller).call(route, ''));
  await started.promise;
  broker.cut();
  assert.equal(await seen.promise, 'lost');
  await failed;
});

test('a drain waits for a worker of the CommonJS build', async (t) => {
  const commonjs: { rpc: typeof rpc } = createRequire(import.meta.url)('@fitzwire/client/rpc');
  assert.notEqual(commonjs.rpc, rpc);
  const { clock, client, caller } = await world(t);
  const [started, finish] = [new Deferred<void>(), new Deferred<string>()];
  await commonjs.rpc(client).serve(route, () => {
    started.resolve();
    return finish.promise;
  });
  assert.equal(client.stats().registrations, 1);
  const answer = rpc(caller).call(route, '');
  await started.promise;
  const drained = client.drain();
  await clock.pass(0);
  assert.equal(client.status.state, 'ready');
  finish.resolve('done');
  assert.equal(new TextDecoder().decode(await answer), 'done');
  await drained;
});

test('the hook extract runs around the handler of a call', async () => {
  const { clock, broker } = await lockstep();
  const extract = () => async (handler: () => unknown) => `(${await handler()})`;
  await using client = await connect(broker.url, { dial: broker.dial, clock, hooks: { extract } });
  await rpc(client).serve(route, ({ headers }) => JSON.stringify(headers));
  assert.equal(new TextDecoder().decode(await rpc(client).call(route, '')), '({})');
});
