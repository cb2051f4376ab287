// The patterns of docs/guides/kv.md.
import { connect, KvVersionConflictError } from '@fitzwire/client';
import { Commit } from '@fitzwire/client/commit';
import { kv } from '@fitzwire/client/kv';

const text = new TextDecoder();
await using client = await connect();
const store = kv(client);

async function configure(route: string): Promise<void> {
  await store.put(route, 'theme/colour', 'blue');
  for await (const changes of store.watchPrefix(route, 'theme/')) {
    for (const { key, value } of changes) {
      console.log(text.decode(key), 'is', text.decode(value));
      if (text.decode(value) === 'green') return; // a service would watch on
    }
    await store.put(route, 'theme/colour', 'green'); // this could be any other program
  }
}

async function compareAndSet(route: string, key: string, from: string, to: string): Promise<boolean> {
  const entry = await store.getEntry(route, key);
  if (entry === undefined || text.decode(entry.value) !== from) return false;
  try {
    await store.set(route, key, to, { ifVersion: entry.version });
    return true;
  } catch (error) {
    if (error instanceof KvVersionConflictError) return false; // another writer was faster
    throw error;
  }
}

function increment(route: string, key: string): Promise<number> {
  return store.update(route, async (tx) => {
    const value = await tx.get(key);
    const count = value === undefined ? 1 : Number(text.decode(value)) + 1;
    await tx.put(key, String(count));
    return count;
  });
}

function countRequest(user: string): Promise<bigint> {
  return store.increment('kv://acme/counters/api', user, 1n, { ttlMs: 60_000 });
}

async function lead(cluster: string): Promise<void> {
  await using held = await store.hold(cluster, 'leader', 'node-1', 30_000);
  const commit = new Commit().check(cluster, 'leader', held.version).put(cluster, 'plan', 'monthly');
  await client.commit(commit, { signal: held.signal }); // aborted when the key is lost
  console.log('node-1 wrote the plan');
}

/** Returns keys from start on, and the start of the next page, unless this is the last one. */
async function page(route: string, prefix: string, start: string, size: number) {
  const keys: string[] = [];
  for await (const { key } of store.scan(route, { prefix, start, pageSize: size + 1 })) {
    if (keys.length === size) return { keys, next: text.decode(key) };
    keys.push(text.decode(key));
  }
  return { keys, next: undefined };
}

async function listUsers(route: string): Promise<void> {
  await store.update(route, async (tx) => {
    for (let i = 0; i < 250; i++) await tx.put(`user/${String(i).padStart(3, '0')}`, '');
  });
  for (let start: string | undefined = 'user/'; start !== undefined; ) {
    const { keys, next } = await page(route, 'user/', start, 100);
    console.log(keys[0], 'to', keys.at(-1));
    start = next;
  }
}

const config = 'kv://acme/config/web';
await configure(config);
for (let i = 0; i < 2; i++) console.log(`green to red: ${await compareAndSet(config, 'theme/colour', 'green', 'red')}`);
for (let i = 0; i < 3; i++) console.log(`visits: ${await increment('kv://acme/counters/web', 'visits')}`);
console.log(`requests in this minute: ${await countRequest('mia')}`);
await lead('kv://acme/billing/cluster');
await listUsers('kv://acme/shop/users');
