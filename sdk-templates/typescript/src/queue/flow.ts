// The calls of a flow's scope.

import { codeOf, failure, invalid } from '../base/failures.js';
import { quote } from '../base/logging.js';
import { stringifiable } from '../base/stringify.js';
import { flowOtherKindMessage, flowSentInPartMessage, flowSentNothingMessage } from '../gen/defaults.js';
import { checkStepOptions, type FlowStepOptions, type StepSettings, stepOptionNames } from '../gen/options.js';
import { type QueueStep, QueueStepState, type QueueStepsReply } from '../gen/queue.js';
import type { QueueParent, QueueStepJob } from '../gen/queue_methods.js';
import { Capability } from '../gen/session.js';
import { chainOf } from './causes.js';
import type { Call } from './flow_calls.js';
import { cancelledFailure } from './flow_cancel.js';
import { type Deadline, deadlineAfter, deadlineAt, deadlineOf } from './flow_deadlines.js';
import { FlowCancelled, OtherKind, Unreplayable } from './flow_errors.js';
import type { Failure, NewFailure } from './flow_failures.js';
import { Invocation } from './flow_functions.js';
import type { Entry } from './flow_journal.js';
import type { FlowNames } from './flow_names.js';
import { ResultOrder, unlisted } from './flow_order.js';
import { restart } from './flow_restart.js';
import { FlowResults } from './flow_results.js';
import type { FlowRun } from './flow_run.js';
import type { StoredValue } from './flow_store.js';
import { type Tried, Tries } from './flow_tries.js';
import { FlowValues, type PayloadType, type StoredJson } from './flow_values.js';

/** Options of a flow's calls that return values. */
export interface FlowValueOptions<T> {
  /**
   * The value's schema or codec, as for a typed handle. The default is unchecked JSON. Without a type, or with a schema
   * of strings, a stored value that is UTF-8 but not JSON is returned as text, and an empty one as null or the empty
   * string.
   */
  readonly type?: PayloadType<T> | undefined;
}

/** Options of a flow's `wait` and `first`. */
export interface FlowWaitOptions<T> extends FlowValueOptions<T> {
  /**
   * How long the job waits, counted from the first run that reaches this call and rounded up to milliseconds. It is at
   * most 100 years (queue_flow_wait_ms_max), and zero or less times out at once. By default there is no limit.
   */
  readonly timeoutMs?: number | undefined;
  /** The time on the job's clock at which the wait times out, instead of `timeoutMs`. A past time times out at once. */
  readonly until?: Date | undefined;
}

/** What a wait has received. */
export interface FlowSignal<T = unknown, Name extends string = string> {
  /** The name as the call has given it, without a count. */
  readonly name: Name;
  /** The signal's value. Children have the empty value. */
  readonly value: T;
}

type StepResult = { readonly value: StoredValue } | Failure;

/** Gets the value of a step that has none, after the read that precedes its function. */
type Produce<T> = (read: QueueStepsReply, shield: boolean) => Promise<Tried<T>>;

/**
 * The calls of a flow, which a message's `flow` passes to its function. Each takes a step by name. Names are counted,
 * so the second use of `mail` is the step `mail#2`. Concurrent branches need names of their own, such as `mail-${id}`.
 *
 * A call that could not be replayed makes the job a dead letter whose reason says what to write, and ends the flow with
 * `config.invalid`. Examples are an unknown option, a call during a wait, a race of waits, and a call inside a step's
 * function. A browser cannot detect the last. A stored value that does not fit its type ends the flow with
 * `payload.invalid`.
 *
 * After a graceful cancel of the job, the steps and waits in progress, or else the next one, reject with
 * `FlowCancelled`. Later calls run normally, so a `finally` can clean up. Its calls should use `shielded`, because a
 * cancel can also arrive while they run.
 */
export class Flow {
  readonly #run: FlowRun;
  readonly #names: FlowNames;
  readonly #order: ResultOrder;
  readonly #results: FlowResults;
  readonly #patches: Map<string, Promise<unknown>>; // their answers
  readonly #shield: boolean; // it is a view that `shielded` has returned
  #unjournaled: string[] | undefined; // the listed steps that show progress without an entry, until they are taken

  /** @internal */
  constructor(run: FlowRun, origin?: Flow) {
    this.#run = run;
    this.#names = run.names;
    this.#order = origin ? origin.#order : new ResultOrder(run.journal);
    this.#results = origin ? origin.#results : new FlowResults(run.engine, run.message);
    this.#patches = origin ? origin.#patches : new Map();
    this.#shield = origin !== undefined;
  }

  /**
   * Returns a view of this flow whose steps, sends, waits and sleeps a graceful cancel does not interrupt. The children
   * that it sends are not cancelled either. Its other calls work as on the flow itself, and both count the same names.
   * Use it for a clean-up that also runs when the flow succeeds or fails:
   *
   *     } finally {
   *       const safe = flow.shielded();
   *       await safe.step('close', () => sandbox.close());
   *       await safe.wait('closed');
   *     }
   *
   * Its wait still rejects when a concurrent call rejects with `FlowCancelled`, so that the clean-up can begin.
   */
  shielded(): Flow {
    return new Flow(this.#run, this);
  }

  /**
   * Returns a step's stored value. If there is none, it first calls `fn` and stores what that returns. `fn` runs at
   * least once: a crash before its value is stored repeats it.
   *
   * A value has at most 16 MiB (queue_value_bytes_max). One above 16 KiB (queue_result_bytes_max) is downloaded
   * again by every later run that reaches this call.
   *
   * If `fn` throws anything but a `FinalError`, it is retried with exponential backoff. After the last try the call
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
   * Without `shield`, it also aborts at a graceful cancel of the job. The call then rejects with `FlowCancelled`, unless
   * `fn` still returns a value in time (queue_timeout_grace).
   */
  step<T>(
    name: string,
    fn: (signal: AbortSignal) => PromiseLike<T> | T,
    options: FlowStepOptions<T> & { readonly type: PayloadType<T> },
  ): Promise<T>;
  /**
   * Works like `step` for unchecked JSON. Even the first run gets the value as it is stored, so a Date becomes a
   * string.
   */
  step<T>(
    name: string,
    fn: (signal: AbortSignal) => PromiseLike<T> | T,
    options?: FlowStepOptions<T> & { readonly type?: undefined },
  ): Promise<StoredJson<T>>;
  step<T>(name: string, fn: (signal: AbortSignal) => PromiseLike<T> | T, options: FlowStepOptions<T> = {}): Promise<T> {
    return this.#run.call(String(name), async (call) => {
      checkFunction(fn);
      checkFlowOptions(options, stepOptionNames);
      const settings = { ...checkStepOptions(options), type: options.type };
      if (typeof (options.added ?? false) !== 'boolean') throw invalid('added must be true or false');
      if (typeof (options.shield ?? false) !== 'boolean') throw invalid('shield must be true or false');
      const step = this.#names.step(name);
      const produce: Produce<T> = (_, shield) => new Tries(this.#run, step, fn, { ...settings, shield }).perform();
      return await this.#step(call, step, produce, settings, true);
    });
  }

  /** Runs the call of a step. `hasEffect` says whether a stray branch's function is worth a report. */
  async #step<T>(
    call: Call,
    step: string,
    produce: Produce<T>,
    options: StepSettings & FlowValueOptions<T>,
    hasEffect: boolean,
  ): Promise<T> {
    const run = this.#run;
    const values = new FlowValues(options.type);
    const entered = run.enter(call.name, step, 'call');
    const entry = options.added ? undefined : entered;
    // A cancel in the middle of a replay would keep the run from reaching the other entries, so it would diverge.
    const shield = options.shield || this.#shield || (options.added && run.journal.holdsCalls);
    const prepare = run.preparation(call, step, entry, shield);
    const listed = run.store.listed.get(step);
    const isStray = listed?.closed || !hasEffect ? undefined : await run.branches.watch(call);
    const read = listed?.closed ? { steps: [listed] } : await prepare();
    if (read === undefined) return await this.#failAnew(call, step, cancelledFailure());
    let result = resultOf(read.steps[0]);
    if (result === undefined) {
      const tried = await run.runFunction(step, () => produce(read, shield));
      if ('failure' in tried) return await this.#failAnew(call, step, tried);
      if (isStray?.()) run.reportStrayStep(step);
      const stored = values.encode(step, tried.value).then((bytes) => run.store.setValue(step, bytes));
      result = { value: await run.journal.during(stored) };
    } else if ('failure' in result && result.failure.abandoned) {
      await run.awaitAbandoned(call, step, Number(result.failure.ranFor));
    }
    const ended = result;
    return await this.#order.add(listed?.closed ? listed.rank : unlisted, entry, async () => {
      if ('failure' in ended) this.#throwFailure(call.name, step, ended);
      const value = await values.decode(step, await this.#read(ended.value));
      this.#noteReturn(call.name, step);
      run.failures.returnValue(step);
      return value;
    });
  }

  /** Notes that the code gets the result of a step or a send. */
  #noteReturn(name: string, step: string): void {
    this.#names.returned(name);
    this.#run.journal.noteResult(step, 'call');
  }

  /** Holds a failure of this run until the other calls have finished, and then throws it. */
  async #failAnew(call: Call, step: string, failure: NewFailure): Promise<never> {
    await this.#run.calls.holdFailure(call);
    return this.#throwFailure(call.name, step, failure, failure);
  }

  /** Throws a step's failure, or another error if the scope or its code has ended. */
  #throwFailure(name: string, step: string, failure: Failure, fresh?: NewFailure): never {
    const run = this.#run;
    run.check();
    this.#noteReturn(name, step);
    const error = run.failures.returnFailure(step, failure, fresh);
    run.noteFailure(error);
    throw error;
  }

  /**
   * Returns the time on the job's clock when a run first made this call, so every later run gets the same. That clock
   * is the broker's, plus the time that `runFlow` has skipped in a test. Each call takes a step, named `clock:now`, so
   * concurrent branches must not call it at the same time.
   */
  now(): Promise<Date> {
    const run = this.#run;
    return run.call('clock:now', async (call) => {
      run.engine.require(Capability.flowJournal);
      const step = this.#names.step(call.name);
      const produce: Produce<unknown> = async ({ clock }) => {
        if (clock === undefined) throw failure('conn.unsupported', 'the broker has not sent the time');
        return { value: clock };
      };
      const unixMs = await this.#step(call, step, produce, checkStepOptions({ shield: true }), false);
      if (typeof unixMs !== 'number') throw new Unreplayable(step, flowOtherKindMessage);
      return new Date(unixMs);
    });
  }

  /**
   * Lets the job begin again with a new body and without its steps, so that a flow can live for ever. It never returns,
   * and ends the flow as a suspension does: no `catch` or `finally` inside the flow's function runs.
   *
   * The job keeps its ID, headers, unique key and clock, and the signals that no wait has taken. Its used attempts are
   * reset. Running steps finish first, and no other call may begin meanwhile. An unfinished child makes the job a dead
   * letter, so wait for the children first.
   *
   * The body is encoded like a job of the typed handle that consumes this one. Without such a handle, bytes and strings
   * are stored as they are, and any other value as JSON.
   */
  restart(body: unknown): Promise<never> {
    return this.#run.call('restart', (call) => restart(this.#run, call, body));
  }

  /**
   * Tells whether this job takes the code that a deploy has added here. It is false for a job that had already passed
   * this point, and true for all others. The first answer is stored as the step `patch:NAME`, so every later run, and
   * every other call with this name, gets the same.
   *
   *     if (await flow.patched('scan')) await flow.step('scan', () => scan(file));
   *
   * Once no job with the answer false is left, replace the call with `flow.removed('patch:scan')`.
   */
  patched(name: string): Promise<boolean> {
    const run = this.#run;
    return run.call(`patch:${String(name)}`, async (call) => {
      if (typeof name !== 'string' || name === '') throw invalid("a patch's name must be a string that is not empty");
      let answer = this.#patches.get(name);
      if (answer === undefined) {
        const step = this.#names.step(call.name);
        const applies = run.store.listed.get(step)?.call !== undefined || !this.#hasPassed();
        // A cancelled answer would also fail the clean-up's calls with this name.
        const settings = checkStepOptions({ added: !applies, shield: true });
        answer = this.#step<unknown>(call, step, async () => ({ value: applies }), settings, false);
        this.#patches.set(name, answer);
      } else run.calls.stopAwaiting(call); // the first call stands for both
      const value = await answer;
      if (typeof value !== 'boolean') throw new Unreplayable(call.name, flowOtherKindMessage);
      return value;
    });
  }

  /** Reports whether an earlier run has come further than this one. */
  #hasPassed(): boolean {
    const { journal, store } = this.#run;
    if (journal.divergence !== undefined) return true;
    this.#unjournaled ??= [...store.listed.values()].filter(isUnjournaled).map(({ name }) => name);
    const steps = this.#unjournaled;
    while (steps.length > 0 && this.#names.isTaken(steps.at(-1) as string)) steps.pop();
    return steps.length > 0;
  }

  /**
   * Stands for a call that a deploy has removed, so that the jobs which have made it continue. It counts one use of the
   * name, and neither waits nor stores anything. Delete it once no such job is left.
   *
   * It replaces a step, a wait, a sleep, a send together with its wait, or only the wait after a send. The name of a
   * `patched` is `patch:NAME`, and that of a `first` is `first:` and the smallest of its names. A later wait for a
   * signal with the same name makes the job a dead letter, unless the removed call already has its result.
   */
  removed(name: string): void {
    const run = this.#run;
    const isClosed = (step: string): boolean => run.store.listed.get(step)?.closed === true;
    run.callSync(String(name), () => run.journal.skip(this.#names.removed(name, isClosed)));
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
      const entry = run.enter(name, step, 'call');
      const listed = run.store.listed.get(step);
      const known = listed !== undefined && (listed.closed || listed.jobs > 0);
      const read = known ? { steps: [listed] } : await run.preparation(call, step, entry, this.#shield)();
      if (read === undefined) return await this.#failAnew(call, step, cancelledFailure());
      const [found] = read.steps;
      const cancelled = found?.cancelled && found.jobs === 0 ? storedCancellation(found) : undefined;
      if (cancelled === undefined && !isSent(found)) {
        const parent = stringifiable(run.engine, { route: run.message.route, id: run.message.id, step });
        const invocation = new Invocation(step, (signal) => fn(parent, signal));
        const send = (): Promise<unknown> =>
          run.functions.invoke(invocation).catch((error: unknown) => this.#failSend(step, error));
        await run.runFunction(step, send);
        run.checkNotEnded();
        if (!isSent(await run.readStep(step))) throw new Unreplayable(step, flowSentNothingMessage);
      }
      await this.#order.add(known ? listed.rank : unlisted, entry, () =>
        cancelled ? this.#throwFailure(name, step, cancelled) : this.#noteReturn(name, step),
      );
    });
  }

  /**
   * Ends the scope with the error of a send's function. If the broker has rejected a request after the first children,
   * it marks the step, because later runs would skip the function and lose the others.
   */
  async #failSend(step: string, error: unknown): Promise<void> {
    const run = this.#run;
    if (chainOf(error).some((one) => codeOf(one) === 'queue.bad_request') && (await run.readStep(step))?.jobs) {
      const flags = { timedOut: false, stillRunning: false, abandoned: false };
      const mark = { ...flags, errorType: '', reason: flowSentInPartMessage, ranFor: 0n };
      await run.store.setFailure(incompleteMark(step), { failure: mark, cause: error, final: true }, undefined);
    }
    run.fail(error, step);
  }

  /**
   * Returns the next signal with a name, or undefined after the timeout. After a `send` of that name, it waits for the
   * children instead. A dead child makes the job a dead letter, unless it was sent with `allowFailure`.
   *
   * Until then the job is suspended: it occupies no worker, and its used attempts are reset. Running steps finish
   * first, for at most an hour (queue_wait_join_max). No other call may begin during a wait, so use `first` instead of
   * a race, and `timeoutMs` or `until` instead of a timer.
   *
   * A flow with many steps may stay in its worker through a short wait, so that they need no replay. The consumer's
   * `timeoutMs` then starts again.
   */
  wait<T = unknown>(name: string, options: FlowWaitOptions<T> = {}): Promise<FlowSignal<T> | undefined> {
    const run = this.#run;
    return run.callWait(String(name), options, async (call) => {
      const [deadline, values] = this.#readWaitOptions(options);
      this.#names.checkSignal(name);
      const step = this.#names.wait(name);
      return await this.#wait(call, step, async (entry) => {
        const stored = await this.#await(step, entry, deadline);
        return stored && { name, value: await values.decode(step, await this.#read(stored)) };
      });
    });
  }

  /**
   * Suspends the job like `wait`, until a duration has passed or a signal with that name arrives. The duration is at
   * most 100 years (queue_flow_wait_ms_max).
   */
  sleep(name: string, durationMs: number): Promise<void>;
  sleep(name: string, durationMs: number, options = {}): Promise<void> {
    return this.#sleep(name, () => deadlineAfter(durationMs, 'durationMs'), options);
  }

  /** Works like `sleep`, until a time on the job's clock, which `now` reads. A past time returns at once. */
  sleepUntil(name: string, time: Date): Promise<void>;
  sleepUntil(name: string, time: Date, options = {}): Promise<void> {
    return this.#sleep(name, () => deadlineAt(time, 'time'), options);
  }

  #sleep(name: string, readDeadline: () => Deadline, options: Record<never, never>): Promise<void> {
    return this.#run.call(String(name), async (call) => {
      const deadline = readDeadline();
      checkFlowOptions(options, []);
      const step = this.#names.wait(name);
      await this.#wait(call, step, (entry) => this.#await(step, entry, deadline));
    });
  }

  /**
   * Works like `wait` for whichever of some signals or sends is done first, of at most 256 (queue_any_steps_max). It
   * takes only the winner, so later calls can wait for the others.
   */
  first<T = unknown, Name extends string = string>(
    names: readonly Name[],
    options: FlowWaitOptions<T> = {},
  ): Promise<FlowSignal<T, Name> | undefined> {
    const run = this.#run;
    return run.callWait(`first:${String(names)}`, options, async (call) => {
      const [deadline, values] = this.#readWaitOptions(options);
      const { step, candidates } = this.#names.first(names);
      return await this.#wait(call, step, async (entry) => {
        const decided = await this.#await(step, entry, deadline, [...candidates.keys()]);
        if (decided === undefined) return undefined;
        const name = candidates.get(new TextDecoder().decode(await this.#read(decided))) as Name | undefined;
        if (name === undefined) throw new Unreplayable(step, flowOtherKindMessage);
        const winner = this.#names.wait(name);
        const stored = await this.#await(winner);
        return stored && { name, value: await values.decode(winner, await this.#read(stored)) };
      });
    });
  }

  #readWaitOptions<T>(options: FlowWaitOptions<T>): [Deadline, FlowValues<T>] {
    checkWaitOptions(options);
    checkFlowOptions(options, ['timeoutMs', 'until', 'type']);
    return [deadlineOf(options.timeoutMs, options.until), new FlowValues(options.type)];
  }

  /** Runs a wait's requests when its turn has come. */
  #wait<T>(call: Call, step: string, requests: (entry: Entry) => Promise<T>): Promise<T> {
    const run = this.#run;
    const entry = run.enter(call.name, step, 'wait');
    const listed = run.store.listed.get(step);
    const known = listed?.closed === true || (entry.listed && listed?.state === QueueStepState.done);
    return run.wait(call, step, entry, known, () => requests(entry));
  }

  /** Returns a step's value, or undefined after its timeout. It rejects if the job is suspended or cancelled. */
  async #await(name: string, entry?: Entry, deadline?: Deadline, any?: string[]): Promise<StoredValue | undefined> {
    const run = this.#run;
    const listed = run.store.listed.get(name);
    if (listed?.cancelled) throw new FlowCancelled(name);
    if (listed?.failure !== undefined) throw new OtherKind(name);
    if (listed?.closed) return listed.timedOut ? undefined : listed;
    await run.failures.store(() => run.check());
    run.check();
    const { route, id: messageId, delivery } = run.message;
    const [token, call, shield] = [delivery.token, entry?.call, this.#shield || undefined];
    const request = { route, messageId, token, name, any, resetAttempts: true, call, shield, ...deadline };
    try {
      return await run.waits.send(request);
    } catch (error) {
      if (codeOf(error) !== 'queue.job_cancelled') throw error;
      run.cancellation.request();
      throw new FlowCancelled(name);
    }
  }

  /**
   * Returns the children for which `wait` or `first` has waited, in the order of sending. A child's `result` is
   * undefined unless it has completed, and if it has set none although `type` needs one.
   */
  results<T = unknown>(name: string, options: FlowValueOptions<T> = {}): Promise<QueueStepJob<T | undefined>[]> {
    const run = this.#run;
    return run.call(String(name), async () => {
      run.checkNoWait(name);
      checkFlowOptions(options, ['type']);
      const values = new FlowValues(options.type);
      const step = this.#names.results(name);
      // Every run makes this request, so stored results must not overtake it.
      return await this.#order.add(-1, undefined, async () => {
        const children: QueueStepJob<T | undefined>[] = [];
        const closed = run.store.listed.get(step)?.closed === true;
        for await (const job of await this.#results.read(step, closed, run.handlerSignal)) {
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
  const advice = (): string => (names.length > 0 ? `Valid options: ${names.join(', ')}` : 'This call takes no options');
  if (!plain) throw invalid(names.length > 0 ? 'options must be an object, such as { type }' : advice());
  for (const name in options) {
    if (names.includes(name) || options[name] === undefined) continue;
    throw invalid(`unknown option ${quote(name)}. ${advice()}`);
  }
}

/** Returns the result of a step that a `step` meets, or undefined if its function is to run. */
function resultOf(step: QueueStep | undefined): StepResult | undefined {
  if (step?.cancelled) return storedCancellation(step);
  if (step?.failure !== undefined) return { failure: step.failure };
  if (step !== undefined && hasValue(step)) return { value: step };
  if (step === undefined || (step.jobs === 0 && step.state === QueueStepState.open)) return undefined;
  throw new OtherKind(step.name);
}

function storedCancellation(step: QueueStep): Failure {
  return { failure: step.failure ?? cancelledFailure().failure, cancelled: true };
}

/** Reports whether a listed step shows that a call was made, although the journal has no entry for it. */
function isUnjournaled({ call, waitCall, closed, timedOut, jobs }: QueueStep): boolean {
  return call === undefined && waitCall === undefined && (closed === true || timedOut || jobs > 0);
}

/** Returns the step whose failure records that a send lacks some of its children. */
function incompleteMark(step: string): string {
  return `incomplete:${step}`;
}

/** Reports whether a step has its children, which may be an empty batch. */
function isSent(step: QueueStep | undefined): boolean {
  if (step === undefined) return false;
  if (step.jobs > 0) return true;
  if (hasValue(step) || step.timedOut || step.failure !== undefined) throw new OtherKind(step.name);
  return step.state === QueueStepState.done;
}

function hasValue({ value, valueFile }: StoredValue): boolean {
  return value !== undefined || valueFile !== undefined;
}

function checkFunction(fn: unknown): void {
  if (typeof fn !== 'function') throw invalid('a step takes a function, such as () => pay(order)');
}

/** Rejects a bare number or time, with which the job would wait forever. */
function checkWaitOptions(options: unknown): void {
  if (typeof options !== 'object') throw invalid('a timeout must be given as { timeoutMs }');
  if (options instanceof Date) throw invalid('a time must be given as { until }');
}
