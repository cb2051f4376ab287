// A job's ID on its way through JSON and back.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect, jsonSafe } from '@fitzwire/client';
import { Commit } from '@fitzwire/client/commit';
import { queue } from '@fitzwire/client/queue';
import { runFlow } from '@fitzwire/client/testing';
import { typedQueue } from '@fitzwire/client/typed';
import { startBroker } from './fitzd.js';

const route = 'queue://a/b/c';

test('jsonSafe keeps every digit, and otherwise follows JSON.stringify', () => {
  const value = { id: 2n ** 64n - 1n, ids: [1n], at: new Date(0), none: undefined };
  assert.deepEqual(jsonSafe(value), { id: '18446744073709551615', ids: ['1'], at: '1970-01-01T00:00:00.000Z' });
  assert.deepEqual([jsonSafe(7n), jsonSafe(undefined)], ['7', undefined]);
  assert(!('toJSON' in BigInt.prototype));
});

test('calls take an ID as a string, and reject a string that is no ID', async () => {
  await using broker = await startBroker('fitzd');
  await using client = await connect(broker.addresses.tcp);
  const [jobs, typed] = [queue(client), typedQueue(client, route)];
  const id = await jobs.send(route, '1', { keepFinishedMs: 60_000 });
  const text = String(id);
  await jobs.setPriority(route, text, 3);
  await typed.signal(text, 'go', 1);
  await typed.setStep(text, 'first', 1);
  assert.deepEqual([(await typed.get(text)).id, (await typed.wait(text, 0)).priority], [id, 3]);
  assert(!(await jobs.steps(route, text).next()).done);
  assert.equal((await jobs.get(route, '18446744073709551615')).state, 'unknown');

  await jobs.receive(route);
  const child = await jobs.send(route, '2', { parent: { route, id: text, step: 'a' } });
  await client.commit(new Commit().send(route, { body: '3' }, { parent: { route, id: text, step: 'b' } }));
  assert.equal((await jobs.get(route, child)).parent?.id, id);
  await jobs.cancel(route, text, { force: true, freeSlot: true });
  assert.equal((await runFlow(client, route, text)).state, 'cancelled');

  for (const bad of ['', 'abc', ' 1', '1\n', '-1', '+1', '0x1', '1.0', '1e3', '\u0661', '18446744073709551616']) {
    const message = `must be an ID: a bigint from 0 to 2^64 - 1 or its decimal string, not ${JSON.stringify(bad)}`;
    await assert.rejects(typed.get(bad), { code: 'config.invalid', text: `messageId ${message}` });
  }
  await assert.rejects(jobs.get(route, '1'.repeat(1e6)), { text: /not "1{40}"$/ });
  await assert.rejects(jobs.get(route, 1 as never), { code: 'config.invalid', text: /not of type number$/ });
  await assert.rejects(jobs.get(route, -1n), { code: 'config.invalid', text: /not -1$/ });
});
