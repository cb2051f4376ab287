// The steps of a flow with values in place of bytes.

import { quote } from '../base/logging.js';
import type { CallOptions } from '../exports.js';
import { checkFunction, checkWaitOptions, quietly } from '../queue/steps.js';
import type { QueueMessage, WaitOptions } from '../queue.js';
import type { PayloadType, Place } from './codec.js';
import { Payload } from './payload.js';

/** Options of `step`, and of a typed queue's `setStep`. */
export interface TypedStepOptions<T> extends CallOptions {
  /** The schema or codec of the step's value. The default is unchecked JSON. */
  readonly type?: PayloadType<T> | undefined;
}

/** Options of `wait`. */
export interface TypedWaitOptions<T> extends TypedStepOptions<T>, WaitOptions {}

export function placeOf(operation: string, name: string): Place {
  return { operation, item: `step ${quote(String(name))}`, isValue: true };
}

/**
 * Is a message's `step` for a function that returns a value. It returns the decoded stored value, also the first time,
 * so that every run of the handler sees the same. JSON stores undefined as null.
 *
 * @deprecated Use `step` inside the message's `flow`, which takes the same `type`.
 */
export function step<T>(
  message: QueueMessage,
  name: string,
  fn: () => PromiseLike<T> | T,
  options: TypedStepOptions<T> = {},
): Promise<T> {
  const { type, ...rest } = options;
  const call = async (): Promise<T> => {
    checkFunction(fn);
    const payload = new Payload(message.route, type);
    const run = async (): Promise<Uint8Array> => {
      const value = await fn();
      try {
        return await payload.encode(value, placeOf('queue.set_step', name));
      } catch (error) {
        message.markFatal(error as Error);
        throw error;
      }
    };
    const stored = await message.step(name, run, { ...rest, signal: options.signal });
    return isNull(stored, options) ? (null as T) : payload.decode(stored, placeOf('queue.steps', name));
  };
  return quietly(call());
}

/**
 * Is a message's `wait` for a signal with a value. It returns undefined after the timeout.
 *
 * @deprecated Use `wait` inside the message's `flow`, which takes the same `type`.
 */
export function wait<T>(
  message: QueueMessage,
  name: string,
  options: TypedWaitOptions<T> = {},
): Promise<{ readonly value: T } | undefined> {
  const call = async (): Promise<{ value: T } | undefined> => {
    checkWaitOptions(options);
    const { type, ...rest } = options;
    const payload = new Payload(message.route, type);
    const stored = await message.wait(name, { ...rest, signal: options.signal });
    if (stored === undefined) return undefined;
    if (isNull(stored, options)) return { value: null as T };
    return { value: await payload.decode(stored, placeOf('queue.await_step', name)) };
  };
  return quietly(call());
}

/** Unchecked JSON reads a signal without a value, and a step of jobs, as null. */
function isNull<T>(stored: Uint8Array, { type }: TypedStepOptions<T>): boolean {
  return stored.length === 0 && type === undefined;
}
