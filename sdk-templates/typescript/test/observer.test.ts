import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  type Client,
  connect,
  type Dial,
  type Inventory,
  type InventoryChange,
  type InventoryObserver,
  type LeaseEntry,
} from '@fitzwire/client';
import { type ManualClock, splitRecords } from '@fitzwire/client/testing';
import { concat, encodeRecord } from '../src/base/codec.js';
import { heartbeatMs } from '../src/gen/bounds.js';
import { type LeaseItem, leaseChanged, leaseFeed, leaseList, leaseSubscribe } from '../src/gen/lease.js';
import { endingSubscriptions } from './ended_subscriptions.js';
import { type FaultyBroker, lockstep } from './lockstep.js';
import { RawSession } from './raw.js';
import { type Chance, schedules, sleep } from './schedule.js';

const selector = 'lease://a/b/*';

/** Who holds what: one text for each acquisition, by route. */
type Holders = ReadonlyMap<string, string>;

const acquisition = ({ holderIncarnation, ownerId, acquiredAt }: LeaseEntry): string =>
  `${holderIncarnation} ${ownerId} ${acquiredAt.toISOString()}`;

const itemAcquisition = ({ holderIncarnation, ownerId, acquiredAt }: LeaseItem): string =>
  `${holderIncarnation.toString(16).padStart(16, '0')} ${ownerId} ${acquiredAt}`;

const holders = (entries: Iterable<LeaseEntry>): Holders =>
  new Map([...entries].map((entry) => [entry.route, acquisition(entry)]));

const equal = (a: Holders, b: Holders): boolean =>
  a.size === b.size && [...a].every(([route, holder]) => b.get(route) === holder);

/** What was held after each change, seen by a session that no fault reaches, for each lifetime of the broker. */
class History {
  readonly #broker: FaultyBroker;
  readonly #clock: ManualClock;
  readonly #lifetimes: Map<string, Holders[]> = new Map();
  #watching = true;

  constructor(broker: FaultyBroker, clock: ManualClock) {
    this.#broker = broker;
    this.#clock = clock;
  }

  /** Begins again with every restart of the broker, before another client comes back. */
  async watch(): Promise<void> {
    const session = await RawSession.open(this.#broker.dialDirect);
    const inventories: Holders[] = [new Map()]; // by revision
    const lifetime = session.hello.lifecycle?.brokerLifetimeId ?? '';
    assert(!this.#lifetimes.has(lifetime), 'the history has lost its session without a restart');
    this.#lifetimes.set(lifetime, inventories);
    let last: bigint | undefined; // earlier schedules have used revisions too
    session.onChange = ({ revision, change }) => {
      const next = new Map(inventories.at(-1));
      if (change.kind === 'held') next.set(change.item.route, itemAcquisition(change.item));
      else assert(next.delete(change.route), 'a route was released that nobody held');
      if (last !== undefined) assert.equal(revision, last + 1n);
      last = revision;
      inventories.push(next);
    };
    session.onClosed = () => void (this.#watching && this.watch());
    await session.request(leaseSubscribe, { selector });
    void this.#keep(session);
  }

  /** Sends something now and then, so that the broker keeps the session. */
  async #keep(session: RawSession): Promise<void> {
    for (;;) {
      await sleep(this.#clock, heartbeatMs);
      await session.request(leaseSubscribe, { selector }); // never ends behind the end of the session
    }
  }

  stop(): void {
    this.#watching = false;
  }

  of(lifetime: string): readonly Holders[] {
    return this.#lifetimes.get(lifetime) ?? [];
  }
}

/** Applies the changes of one loop, some of them late. */
class Folder {
  holders: Map<string, string> = new Map();
  #stale = false;
  /** Changes that were applied. */
  count = 0;

  async read(changes: AsyncIterable<InventoryChange>, pause: () => Promise<void>): Promise<void> {
    for await (const change of changes) {
      this.#apply(change);
      this.count++;
      await pause();
    }
  }

  #apply(change: InventoryChange): void {
    switch (change.kind) {
      case 'reset':
        this.holders = new Map(holders(change.inventory));
        this.#stale = change.inventory.stale;
        return;
      case 'stale':
      case 'fresh':
        assert.notEqual(this.#stale, change.kind === 'stale', `${change.kind} comes twice`);
        this.#stale = !this.#stale;
        return;
    }
    const { before, after } = { before: undefined, after: undefined, ...change };
    const { route } = (before ?? after) as LeaseEntry;
    assert.equal(
      this.holders.get(route),
      before && acquisition(before),
      `${change.kind} does not follow from what came before`,
    );
    if (after === undefined) this.holders.delete(route);
    else this.holders.set(route, acquisition(after));
  }
}

/** Compares an observer with the history at any moment. */
class Judge {
  readonly #observer: InventoryObserver;
  readonly #history: History;
  #lifetime = '';
  #revision = 0;
  #last: Holders = new Map();
  /** Views that were compared. */
  compared = 0;

  constructor(observer: InventoryObserver, history: History) {
    this.#observer = observer;
    this.#history = history;
  }

  /** A current view is the inventory at one revision, which never goes back; a stale one does not move. */
  look(): void {
    const inventory = this.#observer.snapshot();
    if (inventory === undefined) return;
    const view = holders(inventory);
    this.compared++;
    if (inventory.stale) {
      assert(equal(view, this.#last) || this.#isAt(inventory, view), 'a stale view has moved');
      return;
    }
    assert(this.#isAt(inventory, view), `no revision has the view ${JSON.stringify([...view])}`);
    this.#last = view;
  }

  #isAt({ brokerLifetime }: Inventory, view: Holders): boolean {
    if (this.#lifetime !== brokerLifetime) this.#revision = 0;
    this.#lifetime = brokerLifetime;
    const found = this.#history.of(brokerLifetime).findIndex((held, i) => i >= this.#revision && equal(held, view));
    if (found >= 0) this.#revision = found;
    return found >= 0;
  }
}

/** Damages some of the changes on their way, so that they cannot be read. */
function damaging(dial: Dial, chance: Chance): Dial {
  return (address, receiver, options) =>
    dial(
      address,
      {
        received: (message) => {
          const [first] = splitRecords(message, 2);
          if (first?.type === leaseChanged.type && chance.one(50)) first.value[16] = 7; // neither held nor released
          receiver.received(message);
        },
        closed: (cause) => receiver.closed(cause),
      },
      options,
    );
}

/** Takes and frees leases, some of which expire. */
async function change(client: Client, clock: ManualClock, chance: Chance, over: AbortSignal): Promise<void> {
  while (!over.aborted) {
    const ttlMs = chance.seconds(10);
    const route = `lease://a/b/${chance.below(8)}`;
    const autoRenew = !chance.one(4);
    const lease = await client.lease.tryAcquire(route, { ttlMs, autoRenew }).catch(() => undefined);
    void sleep(clock, chance.below(10_000)).then(() => lease?.release().catch(() => {}));
    await sleep(clock, chance.below(chance.one(2) ? 20 : 2000));
  }
}

function fault(broker: FaultyBroker, endSubscriptions: () => void, chance: Chance): void {
  switch (chance.below(6)) {
    case 0:
      return broker.cut();
    case 1:
      return broker.restart();
    case 2:
      return endSubscriptions();
    case 3:
      return broker.blackHole(true);
    default:
      return broker.blackHole(false);
  }
}

async function observe(
  clock: ManualClock,
  broker: FaultyBroker,
  chance: Chance,
): Promise<{ views: number; changes: number }> {
  const history = new History(broker, clock);
  await history.watch();
  const random = chance.next;
  const subscriptions = endingSubscriptions(broker.dial, leaseFeed);
  const client = await connect(broker.url, { dial: damaging(subscriptions.dial, chance), clock, random });
  const writer = await connect(broker.url, { dial: broker.dialDirect, clock, random });
  // The second form lists so rarely that no listing would hide a loss.
  const often = chance.one(2) ? { reconcileMinMs: 5000, reconcileMaxMs: 5000 } : { reconcileMaxMs: 86_400_000 };
  const observer = client.lease.observe(selector, { ...often, pageSize: 1 + chance.below(4), changeBuffer: 4 });
  const judge = new Judge(observer, history);
  const over = new AbortController();
  const folder = new Folder();
  const slow = (): Promise<void> => (over.signal.aborted ? Promise.resolve() : sleep(clock, chance.below(300)));
  const folding = folder.read(observer.changes(), slow);
  const changing = change(writer, clock, chance, over.signal);
  for (let i = 0; i < 300; i++) {
    await sleep(clock, chance.below(500));
    judge.look();
    if (chance.one(15)) fault(broker, subscriptions.end, chance);
    if (chance.one(30)) client.lease.observe(selector).close(); // it shares the registration
  }
  over.abort();
  const kept = 5; // more than a page; all other leases end
  for (let i = 0; i < kept; i++) await writer.lease.acquire(`lease://a/b/kept${i}`, { ttlMs: 3_600_000 });
  broker.blackHole(false);
  await changing;
  await sleep(clock, 60_000);
  judge.look();
  const inventory = observer.snapshot() as Inventory;
  const listed: LeaseEntry[] = [];
  for await (const entry of writer.lease.list(selector)) listed.push(entry);
  assert.equal(listed.length, kept);
  assert.equal(observer.status.state, 'ready');
  assert.deepEqual(holders(inventory), holders(listed.sort((a, b) => (a.route < b.route ? -1 : 1))));
  assert.deepEqual(new Map([...folder.holders].sort()), holders(inventory), 'the changes lead elsewhere');
  observer.close();
  history.stop();
  await folding;
  await Promise.all([client.close(), writer.close()]);
  return { views: judge.compared, changes: folder.count };
}

// OB-71 to OB-74, LI-08.
test('after any faults an inventory equals a listing, and so do its changes', async (t) => {
  const total = { views: 0, changes: 0 };
  await schedules(3, async (chance) => {
    const { clock, broker } = await lockstep(() => chance.below(chance.one(20) ? 3000 : 50));
    const { views, changes } = await clock.until(observe(clock, broker, chance));
    total.views += views;
    total.changes += changes;
  });
  t.diagnostic(`${total.views} views compared, ${total.changes} changes applied`);
  assert(total.views > 0 && total.changes > 0);
});

test('a listing may fill the largest buffer of changes', async () => {
  const [changeBuffer, pageSize] = [1 << 16, 256];
  const { clock, broker } = await lockstep();
  const lease = { ownerId: 'w', holderIncarnation: 1n, acquiredAt: '2030-01-01T00:00:00Z', expiresIn: 9n, renewals: 0 };
  let left = 0; // leases to make up, which is faster than to acquire them
  const fill = (message: Uint8Array): Uint8Array => {
    const [label, reply] = splitRecords(message, 2);
    if (left === 0 || label === undefined || reply?.type !== leaseList.type) return message;
    const items = Array.from({ length: pageSize }, () => ({ ...lease, route: `lease://a/b/${left--}` }));
    const more = left > 0 ? { next: { snapshotId: 1n, offset: changeBuffer - left } } : {};
    const page = leaseList.reply.encode({ items, ...more });
    return concat([encodeRecord(label.type, label.value), encodeRecord(reply.type, page)]);
  };
  const dial: Dial = (address, receiver, options) => {
    const received = (message: Uint8Array): void => receiver.received(fill(message));
    return broker.dial(address, { received, closed: (cause) => receiver.closed(cause) }, options);
  };
  const client = await connect(broker.url, { dial, clock });
  const observer = client.lease.observe(selector, { changeBuffer, pageSize });
  const changes = observer.changes();
  await changes.next(); // the reset
  left = changeBuffer;
  await clock.until(observer.refresh());
  assert.ifError(observer.status.lastError);
  await client.close();
  let added = 0;
  for await (const { kind } of changes) if (kind === 'added') added++;
  assert.equal(added, changeBuffer);
});
