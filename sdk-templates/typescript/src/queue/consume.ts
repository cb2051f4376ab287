import { checkSubject, invalid } from '../base/failures.js';
import type { Engine } from '../core/engine.js';
import { type CallOptions, checkNumber } from '../core/options.js';
import { queueBatchMax } from '../gen/bounds.js';
import { consumeDefaults, QueueConsumer } from './consumer.js';
import type { QueueHandler } from './job.js';
import { reservationOf } from './message.js';
import { queueReceive } from './receive.js';

/** Options of a consumer. The signal gives up the first request, and means nothing once that has succeeded. */
export interface ConsumeOptions extends CallOptions {
  /** Handlers that run at a time, up to queue_batch_max. Further messages wait in the broker. */
  readonly concurrency?: number | undefined;
  /**
   * How long a message is reserved, in whole seconds. It is renewed while the handler runs, so set it above the longest
   * time for which a handler blocks the event loop. The default is 30 s. A longer one costs an fsync for each job, and
   * the job of a killed worker waits that long.
   */
  readonly reservationMs?: number | undefined;
  /**
   * How many messages are fetched ahead of the free handlers, up to queue_batch_max. The default is 0. It speeds up
   * short jobs. The messages are released when one of them has waited, or a handler has run, for a second.
   */
  readonly prefetch?: number | undefined;
  /**
   * The time limit of a handler, in whole milliseconds. At the limit its signal aborts, and the attempt fails unless
   * the handler calls `complete`, or succeeds without taking the signal. The default, which zero also selects, is no
   * limit.
   */
  readonly timeoutMs?: number | undefined;
  /** Also handles messages that have an attachment. By default they wait for a consumer that asks for them. */
  readonly attachments?: boolean | undefined;
  /** Completes a message whenever its handler returns, even after its signal has aborted. By default it runs again. */
  readonly completeOnReturn?: boolean | undefined;
  /**
   * Stops the consumer with `consumer.stuck` when every slot has a handler that has ignored its timeout, so that the
   * process can exit and be restarted. By default that is logged once a minute.
   */
  readonly stopWhenStuck?: boolean | undefined;
  /**
   * Sends the causes and the stack trace of a handler's error to the broker, where consumers and operators can read
   * them with `failures`. The default is true. With false, a failure has only its reason.
   */
  readonly traces?: boolean | undefined;
}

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
  const { concurrency = consumeDefaults.concurrency, reservationMs = consumeDefaults.reservationMs } = options;
  const { prefetch = consumeDefaults.prefetch, timeoutMs = consumeDefaults.timeoutMs } = options;
  checkNumber('concurrency', concurrency, 1, queueBatchMax);
  checkNumber('prefetch', prefetch, 0, queueBatchMax);
  checkNumber('timeoutMs', timeoutMs, 0, Number.MAX_SAFE_INTEGER);
  checkHandler(handler);
  checkSubject(queueReceive, selector);
  reservationOf(reservationMs);
  const settings = {
    concurrency,
    reservationMs,
    prefetch,
    timeoutMs,
    attachments: Boolean(options.attachments),
    completeOnReturn: Boolean(options.completeOnReturn),
    stopWhenStuck: Boolean(options.stopWhenStuck),
    traces: Boolean(options.traces ?? consumeDefaults.traces),
  };
  return (signal) => new QueueConsumer(engine, selector, handler, settings).start(signal);
}
