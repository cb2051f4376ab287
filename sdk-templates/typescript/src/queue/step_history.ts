// What the steps of one handler have done so far: which were interrupted, and which look like mistakes.

import { failure, textOf } from '../base/failures.js';
import { quote } from '../base/logging.js';
import type { Topic } from './reporter.js';

/** A likely mistake of a handler, which changes no behaviour. */
export type StepWarning = 'fitz.queue.step_repeated' | 'fitz.queue.step_after_failure' | 'fitz.queue.step_overdue';

/** The job that a history belongs to. */
export interface StepSupervisor {
  /** Fixes the delivery's outcome, because a call was rejected after this error had interrupted a step. */
  postpone(cause: unknown): void;
  /** Reports a mistake, unless the consumer has reported one of its topic, which defaults to the name. */
  warn(name: StepWarning, describe: () => string, topic?: Topic): void;
}

export class StepHistory {
  readonly #supervisor: StepSupervisor;
  readonly #interrupted: Map<string, unknown> = new Map(); // the errors, by step
  readonly #returned: Set<string> = new Set();
  readonly #failed: Set<string> = new Set(); // their functions have thrown

  constructor(supervisor: StepSupervisor) {
    this.#supervisor = supervisor;
  }

  /** Throws if another step is interrupted. That step has not failed, so a `catch` must not undo it. */
  admit(name: string): void {
    const [first] = this.#interrupted;
    if (first === undefined || this.#interrupted.has(name)) return;
    const [step, cause] = first;
    this.#supervisor.postpone(cause);
    const text = `step ${quote(name)} cannot begin, because step ${quote(step)} was interrupted: ${textOf(cause)}`;
    throw failure('handle.stale', text, cause);
  }

  /** Notes that a request of a step has failed, although the step may succeed later. */
  interrupted(name: string, error: unknown): void {
    this.#interrupted.set(name, error);
  }

  /** Notes that a `step`, `wait` or `sleep` begins. */
  called(name: string): void {
    if (!this.#returned.has(name)) return;
    this.#supervisor.warn('fitz.queue.step_repeated', () => `step ${quote(name)} has already returned a result`);
  }

  /** Notes that a `step`, `wait` or `sleep` has returned a result. */
  returned(name: string): void {
    this.#returned.add(name);
    this.#interrupted.delete(name);
    this.#failed.delete(name);
  }

  functionBegins(name: string): void {
    const failed = [...this.#failed].find((other) => other !== name);
    if (failed === undefined) return;
    const describe = (): string => `step ${quote(name)} begins after step ${quote(failed)} has failed`;
    this.#supervisor.warn('fitz.queue.step_after_failure', describe);
  }

  functionEnded(name: string, failed: boolean): void {
    if (failed) this.#failed.add(name);
    else this.#failed.delete(name);
  }
}
