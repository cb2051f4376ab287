// When a flow's wait times out: after a duration, or at a time on the job's clock.

import { invalid } from '../base/failures.js';
import { queueFlowWaitMsMax } from '../gen/bounds.js';
import type { QueueAwaitStepRequest } from '../gen/queue.js';

export type Deadline = Pick<QueueAwaitStepRequest, 'timeout' | 'until'>;

/** Takes a negative time as zero, because the time until a fixed deadline is negative in the run after it. */
export function deadlineAfter(ms: number, name: string): Deadline {
  if (typeof ms === 'number' && ms <= queueFlowWaitMsMax) return { timeout: BigInt(Math.ceil(Math.max(ms, 0))) };
  throw invalid(`${name} must be from 0 to ${queueFlowWaitMsMax} (queue_flow_wait_ms_max), not ${ms}`);
}

/** Takes a time before 1970 as any other past time. */
export function deadlineAt(time: Date, name: string): Deadline {
  if (time instanceof Date && !Number.isNaN(time.getTime())) return { until: BigInt(Math.max(time.getTime(), 0)) };
  throw invalid(`${name} must be a valid Date, not ${typeof time === 'string' ? 'a string' : time}`);
}

/** Returns the deadline of a wait's options, which may have none. */
export function deadlineOf(timeoutMs: number | undefined, until: Date | undefined): Deadline {
  if (until === undefined) return timeoutMs === undefined ? {} : deadlineAfter(timeoutMs, 'timeoutMs');
  if (timeoutMs !== undefined) throw invalid('a wait takes timeoutMs or until, but not both');
  return deadlineAt(until, 'until');
}
