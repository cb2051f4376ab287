import type { Clock } from '../base/clock.js';

/** Is told that an attempt to connect has failed. */
export type Waiter = (error: unknown) => void;

/** Makes an attempt after so many failures. A retry follows the backoff, and any other attempt a new waiter. */
type Open = (failures: number, retry: boolean) => Promise<void>;

/**
 * Opens the first session of a lazy client, one attempt at a time. A new waiter starts an attempt at once, or shares
 * the one in flight. Attempts are repeated only while somebody waits, so an idle client keeps no process alive.
 */
export class FirstUse {
  /** The attempt in flight. It never rejects. */
  attempt: Promise<void> | undefined;
  readonly #clock: Clock;
  readonly #open: Open;
  readonly #delayMs: (failures: number) => number;
  readonly #waiters: Set<{ readonly failed: Waiter | undefined }> = new Set();
  #failures = 0;
  #stopTimer: (() => void) | undefined;

  constructor(clock: Clock, open: Open, delayMs: (failures: number) => number) {
    this.#clock = clock;
    this.#open = open;
    this.#delayMs = delayMs;
  }

  /** Adds a waiter, and returns what removes it. */
  join(failed: Waiter | undefined): () => void {
    const waiter = { failed };
    this.#waiters.add(waiter);
    this.#start(false);
    return () => {
      this.#waiters.delete(waiter);
      if (this.#waiters.size === 0) this.#stopTimer?.();
    };
  }

  #start(retry: boolean): void {
    if (this.attempt !== undefined) return;
    this.#stopTimer?.();
    // It begins in a later microtask, so that a token source which calls the client finds it in flight.
    this.attempt = Promise.resolve(this.#failures)
      .then((failures) => this.#open(failures, retry))
      .catch((error: unknown) => this.#failed(error));
  }

  #failed(error: unknown): void {
    this.attempt = undefined;
    const delayMs = this.#delayMs(this.#failures);
    this.#failures++;
    if (this.#waiters.size > 0) this.#stopTimer = this.#clock.setTimer(delayMs, () => this.#start(true));
    for (const { failed } of [...this.#waiters]) failed?.(error);
  }
}
