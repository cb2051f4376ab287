import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Client, type Clock, connect, type Dial, type Lease } from '@fitzwire/client';
import type { ManualClock } from '@fitzwire/client/testing';
import { type FaultyBroker, lockstep } from './lockstep.js';
import { type Chance, schedules, sleep } from './schedule.js';

const route = 'lease://a/b/c';

/**
 * What a client runs in. While it is stopped, as by SIGSTOP or when the machine sleeps, its clock runs on, and nothing else
 * in it does.
 */
class Process implements Clock {
  readonly #clock: ManualClock;
  #waiting: (() => void)[] | undefined; // until it runs again

  constructor(clock: ManualClock) {
    this.#clock = clock;
  }

  now(): number {
    return this.#clock.now();
  }

  setTimer(ms: number, fn: () => void): () => void {
    let wanted = true;
    const stop = this.#clock.setTimer(ms, () => this.run(() => wanted && fn()));
    return () => {
      wanted = false;
      stop();
    };
  }

  get stopped(): boolean {
    return this.#waiting !== undefined;
  }

  run(fn: () => void): void {
    if (this.#waiting === undefined) fn();
    else this.#waiting.push(fn);
  }

  stop(): void {
    this.#waiting = [];
  }

  resume(): void {
    const waiting = this.#waiting ?? [];
    this.#waiting = undefined;
    for (const fn of waiting) fn();
  }

  /** Lets a process hear nothing while it is stopped. */
  dial(dial: Dial): Dial {
    return (address, receiver, options) =>
      dial(
        address,
        {
          received: (message) => this.run(() => receiver.received(message)),
          closed: (cause) => this.run(() => receiver.closed(cause)),
        },
        options,
      );
  }
}

/** A lease with its signal, which a timer must abort in time: only the members of a lease look at the clock. */
interface Handle {
  readonly lease: Lease;
  readonly signal: AbortSignal;
}

/** Two users of one client that want one route, a rival that wants it too and that no fault reaches, and random faults. */
class World {
  readonly #chance: Chance;
  readonly clock: ManualClock;
  readonly #process: Process;
  readonly #broker: FaultyBroker;
  readonly #latency: { slowestMs: number };
  readonly #end: AbortController = new AbortController();
  readonly #handles: Set<Handle> = new Set(); // of the client, until it has seen their end
  readonly #tokens: Set<string> = new Set();
  #rival: Lease | undefined;
  /** How often the rival was granted the route. */
  grants = 0;

  static async create(chance: Chance): Promise<World> {
    const latency = { slowestMs: 50 };
    const { clock, broker } = await lockstep(() => chance.below(latency.slowestMs));
    return new World(chance, clock, broker, latency);
  }

  constructor(chance: Chance, clock: ManualClock, broker: FaultyBroker, latency: { slowestMs: number }) {
    this.#chance = chance;
    this.clock = clock;
    this.#process = new Process(clock);
    this.#broker = broker;
    this.#latency = latency;
  }

  /** The clients' pending timers. A close that has timed out leaves the network one, for the end of the connection. */
  get timers(): number {
    return this.clock.pending - this.#broker.timers;
  }

  async run(): Promise<void> {
    const { clock } = this;
    const random = this.#chance.next;
    const client = await connect(this.#broker.url, {
      dial: this.#process.dial(this.#broker.dial),
      clock: this.#process,
      random,
    });
    const rival = await connect(this.#broker.url, { dial: this.#broker.dialDirect, clock, random });
    const users = [this.#use(client), this.#use(client), this.#compete(rival)];
    for (let i = 0; i < 20; i++) await this.#fault();
    await sleep(clock, this.#chance.below(5000));
    this.#end.abort(); // it finds calls on their way
    await Promise.all(users);
    await sleep(clock, 120_000); // whatever is on its way arrives
    const { held, pendingWaiters } = await rival.lease.query(route);
    assert.deepEqual({ held, pendingWaiters }, { held: false, pendingWaiters: 0 }, 'left in the broker');
    const { leases, acquiring, pending, givenUp, queued } = client.stats();
    assert.deepEqual([leases, acquiring, pending, givenUp, queued], [0, 0, 0, 0, 0], 'left in the client');
    await Promise.all([client.close(), rival.close()]);
  }

  /** Notes a new handle. No other one may have its token. */
  #granted({ fencingToken, brokerLifetime }: Lease): void {
    const token = `${brokerLifetime} ${fencingToken}`;
    assert(!this.#tokens.has(token), 'two handles with one fencing token');
    this.#tokens.add(token);
  }

  get #looksHeld(): boolean {
    return [...this.#handles].some(({ signal }) => !signal.aborted);
  }

  /** Acquires, holds for a while, extends and releases, again and again, and gives up at random moments. */
  async #use(client: Client): Promise<void> {
    const chance = this.#chance;
    const process = this.#process;
    while (!this.#end.signal.aborted) {
      const long = chance.one(3); // the end of the session comes first
      const patience = new AbortController();
      let gaveUpAt = Number.NaN;
      const stop = process.setTimer(chance.below(chance.one(3) ? 100 : 60_000), () => {
        gaveUpAt = process.now();
        patience.abort();
      });
      let lease: Lease;
      try {
        lease = await client.lease.acquire(route, {
          ttlMs: long ? 3_600_000 : chance.seconds(20),
          waitMs: (1 + chance.below(3) * 20) * 1000,
          autoRenew: !chance.one(4),
          signal: AbortSignal.any([this.#end.signal, patience.signal]),
        });
      } catch (error) {
        if (error === patience.signal.reason) assert.equal(process.now(), gaveUpAt, 'given up later than asked');
        await sleep(process, chance.below(5000));
        continue;
      } finally {
        stop();
      }
      assert(!this.#looksHeld, 'two live handles of one client');
      this.#granted(lease);
      const handle = { lease, signal: lease.signal };
      this.#handles.add(handle);
      const until = process.now() + chance.below(60_000);
      while (lease.state === 'held' && process.now() < until) {
        await sleep(process, chance.below(20_000));
        if (!long) await lease.extend(chance.seconds(20)).catch(() => {});
      }
      const released = lease.release().catch(() => {});
      this.#handles.delete(handle);
      await released;
    }
  }

  /** Acquires whenever the broker allows it. That is the moment at which the client must know. */
  async #compete(rival: Client): Promise<void> {
    const { signal } = this.#end;
    while (!signal.aborted) {
      try {
        this.#rival = await rival.lease.acquire(route, { ttlMs: 30_000, signal });
      } catch {
        await sleep(this.clock, 100);
        continue;
      }
      this.#granted(this.#rival);
      this.grants++;
      assert(
        this.#process.stopped || !this.#looksHeld,
        'another client was granted the route while a handle looks held',
      );
      await sleep(this.clock, this.#chance.below(3000));
      await this.#rival.release().catch(() => {});
      await sleep(this.clock, this.#chance.below(10_000));
    }
  }

  /** Does one random thing to the client or its network. */
  async #fault(): Promise<void> {
    const broker = this.#broker;
    const process = this.#process;
    const longMs = this.#chance.below(100_000); // the broker keeps the leases of a silent client for 30 s
    switch (this.#chance.below(8)) {
      case 0:
        broker.cut();
        break;
      case 1:
        broker.blackHole(true);
        await sleep(this.clock, longMs);
        if (this.#chance.one(2)) broker.cut();
        broker.blackHole(false);
        break;
      case 2:
        process.stop();
        await sleep(this.clock, longMs);
        for (const { lease } of this.#handles) {
          // as the program sees it in the moment in which it goes on (L-104)
          assert(
            lease.state !== 'held' || this.#rival?.state !== 'held',
            'after a stop a handle looks held, and another client holds',
          );
        }
        process.resume();
        break;
      case 3:
        broker.refuse(true);
        broker.cut();
        await sleep(this.clock, longMs);
        broker.refuse(false);
        break;
      case 4:
        broker.restart();
        break;
      case 5:
        this.#latency.slowestMs = longMs / 5;
        await sleep(this.clock, longMs);
        this.#latency.slowestMs = 50;
        break;
      case 6:
        this.clock.shiftWall((this.#chance.next() - 0.5) * 10 * 86_400_000);
        break;
      default:
        await sleep(this.clock, longMs);
    }
    await sleep(this.clock, this.#chance.below(5000));
  }
}

// L-73, L-95 to L-100, L-104.
test('a lease is lost before the broker gives it to somebody else, and nothing that was given up stays held', async () => {
  let grants = 0;
  await schedules(3, async (chance) => {
    const world = await World.create(chance);
    await world.clock.until(world.run());
    assert.equal(world.timers, 0, 'timers are left');
    grants += world.grants;
  });
  assert(grants > 0, 'the schedules show nothing: nobody else was ever granted the route');
});
