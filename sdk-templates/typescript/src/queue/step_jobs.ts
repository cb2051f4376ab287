import { paged } from '../core/pages.js';
import { type QueueStepJobsRequest, queueStepJobs } from '../gen/queue.js';
import { decodeQueueStepJob, type QueueStepJob } from '../gen/queue_methods.js';
import { fetchInto, type ValueOwner } from './large_values.js';

/** Is the generated `stepJobs`, whose class would put every queue method into the bundle of a stream consumer. */
export function stepJobs(
  owner: ValueOwner,
  messageId: bigint,
  name: string,
  signal: AbortSignal | undefined,
): AsyncIterableIterator<QueueStepJob<Uint8Array>> {
  const { engine, route } = owner;
  const first = (): QueueStepJobsRequest => ({ route, messageId, name });
  return paged(engine, queueStepJobs, route, first, signal, {
    async *items({ jobs }, either) {
      for (const job of jobs) yield decodeQueueStepJob(engine, await fetchInto(owner, job, 'result', either));
    },
    more: ({ next }) => next !== undefined,
    next: ({ next }) => next,
    cursor: 'start',
  });
}
