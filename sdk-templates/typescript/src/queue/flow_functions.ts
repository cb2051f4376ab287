// The functions of a flow's steps and sends while they run: their signals, and which of them makes a call.

import { isOutsideScope, runInScope, scopeOwners } from '../base/scope.js';
import type { Engine } from '../core/engine.js';
import { queueTimeoutGraceMs } from '../gen/defaults.js';
import type { Handling } from './message.js';
import { seesSignal } from './sees_signal.js';

/** The function of a step or a send. */
export type Work<T> = (signal: AbortSignal) => PromiseLike<T> | T;

/** One call of a function. */
export class Invocation<T = unknown> {
  readonly step: string;
  readonly work: Work<T>;
  /** It is undefined if the function cannot see its signal. */
  readonly life: AbortController | undefined;
  cancelled = false;
  /** It has settled the job or made a rejected call, so its value may not stand for finished work. */
  distrusted = false;

  constructor(step: string, work: Work<T>) {
    this.step = step;
    this.work = work;
    this.life = seesSignal(work, 0) ? new AbortController() : undefined;
  }
}

export class FlowFunctions {
  readonly #engine: Engine;
  readonly #handling: Handling;
  readonly #checkBegun: () => void;
  readonly #running: Set<Invocation> = new Set();

  /** `checkBegun` throws if the scope has ended or the job is settled. */
  constructor(engine: Engine, handling: Handling, checkBegun: () => void) {
    this.#engine = engine;
    this.#handling = handling;
    this.#checkBegun = checkBegun;
  }

  get anyRuns(): boolean {
    return this.#running.size > 0;
  }

  /** Whether the caller is known to be one of the functions. */
  get includeCaller(): boolean {
    return this.anyRuns && scopeOwners().some((owner) => this.#running.has(owner as Invocation));
  }

  /** Calls a function. `around` must make that call once, and settle as it does. */
  async invoke<T>(invocation: Invocation<T>, around?: (call: () => PromiseLike<T> | T) => Promise<T>): Promise<T> {
    const { work, life } = invocation;
    const call = (): PromiseLike<T> | T => work(life?.signal as AbortSignal);
    this.#running.add(invocation);
    try {
      const value = await runInScope(invocation, around ? () => around(call) : call);
      if (invocation.distrusted) this.#checkBegun();
      return value;
    } finally {
      this.#running.delete(invocation);
    }
  }

  /** Aborts a function's signal. It warns if the function outlasts queue_timeout_grace, as its effect may yet happen. */
  cancel(invocation: Invocation, reason: unknown): void {
    if (invocation.cancelled) return;
    invocation.cancelled = true;
    this.#engine.later(queueTimeoutGraceMs, () => {
      if (this.#running.has(invocation)) this.#handling.warnOfRunningFunction(invocation.step);
    });
    invocation.life?.abort(reason);
  }

  cancelAll(reason: unknown): void {
    for (const invocation of this.#running) this.cancel(invocation, reason);
  }

  /**
   * Keeps the calling function's value from being stored, if the scope has ended or the job is settled by then. A
   * browser cannot tell which function calls, so there it applies to all that run.
   */
  distrustCaller(): void {
    for (const invocation of this.#running) if (!isOutsideScope(invocation)) invocation.distrusted = true;
  }
}
