/**
 * Queues. It is an import of its own, so that a program without queues has none of their code.
 *
 * @module
 */

import type { Client } from './client.js';
import { QueueClient } from './queue/client.js';

export type { QueueBacklog } from './core/subscription.js';
export type * from './gen/queue_methods.js';
export type { ReceiveOptions } from './queue/client.js';
export type { ConsumeOptions } from './queue/consume.js';
export type { QueueConsumer } from './queue/consumer.js';
export type { Flow, FlowSignal, FlowStepOptions, FlowValueOptions, FlowWaitOptions } from './queue/flow.js';
export { FinalError, StepFailed } from './queue/flow_errors.js';
export type { StoredJson } from './queue/flow_values.js';
export type { QueueHandler } from './queue/job.js';
export type { PauseOptions, QueueMessage, RetryOptions } from './queue/message.js';
export type { Outbox, OutboxCounts, OutboxFull, OutboxInDoubt, OutboxOptions } from './queue/outbox.js';
export type { QueueClient };

/** Returns the operations on queues of a client. */
export function queue(client: Client): QueueClient {
  return new QueueClient(client.engine);
}
