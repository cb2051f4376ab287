// What the flows of one consumer share, so that their steps cost less.

import { nextTurn } from '../base/clock.js';

/** How many names of sequential steps a consumer remembers. Names can contain IDs. */
const sequentialNamesMax = 1024;

export class FlowCommons {
  readonly #sequentialNames: Set<string> = new Set();
  #turn: Promise<void> | undefined;

  /** Reports whether the consumer's code was seen to await a step of this name outside any branch. */
  isSequential(name: string): boolean {
    return this.#sequentialNames.has(name);
  }

  noteSequential(name: string): void {
    if (this.#sequentialNames.size >= sequentialNamesMax) this.#sequentialNames.clear();
    this.#sequentialNames.add(name);
  }

  /** Resolves in a later turn of the event loop. Its waiters resume together, so their requests share a write. */
  nextTurn(): Promise<void> {
    this.#turn ??= new Promise((resolve) => {
      nextTurn(() => {
        this.#turn = undefined;
        resolve();
      });
    });
    return this.#turn;
  }
}
