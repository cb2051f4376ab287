// The promises of a flow's calls. An unhandled rejection ends a Node process, so the flow's own errors are marked as
// handled in every chain of `then`, `catch` and `finally`, and a failure that no chain catches is reported.

import { chainOf } from './causes.js';
import { isCalledByRace } from './flow_awaits.js';
import { isCallFailure } from './flow_errors.js';

/** The promise of a call, or one that is chained to it. */
class CallResult<T> extends Promise<T> {
  /** The code has awaited it, or has given it a callback. */
  observed = false;
  readonly #owner: FlowPromises;
  readonly #onRace: (() => void) | undefined;
  #chaining = false; // `then` reads the constructor too, which needs no trace

  constructor(source: Promise<T>, owner: FlowPromises, onRace?: () => void) {
    let fail: (error: unknown) => void = () => {};
    // V8's traces follow a promise only if it has one reaction, and that is a plain `resolve`.
    super((resolve, reject) => {
      void source.then(resolve, (error: unknown) => {
        reject(error);
        fail(error);
      });
    });
    fail = (error) => {
      if (owner.adopt(this, error)) super.then(undefined, () => {});
    };
    this.#owner = owner;
    this.#onRace = onRace;
    if (onRace === undefined) return;
    // Reading this property is all that Promise.race does with such a promise before it returns.
    Object.defineProperty(this, 'constructor', {
      get: (): unknown => {
        if (!this.#chaining && isCalledByRace()) onRace();
        return CallResult;
      },
    });
  }

  static override get [Symbol.species](): PromiseConstructor {
    return Promise;
  }

  // biome-ignore lint/suspicious/noThenProperty: it is a promise
  override then<A = T, B = never>(
    onValue?: ((value: T) => A | PromiseLike<A>) | null,
    onError?: ((error: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    this.observed = true;
    this.#chaining = true;
    const chained = super.then(onValue, onError);
    this.#chaining = false;
    return new CallResult(chained, this.#owner, this.#onRace);
  }
}

export class FlowPromises {
  readonly #isEnd: (error: unknown) => boolean;
  readonly #failed: Map<{ readonly observed: boolean }, unknown> = new Map(); // by a step, with their errors
  readonly #reported: Set<unknown> = new Set();
  #report: ((error: unknown) => void) | undefined;

  /** `isEnd` recognizes the error with which calls fail after the scope or its code has ended. */
  constructor(isEnd: (error: unknown) => boolean) {
    this.#isEnd = isEnd;
  }

  /**
   * Returns the promise that the code gets, and calls `onRace` if the code races it. The run must not hold it, or a
   * suspended scope would not be collected.
   */
  watch<T>(call: Promise<T>, onRace?: () => void): Promise<T> {
    return new CallResult(call, this, onRace);
  }

  /** Takes over a promise's rejection and returns true, if the error is or wraps one of the flow's own. */
  adopt(promise: { readonly observed: boolean }, error: unknown): boolean {
    const chain = chainOf(error);
    if (chain.some(this.#isEnd)) return true;
    if (!chain.some(isCallFailure)) return false;
    this.#failed.set(promise, error);
    this.#flush();
    return true;
  }

  /** Reports each failure that has reached the end of a chain, now or later. Until now the code could await it. */
  reportUncaught(report: (error: unknown) => void): void {
    this.#report = report;
    this.#flush();
  }

  #flush(): void {
    if (this.#report === undefined) return;
    for (const [{ observed }, error] of this.#failed) {
      if (observed || this.#reported.has(error)) continue;
      this.#reported.add(error);
      this.#report(error);
    }
    this.#failed.clear();
  }
}
