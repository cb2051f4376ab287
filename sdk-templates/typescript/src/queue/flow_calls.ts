// Which of a flow's calls wait for which. A new failure is held while another call is busy. The function
// of a call that follows a failure waits behind a barrier for earlier calls, and a wait holds back for running ones. A
// call that waits in either way or for the journal is not busy, and nothing waits for a wait, so these cannot deadlock.

import { atMost, type Clock, Deferred, nextTurn } from '../base/clock.js';
import { queueFailureJoinMaxMs, queueWaitJoinMaxMs } from '../gen/defaults.js';
import { Alarm } from './alarm.js';

/** Stands for all calls that had begun at some instant. */
export interface Barrier {
  /** How many they are. */
  readonly count: number;
  /** Resolves when each of them has ended or is overdue. */
  readonly open: Promise<unknown>;
}

export interface Call {
  readonly name: string;
  /** The calls that began before it. */
  readonly earlier: Barrier;
  /** The calls that began before the latest failure that was returned before it. Its function may undo them. */
  readonly undoable: Barrier;
}

/** What the calls need from their run. */
export interface CallWatcher {
  /** Resolves when no barrier is to be waited for any longer. */
  readonly stopped: Promise<void>;
  /** Warns that a busy call has delayed a failure for queue_failure_join_max. */
  warnOfHeldFailure(busy: string): void;
  /** Warns that calls have outlasted queue_wait_join_max. */
  warnOfOverdueCalls(): void;
}

export class FlowCalls {
  readonly #clock: Clock;
  readonly #watcher: CallWatcher;
  readonly #alarm: Alarm;
  readonly #inFlight: Map<Call, Deferred<void>> = new Map(); // with their ends
  readonly #awaited: Map<Call, Deferred<void>> = new Map(); // those that are not overdue, the oldest first
  readonly #busy: Set<Call> = new Set(); // a subset of those
  readonly #parked: Set<Call> = new Set(); // another subset: those that wait for the journal
  readonly #held: Map<Call, { readonly since: number; readonly release: () => void }> = new Map(); // in failing order
  #begun: Barrier = { count: 0, open: Promise.resolve() };
  #begunAtFailure: Barrier = this.#begun;
  #quiet: Deferred<void> | undefined; // resolves when `anyRuns` becomes false
  #reviewPending = false;
  #holding = true;

  constructor(clock: Clock, watcher: CallWatcher) {
    this.#clock = clock;
    this.#watcher = watcher;
    this.#alarm = new Alarm(clock, () => this.#scheduleReview());
  }

  /** The ends of the calls in flight, overdue ones included. */
  get ends(): Promise<void>[] {
    return [...this.#inFlight.values()].map((end) => end.promise);
  }

  /** Registers a call, which is busy. */
  begin(name: string): Call {
    const call = { name, earlier: this.#begun, undoable: this.#begunAtFailure };
    const passed = new Deferred<void>();
    this.#begun = { count: call.earlier.count + 1, open: call.earlier.open.then(() => passed.promise) };
    this.#inFlight.set(call, new Deferred());
    this.#awaited.set(call, passed);
    this.#busy.add(call);
    return call;
  }

  /** Forgets a call, so that nothing waits for it. It may be repeated. */
  end(call: Call): void {
    this.#inFlight.get(call)?.resolve();
    this.#inFlight.delete(call);
    this.stopAwaiting(call);
  }

  /** Lets only the scope's end wait for a call. */
  stopAwaiting(call: Call): void {
    this.#awaited.get(call)?.resolve();
    this.#awaited.delete(call);
    this.#parked.delete(call);
    this.#markIdle(call);
  }

  /** Notes that a call is not busy, so that it delays no failure. */
  #markIdle(call: Call): void {
    this.#busy.delete(call);
    if (this.#busy.size === 0) this.#scheduleReview();
    if (this.anyRuns) return;
    this.#quiet?.resolve();
    this.#quiet = undefined;
  }

  /** Whether a call is in flight for which a wait holds back. */
  get anyRuns(): boolean {
    return this.#awaited.size > this.#parked.size;
  }

  /** Lets a step or send wait for the journal. It delays no failure or wait, which may precede an entry. */
  async park(call: Call, released: Promise<void>): Promise<void> {
    if (this.#awaited.has(call)) this.#parked.add(call);
    this.#markIdle(call);
    await released;
    if (this.#parked.delete(call)) this.#busy.add(call);
  }

  /** Notes that a failure is returned, so that the functions of later calls wait for the calls in flight. */
  noteFailure(): void {
    this.#begunAtFailure = this.#begun;
  }

  /** Reports whether one of a barrier's calls is in flight and not overdue. */
  isClosed(barrier: Barrier): boolean {
    const [oldest] = this.#awaited.keys();
    return oldest !== undefined && oldest.earlier.count < barrier.count;
  }

  /** Lets a step or send wait for the calls that its function may undo. It is not busy meanwhile. */
  async awaitUndoable(call: Call): Promise<void> {
    const { undoable } = call;
    this.#markIdle(call);
    if (this.isClosed(undoable)) await this.#awaitCalls(undoable.open, ({ earlier }) => earlier.count < undoable.count);
    if (this.#awaited.has(call)) this.#busy.add(call);
  }

  /** Lets a wait hold back until no call runs. */
  async awaitRunning(): Promise<void> {
    if (!this.anyRuns) return;
    this.#quiet ??= new Deferred();
    const quiet = this.#quiet.promise;
    await this.#awaitCalls(quiet, (call) => !this.#parked.has(call));
    // After the limit only held failures remain, and no call is busy.
    await Promise.race([quiet, this.#watcher.stopped]);
  }

  /** Waits for some calls to end. Those that outlast queue_wait_join_max become overdue, unless they have failed. */
  async #awaitCalls(ended: Promise<unknown>, isAmongThem: (call: Call) => boolean): Promise<void> {
    let inTime = false;
    const over = Promise.race([ended, this.#watcher.stopped]).then(() => {
      inTime = true;
    });
    await atMost(this.#clock, queueWaitJoinMaxMs, over);
    if (!inTime) this.#markOverdue([...this.#awaited.keys()].filter((one) => isAmongThem(one) && !this.#held.has(one)));
  }

  #markOverdue(calls: readonly Call[]): void {
    if (calls.length > 0) this.#watcher.warnOfOverdueCalls();
    for (const call of calls) this.stopAwaiting(call);
  }

  /** Resolves when a step's new failure may be returned, in a turn of the event loop that returns no other result. */
  holdFailure(call: Call): Promise<void> {
    if (!this.#holding) return Promise.resolve();
    return new Promise((release) => {
      this.#held.set(call, { since: this.#clock.now(), release });
      this.#busy.delete(call);
      this.#scheduleReview();
    });
  }

  /** Releases all held failures, and holds no later one. */
  stopHolding(): void {
    this.#holding = false;
    this.#alarm.close();
    for (const { release } of this.#held.values()) release();
    this.#held.clear();
  }

  /** Reviews in a later turn, when the code has reacted to every result, and so has begun its next steps. */
  #scheduleReview(): void {
    if (this.#reviewPending || this.#held.size === 0) return;
    this.#reviewPending = true;
    nextTurn(() => {
      this.#reviewPending = false;
      this.#review();
    });
  }

  /** Releases the oldest held failure if no call is busy or its time is over. */
  #review(): void {
    const [oldest] = this.#held;
    if (oldest === undefined) return;
    const [call, { since, release }] = oldest;
    const [busy] = this.#busy;
    const [now, warnAt, releaseAt] = [this.#clock.now(), since + queueFailureJoinMaxMs, since + queueWaitJoinMaxMs];
    if (busy !== undefined && now >= warnAt) this.#watcher.warnOfHeldFailure(busy.name);
    if (busy !== undefined && now < releaseAt) return this.#alarm.set(now < warnAt ? warnAt : releaseAt);
    this.#markOverdue([...this.#busy]);
    this.#held.delete(call);
    release();
    this.#scheduleReview();
  }
}
