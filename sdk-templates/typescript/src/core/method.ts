// What generated methods are made of: one request, and conversions between public and wire values.

import { checkSubject, invalid, named } from '../base/failures.js';
import { quote } from '../base/logging.js';
import type { Operation } from '../base/operation.js';
import type { OperationName } from '../gen/names.js';
import type { Engine } from './engine.js';
import { checkInstant, checkSeconds } from './options.js';
import { bytesOf } from './window.js';

/** Returns bytes that the program cannot change any more. */
export function copyOf(content: Uint8Array | string, name: string): Uint8Array {
  const bytes = bytesOf(content, name);
  return bytes === content ? new Uint8Array(bytes) : bytes;
}

/** Reads the arguments of an operation that has not begun, and names that in an error. */
export function checked<T>(operation: OperationName, route: string, read: () => T): T {
  try {
    return read();
  } catch (error) {
    throw named(operation, route, error);
  }
}

const backgroundSignals: WeakSet<AbortSignal> = /* @__PURE__ */ new WeakSet();

/** Marks a signal, so that the hooks see a generated method that gets it as the SDK's own request. */
export function inBackground(signal: AbortSignal): AbortSignal {
  backgroundSignals.add(signal);
  return signal;
}

/** Carries out an operation of one request, in whatever session the client has. The request is made at once. */
export function ask<Q, A>(
  engine: Engine,
  op: Operation<Q, A>,
  route: string,
  make: () => Q,
  signal: AbortSignal | undefined,
): Promise<A> {
  const background = signal !== undefined && backgroundSignals.has(signal);
  return engine.operation(op, route, () => engine.exchange(op, make(), signal), background);
}

/** Returns undefined for zero, false and anything empty, which stand for an option that is not set. */
export function unlessZero<T extends number | bigint | boolean | { readonly length: number }>(value: T): T | undefined {
  const zero = typeof value === 'object' ? value?.length === 0 : [0, 0n, false, ''].includes(value);
  return zero ? undefined : value;
}

/** Checks a version, offset or identity. A number is rejected, because it can have lost digits. */
export function bigintOf(name: string, value: bigint): bigint {
  if (typeof value === 'bigint' && BigInt.asUintN(64, value) === value) return value;
  throw invalid(`${name} must be a bigint from 0 to 2^64 - 1`);
}

/** Returns an ID that is given as a bigint, or as the decimal string that JSON or a URL has made of it. */
export function encodeId(name: string, id: bigint | string): bigint {
  // BigInt alone would take '', ' 7' and '0x7'.
  const value = typeof id === 'string' && /^\d{1,20}$/.test(id) ? BigInt(id) : id;
  if (typeof value === 'bigint' && BigInt.asUintN(64, value) === value) return value;
  const given = typeof id === 'string' ? quote(id.slice(0, 40)) : typeof id === 'bigint' ? id : `of type ${typeof id}`;
  throw invalid(`${name} must be an ID: a bigint from 0 to 2^64 - 1 or its decimal string, not ${given}`);
}

/** Checks a route or selector that the connection core does not check. */
export function encodeRoute<G>(parse: (grammar: G, text: string) => unknown, grammar: G, text: string): string {
  checkSubject({ check: () => void parse(grammar, text) }, text);
  return text;
}

/** Returns a duration in whole seconds, without rounding. */
export function encodeSeconds(name: string, ms: number, max: number): number {
  checkSeconds(name, ms, 0, max);
  return ms / 1000;
}

/** Rounds a duration up to milliseconds. An excess as small as the error of a float, as in 30 * 1.07 s, is ignored. */
function roundUp(ms: number): number {
  return Math.ceil(ms * (1 - 1e-13));
}

/** Checks a duration that is rounded up to milliseconds, and returns its whole seconds. */
export function encodeWholeSeconds(name: string, ms: number, max: number = 2 ** 32 - 1): number {
  if (typeof ms === 'number' && ms >= 0 && ms <= max * 1000) return Math.floor(roundUp(ms) / 1000);
  throw invalid(`${name} must be from 0 to ${max * 1000} ms, not ${ms}`);
}

/** Returns the milliseconds that `encodeWholeSeconds` leaves, if there are any. */
export function encodeFraction(ms = 0): number | undefined {
  return roundUp(ms) % 1000 || undefined;
}

/** Returns a point in time as Unix milliseconds. */
export function encodeInstant(name: string, date: Date): bigint {
  return BigInt(checkInstant(name, date).getTime());
}

/** The last point in time that a Date can hold. */
const lastDateMs = 8.64e15;

export function decodeInstant(unixMs: bigint): Date {
  return new Date(Math.min(Number(unixMs), lastDateMs));
}

export function encodeWord<W extends string, N extends number>(name: string, word: W, numbers: Record<W, N>): N {
  if (Object.hasOwn(numbers, word)) return numbers[word];
  throw invalid(`${name} must be one of ${Object.keys(numbers).join(', ')}, not ${word}`);
}

/** Returns the word of a number. The codec has rejected unknown ones. */
export function decodeWord<W extends string>(number: number, numbers: Record<W, number>): W {
  return (Object.keys(numbers) as W[]).find((word) => numbers[word] === number) as W;
}

/** Lists the entries of a plain object by key. A Map or Headers object would silently yield none, so it is rejected. */
export function encodePairs(name: string, entries: Readonly<Record<string, string>>): [string, string][] {
  const plain = typeof entries === 'object' && entries !== null && !(Symbol.iterator in entries);
  const pairs = plain ? Object.entries(entries) : [];
  if (plain && pairs.every(([, value]) => typeof value === 'string')) return pairs.sort(([a], [b]) => (a < b ? -1 : 1));
  throw invalid(`${name} must be a plain object whose values are strings`);
}
