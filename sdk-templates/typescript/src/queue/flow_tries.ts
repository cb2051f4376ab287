// Calls a step's function until it returns a value or has had its last try.

import { atMost, Deferred } from '../base/clock.js';
import { cutText } from '../base/codec.js';
import { textOf } from '../base/failures.js';
import { reasonOf } from '../base/thrown.js';
import { queueErrorTypeBytesMax, queueReasonBytesMax, queueRetryDelayMsMax } from '../gen/bounds.js';
import { flowStepAttempts, flowStepBackoff, queueTimeoutGraceMs } from '../gen/defaults.js';
import type { StepSettings } from '../gen/options.js';
import { chainOf } from './causes.js';
import type { FinalError } from './flow_errors.js';
import type { NewFailure } from './flow_failures.js';
import type { FlowRun } from './flow_run.js';

type Work<T> = (signal: AbortSignal) => PromiseLike<T> | T;

interface FailedTry {
  readonly error: unknown;
  readonly timedOut: boolean;
  readonly stillRunning: boolean;
}

/** Returns the function's value or its last failure. It rejects if the flow ends before either. */
export async function tryStep<T>(
  run: FlowRun,
  step: string,
  work: Work<T>,
  options: StepSettings,
): Promise<{ value: T } | NewFailure> {
  const { engine, message } = run;
  const { attempts = Math.min(flowStepAttempts, message.maxAttempts || flowStepAttempts), timeoutMs } = options;
  const startedAt = engine.clock.now();
  for (let tries = 1; ; tries++) {
    const result = await tryOnce(run, step, work, timeoutMs);
    if ('value' in result) {
      run.failures.unseen.delete(step);
      return result;
    }
    const { error: cause, timedOut, stillRunning } = result;
    const final = chainOf(cause).find((one) => (one as FinalError | undefined)?.['~final']);
    const { errorType, reason } = describe(timedOut ? `timed out after ${timeoutMs} ms` : (final ?? cause));
    const ranFor = BigInt(Math.min(Math.ceil(engine.clock.now() - startedAt), queueRetryDelayMsMax));
    const failure = { errorType, reason, timedOut, stillRunning, abandoned: false, ranFor };
    const failed = { failure, cause, final: final !== undefined || tries === options.attempts };
    run.failures.unseen.set(step, failed);
    run.check();
    if (failed.final || stillRunning || tries === attempts) return failed;
    await run.pause(engine.delay(flowStepBackoff, tries - 1));
  }
}

async function tryOnce<T>(
  run: FlowRun,
  step: string,
  work: Work<T>,
  timeoutMs?: number,
): Promise<{ value: T } | FailedTry> {
  const { clock } = run.engine;
  const life = new AbortController();
  const ended = new Deferred<void>();
  let result: { value: T } | { error: unknown } | undefined;
  const end = (how: typeof result): void => {
    result = how;
    ended.resolve();
  };
  run.invoke(step, work, life).then(
    (value) => end({ value }),
    (error: unknown) => end({ error }),
  );
  await (timeoutMs === undefined ? ended.promise : atMost(clock, timeoutMs, ended.promise));
  const timedOut = result === undefined;
  if (timedOut) {
    life.abort(new DOMException(`the step timed out after ${timeoutMs} ms`, 'TimeoutError'));
    await atMost(clock, queueTimeoutGraceMs, ended.promise);
  }
  if (result === undefined) return { error: undefined, timedOut, stillRunning: true };
  return 'value' in result ? result : { error: result.error, timedOut, stillRunning: false };
}

/** Returns what is stored of an error. A subclass that sets no `name` is known by its own name. */
function describe(error: unknown): { errorType: string; reason: string } {
  const cut = (text: unknown, max: number): string => cutText(String(text).toWellFormed(), max);
  if (!(error instanceof Error)) return { errorType: '', reason: cut(reasonOf(error), queueReasonBytesMax) };
  const errorType = cut(error.name === 'Error' ? error.constructor.name : error.name, queueErrorTypeBytesMax);
  return { errorType, reason: cut(textOf(error), queueReasonBytesMax) };
}
