import { Deferred, lookFirst } from '../base/clock.js';
import { codeOf, failure } from '../base/failures.js';
import { quote } from '../base/logging.js';
import { reasonOf } from '../base/thrown.js';
import type { Engine } from '../core/engine.js';
import type { Session } from '../core/session.js';
import { runWithOwnKey } from '../durable/own_key.js';
import { handleTraced } from '../durable/propagation.js';
import { flowStillRunningMessage, queueKeepAfterMs, queueStepPauseMs, queueTimeoutGraceMs } from '../gen/defaults.js';
import type { ConsumeSettings } from '../gen/options.js';
import { type QueueDivergence, QueueOutcome, type QueueSettlement } from '../gen/queue.js';
import { isLarge } from '../transfer/values.js';
import type { Alarm } from './alarm.js';
import { originOf, withCause } from './causes.js';
import type { FlowCommons } from './flow_commons.js';
import { uploadResult } from './large_values.js';
import type { Handling, QueueMessage } from './message.js';
import type { Outcomes } from './outcomes.js';
import { never, Renewal, type Reserved, timerSlackMs } from './renewal.js';
import { type Reporter, reportHandler, type Topic } from './reporter.js';
import type { ReservationTime } from './reservation.js';
import { QueueService } from './service.js';
import {
  reservationEnded,
  type Settlement,
  settlementOf,
  unfetchedSettlement,
  unstartedRelease,
  withAdvice,
  withDiagnosis,
} from './settle.js';

/**
 * Handles one message. When it returns, the message is completed. When it throws, the attempt fails with the error's
 * message as the reason, and the broker redelivers the message after a backoff. The message's `retry`, `reject` and
 * `snooze` choose another outcome.
 *
 * The signal aborts at the consumer's `timeoutMs`, when the consumer is closed, before the reservation can have
 * expired, when the job is cancelled or purged, and when the handler has ended. A lost connection aborts it only during
 * the handler's first second. The handler must then return: until it does, it occupies one `concurrency` slot. Such a
 * return does not complete the message, because the work may be unfinished. If it is finished, call the message's
 * `complete`.
 *
 * The signal also aborts when a wait of the message's `flow` suspends the job. The handler's outcome is then ignored.
 *
 * A string, `Uint8Array` or `ArrayBuffer` that it returns is the job's result, unless it has called `setResult`, has
 * given the message an outcome, or was cancelled. Any other value is not stored, and the consumer logs the first one.
 *
 * While the job has no outcome, a send with its own queue and unique key rejects with `job.own_key`, because it would
 * be a duplicate. Send the successor in the message's `commit`. A browser cannot detect such a send.
 */
export type QueueHandler = (message: QueueMessage, signal: AbortSignal) => Promise<unknown> | unknown;

/** What the jobs of one consumer share. */
export interface Workshop {
  readonly engine: Engine;
  readonly handler: QueueHandler;
  /** Whether the handler can see its second argument. */
  readonly signalled: boolean;
  readonly settings: ConsumeSettings;
  readonly reservation: ReservationTime;
  readonly outcomes: Outcomes;
  readonly reporter: Reporter;
  /** The jobs whose handlers still run after their timeout and its grace. */
  readonly overdue: Set<Job>;
  /** It calls `look` of every running job. */
  readonly alarm: Alarm;
  /** Whether the consumer takes no more jobs. */
  readonly isStopped: () => boolean;
  readonly flows: FlowCommons;
  /** Is called when a handler pauses a group, or with an empty group the whole queue. */
  readonly paused: (route: string, group: string) => void;
}

/**
 * Why a delivery ends without using an attempt: an error has interrupted a step, the flow has diverged, or another
 * worker is to continue it.
 */
interface Postponement {
  readonly cause: unknown;
  readonly divergence?: QueueDivergence;
  /** The error with which the code of a diverged flow has failed. */
  readonly reason?: string;
  /** The job is released instead of snoozed, and nothing is logged. */
  readonly handedOver?: boolean;
}

/** The reason for the signals of all handlers that have ended. A new one would take a stack trace each time. */
let handlerEnded: DOMException | undefined;

function reasonOfEnd(): DOMException {
  handlerEnded ??= new DOMException('the handler has ended', 'AbortError');
  return handlerEnded;
}

/** One run of a handler: when it is cancelled, and which outcome its message gets. */
export class Job implements Handling {
  readonly startedAt: number;
  readonly message: QueueMessage;
  readonly #shop: Workshop;
  readonly #session: Session;
  readonly #renewal: Renewal;
  readonly #life: AbortController | undefined;
  #state: 'running' | 'cancelled' | 'timed out' | 'overdue' | 'ended' = 'running';
  #limitAt: number = never; // the timeout, then the end of its grace
  #lookedAt: number; // when the event loop last ran for certain
  #wakeAt: number = never; // when it should call `look` next
  #stall: string | undefined; // the reason for the retry after one
  #starting: Deferred<void> | undefined; // while the handler waits for the first KEEP
  #expired = false; // the reservation's deadline has passed, or no longer matters
  #closed = false;
  #suspended = false; // a wait has ended the delivery, so the end of the handler is not reported
  #postponed: Postponement | undefined;
  #rejection: Error | undefined; // of a call of its flow, which fixes the outcome
  #flowEnd: { readonly cause: unknown } | undefined;
  #cancellation: AbortController | undefined; // made on first use
  #begun = false; // the handler was called, or its large body was asked for
  #fetching = false; // the handler has not been called, because its large body is still missing
  #blamed: unknown; // the error that its retry or rejection describes
  #settledBy: 'handler' | 'consumer' | undefined;
  #commit: Promise<unknown> | undefined; // in flight; it never rejects
  #handled: Promise<unknown> | undefined; // the handler's call, with the choice of its outcome
  #uploading: Promise<void> | void = undefined; // its large result; it never rejects

  constructor(shop: Workshop, reserved: Reserved, now: number) {
    const { session, message } = reserved;
    this.startedAt = now;
    this.message = message;
    this.#lookedAt = now;
    this.#shop = shop;
    this.#session = session;
    this.#renewal = new Renewal(reserved, shop.reservation.ms, shop.reporter, now);
    this.#life = shop.signalled || message.unfetched ? new AbortController() : undefined;
    message.handOver(this);
  }

  /** Runs the handler, and hands its outcome to the settler. It never rejects. */
  async run(): Promise<void> {
    const { engine } = this.#shop;
    const { timeoutMs } = this.#shop.settings;
    const now = this.#renewal.keepsFirst ? await this.#keepFirst() : this.startedAt;
    if (timeoutMs > 0) this.#limitAt = now + timeoutMs;
    this.look(now);
    if (this.#state !== 'running') {
      this.release();
      return this.#end();
    }
    this.#begun = true;
    let hookError: unknown;
    const handle = (): Promise<unknown> => (this.#handled ??= this.#handle());
    const failureOf = engine.hooks?.process && this.#failureOf.bind(this);
    try {
      const traced = handleTraced(engine, 'queue.process', this.message, handle, failureOf);
      await traced;
      if (traced !== this.#handled) await this.#handled;
    } catch (error) {
      hookError = error;
      await this.#handled?.catch(() => {}); // it has dealt with its own error
    }
    if (this.#handled === undefined) this.#threw(hookError ?? new Error('the hook extract has not called the handler'));
    if (this.#uploading !== undefined) await this.#uploading;
    this.#end();
  }

  /** Calls the handler and chooses its outcome. It runs inside the hooks, so that a failure is logged there. */
  async #handle(): Promise<unknown> {
    const { clock } = this.#shop.engine;
    try {
      let value: unknown;
      try {
        value = await this.#call();
      } catch (error) {
        if (!this.message.flowRun?.isFinishedBy(error)) throw error;
      }
      if (this.#commit !== undefined) await this.#commit; // a completion that overtook it would make it fail
      this.message.noteHandlerReturned();
      this.#detectStall(clock.now());
      if (value !== undefined && value !== null) this.#keepResult(value);
      this.#uploading = this.#returned();
      return value;
    } catch (error) {
      this.#detectStall(clock.now());
      this.#threw(error);
      throw error;
    }
  }

  /** Waits until the first KEEP has succeeded or the job is cancelled, and returns the time. */
  async #keepFirst(): Promise<number> {
    this.#starting = new Deferred();
    this.look(this.startedAt);
    await this.#starting.promise;
    return this.#shop.engine.clock.now();
  }

  /** Makes what the handler has returned its job's result, or reports that it cannot be one. */
  #keepResult(value: unknown): void {
    const { message } = this;
    const { signalled, reporter } = this.#shop;
    // A handler that cannot see its signal has finished its work even if it was cancelled.
    const interrupted = this.cancelled && (signalled || this.#flowEnd !== undefined);
    if (interrupted || message.hasResult || this.#settledBy === 'handler' || this.#outcomeFixed) return;
    if (message.flowRun?.cancellation.isReturned) return; // a cancelled job has no result
    const type = Object.prototype.toString.call(value); // unlike instanceof, also right for another realm
    if (type === '[object ArrayBuffer]') return message.setResult(new Uint8Array(value as ArrayBuffer));
    if (typeof value === 'string' || type === '[object Uint8Array]') {
      return message.setResult(value as string | Uint8Array);
    }
    const advice = 'return a string or a Uint8Array, or use a typed queue with a result type';
    reporter.reportOnce('fitz.queue.result_ignored', message, () => `its type is ${typeof value}: ${advice}`);
  }

  /** Completes the message, unless the handler may have returned only because it was cancelled. */
  #returned(): Promise<void> | void {
    if (this.#rejection !== undefined) return this.#reject(this.#rejection);
    if (this.#snoozing !== undefined) return this.#snooze(this.#snoozing);
    if (this.#settledBy === 'handler') return;
    const { signalled } = this.#shop;
    const { completeOnReturn } = this.#shop.settings;
    if (this.cancelled && this.#flowEnd !== undefined && this.#postponed === undefined)
      return this.#interrupted(this.#flowEnd.cause, false);
    if (this.#state !== 'running' && signalled && !completeOnReturn) this.#interrupted(this.#life?.signal.reason, true);
    else if (this.#postponed === undefined) return this.#complete(this.message.completion);
    else if (this.#state === 'timed out') this.#failByTimeout(); // an overdue job has had its retry
  }

  /** Returns a promise only if it has to upload a large result first. That never rejects. */
  #complete(completion: QueueSettlement): Promise<void> | void {
    if (!isLarge(completion.result)) return this.#deliver(completion);
    const deliver = (settlement: QueueSettlement): void => {
      if (this.#settledBy !== 'handler') this.#deliver(settlement);
    };
    return this.#uploadResult(completion).then(deliver, (error: unknown) => {
      if (codeOf(error) === 'config.invalid') reportHandler(this.#shop.engine, this.message, error);
    });
  }

  /** Returns a completion that names its large result. If the upload fails for good, so does the attempt. */
  async #uploadResult(completion: QueueSettlement): Promise<QueueSettlement> {
    try {
      return await uploadResult({ engine: this.#shop.engine, route: this.message.route, handling: this }, completion);
    } catch (error) {
      const outcome = codeOf(error) === 'config.invalid' ? QueueOutcome.reject : QueueOutcome.retry;
      this.blame(error);
      if (this.#settledBy === undefined) this.#send(outcome, reasonOf(error));
      throw error;
    }
  }

  #threw(error: unknown): void {
    if (this.#rejection !== undefined) return this.#reject(this.#rejection);
    if (this.#snoozing !== undefined) return this.#snooze(this.#snoozing);
    if (this.#suspended) return;
    // A step that pauses or snoozes its job ends the flow, which is no failure.
    if (this.#settledBy === 'handler' && error === this.#flowEnd?.cause && codeOf(error) === 'handle.stale') return;
    if (this.#fetching) this.#failFetch(error);
    else if (this.#state === 'running') this.#fail(error, reasonOf(error), error);
    else if (this.#state === 'timed out') this.#failByTimeout(error);
    else if (this.#state === 'cancelled' && this.#settledBy !== 'handler') this.#interrupted(error, false);
  }

  #reject(error: Error): void {
    this.blame(error);
    if (this.#settledBy === undefined) this.#send(QueueOutcome.reject, error.message);
    reportHandler(this.#shop.engine, this.message, error);
  }

  get timedOut(): boolean {
    return this.#state === 'timed out' || this.#state === 'overdue';
  }

  /** Why the job is snoozed. One that has timed out is retried unless it has diverged, or it could time out forever. */
  get #snoozing(): Postponement | undefined {
    return this.timedOut && this.#postponed?.divergence === undefined ? undefined : this.#postponed;
  }

  #snooze(postponed: Postponement): void {
    this.#sendSnooze(postponed);
    if (postponed.handedOver) return;
    if (postponed.divergence === undefined) this.reportFailure(postponed.cause);
    else reportHandler(this.#shop.engine, this.message, postponed.cause);
  }

  /** Has a postponed job redelivered without using an attempt. The pause keeps it from spinning. */
  #sendSnooze({ divergence, reason, handedOver }: Postponement): void {
    if (this.#settledBy !== undefined) return;
    if (handedOver) return this.release();
    const snooze = settlementOf(this.message.delivery, QueueOutcome.snooze, reason, BigInt(queueStepPauseMs));
    this.#deliver({ ...snooze, divergence });
  }

  /** Settles a message whose body has not arrived, without using an attempt (T-46). */
  #failFetch(cause: unknown): void {
    const { message } = this;
    if (this.#settledBy !== undefined) return;
    if (this.#state === 'cancelled') {
      return this.#stall === undefined ? this.release() : this.#deliver(unfetchedSettlement(message.delivery, cause));
    }
    const late = "the body was not fetched within the consumer's timeout";
    const error = this.#state === 'running' ? cause : failure('request.timeout', late);
    this.blame(error);
    this.#deliver(unfetchedSettlement(message.delivery, error));
    this.reportFailure(error);
  }

  get traces(): boolean {
    return this.#shop.settings.traces;
  }

  blame(error: unknown): void {
    if (this.#shop.settings.traces) this.#blamed = error;
  }

  #explained(settlement: Settlement): Settlement {
    const error = this.#blamed;
    return error === undefined ? settlement : withDiagnosis(this.#session, this.message.route, settlement, error);
  }

  reportFailure(error: unknown): void {
    this.#shop.reporter.report({ name: 'fitz.queue.request_failed', route: this.message.route, error }, this.message);
  }

  /** Retries the message after a timeout or a stall, and otherwise releases it. */
  #interrupted(error: unknown, unconfirmed: boolean): void {
    const { message } = this;
    const reason = this.#state === 'cancelled' ? this.#stall : this.#timeout().message;
    // An overdue job has had its retry. The broker only counts this second one.
    if (reason === undefined) this.release();
    else if (this.#settledBy === undefined || this.#state === 'overdue')
      this.#send(QueueOutcome.retry, reason, unconfirmed);
    this.#shop.reporter.report({ name: 'fitz.queue.handler_interrupted', route: message.route, error }, message);
  }

  #end(): void {
    this.#stopRunning('ended');
    this.#renewal.stop();
    this.#life?.abort(reasonOfEnd());
  }

  #stopRunning(state: 'cancelled' | 'timed out' | 'ended'): void {
    this.#state = state;
    this.#cancellation?.abort(state === 'ended' ? reasonOfEnd() : undefined);
  }

  #call(): unknown {
    const { engine } = this.#shop;
    const message = this.message;
    const handler = message.unfetched ? this.#fetchAndCall.bind(this) : this.#shop.handler;
    const signal = this.#life?.signal as AbortSignal; // undefined only where the handler cannot see it
    if (signal !== undefined) lookFirst(signal, () => this.#expire(engine.clock.now()));
    const call = (): unknown => handler(message, signal);
    return message.unique === '' ? call() : runWithOwnKey(engine, message, () => this.#unsettled, call);
  }

  get #unsettled(): boolean {
    return this.#settledBy === undefined && this.#state !== 'ended';
  }

  /** Returns the timeout if it fails the attempt, however the handler has ended, and otherwise the handler's error. */
  #failureOf(error: unknown): unknown {
    if (this.#suspended || this.#snoozing?.handedOver) return undefined;
    const mayComplete = error === undefined && this.#postponed === undefined;
    const completes = mayComplete && (!this.#shop.signalled || this.#shop.settings.completeOnReturn);
    return this.timedOut && !completes && this.#settledBy !== 'handler' ? this.#timeout() : error;
  }

  /** Makes fetching a large body the first part of the handler, so that renewals and the timeout cover it. */
  async #fetchAndCall(message: QueueMessage, signal: AbortSignal): Promise<unknown> {
    const { handler } = this.#shop;
    this.#fetching = true;
    await message.fetchBody(signal);
    signal.throwIfAborted();
    this.#fetching = false;
    return await handler(message, signal);
  }

  /** Does what is due, and sets the alarm for what is due next. */
  look(now: number): void {
    if (this.#state === 'ended') return;
    this.#expire(now);
    const renewal = this.#renewal;
    if (now >= renewal.dueAt) void this.keep();
    if (renewal.kept) this.#starting?.resolve();
    // While no KEEP is due, because one is unanswered, a timer must still reveal a stall.
    const dueAt = renewal.dueAt === never && this.#renewing ? now + queueKeepAfterMs : renewal.dueAt;
    this.#lookedAt = now;
    const awaitsDeadline = !this.#expired || (this.#closed && this.#settledBy === undefined);
    this.#wakeAt = Math.min(dueAt, this.#limitAt, awaitsDeadline ? renewal.deadline : never);
    this.#shop.alarm.set(this.#wakeAt);
  }

  get #renewing(): boolean {
    return !this.#expired && (this.#state === 'running' || this.#state === 'timed out');
  }

  /** Notes if the event loop has been blocked for so long that the reservation is lost. */
  #detectStall(now: number): void {
    const lateMs = now - this.#wakeAt;
    if (lateMs < timerSlackMs || !this.#renewing || !this.#renewal.isStall(now, lateMs)) return;
    this.#stall ??= this.#shop.reservation.stalled(this.message, this.#lookedAt, now);
  }

  /** Sends a KEEP at once, and waits for its answer. */
  async keep(): Promise<void> {
    await this.#renewal.renew();
    this.look(this.#shop.engine.clock.now());
  }

  /** Acts on the end of a session, or the start of one. */
  sessionChanged(now: number): void {
    this.#detectStall(now);
    this.#renewal.sessionChanged();
    this.message.noteSessionChanged();
    this.look(now);
  }

  /** Cancels the handler of a consumer that is closed. If it is stuck, the message is released before it expires. */
  close(): void {
    this.#closed = true;
    this.#cancel('the consumer was closed');
    if (this.#expired) this.look(this.#shop.engine.clock.now());
  }

  /** Cancels the handler of a job that was cancelled or purged. Its outcome is sent when it returns. */
  recall(): void {
    if (this.#settledBy !== undefined) return;
    this.#expired = true;
    this.#cancel('the job was cancelled');
  }

  /** Stops the running steps of a job that has a graceful cancel, or releases it if it has not started. */
  recallGracefully(): void {
    if (!this.#begun) this.recall();
    else this.message.flowRun?.cancellation.request(); // a flow that opens later learns of it from the broker
  }

  /** Ends a wait through which the run stays in its worker, because that is draining. */
  endStay(): void {
    this.message.flowRun?.waits.endStay();
  }

  get mayStayMs(): number {
    return this.cancelled || this.#shop.isStopped() ? 0 : this.#limitAt - this.#shop.engine.clock.now();
  }

  restartTimeout(): void {
    const { engine, settings } = this.#shop;
    if (!this.cancelled && settings.timeoutMs > 0) this.#limitAt = engine.clock.now() + settings.timeoutMs;
  }

  get stopping(): boolean {
    return this.#shop.engine.service(QueueService).stopping;
  }

  get flows(): FlowCommons {
    return this.#shop.flows;
  }

  releaseOnReturn(cause: unknown): void {
    this.#postponed ??= { cause, handedOver: true };
  }

  /** Releases the message, unless it has an outcome. */
  release(): void {
    if (this.#settledBy !== undefined) return;
    if (this.#begun && !this.#fetching) this.#send(QueueOutcome.release);
    else this.#deliver(unstartedRelease(this.message.delivery));
  }

  async settle(settlement: QueueSettlement): Promise<void> {
    this.checkUnsettled(settlement.outcome === QueueOutcome.complete);
    if (!isLarge(settlement.result)) return await this.#settleNow(settlement);
    // Like a commit, the upload excludes other outcomes, and a handler that returns waits for it.
    await this.commit(async () => this.#settleNow(await this.#uploadResult(settlement)));
  }

  async #settleNow(settlement: QueueSettlement): Promise<void> {
    // A reply names stale messages by ID, so the consumer's earlier outcome must not share this SETTLE.
    if (this.#settledBy !== undefined) this.#shop.outcomes.flush();
    this.#settleByHandler();
    const { route, group } = this.message;
    const answered = this.#shop.outcomes.settle(this.#session, route, this.#explained(settlement));
    if (settlement.pause !== undefined) this.#shop.paused(route, settlement.pauseQueue ? '' : group);
    await answered;
  }

  async commit<T>(apply: (settled: () => void) => Promise<T>): Promise<T> {
    this.checkUnsettled(true);
    const ended = (): void => {
      this.#commit = undefined;
      this.#renewal.committing = false;
    };
    this.#renewal.committing = true;
    const result = apply(() => this.#settleByHandler());
    this.#commit = result.then(ended, ended);
    return await result;
  }

  get cancelled(): boolean {
    return this.#state !== 'running';
  }

  get cancellation(): AbortSignal {
    this.#cancellation ??= new AbortController();
    if (this.cancelled) this.#cancellation.abort();
    return this.#cancellation.signal;
  }

  postpone(cause: unknown): void {
    if (this.#settledBy !== 'handler') this.#postponed ??= { cause };
  }

  diverge(cause: Error, divergence: QueueDivergence, reason: string): void {
    this.#postponed = { cause, divergence, reason };
  }

  rejectFlow(error: Error): void {
    if (this.#settledBy === undefined && this.#postponed === undefined) this.#rejection ??= error;
  }

  flowEnded(cause: unknown): void {
    this.#flowEnd = { cause };
  }

  warnOfOverdueStep(describe: () => string, topic?: Topic): void {
    this.#shop.reporter.reportOnce('fitz.queue.step_overdue', this.message, describe, topic);
  }

  warnOfRunningFunction(step: string): void {
    const { message } = this;
    const error = new Error(`job ${message.id}: step ${quote(step)} was cancelled. ${flowStillRunningMessage}`);
    const warning = { name: 'fitz.queue.step_overdue', route: message.route, error } as const;
    this.#shop.reporter.report(warning, message, 'stillRunning');
  }

  setAwaiting(awaiting: boolean): void {
    this.#renewal.committing = awaiting || this.#commit !== undefined;
  }

  suspend(reason: unknown): void {
    this.#suspended = true;
    this.#settleByHandler();
    this.#life?.abort(reason);
    this.#cancel('the job is suspended');
  }

  releaseInDoubt(): void {
    if (this.#outcomeFixed) return; // a snooze or a rejection completes no suspended job either
    this.release();
    this.#settleByHandler();
  }

  /** Throws if the delivery has an outcome. A running handler's success still wins over the consumer's retry. */
  checkUnsettled(completes: boolean): void {
    const wins = completes && this.#settledBy === 'consumer' && this.#state !== 'ended';
    const settled = (this.#settledBy !== undefined && !wins) || this.#outcomeFixed;
    if (settled || this.#commit !== undefined) throw reservationEnded();
  }

  /** Whether the outcome is decided, and is sent when the handler ends. */
  get #outcomeFixed(): boolean {
    return this.#postponed !== undefined || this.#rejection !== undefined;
  }

  #settleByHandler(): void {
    this.#settledBy = 'handler';
    this.#expired = true; // the rest of the handler needs no reservation
    this.#renewal.stop();
  }

  /** Cancels the handler if its time limit or its reservation is over. */
  #expire(now: number): void {
    if (this.#state === 'ended') return;
    this.#detectStall(now);
    if (this.#state === 'running' && now >= this.#limitAt) {
      this.#stopRunning('timed out');
      this.#limitAt += queueTimeoutGraceMs;
      this.#life?.abort(this.#timeout());
    }
    if (now >= this.#limitAt) {
      this.#limitAt = never;
      this.#shop.overdue.add(this);
      if (this.#state === 'timed out') {
        this.#state = 'overdue';
        this.#failByTimeout();
      }
    }
    const { deadline, orphaned } = this.#renewal;
    if (!this.#expired && (now >= deadline || orphaned || this.#stall !== undefined)) {
      this.#expired = true;
      this.#cancel(this.#stall ?? 'the reservation may have ended');
    }
    // Closing uses no attempt, but an expiry would. Until then the handler keeps its place in its group.
    if (this.#closed && now >= deadline) this.release();
  }

  #cancel(why: string): void {
    this.#renewal.stop();
    if (this.#state !== 'running') return;
    this.#stopRunning('cancelled');
    this.#limitAt += queueTimeoutGraceMs; // it can still become overdue
    this.#starting?.resolve();
    this.#life?.abort(new DOMException(why, 'AbortError'));
  }

  #timeout(): DOMException {
    return new DOMException(`handler timed out after ${this.#shop.settings.timeoutMs} ms`, 'TimeoutError');
  }

  /** `thrown` is what the handler has thrown after its timeout. Its stack may show where the handler was waiting. */
  #failByTimeout(thrown?: unknown): void {
    if (this.#suspended) return;
    if (this.#snoozing !== undefined) return this.#sendSnooze(this.#snoozing);
    const error = this.#timeout();
    if (this.#fetching) this.#failFetch(error);
    else if (thrown === undefined || thrown === this.#life?.signal.reason) this.#fail(error, error.message, undefined);
    else this.#fail(error, error.message, withCause(this.#timeout(), thrown));
  }

  /** Retries the message, unless that would repeat the work and meet the same error. */
  #fail(error: unknown, reason: string, blamed: unknown): void {
    const { fatal } = this.message;
    if (this.#settledBy === undefined) {
      this.blame(blamed);
      if (fatal && originOf(error, [fatal.error])) {
        if (fatal.cause !== undefined) withCause(fatal.error, fatal.cause);
        this.#send(QueueOutcome.reject, withAdvice(reason, fatal.advice));
      } else this.#send(QueueOutcome.retry, reason);
    }
    reportHandler(this.#shop.engine, this.message, error);
  }

  #send(outcome: QueueOutcome, reason = '', unconfirmed = false): void {
    const settlement = settlementOf(this.message.delivery, outcome, reason);
    this.#deliver(unconfirmed ? { ...settlement, unconfirmed } : settlement);
  }

  #deliver(settlement: Settlement): void {
    this.#settledBy = 'consumer';
    this.#renewal.stop();
    this.#shop.outcomes.add(this.#session, this.message.route, this.#explained(settlement));
  }
}
