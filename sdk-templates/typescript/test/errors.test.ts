import assert from 'node:assert/strict';
import { createRequire } from 'node:module';
import { test } from 'node:test';
import * as esm from '@fitzwire/client';
import { lockstep } from './lockstep.js';

const require = createRequire(import.meta.url);
const commonjs: typeof esm = require('@fitzwire/client');

test('errors of one build of the package are instances of the classes of the other', async () => {
  assert.notEqual(esm.FitzError, commonjs.FitzError);
  for (const [thrower, catcher] of [
    [esm, commonjs],
    [commonjs, esm],
  ] as const) {
    const { broker } = await lockstep();
    const client = await thrower.connect(broker.url, { dial: broker.dial });
    const lease = await client.lease.acquire('lease://a/b/c', { ttlMs: 3_600_000 });
    broker.cut();
    assert(lease.lost instanceof catcher.LeaseLostError);
    assert(lease.lost instanceof catcher.FitzError);
    assert(!(lease.lost instanceof catcher.SubscriptionLostError));
    await client.close();
    await assert.rejects(client.lease.query('lease://a/b/c'), catcher.ConnectionClosedError);
    await assert.rejects(client.lease.query('lease://a/b/c'), catcher.ConnectionError);
  }
});

test('no other value is an error of the SDK', () => {
  for (const value of [null, undefined, 'x', {}, new Error('x')]) assert(!(value instanceof esm.FitzError));
});
