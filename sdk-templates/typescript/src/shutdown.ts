// The three ways in which a client ends its work. The order of the steps in each is part of the SDK's contract.

import { atMost, nextTurn, orAbort, underBoth } from './base/clock.js';
import type { FitzError } from './base/error.js';
import { failure } from './base/failures.js';
import type { Engine } from './core/engine.js';
import { type HolderKind, Holders } from './core/holders.js';
import type { Session } from './core/session.js';
import { drainHolderFactor } from './gen/defaults.js';
import type { Claims } from './kv/claims.js';
import type { Held } from './lease/handle.js';
import { LeaseService } from './lease/service.js';
import type { QueueService } from './queue/service.js';
import type { RpcService } from './rpc/service.js';
import type { Link } from './transfer/link.js';

/** Finishes what is running in a session that the broker will close, within its grace period (W-67). */
export async function leave(engine: Engine, session: Session, graceMs: number, reason: FitzError): Promise<void> {
  engine.setStatus({ state: 'draining', reason });
  const end = engine.clock.now() + graceMs;
  const leftMs = (): number => Math.max(end - engine.clock.now(), 0);
  session.taking = false;
  // Workers come first, because handlers may need the session.
  const retired = workersOf(engine).map((worker) => worker.retire());
  if (retired.length > 0) await until(session, graceMs, Promise.all(retired));
  // Then the holders of leases, whose last write may need it too.
  const parting = partHolders(session, reason, leftMs());
  if (parting !== undefined) {
    await parting;
    // A close that has begun meanwhile still has keys to release and outboxes to flush, and then leaves the session.
    if (engine.closing !== undefined) await until(session, leftMs(), engine.closing);
  }
  engine.retire(session);
  if (session.over === undefined) await until(session, leftMs(), Promise.all([session.quiet(), confirm(engine)]));
}

/**
 * Cancels the holders of a session's leases, and waits for them (L-109). Undefined: there is none. A function may
 * outlast the grace period, because a broker that has to close the session makes its successor wait for the holders.
 */
function partHolders(session: Session, reason: FitzError, graceLeftMs: number): Promise<unknown> | undefined {
  const { engine } = session;
  session.parted = reason;
  const leases = new Set(engine.service(LeaseService).held); // those of earlier sessions have ended
  for (const lease of leases) lease.cancelIfParted();
  const functionMs = graceLeftMs + engine.limits.closeTimeoutMs;
  return engine.service(Holders).ended(undefined, leases) && awaitHolders(engine, reason, functionMs, leases);
}

/** Finishes the work of a client, and closes it. When the signal aborts, what still runs is abandoned. */
export async function drain(engine: Engine, signal: AbortSignal | undefined): Promise<void> {
  engine.service(Holders).excuseCaller();
  if (engine.opening !== undefined) {
    // A lazy client's first calls are in flight too. They are sent in the turn in which the session opens.
    await orAbort(engine.opening, signal).catch(() => {});
    await new Promise<void>(nextTurn);
  }
  if (engine.latest !== undefined) engine.latest.taking = false;
  // Workers come first, because handlers may need the client.
  const drained = workersOf(engine).map((worker) => worker.drain());
  if (drained.length > 0) {
    await underBoth(engine.life, signal, (either) => orAbort(Promise.all(drained), either)).catch(() => {});
  }
  const closed = failure('conn.closed', 'the client was closed');
  // Then the holders of leases and keys, whose last write may need the client or an outbox.
  const ending = drainHolders(engine, closed, signal);
  if (ending !== undefined) await ending;
  const queues = queuesOf(engine);
  if (queues?.outboxes.size) {
    await orAbort(queues.drainOutboxes(closed), signal).catch(() => queues.closeOutboxes(closed));
  }
  void refuse(engine);
  engine.setStatus({ state: 'draining' });
  const session = engine.live;
  if (session !== undefined) {
    await orAbort(Promise.race([session.quiet(), session.ended.promise]), signal).catch(() => {});
  }
  await orAbort(transfersEnded(engine), signal).catch(() => {});
  await orAbort(close(engine), signal);
}

/**
 * Cancels the holders, and waits for them until the signal aborts. Without a signal their time is limited too, so that
 * one which ignores its cancellation cannot hold the drain up forever.
 */
function drainHolders(
  engine: Engine,
  closed: FitzError,
  signal: AbortSignal | undefined,
): Promise<unknown> | undefined {
  const holders = engine.service(Holders);
  holders.cancel(closed);
  const ended = holders.ended();
  if (ended === undefined) return undefined;
  if (signal !== undefined) return orAbort(ended, signal).catch(() => {}); // the close that follows waits too
  return awaitHolders(engine, closed, engine.limits.closeTimeoutMs * drainHolderFactor);
}

/**
 * Waits for the cancelled holders, or for those of some leases, and releases the overdue ones. A handle gets only
 * the close timeout, because a program may never release a handle that it believes lost (L-108).
 */
function awaitHolders(
  engine: Engine,
  reason: FitzError,
  functionMs: number,
  among?: ReadonlySet<Held>,
): Promise<unknown> {
  const holders = engine.service(Holders);
  const waitFor = async (kind: HolderKind, ms: number): Promise<void> => {
    await atMost(engine.clock, ms, Promise.resolve(holders.ended(kind, among)));
    holders.releaseOverdue(reason, kind, among);
  };
  return Promise.all([waitFor('function', functionMs), waitFor('handle', engine.limits.closeTimeoutMs)]);
}

/** Returns how long a close waits for handlers, for lease holders, and for a broker that does not answer. */
function patienceMs({ limits }: Engine): number {
  return limits.closeTimeoutMs / 2;
}

/** Closes a client within the close timeout. Every call returns the same promise. */
export function close(engine: Engine): Promise<void> {
  engine.service(Holders).excuseCaller();
  engine.closing ??= closeOnce(engine);
  return engine.closing;
}

/** Fails the program's first close or drain if outboxes have abandoned messages. */
export function throwIfAbandoned(engine: Engine): void {
  queuesOf(engine)?.throwIfAbandoned();
}

async function closeOnce(engine: Engine): Promise<void> {
  const released = refuse(engine);
  const closed = engine.closed as FitzError;
  const session = engine.latest;
  const most = patienceMs(engine);
  if (session !== undefined) {
    // Outboxes and the last requests get all but the quarter of the close timeout that leaving the session can take.
    const end = engine.clock.now() + most * 1.5;
    const keys = claimsOf(engine)?.close(closed, 'bare');
    const confirmed = Promise.all([released, keys, confirm(engine)]);
    const flushed = until(session, most * 1.5, queuesOf(engine)?.drainOutboxes(closed));
    await Promise.all([closeTenures(session, end, closed), until(session, most, confirmed), flushed]);
    const announced = queuesOf(engine)?.announceClosing(session);
    if (announced !== undefined) await until(session, end - engine.clock.now(), announced);
  }
  queuesOf(engine)?.closeOutboxes(closed);
  const stopped = engine.stop(closed);
  await Promise.all([session?.leave(closed), linkOf(engine)?.close()]);
  await stopped;
  engine.setStatus({ state: 'closed', reason: engine.expired ?? closed });
}

/** Lets nothing new begin, and closes the observers and workers. */
function refuse(engine: Engine): Promise<unknown> {
  engine.refuse();
  return Promise.all([...engine.service(LeaseService).observers, ...workersOf(engine)].map((open) => open.close()));
}

/** Has the broker confirm what it does not answer, before a session is left (N-12). */
async function confirm(engine: Engine): Promise<void> {
  await engine.window?.confirm('told');
}

/** Releases bare leases at once, and leases and keys with a holder when that has ended or the time is up (L-108). */
async function closeTenures(session: Session, end: number, closed: FitzError): Promise<void> {
  const { engine } = session;
  const { held } = engine.service(LeaseService);
  const holders = engine.service(Holders);
  const claims = claimsOf(engine);
  const most = patienceMs(engine);
  const busy = [...held].filter((lease) => lease.hasHolder);
  const bare = [...held].filter((lease) => !lease.hasHolder);
  const anyBusy = busy.length > 0 || Boolean(claims?.held.size); // the bare keys are released already
  holders.cancel(closed);
  const released = releaseLeases(session, bare, most, closed);
  if (anyBusy) {
    await until(session, most, holders.ended());
    if (session.over === undefined) holders.releaseOverdue(closed); // without a session no RELEASE is sent
    const leftMs = Math.min(most, end - engine.clock.now());
    const keys = until(session, leftMs, claims?.close(closed, 'all'));
    await Promise.all([releaseLeases(session, busy, leftMs, closed), keys]);
  }
  await released;
}

/** Releases leases, and waits for the answers at most for that time, and no longer than the leases would last. */
async function releaseLeases(
  session: Session,
  leases: readonly Held[],
  most: number,
  closed: FitzError,
): Promise<void> {
  const { engine } = session;
  const left = Math.max(0, ...leases.map((lease) => lease.deadline - engine.clock.now()));
  const released = leases.map((lease) => (lease.release(closed) ?? lease.freed)?.catch(() => {})); // failures are events
  if (leases.length > 0) await until(session, Math.min(most, left), Promise.all(released));
}

/** Waits until no transfer runs. A reply or a transfer may lead to another one, which starts in the same turn. */
async function transfersEnded(engine: Engine): Promise<void> {
  do {
    await linkOf(engine)?.idle;
    await new Promise<void>(nextTurn);
  } while (linkOf(engine)?.idle !== undefined);
}

/** Waits until something has happened, at most for so long and as long as the session lives. */
function until(session: Session, ms: number, happened: Promise<unknown> | undefined): Promise<void> {
  return atMost(session.engine.clock, Math.max(ms, 0), Promise.race([session.ended.promise, happened]));
}

/** Returns what runs handlers: the workers of calls, and the consumers of queues. */
function workersOf(engine: Engine) {
  return [...(engine.started<typeof RpcService>('rpc')?.workers ?? []), ...(queuesOf(engine)?.consumers ?? [])];
}

function queuesOf(engine: Engine): QueueService | undefined {
  return engine.started<typeof QueueService>('queue');
}

function claimsOf(engine: Engine): Claims | undefined {
  return engine.started<typeof Claims>('claims');
}

function linkOf(engine: Engine): Link | undefined {
  return engine.started<typeof Link>('transfer');
}
