// A shutdown keeps a lease or key until the work under it has ended (L-108), and a GOAWAY keeps a lease (L-109). The
// broker is real, and the client's clock manual.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { EventEmitter, once } from 'node:events';
import { after, type TestContext, test } from 'node:test';
import { promisify } from 'node:util';
import { type Client, connect, type Lease, type LeaseLostError } from '@fitzwire/client';
import { kv } from '@fitzwire/client/kv';
import { queue } from '@fitzwire/client/queue';
import { ManualClock } from '@fitzwire/client/testing';
import { Deferred } from '../src/base/clock.js';
import { record } from '../src/core/session.js';
import { sdkCloseTimeoutMs } from '../src/gen/bounds.js';
import { goaway } from '../src/gen/session.js';
import { startBroker } from './fitzd.js';
import { engineOf } from './scripted.js';

const broker = await startBroker('fitzd');
const url = `fitz://${broker.addresses.tcp}`;
const rival = await connect(url);
after(() => rival.close().finally(broker.stop));

const ttlMs = 60_000;
const patienceMs = sdkCloseTimeoutMs / 2;
const cancelled = { code: 'lease.lost', reason: 'client_closed' };
const newRoute = (scheme = 'lease'): string => `${scheme}://holders/app/${randomUUID()}`;
const isHeld = async (route: string): Promise<boolean> => (await rival.lease.query(route)).held;

/** A client whose time passes only by hand, so that a shutdown which waits for its limit never ends. */
async function service(t: TestContext, closeTimeoutMs = sdkCloseTimeoutMs) {
  const [clock, events] = [new ManualClock(), new EventEmitter()];
  const warn = t.mock.method(console, 'warn', () => {});
  const client = await connect(url, { clock, closeTimeoutMs, hooks: { event: (one) => events.emit(one.name, one) } });
  return { client, clock, events, warnings: () => warn.mock.calls.map((call) => call.arguments[0]) };
}

/** Starts a function that holds a lease, and after its cancellation runs `last` until the test lets it return. */
async function lead(client: Client, last: () => Promise<unknown> | void = () => {}, ttl = ttlMs) {
  const route = newRoute();
  const [started, told, finish] = [new Deferred<Lease>(), new Deferred<void>(), new Deferred<void>()];
  const running = client.lease.run(route, { ttlMs: ttl }, async (lease, signal) => {
    started.resolve(lease);
    await once(signal, 'abort');
    told.resolve();
    await finish.promise;
    await last();
  });
  running.catch(() => {});
  return { route, running, lease: await started.promise, told: told.promise, finish: () => finish.resolve() };
}

for (const way of ['close', 'drain'] as const) {
  test(`${way} renews a cancelled function's lease until it returns`, async (t) => {
    const { client, clock, events, warnings } = await service(t, 20_000);
    const leader = await lead(client, () => {}, 9000);
    const ended = client[way]();
    await leader.told;
    const { state, lost, signal } = leader.lease;
    assert.deepEqual([state, lost?.reason, signal.reason], ['lost', 'client_closed', lost]);
    const renewed = once(events, 'fitz.lease.renewed');
    await clock.pass(4500);
    await renewed;
    assert(await isHeld(leader.route));
    await assert.rejects(client.lease.run(newRoute(), { ttlMs }, assert.fail as never), { code: 'conn.closed' });
    leader.finish();
    await assert.rejects(leader.running, cancelled);
    await ended;
    assert.deepEqual([await isHeld(leader.route), warnings(), clock.pending], [false, [], 0]);
  });

  test(`${way} releases the lease of a function that does not return, with a warning`, async (t) => {
    const { client, clock, warnings } = await service(t, 1000);
    const leader = await lead(client);
    const ended = client[way]();
    await leader.told;
    await clock.pass((way === 'drain' ? 4000 : 500) - 1);
    assert(await isHeld(leader.route));
    await clock.pass(1);
    await ended;
    const warning = `fitz: lease is released while its function still runs: route="${leader.route}"`;
    assert.deepEqual([await isHeld(leader.route), warnings()], [false, [warning]]);
  });

  test(`${way} from inside nested functions waits only for the other holders`, async (t) => {
    const { client, warnings } = await service(t);
    const [other, outer, inner] = [await lead(client), newRoute(), newRoute()];
    const running = client.lease.run(outer, { ttlMs }, () =>
      client.lease.run(inner, { ttlMs }, () => new Promise(setImmediate).then(() => client[way]())),
    );
    await other.told;
    assert(await isHeld(other.route));
    other.finish();
    await assert.rejects(running, cancelled);
    assert.deepEqual([await isHeld(outer), await isHeld(inner), warnings()], [false, false, []]);
  });

  test(`a function that ${way} has cancelled can close the client too`, async (t) => {
    const { client, warnings } = await service(t);
    const leader = await lead(client, () => client.close());
    leader.finish();
    await client[way]();
    assert.deepEqual(warnings(), []);
  });

  test(`${way} ends the wait of a function that has no lease yet`, async (t) => {
    const { client } = await service(t);
    const [leader, taken] = [await lead(client), newRoute()];
    await using _ = await rival.lease.acquire(taken, { ttlMs });
    const waiting = [leader.route, taken].map((route) =>
      assert.rejects(client.lease.run(route, { ttlMs }, assert.fail as never), { code: 'conn.closed' }),
    );
    await client.lease.query(taken);
    const ended = client[way]();
    await Promise.all(waiting);
    leader.finish();
    await ended;
  });
}

test('close releases a bare lease while it waits for a function', async (t) => {
  const { client } = await service(t);
  const [leader, bare] = [await lead(client), await client.lease.acquire(newRoute(), { ttlMs })];
  const closed = client.close();
  await using _ = await rival.lease.acquire(bare.route, { ttlMs });
  assert(await isHeld(leader.route));
  leader.finish();
  await closed;
});

test('a drain cancels a leader after the handlers, and takes its last write', async (t) => {
  const { client } = await service(t);
  const [keys, jobs] = [newRoute('kv'), newRoute('queue')];
  const leader = await lead(client, () => kv(client).put(keys, 'last', 'written'));
  const [handling, finish] = [new Deferred<AbortSignal>(), new Deferred<void>()];
  await queue(client).send(jobs, '');
  await queue(client).consume(jobs, () =>
    client.lease.run(newRoute(), { ttlMs }, (_, signal) => {
      handling.resolve(signal);
      return finish.promise;
    }),
  );
  const handlerSignal = await handling.promise;
  const drained = client.drain();
  await client.lease.query(leader.route);
  assert.deepEqual([handlerSignal.aborted, leader.lease.state], [false, 'held']);
  finish.resolve();
  await leader.told;
  leader.finish();
  await assert.rejects(leader.running, cancelled);
  await drained;
  assert.equal(new TextDecoder().decode(await kv(rival).get(keys, 'last')), 'written');
});

test('a drain with a signal waits until that aborts, and then continues as a close', async (t) => {
  const { client, clock, warnings } = await service(t);
  const [leader, limit] = [await lead(client), new AbortController()];
  const drained = client.drain({ signal: limit.signal });
  await clock.pass(patienceMs + 1);
  limit.abort();
  await assert.rejects(drained, { name: 'AbortError' });
  assert(await isHeld(leader.route));
  await clock.pass(patienceMs);
  await client.close();
  assert.deepEqual([await isHeld(leader.route), warnings().length], [false, 1]);
});

test('a loss during the wait is signalled, and ends the wait', async (t) => {
  const { client, events, warnings } = await service(t);
  const leader = await lead(client);
  const reasons: string[] = [];
  events.on('fitz.lease.lost', ({ error }: { error: LeaseLostError }) => reasons.push(error.reason));
  const drained = client.drain();
  await leader.told;
  engineOf(client).live?.end(new Error('cut'));
  await drained;
  leader.finish();
  await assert.rejects(leader.running, { reason: 'disconnected' });
  assert.deepEqual([reasons, warnings()], [['client_closed', 'disconnected'], []]);
});

const handles = {
  lease: {
    scheme: 'lease',
    take: (client: Client, route: string, ttl: number) => client.lease.acquire(route, { ttlMs: ttl }),
    isTaken: isHeld,
    fields: '',
  },
  key: {
    scheme: 'kv',
    take: (client: Client, route: string, ttl: number) => kv(client).hold(route, 'leader', '', ttl),
    isTaken: async (route: string) => (await kv(rival).get(route, 'leader')) !== undefined,
    fields: ' key="leader"',
  },
};

for (const [noun, { scheme, take, isTaken, fields }] of Object.entries(handles)) {
  for (const way of ['close', 'drain'] as const) {
    test(`${way} renews a ${noun} whose signal was read until it is disposed`, async (t) => {
      const { client, clock, events, warnings } = await service(t, 20_000);
      const handle = await take(client, newRoute(scheme), 9000);
      const { signal } = handle;
      const losses: unknown[] = [];
      events.on('fitz.lease.lost', ({ error }) => losses.push(error));
      const ended = client[way]();
      assert.deepEqual([handle.state, handle.remainingMs, signal.reason], ['lost', 0, handle.lost]);
      const renewed = once(events, 'fitz.lease.renewed');
      await clock.pass(4500);
      await renewed;
      assert(await isTaken(handle.route));
      await handle[Symbol.asyncDispose]();
      await ended;
      assert.deepEqual([await isTaken(handle.route), warnings(), losses, clock.pending], [false, [], [handle.lost], 0]);
    });

    test(`${way} releases a ${noun} that the program keeps, with a warning`, async (t) => {
      const { client, clock, warnings } = await service(t, 1000);
      const handle = await take(client, newRoute(scheme), ttlMs);
      assert(!handle.signal.aborted);
      const ended = client[way]();
      await clock.pass((way === 'drain' ? 1000 : 500) - 1);
      assert(await isTaken(handle.route));
      await clock.pass(1);
      await ended;
      const warning = `fitz: lease is released while its function still runs: route="${handle.route}"${fields}`;
      assert.deepEqual([await isTaken(handle.route), warnings()], [false, [warning]]);
    });

    test(`${way} does not wait for a ${noun} whose signal is unread`, async (t) => {
      const { client, warnings } = await service(t);
      const bare = await take(client, newRoute(scheme), ttlMs);
      if ('extend' in bare) await bare.extend(ttlMs);
      await client[way]();
      assert.deepEqual([await isTaken(bare.route), warnings()], [false, []]);
    });
  }
}

test("a drain takes a key's last value, and gives a function longer than a handle", async (t) => {
  const { client, clock, warnings } = await service(t, 1000);
  const [leader, held] = [await lead(client), await kv(client).hold(newRoute('kv'), 'leader', '', ttlMs)];
  assert(!held.signal.aborted);
  const drained = client.drain();
  await held.setValue('last');
  await clock.pass(1000);
  await assert.rejects(held.release(), { code: 'kv.hold_lost' });
  assert.deepEqual([await isHeld(leader.route), warnings().length], [true, 1]);
  leader.finish();
  await drained;
});

for (const way of ['close', 'drain'] as const) {
  test(`releasing a key in time for a ${way} does not reject, which would end the process`, async (t) => {
    const { client, warnings } = await service(t);
    const held = await kv(client).hold(newRoute('kv'), 'leader', '', ttlMs);
    const leading = once(held.signal, 'abort').then(() => held.release());
    await client[way]();
    await leading;
    await held.release();
    assert.deepEqual([await handles.key.isTaken(held.route), warnings()], [false, []]);
  });
}

const restarted = { code: 'lease.lost', reason: 'broker_restarted' };

/** Delivers the GOAWAY of a broker that shuts down, and returns the session once the client has acted on it. */
async function announceStop(client: Client, graceMs = 25_000) {
  const session = engineOf(client).live ?? assert.fail('no session');
  session.received(record(goaway, { graceMs, code: 9201, reason: 'stop' }));
  await new Promise(setImmediate);
  return session;
}

test('a GOAWAY keeps the session until a watched lease is released, and leaves other handles alone', async (t) => {
  const { client, clock, events, warnings } = await service(t, 20_000);
  await using _ = client;
  const watched = await client.lease.acquire(newRoute(), { ttlMs: 9000 });
  const bare = await client.lease.acquire(newRoute(), { ttlMs });
  await using key = await kv(client).hold(newRoute('kv'), 'leader', '', ttlMs);
  const signals = [watched.signal, key.signal] as const;
  const session = await announceStop(client);
  assert.deepEqual([signals[0].reason?.reason, bare.state], ['broker_restarted', 'held']);
  const renewed = once(events, 'fitz.lease.renewed');
  await clock.pass(4500);
  await renewed;
  assert((await client.lease.query(watched.route)).held);
  const left = once(events, 'fitz.connection_lost');
  await watched.release();
  await left;
  assert.deepEqual([session.over !== undefined, bare.lost?.reason], [true, 'broker_restarted']);
  const connected = once(events, 'fitz.connected');
  await clock.pass(1000);
  await connected;
  await key.setValue('still held');
  assert.deepEqual([signals[1].aborted, warnings()], [false, []]);
});

for (const graceMs of [25_000, 600]) {
  test(`a GOAWAY with a grace of ${graceMs} ms waits for a watched lease for the close timeout`, async (t) => {
    const { client, clock, warnings } = await service(t, 1000);
    await using _ = client;
    const lease = await client.lease.acquire(newRoute(), { ttlMs });
    assert(!lease.signal.aborted);
    const session = await announceStop(client, graceMs);
    await clock.pass(999);
    assert.deepEqual([await isHeld(lease.route), warnings()], [true, []]);
    await clock.pass(1);
    assert.deepEqual(warnings(), [`fitz: lease is released while its function still runs: route="${lease.route}"`]);
    await session.ended.promise;
  });
}

for (const graceMs of [25_000, 600]) {
  test(`a GOAWAY waits for a function for its grace of ${graceMs} ms plus the close timeout`, async (t) => {
    const { client, clock, warnings } = await service(t, 1000);
    await using _ = client;
    const leader = await lead(client, () => {}, 600_000);
    const session = await announceStop(client, graceMs);
    for (let leftMs = graceMs + 999; leftMs > 0; leftMs -= 1000) {
      await clock.pass(Math.min(leftMs, 1000));
      assert((await client.lease.query(leader.route)).held); // the reply also keeps the session alive
    }
    assert.deepEqual(warnings(), []);
    await clock.pass(1);
    assert.deepEqual(warnings(), [`fitz: lease is released while its function still runs: route="${leader.route}"`]);
    await session.ended.promise;
  });
}

const refused = { code: 'conn.goaway', operation: 'lease.acquire' };
const acquires = {
  acquire: (client: Client, route: string) => client.lease.acquire(route, { ttlMs }),
  tryAcquire: (client: Client, route: string) => client.lease.tryAcquire(route, { ttlMs }),
  run: (client: Client, route: string) => client.lease.run(route, { ttlMs }, assert.fail as never),
};

for (const [name, acquire] of Object.entries(acquires)) {
  test(`${name} fails at once in a function that a GOAWAY waits for`, async (t) => {
    const { client, warnings } = await service(t);
    await using _ = client;
    const leader = await lead(client, () => assert.rejects(acquire(client, newRoute()), refused));
    const session = await announceStop(client);
    leader.finish();
    await assert.rejects(leader.running, restarted);
    await session.ended.promise;
    assert.deepEqual(warnings(), []);
  });
}

test("a function's queued acquire that is granted after a GOAWAY releases the lease and fails", async (t) => {
  const { client } = await service(t);
  await using _ = client;
  const [taken, asked] = [await rival.lease.acquire(newRoute(), { ttlMs }), new Deferred<void>()];
  const running = client.lease.run(newRoute(), { ttlMs }, async () => {
    const acquiring = assert.rejects(client.lease.acquire(taken.route, { ttlMs }), refused);
    await new Promise(setImmediate);
    await client.lease.query(taken.route);
    asked.resolve();
    await acquiring;
    assert(!(await isHeld(taken.route)));
  });
  await asked.promise;
  await announceStop(client);
  await Promise.all([taken.release(), assert.rejects(running, restarted)]);
});

test("a function's acquires do not wait behind another of the same lease after a GOAWAY", async (t) => {
  const { client } = await service(t);
  await using _ = client;
  const [bare, asked] = [await client.lease.acquire(newRoute(), { ttlMs }), new Deferred<void>()];
  const running = client.lease.run(newRoute(), { ttlMs }, async () => {
    const before = client.lease.acquire(bare.route, { ttlMs });
    asked.resolve();
    await assert.rejects(before, refused);
    await assert.rejects(client.lease.acquire(bare.route, { ttlMs }), refused);
  });
  await asked.promise;
  await Promise.all([announceStop(client), assert.rejects(running, restarted)]);
});

test('a run that follows a cancelled function waits for the next session', async (t) => {
  const { client, clock, events } = await service(t);
  await using _ = client;
  const [other, route, started, again] = [await lead(client), newRoute(), new Deferred<void>(), new Deferred<void>()];
  const looping = (async () => {
    const first = client.lease.run(route, { ttlMs }, (_, signal) => {
      started.resolve();
      return once(signal, 'abort');
    });
    await assert.rejects(first, restarted);
    again.resolve();
    return client.lease.run(route, { ttlMs }, () => client.status.sessions);
  })();
  await started.promise;
  await announceStop(client);
  await again.promise;
  const left = once(events, 'fitz.connection_lost');
  other.finish();
  await left;
  await clock.pass(1000);
  assert.equal(await looping, 2);
});

test('a signal that is first read after a GOAWAY has aborted, and does not prolong the wait', async (t) => {
  const { client, warnings } = await service(t);
  await using _ = client;
  const [leader, bare] = [await lead(client), await client.lease.acquire(newRoute(), { ttlMs })];
  const session = await announceStop(client);
  assert.equal(bare.signal.reason?.reason, 'broker_restarted');
  leader.finish();
  await session.ended.promise;
  assert.deepEqual(warnings(), []);
});

for (const way of ['close', 'drain'] as const) {
  test(`${way} during the wait after a GOAWAY waits for the same function`, async (t) => {
    const { client, clock, warnings } = await service(t);
    const leader = await lead(client);
    await announceStop(client);
    const acquiring = assert.rejects(client.lease.acquire(newRoute(), { ttlMs }), { code: 'conn.closed' });
    const ended = client[way]();
    await clock.pass(patienceMs - 1);
    assert(await isHeld(leader.route));
    leader.finish();
    await assert.rejects(leader.running, restarted);
    await Promise.all([ended, acquiring]);
    assert.deepEqual([await isHeld(leader.route), warnings(), clock.pending], [false, [], 0]);
  });

  test(`a function that a GOAWAY has cancelled can call ${way}`, async (t) => {
    const { client, warnings } = await service(t);
    const leader = await lead(client, () => client[way]());
    await announceStop(client);
    leader.finish();
    await assert.rejects(leader.running, restarted);
    assert.deepEqual([client.status.state, warnings()], ['closed', []]);
  });

  test(`a GOAWAY during a ${way} keeps the lease of a cancelled function`, async (t) => {
    const { client, warnings } = await service(t);
    const leader = await lead(client);
    const ended = client[way]();
    await leader.told;
    const session = await announceStop(client);
    assert.deepEqual([await isHeld(leader.route), session.over], [true, undefined]);
    leader.finish();
    await assert.rejects(leader.running, cancelled);
    await ended;
    assert.deepEqual(warnings(), []);
  });
}

test('a close during the wait after a GOAWAY keeps its own time limit', async (t) => {
  const { client, clock, warnings } = await service(t);
  const leader = await lead(client);
  await announceStop(client);
  const closed = client.close();
  await clock.pass(patienceMs);
  await closed;
  assert.deepEqual([await isHeld(leader.route), warnings().length, clock.pending], [false, 1, 0]);
});

test('a close during the wait after a GOAWAY can still release a key after the last lease', async (t) => {
  const { client, warnings } = await service(t);
  const [leader, key] = [await lead(client), await kv(client).hold(newRoute('kv'), 'leader', '', ttlMs)];
  assert(!key.signal.aborted);
  const session = await announceStop(client);
  const closed = client.close();
  leader.finish();
  await assert.rejects(leader.running, restarted);
  assert.deepEqual([await handles.key.isTaken(key.route), session.over], [true, undefined]);
  await key.release();
  await closed;
  assert.deepEqual([await handles.key.isTaken(key.route), warnings()], [false, []]);
});

const leaders = {
  'a handle': `
    const lease = await client.lease.acquire(route, { ttlMs: 60_000 });
    const leading = work(lease.signal).then(() => lease.release());
    const stopped = stop();
    process.kill(process.pid, 'SIGTERM');
    await Promise.all([leading, stopped]);`,
  'a function that is awaited afterwards': `
    const stopped = stop();
    const leading = client.lease.run(route, { ttlMs: 60_000 }, (_, signal) => {
      process.kill(process.pid, 'SIGTERM');
      return work(signal);
    });
    await stopped;
    await leading.catch(() => {});`,
};
const stops = {
  runUntilSignal: 'client.runUntilSignal()',
  'a drain after a signal': `once(process, 'SIGTERM').then(() => client.drain())`,
};

/** Runs a leader in a process of its own, and asserts that its lease outlasts its last request. */
async function assertKeptInProcess(leader: string, stop: string): Promise<void> {
  const program = `
    import { once } from 'node:events';
    import { connect } from '@fitzwire/client';
    const [client, route] = [await connect('${url}', { closeTimeoutMs: 60_000 }), '${newRoute()}'];
    const stop = () => ${stop};
    async function work(signal) {
      await once(signal, 'abort');
      await new Promise(setImmediate);
      console.log((await client.lease.query(route)).held);
    }
    ${leader}`;
  const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '--eval', program]);
  assert.equal(stdout, 'true\n');
}

for (const [noun, leader] of Object.entries(leaders)) {
  for (const [way, stop] of Object.entries(stops)) {
    test(`${way} waits for ${noun}`, () => assertKeptInProcess(leader, stop));
  }
}

test('a signal listener that a function has added waits for that function', () =>
  assertKeptInProcess(
    `await client.lease.run(route, { ttlMs: 60_000 }, (_, signal) => {
      process.once('SIGTERM', stop);
      process.kill(process.pid, 'SIGTERM');
      return work(signal);
    }).catch(() => {});`,
    'client.drain()',
  ));
