import { failure } from '../base/failures.js';
import { obsViewItemsMax } from '../gen/bounds.js';
import type { Attachment } from '../transfer/attachment.js';
import { compare, type KvPair } from './transaction.js';

/** A key that has another value than before, or none any more. */
export interface KvChange {
  readonly key: Uint8Array;
  /** The value. It is empty if the key is deleted. */
  readonly value: Uint8Array;
  readonly deleted: boolean;
  /** The payload that was stored with the value, if any. */
  readonly attachment?: Attachment | undefined;
}

export function checkViewSize(keys: number): void {
  if (keys > obsViewItemsMax) throw failure('obs.view_too_large', 'the prefix has too many keys');
}

/** Returns a string with one character for each byte, by which a Map finds a key. */
function nameOf(key: Uint8Array): string {
  return Reflect.apply(String.fromCharCode, undefined, key);
}

function differs(a: KvPair, b: KvPair): boolean {
  return a.attachment?.id !== b.attachment?.id || compare(a.value, b.value) !== 0;
}

/** Copies a pair, which may be a small part of a large reply. */
function copy(pair: KvPair): KvPair {
  return { ...pair, key: pair.key.slice(), value: pair.value.slice() };
}

/** The keys of a watched prefix. The differences that it returns are in key order, and share no memory with it. */
export class View {
  readonly #pairs: Map<string, KvPair> = new Map();
  readonly #staged: Map<string, { readonly key: Uint8Array; readonly pair?: KvPair }> = new Map(); // no pair: absent

  /**
   * Sets some keys and removes others, at a cost that does not depend on the size of the view. A page with `more` may
   * end within a transaction, so it takes effect only with the last page, and a later page wins.
   */
  apply(pairs: readonly KvPair[], removed: readonly Uint8Array[], more = false): KvChange[] {
    for (const key of removed) this.#staged.set(nameOf(key), { key });
    for (const pair of pairs) this.#staged.set(nameOf(pair.key), { key: pair.key, pair });
    if (more) return [];
    const changes: KvChange[] = [];
    for (const [name, { key, pair }] of this.#staged) {
      const old = this.#pairs.get(name);
      if (pair === undefined) {
        if (this.#pairs.delete(name)) changes.push({ key: key.slice(), value: new Uint8Array(), deleted: true });
      } else if (old === undefined || differs(old, pair)) {
        this.#pairs.set(name, copy(pair));
        changes.push({ ...copy(pair), deleted: false });
      }
    }
    this.#staged.clear();
    checkViewSize(this.#pairs.size);
    return changes.sort((a, b) => compare(a.key, b.key));
  }

  /** Whether the staged pages hold more keys than a view may, so that a scan needs less memory. */
  get isOverfull(): boolean {
    return this.#staged.size > obsViewItemsMax;
  }

  /** Makes the view equal to a scan, which is newer than the staged pages. */
  replace(pairs: readonly KvPair[]): KvChange[] {
    this.#staged.clear();
    const present = new Set(pairs.map(({ key }) => nameOf(key)));
    const removed: Uint8Array[] = [];
    for (const [name, { key }] of this.#pairs) if (!present.has(name)) removed.push(key);
    return this.apply(pairs, removed);
  }
}
