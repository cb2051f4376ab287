// One run of a flow's code: which calls may begin, and how the scope ends.

import { atMost, Deferred, nextTurn, onAbort } from '../base/clock.js';
import { FitzError } from '../base/error.js';
import { codeOf, failure, isTransient } from '../base/failures.js';
import { quote } from '../base/logging.js';
import { reasonOf } from '../base/thrown.js';
import type { Engine } from '../core/engine.js';
import {
  flowAfterSuspensionMessage,
  flowDivergedMessage,
  flowDuringWaitMessage,
  flowFailureHeldMessage,
  flowInsideStepMessage,
  flowOpenedTwiceMessage,
  flowStrayBranchMessage,
  flowSwallowedErrorsMax,
  flowTimerAroundWaitMessage,
  flowUnfinishedWaitMessage,
  flowUnhandledFailureMessage,
  queueFailureJoinMaxMs,
  queueWaitJoinMaxMs,
} from '../gen/defaults.js';
import type { QueueDivergence, QueueStep, QueueStepsReply } from '../gen/queue.js';
import { chainOf } from './causes.js';
import { awaitFlowCode, StrayBranches } from './flow_awaits.js';
import { type Call, FlowCalls } from './flow_calls.js';
import { FlowCancellation } from './flow_cancel.js';
import { type CallFailure, FlowCancelled, isCallFailure, OtherKind, Unreplayable } from './flow_errors.js';
import { FlowFailures } from './flow_failures.js';
import { FlowFunctions } from './flow_functions.js';
import { type CallKind, type Entry, FlowJournal } from './flow_journal.js';
import { FlowNames } from './flow_names.js';
import { FlowPromises } from './flow_promises.js';
import { FlowStore, isStale } from './flow_store.js';
import { FlowWaits } from './flow_waits.js';
import type { Handling, QueueMessage } from './message.js';
import { reportHandler } from './reporter.js';

/** Why a scope has ended. */
interface End {
  readonly cause: unknown;
  /** The cause is a call that could not be replayed, or a divergence. */
  readonly rejected: boolean;
  /** The step of the wait that was in flight. */
  readonly wait: string | undefined;
}

export class FlowRun {
  readonly engine: Engine;
  readonly message: QueueMessage;
  readonly waits: FlowWaits;
  readonly store: FlowStore;
  readonly failures: FlowFailures;
  readonly calls: FlowCalls;
  readonly journal: FlowJournal;
  readonly names: FlowNames = new FlowNames();
  readonly cancellation: FlowCancellation = new FlowCancellation();
  readonly branches: StrayBranches;
  readonly functions: FlowFunctions;
  readonly #handling: Handling;
  readonly #promises: FlowPromises = new FlowPromises((error) => this.#isEnd(error));
  readonly #unbegun: Set<string> = new Set(); // the names of the calls that were made after the code had returned
  readonly #unfinishedWaits: Set<string> = new Set(); // their steps; only a replay can have several
  readonly #cancellableWaits: Set<string> = new Set(); // those that fail when the code gets its first `FlowCancelled`
  readonly #cancelReturned: Deferred<void> = new Deferred(); // resolves at that moment
  readonly #over: Deferred<void> = new Deferred(); // resolves when the scope has ended, or its code has
  readonly #stopped: Deferred<void> = new Deferred(); // resolves when the scope has ended, or waits for no more calls
  readonly #unwound: Deferred<void> = new Deferred(); // resolves when the code has ended, or is stuck in a call
  /** While it is `returning`, calls that have begun may still store failures and make their first try. */
  #code: 'running' | 'returning' | 'closed' = 'running';
  #returned = false; // the code has returned a value
  #finished = false; // the code has returned or thrown its cancellation, and its failures are stored
  #handedOver = false; // the scope has ended, so that another worker continues the job
  #left = false; // `perform` has settled
  #handlerReturned = false;
  #backgroundWaitReported = false;
  #end: End | undefined;
  #closedError: FitzError | undefined;
  #answering: Promise<unknown> | undefined; // the requests of a wait, while they are in flight; it never rejects
  #failedCalls = 0; // since the scope or its code has ended

  constructor(engine: Engine, message: QueueMessage, handling: Handling) {
    this.engine = engine;
    this.message = message;
    this.branches = new StrayBranches(handling.flows);
    this.functions = new FlowFunctions(engine, handling, () => this.checkBegun());
    this.waits = new FlowWaits(engine, handling, () => {
      handling.restartTimeout();
      this.journal.noteStayed();
    });
    this.store = new FlowStore(engine, message, handling);
    this.failures = new FlowFailures(this.store);
    this.calls = new FlowCalls(engine.clock, {
      stopped: this.#stopped.promise,
      warnOfHeldFailure: (busy) =>
        handling.warnOfOverdueStep(() => `step ${quote(busy)} ${flowFailureHeldMessage}`, 'failureHeld'),
      warnOfOverdueCalls: () => this.#warnOfOverdueStep('queue_wait_join_max'),
    });
    this.journal = new FlowJournal(engine.clock, handling.startedAt, (divergence) => this.#diverge(divergence));
    this.#handling = handling;
  }

  /** Runs the flow's code, and settles as that does unless the scope ends. */
  async perform<T>(code: () => PromiseLike<T> | T): Promise<T> {
    let result: { value: T } | { error: unknown } | undefined;
    const stopListening = onAbort(this.#handling.cancellation, () => this.#handlerCancelled());
    const run = async (): Promise<void> => {
      if (await this.#open()) {
        try {
          result = { value: await awaitFlowCode(code) };
        } catch (error) {
          result = { error };
        }
        this.#codeEnded(result);
      }
      this.#over.resolve();
      this.#unwound.resolve();
    };
    void run();
    await this.#over.promise;
    this.calls.stopHolding();
    this.journal.close();
    if (this.#code === 'returning') await this.#finish();
    await this.#join();
    stopListening();
    this.#left = true;
    // A wait that was in flight has overtaken the rejection, so no dead letter shows it.
    if (this.#end?.rejected && this.waits.suspension !== undefined) this.#report(this.#end.cause);
    if (this.#end !== undefined) throw this.#end.cause;
    if (result !== undefined && 'value' in result) {
      this.#reportUnseenFailures();
      return result.value;
    }
    const escaping = chainOf(result?.error);
    this.#promises.reportUncaught((error) => {
      if (!escaping.includes(error) && !this.cancellation.isCauseOf(error)) this.#report(error);
    });
    this.failures.escape(result?.error, this.message);
    throw result?.error;
  }

  /** Notes that the code has returned or thrown. It cannot have awaited a wait that is unfinished. */
  #codeEnded(result: { value: unknown } | { error: unknown }): void {
    const returned = 'value' in result;
    this.#returned = returned;
    this.branches.noteCodeEnded(returned);
    const completes = returned || this.cancellation.isCauseOf(result.error);
    this.#code = completes ? 'returning' : 'closed';
    if (this.#suspended) return this.#reportBackgroundWait(this.#end?.wait ?? '', flowUnfinishedWaitMessage);
    const { divergence } = this.journal;
    if (divergence !== undefined && this.#end === undefined) {
      if (completes) this.#diverge(divergence);
      else if (this.journal.lacksOrderedCall) this.#diverge(divergence, result);
    }
    if (returned && this.#waiting !== undefined) this.fail(new Unreplayable(this.#waiting, flowUnfinishedWaitMessage));
  }

  /** The step of the oldest wait that has not returned. */
  get #waiting(): string | undefined {
    return this.#unfinishedWaits.values().next().value;
  }

  /** Interrupts the scope and returns the error, unless the delivery has an outcome. `failed` is how its code ended. */
  #diverge(divergence: QueueDivergence, failed?: { error: unknown }): FitzError | undefined {
    if (this.#settled) {
      this.journal.close(); // the calls that wait then notice the outcome
      return undefined;
    }
    const error = failure('config.invalid', `step ${quote(divergence.missing)} ${flowDivergedMessage}`, failed?.error);
    this.#handling.diverge(error, divergence, failed === undefined ? '' : reasonOf(failed.error));
    this.#endWith(error, true);
    return error;
  }

  /** Diverges at a step if the listing has an entry for it, and reports whether that has ended the scope. */
  #divergeAt(step: string): boolean {
    const listed = this.store.listed.get(step);
    if ((listed?.call ?? listed?.waitCall) === undefined) return false;
    return this.#diverge({ missing: step, called: step }) !== undefined;
  }

  /** Throws if the job may not be completed, because the run has not repeated a call of an earlier one. */
  checkCompletion(): void {
    const { divergence } = this.journal;
    const error = divergence && this.#diverge(divergence);
    if (error !== undefined) throw error;
  }

  /** Reports whether an error that escapes the handler is the job's cancellation, and the broker knows of that. */
  isFinishedBy(error: unknown): boolean {
    return this.#finished && this.#end === undefined && this.cancellation.isCauseOf(error);
  }

  /**
   * Notes that the code gets a failure. If that becomes an unhandled rejection, it rejects the job, or reports it if the
   * delivery has ended by then. A `FlowCancelled` is at most reported, so that the other branches can clean up.
   */
  noteFailure(failed: CallFailure): void {
    this.calls.noteFailure();
    if (failed instanceof FlowCancelled) this.#noteCancelled(failed);
    this.engine.platform.takeUnhandled?.(failed, () => {
      if (failed instanceof FlowCancelled) return void this.#promises.adopt({ observed: false }, failed);
      const text = `step ${quote(failed.step)} ${flowUnhandledFailureMessage}`;
      if (this.#settled || this.#handlerReturned) this.#report(new Error(text, { cause: failed }));
      else this.#reject(text, failed);
    });
  }

  /** Ends the waits that began before the clean-up, so that its calls may begin. */
  #noteCancelled(error: FlowCancelled): void {
    this.cancellation.noteReturned(error);
    for (const step of this.#cancellableWaits) this.#unfinishedWaits.delete(step);
    this.#cancelReturned.resolve();
  }

  #report(error: unknown): void {
    reportHandler(this.engine, this.message, error);
  }

  /** Reports the first sign that the code has not awaited the wait which has suspended the job. */
  #reportBackgroundWait(name: string, sentence: string): void {
    if (this.#backgroundWaitReported || this.#end?.wait === undefined) return; // a step has lost the reservation
    this.#backgroundWaitReported = true;
    this.#report(new Error(`step ${quote(name)} ${sentence}`));
  }

  /** Reports a step of a branch that the code no longer awaits, because its job may need a repair. */
  reportStrayStep(step: string): void {
    this.#report(new Error(`step ${quote(step)} ${flowStrayBranchMessage}`));
  }

  /** Reports a call that is made after the code has returned, once for each name. */
  #reportUnbegun(name: string): void {
    if (this.#unbegun.has(name)) return;
    this.#unbegun.add(name);
    this.#report(new Error(`step ${quote(name)} has not run, because the flow's code returned without awaiting it`));
  }

  /** Reports the failures of steps that the code has not awaited, because the job completes despite them. */
  #reportUnseenFailures(): void {
    this.#promises.reportUncaught((error) => this.#report(error));
    for (const error of this.failures.unseenErrors()) this.#report(error);
  }

  /** Checks the journal when the handler returns. If the flow still runs, it rejects the job and returns true. */
  noteHandlerReturned(): boolean {
    this.#handlerReturned = true;
    const { divergence } = this.journal;
    if (this.#left && divergence !== undefined && !this.#handling.cancelled) this.#diverge(divergence);
    if (this.#left || this.#end !== undefined || this.#settled) return false;
    this.#reject('flow: the handler has returned before its flow. Await or return the promise of flow');
    return true;
  }

  /** Lists the steps, and returns whether the code may run. */
  async #open(): Promise<boolean> {
    try {
      this.check();
      const extraPatienceMs = await this.store.list();
      this.journal.open(this.store.listed.values(), extraPatienceMs);
      this.check();
    } catch (error) {
      // The job has restarted, and belongs to a later delivery.
      this.fail(codeOf(error) === 'queue.inflight_expired' ? this.#endStaleDelivery('') : error);
    }
    return this.#end === undefined;
  }

  /** Stores the failures that the code has survived. Code that has settled its job has no reservation for that. */
  async #finish(): Promise<void> {
    try {
      if (!this.#settled) await this.failures.store(() => this.checkBegun());
      this.#finished = true;
    } catch (error) {
      this.fail(error);
    }
  }

  get #settled(): boolean {
    try {
      this.#handling.checkUnsettled(false);
      return false;
    } catch {
      return true;
    }
  }

  /** Lets running functions store their values, and the code run its `finally` blocks. Then it cancels the rest. */
  async #join(): Promise<void> {
    if (this.#handedOver) {
      const ended = Promise.all(this.calls.ends);
      await atMost(this.engine.clock, queueWaitJoinMaxMs, ended, this.#handling.cancellation).catch(() => {});
    }
    const all = Promise.all([...this.calls.ends, this.#suspended || this.#unwound.promise]);
    await atMost(this.engine.clock, queueFailureJoinMaxMs, all);
    if (this.calls.ends.length > 0) this.#warnOfOverdueStep('queue_failure_join_max');
    this.#code = 'closed';
    this.#stopped.resolve();
    if (this.functions.anyRuns) this.functions.cancelAll(new DOMException('the flow has ended', 'AbortError'));
  }

  #warnOfOverdueStep(limit: string): void {
    this.#handling.warnOfOverdueStep(() => `a step has outlasted ${limit}`);
  }

  #handlerCancelled(): void {
    const { divergence, isAwaited } = this.journal;
    if (divergence !== undefined && isAwaited && this.#handling.timedOut) this.#diverge(divergence);
    if (this.#finished) this.#code = 'closed';
    else this.#endWith(this.waits.suspension ?? failure('handle.stale', 'the handler was cancelled'));
    this.functions.cancelAll(this.#handling.cancellation.reason);
  }

  get #suspended(): boolean {
    return this.waits.suspension !== undefined && this.#end?.cause === this.waits.suspension;
  }

  #endWith(cause: unknown, rejected = false): void {
    if (this.#end !== undefined) return;
    this.#end = { cause, rejected, wait: this.#waiting };
    this.#handling.flowEnded(cause);
    this.#over.resolve();
    this.#stopped.resolve();
  }

  /** Ends the scope with the error of a request or a send's function, or rejects an invalid call. */
  fail(error: unknown, name?: string): void {
    if (this.#end !== undefined || (error !== undefined && error === this.#closedError)) return;
    if (error instanceof OtherKind && this.#divergeAt(error.step)) return;
    if (error instanceof Unreplayable) return void this.#reject(error.message);
    const own = chainOf(error).find((one) => one instanceof FitzError) as FitzError | undefined;
    if (codeOf(own) === 'config.invalid' || codeOf(own) === 'queue.bad_request') {
      const subject = name === undefined ? 'flow:' : `step ${quote(name)} is invalid:`;
      return void this.#reject(`${subject} ${own?.text}`, error);
    }
    if (isTransient(own)) this.#handling.postpone(error);
    this.#endWith(error);
  }

  /** Rejects a second scope, also after the first has ended, and returns the error. */
  rejectSecondUse(): FitzError {
    this.functions.distrustCaller();
    return this.#reject(`flow: ${flowOpenedTwiceMessage}`);
  }

  #reject(text: string, cause?: unknown): FitzError {
    const error = failure('config.invalid', text, cause);
    this.#handling.rejectFlow(error);
    this.#endWith(error, true);
    return error;
  }

  /** Aborts when the handler is cancelled or has ended. */
  get handlerSignal(): AbortSignal {
    return this.#handling.cancellation;
  }

  /** Throws if the scope has ended. */
  checkNotEnded(): void {
    if (this.#end !== undefined) throw this.#end.cause;
  }

  /** Throws unless a call, another try or a request for a wait may begin. */
  check(): void {
    this.checkNotEnded();
    if (this.#code !== 'running') throw this.#closed();
    this.#handling.checkUnsettled(false);
  }

  /** Is `check` for a call that has begun. If the code returns without awaiting it, its function still runs once. */
  checkBegun(): void {
    this.checkNotEnded();
    if (this.#code === 'closed') throw this.#closed();
    this.#handling.checkUnsettled(false);
  }

  #closed(): FitzError {
    this.#closedError ??= failure('handle.stale', "the flow's function has ended");
    return this.#closedError;
  }

  /** Waits for a time or until it is woken, and throws as soon as `check` does because the scope or its code has ended. */
  async pause(ms: number, woken: Promise<void>): Promise<void> {
    await atMost(this.engine.clock, ms, Promise.race([this.#over.promise, woken]));
    this.check();
  }

  /** Holds a step that an earlier run has abandoned, and throws when the scope or its code has ended. */
  async awaitAbandoned(call: Call, step: string, ranForMs: number): Promise<never> {
    this.calls.end(call);
    this.journal.noteAbandoned(step, ranForMs);
    await this.#over.promise;
    this.checkNotEnded();
    throw this.#closed();
  }

  /**
   * Runs one call of the flow. `work` begins at once, and any error but its step's failure ends the scope. Waits and
   * the scope's end hold back for it until it settles or `work` ends it in `calls`.
   */
  call<T>(name: string, work: (call: Call) => Promise<T>, onRace?: () => void): Promise<T> {
    const run = async (): Promise<T> => {
      const call = this.calls.begin(name);
      this.branches.begin(call);
      try {
        this.#admit(name);
        const value = await work(call);
        this.checkNotEnded();
        return value;
      } catch (error) {
        if (isCallFailure(error) && this.#end === undefined) throw error;
        this.fail(error, name);
        return this.#failCall();
      } finally {
        this.calls.end(call);
        this.branches.end(call);
      }
    };
    return this.#promises.watch(run(), onRace);
  }

  /** Is `call` for work that is done at once. An error ends the scope, so the code meets it at its next call. */
  callSync(name: string, work: () => void): void {
    try {
      this.#admit(name);
      work();
    } catch (error) {
      this.fail(error, name);
    }
  }

  /** Is `call` for a wait. One without a timeout is rejected if the code races it, because it might never end. */
  callWait<T>(
    name: string,
    options: { timeoutMs?: unknown; until?: unknown } | null,
    work: (call: Call) => Promise<T>,
  ): Promise<T> {
    const reject = (): void => this.fail(new Unreplayable(name, flowTimerAroundWaitMessage));
    return this.call(name, work, (options?.timeoutMs ?? options?.until) === undefined ? reject : undefined);
  }

  /** Whether an error is the one with which calls fail after the scope or its code has ended. */
  #isEnd(error: unknown): boolean {
    return error !== undefined && (error === this.#end?.cause || error === this.#closedError);
  }

  #admit(name: string): void {
    if (this.#suspended) this.#reportBackgroundWait(name, flowAfterSuspensionMessage);
    else if (this.#returned && this.#end === undefined) this.#reportUnbegun(name);
    this.check();
    if (this.functions.includeCaller) {
      this.functions.distrustCaller();
      throw new Unreplayable(name, flowInsideStepMessage);
    }
  }

  /** Returns the entry of a call that is made now. Only one that an earlier run has made may begin during a wait. */
  enter(name: string, step: string, kind: CallKind): Entry {
    const entry = this.journal.enter(step, kind);
    if (!entry.listed) this.checkNoWait(name);
    return entry;
  }

  checkNoWait(name: string): void {
    if (this.#waiting !== undefined) throw new Unreplayable(name, flowDuringWaitMessage);
  }

  /**
   * Fails a call after the end. It rejects only for a function, which the scope waits for, or if the code may await it.
   * Otherwise it never settles, because a rejection in an async function that nothing awaits ends a Node process. Nor
   * does it settle in a loop that ignores errors.
   */
  async #failCall(): Promise<never> {
    const byFunction = this.functions.includeCaller;
    await new Promise<void>(nextTurn); // the code may be about to end
    this.#failedCalls++;
    // A rejected call is often one that the code does not await, and its job is a dead letter whatever the code does.
    const resumesCode = this.#code === 'running' && !this.#end?.rejected;
    if ((byFunction || resumesCode) && !this.#suspended && this.#failedCalls <= flowSwallowedErrorsMax) {
      throw this.#end === undefined ? this.#closed() : this.#end.cause;
    }
    this.#unwound.resolve();
    return await new Promise<never>(() => {});
  }

  /**
   * Runs the requests of a wait, after the running calls have returned and the code has reacted to them. Unless its
   * result is `known` from the listing, it first waits for the journal. A restart has no entry.
   */
  async wait<T>(
    call: Call,
    step: string,
    entry: Entry | undefined,
    known: boolean,
    requests: () => Promise<T>,
  ): Promise<T> {
    const { calls, journal } = this;
    calls.stopAwaiting(call);
    this.#unfinishedWaits.add(step);
    const cancellable = !this.cancellation.isReturned && (!known || entry === undefined);
    if (cancellable) this.#cancellableWaits.add(step);
    try {
      do {
        if (!known && journal.holdsCalls) {
          const released = journal.holdCall(step);
          await (cancellable ? Promise.race([released, this.#cancelReturned.promise]) : released);
        }
        if (journal.holdsResult(entry)) await journal.holdResult();
        await calls.awaitRunning();
        await this.#answering;
        await new Promise<void>(nextTurn);
        this.check();
        if (cancellable && this.cancellation.isReturned) throw new FlowCancelled(step);
      } while (calls.anyRuns || journal.holdsResult(entry) || this.#answering !== undefined);
      const answer = journal.during(requests());
      const answered = (): void => {
        this.#answering = undefined;
      };
      this.#answering = answer.then(answered, answered);
      const result = await answer;
      journal.noteResult(step, 'wait');
      return result;
    } catch (error) {
      if (error instanceof FlowCancelled) {
        this.check();
        journal.noteResult(step, 'wait');
        this.noteFailure(error);
      }
      throw error;
    } finally {
      this.#unfinishedWaits.delete(step);
      this.#cancellableWaits.delete(step);
    }
  }

  /**
   * Returns what a call that begins now must run before its function. That waits for the journal unless
   * the call has no entry, waits for the work that the function may undo, and stores the failures on which it may be
   * acting. It then sends the entry with `readBeforeFunction`.
   */
  preparation(
    call: Call,
    step: string,
    entry: Entry | undefined,
    shield: boolean,
  ): () => Promise<QueueStepsReply | undefined> {
    const { calls, failures, journal } = this;
    const [seen, mustWait] = [failures.count, calls.isClosed(call.undoable)];
    return async () => {
      if (entry !== undefined && journal.holdsCalls) await calls.park(call, journal.holdCall(step));
      if (mustWait) {
        await calls.awaitUndoable(call);
        await new Promise<void>(nextTurn); // the code reacts to their results
      }
      return await journal.during(this.#begin(step, entry, shield, mustWait ? failures.count : seen));
    };
  }

  async #begin(
    step: string,
    entry: Entry | undefined,
    shield: boolean,
    failures: number,
  ): Promise<QueueStepsReply | undefined> {
    await this.failures.store(() => this.checkBegun(), failures);
    this.checkBegun();
    if (entry !== undefined) this.store.entries.set(step, entry.call);
    return await this.readBeforeFunction(step, shield);
  }

  /** Whether the process has got the signal to stop. */
  get isStopping(): boolean {
    return this.#handling.stopping;
  }

  /** Returns undefined if the job's cancel ends the call, and ends the scope if another worker is to take over. */
  async readBeforeFunction(step: string, shield: boolean): Promise<QueueStepsReply | undefined> {
    try {
      const flags = { shield: shield || undefined, stopping: this.isStopping || undefined };
      const reply = await this.store.read(step, flags);
      if (reply.handOver) this.#handOver(step);
      return reply;
    } catch (error) {
      return this.#readFailed(step, error);
    }
  }

  /** Ends the scope, so that the job is released when its running functions have finished. */
  #handOver(step: string): never {
    this.checkBegun();
    const error = failure('job.suspended', `the worker is stopping, and leaves step ${quote(step)} to another`);
    this.engine.platform.takeUnhandled?.(error, () => {}); // a branch that nothing awaits must not end the drain
    this.#handedOver = true;
    this.#handling.releaseOnReturn(error);
    this.#endWith(error);
    throw error;
  }

  /** Returns a send's step after its function has run. A cancel fails the read only if nothing was sent. */
  async readStep(step: string): Promise<QueueStep | undefined> {
    try {
      return (await this.store.readAgain(step)).steps[0];
    } catch (error) {
      return this.#readFailed(step, error);
    }
  }

  /** Throws a read's error, unless it is a cancel. A lost reservation ends the delivery as a wait would. */
  #readFailed(step: string, error: unknown): undefined {
    if (codeOf(error) === 'queue.job_cancelled') return void this.cancellation.request();
    if (!isStale(error)) throw error;
    this.checkBegun();
    throw this.#endStaleDelivery(step);
  }

  #endStaleDelivery(step: string): unknown {
    this.#handling.releaseInDoubt();
    return this.waits.endDelivery(this.message.route, step);
  }

  /** Settles as the tries of a step's or a send's function do, which begin unless the scope has ended. */
  async runFunction<T>(step: string, tries: () => Promise<T>): Promise<T> {
    this.checkBegun();
    this.store.running.add(step);
    try {
      return await this.journal.during(tries());
    } finally {
      this.store.running.delete(step);
    }
  }
}
