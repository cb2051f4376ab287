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
    const fail = (error: unknown): void => {
      if (this.#line.delete(turn)) turn.reject(error);
    };
    const stop = onAbort(signal, () => fail(signal.reason));
    await turn.promise.finally(this.limitWait?.(fail)).finally(stop);
  }

  /** Lets a subclass fail a wait that has just begun. It returns what is called when the wait is over. */
  protected limitWait?(fail: (error: unknown) => void): () => void;

  leave(): void {
    const [next] = this.#line;
    if (next === undefined) this.#free++;
    else this.#line.delete(next);
    next?.resolve();
  }
}
