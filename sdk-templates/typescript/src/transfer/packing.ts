// Batches and commits that exceed one record: their items travel as one upload (T-44).

import { concat, Writer } from '../base/codec.js';
import { FitzError } from '../base/error.js';
import { invalid } from '../base/failures.js';
import { needsOf, type OneWay } from '../base/operation.js';
import type { Engine } from '../core/engine.js';
import { encode } from '../core/session.js';
import { batchUploadBytesMax } from '../gen/bounds.js';
import { noId } from './bodies.js';
import { upload } from './upload.js';

/** How a request with a list of items is taken apart. */
export interface Bulk<Q> {
  readonly op: OneWay<Q>;
  /** Returns the route that the upload is made for. */
  readonly route: (request: Q) => string;
  /** Encodes each item as a request of its own. It throws what is wrong with an item, or with their number. */
  readonly values: (request: Q) => Uint8Array[];
  /** Returns the request that names an upload in place of its items. */
  readonly naming: (request: Q, upload: string) => Q;
}

/** Checks a request, and returns the content of its upload, or undefined if it fits one record. */
export function pack<Q>({ op, values, naming }: Bulk<Q>, request: Q): Uint8Array | undefined {
  try {
    encode(op, request);
    return undefined;
  } catch {
    // It is too large, or the checks below say what else is wrong.
  }
  encode(op, naming(request, noId));
  const file = concat(values(request).flatMap((value) => [lengthOf(value), value]));
  if (file.length <= batchUploadBytesMax) return file;
  throw invalid(
    `the request takes ${file.length} bytes, but at most ${batchUploadBytesMax} fit (batch_upload_bytes_max)`,
  );
}

function lengthOf({ length }: Uint8Array): Uint8Array {
  const w = new Writer();
  w.u32(length);
  return w.finish();
}

/** Sends a request, after uploading its items if it turns out not to fit. The usual one is thus encoded only once. */
export async function sendBulk<Q, A>(
  engine: Engine,
  bulk: Bulk<Q>,
  request: Q,
  signal: AbortSignal | undefined,
  send: (request: Q) => Promise<A>,
): Promise<A> {
  try {
    return await send(request);
  } catch (error) {
    const file = error instanceof FitzError && error.code === 'config.invalid' && pack(bulk, request);
    if (!file) throw error;
    // The request that names the upload has no items, so nothing else checks what they need.
    const needs = needsOf(bulk.op, request);
    engine.require(needs);
    const { id } = await upload(engine, bulk.route(request), file, signal, 'body');
    engine.require(needs); // the session may have changed
    return await send(bulk.naming(request, id));
  }
}
