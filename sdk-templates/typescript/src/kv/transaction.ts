import { failure, violation } from '../base/failures.js';
import { type Emit, Sequence } from '../base/sequence.js';
import { checked, copyOf } from '../core/method.js';
import type { CallOptions } from '../core/options.js';
import { checkOptions, signalOf } from '../core/unknown.js';
import type { Prepare, Transaction } from '../durable/transaction.js';
import {
  type KvPutRequest,
  type KvScanRequest,
  kvDelete,
  kvDeleteRange,
  kvGet,
  kvInsert,
  kvPut,
  kvScan,
} from '../gen/kv.js';
import { checkScanOptions, type ScanOptions, scanOptionNames } from '../gen/options.js';
import { Capability } from '../gen/session.js';
import { type Attachment, checkAttachment } from '../transfer/attachment.js';
import { attachmentOf, bodyFileOf, type Files, fetchBody } from '../transfer/bodies.js';
import { uploadLargeValue } from './entry.js';
import { ttlOf } from './ttl.js';

/** A key with its value. */
export interface KvPair {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  /** The payload that was stored with the value, if any. */
  readonly attachment?: Attachment | undefined;
}

/** Orders keys by their bytes. */
export function compare(a: Uint8Array, b: Uint8Array): number {
  const at = a.findIndex((byte, i) => byte !== b[i]);
  return at < 0 ? a.length - b.length : (a[at] as number) - (b[at] ?? -1);
}

/** The first page of a scan, and its lowest key. */
export interface Scan {
  readonly first: Omit<KvScanRequest, 'tx' | 'route'>;
  readonly low: Uint8Array;
}

/** Reads the options of a scan (K-33). */
export function scanOf(options: ScanOptions): Scan {
  const { prefix, start, end, reverse, pageSize } = checkScanOptions(options);
  const limit = pageSize || undefined;
  const low = compare(start, prefix) > 0 ? start : prefix;
  const [high] = [end, behind(prefix)].filter(({ length }) => length > 0).sort(compare);
  // In reverse the wire's end would leave out low itself.
  if (reverse) return { low, first: { reverse, limit, start: high, startExclusive: high && true } };
  return { low, first: { reverse, limit, start: low.length > 0 ? low : undefined, end: high } };
}

/** Returns the first key behind all that have a prefix, or the empty one when there is none. */
function behind(prefix: Uint8Array): Uint8Array {
  let last = prefix.length - 1;
  while (prefix[last] === 0xff) last--;
  return prefix.slice(0, last + 1).map((byte, i) => (i === last ? byte + 1 : byte));
}

/**
 * A transaction while its function runs. Its operations run in the order of their calls, and are also cancelled by the
 * signal of the transaction. Keys and values are copied at once, a string as UTF-8.
 *
 * `put`, `delete` and `deleteRange` return when the request is sent, so that many of them cost one round trip. When a
 * write fails, the operations after it and the transaction fail with its error, and nothing is committed.
 */
export class KvTransaction {
  readonly #transaction: Transaction;
  readonly #id: { readonly tx: bigint; readonly route: string };

  /** @internal */
  constructor(transaction: Transaction, tx: bigint) {
    this.#transaction = transaction;
    this.#id = { tx, route: transaction.route };
  }

  #key(key: Uint8Array | string) {
    return { ...this.#id, key: copyOf(key, 'key') };
  }

  #pair(key: Uint8Array | string, value: Uint8Array | string) {
    return { ...this.#key(key), value: copyOf(value, 'value') };
  }

  #expiringPair(key: Uint8Array | string, value: Uint8Array | string, ttlMs: number) {
    return { ...this.#pair(key, value), ttl: ttlOf(ttlMs) };
  }

  #stowing(attachment?: Attachment): Prepare<KvPutRequest> {
    return (request, signal) => uploadLargeValue(this.#transaction.session.engine, kvPut, request, attachment, signal);
  }

  /** Returns a value of a reply, and fetches it if it is large. */
  async #value(inline: Uint8Array, files: Files, index: number, signal: AbortSignal | undefined): Promise<Uint8Array> {
    const file = bodyFileOf(files, index);
    if (file === undefined) return inline;
    const { session, route } = this.#transaction;
    return await this.#transaction.during(signal, (either) => fetchBody(session.engine, route, file, either));
  }

  /** Returns the value of a key, or undefined when the key is absent. */
  async get(key: Uint8Array | string, options: CallOptions = {}): Promise<Uint8Array | undefined> {
    const signal = signalOf(options);
    const { value, files } = await this.#transaction.read(kvGet, () => this.#key(key), signal);
    return value && (await this.#value(value, files, 0, signal));
  }

  /** Returns the attachment of a key, or undefined when the key is absent or has none. It fetches no large value. */
  async attachment(key: Uint8Array | string, options: CallOptions = {}): Promise<Attachment | undefined> {
    const signal = signalOf(options);
    const { files } = await this.#transaction.read(kvGet, () => this.#key(key), signal);
    return attachmentOf(this.#transaction.session.engine, files)?.attachment;
  }

  /** Sets the value of a key. */
  async put(key: Uint8Array | string, value: Uint8Array | string, options: CallOptions = {}): Promise<void> {
    const signal = signalOf(options);
    await this.#transaction.write(kvPut, () => this.#pair(key, value), signal, this.#stowing());
  }

  /**
   * Works like `put` for a key that expires `ttlMs` after the commit, rounded up to milliseconds. Zero means forever.
   */
  async putWithTtl(
    key: Uint8Array | string,
    value: Uint8Array | string,
    ttlMs: number,
    options: CallOptions = {},
  ): Promise<void> {
    const signal = signalOf(options);
    await this.#transaction.write(kvPut, () => this.#expiringPair(key, value, ttlMs), signal, this.#stowing());
  }

  /** Works like `put` with a payload from `client.upload`. */
  async putAttachment(
    key: Uint8Array | string,
    value: Uint8Array | string,
    attachment: Attachment,
    options: CallOptions = {},
  ): Promise<void> {
    const signal = signalOf(options);
    const pair = () => {
      checkAttachment(attachment);
      return this.#pair(key, value);
    };
    await this.#transaction.write(kvPut, pair, signal, this.#stowing(attachment));
  }

  /**
   * Sets the value of a key that is absent. Otherwise it rejects with `kv.key_exists`, and the transaction continues.
   */
  async insert(key: Uint8Array | string, value: Uint8Array | string, options: CallOptions = {}): Promise<void> {
    const signal = signalOf(options);
    await this.#transaction.tryWrite(kvInsert, () => this.#pair(key, value), 'kv.key_exists', signal, this.#stowing());
  }

  /**
   * Works like `insert` for a key that expires `ttlMs` after the commit, rounded up to milliseconds. Zero means
   * forever.
   */
  async insertWithTtl(
    key: Uint8Array | string,
    value: Uint8Array | string,
    ttlMs: number,
    options: CallOptions = {},
  ): Promise<void> {
    const signal = signalOf(options);
    const pair = () => this.#expiringPair(key, value, ttlMs);
    await this.#transaction.tryWrite(kvInsert, pair, 'kv.key_exists', signal, this.#stowing());
  }

  /** Removes a key, if it is present. */
  async delete(key: Uint8Array | string, options: CallOptions = {}): Promise<void> {
    const signal = signalOf(options);
    await this.#transaction.write(kvDelete, () => this.#key(key), signal);
  }

  /** Removes the keys from `start` on and below `end`. The broker rejects a start that is not below the end. */
  async deleteRange(start: Uint8Array | string, end: Uint8Array | string, options: CallOptions = {}): Promise<void> {
    const signal = signalOf(options);
    const range = () => ({ ...this.#id, start: copyOf(start, 'start'), end: copyOf(end, 'end') });
    await this.#transaction.write(kvDeleteRange, range, signal);
  }

  /** Yields pairs, and asks for them page by page. The options are read with the first pair. */
  scan(options: ScanOptions = {}): AsyncIterableIterator<KvPair> {
    checkOptions(options, scanOptionNames);
    const { name, route } = this.#transaction;
    return new Sequence(options.signal, (emit, signal) => {
      const scan = checked(name, route, () => scanOf(options));
      return this.each(scan, emit, signal);
    });
  }

  /** Emits the pairs of all pages (K-33). @internal */
  async each({ first, low }: Scan, emit: Emit<KvPair>, signal?: AbortSignal): Promise<void> {
    const transaction = this.#transaction;
    if (!transaction.session.offers(Capability.kvScanExclusive)) {
      throw transaction.rejected(failure('conn.unsupported', 'the broker cannot resume a scan after a key'));
    }
    for (let page = { ...this.#id, ...first }; ; ) {
      const { pairs, hasMore, files } = await transaction.read(kvScan, () => page, signal);
      page = { ...page, start: pairs.at(-1)?.key.slice(), startExclusive: true }; // the reader may change its keys
      for (const [i, pair] of pairs.entries()) {
        if (compare(pair.key, low) < 0) return;
        const value = files === undefined ? pair.value : await this.#value(pair.value, files, i, signal);
        if (!(await emit({ key: pair.key, value, ...attachmentOf(transaction.session.engine, files, i) }))) return;
      }
      if (!hasMore) return;
      if (pairs.length === 0) throw transaction.rejected(violation('an empty page that is not the last'));
    }
  }
}
