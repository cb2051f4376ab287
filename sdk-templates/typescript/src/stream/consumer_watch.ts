// Creates the stream consumer that feeds a queue consumer, and notices when it is gone (S-95, S-97).

import { FitzError } from '../base/error.js';
import { codeOf, isUnsupported } from '../base/failures.js';
import type { Engine } from '../core/engine.js';
import { inBackground } from '../core/method.js';
import { persist } from '../core/requests.js';
import { streamConsumerWaitSecsMax } from '../gen/bounds.js';
import { gapBackoff } from '../gen/defaults.js';
import type { ErrorCode } from '../gen/errors.js';
import type { StreamCreateConsumerOptions, StreamMethods } from '../gen/stream_methods.js';

/** The errors after which no record will arrive any more. */
const fatal: readonly ErrorCode[] = ['stream.consumer_not_found', 'stream.consumer_conflict', 'stream.invalid_setting'];

/** A stream consumer as it was created. */
export interface Declared {
  readonly queue: string;
  readonly selector: string;
  readonly definition: StreamCreateConsumerOptions;
}

/**
 * Creates the consumer and returns its first receipt. It starts over after transient errors, and if the consumer
 * is gone between the two requests, until the request timeout.
 */
export async function ensureConsumer(
  engine: Engine,
  streams: StreamMethods,
  { queue, selector, definition }: Declared,
  signal: AbortSignal | undefined,
): Promise<Uint8Array> {
  const options = { ...definition, signal };
  const until = engine.clock.now() + engine.limits.requestTimeoutMs;
  const isLate = () => engine.clock.now() >= until;
  const declare = async () => {
    await streams.createConsumer(queue, selector, options);
    return await streams.watchConsumer(queue, selector, 0, options);
  };
  for (let attempt = 0; ; attempt++) {
    try {
      return await persist(engine, signal, declare, (error) => isUnsupported(error) || isLate());
    } catch (error) {
      if (codeOf(error) !== 'stream.consumer_not_found' || isLate()) throw error;
    }
    await engine.pause(engine.delay(gapBackoff, attempt), signal);
  }
}

/**
 * Keeps one WATCH_CONSUMER in flight, with which the broker creates the consumer again in other data. It rejects when
 * the signal aborts, or when the consumer is gone for good. `report` gets the broker's other errors.
 */
export async function watchConsumer(
  engine: Engine,
  streams: StreamMethods,
  { queue, selector, definition }: Declared,
  first: Uint8Array,
  signal: AbortSignal,
  report: (error: unknown) => void,
): Promise<never> {
  const options = { ...definition, signal: inBackground(signal) };
  let receipt = first;
  for (let failures = 0; ; failures++) {
    try {
      for (;;) {
        receipt = await streams.watchConsumer(queue, selector, streamConsumerWaitSecsMax * 1000, {
          ...options,
          receipt,
        });
        failures = 0;
      }
    } catch (error) {
      if (!(error instanceof FitzError) || fatal.includes(error.code)) throw error;
      if (error.fromBroker) report(error);
    }
    await engine.pause(engine.delay(gapBackoff, failures), signal);
  }
}
