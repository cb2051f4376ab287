// What a delivery does when the upload or the fetch of a large value fails.

import { underBoth } from '../base/clock.js';
import { codeOf, failure, textOf } from '../base/failures.js';
import { quote } from '../base/logging.js';
import type { Engine } from '../core/engine.js';
import { queueFetchPauseMs } from '../gen/defaults.js';
import type { QueueSetStepReply, QueueSetStepRequest, QueueSettlement } from '../gen/queue.js';
import type { Attachment } from '../transfer/attachment.js';
import {
  boundedUploader,
  checkValue,
  isLarge,
  needsNewFile,
  sendFile,
  sendLarge,
  type Uploader,
  uploadValue,
  type Valued,
  withValue,
} from '../transfer/values.js';
import type { Handling } from './message.js';

/** A delivery that stores or reads values. A message from `receive` has no `handling`. */
export interface ValueOwner {
  readonly engine: Engine;
  readonly route: string;
  readonly handling: Handling | undefined;
}

/** The errors that another upload would meet again. */
const finalCodes: readonly unknown[] = [
  'config.invalid',
  'attachment.bad_request',
  'attachment.too_large',
  'attachment.unauthorized',
];

/** Repeats an upload until the handler is cancelled, because the work that it stores is done. */
class HandlerUploader implements Uploader {
  readonly #owner: ValueOwner;
  readonly #handling: Handling;
  readonly #value: Uint8Array;
  readonly #options: UploadOptions;

  constructor(owner: ValueOwner, handling: Handling, value: Uint8Array, options: UploadOptions) {
    this.#owner = owner;
    this.#handling = handling;
    this.#value = value;
    this.#options = options;
  }

  /** The first try outlasts the handler's cancellation. After that, a cancellation rejects with the last error. */
  async upload(): Promise<Attachment> {
    const { engine, route } = this.#owner;
    const { waitsForRoom, signal } = this.#options;
    const once = (either: AbortSignal | undefined) => uploadValue(engine, route, this.#value, either);
    for (let last: unknown; ; ) {
      try {
        return await (last === undefined ? once(signal) : underBoth(this.#handling.cancellation, signal, once));
      } catch (error) {
        signal?.throwIfAborted();
        if (last !== undefined && this.#handling.cancelled) throw last;
        this.#throwIfFinal(error);
        if ((codeOf(error) === 'attachment.full' && !waitsForRoom) || !(await this.#pauseAfter(error))) throw error;
        last = error;
      }
    }
  }

  async again(error: unknown): Promise<boolean> {
    if (codeOf(error) === 'attachment.bad_request') this.#throwIfFinal(error);
    return needsNewFile(error) && (await this.#pauseAfter(error));
  }

  /** Treats a value that cannot be uploaded like one that is too large. */
  #throwIfFinal(error: unknown): void {
    if (!finalCodes.includes(codeOf(error))) return;
    throw failure('config.invalid', `${this.#options.what} cannot be uploaded: ${textOf(error)}`, error);
  }

  /** Reports a failure and waits. It returns false if the handler is cancelled or the client is closed. */
  async #pauseAfter(error: unknown): Promise<boolean> {
    const { signal } = this.#options;
    this.#handling.reportFailure(error);
    try {
      await underBoth(this.#handling.cancellation, signal, (either) =>
        this.#owner.engine.pause(queueFetchPauseMs, either),
      );
      return true;
    } catch {
      signal?.throwIfAborted();
      return false;
    }
  }
}

interface UploadOptions {
  /** Names the value in errors. */
  readonly what: string;
  /** Whether `attachment.full` is repeated like any other failure. */
  readonly waitsForRoom: boolean;
  readonly signal?: AbortSignal | undefined;
}

function uploaderOf(owner: ValueOwner, value: Uint8Array, options: UploadOptions): Uploader {
  const { engine, route, handling } = owner;
  if (handling === undefined) return boundedUploader(engine, route, value, options.signal);
  return new HandlerUploader(owner, handling, value, options);
}

/** Checks a step's value, uploads it if it is large, and calls `send` with the SET_STEP. */
export function storeStep(
  owner: ValueOwner,
  request: QueueSetStepRequest,
  send: (request: QueueSetStepRequest) => Promise<QueueSetStepReply>,
): Promise<QueueSetStepReply> {
  const { name, value } = request;
  if (!isLarge(value)) return send(request);
  const what = `the value of step ${quote(name)}`;
  checkValue(what, value);
  return sendLarge(uploaderOf(owner, value, { what, waitsForRoom: true }), request, 'value', send);
}

/** Returns a completion with a file in place of its large result, or with `resultDropped` if there is no room. */
export async function uploadResult(
  owner: ValueOwner,
  { result, ...completion }: QueueSettlement,
  signal?: AbortSignal,
): Promise<QueueSettlement> {
  const uploader = uploaderOf(owner, result as Uint8Array, { what: 'the result', waitsForRoom: false, signal });
  try {
    return { ...completion, resultFile: await uploader.upload() };
  } catch (error) {
    if (codeOf(error) === 'attachment.full') return { ...completion, resultDropped: true };
    throw error;
  }
}

/**
 * Uploads a large result, and applies the commit whose part at `index` names it. A commit cannot drop its result,
 * so a handler waits for room, and any other caller gets the error.
 */
export function commitResult<A>(
  owner: ValueOwner,
  result: Uint8Array,
  index: number,
  signal: AbortSignal | undefined,
  apply: (file: Attachment) => Promise<A>,
): Promise<A> {
  const uploader = uploaderOf(owner, result, { what: 'the result', waitsForRoom: true, signal });
  const again: Uploader['again'] = (error, failures) =>
    (error as { readonly part?: number } | undefined)?.part === index && uploader.again(error, failures);
  return sendFile({ upload: () => uploader.upload(), again }, apply);
}

/** Is `withValue` whose failure fixes a handler's outcome, so that no `catch` takes it for the step's own. */
export async function fetchInto<K extends string, R extends Valued<K>>(
  { engine, route, handling }: ValueOwner,
  record: R,
  key: K,
  signal: AbortSignal | undefined,
): Promise<R> {
  try {
    return await withValue(engine, route, record, key, signal);
  } catch (error) {
    if (codeOf(error) === 'attachment.corrupt') handling?.rejectFlow(error as Error);
    else if (!signal?.aborted) handling?.postpone(error);
    throw error;
  }
}
