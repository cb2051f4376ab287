import { checkSubject, invalid } from '../base/failures.js';
import type { Engine } from '../core/engine.js';
import { type ConsumeOptions, checkConsumeOptions } from '../gen/options.js';
import { QueueConsumer } from './consumer.js';
import type { QueueHandler } from './job.js';
import { queueReceive } from './receive.js';

/** Throws unless calling a handler would run it. */
export function checkHandler(handler: unknown): void {
  if (typeof handler !== 'function') throw invalid('handler must be a function');
  if (Object.prototype.toString.call(handler).endsWith('GeneratorFunction]')) {
    throw invalid('handler must not be a generator function: its body would never run');
  }
}

/** Checks the arguments of a consumer, and returns the function that starts it. */
export function prepareConsumer(
  engine: Engine,
  selector: string,
  handler: QueueHandler,
  options: ConsumeOptions,
): (signal: AbortSignal | undefined) => Promise<QueueConsumer> {
  const settings = checkConsumeOptions(options);
  checkHandler(handler);
  checkSubject(queueReceive, selector);
  return (signal) => new QueueConsumer(engine, selector, handler, settings).start(signal);
}
