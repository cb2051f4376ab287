// Returns the results of a flow's calls one in each turn of the event loop, so that the handler reacts to each before
// the next, and a race has the same winner in every run.

import { nextTurn } from '../base/clock.js';

/** The rank of a result that is not in the listing. */
export const unlisted: number = Number.POSITIVE_INFINITY;

export class ResultOrder {
  readonly #pending: { readonly rank: number; readonly deliver: () => Promise<void> }[] = [];
  #draining = false;

  /**
   * Settles as `produce` does, which is called after the pending results of a lower or equal rank have been returned.
   * No other result is returned while it runs.
   */
  add<T>(rank: number, produce: () => T | Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const deliver = (): Promise<void> => Promise.resolve().then(produce).then(resolve, reject);
      let at = this.#pending.length;
      while ((this.#pending[at - 1]?.rank ?? rank) > rank) at--;
      this.#pending.splice(at, 0, { rank, deliver });
      if (!this.#draining) void this.#drain();
    });
  }

  async #drain(): Promise<void> {
    this.#draining = true;
    while (this.#pending.length > 0) {
      await new Promise<void>(nextTurn);
      await this.#pending.shift()?.deliver();
    }
    this.#draining = false;
  }
}
