// Runs a typed handler as the handler of a consumer.

import { codeOf } from '../base/failures.js';
import type { FitzError } from '../exports.js';
import { checkHandler } from '../queue/consume.js';
import { seesSignal } from '../queue/sees_signal.js';
import type { QueueHandler, QueueMessage } from '../queue.js';
import { payloadError } from './codec.js';
import type { Payload } from './payload.js';

/**
 * Handles one job, like a `QueueHandler`. If the queue's handle has a result type, it returns the result. A handler
 * that has given its message an outcome, whose signal has aborted or whose flow was cancelled may return undefined. Without a result
 * type, the returned value is treated like that of a `QueueHandler`.
 */
export type TypedHandler<T, R = unknown> = (
  value: T,
  message: QueueMessage,
  signal: AbortSignal,
) => Promise<R | undefined> | R | undefined;

const operation = 'queue.process';

/** How a handle's consumers read jobs and write results. */
interface Decoding<T, R> {
  readonly jobs: Payload<T>;
  readonly results?: Payload<R> | undefined;
  /** A job that does not decode becomes a dead letter at once. */
  readonly rejectUndecodable: boolean;
}

/** Returns the handler that decodes each job, and stores its result if there is a type for that. */
export function handlerOf<T, R>(handler: TypedHandler<T, R>, decoding: Decoding<T, R>): QueueHandler {
  const { jobs, results, rejectUndecodable } = decoding;
  checkHandler(handler);
  const encodeBody = (value: unknown) => jobs.encode(value as T, {});
  const handle = async (message: QueueMessage, signal?: AbortSignal): Promise<unknown> => {
    let value: T;
    try {
      value = await jobs.decode(message.body, { operation, route: message.route });
    } catch (error) {
      if (rejectUndecodable) return await deadLetter(message, error);
      message.blame(error);
      await message.retry(reasonOf(error), { undecodable: true });
      throw error; // so that the consumer logs it
    }
    message.encodeBody = encodeBody;
    const result = await handler(value, message, signal as AbortSignal);
    if (message.flowRun?.cancellation.isReturned) return undefined; // a cancelled job has no result
    return results === undefined ? result : await storeResult(message, signal, results, result as R);
  };
  // A consumer completes a cancelled job only if its handler cannot have seen the signal, so this one must not seem to.
  return seesSignal(handler, 2) ? handle : (message) => handle(message);
}

async function storeResult<R>(
  message: QueueMessage,
  signal: AbortSignal | undefined,
  results: Payload<R>,
  result: R,
): Promise<void> {
  const place = { operation, route: message.route, item: 'result' };
  try {
    message.setResult(await results.encode(result, place));
  } catch (error) {
    switch (codeOf(error)) {
      case 'handle.stale':
        return; // the handler has chosen an outcome
      case 'conn.unsupported':
        // The broker keeps no results, and a retry would repeat the work. A cancelled handler may not have finished.
        if (!signal?.aborted) await message.complete();
        throw error;
      case 'config.invalid':
        return await deadLetter(message, payloadError((error as FitzError).text, undefined, { ...place, item: '' }));
      default:
        // A handler that returns early has no result, and the consumer redelivers its job.
        if ((result === undefined && signal?.aborted) || hasOutcome(message)) return;
        return await deadLetter(message, error);
    }
  }
}

function hasOutcome(message: QueueMessage): boolean {
  try {
    message.setResult('');
    return false;
  } catch (error) {
    return codeOf(error) === 'handle.stale';
  }
}

/** Rejects a job that no retry can repair. The error is thrown on, so that the consumer logs it. */
async function deadLetter(message: QueueMessage, error: unknown): Promise<never> {
  message.blame(error);
  await message.reject(reasonOf(error));
  throw error;
}

function reasonOf(error: unknown): string {
  const { code, text } = error as FitzError;
  return `${code}: ${text}`;
}
