import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Client, connect, type Dial, FitzError } from '@fitzwire/client';
import { type ManualClock, splitRecords } from '@fitzwire/client/testing';
import { recordsPerFrameMax } from '../src/gen/bounds.js';
import { correlated } from '../src/gen/session.js';
import { type FaultyBroker, lockstep } from './lockstep.js';
import { type Chance, runSeeds, sleep } from './schedule.js';

const callers = 1000;
const contestedRoutes = 25; // enough that no route's wait queue fills up
const requests = Number(process.env.FITZ_REQUESTS ?? 5000);

/** Lets replies arrive in a random order, as a broker may send them, but for those with one label (W-44). */
function shuffled(dial: Dial, clock: ManualClock, chance: Chance): Dial {
  return (address, receiver, options) => {
    const arrivals = new Map<bigint, number>();
    return dial(
      address,
      {
        received: (message) => {
          const [first] = splitRecords(message, recordsPerFrameMax);
          if (first?.type !== correlated.type) return receiver.received(message);
          const { id } = correlated.decode(first.value);
          const arrival = Math.max(clock.now() + chance.below(20), arrivals.get(id) ?? 0);
          arrivals.set(id, arrival);
          clock.setTimer(arrival - clock.now(), () => receiver.received(message));
        },
        closed: (cause) => receiver.closed(cause),
      },
      options,
    );
  };
}

const owned = (i: number): string => `lease://a/owned/${i}`;

/** Does one thing, and checks that the result is its own. */
async function call(client: Client, chance: Chance, route: string, signal: AbortSignal): Promise<void> {
  if (!chance.one(4)) {
    const asked = owned(chance.below(callers));
    const { ownerId } = await client.lease.query(asked, { signal });
    assert.equal(ownerId, asked, 'a query got the answer of another');
    return;
  }
  const contested = chance.one(2);
  const lease = contested
    ? await client.lease.acquire(`lease://a/contested/${chance.below(contestedRoutes)}`, {
        ttlMs: 3_600_000,
        ownerId: route,
        signal,
      })
    : await client.lease.tryAcquire(route, { ttlMs: 3_600_000, signal });
  assert(lease !== undefined);
  await lease.release(); // the broker refuses the token of another
}

async function run(clock: ManualClock, broker: FaultyBroker, chance: Chance): Promise<void> {
  const owner = await connect(broker.url, { dial: broker.dialDirect, clock });
  const own = (_: unknown, i: number) => owner.lease.acquire(owned(i), { ttlMs: 3_600_000, ownerId: owned(i) });
  await Promise.all(Array.from({ length: callers }, own));
  const client = await connect(broker.url, { dial: shuffled(broker.dial, clock, chance), clock, random: chance.next });
  let cancelled = 0;
  let left = requests;
  const caller = async (_: unknown, i: number): Promise<void> => {
    while (left-- > 0) {
      const giveUp = new AbortController();
      const stop = chance.one(10) ? clock.setTimer(chance.below(40), () => giveUp.abort()) : () => {};
      try {
        await call(client, chance, `lease://a/free/${i}`, giveUp.signal);
      } catch (error) {
        if (error === giveUp.signal.reason) cancelled++;
        else if (!(error instanceof FitzError && error.retry === 'reconnect')) throw error;
      }
      stop();
      if (chance.one(20_000)) broker.cut();
    }
  };
  await Promise.all(Array.from({ length: callers }, caller));
  assert(cancelled > requests / 100);
  await sleep(clock, 60_000);
  const { pending, givenUp, queued, leases, acquiring } = client.stats();
  assert.deepEqual([pending, givenUp, queued, leases, acquiring], [0, 0, 0, 0, 0]);
  for (const selector of ['lease://a/free/*', 'lease://a/contested/*']) {
    for await (const { route } of owner.lease.list(selector)) assert.fail(`${route} is held, and nobody wants it`);
  }
  await Promise.all([client.close(), owner.close()]);
}

// W-44, W-57, W-58, L-73. FITZ_REQUESTS=100000 for more.
test('no caller gets the answer of another, whatever the order of replies and whoever gives up', async () => {
  await runSeeds(1, async (chance) => {
    const { clock, broker } = await lockstep();
    await clock.until(run(clock, broker, chance));
    assert.equal(clock.pending, 0);
  });
});
