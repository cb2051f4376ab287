// JSON that loses nothing in silence. JSON.parse would round a 64-bit integer, and JSON.stringify would write null for
// NaN and {} for a Map.

import { toJSON } from '../base/stringify.js';
import { atField, toBase64 } from './forms.js';

/** The most digits of an integer. The largest double has 309, and converting millions would block the event loop. */
const integerDigitsMax = 400;

/** How deep a value that is written may be nested. It also ends a cycle. */
const depthMax = 256;

/** Writes a value as JSON. A property that is undefined is left out. */
export function writeJson(value: unknown, path: PropertyKey[] = []): string {
  const unfit = (problem: string): Error => new TypeError(atField(path, problem));
  if (value === null || value === undefined) return 'null';
  switch (typeof value) {
    case 'boolean':
    case 'bigint':
      return String(value);
    case 'number':
      if (!Number.isFinite(value)) throw unfit('JSON has no NaN and no Infinity');
      // With an exponent, no reader takes a rounded number for an exact integer.
      return Math.abs(value) > Number.MAX_SAFE_INTEGER ? value.toExponential() : String(value);
    case 'string':
      if (!value.isWellFormed()) throw unfit('the string has a lone surrogate');
      return JSON.stringify(value);
  }
  if (path.length >= depthMax) throw unfit(`the value has a cycle, or is nested more than ${depthMax} deep`);
  const kind = Object.prototype.toString.call(value).slice('[object '.length, -1); // also right for another realm
  if (kind === 'Uint8Array') return `"${toBase64(value as Uint8Array)}"`;
  if (kind === 'Date') {
    const year = (value as Date).getUTCFullYear();
    if (!(year >= 0 && year <= 9999)) throw unfit('the Date is invalid, or outside the years 0 to 9999');
    return `"${(value as Date).toISOString()}"`;
  }
  const own = (value as { toJSON?: unknown }).toJSON;
  // The SDK's own results need no replacement, because this codec writes a bigint as a number.
  const replaced: unknown = typeof own === 'function' && own !== toJSON ? own.call(value) : value;
  if (replaced !== value) return writeJson(replaced, path);
  const writeField = (key: PropertyKey, field: unknown): string => {
    path.push(key);
    const text = writeJson(field, path);
    path.pop();
    return text;
  };
  if (Array.isArray(value)) return `[${Array.from(value, (item, i) => writeField(i, item)).join()}]`;
  if (kind !== 'Object') throw unfit(`JSON has no form for a value of type ${kind}`);
  const fields = Object.entries(value).filter(([, field]) => field !== undefined);
  return `{${fields.map(([key, field]) => `${writeField(key, key)}:${writeField(key, field)}`).join()}}`;
}

/** Reads JSON. An integer beyond the safe range of a number becomes a bigint. */
export function readJson(text: string): unknown {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch (error) {
    // The engine's own message may quote the payload.
    const [position = ''] = / at position \d+(?=$| \(line)/.exec((error as Error).message) ?? [];
    throw new SyntaxError(text === '' ? 'the body is empty' : `the body is not valid JSON${position}`);
  }
  // Not every browser gives a reviver a number's source, so a second reading supplies the digits.
  const quoted = /\d{16}/.test(text) ? quoteLargeIntegers(text) : text;
  return quoted.length === text.length ? value : withIntegers(value, JSON.parse(quoted), []);
}

/** Turns each unsafe integer of valid JSON into a string. */
function quoteLargeIntegers(text: string): string {
  let inString = false;
  return text.replace(/\\.|"|-?\d[\d.eE+-]*/g, (token) => {
    if (token === '"') inString = !inString;
    return inString || !/^-?\d+$/.test(token) || Number.isSafeInteger(Number(token)) ? token : `"${token}"`;
  });
}

/** Replaces each number of `rounded` for which `exact` has a string. */
function withIntegers(rounded: unknown, exact: unknown, path: PropertyKey[]): unknown {
  if (typeof rounded === 'number' && typeof exact === 'string') {
    if (exact.length <= integerDigitsMax) return BigInt(exact);
    throw new RangeError(atField(path, `the integer has more than ${integerDigitsMax} digits`));
  }
  if (typeof rounded !== 'object' || rounded === null) return rounded;
  const fields = rounded as Record<string, unknown>;
  for (const key of Object.keys(fields)) {
    path.push(Array.isArray(rounded) ? Number(key) : key);
    fields[key] = withIntegers(fields[key], (exact as typeof fields)[key], path);
    path.pop();
  }
  return rounded;
}
