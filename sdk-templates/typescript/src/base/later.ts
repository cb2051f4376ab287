// Later fields of list items. They travel after the list in a carrier, whose elements name their item by its index.

import type { Reader } from './codec.js';

interface Indexed {
  readonly index: number;
}

/** Returns one element for each item that has any of the fields that `pick` returns, or undefined if none has. */
export function carry<T, L extends object>(items: readonly T[], pick: (item: T) => L): (L & Indexed)[] | undefined {
  const carrier: (L & Indexed)[] = [];
  for (const [index, item] of items.entries()) {
    const later = pick(item);
    if (hasValue(later)) carrier.push({ index, ...later });
  }
  return carrier.length > 0 ? carrier : undefined;
}

/** It runs for every item of every batch, so it allocates nothing. */
function hasValue<L extends object>(fields: L): boolean {
  for (const name in fields) if (fields[name] !== undefined && Object.hasOwn(fields, name)) return true;
  return false;
}

/**
 * Puts the elements of the carrier that was read last into their items. `join` returns undefined if an element has a
 * field that its item lacks. That, and an index that is out of order or beyond the list, is out of range.
 */
export function merge<T, L extends Indexed>(
  r: Reader,
  items: T[],
  carrier: readonly L[] | undefined,
  join: (item: T, later: L) => NoInfer<T> | undefined,
): void {
  let previous = -1;
  for (const later of carrier ?? []) {
    const item = later.index > previous ? items[later.index] : undefined;
    const joined = item === undefined ? undefined : join(item, later);
    if (joined === undefined) return r.outOfRange(previous + 1, items.length - 1);
    items[later.index] = joined;
    previous = later.index;
  }
}
