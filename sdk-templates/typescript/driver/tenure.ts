// What leases and held keys have in common.
import type { Lease } from '@fitzwire/client';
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

/** Emits an event when the lease or key is lost. */
export function reportLoss(call: Call, event: string, handle: Lease | HeldKey): void {
  const { signal } = handle;
  const ended = (): void => {
    if (handle.lost !== undefined) call.emit(event, describe(handle.lost));
  };
  if (signal.aborted) ended();
  else signal.addEventListener('abort', ended, { once: true });
}
