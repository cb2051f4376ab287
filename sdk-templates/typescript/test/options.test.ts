// An unknown option fails its call before anything is sent, and the error says what to write.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect, lazyClient } from '@fitzwire/client';
import { Commit } from '@fitzwire/client/commit';
import { kv } from '@fitzwire/client/kv';
import { notice } from '@fitzwire/client/notice';
import { queue } from '@fitzwire/client/queue';
import { rpc } from '@fitzwire/client/rpc';
import { schedule } from '@fitzwire/client/schedule';
import { stream } from '@fitzwire/client/stream';
import { typedQueue } from '@fitzwire/client/typed';
import { queueEnqueue } from '../src/gen/queue.js';
import { world } from './scripted.js';

const [route, keys, log] = ['queue://a/b/c', 'kv://a/b/c', 'stream://a/b/c'];
const code = 'config.invalid';
const dial = () => assert.fail('it has dialled');

test('an unknown option rejects its call, and names the right one', async (t) => {
  const { client, types } = await world(t);
  const before = [...types];
  const [jobs, values] = [queue(client), kv(client)];
  const calls: [call: (options: never) => Promise<unknown>, hints: Record<string, string>][] = [
    [(o) => jobs.send(route, '', o), { delay: '"delayMs"', attempts: '"maxAttempts"', ttl: '"expiresAfterMs"' }],
    [(o) => jobs.submit(route, '', o), { jobId: '"unique"', removeOnComplete: '"keepFinishedMs"', repeat: 'schedule' }],
    [(o) => typedQueue(client, route).send(1, o), { backoff: 'policy', removeOnFail: 'keepDeadMs' }],
    [(o) => jobs.sendMany(route, [o]), { data: '"body"' }],
    [(o) => jobs.outbox(route).putEntry(o), { delay: '"delayMs"' }],
    [(o) => jobs.receive(route, o), { Wait: '"waitMs"' }],
    [(o) => jobs.consume(route, () => {}, o), { lockDuration: '"reservationMs"', limiter: 'rate' }],
    [(o) => values.set(keys, 'k', '', o), { ttl: '"ttlMs"', EX: '"ttlMs"', version: '"ifVersion"', NX: 'insert' }],
    [(o) => values.view(keys, () => {}, o), { signl: '"signal"' }],
    [(o) => client.commit(new Commit().put(keys, 'k', '', o)), { version: '"ifVersion"' }],
    [(o) => client.lease.acquire('lease://a/b/c', o), { ttl: '"ttlMs"' }],
    [(o) => stream(client).append(log, [], o), { bufered: '"buffered"' }],
    [(o) => Array.fromAsync(stream(client).read(log, o)), { fromend: '"fromEnd"' }],
    [(o) => notice(client).publish('notice://a/b/c', '', o), { signl: '"signal"' }],
    [(o) => rpc(client).serve('rpc://a/b/c', () => '', o), { concurency: '"concurrency"' }],
    [(o) => schedule(client).subscribe('schedule://a/b/c/d', o), { buffers: '"buffer"' }],
    [(o) => connect('fitz://peer', Object.assign(o, { dial })), { password: '"token"', host: 'address' }],
  ];
  for (const [call, hints] of calls) {
    for (const [name, hint] of Object.entries(hints)) {
      const message = new RegExp(`unknown option "${name}": [^.?]*${hint}`);
      await assert.rejects(call({ [name]: 1 } as never), { code, message });
    }
  }
  assert.throws(() => lazyClient('fitz://peer', { dial, tls: { ca: '' } } as never), { code, message: /"caFile"/ });
  assert.throws(() => jobs.outbox(route, { max: 1 } as never), { code });
  await assert.rejects(jobs.outbox(route).drain({ timeoutMs: 1 } as never), { code });
  assert.deepEqual([...types], before);
});

test('an instance of a class and a bare value are checked too', async (t) => {
  const jobs = queue((await world(t)).client);
  class Options {
    delay = 1;
  }
  for (const options of [new Options(), Object.create({ delay: 1 }), 5000, new AbortController().signal]) {
    await assert.rejects(jobs.send(route, '', options), { code });
  }
});

test('an undefined option is no error, and a request may be passed for its signal', async (t) => {
  const { client, on } = await world(t);
  on(queueEnqueue, () => ({ messageId: 1n }));
  assert.equal(await queue(client).send(route, '', { delay: undefined } as never), 1n);
  const request = new Request('http://localhost/', { signal: AbortSignal.abort('enough') });
  await assert.rejects(kv(client).get(keys, 'k', request), (reason) => reason === 'enough');
});
