// Calls a step's function until it returns a value or has had its last try.

import { atMost, Deferred } from '../base/clock.js';
import { cutText } from '../base/codec.js';
import { textOf } from '../base/failures.js';
import { reasonOf } from '../base/thrown.js';
import { queueErrorTypeBytesMax, queueReasonBytesMax, queueRetryDelayMsMax } from '../gen/bounds.js';
import { flowStepAttempts, flowStepBackoff, queueTimeoutGraceMs } from '../gen/defaults.js';
import type { StepSettings } from '../gen/options.js';
import { chainOf } from './causes.js';
import { cancelledFailure } from './flow_cancel.js';
import type { FinalError } from './flow_errors.js';
import type { NewFailure } from './flow_failures.js';
import { Invocation, type Work } from './flow_functions.js';
import { stepHooks } from './flow_hooks.js';
import type { FlowRun } from './flow_run.js';

/** A function's value, or its last failure. */
export type Tried<T> = { readonly value: T } | NewFailure;

interface FailedTry {
  readonly error: unknown;
  readonly timedOut: boolean;
  readonly stillRunning: boolean;
}

/** The tries of one step. */
export class Tries<T> {
  readonly #run: FlowRun;
  readonly #step: string;
  readonly #work: Work<T>;
  readonly #options: StepSettings;
  readonly #startedAt: number;
  #cancelled = false; // by the job's graceful cancel
  #woken: Deferred<void> | undefined; // ends the wait for a try, or the pause after it

  constructor(run: FlowRun, step: string, work: Work<T>, options: StepSettings) {
    this.#run = run;
    this.#step = step;
    this.#work = work;
    this.#options = options;
    this.#startedAt = run.engine.clock.now();
  }

  /** Tries the function. It rejects if the flow ends before the function has a value or its last failure. */
  async perform(): Promise<Tried<T>> {
    const { engine, message, cancellation, failures } = this.#run;
    const { attempts = Math.min(flowStepAttempts, message.maxAttempts || flowStepAttempts), shield } = this.#options;
    const stopListening = shield ? undefined : cancellation.onRequest(() => this.#cancel());
    try {
      let stillRunning = false;
      for (let tries = 1; !this.#cancelled; tries++) {
        const result = await this.#tryOnce(tries);
        if ('value' in result) {
          failures.unseen.delete(this.#step);
          return result;
        }
        stillRunning = result.stillRunning;
        if (this.#cancelled) break;
        const failed = this.#failureOf(result, tries);
        failures.unseen.set(this.#step, failed);
        this.#run.check();
        if (failed.final || stillRunning || tries === attempts) return failed;
        await this.#pause(engine.delay(flowStepBackoff, tries - 1));
      }
      failures.unseen.delete(this.#step);
      return cancelledFailure(stillRunning, this.#ranFor);
    } finally {
      stopListening?.();
    }
  }

  #cancel(): void {
    this.#cancelled = true;
    this.#woken?.resolve();
  }

  get #ranFor(): bigint {
    return BigInt(Math.min(Math.ceil(this.#run.engine.clock.now() - this.#startedAt), queueRetryDelayMsMax));
  }

  async #tryOnce(tries: number): Promise<{ value: T } | FailedTry> {
    const { engine, message, functions } = this.#run;
    const { timeoutMs } = this.#options;
    const invocation = new Invocation(this.#step, this.#work);
    const woken = new Deferred<void>();
    this.#woken = woken;
    let result: { value: T } | { error: unknown } | undefined;
    const end = (how: typeof result): void => {
      result = how;
      woken.resolve();
    };
    const ended = functions.invoke(invocation, stepHooks(engine, message, this.#step, tries)).then(
      (value) => end({ value }),
      (error: unknown) => end({ error }),
    );
    await (timeoutMs === undefined ? woken.promise : atMost(engine.clock, timeoutMs, woken.promise));
    const timedOut = result === undefined && !this.#cancelled;
    if (result === undefined) {
      const reason = timedOut
        ? new DOMException(`the step timed out after ${timeoutMs} ms`, 'TimeoutError')
        : new DOMException('the job was cancelled', 'AbortError');
      functions.cancel(invocation, reason);
      await atMost(engine.clock, queueTimeoutGraceMs, ended);
    }
    if (result === undefined) return { error: undefined, timedOut, stillRunning: true };
    return 'value' in result ? result : { error: result.error, timedOut, stillRunning: false };
  }

  #failureOf({ error: cause, timedOut, stillRunning }: FailedTry, tries: number): NewFailure {
    const { attempts, timeoutMs } = this.#options;
    const final = chainOf(cause).find((one) => (one as FinalError | undefined)?.['~final']);
    const { errorType, reason } = describe(timedOut ? `timed out after ${timeoutMs} ms` : (final ?? cause));
    const failure = { errorType, reason, timedOut, stillRunning, abandoned: false, ranFor: this.#ranFor };
    return { failure, cause, final: final !== undefined || tries === attempts };
  }

  /** Waits before the next try. A worker that is stopping then asks whether another may take over. */
  async #pause(ms: number): Promise<void> {
    const run = this.#run;
    this.#woken = new Deferred();
    await run.pause(ms, this.#woken.promise);
    if (this.#cancelled || !run.isStopping) return;
    if ((await run.readBeforeFunction(this.#step, this.#options.shield)) === undefined) this.#cancel();
    run.check();
  }
}

/** Returns what is stored of an error. A subclass that sets no `name` is known by its own name. */
function describe(error: unknown): { errorType: string; reason: string } {
  const cut = (text: unknown, max: number): string => cutText(String(text).toWellFormed(), max);
  if (!(error instanceof Error)) return { errorType: '', reason: cut(reasonOf(error), queueReasonBytesMax) };
  const errorType = cut(error.name === 'Error' ? error.constructor.name : error.name, queueErrorTypeBytesMax);
  return { errorType, reason: cut(textOf(error), queueReasonBytesMax) };
}
