// Tells how a flow's code awaits a call, so that the scope can reject or report code that would lose work.
// Only V8 shows that, in its stack traces. In other engines nothing is rejected or reported.

import { nextTurn } from '../base/clock.js';
import type { FlowCommons } from './flow_commons.js';

/** A frame of V8's stack trace API. */
interface Frame {
  getFileName(): string | null | undefined;
  getFunctionName(): string | null;
  /** It is a number in the frame of `Promise.all`, `allSettled` or `any`. */
  getPromiseIndex?(): number | null;
  isPromiseAll?(): boolean;
}

/** How many frames are read. A deeper trace is taken to end in an unknown place. */
const framesMax = 64;

const keepFrames = (_: unknown, frames: Frame[]): Frame[] => frames;

/** Does nothing if `Error` is frozen. */
function setTraceHooks(limit: unknown, prepare: unknown): void {
  Reflect.set(Error, 'stackTraceLimit', limit);
  Reflect.set(Error, 'prepareStackTrace', prepare);
}

/** Returns the caller's frames, followed by the async functions that await it, as far as each has only one awaiter. */
function framesOfCaller(count: number = framesMax): Frame[] {
  const limit: unknown = Reflect.get(Error, 'stackTraceLimit');
  const prepare: unknown = Reflect.get(Error, 'prepareStackTrace');
  setTraceHooks(count, keepFrames);
  const stack: unknown = new Error().stack;
  setTraceHooks(limit, prepare);
  return Array.isArray(stack) ? (stack as Frame[]) : [];
}

/** Reports whether the function that calls this is called by `Promise.race` or `Promise.any` itself. */
export function isCalledByRace(): boolean {
  const frame = framesOfCaller(4)[3]; // after those of framesOfCaller, of this function and of its caller
  return frame !== undefined && !frame.getFileName() && ['race', 'any'].includes(frame.getFunctionName() ?? '');
}

/** Calls a flow's code. Its frame marks the traces of the calls that the code awaits. */
export async function awaitFlowCode<T>(code: () => PromiseLike<T> | T): Promise<T> {
  return await code();
}

const reachesCode = (frames: Frame[]): boolean => frames.some((one) => one.getFunctionName() === awaitFlowCode.name);

const isInBranch = (frames: Frame[]): boolean => frames.some((one) => typeof one.getPromiseIndex?.() === 'number');

const inNoBranch = (): boolean => false;

/** What is known of a call. Its times count the microtasks in which calls begin or end. */
interface Awaited {
  readonly began: number;
  /** It and the other calls since the last instant at which none was in flight. */
  readonly overlapping: readonly Awaited[];
  ended: number;
  /** Whether the code awaits it, by its trace. A call without a trace is taken to be awaited. */
  visibly: boolean;
  /** Whether the code has awaited it together with other branches, as far as that can be told. */
  inBranch: () => boolean;
}

/**
 * Finds the steps of branches that the code has stopped awaiting, and that an undo may miss. A trace ends at a promise
 * with several reactions, as in p-limit. So a step whose trace does not reach the code counts as a branch if the code
 * awaits no other call meanwhile, or if it follows the result of such a branch.
 *
 * A trace costs about as much as the rest of a step. So a step that runs alone takes only one, and none once a trace has
 * shown that the consumer's code awaits a step of that name outside any branch.
 */
export class StrayBranches {
  readonly #commons: FlowCommons;
  readonly #inFlight: Map<object, Awaited> = new Map();
  #overlapping: Awaited[] = [];
  #time = 0;
  #continuedAt = -1; // when the code last awaited a step outside any branch
  #returned = false;
  #codeEnded = false;
  #latest: Awaited | undefined; // the call that has ended in this turn of the event loop, if it has a trace

  constructor(commons: FlowCommons) {
    this.#commons = commons;
  }

  #now(): number {
    void Promise.resolve().then(() => this.#time++);
    return this.#time;
  }

  begin(call: object): void {
    if (this.#inFlight.size === 0) this.#overlapping = [];
    const overlapping = this.#overlapping;
    const own = { began: this.#now(), overlapping, ended: Infinity, visibly: true, inBranch: inNoBranch };
    overlapping.push(own);
    this.#inFlight.set(call, own);
  }

  end(call: object): void {
    const ended = this.#inFlight.get(call) as Awaited;
    this.#inFlight.delete(call);
    ended.ended = this.#time++;
    this.#latest = ended.inBranch === inNoBranch ? undefined : ended;
    if (this.#latest === undefined) return;
    nextTurn(() => {
      if (this.#latest === ended) this.#latest = undefined;
    });
  }

  noteCodeEnded(returned: boolean): void {
    this.#codeEnded = true;
    this.#returned = returned;
  }

  /** Is awaited by a step's call as it begins. That call later calls the result, which reports whether it is stray. */
  async watch(call: { readonly name: string }): Promise<() => boolean> {
    const own = this.#inFlight.get(call) as Awaited;
    const branch = this.#latest?.inBranch() ? this.#latest : undefined;
    // Who has made the call matters only beside another call, or after a branch.
    const beganAlone = this.#inFlight.size === 1 && branch === undefined;
    const origin = beganAlone ? [] : framesOfCaller();
    const isByCode = reachesCode(origin) && !isInBranch(origin);
    const follows = isByCode ? undefined : branch;
    await this.#commons.nextTurn(); // the code awaits the call
    const isAlone = beganAlone && own.overlapping.length === 1 && !this.#codeEnded;
    if (isAlone && this.#commons.isSequential(call.name)) return () => this.#hasLeftAll(own);
    const first = framesOfCaller();
    if (isAlone && reachesCode(first) && !isInBranch(first)) this.#commons.noteSequential(call.name);
    own.visibly = reachesCode(first);
    const [inAll, since] = [first.some((one) => one.isPromiseAll?.()), follows?.ended ?? own.began];
    own.inBranch = () => (own.visibly ? inAll : follows !== undefined || !this.#awaitsAnotherBeside(own));
    if (own.visibly && isByCode) this.#continuedAt = Math.max(this.#continuedAt, own.began);
    const isLeftOnPurpose = this.#returned && follows === undefined && !inAll;
    return () => {
      if (!own.inBranch()) return false; // a trace is costly, and sequential code needs none here
      const last = framesOfCaller();
      if (last.length === 0 || last.length >= framesMax || reachesCode(last)) return false;
      const hasContinued = this.#continuedAt > since || (this.#returned && !isLeftOnPurpose);
      return hasContinued || (own.visibly && last.at(-1)?.isPromiseAll?.() === true);
    };
  }

  /** Reports whether the caller, which has taken no trace so far, is in a `Promise.all` that the code has left. */
  #hasLeftAll({ began }: Awaited): boolean {
    return (this.#continuedAt > began || this.#codeEnded) && framesOfCaller().at(-1)?.isPromiseAll?.() === true;
  }

  #awaitsAnotherBeside({ began, overlapping }: Awaited): boolean {
    return overlapping.some((other) => other.visibly && other.began <= began && other.ended >= began);
  }
}
