// The three ways in which a client ends its work. The order of the steps in each is part of the SDK's contract.

import { atMost, nextTurn, orAbort, underBoth } from './base/clock.js';
import type { FitzError } from './base/error.js';
import { failure } from './base/failures.js';
import type { Engine } from './core/engine.js';
import type { Session } from './core/session.js';
import { Capability } from './gen/session.js';
import type { Claims } from './kv/claims.js';
import { LeaseService } from './lease/service.js';
import type { QueueService } from './queue/service.js';
import type { RpcService } from './rpc/service.js';
import type { Link } from './transfer/link.js';

/** Finishes what is running in a session that the broker will close, within its grace period (W-67). */
export async function leave(engine: Engine, session: Session, graceMs: number, reason: FitzError): Promise<void> {
  engine.setStatus({ state: 'draining', reason });
  const end = engine.clock.now() + graceMs;
  session.taking = false;
  // Workers come first, because handlers may need the session.
  const retired = workersOf(engine).map((worker) => worker.retire());
  if (retired.length > 0) await until(session, graceMs, Promise.all(retired));
  engine.retire(session);
  if (session.over === undefined) {
    await until(session, Math.max(end - engine.clock.now(), 0), Promise.all([session.quiet(), confirm(engine)]));
  }
}

/** Finishes the work of a client, and closes it. When the signal aborts, what still runs is abandoned. */
export async function drain(engine: Engine, signal: AbortSignal | undefined): Promise<void> {
  if (engine.latest !== undefined) engine.latest.taking = false;
  // Workers come first, because handlers may need the client.
  const drained = workersOf(engine).map((worker) => worker.drain());
  if (drained.length > 0) {
    await underBoth(engine.life, signal, (either) => orAbort(Promise.all(drained), either)).catch(() => {});
  }
  const queues = queuesOf(engine);
  if (queues?.outboxes.size) {
    const closed = failure('conn.closed', 'the client was closed');
    await orAbort(queues.drainOutboxes(closed), signal).catch(() => queues.closeOutboxes(closed));
  }
  void refuse(engine);
  engine.setStatus({ state: 'draining' });
  const session = engine.live;
  if (session !== undefined) {
    await orAbort(Promise.race([session.quiet(), session.ended.promise]), signal).catch(() => {});
  }
  if (engine.offers(Capability.transfer)) await orAbort(transfersEnded(engine), signal).catch(() => {});
  await orAbort(close(engine), signal);
}

/** Closes a client within the close timeout. Every call returns the same promise. */
export function close(engine: Engine): Promise<void> {
  engine.closing ??= closeOnce(engine);
  return engine.closing;
}

async function closeOnce(engine: Engine): Promise<void> {
  const released = refuse(engine);
  const closed = engine.closed as FitzError;
  const session = engine.latest;
  // A broker that does not answer gets half of the close timeout for releases and confirmations.
  const most = engine.limits.closeTimeoutMs / 2;
  if (session !== undefined) {
    const keys = engine.started<typeof Claims>('claims')?.close(closed);
    const confirmed = Promise.all([released, keys, confirm(engine)]);
    // Outboxes get all but the quarter that leaving the session can take.
    const flushed = until(session, most * 1.5, queuesOf(engine)?.drainOutboxes(closed));
    await Promise.all([releaseLeases(session, most, closed), until(session, most, confirmed), flushed]);
  }
  queuesOf(engine)?.closeOutboxes(closed);
  const stopped = engine.stop(closed);
  await Promise.all([session?.leave(closed), linkOf(engine)?.close()]);
  await stopped;
  engine.setStatus({ state: 'closed', reason: closed });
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

/** Releases what a session holds. It waits at most for that time, and no longer than the leases would last. */
async function releaseLeases(session: Session, most: number, closed: FitzError): Promise<void> {
  const { engine } = session;
  const leases = [...engine.service(LeaseService).held];
  const left = Math.max(0, ...leases.map((lease) => lease.deadline - engine.clock.now()));
  const released = leases.map((lease) => lease.release(closed)?.catch(() => {})); // failures are events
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
  return atMost(session.engine.clock, ms, Promise.race([session.ended.promise, happened]));
}

/** Returns what runs handlers: the workers of calls, and the consumers of queues. */
function workersOf(engine: Engine) {
  return [...(engine.started<typeof RpcService>('rpc')?.workers ?? []), ...(queuesOf(engine)?.consumers ?? [])];
}

function queuesOf(engine: Engine): QueueService | undefined {
  return engine.started<typeof QueueService>('queue');
}

function linkOf(engine: Engine): Link | undefined {
  return engine.started<typeof Link>('transfer');
}
