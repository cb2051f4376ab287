// Resends a request with an idempotency key or a step after a lost session.

import { underBoth } from '../base/clock.js';
import { FitzError } from '../base/error.js';
import { changed, codeOf, isLost } from '../base/failures.js';
import type { Operation } from '../base/operation.js';
import type { Engine } from '../core/engine.js';
import { queueKeyedResendMs, retryBackoff } from '../gen/defaults.js';

/** Is `ask` for an idempotent request. */
export function askResending<Q, A>(
  engine: Engine,
  op: Operation<Q, A>,
  route: string,
  make: () => Q,
  signal: AbortSignal | undefined,
): Promise<A> {
  return engine.operation(op, route, () => exchangeKeyed(engine, op, make(), signal));
}

/** Reports whether a request has got no answer, so that it is worth sending again. */
export function isUnanswered(error: unknown): boolean {
  return isLost(error) || codeOf(error) === 'request.timeout' || codeOf(error) === 'request.overload';
}

/**
 * Is `exchangeKeyed` that outlasts any outage, until `cancelled` aborts. The first attempt ignores that signal, and an
 * error response ends the attempts, so that a full quota stalls nothing in silence. `timedOut` is the error of
 * a first attempt that the caller has made.
 */
export async function exchangeUntil<Q, A>(
  engine: Engine,
  op: Operation<Q, A>,
  request: Q,
  cancelled: () => AbortSignal,
  timedOut?: unknown,
): Promise<A> {
  let signal = timedOut === undefined ? undefined : cancelled();
  let unanswered = timedOut;
  for (let failures = timedOut === undefined ? 0 : 1; ; failures++) {
    try {
      if (signal !== undefined) await engine.pause(engine.delay(retryBackoff, failures - 1), signal);
      return await exchangeKeyed(engine, op, request, signal);
    } catch (error) {
      if (signal?.aborted) throw unanswered;
      if (!isUnanswered(error)) throw error;
      // The result of the whole stays unknown, even if a later attempt was not sent.
      if (!(unanswered instanceof FitzError && unanswered.outcome === 'unknown')) unanswered = error;
      signal ??= cancelled();
    }
  }
}

/**
 * Is `client.exchange` for a request that the broker recognises as a duplicate, for as long as it surely does.
 * `delaying` has fields that let the broker delay its reply. Only the first attempt has them, and it takes no slot.
 */
export async function exchangeKeyed<Q, A>(
  engine: Engine,
  op: Operation<Q, A>,
  request: Q,
  signal: AbortSignal | undefined,
  delaying?: Partial<Q>,
): Promise<A> {
  const { clock, limits } = engine;
  const answerBy = clock.now() + limits.requestTimeoutMs;
  let writeBy = answerBy;
  let error: unknown;
  const sent = (): void => {
    writeBy = Math.min(writeBy, clock.now() + queueKeyedResendMs);
  };
  try {
    if (delaying === undefined) return await engine.exchange(op, request, signal, { sent });
    return await engine.exchange(op, { ...request, ...delaying }, signal, { sent, labelled: () => {} });
  } catch (first) {
    if (!isLost(first)) throw first;
    error = first;
  }
  while (isLost(error) && !signal?.aborted && clock.now() < writeBy) {
    const late = new AbortController();
    const abortAt = (at: number) => clock.setTimer(Math.max(at - clock.now(), 0), () => late.abort(error));
    const [stopWriteTimer, stopAnswerTimer] = [abortAt(writeBy), abortAt(answerBy)];
    try {
      return await underBoth(late.signal, signal, (either) =>
        engine.exchange(op, request, either, { sent: stopWriteTimer }),
      );
    } catch (next) {
      error = next;
    } finally {
      stopWriteTimer();
      stopAnswerTimer();
    }
  }
  signal?.throwIfAborted();
  throw error instanceof FitzError ? changed(error, { outcome: 'unknown' }) : error;
}
