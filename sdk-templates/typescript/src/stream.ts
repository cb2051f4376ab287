/**
 * Logs of records. It is an import of its own, so that a program without streams has none of their code.
 *
 * @module
 */

import type { Client } from './client.js';
import { StreamClient } from './stream/client.js';

export type { ReadOptions, StreamConsumeOptions, WriteOptions } from './gen/options.js';
export type * from './gen/stream_methods.js';
export type { StreamEntry } from './stream/append.js';
export type { StreamInfo, StreamWriter } from './stream/client.js';
export type { StreamReader, StreamRecord } from './stream/reader.js';
export type { StreamClient };

/** Returns the operations on streams of a client. */
export function stream(client: Client): StreamClient {
  return new StreamClient(client.engine);
}
