// Calls the hook `step` around one try of a step's function.

import { stringifiable } from '../base/stringify.js';
import { callHook, contextOf, type Hooks, type StepInfo } from '../base/telemetry.js';
import type { Engine } from '../core/engine.js';
import { reportEnd } from '../durable/propagation.js';
import type { QueueMessage } from './message.js';

type Call<T> = () => PromiseLike<T> | T;

/** Returns what calls a function between the two calls of each hook, or undefined if the client has no such hook. */
export function stepHooks<T>(
  engine: Engine,
  { route, id: messageId }: QueueMessage,
  step: string,
  tries: number,
): ((call: Call<T>) => Promise<T>) | undefined {
  if (!engine.hookList.some((hooks) => hooks.step)) return undefined;
  const info = stringifiable(engine, { route, messageId, step, try: tries });
  return (call) => callWithin(engine.hookList, info, call);
}

async function callWithin<T>([first, ...rest]: readonly Hooks[], info: StepInfo, call: Call<T>): Promise<T> {
  if (first === undefined) return await call();
  const done = callHook(() => first.step?.(info));
  const inner = (): Promise<T> => callWithin(rest, info, call);
  if (typeof done !== 'function') return await inner();
  return await reportEnd(() => contextOf(done)?.(inner) ?? inner(), done);
}
