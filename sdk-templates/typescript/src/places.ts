import { Deferred, onAbort } from './clock.js';

/** Limits how many do something at a time. */
export class Places {
  #free: number;
  readonly #line: Set<Deferred<void>> = new Set();

  constructor(count: number) {
    this.#free = count;
  }

  /** Waits for a place. */
  async enter(signal: AbortSignal): Promise<void> {
    if (this.#free > 0) {
      this.#free--;
      return;
    }
    const turn = new Deferred<void>();
    this.#line.add(turn);
    const stop = onAbort(signal, () => {
      if (this.#line.delete(turn)) turn.reject(signal.reason);
    });
    await turn.promise.finally(stop);
  }

  /** Runs a function in a slot. */
  async within<T>(signal: AbortSignal, run: () => Promise<T>): Promise<T> {
    await this.enter(signal);
    try {
      return await run();
    } finally {
      this.leave();
    }
  }

  leave(): void {
    const [next] = this.#line;
    if (next === undefined) this.#free++;
    else this.#line.delete(next);
    next?.resolve();
  }
}
