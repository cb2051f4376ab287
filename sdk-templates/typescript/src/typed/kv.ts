import { quoteKey } from '../base/logging.js';
import { type ResultSource, stringifiable } from '../base/stringify.js';
import type { CallOptions, Client } from '../exports.js';
import {
  type KvChange,
  type KvClient,
  type KvEntry,
  type KvPair,
  kv,
  type ScanOptions,
  type SetOptions,
  type WriteOptions,
} from '../kv.js';
import type { PayloadType, Place } from './codec.js';
import { mapItems } from './flow.js';
import { type Decoded, Payload } from './payload.js';

/** The decoded value of a key, with its version. */
export interface TypedEntry<T> extends Omit<KvEntry, 'value'> {
  readonly value: T;
}

/** A key with its decoded value. */
export interface TypedPair<T> extends Omit<KvPair, 'value'>, Decoded<T> {}

/** A key that has another value than before, or none any more. */
export type TypedChange<T> =
  (TypedPair<T> & { readonly deleted: false }) | (TypedPair<undefined> & { readonly deleted: true });

/** Returns the handle of a keyspace whose values have a type. The default is unchecked JSON. */
export function typedKv<T>(client: Client, route: string, type?: PayloadType<T>): TypedKv<T> {
  return new TypedKv(client, route, type);
}

/** A keyspace with values of type T. */
export class TypedKv<T> {
  readonly route: string;
  readonly #source: ResultSource;
  readonly #kv: KvClient;
  readonly #payload: Payload<T>;

  /** @internal */
  constructor(client: Client, route: string, type: PayloadType<T> | undefined) {
    this.route = route;
    this.#source = client.engine;
    this.#kv = kv(client);
    this.#payload = new Payload(route, type);
  }

  /** Returns the value of a key, or undefined when the key is absent or has expired. */
  async get(key: Uint8Array | string, options: CallOptions = {}): Promise<T | undefined> {
    return (await this.getEntry(key, options))?.value;
  }

  /** Works like `get` with the key's version and expiry. */
  async getEntry(key: Uint8Array | string, options: CallOptions = {}): Promise<TypedEntry<T> | undefined> {
    const entry = await this.#kv.getEntry(this.route, key, options);
    if (entry === undefined) return undefined;
    const value = await this.#payload.decode(entry.value, placeOf('kv.get', key));
    return stringifiable(this.#source, { ...entry, value });
  }

  /** Sets the value of a key, and returns its new version. */
  set(key: Uint8Array | string, value: T, options: SetOptions = {}): Promise<bigint> {
    const own = copyOfKey(key);
    return this.#payload.write(value, { operation: 'kv.put' }, options.signal, (body) =>
      this.#kv.set(this.route, own, body, options),
    );
  }

  /** Removes a key, if it is present. */
  delete(key: Uint8Array | string, options: WriteOptions = {}): Promise<void> {
    return this.#payload.inOrder(copyOfKey(key), options.signal, (own) => this.#kv.delete(this.route, own, options));
  }

  /** Yields the keys in order, as they were at one moment. A pair whose value does not decode has an `error`. */
  scan(options: ScanOptions = {}): AsyncIterableIterator<TypedPair<T>> {
    return mapItems(this.#kv.scan(this.route, options), (pair) =>
      this.#payload.decodeItem(this.#source, pair, pair.value, placeOf('kv.view', pair.key)),
    );
  }

  /** Yields all keys that have a prefix, and then those that change. A value that does not decode has an `error`. */
  watchPrefix(prefix: Uint8Array | string, options: CallOptions = {}): AsyncIterableIterator<TypedChange<T>[]> {
    return mapItems(this.#kv.watchPrefix(this.route, prefix, options), (changes) =>
      Promise.all(changes.map((change) => this.#changeOf(change))),
    );
  }

  async #changeOf(change: KvChange): Promise<TypedChange<T>> {
    if (change.deleted) return { key: change.key, deleted: true, value: undefined, error: undefined };
    const place = placeOf('kv.subscribe', change.key);
    return this.#payload.decodeItem(this.#source, { ...change, deleted: false as const }, change.value, place);
  }

  /** Returns the bytes of a value, for a commit or a transaction. */
  async encode(value: T): Promise<Uint8Array> {
    return this.#payload.encode(value, {});
  }
}

/** A write may wait for its encoding, while the caller reuses the key's memory. */
function copyOfKey(key: Uint8Array | string): Uint8Array | string {
  return key instanceof Uint8Array ? new Uint8Array(key) : key;
}

function placeOf(operation: string, key: Uint8Array | string): Place {
  return { operation, item: `key ${quoteKey(typeof key === 'string' ? new TextEncoder().encode(key) : key)}` };
}
