import { orAbort, sleep } from '../base/clock.js';
import { FitzError } from '../base/error.js';
import { expiry } from '../base/expiry.js';
import { codeOf, failure, isUnsent, leaseLost, named, ownRefusal } from '../base/failures.js';
import type { Engine } from '../core/engine.js';
import type { Holdable } from '../core/holders.js';
import type { Session } from '../core/session.js';
import { leaseWaitSecsMax } from '../gen/bounds.js';
import { releaseTimeoutMs, retryBackoff } from '../gen/defaults.js';
import { type LeaseAcquireReply, LeaseGrantKind, leaseAcquire, leaseRelease, leaseRenew } from '../gen/lease.js';
import type { LeaseLostReason } from '../gen/names.js';
import { Held, Lease } from './handle.js';
import { goawayAround } from './keys.js';

/** A route and the owner that holds it, which it does once in a client (L-99). */
export interface LeaseKey {
  readonly route: string;
  readonly owner: string;
}

/** What is asked for. */
export interface Terms {
  readonly key: LeaseKey;
  readonly ttlMs: number;
  readonly waitMs: number;
  /** When the wait began. */
  readonly began: number;
  readonly autoRenew: boolean;
  readonly signal: AbortSignal | undefined;
  /** The leases of the functions that have called the acquire. */
  readonly callers: readonly Holdable[];
}

/**
 * Asks until there is a lease or a refusal. A wait that is longer than one request may ask for is served by asking again,
 * which keeps the place in the wait queue (L-101).
 */
export async function grant(engine: Engine, terms: Terms): Promise<Lease> {
  const { key, ttlMs, waitMs, began, signal, callers } = terms;
  const { clock } = engine;
  let leftMs = waitMs; // in whole seconds
  for (let useless = 0; ; ) {
    signal?.throwIfAborted();
    const goaway = goawayAround(engine, callers);
    if (goaway !== undefined) throw goaway;
    const session = await engine.ready(signal, undefined, Math.max(waitMs - (clock.now() - began), 0), hasParted); // L-101
    leftMs = Math.min(leftMs, restOfWait(waitMs, clock.now() - began));
    const turnMs = Math.min(leftMs, leaseWaitSecsMax * 1000);
    let sent = clock.now();
    let queued = false;
    let reply: LeaseAcquireReply;
    try {
      reply = await ask(session, terms, turnMs, () => {
        queued = true;
      });
    } catch (error) {
      const code = codeOf(error);
      if (isUnsent(error)) continue; // another session can have it
      const lost = error instanceof FitzError && error.retry === 'reconnect' && code !== 'protocol.violation';
      if (queued && lost) continue; // a grant has ended with the session (L-101)
      if (code === 'lease.timeout' && leftMs > turnMs) {
        leftMs -= turnMs;
        continue;
      }
      // The wait was used up before this request.
      if (code === 'lease.held' && waitMs > 0) throw ownRefusal('lease.timeout', 'the wait timed out');
      throw error;
    }
    let token = reply.fencingToken;
    let problem: unknown;
    if (queued && !hasParted(session)) {
      // the moment of the grant is not known, so that it is confirmed before it is relied on (L-95)
      sent = clock.now();
      try {
        token = await renew(session, key, token, ttlMs, signal);
      } catch (error) {
        problem = error;
      }
    }
    // "Already held" means that the broker does not know yet that a lease has ended or that an acquire was given up. That
    // makes no handle, so that no two of them have one fencing token (L-100).
    const good = problem === undefined && reply.kind === LeaseGrantKind.acquired && clock.now() < expiry(sent, ttlMs);
    const tooLate = queued && hasParted(session); // its work could not begin any more (L-109)
    if (good && !tooLate) {
      if (session.over === undefined) return new Lease(new Held(session, terms, token, sent));
      throw session.over;
    }
    await orAbort(release(session, key, token), signal).catch(() => {}); // it goes on
    if (tooLate) continue;
    const askAgain =
      lostBy(problem) !== undefined ||
      isUnsent(problem) ||
      (problem instanceof FitzError && problem.retry === 'reconnect');
    if (problem !== undefined && !askAgain) throw problem;
    if (useless > 0) {
      if (leftMs === 0) throw leaseLost(key.route, 'expired', problem);
      await sleep(clock, engine.delay(retryBackoff, useless - 1), signal);
    }
    useless++;
  }
}

/** Returns what is left of a wait after so long, rounded up to whole seconds. */
export function restOfWait(waitMs: number, elapsedMs: number): number {
  return Math.max(waitMs - Math.floor(elapsedMs / 1000) * 1000, 0);
}

/** Reports whether a GOAWAY has cancelled the work under a session's leases, so that acquires wait for the next one. */
export function hasParted(session: Session): boolean {
  return session.parted !== undefined;
}

/** Sends one ACQUIRE, and reports when it waits in the line of the broker. */
function ask(session: Session, terms: Terms, waitMs: number, inLine: () => void): Promise<LeaseAcquireReply> {
  const { key, ttlMs, signal } = terms;
  const { route, owner: ownerId } = key;
  const request = { route, ownerId, ttl: BigInt(ttlMs / 1000), wait: waitMs / 1000 };
  const queued = (value: Uint8Array): boolean => {
    const kind = grantOf(value)?.kind;
    if (kind !== LeaseGrantKind.queued && kind !== LeaseGrantKind.alreadyQueued) return false;
    inLine();
    return true;
  };
  const arrived = (value: Uint8Array, late: boolean): void => {
    const unwanted = late ? grantOf(value) : undefined;
    if (unwanted === undefined) return;
    session.engine.event({ name: 'fitz.lease.late_grant', route });
    void release(session, key, unwanted.fencingToken).catch(() => {}); // L-73
  };
  return session.exchange(leaseAcquire, request, signal, { waitMs, queued, arrived });
}

/** Reads a reply to ACQUIRE; undefined when it is a refusal or a mistake, which is found later. */
function grantOf(value: Uint8Array): LeaseAcquireReply | undefined {
  try {
    return leaseAcquire.reply.decode(value);
  } catch {
    return undefined;
  }
}

/** Sends RENEW, and returns the fencing token to use from then on (L-46). */
export async function renew(
  session: Session,
  { route, owner: ownerId }: LeaseKey,
  fencingToken: bigint,
  ttlMs: number,
  signal: AbortSignal | undefined,
): Promise<bigint> {
  const request = { route, ownerId, fencingToken, ttl: BigInt(ttlMs / 1000) };
  return (await session.exchange(leaseRenew, request, signal)).fencingToken;
}

/** Sends RELEASE. What it does not free ends with the ttl or the session. */
export async function release(session: Session, key: LeaseKey, fencingToken: bigint): Promise<void> {
  const { engine } = session;
  const { route, owner: ownerId } = key;
  const late = new AbortController();
  const stop = engine.clock.setTimer(releaseTimeoutMs, () => {
    late.abort(failure('request.timeout', 'the release was not confirmed in time'));
  });
  try {
    await session.exchange(leaseRelease, { route, ownerId, fencingToken }, late.signal);
  } catch (problem) {
    const error = named('lease.release', route, problem);
    if (lostBy(error) === undefined && !isUnsent(error)) {
      engine.event({ name: 'fitz.lease.release_failed', route, error });
    }
    throw error;
  } finally {
    stop();
  }
}

/** Returns how a lease was lost when the broker has refused with an error, undefined when it was not (L-98). */
export function lostBy(error: unknown): LeaseLostReason | undefined {
  switch (codeOf(error)) {
    case 'lease.invalid_fence':
    case 'lease.invalid_token':
      return 'fenced';
    case 'lease.expired':
    case 'lease.not_found':
      return 'expired';
  }
  return undefined;
}
