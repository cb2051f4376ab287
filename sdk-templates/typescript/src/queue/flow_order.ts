// Returns the results of a flow's calls one in each turn of the event loop, so that the handler reacts to each before
// the next, and a race has the same winner in every run.

import { nextTurn } from '../base/clock.js';
import type { Entry, FlowJournal } from './flow_journal.js';

/** The rank of a result that is not in the listing. */
export const unlisted: number = Number.POSITIVE_INFINITY;

interface Pending {
  readonly rank: number;
  readonly entry: Entry | undefined;
  readonly deliver: () => Promise<void>;
}

export class ResultOrder {
  readonly #journal: FlowJournal;
  readonly #pending: Pending[] = [];
  #draining = false;

  constructor(journal: FlowJournal) {
    this.#journal = journal;
  }

  /**
   * Settles as `produce` does, which is called after the pending results of a lower or equal rank have been returned.
   * No other result is returned while it runs. It overtakes those that the journal holds, unless that holds it too.
   */
  add<T>(rank: number, entry: Entry | undefined, produce: () => T | Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const deliver = (): Promise<void> => Promise.resolve().then(produce).then(resolve, reject);
      let at = this.#pending.length;
      while ((this.#pending[at - 1]?.rank ?? rank) > rank) at--;
      this.#pending.splice(at, 0, { rank, entry, deliver });
      void this.#drain();
    });
  }

  async #drain(): Promise<void> {
    if (this.#draining) return;
    this.#draining = true;
    while (this.#pending.length > 0) {
      await new Promise<void>(nextTurn);
      const at = this.#pending.findIndex(({ entry }) => !this.#journal.holdsResult(entry));
      if (at < 0) {
        void this.#journal.holdResult().then(() => this.#drain());
        break;
      }
      const [next] = this.#pending.splice(at, 1);
      await this.#journal.during((next as Pending).deliver());
    }
    this.#draining = false;
  }
}
