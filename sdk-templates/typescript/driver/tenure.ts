// What leases and held keys have in common.
import { type Lease, LeaseLostError } from '@fitzwire/client';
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

function isClosing(lost: Error): boolean {
  return lost instanceof LeaseLostError ? lost.reason === 'client_closed' : lost.message.includes('client was closed');
}

/** Emits an event when the lease or key is lost. Unless a body holds it, it is then released, as a shutdown awaits. */
export function reportLoss(call: Call, event: string, handle: Lease | HeldKey, scoped = false): void {
  const { signal } = handle;
  const ended = (): void => {
    if (handle.lost === undefined) return;
    call.emit(event, describe(handle.lost));
    if (!scoped && isClosing(handle.lost)) void handle[Symbol.asyncDispose]();
  };
  if (signal.aborted) ended();
  else signal.addEventListener('abort', ended, { once: true });
}
