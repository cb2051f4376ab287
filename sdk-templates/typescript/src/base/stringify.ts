// Lets JSON.stringify write the SDK's results. It throws for a bigint, so they write one as a decimal string.

/** Returns a copy of a value's data in which each bigint is a string. Objects of classes stay as they are. */
export function jsonOf(value: unknown): unknown {
  // A program that has defined BigInt.prototype.toJSON keeps its own form.
  if (typeof value === 'bigint') return 'toJSON' in BigInt.prototype ? value : String(value);
  if (Array.isArray(value)) return value.map(jsonOf);
  return value && Object.getPrototypeOf(value) === Object.prototype ? toJSON.call(value) : value;
}

/** The method of results. It leaves out getters: the `value` of an item that did not decode throws. */
export function toJSON(this: object): object {
  const fields = Object.entries(Object.getOwnPropertyDescriptors(this)).filter(([, field]) => field.enumerable);
  return Object.fromEntries(fields.map(([key, { value }]) => [key, jsonOf(value)]));
}

/**
 * Returns a value as plain JSON data, with each bigint as a decimal string. `JSON.stringify` throws for a bigint outside
 * the SDK's own results. Every call that takes a job's ID takes that string too.
 *
 *     return Response.json(jsonSafe({ id: await jobs.send(job) }));
 */
export function jsonSafe(value: unknown): unknown {
  return JSON.parse(JSON.stringify({ value }, (_, one) => (typeof one === 'bigint' ? String(one) : one))).value;
}

const hidden = { value: toJSON, configurable: true, writable: true };

/** The client that a result comes from. */
export interface ResultSource {
  /** Its results get no `toJSON`, so that the program's replacer sees each bigint. */
  readonly keepBigInts: boolean;
}

/** Gives a plain result the method `toJSON`. It is not enumerable, so comparisons and copies do not see it. */
export function stringifiable<T extends object>(source: ResultSource, result: T): T {
  return source.keepBigInts ? result : Object.defineProperty(result, 'toJSON', hidden);
}
