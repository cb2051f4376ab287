// What leases and held keys have in common.
import { FitzError, type Lease, LeaseLostError } from '@fitzwire/client';
import type { HeldKey } from '@fitzwire/client/kv';
import type { Call, Result } from './call.js';
import { describe } from './failure.js';

export function statusOf(handle: Lease | HeldKey): Result {
  const { state, lost } = handle;
  return {
    state,
    ...(state === 'held' ? { deadline_ms: Math.floor(handle.remainingMs) } : {}),
    ...(lost === undefined ? {} : { why: describe(lost) }),
  };
}

/** Reports whether the client may be waiting for a release. Any other release would only add a span to the telemetry. */
function awaitsRelease(lost: Error): boolean {
  if (lost.cause instanceof FitzError && lost.cause.code === 'conn.goaway') return true;
  return lost instanceof LeaseLostError ? lost.reason === 'client_closed' : lost.message.includes('client was closed');
}

/** Emits an event when the lease or key is lost. Unless a body holds it, it is then released if that is awaited. */
export function reportLoss(call: Call, event: string, handle: Lease | HeldKey, scoped = false): void {
  const { signal } = handle;
  const ended = (): void => {
    if (handle.lost === undefined) return;
    call.emit(event, describe(handle.lost));
    if (!scoped && awaitsRelease(handle.lost)) void handle[Symbol.asyncDispose]();
  };
  if (signal.aborted) ended();
  else signal.addEventListener('abort', ended, { once: true });
}
