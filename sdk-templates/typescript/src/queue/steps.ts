// The checkpoints and waits of one delivery. The broker holds their state.

import { atMost, Deferred, nextTurn, orAbort } from '../base/clock.js';
import { FitzError } from '../base/error.js';
import { codeOf, failure, invalid, isTransient, named } from '../base/failures.js';
import { quote } from '../base/logging.js';
import { isOutsideScope, runInScope } from '../base/scope.js';
import type { Engine } from '../core/engine.js';
import { ask, checked, copyOf } from '../core/method.js';
import type { CallOptions } from '../core/options.js';
import { paged } from '../core/pages.js';
import { exchangeKeyed, exchangeUntil } from '../durable/resend.js';
import { queueFailureJoinMaxMs, queueWaitJoinMaxMs } from '../gen/defaults.js';
import {
  QueueAwaitState,
  type QueueAwaitStepReply,
  type QueueAwaitStepRequest,
  type QueueStepJobsRequest,
  QueueStepState,
  queueAwaitStep,
  queueSetStep,
  queueStepJobs,
  queueSteps,
} from '../gen/queue.js';
import { decodeQueueStepJob, type QueueStepJob } from '../gen/queue_methods.js';
import { Capability } from '../gen/session.js';
import type { Valued } from '../transfer/values.js';
import { fetchInto, storeStep, type ValueOwner } from './large_values.js';
import type { Handling, QueueMessage } from './message.js';
import { delayOf } from './settle.js';
import { StepHistory } from './step_history.js';

/** The work of a checkpoint. A string is stored as UTF-8, and no value as no bytes. */
export type StepFunction = () => PromiseLike<Uint8Array | string | void> | Uint8Array | string | void;

/** Options of a message's `wait`. */
export interface WaitOptions extends CallOptions {
  /**
   * How long the job waits, counted from its first wait for this step and rounded up to milliseconds. It is at most a
   * year, and zero or less times out at once. By default there is no limit.
   */
  readonly timeoutMs?: number | undefined;
}

/** A step's value as a reply has it. A large one is still to be fetched. */
export type StoredValue = Valued<'value'>;

/** Whoever holds a delivery's reservation. */
export type Holder = Pick<Handling, 'cancelled' | 'checkUnsettled' | 'setAwaiting' | 'suspend' | 'releaseInDoubt'>;

/** Sends a delivery's step requests in whatever session there is. */
export class Steps {
  /** Resolves when the waits so far have ended. */
  waits: Promise<unknown> | undefined;
  /** Whether a wait has given the delivery its outcome. */
  ended = false;
  readonly #engine: Engine;
  readonly #message: QueueMessage;
  readonly #holder: Holder;
  readonly #handling: Handling | undefined;
  readonly #owner: ValueOwner;
  readonly #history: StepHistory | undefined; // only in a handler
  readonly #steps: Set<Promise<void>> = new Set(); // the ends of the calls of `step` in flight
  readonly #started: Set<Promise<void>> = new Set(); // those whose function was called
  readonly #failure: Deferred<void> = new Deferred(); // resolves when `#failed` is set
  #latest: Promise<unknown> = Promise.resolve(); // of the AWAITs, which are sent one at a time; it never rejects
  #suspension: unknown;
  #failed = false; // the handler has thrown

  constructor(engine: Engine, message: QueueMessage, holder: Holder, handling: Handling | undefined) {
    this.#engine = engine;
    this.#message = message;
    this.#holder = holder;
    this.#handling = handling;
    this.#owner = { engine, route: message.route, handling };
    this.#history = handling && new StepHistory(handling);
  }

  /** The error with which a wait has suspended the job. It is set before the handler is cancelled. */
  get suspension(): unknown {
    return this.#suspension;
  }

  /** Throws if another step is interrupted. After a failure or a suspension no step begins anyway. */
  admit(name: string): void {
    if (!this.#failed && this.#suspension === undefined) this.#history?.admit(name);
  }

  /** Awaits a request of a step, and notes if an outage or the handler's cancellation interrupts it. */
  async #watch<T>(name: string, request: Promise<T>, signal: AbortSignal | undefined): Promise<T> {
    try {
      return await request;
    } catch (error) {
      const cutShort = this.#holder.cancelled && (signal?.aborted || codeOf(error) === 'conn.closed');
      if (cutShort || isTransient(error)) this.#history?.interrupted(name, error);
      throw error;
    }
  }

  /** Checks a new call, and returns the fields that name its step. */
  #keyOf(name: string): { route: string; messageId: bigint; name: string } {
    if (typeof name !== 'string' || name === '') throw invalid("a step's name must be a string that is not empty");
    this.#engine.require(Capability.flows);
    this.admit(name);
    this.#holder.checkUnsettled(false);
    this.#history?.called(name);
    return { route: this.#message.route, messageId: this.#message.id, name };
  }

  /** Throws if the delivery has got an outcome during a call, or another step was interrupted. */
  #checkStillOpen(name: string): void {
    if (this.#suspension !== undefined) throw this.#suspension;
    if (this.#failed) throw failure('handle.stale', 'the handler has failed');
    this.admit(name);
    this.#holder.checkUnsettled(false);
  }

  /** Lets the running steps of a failed handler finish, so that its retry does not repeat them. No other begins. */
  async finishSteps(): Promise<void> {
    this.#failed = true;
    this.#failure.resolve();
    if (this.#started.size === 0) return;
    const cancellation = this.#handling?.cancellation;
    try {
      await atMost(this.#engine.clock, queueFailureJoinMaxMs, Promise.all(this.#started), cancellation);
    } catch {
      return; // the handler was cancelled
    }
    if (this.#started.size > 0) this.#warnOfOverdueStep('queue_failure_join_max');
  }

  #warnOfOverdueStep(limit: string): void {
    this.#handling?.warn('fitz.queue.step_overdue', () => `a step has outlasted ${limit}`);
  }

  /** Returns a step's stored value, after running its function if there was none. */
  async step(name: string, fn: StepFunction, signal: AbortSignal | undefined): Promise<Uint8Array> {
    const end = new Deferred<void>();
    this.#steps.add(end.promise);
    try {
      let stored = await this.#read(name, fn, signal);
      if (stored === undefined) {
        this.#started.add(end.promise);
        const returned = await this.#run(name, fn);
        // The value is stored even after an abort, because the work is done.
        stored = await this.#watch(name, orAbort(this.#store(name, returned), signal), signal);
      }
      const value = await this.#watch(name, this.readValue(stored, signal), signal);
      this.#history?.returned(name);
      return value;
    } finally {
      this.#steps.delete(end.promise);
      this.#started.delete(end.promise);
      end.resolve();
    }
  }

  /** Returns the bytes of a value, after fetching a large one. */
  async readValue(stored: StoredValue, signal: AbortSignal | undefined): Promise<Uint8Array> {
    return (await fetchInto(this.#owner, stored, 'value', signal)).value ?? new Uint8Array();
  }

  /** Returns a step's value, or undefined if its function is to run. */
  async #read(name: string, fn: StepFunction, signal: AbortSignal | undefined): Promise<StoredValue | undefined> {
    const { route } = this.#message;
    const key = checked('queue.steps', route, () => {
      checkFunction(fn);
      return this.#keyOf(name);
    });
    const [step] = (
      await this.#watch(
        name,
        ask(this.#engine, queueSteps, route, () => key, signal),
        signal,
      )
    ).steps;
    if (step !== undefined && hasValue(step)) return step;
    return checked('queue.steps', route, () => {
      if (step !== undefined && (step.jobs > 0 || step.state !== QueueStepState.open)) throw notACheckpoint(name);
      this.#checkStillOpen(name);
      if (!this.#holder.cancelled) return undefined;
      // Another worker may be running this step.
      const error = failure('handle.stale', 'the handler was cancelled');
      this.#history?.interrupted(name, error);
      throw error;
    });
  }

  /** Calls a step's function. One that ends with its handler's cancellation or suspension has not failed. */
  async #run(name: string, fn: StepFunction): Promise<Uint8Array | string> {
    this.#history?.functionBegins(name);
    try {
      const returned = await runInScope(this, fn);
      this.#history?.functionEnded(name, false);
      return returned ?? '';
    } catch (error) {
      if (!this.#holder.cancelled) this.#history?.functionEnded(name, true);
      throw error;
    }
  }

  async #store(name: string, returned: Uint8Array | string): Promise<StoredValue> {
    const { route, id: messageId } = this.#message;
    const [engine, handling] = [this.#engine, this.#handling];
    try {
      return await engine.operation(queueSetStep, route, async () => {
        const value = copyOfValue(name, returned);
        const reply = await storeStep(this.#owner, { route, messageId, name, value }, (request) =>
          handling === undefined
            ? exchangeKeyed(engine, queueSetStep, request, undefined)
            : exchangeUntil(engine, queueSetStep, request, () => handling.cancellation),
        );
        if (reply.timedOut) throw notACheckpoint(name);
        return reply;
      });
    } catch (error) {
      const code = codeOf(error);
      if (code === 'config.invalid' || code === 'queue.bad_request') this.#message.markFatal(error as FitzError);
      else if (this.#holder.cancelled && code?.startsWith('attachment.')) this.#history?.interrupted(name, error);
      throw error;
    }
  }

  /**
   * Returns a step's value, or undefined after its timeout or unless `wantsValue` is set. It rejects with
   * `job.suspended` if the delivery ends.
   */
  async wait(
    name: string,
    timeout: () => bigint | undefined,
    signal: AbortSignal | undefined,
    wantsValue: boolean,
  ): Promise<Uint8Array | undefined> {
    const { route, delivery } = this.#message;
    const make = () => ({ timeout: timeout(), ...this.#keyOf(name), token: delivery.token });
    const request = checked('queue.await_step', route, make);
    const waiting = orAbort(this.#joinSteps(signal), signal).then(() => {
      const answered = this.#latest.then(() => this.sendWait(request, signal));
      this.#latest = answered.catch(() => {});
      return answered;
    });
    const watched = this.#watch(name, waiting, signal);
    this.waits = Promise.allSettled([this.waits, watched]);
    const stored = await watched;
    const value = wantsValue && stored ? await this.#watch(name, this.readValue(stored, signal), signal) : undefined;
    this.#history?.returned(name);
    return value;
  }

  /**
   * Lets concurrent steps finish, because the signal may depend on them, and the next delivery would repeat them. If
   * the wait may be a part of a step's function, those that are already running are not joined.
   */
  async #joinSteps(signal: AbortSignal | undefined): Promise<void> {
    const started = new Set(isOutsideScope(this) ? [] : this.#started);
    const others = () => [...this.#steps].filter((step) => !started.has(step));
    await undefined; // the later arguments of a Promise.all begin
    const { clock } = this.#engine;
    const until = clock.now() + queueWaitJoinMaxMs;
    while (others().length > 0 && !this.#failed) {
      const leftMs = until - clock.now();
      if (leftMs <= 0) return this.#warnOfOverdueStep('queue_wait_join_max');
      await atMost(clock, leftMs, Promise.race([Promise.all(others()), this.#failure.promise]), signal);
      await new Promise<void>(nextTurn); // a step's error reaches the handler, before a suspension can hide it
    }
  }

  /** Sends AWAIT_STEP at once, and settles like `wait` without fetching a large value. */
  async sendWait(request: QueueAwaitStepRequest, signal: AbortSignal | undefined): Promise<StoredValue | undefined> {
    const { route, name } = request;
    checked('queue.await_step', route, () => this.#checkStillOpen(name));
    signal?.throwIfAborted();
    this.#holder.setAwaiting(true);
    try {
      const reply = await this.#engine.operation(queueAwaitStep, route, () => this.#exchange(request, signal));
      if (reply?.state === QueueAwaitState.done) return reply;
      if (reply?.state === QueueAwaitState.timedOut) return undefined;
      const error = failure('job.suspended', `the delivery has ended at step ${quote(name)}`);
      this.ended = true;
      this.#suspension = named('queue.await_step', route, error);
      this.#holder.suspend(this.#suspension);
      throw this.#suspension;
    } finally {
      this.#holder.setAwaiting(false);
    }
  }

  /** Returns the reply, or undefined if the reservation had ended before. */
  async #exchange(
    request: QueueAwaitStepRequest,
    signal: AbortSignal | undefined,
  ): Promise<QueueAwaitStepReply | undefined> {
    try {
      return await exchangeKeyed(this.#engine, queueAwaitStep, request, signal);
    } catch (error) {
      // A stale job is released too: one that was cancelled with force holds its group until then.
      const stale = codeOf(error) === 'queue.inflight_expired' || codeOf(error) === 'queue.message_not_found';
      if (stale || signal?.aborted || !(error instanceof FitzError) || error.outcome === 'unknown') {
        this.ended = true;
        // A release has no backoff, so a handler that always cancels its wait would run forever.
        const byHandler = !stale && signal?.aborted && !this.#holder.cancelled;
        if (byHandler && this.#handling !== undefined) this.#handling.failCancelledWait(waitCancelled(request.name));
        else this.#holder.releaseInDoubt();
      }
      if (stale) return undefined;
      throw error;
    }
  }
}

export function checkFunction(fn: unknown): void {
  if (typeof fn !== 'function') throw invalid('a step takes a function, such as () => pay(order)');
}

/** Rejects a bare number, with which the job would wait forever. */
export function checkWaitOptions(options: WaitOptions): void {
  if (typeof options !== 'object') throw invalid('a timeout must be given as { timeoutMs }');
}

/** Takes a negative time as zero, because the time until a fixed deadline is negative in the run after it. */
export function waitOf(ms: number, name: string): bigint {
  return delayOf(typeof ms === 'number' ? Math.max(ms, 0) : ms, name);
}

export function copyOfValue(name: string, returned: Uint8Array | string): Uint8Array {
  return copyOf(returned, `the value of step ${quote(name)}`);
}

export function hasValue({ value, valueFile }: StoredValue): boolean {
  return value !== undefined || valueFile !== undefined;
}

function waitCancelled(name: string): Error {
  return new Error(`the handler cancelled its wait for step ${quote(name)}; use the wait's timeout instead`);
}

function notACheckpoint(name: string): FitzError {
  return invalid(`step ${quote(name)} has jobs or has timed out, so it cannot store a value: use another name`);
}

/**
 * Keeps a suspension from being an unhandled rejection, which would end a Node process. A handler that starts two waits
 * and then awaits each never reaches the second.
 */
export function quietly<T>(call: Promise<T>): Promise<T> {
  const result: Promise<T> = call.catch((error: unknown) => {
    if (codeOf(error) === 'job.suspended') result.catch(() => {});
    throw error;
  });
  return result;
}

/** Is the generated `stepJobs`, whose class would put every queue method into the bundle of a stream consumer. */
export function stepJobs(
  owner: ValueOwner,
  messageId: bigint,
  name: string,
  signal: AbortSignal | undefined,
): AsyncIterableIterator<QueueStepJob<Uint8Array>> {
  const { engine, route } = owner;
  const first = (): QueueStepJobsRequest => {
    engine.require(Capability.flows); // or the read would be retried first
    return { route, messageId, name };
  };
  return paged(engine, queueStepJobs, route, first, signal, {
    async *items({ jobs }, either) {
      for (const job of jobs) yield decodeQueueStepJob(engine, await fetchInto(owner, job, 'result', either));
    },
    more: ({ next }) => next !== undefined,
    next: ({ next }) => next,
    cursor: 'start',
  });
}
