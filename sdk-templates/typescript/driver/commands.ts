import {
  type Client,
  type ConnectOptions,
  type ConnStatus,
  connect,
  type FitzEvent,
  type Hooks,
  type Inventory,
  type InventoryChange,
  type Lease,
  type LeaseChange,
  type LeaseEntry,
  type NodeConnectOptions,
  type TlsOptions,
} from '@fitzwire/client';
import { notice } from '@fitzwire/client/notice';
import { rpc } from '@fitzwire/client/rpc';
import { callNamed } from '@fitzwire/client/testing';
import { parseObserveOptions } from '../src/gen/driver_options.js';
import { bodyOf, given, hex } from './arguments.js';
import { attachmentCommands, sourceOf as chunksOf, Sink } from './attachment.js';
import type { Call, Commands, Result } from './call.js';
import { commitCommands } from './commit.js';
import type { Recorder } from './driver.js';
import { describe, Failure } from './failure.js';
import { flowCommands } from './flow.js';
import { kvCommands } from './kv.js';
import { outboxCommands } from './outbox.js';
import { queueCommands } from './queue.js';
import { callOf, handlerOf, serve } from './rpc.js';
import { scheduleCommands } from './schedule.js';
import { streamCommands } from './stream.js';
import { Ahead, subscribe, subscribeToNotices, subscriptionAhead, subscriptionCommands } from './streams.js';
import { reportLoss, statusOf } from './tenure.js';
import { readVector } from './vector.js';

/** What the driver can do. */
export const commands: Commands = {
  hello: ({ driver }) => driver.hello,
  cancel: ({ driver, args }) => {
    const running = driver.running.get(args.id ?? 0);
    running?.abort();
    return { found: running !== undefined };
  },
  stats,
  'clock.set': ({ driver: { time }, args: { mode, wallShiftMs } }) => {
    if (mode !== undefined) time.virtual = mode === 'virtual';
    time.clock.shiftWall(wallShiftMs ?? 0);
  },
  'clock.advance': ({ driver, args }) => driver.time[args.jump ? 'jump' : 'advance'](args.toMs ?? 0),
  'clock.settle': ({ driver }) => driver.time.settle(),
  'rng.seed': ({ driver, args }) => driver.time.seed(args.seed ?? '0'),
  'vector.read': readVector,
  'telemetry.read': async (call) => (await recorderOf(call)).read(),

  'client.connect': connectClient,
  'client.status': (call) => connStatus(call.handle('client').status),
  // The command has no time limit, which a signal would be to the drain.
  'client.drain': (call) => call.handle('client').drain(),
  'client.close': (call) => call.handle('client').close(),

  'lease.acquire': async (call) => keepLease(call, await call.handle('client').lease.acquire(...terms(call))),
  'lease.try_acquire': async (call) => {
    const lease = await call.handle('client').lease.tryAcquire(...terms(call));
    return lease === undefined ? { acquired: false } : { ...keepLease(call, lease), acquired: true };
  },
  'lease.extend': async (call) => {
    const lease = call.handle('lease');
    await lease.extend(call.args.ttlMs ?? 0, call);
    return written(lease);
  },
  'lease.release': (call) => call.handle('lease').release(call),
  'lease.status': (call) => ({ ...written(call.handle('lease')), ...statusOf(call.handle('lease')) }),
  'lease.query': async (call) => {
    const info = await call.handle('client').lease.query(call.args.route ?? '', call);
    const { held, pendingWaiters, ownerId, ttlRemainingMs } = info;
    return { held, pending_waiters: pendingWaiters, owner_id: ownerId, ttl_remaining_ms: ttlRemainingMs };
  },
  'lease.run': runScoped,
  'lease.finish': finish,

  'method.call': async (call) => ({
    values: await callNamed(call.handle('client'), call.args.method ?? '', call.args.values ?? {}, call.signal),
  }),

  'list.open': (call) => {
    const { selector = '', pageSize, cursorOf } = call.args;
    const cursor = cursorOf === undefined ? undefined : call.handle('listing', cursorOf).next;
    const options = { ...(pageSize === undefined ? {} : { pageSize }), ...(cursor === undefined ? {} : { cursor }) };
    call.keep({ listing: { leases: call.handle('client').lease, selector, options, next: cursor, over: false } });
  },
  'list.next_page': async (call) => {
    const listing = call.handle('listing');
    if (listing.over) return { items: [], ended: true };
    const { leases, selector, options, next } = listing;
    const pager = leases.list(selector, {
      ...options,
      ...(next === undefined ? {} : { cursor: next }),
      signal: call.signal,
    });
    for await (const { items, cursor } of pager.pages()) {
      listing.next = cursor;
      listing.over = cursor === undefined;
      return { items: items.map(entry), has_next: !listing.over };
    }
    return { items: [], ended: true };
  },
  'list.collect': async (call) => {
    const { leases, selector, options } = call.handle('listing');
    const items: Result[] = [];
    for await (const item of leases.list(selector, { ...options, signal: call.signal })) items.push(entry(item));
    return { items };
  },

  'sub.open': (call) => subscribe(call, (...all) => call.handle('client').lease.subscribe(...all), leaseChange),
  'sub.read': (call) => call.handle('stream').read(call, 'items'),
  'sub.close': (call) => call.handle('stream').close(),

  'notice.publish': (call) => notice(call.handle('client')).publish(call.args.route ?? '', bodyOf(call.args), call),
  'notice.flush': async (call) => ({ refusals: await notice(call.handle('client')).flush(call) }),
  'notice.subscribe': (call) => subscribeToNotices(call, (...all) => notice(call.handle('client')).subscribe(...all)),

  'rpc.call': async (call) => {
    const sink = call.args.download ? new Sink() : undefined;
    return { bytes: hex(await rpc(call.handle('client')).call(...callOf(call, sink))), downloaded: sink?.hex };
  },
  'rpc.stream': (call) => {
    const frames = rpc(call.handle('client')).stream(...callOf(call));
    const stream = new Ahead(
      subscriptionAhead,
      () => frames,
      (frame: Uint8Array) => ({ bytes: hex(frame) }),
    );
    call.keep({ stream });
    stream.start();
  },
  'rpc.serve': serve,
  'rpc.send': (call) => handlerOf(call).request.send(bodyOf(call.args)),
  'rpc.upload': (call) => handlerOf(call).request.upload(chunksOf(call)),
  'rpc.finish': (call) => handlerOf(call).finish(call.args),
  'rpc.drain': (call) => call.handle('worker').drain(call),
  'rpc.close': (call) => call.handle('worker').close(),

  ...kvCommands,
  ...commitCommands,
  ...flowCommands,
  'kv.finish': finish,
  ...queueCommands,
  ...streamCommands,
  ...scheduleCommands,
  ...attachmentCommands,
  ...outboxCommands,
  ...subscriptionCommands,

  'obs.open': openObserver,
  'obs.ready': (call) => call.handle('observer').ready(call),
  'obs.refresh': (call) => call.handle('observer').refresh(call),
  'obs.close': (call) => call.handle('observer').close(),
  'obs.snapshot': (call) => {
    const inventory = call.handle('observer').snapshot();
    return inventory === undefined ? { synced: false } : { ...snapshot(inventory), synced: true };
  },
  'obs.status': (call) => {
    const { state, reason, synced, refreshing, generation, brokerLifetime, lastSyncAt, lastError, ...rest } =
      call.handle('observer').status;
    const { passes, driftFound, notifications, dropped } = rest;
    return {
      state,
      reason,
      synced,
      refreshing,
      generation,
      lifetime: brokerLifetime ?? '',
      passes,
      drift_found: driftFound,
      notifications,
      dropped,
      last_sync_at_ms: lastSyncAt?.getTime(),
      ...(lastError === undefined ? {} : { last_error: describe(lastError) }),
    };
  },
  'obs.changes.open': (call) => {
    const observer = call.handle('observer');
    const stream = new Ahead(1, () => observer.changes(), change);
    call.keep({ stream });
    stream.start();
  },
  'obs.changes.read': (call) => call.handle('stream').read(call, 'changes'),
  'obs.changes.close': (call) => call.handle('stream').close(),
};

/** Reports what is left: work that has not ended. */
function stats({ driver }: Call): Result {
  const out: Record<string, number> = {};
  for (const { client } of driver.handles.values()) {
    for (const [name, count] of Object.entries(client?.stats() ?? {})) {
      const key = name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
      out[key] = (out[key] ?? 0) + (count as number);
    }
  }
  return {
    pending: 0,
    buffered: 0,
    ...out,
    commands: driver.running.size - 1,
    timers: driver.time.clock.pending,
    tasks: driver.platform.tasks(),
  };
}

/** Opens a client. Its states are reported from then on. */
async function connectClient(call: Call): Promise<Result> {
  const { url, caFile, serverName, clientCert: certFile, clientKey: keyFile, tokens, ...args } = call.args;
  const tls: TlsOptions = given({ caFile, serverName, certFile, keyFile });
  const limits = given({
    serviceName: args.serviceName,
    ownerId: args.ownerId,
    token: args.token,
    tokenFile: args.tokenFile,
    waitForBroker: args.waitForBroker,
    connectTimeoutMs: args.connectTimeoutMs,
    requestTimeoutMs: args.requestTimeoutMs,
    closeTimeoutMs: args.closeTimeoutMs,
    inFlight: args.inFlight,
    queue: args.queue,
    queueBytes: args.queueBytes,
    maxFrame: args.maxFrame,
    statusEvents: args.statusEvents,
    bodyMax: args.bodyMax,
    transfers: args.transfers,
  });
  const options: NodeConnectOptions = {
    ...limits,
    ...call.driver.time.options,
    hooks: args.opentelemetry ? (await recorderOf(call)).hooks() : hooksOf(call),
    ...(Object.keys(tls).length > 0 ? { tls } : {}),
    ...(tokens === undefined ? {} : { token: sourceOf(tokens) }),
    signal: call.signal,
  };
  const client = await connect(url, options);
  call.keep({ client });
  void report(client.statusChanges(), (status) => call.emit('client.state', connStatus(status)));
  return connStatus(client.status);
}

function recorderOf({ driver: { platform } }: Call): Promise<Recorder> {
  if (platform.recorder === undefined) throw new Failure('opentelemetry', 'Unsupported');
  return platform.recorder();
}

/** Makes the hooks that supply the runner's headers, and that emit the events of queues, outboxes and keys. */
function hooksOf(call: Call): Hooks {
  const { headers, events } = call.args;
  const inject = (added: Record<string, string>): void => void Object.assign(added, headers);
  const event = ({ name, count }: FitzEvent): void => {
    if (!/^fitz\.(queue|outbox|kv)\./.test(name)) return;
    console.warn(name); // the hook replaces the SDK's log
    call.emit('client.event', { name, count });
  };
  return given({ inject: headers && inject, event: events ? event : undefined });
}

/** Makes a source of tokens: each question gets the next one, the last one again and again. */
function sourceOf(tokens: readonly (string | { error: string })[]): NonNullable<ConnectOptions['token']> {
  let next = 0;
  return () => {
    const entry = tokens[Math.min(next++, tokens.length - 1)];
    if (typeof entry === 'string') return entry;
    throw new Error(entry?.error);
  };
}

async function report<T>(items: AsyncIterable<T>, write: (item: T) => void): Promise<void> {
  for await (const item of items) write(item);
}

function connStatus({ state, sessions, brokerLifetime: lifetime, reason, missed }: ConnStatus): Result {
  return { state, sessions, lifetime, missed, reason: reason === undefined ? undefined : describe(reason).code };
}

// Leases.

function terms({ args, signal }: Call): Parameters<Client['lease']['acquire']> {
  const { route = '', ttlMs = 0, waitMs, ownerId, manualRenew } = args;
  return [route, { ttlMs, autoRenew: !manualRenew, signal, ...given({ waitMs, ownerId }) }];
}

/** Keeps a lease and reports its loss. */
function keepLease(call: Call, lease: Lease, scoped = false): Result {
  call.keep({ lease });
  reportLoss(call, 'lease.lost', lease, scoped);
  return written(lease);
}

function written({ route, ownerId, fencingToken, brokerLifetime }: Lease): Result {
  return { route, owner_id: ownerId, fencing_token: fencingToken, lifetime: brokerLifetime };
}

/** Runs the scoped form with a body that does nothing. It ends when `lease.finish` asks for it, or with its signal when it heeds that. */
async function runScoped(call: Call): Promise<void> {
  await call.handle('client').lease.run(...terms(call), (lease, signal) => {
    call.emit('lease.body', keepLease(call, lease, true));
    return call.body(call.args.heed ? signal : undefined);
  });
}

/** Ends the body of a scoped form or of a transaction. */
function finish({ driver, args, handleName }: Call): void {
  const end = driver.bodies.get(handleName);
  if (end === undefined) throw new Failure(`no body runs: ${handleName}`);
  driver.bodies.delete(handleName);
  end(args.fail === undefined ? undefined : new Error(args.fail));
}

function entry({ ownerId, holderIncarnation, acquiredAt, remainingMs, ...rest }: LeaseEntry): Result {
  return {
    ...rest,
    owner_id: ownerId,
    holder_incarnation: holderIncarnation,
    acquired_at: acquiredAt.toISOString(),
    expires_in_ms: Math.floor(remainingMs),
  };
}

function leaseChange({ route, revision, held }: LeaseChange): Result {
  return { route, revision, ...(held === undefined ? {} : { held: entry(held) }) };
}

// Observers.

function openObserver(call: Call): void {
  const observer = call.handle('client').lease.observe(call.args.selector ?? '', parseObserveOptions(call.json));
  call.keep({ observer });
  let last = 'starting undefined';
  void report(observer.statusChanges(), ({ state, reason }) => {
    if (`${state} ${reason}` !== last) call.emit('observer.state', { state, reason });
    last = `${state} ${reason}`;
  });
}

function snapshot(inventory: Inventory): Result {
  const { version, brokerLifetime: lifetime, stale, takenAt } = inventory;
  const items = [...inventory].map(entry);
  return {
    version,
    lifetime,
    stale,
    taken_at_ms: takenAt.getTime(),
    routes: items.map((item) => item.route),
    items,
  };
}

function change(step: InventoryChange): Result {
  const out: Result = { kind: step.kind };
  if (step.kind === 'reset') out.snapshot = snapshot(step.inventory);
  if (step.kind === 'stale') out.reason = step.reason;
  if ('before' in step) Object.assign(out, { route: step.before.route, before: entry(step.before) });
  if ('after' in step) Object.assign(out, { route: step.after.route, after: entry(step.after) });
  return out;
}
