// Requests that wait in the broker for the other writers of their route (K-31).

import { codeOf, isUnsent } from '../base/failures.js';
import type { Operation } from '../base/operation.js';
import type { Engine } from '../core/engine.js';
import { encode, type Session } from '../core/session.js';
import { contentionBackoff } from '../gen/defaults.js';
import type { ErrorCode } from '../gen/errors.js';
import { Writes } from './levels.js';

/** The errors of a broker that had no room for a request, and has executed none of it. */
export const busy: readonly ErrorCode[] = ['kv.busy', 'stream.busy', 'commit.busy'];

/**
 * Runs `send` in whatever session there is, and retries it with backoff after the listed errors until the request
 * timeout. `bytes` returns the size of the request, for the time that it is queued without a session.
 */
export async function retrying<T>(
  engine: Engine,
  codes: readonly ErrorCode[],
  signal: AbortSignal | undefined,
  bytes: () => number,
  send: (session: Session) => Promise<T>,
): Promise<T> {
  const until = engine.clock.now() + engine.limits.requestTimeoutMs;
  for (let attempt = 0; ; attempt++) {
    const session = await engine.ready(signal, bytes);
    try {
      return await send(session);
    } catch (error) {
      signal?.throwIfAborted();
      if (isUnsent(error)) continue;
      if (!codes.includes(codeOf(error) as ErrorCode) || engine.clock.now() >= until) throw error;
    }
    await engine.pause(engine.delay(contentionBackoff, attempt), signal);
  }
}

/** Sends a write that is complete in one request. It is never resent after it may have been applied. */
export function writeOnce<Q, A, T>(
  engine: Engine,
  op: Operation<Q, A>,
  request: Q,
  signal: AbortSignal | undefined,
  resultOf: (reply: A) => T,
): Promise<T> {
  const bytes = (): number => encode(op, request).length;
  return retrying(engine, busy, signal, bytes, async (session) => {
    const result = resultOf(await session.exchange(op, request, signal));
    engine.service(Writes).count++;
    return result;
  });
}

/** Is `ask` for a write that waits for the other writers of its route. It is resent only while the broker is busy. */
export function askWriting<Q, A>(
  engine: Engine,
  op: Operation<Q, A>,
  route: string,
  make: () => Q,
  signal: AbortSignal | undefined,
): Promise<A> {
  return engine.operation(op, route, () => {
    const request = make();
    const bytes = (): number => encode(op, request).length;
    return retrying(engine, busy, signal, bytes, (session) => session.exchange(op, request, signal));
  });
}
