// Lets a client treat several hooks as one.

import { callHook, type Hooks, keepingLog, replacesLog } from './telemetry.js';

/** Returns hooks that call each of a list in order, and what those return in the reverse order. `step` is left out. */
export function composeHooks(list: readonly Hooks[]): Hooks | undefined {
  if (list.length < 2) return list[0];
  const composed: Record<string, unknown> = {};
  for (const name of ['begin', 'process', 'extract', 'inject', 'event'] as const) {
    if (!list.some((hooks) => hooks[name])) continue;
    composed[name] = (...args: never[]) => {
      const returned = list
        .map((hooks) => callHook(() => (hooks[name] as Hook | undefined)?.(...args)))
        .filter((one): one is Hook => typeof one === 'function')
        .reverse();
      if (name === 'extract') return (handler: Hook) => returned.reduce((inner, wrap) => () => wrap(inner), handler)();
      return (error: unknown) => {
        for (const done of returned) callHook(() => done(error));
      };
    };
  }
  if (composed.event && !list.some(replacesLog)) keepingLog(composed.event as Hook);
  return composed;
}

type Hook = (...args: unknown[]) => unknown;
