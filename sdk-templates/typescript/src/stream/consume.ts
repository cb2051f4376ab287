// A stream consumer: the broker feeds a queue, and a queue consumer runs the jobs (S-95).

import { failure, named } from '../base/failures.js';
import { parseRoute } from '../base/pattern.js';
import type { Engine } from '../core/engine.js';
import { checked, encodeRoute } from '../core/method.js';
import { checkOptions } from '../core/unknown.js';
import { queueRoutes } from '../gen/routes.js';
import type { StreamCreateConsumerOptions, StreamMethods } from '../gen/stream_methods.js';
import { checkHandler, prepareConsumer } from '../queue/consume.js';
import type { QueueConsumer } from '../queue/consumer.js';
import { type QueueHandler, seesSignal } from '../queue/job.js';
import type { QueueMessage } from '../queue/message.js';
import { queueReceive } from '../queue/receive.js';
import { ensureConsumer, watchConsumer } from './consumer_watch.js';

export type { QueueConsumer, QueueHandler };

/** Options of a stream's `consume`. The signal gives up the start, and means nothing once that has succeeded. */
export interface StreamConsumeOptions extends StreamCreateConsumerOptions {
  /** Handlers that run at a time, up to queue_batch_max. The default is 1. Further jobs wait in the broker. */
  readonly concurrency?: number | undefined;
  /** How long a job is reserved, in whole seconds. It is renewed while the handler runs. The default is 30 s. */
  readonly reservationMs?: number | undefined;
  /**
   * How many jobs are fetched ahead of the free handlers, up to queue_batch_max. The default is 0. It speeds up short
   * jobs, as in a queue's `consume`.
   */
  readonly prefetch?: number | undefined;
  /** The time limit of a handler, in whole milliseconds. The default, which zero also selects, is no limit. */
  readonly timeoutMs?: number | undefined;
  /** Sends the causes and the stack trace of a handler's error, as in a queue's `consume`. The default is true. */
  readonly traces?: boolean | undefined;
}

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
  checkOptions(options, [
    'order',
    'start',
    'since',
    'types',
    'exceptTypes',
    'typePrefix',
    'window',
    'concurrency',
    'reservationMs',
    'prefetch',
    'timeoutMs',
    'traces',
    'signal',
  ]);
  const { order, start, since, types, exceptTypes, typePrefix, window } = options;
  const { concurrency, reservationMs, prefetch, timeoutMs, traces, signal } = options;
  const settings = { concurrency, reservationMs, prefetch, timeoutMs, traces, attachments: true };
  const begin = checked('queue.receive', queue, () =>
    prepareConsumer(engine, encodeRoute(parseRoute, queueRoutes, queue), onlyDeclared(types, handler), settings),
  );
  const given = { order, start, since, types, exceptTypes, typePrefix, window };
  // The program may change its arrays and its date later.
  const copies = { since: since && new Date(since), types: types?.slice(), exceptTypes: exceptTypes?.slice() };
  const declared = { queue, selector, definition: { ...given, ...copies } };
  const receipt = await ensureConsumer(engine, streams, declared, signal);
  const consumer = await engine.background(queueReceive, queue, () => begin(signal));
  consumer.accompany((taking, report) => watchConsumer(engine, streams, declared, receipt, taking, report));
  return consumer;
}
