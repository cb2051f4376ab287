import { checkSubject } from '../base/failures.js';
import { type Emit, Sequence } from '../base/sequence.js';
import type { Engine } from '../core/engine.js';
import { bigintOf, checked, copyOf } from '../core/method.js';
import type { CallOptions } from '../core/options.js';
import { insist } from '../core/requests.js';
import { waitOf } from '../core/session.js';
import { type NoticeSubscription, notices, subscribe } from '../core/subscription.js';
import { checkOptions, signalOf } from '../core/unknown.js';
import { type Terms, transact } from '../durable/transaction.js';
import { writeOnce } from '../durable/writing.js';
import {
  type KvBeginReply,
  type KvBeginRequest,
  KvPersistence,
  KvTxMode,
  KvVerb,
  type KvWriteRequest,
  kvBegin,
  kvBeginWait,
  kvCommit,
  kvFeed,
  kvNotify,
  kvRead,
  kvRollback,
  kvWrite,
} from '../gen/kv.js';
import { KvMethods } from '../gen/kv_methods.js';
import type { OperationName } from '../gen/names.js';
import {
  checkSetOptions,
  type HoldOptions,
  holdOptionNames,
  type ScanOptions,
  type SetOptions,
  type SubscribeOptions,
  scanOptionNames,
  setOptionNames,
  subscribeOptionNames,
  type WriteOptions,
  writeOptionNames,
} from '../gen/options.js';
import { kvRoutes } from '../gen/routes.js';
import { checkNoAttachment } from '../transfer/attachment.js';
import { whenUploaded } from '../transfer/bodies.js';
import { entryOf, type KvEntry, uploadLargeValue } from './entry.js';
import type { HeldKey } from './held.js';
import { hold } from './hold.js';
import { getMany } from './many.js';
import { type KvPair, KvTransaction, scanOf } from './transaction.js';
import { ttlOf } from './ttl.js';
import type { KvChange } from './view.js';
import { PrefixWatch } from './watch.js';

const hints = { feed: kvFeed, decoders: notices(kvNotify, kvRoutes) };

/** What a WRITE does to its key. */
type Change = Pick<KvWriteRequest, 'verb' | 'value' | 'ttl' | 'ifVersion'>;

const removal: Change = { verb: KvVerb.remove, value: new Uint8Array() };

/** READ under the name that errors and spans have for it. */
const read: typeof kvRead = { ...kvRead, name: 'kv.get' satisfies OperationName };

/**
 * Reads and changes keyspaces, one for each route such as `kv://acme/config/web`. Keys are any bytes, and are ordered
 * by them. Keys and values are copied at once, a string as UTF-8. A value has at most `bodyMax` bytes.
 */
export class KvClient extends KvMethods {
  readonly #engine: Engine;

  /** @internal */
  constructor(engine: Engine) {
    super(engine);
    this.#engine = engine;
  }

  /** Runs fn in a read-only transaction, which sees the keyspace as it was at one moment, and settles as fn does. */
  async view<T>(route: string, fn: (tx: KvTransaction) => Promise<T> | T, options: CallOptions = {}): Promise<T> {
    checkOptions(options, ['signal']);
    return await this.#view(route, fn, options, false);
  }

  #view<T>(
    route: string,
    fn: (tx: KvTransaction) => Promise<T> | T,
    options: CallOptions,
    background: boolean,
  ): Promise<T> {
    const request: KvBeginRequest = { route, mode: KvTxMode.readOnly };
    return this.#transact({ name: 'kv.view', begin: kvBegin, request }, route, fn, options, background);
  }

  /**
   * Runs fn in a read-write transaction, commits that unless fn throws, and returns what fn has returned. A route has
   * one such transaction at a time: `update` waits for earlier ones, at most for the request timeout, and runs fn at
   * most once.
   *
   * After an error with the outcome `unknown`, and after the reason of the signal, the transaction may have been
   * committed. After any other it was not.
   */
  async update<T>(route: string, fn: (tx: KvTransaction) => Promise<T> | T, options: WriteOptions = {}): Promise<T> {
    checkOptions(options, writeOptionNames);
    const wait = waitOf(this.#engine);
    const opening = { name: 'kv.update', begin: kvBeginWait, request: { route, wait } } as const;
    return await this.#transact(opening, route, fn, options);
  }

  #transact<Q, T>(
    opening: Omit<Terms<Q, KvBeginReply>, 'rollback'>,
    route: string,
    fn: (tx: KvTransaction) => Promise<T> | T,
    options: WriteOptions,
    background = false,
  ): Promise<T> {
    const { buffered, signal } = options;
    const terms: Terms<Q, KvBeginReply> = {
      ...opening,
      rollback: (session, { tx }) => insist(session, kvRollback, { tx, route }),
    };
    const ext = { persistence: buffered ? KvPersistence.buffered : KvPersistence.sync };
    const run = (): Promise<T> => {
      checkNoAttachment(options);
      return transact(this.#engine, terms, signal, async (transaction, { tx }) => {
        const result = await fn(new KvTransaction(transaction, tx));
        if (terms.name === 'kv.view') await transaction.confirm();
        else await transaction.commit(kvCommit, { tx, route, ext });
        return result;
      });
    };
    return this.#engine.operation({ name: terms.name, domain: kvBegin.domain }, route, run, background);
  }

  /** Returns the value of a key, or undefined when the key is absent or has expired. */
  async get(route: string, key: Uint8Array | string, options: CallOptions = {}): Promise<Uint8Array | undefined> {
    return (await this.getEntry(route, key, options))?.value;
  }

  /** Works like `get` with the key's version and expiry. */
  async getEntry(route: string, key: Uint8Array | string, options: CallOptions = {}): Promise<KvEntry | undefined> {
    const signal = signalOf(options);
    const engine = this.#engine;
    return await engine.operation(read, route, async () => {
      const { row, expiresAt, files } = await engine.exchange(read, { route, key: copyOf(key, 'key') }, signal);
      return row && (await entryOf(engine, route, { ...row, expiresAt }, files, 0, signal));
    });
  }

  /**
   * Works like `getEntry` for any number of keys, all as they were at one moment. The result has one item for each key.
   */
  async getMany(
    route: string,
    keys: readonly (Uint8Array | string)[],
    options: CallOptions = {},
  ): Promise<(KvEntry | undefined)[]> {
    return await getMany(this.#engine, route, keys, signalOf(options));
  }

  /**
   * Waits until a key is absent, inserts it, and keeps it alive until it is released or the client is closed. Use it to
   * elect a leader or to announce a service. If this process dies, the broker deletes the key after `ttlMs`, which is
   * from 1 s to an hour (kv_hold_ms_max). The key outlasts reconnects, restarts and failovers that are shorter than its
   * remaining time. Any write of the key but the handle's `setValue` ends the hold. Key and value must fit one record of
   * 64 KiB. It rejects with `kv.busy` if the broker gives no other answer for the request timeout. The signal cancels
   * the wait, and has no effect once the key is held.
   *
   * A page in the background may get its timers only once a minute, so there a ttl below 3 minutes is invalid.
   * Use a Worker, or set `allowThrottledRenewal`.
   */
  async hold(
    route: string,
    key: Uint8Array | string,
    value: Uint8Array | string,
    ttlMs: number,
    options: HoldOptions = {},
  ): Promise<HeldKey> {
    checkOptions(options, holdOptionNames);
    return await hold(this.#engine, route, key, value, ttlMs, options);
  }

  /**
   * Sets the value of a key, and clears its time to live. Like every write, it waits for an open `update` of the route,
   * at most for the request timeout.
   *
   * After an error with the outcome `unknown`, and after the reason of the signal, the write may have been applied.
   */
  async put(
    route: string,
    key: Uint8Array | string,
    value: Uint8Array | string,
    options: WriteOptions = {},
  ): Promise<void> {
    checkOptions(options, writeOptionNames);
    await this.#write('kv.put', route, key, options, () => ({ verb: KvVerb.put, value: copyOf(value, 'value') }));
  }

  /**
   * Works like `put` with a time to live or a condition, and returns the key's new version. It rejects with
   * `kv.version_conflict` if the condition does not hold.
   */
  async set(
    route: string,
    key: Uint8Array | string,
    value: Uint8Array | string,
    options: SetOptions = {},
  ): Promise<bigint> {
    checkOptions(options, setOptionNames);
    return await this.#write('kv.put', route, key, options, () => {
      const { ttlMs, ifVersion } = checkSetOptions(options);
      return { verb: KvVerb.put, value: copyOf(value, 'value'), ttl: ttlOf(ttlMs), ifVersion };
    });
  }

  /** Works like `put` for a key that is absent. Otherwise it rejects with `kv.key_exists`. */
  async insert(
    route: string,
    key: Uint8Array | string,
    value: Uint8Array | string,
    options: WriteOptions = {},
  ): Promise<void> {
    checkOptions(options, writeOptionNames);
    await this.#write('kv.insert', route, key, options, () => ({ verb: KvVerb.insert, value: copyOf(value, 'value') }));
  }

  /** Removes a key, if it is present. */
  async delete(route: string, key: Uint8Array | string, options: WriteOptions = {}): Promise<void> {
    checkOptions(options, writeOptionNames);
    await this.#write('kv.delete', route, key, options, () => removal);
  }

  /** Removes a key if it has a version. Otherwise it rejects with `kv.version_conflict`. */
  async deleteIf(route: string, key: Uint8Array | string, version: bigint, options: WriteOptions = {}): Promise<void> {
    checkOptions(options, writeOptionNames);
    await this.#write('kv.delete', route, key, options, () => ({
      ...removal,
      ifVersion: bigintOf('version', version),
    }));
  }

  /** Sends one WRITE, and returns the key's new version. */
  #write(
    name: OperationName,
    route: string,
    key: Uint8Array | string,
    options: WriteOptions,
    change: () => Change,
  ): Promise<bigint> {
    const engine = this.#engine;
    const { buffered, attachment, signal } = options;
    const op = { ...kvWrite, name };
    return engine.operation(op, route, () => {
      const request = { route, key: copyOf(key, 'key'), sync: !buffered, wait: waitOf(engine), ...change() };
      if (request.verb === KvVerb.remove) checkNoAttachment(options);
      return whenUploaded(uploadLargeValue(engine, op, request, attachment, signal), (uploaded) =>
        writeOnce(engine, op, uploaded, signal, (reply) => reply.version),
      );
    });
  }

  /**
   * Works like a transaction's `scan`, in a `view` of its own: what others write meanwhile is not seen. The view lasts
   * from the first read until the loop ends or is left, at most for kv_tx_age_ms.
   */
  scan(route: string, options: ScanOptions = {}): AsyncIterableIterator<KvPair> {
    checkOptions(options, scanOptionNames);
    return new Sequence(options.signal, (emit, signal) => {
      const scan = checked('kv.view', route, () => scanOf(options));
      return this.view(route, (tx) => tx.each(scan, emit), { signal });
    });
  }

  /**
   * Yields a hint with the route for every commit to a keyspace that matches a pattern such as `kv://acme/config/*`.
   * The subscription is restored and has gaps, like one to notices.
   */
  async watch(pattern: string, options: SubscribeOptions = {}): Promise<NoticeSubscription> {
    checkOptions(options, subscribeOptionNames);
    return await subscribe(this.#engine, hints, pattern, options);
  }

  /**
   * Yields the keys of a route that have a prefix: first all of them, then after a commit those that differ, in the
   * order of keys. Commits that follow each other closely may come as one. It begins with the first read, continues
   * across reconnects and restarts, and ends only with an error or when it is left.
   *
   * It keeps the prefix in memory, at most obs_view_items_max keys. A write costs what it has changed; a deleted range
   * costs a scan.
   */
  watchPrefix(
    route: string,
    prefix: Uint8Array | string,
    options: CallOptions = {},
  ): AsyncIterableIterator<KvChange[]> {
    checkOptions(options, ['signal']);
    return new Sequence(options.signal, (emit, signal) => {
      const scan = checked('kv.subscribe', route, () => {
        checkSubject(kvBegin, route);
        return scanOf({ prefix });
      });
      const read = (each: Emit<KvPair>) => this.#view(route, (tx) => tx.each(scan, each), { signal }, true);
      return new PrefixWatch(this.#engine, route, scan.low, read, signal).run(emit);
    });
  }
}
