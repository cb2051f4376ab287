// Tells how a flow's code awaits a call, so that the scope can reject or report code that would lose work.
// Only V8 shows that, in its stack traces. In other engines nothing is rejected or reported.

import { nextTurn } from '../base/clock.js';

/** A frame of V8's stack trace API. */
interface Frame {
  getFileName(): string | null | undefined;
  getFunctionName(): string | null;
  isPromiseAll?(): boolean;
}

/** How many frames are read. A deeper trace is taken to end in an unknown place. */
const framesMax = 64;

/** Returns the caller's frames, followed by the async functions that await it, as far as each has only one awaiter. */
function framesOfCaller(): Frame[] {
  const hooks = { stackTraceLimit: framesMax, prepareStackTrace: (_: unknown, frames: Frame[]): Frame[] => frames };
  const saved = Object.keys(hooks).map((name) => [name, Reflect.get(Error, name) as unknown] as const);
  for (const [name, value] of Object.entries(hooks)) Reflect.set(Error, name, value); // Error may be frozen
  const stack: unknown = new Error().stack;
  for (const [name, value] of saved) Reflect.set(Error, name, value);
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

/** Finds the steps of branches that continue after their `Promise.all` has rejected, and that an undo may miss. */
export class StrayBranches {
  #awaitedCalls = 0; // that the code was seen to await, and its return
  #awaitedAtFailure: number | undefined; // their number when a failure was returned in this turn of the event loop

  /** Notes that a failure is returned. A limiter then starts its next branch at the same time as the `catch`. */
  noteFailure(): void {
    this.#awaitedAtFailure = this.#awaitedCalls;
    nextTurn(() => {
      this.#awaitedAtFailure = undefined;
    });
  }

  noteReturn(): void {
    this.#awaitedCalls++;
  }

  /**
   * Is awaited by a step's call as it begins. That call later calls the result, which reports whether it is stray.
   * `isAlone` spares a call the traces unless another is in flight.
   */
  async watch(isAlone: () => boolean): Promise<() => boolean> {
    const awaitedAtFailure = this.#awaitedAtFailure;
    await null; // the code begins the other branches
    if (awaitedAtFailure === undefined && isAlone()) return () => false;
    await new Promise<void>(nextTurn); // the code awaits them
    const wasAwaited = reachesCode(framesOfCaller());
    if (wasAwaited) this.#awaitedCalls++;
    return () => {
      const frames = framesOfCaller();
      if (frames.length === 0 || frames.length >= framesMax || reachesCode(frames)) return false;
      // Nothing awaits that Promise.all. One that was not awaited at first may be awaited later.
      if (frames.at(-1)?.isPromiseAll?.()) return wasAwaited || awaitedAtFailure !== undefined;
      // A limiter such as p-limit hides its caller, so it counts if the code has continued beside it.
      return !wasAwaited && awaitedAtFailure !== undefined && this.#awaitedCalls > awaitedAtFailure;
    };
  }
}
