// The patterns of docs/guides/leases.md and lease-observers.md.
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { ConfigError, connect, FitzError, type Lease, LeaseLostError, UnauthorizedError } from '@fitzwire/client';

await using client = await connect();

async function write(token: bigint, signal: AbortSignal): Promise<void> {
  signal.throwIfAborted();
  console.log(`writing with token ${token}`);
}

async function hold(): Promise<void> {
  try {
    await client.lease.run('lease://acme/renderers/1', { ttlMs: 30_000 }, async (lease, signal) => {
      await write(lease.fencingToken, signal); // the signal aborts when the lease ends
    });
  } catch (error) {
    if (!(error instanceof LeaseLostError)) throw error;
    console.log('someone else may hold it now:', error.reason);
  }
}

async function tryHold(): Promise<void> {
  await using lease = await client.lease.tryAcquire('lease://acme/renderers/2', { ttlMs: 30_000 });
  if (lease === undefined) return; // another owner holds it, or this client does
  await write(lease.fencingToken, lease.signal); // the signal aborts when the lease ends
}

async function takeAny(): Promise<void> {
  const routes = ['lease://acme/shards/1', 'lease://acme/shards/2', 'lease://acme/shards/3'];
  for (;;) {
    try {
      for (const route of routes) {
        await using lease = await client.lease.tryAcquire(route, { ttlMs: 30_000 });
        if (lease === undefined) continue; // already held: try the next one
        await write(lease.fencingToken, lease.signal);
        if (lease.lost === undefined) return;
      }
    } catch (error) {
      if (error instanceof ConfigError || error instanceof UnauthorizedError) throw error; // retrying will not help
      if (!(error instanceof FitzError)) throw error;
      // The lease is lost, or the broker is unreachable: retry later.
    }
    await sleep(1000);
  }
}

async function awaitLoss(lease: Lease): Promise<void> {
  if (!lease.signal.aborted) await once(lease.signal, 'abort');
  if (lease.lost) console.log('stop working:', lease.lost.reason); // expired, fenced, disconnected, ...
}

/** Remembers the highest token for each route and rejects lower ones. */
class Store {
  #tokens = new Map<string, bigint>(); // highest token by route

  /** Calls apply unless the writer is outdated. */
  write(route: string, token: bigint, apply: () => void): boolean {
    if (token < (this.#tokens.get(route) ?? 0n)) return false;
    this.#tokens.set(route, token);
    apply(); // synchronous, so check and write are atomic
    return true;
  }
}

function fence(): void {
  const store = new Store();
  for (const token of [9n, 7n, 10n]) {
    if (!store.write('lease://acme/renderers/1', token, () => console.log(`stored ${token}`))) console.log('fenced');
  }
}

async function list(): Promise<void> {
  await using _lease = await client.lease.acquire('lease://acme/renderers/1', { ttlMs: 30_000, ownerId: 'ada' });
  for await (const entry of client.lease.list('lease://acme/renderers/*', { pageSize: 100 })) {
    console.log(entry.route, entry.ownerId);
  }
  const info = await client.lease.query('lease://acme/renderers/1');
  if (info.held) console.log(info.ownerId, 'holds it, with', info.pendingWaiters, 'waiting');
}

async function subscribe(): Promise<void> {
  await using changes = await client.lease.subscribe('lease://acme/renderers/*');
  await using _lease = await client.lease.acquire('lease://acme/renderers/3', { ttlMs: 30_000, ownerId: 'ada' });
  // After a SubscriptionLostError something may have been missed: subscribe again and list again.
  for await (const change of changes) {
    if (change.held) console.log(change.route, 'is held by', change.held.ownerId); // undefined: the route is free
    break;
  }
}

async function observe(): Promise<void> {
  await using observer = client.lease.observe('lease://acme/renderers/*', { expectedTtlMs: 30_000 });
  await observer.ready();
  for await (const change of observer.changes()) {
    if (change.kind === 'reset') {
      console.log(`starting over with ${change.inventory.size}`); // always first; the same view as observer.snapshot()
      await client.lease.acquire('lease://acme/renderers/2', { ttlMs: 30_000 }); // this could be any other program
    }
    if (change.kind === 'added') {
      console.log(change.after.route, 'is held');
      break; // a service would keep reading
    }
  }
}

await hold();
await tryHold();
await takeAny();
fence();
await list();
await subscribe();
await observe();
const last = await client.lease.acquire('lease://acme/renderers/1', { ttlMs: 30_000 });
await Promise.all([awaitLoss(last), client.close()]);
