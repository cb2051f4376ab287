/**
 * Keys and values. It is an import of its own, so that a program without them has none of their code.
 *
 * @module
 */

import type { CallOptions, Client } from './client.js';
import { insist, persist, readOnHints } from './durable/requests.js';
import { Sequence } from './durable/sequence.js';
import { type Terms, transact, type WriteOptions } from './durable/transaction.js';
import { checkSubject, failure } from './failures.js';
import { obsViewItemsMax } from './gen/bounds.js';
import {
  type KvBeginReply,
  type KvBeginRequest,
  KvPersistence,
  KvTxMode,
  kvBegin,
  kvCommit,
  kvFeed,
  kvNotify,
  kvRollback,
} from './gen/kv.js';
import { KvMethods } from './gen/kv_methods.js';
import { kvRoutes } from './gen/routes.js';
import { compare, type KvPair, KvTransaction, type Scan, type ScanOptions, scanOf } from './kv/transaction.js';
import type { SubscribeOptions } from './lease.js';
import { checked, copyOf } from './method.js';
import { type NoticeSubscription, notices, subscribe } from './notice/subscription.js';

export type * from './gen/kv_methods.js';
export type { KvClient, KvPair, KvTransaction, ScanOptions, WriteOptions };

/** A key that has another value than before, or none any more. */
export interface KvChange {
  readonly key: Uint8Array;
  /** Empty when the key is deleted. */
  readonly value: Uint8Array;
  readonly deleted: boolean;
}

const hints = { feed: kvFeed, decoders: notices(kvNotify, kvRoutes) };

/** Returns the operations on keys and values of a client. */
export function kv(client: Client): KvClient {
  return new KvClient(client);
}

/**
 * Reads and changes keyspaces, one for each route such as `kv://acme/config/web`. Keys are any bytes, and are ordered
 * by them. Keys and values are copied at once, a text as UTF-8.
 */
class KvClient extends KvMethods {
  readonly #client: Client;

  /** @internal */
  constructor(client: Client) {
    super(client);
    this.#client = client;
  }

  /** Runs fn in a read-only transaction, which sees the keyspace as it was at one moment, and settles as fn does. */
  view<T>(route: string, fn: (tx: KvTransaction) => Promise<T> | T, options: CallOptions = {}): Promise<T> {
    return this.#transact(KvTxMode.readOnly, route, fn, options);
  }

  /**
   * Runs fn in a read-write transaction, commits that unless fn throws, and returns what fn has returned. A route has
   * one such transaction at a time: `update` waits for its turn, at most for the request timeout, and runs fn at most
   * once.
   *
   * After an error with the outcome `unknown`, and after the reason of the signal, the transaction may have been
   * committed. After any other it was not.
   */
  update<T>(route: string, fn: (tx: KvTransaction) => Promise<T> | T, options: WriteOptions = {}): Promise<T> {
    return this.#transact(KvTxMode.readWrite, route, fn, options);
  }

  #transact<T>(
    mode: KvTxMode,
    route: string,
    fn: (tx: KvTransaction) => Promise<T> | T,
    { buffered, signal }: WriteOptions,
  ): Promise<T> {
    const terms: Terms<KvBeginRequest, KvBeginReply> = {
      name: mode === KvTxMode.readOnly ? 'kv.view' : 'kv.update',
      begin: kvBegin,
      request: { route, mode },
      rollback: (session, { tx }) => insist(session, kvRollback, { tx, route }),
    };
    const ext = { persistence: buffered ? KvPersistence.buffered : KvPersistence.sync };
    return this.#client.operation({ name: terms.name, domain: kvBegin.domain }, route, () =>
      transact(this.#client, terms, signal, async (transaction, { tx }) => {
        const result = await fn(new KvTransaction(transaction, tx));
        if (mode === KvTxMode.readOnly) await transaction.confirm();
        else await transaction.commit(kvCommit, { tx, route, ext });
        return result;
      }),
    );
  }

  /** Is `get` of a transaction in a `view` of its own. */
  async get(route: string, key: Uint8Array | string, options: CallOptions = {}): Promise<Uint8Array | undefined> {
    const own = checked('kv.view', route, () => copyOf(key, 'key'));
    return await this.view(route, (tx) => tx.get(own), options);
  }

  /** Is `put` of a transaction in an `update` of its own. */
  async put(
    route: string,
    key: Uint8Array | string,
    value: Uint8Array | string,
    options: WriteOptions = {},
  ): Promise<void> {
    const pair = pairOf(route, key, value);
    await this.update(route, (tx) => tx.put(...pair), options);
  }

  /** Is `insert` of a transaction in an `update` of its own. */
  async insert(
    route: string,
    key: Uint8Array | string,
    value: Uint8Array | string,
    options: WriteOptions = {},
  ): Promise<void> {
    const pair = pairOf(route, key, value);
    await this.update(route, (tx) => tx.insert(...pair), options);
  }

  /** Is `delete` of a transaction in an `update` of its own. */
  async delete(route: string, key: Uint8Array | string, options: WriteOptions = {}): Promise<void> {
    const own = checked('kv.update', route, () => copyOf(key, 'key'));
    await this.update(route, (tx) => tx.delete(own), options);
  }

  /**
   * Is `scan` of a transaction in a `view` of its own: what others write meanwhile is not seen. The view lasts from the
   * first read until the loop ends or is left, at most for kv_tx_age_ms.
   */
  scan(route: string, options: ScanOptions = {}): AsyncIterableIterator<KvPair> {
    return new Sequence(options.signal, (emit, signal) => {
      const scan = checked('kv.view', route, () => scanOf(options));
      return this.view(route, (tx) => tx.each(scan, emit), { signal });
    });
  }

  /**
   * Yields a hint with the route for every commit to a keyspace that matches a pattern such as `kv://acme/config/*`.
   * The subscription is restored and has gaps, like one to notices.
   */
  watch(pattern: string, options: SubscribeOptions = {}): Promise<NoticeSubscription> {
    return subscribe(this.#client, hints, pattern, options);
  }

  /**
   * Yields the keys of a route that have a prefix: first all of them, then after a commit those that differ, in the
   * order of keys. Commits that follow each other closely may come as one. It begins with the first read, goes on over
   * reconnects and restarts, and ends only with an error or when it is left.
   *
   * It reads the whole prefix for every change and keeps it in memory, at most obs_view_items_max keys.
   */
  watchPrefix(
    route: string,
    prefix: Uint8Array | string,
    options: CallOptions = {},
  ): AsyncIterableIterator<KvChange[]> {
    return new Sequence(options.signal, (emit, signal) => {
      const scan = checked('kv.subscribe', route, () => {
        checkSubject(kvBegin, route);
        return scanOf({ prefix });
      });
      let before: readonly KvPair[] | undefined;
      return readOnHints(this.#client, hints, route, signal, async () => {
        const now = await persist(this.#client, signal, () => this.#load(route, scan, signal));
        const changes = differences(before ?? [], now);
        const same = before !== undefined && changes.length === 0;
        before = now;
        return same || emit(changes);
      });
    });
  }

  async #load(route: string, scan: Scan, signal: AbortSignal): Promise<KvPair[]> {
    const pairs: KvPair[] = [];
    const keep = async (pair: KvPair): Promise<boolean> => {
      if (pairs.push(pair) > obsViewItemsMax) throw failure('obs.view_too_large', 'the prefix has too many keys');
      return true;
    };
    await this.view(route, (tx) => tx.each(scan, keep), { signal });
    return pairs;
  }
}

function pairOf(route: string, key: Uint8Array | string, value: Uint8Array | string): [Uint8Array, Uint8Array] {
  return checked('kv.update', route, () => [copyOf(key, 'key'), copyOf(value, 'value')]);
}

/** Compares two lists in the order of keys. What it returns shares no memory with the later one. */
function differences(before: readonly KvPair[], now: readonly KvPair[]): KvChange[] {
  const changes: KvChange[] = [];
  for (let i = 0, j = 0; i < before.length || j < now.length; ) {
    const [old, pair] = [before[i], now[j]];
    const order = old === undefined ? 1 : pair === undefined ? -1 : compare(old.key, pair.key);
    if (old !== undefined && order < 0) {
      changes.push({ key: old.key, value: new Uint8Array(), deleted: true });
    } else if (pair !== undefined && (old === undefined || order > 0 || compare(old.value, pair.value) !== 0)) {
      changes.push({ key: pair.key.slice(), value: pair.value.slice(), deleted: false });
    }
    if (order <= 0) i++;
    if (order >= 0) j++;
  }
  return changes;
}
