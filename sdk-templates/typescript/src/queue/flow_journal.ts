// Compares a run of a flow with the calls of the earlier runs, so that nothing new happens until it has repeated them
// all. It sends nothing, and has a timer only while a call or a result waits.

import { type Clock, Deferred, nextTurn } from '../base/clock.js';
import { queueRetryDelayMsMax } from '../gen/bounds.js';
import { flowPatienceMs, flowPromptTimeMs } from '../gen/defaults.js';
import type { QueueDivergence, QueueStep, QueueStepCall } from '../gen/queue.js';
import { Alarm } from './alarm.js';

/** A step has one entry and one result for its `step` or `send`, and another for its wait. */
export type CallKind = 'call' | 'wait';

/** The entry of one call. */
export interface Entry {
  readonly step: string;
  readonly call: QueueStepCall;
  /** Whether an earlier run has made it. */
  readonly listed: boolean;
}

const keyOf = (step: string, kind: CallKind): string => `${kind} ${step}`;

export class FlowJournal {
  readonly #clock: Clock;
  readonly #diverge: (divergence: QueueDivergence) => void;
  readonly #alarm: Alarm;
  readonly #unreached: Map<string, Entry> = new Map(); // in the order of the listing
  readonly #due: Set<Entry> = new Set(); // the unreached entries that follow a result which the handler has got
  readonly #preceding: Set<Entry> = new Set(); // those of them for which results still wait
  readonly #followers: Map<string, string[]> = new Map(); // the keys of the entries that follow each result
  readonly #abandoned: Map<string, number> = new Map(); // how long each such step had run
  #startedAt: number; // of the latest delivery
  #last: { readonly step: string; readonly kind: CallKind; readonly at: number };
  #heldCalls: { readonly first: string; readonly released: Deferred<void> } | undefined;
  #heldResults: Deferred<void> | undefined;
  #patienceMs: number = flowPatienceMs;
  #progressAt = 0;
  #working = 0; // functions, requests and fetches in flight
  #listsAbandoned = false;
  #closed = false;

  /** `diverge` is called when the run's patience is over. */
  constructor(clock: Clock, startedAt: number, diverge: (divergence: QueueDivergence) => void) {
    this.#clock = clock;
    this.#startedAt = startedAt;
    this.#diverge = diverge;
    this.#alarm = new Alarm(clock, () => nextTurn(() => this.#review())); // the code's own timers may be as late
    this.#last = { step: '', kind: 'call', at: startedAt };
  }

  /** Takes the entries of the listing. */
  open(steps: Iterable<QueueStep>, extraPatienceMs: number): void {
    this.#patienceMs += extraPatienceMs;
    this.#last = { ...this.#last, at: this.#clock.now() };
    for (const { name, call, waitCall, failure } of steps) {
      if (failure?.abandoned) this.#listsAbandoned = true;
      if (call !== undefined) this.#expect(name, 'call', call);
      if (waitCall !== undefined) this.#expect(name, 'wait', waitCall);
    }
  }

  #expect(step: string, kind: CallKind, call: QueueStepCall): void {
    const [key, entry] = [keyOf(step, kind), { step, call, listed: true }];
    this.#unreached.set(key, entry);
    if (call.follows === '') return this.#markDue(entry);
    const result = keyOf(call.follows, call.followsWait ? 'wait' : 'call');
    const followers = this.#followers.get(result) ?? [];
    followers.push(key);
    this.#followers.set(result, followers);
  }

  /** Returns the entry of a call that is made now. It reaches the listed one, if there is one. */
  enter(step: string, kind: CallKind): Entry {
    const listed = this.#unreached.size > 0 ? this.#reach(keyOf(step, kind)) : undefined;
    if (listed !== undefined) return listed;
    const [now, last] = [this.#clock.now(), this.#last];
    const age = now - last.at > flowPromptTimeMs ? Math.ceil(now - this.#startedAt) : 0;
    const late = BigInt(Math.min(age, queueRetryDelayMsMax));
    const call = { follows: last.step, followsWait: last.kind === 'wait', threaded: false, late };
    return { step, call, listed: false };
  }

  #reach(key: string): Entry | undefined {
    const entry = this.#unreached.get(key);
    if (entry === undefined) return undefined;
    this.#unreached.delete(key);
    this.#due.delete(entry);
    this.#preceding.delete(entry);
    if (this.#preceding.size === 0) this.#releaseResults();
    if (this.#unreached.size === 0) this.#releaseCalls();
    this.#noteProgress();
    return entry;
  }

  /** Starts the run's age again, because it has stayed through a wait. */
  noteStayed(): void {
    this.#startedAt = this.#clock.now();
  }

  /** Notes that the handler gets a result. */
  noteResult(step: string, kind: CallKind): void {
    this.#last = { step, kind, at: this.#clock.now() };
    if (this.#unreached.size > 0) this.#markFollowersDue(keyOf(step, kind));
    this.#noteProgress();
  }

  #markFollowersDue(result: string): void {
    for (const key of this.#followers.get(result) ?? []) {
      const entry = this.#unreached.get(key);
      if (entry !== undefined) this.#markDue(entry);
    }
  }

  #markDue(entry: Entry): void {
    this.#due.add(entry);
    this.#preceding.add(entry);
  }

  /** Counts a step's entries as reached, and its results as returned. */
  skip(step: string): void {
    for (const key of [keyOf(step, 'call'), keyOf(step, 'wait')]) {
      this.#markFollowersDue(key);
      this.#reach(key);
    }
  }

  /** How the run differs from the journal if it ends now. It is undefined once every entry is reached. */
  get divergence(): QueueDivergence | undefined {
    const [missing] = this.#unreached.values();
    return missing && { missing: missing.step, called: this.#heldCalls?.first ?? '' };
  }

  /** Whether an entry is unreached that no pool of threads has made. */
  get lacksOrderedCall(): boolean {
    return [...this.#unreached.values()].some(({ call }) => !call.threaded);
  }

  /** Whether a call or a result waits for an entry. */
  get isAwaited(): boolean {
    return this.#heldCalls !== undefined || this.#heldResults !== undefined;
  }

  /** Whether a function or a request for a wait may not begin yet. */
  get holdsCalls(): boolean {
    return this.#unreached.size > 0 && !this.#closed;
  }

  /** Resolves when `holdsCalls` has become false. */
  holdCall(step: string): Promise<void> {
    if (this.#heldCalls === undefined) {
      this.#heldCalls = { first: step, released: new Deferred() };
      this.#noteProgress();
    }
    return this.#heldCalls.released.promise;
  }

  /** Reports whether a call's result must wait for the calls that preceded it in an earlier run. */
  holdsResult(entry: Entry | undefined): boolean {
    return entry?.listed === true && this.#preceding.size > 0 && !this.#closed;
  }

  /** Resolves when `holdsResult` has become false. */
  holdResult(): Promise<void> {
    if (this.#heldResults === undefined) {
      this.#heldResults = new Deferred();
      this.#noteProgress();
    }
    return this.#heldResults.promise;
  }

  /** Lets the run diverge if it stands still for longer than a step had run when it was abandoned. */
  noteAbandoned(step: string, ranForMs: number): void {
    this.#abandoned.set(step, ranForMs);
    this.#noteProgress();
  }

  /** Settles as `work` does. The run makes progress until then, which matters only while it can still diverge. */
  during<T>(work: Promise<T>): Promise<T> {
    return this.#unreached.size > 0 || this.#listsAbandoned ? this.#track(work) : work;
  }

  async #track<T>(work: Promise<T>): Promise<T> {
    this.#working++;
    try {
      return await work;
    } finally {
      this.#working--;
      this.#noteProgress();
    }
  }

  /** Releases all calls and results, because the scope or its code has ended. */
  close(): void {
    this.#closed = true;
    this.#alarm.close();
    this.#releaseResults();
    this.#releaseCalls();
  }

  #releaseResults(): void {
    this.#heldResults?.resolve();
    this.#heldResults = undefined;
  }

  #releaseCalls(): void {
    this.#heldCalls?.released.resolve();
    this.#heldCalls = undefined;
  }

  /** Starts the patience again. The alarm is set for the earliest possible end, and `#review` finds the real one. */
  #noteProgress(): void {
    if (!this.isAwaited && this.#abandoned.size === 0) return;
    this.#progressAt = this.#clock.now();
    this.#alarm.set(this.#progressAt + this.#patienceMs / 2);
  }

  #review(): void {
    if (this.#closed || this.#working > 0) return;
    const lateMs = [...this.#due].reduce((most, { call }) => Math.max(most, Number(call.late)), 0);
    if (this.#heldResults !== undefined) {
      if (!this.#hasStalledFor(this.#patienceMs / 2 + lateMs)) return;
      this.#preceding.clear(); // the steps may have been reordered
      this.#releaseResults();
      return this.#noteProgress();
    }
    if (this.#heldCalls !== undefined && this.#hasStalledFor(this.#patienceMs + lateMs)) {
      return this.#diverge(this.divergence as QueueDivergence);
    }
    for (const [step, ranForMs] of this.#abandoned) {
      if (this.#hasStalledFor(this.#patienceMs + ranForMs)) return this.#diverge({ missing: step, called: step });
    }
  }

  /** Reports whether the last progress is that old, and otherwise sets the alarm for that instant. */
  #hasStalledFor(ms: number): boolean {
    const at = this.#progressAt + ms;
    if (this.#clock.now() >= at) return true;
    this.#alarm.set(at);
    return false;
  }
}
