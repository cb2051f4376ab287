// Tells how a flow's code awaits a call, so that the scope can reject or report code that would lose work.
// Only V8 shows that, in its stack traces. In other engines nothing is rejected or reported.

import { nextTurn } from '../base/clock.js';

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
function framesOfCaller(): Frame[] {
  const limit: unknown = Reflect.get(Error, 'stackTraceLimit');
  const prepare: unknown = Reflect.get(Error, 'prepareStackTrace');
  setTraceHooks(framesMax, keepFrames);
  const stack: unknown = new Error().stack;
  setTraceHooks(limit, prepare);
  return Array.isArray(stack) ? (stack as Frame[]) : [];
}

/** Reports whether the function that calls this is called by `Promise.race` or `Promise.any` itself. */
export function isCalledByRace(): boolean {
  const frame = framesOfCaller()[3]; // after those of framesOfCaller, of this function and of its caller
  return frame !== undefined && !frame.getFileName() && ['race', 'any'].includes(frame.getFunctionName() ?? '');
}

/** Calls a flow's code. Its frame marks the traces of the calls that the code awaits. */
export async function awaitFlowCode<T>(code: () => PromiseLike<T> | T): Promise<T> {
  return await code();
}

const reachesCode = (frames: Frame[]): boolean => frames.some((one) => one.getFunctionName() === awaitFlowCode.name);

const isInBranch = (frames: Frame[]): boolean => frames.some((one) => typeof one.getPromiseIndex?.() === 'number');

/** What is known of a call. Its times count the microtasks in which calls begin or end. */
interface Awaited {
  readonly began: number;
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
 */
export class StrayBranches {
  readonly #calls: Map<object, Awaited> = new Map();
  #time = 0;
  #continuedAt = -1; // when the code last awaited a step outside any branch
  #returned = false;
  #latest: Awaited | undefined; // the call that has ended in this turn of the event loop

  #now(): number {
    queueMicrotask(() => this.#time++);
    return this.#time;
  }

  begin(call: object): void {
    this.#calls.set(call, { began: this.#now(), ended: Infinity, visibly: true, inBranch: () => false });
  }

  end(call: object): void {
    const ended = this.#calls.get(call) as Awaited;
    ended.ended = this.#time++;
    this.#latest = ended;
    nextTurn(() => {
      if (this.#latest === ended) this.#latest = undefined;
    });
  }

  noteReturn(): void {
    this.#returned = true;
  }

  /** Is awaited by a step's call as it begins. That call later calls the result, which reports whether it is stray. */
  async watch(call: object): Promise<() => boolean> {
    const own = this.#calls.get(call) as Awaited;
    const origin = framesOfCaller();
    const isByCode = reachesCode(origin) && !isInBranch(origin);
    const follows = !isByCode && this.#latest?.inBranch() ? this.#latest : undefined;
    await new Promise<void>(nextTurn); // the code awaits the call
    const first = framesOfCaller();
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

  #awaitsAnotherBeside({ began }: Awaited): boolean {
    return [...this.#calls.values()].some((other) => other.visibly && other.began <= began && other.ended >= began);
  }
}
