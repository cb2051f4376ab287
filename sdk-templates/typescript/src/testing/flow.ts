// Drives a flow through its sleeps, timeouts and signals. It runs on real time, as the broker does.

import { codeOf, invalid } from '../base/failures.js';
import { quote } from '../base/logging.js';
import type { Client } from '../client.js';
import { checkRange } from '../core/options.js';
import { checkOptions } from '../core/unknown.js';
import { queueJobWaitMsMax } from '../gen/bounds.js';
import { flowTestPollMs, flowTestSkipMinMs, flowTestTimeoutMs } from '../gen/defaults.js';
import { Capability } from '../gen/session.js';
import { type QueueClient, type QueueJobRecord, type QueueJobState, type QueueStep, queue } from '../queue.js';
import { json } from '../typed/codec.js';

/** Options of `runFlow`. */
export interface RunFlowOptions {
  /** The values of signals by name. Each is sent as JSON, in order, when a job of the flow waits for that name. */
  readonly signals?: Readonly<Record<string, readonly unknown[]>> | undefined;
  /** Returns as soon as the job waits for this step, such as `approval` or `reminder#2`. */
  readonly until?: string | undefined;
  /**
   * How many milliseconds of the job's own waits and delays it skips at most, in all. It returns instead of skipping
   * more, and when the job waits without a timeout for a signal that was not given. By default there is no limit.
   */
  readonly advanceMs?: number | undefined;
  /** After how many milliseconds it fails. The default is 30 s (flow_test_timeout). */
  readonly timeoutMs?: number | undefined;
}

type JobRecord = Required<QueueJobRecord<Uint8Array>>;

/**
 * Drives a job until it has finished or is a dead letter, and returns its record. The test runs the workers.
 *
 * It skips the delays, backoffs and sleeps of the job and of the children that it waits for. A wait gets the next of
 * the given signals, and otherwise times out at once, unless it waits for children. Times below 250 ms
 * (flow_test_skip_min) and the pauses between a step's tries are not skipped. After `timeoutMs` it rejects with each
 * job's state, awaited step and last error. It rejects with `config.invalid` if the job has ended without waiting for
 * one of the given names, while a wait or sleep got no signal: that name is probably misspelled.
 *
 * What it skips moves the job's clock, which the flow's `now`, `sleepUntil` and `until` use. It follows a job through
 * its restarts, so give `advanceMs` or `until` for a flow that never ends.
 *
 * It rejects with a job's error if that job diverges from its earlier runs. So a test can begin a job with the old
 * handler, stop at `until`, and continue with the new one. A job that had diverged before gets another run at once.
 *
 *     const record = await runFlow(client, route, id, { signals: { approval: ['Ada'] } });
 */
export async function runFlow(
  client: Client,
  route: string,
  id: bigint | string,
  options: RunFlowOptions = {},
): Promise<Required<QueueJobRecord<Uint8Array>>> {
  checkOptions(options, ['signals', 'until', 'advanceMs', 'timeoutMs']);
  const { signals = {}, until, advanceMs, timeoutMs = flowTestTimeoutMs } = options;
  if (advanceMs !== undefined) checkRange('advanceMs', advanceMs, 0, Infinity);
  if (!Object.values(signals).every(Array.isArray)) throw invalid('signals must map each name to an array of values');
  const jobs = queue(client);
  const driver = new FlowDriver(client, signals);
  const goal = { until, leftMs: advanceMs };
  const stop = new AbortController();
  // Only a wait that has begun before the job ends is sure to get the record of a job that keeps none.
  const ending = jobs.wait(route, id, queueJobWaitMsMax, { signal: stop.signal });
  ending.catch(() => {}); // it is cancelled if the job does not end
  try {
    for (const deadline = performance.now() + timeoutMs; ; ) {
      const record = await getUnlessDropped(jobs, route, id);
      if (record === undefined || !isUnfinished(record.state)) {
        const ended = await ending;
        const unused = driver.unanswered ? driver.describeUnused() : [];
        if (unused.length === 0) return ended;
        throw invalid(
          [`job ${id} of ${route} is ${ended.state}, last error ${quote(ended.lastError)}`, ...unused].join('\n'),
        );
      }
      driver.seen.clear();
      if (await driver.advance(route, record, goal)) return record;
      if (performance.now() >= deadline) {
        const lines = [...driver.seen.values(), ...driver.describeUnused()];
        throw new Error([`the flow has not ended within ${timeoutMs} ms:`, ...lines].join('\n'));
      }
      await new Promise((resolve) => setTimeout(resolve, flowTestPollMs));
    }
  } finally {
    stop.abort();
  }
}

/** Where the given job is to stop. Its children have no such place. */
interface Goal {
  readonly until?: string | undefined;
  /** How much of its time may still be skipped. */
  leftMs?: number | undefined;
}

class FlowDriver {
  /** A line about each job of the latest round. */
  readonly seen: Map<string, string> = new Map();
  /** Whether a wait has got no signal. */
  unanswered = false;
  readonly #awaitedNames = new Set<string>();
  readonly #known = new Set<string>(); // the jobs of all rounds
  readonly #client: Client;
  readonly #jobs: QueueClient;
  readonly #signals: [name: string, unsent: unknown[]][];

  constructor(client: Client, signals: Readonly<Record<string, readonly unknown[]>>) {
    this.#client = client;
    this.#jobs = queue(client);
    this.#signals = Object.entries(signals).map(([name, values]) => [name, [...values]]);
  }

  /** Returns a line about the given signals for which no job has waited, if there are any. */
  describeUnused(): string[] {
    const unused = this.#signals
      .filter(([name, unsent]) => unsent.length > 0 && !this.#awaitedNames.has(withoutCount(name)))
      .map(([name]) => name);
    if (unused.length === 0) return [];
    const awaited = JSON.stringify([...this.#awaitedNames].sort());
    return [`the signals ${JSON.stringify(unused)} were not used: the flow waited for ${awaited}`];
  }

  /** Removes what a job and its children are waiting for. It returns true instead if the job has reached its goal. */
  async advance(route: string, record: JobRecord, goal: Goal = {}): Promise<boolean> {
    const { id, state, awaitedStep, lastError } = record;
    const job = `job ${id} of ${route}`;
    if (this.seen.has(job)) return false;
    this.seen.set(job, `${job} is ${state}, awaited step ${quote(awaitedStep)}, last error ${quote(lastError)}`);
    const diverged = state === 'delayed' && record.waits.some(({ cause }) => cause === 'diverged');
    if (diverged && this.#known.has(job)) throw new Error(`${job} has diverged: ${lastError}`);
    this.#known.add(job);
    try {
      if (diverged) await this.#jobs.reschedule(route, id);
      else if (state === 'delayed' && isFar(record.readyAt)) return await this.#skip(route, id, record.readyAt, goal);
      return state === 'blocked' && awaitedStep !== '' && (await this.#wake(route, record, goal));
    } catch (error) {
      const code = codeOf(error);
      if (code === 'queue.message_not_found' || code === 'queue.message_not_waiting') return false; // it has moved on
      throw error;
    }
  }

  /** Skips a delay or a wait until its end. It returns true instead if that is more time than the goal has left. */
  async #skip(route: string, id: bigint, end: Date, goal: Goal, endWait = false): Promise<boolean> {
    const ms = end.getTime() - Date.now();
    if (goal.leftMs !== undefined && ms > goal.leftMs) return true;
    const advanceClock = this.#client.engine.offers(Capability.flowJournal);
    await this.#jobs.reschedule(route, id, { endWait, advanceClock });
    if (goal.leftMs !== undefined) goal.leftMs -= ms;
    return false;
  }

  async #wake(route: string, { id, awaitedStep, restarts }: JobRecord, goal: Goal): Promise<boolean> {
    const { until } = goal;
    const steps = new Map<string, Required<QueueStep<Uint8Array>>>();
    for await (const step of this.#jobs.steps(route, id)) steps.set(step.name, step);
    const awaited = steps.get(awaitedStep);
    if (awaited?.state !== 'open') return false;
    // After a restart, the listed step is another one with the same name.
    if ((await getUnlessDropped(this.#jobs, route, id))?.restarts !== restarts) return false;
    const names = awaited.any.length > 0 ? awaited.any : [awaitedStep];
    if (until !== undefined && (until === awaitedStep || names.includes(until))) return true;
    const sends = names.filter((name) => steps.get(name)?.jobs);
    const others = names.filter((name) => !sends.includes(name));
    for (const step of others) this.#awaitedNames.add(withoutCount(step));
    for (const [name, unsent] of this.#signals) {
      if (unsent.length === 0 || !others.some((step) => step === name || withoutCount(step) === name)) continue;
      await this.#jobs.signal(route, id, name, await json().encode(unsent[0]));
      unsent.shift();
      return false;
    }
    this.unanswered ||= others.length > 0;
    // An open step with jobs has unfinished ones, for which its timeout must wait.
    if (sends.length === 0 && isFar(awaited.deadline)) return await this.#skip(route, id, awaited.deadline, goal, true);
    if (sends.length === 0) return awaited.deadline === undefined && goal.leftMs !== undefined;
    for (const name of sends) {
      for await (const child of this.#jobs.stepJobs(route, id, name)) {
        const record = isUnfinished(child.state) && (await getUnlessDropped(this.#jobs, child.route, child.id));
        if (record) await this.advance(child.route, record);
      }
    }
    return false;
  }
}

/** Returns a job's record, or undefined if the job has finished and its result is not kept. */
async function getUnlessDropped(jobs: QueueClient, route: string, id: bigint | string): Promise<JobRecord | undefined> {
  try {
    return await jobs.get(route, id);
  } catch (error) {
    if (codeOf(error) === 'queue.result_dropped') return undefined;
    throw error;
  }
}

function withoutCount(step: string): string {
  return step.replace(/#\d+$/, '');
}

function isUnfinished(state: QueueJobState): boolean {
  return state === 'ready' || state === 'delayed' || state === 'blocked' || state === 'running';
}

/** Reports whether a time is worth skipping. A nearer one may pass first, and the request would end the next wait. */
function isFar(time: Date | undefined): time is Date {
  return time !== undefined && time.getTime() - Date.now() >= flowTestSkipMinMs;
}
