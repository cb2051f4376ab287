// Large values of steps, signals and results, which travel as files.

import { codeOf, invalid } from '../base/failures.js';
import { needsOf, type Operation } from '../base/operation.js';
import type { Engine } from '../core/engine.js';
import { encode } from '../core/session.js';
import { queueResultBytesMax, queueValueBytesMax } from '../gen/bounds.js';
import { retryAttempts } from '../gen/defaults.js';
import type { Attachment } from './attachment.js';
import { fetchBody, noBytes } from './bodies.js';
import { upload } from './upload.js';

/** A record whose field K holds a value, unless the field beside it names a file. */
export type Valued<K extends string> = { readonly [_ in K]?: Uint8Array | undefined } & {
  readonly [_ in `${K}File`]?: Attachment | undefined;
};

/** Reports whether a value is too long to travel inside a request. */
export function isLarge(value: Uint8Array | undefined): value is Uint8Array {
  return value !== undefined && value.length > queueResultBytesMax;
}

/** Throws `config.invalid` for a value that the broker does not store. */
export function checkValue(what: string, { length }: Uint8Array): void {
  if (length <= queueValueBytesMax) return;
  throw invalid(`${what} has ${length} bytes, but at most ${queueValueBytesMax} fit (queue_value_bytes_max)`);
}

/** Stores a large value as a file. */
export function uploadValue(
  engine: Engine,
  route: string,
  value: Uint8Array,
  signal: AbortSignal | undefined,
): Promise<Attachment> {
  return upload(engine, route, value, signal, 'value');
}

/** Returns a record with its value in the field `key`, after fetching the file that it may name. */
export async function withValue<K extends string, R extends Valued<K>>(
  engine: Engine,
  route: string,
  record: R,
  key: K,
  signal: AbortSignal | undefined,
): Promise<R> {
  const file = fileOf(record, key);
  if (file === undefined) return record;
  return inline(record, key, await fetchBody(engine, route, file, signal, { isValue: true }));
}

/** Is `withValue` for a page of a listing. It fetches each value when the reader reaches its item. */
export async function* withValues<K extends string, R extends Valued<K>, T>(
  engine: Engine,
  route: string,
  records: readonly R[],
  key: K,
  signal: AbortSignal,
  decode: (record: R) => T,
): AsyncIterable<T> {
  for (const record of records) yield decode(await withValue(engine, route, record, key, signal));
}

function fileOf(record: object, key: string): Attachment | undefined {
  return (record as Record<string, Attachment | undefined>)[`${key}File`];
}

function inline<R>(record: R, key: string, value: Uint8Array): R {
  return { ...record, [key]: value, [`${key}File`]: undefined };
}

/** Reports whether a request has failed because the file that it names is gone, or has found no room. */
export function needsNewFile(error: unknown): boolean {
  return codeOf(error) === 'attachment.not_found' || codeOf(error) === 'attachment.full';
}

/** How a large value is uploaded. */
export interface Uploader {
  upload(): Promise<Attachment>;
  /** Decides whether to upload again after the request that names the file has failed, for the first time at 1. */
  again(error: unknown, failures: number): boolean | Promise<boolean>;
}

/** Returns the uploader of a call that gives up after a few attempts. */
export function boundedUploader(
  engine: Engine,
  route: string,
  value: Uint8Array,
  signal: AbortSignal | undefined,
): Uploader {
  return {
    upload: () => uploadValue(engine, route, value, signal),
    again: (error, failures) => needsNewFile(error) && failures < retryAttempts,
  };
}

/** Uploads a value, and sends the request that names its file. */
export async function sendFile<A>(uploader: Uploader, send: (file: Attachment) => Promise<A>): Promise<A> {
  for (let failures = 1; ; failures++) {
    const file = await uploader.upload();
    try {
      return await send(file);
    } catch (error) {
      if (!(await uploader.again(error, failures))) throw error;
    }
  }
}

/** Sends a request with a file in place of its large value. A reply that names that file gets the value back. */
export function sendLarge<K extends string, Q extends Valued<K>, A extends object>(
  uploader: Uploader,
  request: Q,
  key: K,
  send: (request: Q) => Promise<A>,
): Promise<A> {
  return sendFile(uploader, async (file) => {
    const reply = await send({ ...request, [key]: noBytes, [`${key}File`]: file });
    return fileOf(reply, key)?.id === file.id ? inline(reply, key, request[key] as Uint8Array) : reply;
  });
}

/** Sends a request in whatever session there is. */
type Exchange = <Q, A>(engine: Engine, op: Operation<Q, A>, request: Q, signal: AbortSignal | undefined) => Promise<A>;

/** Is `ask` for a request whose value in the field `key` may be large. */
export function askWithValue<K extends string, Q extends Valued<K>, A extends object>(
  engine: Engine,
  op: Operation<Q, A>,
  route: string,
  make: () => Q,
  signal: AbortSignal | undefined,
  key: K,
  exchange: Exchange = (_, ...rest) => engine.exchange(...rest),
): Promise<A> {
  const send = (request: Q): Promise<A> => exchange(engine, op, request, signal);
  return engine.operation(op, route, async () => {
    const request = make();
    const value: Uint8Array | undefined = request[key];
    if (!isLarge(value)) return await send(request);
    encode(op, { ...request, [key]: noBytes }); // nothing is uploaded for an invalid request
    engine.require(needsOf(op, request));
    checkValue(key, value);
    return await sendLarge(boundedUploader(engine, route, value, signal), request, key, send);
  });
}
