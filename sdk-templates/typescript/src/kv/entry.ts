// The entry of a key, whose value may be large or have an attachment.

import { textBytes } from '../base/codec.js';
import type { OneWay } from '../base/operation.js';
import { stringifiable } from '../base/stringify.js';
import type { Engine } from '../core/engine.js';
import { decodeInstant } from '../core/method.js';
import { encode } from '../core/session.js';
import { kvValueBytesMax } from '../gen/bounds.js';
import type { Attachment } from '../transfer/attachment.js';
import { attachmentOf, bodyOf, type Files, type Item, mayNeedFiles, uploadLargeBodies } from '../transfer/bodies.js';

/** The value of a key with its version. */
export interface KvEntry {
  readonly value: Uint8Array;
  /** It changes with every write of the key and never repeats, also after a delete. It is never 0. */
  readonly version: bigint;
  /** When the key expires, by the broker's clock. It is undefined for a key without a time to live. */
  readonly expiresAt: Date | undefined;
  /** The payload that was stored with the value, if any. */
  readonly attachment?: Attachment | undefined;
}

/** Returns an item of a reply as an entry, and fetches its value if that is large. */
export async function entryOf(
  engine: Engine,
  route: string,
  { value, version, expiresAt }: Pick<KvEntry, 'value' | 'version'> & { readonly expiresAt: bigint | undefined },
  files: Files,
  index: number,
  signal: AbortSignal | undefined,
): Promise<KvEntry> {
  return stringifiable(engine, {
    version,
    value: await bodyOf(engine, route, value, files, signal, index),
    expiresAt: expiresAt ? decodeInstant(expiresAt) : undefined,
    ...attachmentOf(engine, files, index),
  });
}

interface Pair {
  readonly route: string;
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

export function itemOf({ route, key, value }: Pair, attachment: Attachment | undefined): Item {
  return { route, body: value, inlineMax: kvValueBytesMax - textBytes(route) - key.length, attachment };
}

/** Is `uploadLargeBodies` for a request that writes one key. */
export function uploadLargeValue<Q extends Pair>(
  engine: Engine,
  op: OneWay<Q>,
  request: Q,
  attachment: Attachment | undefined,
  signal: AbortSignal | undefined,
): Q | Promise<Q> {
  if (!mayNeedFiles(request.value, attachment)) return request;
  return uploadLargeBodies<Q>(
    engine,
    {
      items: [itemOf(request, attachment)],
      build: ([value], files) => ({ ...request, value, files }),
      check: (built) => encode(op, built),
    },
    signal,
  );
}
