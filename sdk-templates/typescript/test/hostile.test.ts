import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, createServer, type Server } from 'node:net';
import { test } from 'node:test';
import { type Client, connect, type Dial, FitzError, type Transport } from '@fitzwire/client';
import type { ManualClock } from '@fitzwire/client/testing';
import { nodeDial } from '../src/core/node_transport.js';
import { type FaultyBroker, lockstep } from './lockstep.js';
import { type Chance, schedules, sleep } from './schedule.js';

/** Changes some messages of the broker, as long as it is wanted. */
function changing(dial: Dial, chance: Chance, wanted: () => boolean): Dial {
  const change = (message: Uint8Array): Uint8Array => {
    const changed = message.slice(0, chance.one(3) ? 1 + chance.below(message.length) : message.length);
    for (let i = chance.below(4); i >= 0; i--)
      changed[chance.below(changed.length)] = chance.one(2) ? 0xff : chance.below(256);
    return changed;
  };
  return (address, receiver, options) =>
    dial(
      address,
      {
        received: (message) => receiver.received(wanted() && chance.one(5) ? change(message) : message),
        closed: (cause) => receiver.closed(cause),
      },
      options,
    );
}

/** Does everything that a client can do, and lets nothing fail but with an error of the SDK. */
async function use(client: Client, clock: ManualClock, chance: Chance, over: AbortSignal): Promise<void> {
  const all = [
    () => client.lease.query('lease://a/b/1'),
    () => client.lease.run('lease://a/b/1', { ttlMs: 5000 }, () => sleep(clock, chance.below(9000))),
    async () => {
      for await (const _ of client.lease.list('lease://a/**', { pageSize: 1 })) if (chance.one(9)) break;
    },
    async () => {
      const subscription = await client.lease.subscribe('lease://a/b/*');
      void sleep(clock, chance.below(5000)).then(() => subscription.close());
      for await (const _ of subscription);
    },
  ];
  while (!over.aborted) {
    await all[chance.below(all.length)]?.().catch((error) => {
      if (!(error instanceof FitzError)) throw error;
    });
    await sleep(clock, chance.below(500));
  }
}

async function attack(clock: ManualClock, broker: FaultyBroker, chance: Chance): Promise<void> {
  const over = new AbortController();
  const dial = changing(broker.dial, chance, () => !over.signal.aborted);
  const client = await connect(broker.url, { dial, clock, random: chance.next, waitForBroker: true });
  const other = await connect(broker.url, { dial: broker.dialDirect, clock });
  const observer = client.lease.observe('lease://a/**');
  for (let i = 0; i < 5; i++) await other.lease.acquire(`lease://a/c/${i}`, { ttlMs: 3_600_000 });
  const users = [1, 2, 3].map(() => use(client, clock, chance, over.signal));
  const rival = use(other, clock, chance, over.signal);
  await sleep(clock, 60_000);
  over.abort();
  broker.cut(); // what the client believes of its session may be wrong for as long as it lives
  await sleep(clock, 60_000);
  await Promise.all([...users, rival]);
  const inventory = [...(observer.snapshot() ?? [])].map(({ route }) => route);
  assert.deepEqual(
    inventory,
    [0, 1, 2, 3, 4].map((i) => `lease://a/c/${i}`),
  );
  await Promise.all([client.close(), other.close()]);
}

test('whatever bytes a broker sends, a client fails with errors of the SDK only, and recovers', async () => {
  await schedules(3, async (chance) => {
    const { clock, broker } = await lockstep();
    await clock.until(attack(clock, broker, chance));
    assert.equal(clock.pending, 0);
  });
});

const maxFrame = 1 << 20;

/** Starts a server that sends the same bytes to everybody. */
async function sending(bytes: Uint8Array): Promise<{ server: Server; port: number }> {
  const server = createServer((socket) => socket.on('error', () => {}).write(bytes)).listen(0, '127.0.0.1');
  await once(server, 'listening');
  return { server, port: (server.address() as AddressInfo).port };
}

/** Connects to a server, and waits for the first message or the end. */
async function receive(port: number): Promise<{ transport: Transport; message?: Uint8Array; cause?: unknown }> {
  let done: (result: { message?: Uint8Array; cause?: unknown }) => void = () => {};
  const first = new Promise<{ message?: Uint8Array; cause?: unknown }>((resolve) => {
    done = resolve;
  });
  const address = { webSocket: false, tls: false, host: '127.0.0.1', port, url: '' };
  const receiver = {
    received: (message: Uint8Array) => done({ message }),
    closed: (cause: unknown) => done({ cause }),
  };
  const transport = await nodeDial(undefined)(address, receiver, { maxFrame, signal: new AbortController().signal });
  return { transport, ...(await first) };
}

test('a length alone allocates nothing', async () => {
  const { server, port } = await sending(Buffer.from('0000000101' + '00100000' + '02', 'hex'));
  const before = process.memoryUsage().arrayBuffers;
  const connections = await Promise.all(Array.from({ length: 100 }, () => receive(port)));
  const grown = process.memoryUsage().arrayBuffers - before;
  for (const { transport, message } of connections) {
    assert.deepEqual(message && Buffer.from(message), Buffer.of(1));
    transport.close();
  }
  server.close();
  assert(grown < 10 * maxFrame, `${grown} bytes for 100 announced messages of ${maxFrame} bytes`);
});

test('a message that is too large ends the connection before it has arrived', async () => {
  for (const length of ['00100001', 'ffffffff', '00000000']) {
    const { server, port } = await sending(Buffer.from(length, 'hex'));
    const { cause } = await receive(port);
    server.close();
    assert(cause instanceof FitzError && cause.code === 'protocol.violation', `${cause}`);
  }
});
