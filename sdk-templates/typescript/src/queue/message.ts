import { orAbort } from '../base/clock.js';
import { cutText } from '../base/codec.js';
import { FitzError } from '../base/error.js';
import { codeOf, invalid, isTransient, isUnsent, named } from '../base/failures.js';
import { toJSON } from '../base/stringify.js';
import { checkCommit } from '../commit/check.js';
import type { Commit } from '../commit/client.js';
import { checked, copyOf, decodeInstant } from '../core/method.js';
import { type CallOptions, checkSeconds } from '../core/options.js';
import type { Session } from '../core/session.js';
import { checkOptions, signalOf } from '../core/unknown.js';
import { queueProgressBytesMax, queueReservationSecsMax, queueWorkerPauseMsMax } from '../gen/bounds.js';
import type { CommitPartComplete } from '../gen/commit.js';
import {
  checkRetryOptions,
  type PauseOptions,
  pauseOptionNames,
  type RetryOptions,
  retryOptionNames,
} from '../gen/options.js';
import {
  type QueueDelivery,
  type QueueDivergence,
  QueueOutcome,
  type QueueSettlement,
  queueComplete,
  queueExtend,
  queueProgress,
  queueSettle,
} from '../gen/queue.js';
import type { QueueStepJob } from '../gen/queue_methods.js';
import type { Attachment } from '../transfer/attachment.js';
import { attachmentOf, bodyFileOf, type Files, fetchBody, type WireFile } from '../transfer/bodies.js';
import { isLarge } from '../transfer/values.js';
import { Flow } from './flow.js';
import type { FlowCommons } from './flow_commons.js';
import { FlowRun } from './flow_run.js';
import { commitResult, uploadResult, type ValueOwner } from './large_values.js';
import { releaseDeliveries } from './release.js';
import type { Topic } from './reporter.js';
import { checkResult, completionOf, delayOf, reservationEnded, sendSettle, settlementOf } from './settle.js';
import { stepJobs } from './step_jobs.js';

/** What one TAKE asks for. */
export interface Wanted {
  readonly count: number;
  readonly waitMs: number;
  readonly reservationMs: number;
}

/** The unit of waits and reservations. */
export const secondMs = 1000;

/** Returns the time of a reservation as the wire has it. */
export function reservationOf(ms: number): bigint {
  checkSeconds('reservationMs', ms, 1, queueReservationSecsMax);
  return BigInt(ms / secondMs);
}

/** The consumer's side of a message that has a handler. */
export interface Handling {
  /** Delivers an outcome that the handler chose, and returns once it is durable. */
  settle(settlement: QueueSettlement): Promise<void>;
  /** Runs a commit that completes the message. `apply` calls `settled` when the message is known to be gone. */
  commit<T>(apply: (settled: () => void) => Promise<T>): Promise<T>;
  /** Throws `handle.stale` if the delivery can no longer get a completion, or with false any other outcome. */
  checkUnsettled(completes: boolean): void;
  /** Lets the retry or rejection that follows carry an error's causes and stack trace. */
  blame(error: unknown): void;
  /** Whether failures carry their causes and stack trace. */
  readonly traces: boolean;
  /** When the delivery began, on the client's clock. */
  readonly startedAt: number;
  /** Whether the handler has exceeded the consumer's timeout. */
  readonly timedOut: boolean;
  /** How long the run may stay in its worker at most: until the consumer's timeout, and not at all in a drain. */
  readonly mayStayMs: number;
  /** Starts the consumer's timeout again, because the run continues in a new delivery. */
  restartTimeout(): void;
  /** Whether the process has got the signal to stop, so that flows are handed over between their steps. */
  readonly stopping: boolean;
  /** Fixes the delivery's outcome as `release`, because the flow has ended with this error to be handed over. */
  releaseOnReturn(cause: unknown): void;
  /** What the consumer's flows share. */
  readonly flows: FlowCommons;
  /** Reports a failed request that does not fail the handler. */
  reportFailure(error: unknown): void;
  /** Whether the handler was told to stop, or has ended. */
  readonly cancelled: boolean;
  /** Aborts when `cancelled` becomes true. */
  readonly cancellation: AbortSignal;
  /** Notes whether a wait is in flight, which may be why a renewal is rejected. */
  setAwaiting(awaiting: boolean): void;
  /** Cancels the handler of a job that waits in the broker. */
  suspend(reason: unknown): void;
  /** Releases the message after a wait without an answer, so that the handler cannot complete it. */
  releaseInDoubt(): void;
  /** Fixes the delivery's outcome as `snooze`, because this error has interrupted a step. */
  postpone(cause: unknown): void;
  /** Fixes the outcome of a delivery that has none as a `snooze` with a divergence. */
  diverge(cause: Error, divergence: QueueDivergence, reason: string): void;
  /** Fixes the delivery's outcome as `reject`, because a call could not be replayed. */
  rejectFlow(error: Error): void;
  /** Notes why the flow has ended before its code has finished. */
  flowEnded(cause: unknown): void;
  /** Reports a step that delays its flow for too long, unless the consumer has reported one of this topic. */
  warnOfOverdueStep(describe: () => string, topic?: Topic): void;
  /** Reports a function that has outlasted its cancellation. It does so for every job, which may need a repair. */
  warnOfRunningFunction(step: string): void;
}

/** An error that makes the job a dead letter if it escapes the handler. */
export interface Fatal {
  readonly error: Error;
  /** A sentence that is appended to the dead letter's reason. */
  readonly advice?: string | undefined;
  /** It becomes the error's cause only once the handler has ended, because a later run could not see the same. */
  readonly cause?: unknown;
}

/** Encodes a job as a typed handle does. */
export type BodyEncoder = (value: unknown) => Uint8Array | Promise<Uint8Array>;

const noHeaders: Readonly<Record<string, string>> = Object.freeze({});

/**
 * One delivery of a message that this client has reserved. Without an outcome, the message is redelivered when its
 * reservation ends.
 *
 * A delivery has one outcome. `retry`, `reject` and `snooze` return once it is durable, and reject with `handle.stale`
 * if the reservation has ended or already has an outcome. In a handler they replace the handler's own result.
 */
export class QueueMessage {
  /** The same in every delivery, and never that of another message. */
  readonly id: bigint;
  readonly route: string;
  readonly body: Uint8Array;
  /** The number of this attempt, starting at 1. */
  readonly attempt: number;
  /** The attempt whose failure makes the message a dead letter. It is undefined if the broker names no limit. */
  readonly maxAttempts: number | undefined;
  /** When the broker accepted the message. */
  readonly sentAt: Date;
  /** The headers that the message was sent with. */
  readonly headers: Readonly<Record<string, string>>;
  /** Why the previous attempt failed. It is empty if none has. */
  readonly lastError: string;
  /** The job's group. It is empty if the job has none. */
  readonly group: string;
  /** The job's unique key. It is empty if the job has none. */
  readonly unique: string;
  /** The job's priority. */
  readonly priority: number;
  /** The payload that the message was sent with, if any. Read it with `client.download`. */
  readonly attachment: Attachment | undefined;
  readonly #session: Session;
  readonly #delivery: QueueDelivery;
  #bodyFile: WireFile | undefined; // until it is fetched
  #handling: Handling | undefined;
  #settled = false;
  #committing = false;
  #completing = false; // COMPLETE is in flight
  #givenUp = false; // a later session releases it
  #result: Uint8Array | undefined;
  #fatal: Fatal | undefined;
  #flowResult: Promise<unknown> | undefined;
  #run: FlowRun | undefined; // once `flow` has opened its scope
  #encodeBody: BodyEncoder | undefined;

  /** @internal */
  constructor(session: Session, route: string, delivery: QueueDelivery, body: Uint8Array, files: Files, index: number) {
    const { headers } = delivery;
    this.id = delivery.messageId;
    this.route = route;
    this.body = body;
    this.attempt = delivery.attempt;
    this.maxAttempts = delivery.maxAttempts;
    this.sentAt = decodeInstant(delivery.sentAt);
    this.headers = headers === undefined ? noHeaders : Object.fromEntries(headers.map((one) => [one.key, one.value]));
    this.lastError = delivery.lastError ?? '';
    this.group = delivery.group ?? '';
    this.unique = delivery.unique ?? '';
    this.priority = delivery.priority ?? 0;
    this.attachment = attachmentOf(session.engine, files, index)?.attachment;
    this.#bodyFile = bodyFileOf(files, index);
    this.#session = session;
    this.#delivery = delivery;
  }

  /** @internal */
  get toJSON(): (() => object) | undefined {
    return this.#session.engine.keepBigInts ? undefined : toJSON;
  }

  /**
   * Identifies this delivery's reservation for the queue client's `awaitStep`, which a program that uses `receive`
   * calls. A handler uses `flow`. The token does not appear when the message is printed or serialised.
   */
  get reservationToken(): bigint {
    return this.#delivery.token;
  }

  /** The message as it came, with its reservation token. @internal */
  get delivery(): QueueDelivery {
    return this.#delivery;
  }

  /** The outcome `complete`, with the result. @internal */
  get completion(): QueueSettlement {
    return completionOf(this.#delivery, this.#result);
  }

  /** @internal */
  get hasResult(): boolean {
    return this.#result !== undefined;
  }

  /** The latest error that a retry would meet again, such as a result that is too large. @internal */
  get fatal(): Fatal | undefined {
    return this.#fatal;
  }

  /** Makes the job a dead letter if this error escapes its handler. @internal */
  markFatal(error: Error, advice?: string, cause?: unknown): void {
    this.#fatal = { error, advice, cause };
  }

  /** Lets a handler's next `retry` or `reject` carry an error's causes and stack trace. @internal */
  blame(error: unknown): void {
    this.#handling?.blame(error);
  }

  /** Notes that the handler has returned, which its flow must have done before. @internal */
  noteHandlerReturned(): void {
    if (this.#run?.noteHandlerReturned()) this.#flowResult?.catch(() => {}); // the worker reports that error
  }

  /** The run of its flow, once that is opened. @internal */
  get flowRun(): FlowRun | undefined {
    return this.#run;
  }

  /** The codec of the typed handle that consumes it, for the body of a restart. @internal */
  get encodeBody(): BodyEncoder | undefined {
    return this.#encodeBody;
  }

  /** @internal */
  set encodeBody(encode: BodyEncoder) {
    this.#encodeBody = encode;
  }

  /** Notes that a session has ended or was opened. @internal */
  noteSessionChanged(): void {
    this.#run?.store.resendEntries();
  }

  /** Whether it has a large body that must be fetched before the program sees it. @internal */
  get unfetched(): boolean {
    return this.#bodyFile !== undefined;
  }

  /** @internal */
  async fetchBody(signal: AbortSignal | undefined): Promise<void> {
    const body = await fetchBody(this.#session.engine, this.route, this.#bodyFile as WireFile, signal);
    Object.assign(this, { body });
    this.#bodyFile = undefined;
  }

  /** Lets a consumer deliver the outcome. @internal */
  handOver(handling: Handling): void {
    this.#handling = handling;
  }

  /**
   * Lets the reservation expire after a time from now on, which may be shorter than before: a message that is extended
   * and forgotten is delivered again after that time. In a later session it rejects with `handle.stale`.
   */
  async extend(reservationMs: number, options: CallOptions = {}): Promise<void> {
    const signal = signalOf(options);
    if (this.#handling !== undefined) throw named('queue.extend', this.route, invalid(consumed));
    await this.#session.engine.operation(queueExtend, this.route, () => {
      const request = { ...this.#key, reservation: reservationOf(reservationMs) };
      return this.#session.exchange(queueExtend, request, signal);
    });
  }

  /**
   * Sets the job's result, which `get` and `wait` return. It sends nothing: a copy of the last result travels with the
   * message's completion or commit, and with no other outcome. The broker keeps it for a day, unless the job or its
   * queue's policy has `keepFinishedMs`.
   *
   * A result above 16 KiB (queue_result_bytes_max) is uploaded first. If storage has no room for it, a handler repeats
   * the upload until it is cancelled. After `receive`, the call rejects with `attachment.busy`, and can be repeated.
   *
   * It throws `config.invalid` above 16 MiB (queue_value_bytes_max), and `handle.stale` once the delivery has an
   * outcome. If the first error escapes a handler, its job becomes a dead letter, because a retry would repeat the work
   * and fail again.
   */
  setResult(body: Uint8Array | string): void {
    try {
      this.#result = checked('queue.settle', this.route, () => {
        const result = copyOf(body, 'result');
        checkResult(this.#session, this.route, result);
        this.#checkUnsettled(true);
        return result;
      });
    } catch (error) {
      if (error instanceof FitzError && error.code !== 'handle.stale') this.markFatal(error);
      throw error;
    }
  }

  /**
   * Reports how far the job has come, and returns when the broker has answered. `get` returns the last report until the
   * reservation ends. The text is cut to 256 bytes (queue_progress_bytes_max) at a character boundary.
   *
   * It rejects with `handle.stale` once the delivery has an outcome, and with the broker's error if the reservation has
   * expired or the job is gone. In a handler, a lost connection or a transient error is only reported, as
   * `fitz.queue.request_failed`.
   */
  async progress(text: string, options: CallOptions = {}): Promise<void> {
    const { engine } = this.#session;
    const signal = signalOf(options);
    const handling = this.#handling;
    // A handler's reservation outlasts its session once it is kept.
    const session = (handling && engine.live) ?? this.#session;
    let valid = false;
    try {
      await engine.operation(queueProgress, this.route, () => {
        if (typeof text !== 'string') throw invalid('progress must be a string');
        this.#checkUnsettled(false);
        valid = true;
        const progress = cutText(text.toWellFormed(), queueProgressBytesMax);
        return session.exchange(queueProgress, { ...this.#key, progress }, signal);
      });
    } catch (error) {
      if (handling === undefined || !valid || !(isTransient(error) || isUnsent(error))) throw error;
      handling.reportFailure(error);
    }
  }

  #checkUnsettled(completes: boolean): void {
    if (this.#handling !== undefined) this.#handling.checkUnsettled(completes);
    else if (this.#settled || this.#committing || this.#completing) throw reservationEnded();
  }

  /**
   * Removes the message for good. A handler may call it even after its signal has aborted, to say that the work is
   * finished. For a message of `receive`, it rejects with `handle.stale` in a later session.
   */
  async complete(options: CallOptions = {}): Promise<void> {
    const signal = signalOf(options);
    if (this.#handling !== undefined || this.#result !== undefined) {
      return await this.#settle(signal, () => this.completion); // COMPLETE cannot carry a result
    }
    this.#completing = true;
    try {
      await this.#session.engine.operation(queueComplete, this.route, () =>
        this.#session.exchange(queueComplete, this.#key, signal),
      );
      this.#settled = true;
    } catch (error) {
      this.#releaseIfStale();
      throw error;
    } finally {
      this.#completing = false;
    }
  }

  /** Releases a received message whose outcome has failed if its session has ended, at most once. */
  #releaseIfStale(): void {
    if (this.#session.over === undefined || this.#givenUp) return;
    this.#givenUp = true;
    releaseDeliveries(this.#session, this.route, [this.#delivery], (seen) => settlementOf(seen, QueueOutcome.release));
  }

  /**
   * Fails this attempt. The message is redelivered after the delay with the reason as its `lastError`, or becomes a
   * dead letter if it has no attempts left. A reason is cut to 1,024 bytes (queue_reason_bytes_max).
   */
  async retry(reason: string, options: RetryOptions = {}): Promise<void> {
    checkOptions(options, retryOptionNames);
    return await this.#settle(options.signal, () => {
      const { delayMs, undecodable } = checkRetryOptions(options);
      const retry = settlementOf(this.#delivery, QueueOutcome.retry, reason, delayOf(delayMs) || undefined);
      return undecodable ? { ...retry, undecodable: true } : retry;
    });
  }

  /** Makes the message a dead letter with this reason, however many attempts it has left. */
  async reject(reason: string, options: CallOptions = {}): Promise<void> {
    const signal = signalOf(options);
    return await this.#settle(signal, () => settlementOf(this.#delivery, QueueOutcome.reject, reason));
  }

  /** Has the message redelivered after a delay, rounded up to milliseconds, without using an attempt. */
  async snooze(delayMs: number, options: CallOptions = {}): Promise<void> {
    const signal = signalOf(options);
    return await this.#settle(signal, () => settlementOf(this.#delivery, QueueOutcome.snooze, '', delayOf(delayMs)));
  }

  /**
   * Releases the job without using an attempt, and pauses its group for all workers, as after an HTTP 429. A job
   * without a group pauses its queue. The job keeps its position, running handlers continue, and a longer pause is
   * never shortened. The duration is rounded up to milliseconds, and is at most a day (queue_worker_pause_ms_max).
   *
   * It is the delivery's outcome, like `snooze`.
   */
  async pause(durationMs: number, options: PauseOptions = {}): Promise<void> {
    checkOptions(options, pauseOptionNames);
    return await this.#settle(options.signal, () => {
      const pause = pauseOf(durationMs);
      const pauseQueue = options.wholeQueue ? true : undefined;
      return { ...settlementOf(this.#delivery, QueueOutcome.release), pause, pauseQueue };
    });
  }

  /**
   * Applies a commit and completes the message, all or nothing, and returns the results of the commit's parts. The
   * commit may be empty, and is not changed. Only one delivery of a message can succeed, in whatever session: the others
   * reject with `queue.message_not_found`, so the commit takes effect once.
   *
   * A success, or that error, is the delivery's outcome and replaces a handler's own result. After any other error the
   * delivery has no outcome yet, and the commit can be retried.
   */
  async commit(commit: Commit, options: CallOptions = {}): Promise<bigint[]> {
    const signal = signalOf(options);
    const { size } = checkCommit(commit);
    this.#run?.functions.distrustCaller();
    const apply = async (settled: () => void): Promise<bigint[]> => {
      try {
        const results = await this.#apply(commit, signal);
        settled();
        return results.slice(0, size);
      } catch (error) {
        if (error instanceof FitzError && error.part === size && error.code === 'queue.message_not_found') settled();
        throw error;
      }
    };
    try {
      this.#run?.checkCompletion();
      return await (this.#handling?.commit(apply) ?? this.#commitReceived(apply));
    } catch (error) {
      throw error === signal?.reason ? error : named('commit', this.route, error);
    }
  }

  /** Applies a commit and the completion, which has the token and the result. */
  async #apply(commit: Commit, signal: AbortSignal | undefined): Promise<bigint[]> {
    const { engine } = this.#session;
    const { messageId, sentAt, token } = this.#delivery;
    const last: CommitPartComplete = { kind: 'complete', route: this.route, messageId, sentAt, token };
    const result = this.#result;
    if (!isLarge(result)) return await commit.applyIn(engine, signal, { ...last, result });
    return await commitResult(this.#valueOwner, result, commit.size, signal, (resultFile) =>
      commit.applyIn(engine, signal, { ...last, resultFile }),
    );
  }

  async #commitReceived<T>(apply: (settled: () => void) => Promise<T>): Promise<T> {
    if (this.#settled || this.#committing) throw reservationEnded();
    this.#committing = true;
    try {
      return await apply(() => {
        this.#settled = true;
      });
    } finally {
      this.#committing = false;
    }
  }

  /**
   * Runs a function as a flow, and returns its result. The handler runs from its start after each retry and each
   * suspension, and the function's calls of `flow` then return the same results in the same order.
   *
   * When a wait suspends the job, that wait never returns, so no `catch` or `finally` inside the function runs. This
   * call then rejects with `job.suspended`, which a handler should let pass. Open connections and take locks outside
   * the function, or inside a step.
   *
   * An outage, a full quota, a cancelled handler or an outcome of the delivery also ends the flow. Its calls then
   * reject, no further step begins, and this call rejects whatever the function does. After an outage or a full quota,
   * the job is redelivered in 5 s (queue_step_pause) without using an attempt. Steps that still run when the flow or
   * its function ends get 30 s (queue_failure_join_max) to finish.
   *
   * After a graceful cancel of the job, a call rejects with `FlowCancelled`. If that leaves the function, this call
   * rejects with it too, and a handler should let it pass. After the signal of `runUntilSignal`, the flow ends before
   * its next step, with `job.suspended`. Running steps finish, and another worker continues the job.
   *
   * No new step begins until a run has repeated every call of the earlier runs. If it does not, as after a step was
   * renamed, the job has diverged: this call rejects with `config.invalid`, and the job is delayed without using an
   * attempt until a worker's code fits it again. Say what a change means with `patched`, `added` or `removed`.
   *
   * Await every call. Once the function has ended, the job has diverged, or a call has made it a dead letter, a call
   * that would reject never settles instead. A `StepFailed` that no chain of `then` catches is logged. In Node, one
   * that rejects an async function which nothing awaits makes the job a dead letter, and the process continues. Any
   * other unhandled rejection, such as that of a call during an outage, is left to Node.
   *
   * A handler opens one flow. This call rejects with `config.invalid` for a message of `receive`.
   */
  flow<T>(body: (flow: Flow) => PromiseLike<T> | T): Promise<T> {
    const open = async (): Promise<T> => {
      const { engine } = this.#session;
      if (typeof body !== 'function') throw invalid('flow takes a function, such as async (flow) => { ... }');
      if (this.#handling === undefined) throw invalid('a flow needs a handler: use consume instead of receive');
      if (this.#run !== undefined) throw this.#run.rejectSecondUse();
      const run = new FlowRun(engine, this, this.#handling);
      this.#run = run;
      return await run.perform(() => body(new Flow(run)));
    };
    const result = quietly(open());
    this.#flowResult ??= result;
    return result;
  }

  /**
   * Yields the jobs of a step with their states and results, in the order of sending. It waits for none of them. The
   * jobs that a commit's `after` names are the step `after`.
   */
  results(name: string, options: CallOptions = {}): AsyncIterableIterator<QueueStepJob<Uint8Array>> {
    return stepJobs(this.#valueOwner, this.id, name, signalOf(options));
  }

  get #valueOwner(): ValueOwner {
    return { engine: this.#session.engine, route: this.route, handling: this.#handling };
  }

  get #key(): { route: string; messageId: bigint; token: bigint } {
    return { route: this.route, messageId: this.id, token: this.#delivery.token };
  }

  async #settle(signal: AbortSignal | undefined, make: () => QueueSettlement): Promise<void> {
    try {
      signal?.throwIfAborted();
      const settlement = make();
      this.#run?.functions.distrustCaller();
      if (settlement.outcome === QueueOutcome.complete) this.#run?.checkCompletion();
      if (this.#handling === undefined) await this.#settleReceived(settlement, signal);
      else await orAbort(this.#handling.settle(settlement), signal);
    } catch (error) {
      throw error === signal?.reason ? error : named('queue.settle', this.route, error);
    }
  }

  async #settleReceived(settlement: QueueSettlement, signal: AbortSignal | undefined): Promise<void> {
    if (this.#settled || this.#committing) throw reservationEnded();
    this.#settled = true;
    try {
      await this.#session.engine.operation(queueSettle, this.route, async () => {
        const sent = isLarge(settlement.result) ? await uploadResult(this.#valueOwner, settlement, signal) : settlement;
        const { stale } = await sendSettle(this.#session, this.route, [sent], signal);
        if (stale.length > 0) throw reservationEnded();
      });
    } catch (error) {
      this.#settled = codeOf(error) === 'handle.stale'; // after any other error the caller may try again
      this.#releaseIfStale();
      throw error;
    }
  }
}

const consumed = 'the consumer extends the message';

function pauseOf(ms: number): bigint {
  if (typeof ms === 'number' && ms >= 0 && ms <= queueWorkerPauseMsMax) return BigInt(Math.ceil(ms) || 1);
  throw invalid(`durationMs must be from 0 to ${queueWorkerPauseMsMax} (queue_worker_pause_ms_max), not ${ms}`);
}

/** Keeps a suspension from being an unhandled rejection, which would end a Node process. */
function quietly<T>(call: Promise<T>): Promise<T> {
  const result: Promise<T> = call.catch((error: unknown) => {
    if (codeOf(error) === 'job.suspended') result.catch(() => {});
    throw error;
  });
  return result;
}
