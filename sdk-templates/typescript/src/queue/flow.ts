// The calls of a flow's scope.

import { codeOf, invalid } from '../base/failures.js';
import { quote } from '../base/logging.js';
import { stringifiable } from '../base/stringify.js';
import {
  flowAbandonedGraceMs,
  flowNotAbandonedMessage,
  flowOtherKindMessage,
  flowSentInPartMessage,
  flowSentNothingMessage,
} from '../gen/defaults.js';
import { type QueueStep, type QueueStepFailure, QueueStepState } from '../gen/queue.js';
import type { QueueParent, QueueStepJob } from '../gen/queue_methods.js';
import { chainOf } from './causes.js';
import { Unreplayable } from './flow_errors.js';
import type { NewFailure } from './flow_failures.js';
import type { FlowNames } from './flow_names.js';
import { ResultOrder, unlisted } from './flow_order.js';
import type { FlowRun } from './flow_run.js';
import type { StoredValue } from './flow_store.js';
import { checkTryOptions, tryStep } from './flow_tries.js';
import { FlowValues, type PayloadType, type StoredJson } from './flow_values.js';
import { delayOf } from './settle.js';

/** Options of a flow's calls that return values. */
export interface FlowValueOptions<T> {
  /**
   * The value's schema or codec, as for a typed handle. The default is unchecked JSON. Without a type, or with a schema
   * of strings, a stored value that is UTF-8 but not JSON is returned as text, and an empty one as null or the empty
   * string.
   */
  readonly type?: PayloadType<T> | undefined;
}

/** Options of a flow's `step`. */
export interface FlowStepOptions<T> extends FlowValueOptions<T> {
  /**
   * How often the function is tried, at least once. The default is 3 (flow_step_attempts), or the job's `maxAttempts`
   * if that is lower. If it is set and the step's failure escapes the handler, the job becomes a dead letter instead of
   * being retried.
   */
  readonly attempts?: number | undefined;
  /**
   * After how many milliseconds a try's signal aborts. A value that the function returns within another 5 s
   * (queue_timeout_grace) still counts. If it still runs then, no further try begins. By default there is no limit.
   */
  readonly timeoutMs?: number | undefined;
}

/** Options of a flow's `wait` and `first`. */
export interface FlowWaitOptions<T> extends FlowValueOptions<T> {
  /**
   * How long the job waits, counted from the first run that reaches this call and rounded up to milliseconds. It is at
   * most a year, and zero or less times out at once. By default there is no limit.
   */
  readonly timeoutMs?: number | undefined;
}

/** What a wait has received. */
export interface FlowSignal<T = unknown, Name extends string = string> {
  /** The name as the call has given it, without a count. */
  readonly name: Name;
  /** The signal's value. Children have the empty value. */
  readonly value: T;
}

type StepResult = { readonly value: StoredValue } | { readonly failure: QueueStepFailure };

/**
 * The calls of a flow, which a message's `flow` passes to its function. Each takes a step by name. Names are counted,
 * so the second use of `mail` is the step `mail#2`. Concurrent branches need names of their own, such as `mail-${id}`.
 *
 * A call that could not be replayed makes the job a dead letter whose reason says what to write, and ends the flow with
 * `config.invalid`. Examples are an unknown option, a call during a wait, a race of waits, and a call inside a step's
 * function. A browser cannot detect the last. A stored value that does not fit its type ends the flow with
 * `payload.invalid`.
 */
export class Flow {
  readonly #run: FlowRun;
  readonly #names: FlowNames;
  readonly #order: ResultOrder = new ResultOrder();

  /** @internal */
  constructor(run: FlowRun) {
    this.#run = run;
    this.#names = run.names;
  }

  /**
   * Returns a step's stored value. If there is none, it first calls `fn` and stores what that returns. `fn` runs at
   * least once: a crash before its value is stored repeats it.
   *
   * A value has at most 16 MiB (queue_value_bytes_max). One above 16 KiB (queue_result_bytes_max) is downloaded
   * again by every later run that reaches this call.
   *
   * If `fn` throws anything but a `FinalError`, it is tried again with exponential backoff. After the last try the call
   * rejects with `StepFailed`. If the flow continues after that, the failure is stored, and later runs get it too. If
   * it escapes the handler first, the job's retry runs the step again.
   *
   * The call rejects only when no other step or send runs. So the other branches of a `Promise.all` finish first, and a
   * `catch` knows all the work that it must undo. In a `Promise.race`, a slower value beats a failure. Give `timeoutMs`
   * to a step that can hang: it delays another's failure for up to an hour (queue_wait_join_max), with a warning after
   * 30 s (queue_failure_join_max). A branch that has a fallback, waits for a limiter or pauses outside a step can still
   * continue after the `catch`, so await such branches with `Promise.allSettled`. In Node the worker reports a step
   * of such a branch.
   *
   * A stored failure is not delayed. After any failure, the function of a later step or send first waits for the calls
   * that had not returned, also for at most an hour. So an undo does not overtake the work that it undoes.
   *
   * The signal aborts at `timeoutMs`, when the handler is cancelled, and when the flow stops waiting for the function.
   */
  step<T>(
    name: string,
    fn: (signal: AbortSignal) => PromiseLike<T> | T,
    options: FlowStepOptions<T> & { readonly type: PayloadType<T> },
  ): Promise<T>;
  /** Is `step` for unchecked JSON. Even the first run gets the value as it is stored, so a Date becomes a string. */
  step<T>(
    name: string,
    fn: (signal: AbortSignal) => PromiseLike<T> | T,
    options?: FlowStepOptions<T> & { readonly type?: undefined },
  ): Promise<StoredJson<T>>;
  step<T>(name: string, fn: (signal: AbortSignal) => PromiseLike<T> | T, options: FlowStepOptions<T> = {}): Promise<T> {
    const run = this.#run;
    return run.call(String(name), async (call) => {
      checkFunction(fn);
      checkFlowOptions(options, ['type', 'attempts', 'timeoutMs']);
      checkTryOptions(options);
      const values = new FlowValues(options.type);
      const step = this.#names.step(name);
      const prepare = run.preparation(call);
      const listed = run.store.listed.get(step);
      const rank = listed?.closed ? listed.rank : unlisted;
      const isStray = listed?.closed ? undefined : await run.branches.watch(call);
      let result = resultOf(listed?.closed ? listed : await run.store.read(step));
      if (result === undefined) {
        await prepare();
        const tried = await tryStep(run, step, fn, options);
        if ('failure' in tried) {
          await run.calls.holdFailure(call);
          this.#throwFailure(name, step, tried.failure, tried);
        }
        if (isStray?.()) run.reportStrayStep(step);
        result = { value: await run.store.setValue(step, await values.encode(step, tried.value)) };
      } else if ('failure' in result && result.failure.abandoned) {
        run.calls.end(call);
        await run.outlastFetches(Number(result.failure.ranFor) + flowAbandonedGraceMs);
        throw new Unreplayable(step, flowNotAbandonedMessage);
      }
      return await this.#return(name, step, rank, result, values);
    });
  }

  /** Returns a step's value or throws its stored failure, when that is next in order. */
  #return<T>(name: string, step: string, rank: number, result: StepResult, values: FlowValues<T>): Promise<T> {
    const run = this.#run;
    return this.#order.add(rank, async () => {
      if ('failure' in result) this.#throwFailure(name, step, result.failure);
      const value = await values.decode(step, await this.#read(result.value));
      this.#names.returned(name);
      run.failures.returnValue(step);
      return value;
    });
  }

  /** Throws a step's failure, or another error if the scope or its code has ended. */
  #throwFailure(name: string, step: string, failure: QueueStepFailure, fresh?: NewFailure): never {
    const run = this.#run;
    run.check();
    this.#names.returned(name);
    run.calls.noteFailure();
    throw run.failures.returnFailure(step, failure, fresh);
  }

  /** Returns the bytes of a value. A scope that has ended fetches no large one. */
  #read(stored: StoredValue): Promise<Uint8Array> {
    const run = this.#run;
    if (stored.valueFile !== undefined) run.checkNotEnded();
    return run.store.readValue(stored);
  }

  /**
   * Sends children. `fn` passes `parent` to one send, batch or commit, and is skipped once the children exist. Without
   * children it sends an empty batch. It is not retried: any error of `fn` ends the flow. Its signal is like a step's.
   *
   * `wait` with the same name waits for the children, and `results` then lists them.
   */
  send(name: string, fn: (parent: QueueParent, signal: AbortSignal) => unknown): Promise<void>;
  send(name: string, fn: (parent: QueueParent, signal: AbortSignal) => unknown, options = {}): Promise<void> {
    const run = this.#run;
    return run.call(String(name), async (call) => {
      if (typeof fn !== 'function')
        throw invalid('send takes a function, such as (parent) => jobs.send(job, { parent })');
      checkFlowOptions(options, []);
      const step = this.#names.send(name);
      if (run.store.listed.get(incompleteMark(step))?.failure) throw new Unreplayable(step, flowSentInPartMessage);
      const prepare = run.preparation(call);
      const listed = run.store.listed.get(step);
      const known = listed !== undefined && (listed.closed || listed.jobs > 0);
      if (!isSent(known ? listed : await run.store.read(step))) {
        await prepare();
        const parent = stringifiable(run.engine, { route: run.message.route, id: run.message.id, step });
        await run.invoke(step, (signal) => fn(parent, signal)).catch((error: unknown) => this.#failSend(step, error));
        run.checkNotEnded();
        if (!isSent(await run.store.read(step))) throw new Unreplayable(step, flowSentNothingMessage);
      }
      await this.#order.add(known ? listed.rank : unlisted, () => this.#names.returned(name));
    });
  }

  /**
   * Ends the scope with the error of a send's function. If the broker has rejected a request after the first children,
   * it marks the step, because later runs would skip the function and lose the others.
   */
  async #failSend(step: string, error: unknown): Promise<void> {
    const run = this.#run;
    if (chainOf(error).some((one) => codeOf(one) === 'queue.bad_request') && (await run.store.read(step))?.jobs) {
      const flags = { timedOut: false, stillRunning: false, abandoned: false };
      const failure = { ...flags, errorType: '', reason: flowSentInPartMessage, ranFor: 0n };
      await run.store.setFailure(incompleteMark(step), { failure, cause: error, final: true }, undefined);
    }
    run.fail(error, step);
  }

  /**
   * Returns the next signal with a name, or undefined after the timeout. After a `send` of that name, it waits for the
   * children instead. A dead child makes the job a dead letter, unless it was sent with `allowFailure`.
   *
   * Until then the job is suspended: it occupies no worker, and its used attempts are reset. Running steps finish
   * first, for at most an hour (queue_wait_join_max). No other call may begin during a wait, so use `first` instead of
   * a race, and `timeoutMs` instead of a timer.
   */
  wait<T = unknown>(name: string, options: FlowWaitOptions<T> = {}): Promise<FlowSignal<T> | undefined> {
    const run = this.#run;
    return run.callWait(String(name), options, async (call) => {
      const [timeout, values] = this.#readWaitOptions(options);
      const step = this.#names.wait(name);
      return await run.wait(call, step, async () => {
        const stored = await this.#await(step, timeout);
        return stored && { name, value: await values.decode(step, await this.#read(stored)) };
      });
    });
  }

  /** Suspends the job like `wait`, until a duration of at most a year has passed or a signal with that name arrives. */
  sleep(name: string, durationMs: number): Promise<void>;
  sleep(name: string, durationMs: number, options = {}): Promise<void> {
    const run = this.#run;
    return run.call(String(name), async (call) => {
      const timeout = waitOf(durationMs, 'durationMs');
      checkFlowOptions(options, []);
      const step = this.#names.wait(name);
      await run.wait(call, step, () => this.#await(step, timeout));
    });
  }

  /**
   * Is `wait` for whichever of some signals or sends is done first, of at most 256 (queue_any_steps_max). It takes only
   * the winner, so later calls can wait for the others.
   */
  first<T = unknown, Name extends string = string>(
    names: readonly Name[],
    options: FlowWaitOptions<T> = {},
  ): Promise<FlowSignal<T, Name> | undefined> {
    const run = this.#run;
    return run.callWait(`first:${String(names)}`, options, async (call) => {
      const [timeout, values] = this.#readWaitOptions(options);
      const { step, candidates } = this.#names.first(names);
      return await run.wait(call, step, async () => {
        const decided = await this.#await(step, timeout, [...candidates.keys()]);
        if (decided === undefined) return undefined;
        const name = candidates.get(new TextDecoder().decode(await this.#read(decided))) as Name | undefined;
        if (name === undefined) throw new Unreplayable(step, flowOtherKindMessage);
        const winner = this.#names.wait(name);
        const stored = await this.#await(winner, undefined);
        return stored && { name, value: await values.decode(winner, await this.#read(stored)) };
      });
    });
  }

  #readWaitOptions<T>(options: FlowWaitOptions<T>): [bigint | undefined, FlowValues<T>] {
    checkWaitOptions(options);
    checkFlowOptions(options, ['timeoutMs', 'type']);
    const { timeoutMs, type } = options;
    return [timeoutMs === undefined ? undefined : waitOf(timeoutMs, 'timeoutMs'), new FlowValues(type)];
  }

  /** Returns a step's value, or undefined after its timeout. It rejects if the job is suspended. */
  async #await(name: string, timeout: bigint | undefined, any?: readonly string[]): Promise<StoredValue | undefined> {
    const run = this.#run;
    const listed = run.store.listed.get(name);
    if (listed?.failure !== undefined) throw new Unreplayable(name, flowOtherKindMessage);
    if (listed?.closed) return listed.timedOut ? undefined : listed;
    if (listed?.state !== QueueStepState.done) run.warnOfUnreachedStep();
    await run.failures.store(() => run.check());
    run.check();
    const { route, id: messageId, delivery } = run.message;
    const request = { route, messageId, token: delivery.token, name, timeout, any, resetAttempts: true };
    return await run.waits.send(request);
  }

  /**
   * Returns the children for which `wait` or `first` has waited, in the order of sending. A child's `result` is
   * undefined unless it has completed, and if it has set none although `type` needs one.
   */
  results<T = unknown>(name: string, options: FlowValueOptions<T> = {}): Promise<QueueStepJob<T | undefined>[]> {
    const run = this.#run;
    return run.call(String(name), async () => {
      checkFlowOptions(options, ['type']);
      const values = new FlowValues(options.type);
      const step = this.#names.results(name);
      // Every run makes this request, so stored results must not overtake it.
      return await this.#order.add(-1, async () => {
        const children: QueueStepJob<T | undefined>[] = [];
        for await (const job of run.message.results(step, { signal: run.handlerSignal })) {
          const result = job.state === 'completed' ? await values.decodeResult(step, job.result) : undefined;
          children.push(stringifiable(run.engine, { ...job, result }));
        }
        return children;
      });
    });
  }
}

/** Rejects a bare number or schema, and an unknown option. It compiles only if `known` lists every name. */
function checkFlowOptions<T extends object, K extends keyof T & string>(
  options: T,
  known: readonly K[] & (keyof T extends NoInfer<K> ? unknown : never),
): void {
  const plain = typeof options === 'object' && options !== null && !('~standard' in options || 'decode' in options);
  const names: readonly string[] = known;
  const advice = names.length > 0 ? `Valid options: ${names.join(', ')}` : 'This call takes no options';
  if (!plain) throw invalid(names.length > 0 ? 'options must be an object, such as { type }' : advice);
  for (const name in options) {
    if (!names.includes(name) && options[name] !== undefined) throw invalid(`unknown option ${quote(name)}. ${advice}`);
  }
}

/** Returns the result of a step that a `step` meets, or undefined if its function is to run. */
function resultOf(step: QueueStep | undefined): StepResult | undefined {
  if (step?.failure !== undefined) return { failure: step.failure };
  if (step !== undefined && hasValue(step)) return { value: step };
  if (step === undefined || (step.jobs === 0 && step.state === QueueStepState.open)) return undefined;
  throw new Unreplayable(step.name, flowOtherKindMessage);
}

/** Returns the step whose failure records that a send lacks some of its children. */
function incompleteMark(step: string): string {
  return `incomplete:${step}`;
}

/** Reports whether a step has its children, which may be an empty batch. */
function isSent(step: QueueStep | undefined): boolean {
  if (step === undefined) return false;
  if (step.jobs > 0) return true;
  if (hasValue(step) || step.timedOut) throw new Unreplayable(step.name, flowOtherKindMessage);
  return step.state === QueueStepState.done;
}

function hasValue({ value, valueFile }: StoredValue): boolean {
  return value !== undefined || valueFile !== undefined;
}

function checkFunction(fn: unknown): void {
  if (typeof fn !== 'function') throw invalid('a step takes a function, such as () => pay(order)');
}

/** Rejects a bare number, with which the job would wait forever. */
function checkWaitOptions(options: unknown): void {
  if (typeof options !== 'object') throw invalid('a timeout must be given as { timeoutMs }');
}

/** Takes a negative time as zero, because the time until a fixed deadline is negative in the run after it. */
function waitOf(ms: number, name: string): bigint {
  return delayOf(typeof ms === 'number' ? Math.max(ms, 0) : ms, name);
}
