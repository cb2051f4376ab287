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

test('an option that is out of its range fails in its operation, with its name and its range', async (t) => {
  const { client, types } = await world(t);
  const before = [...types];
  const [jobs, values, leases] = [queue(client), kv(client), 'lease://a/b/*'];
  const calls: [call: () => unknown, operation: string, message: RegExp][] = [
    [() => jobs.consume(route, () => {}, { concurrency: 0 }), 'queue.receive', /concurrency .* from 1 to 1024, not 0/],
    [() => jobs.consume(route, () => {}, { timeoutMs: 0.5 }), 'queue.receive', /timeoutMs must be a whole number/],
    [() => stream(client).consume(log, route, () => {}, { prefetch: -1 }), 'queue.receive', /prefetch .* 0 to 1024/],
    [() => jobs.receive(route, { reservationMs: 1500 }), 'queue.receive', /reservationMs must be whole seconds from 1/],
    [() => jobs.outbox(route, { full: 'wait' as never }), 'queue.outbox', /full must be one of block, drop, fail/],
    [() => values.set(keys, 'k', '', { ttlMs: -1 }), 'kv.put', /ttlMs must be from 0 to \d+ \(kv_ttl_ms_max\)/],
    [() => values.set(keys, 'k', '', { ifVersion: null as never }), 'kv.put', /ifVersion must be a bigint/],
    [() => values.hold(keys, 'k', '', 1000, { waitMs: Number.NaN }), 'kv.hold', /waitMs must be at least 0/],
    [() => Array.fromAsync(stream(client).read(log, { since: new Date(-1) })), 'stream.read', /since must be a Date/],
    [() => Array.fromAsync(client.lease.list(leases, { pageSize: 0 })), 'lease.list', /pageSize .* from 1 to/],
    [() => client.lease.observe(leases, { reconcileJitter: 0 }), 'lease.observe', /above 0 and at most 0.5, not 0/],
    [() => client.lease.observe(leases, { reconcileMaxMs: 1000 }), 'lease.observe', /at least reconcileMinMs/],
  ];
  for (const [call, operation, message] of calls)
    await assert.rejects(async () => call(), { code, operation, message });
  assert.deepEqual([...types], before);
});

test('a hint names only a close option or the right place', async (t) => {
  const { client } = await world(t);
  const [jobs, entry] = [queue(client), { body: '' }];
  const inEntry = (place: string) => ({
    delay: `: set "delayMs" in ${place}.`,
    delayMs: `: set "delayMs" in ${place}.`,
    attempts: `: set "maxAttempts" in ${place}.`,
    ttl: `: set "expiresAfterMs" in ${place}.`,
    colour: '.',
  });
  const delayMs = ': did you mean "delayMs"?';
  const calls: [call: (options: never) => Promise<unknown>, hints: Record<string, string>][] = [
    [(o) => jobs.sendMany(route, [entry], o), inEntry('each entry')],
    [(o) => jobs.submitMany(route, [entry], o), inEntry('each entry')],
    [(o) => typedQueue(client, route).sendMany([entry], o), inEntry('each entry')],
    [(o) => client.commit(new Commit().send(route, entry, o)), inEntry('the entry')],
    [(o) => jobs.outbox(route).put('', o), inEntry('the entry of putEntry')],
    [async (o) => jobs.outbox(route, o), inEntry('the entry of putEntry')],
    [(o) => jobs.sendMany(route, [o]), { opts: ': write its members directly in the enclosing object.', name: '.' }],
    [(o) => jobs.send(route, '', o), { delay_ms: delayMs, delaySeconds: delayMs, dealyMs: delayMs, keep: '.' }],
    [(o) => stream(client).append(log, [], o), { expectedRevision: '.', delay: '.' }],
    [(o) => Array.fromAsync(stream(client).read(log, o)), { filter: '.', '': '.' }],
    [(o) => kv(client).delete(keys, 'k', o), { version: '.' }],
  ];
  for (const [call, hints] of calls) {
    for (const [name, hint] of Object.entries(hints)) {
      await assert.rejects(call({ [name]: 1 } as never), ({ message }: Error) => {
        assert(message.includes(`unknown option "${name}"${hint} Valid options: `), message);
        return true;
      });
    }
  }
});

test('a call without options rejects one, but can be a listener', async (t) => {
  const { client } = await world(t);
  const message = /unknown option "force"\. The call has no options/;
  for (const call of [client.close, client.runUntilSignal]) {
    await assert.rejects(Reflect.apply(call, client, [{ force: true }]), { code, message });
  }
  assert.notEqual(client.status.state, 'closed');
  for (const argument of ['SIGTERM', new Event('pagehide'), null, {}]) {
    const unused = lazyClient('fitz://peer', { dial });
    await Reflect.apply(unused.close, unused, [argument]);
    assert.equal(unused.status.state, 'closed');
  }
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
