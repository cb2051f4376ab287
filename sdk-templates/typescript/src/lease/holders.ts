// The functions of `run`, whose leases a shutdown keeps until they have returned (L-108).

import { Deferred, onAbort } from '../base/clock.js';
import type { FitzError } from '../base/error.js';
import { quote } from '../base/logging.js';
import { isInScope, runInScope } from '../base/scope.js';
import type { Held } from './handle.js';

/** The leases of one client that are held for a function. */
export class Holders {
  /** Aborts when a shutdown has begun to cancel the functions. No further one starts. */
  readonly cancelling: AbortController = new AbortController();
  /** Those for which a shutdown waits, each with the end of that wait. */
  readonly #awaited: Map<Held, Deferred<void>> = new Map();

  /** Calls the function that holds a lease. */
  run<T>(held: Held, fn: () => T | PromiseLike<T>): Promise<T> {
    this.#awaited.set(held, new Deferred());
    onAbort(held.life.signal, () => this.#excuse(held)); // it was released or lost
    return runInScope(held, fn);
  }

  #excuse(held: Held): void {
    this.#awaited.get(held)?.resolve();
    this.#awaited.delete(held);
  }

  /** Lets no shutdown wait for the functions inside which this is called, because they wait for the shutdown. */
  excuseCaller(): void {
    for (const held of this.#awaited.keys()) if (isInScope(held)) this.#excuse(held);
  }

  /** Waits until the leases of all functions but the excused ones have ended. Undefined: there is none. */
  ended(): Promise<unknown> | undefined {
    if (this.#awaited.size === 0) return undefined;
    return Promise.all(Array.from(this.#awaited.values(), ({ promise }) => promise));
  }

  /** Releases the leases whose functions still run. It always logs them, because the process may exit next. */
  releaseOverdue(closed: FitzError): void {
    for (const held of this.#awaited.keys()) {
      console.warn(`fitz: lease is released while its function still runs: route=${quote(held.key.route)}`);
      held.release(closed)?.catch(() => {}); // a failure is an event
    }
  }
}
