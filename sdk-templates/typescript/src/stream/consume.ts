// A stream consumer: the broker feeds a queue, and a queue consumer runs the jobs (S-95).

import { failure, named } from '../base/failures.js';
import { parseRoute } from '../base/pattern.js';
import type { Engine } from '../core/engine.js';
import { checked, encodeRoute } from '../core/method.js';
import { checkOptions } from '../core/unknown.js';
import {
  type StreamConsumeOptions,
  streamConsumeOptionNames,
  streamConsumeToConsumeOptions,
  streamConsumeToStreamCreateConsumerOptions,
} from '../gen/options.js';
import { queueRoutes } from '../gen/routes.js';
import type { StreamMethods } from '../gen/stream_methods.js';
import { checkHandler, prepareConsumer } from '../queue/consume.js';
import type { QueueConsumer } from '../queue/consumer.js';
import type { QueueHandler } from '../queue/job.js';
import type { QueueMessage } from '../queue/message.js';
import { queueReceive } from '../queue/receive.js';
import { seesSignal } from '../queue/sees_signal.js';
import { ensureConsumer, watchConsumer } from './consumer_watch.js';

export type { QueueConsumer, QueueHandler };

/** Returns a handler that leaves jobs of other types to a replica that declares them (S-101). */
function onlyDeclared(types: readonly string[] | undefined, handler: QueueHandler): QueueHandler {
  if (!types?.length) return handler;
  checkHandler(handler);
  const declared = new Set(types);
  const handle = (message: QueueMessage, signal?: AbortSignal): unknown => {
    const type = message.headers['fitz-type'];
    if (type === undefined || declared.has(type)) return handler(message, signal as AbortSignal);
    return retryUndeclared(message, type);
  };
  // A consumer completes a cancelled job only if its handler cannot have seen the signal, so this one must not seem to.
  return seesSignal(handler) ? handle : (message) => handle(message);
}

async function retryUndeclared(message: QueueMessage, type: string): Promise<never> {
  const reason = `this worker does not declare the type "${type}"`;
  await message.retry(reason, { undecodable: true });
  throw named('queue.process', message.route, failure('payload.invalid', reason)); // so that the consumer logs it
}

export async function consume(
  engine: Engine,
  streams: StreamMethods,
  selector: string,
  queue: string,
  handler: QueueHandler,
  options: StreamConsumeOptions,
): Promise<QueueConsumer> {
  checkOptions(options, streamConsumeOptionNames);
  const { types, signal } = options;
  const settings = { ...streamConsumeToConsumeOptions(options), attachments: true };
  const begin = checked('queue.receive', queue, () =>
    prepareConsumer(engine, encodeRoute(parseRoute, queueRoutes, queue), onlyDeclared(types, handler), settings),
  );
  const declared = { queue, selector, definition: streamConsumeToStreamCreateConsumerOptions(options) };
  const receipt = await ensureConsumer(engine, streams, declared, signal);
  const consumer = await engine.background(queueReceive, queue, () => begin(signal));
  consumer.accompany((taking, report) => watchConsumer(engine, streams, declared, receipt, taking, report));
  return consumer;
}
