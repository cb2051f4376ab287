// What a run knows of its job's graceful cancel, and which steps that stops.

import { flowCancelledMessage } from '../gen/defaults.js';
import { chainOf } from './causes.js';
import { type FlowCancelled, StepFailed } from './flow_errors.js';
import type { NewFailure } from './flow_failures.js';

export class FlowCancellation {
  readonly #listeners: Set<() => void> = new Set(); // of the steps that are being tried without `shield`
  readonly #returned: Set<unknown> = new Set(); // the errors that the handler has got
  #requested = false;

  /** Whether the handler has got a `FlowCancelled`. The calls that it makes from then on are its clean-up. */
  get isReturned(): boolean {
    return this.#returned.size > 0;
  }

  /** Stops the steps without `shield`, unless the clean-up has begun. */
  request(): void {
    if (this.#requested || this.isReturned) return;
    this.#requested = true;
    for (const listener of this.#listeners) listener();
  }

  /** Calls a function when steps are to stop, which may be at once. Returns what prevents the call. */
  onRequest(listener: () => void): () => void {
    if (this.#requested && !this.isReturned) listener();
    else this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  noteReturned(error: FlowCancelled): void {
    this.#returned.add(error);
  }

  /** Reports whether an error is or wraps one of this run's. A `StepFailed` in it may be that of the clean-up. */
  isCauseOf(error: unknown): boolean {
    if (!this.isReturned) return false;
    const chain = chainOf(error);
    return chain.some((one) => this.#returned.has(one)) && !chain.some((one) => one instanceof StepFailed);
  }
}

/** Returns the failure of a step or send that the cancel has ended. */
export function cancelledFailure(stillRunning = false, ranFor = 0n): NewFailure {
  const flags = { timedOut: false, stillRunning, abandoned: false };
  const failure = { ...flags, errorType: 'FlowCancelled', reason: flowCancelledMessage, ranFor };
  return { failure, cause: undefined, final: true, cancelled: true };
}
