// How long a job that is sent through a handle with a result type keeps its record (PL-06).

import { isUnsupported } from '../base/failures.js';
import type { FitzError } from '../exports.js';
import { resultKeepMs } from '../gen/defaults.js';
import type { QueueClient, SendOptions } from '../queue.js';

type Keeping = Pick<SendOptions, 'keepFinishedMs' | 'defaultKeepFinishedMs'>;

/** Returns the options of a job with the time for which its record is kept. */
export type Keeper = <O extends Keeping>(options: O) => O;

function defaultOf({ defaultKeepFinishedMs = 0 }: Keeping): number {
  return defaultKeepFinishedMs === 0 ? resultKeepMs : defaultKeepFinishedMs;
}

/** Sends the time as a default, which the queue's policy overrides. */
const asDefault: Keeper = (options) =>
  options.keepFinishedMs === undefined ? { ...options, defaultKeepFinishedMs: defaultOf(options) } : options;

/** Sends the time as the job's own, so that a broker that knows no default keeps the result at all. */
const asOwn: Keeper = (options) => ({
  ...options,
  keepFinishedMs: options.keepFinishedMs ?? defaultOf(options),
  defaultKeepFinishedMs: undefined,
});

/** Calls `send` with the keeper that the broker understands. */
export async function sendKeeping<A>(queues: QueueClient, send: (keep: Keeper) => Promise<A>): Promise<A> {
  if (queues.takesDefaultKeep) {
    try {
      return await send(asDefault);
    } catch (error) {
      // The request may have waited for a session, and found an earlier release there.
      const unsent = isUnsupported(error) && (error as FitzError).outcome === 'rejected';
      if (!unsent || queues.takesDefaultKeep) throw error;
    }
  }
  return await send(asOwn);
}
