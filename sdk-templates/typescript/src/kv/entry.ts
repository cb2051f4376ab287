// Values that are large or have an attachment.

import { textBytes } from '../base/codec.js';
import type { OneWay } from '../base/operation.js';
import type { Engine } from '../core/engine.js';
import { encode } from '../core/session.js';
import { kvValueBytesMax } from '../gen/bounds.js';
import type { Attachment } from '../transfer/attachment.js';
import { type Item, mayNeedFiles, uploadLargeBodies } from '../transfer/bodies.js';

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
