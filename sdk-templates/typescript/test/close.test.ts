import assert from 'node:assert/strict';
import { getEventListeners } from 'node:events';
import { test } from 'node:test';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { type Client, connect, type Dial, FitzError, type Hooks } from '@fitzwire/client';
import { ManualClock } from '@fitzwire/client/testing';
import { LeaseGrantKind, leaseAcquire, leaseRelease, leaseRenew } from '../src/gen/lease.js';
import { type FaultyBroker, lockstep } from './lockstep.js';
import { ScriptedPeer } from './peer.js';

const ttlMs = 60_000;

/** Makes clients, which own all timers of the clock, and counts their connections. */
class World {
  readonly clock: ManualClock;
  readonly broker: FaultyBroker;
  connections = 0;

  constructor({ clock, broker }: { clock: ManualClock; broker: FaultyBroker }) {
    this.clock = clock;
    this.broker = broker;
  }

  readonly dial: Dial = async (address, receiver, options) => {
    const transport = await this.broker.dial(
      address,
      {
        received: (message) => receiver.received(message),
        closed: (cause) => {
          this.connections--;
          receiver.closed(cause);
        },
      },
      options,
    );
    this.connections++;
    return transport;
  };

  connect(hooks: Hooks = {}): Promise<Client> {
    return connect(this.broker.url, { dial: this.dial, clock: this.clock, hooks });
  }
}

/** Begins everything that a program can wait for. The result waits for all of it. */
async function everything(client: Client, broker: FaultyBroker): Promise<() => Promise<unknown>> {
  const rival = await connect(broker.url, { dial: broker.dialDirect, clock: new ManualClock() });
  await rival.lease.acquire('lease://a/b/rival', { ttlMs });
  await client.lease.acquire('lease://a/b/mine', { ttlMs });
  const observer = client.lease.observe('lease://**');
  await observer.ready();
  const changes = observer.changes();
  await changes.next(); // the reset
  const subscription = await client.lease.subscribe('lease://a/b/*');
  const [status, states] = [client.statusChanges(), observer.statusChanges()];
  await Promise.all([status.next(), states.next()]);
  const settled = Promise.allSettled([
    client.lease.acquire('lease://a/b/rival', { ttlMs }), // in the line of the broker
    client.lease.acquire('lease://a/b/mine', { ttlMs }), // in the line of the client
    client.lease.run(
      'lease://a/b/run',
      { ttlMs },
      (_, signal) =>
        new Promise((resolve) => {
          signal.addEventListener('abort', resolve);
        }),
    ),
    changes.next(),
    subscription.next(),
    observer.refresh(),
    status.next(),
    status.next(),
    states.next(),
    states.next(),
    client.lease.query('lease://a/b/mine'),
    client.lease.list('lease://**').pages().next(),
  ]);
  return () => settled;
}

const ways: Readonly<Record<string, (world: World) => Promise<void> | void>> = {
  'while all is well': () => {},
  'while the broker does not answer': ({ broker }) => broker.blackHole(true),
  'while it connects again': async ({ broker, clock }) => {
    broker.refuse(true);
    broker.cut();
    await clock.pass(20_000);
  },
  'while an attempt to connect hangs': async ({ broker, clock }) => {
    broker.cut();
    broker.blackHole(true);
    await clock.pass(1000);
  },
};

for (const [when, prepare] of Object.entries(ways)) {
  test(`close leaves nothing: ${when}`, async () => {
    const world = new World(await lockstep());
    const client = await world.connect();
    const waiting = await everything(client, world.broker);
    await prepare(world);
    const began = world.clock.now();
    await world.clock.until(client.close());
    assert(world.clock.now() - began <= 5000);
    assert.equal(world.clock.pending, 0);
    await world.clock.until(waiting()); // it rejects when one is left, because no timer can settle it
    assert.equal(world.connections, 0);
    assert.equal(client.status.state, 'closed');
    await assert.rejects(client.lease.query('lease://a/b/mine'), { code: 'conn.closed' });
  });
}

/** Runs something with exceptions in it that nobody catches, and returns them. */
async function uncaught(run: () => Promise<void>): Promise<unknown[]> {
  const errors: unknown[] = [];
  process.setUncaughtExceptionCaptureCallback((error) => errors.push(error));
  try {
    await run();
  } finally {
    process.setUncaughtExceptionCaptureCallback(null);
  }
  return errors;
}

test('an exception in a hook or in a listener loses no lease, and nobody hides it', async () => {
  const mistake = new Error('of the program');
  const fail = (): never => {
    throw mistake;
  };
  for (const hooks of [{ begin: fail }, { begin: () => fail }, { event: fail }, {}]) {
    const world = new World(await lockstep());
    const errors = await uncaught(async () => {
      const client = await world.connect(hooks);
      const [lease, other] = [
        await client.lease.acquire('lease://a/b/1', { ttlMs }),
        await client.lease.acquire('lease://a/b/2', { ttlMs }),
      ];
      other.signal.addEventListener('abort', fail);
      await other.release();
      await client.lease.acquire('lease://a/b/2', { ttlMs });
      await world.clock.pass(3 * ttlMs);
      assert.equal(lease.state, 'held');
      assert.equal(client.stats().leases, 2);
      await client.close();
    });
    assert(errors.length > 0 && errors.every((error) => error === mistake));
  }
});

setFlagsFromString('--expose-gc');
const collectGarbage = runInNewContext('gc') as () => void;

test('leases that have ended leave no memory behind, although a signal outlives them', async () => {
  const peer = new ScriptedPeer(); // it spares 16,000 round trips
  peer.on(leaseAcquire, () => ({ kind: LeaseGrantKind.acquired, fencingToken: 1n }));
  peer.on(leaseRenew, () => ({ fencingToken: 1n }));
  peer.on(leaseRelease, () => ({}));
  const client = await connect('fitz://peer', { dial: peer.dial });
  const program = new AbortController();
  const { signal } = program;
  const use = async (times: number): Promise<number> => {
    for (let i = 0; i < times; i++) {
      const lease = await client.lease.acquire('lease://a/b/1', { ttlMs, signal });
      lease.signal.addEventListener('abort', () => lease.route); // it keeps the handle
      await lease.extend(ttlMs, { signal });
      await lease.release({ signal });
      await client.lease.run('lease://a/b/1', { ttlMs, signal }, (_, working) => {
        working.addEventListener('abort', () => lease.route);
      });
    }
    await new Promise(setImmediate);
    collectGarbage();
    return process.memoryUsage().heapUsed;
  };
  const before = await use(1000);
  const after = await use(3000);
  let each = (after - before) / 3000;
  if (each >= 200) each = ((await use(3000)) - after) / 3000; // the runtime grows once, a leak in every round
  await client.close();
  assert(each < 200, `${each} bytes for each lease`);
});

test('waits for an observer that were given up leave no memory behind', async () => {
  const world = new World(await lockstep());
  const client = await world.connect();
  world.broker.blackHole(true);
  const observer = client.lease.observe('lease://**');
  const use = async (times: number): Promise<number> => {
    for (let i = 0; i < times; i++) await observer.ready({ signal: AbortSignal.abort(i) }).catch(() => {});
    await new Promise(setImmediate);
    collectGarbage();
    return process.memoryUsage().heapUsed;
  };
  const before = await use(1000);
  const after = await use(5000);
  assert((after - before) / 5000 < 200, `${(after - before) / 5000} bytes for each wait`);
  await world.clock.until(client.close());
});

test('loops that end by themselves leave no listener behind', async () => {
  const world = new World(await lockstep());
  const client = await world.connect();
  const observer = client.lease.observe('lease://**');
  await observer.ready();
  const { signal } = new AbortController();
  const loops = [client.statusChanges({ signal }), observer.statusChanges({ signal }), observer.changes({ signal })];
  const ended = loops.map(async (loop) => {
    for await (const _ of loop);
  });
  assert.equal(getEventListeners(signal, 'abort').length, 3);
  await client.close();
  await Promise.all(ended);
  assert.equal(getEventListeners(signal, 'abort').length, 0);
});

// L-104.
test('a lease is over when its time is, although no timer comes', async () => {
  const { broker } = await lockstep();
  let now = 0;
  const clock = { now: () => now, setTimer: () => () => {} };
  const client = await connect(broker.url, { dial: broker.dialDirect, clock });
  const { signal } = await client.lease.acquire('lease://a/b/1', { ttlMs: 10_000 });
  assert.equal(signal.aborted, false);
  signal.throwIfAborted();
  const program = new AbortController();
  const running = client.lease.run('lease://a/b/2', { ttlMs: 10_000, signal: program.signal }, (_, working) => {
    assert.equal(working.aborted, false);
    now += 10_000;
    working.throwIfAborted();
  });
  await assert.rejects(running, { code: 'lease.lost', reason: 'expired' });
  assert.equal(signal.aborted, true);
  assert.throws(() => signal.throwIfAborted(), { code: 'lease.lost', reason: 'expired' });
});

test('a source that returns no token is a failed attempt', async () => {
  const world = new World(await lockstep());
  let token: unknown = 'good';
  const client = await connect(world.broker.url, {
    dial: world.dial,
    clock: world.clock,
    token: () => token as string,
  });
  for (const bad of [undefined, 7, 'x'.repeat(100_000)]) {
    token = bad;
    world.broker.cut();
    await world.clock.pass(20_000);
    assert.equal(client.status.state, 'reconnecting');
    assert.match(`${client.status.reason}`, /conn.refused: token source: .*a token must be a string/);
    token = 'good';
    await world.clock.pass(20_000);
    assert.equal(client.status.state, 'ready');
  }
  await client.close();
  const refused = connect(world.broker.url, { dial: world.dial, token: 7 as unknown as string });
  await assert.rejects(refused, { code: 'config.invalid' });
});

test('a lease that the program has lost sight of is reported', async () => {
  const world = new World(await lockstep());
  let leaked = '';
  const client = await world.connect({
    event: ({ name, route = '' }) => {
      if (name === 'fitz.lease.leaked') leaked = route;
    },
  });
  await client.lease.acquire('lease://a/b/1', { ttlMs });
  while (leaked === '') {
    collectGarbage();
    await world.clock.pass(ttlMs);
  }
  assert.equal(leaked, 'lease://a/b/1');
  await client.close();
});

test('a program that gives up its connection gets its own reason', async () => {
  const world = new World(await lockstep());
  world.broker.refuse(true);
  const giveUp = new AbortController();
  const reason = new Error('enough');
  const connecting = connect(world.broker.url, {
    dial: world.dial,
    clock: world.clock,
    waitForBroker: true,
    signal: giveUp.signal,
  });
  const refused = assert.rejects(connecting, (error) => error === reason);
  await world.clock.pass(30_000);
  giveUp.abort(reason);
  await world.clock.until(refused);
  assert.equal(world.clock.pending, 0);
  await assert.rejects(connect(world.broker.url, { dial: world.dial, clock: world.clock }), FitzError);
});
