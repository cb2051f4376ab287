// Reports a contract's stream consumer that was never created, whose worker would wait in silence (PL-09).

import { codeOf, isTransient } from '../base/failures.js';
import type { Engine } from '../core/engine.js';
import { ask, inBackground } from '../core/method.js';
import { streamConsumerCheckIntervalMs } from '../gen/defaults.js';
import { streamConsumerInfo } from '../gen/stream.js';
import type { Reporter } from './reporter.js';

/** Asks for the consumer of a queue until it exists, the error is permanent, or the signal aborts. */
export async function checkConsumer(
  engine: Engine,
  queue: string,
  reporter: Reporter,
  signal: AbortSignal,
): Promise<void> {
  for (;;) {
    try {
      await ask(engine, streamConsumerInfo, queue, () => ({ queue }), inBackground(signal));
      return;
    } catch (error) {
      if (codeOf(error) === 'stream.consumer_not_found') {
        const advice = new Error('run "fitz contract apply" to create it', { cause: error });
        reporter.report({ name: 'fitz.stream.consumer_missing', route: queue, error: advice });
      } else if (!isTransient(error)) return;
    }
    await engine.pause(streamConsumerCheckIntervalMs, signal);
  }
}
