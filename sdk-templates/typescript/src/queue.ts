/**
 * Queues. It is an import of its own, so that a program without queues has none of their code.
 *
 * @module
 */

import type { Client } from './client.js';
import { QueueClient } from './queue/client.js';

export type { QueueBacklog } from './core/subscription.js';
export type {
  ConsumeOptions,
  FlowStepOptions,
  OutboxFull,
  OutboxInDoubt,
  OutboxOptions,
  PauseOptions,
  ReceiveOptions,
  RetryOptions,
} from './gen/options.js';
export type * from './gen/queue_methods.js';
export type { QueueConsumer } from './queue/consumer.js';
export type { Flow, FlowSignal, FlowValueOptions, FlowWaitOptions } from './queue/flow.js';
export { FinalError, FlowCancelled, StepFailed } from './queue/flow_errors.js';
export type { StoredJson } from './queue/flow_values.js';
export type { QueueHandler } from './queue/job.js';
export type { QueueMessage } from './queue/message.js';
export type { Outbox, OutboxCounts } from './queue/outbox.js';
export type { QueueClient };

/** Returns the operations on queues of a client. */
export function queue(client: Client): QueueClient {
  return new QueueClient(client.engine);
}
