/**
 * Keys and values. It is an import of its own, so that a program without them has none of their code.
 *
 * @module
 */

import type { Client } from './client.js';
import { KvClient } from './kv/client.js';

export type * from './gen/kv_methods.js';
export type { HoldOptions, ScanOptions, SetOptions, WriteOptions } from './gen/options.js';
export type { KvEntry } from './kv/entry.js';
export type { HeldKey } from './kv/held.js';
export type { KvPair, KvTransaction } from './kv/transaction.js';
export type { KvChange } from './kv/view.js';
export type { KvClient };

/** Returns the operations on keys and values of a client. */
export function kv(client: Client): KvClient {
  return new KvClient(client.engine);
}
