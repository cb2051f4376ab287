import { codeOf, isTransient, refused } from '../base/failures.js';
import type { OneWay, Operation } from '../base/operation.js';
import { gapBackoff, retryBackoff } from '../gen/defaults.js';
import { decodeRefusal } from '../gen/session.js';
import type { Engine } from './engine.js';
import type { Follow, Session } from './session.js';

/** Sends a request that frees something and that nothing waits for, again when the broker could not execute it. */
export function insist<Q>(session: Session, op: OneWay<Q>, request: Q, attempt = 0): void {
  const { engine } = session;
  const arrived = (reply: Uint8Array): void => {
    const refusal = decodeRefusal(reply);
    if (refusal === undefined || !isTransient(refused(op, refusal))) return;
    engine.later(engine.delay(retryBackoff, attempt), () => insist(session, op, request, attempt + 1));
  };
  session.post({ op, value: op.request.encode(request), arrived });
}

/** Returns what gives the success of a request that was given up to a function (W-58). */
export function whenLate<Q, A>(op: Operation<Q, A>, undo: (success: A) => void): NonNullable<Follow['arrived']> {
  return (reply, late) => {
    try {
      if (late) undo(op.reply.decode(reply));
    } catch {
      // A refusal leaves nothing to undo.
    }
  };
}

/**
 * Repeats a request that is safe to resend after every transient error, unless `final` says otherwise. A protocol
 * violation is not transient (K-34, S-62).
 */
export async function persist<T>(
  engine: Engine,
  signal: AbortSignal | undefined,
  request: () => Promise<T>,
  final?: (error: unknown) => boolean,
): Promise<T> {
  for (let attempt = 0; ; attempt++) {
    try {
      return await request();
    } catch (error) {
      if (!isTransient(error) || codeOf(error) === 'protocol.violation' || final?.(error)) throw error;
    }
    await engine.pause(engine.delay(gapBackoff, attempt), signal);
  }
}
