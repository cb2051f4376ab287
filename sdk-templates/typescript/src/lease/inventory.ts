import { violation } from '../base/failures.js';
import type { LeaseEntry } from './list.js';

/** A lease of an inventory, and when the broker had sent it. */
export interface Item {
  readonly entry: LeaseEntry;
  readonly seen: number;
}

/** Leases in segment order. */
export type Items = readonly Item[];

/** Returns a lease with the time that is left at an instant. */
export function aged({ entry, seen }: Item, now: number): LeaseEntry {
  return { ...entry, remainingMs: Math.max(entry.remainingMs - Math.max(now - seen, 0), 0) };
}

/** Whether two leases are one acquisition. */
export function sameHolding({ entry: a }: Item, { entry: b }: Item): boolean {
  return (
    a.holderIncarnation === b.holderIncarnation &&
    a.ownerId === b.ownerId &&
    a.acquiredAt.getTime() === b.acquiredAt.getTime()
  );
}

/** Puts leases into segment order. Each route comes once. */
export function sorted(items: Item[]): Item[] {
  items.sort((a, b) => compareRoutes(a.entry.route, b.entry.route));
  items.forEach((item, i) => {
    if (item.entry.route === items[i + 1]?.entry.route) throw violation('a listing with a route twice');
  });
  return items;
}

/**
 * Orders routes segment by segment, each by its bytes. No segment holds a slash, so that it is enough that a slash comes
 * before every other character.
 */
export function compareRoutes(a: string, b: string): number {
  const length = Math.min(a.length, b.length);
  for (let i = 0; i < length; i++) {
    const x = a.charCodeAt(i);
    const y = b.charCodeAt(i);
    if (x !== y) return rank(x) - rank(y);
  }
  return a.length - b.length;
}

const slash = '/'.charCodeAt(0);

/** Orders units of UTF-16 as the bytes of UTF-8: surrogates, of which larger characters are made, come last. */
function rank(unit: number): number {
  if (unit === slash) return -1;
  return unit >= 0xd800 && unit < 0xe000 ? unit + 0x10000 : unit;
}

/** Returns the place of a route, or the bitwise complement of the place that it would have. */
export function find(items: Items, route: string): number {
  let low = 0;
  let high = items.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    const order = compareRoutes((items[middle] as Item).entry.route, route);
    if (order === 0) return middle;
    if (order < 0) low = middle + 1;
    else high = middle;
  }
  return ~low;
}

/** Yields the routes that two sets do not have in common, in segment order, with their leases. */
export function* differences(x: Items, y: Items): Generator<[before: Item | undefined, after: Item | undefined]> {
  for (let i = 0, j = 0; i < x.length || j < y.length; ) {
    let before = x[i];
    let after = y[j];
    const order =
      before === undefined ? 1 : after === undefined ? -1 : compareRoutes(before.entry.route, after.entry.route);
    if (order > 0) before = undefined;
    else i++;
    if (order < 0) after = undefined;
    else j++;
    if (before !== after) yield [before, after];
  }
}

/**
 * An immutable view of the leases that match a selector, in segment order. It is advisory and can be stale at any time:
 * ownership is decided only by acquire, extend and release.
 */
export class Inventory implements Iterable<LeaseEntry> {
  /** Grows by 1 with every change of any lease. */
  readonly version: number;
  /** Identity of the broker process that was listed. */
  readonly brokerLifetime: string;
  /** When the inventory was taken, by the wall clock. */
  readonly takenAt: Date;
  /** Something may have changed since that was not seen. */
  readonly stale: boolean;
  readonly #items: Items;
  readonly #now: number;

  /** @internal */
  constructor(
    items: Items,
    now: number,
    about: Readonly<Pick<Inventory, 'version' | 'brokerLifetime' | 'takenAt' | 'stale'>>,
  ) {
    this.#items = items;
    this.#now = now;
    this.version = about.version;
    this.brokerLifetime = about.brokerLifetime;
    this.takenAt = about.takenAt;
    this.stale = about.stale;
  }

  /** How many leases there are. */
  get size(): number {
    return this.#items.length;
  }

  /** Returns the lease of a route, undefined when it was not held. */
  get(route: string): LeaseEntry | undefined {
    const item = this.#items[find(this.#items, route)];
    return item && aged(item, this.#now);
  }

  /** Yields the leases. Remaining times are those at `takenAt`. */
  *[Symbol.iterator](): Generator<LeaseEntry, undefined> {
    for (const item of this.#items) yield aged(item, this.#now);
  }
}
