// The failures that a run has returned to its handler, and when they are stored.

import { flowStoredFailureMessage } from '../gen/defaults.js';
import type { QueueStepFailure } from '../gen/queue.js';
import { originOf, withCause } from './causes.js';
import { type CallFailure, FlowCancelled, StepFailed } from './flow_errors.js';
import type { FlowStore } from './flow_store.js';
import type { QueueMessage } from './message.js';

/** How a step or a send has failed, in this run or an earlier one. */
export interface Failure {
  readonly failure: QueueStepFailure;
  /** Whether the job's graceful cancel has ended it. */
  readonly cancelled?: boolean | undefined;
}

/** How the last try of a step has failed in this run. */
export interface NewFailure extends Failure {
  /** What the function threw. */
  readonly cause: unknown;
  /** The error is final, or the step has used its own attempts. */
  readonly final: boolean;
}

interface Unstored extends NewFailure {
  /** The step whose result was returned before it. */
  readonly follows: string | undefined;
  /** How many failures were returned before it. */
  readonly position: number;
}

export class FlowFailures {
  /** The latest failed try of each step whose call has no result yet. */
  readonly unseen: Map<string, NewFailure> = new Map();
  readonly #store: FlowStore;
  readonly #returned: Map<CallFailure, unknown> = new Map(); // with what the function threw in this run
  readonly #unstored: Map<CallFailure, Unstored> = new Map();
  #previous: string | undefined;
  #latest: Promise<void> = Promise.resolve(); // of the calls of `store`; the flow ends if it rejects

  constructor(store: FlowStore) {
    this.#store = store;
  }

  /** How many failures have been returned. A call that begins now may be acting on them. */
  get count(): number {
    return this.#returned.size;
  }

  /** Notes that a step's value is returned. */
  returnValue(step: string): void {
    this.#previous = step;
  }

  /** Returns the error of a step that has failed in this run, or of one whose failure is stored. */
  returnFailure(step: string, { failure, cancelled }: Failure, fresh?: NewFailure): CallFailure {
    const error = cancelled ? new FlowCancelled(step, failure.stillRunning) : new StepFailed(step, failure);
    if (fresh !== undefined) this.#unstored.set(error, { ...fresh, follows: this.#previous, position: this.count });
    this.unseen.delete(step);
    this.#returned.set(error, fresh?.cause);
    this.#previous = step;
    return error;
  }

  /** Stores the first `count` failures in order, unless they are stored. `check` throws if no more is to be stored. */
  async store(check: () => void, count: number = this.count): Promise<void> {
    const [oldest] = this.#unstored.values();
    if (oldest === undefined || oldest.position >= count) return;
    this.#latest = this.#latest.then(async () => {
      for (const [error, unstored] of this.#unstored) {
        if (unstored.position >= count) break;
        check();
        await this.#store.setFailure(error.step, unstored, unstored.follows);
        this.#unstored.delete(error);
      }
    });
    await this.#latest;
  }

  /** Returns the errors of the steps whose failures the code has not got. */
  unseenErrors(): StepFailed[] {
    return [...this.unseen].map(([step, { failure, cause }]) => withCause(new StepFailed(step, failure), cause));
  }

  /** Decides what becomes of the job if an error that leaves the flow also escapes the handler. */
  escape(error: unknown, message: QueueMessage): void {
    const candidates = [...this.#returned.keys()].filter((one) => one instanceof StepFailed);
    const failed = originOf(error, candidates);
    if (failed === undefined) return;
    const unstored = this.#unstored.get(failed);
    if (unstored === undefined) return message.markFatal(failed, flowStoredFailureMessage, this.#returned.get(failed));
    if (unstored.final) message.markFatal(failed);
    withCause(failed, unstored.cause);
  }
}
