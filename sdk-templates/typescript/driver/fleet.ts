// A worker of `./task fleet`: go doc ./internal/dev/cmd/fleet says what it does.
import { setTimeout as sleep } from 'node:timers/promises';
import { type Client, connect, type InventoryObserver, type Lease } from '@fitzwire/client';

const [url = '', tokenFile = '', number = '0', clients = '0'] = process.argv.slice(2);
const pair = Math.floor(Number(number) / 2);
const ttlMs = 10_000;
const againMs = 250;
const lookMs = 100;
const over = new AbortController();

/** The clock that all processes of the machine share, in nanoseconds. */
function now(): number {
  return Number(process.hrtime.bigint());
}

function write(event: string, client: number, fields: object): void {
  process.stdout.write(`${JSON.stringify({ event, client, ...fields })}\n`);
}

/** Reports a lease when it has ended, or when the worker does. */
async function watch(client: number, lease: Lease): Promise<void> {
  const from = now();
  let until = 0;
  for (let at = from; lease.state === 'held'; at = now()) {
    until = at;
    if (over.signal.aborted) break;
    await sleep(lookMs, undefined, { signal: AbortSignal.any([over.signal, lease.signal]) }).catch(() => {});
  }
  const { route, brokerLifetime: lifetime, fencingToken } = lease;
  if (until > 0) write('held', client, { lease: { route, lifetime, fence: Number(fencingToken), from, until } });
}

/** Tries at all times to hold the route of a client. */
async function compete(index: number, client: Client): Promise<void> {
  const { signal } = over;
  while (!signal.aborted) {
    try {
      await using lease = await client.lease.acquire(`lease://fleet/${index}/${pair}`, { ttlMs, signal });
      await watch(index, lease);
    } catch {
      await sleep(againMs, undefined, { signal }).catch(() => {});
    }
  }
}

async function report(index: number, client: Client): Promise<void> {
  let ready = false;
  for await (const { state, reason } of client.statusChanges()) {
    if (state === 'ready') write('ready', index, { at: now() });
    else if (ready) write('lost', index, { at: now(), reason: `${state}: ${reason}` });
    ready = state === 'ready';
  }
}

const observers = new Map<number, InventoryObserver>();

async function run(index: number): Promise<void> {
  let client: Client;
  try {
    client = await connect(url, { tokenFile, ownerId: `${number}.${index}`, waitForBroker: true, signal: over.signal });
  } catch (error) {
    if (!over.signal.aborted) write('lost', index, { at: now(), reason: String(error) });
    return;
  }
  observers.set(index, client.lease.observe(`lease://fleet/${index}/*`));
  const reported = report(index, client);
  await compete(index, client);
  await client.close();
  await reported;
}

process.stdin.on('data', (chunk: Buffer) => {
  for (const byte of chunk) {
    if (byte !== 0x0a) continue;
    for (let index = 0; index < Number(clients); index++) {
      const inventory = observers.get(index)?.snapshot();
      const leases = inventory === undefined || inventory.stale ? [] : [...inventory];
      const view = Object.fromEntries(leases.map((held) => [held.route, `${held.ownerId} ${held.holderIncarnation}`]));
      write('view', index, { view });
    }
  }
});
process.stdin.on('end', () => over.abort());
await Promise.all(Array.from({ length: Number(clients) }, (_, index) => run(index)));
