// The client that connects on first use.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { type Client, connect, lazyClient } from '@fitzwire/client';
import { Commit } from '@fitzwire/client/commit';
import { kv } from '@fitzwire/client/kv';
import { notice } from '@fitzwire/client/notice';
import { queue } from '@fitzwire/client/queue';
import { rpc } from '@fitzwire/client/rpc';
import { schedule } from '@fitzwire/client/schedule';
import { stream } from '@fitzwire/client/stream';
import { json, typedQueue } from '@fitzwire/client/typed';
import { lateBroker } from './late_broker.js';

const jobs = 'queue://a/b/c';

async function failedAttempt(client: Client): Promise<void> {
  for await (const { reason } of client.statusChanges()) if (reason !== undefined) return;
}

test('a client that is unused, or only misused, closes without having connected', async () => {
  await using broker = await lateBroker();
  assert.throws(() => lazyClient('http://a'), { code: 'config.invalid' });
  assert.throws(() => lazyClient(broker.url, { signal: AbortSignal.abort() } as object), { code: 'config.invalid' });
  for (const end of ['close', 'drain'] as const) {
    const client = lazyClient(broker.url);
    await assert.rejects(queue(client).get(jobs, 'no ID'), { code: 'config.invalid' });
    await client[end]();
    await assert.rejects(queue(client).send(jobs, 'tea'), { code: 'conn.closed' });
    assert.equal(client.status.state, 'closed');
  }
  assert.equal(broker.connections, 0);
});

test('concurrent first calls share an attempt and its error, and keep their order', async () => {
  await using broker = await lateBroker();
  await using client = lazyClient(broker.url);
  const calls = [
    queue(client).send(jobs, 'tea'),
    notice(client).publish('notice://a/b/c', 'tea'),
    rpc(client).call('rpc://a/b/c', 'tea'),
    queue(client).consume(jobs, () => {}),
  ];
  await Promise.all(calls.map((call) => assert.rejects(call, { code: 'conn.refused', outcome: 'rejected' })));
  assert.equal(broker.connections, 1);

  broker.up = true;
  const body = new Uint8Array(1);
  const sent = [1, 2, 3].map((n) => queue(client).send(jobs, body.fill(n)));
  await Promise.all(sent);
  const bodies = (await queue(client).receive(jobs, { count: 9 })).map(({ body }) => body[0]);
  assert.deepEqual([bodies, broker.connections, client.status.state], [[1, 2, 3], 2, 'ready']);
});

test('any call can be the first', async (t) => {
  await using broker = await lateBroker();
  await using other = await connect(broker.directUrl);
  await rpc(other).serve('rpc://a/b/c', ({ body }) => String(body.length));
  const large = new Uint8Array(200_000);
  const many = Array.from({ length: 20 }, () => ({ body: new Uint8Array(10_000) }));
  const calls: Record<string, (client: Client) => Promise<unknown>> = {
    'large job': (client) => queue(client).send(jobs, large),
    'large batch': (client) => queue(client).sendMany(jobs, many),
    'large value': (client) => kv(client).set('kv://a/b/c', 'key', large),
    'large record': (client) => stream(client).append('stream://a/b/c', [{ body: large }]),
    'large call': (client) => rpc(client).call('rpc://a/b/c', large),
    'large commit': (client) => client.commit(many.reduce((all, one) => all.send(jobs, one), new Commit())),
    upload: (client) => client.upload(jobs, large),
    typed: (client) => typedQueue(client, jobs, json(), json()).send(1),
    watch: (client) => kv(client).watchPrefix('kv://a/b/c', '').next(),
    hold: (client) => kv(client).hold('kv://a/b/c', 'held', 'me', 30_000),
    transaction: (client) => kv(client).update('kv://a/b/c', (tx) => tx.put('key', '1')),
    lease: (client) => client.lease.acquire('lease://a/b/c', { ttlMs: 30_000 }),
    subscribe: (client) => notice(client).subscribe('notice://a/b/c'),
    serve: (client) => rpc(client).serve('rpc://a/b/d', () => ''),
    schedules: (client) => schedule(client).list().next(),
    sync: (client) => client.sync('accepted'),
  };
  for (const [name, call] of Object.entries(calls)) {
    await t.test(name, async () => {
      await using client = lazyClient(broker.directUrl);
      await call(client);
      assert.equal(client.status.sessions, 1);
    });
  }
});

test('an outbox and a call with waitForBroker outlast failed attempts', async () => {
  await using broker = await lateBroker();
  await using hasty = lazyClient(broker.url);
  await using patient = lazyClient(broker.url, { waitForBroker: true });
  await queue(hasty).outbox(jobs, { level: 'accepted' }).put('tea');
  const sent = queue(patient).send(jobs, 'milk');
  await Promise.all([failedAttempt(hasty), failedAttempt(patient)]);
  broker.up = true;
  await Promise.all([sent, hasty.drain()]);
  assert.equal((await queue(patient).info(jobs)).ready, 2n);
});

test('a call that waits for the broker in vain says why', async () => {
  await using client = lazyClient('fitz://127.0.0.1', {
    waitForBroker: true,
    requestTimeoutMs: 100,
    dial: () => Promise.reject(new Error('no route')),
  });
  await assert.rejects(queue(client).send(jobs, 'tea'), { code: 'request.timeout', message: /no session: .*no route/ });
});

test('a drain finishes a first call, and a close cancels it', async () => {
  await using broker = await lateBroker();
  const [drained, closed] = [lazyClient(broker.directUrl), lazyClient(broker.directUrl)];
  const [id] = await Promise.all([queue(drained).send(jobs, 'tea'), drained.drain()]);
  assert.equal(typeof id, 'bigint');
  await Promise.all([assert.rejects(queue(closed).send(jobs, 'tea'), { code: 'conn.closed' }), closed.close()]);
  assert.equal(closed.status.sessions, 0);
});

test('a client that could not connect lets its process exit', async () => {
  await using broker = await lateBroker();
  const program = `require('@fitzwire/client/queue').queue(require('@fitzwire/client').lazyClient('${broker.url}'))
    .send('${jobs}', 'tea').catch((error) => console.log(error.code))`;
  const { stdout } = await promisify(execFile)(process.execPath, ['-e', program], { timeout: 60_000 });
  assert.equal(stdout, 'conn.refused\n');
});
