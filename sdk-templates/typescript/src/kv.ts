/**
 * Keys and values. It is an import of its own, so that a program without them has none of their code.
 *
 * @module
 */

import type { Client } from './client.js';
import { KvClient } from './kv/client.js';

export type { WriteOptions } from './durable/transaction.js';
export type * from './gen/kv_methods.js';
export type { SetOptions } from './kv/client.js';
export type { KvEntry } from './kv/entry.js';
export type { HeldKey } from './kv/held.js';
export type { HoldOptions } from './kv/hold.js';
export type { KvPair, KvTransaction, ScanOptions } from './kv/transaction.js';
export type { KvChange } from './kv/view.js';
export type { KvClient };

/** Returns the operations on keys and values of a client. */
export function kv(client: Client): KvClient {
  return new KvClient(client.engine);
}
