// The string in which a program stores its place in the streams of a selector (S-67).

import { invalid } from '../base/failures.js';
import { quote } from '../base/logging.js';

/** A reader's place. */
export interface Place {
  /** The identity of the broker's data, if it is known. */
  readonly dataId: bigint | undefined;
  readonly position: bigint;
  /** Removed records below it are skipped, and later ones are an error. Undefined: the first reply decides it. */
  readonly horizon: bigint | undefined;
}

/** Returns a number of 64 bits that is given as a bigint or in decimal, or undefined for anything else. */
function numberOf(given: unknown): bigint | undefined {
  const value = typeof given === 'string' && /^\d{1,20}$/.test(given) ? BigInt(given) : given;
  return typeof value === 'bigint' && BigInt.asUintN(64, value) === value ? value : undefined;
}

/** Returns the place that the options `from` and `dataId` name. */
export function placeOf(from: bigint | string = 0n, dataId: bigint | string = 0n): Place {
  const [position, identity] = [numberOf(from), numberOf(dataId)];
  if (position === undefined || identity === undefined) {
    const name = position === undefined ? 'from' : 'dataId';
    throw invalid(`${name} must be a bigint from 0 to 2^64 - 1 or its decimal string; a cursor is the option cursor`);
  }
  return { dataId: identity || undefined, position, horizon: position > 0n || identity > 0n ? 0n : undefined };
}

/** Reads a cursor of the selector, or a position alone. */
export function parseCursor(text: string, selector: string): Place {
  if (typeof text !== 'string') throw invalid('cursor must be a string');
  if (numberOf(text) !== undefined) return placeOf(text);
  const [, identity, at, owner] = /^(\d+)-(\d+)@(.*)$/s.exec(text) ?? [];
  const [dataId, position] = [identity, at].map(numberOf);
  if (!dataId || position === undefined || owner === undefined) {
    throw invalid(`${quote(text)} is not the cursor of a record or a reader`);
  }
  if (owner !== selector)
    throw invalid(`the cursor belongs to the selector ${quote(owner)}, not to ${quote(selector)}`);
  return { dataId, position, horizon: 0n };
}

/** Returns the function that writes the cursor of a position. It formats everything else only once. */
export function cursorWriter(selector: string, dataId: bigint | undefined): (position: bigint) => string {
  if (!dataId) return (position) => (position === 0n ? '' : String(position));
  const [head, tail] = [`${dataId}-`, `@${selector}`];
  return (position) => `${head}${position}${tail}`;
}
