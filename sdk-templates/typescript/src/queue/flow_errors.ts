import { quote } from '../base/logging.js';
import { flowCancelledMessage, flowOtherKindMessage, flowStillRunningMessage } from '../gen/defaults.js';
import type { QueueStepFailure } from '../gen/queue_methods.js';

/**
 * Fails a step without another try. A step's function throws it, a subclass of it, or an error that has one as its
 * cause. Its class name and message become the `errorType` and `reason` of `StepFailed`.
 */
export class FinalError extends Error {
  override name: string = this.constructor === FinalError ? 'FinalError' : this.constructor.name;

  /** Identifies it in both the ESM and the CommonJS build of the package. @internal */
  get '~final'(): true {
    return true;
  }
}

/**
 * How a flow's `step` fails after its last try. It has only what the broker stores, so that every run of the handler
 * sees the same. The function's own error becomes its `cause` when it leaves the flow without being stored, or
 * else when it leaves the handler.
 */
export class StepFailed extends Error {
  override name = 'StepFailed';
  /** The step's name with its count, such as `mail` or `mail#2`. */
  readonly step: string;
  /** The name of the error or of its class. It is empty after a timeout, and if no `Error` was thrown. */
  readonly errorType: string;
  /** The error's message, cut to 1,024 bytes (queue_reason_bytes_max). */
  readonly reason: string;
  /** Whether the last try exceeded the step's `timeoutMs`. */
  readonly timedOut: boolean;
  /** Whether the function had not returned after its cancellation, so that its effect may yet happen. */
  readonly stillRunning: boolean;

  constructor(step: string, failure: Pick<QueueStepFailure, 'errorType' | 'reason' | 'timedOut' | 'stillRunning'>) {
    const { errorType, reason, timedOut, stillRunning } = failure;
    const warning = stillRunning ? `. ${flowStillRunningMessage}` : '';
    super(`step ${quote(step)} failed: ${errorType && `${errorType}: `}${reason}${warning}`);
    this.step = step;
    this.errorType = errorType;
    this.reason = reason;
    this.timedOut = timedOut;
    this.stillRunning = stillRunning;
  }

  /** Identifies it in both the ESM and the CommonJS build of the package. @internal */
  get '~stepFailed'(): true {
    return true;
  }

  static override [Symbol.hasInstance](value: unknown): boolean {
    return (value as StepFailed | null | undefined)?.['~stepFailed'] === true;
  }
}

/**
 * How a flow's call fails when its job has a graceful cancel. It is no `StepFailed`, so a fallback that checks for that
 * class lets it pass. The calls that follow it run normally, and are the job's clean-up. The job ends as cancelled,
 * whether the handler returns or lets this error escape.
 */
export class FlowCancelled extends Error {
  override name = 'FlowCancelled';
  /** The name of the step or wait with its count, such as `think` or `think#2`. */
  readonly step: string;
  /** Whether the function had not returned after its cancellation, so that its effect may yet happen. */
  readonly stillRunning: boolean;

  constructor(step: string, stillRunning = false) {
    super(`step ${quote(step)} ${flowCancelledMessage}${stillRunning ? `. ${flowStillRunningMessage}` : ''}`);
    this.step = step;
    this.stillRunning = stillRunning;
  }

  /** Identifies it in both the ESM and the CommonJS build of the package. @internal */
  get '~flowCancelled'(): true {
    return true;
  }

  static override [Symbol.hasInstance](value: unknown): boolean {
    return (value as FlowCancelled | null | undefined)?.['~flowCancelled'] === true;
  }
}

/** An error that is a call's result, and so does not end the flow. */
export type CallFailure = StepFailed | FlowCancelled;

export function isCallFailure(error: unknown): error is CallFailure {
  return error instanceof StepFailed || error instanceof FlowCancelled;
}

/** A call that could not be replayed (Q-176). It never reaches a handler: the flow ends with `config.invalid`. */
export class Unreplayable extends Error {
  constructor(step: string, sentence: string) {
    super(`step ${quote(step)} ${sentence}`);
  }
}

/** A call has met a stored step of another kind. If an earlier run has made that step, the flow diverges instead. */
export class OtherKind extends Unreplayable {
  readonly step: string;

  constructor(step: string) {
    super(step, flowOtherKindMessage);
    this.step = step;
  }
}
